//! Tests of `during`, `stable_for` and `credit` in the simulated environment, with a paused clock.

use std::sync::{Arc, mpsc};

use serde_json::{Value, json};

use super::tests::{reference, texts, verify, verify_with_events};
use super::unread_settings;
use crate::world::simulated::{Quirk, Simulated};
use crate::{Cancel, Consumer};
use labrun_lab::model::{Lang, Step};
use labrun_record::{Event, Run, Stamped, Verdict};

/// Runs the reference lab with these steps in its first check, just after `node` was stopped.
async fn after_a_stop_of(node: &str, steps: Value) -> Run {
    let (mut loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let check = &mut loaded.lab.parts[0].checks[0];
    check.points = 10;
    let steps: Vec<Step> = serde_json::from_value(steps).unwrap();
    Arc::make_mut(&mut check.check).steps = steps;
    let world = Simulated::new(&loaded, folder.path(), &[]);
    world.cluster_now().stop(node).unwrap();
    verify(&world, &loaded, Some("setup"), Cancel::never()).await
}

#[tokio::test(start_paused = true)]
async fn a_condition_that_is_true_at_every_observation_passes_with_their_number() {
    let step = json!({"cluster": {}, "during": "3s", "expect": ["cluster.leader == 'pg-master'"]});
    let run = after_a_stop_of("pg-slave", json!([step])).await;
    assert_eq!(run.verdict, Verdict::Pass, "{}", texts(&run));
    let (ms, words) = run.parts[0].checks[0].steps[0].deadline.clone().unwrap();
    assert_eq!(ms, 3_000);
    assert!(words.starts_with("3 s: 31 observations, at most 0.1"), "{words}");
    assert!(run.took_ms >= 3_000);
}

#[tokio::test(start_paused = true)]
async fn a_condition_for_the_whole_time_fails_at_the_first_false_observation() {
    let step = json!({"cluster": {}, "during": "30s", "expect": ["cluster.sync_standbys != []"]});
    let run = after_a_stop_of("pg-slave", json!([step])).await;
    assert_eq!(run.verdict, Verdict::Fail);
    assert!(texts(&run).contains("it must be true for 30 s"), "{}", texts(&run));
    assert!(run.took_ms < 2_000, "{}", run.took_ms);
}

#[tokio::test(start_paused = true)]
async fn a_never_condition_fails_when_it_is_true_once() {
    let never = |expression: &str| json!([{"cluster": {}, "during": "3s", "never": [expression]}]);
    let run = after_a_stop_of("pg-slave", never("cluster.sync_standbys == []")).await;
    assert_eq!(run.verdict, Verdict::Fail);
    assert!(texts(&run).contains("`cluster.sync_standbys == []` must never be true"), "{}", texts(&run));
    let run = after_a_stop_of("pg-slave", never("cluster.leader == 'pg-slave'")).await;
    assert_eq!(run.verdict, Verdict::Pass, "{}", texts(&run));
}

#[tokio::test(start_paused = true)]
async fn too_few_observations_are_inconclusive() {
    let step = json!({"cluster": {}, "during": "100ms", "expect": ["cluster.leader is not none"]});
    let run = after_a_stop_of("pg-slave", json!([step])).await;
    assert_eq!(run.verdict, Verdict::Inconclusive);
    assert!(texts(&run).contains("only 2 observations"), "{}", texts(&run));
}

#[tokio::test(start_paused = true)]
async fn stable_for_passes_after_its_time_or_fails_at_the_limit() {
    let stable = |time: &str, within: &str| {
        let expect = json!(["cluster.leader is not none"]);
        json!([{"cluster": {}, "stable_for": time, "within": within, "expect": expect}])
    };
    let run = after_a_stop_of("pg-master", stable("3s", "10s")).await;
    assert_eq!(run.verdict, Verdict::Pass, "{}", texts(&run));
    assert!((3_500..6_000).contains(&run.took_ms), "half a second without a leader, then three: {}", run.took_ms);
    let run = after_a_stop_of("pg-master", stable("9s", "5s")).await;
    assert_eq!(run.verdict, Verdict::Fail);
    assert!(texts(&run).contains("not for 9 s without interruption"), "{}", texts(&run));
}

#[tokio::test(start_paused = true)]
async fn passed_steps_give_their_share_of_the_points() {
    let steps = json!([
        {"id": "a", "cluster": {}, "credit": 30, "expect": ["true"]},
        {"id": "b", "cluster": {}, "credit": 40, "expect": ["cluster.leader == 'pg-master'"]},
        {"id": "c", "cluster": {}, "credit": 30, "expect": ["cluster.leader == 'nobody'"]},
    ]);
    let run = after_a_stop_of("pg-slave", steps).await;
    assert_eq!((run.verdict, run.points), (Verdict::Fail, (7, 10)));
}

#[tokio::test(start_paused = true)]
async fn a_wait_for_a_ready_cluster_ends_when_it_has_settled() {
    let run = |quirks: &'static [Quirk]| async move {
        let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
        let world = Simulated::new(&loaded, folder.path(), quirks);
        verify(&world, &loaded, Some("setup"), Cancel::never()).await
    };
    let settled = run(&[Quirk::StandbyDown, Quirk::Settles]).await;
    let reason = settled.parts[0].reason.as_ref().unwrap().get(Lang::En);
    assert!(reason.starts_with("the mistake; some sources do not respond yet"), "{reason}");
    assert_eq!(settled.verdict, Verdict::Fail);
    assert!(settled.took_ms < 40_000, "{}", settled.took_ms);
    assert!(run(&[Quirk::StandbyDown]).await.took_ms > 90_000);
    assert_eq!(run(&[Quirk::Settles]).await.verdict, Verdict::Pass);
}

