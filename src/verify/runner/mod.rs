//! Runs a lab on a deployment: its parts, their checks and their steps. At the end it undoes all changes. A [`StepControl`]
//! decides when each step runs.

mod blocked;
mod check;
#[cfg(test)]
mod check_tests;
mod collect;
#[cfg(test)]
mod control_tests;
#[cfg(test)]
mod design_tests;
#[cfg(test)]
mod drill_tests;
mod explain;
pub(crate) mod finish;
mod judge;
mod lost_writes;
mod needs;
#[cfg(test)]
mod note_tests;
#[cfg(test)]
mod operate_tests;
mod outcome;
mod params;
mod recovery;
mod repeat;
mod review;
#[cfg(test)]
mod schema_tests;
mod second_primary;
mod side_notes;
mod step;
#[cfg(test)]
mod temporal_tests;
#[cfg(test)]
mod tests;
mod time;
mod transcripts;
#[cfg(test)]
mod truth_tests;
#[cfg(test)]
mod types_tests;
mod undo;
mod unobserved;
mod unread;
mod unread_settings;

pub use self::blocked::Blocked;
pub use self::explain::first;
pub use self::finish::versions;
pub(crate) use self::params::known_values;
pub(crate) use self::unread_settings::unread_settings;

use std::sync::Arc;

use self::check::{CheckEnd, run_check, stopped, unrun};
use super::Cancel;
use super::attempt::{Attempt, target};
use super::control::{CurrentLab, StepControl};
use super::experiments::Experiments;
use super::faults::{Faults, heal};
use super::recorder::Recorder;
use super::steps::sql::FileRuns;
use super::watch::{Pace, Samples};
use super::workload::Workloads;
use super::world::World;
use labrun_compose::project::facts;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_lab::{Lab, Part, answers};
use labrun_record::assessment::{Assessment, Gap, Waiver};
use labrun_record::{CheckResult, Event, PartResult, Run, Verdict, texts};

/// The environment and the state of a run.
pub struct ActiveRun<'a> {
    /// The run's id.
    pub id: String,
    /// When it started (RFC 3339).
    pub started: String,
    /// The lab.
    pub lab: &'a CurrentLab,
    /// The deployment and its environment.
    pub world: &'a dyn World,
    /// Records the events and facts.
    pub recorder: Arc<Recorder>,
    /// The workloads.
    pub workloads: Workloads,
    /// The faults.
    pub faults: Faults,
    /// What the student's SQL files have done.
    pub(crate) file_runs: FileRuns,
    /// Whether to stop.
    pub cancel: Cancel,
    /// The watcher's sampling rate and its observations.
    pub watch: Option<(Pace, Samples)>,
    /// Decides when each step runs.
    pub control: &'a dyn StepControl,
    /// Why no step can run, if the cluster is not ready.
    pub blocked: Option<Blocked>,
    /// See [`crate::Options::partial_credit`].
    pub partial_credit: bool,
    /// See [`crate::Options::wanted_standbys`].
    pub wanted_standbys: &'a [(String, String)],
}

/// Stores the run so far. An error is reported and ends the run.
pub type Save<'a> = dyn FnMut(&Run) -> std::io::Result<()> + Send + 'a;

