//! A standby's side: what it promises to the leader, and what it tells the other standbys when the leader is silent.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::config::SyncMode;
use crate::decide::verdicts::takeover::limit;
use crate::decide::verdicts::{failsafe, fitness};
use crate::decide::view::takeover::{Origin, Promise, Readiness, Request, Versions};
use crate::decide::view::{Process, Silence, View};

/// The answer of this node to the leader's request. It also agrees if it knows newer versions than the leader, whose
/// connection to the store may be down: with the old ones, nobody can take over anyway.
pub fn answer(view: &View, request: &Request, now: Moment) -> Readiness {
    let leader = view.dcs.cluster.as_ref().and_then(Cluster::leader_name);
    let takes_part =
        leader == Some(&request.leader) && !view.stopping && (request.binding || limit::duration(view).is_some());
    // A transaction to take over with these versions may still arrive, even if it seems to have failed.
    let has_begun = view.facts.takeover_begun.is_some_and(|it| request.sync <= it.sync && request.config <= it.config);
    if !takes_part || has_begun {
        return Readiness::Refused;
    }
    let is_standby = view.pg.process == Process::Up && view.pg.server.as_ref().is_some_and(|server| server.in_recovery);
    match is_standby && view.may_lead() && !view.watchdog.unusable && obstacle(view, now).is_none() {
        true => Readiness::Candidate,
        false => Readiness::Witness,
    }
}

/// Why this standby would not take over early for the time being, whatever its WAL position is.
pub fn obstacle(view: &View, now: Moment) -> Option<String> {
    let cluster = view.dcs.cluster.as_ref().filter(|_| limit::duration(view).is_some())?;
    let promised = failsafe::binding_promise(view, cluster, now);
    let promised = promised.map(|_| "a promise that this node gave in failsafe mode has not expired yet".to_owned());
    promised.or_else(|| fitness::after_failed_promotion(view, cluster, now).map(|reason| reason.to_string()))
}

/// The promise and `takeover_after`, if the leader has not freed itself as far as this node knows.
pub fn in_force(view: &View) -> Option<(&Promise, Duration)> {
    let (promise, cluster) = (view.facts.takeover_promise.as_ref()?, view.dcs.cluster.as_ref()?);
    let request = &promise.request;
    let is_valid = cluster.leader_name() == Some(&request.leader)
        && Versions::of(cluster) == Some(request.versions())
        && request.origin.is_none_or(|origin| Origin::of(cluster) == Some(origin));
    is_valid.then_some(promise).zip(limit::duration(view))
}

/// When a silence that began at `since` is long enough. Clocks do not run at exactly the same rate.
pub fn ends_at(since: Moment, duration: Duration) -> Moment {
    since + duration + duration / 32
}

/// Whether the leader has missed a request, so that a takeover may follow soon.
pub fn is_leader_late(view: &View, now: Moment) -> bool {
    in_force(view).is_some_and(|(promise, duration)| now >= promise.at + duration / 2)
}

/// When this standby stops receiving WAL, if another one needs its vote. That is when a leader stops that has lost its
/// whole group, so the vote is ready in time.
pub fn detaches_at(view: &View) -> Option<Moment> {
    let (promise, duration) = in_force(view)?;
    let sync = view.dcs.cluster.as_ref()?.sync();
    let votes = view.settings.sync_mode != SyncMode::Off && sync.quorum > 0 && sync.has_standby(&view.me.name);
    votes.then(|| promise.at + duration * 4 / 5)
}

/// Whether this standby must not receive WAL, because it may have voted.
pub fn must_be_detached(view: &View) -> bool {
    let versions = detaches_at(view).and(in_force(view)).map(|(promise, _)| promise.request.versions());
    versions.is_some() && versions == view.facts.takeover_begun
}

/// What this node tells the other standbys, once the leader has missed a request.
pub fn silence(view: &View, now: Moment) -> Option<Silence> {
    let (promise, duration) = view.facts.takeover_promise.as_ref().zip(limit::duration(view))?;
    let leader = view.dcs.cluster.as_ref()?.leader_name()?;
    let is_cut = view.pg.server.as_ref().is_some_and(|it| it.upstream.is_none() && it.wal_receiver.is_none());
    let detached = (must_be_detached(view) && is_cut).then_some(promise.request.sync);
    (leader == promise.request.leader && now >= promise.at + duration / 2)
        .then_some(Silence { since: promise.at, detached })
}

/// The time until the promise needs a decision.
pub fn due_within(view: &View, now: Moment) -> Option<Duration> {
    let (promise, duration) = in_force(view)?;
    let times = detaches_at(view).into_iter().chain([ends_at(promise.at, duration)]);
    times.filter(|at| *at > now).min().map(|at| now.until(at))
}
