//! A name is not an identity: a copied file gives it to a second node. Keys with this node's name are its own only with
//! evidence. Without it, the node writes no key and starts nothing until they have expired.

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::decide::verdicts::{lease, old_data};
use crate::decide::view::{Claim, ControlState, DataVerdict, Process, Responder, View};

/// The position in the store can be older than this agent. After `ttl`, a leader that has a lease has published a new one.
pub fn has_caught_up(view: &View, cluster: &Cluster, now: Moment) -> bool {
    let is_recent =
        cluster.leader.is_some() && view.facts.identity.first_read.is_some_and(|at| now >= at + view.settings.ttl);
    is_recent && view.pg.server.as_ref().is_some_and(|it| it.is_streaming() && it.position() >= cluster.optime())
}

pub fn claim(view: &View, cluster: &Cluster, now: Moment) -> Option<Claim> {
    let (identity, name) = (&view.facts.identity, &view.me.name);
    let member = cluster.members.get(name);
    // A key without a session was written by hand, and would never expire.
    let is_unknown = |session: i64| session != 0 && !identity.sessions.contains(&session);
    let by_session = |session, has_leader_key| {
        let data = member.filter(|member| member.session == session).map(|member| &member.data);
        let position = data.and_then(|data| data.replay_lsn.or(data.xlog_location));
        Claim { session: Some(session), api_url: data.map(|data| data.api_url.clone()), position, has_leader_key }
    };
    // Whoever has the leader key, or leads without it, has the name.
    if let Some(leader) = cluster.leader.as_ref().filter(|leader| leader.name == *name) {
        let is_in_doubt = is_unknown(leader.session) || (leader.session != 0 && check_data(view, cluster).is_some());
        return is_in_doubt.then(|| by_session(leader.session, true));
    }
    if lease::writable(view) {
        return None;
    }
    if let Some(member) = member {
        return is_unknown(member.session).then(|| by_session(member.session, false));
    }
    // In failsafe mode a node can lead, or be bound by a promise, for `ttl` without any key.
    let is_new = !identity.has_used_name && identity.first_read.is_some_and(|at| now < at + view.settings.ttl);
    let key =
        cluster.failsafe.as_ref().filter(|_| is_new && view.settings.failsafe_mode && cluster.leader.is_none())?;
    Some(Claim { session: None, api_url: Some(key.value.get(name)?.clone()), position: None, has_leader_key: false })
}

pub fn is_own(view: &View, cluster: &Cluster, claim: &Claim, is_restored: bool) -> bool {
    let identity = &view.facts.identity;
    if identity.has_used_name && claim.has_leader_key {
        // No former agent acts any more. The address alone proves nothing, because it may be from a copied file.
        return is_restored && claim.api_url.as_ref().is_none_or(|url| *url == view.me.api_url);
    }
    let has_address = identity.responder(claim) == Responder::ThisAgent;
    if claim.session.is_none() {
        let is_recorded = claim.api_url == identity.listed_at && !identity.is_renamed;
        return has_address || is_recorded || has_stopped_last(view, cluster);
    }
    (has_address || (claim.has_leader_key && runs_the_primary(view, cluster, claim)))
        && check_data(view, cluster).is_none()
}

/// A leader that stops publishes its shutdown checkpoint, and the next one replaces that. So none leads in failsafe mode.
fn has_stopped_last(view: &View, cluster: &Cluster) -> bool {
    let is_as_found =
        matches!(&view.facts.data, DataVerdict::Open(found) if !found.has_own_wal) && view.pg.process == Process::Down;
    is_as_found
        && view
            .pg
            .control
            .as_ref()
            .is_some_and(|it| it.state == ControlState::ShutDown && it.checkpoint == cluster.optime())
}

/// Why a new agent does not take live keys over.
pub enum DataDoubt {
    /// Its data is older than the keys, for this reason.
    Old(String),
    /// Only these members can tell.
    Unasked(Vec<(String, String)>),
}

/// A clone can have the same host name, and restored data the same record. So the data must be as new as the keys.
pub fn check_data(view: &View, cluster: &Cluster) -> Option<DataDoubt> {
    if view.facts.identity.has_used_name {
        return None;
    }
    let as_leader = Some(cluster).filter(|cluster| cluster.leader_name() == Some(&view.me.name));
    match old_data::against_member_key(view, cluster).or_else(|| old_data::against_leader_key(view, as_leader?)) {
        Some(reason) => Some(DataDoubt::Old(reason)),
        None => old_data::members_to_ask(view, as_leader?).map(DataDoubt::Unasked),
    }
}

/// A copy that somebody has started lacks the leader's newer WAL, and its standbys.
fn runs_the_primary(view: &View, cluster: &Cluster, claim: &Claim) -> bool {
    let Some(server) = view.pg.server.as_ref().filter(|server| !server.in_recovery) else { return false };
    let has_standbys = cluster.members.values().any(|it| it.data.replication_state.as_deref() == Some("streaming"));
    Some(server.position()) >= claim.position && (!has_standbys || !server.wal_senders.is_empty())
}

/// Whether the member key must wait. With the name and the address of a leader in failsafe mode, it would tell the members
/// that this leader has stepped down. In a leader race they ask that address even without the key.
pub fn must_not_publish(view: &View) -> bool {
    let leaderless = view.dcs.cluster.as_ref().filter(|it| it.leader.is_none() && view.settings.failsafe_mode);
    let address = leaderless.and_then(|cluster| cluster.failsafe.as_ref()?.value.get(&view.me.name));
    let identity = &view.facts.identity;
    identity.claim.is_some() || (identity.has_unanswered_claim && address == Some(&view.me.api_url))
}
