//! The leader's side: whom it asks and when, which standbys form the takeover group, and when it frees itself.

use std::collections::BTreeMap;
use std::time::Duration;

use super::limit::{self, Limit, has_ended};
use super::{Call, Origin, Readiness, Request, Versions, duration};
use crate::clock::Moment;
use crate::cluster::{Cluster, Sync};
use crate::config::SyncMode;
use crate::decide::{View, Write, loss};

/// How often the leader asks a standby that is not in the group whether it is ready.
const OUTSIDE_GROUP: Duration = Duration::from_secs(2);

/// How long the leader relies on the lease alone after it has stopped for nothing. Its machine is probably overloaded, and
/// it would soon have to stop again.
const REST: Duration = Duration::from_secs(60);

/// A standby that misses this many requests in a row has not answered for about `takeover_after`.
const UNRESPONSIVE: u32 = 3;

/// What the leader has agreed with its standbys.
#[derive(Debug, Clone, Default)]
pub struct Succession {
    pub limit: Option<Limit>,
    pub standbys: BTreeMap<String, Standby>,
    /// Until then, the leader does not bind itself again.
    pub rests_until: Option<Moment>,
}

/// The requests to one standby.
#[derive(Debug, Clone, Default)]
pub struct Standby {
    /// A standby that has lost the store has no member key, but can still keep the leader going.
    api_url: String,
    /// When the last request was sent, and the versions in it if it was binding.
    asked: Option<(Moment, Option<Versions>)>,
    is_pending: bool,
    /// The last answer, and how many requests it has missed since.
    answer: Option<Readiness>,
    pub missed: u32,
    /// How many requests in a row it has missed or refused. The first refusals may only mean that it has not seen the new
    /// leader yet.
    failed: u32,
}

impl Standby {
    fn readiness(&self) -> Readiness {
        self.answer.filter(|_| self.missed == 0).unwrap_or(Readiness::Refused)
    }

    /// When the next request is due. `binding` has its versions if the standby is in the group.
    fn due(&self, binding: Option<Versions>, duration: Duration) -> Option<Moment> {
        let Some((asked, before)) = self.asked else { return Some(Moment(0)) };
        let pause = match binding {
            Some(_) if binding != before => Duration::ZERO,
            Some(_) => duration / 4,
            None if (1..UNRESPONSIVE).contains(&self.failed) => duration / 4,
            None => OUTSIDE_GROUP,
        };
        (!self.is_pending).then(|| asked + pause)
    }
}

impl Succession {
    /// Whether this standby's agent used to answer and no longer does. Its machine is probably lost.
    pub fn is_unresponsive(&self, name: &str) -> bool {
        self.standbys.get(name).is_some_and(|standby| standby.answer.is_some() && standby.missed >= UNRESPONSIVE)
    }
}

/// The keys, if this node leads. A leader key from a backup does not count: all nodes would trust it after a write of the
/// sync key, while the true leader may still serve.
fn keys_as_leader(view: &View) -> Option<&Cluster> {
    view.dcs.cluster.as_ref().filter(|cluster| view.leads() && !loss::is_key_doubtful(view, cluster))
}

/// The keys and `takeover_after`, if this node has to ask its standbys.
fn as_leader(view: &View) -> Option<(&Cluster, Duration)> {
    keys_as_leader(view).zip(duration(view))
}

/// The group that the leader should have: all standbys that are ready, if they could take over.
fn wanted_group<'a>(view: &'a View, cluster: &Cluster) -> Vec<&'a str> {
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
    // also work beside Patroni and earlier releases.
    let answering = view.facts.succession.standbys.values().filter(|standby| standby.missed == 0).count();
    let is_large_enough = ready.len() > 1 || answering == 1 || may_be_alone;
    if has_candidate && is_large_enough && (is_asynchronous || voters > sync.quorum as usize) {
        return ready;
    }
    with(&[Readiness::Alone]).filter(|name| may_be_alone && sync.has_standby(name)).take(1).collect()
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
fn binding(view: &View, name: &str) -> Option<Versions> {
    limit::in_force(view).filter(|limit| limit.includes(name)).map(|limit| limit.versions)
}

/// When the next request is due.
pub fn request_due(view: &View) -> Option<Moment> {
    let (_, duration) = as_leader(view)?;
    let standbys = view.facts.succession.standbys.iter();
    standbys.filter_map(|(name, standby)| standby.due(binding(view, name), duration)).min()
}

