//! A name or an address says who a node is, not what its data has: that may be from a backup, a snapshot or a clone.
//!
//! When the agent meets a data directory that it has not made, it collects the WAL positions that this data must contain
//! ([`evidence`]), and looks for them in the WAL on the disk. One that is missing makes the data old. That [`verdict`] stays,
//! because the end of the WAL also moves without commits. This file has the rules that follow from it.

use crate::clock::Moment;
use crate::cluster::{Cluster, History, MemberRole};
use crate::decide::verdicts::{evidence, members};
use crate::decide::view::{DataVerdict, Peer, View};

/// The keys are up to `loop_wait` behind, so the members are asked once before the data of a former leader gets new WAL.
pub fn members_to_ask(view: &View, cluster: &Cluster) -> Option<Vec<(String, String)>> {
    let DataVerdict::Open(found) = &view.facts.data else { return None };
    if view.peers.is_some() || !evidence::needs_the_members(view, cluster, found) {
        return None;
    }

    // A single node has nobody to ask.
    let members = members::other_members(view, cluster);
    if members.is_empty() {
        return None;
    }
    Some(members)
}

/// Why a new agent must let a leader key with its name expire, instead of taking it over.
pub fn against_leader_key(view: &View, cluster: &Cluster) -> Option<String> {
    match &view.facts.data {
        DataVerdict::Trusted => None,
        // A leader is reverted to a snapshot, and is back within `ttl`.
        DataVerdict::Old(old) => Some(old.to_string()),
        // The store is restored to a time before this node handed over. Its successor may have more commits.
        DataVerdict::Open(found) => {
            let published = &cluster.members.get(&view.me.name)?.data;
            let then = published.timeline?;
            let now = found.end.timeline;
            let has_followed_since = published.role == MemberRole::Primary.as_str() && !found.was_primary && now > then;
            has_followed_since.then(|| {
                format!("the keys name a primary on timeline {then}, but the data is a standby's on timeline {now}")
            })
        }
    }
}

/// Why the member key with this node's name may be another node's. A clone can reach itself at the original's address.
///
/// This is no verdict about commits: pg_rewind also leaves less WAL than a node has published.
pub fn against_member_key(view: &View, cluster: &Cluster) -> Option<String> {
    let identity = &view.facts.identity;
    let member = cluster.members.get(&view.me.name);
    let end = match &view.facts.data {
        DataVerdict::Trusted => return None,
        DataVerdict::Old(old) if old.has_own_wal => return Some(old.to_string()),
        DataVerdict::Old(old) => old.end?,
        DataVerdict::Open(found) => {
            // After a point-in-time recovery on this very machine, the WAL is meant to be shorter.
            let is_recovered = member.is_some_and(|member| {
                let has_new_timeline = member.data.timeline.is_some_and(|published| found.end.timeline > published);
                found.was_primary && has_new_timeline && identity.sessions.contains(&member.session)
            });
            if is_recovered || view.settings.standby_cluster.is_some() {
                return None;
            }
            found.end.position
        }
    };

    let published = member.and_then(|member| member.data.replay_lsn.or(member.data.xlog_location));
    let published = published.or(identity.claimed_position)?;
    (end < published).then(|| format!("the data is old: its WAL ends at {end}, but its member key has {published}"))
}

/// Why this node must neither lead nor vote. In synchronous mode, the others rely on what the sync key says about it.
pub fn against_election(view: &View, cluster: &Cluster) -> Option<String> {
    let old = view.facts.data.old()?;
    let sync = cluster.sync();
    // A node outside the key needs votes, and WAL of its own could win them.
    let is_relied_on = sync.names(&view.me.name) || (sync.is_active() && old.has_own_wal);
    if !view.settings.sync_mode.is_on() || !is_relied_on {
        return None;
    }
    Some(format!("{old}. If no other node takes over, choose one with `labrun-agent ctl failover`"))
}

/// Whether the data is old, and has run as a primary since. Its position then says nothing about its commits.
pub fn has_forked(view: &View) -> bool {
    view.facts.data.old().is_some_and(|old| old.has_own_wal)
}

/// Why such data yields to one of these members. In asynchronous mode, it may lead if nobody has more.
pub fn member_with_more(view: &View, answers: &[(&str, &Peer)]) -> Option<String> {
    let old = view.facts.data.old().filter(|old| old.has_own_wal)?;
    let (name, _) = answers.iter().find(|(_, peer)| peer.may_lead && peer.position > old.end)?;
    Some(format!("{old}, so {name} should lead"))
}

/// Why such a standby does not lead yet: that leader may be among the members that are still starting.
pub fn awaited_member(view: &View, cluster: &Cluster, answers: &[(&str, &Peer)], now: Moment) -> Option<String> {
    if !evidence::is_ahead_of_the_keys(view, cluster) || !is_early_in_the_race(view, now) {
        return None;
    }

    let sync = cluster.sync();
    let has_answered = |name: &str| answers.iter().any(|(other, peer)| *other == name && peer.position.is_some());
    let silent =
        cluster.members.keys().chain(&sync.standbys).find(|name| **name != view.me.name && !has_answered(name))?;
    Some(format!("the keys are older than this node's timeline, and {silent} has not reported its WAL position"))
}

pub fn is_early_in_the_race(view: &View, now: Moment) -> bool {
    view.facts.leaderless_since.is_some_and(|since| now.since(since) < view.settings.ttl)
}

/// Whether its timeline went on without it, so that it only needs the rest. Crash recovery would make it fork.
pub fn only_lacks_the_rest(view: &View, history: &History) -> bool {
    view.facts.data.old().is_some_and(|old| !old.has_own_wal && old.end < history.switchpoint(old.timeline))
}
