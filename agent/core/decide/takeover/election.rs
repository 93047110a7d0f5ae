//! Whether this standby takes over from a leader that is silent.

use std::time::Duration;

use super::promise::{self, Promise, ends_at};
use super::{majority, request::Versions};
use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::config::SyncMode;
use crate::decide::{Action, Chore, Decision, Peer, Peers, Server, View, Write, failover, follow, race};

/// How long the answers of the other standbys are used.
const ANSWERS_VALID: Duration = Duration::from_secs(3);
/// How often a voter checks whether it has stopped receiving WAL.
const DETACHING: Duration = Duration::from_millis(100);

/// Another node is the leader: follows it, or takes over if it has been silent for too long.
pub(in crate::decide) fn other_leader(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Decision {
    let Some((promise, duration)) = promise::in_force(view).filter(|_| server.in_recovery) else {
        let mut decision = follow::other_leader(view, cluster, server, now);
        if let Some(reason) = promise::obstacle(view, now) {
            decision.status += &format!("; no early takeover for now: {reason}");
        }
        return decision;
    };
    let leader = &promise.request.leader;
    let mut decision = match promise::must_be_detached(view) {
        true => detach(leader, server),
        false => follow::other_leader(view, cluster, server, now),
    };
    let ended = ends_at(promise.at, duration);
    if now < ended {
        return decision;
    }
    if let Some(reason) = why_unfit(view, cluster, server, now) {
        decision.status = format!("{leader} does not respond any more; this node does not take over early: {reason}");
        return decision;
    }
    let peers = peers(view, cluster, promise, now);
    let nobody = Peers { asked: now, ..Peers::default() };
    let answers = if peers.is_empty() { Some(&nobody) } else { view.peers.as_ref() };
    let answers = answers.filter(|answers| answers.asked >= ended && now.since(answers.asked) < ANSWERS_VALID);
    let reason = match answers.map(|answers| objection(view, cluster, server, (promise, duration), answers, now)) {
        Some(None) => return take_over(view, cluster, server, promise),
        Some(Some(reason)) => reason,
        None => "asking the other standbys".into(),
    };
    // The silence of the others begins at about the same time. If it has not ended soon, they still hear the leader.
    let pause = if now.since(ended) < duration { duration / 32 } else { duration / 2 };
    let left = answers.map_or(Duration::ZERO, |answers| now.until(answers.asked + pause));
    if left.is_zero() && !peers.is_empty() {
        decision.actions.insert(0, Action::AskPeers(peers));
    }
    decision.status = format!("{leader} does not respond any more; not taking over yet: {reason}");
    decision.recheck(if left.is_zero() { pause } else { left })
}

fn detach(leader: &str, server: &Server) -> Decision {
    let decision = Decision::wait(format!("{leader} does not respond any more: receiving no WAL, in order to vote"));
    match (&server.upstream, &server.wal_receiver) {
        (Some(_), _) => decision.then(Chore::Follow(None)).recheck(DETACHING),
        (None, Some(_)) => decision.recheck(DETACHING),
        (None, None) => decision,
    }
}

fn why_unfit(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Option<String> {
    if view.settings.sync_mode != SyncMode::Off && !cluster.sync().has_standby(&view.me.name) {
        return Some("not a synchronous standby".into());
    }
    if failover::in_a_race(view, cluster, now).is_some() {
        return Some("a switchover or failover is requested".into());
    }
    promise::obstacle(view, now).or_else(|| race::unfit(view, cluster, server, now))
}

/// The members whose WAL positions count. In asynchronous mode these are all standbys, because a takeover loses what
/// only they have. If the best one cannot take over early, the lease decides.
fn rivals<'a>(view: &'a View, cluster: &'a Cluster, promise: &Promise, now: Moment) -> Vec<&'a str> {
    let request = &promise.request;
    let counts = |name: &String| match view.settings.sync_mode {
        SyncMode::Off => *name != request.leader,
        _ => request.others.contains(name),
    };
    race::rivals(view, cluster, now).filter(|member| counts(&member.name)).map(|member| member.name.as_str()).collect()
}

/// The names and addresses of the members to ask.
fn peers(view: &View, cluster: &Cluster, promise: &Promise, now: Moment) -> Vec<(String, String)> {
    let rivals = rivals(view, cluster, promise, now);
    let members = cluster.members.values();
    let asked = members.filter(|it| promise.request.others.contains(&it.name) || rivals.contains(&it.name.as_str()));
    asked.map(|member| (member.name.clone(), member.data.api_url.clone())).collect()
}

/// Why these answers do not let this node take over.
///
/// Each answer was given after `answers.asked`, and so was each position read. A silence that was long enough by then
/// therefore has a whole `takeover_after` in common with all other such silences.
fn objection(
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
    let silent = 1 + silences.filter(|silence| ends_at(silence.since, duration) <= answers.asked).count();
    let needed = majority(1 + others.len());
    if silent < needed {
        return Some(format!("{silent} of the {needed} standbys that are needed confirm it"));
    }
    let rivals = rivals(view, cluster, promise, now);
    let known: Vec<_> = rivals.into_iter().filter_map(|name| Some((name, of(name)?))).collect();
    let is_detached = |peer: &Peer| peer.silence.is_some_and(|silence| silence.detached == Some(promise.request.sync));
    let voters: Vec<_> = known.iter().copied().filter(|(_, peer)| is_detached(peer)).collect();
    race::objection(view, cluster, server, &known, now).or_else(|| race::objection(view, cluster, server, &voters, now))
}

fn take_over(view: &View, cluster: &Cluster, server: &Server, promise: &Promise) -> Decision {
    let Versions { sync, config } = promise.request.versions();
    let leader = cluster.leader.as_ref().map_or(0, |key| key.created);
    let write = Write::TakeOver { leader, sync, config, is_synchronous: view.settings.sync_mode != SyncMode::Off };
    let status = format!("{} does not respond any more: taking over at {}", promise.request.leader, server.position());
    Decision::act(status, write)
}

/// The time limit for the answers of the other standbys. One that is lost too must not delay the takeover for long.
pub(in crate::decide) fn answers_within(view: &View) -> Option<Duration> {
    promise::in_force(view).map(|(_, duration)| (duration / 2).min(Duration::from_secs(2)))
}
