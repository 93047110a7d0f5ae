//! Experiments for control questions, on a copy of the deployment's project. They require containers.
//!
//! [`rebuild`] defines the actions on the copy and evaluates their effects; [`ports`] does the same for connections to
//! the ports of the running cluster, which is not changed. Both are pure. This module runs the experiments, records
//! everything as facts of `questions/ID/STEP`, and always removes the copy. The results do not affect any verdict of
//! the run.

pub mod ports;
pub mod rebuild;
#[cfg(test)]
mod tests;

use std::time::Duration;

use self::rebuild::{ACTS, Act};
use super::recorder::Observation;
use super::world::World;
use super::{Cancel, Recorder};
use labrun_deploy::trial::{Steps, Trial, TrialContainer};
use labrun_deploy::{DeployError, NodeLocation};
use labrun_lab::model::{Experiment, Question, Text};
use labrun_lab::text;
use labrun_record::run::{QUESTIONS, Tried};
use labrun_record::{Event, StepResult, Verdict, texts};

/// How long a request to a port may take.
const ASK_LIMIT: Duration = Duration::from_secs(10);

/// A running step.
struct Step {
    scope: String,
    title: Text,
}

/// A copy of the project, or the reason why there is none.
type MaybeCopy = Result<Box<dyn Trial>, Text>;

/// Runs experiments.
pub struct Experiments<'a> {
    /// The deployment and its environment.
    pub world: &'a dyn World,
    /// Records the events and facts.
    pub recorder: &'a Recorder,
    /// Whether to stop.
    pub cancel: &'a Cancel,
}

