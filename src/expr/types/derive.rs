//! Derives a type from a Rust struct, through the JSON Schema of what serde writes for it.

use std::any::TypeId;
use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::{LazyLock, Mutex, PoisonError};

use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde_json::Value;

use super::{Field, Fields, Presence, Type};

/// Each type is derived once and kept, so its texts can be `'static`.
static DERIVED: LazyLock<Mutex<HashMap<TypeId, Type>>> = LazyLock::new(Mutex::default);

impl Type {
    /// The type of the JSON of `T`. The comments of its fields become their descriptions.
    pub fn of<T: JsonSchema + 'static>() -> Type {
        let mut derived = DERIVED.lock().unwrap_or_else(PoisonError::into_inner);
        let is = derived.entry(TypeId::of::<T>()).or_insert_with(|| {
            let settings = SchemaSettings::default().for_serialize().with(|it| it.inline_subschemas = true);
            let schema = settings.into_generator().into_root_schema_for::<T>();
            type_of(Box::leak(Box::new(schema.to_value())))
        });
        is.clone()
    }
}

/// The type of the values other than null.
fn type_of(schema: &'static Value) -> Type {
    if let Some(words) = words_of(schema) {
        return Type::Word(words.leak());
    }

    let forms = forms_of(schema);
    match forms.as_slice() {
        [] => {}
        [only] => return type_of(only),
        all if all.iter().all(|form| form["properties"].is_object()) => return tagged_enum(all),
        _ => return Type::Any,
    }

    match type_names(schema).into_iter().find(|name| *name != "null") {
        Some("boolean") => Type::Bool,
        Some("integer" | "number") => Type::Number,
        Some("string") => Type::Text,
        Some("array") => Type::list(type_of(&schema["items"])),
        Some("object") if schema["properties"].is_object() => Type::record(fields_of(schema)),
        Some("object") => Type::map(type_of(&schema["additionalProperties"])),
        _ => Type::Any,
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn type_names(schema: &Value) -> Vec<&str> {
    let names = items(&schema["type"]).iter().chain([&schema["type"]]);
    names.filter_map(Value::as_str).collect()
}

fn alternatives(schema: &Value) -> impl Iterator<Item = &Value> {
    items(&schema["oneOf"]).iter().chain(items(&schema["anyOf"]))
}

/// The alternatives other than null.
fn forms_of(schema: &Value) -> Vec<&Value> {
    alternatives(schema).filter(|form| type_names(form) != ["null"]).collect()
}

/// The texts of an enum without data. Variants with comments are alternatives, and the others are one list.
fn words_of(schema: &Value) -> Option<Vec<&str>> {
    let own = items(&schema["enum"]).iter().chain([&schema["const"]]);
    let mut words: Vec<&str> = own.filter_map(Value::as_str).collect();
    for form in forms_of(schema) {
        words.extend(words_of(form)?);
    }
    (!words.is_empty()).then_some(words)
}

fn fields_of(schema: &'static Value) -> Fields {
    let mut fields = Fields::new();
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let presence = if !items(&schema["required"]).iter().any(|required| required == name) {
            Presence::Optional
        } else if can_be_null(field) {
            Presence::OrNone
        } else {
            Presence::Always
        };
        let about = as_phrase(field["description"].as_str().unwrap_or_default()).leak();
        fields.insert(Cow::Borrowed(name.as_str()), Field { is: type_of(field), presence, about });
    }
    fields
}

fn can_be_null(schema: &Value) -> bool {
    let names = type_names(schema);
    let is_any_value = names.is_empty() && alternatives(schema).next().is_none();
    is_any_value || names.contains(&"null") || alternatives(schema).any(can_be_null)
}

/// One record with the tag and the fields of all variants.
fn tagged_enum(variants: &[&'static Value]) -> Type {
    let mut fields = Fields::new();
    let mut tags = Vec::new();
    let mut tag_name = Cow::Borrowed("");
    for variant in variants {
        for (name, field) in fields_of(variant) {
            if let Some(tag) = variant["properties"][&*name]["const"].as_str() {
                tags.push(tag);
                tag_name = name;
            } else {
                fields.insert(name, Field { presence: Presence::Optional, ..field });
            }
        }
    }
    let tag = Field { is: Type::Word(tags.leak()), presence: Presence::Always, about: "its kind" };
    fields.shift_insert(0, tag_name, tag);
    Type::record(fields)
}

/// A comment as it stands in a table: on one line, without a capital letter and a full stop. Names such as HAProxy stay.
fn as_phrase(comment: &str) -> String {
    let line = comment.trim_end_matches('.').replace('\n', " ");
    let (first, rest) = line.split_at(line.find(' ').unwrap_or(line.len()));
    let is_name = first.chars().skip(1).any(char::is_uppercase);
    if is_name { line } else { first.to_lowercase() + rest }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Serialize;

    use super::super::{field, optional, or_none};
    use super::*;
    use labrun_locale::Text;

    #[derive(Serialize, JsonSchema)]
    #[serde(rename_all = "lowercase")]
    #[expect(dead_code)]
    enum Colour {
        Red,
        /// A comment makes it an alternative.
        Green,
    }

    #[derive(Serialize, JsonSchema)]
    #[serde(tag = "shape", rename_all = "lowercase")]
    #[expect(dead_code)]
    enum Shape {
        Point,
        Circle {
            /// Its radius.
            radius: u8,
        },
    }

    #[derive(Serialize, JsonSchema)]
    struct Part {
        /// HAProxy's counts,
        /// by name.
        counts: BTreeMap<String, u64>,
    }

    #[derive(Serialize, JsonSchema)]
    struct Whole {
        /// A colour.
        colour: Option<Colour>,
        /// `body` as JSON.
        body: Value,
        /// The reasons.
        #[serde(serialize_with = "labrun_locale::bilingual")]
        reasons: Vec<Text>,
        /// The shape.
        #[serde(skip_serializing_if = "Option::is_none")]
        shape: Option<Shape>,
        #[serde(flatten)]
        part: Part,
        #[serde(skip)]
        _own: bool,
    }

    #[test]
    fn a_struct_gives_the_type_of_its_json() {
        let shape = Type::record([
            field("shape", Type::Word(&["point", "circle"]), "its kind"),
            optional("radius", Type::Number, "its radius"),
        ]);
        let expected = Type::record([
            or_none("colour", Type::Word(&["red", "green"]), "a colour"),
            or_none("body", Type::Any, "`body` as JSON"),
            field("reasons", Type::list(Type::Any), "the reasons"),
            optional("shape", shape, "the shape"),
            field("counts", Type::map(Type::Number), "HAProxy's counts, by name"),
        ]);
        assert_eq!(Type::of::<Whole>(), expected);
    }
}
