//! Evaluates the histories of an old run with the current checkers, and the checks that rely on them.

use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::history::stored::{self, BadHistory, Recorded};
use super::survival::verdict_with;
use super::{CheckResult, Fact, Judgement, Run, Source, StepResult, Verdict, definition};
use labrun_lab::design::Design;
use labrun_lab::expr::Purpose;
use labrun_lab::model::Step;
use labrun_lab::results::{StoppedWorkload, TargetsResult};
use labrun_lab::{RESERVED, expr, localized};

/// The file with the histories in a run's folder.
const HISTORY_FILE: &str = "history.jsonl";
/// The fields of a workload's result that its history does not determine.
const NOT_IN_HISTORY: [&str; 2] = ["stalled_ms", "per_second"];

/// A history that was evaluated again.
#[derive(Debug)]
pub struct Rechecked {
    /// The recorded history.
    pub recorded: Recorded,
    /// The result of the current checkers.
    pub judgement: Judgement,
    /// The original verdict, if the run contains one.
    pub then: Option<Verdict>,
    /// The id of the fact with the original result.
    pub fact: Option<String>,
}

/// A check whose steps were evaluated again with the new result of its workload.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecheckedCheck {
    /// `part/check`.
    pub name: String,
    /// The verdict of its steps that use the result.
    pub verdict: Verdict,
    /// Their verdict in the run.
    pub then: Verdict,
    /// The first condition that is not met, or that has no value.
    pub condition: Option<String>,
}

/// Why a run cannot be evaluated again.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum RecheckError {
    /// Its histories cannot be read.
    #[error("{}", localized!("не удалось прочитать историю {}: {source}", "history {} cannot be read: {source}", path.display()))]
    #[diagnostic(code(LR0511), help("{}", localized!("файл изменён вручную или записан более новой версией labrun", 
        "the file was edited, or written by a newer version of labrun")))]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// Why not.
        source: BadHistory,
    },
    /// The run has no history.
    #[error("{}", localized!("в прогоне {run} нет истории, потому что он не запускал нагрузку", 
        "run {run} has no history, because it did not start a workload"))]
    #[diagnostic(code(LR0512))]
    NoHistory {
        /// The run.
        run: String,
    },
}

/// Evaluates all histories in the folder of `run`.
pub fn recheck(run: &Run, folder: &Path) -> Result<Vec<Rechecked>, RecheckError> {
    let path = folder.join(HISTORY_FILE);
    let read = File::open(&path).map_err(BadHistory::Io).and_then(|file| stored::read(BufReader::new(file)));
    let histories = read.map_err(|source| RecheckError::Unreadable { path: path.clone(), source })?;
    let facts: Vec<Option<&Fact>> = (0..histories.len()).map(|place| result_of(run, &histories[place..])).collect();
    if let Some(workload) = without_history(run, &facts) {
        let why = localized!("в ней нет нагрузки {workload}", "it lacks the workload {workload}");
        return Err(RecheckError::Unreadable { path, source: BadHistory::Io(std::io::Error::other(why)) });
    }
    if histories.is_empty() {
        return Err(RecheckError::NoHistory { run: run.id.clone() });
    }
    let rechecked = histories.into_iter().zip(facts).map(|(recorded, fact)| Rechecked {
        judgement: recorded.judge(),
        recorded,
        then: fact.and_then(|fact| Verdict::of_word(fact.stopped_workload()?.verdict())),
        fact: fact.map(|fact| fact.id.clone()),
    });
    Ok(rechecked.collect())
}

/// The workload whose result a fact is.
fn judged_workload(fact: &Fact) -> Option<&str> {
    match &fact.source {
        Source::Workload { name } if fact.stopped_workload().is_some() => Some(name),
        _ => None,
    }
}

/// The last result of the first of these histories. Later workloads can have the same name.
fn result_of<'r>(run: &'r Run, histories: &[Recorded]) -> Option<&'r Fact> {
    let (history, later) = histories.split_first()?;
    let next = later.iter().find(|other| other.workload == history.workload);
    let period = history.span_us.0 / 1000..next.map_or(u64::MAX, |next| next.span_us.0 / 1000);
    run.facts.iter().rfind(|fact| judged_workload(fact) == Some(&history.workload) && period.contains(&fact.at_ms))
}

/// A workload that a step has evaluated, but whose result is not among those of the histories.
fn without_history<'r>(run: &'r Run, results: &[Option<&Fact>]) -> Option<&'r str> {
    let is_missing = |fact: &&Fact| !results.iter().flatten().any(|result| result.id == fact.id);
    let judged = run.facts.iter().filter(|fact| judged_workload(fact).is_some());
    let is_evaluated =
        |fact: &&Fact| step_of(run, &fact.id).is_some() || survival_case(run, &fact.id, &fact.value).is_some();
    judged.filter(is_missing).find(is_evaluated).and_then(judged_workload)
}

