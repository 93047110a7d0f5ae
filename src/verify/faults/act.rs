//! Injects each kind of fault, verifies that it has taken effect, and undoes it.

use std::time::Duration;

use super::journal::{Entry, FaultSpec};
use super::rules::rules;
use crate::world::World;
use labrun_deploy::{DeployError, NetworkRule, NodeStatus, ProcessGroup, ProcessSignal};
use labrun_lab::model::{FaultKind, Text};
use labrun_lab::text;
use labrun_operation::wait::{Answer, Unmet, until};

/// How long a fault, or its undoing, may take to have an effect.
const EFFECT_LIMIT: Duration = Duration::from_secs(60);

/// Injects a fault and verifies that it has taken effect. `others` are the other active faults.
pub async fn inject(spec: &FaultSpec, others: &[Entry], world: &dyn World) -> Result<(), Failed> {
    if spec.kind.is_of_network() {
        return set_network_rules(others.iter().map(|entry| &entry.spec).chain([spec]), world).await;
    }
    if spec.kind.is_start() {
        for node in &spec.nodes {
            inject_one(spec.kind, node, world).await?;
        }
    } else {
        // No node may react to the fault of another one.
        let all = spec.nodes.iter().map(|node| inject_one(spec.kind, node, world));
        futures_util::future::join_all(all).await.into_iter().collect::<Result<(), _>>()?;
    }
    match spec.kind {
        kind if kind.is_start() => keep_shape(others, world).await,
        _ => Ok(()),
    }
}

/// Replaces all containers. Not every node runs afterwards, because jobs end.
pub async fn down_and_up(others: &[Entry], world: &dyn World) -> Result<(), Failed> {
    let failure = world.down_and_up().await?;
    keep_shape(others, world).await?;
    failure.map_or(Ok(()), |why| Err(Failed::NotSeen(why)))
}

/// A started node can have a new network, in which the active network faults must be injected again.
async fn keep_shape(others: &[Entry], world: &dyn World) -> Result<(), Failed> {
    match others.iter().any(|entry| entry.spec.kind.is_of_network()) {
        true => set_network_rules(others.iter().map(|entry| &entry.spec), world).await,
        false => Ok(()),
    }
}

/// Why a fault could not be injected.
#[derive(Debug)]
pub enum Failed {
    /// The target does not exist: the system under test is not in the expected state.
    NotThere(Text),
    /// It was injected, but its effect was not observed.
    NotSeen(Text),
    /// Injecting it failed.
    NotDone(Text),
}

impl Failed {
    /// The message.
    pub fn words(self) -> Text {
        match self {
            Failed::NotThere(words) | Failed::NotSeen(words) | Failed::NotDone(words) => words,
        }
    }
}

impl From<DeployError> for Failed {
    fn from(error: DeployError) -> Failed {
        match error {
            // The cluster lacks this possibility; nothing failed.
            DeployError::NoCommand { .. } => Failed::NotThere(Text::of(error)),
            _ => Failed::NotDone(Text::of(&error)),
        }
    }
}

async fn inject_one(kind: FaultKind, node: &str, world: &dyn World) -> Result<(), Failed> {
    match kind {
        FaultKind::Stop => world.stop(node).await?,
        FaultKind::Kill => world.kill(node).await?,
        FaultKind::Start => world.start(node).await?,
        FaultKind::Restart => {
            world.stop(node).await?;
            world.start(node).await?;
        }
        FaultKind::Recreate => world.recreate(node).await?,
        FaultKind::Crash => return crash(node, world).await,
        FaultKind::Hang => return hold(node, ProcessGroup::Postgres, world).await,
        FaultKind::Freeze => return hold(node, ProcessGroup::Agent, world).await,
        FaultKind::Pause => return hold(node, ProcessGroup::Node, world).await,
        FaultKind::Isolate | FaultKind::Cut | FaultKind::Slow | FaultKind::Heal => {}
    }
    runs(node, kind.is_start(), world).await.map_err(Failed::NotSeen)
}

/// Waits until the node runs, or until it is stopped.
async fn runs(node: &str, wanted: bool, world: &dyn World) -> Result<(), Text> {
    seen(|| async {
        match world.status(node).await {
            Ok(NodeStatus::Running { .. }) if wanted => Answer::Done(()),
            Ok(NodeStatus::Stopped) if !wanted => Answer::Done(()),
            Ok(NodeStatus::Running { pid, .. }) => {
                Answer::NotYet(text!("{node} ещё работает (pid {pid})", "{node} is still running (pid {pid})"))
            }
            Ok(NodeStatus::Stopped) => Answer::NotYet(text!("{node} ещё не работает", "{node} is not running yet")),
            Ok(NodeStatus::Frozen) => Answer::NotYet(text!("{node} приостановлен", "{node} is suspended")),
            Ok(NodeStatus::Failing { last_exit, .. }) => {
                Answer::NotYet(text!("{node} не может запуститься: {last_exit}", "{node} keeps failing: {last_exit}"))
            }
            Err(error) => Answer::Never(Text::of(error)),
        }
    })
    .await
}

fn not_running(node: &str, group: ProcessGroup) -> Failed {
    let (ru, en) = match group {
        ProcessGroup::Postmaster | ProcessGroup::Postgres => ("не работает PostgreSQL", "PostgreSQL is not running"),
        ProcessGroup::Agent => ("не работает агент", "the agent is not running"),
        ProcessGroup::Node => ("ничего не работает", "nothing is running"),
    };
    Failed::NotThere(text!("на {node} {ru}", "{en} on {node}"))
}

