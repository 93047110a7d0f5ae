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
use serde_json::{Map, Value, json};

use super::{Action, Chore, Decision, JobKind, Process, View, Write, slots};
use crate::clock::Moment;
use crate::cluster::{Cluster, Lsn, MemberRole, Versioned};

/// The request of a leader.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Call {
    pub name: String,
    pub conn_url: String,
    pub api_url: String,
    /// The positions of its slots.
    pub slots: IndexMap<String, Lsn>,
}

impl Call {
    /// Parses the request; `None` if it does not name the leader.
    pub fn read(body: &Map<String, Value>) -> Option<Call> {
        let text = |key: &str| body.get(key).and_then(Value::as_str).map(str::to_owned);
        let slots = body.get("slots").and_then(Value::as_object).into_iter().flatten();
        let slots = slots.filter_map(|(name, lsn)| Some((name.clone(), Lsn(lsn.as_u64()?)))).collect();
        Some(Call { name: text("name")?, conn_url: text("conn_url")?, api_url: text("api_url")?, slots })
    }

    /// The body of the request.
    pub fn to_json(&self) -> String {
        json!({"name": self.name, "conn_url": self.conn_url, "api_url": self.api_url, "slots": self.slots}).to_string()
    }
}

/// The answers of the members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answers {
    /// When the first member was asked.
    pub asked: Moment,
    /// The WAL position of each member if all agree; otherwise which member does not, and why.
    pub result: Result<IndexMap<String, Lsn>, String>,
}

/// The time until the next attempt if not all members agreed.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// After this many refusals in a row, the extension of the lease ends.
const FINAL: u32 = 2;

impl View {
    /// The request may be a late one of a former leader, which steps down next. That must not end the promise to the
    /// current leader.
    pub fn learn_promise(&mut self, promise: FailsafePromise) {
        if promised_leader(self, promise.at).is_some_and(|leader| leader.name != promise.leader.name) {
            self.facts.replaced_promise = self.facts.failsafe_promise.as_ref().map(|earlier| earlier.at);
        }
        self.facts.failsafe_promise = Some(promise);
    }

    /// Before the keys have been read, `ttl` may only be a default.
    pub fn forget_expired_promise(&mut self, now: Moment) {
        self.facts
            .failsafe_promise
            .take_if(|promise| self.dcs.cluster.is_some() && now >= promise.at + self.settings.ttl);
    }

    /// Processes the answers of all members. Returns true if all have agreed; the lease is then extended until ttl
    /// after they were asked. Answers to a question from an earlier outage of the store do not count.
    pub fn learn_failsafe(&mut self, answers: Answers, now: Moment) -> bool {
        if self.facts.lease_confirmed.is_some_and(|confirmed| answers.asked < confirmed) {
            return false;
        }

        match answers.result {
            Ok(positions) => {
                // The margin for a stop follows the session's timeout. If that is shorter, it does not cover how far
                // the clocks drift apart during ttl.
                let (ttl, session) = (self.settings.ttl, Duration::from_millis(self.dcs.session_timeout));
                let lasts = ttl - super::margin(ttl).saturating_sub(super::margin(session));
                self.dcs.failsafe_until = self.dcs.failsafe_until.max(answers.asked + lasts);
                (self.facts.failsafe_refusals, self.facts.failsafe_positions) = (0, positions);
                true
            }
            Err(_) => {
                self.facts.failsafe_refusals = self.facts.failsafe_refusals.saturating_add(1);
                if self.facts.failsafe_refusals >= FINAL {
                    // This leaves just enough time for a clean stop, unless the lease of the session itself is longer.
                    let left = now + super::margin(Duration::from_millis(self.dcs.session_timeout));
                    self.dcs.failsafe_until = self.dcs.failsafe_until.min(left);
                }
                false
            }
        }
    }
}

/// What this node has promised.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailsafePromise {
    pub at: Moment,
    pub leader: Call,
}

/// The failsafe key with all members and their REST addresses, if this node has to write it.
pub(super) fn key(view: &View, cluster: &Cluster) -> Option<Write> {
    if !view.settings.failsafe_mode {
        return None;
    }
    let known = cluster.members.values().filter(|member| !member.data.api_url.is_empty());
    let mut members: IndexMap<_, _> = known.map(|member| (member.name.clone(), member.data.api_url.clone())).collect();
    members.entry(view.me.name.clone()).or_insert_with(|| view.me.api_url.clone());
    let key = cluster.failsafe.as_ref();
    let version = key.map(|key| key.version);
    (key.map(|key| &key.value) != Some(&members)).then_some(Write::Failsafe { members, version })
}

