//! Runs one check: its steps in order until one does not pass, and then the `finally` steps.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use indexmap::IndexMap;
use serde_json::Value;

use super::explain::Explainer;
use super::params::checks_read;
use super::side_notes;
use super::unread_settings;
use super::{ActiveRun, collect};
use crate::attempt::target;
use crate::control::{AfterFailure, BeforeStep, StepPosition};
use crate::scope::Scope;
use crate::steps::sessions::KeptSessions;
use crate::steps::sql;
use crate::{Cancel, Recorder};
use labrun_deploy::{LogPart, proxy_mistake};
use labrun_diagnosis::Diagnosis;
use labrun_lab::Check;
use labrun_lab::expr;
use labrun_lab::model::{Step, StepAction, Text, WorkloadStep, named_steps};
use labrun_lab::text;
use labrun_record::assessment::Assessment;
use labrun_record::run::Earlier;
use labrun_record::{CheckResult, Event, Verdict, texts};

/// A running check.
pub(super) struct CheckRun<'a> {
    pub run: &'a ActiveRun<'a>,
    pub part: &'a str,
    /// The check; a stepping session can replace it by an edited version.
    pub check: Check,
    /// `part/check`.
    pub name: String,
    pub scope: Scope,
    pub log_marks: BTreeMap<String, u64>,
    pub sessions: KeptSessions,
    /// When the current step began.
    pub step_began_ms: u64,
}

/// The result of a check that did not run, for `reason`.
pub(super) fn unrun(check: &Check, reason: Text) -> CheckResult {
    CheckResult {
        id: check.id.clone(),
        uses: check.check.name.clone(),
        title: check.title(),
        proves: check.proves(),
        verdict: Verdict::Skipped,
        reason: Some(reason),
        points: (0, check.points),
        params: check.params.clone(),
        captures: IndexMap::new(),
        steps: Vec::new(),
        span_ms: (0, 0),
        hidden: check.hidden,
        diagnosis: None,
        notes: Some(Vec::new()),
    }
}

/// The end of a check.
pub(super) enum CheckEnd {
    /// It has a result.
    Done(Box<CheckResult>),
    /// The run has to restart this check.
    Restart(String),
}

/// Receives the result of a check so far, after each step.
pub(super) type Keep<'a> = dyn FnMut(&CheckResult) + Send + 'a;

/// Runs a check. `before` contains the results of earlier checks.
pub(super) async fn run_check(
    run: &ActiveRun<'_>,
    part: &str,
    check: &Check,
    before: &[CheckResult],
    keep: &mut Keep<'_>,
) -> CheckEnd {
    let mut result = unrun(check, texts::not_reached());
    result.span_ms.0 = run.recorder.now_ms();
    let prepared = prepare(run, part, check, before);
    if let Ok(this) = &prepared {
        result.title = check.fill(&check.check.title, &this.scope.params);
        result.proves = check.fill(&check.check.proves, &this.scope.params);
    }
    let title = result.title.clone();
    run.recorder.publish(Event::CheckStarted { part: part.to_owned(), check: check.id.clone(), title });
    match prepared {
        Err((verdict, reason)) => (result.verdict, result.reason) = (verdict, Some(reason)),
        Ok(mut this) => {
            let _fast = injects_faults(check).then(|| FastSampling::watch(run));
            this.log_marks = log_marks(check, run).await;
            if !before.is_empty() && !run.world.deployment().is_drill() && !run.has_student_copy() {
                run.world.begin_check().await;
            }
            result.params = this.scope.params.clone();
            if let Some(to) = this.steps(&mut result, keep).await {
                return CheckEnd::Restart(to);
            }
            if let Some((_, samples)) = &run.watch {
                samples.catch_up().await;
            }
            result.captures = this.scope.captures;
            if result.verdict != Verdict::Pass {
                // The report shows this text as not proved, which is wrong for the steps that have passed.
                result.proves = this.check.fill(&this.check.check.proves, &this.scope.params);
            }
        }
    }
    result.points = points(check, &result);
    result.span_ms.1 = run.recorder.now_ms();
    let (verdict, reason) = (result.verdict, result.reason.clone());
    run.recorder.publish(Event::CheckFinished { part: part.to_owned(), check: check.id.clone(), verdict, reason });
    CheckEnd::Done(Box::new(result))
}

