//! Built-in labs about backups and disks.

use serde_json::{Value, json};

use crate::verify::builtin::passed;
use labrun::record::Run;

/// The value of the last fact of a step.
fn value<'a>(run: &'a Run, scope: &str) -> &'a Value {
    &run.facts.iter().rfind(|fact| fact.scope == scope).unwrap().value
}

#[test]
#[ignore = "slow"]
fn a_cluster_is_restored_to_the_moment_before_a_table_was_dropped() {
    let (sandbox, run) = passed("backup-restore");
    let judged = value(&run, "restore/restore-before-drop/judge");
    assert_eq!((&judged["lost_count"], judged["acked"].as_u64() > Some(50)), (&json!(0), true), "{judged}");
    let visits = value(&run, "restore/restore-before-drop/visits-left");
    assert_eq!(visits["rows"], json!([["Anna"], ["Boris"]]), "the whole cluster was restored");
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn a_disk_that_a_lab_fills_on_purpose_is_no_failure_of_the_machine() {
    let (sandbox, run) = passed("disk-full");
    let reported = value(&run, "full/disk-full/reported");
    assert!(reported["lines"].to_string().contains("No space left on device"), "{reported}");
    assert_eq!(value(&run, "full/disk-full/judge")["lost_count"], 0);
    sandbox.assert_nothing_left();
}