impl ActiveRun<'_> {
    /// Runs all parts or the requested one, and stores the results in `run`, which is saved after every check. In every
    /// case, all changes to the deployment are undone at the end.
    pub async fn run(&self, run: &mut Run, only: Option<usize>, save: &mut Save<'_>) {
        self.recorder.publish(Event::RunStarted { run: self.id.clone(), deployment: run.deployment.clone() });
        // Undo faults that a killed labrun left behind.
        let leftovers = heal::assess(heal::heal(self.world).await);
        run.notes.extend(leftovers.notes());
        run.versions = finish::versions(self.world).await;
        run.notes.extend(only.map_or_default(|place| self.unverified_needs(place).notes()));
        let mut done = Vec::new();
        self.update_parts(only, &done, run);
        self.recorder.hide(self.world.deployment().plan.secrets.clone());
        self.recorder.set_lab_text(&self.lab.get().source_text);
        self.recorder.hide(finish::written_secrets(&self.lab.get().lab));
        self.recorder.secrets().mask_run(run);
        self.save_progress(run, save);
        // After the restart of a check, the start of its part is reported again.
        let mut restarted = false;
        loop {
            let loaded = self.lab.get();
            let Some(at) = next_check(&loaded.lab, only, done.len()) else { break };
            if at.check == 0 || restarted {
                self.recorder.publish(Event::PartStarted { part: at.part.id.clone(), title: at.part.title.clone() });
            }
            let earlier_faults = self.faults.injected().len();
            restarted = match self.check(&loaded.lab, &at, only, &done, run, save).await {
                CheckEnd::Done(result) => {
                    let has_failed = result.verdict != Verdict::Pass;
                    done.push(*result);
                    self.checked(&at, only, &done, run, save);
                    if has_failed && self.partial_credit && will_run_more(&loaded.lab, &at, run) {
                        self.recover(earlier_faults, run).await;
                    }
                    false
                }
                CheckEnd::Restart(to) => {
                    self.restart_check(&to, &mut done, run).await;
                    self.update_parts(only, &done, run);
                    finish::complete(self, run);
                    self.save(run, save);
                    true
                }
            };
        }
        self.undo(&leftovers, &mut done, run).await;
        self.update_parts(only, &done, run);
        if only.is_none() && self.blocked.is_none() && stopped(&self.recorder, &self.cancel).is_none() {
            let experiments = Experiments { world: self.world, recorder: &self.recorder, cancel: &self.cancel };
            let loaded = self.lab.get();
            run.tried = experiments.all(&loaded.lab.file.questions).await;
        }
        finish::complete(self, run);
        let (verdict, points) = (run.verdict, run.points);
        self.recorder.publish(Event::RunFinished { verdict, points });
        self.save(run, save);
    }

    /// Runs the check at this position, or returns why it does not run.
    async fn check(
        &self,
        lab: &Lab,
        at: &At<'_>,
        only: Option<usize>,
        done: &[CheckResult],
        run: &mut Run,
        save: &mut Save<'_>,
    ) -> CheckEnd {
        let check = &at.part.checks[at.check];
        if let Some(why) = self.skip_reason(lab, at.part, &run.parts[..at.slot]).await {
            return CheckEnd::Done(Box::new(unrun(check, why)));
        }
        match &self.blocked {
            Some(blocked) if done.is_empty() => return CheckEnd::Done(Box::new(self.blocked(at, blocked).await)),
            Some(_) => return CheckEnd::Done(Box::new(unrun(check, blocked::skipped(self.world.deployment())))),
            None => {}
        }
        let mut keep = |so_far: &CheckResult| {
            if self.control.saves_each_step() {
                let with: Vec<CheckResult> = done.iter().chain([so_far]).cloned().collect();
                self.update_parts(only, &with, run);
                finish::complete(self, run);
                self.save(run, save);
            }
        };
        run_check(self, &at.part.id, check, done, &mut keep).await
    }

    async fn skip_reason(&self, lab: &Lab, part: &Part, before: &[PartResult]) -> Option<Text> {
        if let Some((_, reason)) = stopped(&self.recorder, &self.cancel) {
            return Some(reason);
        }
        let reason = needs::why_skipped(lab, part, before)?;
        let is_testable = self.partial_credit
            && needs::needs_only_replication(lab, part, before)
            && target::view(None, self.world).await.is_ok_and(|view| needs::replicates(&view));
        (!is_testable).then_some(reason)
    }

    /// After a check: reports and saves the results so far.
    fn checked(&self, at: &At<'_>, only: Option<usize>, done: &[CheckResult], run: &mut Run, save: &mut Save<'_>) {
        let is_last = next_check(&self.lab.get().lab, only, done.len()).is_none_or(|next| next.slot != at.slot);
        // Such checks take milliseconds, so storing the whole run after each would take most of the time.
        if self.has_student_copy() && !is_last {
            return;
        }

        self.update_parts(only, done, run);
        let known: Vec<String> = run.outages.iter().map(|outage| outage.fact.clone()).collect();
        finish::complete(self, run);
        for outage in run.outages.iter().filter(|outage| !known.contains(&outage.fact)) {
            self.recorder.publish(Event::OutageMeasured { outage: Box::new(outage.clone()) });
        }
        self.save_progress(run, save);
        if let Some(PartResult { id, verdict, reason, .. }) = run.parts.get(at.slot).filter(|_| is_last) {
            let (part, verdict, reason) = (id.clone(), *verdict, reason.clone());
            self.recorder.publish(Event::PartFinished { part, verdict, reason });
        }
    }

    /// Whether the lab only runs a student's queries, on a server that other students may have used before.
    fn has_student_copy(&self) -> bool {
        self.world.homework().is_some_and(|homework| homework.copy().is_some())
    }

    /// Puts the results of the completed checks in their places; all others have not been reached.
    fn update_parts(&self, only: Option<usize>, done: &[CheckResult], run: &mut Run) {
        let loaded = self.lab.get();
        run.lab = crate::store::public_topology::lab(&loaded.lab.file, &self.world.deployment().plan);
        run.lab_sha256.clone_from(&loaded.sha256);
        let mut done = done.iter();
        let mut parts: Vec<PartResult> = Vec::new();
        for part in chosen(&loaded.lab, only) {
            let begun = done.len() > 0;
            let mut result = unfinished_part(part, done.by_ref().take(part.checks.len()).cloned().collect());
            if begun {
                result.conclude();
            }
            parts.push(result);
        }
        run.parts = parts;
        // Only questions need the facts, and reading the project for them is slow.
        let project =
            if loaded.lab.file.questions.is_empty() { &[][..] } else { &self.world.deployment().plan.project };
        let values = run.question_values(&facts(project));
        run.answers = answers::grade(&loaded.lab.file.questions, &loaded.answers, &values);
    }

    /// Restarts a check: the results from there on no longer count, and all their effects are undone.
    async fn restart_check(&self, to: &str, done: &mut Vec<CheckResult>, run: &mut Run) {
        let at = done.iter().position(|check| check.id == to).unwrap_or(done.len());
        let taken: Vec<CheckResult> = done.drain(at..).collect();
        let facts = self.recorder.facts();
        let of_taken = |id: &String| {
            let scope = facts.iter().find(|fact| fact.id == *id).map(|fact| fact.scope.as_str());
            let check = scope.and_then(|scope| scope.split('/').nth(1));
            taken.iter().any(|taken| check == Some(taken.id.as_str()))
        };
        let judged = self.workloads.judged().into_iter().filter(|judged| judged.fact.as_ref().is_some_and(of_taken));
        for name in self.workloads.running().into_iter().chain(judged.map(|judged| judged.name)) {
            self.workloads.forget(&name).await;
        }
        self.note_failures(self.faults.undo_all(self.world).await, run);

        // The user has asked that these results no longer count.
        let earlier = taken.iter().map(|check| texts::restarted(&check.id, check.verdict, check.reason.as_ref()));
        run.notes.extend(Assessment::outside_claim(earlier).notes());
        self.recorder.publish(Event::CheckRestarted { check: to.to_owned() });
    }

    /// The reason why a failed step proves nothing about the lab, if a disk is full.
    async fn machine_failure(&self) -> Option<Text> {
        if let Some(full) = self.world.full_disk().await {
            self.recorder.abort(full);
        }
        self.recorder.broken()
    }

    /// Stops a workload outside its own step, and records its results.
    async fn end_workload(&self, name: &str, scope_name: &str) {
        let began_ms = self.recorder.now_ms();
        let judged: Attempt = match self.workloads.stop(name, self.world).await {
            Ok(seen) => Ok(seen),
            Err(_) => self.workloads.stop_unread(name).await,
        };
        // If the history could not be evaluated, there is nothing to record; its own check reports the error.
        if let Ok(seen) = judged {
            let fact = self.recorder.observed(scope_name, began_ms, seen.observation);
            self.workloads.attach_fact(name, &fact);
        }
    }

    /// The parts that this one depends on, which `--only` leaves out.
    fn unverified_needs(&self, place: usize) -> Assessment {
        let mut assessment = Assessment::default();
        let loaded = self.lab.get();
        let parts = &loaded.lab.parts;
        let Some(part) = parts.get(place).filter(|part| !part.needs.is_empty()) else { return assessment };

        let id = &part.id;
        let needs = Vec::from_iter(part.needs.iter().map(|need| parts[*need].id.as_str())).join("`, `");
        let untested = text!(
            "проверена только часть `{id}`; части, от которых она зависит, не проверялись: `{needs}`",
            "only part `{id}` was verified, without the parts that it depends on: `{needs}`"
        );
        assessment.add_gap(Gap { untested, waiver: Waiver::Given(format!("--only {id}")) });
        assessment
    }

    /// Saves an unfinished run, unless it ends within moments anyway.
    fn save_progress(&self, run: &Run, save: &mut Save<'_>) {
        if !self.has_student_copy() {
            self.save(run, save);
        }
    }

    /// Saves the run. An error ends the run.
    pub fn save(&self, run: &Run, save: &mut Save<'_>) {
        if let Err(error) = save(run) {
            self.recorder.fail(&text!("не удалось сохранить прогон: {error}", "the run could not be stored: {error}"));
        }
    }
}

