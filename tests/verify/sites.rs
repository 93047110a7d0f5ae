//! The built-in lab with two clusters.

use labrun::lab::model::Lang;
use labrun::record::Run;
use labrun::report::{Templates, render};
use serde_json::Value;

use crate::verify::builtin::passed;

/// The number of acknowledged writes that a check lost.
fn lost(run: &Run, check: &str) -> Option<u64> {
    let scope = format!("{check}/site-{check}/judge");
    run.facts.iter().rfind(|fact| fact.scope == scope)?.value.get("lost_count").and_then(Value::as_u64)
}

#[test]
#[ignore = "slow"]
fn only_the_unplanned_move_to_another_site_loses_writes() {
    let (sandbox, run) = passed("second-site");
    assert!(lost(&run, "failover") > Some(0), "the second site was behind");
    assert_eq!(lost(&run, "return"), Some(0));
    sandbox.assert_nothing_left();
    the_report_shows_a_standby_without_a_measured_lag(run);
}

/// Whether PostgreSQL has a lag in time for the near standby is a matter of chance.
fn the_report_shows_a_standby_without_a_measured_lag(mut run: Run) {
    let lag = run.facts.iter_mut().rfind(|fact| fact.scope.ends_with("/site-lag/lag")).unwrap();
    lag.value["rows"][0][2] = Value::Null;
    for (lang, cell) in [(Lang::En, "| not reported |"), (Lang::Ru, "| нет данных |")] {
        let report = render(&run, lang, &Templates::builtin()).unwrap();
        assert!(report.failures.is_empty(), "{:?}", report.failures);
        assert!(report.markdown.contains(cell), "{}", report.markdown);
    }
}
