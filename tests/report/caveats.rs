//! What stands beside the verdict.

use labrun::lab::model::Lang;
use labrun::record::run::LabWarning;
use labrun::record::{Fact, Run, Source, caveats};
use labrun::verify::summary::summary;
use serde_json::{Value, json};

use super::read::section;
use super::{fixture, report};

fn said(run: &Run) -> String {
    Vec::from_iter(caveats::of(run).iter().map(|note| note.en())).join("\n")
}

fn with_fact(mut run: Run, source: Source, value: Value) -> Run {
    let id = format!("F{}", run.facts.len() + 1);
    run.facts.push(Fact { id, source, value, node: None, role: None, ..run.facts[0].clone() });
    run
}

fn after(run: Run, faults: &[(&str, &str)]) -> Run {
    faults.iter().fold(run, |run, (kind, nodes)| {
        let source = Source::Fault { fault: (*kind).to_owned(), command: String::new() };
        with_fact(run, source, json!({"nodes": Vec::from_iter(nodes.split(' ')), "at": 30_000}))
    })
}

fn on_hosts() -> Run {
    let mut run = fixture::passed();
    let mut topology = json!(run.lab.topology);
    for (node, host) in [("zoo", "a"), ("pg-master", "a"), ("pg-slave", "b"), ("haproxy", "b")] {
        topology["nodes"][node]["host"] = json!(host);
        topology["nodes"][node]["zone"] = json!("east");
    }
    run.lab.topology = serde_json::from_value(topology).unwrap();
    run
}

#[test]
fn the_terminal_and_the_report_have_the_warnings_and_what_was_not_tested() {
    let warnings = vec![LabWarning { code: "LR0131".to_owned(), message: "no server".into() }];
    let run = Run { warnings, ..fixture::passed() };
    let (terminal, markdown) = (summary(&run, Lang::En, false), report(&run, Lang::En).markdown);
    for text in [&terminal, section(&markdown, "## Result")] {
        assert!(text.contains("LR0131: no server"), "{text}");
    }
    for text in [&terminal, section(&markdown, "## Test environment")] {
        assert!(text.contains("has tested the loss of a standby, the only ZooKeeper or the only HAProxy"), "{text}");
    }
    assert!(terminal.contains("\nfailover: writes through HAProxy were unavailable"), "{terminal}");
}

#[test]
fn a_host_is_tested_only_if_all_its_nodes_were_away_together() {
    let apart = after(on_hosts(), &[("kill", "zoo"), ("start", "zoo"), ("kill", "pg-master"), ("restart", "haproxy")]);
    assert!(
        said(&apart).ends_with("of the only HAProxy, a whole host (a, b) or a whole zone (east)"),
        "{}",
        said(&apart)
    );
    let together = after(apart, &[("kill", "zoo")]);
    assert!(said(&together).contains("a whole host (b)"));
    assert_eq!(said(&after(together, &[("isolate", "pg-slave haproxy")])), "");
}

#[test]
fn the_faults_of_chaos_count() {
    let source = Source::Fault { fault: "chaos".to_owned(), command: String::new() };
    let kill = json!({"kind": "kill", "nodes": ["zoo"], "to": [], "at": 9, "held_ms": 0});
    let run = with_fact(fixture::passed(), source, json!({"injected": [kill]}));
    assert!(said(&run).ends_with("a standby or the only HAProxy"));
}

#[test]
fn an_entry_point_is_named_until_something_may_have_used_it() {
    let run = fixture::three_nodes();
    assert!(said(&run).ends_with("nor connections through haproxy-read"), "{}", said(&run));
    for source in [
        Source::Sql { statement: String::new(), via: "haproxy-read".to_owned(), client: Default::default() },
        Source::Exec { argv: vec!["host=haproxy-read".to_owned()] },
        Source::Workload { name: "w".to_owned() },
    ] {
        let value = json!({"name": "w", "paths": ["proxy:haproxy-read"]});
        assert!(!said(&with_fact(run.clone(), source, value)).contains("through"));
    }
}

#[test]
fn an_entry_point_whose_check_has_failed_is_not_called_untested() {
    let run = super::ended::at("routing", "statistics", labrun::record::Verdict::Fail, Default::default());
    assert!(said(&run).contains("has tested the loss of") && !said(&run).contains("through"), "{}", said(&run));
}

#[test]
fn nothing_is_called_untested_if_a_hidden_check_may_have_tested_it() {
    let mut run = Run { checks_from: Some("course".to_owned()), ..fixture::passed() };
    run.parts[3].checks[0].hidden = true;
    assert_eq!(said(&labrun::report::for_students(&run)), "");
}

#[test]
fn an_isolated_node_still_reaches_the_archive() {
    let mut run = fixture::passed();
    let isolated = |run: &Run, node| said(&after(run.clone(), &[("isolate", node)]));
    assert!(!isolated(&run, "pg-slave").contains("archive"));
    run.lab.topology.backups = serde_json::from_value(json!({"stanza": "shop"})).unwrap();
    assert!(isolated(&run, "pg-slave").contains("pg-slave could still reach the WAL archive"));
    assert!(!isolated(&run, "zoo").contains("archive"));
}

#[test]
fn the_run_of_an_earlier_version_keeps_the_notes_that_would_now_fail_it() {
    let ended = Source::Step { action: "ended".to_owned(), command: None };
    let run = with_fact(fixture::passed(), ended, json!({"node": "app", "times": 1, "last_error": null}));
    let workload = Source::Workload { name: "w".to_owned() };
    let run = with_fact(run, workload, json!({"table": "t", "acked": 9, "lost": [1], "lost_count": 1}));

    let terminal = summary(&run, Lang::En, false);
    for words in ["app ended once by itself", "were lost: 1 of 9", "verdict: pass"] {
        assert!(terminal.contains(words), "{terminal}");
    }
}

#[test]
fn the_diagram_has_a_frame_for_each_host_and_zone() {
    let html = report(&on_hosts(), Lang::En).html;
    // Once for each width of the screen.
    assert_eq!([">zone east<", ">host a<", ">host b<"].map(|label| html.matches(label).count()), [2; 3]);
}
