//! Faults of nodes and of the connections between them.
//!
//! labrun resolves the target of a fault, records it in the journal, injects it and verifies that it has taken effect.
//! A step or the end of the run undoes it, and labrun verifies that too.

pub mod act;
mod forced_stop;
mod futile;
pub mod heal;
pub mod rules;
mod settings;
mod shown;
pub mod targets;

use std::io;
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use jiff::Timestamp;

use self::act::Failed;
use self::journal::{Entry, FaultSpec, Journal, State};
use super::Trouble;
use super::attempt::target::Target;
use super::attempt::{ActionResult, Attempt, Caveat, Reply, StepEnv, Unmet};
use super::workload::Workloads;
use super::world::World;
pub use crate::fault_journal as journal;
use labrun_deploy::NodeStatus;
use labrun_lab::expr;
use labrun_lab::model::{FaultKind, FaultStep, Text};
use labrun_lab::text;
use labrun_observe::ClusterView;

/// The faults of one run.
pub struct Faults {
    journal: Journal,
    run: String,
    injected: Mutex<Vec<Injected>>,
    marked: Mutex<Vec<Disruption>>,
}

/// An event that can cause an outage: a fault, or an operation that makes a node give up its role.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Disruption {
    /// Its name: `stop`, `switchover`.
    pub word: &'static str,
    /// The node.
    pub node: String,
    at_us: u64,
}

/// A fault that was injected in this run.
#[derive(Debug, Clone)]
pub struct Injected {
    /// The first node that it hit, with its state at that time.
    pub target: Target,
    /// When, in µs since the run's start.
    pub at_us: u64,
    /// `part/check/step`.
    step: String,
    entry: Entry,
    undone: bool,
}

impl Injected {
    /// The fault and its targets.
    pub fn spec(&self) -> &FaultSpec {
        &self.entry.spec
    }

    /// The step that injected it, as `part/check/step`.
    pub fn step(&self) -> &str {
        &self.step
    }
}

impl Faults {
    /// For the run `run` of the deployment in `deployment_dir`.
    pub fn new(deployment_dir: &Path, run: &str) -> Faults {
        let (journal, run) = (Journal::of(deployment_dir), run.to_owned());
        Faults { journal, run, injected: Mutex::new(Vec::new()), marked: Mutex::new(Vec::new()) }
    }

    /// Injects the fault of a step and verifies that it has taken effect. The running `workloads` mark it in their
    /// histories.
    pub async fn inject(&self, step: &FaultStep, workloads: &Workloads, env: &StepEnv<'_>) -> Attempt {
        let (spec, target) = resolve_targets(step, env).await?;
        let words = spec.words();
        if let Some(why) = env.world.lacks(step.kind) {
            return Err(Trouble::Infra(text!("{words}: {why}")));
        }
        let at_us = env.recorder.now_us();
        if step.kind == FaultKind::Heal {
            return self.heal(&spec, target, at_us, env).await;
        }
        let others = self.pending_beside("").map_err(Trouble::Infra)?;
        if let Some(why) = futile::why(&spec, &others, &self.injected(), env.world).await {
            let observation = shown::left_out(&spec, &target, &why, at_us);
            let unmet = Some(Unmet { is_undefined: true, ..why.into() });
            return Ok(ActionResult {
                reply: Reply::Answer,
                answer: None,
                caveat: Some(Caveat::NoEffect),
                observation,
                unmet,
            });
        }
        let is_running = |status: &NodeStatus| matches!(status, NodeStatus::Running { .. });
        let was_running = step.kind == FaultKind::Start && futile::all_have(&spec, is_running, env.world).await;
        let fault = self.plan(spec, target, env).map_err(|error| {
            Trouble::Infra(text!(
                "сбой не внесён, потому что его не удалось записать в журнал: {error}",
                "the fault was not injected, because it could not be recorded in the journal: {error}"
            ))
        })?;
        if fault.spec().kind.hits() {
            workloads.mark_fault(fault.at_us, &fault.target.node);
        }
        let done = if step.is_down_and_up() {
            act::down_and_up(&others, env.world).await
        } else {
            act::inject(fault.spec(), &others, env.world).await
        };
        self.settle(&fault).map_err(|error| Trouble::Infra(text!("{words}: {error}")))?;
        let unmet = match done {
            Ok(()) => None,
            // If a started node fails, the system under test is at fault; if a node cannot be stopped, it is the
            // infrastructure.
            Err(Failed::NotSeen(why)) if step.kind.is_start() => Some(why),
            Err(Failed::NotThere(why)) => return Err(Trouble::NotThere(text!("{words}: {why}"))),
            Err(Failed::NotSeen(why) | Failed::NotDone(why)) => return Err(Trouble::Infra(text!("{words}: {why}"))),
        };
        let took_ms = (env.recorder.now_us() - fault.at_us) / 1000;
        let mut observation = match &unmet {
            None if was_running => shown::already_running(&fault, took_ms),
            unmet => shown::observation(&fault, took_ms, unmet.as_ref().map(Text::en)),
        };
        if let Some(forced) = forced_stop::find(fault.spec(), took_ms, env.world).await {
            forced.add_to(&mut observation);
        }
        Ok(ActionResult { reply: Reply::Answer, answer: None, caveat: None, observation, unmet: unmet.map(Into::into) })
    }