/// The step that recorded a fact: its part, its check, and its place there.
fn step_of<'r>(run: &'r Run, fact: &str) -> Option<(&'r str, &'r CheckResult, usize)> {
    let mut checks = run.parts.iter().flat_map(|part| part.checks.iter().map(move |check| (part.id.as_str(), check)));
    checks.find_map(|(part, check)| {
        Some((part, check, check.steps.iter().position(|step| step.facts.iter().any(|id| id == fact))?))
    })
}

/// Evaluates the conditions of the step that stopped a workload with its new `result`, and those of later steps that use
/// values captured from it. A check can expect an error, such as lost writes. None if no step has evaluated the workload.
pub fn check(run: &Run, history: &Rechecked, result: &Value) -> Option<RecheckedCheck> {
    if let Some(again) = survival_case(run, history.fact.as_ref()?, result) {
        return Some(again);
    }

    let value_of = |step: &StepResult| Some(&run.facts.iter().find(|fact| step.facts.last() == Some(&fact.id))?.value);
    let (part, check, place) = step_of(run, history.fact.as_ref()?)?;
    let (first, old) = (&check.steps[place], value_of(&check.steps[place])?);
    let mut new = old.clone();
    let fields = result.as_object()?.iter().filter(|(name, _)| !NOT_IN_HISTORY.contains(&name.as_str()));
    new.as_object_mut()?.extend(fields.map(|(name, value)| (name.clone(), value.clone())));

    let name = format!("{part}/{}", check.id);
    let mut again = RecheckedCheck { name, verdict: first.verdict, then: first.verdict, condition: None };
    // Equal values give an equal verdict. This also holds if the run has not stored the conditions.
    if first.definition.is_none() && includes(&new, old) {
        return Some(again);
    }
    let Some(step) = definition::of(first) else {
        return Some(RecheckedCheck { verdict: Verdict::Inconclusive, ..again });
    };
    let mut values = values(run, check);
    let mut changed = Vec::new();
    for (name, expression) in &step.capture {
        let value = expr::value(expression, &with_result(&values, &new)).ok();
        if let Some(value) = value.filter(|value| values.get(name) != Some(value)) {
            values.insert(name.clone(), value);
            changed.push(name.clone());
        }
    }
    let mut outcomes = vec![(first.verdict, evaluate(&step, first, &with_result(&values, &new)))];
    for later in &check.steps[place + 1..] {
        let compared = value_of(later).filter(|_| later.action == "targets");
        if let Some(compared) = compared.and_then(|value| TargetsResult::deserialize(value).ok())
            && compared.name == history.recorded.workload
        {
            outcomes.push((later.verdict, (verdict_of_targets(&compared, &new, later.verdict), None)));
        }
        let step = definition::of(later).filter(|step| conditions(step).any(|(it, ..)| uses(it, &changed)));
        if let (Some(step), Some(result)) = (step, value_of(later)) {
            outcomes.push((later.verdict, evaluate(&step, later, &with_result(&values, result))));
        }
    }
    again.then = Verdict::all(outcomes.iter().map(|(then, _)| *then));
    again.verdict = Verdict::all(outcomes.iter().map(|(_, (now, _))| *now));
    again.condition = outcomes.into_iter().find_map(|(_, (_, condition))| condition);
    Some(again)
}

/// Evaluates the case of a step `survival` whose workload had the fact with this id, with its new `result`.
fn survival_case(run: &Run, id: &str, result: &Value) -> Option<RecheckedCheck> {
    let old = run.facts.iter().find(|fact| fact.id == id)?.stopped_workload()?;
    let new = StoppedWorkload::deserialize(result).ok()?;
    run.facts.iter().find_map(|fact| {
        let survival = fact.survival()?;
        let case = survival.case_with(id)?;
        let (part, check, place) = step_of(run, &fact.id)?;

        let declared = || Design::new(&run.lab.topology, None).settings.sync_mode.is_on();
        let is_synchronous = survival.synchronous.unwrap_or_else(declared);
        // A run has only the verdict of the whole step, and may be of a version with a milder rule.
        let then = match check.steps[place].verdict {
            Verdict::Pass => Verdict::Pass,
            _ => verdict_with(&survival, case, &old, is_synchronous),
        };
        Some(RecheckedCheck {
            name: format!("{part}/{}", check.id),
            verdict: verdict_with(&survival, case, &new, is_synchronous),
            then,
            condition: None,
        })
    })
}

