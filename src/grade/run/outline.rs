//! Describes an attempt in the terms of [`super::assess`] and [`super::decide`].

use indexmap::IndexSet;
use labrun_diagnosis::Origin;
use labrun_lab::model::{Step, Text};
use labrun_record::texts::and;
use labrun_record::{CheckResult, PartResult, Run, StepOutcome, StepResult, Verdict};
use serde::Deserialize;

use super::Ran;
use super::assess::{Checked, Circumstances, Failure};
use crate::course::Work;
use crate::review::open;

fn steps(run: &Run) -> impl Iterator<Item = &StepResult> {
    run.parts.iter().flat_map(|part| &part.checks).flat_map(|check| &check.steps)
}

fn is_fault(step: &StepResult) -> bool {
    matches!(&*step.action, "fault" | "chaos" | "survival" | "application")
}

pub fn passed_steps(run: &Run) -> usize {
    steps(run).take_while(|step| step.verdict == Verdict::Pass).count()
}

/// The checks of an attempt.
pub fn checked(ran: &Ran) -> Vec<Checked> {
    let run = match ran {
        Ran::Run { run, .. } => run,
        Ran::Broken { .. } => {
            let failure = Failure { outcome: StepOutcome::NoAnswer, nodes: None, follows_fault: false };
            return vec![Checked { points: 0, failure: Some(failure) }];
        }
        _ => return Vec::new(),
    };
    let (mut all, mut follows_fault) = (Vec::new(), false);
    for part in &run.parts {
        for check in &part.checks {
            // The cluster that a later check finds depends on the faults before.
            follows_fault |= check.steps.iter().any(is_fault);
            all.push(Checked { points: check.points.0, failure: failure(run, part, check, follows_fault) });
        }
    }
    all
}

fn failure(run: &Run, part: &PartResult, check: &CheckResult, follows_fault: bool) -> Option<Failure> {
    let step = check.steps.iter().find(|step| step.verdict == check.verdict);
    let outcome = match check.verdict {
        Verdict::Pass | Verdict::Skipped => return None,
        // Another run would not change what the instructor has to decide, and must not be prevented by it.
        _ if step.is_some_and(|step| open::comparison(run, step).is_some()) => return None,
        Verdict::Fail => step.and_then(|step| step.outcome).unwrap_or(StepOutcome::NoAnswer),
        _ => step.and_then(|step| step.outcome).unwrap_or(StepOutcome::NotAsked),
    };
    let deciding = if outcome.is_in_files() { Vec::from_iter(step) } else { preparing_steps(run, part) };
    let nodes = deciding.iter().map(|step| nodes_of(run, step)).collect::<Option<Vec<_>>>();
    Some(Failure { outcome, nodes: nodes.filter(|_| step.is_some()).map(|all| all.concat()), follows_fault })
}

/// The steps of a part and of those that it needs, and the faults before it.
fn preparing_steps<'r>(run: &'r Run, part: &'r PartResult) -> Vec<&'r StepResult> {
    let (mut needed, mut found) = (IndexSet::from([&part.id]), Vec::new());
    for earlier in run.parts.iter().rev().skip_while(|it| it.id != part.id) {
        let is_needed = needed.contains(&earlier.id);
        if is_needed {
            needed.extend(run.lab.parts.iter().filter(|it| it.id == earlier.id).flat_map(|it| &it.needs));
        }
        found.extend(earlier.checks.iter().flat_map(|check| &check.steps).filter(|step| is_needed || is_fault(step)));
    }
    found
}

/// The nodes on which a step's result can depend: its targets, and any that its templates and conditions name. `None` if it
/// can be any node, as with a role or a command.
fn nodes_of(run: &Run, result: &StepResult) -> Option<Vec<String>> {
    let step = Step::deserialize(result.definition.as_ref()?).ok()?;
    let targets = Vec::from_iter(step.action.targets().into_iter().map(|(_, target)| target));
    let is_absent = result.outcome == Some(StepOutcome::Absent);
    let is_node = |on: &String| {
        run.nodes.iter().any(|node| node.name == *on) || (is_absent && !labrun_lab::expr::is_template(on))
    };
    if step.action.properties().reaches_any_node || targets.is_empty() || !targets.iter().all(is_node) {
        return None;
    }

    let mut texts = [step.action.template_texts(), step.assertions()].concat();
    texts.extend(step.require.iter().map(|it| it.as_str().to_owned()).chain(step.capture.values().cloned()));
    let names = texts.iter().flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && !"-_".contains(c)));
    Some(names.map(str::to_owned).chain(targets).collect())
}

/// Whether each step that has given points names its node. One about all standbys, for example, also passes without any.
pub fn passes_name_their_nodes(run: &Run) -> bool {
    let passed = run.parts.iter().flat_map(|part| &part.checks).filter(|check| check.points.0 > 0);
    passed.flat_map(|check| &check.steps).all(|step| nodes_of(run, step).is_some())
}

/// `is_predicted`: an error in the files can cause this failure.
pub fn circumstances(ran: &Ran, work: Work, is_predicted: bool) -> Circumstances {
    let (found, caveats) = (ran.diagnosis(), ran.caveats());
    let may_need_internet = caveats.is_some_and(|it| it.may_download) || found.is_some_and(|it| it.may_need_internet());
    // After a failed start, the checks only repeat that a node is missing.
    let run = ran.run().filter(|_| ran.start_failure().is_none());
    // A node that has ended or cannot connect may have lost a race.
    let is_running = found.is_none_or(|it| it.ending.is_none() && it.origin != Origin::Network);
    // Agents have time limits of their own, so load can change the roles in their cluster.
    let has_agents = |run: &Run| run.nodes.iter().any(|it| it.service.member().is_some() && !it.service.is_plain());
    let is_steady = is_running && !may_need_internet && run.is_some_and(|run| !has_agents(run));
    let has_answer =
        |run| steps(run).any(|step| step.verdict == Verdict::Fail && step.action != "wait" && !step.facts.is_empty());
    let is_seen = found.is_some_and(|it| it.node.is_some()) || run.is_some_and(|run| is_predicted || has_answer(run));

    // In a lab, labrun has built the nodes itself, so a failed check is the cause.
    let has_points = |run: &Run| run.parts.iter().flat_map(|part| &part.checks).any(|check| check.points.0 > 0);
    let has_nothing_working = run.is_none_or(|run| work == Work::Project && !has_points(run));
    Circumstances { has_nothing_working, is_steady, has_symptom: is_seen && !may_need_internet }
}

/// That of a check without a result, which is what a person has to look at, or else that of the first failure.
pub fn first_reason(run: &Run) -> Option<Text> {
    let checks = run.parts.iter().flat_map(|part| &part.checks);
    let failed = checks.filter(|check| !matches!(check.verdict, Verdict::Pass | Verdict::Skipped));
    let failed = failed.min_by_key(|check| check.verdict == Verdict::Fail)?;
    Some(and(Text::Same(failed.id.clone()), ": ", failed.reason.as_ref()?))
}
