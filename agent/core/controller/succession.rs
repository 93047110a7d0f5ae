//! Early takeover: the leader regularly confirms to its standbys that it still leads.

use super::{Controller, Effect, Rules};
use crate::clock::Moment;
use crate::decide::takeover::{self, Call, Promise, Readiness, Request};

impl<R: Rules> Controller<R> {
    /// Sends the requests to the standbys that are due. If one does not agree in time, writes the sync key. The guard and
    /// the watchdog are informed before the requests, because these bind this node.
    pub(super) fn confirm_leadership(&mut self) {
        takeover::learn_silence(&mut self.view, self.now);
        let was_resting = self.view.facts.succession.rests_until.is_some_and(|until| self.now < until);
        takeover::update_succession(&mut self.view, self.now);
        if !was_resting && self.view.facts.succession.rests_until.is_some_and(|until| self.now < until) {
            tracing::info!(
                "if this node stays the leader, there is no early takeover for a minute: it may be overloaded"
            );
        }
        self.logged_group.retain(|name, _| self.view.facts.succession.standbys.contains_key(name));
        if let Some(limit) = self.rules.new_limit(&self.view, self.now) {
            self.view.facts.succession.limit = Some(limit);
        }
        let calls = takeover::begin_requests(&mut self.view, self.now);
        self.update_guard();
        self.effects.extend(calls.into_iter().map(|call| Effect::AskStandby { call, asked: self.now }));
        let may_write = !self.busy.writing && !self.busy.has_written_sync;
        if let Some(write) = self.rules.release(&self.view, self.now).filter(|_| may_write) {
            self.write(vec![write], Vec::new());
        }
    }

    pub(super) fn standby_answered(&mut self, call: &Call, asked: Moment, answer: Option<Readiness>) {
        self.rules.learn_answer(&mut self.view, call, asked, answer, self.now);
        let name = &call.standby;
        let group = takeover::ready_group(&self.view);
        let is_bound = call.request.binding && answer.is_some_and(|answer| answer != Readiness::Refused);
        if !is_bound && self.logged_group.remove(name).is_some() {
            tracing::info!("{name} does not confirm any more that it waits for this leader");
        }
        for (name, readiness) in group {
            match (self.logged_group.insert(name.to_owned(), readiness) == Some(readiness), readiness) {
                (true, _) => {}
                (false, Readiness::Witness) => tracing::info!("{name} is ready to confirm an early takeover"),
                (false, _) => tracing::info!("{name} is ready to take over early"),
            }
        }
    }

    /// The leader asks this standby to wait before it takes over.
    pub fn wait_for_leader(&mut self, request: Request, now: Moment) -> Readiness {
        self.now = now;
        let answer = if self.busy.acquiring { Readiness::Refused } else { takeover::answer(&self.view, &request, now) };
        if answer != Readiness::Refused && request.binding {
            self.view.facts.takeover_promise = Some(Promise { at: now, request });
        }
        answer
    }
}