/// The verdict of a step `targets` that had the value `compared`, with the new `result` of its workload.
fn verdict_of_targets(compared: &TargetsResult, result: &Value, then: Verdict) -> Verdict {
    let Ok(result) = StoppedWorkload::deserialize(result) else { return Verdict::Inconclusive };
    let gap_ms = result.paths().get(compared.path.as_str()).and_then(|path| path.gap_ms);
    match compared.targets.missed_outage(gap_ms).or(compared.targets.missed_writes(result.lost_count())) {
        Some(_) => Verdict::Fail,
        None if then == Verdict::Fail => Verdict::Pass,
        None => then,
    }
}

/// Whether a result has all the values of an older one, which can have fewer fields.
fn includes(new: &Value, old: &Value) -> bool {
    match old {
        Value::Object(fields) => fields.iter().all(|(name, old)| new.get(name).is_some_and(|new| includes(new, old))),
        _ => new == old,
    }
}

/// The values that the expressions of a check had at its end.
fn values(run: &Run, check: &CheckResult) -> Map<String, Value> {
    let checks = run.parts.iter().flat_map(|part| &part.checks);
    let checks: Map<String, Value> = checks.map(|check| (check.id.clone(), json!(check.captures))).collect();
    let mut values: Map<String, Value> = check.captures.clone().into_iter().collect();
    let given = [("vars", json!(run.lab.vars)), ("params", json!(check.params)), ("checks", json!(checks))];
    values.extend(given.map(|(name, value)| (name.to_owned(), value)));
    values.insert("run".to_owned(), super::run::run_values(&run.id, &run.started));
    values
}

fn with_result(values: &Map<String, Value>, result: &Value) -> Map<String, Value> {
    let mut all = values.clone();
    let fields = result.as_object().into_iter().flatten().filter(|(name, _)| !RESERVED.contains(&name.as_str()));
    all.extend(fields.map(|(name, value)| (name.clone(), value.clone())));
    all.insert("result".to_owned(), result.clone());
    all
}

/// The conditions of a step, each with the value that it must have and the verdict otherwise.
fn conditions(step: &Step) -> impl Iterator<Item = (&str, bool, Verdict)> {
    let require = step.require.iter().map(|condition| (condition.as_str(), true, Verdict::Inconclusive));
    let expect = step.expect.iter().map(|condition| (condition.as_str(), true, Verdict::Fail));
    require.chain(expect).chain(step.never.iter().map(|condition| (condition.as_str(), false, Verdict::Fail)))
}

fn uses(condition: &str, names: &[impl AsRef<str>]) -> bool {
    let used = expr::check_expression(condition).unwrap_or_default();
    used.iter().any(|used| names.iter().any(|name| used.split('.').next() == Some(name.as_ref())))
}

/// The verdict of a step with these values, and the condition that decides it.
fn evaluate(step: &Step, recorded: &StepResult, values: &Map<String, Value>) -> (Verdict, Option<String>) {
    let mut without_value = None;
    // The counts of running clients and the layout of the nodes are not stored. The history has no effect on them.
    for (condition, wanted, otherwise) in conditions(step).filter(|(it, ..)| !uses(it, &["workload", "nodes"])) {
        match expr::holds(condition, values, if wanted { Purpose::Expect } else { Purpose::Never }) {
            Ok(truth) if truth.holds == wanted => {}
            Ok(_) => return (otherwise, Some(condition.to_owned())),
            Err(_) => without_value = without_value.or(Some(condition.to_owned())),
        }
    }
    match without_value {
        Some(condition) => (Verdict::Inconclusive, Some(condition)),
        // Without the stored rows the step cannot pass, whatever its conditions are.
        None if values["result"].get("stored") == Some(&Value::Null) => {
            (Verdict::all([recorded.verdict, Verdict::Inconclusive]), None)
        }
        // Lost writes that the lab does not accept fail a step whose conditions hold.
        None if recorded.verdict == Verdict::Fail && recorded.violated.is_empty() && has_lost_writes(values) => {
            (Verdict::Fail, None)
        }
        None => (Verdict::Pass, None),
    }
}

fn has_lost_writes(values: &Map<String, Value>) -> bool {
    StoppedWorkload::deserialize(&values["result"]).is_ok_and(|result| result.lost_count() > Some(0))
}

/// The verdict of all histories together. One that no step has evaluated counts only if the run did not pass, because no
/// passed check relies on it.
pub fn verdict<'a>(run: &Run, all: impl Iterator<Item = (&'a Rechecked, Option<&'a RecheckedCheck>)>) -> Verdict {
    Verdict::all(all.map(|(history, check)| match check {
        Some(check) => check.verdict,
        None if run.verdict == Verdict::Pass => Verdict::Pass,
        None => history.judgement.verdict(),
    }))
}