    /// Undoes all active faults that affect one of the nodes.
    async fn heal(&self, spec: &FaultSpec, target: Target, at_us: u64, env: &StepEnv<'_>) -> Attempt {
        let touches = |other: &FaultSpec| {
            let mut nodes = other.nodes.iter().chain(&other.to);
            nodes.any(|node| spec.nodes.contains(node))
        };
        let mut undone = Vec::new();
        // This uses the journal, so that faults injected by hand or by an earlier process are undone too.
        let pending = self.pending_beside("").map_err(Trouble::Infra)?;
        for entry in pending.iter().rev().filter(|entry| touches(&entry.spec)) {
            let words = entry.spec.words();
            let done = self.undo(entry, env.world).await;
            done.map_err(|why| {
                Trouble::Infra(text!(
                    "не удалось отменить сбой `{words}`: {why}",
                    "fault `{words}` could not be undone: {why}"
                ))
            })?;
            undone.push(words);
        }
        // `on: all` is a cleanup and may find nothing to undo; for a single node this is a mistake.
        let everything = spec.nodes.len() == env.world.deployment().nodes.len();
        if undone.is_empty() && !everything {
            let nodes = spec.nodes.join(", ");
            return Err(Trouble::NotThere(text!(
                "на {nodes} нет активных сбоев, отменять нечего",
                "there is no active fault on {nodes} to undo"
            )));
        }
        let took_ms = (env.recorder.now_us() - at_us) / 1000;
        let observation = shown::healed(spec, &target, &undone, at_us, took_ms);
        Ok(ActionResult { reply: Reply::Answer, answer: None, caveat: None, observation, unmet: None })
    }

    fn plan(&self, spec: FaultSpec, target: Target, env: &StepEnv<'_>) -> io::Result<Injected> {
        let mut injected = self.lock();
        let entry = Entry {
            id: format!("{}-{}", self.run, injected.len() + 1),
            state: State::Planned,
            spec,
            role: target.role.clone(),
            at: Timestamp::now().to_string(),
        };
        self.journal.write(&entry)?;
        let fault =
            Injected { target, at_us: env.recorder.now_us(), step: env.scope_name.to_owned(), entry, undone: false };
        injected.push(fault.clone());
        Ok(fault)
    }

    /// All other active faults, including those of an earlier run that could not be undone.
    fn pending_beside(&self, id: &str) -> Result<Vec<Entry>, Text> {
        let pending = self.journal.pending().map_err(|error| {
            text!("не удалось прочитать журнал сбоев: {error}", "the fault journal cannot be read: {error}")
        })?;
        Ok(pending.into_iter().filter(|entry| entry.id != id).collect())
    }

    /// Records the new state of the fault. Starting a node also undoes the fault that stopped it.
    fn settle(&self, fault: &Injected) -> io::Result<()> {
        if !fault.spec().kind.is_start() {
            return self.journal.write(&Entry { state: State::Active, ..fault.entry.clone() });
        }
        let started = |entry: &Entry| {
            let FaultSpec { kind, nodes, .. } = &entry.spec;
            let ended = kind.is_start() || matches!(kind, FaultKind::Stop | FaultKind::Kill | FaultKind::Crash);
            ended && nodes.iter().all(|node| fault.spec().nodes.contains(node))
        };
        for entry in self.journal.pending()?.into_iter().filter(started) {
            self.mark_undone(&entry.id);
            self.journal.write(&Entry { state: State::Undone, ..entry })?;
        }
        Ok(())
    }

    fn mark_undone(&self, id: &str) {
        self.lock().iter_mut().filter(|one| one.entry.id == id).for_each(|one| one.undone = true);
    }

    /// The active faults, newest first.
    pub fn in_effect(&self) -> Vec<Injected> {
        self.lock().iter().rev().filter(|fault| !fault.undone).cloned().collect()
    }

    /// All faults injected in this run, in order.
    pub fn injected(&self) -> Vec<Injected> {
        self.lock().clone()
    }

