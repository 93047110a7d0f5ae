//! The examples in the table are the tests of their rules.

use std::collections::HashSet;

use super::cases::{Edit, written};
use crate::*;

/// The findings for a lab that needs four services, on a computer where port 22 is in use.
fn findings(edits: &[Edit]) -> Vec<Finding> {
    let submission = labrun_compose::read(written("etcd", edits).path()).unwrap();
    let lab = Expected {
        services: ["a", "b", "c", "proxy"].map(str::to_owned).to_vec(),
        needs_sync_standby: true,
        ..Expected::default()
    };
    apply_rules(&Context::new(&submission, Some(&lab), &|_| HashMap::from([(22, "sshd".to_owned())]))).findings
}

fn is_russian(text: &str) -> bool {
    text.contains(|sign| ('а'..='я').contains(&sign))
}

#[test]
fn each_right_example_has_no_finding_of_its_rule_and_nothing_that_stops_it() {
    let wrong: Vec<_> = RULES
        .iter()
        .filter_map(|rule| {
            let is_unexpected = |one: &Finding| one.rule.name == rule.name || one.severity() != Severity::Advice;
            Some((rule.name, findings(rule.example.setup).into_iter().find(is_unexpected)?.rule.name))
        })
        .collect();
    assert_eq!(wrong, []);
}

#[test]
fn each_wrong_example_is_found_in_both_languages() {
    let is_missed = |rule: &&Rule| {
        let example = &rule.example;
        let found = findings(&[example.setup, &[(example.file, example.right, example.wrong)]].concat());
        let is_in = |one: &Finding, lang| {
            let Diagnostic { message, help, .. } = one.diagnostic();
            help.iter().chain([&message]).all(|text| is_russian(text.get(lang)) == (lang == Lang::Ru))
        };
        !found.iter().any(|one| one.rule.name == rule.name && is_in(one, Lang::Ru) && is_in(one, Lang::En))
    };
    assert_eq!(RULES.iter().filter(is_missed).map(|rule| rule.name).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn names_are_unique_and_explanations_short() {
    let mut names = HashSet::new();
    for rule in RULES {
        // `labrun explain` tells a name from a code by its hyphen.
        assert!(names.insert(rule.name) && rule.name.contains('-'), "{}", rule.name);
        for lang in [Lang::Ru, Lang::En] {
            let text = rule.explanation(lang);
            assert!(text.split(' ').count() <= 50 && is_russian(text) == (lang == Lang::Ru), "{}", rule.name);
        }
    }
}
