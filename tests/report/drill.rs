//! The report of a drill.

use labrun::lab::model::{Lang, Text};
use labrun::record::drill::{ClusterFacts, EntryFacts, StoreFacts};
use labrun::record::outage::testing::{outage, timing};
use labrun::record::run::Outage;
use labrun::record::{Fact, Run, Source, Verdict};
use regex::Regex;
use serde_json::{Value, json};

use super::{LANGS, fixture, report};

fn fact(id: &str, at_ms: u64, source: Source, value: Value) -> Fact {
    let (id, scope) = (id.to_owned(), "kill/kill/step".to_owned());
    Fact {
        id,
        scope,
        at_ms,
        took_ms: 0,
        node: None,
        role: None,
        transcript: None,
        source,
        output: String::new(),
        value,
    }
}

/// The leader was killed, and three writes were lost. The drill ended before its second fault.
fn drill() -> Run {
    let mut run = Run { backend: "attached".to_owned(), project: Vec::new(), timing: timing(), ..fixture::passed() };
    run.lab.parts.truncate(2);
    for (part, id) in run.lab.parts.iter_mut().zip(["kill", "hang"]) {
        (part.id, part.title) = (id.to_owned(), Text::Same(id.to_owned()));
    }
    run.parts.truncate(1);
    (run.parts[0].id, run.parts[0].checks) = ("kill".to_owned(), Vec::new());
    let history = json!({"table": "t", "acked": 900, "lost": [1, 2, 3], "lost_count": 3, "overlap": []});
    run.facts = vec![fact("F1", 33_000, Source::Workload { name: "kill".to_owned() }, history)];
    let on = |path: &str, end: u64, lost: u64| Outage {
        workload: "kill".to_owned(),
        path: path.to_owned(),
        fault: "kill".to_owned(),
        lost,
        ..outage((1_000, end), Some(1_000), &[("lock_taken", 27_000), ("promoted", 27_500)])
    };
    run.outages = vec![on("direct", 28_000, 0), on("entry:db", 32_000, 3)];
    run.drill = Some(ClusterFacts {
        scope: "main".to_owned(),
        config: json!({"ttl": 30}),
        store: Some(StoreFacts { kind: "etcd".to_owned(), servers: 1 }),
        entries: vec![EntryFacts { name: "db".to_owned(), address: "db:5000".to_owned(), reached_replica: false }],
        max_outage_ms: Some(30_000),
        max_lost: Some(2),
        ..ClusterFacts::default()
    });
    run
}

fn english(run: &Run) -> String {
    report(run, Lang::En).markdown.replace('\u{a0}', " ")
}

#[test]
fn the_first_page_has_outages_losses_advice_and_risks() {
    let text = english(&drill());
    let page = text.split("## Evidence").next().expect("a page");
    for expected in [
        "# Failover drill: main",
        "The longest time without writes was 31 s, through db (kill). Acknowledged writes lost: 3 of 900.",
        "| 31 s (over the limit); 3 lost | 27 s | 3 of 900 (over the limit) | [F1](#f1) |",
        "skipped** | not measured | not measured | not measured |",
        "waiting for the election 26 s",
        "would save about 10 s",
        "only one etcd server",
        "Whether a watchdog stops",
    ] {
        assert!(page.contains(expected), "{expected}\n{page}");
    }
}

#[test]
fn nothing_is_about_a_course_and_every_link_has_a_target() {
    let course = Regex::new(r"(?i)\blab\b|\bpoints\b|by hand|лаборатор|балл|вручную").expect("a pattern");
    let link = Regex::new(r"\]\(#([^)]+)\)").expect("a pattern");
    for lang in LANGS {
        let report = report(&drill(), lang);
        assert!(report.failures.is_empty(), "{:?}", report.failures);
        assert_eq!(course.find(&report.markdown).map(|found| found.as_str()), None);
        assert!(report.markdown.contains("images/kill-kill-outage"));
        for found in link.captures_iter(&report.markdown) {
            assert!(report.markdown.contains(&format!("<a id=\"{}\">", &found[1])), "{}", &found[1]);
        }
    }
}

#[test]
fn an_outage_that_labrun_ended_has_no_advice() {
    let mut run = drill();
    let heal = Source::Fault { fault: "heal".to_owned(), command: String::new() };
    run.facts.push(fact("F2", 26_000, heal, json!({"at": 26_000})));
    let text = english(&run);
    assert!(text.contains("undid the fault after 25 s") && !text.contains("would save"), "{text}");
}

#[test]
fn unknown_losses_and_open_outages_are_not_reported_as_measured() {
    let mut run = drill();
    run.verdict = Verdict::Fail;
    let overlap = json!({"older": {"node": "a"}, "newer": {"node": "b"}, "ids": [1], "from_ms": 0, "to_ms": 9});
    run.facts[0].value = json!({"table": "t", "acked": 900, "lost": null, "lost_count": null, "overlap": [overlap]});
    run.outages[1].closed = false;
    let text = english(&run);
    assert!(text.contains("was more than 31 s") && text.contains("Two nodes acknowledged writes"), "{text}");
    assert!(!text.contains("of 900") && !text.contains("would save"), "{text}");
}
