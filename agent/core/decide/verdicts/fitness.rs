//! Checks whether this node may acquire the lease at all, independent of the other members.

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::config::SyncMode;
use crate::decide::verdicts::{commits, failover, failsafe, old_data, timeline};
use crate::decide::view::{JobKind, Server, View};

/// Why it may not acquire the lease.
pub fn unfit(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Option<String> {
    let handover = failover::in_a_race(view, cluster, now);
    // The tags forbid a promotion. They are no reason to demote a primary whose lease has expired in failsafe mode.
    if !view.may_lead() && server.in_recovery {
        return Some("following a different leader because I am not allowed to promote".into());
    }
    if let Some(reason) = after_failed_promotion(view, cluster, now) {
        return Some(reason);
    }
    if handover.is_some_and(|failover| failover.leader.as_deref() == Some(&view.me.name)) {
        return Some("a switchover from this node to another one is in progress".into());
    }
    let named = handover.is_some_and(|failover| failover.candidate.as_ref() == Some(&view.me.name));
    if !named && view.watchdog.unusable {
        return Some("Watchdog device is not usable".into());
    }
    if let Some(reason) = failsafe::why_excluded(view, cluster, now) {
        return Some(reason);
    }
    if handover.is_none() && streams_after_pause(view, server, now) {
        return Some(
            "a primary that kept running during the pause still sends WAL and should acquire the lease".into(),
        );
    }
    if handover.is_none() && still_receives_wal(view, server, now) {
        return Some("the former leader still sends WAL (primary_race_backoff)".into());
    }
    if !commits::may_lead_by_sync_key(view, cluster) {
        return Some("not a synchronous standby".into());
    }
    // The leader that wrote the sync key may be the only node that the key allows to take over.
    let wrote_key = view.settings.sync_mode != SyncMode::Off && cluster.sync().is_leader(&view.me.name);
    // The timelines of a standby cluster are created in the remote cluster.
    let check_timeline = view.settings.check_timeline && view.settings.standby_cluster.is_none();
    let forced = failover::is_forced(cluster, &view.me.name);
    if let Some(reason) = old_data::against_election(view, cluster).filter(|_| !forced) {
        return Some(if server.known_position().is_some() { reason } else { "it is still replaying its WAL".into() });
    }
    if !forced && commits::lacks_claimed_wal(view, server) {
        return Some(
            "the node that had this name may have more WAL; `labrun-agent ctl failover` accepts the loss".into(),
        );
    }
    if timeline::is_overtaken(cluster, server) && ((check_timeline && !wrote_key && !forced) || !server.in_recovery) {
        let newest = timeline::newest_timeline(cluster);
        return Some(format!("My timeline {} is behind last known cluster timeline {newest}", server.timeline));
    }
    let lag = cluster.optime().since(server.position());
    if server.in_recovery && !named && lag > view.settings.maximum_lag_on_failover {
        return Some(format!(
            "My wal position exceeds maximum replication lag (by {lag} bytes behind the last leader)"
        ));
    }
    None
}

/// A node whose promotion has failed leaves the lease to the others for `ttl`.
pub fn after_failed_promotion(view: &View, cluster: &Cluster, now: Moment) -> Option<String> {
    // The leader does not know about the failure, and has stopped for a request that came after it.
    let is_requested = |at| failover::in_a_race(view, cluster, now).is_some() && view.facts.failover_changed > at;
    let applies = |at: Moment| now.since(at) < view.settings.ttl && !is_requested(at);
    if view.facts.failure.as_ref().is_some_and(|failure| failure.kind == JobKind::Promote && applies(failure.at)) {
        let what = "backoff: skip leader race after pre_promote script failure and releasing the lock voluntarily";
        return Some(what.into());
    }
    let what = "its promotion keeps failing; correct the reason in the log above, or choose another node with \
                `labrun-agent ctl failover`";
    view.facts.failed_promotions.repeated_at().is_some_and(applies).then(|| what.into())
}

/// In pause mode, a primary can run without the lease and without a guard. It acquires the lease when its agent learns
/// that the pause has ended. If another node were faster, the writes acknowledged until then would be lost. Therefore
/// other nodes wait for the duration of a lease. (Patroni does not wait.)
pub fn streams_after_pause(view: &View, server: &Server, now: Moment) -> bool {
    let just_resumed = view.facts.paused.is_some_and(|last| now.since(last) < view.settings.ttl);
    just_resumed && streams_in_a_primary_cluster(view, server)
}

/// In a standby cluster, WAL arrives whether or not the former leader is alive.
fn streams_in_a_primary_cluster(view: &View, server: &Server) -> bool {
    server.in_recovery && server.is_streaming() && view.settings.standby_cluster.is_none()
}

/// With `primary_race_backoff`, a leader whose agent was only stuck for a short time can acquire the lease again.
fn still_receives_wal(view: &View, server: &Server, now: Moment) -> bool {
    let Some(since) = view.facts.leaderless_since else { return false };
    let advances = view.facts.wal_advanced.is_some_and(|at| at >= since);
    streams_in_a_primary_cluster(view, server) && advances && now.since(since) < view.settings.primary_race_backoff
}
