//! A leader asks before it stops for a successor, and checks afterwards that nothing is lost.
//!
//! While clients still write, waiting costs nothing. So that is when logical consumers catch up, and when the candidates
//! ask their archive. Only a switchover can be refused: a manual failover forces the change, and an agent must end.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Failover, Lsn};
use crate::decide::actions::decision::{Action, Decision, Write};
use crate::decide::verdicts::successors::{Handover, Occasion, PLANNED};
use crate::decide::verdicts::{failover, successors};
use crate::decide::view::{ControlState, Preparation, Server, View};

/// How often a leader that has stopped asks the candidates. The cluster has no writes meanwhile.
const ASK_AGAIN: Duration = Duration::from_millis(50);
pub const HOW_TO_FORCE: &str = "`labrun-agent ctl failover --candidate NAME` changes the leader regardless";
/// The time for the candidates' answers, before a stalled switchover is called off.
pub const LAST_ANSWERS: Duration = Duration::from_secs(3);
pub const WAL_IS_MISSING: &str = "no candidate has received the last WAL";

/// The next step of the preparation; `None` if it has ended, or if there is nothing to ask.
pub fn prepare(view: &View, server: &Server) -> Option<Decision> {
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
pub fn refusal(view: &View, cluster: &Cluster) -> Option<Decision> {
    let Preparation::Refused(why) = &view.facts.preparation else { return None };
    Some(clear_request(cluster, why))
}

pub fn call_off(why: &str) -> Decision {
    Decision::act("calling the switchover off", Action::CallOff(format!("{why}. {HOW_TO_FORCE}")))
}

/// Calls a switchover off if the stop is not its own: PostgreSQL has crashed or hung, or was stopped for another reason or
/// by an earlier run of the agent. Nobody has then seen what the consumers have confirmed.
pub fn foreign_stop(view: &View) -> Option<Decision> {
    let is_foreign = view.facts.stop_mode != Some(PLANNED);
    is_foreign.then(|| call_off("PostgreSQL has stopped without this agent's checks for a switchover"))
}

/// PostgreSQL has ended during a request. `None` if the lease may be released. A clean shutdown proves nothing, because
/// PostgreSQL does not wait for a standby that has lost its connection, or that was silent for `wal_sender_timeout`.
pub fn after_stop(view: &View, cluster: &Cluster, now: Moment) -> Option<Decision> {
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
    if candidates.iter().any(|member| successors::has_received(view, member, end, requested)) {
        return None;
    }
    let stopped = view.facts.postgres_ended.max(requested);
    let asked = view.peers.as_ref().map(|peers| peers.asked).filter(|asked| *asked >= stopped);
    if asked.is_some_and(|asked| asked.since(stopped) >= LAST_ANSWERS) {
        return Some(call_off(WAL_IS_MISSING));
    }
    let wait = Decision::wait("stopped for a switchover: waiting until a candidate has all WAL").recheck(ASK_AGAIN);
    if asked.is_some_and(|asked| now.since(asked) < ASK_AGAIN) {
        return Some(wait);
    }
    Some(wait.then(Action::AskPeers(candidates.iter().map(|it| (it.name.clone(), it.data.api_url.clone())).collect())))
}

pub fn clear_request(cluster: &Cluster, why: &str) -> Decision {
    let version = cluster.failover.as_ref().map(|failover| failover.version);
    Decision::act(format!("not handing over: {why}"), Write::Failover { failover: Failover::default(), version })
}

#[cfg(test)]
mod tests;