async fn crash(node: &str, world: &dyn World) -> Result<(), Failed> {
    let before = world.processes(node, ProcessGroup::Postmaster).await?.pids;
    if before.is_empty() {
        return Err(not_running(node, ProcessGroup::Postmaster));
    }
    world.signal_processes(node, ProcessGroup::Postmaster, ProcessSignal::Kill).await?;
    // The agent may already have started a new postmaster.
    let gone = seen(|| async {
        match world.processes(node, ProcessGroup::Postmaster).await {
            Ok(now) if !now.pids.iter().any(|pid| before.contains(pid)) => Answer::Done(()),
            Ok(_) => Answer::NotYet(text!("postmaster ещё работает", "the postmaster is still running")),
            Err(error) => Answer::Never(Text::of(error)),
        }
    });
    gone.await.map_err(Failed::NotSeen)
}

/// Suspends all processes of a group, repeatedly, because one may fork in the meantime.
async fn hold(node: &str, group: ProcessGroup, world: &dyn World) -> Result<(), Failed> {
    if world.processes(node, group).await?.pids.is_empty() {
        return Err(not_running(node, group));
    }
    let held = seen(|| async {
        if let Err(error) = world.signal_processes(node, group, ProcessSignal::Stop).await {
            return Answer::Never(Text::of(error));
        }
        match world.processes(node, group).await {
            Ok(now) if now.stopped == now.pids.len() => Answer::Done(()),
            Ok(now) => Answer::NotYet(text!(
                "приостановлено процессов: {} из {}",
                "{} of {} processes are suspended",
                now.stopped,
                now.pids.len()
            )),
            Err(error) => Answer::Never(Text::of(error)),
        }
    });
    held.await.map_err(Failed::NotSeen)
}

/// Resumes all processes of a group.
async fn release(node: &str, group: ProcessGroup, world: &dyn World) -> Result<(), Text> {
    seen(|| async {
        if let Err(error) = world.signal_processes(node, group, ProcessSignal::Continue).await {
            return Answer::Never(Text::of(error));
        }
        match world.processes(node, group).await {
            Ok(now) if now.stopped == 0 => Answer::Done(()),
            Ok(now) => Answer::NotYet(text!(
                "ещё приостановлено процессов: {} из {}",
                "{} of {} processes are still suspended",
                now.stopped,
                now.pids.len()
            )),
            Err(error) => Answer::Never(Text::of(error)),
        }
    })
    .await
}

/// Applies the network rules for these faults and verifies them.
async fn set_network_rules<'a>(specs: impl Iterator<Item = &'a FaultSpec>, world: &dyn World) -> Result<(), Failed> {
    let mut all = labrun_deploy::network_ends(world.deployment());
    // Like labrun itself, the lab's client still observes an isolated node.
    all.retain(|node| !world.deployment().plan.clients.contains(node));
    let wanted: Vec<NetworkRule> = world.set_network_rules(&rules(specs, &all)).await?;
    let in_force = seen(|| async {
        match world.network_rules().await {
            Ok(now) if now == wanted => Answer::Done(()),
            Ok(now) => Answer::NotYet(text!(
                "правил в сети: {} вместо {}",
                "the network has {} rules instead of {}",
                now.len(),
                wanted.len()
            )),
            Err(error) => Answer::Never(Text::of(error)),
        }
    });
    in_force.await.map_err(Failed::NotSeen)
}

/// Undoes a fault and verifies this. `others` are the faults that stay active. Undoing a fault twice has no effect.
pub async fn undo(spec: &FaultSpec, others: &[Entry], world: &dyn World) -> Result<(), Text> {
    if !spec.former_settings.is_empty() {
        return seen(|| async {
            match super::settings::configure(&spec.former_settings, world).await {
                Ok(()) => Answer::Done(()),
                Err(why) => Answer::NotYet(why),
            }
        })
        .await;
    }
    if spec.kind.is_of_network() {
        return set_network_rules(others.iter().map(|entry| &entry.spec), world).await.map_err(Failed::words);
    }
    for node in &spec.nodes {
        match spec.kind {
            FaultKind::Hang => release(node, ProcessGroup::Postgres, world).await?,
            FaultKind::Freeze => release(node, ProcessGroup::Agent, world).await?,
            FaultKind::Pause => release(node, ProcessGroup::Node, world).await?,
            kind if kind.starts_what_it_hit() => {
                world.start(node).await.map_err(Text::of)?;
                runs(node, true, world).await?;
            }
            _ => {}
        }
    }
    match spec.kind.starts_what_it_hit() {
        true => keep_shape(others, world).await.map_err(Failed::words),
        false => Ok(()),
    }
}

/// Polls until the condition is met, within the limit.
async fn seen<Fut>(look: impl FnMut() -> Fut) -> Result<(), Text>
where
    Fut: Future<Output = Answer<(), Text>>,
{
    until(EFFECT_LIMIT, |_, _| (), look).await.map_err(|unmet| match unmet {
        Unmet::TimedOut { last, .. } => text!(
            "нет результата за {} с: {last}",
            "it did not take effect within {} s: {last}",
            EFFECT_LIMIT.as_secs()
        ),
        Unmet::Never(error) => error,
    })
}
