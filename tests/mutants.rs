//! Every mutant of every included lab is detected, with the diagnosis that it expects.

use labrun::lab::model::Lang;
use labrun::lab::{self, catalogue::catalogue};
use labrun::mutants;
use libtest_mimic::Trial;

use crate::docker;
use crate::support::{CommandResult, Sandbox};

/// It needs two versions of PostgreSQL, and Debian and Ubuntu have only one.
const NEEDS_CONTAINERS: &str = "major-upgrade";

pub fn trials() -> Vec<Trial> {
    let has_engine = docker::support::engine_answers();
    let mut trials = Vec::new();
    for entry in catalogue(Lang::En).unwrap() {
        let library = lab::load(&format!("builtin:{}", entry.name)).unwrap().library;
        let mutants = mutants::of(&library).unwrap();
        assert!(!mutants.is_empty(), "the lab {} has no mutants", entry.name);
        for mutant in mutants {
            let (lab, name) = (entry.name.clone(), format!("mutants::{}::{}", entry.name, mutant.name));
            let is_ignored = lab == NEEDS_CONTAINERS && !has_engine;
            trials.push(crate::trial(name, move || is_killed(&lab, &mutant.name)).with_ignored_flag(is_ignored));
        }
    }
    trials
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
