//! Built-in labs with operations: each passes on real servers, its questions are answered in both languages from the
//! recorded facts, and nothing is left at the end.

use labrun::lab::library::builtin;
use labrun::lab::model::Lang;
use labrun::record::{Run, Verdict};
use labrun::report::{Templates, hand_in, render};
use serde_json::json;

use crate::support::Sandbox;

const WITHOUT_QUESTIONS: [&str; 6] = ["asynchronous", "ensemble", "frozen-agent", "maintenance", "partition", "quorum"];

/// Runs a built-in lab, all parts of which must pass.
pub fn passed(lab: &str) -> (Sandbox, Run) {
    let sandbox = Sandbox::new();
    let result = sandbox.labrun(&["run", lab, "--no-publish", "--clean-on-success", "--lang", "en"]).ends(0);
    assert!(result.out.contains("verdict: pass") && !result.err.contains("still running"), "{}", result.all());
    let path = sandbox.output.join(lab).join("runs/latest/run.json");
    let run: Run = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    assert!(run.parts.iter().all(|part| part.verdict == Verdict::Pass));
    the_reports_are_complete(&run);
    sandbox.assert_nothing_left();
    (sandbox, run)
}

fn the_reports_are_complete(run: &Run) {
    assert!(run.lab.questions.len() >= 3 || WITHOUT_QUESTIONS.contains(&run.lab.name.as_str()));
    for lang in [Lang::Ru, Lang::En] {
        let templates = Templates::builtin();
        let report = render(run, lang, &templates).unwrap();
        let short = hand_in::render(run, lang, &templates, &Default::default()).unwrap();
        assert!(report.failures.is_empty() && short.failures.is_empty(), "{:?} {:?}", report.failures, short.failures);
        let no_figure = format!("| {} |", templates.words(lang).unwrap().label("not_measured"));
        assert!(!short.readme.contains(&no_figure), "{}", short.readme);
        let kept_back: Vec<_> = report.withheld.iter().filter(|one| one.template.starts_with("questions/")).collect();
        assert!(kept_back.is_empty(), "{kept_back:#?}");
        let unanswered = templates.words(lang).unwrap().page["no_answer_facts"].clone();
        assert!(!report.markdown.contains(&unanswered), "{}", report.markdown);
    }
}

/// The outages of a workload: the path and the fault of each.
fn outages<'a>(run: &'a Run, workload: &str) -> Vec<(&'a str, &'a str)> {
    let of_workload = run.outages.iter().filter(|outage| outage.workload == workload);
    of_workload.map(|outage| (outage.path.as_str(), outage.fault.as_str())).collect()
}

