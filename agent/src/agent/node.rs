//! The agent's state: the controller, and everything that carries out its effects.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::{Sender, UnboundedSender};
use tokio::sync::{oneshot, watch};
use tokio::task::AbortHandle;

use super::Event;
use super::callbacks::Callbacks;
use super::key_reader::Question;
use crate::api::poolers::Poolers;
use crate::api::{Rest, peers};
use crate::clock::{self, Moment};
use crate::config::{Config, Dcs, WatchdogConfig, WatchdogMode};
use crate::controller::{self, Controller, Failure, WatchdogUse};
use crate::dcs::{self, Store};
use crate::decide::{self, Process, View};
use crate::guard::Guard;
use crate::postgres::{self, postmaster};
use crate::watchdog::Watchdog;

pub(super) struct Agent {
    pub(super) config_path: PathBuf,
    pub(super) controller: Controller,
    pub(super) store: Option<Store>,
    /// The session before this one, while it still owns keys of ours.
    pub(super) former: Option<Store>,
    pub(super) is_name_recorded: bool,
    /// The address in the record of the sessions.
    pub(super) recorded_address: Option<String>,
    pub(super) events: Sender<Event>,
    pub(super) published: watch::Sender<Arc<View>>,
    /// The node's configuration, for the repairs in the background.
    pub(super) configs: watch::Sender<Arc<Config>>,
    pub(super) key_reader: UnboundedSender<Question>,
    /// The settings of the REST API, and of requests to peers.
    pub(super) rest: watch::Sender<Arc<Rest>>,
    pub(super) peers: watch::Sender<peers::Access>,
    /// The REST request that waits for the requested restart.
    pub(super) restart_answer: Option<oneshot::Sender<Result<(), String>>>,
    pub(super) promise_flushed: Arc<super::promise::Flushed>,
    pub(super) lease: watch::Sender<Duration>,
    /// The settings for connections to the DCS.
    pub(super) dcs: watch::Sender<Dcs>,
    /// The last job.
    pub(super) job: Option<AbortHandle>,
    /// Older settings must not be written after newer ones.
    pub(super) settings_turns: super::turns::Turns,
    pub(super) callbacks: Callbacks,
    pub(super) poolers: Poolers,
    pub(super) guard: Guard,
    pub(super) watchdog: Watchdog,
}

impl Agent {
    /// Lets the controller decide, and carries out the effects. Returns the exit code if the agent must end.
    pub(super) fn step(&mut self) -> Option<u8> {
        let now = clock::now();
        self.update_watchdog(now);
        self.controller.step(now, jiff::Timestamp::now().as_second());
        self.perform();
        self.publish();
        self.controller.exit()
    }

    /// Gives the REST API the current view.
    pub(super) fn publish(&self) {
        self.published.send_replace(Arc::new(self.controller.view().clone()));
    }

    fn update_watchdog(&mut self, now: Moment) {
        let times = self.controller.watchdog_times();
        let failed = match self.controller.watchdog_use(now) {
            WatchdogUse::Disarm => {
                self.watchdog.disarm();
                // A leader that was stopped for lack of its watchdog must remember that until it has released the lease.
                let view = self.controller.view();
                view.watchdog.failed && view.leads() && !self.watchdog.is_usable(times)
            }
            WatchdogUse::Arm => !self.watchdog.arm(times),
            WatchdogUse::Leave => self.controller.view().watchdog.failed,
        };
        let early = decide::takeover::watchdog_timeout(self.controller.view());
        let is_too_slow = early.is_some_and(|timeout| self.watchdog.is_too_slow(timeout));
        let is_present = self.watchdog.is_armed() || has_watchdog(&self.controller.config().watchdog);
        self.controller.learn_watchdog(decide::Watchdog {
            is_present,
            failed,
            unusable: !self.watchdog.is_usable(times),
            is_too_slow,
            countdown: self.watchdog.countdown(),
        });
    }

    pub(super) fn handle(&mut self, event: Event) {
        match event {
            Event::Controller(event) => self.pass_on(event),
            Event::Session(event) => self.session(event),
            Event::JobDone { id, job, result } => {
                let result = result.map_err(failure);
                let runs = self.controller.postmaster().is_some_and(postmaster::is_alive);
                self.pass_on(controller::Event::JobDone { id, job, result, runs });
            }
            Event::Request(request) => self.request(request),
            Event::Reload => self.reload(None),
        }
    }

    /// Passes an event to the controller, and carries out the effects.
    pub(super) fn pass_on(&mut self, event: controller::Event) {
        self.controller.handle(event, clock::now());
        self.perform();
        self.record_name();
    }

    fn session(&mut self, event: dcs::Event) {
        let event = match event {
            dcs::Event::Connected(store) => {
                let (session, timeout) = (store.session(), store.timeout());
                self.leave_former();
                self.former = self.store.replace(store);
                self.pass_on(controller::Event::Connected { session, timeout });
                return self.record_sessions();
            }
            dcs::Event::Changed => controller::Event::KeysChanged,
            dcs::Event::Disconnected => controller::Event::Disconnected,
            dcs::Event::Expired => {
                self.leave_former();
                self.store = None;
                controller::Event::Expired
            }
            dcs::Event::Unreachable(reason) => controller::Event::Unreachable(reason),
        };
        self.pass_on(event);
    }

    /// Forgets the former session but does not end it: it may still own the leader key, which must not disappear before
    /// the controller expects it.
    fn leave_former(&mut self) {
        self.former.take().into_iter().for_each(Store::abandon);
    }

    /// Ends the session, which removes our keys, before the process ends. In some cases the keys must remain.
    pub(super) async fn leave(mut self, code: u8) -> u8 {
        let view = self.controller.view();
        if decide::leaves_keys(view) {
            [self.former.take(), self.store.take()].into_iter().flatten().for_each(Store::abandon);
        }
        self.former = None;
        if let Some(store) = self.store.take() {
            store.close().await;
        }
        if view.pg.process == Process::Down {
            self.watchdog.disarm();
        } else if self.watchdog.is_armed() {
            tracing::error!("PostgreSQL is still running. Leaving watchdog running.");
        }
        self.guard.leave().await;
        code
    }
}

/// Whether this node will use a watchdog when it leads. A standby must know that too: it acquires the leader key with the
/// lease that it already has.
pub(super) fn has_watchdog(config: &WatchdogConfig) -> bool {
    match config.mode {
        WatchdogMode::Off => false,
        WatchdogMode::Automatic => rustix::fs::access(&config.device, rustix::fs::Access::WRITE_OK).is_ok(),
        WatchdogMode::Required => true,
    }
}

/// The controller's form of an error.
pub(super) fn failure(error: postgres::Error) -> Failure {
    Failure {
        reason: error.to_string(),
        is_about_connecting: error.is_about_connecting(),
        is_refused_login: matches!(error, postgres::Error::Login(_)),
    }
}

/// The length of the event queue. In practice it is never full.
pub(super) const QUEUE: usize = 1024;
