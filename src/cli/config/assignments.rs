//! Reads `KEY=VALUE`, and finds values that the agents would ignore.

use labrun_formats::cluster::DynamicConfig;
use labrun_formats::config::{assignment, dynamic};
use serde_json::{Map, Value};

use crate::CliError;
use labrun_lab::localized;
use labrun_lab::patroni_keys::{SECTIONS, advice};

/// Settings to change.
#[derive(Debug, Clone, PartialEq)]
pub struct Assignments {
    /// The paths of keys, in the given order.
    paths: Vec<Vec<String>>,
    /// The same as a patch, in which `null` removes a key.
    pub patch: Map<String, Value>,
}

/// A changed setting: its key, the old and the new value.
pub type Change = (String, Option<Value>, Option<Value>);

impl Assignments {
    /// Reads a list of `KEY=VALUE`.
    pub fn parse(settings: &[String]) -> Result<Assignments, CliError> {
        let (mut paths, mut patch) = (Vec::new(), Map::new());
        for text in settings {
            let wrong = |why: String| CliError::BadSetting { setting: text.clone(), why, advice: None };
            let (key, value) =
                text.split_once('=').filter(|(key, value)| !key.is_empty() && !value.is_empty()).ok_or_else(|| {
                    wrong(localized!(
                        "нужен вид КЛЮЧ=ЗНАЧЕНИЕ, например ttl=20; удалить настройку: КЛЮЧ=null",
                        "the form is KEY=VALUE, such as ttl=20; KEY=null removes a setting"
                    ))
                })?;
            let value = labrun_lab::yaml::of_patroni(value).map_err(|error| wrong(error.to_string()))?;
            let path = assignment::path(key).unwrap_or_default();
            let clash = paths.iter().any(|other: &Vec<String>| other.starts_with(&path) || path.starts_with(other));
            if clash || !put(&mut patch, &path, value) {
                return Err(wrong(localized!("такой ключ уже указан или пуст", "the key is empty or given twice")));
            }
            paths.push(path);
        }
        Ok(Assignments { paths, patch })
    }

    /// PostgreSQL's parameters with their new values; `None` for those that are removed.
    pub fn parameters(&self) -> impl Iterator<Item = (String, Option<String>)> {
        let parameters = self.patch.get("postgresql").and_then(|postgresql| postgresql.get("parameters"));
        parameters.and_then(Value::as_object).into_iter().flatten().map(|(name, value)| {
            let value = match value {
                Value::Null => None,
                Value::Bool(value) => Some(if *value { "on" } else { "off" }.to_owned()),
                Value::String(text) => Some(text.clone()),
                other => Some(other.to_string()),
            };
            (name.to_ascii_lowercase(), value)
        })
    }

    /// The settings with their values before and after the change.
    pub fn changes(&self, before: &Map<String, Value>, after: &Map<String, Value>) -> Vec<Change> {
        let at = |config: &Map<String, Value>, path: &[String]| {
            let (first, rest) = path.split_first()?;
            rest.iter().try_fold(config.get(first)?, |value, key| value.get(key)).cloned()
        };
        self.paths.iter().map(|path| (path.join("."), at(before, path), at(after, path))).collect()
    }
}

/// Adds a value at a path. This fails if there is another value above it.
fn put(map: &mut Map<String, Value>, path: &[String], value: Value) -> bool {
    match path {
        [] => false,
        [key] => map.insert(key.clone(), value).is_none(),
        [key, rest @ ..] => {
            let below = map.entry(key.clone()).or_insert_with(|| Value::Object(Map::new()));
            below.as_object_mut().is_some_and(|below| put(below, rest, value))
        }
    }
}