impl Experiments<'_> {
    /// Runs the experiments of all questions that have one.
    pub async fn all(&self, questions: &[Question]) -> Vec<Tried> {
        let mut asked: Vec<(&Question, Experiment)> = Vec::new();
        asked.extend(questions.iter().filter_map(|question| Some((question, question.experiment?))));
        let in_containers =
            self.world.deployment().nodes.iter().any(|node| matches!(node.location, NodeLocation::Container(_)));
        if !in_containers {
            let skipped = |(question, experiment): &(&Question, Experiment)| {
                let mut tried = Tried::of(&question.id, *experiment);
                conclude(&mut tried, Verdict::Skipped, not_in_containers());
                tried
            };
            return asked.iter().map(skipped).collect();
        }
        if !asked.is_empty() {
            self.recorder.publish(Event::PartStarted { part: QUESTIONS.to_owned(), title: title() });
        }
        let mut copy = None;
        let mut tried = Vec::new();
        for (question, experiment) in asked {
            tried.push(self.one(question, experiment, &mut copy).await);
        }
        if let (Some(Ok(copy)), Some(last)) = (copy, tried.last_mut())
            && let Err(error) = copy.remove().await
        {
            conclude(last, Verdict::InfraError, texts::infra(error));
        }
        tried
    }

    /// Runs one experiment. All experiments share one copy, which the first of them creates; the layers of its image
    /// are then cached.
    async fn one(&self, question: &Question, experiment: Experiment, copy: &mut Option<MaybeCopy>) -> Tried {
        let (part, check) = (QUESTIONS.to_owned(), question.id.clone());
        let title = question.ask.clone();
        self.recorder.publish(Event::CheckStarted { part: part.clone(), check: check.clone(), title });
        let began_ms = self.recorder.now_ms();
        let mut tried = Tried::of(&check, experiment);
        if self.cancel.is_cancelled() {
            conclude(&mut tried, Verdict::Skipped, texts::interrupted());
        } else if experiment == Experiment::Ports {
            self.ask_ports(&mut tried).await;
        } else {
            if copy.is_none() {
                *copy = Some(self.world.trial().await);
            }
            match copy {
                Some(Ok(copy)) => self.on_a_copy(&mut tried, copy.as_mut()).await,
                Some(Err(why)) => conclude(&mut tried, Verdict::Skipped, why.clone()),
                None => {}
            }
        }
        tried.span_ms = (began_ms, self.recorder.now_ms());
        let (verdict, reason) = (tried.verdict, tried.reason.clone());
        self.recorder.publish(Event::CheckFinished { part, check, verdict, reason });
        tried
    }

    /// Performs all actions on the copy. After an interruption, the caller removes the copy.
    async fn on_a_copy(&self, tried: &mut Tried, trial: &mut dyn Trial) {
        let edit = match rebuild::edit(tried.experiment, trial.subject()) {
            Ok(edit) => edit,
            Err(why) => return conclude(tried, Verdict::Skipped, why),
        };
        trial.revert_edits();
        tokio::select! {
            biased;
            () = self.cancel.cancelled() => conclude(tried, Verdict::Skipped, texts::interrupted()),
            () = self.acts(tried, trial, edit) => {}
        }
    }

    async fn acts(&self, tried: &mut Tried, trial: &mut dyn Trial, edit: Option<rebuild::Edit>) {
        let mut before: Option<TrialContainer> = None;
        for act in ACTS {
            let (scope, began_ms) = self.begin(tried, act.id(), act.title(edit.as_ref()));
            let done = perform(trial, act, edit.as_ref()).await;
            let (now, steps) = match done {
                Ok(done) => done,
                Err(error) => return self.end(tried, act.id(), scope, began_ms, Err(Text::of(error))),
            };
            let seen = rebuild::seen(act, trial.subject(), edit.as_ref(), before.as_ref(), &now, steps);
            self.end(tried, act.id(), scope, began_ms, Ok(seen));
            before = Some(now);
        }
    }

    /// Sends requests to the ports of the first database node, from this process and from the container of another node.
    async fn ask_ports(&self, tried: &mut Tried) {
        let Some(plan) = ports::plan(self.world.deployment()) else {
            return conclude(tried, Verdict::Skipped, ports::nobody());
        };
        let (scope, began_ms) = self.begin(tried, "host", ports::from_host());
        let mut answers = Vec::new();
        for port in &plan.ports {
            answers.push(match port.at {
                Some(at) => ports::ask(at, port.kind, ASK_LIMIT).await,
                None => None,
            });
        }
        self.end(tried, "host", scope, began_ms, Ok(plan.seen_from_host(&answers)));

        let (scope, began_ms) = self.begin(tried, "container", ports::from_container(&plan.asker));
        let mut answers = Vec::new();
        for port in &plan.ports {
            let argv = plan.argv(port);
            match self.world.exec(&plan.asker, &argv, Box::pin(tokio::time::sleep(ASK_LIMIT))).await {
                Ok(labrun_deploy::ProgramEnd::Exited(output)) => {
                    answers.push(ports::answer(port.kind, output.stdout.as_bytes()))
                }
                Ok(_) => {
                    let why = labrun_lab::text!(
                        "программа не завершилась за {} с",
                        "the program did not end within {} s",
                        ASK_LIMIT.as_secs()
                    );
                    return self.end(tried, "container", scope, began_ms, Err(why));
                }
                Err(error) => return self.end(tried, "container", scope, began_ms, Err(Text::of(error))),
            }
        }
        self.end(tried, "container", scope, began_ms, Ok(plan.seen_from_container(&answers)));
    }

    fn begin(&self, tried: &Tried, step: &str, title: Text) -> (Step, u64) {
        let scope = format!("{QUESTIONS}/{}/{step}", tried.question);
        self.recorder.publish(Event::StepStarted { scope: scope.clone(), title: title.clone() });
        (Step { scope, title }, self.recorder.now_ms())
    }

    /// Records the result of a step, or the error, which ends the experiment.
    fn end(&self, tried: &mut Tried, id: &str, step: Step, began_ms: u64, seen: Result<Observation, Text>) {
        let (verdict, reason, facts) = match seen {
            Ok(seen) => (Verdict::Pass, None, vec![self.recorder.observed(&step.scope, began_ms, seen)]),
            Err(why) => (Verdict::InfraError, Some(texts::infra(&why)), Vec::new()),
        };
        self.recorder.publish(Event::StepFinished { scope: step.scope, verdict, reason: reason.clone() });
        (tried.verdict, tried.reason) = (verdict, reason.clone());
        tried.steps.push(StepResult {
            id: id.to_owned(),
            title: step.title,
            action: "try".to_owned(),
            definition: None,
            borrowed_definition: None,
            verdict,
            reason,
            hint: None,
            condition: None,
            deadline: None,
            facts,
            earlier: Vec::new(),
            violated: Vec::new(),
            outcome: None,
            span_ms: (began_ms, self.recorder.now_ms()),
        });
    }
}

/// Performs an action on the copy and returns its new state.
async fn perform(
    trial: &mut dyn Trial,
    act: Act,
    edit: Option<&rebuild::Edit>,
) -> Result<(TrialContainer, Option<Steps>), DeployError> {
    // The file is edited after the first start, before the first restart.
    if let (Act::Restart, Some(edit)) = (act, edit) {
        trial.edit(&edit.file, edit.line)?;
    }
    let builds = act.builds(trial.subject());
    let steps = if builds { Some(trial.build().await?) } else { None };
    match act {
        Act::Restart => trial.restart().await?,
        Act::Begin | Act::Up | Act::Build => trial.renew().await?,
    }
    Ok((trial.look().await?, steps))
}

fn conclude(tried: &mut Tried, verdict: Verdict, reason: Text) {
    (tried.verdict, tried.reason) = (verdict, Some(reason));
}

fn title() -> Text {
    text!(
        "Контрольные вопросы: эксперименты на копии проекта",
        "Control questions: experiments on a copy of the project"
    )
}

fn not_in_containers() -> Text {
    text!("узлы работают не в контейнерах", "the nodes do not run in containers")
}
