//! Failed runs of a project that do not show what it is worth, so that a person must decide.

use labrun_lab::design::rules::commits::turn_synchronous_mode_on;
use labrun_lab::model::Text;
use labrun_lab::results::ClusterState;
use labrun_lab::text;
use labrun_lint::Component;
use labrun_record::run::RoleChange;
use labrun_record::texts::and;
use labrun_record::{Run, Verdict};
use labrun_topology::Service;

use crate::mark::Mistake;

/// Why the points of this run are only a proposal, for a project with these errors.
pub fn doubt_reason(run: &Run, errors: &[&Mistake]) -> Option<Text> {
    let checks = || run.parts.iter().flat_map(|part| &part.checks);
    let failed = checks().find(|check| check.verdict == Verdict::Fail).filter(|_| run.has_postgres())?;
    let is_first = checks().next().is_some_and(|first| first.id == failed.id);
    let replicates = last_view(run).is_some_and(|view| !view.replicas.is_empty());
    let is_skipping = is_first && checks().any(|check| check.verdict == Verdict::Skipped);
    if is_skipping && replicates && asynchronous_note(run).is_none() {
        let doubt = text!(
            "репликация работает, но первая проверка не пройдена, и из-за этого пропущены другие",
            "the cluster replicates, but the first check failed, so that others were skipped"
        );
        return Some(failed.reason.iter().filter(|_| !failed.hidden).fold(doubt, |all, why| and(all, ": ", why)));
    }
    let mut waits = failed.steps.iter().filter(|step| step.action == "wait" && step.verdict == Verdict::Fail);
    if waits.any(|step| has_late_failover(&run.timeline, step.span_ms.1)) {
        return Some(text!(
            "другой узел стал лидером, но чуть позже, чем допускает проверка",
            "another node became the leader, but slightly later than the check allows"
        ));
    }
    let mut steps = checks().flat_map(|check| &check.steps);
    steps.find(|step| step.action == "haproxy" && step.verdict == Verdict::Fail)?;
    match run.nodes.iter().map(|node| &node.service).find(|service| service.kind() == "haproxy") {
        Some(Service::Haproxy { stats_port: 0, .. }) => Some(text!(
            "у HAProxy нет страницы статистики (`stats uri`), а без неё labrun не может проверить маршрутизацию",
            "HAProxy has no statistics page (`stats uri`), without which labrun cannot check the routing"
        )),
        None if errors.iter().all(|error| error.component != Component::Proxy) => Some(text!(
            "labrun не нашёл HAProxy, который ведёт к узлам, и не может проверить маршрутизацию",
            "labrun found no HAProxy that leads to the nodes, and cannot check the routing"
        )),
        _ => None,
    }
}

/// The explanation for a cluster whose standbys all stream, but asynchronously, in a lab that needs a synchronous one.
pub fn asynchronous_note(run: &Run) -> Option<Text> {
    let first = run.parts.first()?.checks.first().filter(|check| check.verdict == Verdict::Fail)?;
    let is_needed = first.params.get("sync_standbys")?.as_u64()? > 0;
    (is_needed && is_asynchronous(&last_view(run)?)).then(|| {
        text!(
            "репликация асинхронная, а в лабораторной нужна синхронная реплика",
            "replication is asynchronous, but the lab needs a synchronous standby"
        )
    })
}

/// The same with its remedy, unless the linter has that together with the line.
pub fn asynchronous_advice(run: &Run, mistakes: &[Mistake]) -> Option<Text> {
    let note = asynchronous_note(run)?;
    if mistakes.iter().any(Mistake::is_demanded_setting) {
        return Some(note);
    }
    Some(and(note, ": ", &turn_synchronous_mode_on()))
}

/// A project can also set `synchronous_standby_names` itself, so PostgreSQL's view counts, too.
fn is_asynchronous(view: &ClusterState) -> bool {
    let mut standbys = view.members.iter().filter(|member| Some(&member.node) != view.leader.as_ref());
    view.dcs_seen
        && !view.synchronous
        && !view.replicas.is_empty()
        && standbys.all(|member| member.sync_state.as_deref() == Some("async"))
}

fn last_view(run: &Run) -> Option<ClusterState> {
    run.facts.iter().rev().find_map(|fact| Some(fact.cluster()?.cluster))
}

/// Whether the leader changed during the last attempt of a wait, which can take some seconds, or soon after it.
fn has_late_failover(timeline: &[RoleChange], end_ms: u64) -> bool {
    let leaders = Vec::from_iter(timeline.iter().filter(|change| change.role == "leader"));
    let near_end = end_ms.saturating_sub(4_000)..end_ms + 15_000;
    leaders.windows(2).any(|pair| pair[0].node != pair[1].node && near_end.contains(&pair[1].at_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failover_is_late_if_another_node_wins_just_after_the_limit() {
        let leader = |node: &str, at_ms| RoleChange { at_ms, node: node.into(), role: "leader".into(), timeline: None };
        let is_late = |(node, at_ms)| has_late_failover(&[leader("a", 0), leader(node, at_ms)], 90_000);
        assert_eq!(
            [("b", 92_000), ("a", 92_000), ("b", 60_000), ("b", 200_000)].map(is_late),
            [true, false, false, false]
        );
    }

    #[test]
    fn a_cluster_is_asynchronous_only_if_patroni_and_postgres_agree() {
        let is = |(synchronous, state): (bool, Option<&str>)| {
            let standby = labrun_observe::MemberView { sync_state: state.map(str::to_owned), ..Default::default() };
            let (members, replicas) = (vec![standby], vec!["b".to_owned()]);
            is_asynchronous(&ClusterState { dcs_seen: true, synchronous, members, replicas, ..Default::default() })
        };
        let cases = [(false, Some("async")), (true, Some("async")), (false, Some("sync")), (false, None)];
        assert_eq!(cases.map(is), [true, false, false, false]);
    }
}
