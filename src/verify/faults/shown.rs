//! Converts faults to facts: the text for people, and the values for a step's expressions.

use serde_json::json;

use super::Injected;
use super::journal::FaultSpec;
use crate::attempt::target::Target;
use crate::{Observation, TypedResult};
use labrun_lab::model::{FaultKind, Lang, Text};
use labrun_lab::results::FaultResult;
use labrun_record::Source;
use labrun_record::texts::exact_seconds;

/// An injected fault; `instead` is what was observed, if not its effect.
pub(super) fn observation(fault: &Injected, took_ms: u64, instead: Option<&str>) -> Observation {
    let Target { role, timeline, lease_holder, .. } = &fault.target;
    let mut was = Vec::new();
    was.extend(role.as_ref().map(|role| role.replace('_', " ")));
    was.extend(timeline.map(|timeline| format!("timeline {timeline}")));
    was.extend(lease_holder.as_ref().map(|holder| format!("the leader key was held by {holder}")));
    let was = if was.is_empty() { String::new() } else { format!(" ({})", was.join(", ")) };
    let effect = match instead {
        None => format!("took effect after {}", exact_seconds(took_ms)),
        Some(why) => why.to_owned(),
    };
    let output = format!("{}{was}: {effect}", fault.spec().words());
    seen(fault.spec(), &fault.target, output, fault.at_us, took_ms)
}

/// A start that found all its nodes running.
pub(super) fn already_running(fault: &Injected, took_ms: u64) -> Observation {
    let mut observation = observation(fault, took_ms, Some("it was already running"));
    if let TypedResult::Fault(result) = &mut observation.typed {
        result.was_running = true;
        observation.value = json!(result);
    }
    observation
}

/// A fault that was not injected. Reports must not show it as one.
pub(super) fn left_out(spec: &FaultSpec, target: &Target, why: &Text, at_us: u64) -> Observation {
    let source = Source::Step { action: "fault".to_owned(), command: None };
    Observation { source, ..seen(spec, target, why.get(Lang::En).to_owned(), at_us, 0) }
}

/// The faults that a step undid.
pub(super) fn healed(spec: &FaultSpec, target: &Target, undone: &[String], at_us: u64, took_ms: u64) -> Observation {
    let what = if undone.is_empty() { "there was no active fault".to_owned() } else { undone.join("; ") };
    let output = format!("undone after {}: {what}", exact_seconds(took_ms));
    seen(spec, target, output, at_us, took_ms)
}

fn seen(spec: &FaultSpec, target: &Target, output: String, at_us: u64, took_ms: u64) -> Observation {
    let Target { node, role, member, timeline, lease_holder } = target;
    let kind = spec.kind.word();
    let result = FaultResult {
        kind: kind.to_owned(),
        node: node.clone(),
        nodes: spec.nodes.clone(),
        to: spec.to.clone(),
        role: role.clone(),
        member: member.clone(),
        timeline: *timeline,
        lease_holder: lease_holder.clone(),
        at: at_us / 1000,
        took_ms,
        was_running: false,
        killed: None,
        killed_command: None,
    };
    Observation {
        node: Some(node.clone()),
        role: role.clone(),
        source: Source::Fault { fault: kind.to_owned(), command: command(spec) },
        output,
        value: json!(result),
        typed: TypedResult::Fault(Box::new(result)),
    }
}

/// The command that injects the fault by hand.
pub fn command(spec: &FaultSpec) -> String {
    let (kind, nodes) = (spec.kind.word(), spec.nodes.join(" "));
    match spec.kind {
        FaultKind::Stop | FaultKind::Kill | FaultKind::Start | FaultKind::Restart => format!("labrun {kind} {nodes}"),
        FaultKind::Heal => "labrun heal".to_owned(),
        _ => {
            let mut words = format!("labrun fault {kind} {nodes}");
            spec.to.iter().for_each(|to| words += &format!(" --to {to}"));
            if spec.one_way {
                words += " --one-way";
            }
            if spec.delay_ms > 0 {
                words += &format!(" --delay {}ms", spec.delay_ms);
            }
            if spec.loss > 0 {
                words += &format!(" --loss {}", spec.loss);
            }
            words
        }
    }
}
