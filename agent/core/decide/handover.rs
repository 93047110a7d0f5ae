//! A leader asks before it stops for a successor, and checks afterwards that nothing is lost.
//!
//! While clients still write, waiting costs nothing. So that is when logical consumers catch up, and when the candidates
//! ask their archive. Only a switchover can be refused: a manual failover forces the change, and an agent must end.

use std::time::Duration;

use super::{Action, ControlState, Decision, Process, Server, StopMode, Upstream, View, failover, health, shutdown};
use crate::clock::Moment;
use crate::cluster::{Cluster, Lsn, Member};

/// The preparation may take this many times `ttl`.
const PREPARATION: u32 = 3;
/// How often a leader that has stopped asks the candidates. The cluster has no writes meanwhile.
const ASK_AGAIN: Duration = Duration::from_millis(50);
const PLANNED: StopMode = StopMode::Fast { checkpoint: true };

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Occasion {
    Switchover,
    ManualFailover,
    /// Such as the end of the agent.
    #[default]
    Other,
}

/// Another member that may lead after the stop.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Successor {
    pub name: String,
    pub postgres: Option<Upstream>,
    pub api_url: String,
}

/// What a stop has to take into account. A restart has no successors.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Handover {
    pub occasion: Occasion,
    pub successors: Vec<Successor>,
    /// The longest waits while clients write, and while they cannot.
    pub preparation_limit: Duration,
    pub outage_limit: Duration,
}

/// The state of the current request, or of the last one if that was refused.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Preparation {
    #[default]
    NotBegun,
    RunningSince(Moment),
    /// With the candidates that must not take over.
    Done(Vec<String>),
    Refused(String),
}

impl Handover {
    pub fn of(view: &View) -> Handover {
        let Some(cluster) = &view.dcs.cluster else { return Handover::default() };
        let request = cluster.failover().filter(|_| view.leads() && failover::hands_over(view, cluster));
        let (named, switchover) = request.map_or((None, false), |it| (it.candidate.as_deref(), it.leader.is_some()));
        let mut members: Vec<_> = failover::candidates(view, cluster, named, switchover).collect();
        if members.is_empty() {
            // They may be ready later.
            members.extend(cluster.members.values().filter(|it| it.name != view.me.name && it.data.may_lead()));
        }
        let successor = |member: &Member| Successor {
            name: member.name.clone(),
            postgres: super::view::upstream(member),
            api_url: member.data.api_url.clone(),
        };
        Handover {
            occasion: match request {
                Some(_) if !switchover => Occasion::ManualFailover,
                Some(_) if !view.stopping => Occasion::Switchover,
                _ => Occasion::Other,
            },
            successors: members.into_iter().map(successor).collect(),
            preparation_limit: view.settings.ttl * PREPARATION,
            outage_limit: health::patience(view),
        }
    }
}

/// The next step of the preparation; `None` if it has ended, or if there is nothing to ask.
pub(super) fn prepare(view: &View, server: &Server) -> Option<Decision> {
    let (settings, handover) = (&view.settings, Handover::of(view));
    let setting = |name: &str| settings.parameters.get(name).map(String::as_str);
    // A slot can be newer than the last answer of PostgreSQL.
    let may_have_slots = setting("wal_level") == Some("logical") || server.slots.iter().any(|slot| slot.logical);
    let has_archive = settings.recovery.contains_key("restore_command");
    if server.in_recovery || handover.occasion == Occasion::ManualFailover || !(may_have_slots || has_archive) {
        return None;
    }
    let limit = handover.preparation_limit.as_secs();
    let status = format!("before the stop: checking logical slots and the archive, for {limit} s at most");
    match view.facts.preparation {
        Preparation::NotBegun => Some(Decision::act(status, Action::Prepare(handover))),
        Preparation::RunningSince(_) => Some(Decision::wait(status)),
        Preparation::Done(_) | Preparation::Refused(_) => None,
    }
}

/// Clears a request that was refused.
pub(super) fn refusal(view: &View, cluster: &Cluster) -> Option<Decision> {
    let Preparation::Refused(why) = &view.facts.preparation else { return None };
    Some(failover::clear(cluster, why))
}

