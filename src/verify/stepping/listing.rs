//! Lists the parts, checks and steps of a lab in order, each with its progress in a session.

use serde::{Deserialize, Serialize};

use labrun_lab::model::{Lang, Step, Text, named_steps};
use labrun_lab::{Check, Lab};
use labrun_record::{CheckResult, PartResult, Verdict, texts};

/// The progress of a check or step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// Not run yet.
    Todo,
    /// The next one.
    Next,
    /// Started, but not finished.
    Begun,
    /// Left out because its `when` condition was false.
    LeftOut,
    /// Not run because an earlier step decided the check.
    NotDone,
    /// Finished with this verdict.
    #[serde(untagged)]
    Done(Verdict),
}

/// A part.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ListedPart {
    /// Its id.
    pub id: String,
    /// Its title.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub title: Text,
    /// Its checks.
    pub checks: Vec<ListedCheck>,
}

/// A check.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ListedCheck {
    /// Its id.
    pub id: String,
    /// Its title.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub title: Text,
    /// Its progress.
    pub state: State,
    /// Its steps, with the `finally` steps at the end.
    pub steps: Vec<ListedStep>,
}

/// A step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ListedStep {
    /// `part/check/step`.
    pub scope: String,
    /// Its id within the check.
    pub id: String,
    /// Its title.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub title: Text,
    /// The kind of action.
    pub kind: String,
    /// Its progress.
    pub state: State,
    /// The number of attempts.
    pub tries: usize,
}

/// The parts of a lab in order. `results` contains the results of the session so far; `next` is the step at which it is
/// waiting.
pub fn listing(lab: &Lab, results: &[PartResult], next: Option<&str>) -> Vec<ListedPart> {
    let parts = lab.parts.iter().map(|part| {
        let found = results.iter().find(|result| result.id == part.id);
        let checks = part.checks.iter().map(|check| {
            let result = found.and_then(|part| part.checks.iter().find(|result| result.id == check.id));
            listed(&part.id, check, result, next)
        });
        ListedPart { id: part.id.clone(), title: part.title.clone(), checks: checks.collect() }
    });
    parts.collect()
}

fn listed(part: &str, check: &Check, result: Option<&CheckResult>, next: Option<&str>) -> ListedCheck {
    let state = result.map_or(State::Todo, state_of);
    let all: Vec<(&Step, String)> = steps_of(check).collect();
    let last_done = all.iter().rposition(|(_, id)| tried(result, id).is_some());
    let steps = all.iter().enumerate().map(|(at, (step, id))| {
        let scope = format!("{part}/{}/{id}", check.id);
        let done = tried(result, id);
        let state = match done {
            Some(done) => State::Done(done.verdict),
            None if next == Some(&scope) => State::Next,
            // `finally` steps run whatever the verdict is.
            None if at >= check.check.steps.len() && step.when.is_none() => State::Todo,
            None if last_done.is_some_and(|last| at < last) && !decided_before(result, at, &all) => State::LeftOut,
            None => match state {
                State::Done(Verdict::Pass) => State::LeftOut,
                State::Done(_) => State::NotDone,
                _ if decided_before(result, at, &all) => State::NotDone,
                _ => State::Todo,
            },
        };
        let title = done.map_or(&step.title, |done| &done.title).clone();
        let tries = done.map_or(0, |done| done.earlier.len() + 1);
        ListedStep { scope, id: id.clone(), title, kind: step.action.kind().to_owned(), state, tries }
    });
    let steps: Vec<ListedStep> = steps.collect();
    let is_next = steps.iter().all(|step| matches!(step.state, State::Todo | State::Next | State::LeftOut))
        && steps.iter().any(|step| step.state == State::Next);
    let title = result.map_or_else(|| check.title(), |result| result.title.clone());
    ListedCheck { id: check.id.clone(), title, state: if is_next { State::Next } else { state }, steps }
}

/// All steps of a check with their ids, in the order in which they run.
pub fn steps_of(check: &Check) -> impl Iterator<Item = (&Step, String)> {
    named_steps(&check.check.steps, "").chain(named_steps(&check.check.finally, "finally-"))
}

fn tried<'a>(result: Option<&'a CheckResult>, id: &str) -> Option<&'a labrun_record::StepResult> {
    result?.steps.iter().find(|step| step.id == id)
}

