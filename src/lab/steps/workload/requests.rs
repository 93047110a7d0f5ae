//! What differs for a workload that sends HTTP requests.

use super::{WorkloadStart, table};
use crate::steps::HttpStep;
use crate::steps::prelude::*;
use crate::text;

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