fn unfinished_part(part: &Part, mut checks: Vec<CheckResult>) -> PartResult {
    checks.extend(part.checks[checks.len()..].iter().map(|check| unrun(check, texts::not_reached())));
    PartResult {
        id: part.id.clone(),
        title: part.title.clone(),
        verdict: Verdict::Skipped,
        reason: Some(texts::not_reached()),
        checks,
    }
}

/// The position of a check.
struct At<'a> {
    /// The position of its part among those that run.
    slot: usize,
    part: &'a Part,
    /// Its position in the part.
    check: usize,
}

/// Whether a later part does not need the one that has just failed.
fn will_run_more(lab: &Lab, at: &At<'_>, run: &Run) -> bool {
    let before = &run.parts[..=at.slot];
    at.check + 1 < at.part.checks.len()
        || lab.parts.iter().skip(at.slot + 1).any(|part| needs::why_skipped(lab, part, before).is_none())
}

/// The check after `done` completed ones.
fn next_check(lab: &Lab, only: Option<usize>, done: usize) -> Option<At<'_>> {
    let parts = chosen(lab, only).enumerate();
    let mut all = parts.flat_map(|(slot, part)| (0..part.checks.len()).map(move |check| At { slot, part, check }));
    all.nth(done)
}

/// The parts that run.
fn chosen(lab: &Lab, only: Option<usize>) -> impl Iterator<Item = &Part> {
    let parts = lab.parts.iter().enumerate();
    parts.filter(move |(place, _)| only.is_none_or(|only| only == *place)).map(|(_, part)| part)
}
