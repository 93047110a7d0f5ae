//! The check `application`, and what every check says about services and workloads. The lab's mutants test the findings.

use serde_json::json;

use super::survival::{deployed, edit};
use crate::support::Sandbox;

fn starting_lab(options: &str) -> Sandbox {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["init", "x", "--from", "application"]).ends(0);
    edit(&sandbox.dir().join("x/lab.yaml"), "database: shop\n", &format!("database: shop\n          {options}\n"));
    sandbox
}

fn orders(sandbox: &Sandbox) -> u64 {
    let answer = sandbox.labrun(&["sql", "--database", "shop", "SELECT count(*) FROM orders"]).ends(0).out;
    answer.split_whitespace().find_map(|word| word.parse().ok()).unwrap()
}

#[test]
#[ignore = "slow"]
fn the_included_lab_passes() {
    let (_sandbox, run) = super::builtin::passed("application");
    assert_eq!(run.points, (5, 5));
}

#[test]
#[ignore = "slow"]
fn the_starting_lab_can_be_repeated_and_keeps_its_rows() {
    let sandbox = starting_lab("faults: [commit-kept]");
    sandbox.labrun(&["deploy", "./x"]).ends(0);
    let out = sandbox.labrun(&["verify"]).ends(0).out;
    assert!(out.contains("the application was not tested with: switchover"), "{out}");

    let first = orders(&sandbox);
    sandbox.labrun(&["verify"]).ends(0);
    assert!(first > 0 && orders(&sandbox) > first);
}

#[test]
#[ignore = "slow"]
fn a_fault_that_misses_its_commit_is_inconclusive() {
    let sandbox = starting_lab("faults: [commit-kept]");
    let lab = sandbox.dir().join("x/lab.yaml");
    edit(&lab, "PGDATABASE: shop", "PGDATABASE: shop\n        PGOPTIONS: -c synchronous_commit=off");
    edit(&lab, "shutdown_sessions: false", "shutdown_sessions: true");
    sandbox.labrun(&["deploy", "./x"]).ends(0);

    let out = sandbox.labrun(&["verify"]).out;
    for phrase in ["verdict: inconclusive", "no session of the application waited", "HAProxy (lb) closes the sessions"]
    {
        assert!(out.contains(phrase), "{phrase}: {out}");
    }

    edit(&lab, "SELECT number FROM orders", "SELECT -number FROM orders");
    let out = sandbox.labrun(&["verify"]).out;
    assert!(out.contains("verdict: inconclusive") && out.contains("does not find the acknowledged write"), "{out}");
}

#[test]
#[ignore = "slow"]
fn a_commit_is_interrupted_in_an_asynchronous_cluster_which_then_stays_asynchronous() {
    let sandbox = starting_lab("faults: [commit-kept]");
    edit(&sandbox.dir().join("x/lab.yaml"), "retry_timeout: 5", "retry_timeout: 5, synchronous_mode: false");
    edit(&sandbox.dir().join("x/files/schema.sql"), " PRIMARY KEY", "");
    sandbox.labrun(&["deploy", "./x"]).ends(0);

    let out = sandbox.labrun(&["verify"]).ends(1).out;
    assert!(out.contains("stored twice"), "{out}");
    let config = sandbox.labrun(&["config"]).ends(0).out;
    assert!(config.contains("synchronous_mode: false"), "{config}");
}

#[test]
#[ignore = "slow"]
fn an_application_is_not_tested_on_an_earlier_schema() {
    let sandbox = starting_lab("faults: [switchover]");
    sandbox.labrun(&["deploy", "./x"]).ends(0);
    sandbox.labrun(&["restart", "schema"]).ends(0);

    edit(&sandbox.dir().join("x/files/schema.sql"), " PRIMARY KEY", "");
    let refused = sandbox.labrun(&["deploy", "./x"]);
    assert!(refused.code != 0 && refused.all().contains("run labrun destroy"), "{}", refused.all());

    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.labrun(&["deploy", "./x"]).ends(0);
}

