//! The YAML examples of the manual are valid. A fragment must be valid in one of the small labs in `labs/`.

use std::fs;
use std::path::{Path, PathBuf};

use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag};
use regex::Regex;
use serde_json::{Value, json};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// Examples that are no labs, by their page and their first key. Any other example must be valid.
const OTHER_FORMATS: [(&str, &str); 10] = [
    ("LR0705.md", "bootstrap"),
    ("LR0711.md", "ETCD_LISTEN_CLIENT_URLS"),
    ("authors.md", "port"),
    ("grading.md", "grade"),
    ("projects.md", "services"),
    ("configuration.md", "postgresql"),
    ("route.md", "haproxy"),
    ("sites.md", "site"),
    ("stores.md", "zookeeper"),
    ("stores.md", "etcd3"),
];

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

/// The line and the text of each example on a page.
fn examples(page: &str) -> Vec<(usize, String)> {
    let mut all = Vec::new();
    let mut events = Parser::new(page).into_offset_iter();
    while let Some((event, place)) = events.next() {
        if matches!(event, Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(language))) if ["yaml", "yml"].contains(&&*language))
        {
            let lines =
                events.by_ref().map_while(|(event, _)| if let Event::Text(text) = event { Some(text) } else { None });
            all.push((page[..place.start].lines().count() + 1, lines.map(|text| text.into_string()).collect()));
        }
    }
    all
}

/// Mappings are merged and lists are joined. `…` stands for what is already there.
fn merge(into: &mut Value, fragment: Value) {
    match (into, fragment) {
        (Value::Object(into), Value::Object(fields)) => {
            fields.into_iter().for_each(|(key, value)| merge(into.entry(key).or_insert(Value::Null), value));
        }
        (Value::Array(into), Value::Array(items)) => into.extend(items),
        (Value::Object(_), Value::String(text)) if text == "…" => {}
        (into, value) => *into = value,
    }
}

/// Puts a fragment where its keys belong. Steps follow those of the lab's last part.
fn placed(mut lab: Value, fragment: Value) -> Value {
    let has = |key: &str| fragment.get(key).is_some();
    let is_node = |value: &Value| value.get("kind").is_some();
    if fragment.is_array() && fragment[0].get("checks").is_some() {
        merge(&mut lab["parts"], fragment);
    } else if fragment.is_array() || has("expect") || has("steps") {
        let steps = if has("steps") { fragment["steps"].clone() } else { fragment.clone() };
        let steps = if has("expect") { json!([{"cluster": {}, "expect": fragment["expect"]}]) } else { steps };
        // Only a check has parameters.
        let steps = serde_json::from_str(&steps.to_string().replace("params.", "vars.")).unwrap();
        merge(&mut lab["parts"].as_array_mut().unwrap().last_mut().unwrap()["steps"], steps);
    } else if has("checks") {
        merge(&mut lab["parts"], json!([{"id": "example", "title": "Example", "checks": fragment["checks"]}]));
    } else if has("publish") || has("in_project") {
        merge(&mut lab["topology"]["nodes"]["example"], fragment);
    } else if fragment.as_object().is_some_and(|nodes| nodes.values().all(is_node)) {
        let nodes = lab["topology"]["nodes"].as_object_mut().unwrap();
        nodes.extend(fragment.as_object().unwrap().clone());
    } else {
        merge(&mut lab, fragment);
    }
    lab
}

/// Validates a file beside the checks and templates in `files/`, and a file for each that it names below `files/`.
fn validate(name: &str, text: &str) -> Result<(), String> {
    let (dir, given) = (tempfile::tempdir().unwrap(), Path::new(ROOT).join("tests/examples/files"));
    let write = |path: &Path, text: &str| {
        fs::create_dir_all(dir.path().join(path).parent().unwrap()).unwrap();
        fs::write(dir.path().join(path), text).unwrap();
    };
    for file in files_below(&given) {
        write(file.strip_prefix(&given).unwrap(), &fs::read_to_string(&file).unwrap());
    }
    Regex::new(r"files/[\w.]+").unwrap().find_iter(text).for_each(|path| write(Path::new(path.as_str()), "text\n"));
    write(Path::new(name), text);
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_labrun"));
    let output = command.args(["validate", "--lang", "en", name]).current_dir(dir.path()).output().unwrap();
    if output.status.success() { Ok(()) } else { Err(String::from_utf8_lossy(&output.stderr).into_owned()) }
}

fn fits_schema(name: &str, example: &Value) -> Result<(), String> {
    let (mut schemas, mut compiler) = (boon::Schemas::new(), boon::Compiler::new());
    let schema = compiler.compile(&format!("{ROOT}/schema/{name}.schema.json"), &mut schemas).unwrap();
    schemas.validate(example, schema).map_err(|error| format!("{error:#}"))
}

fn check(text: &str) -> Result<(), String> {
    let example: Value = serde_saphyr::from_str(text).map_err(|error| error.to_string())?;
    match example.as_object().and_then(|fields| fields.keys().next()).map(String::as_str) {
        Some("lab") => return validate("lab.yaml", text),
        Some("check") => return validate(&format!("checks/{}.yaml", example["name"].as_str().unwrap_or("")), text),
        Some("mutant") => return fits_schema("mutant", &example),
        Some("labrun") => return fits_schema("endpoints", &example),
        _ => {}
    }
    let mut errors = Vec::new();
    let own = ["cluster", "database", "services", "roles"].map(|name| format!("tests/examples/labs/{name}.yaml"));
    for name in own.iter().map(String::as_str).chain(["templates/init/cluster.yaml"]) {
        let lab = fs::read_to_string(format!("{ROOT}/{name}")).unwrap();
        let lab = placed(serde_saphyr::from_str(&lab).unwrap(), example.clone());
        match validate("lab.yaml", &format!("{lab:#}")) {
            Ok(()) => return Ok(()),
            Err(error) => errors.push(format!("in the lab `{name}`:\n{error}")),
        }
    }
    Err(errors.join("\n"))
}

#[test]
fn the_examples_of_the_manual_are_valid() {
    let mut pages = files_below(&Path::new(ROOT).join("docs"));
    // The sample report shows the files of a compose project.
    pages.retain(|page| !page.starts_with(Path::new(ROOT).join("docs/sample")));
    pages.extend(["README.md", "CONTRIBUTING.md"].map(|page| Path::new(ROOT).join(page)));
    let (mut wrong, mut checked) = (Vec::new(), 0);
    for page in pages.iter().filter(|page| page.extension().is_some_and(|it| it == "md")) {
        for (line, text) in examples(&fs::read_to_string(page).unwrap()) {
            let first_key = text.trim_start().split(':').next().unwrap_or_default();
            if !OTHER_FORMATS.iter().any(|(name, key)| page.ends_with(name) && *key == first_key) {
                wrong.extend(check(&text).err().map(|error| format!("{}:{line}: {error}", page.display())));
                checked += 1;
            }
        }
    }
    assert!(checked > 40 && wrong.is_empty(), "{} of {checked} examples are wrong:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn a_mistake_is_found_in_each_kind_of_fragment() {
    for (right, word, wrong) in [
        ("checks: [{use: failover, with: {table: t}}]", "table", "tabel"),
        ("- {sql: {on: leader, run: SELECT 1}, expect: [first == 1]}", "first", "frist"),
        ("lb: {kind: haproxy, needs: [pg-a, pg-b]}", "pg-b", "pg-x"),
        ("about: {takes: 45s}", "takes", "needs"),
    ] {
        assert_eq!(check(right), Ok(()));
        assert!(check(&right.replace(word, wrong)).is_err(), "{wrong}");
    }
}