#[tokio::test(start_paused = true)]
async fn keys_that_patroni_does_not_read_are_noted_and_explain_a_failure() {
    let (mut loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let stray = json!({"synchronous_mode": true});
    loaded.lab.file.topology.defaults.postgres.patroni.insert("dcs".to_owned(), stray);
    let note = "Patroni does not read `dcs` at the top level, so it has no effect";
    assert_eq!(unread_settings(&loaded.lab.file).iter().map(|text| text.get(Lang::En)).collect::<Vec<_>>(), [note]);
    let world = Simulated::new(&loaded, folder.path(), &[Quirk::StandbyDown]);
    let failed = verify(&world, &loaded, Some("setup"), Cancel::never()).await;
    assert!(
        failed.parts[0].reason.as_ref().unwrap().get(Lang::En).ends_with(&format!("; possibly unrelated: {note}")),
        "{}",
        texts(&failed)
    );
}

#[tokio::test(start_paused = true)]
async fn a_mistake_in_haproxys_configuration_explains_a_failed_check() {
    let (mut loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let settings = json!({"servers": [{"node": "pg-master"}, {"node": "pg-slave", "port": 5433}]});
    loaded.lab.file.topology.defaults.haproxy.settings = serde_json::from_value(settings).unwrap();
    let world = Simulated::new(&loaded, folder.path(), &[Quirk::ProxyStrays]);
    let run = verify(&world, &loaded, Some("routing"), Cancel::never()).await;
    let reason = texts(&run);
    assert!(
        reason.contains("HAProxy connects to pg-slave on port 5433, but PostgreSQL listens on 5432 there: "),
        "{reason}"
    );
}

/// Passes on what steps are waiting for.
struct Waits(mpsc::Sender<String>);

impl Consumer for Waits {
    fn receive(&mut self, event: &Stamped) -> std::io::Result<()> {
        if let Event::Waiting { not_yet, .. } = &event.event {
            self.0.send(not_yet.get(Lang::En).to_owned()).unwrap();
        }
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn stable_for_reports_what_it_is_waiting_for() {
    let (mut loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let steps = json!([{"cluster": {}, "stable_for": "3s", "within": "10s", "expect": ["cluster.leader is not none"]}]);
    Arc::make_mut(&mut loaded.lab.parts[0].checks[0].check).steps = serde_json::from_value(steps).unwrap();
    let world = Simulated::new(&loaded, folder.path(), &[]);
    let (sender, messages) = mpsc::channel();
    verify_with_events(&world, &loaded, Some("setup"), Cancel::never(), vec![Box::new(Waits(sender))]).await;
    assert_eq!(messages.try_recv().unwrap(), "the condition is true, but not yet for long enough");
}
