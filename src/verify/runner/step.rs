//! Runs one step: tries its action, repeatedly if the step may wait, until its conditions are met.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::check::CheckRun;
use super::judge::{Ruling, judged_workload, rule, violated};
use super::outcome::{Timing, names_of_times, outcome};
use super::repeat::{self, Repetitions};
use super::review::Flaw;
use super::time::{Observations, Stability};
use super::{collect, transcripts};
use crate::attempt::limit::{Limit, TRY_LIMIT, no_answer};
use crate::attempt::{ActionResult, Attempt, Caveat};
use crate::conditions::with_remedy;
use crate::deadlines::{Allowed, allowed, millis};
use crate::steps::{self, CheckEnv};
use crate::world::homework::is_task;
use crate::{Cancel, Observation, Trouble, TypedResult, cancellation};
use labrun_deploy::{Awaited, Placement};
use labrun_lab::expr;
use labrun_lab::model::{Budget, CheckLevel, Deadline, FaultKind, Lang, Span, Step, StepAction, Text, WorkloadStep};
use labrun_lab::text;
use labrun_lab::types::workload;
use labrun_operation::wait::{Answer, Unmet, until};
use labrun_record::{Event, StepOutcome, StepResult, Transcript, Verdict, definition, texts};

/// The minimum time for an attempt, even if less is left.
pub(super) const LEAST_TRY: Duration = Duration::from_secs(1);
/// More time than an attempt needs to end what it has started.
const STOP_LIMIT: Duration = Duration::from_secs(60);
/// The time between two messages about the condition that is not met yet.
pub(super) const MESSAGE_INTERVAL: Duration = Duration::from_secs(1);

/// The last attempt of a step.
pub(super) struct Try {
    began_ms: u64,
    attempt: Attempt,
    pub(super) ruling: Ruling,
    /// Whether its conditions were met only by values that were not observed.
    pub(super) is_unobserved: bool,
    /// The number of earlier attempts that were started but got no result.
    unanswered: usize,
}

impl Try {
    fn has(&self, caveat: Caveat) -> bool {
        self.attempt.as_ref().is_ok_and(|seen| seen.caveat == Some(caveat))
    }
}

/// How the attempts of a step ended.
pub(super) enum End {
    /// An attempt decided it.
    Decided,
    /// It observed for a given time; the last observation decides.
    Watched(Observations),
    /// The time limit was reached.
    Late,
    /// The cluster has settled, so waiting longer is useless. The text is the cause, if it is known.
    Settled(Option<Text>),
    /// It was interrupted.
    Interrupted,
}