/// Go's standard pool is of this kind. Under parallel requests, newer connections replace the one to the standby.
#[test]
#[ignore = "slow"]
fn a_pool_with_one_idle_connection_stays_on_the_standby() {
    let sandbox = starting_lab("faults: [switchover]");
    let program = sandbox.dir().join("x/files/app.py");
    let pool = "class Pool:\n    idle = None\n\n    def get(self):\n        taken, self.idle = self.idle, None\n        return taken\n\n    \
                def put(self, connection):\n        self.idle = connection\n\n\npool = Pool()";
    edit(&program, "pool: \"queue.Queue[Connection | None]\" = queue.Queue()", pool);
    let keeps = "    if connection is None or connection.closed:\n        return None\n    connection.rollback()\n    return connection";
    edit(&program, "    if connection is not None:\n        connection.close()\n    return None", keeps);
    sandbox.labrun(&["deploy", "./x"]).ends(0);

    let out = sandbox.labrun(&["verify"]).ends(1).out;
    assert!(out.contains("on the standby"), "{out}");
}

#[test]
#[ignore = "slow"]
fn a_write_can_be_a_command() {
    let sandbox = starting_lab("faults: [switchover]");
    let command = r#"{on: schema, argv: [psql, -c, "INSERT INTO orders VALUES ({{ id }})"]}"#;
    edit(&sandbox.dir().join("x/lab.yaml"), r#"{on: app, method: POST, path: "/orders/{{ id }}"}"#, command);
    sandbox.labrun(&["deploy", "./x"]).ends(0);
    let output = sandbox.labrun(&["verify"]).ends(0).all();
    assert!(output.contains("switchover: nothing wrong"), "{output}");
}

#[test]
fn mistakes_in_the_request_are_found_before_the_run() {
    for (from, to, message) in [
        ("/orders/{{ id }}", "/orders/1", "`write` must use `{{ id }}`"),
        ("write: {on: app", "write: {on: ap", "there is no node `ap`"),
        ("method: POST", "metod: POST", "unknown field `metod`"),
        ("path: /notifications", "path: notifications", "the path must start with `/`"),
        ("faults: [partition]", "faults: [kill]", "`faults` must be a list of `switchover`"),
        ("preset: ha", "preset: ha\n  network: shared", "LR0149"),
    ] {
        let sandbox = starting_lab("faults: [partition]");
        edit(&sandbox.dir().join("x/lab.yaml"), from, to);
        let result = sandbox.labrun(&["validate", "--strict", "./x"]);
        assert!(result.all().contains(message), "{message}: {}", result.all());
    }
}

#[test]
fn a_service_that_ends_and_a_workload_without_success_stand_beside_the_verdict() {
    let script = "until [ -e end ]; do sleep 0.1; done; rm end; echo 'Error: no database'; touch ended; exit 1";
    let service = json!({"kind": "service", "program": {"command": ["sh", "-c", script]}});
    let commands = json!({"on": "pg1", "write": ["sh", "-c", "echo refused; exit 3", "{{ id }}"], "list": ["true"]});
    let ends = json!([
        {"exec": {"on": "app", "argv": ["touch", "end"]}},
        {"exec": {"on": "app", "argv": ["test", "-e", "ended"]}, "within": "30s", "stable_for": "1s", "expect": ["code == 0"]},
    ]);
    let fails = json!([
        {"workload": {"start": {"name": "w", "commands": commands}}},
        {"wait": {"until": {"too few": "workload.w.commands.indeterminate >= 3"}}},
        {"workload": {"stop": "w"}, "expect": ["acked > 0"]},
    ]);
    let parts = [("ends", ends), ("fails", fails)]
        .map(|(id, steps)| json!({"id": id, "title": id, "steps": steps}).to_string());
    let sandbox =
        deployed(&format!("store: {{kind: etcd}}, pg1: {{kind: postgres}}, app: {service}"), &parts.join(", "));

    let out = sandbox.labrun(&["verify"]).out;
    assert!(
        out.contains("during the check `ends`, app ended once by itself; its last error: “Error: no database”"),
        "{out}"
    );
    assert!(out.contains("the workload `w` had no success, and mostly got “exit code 3: refused"), "{out}");
}
