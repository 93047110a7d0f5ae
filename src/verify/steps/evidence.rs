//! Adds to a fact's output the values that its step reads, if the usual output does not show them.

use serde_json::Value;

use super::bounded;
use crate::Observation;
use crate::conditions::words::{expressions, has_word, mentions};
use labrun_lab::model::{MASK, Step, StepAction};
use labrun_lab::results::TIMES;
use labrun_lab::steps::is_secret_name;

/// The longest value that is added, in characters.
const MAX_VALUE: usize = 2_000;

/// The output of an action with these values of its `result`.
pub(super) fn completed(output: String, step: &Step, result: &Value) -> String {
    let fields = |of: &Value, prefix: &str, names: &[&str]| -> Vec<String> {
        let read = names.iter().filter(|name| !of[**name].is_null() && mentions(step, name));
        read.map(|name| format!("({prefix}{name}: {})", plain(&of[*name]))).collect()
    };
    let added = match &step.action {
        StepAction::Http(_) if mentions(step, "headers") => return with_headers(output, step, result),
        StepAction::Exec(_) => fields(result, "exit ", &["code"]),
        StepAction::Logs(_) => fields(result, "", &["count"]),
        StepAction::Edit(_) => fields(result, "", &["changed"]),
        StepAction::Dcs(_) if result["exists"] == true => fields(result, "", &["owner", "children"]),
        StepAction::Cluster(_) | StepAction::Wait(_) => {
            let cluster = &result["cluster"];
            let members = cluster["members"].as_array().map_or(&[][..], Vec::as_slice);
            let mut added = fields(cluster, "", &["synchronous"]);
            // The role `down` hides what the store says about a node.
            if members.iter().any(|member| member["role"] == "down") {
                added.extend(fields(cluster, "", &["leader", "sync_standbys"]));
            }
            for member in members {
                added.extend(fields(member, &format!("{} ", plain(&member["node"])), &["primary", "lsn", "connect"]));
            }
            added
        }
        _ => Vec::new(),
    };
    if added.is_empty() { output } else { format!("{output}\n{}", added.join(" ")).trim_start_matches('\n').to_owned() }
}

/// Adds the step's duration and the run's clock to a result.
pub(crate) fn add_times(seen: &mut Observation, step: &Step, began_ms: u64, now_ms: u64) {
    let Value::Object(result) = &mut seen.value else { return };
    for ((name, _), ms) in TIMES.into_iter().zip([now_ms.saturating_sub(began_ms), now_ms]) {
        result.insert(name.to_owned(), ms.into());
        if mentions(step, name) {
            seen.output = format!("{}\n({name}: {ms})", seen.output).trim_start_matches('\n').to_owned();
        }
    }
}

/// Inserts all headers after the status, because a condition can also be about one that is missing. Those that the step
/// names come first, because pictures show only the first lines.
fn with_headers(output: String, step: &Step, result: &Value) -> String {
    let mut headers = Vec::from_iter(result["headers"].as_object().into_iter().flatten());
    let Some((status, body)) = output.split_once('\n').filter(|_| !headers.is_empty()) else { return output };
    let written = expressions(step).join(" ").to_lowercase();
    headers.sort_by_key(|(name, _)| !has_word(&written, name));
    let line = |(name, value): (&String, &Value)| match is_secret_name(name) {
        true => format!("{name}: {MASK}\n"),
        false => format!("{name}: {}\n", plain(value)),
    };
    format!("{status}\n{}\n{body}", headers.into_iter().map(line).collect::<String>())
}

/// A single text is not cut, because a secret in it would then not be found.
fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) if items.is_empty() => "none".to_owned(),
        Value::Array(items) => bounded(&items.iter().map(plain).collect::<Vec<_>>().join(", "), MAX_VALUE),
        other => other.to_string(),
    }
}

/// The command that sends a query without quotes to each of these nodes or entry points.
pub(super) fn query_on_each<'a>(targets: impl Iterator<Item = &'a str>, query: &str) -> String {
    Vec::from_iter(targets.map(|on| format!("labrun sql --on {on} '{query}'"))).join("; ")
}