/// Returns the requests that are due, and records them as sent.
pub fn begin_requests(view: &mut View, now: Moment) -> Vec<Call> {
    let Some((cluster, duration)) = as_leader(view) else { return Vec::new() };
    // Without the keys there is no limit, so the standbys are only asked whether they are ready.
    let Versions { sync, config } = Versions::of(cluster).unwrap_or(Versions { sync: -1, config: -1 });
    let call = |(name, standby): (&String, &Standby)| {
        let binding = binding(view, name);
        standby.due(binding, duration).filter(|due| now >= *due)?;
        let group = limit::in_force(view).filter(|_| binding.is_some()).into_iter().flat_map(Limit::names);
        let others = group.filter(|other| other != name).map(str::to_owned).collect();
        let (leader, origin) = (view.me.name.clone(), Origin::of(cluster));
        let request = Request { leader, sync, config, binding: binding.is_some(), others, origin };
        Some(Call { standby: name.clone(), api_url: standby.api_url.clone(), request, within: duration / 4 })
    };
    let calls: Vec<_> = view.facts.succession.standbys.iter().filter_map(call).collect();
    for Call { standby, request, .. } in &calls {
        if let Some(standby) = view.facts.succession.standbys.get_mut(standby) {
            (standby.asked, standby.is_pending) = (Some((now, request.binding.then(|| request.versions()))), true);
        }
    }
    calls
}

/// A standby has answered the request that was sent at `asked`; `None` if it has not answered in time.
pub fn learn_answer(view: &mut View, call: &Call, asked: Moment, answer: Option<Readiness>, now: Moment) {
    let extends = call.request.binding && answer.is_some_and(|it| it != Readiness::Refused) && !has_ended(view, now);
    let succession = &mut view.facts.succession;
    let limit = succession.limit.as_mut().filter(|limit| extends && limit.versions == call.request.versions());
    if let Some(waiting) = limit.and_then(|limit| limit.group.iter_mut().find(|it| it.name == call.standby)) {
        (waiting.since, waiting.has_agreed) = (waiting.since.max(asked), true);
    }
    if let Some(standby) = succession.standbys.get_mut(&call.standby) {
        standby.is_pending = false;
        standby.missed = if answer.is_some() { 0 } else { standby.missed.saturating_add(1) };
        standby.answer = answer.or(standby.answer);
        standby.failed = if standby.readiness() == Readiness::Refused { standby.failed.saturating_add(1) } else { 0 };
    }
}

/// Called before each decision. Follows the members, and notices when the limit ends although the leader is not replaced:
/// it reached nobody, or its agent got no processor time.
pub fn update_succession(view: &mut View, now: Moment) {
    let leader = view.dcs.cluster.as_ref().and_then(Cluster::leader_name);
    if leader.is_some_and(|leader| leader != view.me.name) {
        view.facts.succession.rests_until = None;
    } else if has_ended(view, now) {
        view.facts.succession.rests_until = Some(now + REST);
    }
    let mut standbys = std::mem::take(&mut view.facts.succession.standbys);
    let Some((cluster, _)) = as_leader(view) else { return };
    standbys.retain(|name, _| cluster.members.contains_key(name) || binding(view, name).is_some());
    for member in cluster.members.values().filter(|it| it.name != view.me.name && !it.data.api_url.is_empty()) {
        standbys.entry(member.name.clone()).or_default().api_url.clone_from(&member.data.api_url);
    }
    view.facts.succession.standbys = standbys;
}

/// Writes the sync key again with the same contents, if a standby has not agreed for half of the time or if the group
/// should be another one. In asynchronous mode, creates the key when there can be a group.
pub fn release(view: &View, now: Moment) -> Option<Write> {
    // After an outage the store may have been created again, and another leader's key may have the same version.
    let cluster = keys_as_leader(view).filter(|_| view.dcs.reachable)?;
    let write = match (&cluster.sync, limit::in_force(view)) {
        (Some(key), Some(limit)) => {
            let half = view.settings.takeover_after.unwrap_or_default() / 2;
            let is_late = limit.group.iter().any(|standby| now >= standby.since + half);
            let is_due = is_late || !limit.names().eq(wanted_group(view, cluster));
            is_due.then(|| Write::Sync { sync: key.value.clone(), version: Some(key.version) })
        }
        (None, _) if duration(view).is_some() && !wanted_group(view, cluster).is_empty() => {
            Some(Write::Sync { sync: Sync::default(), version: None })
        }
        _ => None,
    };
    write.filter(|write| !view.facts.failed_writes.holds_back(write, now))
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
