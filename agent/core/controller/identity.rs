//! Asks whether another node has this node's name.

use super::{CRITICAL, Controller, Effect, Rules};
use crate::decide::Responder;
use crate::exit;

impl<R: Rules> Controller<R> {
    pub(super) fn check_identity(&mut self, is_restored: bool) {
        // A new agent takes keys for its own only after the verdict about its data.
        self.judge_data();
        if self.is_examining_data() && !self.view.facts.identity.has_used_name {
            return;
        }

        let was_displaced = self.view.facts.identity.is_displaced();
        self.view.learn_identity(is_restored, self.now);
        if self.view.facts.identity.is_displaced() && !was_displaced {
            let name = &self.view.me.name;
            tracing::error!(
                "a session that this agent did not open has the leader key: another node is named '{name}'"
            );
        }
        if let Some(api_url) = self.view.facts.identity.address_to_check(self.now) {
            self.check_for_duplicate(api_url);
        }
    }

    /// Another running node with our name must keep its keys, so nothing is decided before the answer.
    pub(super) fn check_for_duplicate(&mut self, api_url: String) {
        let Some(session) = self.view.dcs.session.filter(|_| !self.busy.checking_for_duplicate) else { return };
        self.busy.checking_for_duplicate = true;
        self.effects.push(Effect::CheckForDuplicate { api_url, session });
    }

    pub(super) fn duplicate_checked(&mut self, url: String, responder: Responder) {
        // A PostgreSQL that runs here may be that agent's, so it is left alone.
        if responder == Responder::AnotherAgent && !self.view.facts.identity.has_used_name {
            let name = &self.view.me.name;
            tracing::error!(target: CRITICAL, "Can't start; there is already a node named '{name}' running ({url})");
            self.exit = Some(exit::ALREADY_RUNNING);
            return;
        }
        self.busy.checking_for_duplicate = false;
        self.view.facts.identity.checked = Some((url, responder, self.now));
    }
}
