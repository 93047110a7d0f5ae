//! The JSON Schemas of labs and checks, derived from the model. Editors use them for completion and validation, and
//! `load::shape` validates with them. They are committed as `schema/lab.schema.json` and `schema/check.schema.json`.

use std::sync::LazyLock;

use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};

use super::model::{CheckFile, LabFile};
use super::results::ResultSection;
use super::types::reference;

/// Where the schemas are published.
const ID: &str = "https://labrun.dev/schema";

/// The schema of `lab.yaml`.
pub fn lab() -> &'static Value {
    static SCHEMA: LazyLock<Value> = LazyLock::new(|| with_results(of::<LabFile>("lab", "A labrun lab (labrun/v1)")));
    &SCHEMA
}

/// The schema of a file in `checks/`.
pub fn check() -> &'static Value {
    static SCHEMA: LazyLock<Value> =
        LazyLock::new(|| with_results(of::<CheckFile>("check", "A check of a labrun lab (labrun/v1)")));
    &SCHEMA
}

fn with_results(mut schema: Value) -> Value {
    crate::results::sections().iter().for_each(|result| describe(&mut schema, result));
    schema
}

/// Adds the fields of a step's result to the step's description, which editors show.
fn describe(schema: &mut Value, result: &ResultSection) {
    if let Some(Value::String(about)) = schema.pointer_mut(&format!("{}/description", result.schema)) {
        about.push_str(" The result:\n");
        about.push_str(&reference::list(&result.is));
    }
}

/// The file names and texts of the committed schemas.
pub fn files() -> [(&'static str, String); 2] {
    let text = |schema: &Value| format!("{schema:#}\n");
    [("lab.schema.json", text(lab())), ("check.schema.json", text(check()))]
}

/// Generates and cleans up the schema of a kind of file.
pub fn of<T: JsonSchema>(name: &str, title: &str) -> Value {
    let mut schema = SchemaSettings::draft2020_12().into_generator().into_root_schema_for::<T>().to_value();
    tidy(&mut schema);
    schema["$id"] = json!(format!("{ID}/{name}.schema.json"));
    schema["title"] = json!(title);
    schema
}

/// Removes `null` from optional keys, because they are omitted instead, and removes details that only apply to Rust.
fn tidy(schema: &mut Value) {
    match schema {
        Value::Object(map) => {
            drop_null(map);
            map.shift_remove("writeOnly");
            if map.get("default").is_some_and(|value| value.is_null() || value.is_object() || value.is_array()) {
                map.remove("default");
            }
            if map.get("format").and_then(Value::as_str).is_some_and(|format| format.starts_with("uint")) {
                map.remove("format");
            }
            for (key, value) in map.iter_mut() {
                match value {
                    // Here, keys are names of the lab format, not keywords of JSON Schema.
                    Value::Object(named) if key == "properties" || key == "$defs" => {
                        named.values_mut().for_each(tidy);
                    }
                    value => tidy(value),
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(tidy),
        _ => {}
    }
}

fn drop_null(map: &mut Map<String, Value>) {
    if let Some(Value::Array(types)) = map.get("type") {
        let types: Vec<_> = types.iter().filter(|name| **name != "null").cloned().collect();
        if let [only] = types.as_slice() {
            map.insert("type".to_owned(), only.clone());
        }
    }
    if let Some(Value::Array(choices)) = map.get("anyOf") {
        let choices: Vec<_> = choices.iter().filter(|choice| **choice != json!({"type": "null"})).cloned().collect();
        if let [Value::Object(only)] = choices.as_slice() {
            map.remove("anyOf");
            let (only, described) = (only.clone(), map.contains_key("description"));
            map.extend(only.into_iter().filter(|(key, _)| !(described && key == "description")));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{env, fs};

    use super::*;

    /// `LABRUN_WRITE_SCHEMA=1 cargo test schema` updates the files.
    #[test]
    fn the_committed_schemas_are_current() {
        for (name, text) in files() {
            let path = format!("{}/../../schema/{name}", env!("CARGO_MANIFEST_DIR"));
            if env::var_os("LABRUN_WRITE_SCHEMA").is_some() {
                fs::write(&path, &text).expect("write");
            }
            let committed = fs::read_to_string(&path).unwrap_or_default();
            assert!(committed == text, "{path} is not current: run `LABRUN_WRITE_SCHEMA=1 cargo test schema`");
        }
    }

    #[test]
    fn every_key_has_a_description() {
        fn walk(value: &Value, path: &str) {
            for (key, property) in value["properties"].as_object().into_iter().flatten() {
                let plain = property.get("const").is_some();
                assert!(plain || property.get("description").is_some(), "{path}.{key} has no description");
            }
            match value {
                Value::Object(map) => map.iter().for_each(|(key, value)| walk(value, &format!("{path}.{key}"))),
                Value::Array(items) => items.iter().for_each(|item| walk(item, path)),
                _ => {}
            }
        }
        walk(lab(), "lab");
        walk(check(), "check");
    }

    #[test]
    fn every_result_is_in_the_description_of_its_step() {
        for result in crate::results::sections() {
            let about = check().pointer(&format!("{}/description", result.schema)).and_then(Value::as_str);
            let about = about.expect(result.title);
            for name in result.is.fields().expect("fields").keys() {
                assert!(about.contains(&format!("`{name}`: ")), "{}: {about}", result.title);
            }
        }
    }

    #[test]
    fn no_value_can_be_null() {
        fn walk(value: &Value) -> bool {
            match value {
                Value::Null => true,
                Value::String(text) => text == "null",
                Value::Array(items) => items.iter().any(walk),
                Value::Object(map) => map.values().any(walk),
                _ => false,
            }
        }
        assert!(!walk(lab()) && !walk(check()));
    }
}
