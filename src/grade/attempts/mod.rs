//! Runs a submission's cluster until [`decide`] has enough, and puts the result together.

mod doubt;
mod first_leader;
pub(crate) mod predictions;
mod start_mistakes;
mod start_script;

use std::path::Path;
use std::time::Duration;

use labrun_diagnosis::Origin;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_lint::Component;
use labrun_record::texts::and;
use labrun_record::{Run, Verdict};
use labrun_verify::Cancel;

use self::doubt::{asynchronous_advice, asynchronous_note, doubt_reason};
use self::first_leader::{chance_reason, lucky_pass_reason};
use self::predictions::has_failed_for_setting;
use self::start_mistakes::{
    can_prevent_build, can_prevent_replication, can_prevent_start, dead_end_reason, is_hidden_by_isolation,
    withdraw_disproved,
};
use crate::answers::model_answers;
use crate::course::{Course, Work};
use crate::intake::project::Chosen;
use crate::mark::{Attempt, Mistake, Outcome, Points};
use crate::run::admission::Admission;
use crate::run::assess::{Doubt, Explains, Finding, assess, relevant_doubts};
use crate::run::decide::{Decision, Load, Observed, Prediction, decide};
use crate::run::evidence::Sources;
use crate::run::outline::{checked, circumstances, first_reason, passed_steps};
use crate::run::{MOST_ORDERS, Place, Ran, Subject, attempt};
use crate::store::Folder;
use crate::{handed_lab, review};

/// If programs waited for a processor for more than this part of a run, in percent, the machine was overloaded.
const OVERLOADED: u64 = 80;

/// What the cluster needs to run.
pub struct Running<'a> {
    /// Where it runs.
    pub place: &'a Place,
    /// The lab.
    pub course: &'a Course,
    /// The folder for deployments.
    pub output: &'a Path,
    /// The name of the deployment.
    pub name: &'a str,
    /// The time limit of an attempt.
    pub limit: Duration,
    /// Decides when an attempt starts.
    pub admission: &'a Admission,
    /// Cancels it.
    pub cancel: &'a Cancel,
}

/// One of the ways in which a project can be meant.
#[derive(Debug, Clone, Copy, Default)]
struct Variant {
    order: usize,
    has_writable_mounts: bool,
}

/// The attempts with one variant.
struct Attempts {
    last: Ran,
    decision: Decision,
    described: Vec<Attempt>,
}

impl Attempts {
    fn is_decided(&self) -> bool {
        self.decision != Decision::Person
    }

    fn points(&self) -> Option<u32> {
        self.last.run().map(|run| run.points.0)
    }
}

