//! The losses that the faults of a run have not tried.

use indexmap::{IndexMap, IndexSet};

use super::is_as_described;
use crate::{NodeFacts, Run, Source};
use labrun_lab::kinds::Layer;
use labrun_lab::results::ChaosResult;
use labrun_lab::results::survival::Outcome;
use labrun_lab::{Text, text};

/// The faults that take a whole node away until they are undone.
const OF_NODE: [&str; 4] = ["stop", "kill", "pause", "isolate"];
/// Those that take only PostgreSQL or its agent away.
const OF_POSTGRES: [&str; 3] = ["crash", "hang", "freeze"];

/// A recorded fault, or the end of one.
pub(super) struct Fault<'r> {
    pub kind: &'r str,
    pub nodes: Vec<String>,
    /// The nodes that were leaders before it.
    leaders: Vec<&'r str>,
}

impl Fault<'_> {
    pub fn has_hit(&self, node: &str) -> bool {
        self.nodes.iter().any(|own| own == node)
    }
}

/// The faults in their order, with those of `chaos`.
pub(super) fn faults(run: &Run) -> Vec<Fault<'_>> {
    let tables = Vec::from_iter(run.facts.iter().filter_map(|fact| Some((&fact.scope, fact.survival()?))));
    let mut all = Vec::new();
    for fact in &run.facts {
        let Source::Fault { fault, .. } = &fact.source else { continue };
        // `survival` also stops standbys in order to move roles. That tests no loss.
        if let Some((_, table)) = tables.iter().find(|(scope, _)| **scope == fact.scope)
            && OF_NODE.contains(&fault.as_str())
            && table.case_with(&fact.id).is_none_or(|case| case.outcome == Outcome::Untested)
        {
            continue;
        }

        let mut leaders = leaders_before(run, fact.began_ms());
        leaders.extend(fact.node.as_deref().filter(|_| fact.role.as_deref() == Some("leader")));
        all.push(Fault { kind: fault, nodes: fact.nodes(), leaders });
        for one in fact.result::<ChaosResult>().unwrap_or_default().injected {
            let fault = |kind| Fault { kind, nodes: one.nodes.clone(), leaders: leaders_before(run, Some(one.at)) };
            all.extend([one.kind.word(), "heal"].map(fault));
        }
    }
    all
}

fn leaders_before(run: &Run, at_ms: Option<u64>) -> Vec<&str> {
    let earlier = run.timeline.iter().filter(|change| Some(change.at_ms) <= at_ms);
    let roles: IndexMap<&str, &str> = earlier.map(|change| (change.node.as_str(), change.role.as_str())).collect();
    roles.into_iter().filter(|(_, role)| *role == "leader").map(|(node, _)| node).collect()
}

/// What was never lost, in the form that follows "the loss of".
pub(super) fn untested(run: &Run) -> Vec<Text> {
    let faults = faults(run);
    let lost = lost_together(&faults);
    let mut all = [roles(run, &faults), services(run, &lost.concat())].concat();
    if is_as_described(run) {
        let place = |node: &str| run.lab.topology.place_of(node);
        let hosts = spared(run, &lost, |node| place(node).host);
        let zones = spared(run, &lost, |node| place(node).zone);
        all.extend(hosts.map(|names| text!("целого хоста ({names})", "a whole host ({names})")));
        all.extend(zones.map(|names| text!("целой зоны ({names})", "a whole zone ({names})")));
    }
    all
}

/// The nodes that were away after each fault.
fn lost_together<'r>(faults: &'r [Fault<'_>]) -> Vec<Vec<&'r str>> {
    let (mut active, mut moments) = (Vec::<Vec<&str>>::new(), Vec::new());
    for fault in faults {
        let nodes: Vec<&str> = fault.nodes.iter().map(String::as_str).collect();
        match fault.kind {
            "heal" => active.retain(|hit| !hit.iter().any(|node| nodes.contains(node))),
            "start" | "restart" | "recreate" => active.iter_mut().for_each(|hit| hit.retain(|it| !nodes.contains(it))),
            kind if OF_NODE.contains(&kind) => active.push(nodes),
            _ => {}
        }
        moments.push(active.concat());
    }
    moments
}

fn of_layer(run: &Run, layer: Layer) -> Vec<&NodeFacts> {
    run.nodes.iter().filter(|node| node.service.layer() == layer).collect()
}

fn roles(run: &Run, faults: &[Fault<'_>]) -> Vec<Text> {
    // Without agents, labs stop servers with their own commands, which are not recorded as faults.
    if run.is_plain() {
        return Vec::new();
    }
    let databases = of_layer(run, Layer::Database);
    let was_lost = |as_leader: bool| {
        let mut losses = faults.iter().filter(|it| OF_NODE.contains(&it.kind) || OF_POSTGRES.contains(&it.kind));
        losses.any(|fault| {
            let mut names = databases.iter().map(|node| node.name.as_str());
            // If no leader had been seen, the node may have had either role.
            let has_role = |node| fault.leaders.is_empty() || fault.leaders.contains(&node) == as_leader;
            names.any(|node| fault.has_hit(node) && has_role(node))
        })
    };
    let leader = (!was_lost(true)).then(|| text!("лидера", "the leader"));
    // A former leader that stays away is not the same: no commit has waited for it.
    let standby = (databases.len() > 1 && !was_lost(false)).then(|| text!("реплики", "a standby"));
    leader.into_iter().chain(standby).collect()
}

/// The stores, proxies and poolers of which no server was lost.
fn services(run: &Run, lost: &[&str]) -> Vec<Text> {
    // A project can run its store in the containers of PostgreSQL.
    let addresses: IndexSet<&String> =
        run.nodes.iter().filter(|node| lost.contains(&node.name.as_str())).map(|node| &node.address).collect();
    let was_lost = |node: &&NodeFacts| {
        lost.contains(&node.name.as_str()) || (!is_as_described(run) && addresses.contains(&node.address))
    };
    let spared = |layer| {
        let nodes = of_layer(run, layer);
        let program = nodes.first().filter(|_| !nodes.iter().any(was_lost))?.service.title();
        Some(match nodes.len() == 1 && is_as_described(run) {
            true => text!("единственного {program}", "the only {program}"),
            false => text!("сервера {program}", "any {program} server"),
        })
    };
    [Layer::Store, Layer::Proxy, Layer::Pooler].into_iter().filter_map(spared).collect()
}

/// The names of the groups whose nodes were never all away at once.
fn spared(run: &Run, lost: &[Vec<&str>], group_of: impl Fn(&str) -> Option<String>) -> Option<String> {
    let mut groups: IndexMap<String, Vec<&str>> = IndexMap::new();
    for (group, node) in run.nodes.iter().filter_map(|node| Some((group_of(&node.name)?, &node.name))) {
        groups.entry(group).or_default().push(node);
    }
    groups.retain(|_, nodes| !lost.iter().any(|away| nodes.iter().all(|node| away.contains(node))));
    (!groups.is_empty()).then(|| Vec::from_iter(groups.into_keys()).join(", "))
}