/// A pass gives all points, and an infrastructure error costs none. Otherwise passed steps can give some of the points.
fn points(check: &Check, result: &CheckResult) -> (u32, u32) {
    match result.verdict {
        Verdict::Pass => (check.points, check.points),
        Verdict::InfraError => (0, 0),
        _ => {
            let passed = |id: &str| result.steps.iter().any(|step| step.id == id && step.verdict == Verdict::Pass);
            let credits =
                named_steps(&check.check.steps, "").filter(|(_, id)| passed(id)).filter_map(|(step, _)| step.credit);
            (check.points * credits.sum::<u32>().min(100) / 100, check.points)
        }
    }
}

/// Whether a step connects through HAProxy's main entry point.
fn uses_proxy(step: &Step) -> bool {
    match &step.action {
        StepAction::Sql(sql) => sql.on == "proxy",
        StepAction::Workload(WorkloadStep::Start(start)) => start.paths.iter().any(|path| path == "proxy"),
        _ => false,
    }
}

/// Whether the check can change roles: it injects faults or sends requests to agents.
pub(super) fn injects_faults(check: &Check) -> bool {
    let mut all = check.check.steps.iter().chain(&check.check.finally);
    all.any(|step| step.action.properties().changes_roles)
}

/// While this exists, the watcher samples at the higher rate, so that role changes just before the end of a check are
/// observed.
struct FastSampling<'a>(&'a ActiveRun<'a>);

impl<'a> FastSampling<'a> {
    fn watch(run: &'a ActiveRun<'a>) -> Self {
        run.watch.iter().for_each(|(pace, _)| pace.set_checking(true));
        FastSampling(run)
    }
}

impl Drop for FastSampling<'_> {
    fn drop(&mut self) {
        self.0.watch.iter().for_each(|(pace, _)| pace.set_checking(false));
    }
}

/// The check with the values of its parameters, or why it cannot run.
fn prepare<'a>(
    run: &'a ActiveRun<'a>,
    part: &'a str,
    check: &Check,
    before: &[CheckResult],
) -> Result<CheckRun<'a>, (Verdict, Text)> {
    for needed in checks_read(&check.params) {
        if let Some(other) = before.iter().find(|other| other.id == needed && other.verdict != Verdict::Pass) {
            return Err((Verdict::Skipped, texts::skipped_for("проверка", "check", &other.id, other.verdict)));
        }
    }
    let mut scope = Scope {
        vars: run.lab.get().lab.file.vars.clone(),
        checks: before.iter().map(|other| (other.id.clone(), other.captures.clone())).collect(),
        run: run.id.clone(),
        started: run.started.clone(),
        nodes: run.world.deployment().layout(),
        is_graded: run.partial_credit,
        ..Scope::default()
    };
    let context = scope.context(&run.workloads.counts());
    for name in check.params.keys() {
        let value = check.param(name, &context);
        let value = value.map_err(|error| (Verdict::Inconclusive, texts::no_value(error)))?;
        scope.params.insert(name.clone(), value);
    }
    let name = format!("{part}/{}", check.id);
    Ok(CheckRun {
        run,
        part,
        check: check.clone(),
        name,
        scope,
        log_marks: BTreeMap::new(),
        sessions: KeptSessions::default(),
        step_began_ms: 0,
    })
}

/// The current end of each node's log, if the check reads logs.
async fn log_marks(check: &Check, run: &ActiveRun<'_>) -> BTreeMap<String, u64> {
    let all = check.check.steps.iter().chain(&check.check.finally);
    let mut marks = BTreeMap::new();
    if all.clone().any(|step| matches!(step.action, StepAction::Logs(_))) {
        for node in &run.world.deployment().nodes {
            // If a log cannot be read now, the step will read all of it, or fail and report this.
            if let Ok(end) = run.world.logs(&node.name, LogPart::Last(0), &mut |_| ControlFlow::Continue(())).await {
                marks.insert(node.name.clone(), end);
            }
        }
    }
    marks
}