/// The members that may lead according to the failsafe key: those in the version that was read, and those in the
/// version that we have written since, which may or may not have arrived.
fn named(view: &View, key: &Versioned<IndexMap<String, String>>) -> IndexMap<String, String> {
    let sent = view.facts.failsafe_sent.iter().filter(|(_, replaces)| *replaces == Some(key.version));
    key.value.iter().chain(sent.flat_map(|(members, _)| members)).map(|(n, url)| (n.clone(), url.clone())).collect()
}

/// We are the leader, and the DCS is unavailable: ask the members when a third of the lease has passed, and from then
/// on every loop_wait or more often.
pub(super) fn ask(view: &View, now: Moment) -> Option<Decision> {
    let cluster = view.dcs.cluster.as_ref()?;
    let led = cluster.leader_name() == Some(&view.me.name);
    let stops = view.job.as_ref().is_some_and(|job| job.kind == JobKind::Stop);
    let serves = view.pg.process == Process::Up && view.pg.is_primary() && !stops && !view.stopping;
    let key = cluster.failsafe.as_ref().filter(|key| key.value.contains_key(&view.me.name))?;
    if !view.settings.failsafe_mode || view.settings.pause || !led || !serves {
        return None;
    }
    let wait = now.until(due(view, now));
    if !wait.is_zero() {
        return Some(in_between(view, cluster, now).recheck(wait));
    }
    let members = named(view, key).into_iter().filter(|(name, _)| *name != view.me.name).collect();
    let call = Call {
        name: view.me.name.clone(),
        conn_url: view.me.conn_url.clone(),
        api_url: view.me.api_url.clone(),
        slots: view.pg.server.as_ref().map(|server| slots::published(view, cluster, server)).unwrap_or_default(),
    };
    let ask = Action::AskFailsafe { members, call };
    let mut decision = in_between(view, cluster, now);
    if !is_active(view, now) {
        decision.status = format!("{} is not accessible: asking all members in failsafe mode", view.dcs.name);
    }
    Some(decision.then(ask))
}

/// When the members have to be asked next.
fn due(view: &View, now: Moment) -> Moment {
    let third = view.settings.ttl / 3;
    let often = view.settings.loop_wait.min(third);
    match view.facts.failsafe_asked {
        Some(asked) if (1..FINAL).contains(&view.facts.failsafe_refusals) => asked + RETRY_AFTER.min(often),
        Some(asked) if is_active(view, now) => asked + often,
        asked => {
            let lease = Moment(view.dcs.session_until.0.saturating_sub((third * 2).as_millis() as u64));
            lease.max(asked.map_or(lease, |asked| asked + often))
        }
    }
}

/// What the leader does in the meantime, and its status. Slots of members that stream from other nodes are advanced to
/// the positions that these members have reported. No slots are created or dropped, because the known state of the DCS
/// is outdated.
fn in_between(view: &View, cluster: &Cluster, now: Moment) -> Decision {
    let mut decision = Decision::wait(match (is_active(view, now), view.facts.failsafe_refusals) {
        (true, 0) => {
            "continue to run as a leader because failsafe mode is enabled and all members are accessible".into()
        }
        (true, _) => "failsafe mode: not all members are accessible; asking them once more before demoting".into(),
        (false, _) => format!("{} is not accessible", view.dcs.name),
    });
    if let Some(server) = view.pg.server.as_ref().filter(|_| is_active(view, now)) {
        let mut cluster = cluster.clone();
        for (name, position) in &view.facts.failsafe_positions {
            if let Some(member) = cluster.members.get_mut(name) {
                member.data.xlog_location = member.data.xlog_location.max(Some(*position));
            }
        }
        decision.actions = slots::chores(view, &cluster, server).into_iter().filter_map(only_advances).collect();
    }
    decision
}

/// The answer to a leader that asks: our WAL position if we accept it.
pub fn answer(view: &View) -> Result<Option<Lsn>, &'static str> {
    let promoting = view.job.as_ref().is_some_and(|job| matches!(job.kind, JobKind::Promote | JobKind::StartPrimary));
    let runs = view.pg.process == Process::Up && view.pg.is_primary();
    // A node that holds the lease will become the leader, if it is not already.
    if runs || promoting || view.leads() {
        return Err("Running as a leader");
    }
    Ok(view.pg.server.as_ref().map(super::Server::position))
}

