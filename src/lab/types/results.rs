//! The results of steps.

use super::{Type, cluster, field, optional, or_none, workload};
use crate::model::{StepAction, WorkloadStart, WorkloadStep};

/// The kinds of operations of `operate`.
const OPERATIONS: &[&str] = &["switchover", "restart", "reinitialize", "configure", "reload"];
/// The kinds of faults.
const FAULTS: &[&str] =
    &["stop", "kill", "start", "restart", "crash", "hang", "freeze", "pause", "isolate", "cut", "slow", "heal"];

/// The result of an action. `workloads` are those that the check starts.
pub fn of(action: &StepAction, workloads: &[&WorkloadStart]) -> Type {
    match action {
        StepAction::Sql(_) => sql(),
        StepAction::Http(_) => http(),
        StepAction::Dcs(_) => dcs(),
        StepAction::Haproxy(_) => haproxy(),
        StepAction::Cluster(_) | StepAction::Wait(_) => whole_cluster(),
        StepAction::Exec(_) => exec(),
        StepAction::Edit(_) => edit(),
        StepAction::Logs(_) => logs(),
        StepAction::Fault(_) => fault(),
        StepAction::Operate(_) => operate(),
        StepAction::Chaos(_) => chaos(),
        StepAction::Workload(WorkloadStep::Start(_)) => workload::begun(),
        StepAction::Workload(WorkloadStep::Stop(name)) => {
            workload::judged(workloads.iter().copied().find(|start| start.name == *name))
        }
    }
}

/// The result of a kind of step.
pub struct StepResult {
    /// How the step is written.
    pub steps: &'static str,
    /// The step in the schema of checks, as a JSON pointer.
    pub schema: &'static str,
    /// The result.
    pub is: Type,
}

/// The results of all kinds of steps, for the reference and the schema.
pub fn all() -> Vec<StepResult> {
    let of = |steps, schema, is| StepResult { steps, schema, is };
    vec![
        of("`sql`", "/$defs/SqlStep", sql()),
        of("`http`", "/$defs/HttpStep", http()),
        of("`dcs`", "/$defs/DcsStep", dcs()),
        of("`haproxy`", "/$defs/HaproxyStep", haproxy()),
        of("`cluster`, `wait`", "/$defs/ClusterStep", whole_cluster()),
        of("`exec`", "/$defs/ExecStep", exec()),
        of("`edit`", "/$defs/EditStep", edit()),
        of("`logs`", "/$defs/LogsStep", logs()),
        of("`fault`", "/$defs/FaultStep", fault()),
        of("`operate`", "/$defs/OperateStep", operate()),
        of("`chaos`", "/$defs/ChaosStep", chaos()),
        of("`workload: {start: …}`", "/$defs/WorkloadStep/properties/start", workload::begun()),
        of("`workload: {stop: …}`", "/$defs/WorkloadStep/properties/stop", workload::judged(None)),
    ]
}

fn sql() -> Type {
    Type::record([
        field(
            "rows",
            Type::list(Type::list(Type::Any)),
            "the first 1,000 rows; integers are numbers, the rest is text, booleans are `t` and `f`",
        ),
        field("columns", Type::list(Type::Text), "the names of the columns"),
        field("count", Type::Number, "the number of all rows"),
        or_none("first", Type::Any, "the first value of the first row"),
        field("node", Type::Text, "the node where it ran"),
        or_none("sqlstate", Type::Text, "the SQLSTATE, if PostgreSQL rejected the statement"),
        or_none("error", Type::Text, "the error, if there was one"),
        partial(),
    ])
}

fn edit() -> Type {
    Type::record([
        field("node", Type::Text, "the node whose file was edited"),
        field("file", Type::Text, "the name of the file"),
        field("changed", Type::Bool, "whether the file had other settings before"),
    ])
}

fn http() -> Type {
    Type::record([
        or_none("status", Type::Number, "the HTTP status"),
        or_none("body", Type::Any, "the body, as JSON or as text"),
        field("node", Type::Text, "the node that was asked"),
        or_none("error", Type::Text, "the error, if there was no answer"),
    ])
}

fn dcs() -> Type {
    Type::record([
        field("exists", Type::Bool, "whether the key exists"),
        or_none("value", Type::Any, "its value, as JSON or as text"),
        field("owner", Type::Number, "the session or lease that the key disappears with, otherwise 0"),
        field("children", Type::list(Type::Text), "the names of the keys below it"),
        optional("error", Type::Text, "the error, if there was no answer"),
    ])
}

fn haproxy() -> Type {
    let mut server = cluster::server();
    server.push(or_none("node", Type::Text, "its node, if the deployment has a node with this name"));
    server.push(field("settled", Type::Bool, "whether it was checked and is not in transition"));
    let pool = [
        field("servers", Type::list(Type::record(server)), "the servers, in the order of haproxy.cfg"),
        field("up", Type::list(Type::Text), "the names of the servers that are up"),
        field("down", Type::list(Type::Text), "the names of the other servers"),
    ];
    let ports = field("ports", Type::map(Type::record(pool.clone())), "the same for each other entry point, by name");
    Type::record(pool.into_iter().chain([ports]))
}

