//! Ends what the checks have left running or in effect. What goes wrong with that counts for the check that began it.

use super::{ActiveRun, unread};
use crate::faults::Injected;
use labrun_lab::{Text, text};
use labrun_record::assessment::{Assessment, Finding, Waiver};
use labrun_record::caveats::lost_writes;
use labrun_record::{CheckResult, Fact, Run, Source, Verdict, texts};

impl ActiveRun<'_> {
    /// Stops all clients and undoes all active faults. `leftovers` is about the faults of an earlier run.
    pub(super) async fn undo(&self, leftovers: &Assessment, done: &mut [CheckResult], run: &mut Run) {
        // The checks have run under a fault that the lab does not know.
        if let Some(why) = leftovers.reason() {
            self.charge(done.first_mut(), trouble(why), run);
        }

        for name in self.workloads.running() {
            let scope = format!("run/workload/{name}");
            self.end_workload(&name, &scope).await;

            let facts = self.recorder.facts();
            let mut own =
                facts.iter().filter(|it| matches!(&it.source, Source::Workload { name: own } if *own == name));
            let end = own.clone().rfind(|fact| fact.scope == scope);
            if let Some((start, end)) = own.rfind(|fact| fact.scope != scope).zip(end) {
                let check = check_id(&start.scope);
                self.charge(done.iter_mut().find(|it| it.id == check), assess_unjudged(&name, check, end), run);
            }
        }

        for (fault, undone) in self.faults.undo_all(self.world).await {
            if let Err(why) = undone {
                let check = done.iter_mut().find(|check| check.id == check_id(fault.step()));
                self.charge(check, trouble(not_undone(&fault, &why)), run);
            }
        }

        // Both have their own exit codes.
        let interruption = self.cancel.is_cancelled().then(texts::interrupted);
        run.notes.extend(Assessment::outside_claim(interruption.into_iter().chain(self.recorder.broken())).notes());
    }

    /// Notes the faults that could not be undone in the middle of a run. They stay active, so the end of the run tries again.
    pub(super) fn note_failures(&self, undone: Vec<(Injected, Result<(), Text>)>, run: &mut Run) {
        let failures = undone.into_iter().filter_map(|(fault, undone)| Some(not_undone(&fault, &undone.err()?)));
        run.notes.extend(Assessment::outside_claim(failures).notes());
    }

    /// Takes the pass from a check because of what was seen after it.
    fn charge(&self, check: Option<&mut CheckResult>, late: Assessment, run: &mut Run) {
        let Some(reason) = late.reason() else { return };

        // A check that did not pass keeps its own reason. A mark follows only the instructor's steps, and its copy of the
        // project is thrown away.
        let Some(check) = check.filter(|check| check.verdict == Verdict::Pass && !self.partial_credit) else {
            run.notes.extend(Assessment::outside_claim([reason]).notes());
            return;
        };
        check.verdict = late.verdict();
        check.reason = Some(reason);
        check.points = if check.verdict == Verdict::InfraError { (0, 0) } else { (0, check.points.1) };
    }
}

fn check_id(scope: &str) -> &str {
    scope.split('/').nth(1).unwrap_or_default()
}

fn trouble(why: Text) -> Assessment {
    let mut assessment = Assessment::default();
    assessment.add_result(Verdict::InfraError, why);
    assessment
}

fn not_undone(fault: &Injected, why: &Text) -> Text {
    let words = fault.spec().words();
    text!("сбой `{words}` не удалось отменить: {why}", "fault `{words}` could not be undone: {why}")
}

/// The errors of a workload that no step has stopped, so that no condition can have accepted them.
fn assess_unjudged(workload: &str, check: &str, end: &Fact) -> Assessment {
    let mut assessment = Assessment::default();
    let Some(stopped) = end.stopped_workload() else { return assessment };
    if let Some((lost @ 1.., acked)) = stopped.lost_of_acked() {
        let step = format!("{{workload: {{stop: {workload}}}, expect: [lost_count <= {lost}]}}");
        let seen = lost_writes::sentence(lost, acked, check);
        assessment.add_finding(Finding { seen, repair: None, waiver: Waiver::Possible(step) });
    }
    if let Some(error) = unread::error(&stopped, |_| false) {
        let seen = text!(
            "нагрузку `{workload}` не останавливает ни один шаг: {error}",
            "no step stops the workload `{workload}`: {error}"
        );
        assessment.add_result(Verdict::Fail, seen);
    }
    assessment
}
