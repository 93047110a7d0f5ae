//! The evidence that the report's templates name in `claim` and `has`.

use super::workload::VERDICTS;
use super::{Type, field, optional, or_none, project};

/// The evidence of a step, whose result has the type `value`.
pub fn step(value: Type) -> Type {
    let fact = || {
        [
            field("id", Type::Text, "the id of the fact"),
            or_none("node", Type::Text, "the node"),
            or_none("role", Type::Text, "the node's role at that time"),
            or_none("role_word", Type::Text, "the role in the report's language"),
            field("at_ms", Type::Number, "when the observation began, in ms since the start of the run"),
            field("took_ms", Type::Number, "how long the observation took"),
            field("source", source(), "where it comes from"),
            field("output", Type::Text, "the output as text"),
            field("value", value.clone(), "the result of the step"),
        ]
    };
    Type::record(fact().into_iter().chain([
        field("all", Type::list(Type::record(fact())), "all observations of the step"),
        field("verdict", Type::Word(VERDICTS), "the verdict of the step"),
    ]))
}

fn source() -> Type {
    Type::record([
        field("kind", Type::Text, "the kind of source"),
        optional(
            "client",
            Type::Any,
            "for SQL: its `session`, `database`, `user` and `stage`, unless all are the usual ones",
        ),
        optional("statement", Type::Text, "the SQL statement"),
        optional("via", Type::Text, "`proxy`, or the node that received the statement"),
        optional("method", Type::Text, "the method of an HTTP request"),
        optional("url", Type::Text, "its URL"),
        optional("body", Type::Text, "its body"),
        optional("curl", Type::list(Type::Text), "the arguments of curl for its headers, login, body and TLS"),
        optional("path", Type::Text, "the path of a key in the store, or of a log"),
        optional("tls", Type::Bool, "true if the store used TLS"),
        optional("file", Type::Text, "the configuration file that was edited"),
        optional("argv", Type::list(Type::Text), "a program with its arguments"),
        optional("fault", Type::Text, "a fault"),
        optional("operation", Type::Text, "an operation"),
        optional("command", Type::Any, "the command with the same effect, or none"),
        optional("action", Type::Text, "the kind of a step that has no source of its own"),
        optional("name", Type::Text, "the name of a workload"),
    ])
}

/// `outage:PATH`.
pub fn outage() -> Type {
    Type::record(outage_fields())
}

/// The fields of an outage.
pub(super) fn outage_fields() -> Vec<(std::borrow::Cow<'static, str>, super::Field)> {
    vec![
        field("workload", Type::Text, "the workload that measured it"),
        field("path", Type::Text, "the path"),
        field("path_word", Type::Text, "the path in the report's language"),
        field("gap_ms", Type::Number, "the time between the two acknowledged writes"),
        field("gap", Type::Tuple([Type::Number, Type::Number].into()), "its start and its end"),
        field("closed", Type::Bool, "whether it ended with an acknowledged write"),
        field("cut_short", Type::Bool, "whether the run was interrupted before its end"),
        field("is_outage", Type::Bool, "whether it was an outage, not only a pause"),
        or_none("fault_at_ms", Type::Number, "the time of the fault"),
        field("marks", Type::map(Type::Number), "the times of the events"),
        field("phases", Type::list(phase()), "its phases"),
        or_none("dominant", phase(), "the longest phase"),
        or_none("advice", text(), "its observed cause, and what would shorten it"),
        field("causes", Type::map(text()), "the same for the other long phases, by their names"),
        or_none("no_election", no_election(), "why no new leader was elected"),
        field("acked", Type::Number, "acknowledged writes"),
        field("rejected", Type::Number, "rejected writes"),
        field("indeterminate", Type::Number, "writes with an unknown outcome"),
    ]
}

/// A text in both languages.
fn text() -> Type {
    Type::record([field("ru", Type::Text, "in Russian"), field("en", Type::Text, "in English")])
}

fn phase() -> Type {
    Type::record([
        field("name", Type::Text, "the event at its end"),
        field("word", Type::Text, "its name in the report's language"),
        field("from", Type::Number, "its start"),
        field("to", Type::Number, "its end"),
        field("ms", Type::Number, "its duration"),
        or_none("by", Type::Text, "what observed the event"),
        or_none("budget_ms", Type::Number, "how long it may take with the current settings"),
        or_none("budget", Type::Text, "how this limit is calculated"),
    ])
}

fn no_election() -> Type {
    let candidate = Type::record([
        field("node", Type::Text, "the node"),
        field("reasons", Type::list(text()), "why it did not become leader"),
    ]);
    Type::record([
        field("because", Type::list(text()), "the reasons that concern the whole cluster"),
        field("candidates", Type::list(candidate), "the nodes that could have taken over"),
    ])
}

/// `roles`.
pub fn roles() -> Type {
    let change = Type::record([
        field("at_ms", Type::Number, "when"),
        field("node", Type::Text, "the node"),
        field("role", Type::Text, "its new role"),
        field("role_word", Type::Text, "the role in the report's language"),
        or_none("timeline", Type::Number, "its timeline"),
    ]);
    Type::record([field("changes", Type::list(change), "all changes of roles")])
}

/// `run`.
pub fn run() -> Type {
    Type::record([
        field("id", Type::Text, "the id of the run"),
        field("started", Type::Text, "its start"),
        field("took_ms", Type::Number, "its duration"),
        or_none(
            "ready_after_ms",
            Type::Number,
            "the time from the start of the deployment until the cluster was ready",
        ),
        field("backend", Type::Text, "where the nodes run"),
        field("versions", Type::map(Type::Text), "the versions of the programs"),
    ])
}

/// `settings`.
pub fn settings() -> Type {
    Type::record([
        or_none("ttl_ms", Type::Number, "Patroni's `ttl`"),
        or_none("loop_wait_ms", Type::Number, "Patroni's `loop_wait`"),
        or_none("retry_timeout_ms", Type::Number, "Patroni's `retry_timeout`"),
        or_none("inter_ms", Type::Number, "HAProxy's `inter`"),
        or_none("fall", Type::Number, "HAProxy's `fall`"),
        or_none("rise", Type::Number, "HAProxy's `rise`"),
        field("other", Type::map(Type::Text), "other settings"),
        field("assumed", Type::list(Type::Text), "the settings that labrun has not read from an attached cluster"),
        or_none("rise_ms", Type::Number, "`rise` × `inter`"),
        or_none("rise_least_ms", Type::Number, "(`rise` − 1) × `inter`"),
        or_none("fall_ms", Type::Number, "`fall` × `inter`"),
    ])
}

/// `file:PATH`.
pub fn file() -> Type {
    Type::record([
        field("path", Type::Text, "the path"),
        or_none("reach", project::file(), "how it gets into a container"),
        field("lines", Type::Number, "the number of its lines"),
    ])
}
