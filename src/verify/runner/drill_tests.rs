//! Tests of the checks of a drill in the simulated environment.

use serde_json::{Value, json};

use super::tests::{reference, texts, verify};
use crate::Cancel;
use crate::world::simulated::{Quirk, Simulated};
use labrun_lab::model::Lang;
use labrun_record::{Run, Verdict};

/// Runs these parts on the topology of the reference lab.
async fn drill(parts: Value, quirks: &[Quirk]) -> Run {
    let head = include_str!("../../drill/lab.yaml");
    let own = labrun_lab::load_text("drill", &format!("{head}parts: {parts}\n")).unwrap();
    let (mut loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    loaded.lab.parts = own.lab.parts;
    loaded.lab.file.questions.clear();
    let world = Simulated::new(&loaded, folder.path(), quirks);
    verify(&world, &loaded, None, Cancel::never()).await
}

/// A stop with a limit for its outage, and then a switchover.
fn stop_and_switchover(limit_ms: u64) -> Value {
    let limit = json!({"what": "outage", "measured": "{{ checks.stop.outage_ms }}", "limit": limit_ms});
    json!([
        {"id": "stop", "title": "Stop", "checks": [
            {"use": "drill-fault", "id": "stop", "with": {"fault": "stop"}},
            {"use": "drill-limits", "with": limit},
        ]},
        {"id": "switchover", "title": "Switchover", "checks": [
            {"use": "drill-fault", "id": "switchover", "with": {"fault": "switchover", "after": "{{ checks.stop.new_leader }}"}},
        ]},
    ])
}

fn verdicts(run: &Run) -> Vec<Verdict> {
    run.parts.iter().map(|part| part.verdict).collect()
}

#[tokio::test(start_paused = true)]
async fn outages_are_measured_and_an_exceeded_limit_does_not_stop_a_drill() {
    let run = drill(stop_and_switchover(60_000), &[]).await;
    assert_eq!(verdicts(&run), [Verdict::Pass, Verdict::Pass], "{}", texts(&run));
    assert_eq!(Vec::from_iter(run.outages.iter().map(|outage| outage.path.as_str())), ["direct", "direct"]);
    assert!(run.parts[0].checks[0].proves.get(Lang::En).contains("Another node became leader."));
    let run = drill(stop_and_switchover(1), &[]).await;
    assert_eq!(verdicts(&run), [Verdict::Fail, Verdict::Pass], "{}", texts(&run));
}

#[tokio::test(start_paused = true)]
async fn a_surprise_skips_the_later_faults() {
    for quirk in [Quirk::LosesWrites, Quirk::NoElection] {
        let run = drill(stop_and_switchover(600_000), &[quirk]).await;
        assert_eq!(verdicts(&run), [Verdict::Fail, Verdict::Skipped], "{quirk:?}: {}", texts(&run));
    }
}

#[tokio::test(start_paused = true)]
async fn a_limit_that_is_missed_names_the_option_that_would_accept_it() {
    for (with, option) in [
        (
            json!({"what": "lost", "measured": 3, "limit": 0}),
            "`synchronous_mode: true` (to accept this risk: `--max-lost 3`)",
        ),
        (json!({"what": "resumed", "measured": false, "limit": 0, "fault": "hang"}), "`--tolerate hang`"),
    ] {
        let run =
            drill(json!([{"id": "p", "title": "P", "checks": [{"use": "drill-limits", "with": with}]}]), &[]).await;
        assert_eq!(run.verdict, Verdict::Fail);
        assert!(texts(&run).contains(option), "{}", texts(&run));
    }
}
