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

mod config;
mod election;
mod repair;
#[cfg(test)]
mod tests;

use indexmap::IndexMap;

pub use config::KnownConfig;
pub(super) use repair::{before_race, is_key_doubtful, old_lease_ends_in, repair};

use super::{FailedWrites, View, takeover};
use crate::clock::Moment;
use crate::cluster::{Cluster, History, Initialize, LeaderKey, Status, Sync, Versioned};
use crate::config::SyncMode;

/// What the store has lost and nobody has written again.
#[derive(Debug, Clone, Default)]
pub struct Loss {
    /// A lease that the store no longer knows may still be valid.
    pub old_lease: Option<OldLease>,
    /// The transaction that created a leader key that no node holds.
    pub stray_key: Option<i64>,
    pub sync: Option<Lost<Sync>>,
    /// When a lost sync key was last found written again. Until then, a primary may have acknowledged commits.
    pub sync_rewritten: Option<Moment>,
    pub status: Option<Lost<Status>>,
    pub history: Option<Lost<History>>,
    pub failsafe: Option<Lost<IndexMap<String, String>>>,
    /// The config key has disappeared, while the leader key has stayed.
    is_config_deleted: bool,
    /// The members before the loss (name, api_url). Empty if the agent was started after it.
    members: Vec<(String, String)>,
    /// The cluster that all this belongs to.
    system_identifier: Option<u64>,
    /// Until when this node's member key was certain to exist, according to the last snapshot.
    member_until: Option<Moment>,
}

#[derive(Debug, Clone, Copy)]
pub struct OldLease {
    /// When the loss was noticed. The lease was last extended before that.
    noticed: Moment,
    /// The store was empty, so each member key was written after the loss.
    was_empty: bool,
    /// The leader key names another node than the last known leader.
    names_another: bool,
    /// Since when the store has been available and has accepted writes.
    works_since: Moment,
    /// This node's member key may have expired before the loss. A leader may then have gone on without this node.
    pub was_away: bool,
}

/// A key's last good value, and what the store has instead.
#[derive(Debug, Clone)]
pub struct Lost<T> {
    pub known: T,
    found: Option<Versioned<T>>,
}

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

impl Loss {
    fn is_intact(&self) -> bool {
        self.old_lease.is_none() && self.sync.is_none()
    }

    /// Whether the store has a sync key that looks valid, but may name standbys that lack commits.
    pub(super) fn has_outdated_sync_key(&self) -> bool {
        self.sync.as_ref().and_then(|lost| lost.found.as_ref()).is_some_and(|key| key.value.is_active())
    }

    fn track_keys(&mut self, before: &Cluster, found: &Cluster, is_total: bool) {
        let stored_timeline = |keys: &Cluster| keys.history.as_ref()?.value.last_timeline();
        let known_timeline = self.history.as_ref().map_or(stored_timeline(before), |lost| lost.known.last_timeline());
        let had_config = self.is_config_deleted || before.config.is_some();
        self.is_config_deleted = had_config && found.config.is_none() && before.leader == found.leader;
        // Operators delete a single key to let a node lead that the key excludes.
        let on_purpose = !is_total && before.leader.is_none() && found.leader.is_none();
        let sync = before.sync.as_ref().filter(|key| key.value.is_active() || self.sync.is_some());
        let is_active = found.sync.as_ref().is_some_and(|key| key.value.is_active());
        track(&mut self.sync, sync, &found.sync, is_active, on_purpose);
        track(&mut self.status, before.status.as_ref(), &found.status, true, on_purpose);
        track(&mut self.history, before.history.as_ref(), &found.history, true, on_purpose);
        // A key that is overwritten names no members. The leader may still rely on the last list, and ask nobody else.
        let has_members = found.failsafe.as_ref().is_some_and(|key| !key.value.is_empty());
        let failsafe = before.failsafe.as_ref().filter(|key| !key.value.is_empty() || self.failsafe.is_some());
        track(&mut self.failsafe, failsafe, &found.failsafe, has_members || on_purpose, on_purpose);
        if !is_total && self.old_lease.is_none() && has_members {
            // Only this key has gone back, so a leader has created it again, and may rely on it in failsafe mode.
            self.failsafe.take_if(|lost| lost.found.is_some());
        }
        if stored_timeline(found) > known_timeline {
            // Whatever their versions, these are the keys of a later leader. This node was away during the loss.
            self.history = None;
            self.status.take_if(|lost| lost.found.is_some());
            self.failsafe.take_if(|lost| lost.found.is_some());
        }
    }

    /// Another node leads and maintains the keys. They may only have seemed outdated because this node was away while the
    /// store was created again.
    fn trust_stored_keys(&mut self) {
        if self.has_outdated_sync_key() {
            self.sync = None;
        }
        (self.status, self.history, self.failsafe) = (None, None, None);
    }
}

/// A key is lost from when it disappears, becomes invalid or gets a lower version, until it is written again.
fn track<T: Clone>(
    lost: &mut Option<Lost<T>>,
    before: Option<&Versioned<T>>,
    found: &Option<Versioned<T>>,
    is_valid: bool,
    on_purpose: bool,
) {
    let (old, new) = (before.map(|key| key.version), version(found).filter(|_| is_valid));
    let known = match (lost.take(), before) {
        _ if new > old || (on_purpose && old.is_some() && found.is_none()) => return,
        (Some(lost), _) => lost.known,
        (None, Some(before)) if new < old => before.value.clone(),
        (None, _) => return,
    };
    *lost = Some(Lost { known, found: found.clone() });
}

fn version<T>(key: &Option<Versioned<T>>) -> Option<i64> {
    key.as_ref().map(|key| key.version)
}

fn system_identifier(cluster: &Cluster) -> Option<u64> {
    cluster.initialize.as_ref().and_then(Initialize::system_identifier)
}

/// No leader has written its keys. Other nodes may have written theirs, and the initialize key.
fn is_empty(cluster: &Cluster) -> bool {
    cluster.config.is_none() && cluster.status.is_none()
}

fn has_gone_back(before: &Cluster, found: &Cluster) -> bool {
    let versions = |keys: &Cluster| [version(&keys.config), version(&keys.status), version(&keys.sync)];
    versions(before).into_iter().zip(versions(found)).any(|(old, new)| new.is_some() && new < old)
}

fn has_leader_acted(before: &Cluster, found: &Cluster) -> bool {
    before.leader != found.leader
        || version(&before.status) != version(&found.status)
        || version(&before.sync) != version(&found.sync)
        || version(&before.failsafe) != version(&found.failsafe)
}