fn whole_cluster() -> Type {
    Type::record([
        field("cluster", cluster::cluster(), "the state of the cluster"),
        field("proxy", cluster::proxy(), "the servers of HAProxy; without an answer, none is up"),
    ])
}

fn exec() -> Type {
    Type::record([
        or_none("code", Type::Number, "the exit code; `none` if a signal ended the program"),
        field("stdout", Type::Text, "its output"),
        field("stderr", Type::Text, "its error output"),
        field("node", Type::Text, "the node where it ran"),
        partial(),
    ])
}

fn logs() -> Type {
    Type::record([
        field("lines", Type::list(Type::Text), "the last matching lines"),
        field("count", Type::Number, "the number of all matching lines"),
        field("node", Type::Text, "the node"),
        partial(),
    ])
}

fn partial() -> (std::borrow::Cow<'static, str>, super::Field) {
    let note = Type::record([
        field("kept", Type::Number, "how much is stored"),
        field("of", Type::Number, "the total"),
        field("unit", Type::Word(&["items", "bytes"]), "the unit"),
    ]);
    optional("partial", Type::map(note), "the fields that are truncated, if any")
}

fn fault() -> Type {
    Type::record([
        field("kind", Type::Word(FAULTS), "the fault"),
        field("node", Type::Text, "the first affected node"),
        field("nodes", Type::list(Type::Text), "all affected nodes"),
        field("to", Type::list(Type::Text), "the nodes at the other end of the connection, for `cut` and `slow`"),
        or_none("role", Type::Text, "the node's role before the fault"),
        or_none("member", Type::Text, "the node's name in the cluster"),
        or_none("timeline", Type::Number, "its timeline before the fault"),
        or_none("lease_holder", Type::Text, "the node that held the lease"),
        field("at", Type::Number, "the time of the fault, in ms since the start of the run"),
        field("took_ms", Type::Number, "the time until its effect was observed"),
    ])
}

fn operate() -> Type {
    Type::record([
        field("operation", Type::Word(OPERATIONS), "the operation"),
        field("node", Type::Text, "the node whose agent got the request"),
        or_none("role", Type::Text, "the node's role at that time"),
        or_none("member", Type::Text, "the node's name in the cluster"),
        or_none("to", Type::Text, "the requested new leader"),
        or_none("status", Type::Number, "the HTTP status"),
        or_none("body", Type::Any, "the body, as JSON or as text"),
        or_none("error", Type::Text, "the error, if there was no answer"),
        field("at", Type::Number, "the time of the request, in ms since the start of the run"),
        field("took_ms", Type::Number, "the time until the answer"),
    ])
}

fn chaos() -> Type {
    let planned = Type::record([
        field("at_ms", Type::Number, "when, in ms since the start of the step"),
        field("kind", Type::Word(FAULTS), "the fault"),
        field("on", Type::Text, "its target"),
        or_none("to", Type::Text, "the other end of the connection"),
        field("hold_ms", Type::Number, "how long it lasts"),
        field("delay_ms", Type::Number, "the delay of a slow connection"),
        field("loss", Type::Number, "the packet loss of a slow connection, in percent"),
    ]);
    let injected = Type::record([
        field("kind", Type::Word(FAULTS), "the fault"),
        field("nodes", Type::list(Type::Text), "the affected nodes"),
        field("to", Type::list(Type::Text), "the nodes at the other end of the connection"),
        field("at", Type::Number, "its time, in ms since the start of the run"),
        field("held_ms", Type::Number, "how long it lasted"),
    ]);
    let skipped = Type::record([
        field("kind", Type::Word(FAULTS), "the fault"),
        field("on", Type::Text, "its target"),
        field("why", Type::Text, "why it was not injected"),
    ]);
    Type::record([
        field("seed", Type::Number, "the seed of the schedule"),
        field("plan", Type::list(planned), "the schedule"),
        field("injected", Type::list(injected), "the injected faults"),
        field("skipped", Type::list(skipped), "the faults without a target"),
        field("count", Type::Number, "the number of injected faults"),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{FaultKind, Operation};
    use crate::schema;

    #[test]
    fn the_lists_of_words_are_complete() {
        let schema = schema::check().to_string();
        for (words, all) in [
            (FAULTS, [FaultKind::Stop, FaultKind::Heal].map(FaultKind::word).to_vec()),
            (OPERATIONS, [Operation::Switchover, Operation::Configure].map(Operation::word).to_vec()),
        ] {
            assert!(all.iter().all(|word| words.contains(word)));
            words.iter().for_each(|word| assert!(schema.contains(&format!("\"{word}\"")), "{word}"));
        }
    }
}
