//! Carries out the controller's effects. Anything slow is a separate task that reports its end as an event (`tasks`).

use super::node::Agent;
use super::{jobs, promise};
use crate::api::peers;
use crate::config::SyncMode;
use crate::controller::{Effect, Event};
use crate::decide::{self, Job, Permit};
use crate::guard::{self, Order};
use crate::postgres::archive_plan::Archive;
use crate::postgres::{postmaster, presence};

impl Agent {
    /// Carries out all effects in order.
    pub(super) fn perform(&mut self) {
        for effect in self.controller.take_effects() {
            self.perform_one(effect);
        }
    }

    fn perform_one(&mut self, effect: Effect) {
        match effect {
            Effect::ReadKeys { members, leads } => self.read_keys(members, leads),
            Effect::Write { writes, then } => self.write(writes, then),
            Effect::EndFormerSession => self.former = None,
            Effect::CheckForDuplicate { api_url, session } => self.check_for_duplicate(api_url, session),
            Effect::Observe { asked, limit } => self.observe(asked, limit),
            Effect::Inspect { finds_last_commit, finds_wal_end } => self.inspect(finds_last_commit, finds_wal_end),
            Effect::Guard { permit, postmaster } => self.guard.send(match permit {
                Permit::Aside => Order::Aside,
                Permit::Until(term) => Order::Until { term, postmaster: postmaster.and_then(guard::postmaster) },
            }),
            Effect::EndFormerGuards => {
                let (order, former_guards) = (self.guard.last(), self.guard.former_guards());
                crate::task::spawn(async move {
                    order.confirmed().await;
                    former_guards.stop();
                });
            }
            Effect::ArmWatchdog(job) => {
                let armed = self.watchdog.arm(self.controller.watchdog_times());
                self.pass_on(Event::WatchdogArmed { job, armed });
            }
            Effect::KeepWatchdogAlive(times) => self.watchdog.keepalive(times),
            Effect::Run { id, job } => self.run(id, job),
            Effect::CancelJob => {
                if let Some(job) = self.job.take() {
                    job.abort();
                }
            }
            Effect::Chore { chore, postmaster } => self.chore(chore, postmaster),
            Effect::Quit { postmaster } => postmaster::signal(postmaster, nix::sys::signal::Signal::SIGQUIT),
            Effect::KillOrphans => {
                let dir = &self.controller.config().data_dir;
                if let Some(hidden) = presence::hidden_postmaster(dir) {
                    postmaster::kill_hidden(hidden);
                }
                postmaster::kill_all(&dir.canonicalize().unwrap_or_else(|_| dir.clone()));
            }
            Effect::AskPeers(list) => self.ask_peers(list),
            Effect::Prepare { handover, since } => self.prepare(handover, since),
            Effect::AskFailsafe { members, call, asked } => self.ask_failsafe(members, &call, asked),
            Effect::AskStandby { call, asked } => self.ask_standby(call, asked),
            Effect::AskLeader { from, created } => self.ask_leader(from, created),
            Effect::SetLease(lease) => drop(self.lease.send_replace(lease)),
            Effect::ApplySettings { json, postmaster, force } => self.apply_settings(json, postmaster, force),
            Effect::CheckPendingRestart => self.check_pending_restart(|| ()),
            Effect::RemoveBootstrapMarker => self.remove_bootstrap_marker(),
            Effect::ReadWal(positions) => self.read_wal(positions),
            Effect::StoreVerdict(verdict) => {
                super::old_data::store(&self.controller.config().data_dir, verdict.as_ref())
            }
            Effect::RemoveOldData => self.remove_old_data(),
            Effect::RemovePromise(given) => {
                self.promise_flushed = Default::default();
                let file = promise::path(self.controller.config());
                tokio::task::spawn_blocking(move || promise::remove(&file, given));
            }
            Effect::Callback { event, role } => {
                let hooks = &self.controller.view().settings.hooks;
                self.callbacks.run(&hooks.callbacks, event, role, &self.controller.config().scope, &self.events);
            }
            Effect::AnswerRestart(result) => {
                if let Some(answer) = self.restart_answer.take() {
                    // The next request must not find the restart still pending.
                    self.check_pending_restart(|| drop(answer.send(result)));
                }
            }
        }
    }

    fn run(&mut self, id: u64, job: Job) {
        let settings = self.controller.view().settings.clone();
        let timeout = settings.pooler_pause_timeout;
        let is_planned = jobs::is_planned_stop(&job) && self.controller.view().leads() && !timeout.is_zero();
        let planned = is_planned.then(|| self.poolers.plan_stop(timeout));
        let view = self.controller.view();
        let context = jobs::Context {
            archive: Archive::of(view),
            handover: decide::Handover::of(view),
            config: self.controller.config().clone(),
            synchronous: settings.sync_mode != SyncMode::Off,
            from_leader: self.controller.view().requests.reinitialize.is_some_and(|request| request.from_leader),
            settings,
            events: self.events.clone(),
            views: self.published.subscribe(),
            pid: self.controller.postmaster(),
            guarded: self.guard.last(),
        };
        let events = self.events.clone();
        let access = self.peers.borrow().clone();
        let task = async move {
            let result = jobs::run(&context, &job, planned).await;
            if matches!(job, Job::Promote) && result.is_ok() {
                peers::wake(&access, decide::members_to_wake(&context.views.borrow()));
            }
            let _ = events.send(super::Event::JobDone { id, job, result }).await;
        };
        self.job = Some(crate::task::spawn(task).abort_handle());
    }
}
