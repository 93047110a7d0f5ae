//! The answers to the control questions against Compose itself, on generated projects.
//!
//! Each project is started, edited, restarted and rebuilt. Every line of the answers must then be a statement that
//! `statements.rs` knows, and must agree with what Compose has done. So a new sentence fails until it has a proof there.

mod observed;
mod projects;
mod statements;

use std::collections::BTreeSet;

use labrun::lab::model::Lang;
use labrun::record::{NodeFacts, Run};
use labrun::report::{Templates, render};
use labrun::topology::{ConfigFile, Service};
use libtest_mimic::Trial;
use regex::Regex;

use crate::attached::project::missing;
use crate::fixture;
use projects::Generated;

/// The quick tier has the third, whose nodes differ most.
const SEEDS: u64 = 12;

pub fn trials() -> Vec<Trial> {
    let mut trials = Vec::new();
    for seed in 1..=SEEDS {
        let name = format!("answers::agree_with_compose::seed_{seed:02}");
        trials.push(crate::trial(name, move || agree_with_compose(seed)).with_ignored_flag(missing().is_some()));
    }
    trials
}

fn agree_with_compose(seed: u64) {
    let project = projects::generate(seed, observed::knows_pull_policy());
    let run = run_of(&project);
    let (english, russian) = (answers(&run, Lang::En), answers(&run, Lang::Ru));

    // The output of a test is shown if it fails.
    println!("{}\n{}", project.compose(true), english.join("\n"));
    statements::assert_true(&english, &project, &observed::of(&project));

    assert_eq!(english.len(), russian.len(), "{russian:#?}");
    for (english, russian) in english.iter().zip(&russian) {
        assert_eq!(names(english), names(russian), "{english}\n{russian}");
    }
}

/// A run of `labrun check` on this project.
fn run_of(project: &Generated) -> Run {
    let mut run = fixture::passed();
    let postgres = run.nodes.iter().find(|node| node.name == "pg-master").unwrap().clone();
    run.nodes.retain(|node| node.service.member().is_none());
    for node in &project.nodes {
        let mut found = NodeFacts { name: node.name.clone(), ..postgres.clone() };
        if let Service::Postgres { rest_port, .. } = &mut found.service {
            *rest_port = node.rest.number;
        }
        run.nodes.push(found);
    }
    run.project = project.files().into_iter().map(|(path, text)| ConfigFile::plain(path, text)).collect();
    run.backend = "attached".to_owned();
    run
}

/// The lines of all answers, with `FILE:LINE` in place of each link.
fn answers(run: &Run, lang: Lang) -> Vec<String> {
    let report = render(run, lang, &Templates::builtin()).unwrap();
    assert!(report.failures.is_empty(), "{:?}", report.failures);
    let (_, rest) = report.markdown.split_once("<a id=\"question-restart\">").unwrap();
    let (text, _) = rest.split_once("\n## ").unwrap();

    let link = Regex::new(r"\[([^\]]+)\]\([^)]*\)").unwrap();
    let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with(['<', '#']));
    lines.map(|line| link.replace_all(line, "$1").replace('\\', "")).collect()
}

/// The commands, names, lines and ports in a statement.
fn names(line: &str) -> BTreeSet<String> {
    let name = Regex::new(r"`[^`]+`|[\w./-]+:\d+|\d+").unwrap();
    name.find_iter(line).map(|found| found.as_str().to_owned()).collect()
}
