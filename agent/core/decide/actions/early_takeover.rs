//! A standby replaces a silent leader, and a leader frees itself from its takeover group.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Sync};
use crate::config::SyncMode;
use crate::decide::actions::decision::{Action, Chore, Decision, Write};
use crate::decide::actions::follow;
use crate::decide::verdicts::takeover::{election, limit, promise, succession};
use crate::decide::view::takeover::{Promise, Versions};
use crate::decide::view::{Peers, Server, View};

/// How long the answers of the other standbys are used.
const ANSWERS_VALID: Duration = Duration::from_secs(3);
/// How often a voter checks whether it has stopped receiving WAL.
const DETACHING: Duration = Duration::from_millis(100);

/// Another node is the leader: follows it, or takes over if it has been silent for too long.
pub fn other_leader(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Decision {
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
    let ended = promise::ends_at(promise.at, duration);
    if now < ended {
        return decision;
    }
    if let Some(reason) = election::why_unfit(view, cluster, server, now) {
        decision.status = format!("{leader} does not respond any more; this node does not take over early: {reason}");
        return decision;
    }
    let peers = election::peers(view, cluster, promise, now);
    let nobody = Peers { asked: now, ..Peers::default() };
    let answers = if peers.is_empty() { Some(&nobody) } else { view.peers.as_ref() };
    let answers = answers.filter(|answers| answers.asked >= ended && now.since(answers.asked) < ANSWERS_VALID);
    let reason =
        match answers.map(|answers| election::objection(view, cluster, server, (promise, duration), answers, now)) {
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

fn take_over(view: &View, cluster: &Cluster, server: &Server, promise: &Promise) -> Decision {
    let Versions { sync, config } = promise.request.versions();
    let leader = cluster.leader.as_ref().map_or(0, |key| key.created);
    let write = Write::TakeOver { leader, sync, config, is_synchronous: view.settings.sync_mode != SyncMode::Off };
    let status = format!("{} does not respond any more: taking over at {}", promise.request.leader, server.position());
    Decision::act(status, write)
}

/// Writes the sync key again with the same contents, if a standby has not agreed for half of the time or if the group
/// should be another one. In asynchronous mode, creates the key when there can be a group.
pub fn release(view: &View, now: Moment) -> Option<Write> {
    // After an outage the store may have been created again, and another leader's key may have the same version.
    let cluster = succession::keys_as_leader(view).filter(|_| view.dcs.reachable)?;
    let write = match (&cluster.sync, limit::in_force(view)) {
        (Some(key), Some(limit)) => {
            let half = view.settings.takeover_after.unwrap_or_default() / 2;
            let is_late = limit.group.iter().any(|standby| now >= standby.since + half);
            let is_due = is_late || !limit.names().eq(succession::wanted_group(view, cluster));
            is_due.then(|| Write::Sync { sync: key.value.clone(), version: Some(key.version) })
        }
        (None, _) if limit::duration(view).is_some() && !succession::wanted_group(view, cluster).is_empty() => {
            Some(Write::Sync { sync: Sync::default(), version: None })
        }
        _ => None,
    };
    write.filter(|write| !view.facts.failed_writes.holds_back(write, now))
}

#[cfg(test)]
mod tests;
