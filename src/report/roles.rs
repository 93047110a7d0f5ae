//! The roles that a report shows: the initial ones, and those that a step has observed.

use labrun_record::{Fact, Run, Source, Verdict};

/// How long the first observation of the roles may take.
const FIRST_LOOK_MS: u64 = 500;

/// The role of a node before the checks changed anything. A run can begin while the cluster is still starting, so if its first
/// steps wait for the cluster, their result counts.
pub fn initial<'r>(run: &'r Run, node: &str) -> Option<&'r str> {
    let first = first_observed(run, node)?;
    let opening = run.facts.iter().take_while(|fact| fact.source == Source::Cluster);
    opening.filter_map(|fact| in_fact(fact, node)).last().or(Some(first))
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
pub fn in_fact<'f>(fact: &'f Fact, node: &str) -> Option<&'f str> {
    fact.value["cluster"]["members"].as_array()?.iter().find(|member| member["node"] == node)?["role"].as_str()
}

/// The part of a fact's output that a picture shows. A step that waits for roles passes before HAProxy has noticed them, so
/// HAProxy's table is left out unless the step is about it. So is the error of a node that the table already shows as down.
pub fn pictured_output(fact: &Fact, run: &Run) -> String {
    let step = super::commands::step_of(fact, run).filter(|step| step.verdict == Verdict::Pass);
    let Some(definition) = step.and_then(|step| step.definition.as_ref()).filter(|_| fact.source == Source::Cluster)
    else {
        return fact.output.clone();
    };
    let (is_about_proxy, mut is_after_members) = (definition.to_string().contains("proxy."), false);
    let shown = fact.output.lines().filter(|line| {
        is_after_members |= line.is_empty();
        match line.split_once(": ") {
            Some(("error", rest)) => rest.split_once(": ").and_then(|(node, _)| in_fact(fact, node)) != Some("down"),
            Some(("disagreement", _)) => true,
            _ => is_about_proxy || !is_after_members,
        }
    });
    shown.collect::<Vec<_>>().join("\n")
}
