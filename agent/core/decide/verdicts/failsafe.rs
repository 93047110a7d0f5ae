//! Failsafe mode (Patroni's documentation, "DCS Failsafe Mode"): while the DCS is unavailable, a leader continues as
//! long as all members that could take over accept it.
//!
//! A member that accepts the leader does not compete for the lease for the duration of ttl. If all have accepted, the
//! lease is therefore extended until ttl after the time at which the leader *asked*: no member's promise can end
//! earlier. The members are those in the failsafe key, and no other node may become the leader.
//!
//! Patroni demotes the leader in the first loop in which a member does not answer. Safety does not require this,
//! because the last promises are still valid. But the documentation guarantees it ("if a response isn't received from
//! all of them the primary is demoted"), and operators rely on it: otherwise a primary without its replicas could
//! accept writes for most of ttl that no other node has. Therefore the leader asks all members every loop_wait while it
//! depends on them. If they fail to agree twice in a row, one second apart (so that a restarting REST server is no
//! reason), the extension of the lease ends. The part of the lease that the leader's own session covers remains valid,
//! because it does not depend on the members.

use std::time::Duration;

use indexmap::IndexMap;

use crate::clock::Moment;
use crate::cluster::{Cluster, Lsn, MemberRole, Versioned};
use crate::decide::view::failsafe::Call;
use crate::decide::view::{JobKind, Process, Server, View};

/// The time until the next attempt if not all members agreed.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// After this many refusals in a row, the extension of the lease ends.
pub const FINAL: u32 = 2;

/// The members that may lead according to the failsafe key: those in the version that was read, and those in the
/// version that we have written since, which may or may not have arrived.
pub fn named(view: &View, key: &Versioned<IndexMap<String, String>>) -> IndexMap<String, String> {
    let sent = view.facts.failsafe_sent.iter().filter(|(_, replaces)| *replaces == Some(key.version));
    key.value.iter().chain(sent.flat_map(|(members, _)| members)).map(|(n, url)| (n.clone(), url.clone())).collect()
}

/// When the members have to be asked next.
pub fn due(view: &View, now: Moment) -> Moment {
    // The members' promises last for ttl, however long the lease is.
    let often = view.settings.loop_wait.min(view.settings.ttl / 3);
    match view.facts.failsafe_asked {
        Some(asked) if (1..FINAL).contains(&view.facts.failsafe_refusals) => asked + RETRY_AFTER.min(often),
        Some(asked) if is_active(view, now) => asked + often,
        asked => {
            let third = view.settings.ttl.saturating_sub(view.dcs.lease_shortened_by) / 3;
            let lease = Moment(view.dcs.session_until.0.saturating_sub((third * 2).as_millis() as u64));
            lease.max(asked.map_or(lease, |asked| asked + often))
        }
    }
}

/// The answer to a leader that asks: our WAL position if we accept it.
pub fn answer(view: &View) -> Result<Option<Lsn>, &'static str> {
    let promoting = view.job.as_ref().is_some_and(|job| matches!(job.kind, JobKind::Promote | JobKind::StartPrimary));
    let runs = view.pg.process == Process::Up && view.pg.is_primary();
    // A node that holds the lease will become the leader, if it is not already.
    if runs || promoting || view.leads() {
        return Err("Running as a leader");
    }
    Ok(view.pg.server.as_ref().map(Server::position))
}

/// The leader that we have promised to follow, whatever the leader key contains.
pub fn promised_leader(view: &View, now: Moment) -> Option<&Call> {
    let promise = view.facts.failsafe_promise.as_ref().filter(|_| view.settings.failsafe_mode)?;
    let lasts = |given: Moment| now < given + view.settings.ttl;
    let is_released = has_stepped_down(view, &promise.leader) && !view.facts.replaced_promise.is_some_and(lasts);
    (lasts(promise.at) && !is_released).then_some(&promise.leader)
}

/// Whether a leader has released the lease and stopped its primary, for example in a switchover right after the outage.
/// One that still relies on our promise has both of its keys or neither, because they end with the same session.
fn has_stepped_down(view: &View, leader: &Call) -> bool {
    let Some(cluster) = view.dcs.cluster.as_ref().filter(|_| view.dcs.reachable) else { return false };

    // A backup of the store has the role from before this leader's promotion. A running agent notices the restore. One that
    // was started after it has never seen this leader in the leader key.
    let may_be_from_a_backup = view.facts.loss.old_lease.is_some() || !view.facts.leaders_seen.contains(&leader.name);
    if may_be_from_a_backup {
        return false;
    }

    let roles = [MemberRole::Demoted, MemberRole::Replica, MemberRole::Promoted].map(MemberRole::as_str);
    // At another address, it may be another node with that name.
    let member = cluster.members.get(&leader.name).filter(|member| member.data.api_url == leader.api_url);
    member.is_some_and(|member| roles.contains(&member.data.role.as_str()))
        && cluster.leader_name() != Some(&leader.name)
}

/// Whether failsafe mode is active on this node: as the leader, or as a member that has promised to follow.
pub fn is_active(view: &View, now: Moment) -> bool {
    let leads = now < view.dcs.failsafe_until && !(view.dcs.reachable && view.leads());
    leads || promised_leader(view, now).is_some()
}

/// The leader that relies on this node not to lead. One that has the leader key does not: it can only be replaced by an
/// early takeover, and stops before that whatever it was promised.
pub fn binding_promise<'a>(view: &'a View, cluster: &Cluster, now: Moment) -> Option<&'a Call> {
    let has_replaced_one = view.facts.replaced_promise.is_some_and(|given| now < given + view.settings.ttl);
    let has_key = |name: &str| cluster.leader_name() == Some(name) && !has_replaced_one;
    promised_leader(view, now).filter(|leader| leader.name != view.me.name && !has_key(&leader.name))
}

/// In failsafe mode, only members in the failsafe key may become the leader, if the key exists, because no others are
/// asked. After the store has lost keys, either the stored one or the one that this node remembers may be the newer.
pub fn key_allows(view: &View, cluster: &Cluster, name: &str) -> bool {
    let stored = cluster.failsafe.iter().map(|key| &key.value);
    let mut keys = stored.chain(view.facts.loss.failsafe.iter().map(|lost| &lost.known));
    !view.settings.failsafe_mode || keys.all(|members| members.is_empty() || members.contains_key(name))
}

/// Members in the failsafe key whose member keys no longer exist. They are also queried in a leader race.
pub fn absent(view: &View, cluster: &Cluster) -> Vec<(String, String)> {
    let sync = cluster.sync();
    let counts = |name: &str| {
        name != view.me.name && !cluster.members.contains_key(name) && (!sync.is_active() || sync.names(name))
    };
    let key = cluster.failsafe.iter().filter(|_| view.settings.failsafe_mode).flat_map(|key| &key.value);
    key.filter(|(name, _)| counts(name)).map(|(name, url)| (name.clone(), url.clone())).collect()
}
