//! Decides which container is which node: by a label, by the name, or by what it runs and where it listens.

use std::cmp::Reverse;

use super::candidate::Candidate;
use super::problem::node_advice;
use super::wanted::{Fit, Place, Sign, Wanted};
use super::{Counterparts, Doubt, MappingProblem, ports};
use labrun_lab::model::Text;
use labrun_lab::text;

struct Assignment<'a> {
    wanted: &'a [Wanted],
    candidates: &'a [Candidate],
    pairs: Vec<(&'a Wanted, &'a Candidate)>,
    doubts: Vec<Doubt>,
    absent: Vec<String>,
    /// The order that is asked for, and the number of those of the nodes so far.
    order: usize,
    orders: usize,
}

pub fn assign(wanted: &[Wanted], candidates: &[Candidate], order: usize) -> Result<Counterparts, MappingProblem> {
    let mut all =
        Assignment { wanted, candidates, pairs: Vec::new(), doubts: Vec::new(), absent: Vec::new(), order, orders: 1 };
    for node in wanted {
        let has_label = |it: &&Candidate| it.labels.node.as_ref().is_some_and(|label| label.value == node.name);
        let found = candidates.iter().find(has_label).or_else(|| all.namesake(node));
        all.pairs.extend(found.map(|candidate| (node, candidate)));
    }
    let mut missing = None;
    while let Some(&first) = all.open_nodes().first() {
        match all.assign_nodes_like(first) {
            Err(problem @ MappingProblem::Missing { .. }) if first.has_only_ports => {
                all.absent.push(first.name.clone());
                missing.get_or_insert(problem);
            }
            other => other?,
        }
    }
    // The project certainly lacks a node only if it is an attempt at the lab, and no container is left that could be meant.
    if let Some(problem) = missing.filter(|_| all.pairs.is_empty() || all.free().next().is_some()) {
        return Err(problem);
    }
    all.pairs.sort_by_key(|(node, _)| wanted.iter().position(|other| other.name == node.name));
    let mut doubts =
        Vec::from_iter(all.pairs.iter().find_map(|(node, chosen)| all.doubt(node, chosen)).map(Doubt::Choice));
    doubts.append(&mut all.doubts);
    let nodes = all.pairs.iter().map(|(node, candidate)| ports::map(node, candidate, &mut doubts));
    Ok(Counterparts { nodes: nodes.collect::<Result<_, _>>()?, doubts, absent: all.absent, orders: all.orders })
}

