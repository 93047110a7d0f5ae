//! Every mutant of every included lab is detected, with the diagnosis that it expects.

use std::path::Path;

use libtest_mimic::Trial;

use crate::docker;
use crate::support::{CommandResult, Sandbox};

/// It needs two versions of PostgreSQL, and Debian and Ubuntu have only one.
const NEEDS_CONTAINERS: &str = "major-upgrade";

pub fn trials() -> Vec<Trial> {
    let has_engine = docker::support::engine_answers();
    let mut trials = Vec::new();
    // Only the names of the files are read, because the process of each test lists all tests first.
    let labs = Path::new(env!("CARGO_MANIFEST_DIR")).join("labs");
    for lab in names_in(&labs) {
        for mutant in names_in(&labs.join(&lab).join(labrun::mutants::FOLDER)) {
            let (lab, name) = (lab.clone(), format!("mutants::{lab}::{mutant}"));
            let is_ignored = lab == NEEDS_CONTAINERS && !has_engine;
            trials.push(crate::trial(name, move || is_killed(&lab, &mutant)).with_ignored_flag(is_ignored));
        }
    }
    trials
}

fn names_in(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    entries.map(|entry| entry.unwrap().path().file_stem().unwrap().to_str().unwrap().to_owned()).collect()
}

fn is_killed(lab: &str, mutant: &str) {
    let words = ["mutate", lab, "--lang", "en", "--only", mutant];
    let check = |result: CommandResult| {
        let result = result.ends(0);
        assert!(result.out.contains("1 of 1 mutants were killed"), "{}", result.all());
    };
    if lab == NEEDS_CONTAINERS {
        check(docker::support::Sandbox::new().labrun(&[&words[..], &["--backend", "docker"]].concat()));
    } else {
        check(Sandbox::new().labrun(&words));
    }
}
