//! The results of writes to the store.

use super::{Controller, Rules};
use crate::decide::{Action, Write};

impl<R: Rules> Controller<R> {
    pub(super) fn written(
        &mut self,
        done: Vec<(Write, Option<i64>)>,
        failure: Option<(Write, String)>,
        then: Vec<Action>,
    ) {
        (self.busy.writing, self.busy.acquiring) = (false, false);
        for (write, created) in done {
            self.busy.has_written_sync |= matches!(write, Write::Sync { .. } | Write::RecreateSync { .. });
            self.view.learn_written(&write, created, self.now);
            self.view.facts.failed_writes.forget(&write);
            if self.rejected.take_if(|purpose| *purpose == write.purpose()).is_some() {
                tracing::info!("{} accepts writes again", self.view.dcs.name);
            }
        }
        self.read_keys_now();
        match failure {
            None => then.into_iter().for_each(|action| self.begin(action)),
            Some((write, reason)) => self.write_failed(&write, &reason),
        }
    }

    /// A single failure is normal. If it persists, there is one warning, however many keys are affected.
    fn write_failed(&mut self, write: &Write, reason: &str) {
        let is_persistent = self.rules.learn_write_failed(&mut self.view, write, self.now);
        let (store, purpose) = (self.view.dcs.name, write.purpose());
        if self.rejected.is_some() {
            tracing::debug!("could not {purpose} in {store}: {reason}");
        } else if is_persistent {
            tracing::warn!("cannot {purpose} in {store}: {reason}. Writes that fail are repeated with a growing pause");
            self.rejected = Some(purpose);
        } else {
            tracing::info!("could not {purpose} in {store}: {reason}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{controller, keys};
    use super::super::{Effect, Event};
    use crate::decide::testing::{NOW, replica};
    use crate::decide::{Job, StartAs, Write};

    fn failure() -> Option<(Write, String)> {
        Some((Write::AcquireLeader { sync: None, status: None, config: None }, "no answer".into()))
    }

    #[test]
    fn actions_after_writes_start_only_if_all_writes_succeeded() {
        let start = || vec![Job::Start(StartAs::Standby(None)).into()];
        let written = |failure| Event::Written { done: Vec::new(), failure, then: start() };
        let mut controller = controller(replica());
        assert_eq!(controller.effects_of(written(failure()), NOW), []);
        let effects = controller.effects_of(written(None), NOW);
        assert_eq!(effects, [Effect::Run { id: 1, job: Job::Start(StartAs::Standby(None)) }]);
    }

    #[test]
    fn writes_that_failed_during_an_outage_are_repeated_as_soon_as_it_ends() {
        let mut controller = controller(replica());
        for _ in 0..3 {
            controller.effects_of(Event::Written { done: Vec::new(), failure: failure(), then: Vec::new() }, NOW);
        }
        controller.effects_of(keys(controller.cluster()), NOW);
        assert!(controller.view.facts.failed_writes.is_lease_refused(NOW));
        controller.effects_of(Event::KeysNotRead("no answer".into()), NOW);
        controller.effects_of(keys(controller.cluster()), NOW);
        assert!(!controller.view.facts.failed_writes.is_lease_refused(NOW));
    }
}