#[test]
#[ignore = "slow"]
fn a_rolling_restart_interrupts_writes_only_at_the_switchover() {
    let (sandbox, run) = passed("rolling-restart");
    let switched = [("direct", "switchover"), ("proxy", "switchover")];
    assert_eq!(outages(&run, "writers"), switched);
    assert_eq!(outages(&run, "handover"), switched);
    // On a busy machine, a long pause can be recorded without a fault.
    let pauses = outages(&run, "standbys");
    assert!(pauses.iter().all(|(_, fault)| fault.is_empty()), "the restart of standbys is no fault: {pauses:?}");
    for outage in run.outages.iter().filter(|outage| outage.fault == "switchover") {
        let marks: Vec<&str> = outage.marks.iter().map(|(name, _)| name.as_str()).collect();
        assert!(marks.contains(&"lock_taken") && marks.contains(&"promoted"), "{marks:?}");
    }
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn a_cluster_on_etcd_survives_the_loss_of_etcds_leader_and_of_its_own() {
    let (sandbox, run) = passed("ha-postgres-etcd");
    let ready = |path: &str| run.outages.iter().find(|outage| outage.fault == "stop" && outage.path == path).unwrap();
    assert_eq!(ready("direct").seen_by["lock_taken"], "etcd");
    let first = &run.outages[0];
    assert_ne!(first.fact, ready("direct").fact, "etcd's leader is lost first");
    assert!(!first.seen_by.contains_key("lock_taken"), "the election belongs to the later fault: {first:?}");
    sandbox.assert_nothing_left();
}

/// Changes one word of the reference lab. Its whole report is then about etcd.
#[test]
fn one_word_changes_the_reference_lab_to_etcd() {
    let sandbox = Sandbox::new();
    let lab = sandbox.dir().join("lab");
    std::fs::create_dir(&lab).unwrap();
    let reference = builtin("labs/ha-postgres/lab.yaml").unwrap();
    let kind = "    zoo:\n      kind: zookeeper\n";
    assert_eq!(reference.matches(kind).count(), 1);
    std::fs::write(lab.join("lab.yaml"), reference.replace(kind, "    zoo:\n      kind: etcd\n")).unwrap();
    let result = sandbox.labrun(&["run", lab.to_str().unwrap(), "--no-publish", "--lang", "en"]).ends(0);
    assert!(result.out.contains("verdict: pass"), "{}", result.out);
    let newest = sandbox.output.join("ha-postgres/runs/latest");
    let run: Run = serde_json::from_slice(&std::fs::read(newest.join("run.json")).unwrap()).unwrap();
    assert!(run.versions.contains_key("etcd"), "{:?}", run.versions);
    the_reports_are_complete(&run);
    for lang in [Lang::Ru, Lang::En] {
        let report = crate::whole_report::whole(&render(&run, lang, &Templates::builtin()).unwrap());
        let other: Vec<_> = report.lines().filter(|line| line.to_lowercase().contains("zookeeper")).collect();
        assert!(report.contains("etcd") && other.is_empty(), "{other:#?}");
    }
    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn a_paused_cluster_recovers_only_after_the_pause() {
    let (sandbox, _) = passed("maintenance");
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn a_standby_catches_up_with_a_slot_and_is_reinitialized_without_its_wal() {
    let (sandbox, run) = passed("wal-gone");
    let fact = |scope: &str| run.facts.iter().rfind(|fact| fact.scope == scope).unwrap();
    assert_eq!(fact("kept/wal-kept/data").value["first"], 1, "the same data");
    assert_eq!(fact("gone/wal-gone/data").value["first"], 0, "other data");
    assert!(fact("gone/wal-gone/refused").output.contains("has already been removed"));
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn readers_use_standbys_and_can_get_old_values() {
    let (sandbox, run) = passed("reads");
    let fact = |scope: &str| run.facts.iter().rfind(|fact| fact.scope == scope).unwrap();
    assert_eq!(fact("stale/stale-read/stale").value["first"], "old");
    let readers = &fact("failover/reads-failover/judge").value["paths"]["proxy:read"];
    assert_eq!((readers["acked"].as_u64(), readers["gap_ms"].as_u64()), (Some(0), None), "{readers}");
    assert_eq!(outages(&run, "clients"), [("proxy", "kill")]);
    let report = crate::whole_report::whole(&render(&run, Lang::En, &Templates::builtin()).unwrap());
    assert!(report.contains("labrun sql --on proxy:read"), "{report}");
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn haproxy_learns_about_a_new_leader_from_the_store() {
    let (sandbox, run) = passed("fast-failover");
    let stopped = [("direct", "stop"), ("proxy", "stop"), ("proxy:checks", "stop")];
    assert_eq!(outages(&run, "writers"), stopped);
    let fact = |scope: &str| run.facts.iter().rfind(|fact| fact.scope == scope).unwrap();
    let leader = fact("failover/fast-failover/new-leader").value["cluster"]["leader"].as_str().unwrap();
    let log = &fact("failover/fast-failover/compare").output;
    assert!(log.contains(&format!("postgres/{leader} is UP, changed from CLI")), "{log}");
    assert!(!log.contains(&format!("checks/{leader} is UP, changed from CLI")), "{log}");

    let killed = outages(&run, "clients");
    assert!(killed.len() == 4 && killed.iter().all(|(_, fault)| *fault == "kill"), "{killed:?}");
    let settings = &fact("asynchronous/asynchronous-takeover/restored").value["body"];
    assert_eq!((&settings["synchronous_mode"], settings.get("takeover_after")), (&json!(true), None));
    let report = crate::whole_report::whole(&render(&run, Lang::En, &Templates::builtin()).unwrap());
    assert!(!report.contains("reduce ttl"), "{report}");
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn a_cascade_survives_its_upstream_and_its_leader() {
    let (sandbox, run) = passed("cascading");
    let captures = |check: &str| {
        let checks = run.parts.iter().flat_map(|part| &part.checks);
        checks.filter(|one| one.id == check).map(|one| one.captures.clone()).next().unwrap()
    };
    assert_eq!(captures("cascade")["leader"], captures("cascade-failover")["leader"], "the leader stayed until then");
    let risen = captures("cascade-failover");
    assert!(risen["new_timeline"].as_u64() > risen["timeline"].as_u64(), "{risen:?}");
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn clients_of_pgbouncer_keep_their_sessions_during_a_switchover() {
    let (sandbox, run) = passed("pgbouncer");
    assert_eq!(outages(&run, "writers"), [("pooler", "switchover"), ("proxy", "switchover")]);
    let fact = |scope: &str| run.facts.iter().rfind(|fact| fact.scope == scope).unwrap();
    let paths = &fact("switchover/pooled-switchover/judge").value["paths"];
    assert_eq!((&paths["pooler"]["rejected"], &paths["pooler"]["indeterminate"]), (&json!(0), &json!(0)), "{paths}");
    assert_eq!(outages(&run, "clients"), [("pooler:routed", "switchover"), ("proxy", "switchover")]);
    let log = &fact("automatic/routed-switchover/log").output;
    assert!(log.contains("PAUSE") && log.contains("RESUME"), "{log}");
    assert!(run.versions.contains_key("pgbouncer"), "{:?}", run.versions);
    let report = crate::whole_report::whole(&render(&run, Lang::En, &Templates::builtin()).unwrap());
    assert!(report.contains("labrun sql --on pgbouncer:admin PAUSE"), "{report}");
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn five_hundred_clients_can_write_again_after_a_failover() {
    let (sandbox, run) = passed("connection-storm");
    let fact = |scope: &str| run.facts.iter().rfind(|fact| fact.scope == scope).unwrap();
    let connections = |scope: &str| fact(scope).value["first"].as_u64().unwrap();
    assert!(connections("direct/connection-storm/connections") >= 500);
    assert!(connections("pooled/pooled-storm/connections") <= 20);
    for (scope, path) in [("direct/connection-storm/judge", "proxy"), ("pooled/pooled-storm/judge", "pooler")] {
        let path = &fact(scope).value["paths"][path];
        assert_eq!((&path["clients"], &path["clients_back"]), (&json!(500), &json!(500)), "{path}");
    }
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn rows_that_only_the_old_leader_has_can_be_saved_before_pg_rewind_removes_them() {
    let (sandbox, run) = passed("forked-timelines");
    let fact = |step: &str| {
        let scope = format!("fork/forked-timelines/{step}");
        run.facts.iter().rfind(|fact| fact.scope == scope).unwrap()
    };
    let rows = |step: &str| fact(step).value["rows"].clone();
    let (old, new) = (rows("rows-old"), rows("rows-new"));
    assert_eq!(old, serde_json::json!([[1, "Anna"], [2, "Boris"], [3, "Clara"], [4, "David"]]));
    assert_eq!(new, serde_json::json!([[1, "Anna"], [2, "Boris"], [3, "Emma"], [5, "Felix"]]));
    assert_eq!((fact("gone").node.as_deref(), rows("gone")), (fact("rows-old").node.as_deref(), new));
    for (lang, note) in [(Lang::Ru, "удалил pg_rewind"), (Lang::En, "removed by pg_rewind")] {
        let report = render(&run, lang, &Templates::builtin()).unwrap();
        let kept_back = report.withheld.iter().find(|one| one.template.contains("forked-timelines"));
        assert!(kept_back.is_none(), "{kept_back:?}");
        let fork = report.assets.iter().find(|(path, _)| path.contains("-fork.")).expect("the fork");
        let drawn = String::from_utf8_lossy(&fork.1);
        assert!(["4 David", "5 Felix", note].iter().all(|text| drawn.contains(text)), "{drawn}");
    }
    sandbox.assert_nothing_left();
}
