//! Records the requests, answers and silences of an early takeover.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::decide::verdicts::takeover::{limit, promise, succession};
use crate::decide::view::View;
use crate::decide::view::takeover::{Call, Limit, Origin, Readiness, Request, Standby, Versions};

/// How long the leader relies on the lease alone after it has stopped for nothing. Its machine is probably overloaded, and
/// it would soon have to stop again.
const REST: Duration = Duration::from_secs(60);

/// Called with each new snapshot. The versions of a key that was lost are used again, and then mean something else. So
/// what was agreed for other versions must not return with them.
pub fn forget_lost_versions(view: &mut View, found: &Cluster) {
    let version = |keys: &Cluster| keys.sync.as_ref().map(|key| key.version);
    let facts = &mut view.facts;
    facts.succession.limit.take_if(|limit| Versions::of(found) != Some(limit.versions));
    // If the snapshot is only older than the request, the leader's next request renews the promise.
    let config = found.config.as_ref().map(|key| key.version);
    facts.takeover_promise.take_if(|it| version(found) < Some(it.request.sync) || config < Some(it.request.config));
    facts.takeover_begun.take_if(|_| version(found) < view.dcs.cluster.as_ref().and_then(version));
}

/// Called before each decision. From the moment at which a voter detaches, it refuses the leader's requests, so that the
/// leader has to free itself before it gets the next acknowledgement from here.
pub fn learn_silence(view: &mut View, now: Moment) {
    if view.is_current(now) && promise::detaches_at(view).is_some_and(|at| now >= at) {
        view.facts.takeover_begun = view.facts.takeover_promise.as_ref().map(|promise| promise.request.versions());
    }
}

/// Returns the requests that are due, and records them as sent.
pub fn begin_requests(view: &mut View, now: Moment) -> Vec<Call> {
    let Some((cluster, duration)) = succession::as_leader(view) else { return Vec::new() };
    // Without the keys there is no limit, so the standbys are only asked whether they are ready.
    let Versions { sync, config } = Versions::of(cluster).unwrap_or(Versions { sync: -1, config: -1 });
    let call = |(name, standby): (&String, &Standby)| {
        let binding = succession::binding(view, name);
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
    let extends =
        call.request.binding && answer.is_some_and(|it| it != Readiness::Refused) && !limit::has_ended(view, now);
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
    } else if limit::has_ended(view, now) {
        view.facts.succession.rests_until = Some(now + REST);
    }
    let mut standbys = std::mem::take(&mut view.facts.succession.standbys);
    let Some((cluster, _)) = succession::as_leader(view) else { return };
    standbys.retain(|name, _| cluster.members.contains_key(name) || succession::binding(view, name).is_some());
    for member in cluster.members.values().filter(|it| it.name != view.me.name && !it.data.api_url.is_empty()) {
        standbys.entry(member.name.clone()).or_default().api_url.clone_from(&member.data.api_url);
    }
    view.facts.succession.standbys = standbys;
}
