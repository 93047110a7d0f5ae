//! The election after the store has lost the keys that say who may lead. Patroni then lets any node lead.
//!
//! In synchronous mode, the most advanced member is chosen, but only if it has everything that the nodes in the last known
//! sync key have. It is written into a new sync key, so that the usual leader race follows, also on nodes that know nothing
//! about the loss. A node that may have missed changes of these keys needs an answer from every member first.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, MemberData, MemberRole, Sync};
use crate::decide::actions::decision::{Action, Decision, Write};
use crate::decide::actions::publish;
use crate::decide::verdicts::lost_keys::Contender;
use crate::decide::verdicts::{failover, failsafe, lost_keys};
use crate::decide::view::{Peer, Peers, Server, View, version};

/// How long the answers of the other members are used. A member that does not answer takes 2 s of this time.
const ANSWERS_VALID: Duration = Duration::from_secs(3);
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// While this node was away, any member may have become the leader and removed it from the failsafe key or the sync key.
/// That member could still accept writes, or be the only one with some commits. `None` if that is ruled out, or if a user
/// has chosen this node.
pub fn hear_all_members(view: &View, cluster: &Cluster, now: Moment) -> Option<Decision> {
    let loss = &view.facts.loss;
    let relies_on_keys = view.settings.failsafe_mode || loss.sync.is_some();
    let was_away = loss.old_lease.is_some_and(|old| old.was_away) && view.settings.standby_cluster.is_none();
    let others = others(view, cluster);
    if !was_away || !relies_on_keys || others.is_empty() || failover::is_forced(cluster, &view.me.name) {
        return None;
    }
    let has_no_data =
        |name: &str| cluster.members.get(name).is_some_and(|it| it.data.role == MemberRole::Uninitialized.as_str());
    let objection = others.iter().find_map(|(name, _)| match view.peers.as_ref()?.answers.get(name)? {
        Some(peer) if peer.is_primary => Some(format!("{name} is still a primary")),
        Some(peer) if peer.position.is_some() || loss.sync.is_none() || has_no_data(name) => None,
        _ => Some(format!(
            "{name} does not answer, and may have led meanwhile. Start it, or make sure that it is down and choose a node \
             with `labrun-agent ctl failover`"
        )),
    });
    let why = objection.as_deref().unwrap_or("asking all members");
    let wait = Decision::wait(format!("no leader, and the store has lost keys while this node was away: {why}"));
    match answers_of(view, &others, now) {
        Some(_) => objection.is_some().then(|| wait.recheck(RETRY_AFTER)),
        None => Some(wait.recheck(RETRY_AFTER).then(Action::AskPeers(others))),
    }
}

/// The last answers, if all of `others` were asked recently and after the leader disappeared.
fn answers_of<'a>(view: &'a View, others: &[(String, String)], now: Moment) -> Option<&'a Peers> {
    let since = view.facts.leaderless_since.unwrap_or_default();
    view.peers.as_ref().filter(|peers| {
        let is_complete = others.iter().all(|(name, _)| peers.answers.contains_key(name));
        is_complete && peers.asked >= since && now.since(peers.asked) < ANSWERS_VALID
    })
}

/// `None` if the sync key is intact, or if a user has chosen this node.
pub fn name_the_next_leader(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Option<Decision> {
    let lost = view.facts.loss.sync.as_ref()?;
    if failover::is_forced(cluster, &view.me.name) {
        return None;
    }
    let wait = |why: &str| Decision::wait(format!("no leader, and the sync key was lost: {why}")).recheck(RETRY_AFTER);
    if let Some(leader) = failsafe::promised_leader(view, now) {
        return Some(wait(&format!("{} leads in failsafe mode", leader.name)));
    }
    let since = view.facts.leaderless_since.unwrap_or_default();
    if view.pg.observed < since {
        return Some(wait("querying our own WAL position").recheck(Duration::ZERO));
    }
    let others = others(view, cluster);
    let answers = answers_of(view, &others, now);
    if answers.is_none() && !others.is_empty() {
        return Some(wait("querying the WAL positions of all members").then(Action::AskPeers(others)));
    }
    let me = own_answer(view, server);
    let answers = answers.iter().flat_map(|peers| &peers.answers);
    let answers = answers.filter_map(|(name, peer)| Some((name, peer.as_ref()?))).chain([(&view.me.name, &me)]);
    let mut contenders = Vec::new();
    for (name, peer) in answers {
        if peer.is_primary {
            return Some(wait(&format!("{name} is still a primary")));
        }
        let may_lead = peer.may_lead && cluster.members.contains_key(name) && failsafe::key_allows(view, cluster, name);
        let progress = peer.position.map(|position| (peer.timeline.unwrap_or(server.timeline), position));
        contenders.extend(progress.map(|progress| Contender { name, progress, may_lead, priority: peer.priority }));
    }
    let best = contenders.iter().filter(|one| one.may_lead).max_by_key(|one| (one.progress, one.priority));
    // Commits may have waited for a standby that the known key does not name.
    let was_away = view.facts.loss.old_lease.is_some_and(|old| old.was_away);
    let best = best.filter(|best| !was_away || contenders.iter().all(|one| one.progress <= best.progress));
    Some(match best.filter(|best| lost_keys::covers_lost_key(best, &contenders, lost)) {
        Some(best) => {
            let status =
                format!("no leader, and the sync key was lost: writing it again for {}, which is ahead", best.name);
            let mut decision = Decision::wait(status);
            decision.actions.extend(publish::status_before_promotion(cluster, best.progress.1).map(Action::Write));
            decision.then(Write::Sync { sync: Sync::new(best.name, []), version: version(&cluster.sync) })
        }
        None => wait(
            "no member is known to have all acknowledged commits. Start the former leader or its synchronous standby, \
             or choose a node with `labrun-agent ctl failover`",
        ),
    })
}

/// All members and former members (name, api_url). Those that cannot reach the store may still answer.
fn others(view: &View, cluster: &Cluster) -> Vec<(String, String)> {
    let members = cluster.members.values().map(|member| (member.name.clone(), member.data.api_url.clone()));
    let leader = view.facts.last_leader.clone().zip(view.facts.last_leader_url.clone());
    let mut others: Vec<(String, String)> = Vec::new();
    for (name, url) in members.chain(view.facts.loss.members.iter().cloned()).chain(leader) {
        if name != view.me.name && !url.is_empty() && others.iter().all(|(other, _)| *other != name) {
            others.push((name, url));
        }
    }
    others
}

fn own_answer(view: &View, server: &Server) -> Peer {
    Peer {
        is_primary: false,
        position: server.known_position(),
        timeline: Some(server.timeline),
        has_failed_to_start: false,
        may_lead: view.may_lead() && !view.watchdog.unusable,
        priority: MemberData { tags: view.me.tags.clone(), ..MemberData::default() }.failover_priority(),
        lacks_the_store: false,
        is_in_failsafe: false,
        silence: None,
    }
}
