//! The values of workloads: the counts while they run.

use std::borrow::Cow;
use std::sync::Arc;

use crate::expr::types::{Field, Type, field, optional, or_none};
use crate::steps::{StepAction, WorkloadStart, WorkloadStep};

/// `workload`: the counts of each workload so far. `started` are those that the check starts; an earlier check can have
/// started others.
pub fn counts(started: &[&WorkloadStart]) -> Type {
    match started {
        [] => Type::map(Type::map(path_counts())),
        started => Type::Open(Arc::new(
            // Of steps that share a name, the first one counts.
            started
                .iter()
                .rev()
                .map(|start| (Cow::Owned(start.name.clone()), Field::of(by_path(Some(start), path_counts()))))
                .collect(),
        )),
    }
}

/// The workloads that a list of steps starts.
pub fn started<'a>(actions: impl IntoIterator<Item = &'a StepAction>) -> Vec<&'a WorkloadStart> {
    let start = |action: &'a StepAction| match action {
        StepAction::Workload(WorkloadStep::Start(start)) => Some(start),
        _ => None,
    };
    actions.into_iter().filter_map(start).collect()
}

/// A mapping with a value for each path of a workload. The paths of `each` have the names of nodes, and those of
/// `entries` are known only in a deployment.
pub(crate) fn by_path(start: Option<&WorkloadStart>, value: Type) -> Type {
    if start.is_some_and(|start| start.http.is_some()) {
        return Type::record([(Cow::Borrowed(WorkloadStart::HTTP_PATH), Field::of(value))]);
    }
    if start.is_some_and(|start| start.commands.is_some()) {
        return Type::record([(Cow::Borrowed(WorkloadStart::COMMANDS_PATH), Field::of(value))]);
    }
    let Some(start) = start.filter(|start| !start.paths.is_empty()) else { return Type::map(value) };
    let (each, paths): (Vec<&String>, Vec<&String>) =
        start.paths.iter().partition(|path| ["each", WorkloadStart::ENTRIES].contains(&path.as_str()));
    let fields = paths.into_iter().map(|path| (Cow::Owned(path.clone()), Field::of(value.clone())));
    match each.is_empty() {
        true => Type::record(fields),
        false => Type::Open(Arc::new(fields.collect())),
    }
}

fn path_counts() -> Type {
    Type::record([
        field("acked", Type::Number, "acknowledged writes"),
        field("rejected", Type::Number, "rejected writes"),
        field("indeterminate", Type::Number, "writes with an unknown outcome"),
        field("acked_after_fault", Type::Number, "acknowledged writes that were sent after the first fault"),
        field("reads", Type::Number, "answered reads"),
        field("clients", Type::Number, "the number of clients that had an acknowledged write"),
        field("clients_back", Type::Number, "how many of them had one that was sent after the first fault"),
        field("silent_ms", Type::Number, "the time since the last acknowledged write, or since the start"),
        or_none("last_by", Type::Text, "the node that acknowledged it"),
        or_none("since_fault_ms", Type::Number, "the time since the first fault"),
        optional(
            "answers",
            Type::map(Type::Number),
            "successful HTTP requests, by the text that `expect_body` matched",
        ),
    ])
}

/// The verdicts of checks, steps and workloads.
pub const VERDICTS: &[&str] = &["pass", "fail", "inconclusive", "skipped", "infra_error"];
