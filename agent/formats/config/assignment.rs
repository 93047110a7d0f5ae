//! `KEY=VALUE` for the dynamic configuration, as `labrun config` and `labrun-agent ctl edit-config` take it.

use serde_json::{Map, Value};

/// The keys above PostgreSQL's parameters, whose names can contain dots.
const PARAMETERS: &str = "postgresql.parameters.";

/// The keys in `a.b.c`; `None` if one of them is empty.
pub fn path(key: &str) -> Option<Vec<String>> {
    let keys: Vec<&str> = match key.strip_prefix(PARAMETERS) {
        Some(name) => PARAMETERS.split_terminator('.').chain([name]).collect(),
        None => key.split('.').collect(),
    };
    (!keys.contains(&"")).then(|| keys.into_iter().map(str::to_owned).collect())
}

/// Replaces the value at a path. `null` removes it, together with the sections that this leaves empty.
pub fn set(settings: &mut Map<String, Value>, path: &[String], value: Value) {
    let Some((key, below)) = path.split_first() else { return };
    let value = match (below, settings.get(key)) {
        ([], _) => value,
        (_, None) if value.is_null() => return,
        (_, Some(other)) if value.is_null() && !other.is_object() => return,
        (_, section) => {
            let mut section = section.and_then(Value::as_object).cloned().unwrap_or_default();
            set(&mut section, below, value);
            if section.is_empty() { Value::Null } else { Value::Object(section) }
        }
    };
    match value {
        Value::Null => settings.shift_remove(key),
        value => settings.insert(key.clone(), value),
    };
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn null_removes_a_setting_and_the_sections_that_it_leaves_empty() {
        let after = |key: &str, value: Value| {
            let mut settings = Map::from_iter([("a".to_owned(), json!({"b": {"c": 1}})), ("ttl".to_owned(), json!(9))]);
            set(&mut settings, &path(key).unwrap(), value);
            Value::Object(settings)
        };
        assert_eq!(after("a.b.c", Value::Null), json!({"ttl": 9}));
        assert_eq!(after("ttl.x", Value::Null), after("x.y", Value::Null));
        assert_eq!(after("a", json!({"d": 2}))["a"], json!({"d": 2}));
        assert_eq!(after("postgresql.parameters.x.y", json!(1))["postgresql"], json!({"parameters": {"x.y": 1}}));
        assert_eq!(path("a..b"), None);
    }
}
