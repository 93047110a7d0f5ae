//! What can still be relied on after the store has lost keys.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Lsn, Sync, slot_name};
use crate::decide::verdicts::lease;
use crate::decide::view::{DataDir, Lost, Server, View, upstream};

/// Whether this node is the primary that had the lease when the keys were lost.
pub fn serves(view: &View, cluster: &Cluster) -> bool {
    // In pause mode there can be other primaries, which have never had the lease.
    let leader = cluster.leader_name().or(view.facts.last_leader.as_deref());
    let is_member = matches!(view.pg.data, DataDir::Present { .. });
    is_member && lease::writable(view) && leader.is_none_or(|name| name == view.me.name)
}

/// Whether the leader key may be from a backup, and name a node that has been replaced since. Until it is deleted, it must
/// neither make that node a primary without a race, nor make others give up the WAL that it lacks.
pub fn is_key_doubtful(view: &View, cluster: &Cluster) -> bool {
    let old = view.facts.loss.old_lease.filter(|_| view.settings.standby_cluster.is_none());
    old.zip(cluster.leader_name())
        .is_some_and(|(old, name)| if name == view.me.name { !serves(view, cluster) } else { old.names_another })
}

/// How long a lease that the store has forgotten may still be valid. In a standby cluster it allows no writes.
pub fn old_lease_ends_in(view: &View, cluster: &Cluster, now: Moment) -> Option<Duration> {
    let old = view.facts.loss.old_lease.filter(|_| view.settings.standby_cluster.is_none())?;
    let left = now.until(old.noticed + view.settings.ttl);
    let is_over = left.is_zero() || (old.was_empty && is_everyone_back(view, cluster));
    (!is_over).then_some(left)
}

/// Whether each member that this node has ever seen has written its key again. A primary acquires the lease before that.
fn is_everyone_back(view: &View, cluster: &Cluster) -> bool {
    let members = &view.facts.loss.members;
    !members.is_empty()
        && members.iter().all(|(name, _)| cluster.members.contains_key(name))
        && view.facts.members_seen.keys().all(|seen| cluster.members.keys().any(|name| slot_name(name) == *seen))
}

/// An agent that was started after the loss cannot ask the other nodes, and its upstream may be a primary without an agent.
pub fn streams_from_a_stranger(view: &View, cluster: &Cluster, server: &Server) -> bool {
    let loss = &view.facts.loss;
    let knows_nobody = loss.old_lease.is_some_and(|old| old.was_empty) && loss.members.is_empty();
    knows_nobody
        && view.settings.standby_cluster.is_none()
        && server.is_streaming()
        && !cluster.members.values().any(|member| upstream(member) == server.upstream)
}

/// A node whose WAL position is known.
pub struct Contender<'a> {
    pub name: &'a str,
    /// The timeline and the position. A node on an earlier timeline may have more WAL, but that was never acknowledged.
    pub progress: (u32, Lsn),
    pub may_lead: bool,
    pub priority: i64,
}

/// Whether `best` has everything that the nodes in the lost sync key have.
pub fn covers_lost_key(best: &Contender<'_>, contenders: &[Contender<'_>], lost: &Lost<Sync>) -> bool {
    let covered = || contenders.iter().filter(|one| one.progress <= best.progress);
    let covers = |key: &Sync| {
        !key.is_active()
            || covered().any(|one| key.is_leader(one.name))
            || covered().filter(|one| key.names(one.name)).count() > key.quorum as usize
    };
    // The stored key may be the newer one after all, if this node was away while the store was created again.
    covers(&lost.known) && lost.found.as_ref().is_none_or(|key| covers(&key.value))
}
