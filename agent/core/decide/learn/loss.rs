//! The store loses keys: it is created again, restored from a backup, or a key is deleted or overwritten with garbage.
//!
//! The rules of a leader race rely on the store. A free leader key means that the former leader has stopped, and the sync
//! key names the nodes that have all commits. After a loss, neither is true. Each agent therefore compares a snapshot with
//! the one before it, remembers what is missing, and writes it back ([`repair`], [`election`]).
//!
//! A store that was created again also has lower versions, although its keys are newer. A node cannot tell it from a backup,
//! so what it remembers may only add limits to the race, and never lifts one that the store has.
//!
//! Versions never decrease otherwise. etcd's reads are linearizable, and a ZooKeeper server has applied all earlier
//! writes when it confirms a new session.

use crate::clock::Moment;
use crate::cluster::{Cluster, LeaderKey, Sync};
use crate::config::SyncMode;
use crate::decide::learn::takeover;
use crate::decide::view::{FailedWrites, Loss, Lost, OldLease, View, system_identifier, version};

impl View {
    /// Compares a new snapshot with the last one, and removes from it what must not be relied on. Returns a warning if the
    /// store has just lost more than a single key.
    pub fn learn_loss(&mut self, cluster: &mut Cluster, now: Moment) -> Option<&'static str> {
        let stray_key = cluster.leader.as_ref().filter(|key| self.is_stray(key, cluster)).map(|key| key.created);
        cluster.leader.take_if(|_| stray_key.is_some());
        let is_mine = cluster.leader.as_ref().is_some_and(|key| self.is_mine(key));
        let (before, facts) = (self.dcs.cluster.as_ref(), &mut self.facts);
        let loss = &mut facts.loss;
        let was_away = loss.member_until.replace(self.dcs.session_until).is_some_and(|until| now >= until);
        let known = before.and_then(system_identifier).or(loss.system_identifier);
        loss.system_identifier = system_identifier(cluster).or(known);
        if known.is_some() && known != loss.system_identifier {
            // The cluster was replaced on purpose, for example in an upgrade.
            let Loss { system_identifier, member_until, .. } = *loss;
            *loss = Loss { system_identifier, member_until, stray_key, ..Loss::default() };
            return None;
        }
        let emptied = facts.config.is_from_store && is_empty(cluster) && before.is_none_or(|before| !is_empty(before));
        let restored = before.is_some_and(|before| has_gone_back(before, cluster));
        let strays = stray_key.is_some() && stray_key != loss.stray_key;
        loss.stray_key = stray_key;
        let synchronous = self.settings.sync_mode != SyncMode::Off && self.settings.standby_cluster.is_none();
        if let Some(before) = before {
            let was_intact = loss.is_intact();
            let had_lost_sync = loss.sync.is_some();
            loss.track_keys(before, cluster, emptied || restored);
            if had_lost_sync && loss.sync.is_none() {
                loss.sync_rewritten = Some(now);
            }
            if was_intact && (emptied || restored || strays || loss.sync.is_some()) {
                loss.members = before.members.values().map(|m| (m.name.clone(), m.data.api_url.clone())).collect();
            }
        } else if emptied && cluster.sync.is_none() {
            loss.sync = Some(Lost { known: Sync::default(), found: None });
        }
        if emptied || restored || strays {
            let was_empty = emptied && cluster.leader.is_none();
            let names = cluster.leader_name().zip(facts.last_leader.as_deref());
            let names_another =
                names.is_some_and(|(found, last)| found != last) || loss.old_lease.is_some_and(|old| old.names_another);
            let was_away = (was_away && (emptied || restored)) || loss.old_lease.is_some_and(|old| old.was_away);
            loss.old_lease = Some(OldLease { noticed: now, was_empty, names_another, works_since: now, was_away });
        } else if let Some(old) = loss.old_lease.as_mut().filter(|_| cluster.leader.is_some()) {
            // A leader key from a backup expires or is deleted, if the store works. If it stays, or if its holder writes,
            // there is a leader again.
            if !self.dcs.reachable || facts.failed_writes.holds_any_back(now) {
                old.works_since = now;
            }
            let lasts = now.since(old.works_since) > self.settings.ttl * 2;
            if lasts || before.is_some_and(|before| has_leader_acted(before, cluster)) {
                loss.old_lease = None;
                if !is_mine {
                    loss.trust_stored_keys();
                }
            }
        }
        loss.sync.take_if(|_| !synchronous);
        if let Some(key) = cluster.sync.as_mut().filter(|_| loss.sync.is_some()) {
            key.value = Sync::default();
        }
        if emptied || restored {
            // They name versions that mean something else now.
            (facts.takeover_promise, facts.failsafe_sent) = (None, None);
        }
        if cluster.initialize.is_some() && before.is_some_and(|before| before.initialize.is_none()) {
            // The store accepts writes again, and a node without data may be creating a new cluster. Only the member keys
            // keep it from announcing that, so they must not wait.
            facts.failed_writes = FailedWrites::default();
        }
        takeover::forget_lost_versions(self, cluster);
        let warnings = [
            (emptied, "the cluster's keys have disappeared: they will be written again"),
            (restored, "the cluster's keys have gone back to an earlier state: they will be written again"),
            (strays, "the leader key does not name its holder: it will be deleted"),
        ];
        warnings.into_iter().find_map(|(applies, warning)| applies.then_some(warning))
    }

    /// Whether the leader key was overwritten with something that is not a member's name. In ZooKeeper it then still
    /// belongs to the leader's session. In etcd it belongs to none, and would never expire.
    fn is_stray(&self, key: &LeaderKey, cluster: &Cluster) -> bool {
        let is_named = key.name == self.me.name || cluster.members.contains_key(&key.name);
        let is_a_members = || cluster.members.values().any(|member| member.session == key.session);
        !is_named && (key.session == 0 || self.is_mine(key) || is_a_members())
    }
}

/// No leader has written its keys. Other nodes may have written theirs, and the initialize key.
fn is_empty(cluster: &Cluster) -> bool {
    cluster.config.is_none() && cluster.status.is_none()
}

fn has_gone_back(before: &Cluster, found: &Cluster) -> bool {
    let versions = |keys: &Cluster| [version(&keys.config), version(&keys.status), version(&keys.sync)];
    let has_older_key = versions(before).into_iter().zip(versions(found)).any(|(old, new)| new.is_some() && new < old);
    has_older_key || has_lost_leader_key(before, found)
}

/// A backup can lack the status key, whose version would show its age. If its leader key passed for a new one, or its lack of
/// one for the end of the lease, another node would become a primary beside the real leader.
fn has_lost_leader_key(before: &Cluster, found: &Cluster) -> bool {
    if let (Some(last), Some(key)) = (&before.leader, &found.leader)
        && key.created < last.created
    {
        return true;
    }

    // No change of the leader removes the status key.
    if before.status.is_some() {
        return found.status.is_none() && before.leader != found.leader;
    }

    // With no version to compare, the end of a lease looks the same as a backup from the time of an election.
    before.leader.is_some() && found.leader.is_none()
}

fn has_leader_acted(before: &Cluster, found: &Cluster) -> bool {
    before.leader != found.leader
        || version(&before.status) != version(&found.status)
        || version(&before.sync) != version(&found.sync)
        || version(&before.failsafe) != version(&found.failsafe)
}

#[cfg(test)]
mod tests;
