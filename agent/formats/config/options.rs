//! Lists of options for initdb, pg_basebackup and pg_rewind.

use serde_json::Value;

use super::dynamic::{Mistake, must_be};
use super::reader::scalar;

/// An option in a list such as `initdb:`: `- data-checksums` or `- encoding: UTF8`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListOption {
    pub name: String,
    pub value: Option<String>,
}

impl ListOption {
    /// The option as a long command-line option.
    pub fn argument(&self) -> String {
        match &self.value {
            Some(value) => format!("--{}={value}", self.name),
            None => format!("--{}", self.name),
        }
    }
}

/// Parses a list or a mapping of options.
pub(super) fn list_options(value: Option<&Value>) -> Vec<ListOption> {
    match value {
        Some(Value::Array(items)) => items.iter().flat_map(options).collect(),
        Some(map @ Value::Object(_)) => options(map),
        _ => Vec::new(),
    }
}

fn options(item: &Value) -> Vec<ListOption> {
    let Value::Object(map) = item else {
        return scalar(item).map(|name| ListOption { name, value: None }).into_iter().collect();
    };
    // No option of these programs takes a boolean, so `verbose: true` can only mean `--verbose`.
    let wanted = map.iter().filter(|(_, value)| value.as_bool() != Some(false));
    let value = |value: &Value| scalar(value).filter(|_| !value.is_boolean()).map(unquoted);
    wanted.map(|(name, given)| ListOption { name: name.clone(), value: value(given) }).collect()
}

/// Like Patroni, removes quotes that were meant for a shell.
fn unquoted(text: String) -> String {
    match shlex::split(&text).filter(|_| text.starts_with(['\'', '"'])).as_deref() {
        Some([word]) => word.clone(),
        _ => text,
    }
}

/// Options of pg_rewind that the agent sets itself, and those with which it succeeds without a rewind.
const NOT_FOR_REWIND: [&str; 10] = [
    "target-pgdata",
    "source-pgdata",
    "source-server",
    "write-recovery-conf",
    "dry-run",
    "restore-target-wal",
    "config-file",
    "no-ensure-shutdown",
    "version",
    "help",
];

/// pg_rewind also accepts the beginning of an option's name.
fn is_for_rewind(option: &ListOption) -> bool {
    let name = option.name.split('=').next().unwrap_or_default();
    !NOT_FOR_REWIND.iter().any(|refused| refused.starts_with(name))
}

/// The allowed options in `postgresql.rewind`. A mapping there is probably the user of pg_rewind with too little
/// indentation, and its password must not get onto a command line.
pub(super) fn for_rewind(value: Option<&Value>) -> Vec<ListOption> {
    list_options(value.filter(|value| value.is_array())).into_iter().filter(is_for_rewind).collect()
}

pub(super) fn rewind_mistakes(value: &Value) -> Vec<Mistake> {
    if !value.is_array() {
        return vec![Mistake::here(must_be("a list of options", value))];
    }
    let refused = list_options(Some(value)).into_iter().filter(|option| !is_for_rewind(option));
    let name = |option: ListOption| option.name.split('=').next().unwrap_or_default().to_owned();
    refused.map(|option| Mistake::here(format!("must not contain `{}`", name(option)))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn arguments(options: Vec<ListOption>) -> Vec<String> {
        options.iter().map(ListOption::argument).collect()
    }

    #[test]
    fn option_lists_contain_strings_and_key_value_pairs() {
        let value = json!(["data-checksums", {"encoding": "UTF8"}, {"wal-segsize": 64}]);
        assert_eq!(arguments(list_options(Some(&value))), ["--data-checksums", "--encoding=UTF8", "--wal-segsize=64"]);
    }

    #[test]
    fn booleans_switch_options_and_quotes_for_a_shell_are_removed() {
        let value = json!({"verbose": true, "progress": false, "max-rate": "'100M'", "label": "it's"});
        assert_eq!(arguments(list_options(Some(&value))), ["--verbose", "--max-rate=100M", "--label=it's"]);
    }

    #[test]
    fn options_that_would_break_a_rewind_are_reported_and_left_out() {
        let value = json!(["progress", "dry", {"sync-method": "syncfs"}, "source-server=password=x"]);
        assert_eq!(arguments(for_rewind(Some(&value))), ["--progress", "--sync-method=syncfs"]);
        let reasons: Vec<_> = rewind_mistakes(&value).into_iter().map(|mistake| mistake.reason).collect();
        assert_eq!(reasons, ["must not contain `dry`", "must not contain `source-server`"]);
        let user = json!({"username": "rewinder", "password": "x"});
        assert_eq!((for_rewind(Some(&user)).len(), rewind_mistakes(&user).len()), (0, 1));
    }
}
