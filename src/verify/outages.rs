//! Turns the gaps of a workload into outages, with their events, phases and causes.

use std::collections::BTreeSet;

use crate::faults::Faults;
use crate::recorder::Recorder;
use crate::watch::Samples;
use crate::workload::Judged;
use crate::world::{World, entries};
use labrun_lab::design::Design;
use labrun_lab::{Text, pooler};
use labrun_record::Fact;
use labrun_record::history::{Gap, Kind, Op};
use labrun_record::outage::advice::causes;
use labrun_record::outage::cause::Evidence;
use labrun_record::outage::marks::Observed;
use labrun_record::outage::{self, election, targets};
use labrun_record::run::{Outage, RoleChange};
use labrun_topology::Timing;

/// Without a fault or a move to another cluster, a shorter gap than this is normal and not an outage.
const NOTICED_US: u64 = 1_000_000;

/// What a run has observed besides the histories of its clients.
pub(crate) struct Sources<'a> {
    pub world: &'a dyn World,
    pub recorder: &'a Recorder,
    pub faults: &'a Faults,
    pub samples: Option<&'a Samples>,
}

/// The outage on one path of a workload.
pub(crate) fn on_path(sources: &Sources<'_>, judged: &Judged, path: &str) -> Option<Outage> {
    measured(sources, judged).into_iter().find(|outage| outage.path == path)
}

/// The phases that have made the outage on a path longer than `limit_ms`, with their remedies. `None` if they are unknown.
pub(crate) fn longest_phases(
    sources: &Sources<'_>,
    judged: &Judged,
    path: &str,
    limit_ms: u64,
    design: &Design,
) -> Option<Vec<Text>> {
    let outage = on_path(sources, judged, path).filter(Outage::is_of_cluster)?;
    let writes = &judged.judgement.paths.get(path)?.during_gap;
    let deployment = sources.world.deployment();
    let timing = timing_at(deployment.timing(), &sources.recorder.facts(), outage.fault_at_ms?);

    let samples = sources.samples?;
    let all = samples.all();
    let observed =
        Observed { samples: &all, members: samples.members(), dcs: (!deployment.is_plain()).then(|| deployment.dcs()) };
    Some(targets::longest_phases(
        &Evidence { outage: &outage, writes, observed: &observed, timing: &timing },
        limit_ms,
        design,
    ))
}

/// The outages on the paths through HAProxy, PgBouncer and `entries`, and on `direct`; a path to a single node only shows the state of
/// that node.
/// There is no outage if the path always had acknowledged writes.
pub(crate) fn measured(sources: &Sources<'_>, judged: &Judged) -> Vec<Outage> {
    let paths = judged.judgement.paths.iter().filter(|(name, path)| match name.as_str() {
        _ if judged.judgement.kind != Kind::Sql => true,
        "proxy" | "proxies" | "clients" | "direct" => true,
        name if name.starts_with(entries::PATH) || pooler::is_path(name) => true,
        // Other entry points can be for reading only.
        name => name.starts_with("proxy:") && path.acked > 0,
    });
    let of_path = paths.filter_map(|(name, path)| {
        let is_sql = judged.judgement.kind == Kind::Sql;
        let clusters: BTreeSet<_> =
            path.acked_by.keys().filter(|_| is_sql).map(|node| sources.world.deployment().cluster_of(node)).collect();
        let has_cause = judged.fault_us.is_some() || clusters.len() > 1;
        let gap: Gap = path.gap.filter(|gap| has_cause || gap.len_us() >= NOTICED_US)?;
        let outage = Outage {
            workload: judged.name.clone(),
            path: name.clone(),
            fact: judged.fact.clone().unwrap_or_default(),
            gap_ms: gap.len_us() / 1000,
            gap: (gap.from_us / 1000, gap.to_us / 1000),
            closed: gap.closed,
            cut_short: judged.cut_short,
            fault_at_ms: judged.fault_us.map(|at_us| at_us / 1000),
            counts: (path.acked, path.rejected.values().sum(), path.indeterminate),
            lost: path.lost,
            ..Outage::default()
        };
        if !is_sql {
            return Some(of_services(sources, outage, &path.during_gap, judged.fault_us));
        }
        Some(explained(sources, outage, (gap, &path.during_gap), judged.fault_us))
    });
    of_path.collect()
}

/// An outage of HTTP requests or commands. The events of the cluster are left out, because they need not be its cause.
fn of_services(sources: &Sources<'_>, mut outage: Outage, during: &[Op], fault_us: Option<u64>) -> Outage {
    let Some(fault_us) = fault_us else { return outage };
    let disruption = sources.faults.at(fault_us);
    outage.fault = disruption.as_ref().map(|disruption| disruption.word.to_owned()).unwrap_or_default();
    if let Some(change) = disruption.filter(|_| !outage.is_http()).and_then(|it| successor(sources, &it.node, &outage))
    {
        outage.marks.push(("role_taken".to_owned(), change.at_ms));
        outage.seen_by.insert("role_taken".to_owned(), change.node);
    }
    outage.phases = outage::phases(&outage);
    let (_, rejected, unknown) = outage.counts;
    // Some requests can fail while others succeed. A gap between writes of which none failed is only a slow write.
    let has_failures =
        if outage.is_http() { rejected + unknown > 0 } else { during.iter().any(|op| op.acked_by().is_none()) };
    outage.unhurt = outage.closed && outage.gap_ms < NOTICED_US / 1000 && !has_failures;
    outage
}

