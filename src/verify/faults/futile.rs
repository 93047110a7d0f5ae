//! Recognizes a fault that would change nothing. A check would take it for one that the system has survived.

use super::Injected;
use super::journal::{Entry, FaultSpec};
use crate::world::World;
use labrun_deploy::{BackendKind, NodeStatus};
use labrun_lab::model::{FaultKind, Text};

/// Why the fault would change nothing, if so. `pending` are the active faults, and `injected` those of this run.
pub(super) async fn why(spec: &FaultSpec, pending: &[Entry], injected: &[Injected], world: &dyn World) -> Option<Text> {
    let stops = |kind| matches!(kind, FaultKind::Stop | FaultKind::Kill);
    let is_cause = |other: &FaultSpec| match stops(spec.kind) {
        true => stops(other.kind) && other.nodes.iter().any(|node| spec.nodes.contains(node)),
        false => other == spec,
    };
    let (nodes, has_cause) = (spec.nodes.join(", "), pending.iter().any(|entry| is_cause(&entry.spec)));
    let (ru, en) = match spec.kind {
        // Of a node that labrun has not started, it may only see that a port does not answer.
        FaultKind::Stop | FaultKind::Kill if has_cause || world.deployment().kind() != BackendKind::Attached => {
            if !all_have(spec, |status| *status == NodeStatus::Stopped, world).await {
                return None;
            }
            (format!("{nodes} уже не работает"), format!("{nodes} was already down"))
        }
        FaultKind::Isolate | FaultKind::Cut | FaultKind::Slow if has_cause => {
            ("такой сбой уже действует".to_owned(), "the same fault was already in effect".to_owned())
        }
        FaultKind::Hang | FaultKind::Freeze | FaultKind::Pause if has_cause && !was_restarted(spec, injected) => {
            (format!("{nodes} уже приостановлен"), format!("{nodes} was already suspended"))
        }
        _ => return None,
    };
    let step = injected.iter().rfind(|fault| !fault.undone && is_cause(fault.spec())).map(|fault| &fault.step);
    let (since_ru, since) = step.map(|step| (format!(" после шага {step}"), format!(" after the step {step}"))).unzip();
    let words = spec.words();
    Some(Text::new(
        format!("сбой `{words}` ничего не изменил: {ru}{}", since_ru.unwrap_or_default()),
        format!("the fault `{words}` changed nothing: {en}{}", since.unwrap_or_default()),
    ))
}

/// Whether all nodes of the fault are known to have such a status.
pub(super) async fn all_have(spec: &FaultSpec, is_wanted: fn(&NodeStatus) -> bool, world: &dyn World) -> bool {
    for node in &spec.nodes {
        if !world.status(node).await.is_ok_and(|status| is_wanted(&status)) {
            return false;
        }
    }
    true
}

/// Whether the last fault of these nodes was another one, after which they can have new processes.
fn was_restarted(spec: &FaultSpec, injected: &[Injected]) -> bool {
    let last = injected.iter().rfind(|fault| fault.spec().nodes.iter().any(|node| spec.nodes.contains(node)));
    last.is_some_and(|fault| fault.spec() != spec)
}