impl CheckRun<'_> {
    /// Runs a step, reports it, and stores its captured values. `None` if its `when` condition is false.
    pub(super) async fn step(&mut self, step: &Step, id: &str, cancel: &Cancel) -> Option<StepResult> {
        let name = format!("{}/{id}", self.name);
        let began_ms = self.run.recorder.now_ms();
        self.step_began_ms = began_ms;
        let left_out = match self.when(step) {
            Ok(false) => return None,
            Ok(true) => None,
            Err(reason) => Some(reason),
        };
        let title = self.title(step);
        self.run.recorder.publish(Event::StepStarted { scope: name.clone(), title: title.clone() });
        let allowed = deadline(step).map(|deadline| self.allowed(deadline));
        let mut result = StepResult {
            id: id.to_owned(),
            title,
            action: step.action.kind().to_owned(),
            definition: definition::stored(step),
            borrowed_definition: None,
            verdict: Verdict::Inconclusive,
            reason: left_out.clone(),
            hint: None,
            condition: None,
            deadline: allowed.as_ref().map(|allowed| (millis(allowed.time), allowed.derivation.en().to_owned())),
            facts: Vec::new(),
            span_ms: (began_ms, began_ms),
            earlier: Vec::new(),
            violated: Vec::new(),
            outcome: None,
        };
        if left_out.is_none() {
            self.carry_out(step, &name, allowed.as_ref(), cancel, &mut result).await;
            if result.verdict != Verdict::Pass
                && !self.run.cancel.is_cancelled()
                && let Some(why) = self.run.machine_failure().await
            {
                (result.verdict, result.reason) = (Verdict::InfraError, Some(why));
            }
        }
        result.outcome = match result.verdict {
            Verdict::Pass => None,
            Verdict::Fail => result.outcome.or(Some(StepOutcome::NoAnswer)),
            Verdict::Inconclusive if result.outcome == Some(StepOutcome::Unsupported) => result.outcome,
            _ => Some(StepOutcome::NotAsked),
        };
        result.span_ms.1 = self.run.recorder.now_ms();
        let (verdict, reason) = (result.verdict, result.reason.clone());
        self.run.recorder.publish(Event::StepFinished { scope: name, verdict, reason });
        Some(result)
    }

    /// The step's title with the values of its template, or the template itself if a value is missing.
    pub(super) fn title(&self, step: &Step) -> Text {
        let context = self.scope.context(&self.run.workloads.counts());
        let [ru, en] = [Lang::Ru, Lang::En].map(|lang| {
            let title = step.title.get(lang);
            expr::render(title, &context).unwrap_or_else(|_| title.to_owned())
        });
        if ru == en { Text::Same(en) } else { Text::Each { ru, en } }
    }

    pub(super) fn when(&self, step: &Step) -> Result<bool, Text> {
        let Some(when) = &step.when else { return Ok(true) };
        let context = self.scope.context(&self.run.workloads.counts());
        let truth = expr::holds(when, &context, expr::Purpose::When);
        truth.map(|truth| truth.holds).map_err(|error| texts::no_value(with_remedy(&error)))
    }

    async fn carry_out(
        &mut self,
        step: &Step,
        name: &str,
        allowed: Option<&Allowed>,
        cancel: &Cancel,
        result: &mut StepResult,
    ) {
        let started = Instant::now();
        let (last, end) = self.tries(step, name, allowed, cancel).await;
        let Some(last) = last else {
            (result.verdict, result.reason) = match end {
                End::Interrupted => (Verdict::Inconclusive, Some(texts::interrupted())),
                _ => (Verdict::Fail, Some(no_answer())),
            };
            return;
        };
        let is_unanswered_write = last.has(Caveat::UnansweredWrite);
        let Try { began_ms, attempt, mut ruling, unanswered, .. } = last;
        if is_unanswered_write && matches!(end, End::Decided) {
            let note = text!(
                "запись могла выполниться, поэтому она не повторяется",
                "the write may have taken effect, so it is not repeated"
            );
            ruling.reason = ruling.reason.map(|reason| texts::and(reason, "; ", &note));
        }
        if let StepAction::Http(http) = &step.action
            && step.within.is_some()
            && http.once.is_none()
            && !step.action.is_repeatable()
            && attempt.is_ok()
            && !is_unanswered_write
        {
            let method = http.method.word();
            let note = text!(
                "запрос {method} не повторялся, потому что у шага нет `once: false`",
                "the {method} request was not sent again, because the step lacks `once: false`"
            );
            ruling.reason = ruling.reason.map(|reason| texts::and(reason, "; ", &note));
        }
        if let (End::Late, Verdict::Pass, Some(stable)) = (&end, ruling.verdict, self.stable_for(step)) {
            (ruling.verdict, ruling.reason) = (Verdict::Fail, Some(texts::unstable(&stable.derivation)));
        }
        if let End::Watched(observations) = &end {
            let during = result.deadline.get_or_insert_default();
            during.1 = observations.describe(&during.1);
            (ruling.verdict, ruling.reason) = observations.rule(ruling.verdict, ruling.reason, started.elapsed());
        }
        if ruling.verdict != Verdict::Pass {
            let times = &names_of_times(&self.run.lab.get().lab);
            let timing = Timing { took: started.elapsed(), has_waited: !matches!(end, End::Decided), times };
            result.outcome = Some(outcome(step, &attempt, &ruling, timing));
        }
        if ruling.verdict == Verdict::Fail {
            result.violated = violated(step, &attempt, &self.scope, &self.run.workloads.counts());
        }
        if let Ok(mut seen) = attempt {
            if unanswered > 0 {
                seen.observation.output += &format!("\n(earlier attempts without a result: {unanswered})");
            }
            let span = (began_ms, self.run.recorder.now_ms());
            let transcript = match (ruling.verdict, &end) {
                (Verdict::Pass, End::Decided | End::Watched(_)) => {
                    self.transcript(step, &result.id, &seen.observation).await
                }
                _ => None,
            };
            let fact = self.run.recorder.transcribed(name, span, seen.observation, transcript);
            if let Some(workload) = judged_workload(step) {
                self.run.workloads.attach_fact(workload, &fact);
            }
            result.facts.push(fact);
        }
        let derivation = allowed.map_or_default(|allowed| allowed.derivation.clone());
        let reason = ruling.reason.map(|reason| match &end {
            End::Late => texts::and(reason, " ", &texts::waited(millis(started.elapsed()), &derivation)),
            End::Settled(Some(cause)) => texts::and(cause.clone(), "; ", &reason),
            End::Settled(None) => texts::and(reason, " ", &texts::settled(millis(started.elapsed()))),
            _ => reason,
        });
        // A hint names possible causes, so it is not needed if the cause is known.
        let hint = ruling.hint.as_ref().filter(|_| !matches!(end, End::Settled(Some(_))));
        let explained = reason.map(|reason| match hint {
            Some(hint) if ruling.is_expression => texts::introduced(hint, &reason),
            Some(hint) => texts::explained(reason, hint),
            None => reason,
        });
        (result.hint, result.condition) = (ruling.hint, ruling.condition);
        (result.verdict, result.reason) = match end {
            End::Interrupted => (Verdict::Inconclusive, Some(texts::interrupted())),
            _ => (ruling.verdict, explained),
        };
        self.scope.captures.extend(ruling.captures);
    }

    /// Under other faults than stopped nodes, a command could hang and delay the next step.
    async fn transcript(&self, step: &Step, id: &str, seen: &Observation) -> Option<Transcript> {
        let (faults, world) = (self.run.faults.in_effect(), self.run.world);
        if matches!(&step.action, StepAction::Cluster(step) if step.list) {
            return Box::pin(transcripts::current_members(seen, world)).await;
        }
        let are_down = faults.iter().all(|fault| matches!(fault.spec().kind, FaultKind::Stop | FaultKind::Kill));
        let is_attached = matches!(world.deployment().placement, Placement::Attached(_));
        // A member's key is behind its state for a while after each change, but not in a cluster that is ready.
        let is_ready = faults.is_empty() && self.check.check.level == Some(CheckLevel::Readiness);
        let is_wanted = if is_attached { are_down } else { is_ready };
        if !is_wanted || !transcripts::is_shown(self.run.lab.get().report_library(), &self.check.check.name, id) {
            return None;
        }
        Box::pin(transcripts::of(seen, !faults.is_empty(), world)).await
    }

    /// Repeats attempts until one decides the step, and returns the last one.
    async fn tries(&self, step: &Step, name: &str, allowed: Option<&Allowed>, cancel: &Cancel) -> (Option<Try>, End) {
        let last: Mutex<Option<Try>> = Mutex::new(None);
        let (stopper, stop) = cancellation();
        let end = {
            let mut attempts = Box::pin(async {
                match allowed {
                    Some(allowed) if step.during.is_some() => self.watch(step, name, allowed, &last, &stop).await,
                    Some(allowed) => self.wait(step, name, allowed, &last, &stop).await,
                    None => {
                        keep(&last, self.attempt(step, name, TRY_LIMIT, &stop).await, &stop);
                        End::Decided
                    }
                }
            });
            let within = allowed.filter(|_| step.during.is_none()).map(|allowed| allowed.time);
            // A change to the deployment is always completed, so that it is known what has to be undone.
            let may_interrupt = step.action.can_be_broken_off();
            let is_broken = self.run.recorder.broken().is_some();
            let (end, is_running) = tokio::select! {
                biased;
                () = cancel.cancelled(), if may_interrupt => (End::Interrupted, true),
                // After an abort, the `finally` steps still run.
                () = self.run.recorder.aborted(), if may_interrupt && !is_broken => (End::Interrupted, true),
                () = tokio::time::sleep(within.unwrap_or_default()), if within.is_some() => (End::Late, true),
                end = &mut attempts => (end, false),
                cause = self.until_useless(step) => (End::Settled(cause), true),
            };
            if is_running {
                // The attempt cancels its statement or kills its program before anything else runs.
                stopper.cancel();
                attempts.await;
            }
            end
        };
        (last.into_inner().unwrap_or_else(PoisonError::into_inner), end)
    }

    /// Returns when the step cannot pass any more, with the cause if it is known.
    async fn until_useless(&self, step: &Step) -> Option<Text> {
        let (faults, is_project) = (self.run.faults.in_effect(), self.run.partial_credit);
        let is_new = is_project && self.scope.checks.is_empty() && self.run.faults.injected().is_empty();
        let are_down = faults.iter().all(|fault| matches!(fault.spec().kind, FaultKind::Stop | FaultKind::Kill));
        let awaited = match (step.within, &step.action) {
            (Some(Deadline::Budget(Budget::Ready | Budget::Rejoin)), _) if faults.is_empty() => {
                Awaited::Cluster { is_new }
            }
            (Some(Deadline::Budget(Budget::Failover)), _) if is_project && !faults.is_empty() && are_down => {
                Awaited::Failover(collect::faulted(self.run))
            }
            (Some(_), StepAction::Cluster(_) | StepAction::Roles(_)) if is_new => Awaited::Roles,
            _ => return std::future::pending().await,
        };
        self.run.world.settled(&awaited).await
    }

    pub(super) fn allowed(&self, deadline: Deadline) -> Allowed {
        allowed(deadline, self.run.world.deployment().timing())
    }

    /// How long the step's expectations must be true without interruption, if set.
    pub(super) fn stable_for(&self, step: &Step) -> Option<Allowed> {
        step.stable_for.map(|stable| self.allowed(stable))
    }

    async fn wait(&self, step: &Step, name: &str, allowed: &Allowed, last: &Mutex<Option<Try>>, stop: &Cancel) -> End {
        let ends = Instant::now() + allowed.time;
        let mut last_message: Option<Instant> = None;
        let stability = Mutex::new(self.stable_for(step).map(Stability::new));
        let report = |_: &str, waited: Duration| {
            if last_message.is_none_or(|last_message| last_message.elapsed() >= MESSAGE_INTERVAL) {
                last_message = Some(Instant::now());
                self.run.recorder.publish(Event::Waiting {
                    scope: name.to_owned(),
                    not_yet: words_of(last),
                    waited_ms: millis(waited),
                    deadline_ms: millis(allowed.time),
                });
            }
        };
        // The caller ends the wait with `stop`, because `until` would drop an attempt that is still running.
        let waited = until(allowed.time + STOP_LIMIT, report, || async {
            let left = ends.saturating_duration_since(Instant::now());
            let tried = self.attempt(step, name, left.max(LEAST_TRY), stop).await;
            let answer = match (answer(step, &tried), stability.lock().unwrap_or_else(PoisonError::into_inner).as_mut())
            {
                (answer, Some(stability)) => stability.judge(answer),
                (answer, None) => answer,
            };
            let is_final = self.has_lost_writes(&tried);
            keep(last, tried, stop);
            if stop.is_cancelled() || is_final { Answer::Never(()) } else { answer }
        })
        .await;
        match waited {
            Err(Unmet::TimedOut { .. }) => End::Late,
            Ok(()) | Err(Unmet::Never(())) => End::Decided,
        }
    }

    /// Whether the step has failed with rows that the leader of the only cluster lacks. They cannot arrive later.
    fn has_lost_writes(&self, tried: &Try) -> bool {
        let Ok(ActionResult { observation, .. }) = &tried.attempt else { return false };
        let TypedResult::StoppedWorkload(stopped) = &observation.typed else { return false };
        tried.ruling.verdict == Verdict::Fail
            && stopped.sql().is_some_and(|sql| sql.writes.lost_count > Some(0))
            && self.run.world.deployment().clusters().len() == 1
    }

    pub(super) async fn attempt(&self, step: &Step, name: &str, time: Duration, stop: &Cancel) -> Try {
        if !is_task(step) {
            self.run.file_runs.forget();
        }

        let loaded = self.run.lab.get();
        let env = CheckEnv {
            world: self.run.world,
            recorder: &self.run.recorder,
            workloads: &self.run.workloads,
            faults: &self.run.faults,
            scope_name: name,
            scope: &self.scope,
            log_marks: &self.log_marks,
            sessions: &self.sessions,
            file_runs: &self.run.file_runs,
            samples: self.run.watch.as_ref().map(|(_, samples)| samples),
            library: Some(loaded.report_library()),
            topology: Some(&loaded.lab.file.topology),
        };
        let began_ms = self.run.recorder.now_ms();
        let observe = async || {
            let mut attempt = Box::pin(steps::attempt(step, &env, &Limit::new(time, stop))).await;
            if let Ok(seen) = &mut attempt {
                steps::evidence::add_times(&mut seen.observation, step, self.step_began_ms, self.run.recorder.now_ms());
                debug_assert_eq!(self.type_differences(step, name, seen), Vec::<String>::new());
            }
            attempt
        };
        let Some(count) = step.repeat else { return self.judged(step, began_ms, observe().await) };
        let (mut repetitions, each) = (Repetitions::new(step), repeat::for_each(step));
        loop {
            let mut tried = self.judged(&each, began_ms, observe().await);
            let Ok(seen) = &mut tried.attempt else { return tried };
            repetitions.add(seen, |text| self.run.recorder.masked(text));
            let has_passed = tried.ruling.verdict == Verdict::Pass;
            if !has_passed || seen.unmet.is_some() || repetitions.count() >= count {
                repetitions.complete(seen, count);
                return if has_passed { self.judged(step, began_ms, tried.attempt) } else { tried };
            }
        }
    }

    /// Conditions are validated with the declared type, so every test compares the real results with it.
    fn type_differences(&self, step: &Step, name: &str, seen: &ActionResult) -> Vec<String> {
        let started = workload::started(self.check.check.steps.iter().map(|step| &step.action));
        match &step.action {
            // The check does not say which kind of workload it is.
            StepAction::Workload(WorkloadStep::Stop(own))
                if started.iter().filter(|it| it.name == *own).count() != 1 =>
            {
                Vec::new()
            }
            // A statement that has not waited also keeps its rows, as evidence.
            StepAction::Sql(sql) if sql.blocks && seen.unmet.is_some() => Vec::new(),
            action => action.result(&started).differences(name, &seen.observation.value),
        }
    }

    fn judged(&self, step: &Step, began_ms: u64, mut attempt: Attempt) -> Try {
        let is_cleanup = self.check.check.finally.iter().any(|other| std::ptr::eq(other, step));
        if let Some(seen) = attempt.as_mut().ok().filter(|seen| is_cleanup && seen.caveat == Some(Caveat::NoEffect)) {
            seen.unmet = None;
        }
        let counts = self.run.workloads.counts();
        let mut ruling = rule(step, &attempt, &self.scope, &counts);
        // With `during`, an unknown role is only a gap, unless the known ones break a condition.
        let mut is_unobserved = attempt.as_ref().is_ok_and(|seen| {
            seen.caveat == Some(Caveat::UnknownRole)
                && rule(step, &Ok(ActionResult { unmet: None, ..seen.clone() }), &self.scope, &counts).verdict
                    == Verdict::Pass
        });
        let passed = attempt.as_mut().ok().filter(|_| ruling.verdict == Verdict::Pass);
        match passed.and_then(|seen| Some((self.flaw(step, seen, &counts)?, seen))) {
            Some((Flaw::UnreadError(words), seen)) => {
                seen.unmet = Some(words.into());
                ruling = rule(step, &attempt, &self.scope, &counts);
            }
            Some((Flaw::Unobserved(words), _)) => {
                let reason = Some(texts::unproved(words.clone()));
                (ruling, is_unobserved) = (Ruling { verdict: Verdict::Inconclusive, reason, words, ..ruling }, true);
            }
            None => {}
        }
        Try { began_ms, attempt, ruling, is_unobserved, unanswered: 0 }
    }
}

