//! Standby clusters: the leader is a standby of a remote primary, and the other nodes follow the leader.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Sync};
use crate::decide::actions::decision::{Action, Chore, Decision, Job, Write};
use crate::decide::actions::{failsafe_mode, follow, publish, slot_upkeep, switchover};
use crate::decide::verdicts::rewind::Need;
use crate::decide::verdicts::{rewind, upstream};
use crate::decide::view::{Server, StopMode, Upstream, View, WalSender};

/// How often the leader checks while it is not streaming.
const NOT_STREAMING: Duration = Duration::from_millis(500);

/// If no node has replaced the leader for loop_wait, the replicas follow the remote primary themselves. Otherwise one
/// that lags too far behind could never catch up and become the leader.
pub fn follow_without_leader(view: &View, server: &Server, now: Moment) -> Option<Chore> {
    let source = upstream::own_source(view).filter(|source| server.upstream.as_ref() != Some(source))?;
    let waited = view.facts.leaderless_since.is_some_and(|since| now.since(since) >= view.settings.loop_wait);
    (waited && !view.settings.pause).then_some(Chore::Follow(Some(source)))
}

/// We hold the lease, and PostgreSQL is running.
pub fn with_lease(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Decision {
    if !server.in_recovery {
        // The lease is kept, because this node will be the leader of the standby cluster. In a clean shutdown, the
        // standbys receive all WAL.
        let stop = Job::Stop { mode: StopMode::Fast { checkpoint: true } };
        return Decision::act("demoting to a standby cluster", stop);
    }
    if let Some(decision) = switchover::requested(view, cluster, server, now) {
        return decision;
    }
    let source = upstream::own_source(view);
    if server.upstream != source || upstream::uses_wrong_slot(view, server, source.as_ref()) {
        let from = source.as_ref().map_or("no upstream".into(), |source| format!("{}:{}", source.host, source.port));
        let status = format!("promoted self to a standby leader: following {from}");
        return Decision::act(status, Chore::Follow(source)).recheck(NOT_STREAMING);
    }
    if let Some(decision) = source.as_ref().and_then(|source| stop_if_diverged(view, cluster, server, source, now)) {
        return decision;
    }
    upkeep(view, cluster, server)
}

/// The regular work of the leader of a standby cluster, also in pause mode.
pub fn upkeep(view: &View, cluster: &Cluster, server: &Server) -> Decision {
    let status = format!("no action. I am ({}), the standby leader with the lock", view.me.name);
    let mut decision = Decision::wait(status);
    // Nothing is committed here, so there are no synchronous standbys. The key may remain from the time before.
    if let Some(sync) = cluster.sync.as_ref().filter(|sync| sync.value.is_active()) {
        decision.actions.push(Write::Sync { sync: Sync::default(), version: Some(sync.version) }.into());
    }
    decision.actions.extend(publish::missing_keys(view, cluster).into_iter().map(Action::Write));
    decision.actions.extend(failsafe_mode::key(view, cluster).map(Action::Write));
    decision.actions.extend(slot_upkeep::chores(view, cluster, server));
    if follow::must_resume_replay(view, server) {
        decision.actions.push(Chore::ResumeReplay.into());
    }
    let expected = cluster.members.values().any(|member| {
        let streams = |s: &WalSender| s.is_named(&member.name) && s.state == "streaming";
        member.name != view.me.name && member.data.is_running() && !server.wal_senders.iter().any(streams)
    });
    if expected || !server.is_streaming() { decision.recheck(NOT_STREAMING) } else { decision }
}

/// After a failover in the remote cluster, the new remote primary may lack WAL that exists here. This is impossible
/// while streaming works. If it does not, the remote primary is asked from time to time.
fn stop_if_diverged(
    view: &View,
    cluster: &Cluster,
    server: &Server,
    source: &Upstream,
    now: Moment,
) -> Option<Decision> {
    let may_rewind = view.settings.use_pg_rewind && view.pg.can_rewind;
    if server.is_streaming() || !may_rewind {
        return None;
    }
    let due = view.facts.leader_asked.is_none_or(|asked| now.since(asked) >= view.settings.loop_wait);
    if due {
        let mut decision = upkeep(view, cluster, server);
        decision.actions.push(Action::ReadLeaderTimeline(source.clone()));
        return Some(decision);
    }
    let known = rewind::known_timeline(view, cluster, source)?;
    if known.shared && rewind::needed_while_running(server.timeline, server.position(), known) != Need::Yes {
        return None;
    }
    let status = "this standby leader has diverged from the remote primary's timeline: stopping it for pg_rewind";
    Some(Decision::act(status, Job::Stop { mode: StopMode::Fast { checkpoint: false } }))
}

#[cfg(test)]
mod tests;
