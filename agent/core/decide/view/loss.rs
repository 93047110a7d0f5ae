//! The keys that the store has lost, with their last good values.

use indexmap::IndexMap;

use crate::clock::Moment;
use crate::cluster::{Cluster, History, Initialize, Status, Sync, Versioned};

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
    pub(in crate::decide) is_config_deleted: bool,
    /// The members before the loss (name, api_url). Empty if the agent was started after it.
    pub(in crate::decide) members: Vec<(String, String)>,
    /// The cluster that all this belongs to.
    pub(in crate::decide) system_identifier: Option<u64>,
    /// Until when this node's member key was certain to exist, according to the last snapshot.
    pub(in crate::decide) member_until: Option<Moment>,
}

#[derive(Debug, Clone, Copy)]
pub struct OldLease {
    /// When the loss was noticed. The lease was last extended before that.
    pub(in crate::decide) noticed: Moment,
    /// The store was empty, so each member key was written after the loss.
    pub(in crate::decide) was_empty: bool,
    /// The leader key names another node than the last known leader.
    pub(in crate::decide) names_another: bool,
    /// Since when the store has been available and has accepted writes.
    pub(in crate::decide) works_since: Moment,
    /// This node's member key may have expired before the loss. A leader may then have gone on without this node.
    pub was_away: bool,
}

/// A key's last good value, and what the store has instead.
#[derive(Debug, Clone)]
pub struct Lost<T> {
    pub known: T,
    pub(in crate::decide) found: Option<Versioned<T>>,
}

impl Loss {
    pub(in crate::decide) fn is_intact(&self) -> bool {
        self.old_lease.is_none() && self.sync.is_none()
    }

    /// Whether the store has a sync key that looks valid, but may name standbys that lack commits.
    pub(in crate::decide) fn has_outdated_sync_key(&self) -> bool {
        self.sync.as_ref().and_then(|lost| lost.found.as_ref()).is_some_and(|key| key.value.is_active())
    }

    pub(in crate::decide) fn track_keys(&mut self, before: &Cluster, found: &Cluster, is_total: bool) {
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
    pub(in crate::decide) fn trust_stored_keys(&mut self) {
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

pub fn version<T>(key: &Option<Versioned<T>>) -> Option<i64> {
    key.as_ref().map(|key| key.version)
}

pub fn system_identifier(cluster: &Cluster) -> Option<u64> {
    cluster.initialize.as_ref().and_then(Initialize::system_identifier)
}
