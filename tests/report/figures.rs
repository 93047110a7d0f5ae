//! The table of key figures.

use labrun::lab::model::{Figure, Lang};
use labrun::record::{Run, Source};
use serde_json::{Value, json};

use super::read::section;
use super::{ended, fixture, report};

fn table(run: &Run) -> Vec<String> {
    let markdown = report(run, Lang::En).markdown.replace('\u{a0}', " ");
    let rows = section(&markdown, "### Key figures").lines().skip(4).take_while(|line| line.starts_with('|'));
    rows.map(|row| row.rsplit_once(" | [").expect("a link").0.trim_start_matches("| ").to_owned()).collect()
}

/// The passed run of a lab that names these figures, by part.
fn naming(figures: Value) -> Run {
    let mut run = fixture::passed();
    for part in &mut run.lab.parts {
        let own: Option<Vec<Figure>> = serde_json::from_value(figures[&part.id].clone()).unwrap();
        part.checks[0].figures = own.unwrap_or_default();
    }
    run
}

#[test]
fn a_lab_names_its_figures() {
    let mut run = naming(json!({
        "replication": [{"title": "Rows", "step": "read", "count": "count", "of": "planned"}],
        "failover": [{"title": "Half", "step": "judge", "ms": "acked // 2"}, {"title": "None", "step": "judge", "count": "linearizable_why"}],
    }));
    run.parts[1].checks[0].captures.insert("planned".to_owned(), json!(1200));
    assert_eq!(table(&run), ["2 | Rows | 3 of 1,200", "4 | Half | 202 ms", "4 | None | not measured"]);
}

#[test]
fn a_figure_can_be_a_fraction_or_the_text_of_a_number() {
    let figure = |key: &str, value: &str| json!({"title": "T", "step": "read", key: value});
    let all = [figure("count", "'tps = 1200.50' | match('= (.+)')"), figure("ms", "0.042"), figure("count", "-100")];
    let rows = table(&naming(json!({ "replication": all })));
    assert_eq!(rows[..3], ["2 | T | 1,200.5", "2 | T | 0.042 ms", "2 | T | −100"]);
}

#[test]
fn a_check_that_did_not_pass_shows_what_its_workloads_measured() {
    let mut run = ended::lossy();
    run.outages[0].closed = false;
    let rows = table(&run);
    assert!(rows[0].starts_with("Writes unavailable through HAProxy | more than 5."), "{rows:?}");
    assert_eq!(rows[2], "Acknowledged writes lost | 1 of 405");
}

#[test]
fn without_named_figures_every_workload_has_its_rows_and_its_name() {
    let mut run = naming(json!({}));
    let mut other = run.facts.iter().find(|fact| fact.scope.ends_with("/judge")).unwrap().clone();
    other.id = "F900".to_owned();
    other.source = labrun::record::Source::Workload { name: "calm".to_owned() };
    other.value["paths"] = json!({"proxy": {"gap_ms": 205, "gap_closed": true}});
    run.facts.push(other);
    let rows = table(&run);
    assert!(rows[0].ends_with("until the cluster was ready | 7.4 s"), "{rows:?}");
    assert_eq!(
        rows[3..],
        [
            "Acknowledged writes lost (writers) | 0 of 405",
            "Longest pause between writes through HAProxy (calm) | 205 ms",
            "Acknowledged writes lost (calm) | 0 of 405"
        ]
    );
}

#[test]
fn a_fault_right_after_the_start_does_not_change_the_first_role() {
    let mut run = fixture::passed();
    let mut down = run.timeline.iter().find(|change| change.node == "pg-master").unwrap().clone();
    (down.at_ms, down.role) = (down.at_ms + 300, "down".to_owned());
    let fault = run.facts.iter_mut().find(|fact| matches!(fact.source, Source::Fault { .. })).unwrap();
    fault.at_ms = down.at_ms - 100;
    run.timeline.push(down);
    run.facts.retain(|fact| fact.source != Source::Cluster);
    run.timeline.sort_by_key(|change| change.at_ms);
    assert!(report(&run, Lang::En).markdown.contains("| leader → sync standby"));
}
