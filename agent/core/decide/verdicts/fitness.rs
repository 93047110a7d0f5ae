//! Whether this node may lead at all, independent of the other members.

use std::fmt;

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::config::SyncMode;
use crate::decide::verdicts::commits::Gap;
use crate::decide::verdicts::{commits, failover, failsafe};
use crate::decide::view::{JobKind, Server, View};

/// Why a node may not acquire the lease.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unfit {
    ForbiddenByTags,
    PromotionFailed,
    PromotionKeepsFailing,
    /// Its promotion has given up on the archive, which another node may reach.
    WaitsForArchive,
    HandsOver,
    WatchdogUnusable,
    /// It has promised to follow this leader in failsafe mode.
    BoundTo(String),
    OutsideFailsafeKey,
    PrimaryOutlivedPause,
    FormerLeaderSendsWal,
    /// Its data looks old, but the end of its WAL is not known yet.
    StillReplaying,
    LacksCommits(Gap),
}

/// Several of these texts are Patroni's, and users search for them.
impl fmt::Display for Unfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unfit::ForbiddenByTags => f.write_str("following a different leader because I am not allowed to promote"),
            Unfit::PromotionFailed => f.write_str(
                "backoff: skip leader race after pre_promote script failure and releasing the lock voluntarily",
            ),
            Unfit::PromotionKeepsFailing => f.write_str(
                "its promotion keeps failing; correct the reason in the log above, or choose another node with \
                 `labrun-agent ctl failover`",
            ),
            Unfit::WaitsForArchive => f.write_str(
                "its promotion waits for the archive, so the other nodes may try first. Repair the archive, or choose a \
                 node with `labrun-agent ctl failover`",
            ),
            Unfit::HandsOver => f.write_str("a switchover from this node to another one is in progress"),
            Unfit::WatchdogUnusable => f.write_str("Watchdog device is not usable"),
            Unfit::BoundTo(leader) => write!(f, "{leader} leads in failsafe mode"),
            Unfit::OutsideFailsafeKey => f.write_str("the failsafe key does not name this node"),
            Unfit::PrimaryOutlivedPause => {
                f.write_str("a primary that kept running during the pause still sends WAL and should acquire the lease")
            }
            Unfit::FormerLeaderSendsWal => f.write_str("the former leader still sends WAL (primary_race_backoff)"),
            Unfit::StillReplaying => f.write_str("it is still replaying its WAL"),
            Unfit::LacksCommits(Gap::OutsideSyncKey) => f.write_str("not a synchronous standby"),
            Unfit::LacksCommits(Gap::OldData(reason)) => f.write_str(reason),
            Unfit::LacksCommits(Gap::NameOfAnother) => f.write_str(
                "the node that had this name may have more WAL; `labrun-agent ctl failover` accepts the loss",
            ),
            Unfit::LacksCommits(Gap::Timeline { own, newest }) => {
                write!(f, "My timeline {own} is behind last known cluster timeline {newest}")
            }
            Unfit::LacksCommits(Gap::UnknownLag | Gap::Restored) => f.write_str("its data may be from a backup"),
            Unfit::LacksCommits(Gap::Lag(bytes)) => {
                write!(f, "My wal position exceeds maximum replication lag (by {bytes} bytes behind the last leader)")
            }
        }
    }
}

/// `None` if it may acquire the lease.
pub fn unfit(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Option<Unfit> {
    let handover = failover::in_a_race(view, cluster, now);
    // The tags forbid a promotion. They are no reason to demote a primary whose lease has expired in failsafe mode.
    if !view.may_lead() && server.in_recovery {
        return Some(Unfit::ForbiddenByTags);
    }
    if let Some(reason) = after_failed_promotion(view, cluster, now) {
        return Some(reason);
    }
    if handover.is_some_and(|failover| failover.leader.as_deref() == Some(&view.me.name)) {
        return Some(Unfit::HandsOver);
    }
    let is_named = handover.is_some_and(|failover| failover.candidate.as_ref() == Some(&view.me.name));
    if !is_named && view.watchdog.unusable {
        return Some(Unfit::WatchdogUnusable);
    }
    if let Some(leader) = failsafe::binding_promise(view, cluster, now) {
        return Some(Unfit::BoundTo(leader.name.clone()));
    }
    if !failsafe::key_allows(view, cluster, &view.me.name) {
        return Some(Unfit::OutsideFailsafeKey);
    }
    if handover.is_none() && streams_after_pause(view, server, now) {
        return Some(Unfit::PrimaryOutlivedPause);
    }
    if handover.is_none() && still_receives_wal(view, server, now) {
        return Some(Unfit::FormerLeaderSendsWal);
    }

    let gaps = commits::judge(view, cluster, server).gaps;
    match gaps.into_iter().find(|gap| !is_accepted(view, cluster, server, gap, is_named))? {
        Gap::OldData(_) if server.known_position().is_none() => Some(Unfit::StillReplaying),
        gap => Some(Unfit::LacksCommits(gap)),
    }
}

/// Whether the settings or an operator let this node lead despite the gap. `is_named`: it is the candidate of a request.
fn is_accepted(view: &View, cluster: &Cluster, server: &Server, gap: &Gap, is_named: bool) -> bool {
    let is_forced = failover::is_forced(cluster, &view.me.name);
    match gap {
        Gap::OutsideSyncKey => false,
        // Its promotion gets the rest from the archive.
        Gap::UnknownLag | Gap::Restored => true,
        Gap::OldData(_) | Gap::NameOfAnother => is_forced,
        Gap::Timeline { .. } => {
            // The leader that wrote the sync key may be the only node that the key allows to take over.
            let wrote_key = view.settings.sync_mode != SyncMode::Off && cluster.sync().is_leader(&view.me.name);
            // The timelines of a standby cluster are created in the remote cluster.
            let is_checked = view.settings.check_timeline && view.settings.standby_cluster.is_none();
            server.in_recovery && (!is_checked || wrote_key || is_forced)
        }
        Gap::Lag(bytes) => !server.in_recovery || is_named || *bytes <= view.settings.maximum_lag_on_failover,
    }
}

/// A node whose promotion has failed leaves the lease to the others for `ttl`.
pub fn after_failed_promotion(view: &View, cluster: &Cluster, now: Moment) -> Option<Unfit> {
    // The leader does not know about the failure, and has stopped for a request that came after it.
    let is_requested = |at| failover::in_a_race(view, cluster, now).is_some() && view.facts.failover_changed > at;
    let applies = |at: Moment| now.since(at) < view.settings.ttl && !is_requested(at);
    let has_failed = view.facts.failure.as_ref().is_some_and(|it| it.kind == JobKind::Promote && applies(it.at));
    let keeps_failing = view.facts.failed_promotions.repeated_at().is_some_and(applies);
    if !has_failed && !keeps_failing {
        return None;
    }

    if view.facts.archive.is_waiting {
        // The operator's request may have come a moment before the promotion gave up.
        let is_forced = failover::is_forced(cluster, &view.me.name);
        return if is_forced { None } else { Some(Unfit::WaitsForArchive) };
    }
    Some(if has_failed { Unfit::PromotionFailed } else { Unfit::PromotionKeepsFailing })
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
