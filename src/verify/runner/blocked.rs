//! Judges a lab whose cluster is not ready: the first check gets the reason, and no step runs.

use super::{ActiveRun, At, collect, unrun};
use labrun_deploy::{Deployment, Unready};
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_record::texts;
use labrun_record::{CheckResult, Event, StepResult, Verdict};

/// The id of the step that reports the reason.
const START: &str = "start";

/// Why no check can run.
#[derive(Debug, Clone)]
pub struct Blocked {
    verdict: Verdict,
    reason: Text,
}

impl From<&Unready> for Blocked {
    fn from(unready: &Unready) -> Blocked {
        let verdict = if unready.is_mistake { Verdict::Fail } else { Verdict::Inconclusive };
        Blocked { verdict, reason: unready.reason.clone() }
    }
}

impl ActiveRun<'_> {
    /// The result of the first check: the verdict and the reason, with the state of the cluster as evidence.
    pub(super) async fn blocked(&self, at: &At<'_>, blocked: &Blocked) -> CheckResult {
        let check = &at.part.checks[at.check];
        let (part, id, title) = (at.part.id.clone(), check.id.clone(), check.title());
        let (name, began_ms) = (format!("{part}/{id}"), self.recorder.now_ms());
        let step = match self.world.deployment().has_postgres() {
            true => text!("Кластер запускается", "The cluster starts"),
            false => text!("Узлы запускаются", "The nodes start"),
        };
        self.recorder.publish(Event::CheckStarted { part: part.clone(), check: id.clone(), title });
        self.recorder.publish(Event::StepStarted { scope: format!("{name}/{START}"), title: step.clone() });
        collect::collect(self, &name).await;
        let facts = self.recorder.facts();
        let state = facts.iter().find(|fact| fact.scope == format!("{name}/collect/{}", collect::state_name(self)));
        let span_ms = (began_ms, self.recorder.now_ms());
        let (verdict, reason) = (blocked.verdict, Some(blocked.reason.clone()));
        let step = StepResult {
            id: START.to_owned(),
            title: step,
            action: "cluster".to_owned(),
            definition: None,
            borrowed_definition: None,
            verdict,
            reason: reason.clone(),
            hint: None,
            condition: None,
            deadline: None,
            facts: state.map(|fact| fact.id.clone()).into_iter().collect(),
            span_ms,
            earlier: Vec::new(),
            violated: Vec::new(),
            outcome: None,
        };
        let scope = format!("{name}/{START}");
        self.recorder.publish(Event::StepFinished { scope, verdict, reason: reason.clone() });
        self.recorder.publish(Event::CheckFinished { part, check: id, verdict, reason: reason.clone() });
        let diagnosis = collect::diagnose(self, None, None, true).await;
        CheckResult { verdict, reason, steps: vec![step], span_ms, diagnosis, ..unrun(check, texts::not_reached()) }
    }
}

/// Why all other checks are skipped.
pub(super) fn skipped(deployment: &Deployment) -> Text {
    match deployment.has_postgres() {
        true => text!("пропущено, потому что кластер не готов", "skipped, because the cluster is not ready"),
        false => text!("пропущено, потому что узлы не готовы", "skipped, because the nodes are not ready"),
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{reference, verify_blocked};
    use super::*;
    use crate::world::simulated::Simulated;

    #[tokio::test(start_paused = true)]
    async fn the_first_check_reports_the_reason_with_evidence_and_no_step_runs() {
        let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
        let world = Simulated::new(&loaded, folder.path(), &[]);
        let reason = text!("ошибка", "a mistake");
        let run = verify_blocked(&world, &loaded, Blocked { verdict: Verdict::Fail, reason: reason.clone() }).await;
        assert_eq!((run.verdict, run.points), (Verdict::Fail, (0, 5)));
        let setup = &run.parts[0];
        assert_eq!((setup.verdict, setup.reason.as_ref()), (Verdict::Fail, Some(&reason)));
        let [step] = setup.checks[0].steps.as_slice() else { panic!("{:?}", setup.checks[0].steps) };
        let fact = run.facts.iter().find(|fact| fact.id == step.facts[0]).unwrap();
        assert!(fact.output.contains("pg-master"), "{}", fact.output);
        assert!(run.parts[1..].iter().all(|part| part.verdict == Verdict::Skipped));
    }
}
