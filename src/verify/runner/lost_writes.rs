//! Lost writes fail a check unless the lab accepts them by name: with `max_lost_writes`, or with a condition about them.

use super::check::CheckRun;
use labrun_lab::design::Design;
use labrun_lab::model::{Step, StepAction};
use labrun_lab::results::StoppedWorkload;
use labrun_lab::{Text, text};
use labrun_record::assessment::{Assessment, Finding, Waiver};
use labrun_record::caveats::lost_writes::sentence;

const PARAMETER: &str = "max_lost_writes";
/// The fields of a workload's result that show a loss.
const FIELDS: [&str; 4] = ["lost", "lost_count", "stored", "verdict"];

impl CheckRun<'_> {
    /// `step` has stopped the `workload`, with the result `stopped`.
    pub(super) fn assess_lost_writes(&self, step: &Step, workload: &str, stopped: &StoppedWorkload) -> Assessment {
        let mut assessment = Assessment::default();
        let Some((lost @ 1.., acked)) = stopped.lost_of_acked() else { return assessment };

        // These judge the loss later. A drill has a check for it, so that its other faults still run, and the step `targets`
        // also names a missed `max_outage`.
        let target = self.target_for_lost_writes(workload);
        if self.run.world.deployment().is_drill() || target.is_some_and(|limit| lost > limit) {
            return assessment;
        }

        let seen = sentence(lost, acked, &self.check.id);
        let limit = target.or_else(|| self.scope.params.get(PARAMETER)?.as_u64());
        let waiver = self.waiver_for_lost_writes(step, lost, limit);
        if !waiver.is_given() && limit.is_none() && self.is_outside_mark(step, stopped) {
            assessment.add_outside_claim(seen);
        } else {
            assessment.add_finding(Finding { seen, repair: self.repair_for_lost_writes(stopped), waiver });
        }
        assessment
    }

    /// The limit in a step `targets` about this workload.
    fn target_for_lost_writes(&self, workload: &str) -> Option<u64> {
        let context = self.scope.context(&self.run.workloads.counts());
        for step in &self.check.check.steps {
            if let StepAction::Targets(targets) = &step.action
                && targets.workload == workload
                && matches!(self.when(step), Ok(true))
                && let Some(limit) = targets.targets(&context).ok().and_then(|targets| targets.max_lost_writes)
            {
                return Some(limit);
            }
        }
        None
    }

    fn waiver_for_lost_writes(&self, step: &Step, lost: u64, limit: Option<u64>) -> Waiver {
        if let Some(limit) = limit.filter(|limit| lost <= *limit) {
            return Waiver::Given(format!("{PARAMETER}: {limit}"));
        }

        // A check with the parameter leaves the decision to the lab, so its own conditions accept nothing.
        if self.scope.params.contains_key(PARAMETER) {
            return Waiver::Possible(format!("{PARAMETER}: {lost}"));
        }
        match self.condition_about_lost_writes(step) {
            Some(condition) => Waiver::Given(condition),
            None => Waiver::Possible(format!("expect: [lost_count <= {lost}]")),
        }
    }

    fn condition_about_lost_writes(&self, step: &Step) -> Option<String> {
        FIELDS.iter().find_map(|field| self.reader(step, field))
    }

    /// A mark follows the instructor's conditions, to which a student cannot add a line. If they look at the stored rows and
    /// allow a loss, the assignment is about asynchronous replication, and chance must not cost points.
    fn is_outside_mark(&self, step: &Step, stopped: &StoppedWorkload) -> bool {
        if !self.scope.is_graded {
            return false;
        }
        if self.condition_about_lost_writes(step).is_some() {
            return true;
        }
        let has_kept_some = stopped.lost_of_acked().is_some_and(|(lost, acked)| lost < acked);
        let expects_two_writers = stopped.has_two_writers() && self.reader(step, "overlap").is_some();
        let compares_rows = ["unexpected", "duplicated"].iter().all(|field| self.reader(step, field).is_some());
        has_kept_some && (expects_two_writers || compares_rows)
    }

    fn repair_for_lost_writes(&self, stopped: &StoppedWorkload) -> Option<Text> {
        // The commands of a workload can write to any database.
        stopped.sql()?;
        if self.run.world.deployment().is_plain() {
            return Some(text!("задайте `synchronous_standby_names`", "set `synchronous_standby_names`"));
        }
        if Design::new(&self.run.lab.get().lab.file.topology, None).settings.sync_mode.is_on() {
            return Some(text!(
                "от этого защищает только `synchronous_mode` с `synchronous_commit: on`, пока есть синхронная реплика",
                "only `synchronous_mode` with `synchronous_commit: on` prevents that, as long as there is a synchronous standby"
            ));
        }
        Some(text!("задайте `synchronous_mode: true`", "set `synchronous_mode: true`"))
    }
}
