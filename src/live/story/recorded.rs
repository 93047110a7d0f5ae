//! The newest run, as its events describe it while it happens. Times are in ms since the start of the run.

use super::writes::Writes;
use labrun_lab::model::Text;
use labrun_record::run::{Outage, RoleChange};
use labrun_record::{Event, Fact, Source, Stamped, Verdict};

/// A run, from its start until now.
#[derive(Debug, Clone, Default)]
pub struct Recorded {
    /// Its id.
    pub id: String,
    /// When it started, in ms since 1970.
    pub started: u64,
    /// When it ended.
    pub ended: Option<u64>,
    /// Its verdict and points, if it was completed.
    pub result: Option<(Verdict, (u32, u32))>,
    /// The role changes that it observed.
    pub roles: Vec<RoleChange>,
    /// The operations that it requested from agents, such as a switchover.
    pub operations: Vec<Fact>,
    /// The outages that it measured.
    pub outages: Vec<Outage>,
    /// The checks that have started.
    pub checks: Vec<Check>,
    /// The condition for which the current step is waiting.
    pub waits_for: Option<Text>,
    /// The writes of its workloads.
    pub writes: Writes,
    /// The time of its latest event.
    pub latest: u64,
}

/// A check that has started.
#[derive(Debug, Clone)]
pub struct Check {
    /// Its id.
    pub id: String,
    /// Its title.
    pub title: Text,
    /// Its steps that have started.
    pub steps: Vec<Step>,
    /// Its verdict, and the reason if it did not pass.
    pub result: Option<(Verdict, Option<Text>)>,
}

/// A step that has started.
#[derive(Debug, Clone)]
pub struct Step {
    /// `part/check/step`.
    pub scope: String,
    /// Its title.
    pub title: Text,
    /// Its verdict, and the reason if it did not pass.
    pub result: Option<(Verdict, Option<Text>)>,
}

impl Recorded {
    /// A run without events.
    pub fn new(id: String, started: u64) -> Recorded {
        Recorded { id, started, ..Recorded::default() }
    }

    /// Processes an event.
    pub fn take(&mut self, stamped: Stamped) {
        self.latest = self.latest.max(stamped.at_ms);
        match stamped.event {
            Event::RoleChanged { change } => self.roles.push(change),
            Event::Observed { fact } => {
                if let Source::Operation { .. } = fact.source {
                    // The output can be large, and is not shown.
                    self.operations.push(Fact { output: String::new(), ..*fact });
                }
            }
            Event::OutageMeasured { outage } => self.outages.push(*outage),
            Event::CheckStarted { check, title, .. } => {
                self.checks.push(Check { id: check, title, steps: Vec::new(), result: None });
            }
            Event::StepStarted { scope, title } => {
                self.waits_for = None;
                let check = self.checks.last_mut().filter(|check| check.result.is_none());
                if let Some(check) = check {
                    // A repeated step replaces its earlier attempt.
                    check.steps.retain(|step| step.scope != scope);
                    let id = || Text::Same(scope.rsplit('/').next().unwrap_or_default().to_owned());
                    let title = if title == Text::default() { id() } else { title };
                    check.steps.push(Step { scope, title, result: None });
                }
            }
            Event::Waiting { not_yet, .. } => self.waits_for = Some(not_yet),
            Event::StepFinished { scope, verdict, reason } => {
                self.waits_for = None;
                let mut steps = self.checks.iter_mut().rev().flat_map(|check| &mut check.steps);
                if let Some(step) = steps.find(|step| step.scope == scope) {
                    step.result = Some((verdict, reason));
                }
            }
            Event::CheckFinished { check, verdict, reason, .. } => {
                if let Some(check) = self.checks.iter_mut().rfind(|known| known.id == check) {
                    check.result = Some((verdict, reason));
                }
            }
            Event::CheckRestarted { check } => {
                let restarted = self.checks.iter().position(|known| known.id == check);
                self.checks.truncate(restarted.unwrap_or(self.checks.len()));
            }
            Event::RunFinished { verdict, points } => {
                self.result = Some((verdict, points));
                self.end(stamped.at_ms);
            }
            Event::RunStarted { .. }
            | Event::PartStarted { .. }
            | Event::PartFinished { .. }
            | Event::Progress { .. }
            | Event::LabEdited { .. } => {}
        }
    }

    /// Notes that the run has ended, because it said so or because its labrun was killed.
    pub fn end(&mut self, at: u64) {
        self.ended.get_or_insert(at);
        self.waits_for = None;
        self.writes.end();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn recorded(events: impl IntoIterator<Item = Event>) -> Recorded {
        let mut run = Recorded::new("r".into(), 1_000);
        for (at_ms, event) in (0..).zip(events) {
            run.take(Stamped { seq: at_ms + 1, at_ms, event });
        }
        run
    }

    fn text(text: &str) -> Text {
        Text::Same(text.to_owned())
    }

    fn check(id: &str) -> Event {
        Event::CheckStarted { part: "p".into(), check: id.into(), title: text(id) }
    }

    fn step(id: &str) -> Event {
        Event::StepStarted { scope: id.into(), title: text(id) }
    }

    fn done(id: &str, verdict: Verdict) -> Event {
        Event::StepFinished { scope: id.into(), verdict, reason: None }
    }

    #[test]
    fn a_step_without_a_title_is_called_by_its_id() {
        let mut run = Recorded::new("r".into(), 0);
        let check = Event::CheckStarted { part: "a".into(), check: "b".into(), title: text("b") };
        for event in [check, Event::StepStarted { scope: "a/b/http-2".into(), title: Text::default() }] {
            run.take(Stamped { seq: 1, at_ms: 1, event });
        }
        assert_eq!(run.checks[0].steps[0].title, Text::Same("http-2".into()));
    }

    fn steps(run: &Recorded) -> Vec<(&str, Option<Verdict>)> {
        let steps = run.checks.iter().flat_map(|check| &check.steps);
        steps.map(|step| (step.scope.as_str(), step.result.as_ref().map(|result| result.0))).collect()
    }

    #[test]
    fn a_repeated_step_and_a_restarted_check_replace_the_earlier_ones() {
        let events = [check("a"), step("a/1"), done("a/1", Verdict::Fail), step("a/1"), done("a/1", Verdict::Pass)];
        let run = recorded(events.clone());
        assert_eq!(steps(&run), [("a/1", Some(Verdict::Pass))]);
        let restarted = [check("b"), step("b/1"), Event::CheckRestarted { check: "a".into() }, check("a"), step("a/1")];
        assert_eq!(steps(&recorded(events.into_iter().chain(restarted))), [("a/1", None)]);
    }

    #[test]
    fn a_step_waits_until_it_ends() {
        let waiting = Event::Waiting { scope: "a/1".into(), not_yet: text("no leader"), waited_ms: 1, deadline_ms: 2 };
        let run = recorded([check("a"), step("a/1"), waiting.clone()]);
        assert_eq!(run.waits_for, Some(text("no leader")));
        assert_eq!(recorded([check("a"), step("a/1"), waiting, done("a/1", Verdict::Pass)]).waits_for, None);
    }

    #[test]
    fn a_run_ends_once() {
        let mut run = recorded([Event::RunFinished { verdict: Verdict::Pass, points: (5, 5) }]);
        run.end(99);
        assert_eq!((run.ended, run.result), (Some(0), Some((Verdict::Pass, (5, 5)))));
    }
}
