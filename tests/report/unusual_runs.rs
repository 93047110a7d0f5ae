//! Runs that passed, but went differently. Each sentence must follow from their facts.

use labrun::lab::model::Lang;
use labrun::record::{Fact, Run};
use labrun::verify::summary::summary;
use serde_json::json;

use super::read::section;
use super::{fixture, report};

const CLEAN_STOP: [(Lang, &str); 2] = [(Lang::En, "On a clean stop"), (Lang::Ru, "При штатной остановке")];

fn fact<'r>(run: &'r mut Run, step: &str) -> &'r mut Fact {
    run.facts.iter_mut().find(|fact| fact.scope.ends_with(step)).unwrap()
}

fn with_log(step: &str, lines: &[&str]) -> String {
    let mut run = fixture::passed();
    let log = fact(&mut run, step);
    log.output = lines.join("\n");
    log.value["lines"] = json!(lines);
    report(&run, Lang::En).markdown
}

#[test]
fn a_released_key_is_explained_only_if_it_was_taken_early() {
    let mut late = fixture::passed();
    for (name, at_ms) in late.outages.iter_mut().flat_map(|outage| &mut outage.marks) {
        if name == "lock_taken" {
            *at_ms += 60_000;
        }
    }
    for (lang, sentence) in CLEAN_STOP {
        assert!(report(&fixture::passed(), lang).markdown.contains(sentence));
        assert!(!report(&late, lang).markdown.contains(sentence));
    }
}

#[test]
fn a_stop_that_ends_in_a_kill_is_named_with_its_command() {
    let mut run = fixture::passed();
    let stop = &mut fact(&mut run, "failover/stop").value;
    stop["killed"] = json!("pg-master");
    stop["killed_command"] = json!("sh start.sh");

    let markdown = report(&run, Lang::En).markdown;
    for text in [section(&markdown, "## Part 4"), &summary(&run, Lang::En, false)] {
        assert!(text.contains("did not end on the stop signal") && text.contains("`sh start.sh`"), "{text}");
    }
}

#[test]
fn a_rewind_is_named_only_if_the_log_shows_its_end() {
    let start = "pg_rewind: rewinding from last common checkpoint at 0/2000060 on timeline 1";
    assert!(with_log("rejoin/log", &[start, "pg_rewind: Done!"]).contains("`pg_rewind` undid"));
    assert!(!with_log("rejoin/log", &[start, "pg_rewind: error: no file"]).contains("`pg_rewind` undid"));
}

#[test]
fn the_excerpt_of_a_slow_start_shows_only_the_event() {
    let lines = ["INFO: not healthy enough for leader race", "INFO: initialized a new cluster"];
    let markdown = with_log("log-leader", &lines);
    assert_eq!(lines.map(|line| section(&markdown, "## Part 1").contains(line)), [false, true]);
}

#[test]
fn the_report_opens_with_the_goal_and_says_once_what_was_not_tested() {
    let markdown = report(&fixture::passed(), Lang::En).markdown;
    assert_eq!(markdown.lines().find(|line| line.starts_with("## ")), Some("## Goal"));
    let note = "No check of this run has tested";
    assert!(section(&markdown, "## Test environment").contains(note) && markdown.matches(note).count() == 1);
}