impl CheckRun<'_> {
    /// Runs the steps, and then the `finally` steps. Returns the check that the run has to restart, if any.
    async fn steps(&mut self, result: &mut CheckResult, keep: &mut Keep<'_>) -> Option<String> {
        let running_before = self.run.workloads.running();
        let mut services = side_notes::watch_services(&self.check, self.run).await;
        let mut progress = CheckProgress::default();
        while progress.decided.is_none() && progress.back.is_none() {
            if let Some(why) = stopped(&self.run.recorder, &self.run.cancel) {
                progress.decided = Some(why);
                break;
            }
            let text = Arc::clone(&self.check.check);
            let Some((step, id)) = named_steps(&text.steps, "").nth(progress.at) else { break };
            self.next(step, &id, &mut progress, result, keep).await;
            services.look(self.run.world, &self.run.faults).await;
        }
        progress.assessment.include(self.assess_endings(&services).await);
        // Before `finally`, whose end of a transaction would let them take effect.
        sql::abandon(&self.sessions, &self.run.recorder, &self.name).await;
        if progress.back.is_none() {
            let vacuous = (Verdict::Inconclusive, texts::vacuous());
            let decided = progress.decided.take().or_else(|| (!progress.proves).then_some(vacuous));
            let has_failed = decided.is_some() || progress.assessment.verdict() != Verdict::Pass;
            // The log of a class's server can quote other students.
            if has_failed && !self.run.cancel.is_cancelled() && !self.run.has_student_copy() {
                self.collect_evidence(&running_before).await;
                result.diagnosis = self.diagnose(result).await;
            }
            if let Some((verdict, reason)) = decided {
                let reason = side_notes::with_workload_errors(reason, &self.name, self.run);
                progress.assessment.add_result(verdict, self.with_mistake(verdict, reason, result.diagnosis.as_ref()));
            }
            result.conclude(&progress.assessment);
        }
        let back = self.finally(progress, result, keep).await;
        sql::abandon(&self.sessions, &self.run.recorder, &self.name).await;
        self.sessions.close(&*self.run.world.dial()).await;
        back
    }

    /// The reason of a failure, with a known mistake in the settings that can be its cause.
    fn with_mistake(&self, verdict: Verdict, reason: Text, diagnosis: Option<&Diagnosis>) -> Text {
        if verdict != Verdict::Fail {
            return reason;
        }
        let uses_proxy = self.check.check.steps.iter().any(uses_proxy);
        if let Some(check) = self.run.world.deployment().reads_only("proxy").filter(|_| uses_proxy) {
            return texts::and(reason, "; ", &target::accepts_no_writes("proxy", &check));
        }
        match proxy_mistake(self.run.world.deployment()).filter(|_| uses_proxy) {
            Some(mistake) => {
                let reason = texts::and(mistake.reason, ": ", &reason);
                let has_remedy = diagnosis.is_some_and(|found| found.remedy.is_some());
                if has_remedy { reason } else { texts::explained(reason, &mistake.remedy) }
            }
            None => match unread_settings(&self.run.lab.get().lab.file).first() {
                Some(unread) => {
                    let caveat = text!("возможно, с этим не связано", "possibly unrelated");
                    texts::and(reason, "; ", &texts::and(caveat, ": ", unread))
                }
                None => reason,
            },
        }
    }

    /// Runs the next step, if the user lets it run, and saves the result.
    async fn next(
        &mut self,
        step: &Step,
        id: &str,
        progress: &mut CheckProgress,
        result: &mut CheckResult,
        keep: &mut Keep<'_>,
    ) {
        if matches!(self.when(step), Ok(false)) {
            progress.at += 1;
            return;
        }
        match self.ask(step, id, progress.at, false).await {
            BeforeStep::Run => {}
            BeforeStep::Edited(check) => return self.check = *check,
            BeforeStep::Restart(to) => return progress.back = Some(to),
        }
        if self.run.cancel.is_cancelled() {
            return;
        }
        let (captures, faults) = (self.scope.captures.clone(), self.run.faults.injected().len());
        let is_first_fault = matches!(step.action, StepAction::Fault(_)) && self.run.faults.in_effect().is_empty();
        if is_first_fault && !self.run.world.deployment().is_drill() {
            self.run.world.begin_fault().await;
        }
        let cancel = self.run.cancel.clone();
        let Some(mut done) = self.step(step, id, &cancel).await else { return progress.at += 1 };
        done.earlier = std::mem::take(&mut progress.earlier);
        let (verdict, reason) = (done.verdict, done.reason.clone());
        result.steps.push(done.clone());
        self.keep(verdict, reason.as_ref(), result, keep);
        if verdict != Verdict::Pass {
            let alone = self.run.faults.injected().len() == faults && !self.has_started(step);
            let explain = Explainer::new(self, step, id, progress.at);
            let after =
                self.run.control.failed(&self.place(step, id, progress.at, false, &explain), &done, alone).await;
            match after {
                AfterFailure::Accept => progress.decided = Some((verdict, reason.unwrap_or_default())),
                AfterFailure::Restart(to) => progress.back = Some(to),
                AfterFailure::Repeat(check) => {
                    result.steps.pop();
                    progress.earlier = done.as_earlier();
                    // The next attempt must not see values that this attempt captured.
                    self.scope.captures = captures;
                    if let Some(check) = check {
                        self.check = *check;
                    }
                }
            }
            return;
        }
        progress.proves |= step.expects_something();
        progress.assessment.include(self.assess_passed(step, &done));
        self.add_proved(step, result);
        progress.at += 1;
    }

    /// Adds the sentence of a step that has passed to what the check proves, unless one of its values is missing.
    fn add_proved(&self, step: &Step, result: &mut CheckResult) {
        let Some(template) = &step.proves else { return };
        let context = self.scope.context(&self.run.workloads.counts());
        result.proves = Text::each(|lang| {
            let sentence = expr::statement(template.get(lang), &context).unwrap_or_default();
            format!("{} {}", result.proves.get(lang).trim(), sentence.trim()).trim().to_owned()
        });
    }

    /// Saves the result of the check so far. It is no pass before the end of the check.
    fn keep(&self, verdict: Verdict, reason: Option<&Text>, result: &mut CheckResult, keep: &mut Keep<'_>) {
        (result.verdict, result.reason) = match verdict {
            Verdict::Pass => (Verdict::Inconclusive, Some(texts::unfinished())),
            other => (other, reason.cloned()),
        };
        result.points = points(&self.check, result);
        result.captures.clone_from(&self.scope.captures);
        result.span_ms.1 = self.run.recorder.now_ms();
        keep(result);
    }

    /// Asks whether the step may run.
    async fn ask(&self, step: &Step, id: &str, at: usize, in_finally: bool) -> BeforeStep {
        let explain = Explainer::new(self, step, id, at);
        self.run.control.before(&self.place(step, id, at, in_finally, &explain)).await
    }

    fn place<'b>(
        &'b self,
        step: &'b Step,
        id: &'b str,
        at: usize,
        in_finally: bool,
        explain: &'b Explainer<'b>,
    ) -> StepPosition<'b> {
        StepPosition { part: self.part, check: &self.check, step, id, at, in_finally, explain }
    }

    /// Whether the step started clients that are still running.
    fn has_started(&self, step: &Step) -> bool {
        match &step.action {
            StepAction::Workload(WorkloadStep::Start(start)) => self.run.workloads.running().contains(&start.name),
            _ => false,
        }
    }

    /// Collects information about a check that did not pass: the histories of its workloads and the state of the cluster.
    async fn collect_evidence(&self, running_before: &[String]) {
        let left = self.run.workloads.running().into_iter().filter(|name| !running_before.contains(name));
        for name in left.collect::<Vec<_>>() {
            self.run.end_workload(&name, &format!("{}/{name}", self.name)).await;
        }
        collect::collect(self.run, &self.name).await;
    }

    /// The diagnosis for the last step, if it has failed.
    async fn diagnose(&self, result: &CheckResult) -> Option<Diagnosis> {
        let failed = result.steps.last().filter(|it| matches!(it.verdict, Verdict::Fail | Verdict::Inconclusive))?;
        let (step, _) = named_steps(&self.check.check.steps, "").find(|(_, id)| *id == failed.id)?;
        let fact = self.run.recorder.facts().into_iter().find(|fact| failed.facts.contains(&fact.id));
        let reads_proxy = fact.as_ref().is_some_and(|fact| self.has_failed_on_proxy(step, &fact.value));
        let uses_proxy = reads_proxy || uses_proxy(step) || matches!(step.action, StepAction::Haproxy(_));
        collect::diagnose(self.run, Some(failed), fact.as_ref(), uses_proxy).await
    }

    /// Whether the first condition that is not met reads HAProxy's servers.
    fn has_failed_on_proxy(&self, step: &Step, result: &Value) -> bool {
        let context = self.scope.with_result(&self.run.workloads.counts(), result);
        let is_met = |holds: &&str| expr::holds(holds, &context, expr::Purpose::Expect).is_ok_and(|it| it.holds);
        let names = step.conditions().find(|holds| !is_met(holds)).and_then(|it| expr::check_expression(it).ok());
        names.into_iter().flatten().any(|name| name.trim_start_matches("cluster.").starts_with("proxy."))
    }

    /// Runs the `finally` steps, also after Ctrl-C and before a restart. A step that does not pass can only make the
    /// check's verdict worse.
    async fn finally(
        &mut self,
        progress: CheckProgress,
        result: &mut CheckResult,
        keep: &mut Keep<'_>,
    ) -> Option<String> {
        let CheckProgress { mut back, mut assessment, .. } = progress;
        let text = Arc::clone(&self.check.check);
        for ((step, id), at) in named_steps(&text.finally, "finally-").zip(text.steps.len()..) {
            let asks = back.is_none() && !self.run.cancel.is_cancelled() && !matches!(self.when(step), Ok(false));
            if asks && let BeforeStep::Restart(to) = self.ask(step, &id, at, true).await {
                back = Some(to);
            }
            let Some(done) = self.step(step, &id, &Cancel::never()).await else { continue };
            assessment.include(self.assess_passed(step, &done));
            // Cleaning up often fails because of the failure before it, whose reason it would only lengthen.
            if Verdict::all([assessment.verdict(), done.verdict]) != assessment.verdict() {
                assessment.add_result(done.verdict, done.reason.clone().unwrap_or_default());
            }
            result.steps.push(done);
            if back.is_none() {
                result.conclude(&assessment);
                let mut so_far = result.clone();
                self.keep(result.verdict, result.reason.as_ref(), &mut so_far, keep);
            }
        }
        back
    }
}

/// The progress of a check.
#[derive(Default)]
struct CheckProgress {
    /// The position of the next step.
    at: usize,
    /// Whether a passed step had an expectation.
    proves: bool,
    /// The verdict of the check, decided by the step that did not pass.
    decided: Option<(Verdict, Text)>,
    /// The check that the run has to restart.
    back: Option<String>,
    /// Earlier attempts of the next step, which do not count.
    earlier: Vec<Earlier>,
    /// All that is known about the check's claim. Its verdict and its notes come from this.
    assessment: Assessment,
}

/// Why no further step may run, if so.
pub(super) fn stopped(recorder: &Recorder, cancel: &Cancel) -> Option<(Verdict, Text)> {
    if let Some(why) = recorder.broken() {
        return Some((Verdict::InfraError, why));
    }
    cancel.is_cancelled().then(|| (Verdict::Inconclusive, texts::interrupted()))
}
