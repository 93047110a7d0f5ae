//! Compares values with their types.

use serde_json::Value;

use super::{Field, Fields, Presence, Type};

/// Returns values for templates. Debug builds compare them with their type, so that the tables of types always
/// describe the real values.
pub fn described(values: Value, is: impl FnOnce() -> Type) -> Value {
    debug_assert_eq!(is().differences("values", &values), Vec::<String>::new());
    values
}

impl Type {
    /// How a value differs from this type. `path` is the name of the value.
    pub fn differences(&self, path: &str, value: &Value) -> Vec<String> {
        let fits = match (self, value) {
            (Type::Any, _) | (Type::Null, Value::Null) => true,
            (Type::Bool, Value::Bool(_)) | (Type::Number, Value::Number(_)) | (Type::Text, Value::String(_)) => true,
            (Type::Word(words), Value::String(text)) => words.contains(&text.as_str()),
            (Type::List(item), Value::Array(items)) => {
                let each = items.iter().enumerate();
                return each.flat_map(|(at, one)| item.differences(&format!("{path}[{at}]"), one)).collect();
            }
            (Type::Tuple(types), Value::Array(items)) if types.len() == items.len() => {
                let pairs = types.iter().zip(items).enumerate();
                return pairs.flat_map(|(at, (is, one))| is.differences(&format!("{path}[{at}]"), one)).collect();
            }
            (Type::Map(is), Value::Object(map)) => {
                return map.iter().flat_map(|(key, one)| is.differences(&format!("{path}.{key}"), one)).collect();
            }
            (Type::Record(fields) | Type::Open(fields), Value::Object(map)) => {
                let unknown =
                    map.keys().filter(|key| matches!(self, Type::Record(_)) && !fields.contains_key(key.as_str()));
                let unknown = unknown.map(|key| format!("{path}.{key} is not in the table"));
                return unknown.chain(of_fields(fields, path, value)).collect();
            }
            _ => false,
        };
        if fits { Vec::new() } else { vec![format!("{path} is {value}, but the table says {self:?}")] }
    }
}

fn of_fields<'a>(fields: &'a Fields, path: &'a str, value: &'a Value) -> impl Iterator<Item = String> + 'a {
    fields.iter().flat_map(move |(name, Field { is, presence, .. })| {
        let path = format!("{path}.{name}");
        match (value.get(&**name), presence) {
            (None, Presence::Optional) | (Some(Value::Null), Presence::OrNone) => Vec::new(),
            (None, _) => vec![format!("{path} is missing")],
            (Some(one), _) => is.differences(&path, one),
        }
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::{field, optional, or_none};
    use super::*;

    #[test]
    fn differences_are_found_at_any_depth() {
        let is = Type::record([
            field("a", Type::list(Type::Word(&["leader", "replica"])), ""),
            or_none("b", Type::map(Type::Number), ""),
            optional("c", Type::Bool, ""),
        ]);
        assert_eq!(is.differences("x", &json!({"a": ["leader"], "b": null})), Vec::<String>::new());
        for (value, difference) in [
            (json!({"a": ["leadr"], "b": null}), "x.a[0] is \"leadr\""),
            (json!({"a": [], "b": {"k": "v"}}), "x.b.k is \"v\""),
            (json!({"a": [], "b": null, "c": null}), "x.c is null"),
            (json!({"a": []}), "x.b is missing"),
            (json!({"a": [], "b": null, "d": 1}), "x.d is not in the table"),
        ] {
            let found = is.differences("x", &value);
            assert!(found.len() == 1 && found[0].starts_with(difference), "{found:?}");
        }
    }
}
