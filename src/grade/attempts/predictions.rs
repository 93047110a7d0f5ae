//! Selects the linter's warnings that have predicted a failure. The others would only mislead the student.

use labrun_diagnosis::Origin;
use labrun_lab::Code;
use labrun_lint::{Component, Effect, Rule};
use labrun_record::{CheckResult, Run, Verdict};

use super::doubt::asynchronous_note;
use crate::mark::{Mistake, Outcome};

/// How far a project has got.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Build,
    Start,
    Routing,
    Failover,
    Rejoin,
}

/// Whether the files lack a setting that the lab demands, and the run has failed for just that.
pub(crate) fn has_failed_for_setting(run: &Run, mistakes: &[Mistake]) -> bool {
    let mut steps = failed_checks(run).filter(|check| check.uses == "cluster-ready").flat_map(|check| &check.steps);
    let has_wrong_value = steps.any(|step| step.action == "setting" && step.verdict == Verdict::Fail);
    mistakes.iter().any(Mistake::is_demanded_setting) && (has_wrong_value || asynchronous_note(run).is_some())
}

/// The errors, and the warnings that fit what has failed.
pub fn relevant_mistakes<'o>(outcome: &'o Outcome, run: Option<&Run>) -> Vec<&'o Mistake> {
    let is_about_setting = run.is_some_and(|run| has_failed_for_setting(run, &outcome.mistakes));
    let has_errors = outcome.errors().next().is_some();
    let stages = failed_stages(outcome, run);
    let is_relevant = |mistake: &&Mistake| match mistake.rule() {
        _ if !mistake.is_warning => true,
        _ if is_about_setting => mistake.is_demanded_setting(),
        Some(rule) if !has_errors => stages.iter().any(|stage| predicts(rule, mistake.component, *stage)),
        _ => false,
    };
    outcome.mistakes.iter().filter(is_relevant).collect()
}

fn failed_checks(run: &Run) -> impl Iterator<Item = &CheckResult> {
    run.parts.iter().flat_map(|part| &part.checks).filter(|check| check.verdict == Verdict::Fail)
}

fn failed_stages(outcome: &Outcome, run: Option<&Run>) -> Vec<Stage> {
    let stage = |check: &CheckResult| match check.uses.as_str() {
        "cluster-ready" | "replication" => Some(Stage::Start),
        "routing" => Some(Stage::Routing),
        "failover" => Some(Stage::Failover),
        "rejoin" => Some(Stage::Rejoin),
        _ => None,
    };
    match (run, outcome.diagnosis.as_ref().map(|found| found.origin)) {
        (Some(run), _) => failed_checks(run).filter_map(stage).collect(),
        (None, None | Some(Origin::Machine)) => Vec::new(),
        (None, Some(Origin::Build)) => vec![Stage::Build],
        (None, Some(_)) => vec![Stage::Start],
    }
}

fn predicts(rule: &Rule, component: Component, stage: Stage) -> bool {
    match (rule.code, rule.effect) {
        _ if component == Component::Other => false,
        // The copy publishes no ports.
        (Code::HostPort, _) => false,
        (Code::RewindCannotWork, _) => stage == Stage::Rejoin,
        (Code::NoSpareStandby, _) => stage == Stage::Failover,
        (Code::NobodyMayLead, _) => matches!(stage, Stage::Start | Stage::Failover),
        (_, Effect::Advice) => false,
        (_, Effect::Build) => stage == Stage::Build,
        (_, Effect::Start) if component == Component::Proxy => stage == Stage::Routing,
        (_, Effect::Start) => stage == Stage::Start,
        (_, Effect::Replication) => matches!(stage, Stage::Start | Stage::Rejoin),
        (_, Effect::Routing) => matches!(stage, Stage::Routing | Stage::Failover),
    }
}

#[cfg(test)]
mod tests {
    use super::Stage::*;
    use super::*;

    #[test]
    fn a_warning_is_shown_only_for_the_failure_that_it_can_cause() {
        let stages = |name, component| {
            let all = [Build, Start, Routing, Failover, Rejoin].into_iter();
            Vec::from_iter(all.filter(|stage| predicts(Rule::named(name).unwrap(), component, *stage)))
        };
        assert_eq!(stages("rewind-cannot-work", Component::Cluster), [Rejoin]);
        assert_eq!(stages("pip-outside-venv", Component::Cluster), [Build]);
        assert_eq!(stages("pip-outside-venv", Component::Other), []);
        assert_eq!(stages("store-server-count", Component::Cluster), []);
    }
}
