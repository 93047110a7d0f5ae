//! The roles that a report shows: the initial ones, and those that a step has observed.

use labrun_record::{Fact, Run, Source};

/// How long the first observation of the roles may take.
const FIRST_LOOK_MS: u64 = 500;

/// The role of a node before the checks changed anything. A run can begin while the cluster is still starting, so if its first
/// steps wait for the cluster, their result counts.
pub fn initial(run: &Run, node: &str) -> Option<String> {
    let first = first_observed(run, node)?;
    let opening = run.facts.iter().take_while(|fact| fact.source == Source::Cluster);
    opening.filter_map(|fact| in_fact(fact, node)).last().or(Some(first.to_owned()))
}

/// The first observations come from several sources one after another, so the last one in the first half second counts.
fn first_observed<'r>(run: &'r Run, node: &str) -> Option<&'r str> {
    let mut changes = run.timeline.iter().filter(|change| change.node == node);
    let first = changes.next()?;
    let fault = run.facts.iter().find(|fact| matches!(fact.source, Source::Fault { .. }));
    let end_ms = fault.map_or(u64::MAX, |fault| fault.at_ms).min(first.at_ms + FIRST_LOOK_MS);
    Some(&changes.take_while(|change| change.at_ms <= end_ms).last().unwrap_or(first).role)
}

/// The name of a role in the classes of pictures. Those that a lab defines take the colours of the built-in ones.
pub fn class(run: &Run, node: &str, role: &str) -> String {
    let Some(group) = run.lab.topology.group_of(node).filter(|group| group.matches.contains_key(role)) else {
        return super::markdown::slug(role).replace('-', "_");
    };
    let others = group.matches.keys().filter(|other| !group.is_single(other));
    let mut colours = others.zip(["sync_standby", "replica", "third", "fourth"].into_iter().cycle());
    colours.find(|(other, _)| *other == role).map_or("leader", |(_, colour)| colour).to_owned()
}

/// The role of a node in a fact about the cluster.
pub fn in_fact(fact: &Fact, node: &str) -> Option<String> {
    let member = fact.cluster()?.cluster.members.into_iter().find(|member| member.node == node)?;
    Some(member.role)
}