    /// Records an operation that makes the node give up its role. It needs no undoing, but starts an outage.
    pub fn mark(&self, word: &'static str, node: &str, at_us: u64, workloads: &Workloads) {
        let disruption = Disruption { word, node: node.to_owned(), at_us };
        self.marked.lock().unwrap_or_else(PoisonError::into_inner).push(disruption);
        workloads.mark_fault(at_us, node);
    }

    /// The disruption at that time, in µs since the start of the run.
    pub fn at(&self, at_us: u64) -> Option<Disruption> {
        let injected = self.lock().iter().find(|fault| fault.at_us == at_us).map(|fault| Disruption {
            word: fault.spec().kind.word(),
            node: fault.target.node.clone(),
            at_us,
        });
        let marked = self.marked.lock().unwrap_or_else(PoisonError::into_inner);
        injected.or_else(|| marked.iter().find(|disruption| disruption.at_us == at_us).cloned())
    }

    /// The time of the first disruption after `since_us`.
    pub fn first_after(&self, since_us: u64) -> Option<u64> {
        let injected = self.injected().into_iter().filter(|fault| fault.spec().kind.hits()).map(|fault| fault.at_us);
        let marked = self.marked.lock().unwrap_or_else(PoisonError::into_inner);
        injected.chain(marked.iter().map(|disruption| disruption.at_us)).filter(|at_us| *at_us > since_us).min()
    }

    /// Undoes all active faults, the newest first, and returns the result for each.
    pub async fn undo_all(&self, world: &dyn World) -> Vec<(Injected, Result<(), Text>)> {
        self.undo_since(0, world).await
    }

    /// The same, except for the first `earlier` faults of the run.
    pub async fn undo_since(&self, earlier: usize, world: &dyn World) -> Vec<(Injected, Result<(), Text>)> {
        let mut undone = Vec::new();
        for fault in self.injected().into_iter().skip(earlier).rev().filter(|fault| !fault.undone) {
            let result = self.undo(&fault.entry, world).await;
            undone.push((fault, result));
        }
        undone
    }

    async fn undo(&self, entry: &Entry, world: &dyn World) -> Result<(), Text> {
        let others = self.pending_beside(&entry.id)?;
        heal::undo(&self.journal, entry, &others, world).await?;
        self.mark_undone(&entry.id);
        Ok(())
    }

    /// Why no election can be expected: the last fault hit a node that was not the leader.
    pub fn wrong_target(&self, view: &ClusterView) -> Option<Text> {
        let injected = self.lock();
        let fault = injected.iter().rev().find(|fault| fault.spec().kind.hits() && !fault.spec().kind.is_start())?;
        let role = fault.target.role.as_deref().filter(|role| *role != "leader")?;
        let unchanged = !view.is_plain && view.leader.is_some() && view.leader == fault.target.lease_holder;
        let (was_ru, was) = match role {
            "sync_standby" => ("синхронной репликой", "a sync standby"),
            "replica" => ("репликой", "a replica"),
            other => (other, other),
        };
        let (node, fault) = (&fault.target.node, fault.spec().kind.word());
        unchanged.then(|| {
            text!(
                "выборов не было: {node} был {was_ru}, когда на нём произошёл сбой `{fault}`",
                "there was no election: {node} was {was} when the fault `{fault}` was injected"
            )
        })
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Injected>> {
        self.injected.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Resolves the targets of a step; also returns the first one with its current state.
async fn resolve_targets(step: &FaultStep, env: &StepEnv<'_>) -> Result<(FaultSpec, Target), Trouble> {
    let on = targets::resolve(&expr::render(&step.on, &env.context)?, step.kind, env.world).await?;
    let to = match &step.to {
        Some(to) => targets::resolve(&expr::render(to, &env.context)?, step.kind, env.world).await?,
        None => Vec::new(),
    };
    let names = |targets: &[Target]| targets.iter().map(|target| target.node.clone()).collect::<Vec<_>>();
    let spec = FaultSpec {
        kind: step.kind,
        nodes: names(&on),
        to: names(&to),
        one_way: step.one_way,
        delay_ms: step.delay.map_or(0, |delay| u64::try_from(delay.0.as_millis()).unwrap_or(u64::MAX)),
        loss: step.loss.unwrap_or(0),
        former_settings: Default::default(),
    };
    if step.kind.is_of_edge() && spec.nodes == spec.to {
        return Err(Trouble::NotThere(text!(
            "оба конца связи сейчас — один и тот же узел: {}",
            "both ends of the connection are currently the same node: {}",
            spec.nodes.join(", ")
        )));
    }
    let first =
        on.into_iter().next().ok_or_else(|| Trouble::NoValue(text!("у шага нет цели", "the step has no target")))?;
    Ok((spec, first))
}
