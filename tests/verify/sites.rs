//! The built-in lab with two clusters.

use labrun::record::Run;
use serde_json::Value;

use crate::verify::builtin::passed;

/// The number of acknowledged writes that a check lost.
fn lost(run: &Run, check: &str) -> Option<u64> {
    let scope = format!("{check}/site-{check}/judge");
    run.facts.iter().rfind(|fact| fact.scope == scope)?.value.get("lost_count").and_then(Value::as_u64)
}

#[test]
fn only_the_unplanned_move_to_another_site_loses_writes() {
    let (sandbox, run) = passed("second-site");
    assert!(lost(&run, "failover") > Some(0), "the second site was behind");
    assert_eq!(lost(&run, "return"), Some(0));
    sandbox.assert_nothing_left();
}
