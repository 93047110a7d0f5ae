//! Compares the output of `--json` with its shape in a released version: the path and the type of each value. Fields may
//! be added. With `LABRUN_SHAPES_FROM=PROGRAM`, the tests run that program instead, and write the shapes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::command_result::CommandResult;

pub const LANGUAGES: [&str; 2] = ["en", "ru"];

/// The types at each path. The items of a list have the same path.
type Shape = BTreeMap<String, BTreeSet<String>>;

fn released_program() -> Option<PathBuf> {
    std::env::var_os("LABRUN_SHAPES_FROM").map(PathBuf::from)
}

/// The labrun to run.
pub fn program() -> PathBuf {
    released_program().unwrap_or_else(|| env!("CARGO_BIN_EXE_labrun").into())
}

pub fn file(group: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/compatibility/shapes/{group}.txt"))
}

/// The outputs of one test, by the name of their case. A name begins with its command.
pub struct Shapes {
    group: &'static str,
    seen: BTreeMap<String, Vec<Shape>>,
}

impl Shapes {
    pub fn new(group: &'static str) -> Shapes {
        Shapes { group, seen: BTreeMap::new() }
    }

    /// Adds a command's output, which is one value or a value on each line.
    #[track_caller]
    pub fn add(&mut self, case: &str, result: &CommandResult) {
        let mut shape = Shape::from([("exit".to_owned(), BTreeSet::from([result.code.to_string()]))]);
        for value in serde_json::Deserializer::from_str(&result.out).into_iter::<Value>() {
            let value = value.unwrap_or_else(|error| panic!("{case}: {error}\n{}", result.all()));
            let kinds = ["message", "event"].iter().filter_map(|key| value[key].as_str());
            let kind: String = kinds.map(|kind| format!("({kind})")).collect();
            // Whether a step waits, and what is noticed meanwhile, depends on the speed of the machine.
            if !["(waiting)", "(role_changed)"].contains(&kind.as_str()) {
                collect(&mut shape, format!("${kind}"), &value);
            }
        }
        assert!(shape.len() > 1, "{case} has printed no JSON:\n{}", result.all());
        self.seen.entry(case.to_owned()).or_default().push(shape);
    }

    #[track_caller]
    pub fn compare(self) {
        if released_program().is_some() {
            return self.write();
        }
        let expected = read(self.group);
        assert_eq!(Vec::from_iter(self.seen.keys()), Vec::from_iter(expected.keys()), "the cases have changed");
        let mut wrong = BTreeSet::new();
        for (case, shapes) in &self.seen {
            let found = shapes.iter().flat_map(|shape| differences(&expected[case], shape));
            wrong.extend(found.map(|difference| format!("{case}: {difference}\n")));
        }
        assert!(
            wrong.is_empty(),
            "`--json` differs from {}:\n{}",
            file(self.group).display(),
            String::from_iter(wrong)
        );
    }

    /// Only the paths that every output of a case has.
    fn write(&self) {
        let mut text = String::new();
        for (case, shapes) in &self.seen {
            text += &format!("{case}\n");
            for path in shapes[0].keys().filter(|path| shapes.iter().all(|shape| shape.contains_key(*path))) {
                let types: BTreeSet<_> = shapes.iter().flat_map(|shape| &shape[path]).map(String::as_str).collect();
                text += &format!("  {path} {}\n", Vec::from_iter(types).join("|"));
            }
        }
        std::fs::write(file(self.group), text).unwrap();
    }
}

fn collect(shape: &mut Shape, path: String, value: &Value) {
    // An outage has this field only if a second phase is long, which depends on the speed of the machine.
    if path.ends_with(".outages[].causes") {
        return;
    }
    let kind = match value {
        Value::Null => "null",
        Value::Bool(_) => "bool",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(items) => {
            items.iter().for_each(|item| collect(shape, format!("{path}[]"), item));
            "list"
        }
        Value::Object(fields) if fields.len() == 2 && fields.contains_key("ru") && fields.contains_key("en") => {
            "{ru,en}"
        }
        // The results of steps have declared types, and the keys of `seen_by` are whatever was seen in time.
        Value::Object(_) if path.ends_with(".fact.value") || path.ends_with(".seen_by") => "object",
        Value::Object(fields) => {
            fields.iter().for_each(|(key, field)| collect(shape, format!("{path}.{key}"), field));
            "object"
        }
    };
    shape.entry(path).or_default().insert(kind.to_owned());
}

fn read(group: &str) -> BTreeMap<String, Shape> {
    let (mut cases, mut case) = (BTreeMap::<String, Shape>::new(), "");
    let text = std::fs::read_to_string(file(group)).unwrap();
    for line in text.lines() {
        match line.strip_prefix("  ").and_then(|line| line.rsplit_once(' ')) {
            Some((path, types)) => {
                let types = types.split('|').map(str::to_owned).collect();
                cases.entry(case.to_owned()).or_default().insert(path.to_owned(), types);
            }
            None => case = line,
        }
    }
    cases
}

fn differences(expected: &Shape, found: &Shape) -> Vec<String> {
    let mut all = Vec::new();
    for (path, promised) in expected {
        let Some(types) = found.get(path) else {
            all.push(format!("{path} is missing"));
            continue;
        };
        // A field that was always null shows no type.
        let has_type = promised.iter().any(|kind| kind != "null");
        let is_lost = !promised.contains("null") && types.iter().all(|kind| kind == "null");
        if is_lost || (has_type && types.iter().any(|kind| kind != "null" && !promised.contains(kind))) {
            all.push(format!("{path} is {types:?}, and was {promised:?}"));
        }
    }
    all
}

#[test]
fn a_field_may_be_added_but_not_removed_or_changed() {
    let shape = |text: &str| {
        let mut shape = Shape::new();
        collect(&mut shape, "$".to_owned(), &serde_json::from_str(text).unwrap());
        shape
    };
    let after = |text| differences(&shape(r#"{"a": ["x"], "b": null}"#), &shape(text));
    assert!(after(r#"{"a": ["y"], "b": 1, "c": 2}"#).is_empty());
    assert_eq!(after(r#"{"a": ["x"], "c": null}"#), ["$.b is missing"]);
    assert_eq!(after(r#"{"a": ["x", {"ru": "а", "en": "a"}], "b": null}"#).len(), 1);
    assert_eq!(after(r#"{"a": [null], "b": null}"#).len(), 1);
}
