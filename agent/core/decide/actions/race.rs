//! Leader race: there is no leader, and this decides whether this node acquires the lease.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::decide::actions::decision::{Action, Decision, Job, Write};
use crate::decide::actions::{failsafe_mode, old_primary, standby, sync};
use crate::decide::verdicts::ballot::Verdict;
use crate::decide::verdicts::{answers, ballot, evidence, failsafe, fitness, members};
use crate::decide::view::{Peers, Server, StopMode, View};

/// If this node does not acquire the lease, it checks again after this time.
const RETRY_AFTER: Duration = Duration::from_secs(1);

pub fn without_leader(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Decision {
    if !server.in_recovery
        && let Some(decision) = old_primary::before_free_lease(view, cluster)
    {
        return decision;
    }
    if let Some(reason) = fitness::unfit(view, cluster, server, now) {
        if !server.in_recovery {
            let status = format!("no leader, but this primary may not acquire the lease ({reason}): demoting");
            return Decision::act(status, Job::Stop { mode: StopMode::Fast { checkpoint: false } });
        }
        return stay_standby(view, server, format!("no leader; not competing for the lease: {reason}"), now);
    }
    if !server.in_recovery {
        return Decision::act(
            "no leader: acquiring the lease, because PostgreSQL is a running primary",
            Write::acquire(cluster),
        );
    }
    // A WAL position from before the leader disappeared may be outdated.
    if view.facts.leaderless_since.is_some_and(|since| view.pg.observed < since) {
        return Decision::wait("no leader: querying our own WAL position first").recheck(Duration::ZERO);
    }
    let mut peers: Vec<_> =
        members::rivals(view, cluster, now).map(|member| (member.name.clone(), member.data.api_url.clone())).collect();
    peers.extend(failsafe::absent(view, cluster));
    if let Some(leader) = members::vanished_leader(view, cluster, now).filter(|leader| !peers.contains(leader)) {
        peers.push(leader);
    }
    // The other members cannot lead, but may show that this node has old data or another node's name.
    let rivals = peers.clone();
    let may_be_old = view.facts.was_found_as_primary || evidence::is_ahead_of_the_keys(view, cluster);
    if may_be_old || (view.settings.failsafe_mode && view.facts.identity.has_unanswered_claim) {
        peers.extend(members::other_members(view, cluster).into_iter().filter(|member| !rivals.contains(member)));
    }
    let none = Peers::default();
    let answers = match &view.peers {
        _ if peers.is_empty() => &none,
        Some(answers) if answers::are_valid(view, answers, &peers, now) => answers,
        _ => {
            return Decision::act(
                "no leader: querying the WAL positions of the other members",
                Action::AskPeers(peers),
            );
        }
    };
    let asked = |name: &&String| peers.iter().any(|(peer, _)| peer == *name);
    let answered = answers.answers.iter().filter(|(name, _)| asked(name));
    let known: Vec<_> = answered.filter_map(|(name, peer)| Some((name.as_str(), peer.as_ref()?))).collect();
    let names = peers.iter().map(|(name, _)| name.as_str());
    let silent: Vec<_> = names.filter(|name| known.iter().all(|(other, _)| other != name)).collect();
    let silent = if silent.is_empty() { String::new() } else { format!(" (no answer from {})", silent.join(", ")) };
    let (known, witnesses): (Vec<_>, Vec<_>) =
        known.into_iter().partition(|(name, _)| rivals.iter().any(|(rival, _)| rival == name));
    match ballot::count(view, cluster, server, &known, &witnesses, now) {
        Verdict::Lead(why) => {
            let status = format!("no leader; {why} at {}{silent}: acquiring the lease", server.position());
            sync::remove_others_before_lease(view, cluster, server)
                .unwrap_or_else(|| Decision::act(status, Write::acquire(cluster)))
        }
        Verdict::Defer(why) => {
            stay_standby(view, server, format!("no leader; not acquiring the lease: {why}{silent}"), now)
        }
    }
}

/// The lease can stay free for a long time: in failsafe mode, or if no node is fit to lead.
fn stay_standby(view: &View, server: &Server, status: String, now: Moment) -> Decision {
    let mut decision = Decision::wait(status).recheck(RETRY_AFTER);
    decision.actions.extend(failsafe_mode::follow(view, now).into_iter().flat_map(|follow| follow.actions));
    decision.actions.extend(standby::follow_without_leader(view, server, now).map(Action::Chore));
    decision
}

#[cfg(test)]
mod request_tests;
#[cfg(test)]
pub mod tests;
