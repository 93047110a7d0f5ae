//! Whether this standby takes over from a leader that is silent.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::config::SyncMode;
use crate::decide::verdicts::takeover::promise;
use crate::decide::verdicts::{ballot, failover, fitness, members};
use crate::decide::view::takeover::{Promise, majority};
use crate::decide::view::{Peer, Peers, Server, View};

/// How long a takeover waits for a standby that answers without its position. A leader race waits as long for an answer.
const SLOW_RIVAL: Duration = Duration::from_secs(2);

pub fn why_unfit(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Option<String> {
    if view.settings.sync_mode != SyncMode::Off && !cluster.sync().has_standby(&view.me.name) {
        return Some("not a synchronous standby".into());
    }
    if failover::in_a_race(view, cluster, now).is_some() {
        return Some("a switchover or failover is requested".into());
    }
    promise::obstacle(view, now).or_else(|| fitness::unfit(view, cluster, server, now).map(|reason| reason.to_string()))
}

/// The members whose WAL positions count. In asynchronous mode these are all standbys, because a takeover loses what
/// only they have. If the best one cannot take over early, the lease decides.
fn rivals<'a>(view: &'a View, cluster: &'a Cluster, promise: &Promise, now: Moment) -> Vec<&'a str> {
    let request = &promise.request;
    let counts = |name: &String| match view.settings.sync_mode {
        SyncMode::Off => *name != request.leader,
        _ => request.others.contains(name),
    };
    members::rivals(view, cluster, now)
        .filter(|member| counts(&member.name))
        .map(|member| member.name.as_str())
        .collect()
}

/// The names and addresses of the members to ask.
pub fn peers(view: &View, cluster: &Cluster, promise: &Promise, now: Moment) -> Vec<(String, String)> {
    let rivals = rivals(view, cluster, promise, now);
    let members = cluster.members.values();
    let asked = members.filter(|it| promise.request.others.contains(&it.name) || rivals.contains(&it.name.as_str()));
    asked.map(|member| (member.name.clone(), member.data.api_url.clone())).collect()
}

/// Why these answers do not let this node take over.
///
/// Each answer was given after `answers.asked`, and so was each position read. A silence that was long enough by then
/// therefore has a whole `takeover_after` in common with all other such silences.
pub fn objection(
    view: &View,
    cluster: &Cluster,
    server: &Server,
    (promise, duration): (&Promise, Duration),
    answers: &Peers,
    now: Moment,
) -> Option<String> {
    let of = |name: &str| answers.answers.get(name)?.as_ref();
    let others = &promise.request.others;
    let silences = others.iter().filter_map(|name| of(name)?.silence);
    let silent = 1 + silences.filter(|silence| promise::ends_at(silence.since, duration) <= answers.asked).count();
    let needed = majority(1 + others.len());
    if silent < needed {
        return Some(format!("{silent} of the {needed} standbys that are needed confirm it"));
    }
    let rivals = rivals(view, cluster, promise, now);
    let known: Vec<_> = rivals.into_iter().filter_map(|name| Some((name, of(name)?))).collect();
    // In asynchronous mode nothing else keeps a slow standby from being passed over with its commits. It competes meanwhile.
    let is_early = now.since(promise::ends_at(promise.at, duration)) < SLOW_RIVAL;
    if view.settings.sync_mode == SyncMode::Off
        && is_early
        && let Some((name, _)) = known.iter().find(|(_, peer)| peer.may_lead && peer.position.is_none())
    {
        return Some(format!("{name} has not reported its WAL position yet"));
    }

    let is_detached = |peer: &Peer| peer.silence.is_some_and(|silence| silence.detached == Some(promise.request.sync));
    let voters: Vec<_> = known.iter().copied().filter(|(_, peer)| is_detached(peer)).collect();
    ballot::objection(view, cluster, server, &known, now)
        .or_else(|| ballot::objection(view, cluster, server, &voters, now))
}

/// The time limit for the answers of the other standbys. One that is lost too must not delay the takeover for long.
pub fn answers_within(view: &View) -> Option<Duration> {
    promise::in_force(view).map(|(_, duration)| (duration / 2).min(Duration::from_secs(2)))
}