impl Running<'_> {
    /// Runs the cluster until there is a result; `None` if it was interrupted. `started` gets the student of each attempt.
    pub async fn grade(
        &self,
        mut outcome: Outcome,
        chosen: &Chosen,
        folder: &Folder,
        started: impl Fn(&str),
    ) -> Option<Outcome> {
        let mut best = self.attempts(&mut outcome, chosen, folder, Variant::default(), &started).await?;
        let mut has_writable_mounts = false;
        // Writable files are not the first choice, because some programs refuse them.
        if best.last.caveats().is_some_and(|it| it.lacks_permission) {
            let variant = Variant { order: 0, has_writable_mounts: true };
            let other = self.attempts(&mut outcome, chosen, folder, variant, &started).await?;
            if other.last.caveats().is_some_and(|it| !it.lacks_permission) && other.points() >= best.points() {
                (best, has_writable_mounts) = (other, true);
                outcome.notes.push(text!(
                    "подключённые файлы открыты на запись всем пользователям, как в Docker Desktop; в Linux это пришлось бы сделать вам",
                    "the mounted files were made writable for all users, as Docker Desktop does; on Linux, you would have to do that"
                ));
            }
        }
        let orders = best.last.caveats().map_or(0, |it| it.orders);
        for order in (1..orders).filter(|_| orders <= MOST_ORDERS) {
            if !best.is_decided() || best.last.run().is_some_and(|run| run.verdict == Verdict::Pass) {
                break;
            }
            let other =
                self.attempts(&mut outcome, chosen, folder, Variant { order, has_writable_mounts }, &started).await?;
            // An order without a result could have been the best one.
            if !other.is_decided() || other.points() > best.points() {
                best = other;
            }
        }
        // With the lab's own compose file, the student has no say in the start.
        let is_own_project = self.course.work == Work::Project && self.course.supplied().is_none();
        let script = if is_own_project { start_script::doubt(&chosen.dir) } else { None };
        let mut outcome = self.conclude(outcome, best, script);
        if outcome.checks.iter().any(|check| check.verdict == Verdict::Fail) {
            outcome.attention.extend_from_slice(&chosen.doubts_if_failed);
        }
        Some(outcome)
    }

    async fn attempts(
        &self,
        outcome: &mut Outcome,
        chosen: &Chosen,
        folder: &Folder,
        Variant { order, has_writable_mounts }: Variant,
        started: &impl Fn(&str),
    ) -> Option<Attempts> {
        let (project, root, runs, mut seen, mut last) =
            (&chosen.dir, &chosen.root, &folder.runs(), Vec::new(), None::<Ran>);
        let first = outcome.attempts.len();
        while let Decision::Run(queue) = decide(&seen) {
            if let Some(reason) = outcome.attempts[first..].last().and_then(|attempt| attempt.reason.as_ref()) {
                self.place.progress().repeats(reason);
            }
            let permit = tokio::select! {
                biased;
                () = self.cancel.cancelled() => return None,
                permit = self.admission.admit(queue) => permit,
            };
            started(&outcome.student);
            let logs_name = format!("logs-{}", jiff::Timestamp::now().as_millisecond());
            let (logs, sources) = (&runs.join(&logs_name), &Sources::read(project, root));
            let subject = Subject {
                project,
                root,
                order,
                has_writable_mounts,
                permit: Some(&permit),
                sources,
                name: self.name,
                output: self.output,
                runs,
                logs,
                limit: self.limit,
            };
            let ran = match Box::pin(attempt(self.place, &subject, self.course, self.cancel)).await {
                ran @ Ran::Unsuitable(_) => {
                    return Some(Attempts { last: ran, decision: Decision::Person, described: Vec::new() });
                }
                Ran::Interrupted => return None,
                ran => ran,
            };
            let load = match permit.was_crowded() || permit.busy_percent().is_some_and(|percent| percent > OVERLOADED) {
                false => Load::Normal,
                true if permit.was_alone() => Load::Overloaded,
                true => Load::OverloadedByClusters,
            };
            let (observed, described) = self.observe(&ran, outcome, project, load);
            outcome.attempts.push(Attempt { logs: logs.exists().then_some(logs_name), ..described });
            seen.push(observed);
            if matches!(ran, Ran::Unmapped { .. }) {
                return Some(Attempts { last: ran, decision: Decision::Person, described: Vec::new() });
            }
            // If the machine fails, the checks of an earlier attempt are still shown.
            if last.is_none() || !matches!(ran, Ran::Failed(_)) {
                last = Some(ran);
            }
        }
        Some(Attempts { last: last?, decision: decide(&seen), described: outcome.attempts[first..].to_vec() })
    }

    /// An attempt, for the decision and for people.
    fn observe(&self, ran: &Ran, outcome: &Outcome, project: &Path, load: Load) -> (Observed, Attempt) {
        let errors = Vec::from_iter(outcome.errors());
        let is_uncorrected = handed_lab::has_given_mistake(project, self.course);
        let run = ran.run();
        let cause = match run {
            Some(run) if has_failed_for_setting(run, &outcome.mistakes) => Origin::Node,
            // The running cluster shows its mode also if a script writes the file, which the linter cannot read.
            Some(run) if asynchronous_note(run).is_some() => Origin::Node,
            _ => ran.diagnosis().map_or(Origin::Unknown, |found| found.origin),
        };
        let chance = run.and_then(|run| chance_reason(run, &errors)).filter(|_| !is_uncorrected);
        let checks = if chance.is_some() { Vec::new() } else { checked(ran) };
        let finding = |is_predicted| assess(&checks, circumstances(ran, self.course.work, is_predicted));
        let (verdict, reason) = match ran {
            Ran::Run { run, .. } => (run.verdict, chance.or_else(|| first_reason(run))),
            Ran::Broken { diagnosis, .. } => (Verdict::Fail, Some(diagnosis.brief())),
            Ran::Failed(why) | Ran::Unsuitable(why) => (Verdict::InfraError, Some(why.clone())),
            Ran::Unmapped { why, .. } => (Verdict::Inconclusive, Some(why.clone())),
            Ran::Interrupted => (Verdict::Inconclusive, None),
        };
        let predicts = |error: &&Mistake| match (run.filter(|_| ran.start_failure().is_none()), finding(false)) {
            (None, _) if cause == Origin::Build => can_prevent_build(error),
            (None, _) => can_prevent_start(error),
            (Some(_), Finding::NothingWorks(_)) => can_prevent_replication(error),
            (Some(_), _) => error.component != Component::Other,
        };
        let prediction = match errors.iter().any(predicts) {
            _ if is_uncorrected => Prediction::GivenMistake,
            true => Prediction::Error,
            false => Prediction::None,
        };
        let points = run.map_or(self.course.nothing(), |run| Points::new(run.points.0, run.points.1));
        let passed_steps = run.map_or(0, passed_steps);
        let observed = Observed {
            finding: finding(prediction == Prediction::Error),
            points,
            cause,
            passed_steps,
            prediction,
            load,
        };
        let overloaded = text!("компьютер был перегружен", "the machine was overloaded");
        let attempt = Attempt {
            run: run.map(|run| run.id.clone()),
            verdict: if matches!(ran, Ran::Broken { .. }) && !observed.counts() {
                Verdict::InfraError
            } else {
                verdict
            },
            points: observed.counts().then_some(points),
            reason: reason
                .map(|reason| if observed.is_due_to_load() { and(overloaded, "; ", &reason) } else { reason }),
            logs: None,
        };
        (observed, attempt)
    }

    /// The result of these attempts. `script` is the doubt about a project that has its own start script.
    fn conclude(&self, mut outcome: Outcome, attempts: Attempts, script: Option<Text>) -> Outcome {
        let Attempts { last, decision, described } = attempts;
        let of_check = || labrun_report::for_students(last.run()?).diagnosis().cloned();
        outcome.diagnosis = last.start_failure().cloned().or_else(of_check);
        let checks = checked(&last);
        let reason = described.iter().rev().find_map(|attempt| attempt.reason.clone());
        let reason =
            reason.unwrap_or_else(|| text!("результаты запусков различаются", "the runs have different results"));
        let points = Vec::from_iter(described.iter().filter_map(|attempt| attempt.points));
        outcome.notes.extend(last.run().and_then(mapping_note));
        let script = script.filter(|_| !last.run().is_some_and(|run| has_failed_for_setting(run, &outcome.mistakes)));
        let (mut outcome, mut caveats) = match last {
            Ran::Run { run, notes, mut caveats, .. } => {
                outcome.details.extend(notes);
                let mut outcome = self.with_run(outcome, &run, caveats.has_all_started, &mut caveats.doubts);
                review::add_causes(&mut outcome, &run, caveats.start_failure.as_deref(), decision != Decision::Person);
                self.restore_maximums(&mut outcome);
                (outcome, caveats)
            }
            Ran::Broken { caveats, .. } if decision != Decision::Person => {
                (outcome.graded(self.course.nothing()), caveats)
            }
            Ran::Unmapped { why, diagnosis } => {
                outcome.diagnosis = diagnosis.map(|found| *found);
                outcome.is_rerun_useless = true;
                outcome.notes.push(why.clone());
                return outcome.open(why);
            }
            Ran::Unsuitable(why) => return outcome.open(why),
            _ => return outcome.open(reason),
        };
        outcome.notes.extend(caveats.notes);
        outcome.notes.extend(caveats.build_advice.clone());
        let with_advice = |reason: Text| caveats.build_advice.iter().fold(reason, |all, advice| and(all, "; ", advice));
        caveats.doubts.extend(script.clone().map(|text| Explains::Answers.because(text)));
        for doubt in relevant_doubts(&checks, &caveats.doubts) {
            // The student can remove these: with a label, or by moving the script's work into the compose file.
            if matches!(doubt.explains, Explains::Choice(_)) || script.as_ref() == Some(&doubt.text) {
                outcome.notes.push(doubt.text.clone());
            }
            outcome.attention.push(doubt.text.clone());
        }
        // The lab's server can be the cause of an error in a file.
        let undecided = outcome.checks.iter().find(|check| check.is_undecided());
        if decision == Decision::Person || undecided.is_some() {
            let reason = match undecided {
                Some(_) if decision != Decision::Person => undecided_checks(&outcome, &reason),
                _ => reason,
            };
            outcome.is_rerun_useless =
                decision != Decision::Person || assess(&checks, Default::default()) == Finding::Unsupported;
            outcome.provisional =
                outcome.points.map(|points| Points { reached: points.reached, ..self.course.nothing() });
            return outcome.open(with_advice(reason));
        }
        if decision == Decision::Proposal {
            let unproved = text!(
                "запуск не доказывает, что причина в проекте",
                "the run does not prove that the cause is in the project"
            );
            let found = outcome.diagnosis.as_ref().filter(|found| !found.quotes.is_empty());
            outcome.attention.push(with_advice(and(unproved, ": ", &found.map_or(reason, |found| found.brief()))));
        }
        if described.last().is_some_and(|attempt| attempt.points.is_none()) {
            outcome.details.push(text!(
                "компьютер был перегружен, но три запуска не прошли на одном и том же шаге",
                "the machine was overloaded, but three runs failed at the same step"
            ));
        }
        if points.windows(2).any(|pair| pair[0] != pair[1]) {
            outcome.notes.push(text!(
                "результаты запусков различались; засчитан тот, который повторился",
                "the runs had different results; the repeated one counts"
            ));
        }
        outcome
    }

    /// A run counts no points for a check that the machine has failed, but the instructor can give them.
    fn restore_maximums(&self, outcome: &mut Outcome) {
        for wanted in self.course.graded().lab.parts.iter().flat_map(|part| &part.checks) {
            if let Some(check) = outcome.checks.iter_mut().find(|check| check.id == wanted.id && check.is_undecided()) {
                check.points.of = wanted.points;
            }
        }
    }

    fn with_run(&self, outcome: Outcome, run: &Run, has_all_started: bool, doubts: &mut Vec<Doubt>) -> Outcome {
        let mut outcome = outcome.of_run(run);
        model_answers::add(&mut outcome, run, self.course);
        if self.course.work == Work::Project {
            if run.verdict == Verdict::Pass && has_all_started {
                withdraw_disproved(&mut outcome, run);
            }
            let errors = Vec::from_iter(outcome.errors());
            let hidden = errors.iter().find(|error| is_hidden_by_isolation(error)).map(|error| {
                text!(
                    "ошибка {} не даёт выполнить `docker compose up`, но не мешает копии, которая не публикует порты",
                    "the error {} stops `docker compose up`, but not the copy, which publishes no ports",
                    error.code
                )
            });
            let of_pass = hidden.into_iter().chain(dead_end_reason(&errors)).chain(lucky_pass_reason(run, &errors));
            doubts.extend(of_pass.map(|text| Explains::Pass.because(text)));
            if !has_failed_for_setting(run, &outcome.mistakes) {
                doubts.extend(doubt_reason(run, &errors).map(|text| Explains::Answers.because(text)));
            }
            outcome.notes.extend(asynchronous_advice(run, &outcome.mistakes));
        }
        outcome
    }
}

/// Names the first check that has no result, and all whose queries wait for the instructor.
fn undecided_checks(outcome: &Outcome, reason: &Text) -> Text {
    let mut named = Vec::new();
    let mut has_other = false;
    for check in outcome.checks.iter().filter(|check| check.is_undecided()) {
        if let Some(differences) = review::open::differences_of(check) {
            named.push(text!("{}: {differences}", check.id));
        } else if !std::mem::replace(&mut has_other, true) {
            named.push(text!("{}: {}", check.id, check.reason.as_ref().unwrap_or(reason)));
        }
    }
    Text::join(&named, "; ")
}

/// Which services and ports the lab's names stand for in the results.
fn mapping_note(run: &Run) -> Option<Text> {
    let pairs = run.nodes.iter().filter_map(|node| {
        let ports = node.service.named_ports().into_iter().map(|(name, number)| (name.to_owned(), number)).collect();
        Some(format!("{} = {}", node.name, labrun_attach::with_ports(node.compose_service.as_ref()?, &ports)))
    });
    let list = Some(Vec::from_iter(pairs).join("; ")).filter(|list| !list.is_empty())?;
    Some(text!("узлы лабораторной в проекте: {list}", "the lab's nodes in the project: {list}"))
}
