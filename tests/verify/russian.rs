//! Labs that fail in many ways, with `--lang ru`: the reader gets Russian, and the stored run has both languages.

use std::fs;

use regex::Regex;
use serde_json::Value;

use crate::support::Sandbox;

const SERVICES: &str = r#"
  nodes:
    box: {kind: service, program: {command: [sleep, infinity]}}
    web: {kind: service, program: {command: [sleep, infinity]}, ports: {http: 8000}, ready: {exec: ["true"]}}
  roles: [{of: [box], argv: [echo, NOAUTH], matches: {master: "^role:master"}, single: master}]"#;

/// Runs a lab with one part for each list of steps. None of them may pass.
fn assert_russian(topology: &str, parts: &[&str]) {
    let sandbox = Sandbox::new();
    let parts = parts.iter().enumerate().map(|(at, steps)| format!("- {{id: p{at}, title: P, steps: {steps}}}\n"));
    let start = format!("lab: labrun/v1\nname: own\ntitle: Own\nlang: ru\ntopology: {topology}\nparts:\n");
    let path = sandbox.dir().join("lab.yaml");
    fs::write(&path, start + &String::from_iter(parts)).unwrap();
    let output = sandbox.labrun(&["run", path.to_str().unwrap(), "--lang", "ru", "--verbose"]).all();
    let read = |file: &str| fs::read_to_string(sandbox.output.join("own/runs/latest").join(file)).expect(&output);

    let run: Value = serde_json::from_str(&read("run.json")).unwrap();
    assert!(run["parts"].as_array().unwrap().iter().all(|part| part["verdict"] != "pass"), "{output}");
    assert_eq!(english_lines(&output), [""; 0], "{output}");
    assert_eq!(english_lines(&read("report.ru.md")), [""; 0]);
    // Checks read the facts, so these must not depend on the user's language.
    let facts = read("events.jsonl").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let mut russian = Vec::new();
    [run, Value::Array(facts)].iter().for_each(|stored| russian_outside_ru(stored, &mut russian));
    assert_eq!(russian, [""; 0]);
}

/// The lines with an English sentence, outside code and the quoted output of programs.
fn english_lines(text: &str) -> Vec<String> {
    let code = Regex::new(r"(?s)```.*?```|`[^`\n]*`|\]\([^)]*\)").unwrap();
    let sentence = Regex::new(r"\b(the|is|are|was|has|does|not|no|of|cannot|must|within) [a-z]{2,}").unwrap();
    code.replace_all(text, "").lines().filter(|line| sentence.is_match(line)).map(str::to_owned).collect()
}

fn russian_outside_ru(value: &Value, found: &mut Vec<String>) {
    match value {
        Value::String(text) if text.contains(|c| ('а'..='я').contains(&c)) => found.push(text.clone()),
        Value::Array(items) => items.iter().for_each(|item| russian_outside_ru(item, found)),
        Value::Object(fields) => {
            fields.iter().filter(|(key, _)| *key != "ru").for_each(|(_, field)| russian_outside_ru(field, found));
        }
        _ => {}
    }
}

#[test]
fn failures_of_services_have_no_english_sentence() {
    assert_russian(
        SERVICES,
        &[
            "[{exec: {on: master, argv: [echo, abc]}, expect: [stdout == 'abc']}]",
            "[{roles: {}, expect: [roles.master | length == 1]}]",
            r#"[{exec: {on: box, argv: [echo, '{"a": 1}']}, capture: {doc: stdout | from_json}},
                {exec: {on: box, argv: [echo, '{{ doc.b }}']}, expect: [stdout == '1']}]"#,
            "[{exec: {on: box, argv: [no-such-program]}, expect: [stdout == '1']}]",
            "[{exec: {on: box, argv: [echo, abc]}, expect: [stdout > 1]}]",
            "[{exec: {on: box, argv: [echo, abc]}, expect: [stdout | int == 1]}]",
            "[{exec: {on: box, argv: [echo, abc]}, within: 1s, expect: [stdout == 'x']}]",
            "[{exec: {on: box, argv: [sleep, '9']}, within: 1s, expect: [stdout == 'x']}]",
            "[{http: {on: web, path: /}, expect: [status == 200]}]",
            "[{logs: {on: box}, expect: [count > 100]}]",
        ],
    );
}

#[test]
fn failures_of_postgres_have_no_english_sentence() {
    assert_russian(
        "{nodes: {db: {kind: postgres, agent: none}}}",
        &[
            "[{sql: {on: db, run: 'SELECT 1'}, expect: [first == 2]}]",
            "[{sql: {on: db, run: 'SELECT NULL'}, expect: [first > 2]}]",
            "[{sql: {on: db, run: 'SELECT pg_sleep(9)'}, within: 1s, expect: [first == 2]}]",
            "[{fault: {do: stop, on: db}}, {sql: {on: db, run: 'SELECT 1'}, expect: [first == 1]}]",
        ],
    );
}
