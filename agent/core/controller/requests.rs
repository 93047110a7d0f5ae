//! Requests from users and from other nodes.

use super::{Controller, Effect, Rules};
use crate::clock::Moment;
use crate::cluster::Lsn;
use crate::decide::failsafe::{self, Answers, Call, FailsafePromise};
use crate::decide::requests::{Filter, Reinitialize, Restart, ScheduledRestart};
use crate::decide::{self, View};

impl<R: Rules> Controller<R> {
    /// Requests a restart. `Effect::AnswerRestart` follows when it has ended, unless it is rejected with an error.
    pub fn restart(&mut self, filter: &Filter, now: Moment) -> Result<(), String> {
        self.now = now;
        if let Some(why) = filter.excludes(&self.view) {
            tracing::info!("not proceeding with the restart: {why}");
            return Err("restart conditions are not satisfied".into());
        }
        if self.view.pg.data.system_identifier().is_none() {
            return Err("restart failed".into());
        }
        if let Some(busy) = in_progress(&self.view) {
            return Err(busy);
        }
        self.view.requests.restart = Some(Restart { timeout: filter.timeout });
        // A synchronous standby is removed from the synchronous ones first. Otherwise commits would wait for it.
        self.view.facts.leaving_since.get_or_insert(now);
        self.recheck = now;
        Ok(())
    }

    /// The requested restart has ended.
    pub(super) fn restarted(&mut self, result: Result<(), String>) {
        self.view.requests.restart = None;
        if !self.view.stopping {
            self.view.facts.leaving_since = None;
        }
        self.effects.push(Effect::AnswerRestart(result));
    }

    /// False if another restart is scheduled already.
    pub fn schedule_restart(&mut self, plan: ScheduledRestart) -> bool {
        let free = self.view.requests.scheduled_restart.is_none();
        if free {
            tracing::info!("a restart is scheduled at {}", plan.published["schedule"]);
            self.view.requests.scheduled_restart = Some(plan);
        }
        free
    }

    /// False if none is scheduled.
    pub fn cancel_scheduled_restart(&mut self) -> bool {
        self.view.requests.scheduled_restart.take().is_some()
    }

    /// Requests that a new copy replaces the data. Returns an error if it is rejected.
    pub fn reinitialize(&mut self, force: bool, from_leader: bool, now: Moment) -> Result<(), String> {
        self.now = now;
        let cluster = self.view.dcs.cluster.as_ref().filter(|_| self.view.dcs.reachable);
        let Some(leader) = cluster.and_then(|cluster| cluster.leader.as_ref()) else {
            return Err("Cluster has no leader, can not reinitialize".into());
        };
        if self.view.is_mine(leader) || leader.name == self.view.me.name {
            return Err("I am the leader, can not reinitialize".into());
        }
        if let Some(busy) = in_progress(&self.view).filter(|_| !force) {
            return Err(busy);
        }
        if let Some(running) = self.view.job.take() {
            self.cancel_job(running.kind);
            self.restarted(Err("restart failed".into()));
        }
        self.view.requests.reinitialize = Some(Reinitialize { from_leader, discarded: false });
        self.recheck = now;
        Ok(())
    }

    /// A leader that cannot reach the DCS asks whether this node accepts it as the leader. If so, returns this node's
    /// WAL position and its promise. The promise must be stored on disk before the leader gets the answer, since it
    /// also binds a restarted agent.
    pub fn agree_to_follow(
        &mut self,
        leader: Call,
        now: Moment,
    ) -> Result<(Option<Lsn>, FailsafePromise), &'static str> {
        self.now = now;
        // A request for the lease is on its way, and may have succeeded.
        let position = if self.busy.acquiring { Err("Running as a leader") } else { failsafe::answer(&self.view) }?;
        tracing::info!("following {} in failsafe mode", leader.name);
        let promise = FailsafePromise { at: now, leader };
        self.view.learn_promise(promise.clone());
        self.stored_promise = Some(now);
        Ok((position, promise))
    }

    /// After a reboot, a promise on the disk would apply for its whole duration again.
    pub(super) fn remove_ended_promise(&mut self) {
        self.view.forget_expired_promise(self.now);
        if let Some(given) = self.stored_promise.take_if(|_| self.view.facts.failsafe_promise.is_none()) {
            self.effects.push(Effect::RemovePromise(given));
        }
    }

    /// If all members have promised to follow this node, none of them takes the lease for the next ttl.
    pub(super) fn failsafe_answered(&mut self, answers: Answers) {
        if let Err(reason) = &answers.result {
            tracing::warn!("not all members accept this node as the leader: {reason}");
        }
        if self.view.learn_failsafe(answers, self.now) {
            self.lease_extended();
        }
    }
}

/// What is already in progress, in Patroni's words.
fn in_progress(view: &View) -> Option<String> {
    let action = match () {
        () if view.facts.identity.claim.is_some() => "check for another node with this name",
        () if view.requests.restart.is_some() => "restart",
        () if view.requests.reinitialize.is_some() => "reinitialize",
        () => decide::describe(view.job?.kind),
    };
    Some(format!("{action} already in progress"))
}
