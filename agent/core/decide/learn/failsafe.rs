//! Records the promises of failsafe mode.

use std::time::Duration;

use crate::clock::Moment;
use crate::decide::verdicts::failsafe::FINAL;
use crate::decide::verdicts::{failsafe, lease};
use crate::decide::view::View;
use crate::decide::view::failsafe::{Answers, FailsafePromise};

impl View {
    /// The request may be a late one of a former leader, which steps down next. That must not end the promise to the
    /// current leader.
    pub fn learn_promise(&mut self, promise: FailsafePromise) {
        if failsafe::promised_leader(self, promise.at).is_some_and(|leader| leader.name != promise.leader.name) {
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
                let lasts = ttl - lease::margin_of(ttl).saturating_sub(lease::margin_of(session));
                self.dcs.failsafe_until = self.dcs.failsafe_until.max(answers.asked + lasts);
                (self.facts.failsafe_refusals, self.facts.failsafe_positions) = (0, positions);
                true
            }
            Err(_) => {
                self.facts.failsafe_refusals = self.facts.failsafe_refusals.saturating_add(1);
                if self.facts.failsafe_refusals >= FINAL {
                    // This leaves just enough time for a clean stop, unless the lease of the session itself is longer.
                    let left = now + lease::margin_of(Duration::from_millis(self.dcs.session_timeout));
                    self.dcs.failsafe_until = self.dcs.failsafe_until.min(left);
                }
                false
            }
        }
    }
}
