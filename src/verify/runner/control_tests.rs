//! Runs with a step control: a step is repeated, a check restarts, and a check is edited during the run.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;

use super::tests::{reference, verify_with};
use crate::control::{AfterFailure, BeforeStep, CurrentLab, StepControl, StepPosition};
use crate::world::simulated::Simulated;
use labrun_lab::Loaded;
use labrun_lab::model::Lang;
use labrun_record::{Run, StepResult, Verdict};

/// Gives scripted answers before a step and after one that did not pass, each once.
#[derive(Default)]
struct Scripted {
    before: Mutex<Vec<(&'static str, BeforeStep)>>,
    failed: Mutex<Vec<AfterFailure>>,
    /// The scopes of the steps about which it was asked.
    asked: Mutex<Vec<String>>,
    alone: Mutex<Vec<bool>>,
}

#[async_trait]
impl StepControl for Scripted {
    async fn before(&self, place: &StepPosition<'_>) -> BeforeStep {
        self.asked.lock().unwrap().push(place.scope());
        let mut before = self.before.lock().unwrap();
        let found = before.iter().position(|(id, _)| *id == place.id);
        found.map_or(BeforeStep::Run, |at| before.remove(at).1)
    }

    async fn failed(&self, _place: &StepPosition<'_>, _result: &StepResult, alone: bool) -> AfterFailure {
        self.alone.lock().unwrap().push(alone);
        let mut failed = self.failed.lock().unwrap();
        if failed.is_empty() { AfterFailure::Accept } else { failed.remove(0) }
    }
}

/// The position of the step with the wrong expectation.
const WRONG: usize = 2;

/// The reference lab with a wrong expectation in its replication check.
fn wrong() -> Loaded {
    let mut loaded = reference();
    let check = &mut loaded.lab.parts[1].checks[0];
    let steps = &mut Arc::make_mut(&mut check.check).steps;
    steps[WRONG].expect = vec!["count == 77".into()];
    steps[WRONG].capture.insert("of_this_try".to_owned(), "count".to_owned());
    loaded
}

async fn run(loaded: &Loaded, control: &Scripted) -> Run {
    let folder = tempfile::tempdir().unwrap();
    let world = Simulated::new(loaded, folder.path(), &[]);
    verify_with(&world, &CurrentLab::of(loaded), control).await
}

#[tokio::test(start_paused = true)]
async fn a_corrected_step_passes_and_keeps_its_earlier_attempts() {
    let loaded = wrong();
    let mended = reference().lab.parts[1].checks[0].clone();
    let control = Scripted::default();
    *control.failed.lock().unwrap() = vec![AfterFailure::Repeat(None), AfterFailure::Repeat(Some(Box::new(mended)))];
    let run = run(&loaded, &control).await;
    let check = &run.parts[1].checks[0];
    assert_eq!(check.verdict, Verdict::Pass, "{:?}", check.reason);
    assert_eq!(check.steps[WRONG].earlier.iter().map(|one| one.verdict).collect::<Vec<_>>(), [Verdict::Fail; 2]);
    assert!(!check.captures.contains_key("of_this_try"), "values captured by earlier attempts are dropped");
    assert_eq!(*control.alone.lock().unwrap(), [true, true], "an SQL step can be repeated alone");
}

#[tokio::test(start_paused = true)]
async fn without_a_correction_the_check_fails_as_in_verify() {
    let loaded = wrong();
    let run = run(&loaded, &Scripted::default()).await;
    assert_eq!(run.parts[1].checks[0].verdict, Verdict::Fail);
    assert_eq!(run.parts[1].checks[0].steps.len(), 1 + WRONG, "later steps do not run");
    assert_eq!(run.parts[3].verdict, Verdict::Skipped, "neither do parts that depend on it");
}

#[tokio::test(start_paused = true)]
async fn restarting_a_check_undoes_its_effects_and_drops_its_result() {
    let loaded = reference();
    let control = Scripted::default();
    control.before.lock().unwrap().extend([("acks-after", BeforeStep::Restart("failover".to_owned()))]);
    let folder = tempfile::tempdir().unwrap();
    let world = Simulated::new(&loaded, folder.path(), &[]);
    let run = verify_with(&world, &CurrentLab::of(&loaded), &control).await;
    let asked = control.asked.lock().unwrap();
    assert_eq!(asked.iter().filter(|scope| *scope == "failover/failover/before").count(), 2);
    assert_eq!(asked.iter().filter(|scope| *scope == "replication/replication/read").count(), 1);
    let check = &run.parts[3].checks[0];
    let ids: Vec<&str> = check.steps.iter().map(|step| step.id.as_str()).collect();
    assert_eq!(ids.iter().filter(|id| **id == "stop").count(), 1, "only the second attempt counts: {ids:?}");
    assert!(run.outages.len() <= 2, "{:?}", run.outages);
    assert_eq!(crate::faults::journal::Journal::of(folder.path()).pending().unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn a_completed_check_can_be_restarted_which_gives_a_note() {
    let loaded = reference();
    let control = Scripted::default();
    control.before.lock().unwrap().extend([("alive", BeforeStep::Restart("cluster-ready".to_owned()))]);
    let run = run(&loaded, &control).await;
    assert_eq!((run.verdict, run.points), (Verdict::Pass, (5, 5)));
    let notes: Vec<&str> = run.notes.iter().map(|note| note.get(Lang::En)).collect();
    for check in ["cluster-ready", "replication"] {
        let texts = format!("check `{check}` was restarted; its earlier result no longer counts: pass");
        assert!(notes.contains(&texts.as_str()), "{notes:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_edited_before_it_runs_uses_the_new_text() {
    let loaded = reference();
    let mut check = loaded.lab.parts[1].checks[0].clone();
    Arc::make_mut(&mut check.check).steps[3].expect = vec!["count == 99".into()];
    let control = Scripted::default();
    control.before.lock().unwrap().extend([("read", BeforeStep::Edited(Box::new(check)))]);
    let run = run(&loaded, &control).await;
    assert_eq!(run.parts[1].verdict, Verdict::Fail);
    let asked = control.asked.lock().unwrap();
    assert_eq!(
        asked.iter().filter(|scope| *scope == "replication/replication/read").count(),
        2,
        "the session asks again"
    );
}