impl<'a> Assignment<'a> {
    fn open_nodes(&self) -> Vec<&'a Wanted> {
        let open = self.wanted.iter().filter(|node| self.pairs.iter().all(|(taken, _)| taken.name != node.name));
        open.filter(|node| !self.absent.contains(&node.name)).collect()
    }

    fn free(&self) -> impl Iterator<Item = &'a Candidate> {
        let is_free = |it: &&Candidate| self.pairs.iter().all(|(_, taken)| taken.service != it.service);
        self.candidates.iter().filter(|it| it.labels.node.is_none()).filter(is_free)
    }

    /// The service with the node's name, unless it is something else: `web` is often an application behind the web server.
    fn namesake(&self, node: &Wanted) -> Option<&'a Candidate> {
        let named = self.free().find(|it| it.service == node.name)?;
        let mut unnamed = self.free().filter(|it| self.wanted.iter().all(|node| node.name != it.service));
        let is_something_else = !named.ports().is_empty() && !node.fit(named).is_some_and(|fit| fit.has_enough_ports);
        let is_replaced = is_something_else && unnamed.any(|other| node.fit(other).is_some_and(Fit::is_complete));
        (!is_replaced).then_some(named)
    }

    fn assign_nodes_like(&mut self, first: &'a Wanted) -> Result<(), MappingProblem> {
        let (mut nodes, others): (Vec<_>, Vec<_>) = self.open_nodes().into_iter().partition(|node| node.is_like(first));
        let with_fit = |it| Some((nodes.iter().filter_map(|node| node.fit(it)).max()?, it));
        let mut pool: Vec<(Fit, &Candidate)> = self.free().filter_map(with_fit).collect();
        pool.retain(|(fit, it)| others.iter().all(|other| other.fit(it).map(Fit::of_kind) <= Some(fit.of_kind())));
        if pool.len() < nodes.len() {
            // A service that has failed is the node that it was meant to be.
            let is_unclaimed =
                |it: &&Candidate| it.has_failed() && self.wanted.iter().all(|node| node.fit(it).is_none());
            pool.extend(self.free().filter(is_unclaimed).take(nodes.len() - pool.len()).map(|it| (Fit::FAILED, it)));
        }
        if let ([node], [], [], false) = (&nodes[..], &others[..], &pool[..], first.is_postgres()) {
            let mut listening = self.free().filter(|it| it.is_running() && !it.ports().is_empty());
            if let (Some(last), None) = (listening.next(), listening.next()) {
                drop(listening);
                self.pairs.push((node, last));
                return Ok(());
            }
        }
        if let Some(node) = nodes.get(pool.len()) {
            let (node, seen) = (node.name.clone(), Vec::from_iter(self.candidates.iter().map(Candidate::described)));
            let (seen, is_attempt) = (Text::join(&seen, "; "), !self.pairs.is_empty() || !pool.is_empty());
            // The steps that need a service with only ports fail without it, and the others still run.
            if is_attempt && self.free().count() == pool.len() && !first.has_only_ports {
                return Err(MappingProblem::TooFew { node, seen });
            }
            return Err(MappingProblem::Missing { node, seen });
        }
        let primaries = nodes.iter().filter(|node| node.place == Place::Primary).count();
        let is_primary = |(fit, it): &(Fit, &Candidate)| fit.sign == Sign::Serves && !it.is_standby();
        let has_roles = first.is_postgres() && pool.iter().filter(|it| is_primary(it)).count() == primaries;
        let is_any_right = has_roles || nodes.iter().all(|node| node.place == Place::Interchangeable);
        pool.sort_by_key(|it| Reverse((has_roles && is_primary(it), it.0)));
        let last = pool[nodes.len() - 1].0;
        if !is_any_right && pool.get(nodes.len()).is_some_and(|(next, _)| *next == last) {
            let services = pool.iter().filter(|(fit, _)| *fit >= last).map(|(_, it)| it.service.clone()).collect();
            return Err(MappingProblem::Ambiguous { node: first.name.clone(), services });
        }
        pool.truncate(nodes.len());
        let position = |it: &Candidate| self.candidates.iter().position(|other| other.service == it.service);
        pool.sort_by_key(|it| (has_roles && !is_primary(it), it.1.has_dependencies, position(it.1)));
        nodes.sort_by_key(|node| node.place == Place::Standby);
        let is_guessed = if first.is_postgres() { primaries > 1 } else { !is_any_right };
        let can_try_all = is_guessed && nodes.iter().all(|node| node.place == first.place);
        for at in (0..pool.len()).filter(|_| can_try_all) {
            let choices = pool.len() - at;
            pool[at..=at + self.order / self.orders % choices].rotate_right(1);
            self.orders = self.orders.saturating_mul(choices);
        }
        if let ([node, _, ..], [(_, chosen), (_, other), ..], true) = (&nodes[..], &pool[..], is_guessed) {
            let doubt = could_be(node, chosen, other);
            self.doubts.push(if can_try_all { Doubt::Order(doubt) } else { Doubt::Choice(doubt) });
        }
        self.pairs.extend(nodes.into_iter().zip(pool.into_iter().map(|(_, candidate)| candidate)));
        Ok(())
    }

    /// Why the checks may have missed the right container.
    fn doubt(&self, node: &Wanted, chosen: &Candidate) -> Option<Text> {
        let (name, service, own) = (&node.name, &chosen.service, node.fit(chosen));
        let is_complete = own.is_some_and(Fit::is_complete);
        let is_stated = chosen.labels.node.is_some() || (name == service && is_complete);
        let is_rival = |fit: Fit| match fit.sign {
            Sign::Ports => false,
            Sign::Published => own.is_none_or(|own| own.sign <= Sign::Published),
            Sign::Program => true,
            Sign::Serves => fit.is_complete() || !is_complete,
        };
        // Nothing shows what a failed service would have run, so any other one that listens can be meant.
        let is_other = |other: &&Candidate| {
            node.fit(other).is_some_and(is_rival) || (own.is_none() && name != service && !other.ports().is_empty())
        };
        match self.free().find(is_other) {
            // It can take over a role, whatever the others are called.
            Some(Candidate { service: other, .. }) if node.place == Place::Interchangeable => Some(text!(
                "в проекте больше таких узлов, как `{name}`, чем в лабораторной, и проверки не видели `{other}`",
                "the project has more nodes like `{name}` than the lab, and the checks did not see `{other}`"
            )),
            _ if is_stated => None,
            Some(other) => Some(could_be(node, chosen, other)),
            None if name != service && own.is_none() && !chosen.ports().is_empty() => Some(text!(
                "сервис `{service}` принят за узел `{name}` только потому, что других не осталось; {}",
                "the service `{service}` was taken for the node `{name}` only because no other one is left; {}",
                node_advice(name)
            )),
            None => (name != service && own?.sign == Sign::Ports).then(|| {
                text!(
                    "сервис `{service}` принят за узел `{name}` только по портам; {}",
                    "the service `{service}` was taken for the node `{name}` only because of its ports; {}",
                    node_advice(name)
                )
            }),
        }
    }
}

fn could_be(node: &Wanted, chosen: &Candidate, other: &Candidate) -> Text {
    let (node, chosen, other) = (&node.name, &chosen.service, &other.service);
    text!(
        "за узел `{node}` принят сервис `{chosen}`, но им может быть и `{other}`; {}",
        "the service `{chosen}` was taken for the node `{node}`, but that can also be `{other}`; {}",
        node_advice(node)
    )
}
