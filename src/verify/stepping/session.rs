//! A session: controls the steps of a run by requests.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use tokio::sync::mpsc::UnboundedReceiver;

use super::edit::{SessionPosition, edit, same};
use super::listing::last_of;
use super::protocol::{Again, Message, Outcome, Request};
use super::shared::{Goal, PendingRequest, Shared};
use crate::Cancel;
use crate::control::{AfterFailure, BeforeStep, StepControl, StepPosition};
use crate::recorder::Recorder;
use labrun_attach::Interpreter;
use labrun_deploy::{DeployError, Deployment, EditError};
use labrun_lab as lab;
use labrun_lab::damage::Damages;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_lab::{Check, Loaded};
use labrun_record::{Event, Run, StepResult};

/// The deployment of a session.
pub struct SessionTarget {
    /// The deployment.
    pub deployment: Deployment,
    /// Adapts a lab to it, if it is an attached cluster.
    pub interpreter: Option<Interpreter>,
    /// What the lab could damage when the session began. For an attached cluster, the user has agreed to this.
    pub agreed: Damages,
}

impl SessionTarget {
    /// Reads the current version of the lab, with the checks of another lab if it has them.
    fn read(&self, old: &Loaded) -> Result<Loaded, Text> {
        let loaded = lab::load(&old.source).map_err(|error| invalid_lab(&error))?;
        let loaded = match &self.interpreter {
            Some(interpreter) => interpreter.interpret(&loaded).map_err(Text::of)?.0,
            None => {
                self.deployment
                    .lab_for_checks(loaded)
                    .map_err(|error| match &error {
                        DeployError::Edit(EditError::NotApplied { help, .. }) => text!(
                            "{error}\nзакончите сеанс (labrun step --quit), затем {help}",
                            "{error}\nend the session (labrun step --quit), then {help}"
                        ),
                        _ => Text::of(&error),
                    })?
                    .0
            }
        };
        match &old.checks_from {
            Some(from) => lab::with_checks_of(loaded, &from.source).map_err(|error| invalid_lab(&error)),
            None => Ok(loaded),
        }
    }
}

/// Controls the steps of a run by requests.
pub struct Session {
    shared: Arc<Shared>,
    queue: tokio::sync::Mutex<UnboundedReceiver<PendingRequest>>,
    on: SessionTarget,
    cancel: Cancel,
    /// How long it waits for a request.
    patience: Duration,
    recorder: Mutex<Option<Arc<Recorder>>>,
}

impl Session {
    /// A session that receives requests from `queue` and ends after `patience` without a request.
    pub fn new(
        shared: Arc<Shared>,
        queue: UnboundedReceiver<PendingRequest>,
        on: SessionTarget,
        cancel: Cancel,
        patience: Duration,
    ) -> Session {
        let (queue, recorder) = (tokio::sync::Mutex::new(queue), Mutex::new(None));
        Session { shared, queue, on, cancel, patience, recorder }
    }

    /// The next request; none if the run has to end.
    async fn asked(&self) -> Option<PendingRequest> {
        if let Some(ask) = self.shared.lock().pending.take() {
            return Some(ask);
        }
        let mut queue = self.queue.lock().await;
        let ask = tokio::select! {
            biased;
            () = self.cancel.cancelled() => return None,
            () = tokio::time::sleep(self.patience) => {
                self.shared.lock().notes.push(idle_note(self.patience));
                self.shared.canceller.cancel();
                return None;
            }
            ask = queue.recv() => ask?,
        };
        let mut state = self.shared.lock();
        state.clients.push(ask.client.clone());
        state.worst = None;
        drop(state);
        Some(ask)
    }

    /// Waits at a step and returns the next request. It then reads the lab again; if an edit cannot take effect, it
    /// rejects the request. It also returns the current check if it was edited.
    async fn wait(&self, place: &StepPosition<'_>, failed: Option<Again>) -> Option<(PendingRequest, Option<Check>)> {
        loop {
            let step = place.scope();
            {
                let mut state = self.shared.lock();
                state.next = failed.is_none().then(|| step.clone());
                state.failed = failed.map(|_| step.clone());
                if state.pending.is_none() {
                    let verdict = state.worst;
                    state.answer(Outcome::Waits { verdict, step, failed });
                }
            }
            let ask = self.asked().await?;
            match self.read_lab(place) {
                Ok(edited) => return Some((ask, edited)),
                Err(why) => self.shared.lock().answer(Outcome::Refused { why }),
            }
        }
    }