/// The leader that we have promised to follow, whatever the leader key contains.
pub(super) fn promised_leader(view: &View, now: Moment) -> Option<&Call> {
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

    let roles = [MemberRole::Demoted, MemberRole::Replica].map(MemberRole::as_str);
    // At another address, it may be another node with that name.
    let member = cluster.members.get(&leader.name).filter(|member| member.data.api_url == leader.api_url);
    member.is_some_and(|member| roles.contains(&member.data.role.as_str()))
        && cluster.leader_name() != Some(&leader.name)
}

/// The leader cannot reach the DCS, and we follow it because of our promise. Slots are advanced to the positions that
/// the leader has reported, so that they do not hold back WAL. No slots are created or dropped, because the known state
/// of the DCS is outdated.
pub(super) fn follow(view: &View, now: Moment) -> Option<Decision> {
    let leader = promised_leader(view, now)?;
    let mut cluster = view.dcs.cluster.clone()?;
    let server = view.pg.server.as_ref().filter(|server| server.in_recovery)?;
    if view.job.is_some() || view.settings.pause {
        return None;
    }
    if let Some(status) = &mut cluster.status {
        status.value.slots = Some(leader.slots.clone());
    }
    let mut decision = Decision::wait(format!("following {} in failsafe mode", leader.name));
    decision.actions = slots::chores(view, &cluster, server).into_iter().filter_map(only_advances).collect();
    Some(decision.recheck(view.settings.loop_wait))
}

fn only_advances(action: Action) -> Option<Action> {
    match action {
        Action::Chore(Chore::Slots { advance, .. }) if !advance.is_empty() => {
            Some(Chore::Slots { create: Vec::new(), drop: Vec::new(), advance }.into())
        }
        Action::Chore(Chore::LogicalSlots { advance, .. }) if !advance.is_empty() => {
            Some(Chore::LogicalSlots { create: Vec::new(), advance }.into())
        }
        _ => None,
    }
}

/// Whether failsafe mode is active on this node: as the leader, or as a member that has promised to follow.
pub fn is_active(view: &View, now: Moment) -> bool {
    let leads = now < view.dcs.failsafe_until && !(view.dcs.reachable && view.leads());
    leads || promised_leader(view, now).is_some()
}

/// The leader that relies on this node not to lead. One that has the leader key does not: it can only be replaced by an
/// early takeover, and stops before that whatever it was promised.
pub(super) fn binding_promise<'a>(view: &'a View, cluster: &Cluster, now: Moment) -> Option<&'a Call> {
    let has_replaced_one = view.facts.replaced_promise.is_some_and(|given| now < given + view.settings.ttl);
    let has_key = |name: &str| cluster.leader_name() == Some(name) && !has_replaced_one;
    promised_leader(view, now).filter(|leader| leader.name != view.me.name && !has_key(&leader.name))
}

/// Why this node must not compete for the lease.
pub(super) fn why_excluded(view: &View, cluster: &Cluster, now: Moment) -> Option<String> {
    if !view.settings.failsafe_mode {
        return None;
    }
    if let Some(leader) = binding_promise(view, cluster, now) {
        return Some(format!("{} leads in failsafe mode", leader.name));
    }
    (!key_allows(view, cluster, &view.me.name)).then(|| "the failsafe key does not name this node".into())
}

/// In failsafe mode, only members in the failsafe key may become the leader, if the key exists, because no others are
/// asked. After the store has lost keys, either the stored one or the one that this node remembers may be the newer.
pub(super) fn key_allows(view: &View, cluster: &Cluster, name: &str) -> bool {
    let stored = cluster.failsafe.iter().map(|key| &key.value);
    let mut keys = stored.chain(view.facts.loss.failsafe.iter().map(|lost| &lost.known));
    !view.settings.failsafe_mode || keys.all(|members| members.is_empty() || members.contains_key(name))
}

/// Members in the failsafe key whose member keys no longer exist. They are also queried in a leader race.
pub(super) fn absent(view: &View, cluster: &Cluster) -> Vec<(String, String)> {
    let sync = cluster.sync();
    let counts = |name: &str| {
        name != view.me.name && !cluster.members.contains_key(name) && (!sync.is_active() || sync.names(name))
    };
    let key = cluster.failsafe.iter().filter(|_| view.settings.failsafe_mode).flat_map(|key| &key.value);
    key.filter(|(name, _)| counts(name)).map(|(name, url)| (name.clone(), url.clone())).collect()
}

#[cfg(test)]
mod tests;
