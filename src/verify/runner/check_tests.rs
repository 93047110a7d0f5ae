//! Tests of what the runner reads from a check before it runs it.

use indexmap::IndexMap;
use serde_json::json;

use super::check::injects_faults;
use super::params::checks_read;

#[test]
fn only_checks_that_can_change_roles_use_the_higher_sampling_rate() {
    let loaded = labrun_lab::load("builtin:ha-postgres").unwrap();
    let checks = loaded.lab.parts.iter().flat_map(|part| &part.checks);
    let close: Vec<&str> = checks.filter(|check| injects_faults(check)).map(|check| check.id.as_str()).collect();
    assert_eq!(close, ["failover", "rejoin"]);
}

#[test]
fn checks_used_in_nested_parameters_are_found() {
    let params = IndexMap::from([
        ("node".to_owned(), json!("{{ checks.failover.old_leader }}")),
        ("more".to_owned(), json!({"list": ["a {{ checks.routing.x }} b", 1], "plain": "checks.none.x"})),
        ("dash".to_owned(), json!("{{ checks['leader-killed'].old_leader }}")),
    ]);
    assert_eq!(checks_read(&params), ["failover", "routing", "leader-killed"]);
}
