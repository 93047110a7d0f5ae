use super::Damage::*;
use super::*;
use crate::library::builtin_labs;
use crate::steps::StepAction;
use crate::{for_projects, load, load_text};

/// The damage of a lab with a cluster, a proxy and a service, and this step.
fn of_step(step: &str) -> Vec<Damage> {
    let lab = format!(
        "lab: labrun/v1\nname: shop\ntitle: Shop\nvars: {{own: labrun_notes, theirs: orders}}\n\
         topology:\n  preset: ha\n  nodes:\n    etcd: {{kind: etcd}}\n    a: {{kind: postgres}}\n    b: {{kind: postgres}}\n    \
         lb: {{kind: haproxy}}\n    web: {{kind: service, image: web, ports: {{http: 8080}}}}\n\
         parts:\n  - id: only\n    title: Only\n    steps:\n      \
         - {{cluster: {{}}, capture: {{found: cluster.leader}}, expect: [cluster.leader is not none]}}\n      - {step}\n"
    );
    let loaded = load_text("lab.yaml", &lab).unwrap_or_else(|error| panic!("{step}: {:?}", error.diagnostics));
    loaded.lab.damage(None).into_keys().collect()
}

#[test]
fn a_step_declares_what_it_can_damage() {
    for (step, expected) in [
        ("fault: {do: stop, on: leader}", &[Failover, Interruption][..]),
        ("fault: {do: pause, on: dcs}", &[Failover, Interruption]),
        ("fault: {do: kill, on: '{{ found }}'}", &[Failover, Interruption]),
        ("fault: {do: stop, on: [web, a]}", &[Failover, Interruption]),
        ("fault: {do: cut, on: replica, to: leader}", &[Failover, Interruption]),
        ("fault: {do: kill, on: [web, lb, replica]}", &[Interruption]),
        ("fault: {do: heal, on: all}", &[]),
        ("operate: {do: switchover, on: leader}", &[Failover, Interruption]),
        ("operate: {do: restart, on: leader}", &[Interruption]),
        ("operate: {do: reinitialize, on: replica}", &[Data, Interruption]),
        ("operate: {do: configure, on: leader, set: {ttl: 40}}", &[Configuration]),
        ("dcs: {get: leader}", &[]),
        ("dcs: {get: leader, delete: true}", &[Failover, Interruption, Configuration]),
        ("exec: {on: web, argv: [ls]}", &[Program]),
        ("exec: {on: b, argv: [pg_ctl, promote]}", &[Promotion, Failover, Program]),
        ("http: {on: web, path: /cart}", &[]),
        ("http: {on: web, path: /cart, method: DELETE}", &[Request]),
        ("http: {on: leader, path: /failover, method: POST}", &[Failover, Interruption, Request]),
        ("sql: {on: leader, run: \"INSERT INTO {{ vars.own }} VALUES ('{{ found }}')\"}", &[OwnTables]),
        ("sql: {on: leader, run: 'TRUNCATE {{ vars.theirs }}'}", &[Statements]),
        ("sql: {on: leader, run: 'TRUNCATE labrun_{{ found }}'}", &[Statements]),
        ("sql: {on: leader, database: shop, run: TRUNCATE labrun_notes}", &[Statements]),
    ] {
        assert_eq!(of_step(step), expected, "{step}");
    }
}

#[test]
fn a_workload_replaces_its_table() {
    let with = |table: &str| {
        of_step(&format!(
            "workload: {{start: {{name: w, table: {table}, paths: [direct]}}}}\n      - workload: {{stop: w}}"
        ))
    };
    assert_eq!([with("labrun_load"), with("orders")], [[OwnTables], [Statements]]);
}

#[test]
fn sql_is_harmless_only_if_it_is_recognised() {
    for sql in [
        "SELECT count(*), 'drop; delete' FROM orders WHERE id IN (1, 2) FOR UPDATE -- then delete",
        r"BEGIN; SET lock_timeout = '1s'; SHOW ALL; SELECT E'it\'s; delete', n FROM generate_series(1, 3) AS g(n); COMMIT;",
    ] {
        assert_eq!(of_statements(sql), [], "{sql}");
    }
    for sql in [
        "DROP TABLE IF EXISTS labrun_a",
        "create table labrun_a (id int PRIMARY KEY, name varchar(9))",
        "INSERT INTO labrun_a (id) SELECT id FROM orders ON CONFLICT (id) DO UPDATE SET name = 'x'",
    ] {
        assert_eq!(of_statements(sql), [OwnTables], "{sql}");
    }
    for sql in [
        "SELECT 1; DELETE FROM orders",
        "SELECT close_year()",
        "SELECT shop.count(1)",
        "SELECT \"Wipe\" ()",
        "SELECT setval('ids', 1)",
        "SELECT * INTO copy FROM orders",
        "WITH gone AS (DELETE FROM orders RETURNING id) SELECT 1",
        "EXPLAIN ANALYZE UPDATE orders SET paid = true",
        "DROP TABLE labrun_a, orders",
        "DROP TABLE labrun_a CASCADE",
        "UPDATE labrun_schema.orders SET paid = true",
        "INSERT INTO labrun_a SELECT close_year()",
        "SELECT $$'$$; DELETE FROM orders; SELECT ''",
        "ROLLBACK PREPARED 'payment'",
        "CALL tidy_up",
    ] {
        assert_eq!(of_statements(sql), [Statements], "{sql}");
    }
    assert_eq!(of_statements("ALTER SYSTEM RESET ALL"), [Configuration]);
}

#[test]
fn only_the_parts_that_run_count() {
    let reference = load("builtin:ha-postgres").unwrap().lab;
    let kinds = |only| reference.damage(only).into_keys().collect::<Vec<_>>();
    assert_eq!(kinds(Some("setup")), []);
    assert_eq!([kinds(Some("replication")), kinds(Some("routing"))], [[OwnTables]; 2]);
    assert_eq!(kinds(None), [Failover, Interruption, OwnTables]);

    let by_hand = load(&for_projects("streaming-replication").unwrap()).unwrap().lab.damage(None);
    assert_eq!(by_hand[&Promotion], ["promotion"]);
    assert!(!by_hand.contains_key(&Data), "no container is replaced");
}

/// A new kind of step must not pass the gate because its author forgot to declare anything.
#[test]
fn every_step_that_changes_something_declares_damage() {
    for name in builtin_labs() {
        let lab = load(&format!("builtin:{name}")).unwrap().lab;
        for check in lab.parts.iter().flat_map(|part| &part.checks) {
            let known = Known { topology: &lab.file.topology, values: check.known_values() };
            for step in &check.check.steps {
                let is_change = match &step.action {
                    StepAction::Sql(_) | StepAction::Http(_) => false,
                    StepAction::Fault(fault) => fault.kind.hits(),
                    StepAction::Workload(crate::steps::WorkloadStep::Start(start)) => start.http.is_none(),
                    action => !action.is_repeatable(),
                };
                assert!(!is_change || !step.action.damage(&known).is_empty(), "{name}: {:?}", step.id);
            }
        }
    }
}
