//! What a node does after the store has lost keys.
//!
//! A primary that is still running has a valid lease, so it writes everything back at once. All other nodes wait until
//! that lease has certainly ended, because its holder may be unable to reach them and the store.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Sync, Versioned};
use crate::decide::actions::decision::{Action, Decision, Write};
use crate::decide::actions::repair_election;
use crate::decide::verdicts::{fitness, lost_keys};
use crate::decide::view::{DataDir, Server, View, version};

/// Each skipped version is an operation in a transaction. A new key does not get further than this while a former session lasts.
const MOST_SKIPPED_VERSIONS: i64 = 500;
const WRITING_BACK: &str = "writing the keys that the store has lost";

/// The writes that come before all other decisions, also during a job and in pause mode.
pub fn repair(view: &View, cluster: &Cluster, now: Moment) -> Option<Decision> {
    let loss = &view.facts.loss;
    let is_member = matches!(view.pg.data, DataDir::Present { .. });
    let serves = lost_keys::serves(view, cluster);
    let act = |status: &str, write: Option<Write>| unless_held_back(view, status, write, now);

    let is_over = serves || lost_keys::old_lease_ends_in(view, cluster, now).is_none();
    let stray = loss.stray_key.filter(|_| is_over).map(|created| Write::DropLeader { created });
    let is_revived = lost_keys::is_key_doubtful(view, cluster) && cluster.leader_name() == Some(&view.me.name);
    let revived = cluster.leader.as_ref().filter(|_| is_revived).map(|key| Write::DropLeader { created: key.created });
    // Standbys in a sync key from a backup may lack commits, so this comes before the lease, which ends their doubts.
    let alone = || sync_without_standbys(view, cluster);
    let is_last_leader = |key: &Sync| is_member && view.leads() && !is_revived && key.is_leader(&view.me.name);
    let writes_sync = loss.sync.as_ref().is_some_and(|lost| serves || is_last_leader(&lost.known));
    let is_free = serves && loss.old_lease.is_some() && cluster.leader.is_none() && !view.stopping;
    let bootstrap = cluster.initialize.as_ref().filter(|key| is_free && key.value.is_empty());
    let identifier = bootstrap.zip(view.pg.data.system_identifier());
    let identifier = identifier
        .map(|(key, system_identifier)| Write::SetInitialize { system_identifier, version: Some(key.version) });
    act("deleting a leader key that no node holds", stray)
        .or_else(|| act("another node is creating a new cluster: writing our system identifier", identifier))
        .or_else(|| act("deleting a leader key that this node no longer holds", revived))
        .or_else(|| act("the sync key was lost: writing it again", writes_sync.then(alone)))
        .or_else(|| act("the leader key was lost: acquiring it again", is_free.then(|| Write::acquire(cluster))))
        .or_else(|| {
            // Standbys manage their slots again when there is a config key, and need the status key for that.
            let leads = is_member && view.leads() && !view.leads_in_former_session() && !is_revived;
            let known = if leads { known_keys(view, cluster) } else { Vec::new() };
            let writes = known.into_iter().chain(config_writes(view, cluster, leads, now));
            unless_held_back(view, WRITING_BACK, writes, now)
        })
}

/// In ZooKeeper, the versions of a deleted key begin again. A delayed write for the old key could then match the new one, and
/// name standbys that lack commits. If the whole store was replaced, that write has ended with its connection.
fn sync_without_standbys(view: &View, cluster: &Cluster) -> Write {
    let sync = Sync::new(&view.me.name, []);
    let is_deleted = cluster.sync.is_none() && view.facts.loss.old_lease.is_none();
    match view.facts.unconfirmed_sync.filter(|version| is_deleted && *version < MOST_SKIPPED_VERSIONS) {
        Some(after) => Write::RecreateSync { sync, after },
        None => Write::Sync { sync, version: version(&cluster.sync) },
    }
}