/// Whether a step before the one at `at` did not pass.
fn decided_before(result: Option<&CheckResult>, at: usize, all: &[(&Step, String)]) -> bool {
    let before = all[..at].iter().filter_map(|(_, id)| tried(result, id));
    before.into_iter().any(|done| done.verdict != Verdict::Pass)
}

fn state_of(result: &CheckResult) -> State {
    match &result.reason {
        Some(reason) if *reason == texts::not_reached() => State::Todo,
        Some(reason) if *reason == texts::unfinished() => State::Begun,
        _ => State::Done(result.verdict),
    }
}

/// The scopes of all steps, in order.
pub fn order(lab: &Lab) -> Vec<String> {
    let checks = lab.parts.iter().flat_map(|part| part.checks.iter().map(move |check| (part, check)));
    let steps =
        checks.flat_map(|(part, check)| steps_of(check).map(move |(_, id)| format!("{}/{}/{id}", part.id, check.id)));
    steps.collect()
}

/// The last step that `target` means: a part, a check, `check/step`, or `part/check/step`; none if it does not exist.
pub fn last_of(lab: &Lab, target: &str) -> Option<usize> {
    let order = order(lab);
    let means = |scope: &String| {
        let mut names = scope.split('/');
        let (part, check, step) = (names.next()?, names.next()?, names.next()?);
        let forms =
            [part.to_owned(), check.to_owned(), format!("{part}/{check}"), format!("{check}/{step}"), scope.clone()];
        forms.contains(&target.to_owned()).then_some(())
    };
    order.iter().rposition(|scope| means(scope).is_some())
}

/// The list for the terminal.
pub fn show(parts: &[ListedPart], lang: Lang) -> String {
    let mut text = String::new();
    for part in parts {
        text += &format!("{}  {}\n", part.id, part.title.get(lang));
        for check in &part.checks {
            text += &line(2, check.state, &check.id, check.title.get(lang), 1, lang);
            for step in &check.steps {
                text += &line(4, step.state, &step.id, step.title.get(lang), step.tries, lang);
            }
        }
    }
    text
}

fn line(indent: usize, state: State, id: &str, title: &str, tries: usize, lang: Lang) -> String {
    let again = match (tries, lang) {
        (0 | 1, _) => String::new(),
        (tries, Lang::Ru) => format!("  (попытка {tries})"),
        (tries, Lang::En) => format!("  (attempt {tries})"),
    };
    let line = format!("{:indent$}{:<14}{id:<16}  {title}{again}", "", word(state, lang));
    format!("{}\n", line.trim_end())
}