    /// Reads the lab again, and returns the current check if an edit takes effect in it.
    fn read_lab(&self, place: &StepPosition<'_>) -> Result<Option<Check>, Text> {
        let old = self.shared.lab.get();
        let new = self.on.read(&old)?;
        if same(&old, &new) {
            return Ok(None);
        }
        self.fits(&new)?;
        let reached =
            SessionPosition { part: place.part, check: place.check, at: place.at, in_finally: place.in_finally };
        let edit = edit(&old, &new, &reached)?;
        self.shared.lab.set(new);
        let mut state = self.shared.lock();
        for note in &edit.notes {
            state.send(&Message::Note(note.clone()));
            if !state.notes.contains(note) {
                state.notes.push(note.clone());
            }
        }
        drop(state);
        if let Some(recorder) = &*self.recorder.lock().unwrap_or_else(PoisonError::into_inner) {
            recorder.publish(Event::LabEdited { notes: edit.notes });
        }
        Ok(edit.current)
    }

    /// Whether the edited lab is compatible with this deployment.
    fn fits(&self, new: &Loaded) -> Result<(), Text> {
        if self.on.interpreter.is_some()
            && let Some(damage) = new.lab.damage(None).into_keys().find(|it| !self.on.agreed.contains_key(it))
        {
            let damage = damage.text();
            return Err(text!(
                "правка добавляет то, чего не было в плане: {damage} Закончите сеанс (labrun step --quit) и начните новый",
                "the edit adds something that was not in the plan: {damage} End the session (labrun step --quit) and start a new one"
            ));
        }

        let backend = self.on.deployment.backend();
        let lacking = new.lab.faults().find_map(|fault| Some((fault, backend.lacks(fault)?)));
        lacking.map_or(Ok(()), |(fault, why)| {
            let fault = fault.word();
            Err(text!(
                "развёртывание не поддерживает сбой `{fault}`: {why}",
                "this deployment does not support the fault `{fault}`: {why}"
            ))
        })
    }

    /// How far a request lets the session continue.
    fn goal_for(&self, request: &Request) -> Result<Goal, Text> {
        match request {
            Request::Step => Ok(Goal::One),
            Request::All => Ok(Goal::All),
            Request::To(target) => match last_of(&self.shared.lab.get().lab, target) {
                Some(_) => Ok(Goal::To(target.clone())),
                None => Err(text!(
                    "нет части, проверки или шага `{target}`; список: labrun steps",
                    "there is no part, check or step `{target}`; `labrun steps` lists them"
                )),
            },
            _ => Ok(Goal::Stay),
        }
    }

    /// Whether this check can be restarted: it must have been started.
    fn may_restart(&self, check: &str, place: &StepPosition<'_>) -> Result<(), Text> {
        let lab = self.shared.lab.get();
        let checks: Vec<&Check> = lab.lab.parts.iter().flat_map(|part| &part.checks).collect();
        let at = |id: &str| checks.iter().position(|other| other.id == id);
        match (at(check), at(&place.check.id)) {
            (Some(to), Some(here)) if to <= here => Ok(()),
            (Some(_), _) => Err(text!("проверка `{check}` ещё не начата", "check `{check}` has not been started yet")),
            (None, _) => Err(text!(
                "проверки `{check}` нет; список: labrun steps",
                "there is no check `{check}`; `labrun steps` lists them"
            )),
        }
    }

    /// Answers the requests that were still in the queue when the run ended.
    pub async fn answer_remaining(&self, outcome: &Outcome) {
        let mut queue = self.queue.lock().await;
        queue.close();
        while let Some(ask) = queue.recv().await {
            let _ = ask.client.send(Message::Outcome(outcome.clone()));
        }
    }

    fn restart_from(&self, check: String) -> String {
        let mut state = self.shared.lock();
        state.goal = Goal::One;
        (state.next, state.failed) = (None, None);
        check
    }
}

