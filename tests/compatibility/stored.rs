//! Runs, marks, series and courses that released versions have written. Each archive in `released/` has the name of its commit.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::support::Sandbox;

const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compatibility/released");
/// The first one could not grade.
pub const VERSIONS: [&str; 7] = ["3985df3", "2552d10", "5e0c002e", "913d83e5", "e03a00fa", "45246a96", "c01c0462"];

/// Returns the folder with `run` and `marks`.
pub fn unpack(version: &str, into: &Path) -> PathBuf {
    let archive = format!("{RELEASED}/{version}.tar.gz");
    assert!(Command::new("tar").args(["-xzf", &archive, "-C"]).arg(into).status().unwrap().success());
    into.join(version)
}

fn json(path: PathBuf) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

/// The values of `stored` that `opened` lacks. An empty one need not be written again.
pub fn lost(path: &str, stored: &Value, opened: &Value) -> Vec<String> {
    match stored {
        Value::Object(fields) => {
            fields.iter().flat_map(|(key, it)| lost(&format!("{path}.{key}"), it, &opened[key])).collect()
        }
        Value::Array(items) => {
            items.iter().enumerate().flat_map(|(at, it)| lost(&format!("{path}[{at}]"), it, &opened[at])).collect()
        }
        _ if stored == opened || stored.is_null() => Vec::new(),
        _ => vec![format!("{path} was {stored}, and is {opened}")],
    }
}

#[test]
fn the_run_of_each_version_opens_completely_and_gives_a_report() {
    for version in VERSIONS {
        let sandbox = Sandbox::new();
        let folder = unpack(version, sandbox.dir()).join("run");
        let (stored, run) = (json(folder.join("run.json")), labrun::report::read_run(&folder).unwrap());
        assert_eq!(lost("run", &stored, &serde_json::to_value(&run).unwrap()), Vec::<String>::new(), "{version}");

        let written = sandbox.labrun(&["report", folder.to_str().unwrap(), "--lang", "en"]).ends(0);
        assert!(!written.err.contains("could not be written"), "{version}: {}", written.err);
        let report = fs::read_to_string(folder.join("report.en.md")).unwrap();
        for part in &run.parts {
            assert!(report.contains(part.title.en()), "{version}: the report lacks the part {}", part.id);
        }
        let points = format!("{} of {}", stored["points"][0], stored["points"][1]);
        assert!(report.contains(&points), "{version}: the report lacks `{points}`");
    }
}

#[test]
fn the_marks_of_each_version_open_completely() {
    for version in &VERSIONS[1..] {
        let sandbox = Sandbox::new();
        let marks = unpack(version, sandbox.dir()).join("marks");
        let merged = sandbox.labrun(&["grade", "--merge", marks.to_str().unwrap(), "--to", "merged"]);
        assert!([0, 3].contains(&merged.code), "{version}: {}", merged.all());
        let (stored, opened) = (json(marks.join("marks.json")), json(sandbox.dir().join("merged/marks.json")));
        assert!(stored["outcomes"].as_array().unwrap().len() >= 2, "{version}");
        assert_eq!(lost("outcomes", &stored["outcomes"], &opened["outcomes"]), Vec::<String>::new(), "{version}");
    }
}

#[test]
fn a_series_opens_completely_and_can_be_compared() {
    let sandbox = Sandbox::new();
    let folder = unpack("c01c0462", sandbox.dir()).join("series");
    let file = folder.join("series.json");
    let opened = serde_json::to_value(labrun::report::read_series(&file).unwrap()).unwrap();
    assert_eq!(lost("series", &json(file), &opened), Vec::<String>::new());

    let folder = folder.to_str().unwrap();
    let compared = sandbox.labrun(&["compare", folder, folder, "--names", "old", "same", "--to", "compared"]).ends(0);
    assert!(compared.out.contains("| old "), "{}", compared.out);
}

#[test]
fn the_task_and_the_solution_of_a_course_are_still_valid() {
    let sandbox = Sandbox::new();
    let lab = unpack("2552d10", sandbox.dir()).join("course/instructor/labs/01-ha-postgres");
    for file in ["lab.yaml", "given.yaml"] {
        sandbox.labrun(&["validate", lab.join(file).to_str().unwrap()]).ends(0);
    }
}

#[test]
fn the_archives_are_small_and_all_used() {
    let sizes: Vec<_> = fs::read_dir(RELEASED).unwrap().map(|file| file.unwrap().metadata().unwrap().len()).collect();
    assert!(sizes.len() == VERSIONS.len() && sizes.iter().sum::<u64>() <= 1_200_000, "{sizes:?}");
}
