//! The leader's side: whom it asks and when, which standbys form the takeover group, and when it frees itself.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::config::SyncMode;
use crate::decide::verdicts::lost_keys;
use crate::decide::verdicts::takeover::limit;
use crate::decide::view::View;
use crate::decide::view::takeover::{Limit, Readiness, Standby, Versions};

/// The keys, if this node leads. A leader key from a backup does not count: all nodes would trust it after a write of the
/// sync key, while the true leader may still serve.
pub fn keys_as_leader(view: &View) -> Option<&Cluster> {
    view.dcs.cluster.as_ref().filter(|cluster| view.leads() && !lost_keys::is_key_doubtful(view, cluster))
}

/// The keys and `takeover_after`, if this node has to ask its standbys.
pub fn as_leader(view: &View) -> Option<(&Cluster, Duration)> {
    keys_as_leader(view).zip(limit::duration(view))
}

/// The group that the leader should have: all standbys that are ready, if they could take over.
pub fn wanted_group<'a>(view: &'a View, cluster: &Cluster) -> Vec<&'a str> {
    let sync = cluster.sync();
    let is_asynchronous = view.settings.sync_mode == SyncMode::Off;
    let may_bind = if is_asynchronous { !view.watchdog.is_too_slow } else { sync.is_leader(&view.me.name) };
    if !may_bind {
        return Vec::new();
    }
    let with = |wanted: &'a [Readiness]| {
        let standbys = view.facts.succession.standbys.iter();
        standbys.filter(|(_, standby)| wanted.contains(&standby.readiness())).map(|(name, _)| name.as_str())
    };
    let ready: Vec<_> = with(&[Readiness::Candidate, Readiness::Witness]).collect();
    let has_candidate = with(&[Readiness::Candidate]).any(|name| is_asynchronous || sync.has_standby(name));
    let voters = ready.iter().filter(|name| sync.has_standby(name)).count();
    let may_be_alone = matches!(view.settings.sync_mode, SyncMode::On { .. }) && sync.quorum == 0;
    // With one standby in the group, the loss of its machine can stop the leader. If a third machine works but does not
    // take part, that would be the cluster's first failure. Synchronous mode accepts this risk, so that early takeovers
    // also work beside Patroni.
    let answering = view.facts.succession.standbys.values().filter(|standby| standby.missed == 0).count();
    let is_large_enough = ready.len() > 1 || answering == 1 || may_be_alone;
    if has_candidate && is_large_enough && (is_asynchronous || voters > sync.quorum as usize) {
        return ready;
    }
    Vec::new()
}

/// The limit by which the leader binds itself now, if it has none.
pub fn new_limit(view: &View, now: Moment) -> Option<Limit> {
    let (cluster, _) = as_leader(view).filter(|_| limit::in_force(view).is_none())?;
    let succession = &view.facts.succession;
    // With only the first of them, the leader would depend on a single standby for a moment.
    let awaits_first_answer = succession.standbys.values().any(|it| it.answer.is_none() && it.missed == 0);
    let group = wanted_group(view, cluster);
    if group.is_empty() || awaits_first_answer || succession.rests_until.is_some_and(|rested| now < rested) {
        return None;
    }
    let (sync, is_asynchronous) = (cluster.sync(), view.settings.sync_mode == SyncMode::Off);
    let group = group.into_iter().map(|name| (name, is_asynchronous || sync.has_standby(name)));
    Some(Limit::new(Versions::of(cluster)?, group, now))
}

/// The versions in the requests to this standby, if they are binding.
pub fn binding(view: &View, name: &str) -> Option<Versions> {
    limit::in_force(view).filter(|limit| limit.includes(name)).map(|limit| limit.versions)
}

/// When the next request is due.
pub fn request_due(view: &View) -> Option<Moment> {
    let (_, duration) = as_leader(view)?;
    let standbys = view.facts.succession.standbys.iter();
    standbys.filter_map(|(name, standby)| standby.due(binding(view, name), duration)).min()
}

/// The takeover group, if all of its standbys have agreed to wait.
pub fn ready_group(view: &View) -> Vec<(&str, Readiness)> {
    let group = as_leader(view).and(limit::in_force(view)).map_or(&[][..], |limit| &limit.group);
    let readiness = |name: &str| view.facts.succession.standbys.get(name).map(Standby::readiness);
    let ready = group.iter().map(|standby| {
        let readiness = readiness(&standby.name).filter(|it| standby.has_agreed && *it != Readiness::Refused)?;
        Some((standby.name.as_str(), if standby.may_take_over { readiness } else { Readiness::Witness }))
    });
    ready.collect::<Option<_>>().unwrap_or_default()
}

/// A standby that is ready to take over. If there are several, their WAL positions decide when the time has come.
pub fn ready_successor(view: &View) -> Option<&str> {
    ready_group(view).into_iter().find(|(_, readiness)| *readiness != Readiness::Witness).map(|(name, _)| name)
}
