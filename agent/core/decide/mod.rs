//! Decides what to do next: a pure function of the known state and the clock. No I/O and no await: the state is in the
//! [`View`], and the results are [`Action`]s. The rules are those of Patroni 5.0 (the observable behaviour of `ha.py`),
//! unless a comment says otherwise.
//!
//! There are four layers, and each uses only those before it: `view` has what is known, `verdicts` answers questions about
//! it, `actions` decides what to do, and `learn` brings the view up to date. This file only exports their names.

mod actions;
mod learn;
// Always compiled, because the tests of labrun-agent use it too; a feature for it would build both crates twice.
#[doc(hidden)]
pub mod testing;
mod verdicts;
mod view;

use std::time::Duration;

use crate::clock::Moment;
use crate::decide::actions::guard;
use crate::decide::verdicts::{health, lease, permit};

pub use crate::cluster::slot_name;
pub use actions::decision::{ANY_VERSION, Action, Chore, Decision, Job, LogicalSlot, StartAs, Write};
pub use actions::handover::HOW_TO_FORCE;
pub use actions::policy::decide;
pub use actions::publish::{final_status, member_needs_write};
pub use verdicts::answers::{AnswerLimits, answer_limits, may_report_position, position_limit, why_race_was_lost};
pub use verdicts::archive::{Choice, choice_during_promotion, may_start_without_archive, need_for_promotion};
pub use verdicts::lease::{Term, holds_lease, margin_of as margin};
pub use verdicts::members::{members_to_wake, others_may_bootstrap};
pub use verdicts::permit::Permit;
pub use verdicts::postgres::leaves_keys;
pub use verdicts::rewind::is_source_replaced;
pub use verdicts::self_report::{member, pending_restart_reason, replication_state, role, state, tags};
pub use verdicts::slots::{needs_feedback, newly_lost};
pub use verdicts::successors::{Handover, Occasion, Successor, needs_last_commit};
pub use verdicts::sync::logical::synchronized_slots;
pub use verdicts::sync::senders::name_warnings;
pub use verdicts::upstream::{application_name, remote, upstream_slot};
pub use view::requests::UserRequests;
pub use view::{
    ArchiveFacts, ArchiveNeed, Awaited, Checkpointer, Control, ControlState, Countdown, Crashes, DataDir, DataVerdict,
    Dcs, ExpectedLoss, Facts, FailedPromotions, FailedWrites, FoundData, Identity, JobFailure, JobKind, JobView,
    KnownConfig, LeaderTimeline, Loss, Me, OldData, ParameterChange, Peer, Peers, Pg, Phase, Preparation, Process,
    Responder, Role, Server, Shutdown, ShutdownReport, Slot, StopMode, SyncSetting, Upstream, View, WalEnd, WalReading,
    WalReceiver, WalSender, WalSource, Watchdog, describe, requests,
};

/// Failsafe mode: a leader goes on without the store while all members agree.
pub mod failsafe {
    pub use super::verdicts::failsafe::{answer, is_active};
    pub use super::view::failsafe::{Answers, Call, FailsafePromise};
}

/// Early takeover: a standby replaces a silent leader before its lease ends.
pub mod takeover {
    pub use super::actions::early_takeover::release;
    pub use super::learn::takeover::{begin_requests, learn_answer, learn_silence, update_succession};
    pub use super::verdicts::takeover::limit::{has_ended, last_keepalive, watchdog_timeout};
    pub use super::verdicts::takeover::promise::{answer, is_leader_late, silence};
    pub use super::verdicts::takeover::succession::{new_limit, ready_group, ready_successor, request_due};
    pub use super::view::Silence;
    pub use super::view::takeover::{
        Call, Limit, Origin, Promise, Readiness, Request, Standby, Succession, Versions, Waiting,
    };
}

/// The time until [`guard`] must be called again, even if a job or a write is in progress.
pub fn guard_within(view: &View, now: Moment) -> Duration {
    permit::deadline(view, now)
}

/// How long PostgreSQL may accept writes, for the guard process, which acts if the agent cannot. The guard is informed
/// before any action that lets PostgreSQL accept writes, and whenever the time changes.
pub fn permit(view: &View) -> Permit {
    permit::permit(view)
}

/// Whether PostgreSQL accepts writes or is about to. It must then respond, and is queried as often as the lease is
/// renewed.
pub fn may_take_writes(view: &View) -> bool {
    lease::writable(view)
}

/// Whether the guard of a previous agent of this node can be stopped.
pub fn knows_lease_end(view: &View) -> bool {
    permit::knows_lease_end(view)
}

/// How long PostgreSQL may be unresponsive before it is considered hung.
pub fn patience(view: &View) -> Duration {
    health::patience(view)
}

/// Whether PostgreSQL is considered hung.
pub fn hangs(view: &View, now: Moment) -> bool {
    health::hung(view, now).is_some()
}

/// The decisions that must not wait for anything, not even for a pending write: no PostgreSQL may accept writes after
/// its node's lease could have expired.
pub fn guard(view: &View, now: Moment) -> Option<Decision> {
    guard::guard(view, now)
}
