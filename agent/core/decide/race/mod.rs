//! Leader race: there is no leader, and this decides whether this node acquires the lease.

mod archive;
mod ballot;
mod fitness;
mod forecast;

use std::time::Duration;

use super::{
    Action, Decision, Job, Peer, Peers, Server, StopMode, View, Write, failover, failsafe, old_data, standby, sync,
    takeover,
};
use crate::clock::Moment;
use crate::cluster::{Cluster, Sync};
use crate::config::SyncMode;
pub(super) use archive::{has_all_commits, is_chosen_by_operator};
use ballot::Verdict;
pub(super) use ballot::rivals;
pub(super) use fitness::{after_failed_promotion, is_overtaken, may_lead_by_sync_key, newest_timeline, unfit};
pub(super) use forecast::{gets_the_rest, why_it_would_lose};

/// How long the answers of other members are valid after they were requested. A member that does not answer takes 2 s
/// of this time.
const ANSWERS_VALID: Duration = Duration::from_secs(3);
/// If this node does not acquire the lease, it checks again after this time.
const RETRY_AFTER: Duration = Duration::from_secs(1);

pub(super) fn without_leader(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Decision {
    if !server.in_recovery
        && let Some(decision) = old_data::before_free_lease(view, cluster)
    {
        return decision;
    }
    if let Some(reason) = unfit(view, cluster, server, now) {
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
        ballot::rivals(view, cluster, now).map(|member| (member.name.clone(), member.data.api_url.clone())).collect();
    peers.extend(failsafe::absent(view, cluster));
    if let Some(leader) = vanished_leader(view, cluster, now).filter(|leader| !peers.contains(leader)) {
        peers.push(leader);
    }
    // The other members cannot lead, but may show that this node has old data or another node's name.
    let rivals = peers.clone();
    let may_be_old = view.facts.was_found_as_primary || old_data::is_ahead_of_the_keys(view, cluster);
    if may_be_old || (view.settings.failsafe_mode && view.facts.identity.has_unanswered_claim) {
        peers.extend(other_members(view, cluster).into_iter().filter(|member| !rivals.contains(member)));
    }
    let none = Peers::default();
    let answers = match &view.peers {
        _ if peers.is_empty() => &none,
        Some(answers) if are_valid(view, answers, &peers, now) => answers,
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

/// The names and REST addresses of all other members.
pub(super) fn other_members(view: &View, cluster: &Cluster) -> Vec<(String, String)> {
    let others = cluster.members.values().filter(|it| it.name != view.me.name && !it.data.api_url.is_empty());
    others.map(|member| (member.name.clone(), member.data.api_url.clone())).collect()
}

/// Why these answers of other members do not let this node lead.
pub(super) fn objection(
    view: &View,
    cluster: &Cluster,
    server: &Server,
    answers: &[(&str, &Peer)],
    now: Moment,
) -> Option<String> {
    match ballot::count(view, cluster, server, answers, &[], now) {
        Verdict::Defer(why) => Some(why),
        Verdict::Lead(_) => None,
    }
}

/// The lease can stay free for a long time: in failsafe mode, or if no node is fit to lead.
fn stay_standby(view: &View, server: &Server, status: String, now: Moment) -> Decision {
    let mut decision = Decision::wait(status).recheck(RETRY_AFTER);
    decision.actions.extend(failsafe::follow(view, now).into_iter().flat_map(|follow| follow.actions));
    decision.actions.extend(standby::follow_without_leader(view, server, now).map(Action::Chore));
    decision
}

/// The last leader, if its keys no longer exist. It may still be running: when `ttl` changes, Patroni opens a new
/// session, which deletes the keys of the old one. (Patroni's replicas query all members that they knew before.)
fn vanished_leader(view: &View, cluster: &Cluster, now: Moment) -> Option<(String, String)> {
    let (name, url) = (view.facts.last_leader.as_ref()?, view.facts.last_leader_url.as_ref()?);
    let hands_over =
        failover::in_a_race(view, cluster, now).is_some_and(|request| request.leader.as_ref() == Some(name));
    let gone = *name != view.me.name && !cluster.members.contains_key(name) && !hands_over;
    gone.then(|| (name.clone(), url.clone()))
}

/// The time limit for the answer of this member, if it differs from others. A leader whose keys have disappeared is
/// most likely down and may not even refuse connections. In failsafe mode, however, it may still be the leader.
pub fn answers_within(view: &View, name: &str) -> Option<Duration> {
    let gone = !view.dcs.cluster.as_ref()?.members.contains_key(name) && !view.settings.failsafe_mode;
    let is_gone_leader = gone && view.facts.last_leader.as_deref() == Some(name);
    is_gone_leader.then_some(Duration::from_millis(300)).or_else(|| takeover::answers_within(view))
}

/// Another node has acquired the lease while this node was querying the others. Returns why this node would not have
/// acquired it.
pub fn why_race_was_lost(view: &View, now: Moment) -> Option<String> {
    let (cluster, server) = (view.dcs.cluster.as_ref()?, view.pg.server.as_ref()?);
    // The answers may also be about a leader that is only silent.
    let taken =
        cluster.leader.as_ref().is_some_and(|leader| !view.is_mine(leader)) && !takeover::is_leader_late(view, now);
    if !taken || !server.in_recovery || unfit(view, cluster, server, now).is_some() {
        return None;
    }
    let answers = view.peers.as_ref()?.answers.iter();
    let known: Vec<_> = answers.filter_map(|(name, peer)| Some((name.as_str(), peer.as_ref()?))).collect();
    // The new leader is not the one that has left.
    let mut before = view.clone();
    before.facts.last_leader = None;
    objection(&before, cluster, server, &known, now)
}

/// Whether other members may get our WAL position in a leader race. In quorum mode it is a vote: we have not
/// acknowledged anything beyond it and will not do so. Therefore it is withheld until we have read all our WAL, and
/// while a primary that kept running during a pause still sends us WAL. Nor does a node vote for another with its name,
/// or with old data.
pub fn may_report_position(view: &View, now: Moment) -> bool {
    let Some(server) = &view.pg.server else { return true };
    // In that mode, nodes that are not in the key also need votes, even if those in the key need none.
    let by_votes = |sync: Sync| sync.quorum > 0 || matches!(view.settings.sync_mode, SyncMode::Quorum { .. });
    let votes = view.dcs.cluster.as_ref().is_some_and(|c| c.leader.is_none() && by_votes(c.sync()));
    let is_unsafe = fitness::streams_after_pause(view, server, now) || super::identity::lacks_claimed_wal(view, server);
    let is_old = || view.dcs.cluster.as_ref().is_some_and(|it| old_data::against_election(view, it).is_some());
    let is_misleading = server.in_recovery && old_data::has_forked(view);
    server.known_position().is_some() && !is_misleading && !(votes && (is_unsafe || is_old()))
}

/// Whether the answers are recent, were given after the leader disappeared, and are complete. A member that has
/// returned since the question may have more WAL than its silence suggests.
///
/// While the sync key was lost, the members may have answered beside a running primary. The new key no longer names that
/// primary, so its own answer would not count, but their outdated positions would count as votes.
fn are_valid(view: &View, answers: &Peers, peers: &[(String, String)], now: Moment) -> bool {
    let has_returned = |name: &String| view.facts.returned_members.get(name).is_some_and(|at| *at > answers.asked);
    now.since(answers.asked) < ANSWERS_VALID
        && view.facts.leaderless_since.is_none_or(|since| answers.asked >= since)
        && view.facts.loss.sync_rewritten.is_none_or(|since| answers.asked >= since)
        && peers.iter().all(|(name, _)| answers.answers.contains_key(name) && !has_returned(name))
}

#[cfg(test)]
mod request_tests;
#[cfg(test)]
mod tests;