/// Rejects unknown keys and values that the agents would ignore.
pub fn check(config: &Map<String, Value>, new: &Assignments) -> Result<(), CliError> {
    for path in &new.paths {
        // Keys that are already set can be removed, whatever they are.
        let mut known = Some(config);
        for (depth, key) in path.iter().enumerate() {
            let above = path[..depth].iter().map(String::as_str);
            let section = ["bootstrap", "dcs"].into_iter().chain(above).collect::<Vec<_>>().join(".");
            let section = SECTIONS.iter().find(|known| known.path == section);
            let is_set = known.is_some_and(|known| known.contains_key(key));
            if let Some(section) = section.filter(|section| !is_set && !section.keys.contains(&key.as_str())) {
                return Err(CliError::BadSetting {
                    setting: path.join("."),
                    why: localized!("Patroni не читает `{key}`", "Patroni does not read `{key}`"),
                    advice: Some(advice(section.path, key, labrun_lab::model::AgentKind::Labrun).to_string()),
                });
            }
            known = known.and_then(|known| known.get(key)?.as_object());
        }
    }
    let mut patched = DynamicConfig(config.clone());
    patched.patch(&new.patch);
    let mistakes = dynamic::mistakes_of_patch(&patched.0, &new.patch);
    match mistakes.first() {
        Some(first) => {
            let why = first.reason.clone();
            Err(CliError::BadSetting { setting: first.path.join("."), why, advice: None })
        }
        None => Ok(()),
    }
}

/// A value as it is printed.
pub fn shown(value: Option<&Value>) -> String {
    match value {
        None => localized!("не задано", "not set"),
        Some(Value::String(text)) => text.clone(),
        Some(other) => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn parsed(settings: &[&str]) -> Result<Assignments, CliError> {
        Assignments::parse(&settings.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>())
    }

    #[test]
    fn settings_become_a_patch() {
        let settings = [
            "ttl=20",
            "pause=null",
            "synchronous_mode=quorum",
            "postgresql.parameters.pg_stat_statements.max=500",
            "postgresql.parameters.Work_Mem=8MB",
            "slots.feed={type: logical, database: postgres, plugin: pgoutput}",
        ];
        let parsed = parsed(&settings).unwrap();
        let expected = json!({
            "ttl": 20, "pause": null, "synchronous_mode": "quorum",
            "postgresql": {"parameters": {"pg_stat_statements.max": 500, "Work_Mem": "8MB"}},
            "slots": {"feed": {"type": "logical", "database": "postgres", "plugin": "pgoutput"}},
        });
        assert_eq!(Value::Object(parsed.patch.clone()), expected);
        let parameters: Vec<_> = parsed.parameters().collect();
        assert_eq!(parameters[1], ("work_mem".to_owned(), Some("8MB".to_owned())));
    }

    #[test]
    fn what_is_not_a_setting_is_rejected() {
        for settings in
            [&["ttl"][..], &["=5"], &["ttl="], &["ttl=20", "ttl=30"], &["slots=null", "slots.a=null"], &["a..b=1"]]
        {
            assert!(matches!(parsed(settings), Err(CliError::BadSetting { .. })), "{settings:?}");
        }
    }

    #[test]
    fn settings_that_the_agents_would_ignore_are_rejected() {
        let config = json!({"ttl": 30, "own": {"a": 1}, "postgresql": {"parameters": {"work_mem": "4MB"}}});
        let config = config.as_object().unwrap();
        let why = |setting: &str| match check(config, &parsed(&[setting]).unwrap()) {
            Err(CliError::BadSetting { setting, why, advice }) => {
                format!("{setting}: {why} {}", advice.unwrap_or_default())
            }
            other => format!("{other:?}"),
        };
        assert_eq!(why("tll=20"), "tll: Patroni does not read `tll` did you mean `ttl`?");
        assert!(why("ttl=soon").starts_with("ttl: must be a number of seconds"), "{}", why("ttl=soon"));
        assert!(why("postgresql.parameters.max_connections=3").contains("at least 25"));
        assert!(why("postgresql.data_dir=/x").starts_with("postgresql.data_dir: Patroni does not read `data_dir`"));
        for right in
            ["ttl=20", "own=null", "own.a=2", "postgresql.parameters.work_mem=8MB", "postgresql.use_slots=false"]
        {
            assert_eq!(why(right), "Ok(())", "{right}");
        }
    }
}
