//! The JSON Schema of a mapping that has exactly one of several keys.

use schemars::Schema;
use serde_json::{Value, json};

/// For types that require exactly one of several keys: turns the keys into normal properties, so that unknown keys are
/// rejected and editors complete all keys.
pub fn exactly_one(schema: &mut Schema) {
    let Some(map) = schema.as_object_mut() else { return };
    let Some(Value::Array(choices)) = map.remove("oneOf") else { return };
    let mut required = Vec::new();
    let mut properties = map.get("properties").and_then(Value::as_object).cloned().unwrap_or_default();
    for choice in &choices {
        for (key, value) in choice["properties"].as_object().into_iter().flatten() {
            let mut value = value.clone();
            if let (Some(about), Value::Object(value)) = (choice.get("description"), &mut value) {
                value.insert("description".to_owned(), about.clone());
            }
            properties.insert(key.clone(), value);
            required.push(json!({"required": [key]}));
        }
    }
    map.insert("type".to_owned(), json!("object"));
    map.insert("properties".to_owned(), Value::Object(properties));
    map.insert("oneOf".to_owned(), Value::Array(required));
    map.insert("additionalProperties".to_owned(), json!(false));
}
