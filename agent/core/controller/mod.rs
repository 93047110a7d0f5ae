//! The agent's control loop as a state machine: it takes events and returns effects.
//!
//! The [`Controller`] remembers what was observed and what is in progress, knows when to observe again, and asks the
//! rules in [`decide`] what to do. It does no I/O and reads no clock. Two drivers run it:
//!
//! * `labrun-agent` (`agent/src/agent/`) carries out the effects on a real node;
//! * the simulator (`tests/simulator/`) carries them out on models of the DCS, PostgreSQL, the network and the
//!   clocks.
//!
//! A driver passes each event to [`Controller::handle`] and then calls [`Controller::step`], which decides. After each
//! of these calls it carries out the effects from [`Controller::take_effects`] in order. Then it waits for the next
//! event, but no longer than [`Controller::pause`].

mod actions;
mod answers;
mod backoff;
mod callbacks;
mod effect;
mod event;
mod handle;
mod identity;
mod keys;
mod lease;
mod observations;
mod old_data;
mod postgres;
mod requests;
mod role_settings;
mod rules;
mod settings;
mod start;
mod succession;
#[cfg(test)]
mod testing;
mod writes;

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

pub use callbacks::CallbackEvent;
pub use effect::{Effect, Times};
pub use event::{Event, Failure, Inspection, Observation};
pub use lease::WatchdogUse;
pub use rules::{InForce, Rules};
pub use start::Found;

use crate::clock::Moment;
use crate::cluster::DynamicConfig;
use crate::config::Config;
use crate::decide::{self, Process, View, takeover};

/// Errors with this log target are critical: the agent exits because of them.
pub const CRITICAL: &str = "labrun_agent::critical";
/// The longest time between two steps.
const LONGEST_PAUSE: Duration = Duration::from_secs(60);

/// The state of the control loop.
pub struct Controller<R = InForce> {
    rules: R,
    config: Arc<Config>,
    view: View,
    /// The time of the event or step that is being processed.
    now: Moment,
    /// Effects that the driver has not taken yet.
    effects: Vec<Effect>,
    exit: Option<u8>,
    /// The PID of the running PostgreSQL.
    postmaster: Option<i32>,
    /// The number of the last job. If `view.job` is set, that job is still running.
    job: u64,
    busy: Busy,
    need: Need,
    /// When the next decision is due.
    recheck: Moment,
    /// When the last observation of PostgreSQL began.
    observing_since: Moment,
    /// When the next step is due at the latest. A step that is much later means that this process was stopped.
    awake_until: Moment,
    callbacks: callbacks::Reported,
    /// The members in the last snapshot, so that one request usually reads all keys.
    members: Vec<String>,
    /// The session before this one, while it still owns keys of ours.
    former_session: Option<i64>,
    /// The connection was lost, and there is no new session yet.
    is_disconnected: bool,
    /// Guards of former agents may still be running.
    former_guards: bool,
    /// When the promise of failsafe mode was given that is on the disk.
    stored_promise: Option<Moment>,
    /// The dynamic configuration that is in force.
    applied: Option<DynamicConfig>,
    /// The data directory has a copy of it.
    is_config_saved: bool,
    /// What the store rejects again and again, according to the log.
    rejected: Option<&'static str>,
    /// The last status in the log.
    logged_status: String,
    /// The standbys that are ready for an early takeover, according to the log.
    logged_group: HashMap<String, takeover::Readiness>,
    /// The verdict that lies in the data directory.
    stored_verdict: Option<decide::OldData>,
    /// The watchdog has the short timeout of an early takeover.
    is_watchdog_short: bool,
    /// The last reason in the log why the DCS is not accessible.
    unreachable: String,
}

/// What is in progress, so that it is not started twice.
#[derive(Debug, Default)]
struct Busy {
    snapshot: bool,
    writing: bool,
    /// Among what is being written is a request for the lease.
    acquiring: bool,
    /// The sync key was written, and the keys have not been read since.
    has_written_sync: bool,
    observing: bool,
    inspecting: bool,
    reading_wal: bool,
    /// When the last reading of the WAL began.
    wal_asked: Option<Moment>,
    asking_peers: bool,
    answers_are_new: bool,
    asking_leader: bool,
    checking_for_duplicate: bool,
    removing_old_data: bool,
    /// Those that have been logged and still apply.
    name_warnings: Vec<String>,
    chores: HashSet<&'static str>,
    chore_backoff: backoff::Chores,
    /// Of this node's PostgreSQL, and of the leader's.
    own_refusals: backoff::Refusals,
    leader_refusals: backoff::Refusals,
}

