//! What differs for a workload that sends HTTP requests.

use std::borrow::Cow;

use super::{WorkloadStart, table};
use crate::steps::HttpStep;
use crate::steps::prelude::*;
use crate::text;
use crate::types::workload::VERDICTS;
use crate::types::{Field, Presence};

pub(super) fn preview(start: &WorkloadStart, request: &HttpStep, fill: Fill<'_>) -> Preview {
    let (name, clients, ms) = (&start.name, start.clients, start.interval().as_millis());
    let summary = text!(
        "запускает нагрузку `{name}`: каждый клиент (их {clients}) отправляет HTTP-запрос каждые {ms} мс; нагрузка \
             продолжается и между командами",
        "starts workload `{name}`: {clients} clients each send an HTTP request every {ms} ms; it continues between commands"
    );
    let Preview { data, code, .. } = request.preview(fill);
    let options =
        json!({"workload": name, "http": data["http"], "clients": clients, "every_ms": u64::try_from(ms).ok()});
    Preview::new(summary, json!({"start": options}), code)
}

pub(super) fn mistakes(start: &WorkloadStart, request: &HttpStep) -> Vec<Mistake> {
    in_request(request.mistakes()).into_iter().chain(without_sql(start, "http")).collect()
}

/// The mistakes in the common options of a workload that has the key `kind` instead of SQL.
pub(super) fn without_sql(start: &WorkloadStart, kind: &str) -> Vec<Mistake> {
    let of_sql = [
        ("table", start.table != table()),
        ("paths", !start.paths.is_empty()),
        ("clusters", !start.clusters.is_empty()),
        ("connect", start.connect.is_some()),
        ("readers", start.readers > 0),
        ("keys", start.keys.is_some()),
    ];
    let mut found = Vec::new();
    for (key, _) in of_sql.into_iter().filter(|(_, is_set)| *is_set) {
        let message = text!("`{kind}` и `{key}` нельзя указать вместе", "`{kind}` and `{key}` cannot be used together");
        let help = text!(
            "`{key}` относится к SQL; запустите для SQL вторую нагрузку",
            "`{key}` is for SQL; start a second workload for that"
        );
        found.push(Mistake::new(Code::UnknownValue, &["start", key], message, help).at_key());
    }
    if start.clients == 0 {
        let message = text!("у нагрузки нет клиентов", "the workload has no clients");
        let help = text!("напишите 1 или больше", "write 1 or more");
        found.push(Mistake::new(Code::UnknownValue, &["start", "clients"], message, help));
    }
    found
}

/// The mistakes of a request, with their paths in the workload.
pub(super) fn in_request(mut mistakes: Vec<Mistake>) -> Vec<Mistake> {
    for mistake in &mut mistakes {
        mistake.keys.splice(..0, ["start", "http"].map(str::to_owned));
    }
    mistakes
}

pub(super) fn started() -> Type {
    Type::record([
        field("name", Type::Text, "its name"),
        field("node", Type::Text, "the node that gets the requests"),
        field("paths", Type::list(Type::Text), "its paths"),
    ])
}

pub(super) fn stopped() -> Type {
    let path = Type::record([
        field("acked", Type::Number, "successful requests"),
        field("rejected", Type::Number, "requests without a connection, or with a wrong response"),
        field("rejected_by", Type::map(Type::Number), "their number by cause: the status, `body` or `connect`"),
        field("indeterminate", Type::Number, "requests that were sent but got no complete response"),
        field("acked_before_fault", Type::Number, "successful requests before the first fault"),
        field("acked_after_fault", Type::Number, "successful requests that were sent after it"),
        or_none("gap_ms", Type::Number, "the longest time between two successful requests"),
        or_none("gap_from", Type::Number, "its start, in ms since the start of the run"),
        or_none("gap_to", Type::Number, "its end"),
        field("gap_closed", Type::Bool, "whether there was a successful request before and after it"),
        optional("gap_ongoing", Type::Bool, "whether successful requests had not resumed when the clients stopped"),
        field("clients", Type::Number, "the number of clients"),
        or_none("clients_back", Type::Number, "how many of them had a successful request after the first fault"),
        or_none("clients_back_ms", Type::Number, "the time from the first fault until all clients had one"),
    ]);
    Type::record([
        field("requests", Type::Number, "all requests"),
        field("acked", Type::Number, "successful requests"),
        field("failed", Type::Number, "the other requests"),
        field("acked_during_fault", Type::Number, "successful requests that were sent after the first fault"),
        field("answers", Type::map(Type::Number), "the successful requests, by the text that `expect_body` matched"),
        field(
            "paths",
            Type::record([field(WorkloadStart::HTTP_PATH, path, "its only path")]),
            "the results of each path",
        ),
        field(
            "verdict",
            Type::Word(VERDICTS),
            "`fail` if a body did not match, `inconclusive` if no request succeeded",
        ),
        field("per_second", Type::Number, "requests per second"),
        or_none("stalled_ms", Type::Number, "the longest delay that labrun itself caused a client"),
    ])
}

/// The result of a workload that another check has started, which can be of any kind.
pub(super) fn stopped_or(of_sql: &Type) -> Type {
    let mut all: IndexMap<Cow<'static, str>, Field> =
        of_sql.fields().map(|fields| (**fields).clone()).unwrap_or_default();
    for (name, field) in
        [stopped(), super::commands::stopped(None)].iter().filter_map(Type::fields).flat_map(|fields| fields.iter())
    {
        all.entry(name.clone()).or_insert_with(|| Field { presence: Presence::Optional, ..field.clone() });
    }
    Type::record(all)
}