fn word(state: State, lang: Lang) -> &'static str {
    match (state, lang) {
        (State::Todo, _) => "",
        (State::Next, Lang::Ru) => "следующий",
        (State::Next, Lang::En) => "next",
        (State::Begun, Lang::Ru) => "начата",
        (State::Begun, Lang::En) => "started",
        (State::LeftOut, Lang::Ru) => "не нужен",
        (State::LeftOut, Lang::En) => "left out",
        (State::NotDone, Lang::Ru) => "не выполнен",
        (State::NotDone, Lang::En) => "not run",
        (State::Done(verdict), Lang::Ru) => texts::verdict_ru(verdict),
        (State::Done(verdict), Lang::En) => verdict.word(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_record::StepResult;

    fn lab() -> Lab {
        labrun_lab::load("builtin:ha-postgres").unwrap().lab
    }

    fn step(id: &str, verdict: Verdict) -> StepResult {
        let reason = (verdict != Verdict::Pass).then(|| Text::of("why"));
        StepResult {
            id: id.to_owned(),
            title: Text::of(format!("{id} done")),
            action: "sql".to_owned(),
            definition: None,
            borrowed_definition: None,
            verdict,
            reason,
            hint: None,
            condition: None,
            deadline: None,
            facts: Vec::new(),
            span_ms: (0, 1),
            earlier: Vec::new(),
            violated: Vec::new(),
            outcome: None,
        }
    }

    /// The results of the lab's first two checks: the first is complete, the second has the results in `steps`.
    fn results(lab: &Lab, first: Verdict, reason: Text, steps: Vec<StepResult>) -> Vec<PartResult> {
        let result = |check: &Check, verdict, reason: Option<Text>, steps| CheckResult {
            id: check.id.clone(),
            uses: check.check.name.clone(),
            title: check.title(),
            proves: check.check.proves.clone(),
            verdict,
            reason,
            points: (0, 1),
            params: Default::default(),
            captures: Default::default(),
            steps,
            span_ms: (0, 1),
            hidden: false,
            diagnosis: None,
            notes: None,
        };
        let parts = lab.parts.iter().enumerate().map(|(at, part)| {
            let check = &part.checks[0];
            let checks = vec![match at {
                0 => {
                    let all = named_steps(&check.check.steps, "").map(|(_, id)| step(&id, first));
                    result(check, first, None, all.collect())
                }
                1 => result(check, Verdict::Inconclusive, Some(reason.clone()), steps.clone()),
                _ => result(check, Verdict::Skipped, Some(texts::not_reached()), Vec::new()),
            }];
            PartResult {
                id: part.id.clone(),
                title: part.title.clone(),
                verdict: Verdict::Skipped,
                reason: None,
                checks,
            }
        });
        parts.collect()
    }

    #[test]
    fn a_lab_is_listed_in_order_with_results_and_the_next_step() {
        let lab = lab();
        let ids: Vec<String> = named_steps(&lab.parts[1].checks[0].check.steps, "").map(|(_, id)| id).collect();
        let mut again = step(&ids[0], Verdict::Pass);
        again.earlier = step(&ids[0], Verdict::Fail).as_earlier();
        let results = results(&lab, Verdict::Pass, texts::unfinished(), vec![again]);
        let next = format!("replication/replication/{}", ids[1]);
        let listed = listing(&lab, &results, Some(&next));
        let shown = [Lang::En, Lang::Ru].map(|lang| show(&listed[..3], lang));
        insta::assert_snapshot!(shown.join("\n"));
        let back: Vec<ListedPart> = serde_json::from_value(serde_json::to_value(&listed).unwrap()).unwrap();
        assert_eq!(back, listed, "the JSON contains the same");
    }

    #[test]
    fn after_a_failed_step_the_rest_of_the_check_is_not_run() {
        let lab = lab();
        let ids: Vec<String> = named_steps(&lab.parts[1].checks[0].check.steps, "").map(|(_, id)| id).collect();
        let results =
            results(&lab, Verdict::Pass, Text::of("expected `count == 3`"), vec![step(&ids[0], Verdict::Fail)]);
        let listed = listing(&lab, &results, None);
        let states: Vec<State> = listed[1].checks[0].steps.iter().map(|step| step.state).collect();
        assert_eq!(states[0], State::Done(Verdict::Fail));
        assert!(states[1..].iter().all(|state| *state == State::NotDone), "{states:?}");
        assert_eq!(listed[2].checks[0].state, State::Todo);
    }

    #[test]
    fn a_step_whose_condition_was_false_is_left_out() {
        let lab = lab();
        let ids: Vec<String> = named_steps(&lab.parts[1].checks[0].check.steps, "").map(|(_, id)| id).collect();
        let results = results(&lab, Verdict::Pass, texts::unfinished(), vec![step(&ids[1], Verdict::Pass)]);
        let listed = listing(&lab, &results, None);
        let states: Vec<State> = listed[1].checks[0].steps.iter().take(3).map(|step| step.state).collect();
        assert_eq!(states, [State::LeftOut, State::Done(Verdict::Pass), State::Todo]);
    }

    #[test]
    fn a_target_is_a_part_a_check_or_a_step() {
        let lab = lab();
        let order = order(&lab);
        let at = |target: &str| last_of(&lab, target).map(|at| order[at].as_str());
        assert_eq!(at("failover/stop"), Some("failover/failover/stop"));
        assert_eq!(at("failover/failover/stop"), Some("failover/failover/stop"));
        assert!(at("setup").unwrap().starts_with("setup/cluster-ready/"), "{:?}", at("setup"));
        assert_eq!(at("cluster-ready"), at("setup"));
        assert_eq!(at("failovr"), None);
        assert_eq!(order.last().map(String::as_str), at("rejoin"));
    }
}