pub(super) fn call_off(why: &str) -> Decision {
    Decision::act("calling the switchover off", Action::CallOff(format!("{why}. {HOW_TO_FORCE}")))
}

pub const HOW_TO_FORCE: &str = "`labrun-agent ctl failover --candidate NAME` changes the leader regardless";

/// Calls a switchover off if the stop is not its own: PostgreSQL has crashed or hung, or was stopped for another reason or
/// by an earlier run of the agent. Nobody has then seen what the consumers have confirmed.
pub(super) fn foreign_stop(view: &View) -> Option<Decision> {
    let is_foreign = view.facts.stop_mode != Some(PLANNED);
    is_foreign.then(|| call_off("PostgreSQL has stopped without this agent's checks for a switchover"))
}

/// Whether PostgreSQL is down only because this agent has stopped it for a switchover that will not happen.
pub(super) fn is_called_off(view: &View) -> bool {
    view.facts.handed_over && matches!(view.facts.preparation, Preparation::Refused(_))
}

/// Whether a switchover needs the last commit, in case the shutdown was not clean. Reading the WAL takes time, so a
/// failover does without it.
pub fn needs_last_commit(view: &View) -> bool {
    let is_switchover = view.dcs.cluster.as_ref().and_then(Cluster::failover).is_some_and(|it| it.leader.is_some());
    is_switchover && view.pg.process == Process::Down && view.facts.stop_mode == Some(PLANNED) && !view.stopping
}

/// PostgreSQL has ended during a request. `None` if the lease may be released. A clean shutdown proves nothing, because
/// PostgreSQL does not wait for a standby that has lost its connection, or that was silent for `wal_sender_timeout`.
pub(super) fn after_stop(view: &View, cluster: &Cluster, now: Moment) -> Option<Decision> {
    let request = cluster.failover().filter(|it| it.leader.is_some() && failover::hands_over(view, cluster))?;
    match view.facts.preparation {
        Preparation::Refused(_) => return refusal(view, cluster),
        Preparation::RunningSince(_) => return Some(call_off("PostgreSQL has ended before the checks had")),
        Preparation::NotBegun | Preparation::Done(_) => {}
    }
    if let Some(call_off) = foreign_stop(view) {
        return Some(call_off);
    }
    let end = match view.pg.control.as_ref().map(|control| (control.state, control)) {
        Some((ControlState::ShutDown, control)) => Some(Lsn(control.checkpoint.0 + 1)),
        Some((ControlState::Unclean, control)) => control.last_commit,
        // The leader of a standby cluster accepts no writes, so there is no commit to check.
        Some((ControlState::ShutDownInRecovery | ControlState::InArchiveRecovery, _)) => return None,
        Some((ControlState::Unknown, _)) | None => None,
    };
    let Some(end) = end else { return Some(call_off("PostgreSQL has stopped, and its last commit cannot be read")) };
    let candidates: Vec<_> = failover::candidates(view, cluster, request.candidate.as_deref(), true).collect();
    let requested = view.facts.failover_changed;
    if candidates.iter().any(|member| shutdown::has_received(view, member, end, requested)) {
        return None;
    }
    let stopped = view.facts.postgres_ended.max(requested);
    let asked = view.peers.as_ref().map(|peers| peers.asked).filter(|asked| *asked >= stopped);
    if asked.is_some_and(|asked| asked.since(stopped) >= shutdown::LAST_ANSWERS) {
        return Some(call_off(shutdown::WAL_IS_MISSING));
    }
    let wait = Decision::wait("stopped for a switchover: waiting until a candidate has all WAL").recheck(ASK_AGAIN);
    if asked.is_some_and(|asked| now.since(asked) < ASK_AGAIN) {
        return Some(wait);
    }
    Some(wait.then(Action::AskPeers(candidates.iter().map(|it| (it.name.clone(), it.data.api_url.clone())).collect())))
}

#[cfg(test)]
mod tests;
