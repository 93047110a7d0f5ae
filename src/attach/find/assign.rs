//! Decides which container is which node: by a label, by the name, or by what it runs and where it listens.

use std::cmp::Reverse;

use super::candidate::{Candidate, State};
use super::doubts::{self, could_be};
use super::wanted::{Fit, Place, Sign, Wanted};
use super::{Counterparts, Doubt, MappingProblem, ports};
use labrun_lab::model::Text;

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
    let (mut missing, mut shortage) = (None, None);
    while let Some(first) = all.next_node() {
        match all.assign_nodes_like(first) {
            Err(problem @ MappingProblem::Missing { .. }) if first.has_only_ports => {
                all.absent.push(first.name.clone());
                missing.get_or_insert(problem);
            }
            Err(MappingProblem::TooFew { node, seen }) => {
                all.absent.push(node.clone());
                shortage.get_or_insert(MappingProblem::TooFew { node, seen });
            }
            other => other?,
        }
    }
    // Without any node, the project may not be an attempt at this lab.
    if let Some(problem) = missing.filter(|_| all.pairs.is_empty()) {
        return Err(problem);
    }
    all.pairs.sort_by_key(|(node, _)| wanted.iter().position(|other| other.name == node.name));
    let mut doubts = doubts::of_choices(wanted, &all.pairs, &Vec::from_iter(all.free()));
    doubts.append(&mut all.doubts);
    let mut nodes = Vec::new();
    for (node, candidate) in all.pairs {
        if candidate.state == State::NoContainer {
            all.absent.push(node.name.clone());
        } else {
            let has_dependants = candidates.iter().any(|other| other.dependencies.contains(&candidate.service));
            nodes.push(ports::map(node, candidate, has_dependants, &mut doubts)?);
        }
    }
    Ok(Counterparts { nodes, doubts, absent: all.absent, shortage, orders: all.orders })
}

impl<'a> Assignment<'a> {
    fn open_nodes(&self) -> Vec<&'a Wanted> {
        let open = self.wanted.iter().filter(|node| self.pairs.iter().all(|(taken, _)| taken.name != node.name));
        open.filter(|node| !self.absent.contains(&node.name)).collect()
    }

    /// The nodes that are recognised best come first, and servers before jobs. So a guess takes only what is left over.
    fn next_node(&self) -> Option<&'a Wanted> {
        let best_sign = |node: &Wanted| self.free().filter_map(|it| node.fit(it)).map(|fit| fit.sign).max();
        let rank = |node: &&Wanted| (Reverse(best_sign(node)), node.ports.is_empty());
        self.open_nodes().into_iter().min_by_key(rank)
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
        let failed = self.failed(first, nodes.len().saturating_sub(pool.len()));
        if nodes.len() == 1
            && pool.is_empty()
            && !first.is_postgres()
            && let Some(last) = self.last_server(&others)
        {
            // Beside a published server, an unpublished service that has failed is the job that the lab still lacks.
            let is_job = |it: &&Candidate| !others.is_empty() && it.published.is_empty() && !last.published.is_empty();
            if failed.iter().all(is_job) {
                self.pairs.push((first, last));
                return Ok(());
            }
        }
        pool.extend(failed.into_iter().map(|it| (Fit::FAILED, it)));
        nodes.sort_by_key(|node| node.place == Place::Standby);
        if let Some(node) = nodes.get(pool.len()) {
            // Otherwise the project can have this node, and lack another one like it.
            let is_the_missing_one = pool.is_empty() || matches!(node.place, Place::Standby | Place::Interchangeable);
            let (node, seen) = (node.name.clone(), Vec::from_iter(self.candidates.iter().map(Candidate::described)));
            let (seen, is_attempt) = (Text::join(&seen, "; "), !self.pairs.is_empty() || !pool.is_empty());
            if is_attempt && is_the_missing_one && self.free().count() == pool.len() && !first.has_only_ports {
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
        pool.sort_by_key(|it| (has_roles && !is_primary(it), !it.1.dependencies.is_empty(), position(it.1)));
        let is_guessed = if first.is_postgres() { primaries > 1 } else { !is_any_right };
        let can_try_all = is_guessed && nodes.iter().all(|node| node.place == first.place);
        for at in (0..pool.len()).filter(|_| can_try_all) {
            let choices = pool.len() - at;
            pool[at..=at + self.order / self.orders % choices].rotate_right(1);
            self.orders = self.orders.saturating_mul(choices);
        }
        if let ([node, _, ..], [(_, chosen), (_, other), ..], true) = (&nodes[..], &pool[..], is_guessed) {
            let (names, doubt) = (nodes.iter().map(|it| it.name.clone()).collect(), could_be(node, chosen, other));
            self.doubts.push(if can_try_all { Doubt::Order(names, doubt) } else { Doubt::Choice(names, doubt) });
        }
        self.pairs.extend(nodes.into_iter().zip(pool.into_iter().map(|(_, candidate)| candidate)));
        Ok(())
    }

    /// The containers for `count` nodes like `node` that nothing fits. A service that has failed is the node that it was
    /// meant to be.
    fn failed(&self, node: &Wanted, count: usize) -> Vec<&'a Candidate> {
        let is_server = !node.ports.is_empty();
        let is_unclaimed = |it: &&Candidate| self.wanted.iter().all(|node| node.fit(it).is_none());
        let mut failed = Vec::from_iter(self.free().filter(is_unclaimed));
        failed.retain(|it| it.has_failed() && !(is_server && it.is_job()));
        failed.sort_by_key(|it| it.published.is_empty() == is_server);
        failed.truncate(count);
        failed
    }

    /// The only container that is left for the last server: it listens, and any other one only works for it.
    fn last_server(&self, others: &[&Wanted]) -> Option<&'a Candidate> {
        if others.iter().any(|node| !node.ports.is_empty()) {
            return None;
        }
        let listening = Vec::from_iter(self.free().filter(|it| it.is_running() && !it.ports().is_empty()));
        let is_front =
            |it: &&Candidate| listening.iter().all(|other| other.service == it.service || other.is_behind(it));
        listening.iter().copied().find(is_front)
    }
}