/// A config key that is created again can have its former version, which would revive the promises of an early takeover
/// on a standby that has missed the loss. So the leader frees itself first.
fn config_writes(view: &View, cluster: &Cluster, leads: bool, now: Moment) -> Vec<Write> {
    if !view.facts.config.needs_repair(cluster, leads) {
        return Vec::new();
    }

    let config = Write::Config { json: view.facts.config.value.to_json(), version: version(&cluster.config) };
    let loss = &view.facts.loss;
    let may_revive = loss.is_config_deleted && loss.sync.is_none() && view.settings.takeover_after.is_some();
    let sync = cluster.sync.as_ref().filter(|_| leads && may_revive);
    let sync = sync.map(|key| Write::Sync { sync: key.value.clone(), version: Some(key.version) });
    let writes: Vec<_> = sync.into_iter().chain([config]).collect();
    if writes.iter().any(|write| view.facts.failed_writes.holds_back(write, now)) { Vec::new() } else { writes }
}

/// There is no leader. `None` if the leader race can begin.
pub fn before_race(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Option<Decision> {
    if !server.in_recovery {
        return None;
    }
    if let Some(left) = lost_keys::old_lease_ends_in(view, cluster, now) {
        let status = "no leader, but the store has lost keys: waiting until the former leader's lease has ended";
        return Some(Decision::wait(status).recheck(left));
    }
    if lost_keys::streams_from_a_stranger(view, cluster, server) {
        let status = "the store is empty, and this standby streams from a node that is not a member: start its agent";
        return Some(Decision::wait(status).recheck(Duration::from_secs(1)));
    }
    if let Some(decision) = repair_election::hear_all_members(view, cluster, now) {
        return Some(decision);
    }
    // They contain the limits for the lag and the timeline of a new leader, and the members that may lead.
    let writes = known_keys(view, cluster);
    if writes.is_empty() {
        return repair_election::name_the_next_leader(view, cluster, server, now);
    }
    // The limits also apply while these writes must wait. The store may already accept the request for the lease.
    let repaired = with_keys(cluster, &writes);
    unless_held_back(view, WRITING_BACK, writes, now)
        .or_else(|| repair_election::name_the_next_leader(view, &repaired, server, now))
        .or_else(|| {
            let reason = fitness::unfit(view, &repaired, server, now)?;
            let status = format!("no leader; not competing for the lease: {reason}");
            Some(Decision::wait(status).recheck(Duration::from_secs(1)))
        })
}

/// The keys as they will be after the writes of [`known_keys`], apart from their versions.
fn with_keys(cluster: &Cluster, writes: &[Write]) -> Cluster {
    fn key<T: Clone>(value: &T) -> Option<Versioned<T>> {
        Some(Versioned { value: value.clone(), version: 0 })
    }
    let mut cluster = cluster.clone();
    for write in writes {
        match write {
            Write::Failsafe { members, .. } => cluster.failsafe = key(members),
            Write::History { history, .. } => cluster.history = key(history),
            Write::Status { status, .. } => cluster.status = key(status),
            _ => {}
        }
    }
    cluster
}

/// The writes that restore the status, history and failsafe keys. None of them lets a node lead that the store excludes.
fn known_keys(view: &View, cluster: &Cluster) -> Vec<Write> {
    let loss = &view.facts.loss;
    if loss.system_identifier != view.pg.data.system_identifier() {
        return Vec::new();
    }
    let status = loss.status.as_ref().filter(|lost| lost.known.optime >= cluster.optime());
    // A leader that is alone in the stored key goes on without the store, and asks nobody.
    let failsafe = loss.failsafe.as_ref().filter(|_| cluster.failsafe.as_ref().is_none_or(|key| key.value.is_empty()));
    let history = loss.history.as_ref();
    let writes = [
        failsafe.map(|lost| Write::Failsafe { members: lost.known.clone(), version: version(&cluster.failsafe) }),
        history.map(|lost| Write::History { history: lost.known.clone(), version: version(&cluster.history) }),
        status.map(|lost| Write::Status { status: lost.known.clone(), version: version(&cluster.status) }),
    ];
    writes.into_iter().flatten().collect()
}

/// A repair that the store rejects must not keep the node from its other work.
fn unless_held_back(
    view: &View,
    status: &str,
    writes: impl IntoIterator<Item = Write>,
    now: Moment,
) -> Option<Decision> {
    let due = writes.into_iter().filter(|write| !view.facts.failed_writes.holds_back(write, now));
    let actions: Vec<_> = due.map(Action::Write).collect();
    (!actions.is_empty()).then(|| Decision { actions, ..Decision::wait(status) })
}