/// When, after the fault and within the gap, another service of the group of `hit` got the role that only one should have.
fn successor(sources: &Sources<'_>, hit: &str, outage: &Outage) -> Option<RoleChange> {
    let group = sources.world.deployment().role_groups().find(|group| group.has(hit))?;
    let during = outage.fault_at_ms?.max(outage.gap.0)..=outage.gap.1;
    let mut changes = sources.recorder.roles().into_iter().filter(|change| during.contains(&change.at_ms));
    changes.find(|change| change.node != hit && group.has(&change.node) && group.is_single(&change.role))
}

/// Adds the events and phases of the outage, or why there was no election. `writes` are those during the gap.
fn explained(sources: &Sources<'_>, mut outage: Outage, (gap, writes): (Gap, &[Op]), fault_us: Option<u64>) -> Outage {
    let Some((fault_us, samples)) = fault_us.zip(sources.samples) else { return outage };
    let mut all = samples.all();
    if !gap.closed {
        // Later events, such as an election after the fault was undone, did not end the gap.
        all.retain(|sample| sample.at_us <= gap.to_us);
    } else if let Some(next_us) = sources.faults.first_after(gap.to_us.max(fault_us)) {
        // Samplers can be late, but an election after the next fault belongs to that fault.
        all.retain(|sample| sample.at_us < next_us);
    }
    let deployment = sources.world.deployment();
    let dcs = (!deployment.is_plain()).then(|| deployment.dcs());
    let observed = Observed { samples: &all, members: samples.members(), dcs };
    let disruption = sources.faults.at(fault_us);
    outage.fault = disruption.as_ref().map(|disruption| disruption.word.to_owned()).unwrap_or_default();
    let marks = outage::marks(&observed, fault_us, gap.closed.then_some(gap.to_us), &outage.path);
    outage.marks = marks.iter().map(|mark| (mark.name.to_owned(), mark.at_us / 1000)).collect();
    outage.seen_by = marks.into_iter().map(|mark| (mark.name.to_owned(), mark.by)).collect();
    if deployment.dcs_nodes().next().is_none() {
        // The kind of the store is unknown: the agents reported its keys.
        let of_keys = outage.seen_by.iter_mut().filter(|(mark, _)| mark.starts_with("lock_"));
        of_keys.for_each(|(_, by)| "REST".clone_into(by));
    }
    outage.phases = outage::phases(&outage);
    let is_broken = !gap.closed && sources.recorder.broken().is_some();
    if outage.cut_short || is_broken {
        // The longest phase and the result of the election are unknown.
        return outage;
    }
    outage.dominant = outage::dominant(&outage.phases).map(|phase| phase.name.clone());
    let timing = timing_at(deployment.timing(), &sources.recorder.facts(), fault_us / 1000);
    outage.causes = causes(&Evidence { outage: &outage, writes, observed: &observed, timing: &timing });
    // A cause can quote the error of a server.
    for text in outage.causes.values_mut() {
        *text = Text::each(|lang| sources.recorder.masked(text.get(lang).to_owned()));
    }
    outage.advice = outage.dominant.as_ref().and_then(|phase| outage.causes.remove(phase));
    if !["lock_taken", "promoted"].iter().any(|mark| outage.seen_by.contains_key(*mark))
        && !moves(sources, fault_us, gap)
    {
        let hit = disruption.map(|disruption| disruption.node).unwrap_or_default();
        let leader = observed.leader_at(fault_us).map(|member| observed.node_of(member));
        let is_leader = leader.is_none_or(|leader| leader == hit);
        outage.unhurt = !is_leader && gap.closed && gap.len_us() < NOTICED_US;
        outage.no_election =
            observed.field_by(gap.to_us).and_then(|field| election::why(field, observed.dcs?, leader, &hit));
    }
    outage
}

/// The settings of the deployment, with the `takeover_after` that steps had set by `at_ms`.
fn timing_at(deployed: &Timing, facts: &[Fact], at_ms: u64) -> Timing {
    let operations = facts.iter().filter(|fact| fact.at_ms <= at_ms).filter_map(Fact::operation);
    let mut changes = operations.filter(|it| it.operation == "configure" && it.response.status == Some(200));
    let mut timing = deployed.clone();
    // The answer is the whole configuration.
    let last = changes.next_back().map(|change| change.response.body["takeover_after"].to_string());
    timing.other.extend(last.map(|value| ("takeover_after".to_owned(), value)));
    timing
}

/// Whether another cluster than the first one got a leader between the fault and the end of the gap: it was promoted, so
/// there was no election.
fn moves(sources: &Sources<'_>, fault_us: u64, gap: Gap) -> bool {
    let deployment = sources.world.deployment();
    let is_other = |node: &str| deployment.cluster_of(node) != deployment.plan.scope;
    let during = fault_us / 1000..=gap.to_us / 1000;
    let mut roles = sources.recorder.roles().into_iter();
    roles.any(|change| change.role == "leader" && is_other(&change.node) && during.contains(&change.at_ms))
}