/// The condition that was not met in the last attempt.
fn words_of(last: &Mutex<Option<Try>>) -> Text {
    let last = last.lock().unwrap_or_else(PoisonError::into_inner);
    match last.as_ref().map(|tried| &tried.ruling) {
        // Only `stable_for` keeps a step waiting after it has passed.
        Some(ruling) if ruling.verdict == Verdict::Pass => text!(
            "условие выполняется, но пока недостаточно долго",
            "the condition is true, but not yet for long enough"
        ),
        ruling => ruling.map(|ruling| ruling.words.clone()).unwrap_or_default(),
    }
}

/// Stores the last attempt. One that the end of the step has cut short says less than the one before it, unless it may have
/// written something.
pub(super) fn keep(last: &Mutex<Option<Try>>, mut tried: Try, stop: &Cancel) {
    let mut last = last.lock().unwrap_or_else(PoisonError::into_inner);
    if stop.is_cancelled() && (tried.attempt.is_err() || (last.is_some() && !tried.has(Caveat::UnansweredWrite))) {
        return;
    }
    tried.unanswered = last.as_ref().map_or(0, |last| last.unanswered + usize::from(last.has(Caveat::Unanswered)));
    *last = Some(tried);
}

/// Whether an attempt decides its step: it passed, had an error that waiting cannot remove, or made a change that must not be repeated.
fn answer(step: &Step, tried: &Try) -> Answer<(), ()> {
    let changed = tried.attempt.is_ok() && !step.action.is_repeatable();
    match (&tried.attempt, tried.ruling.verdict) {
        (_, Verdict::Pass) => Answer::Done(()),
        (Err(Trouble::Infra(_) | Trouble::Absent(_) | Trouble::Unsupported(_)), _) => Answer::Never(()),
        _ if tried.has(Caveat::UnansweredWrite) => Answer::Never(()),
        _ if changed => Answer::Done(()),
        _ => Answer::NotYet(tried.ruling.words.clone()),
    }
}

/// How long the step observes or may wait. By default, `wait` and `operate` may take as long as a failover.
pub(super) fn deadline(step: &Step) -> Option<Deadline> {
    let default = step.action.properties().waits.then_some(Deadline::Budget(Budget::Failover));
    // Their time is that of any statement, but they spend it waiting, which the reader has to see.
    let is_about_lock = matches!(&step.action, StepAction::Sql(sql) if sql.blocks || sql.awaits);
    step.during.or(step.within).or(default).or(is_about_lock.then_some(Deadline::Fixed(Span(TRY_LIMIT))))
}