#[async_trait]
impl StepControl for Session {
    async fn before(&self, place: &StepPosition<'_>) -> BeforeStep {
        loop {
            let goal = self.shared.lock().goal.clone();
            if self.cancel.is_cancelled() || self.shared.reaches(&goal, &place.scope()) {
                if goal == Goal::One {
                    let shown = place.explain.explain().await;
                    let mut state = self.shared.lock();
                    state.goal = Goal::Stay;
                    state.send(&Message::Shown(Box::new(shown)));
                }
                let mut state = self.shared.lock();
                (state.next, state.failed) = (None, None);
                return BeforeStep::Run;
            }
            let Some((ask, edited)) = self.wait(place, None).await else { return BeforeStep::Run };
            if let Some(check) = edited {
                self.shared.lock().pending = Some(ask);
                return BeforeStep::Edited(Box::new(check));
            }
            let refused = match &ask.request {
                Request::Show => {
                    let shown = place.explain.explain().await;
                    self.shared.lock().send(&Message::Shown(Box::new(shown)));
                    continue;
                }
                Request::Again(Some(check)) => match self.may_restart(check, place) {
                    Ok(()) => return BeforeStep::Restart(self.restart_from(check.clone())),
                    Err(why) => Some(why),
                },
                Request::Again(None) => Some(text!(
                    "повторять нечего: последний шаг пройден; перезапустить проверку: labrun step --again ПРОВЕРКА",
                    "there is nothing to repeat, because the last step passed; to restart a check: labrun step --again CHECK"
                )),
                other => self.goal_for(other).map(|goal| self.shared.lock().goal = goal).err(),
            };
            if let Some(why) = refused {
                self.shared.lock().answer(Outcome::Refused { why });
            }
        }
    }

    async fn failed(&self, place: &StepPosition<'_>, _result: &StepResult, alone: bool) -> AfterFailure {
        let again = Again::of(alone);
        self.shared.lock().goal = Goal::Stay;
        loop {
            if self.cancel.is_cancelled() {
                return AfterFailure::Accept;
            }
            let Some((ask, edited)) = self.wait(place, Some(again)).await else { return AfterFailure::Accept };
            let answer = match (&ask.request, again) {
                (Request::Show, _) => {
                    let shown = place.explain.explain().await;
                    self.shared.lock().send(&Message::Shown(Box::new(shown)));
                    continue;
                }
                (Request::Again(None), Again::Alone) => {
                    let mut state = self.shared.lock();
                    state.goal = Goal::One;
                    return AfterFailure::Repeat(edited.map(Box::new));
                }
                (Request::Again(None), Again::WithCheck) => {
                    Ok(AfterFailure::Restart(self.restart_from(place.check.id.clone())))
                }
                (Request::Again(Some(check)), _) => {
                    self.may_restart(check, place).map(|()| AfterFailure::Restart(self.restart_from(check.clone())))
                }
                (other, _) => self.goal_for(other).map(|goal| {
                    self.shared.lock().goal = goal;
                    AfterFailure::Accept
                }),
            };
            match answer {
                Ok(after) => return after,
                Err(why) => self.shared.lock().answer(Outcome::Refused { why }),
            }
        }
    }

    fn saves_each_step(&self) -> bool {
        true
    }

    fn notes(&self, run: &Run) -> Vec<Text> {
        let mut state = self.shared.lock();
        state.parts.clone_from(&run.parts);
        state.run.clone_from(&run.id);
        let mut notes = super::notes(run);
        notes.extend(state.notes.iter().cloned());
        notes
    }

    fn set_recorder(&self, recorder: &Arc<Recorder>) {
        *self.recorder.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::clone(recorder));
    }
}

fn invalid_lab(error: &lab::LabError) -> Text {
    let first = error.diagnostics.iter().find(|finding| !finding.warning);
    let place = |finding: &lab::Diagnostic| finding.place().map(|place| format!("{place}: ")).unwrap_or_default();
    let words = first.map(|finding| format!("{}{}", place(finding), finding.message)).unwrap_or_default();
    text!(
        "в изменённой лаборатории есть ошибки, запрос не выполнен: {words} (все ошибки: labrun validate)",
        "the edited lab has errors, so the request was rejected: {words} (all errors: labrun validate)"
    )
}

fn idle_note(patience: Duration) -> Text {
    let (ru, en) = match patience.as_secs() {
        short @ 0..60 => (format!("{short} с"), format!("{short} s")),
        long => (format!("{} мин", long / 60), format!("{} min", long / 60)),
    };
    text!(
        "сессия завершилась, потому что {ru} не было команд",
        "the session ended because there was no command for {en}"
    )
}
