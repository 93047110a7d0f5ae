//! Grades the projects in `tests/projects/assignments`, which are written as students write them.

use std::fs;
use std::path::Path;
use std::process::Command;

use libtest_mimic::Trial;
use serde_json::Value;

use crate::attached::project::{Project, docker, missing, with_base_images};

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/projects/assignments");

/// One for each line of `expected.txt`.
pub fn trials() -> impl Iterator<Item = Trial> {
    let lines = include_str!("../projects/assignments/expected.txt").lines();
    lines.filter(|line| !line.starts_with('#')).map(|line| {
        let mut words = line.split_whitespace();
        let ((lab, name), points) = (words.next().unwrap().split_once('/').unwrap(), words.next().unwrap());
        crate::trial(format!("attached::assignments::{lab}::{name}"), move || gets(lab, name, points))
            .with_ignored_flag(missing().is_some())
    })
}

fn gets(lab: &str, name: &str, points: &str) {
    with_base_images();
    let project = Project::new(None);
    let root = project.output().with_file_name("");
    fs::create_dir(root.join("submissions")).unwrap();
    let source = Path::new(FOLDER).join(lab).join(name);
    assert!(Command::new("cp").arg("-r").arg(source).arg(root.join("submissions")).status().unwrap().success());
    let graded =
        project.labrun(&["grade", "submissions", "--lab", lab, "--checks", lab, "--to", "marks", "--lang", "en"]).all();
    let read = |file: &str| fs::read_to_string(root.join("marks").join(file)).expect(&graded);
    let (table, result) = (read("marks.csv"), read(&format!("{name}/result.json")));
    let reached = &serde_json::from_str::<Value>(&result).unwrap()["points"]["reached"];
    let (points, excuse) = points.split_once('?').map_or((points, None), |(points, word)| (points, Some(word)));
    let is_open = excuse.is_some_and(|word| table.contains(",,10,open,yes") && table.contains(word));
    assert!(is_open || table.contains(&format!("{name},{points},10,graded,no")), "{table}{result}");
    assert!(reached.is_null() || reached.as_u64() == points.parse::<u64>().ok(), "{result}");
    assert!(result.contains("the lab's nodes in the project: "), "{result}");
    for (lang, words) in [("en", "other names in the project: `"), ("ru", "называются иначе: `")] {
        if !is_open {
            project.labrun(&["report", &format!("marks/{name}/run"), "--lang", lang]).ends(0);
            assert!(read(&format!("{name}/run/report.{lang}.md")).contains(words));
        }
    }
    assert_eq!(docker(&["network", "ls", "--quiet", "--filter", &format!("name=-{name}_")]), [""; 0]);
}