/// What must be read again before the next decision.
#[derive(Debug)]
struct Need {
    snapshot: bool,
    observation: bool,
    inspection: bool,
    /// The next inspection also reads the end of the WAL.
    wal_end: bool,
    /// PostgreSQL must read its files again, whether they have changed or not.
    reload: bool,
    /// The last search for parameters that need a restart has failed, as it does while a standby starts.
    pending_restart: bool,
    /// When to read the keys next: after a failed read, or to extend the session.
    snapshot_at: Moment,
}

impl<R: Rules> Controller<R> {
    /// Starts the observations that are due, and decides if they need not be waited for. `wall` is the time of day, in
    /// seconds since 1970.
    pub fn step(&mut self, now: Moment, wall: i64) {
        self.now = now;
        self.refresh();
        self.check_identity(false);
        self.remove_ended_promise();
        self.confirm_leadership();
        (self.view.wall, self.view.created_at) = (wall, now);
        self.apply_role();
        self.callback_for_role();
        if self.is_settled() {
            let identity = &mut self.view.facts.identity;
            identity.has_used_name |= identity.claim.is_none() && self.view.dcs.cluster.is_some();
            self.log_lost_race();
            let decision = self.rules.decide(&self.view, now);
            self.recheck = now + decision.recheck.min(LONGEST_PAUSE).min(self.observation_interval());
            self.log_status(&decision.status);
            self.execute(decision.actions);
        } else if let Some(decision) = self.rules.guard(&self.view, now) {
            self.log_status(&decision.status);
            self.execute(decision.actions);
        }
    }

    /// How long to wait for the next event.
    pub fn pause(&mut self, now: Moment) -> Duration {
        self.now = now;
        let mut until = self.recheck.min(now + decide::guard_within(&self.view, now).min(LONGEST_PAUSE));
        until = until.min(self.next_observation());
        if self.busy.observing && !self.is_late() {
            until = until.min(self.observing_since + observations::LATE);
        }
        let keepalive = self.next_keepalive();
        until = takeover::request_due(&self.view).into_iter().chain(keepalive).fold(until, Moment::min);
        if self.is_connected() && !self.busy.snapshot {
            until = until.min(self.need.snapshot_at);
        }
        let pause = now.until(until).max(Duration::from_millis(1)).min(LONGEST_PAUSE);
        self.awake_until = now + pause;
        pause
    }

    /// The effects to carry out now, in this order.
    #[must_use = "effects that are not carried out are lost"]
    pub fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    /// The exit code, if the agent must exit.
    pub fn exit(&self) -> Option<u8> {
        self.exit
    }

    pub fn view(&self) -> &View {
        &self.view
    }

    pub fn config(&self) -> &Arc<Config> {
        &self.config
    }

    /// The PID of the running PostgreSQL.
    pub fn postmaster(&self) -> Option<i32> {
        self.postmaster
    }

    pub fn rules(&mut self) -> &mut R {
        &mut self.rules
    }

    fn is_examining_data(&self) -> bool {
        self.need.inspection || self.busy.inspecting || self.busy.reading_wal || self.awaits_standby_position()
    }

    /// All observations that the next decision needs have arrived, or take too long.
    fn is_settled(&self) -> bool {
        // Each further read of a silent store takes seconds, and the members must be asked before a short lease ends.
        let view = &self.view;
        let relies_on_members = view.settings.failsafe_mode && !view.dcs.reachable && view.pg.is_primary();
        let waiting_for_dcs = self.busy.snapshot && self.need.snapshot && !relies_on_members;
        let observing = self.need.observation || (self.busy.observing && self.is_up());
        let waiting_for_postgres = observing && !self.is_late();
        let waiting_for_files = self.is_examining_data();
        let waiting_for_others = self.busy.writing || self.busy.checking_for_duplicate;
        !waiting_for_dcs && !waiting_for_others && !waiting_for_postgres && !waiting_for_files
    }

    /// Logs why this node would have left the lease to another one, if the peers' answers came too late for a decision.
    fn log_lost_race(&mut self) {
        if std::mem::take(&mut self.busy.answers_are_new)
            && let Some(reason) = decide::why_race_was_lost(&self.view, self.now)
        {
            tracing::info!("another node acquired the lease first: {reason}");
        }
    }

    /// Logs the status when it changes.
    fn log_status(&mut self, status: &str) {
        if self.logged_status != status {
            tracing::info!("{status}");
            self.logged_status = status.to_owned();
        }
    }

    fn is_up(&self) -> bool {
        self.view.pg.process == Process::Up
    }

    /// There is a session to read and write keys in.
    fn is_connected(&self) -> bool {
        self.view.dcs.session.is_some() && !self.is_disconnected
    }
}

/// Shows what the controller is waiting for.
impl<R> fmt::Debug for Controller<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Controller")
            .field("logged_status", &self.logged_status)
            .field("busy", &self.busy)
            .field("need", &self.need)
            .field("job", &self.view.job)
            .field("postmaster", &self.postmaster)
            .finish_non_exhaustive()
    }
}
