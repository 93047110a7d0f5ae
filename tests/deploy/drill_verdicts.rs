//! What fails a drill, or leaves it inconclusive, although the cluster survives. A deployment stands for the cluster.

use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use crate::support::{CommandResult, Sandbox, until};

/// With the shared network, the members announce loopback addresses.
const LAB: &str = "
lab: labrun/v1
name: prod
title: A cluster in use
topology:
  preset: ha
  network: shared
  defaults: {postgres: {patroni: {bootstrap: {dcs: {ttl: 20, loop_wait: 2, retry_timeout: 5}}}}}
  nodes: {etcd: {kind: etcd}, pg-1: {kind: postgres}, pg-2: {kind: postgres}}
parts: [{id: ready, checks: [{use: cluster-ready}]}]
";

struct Cluster {
    sandbox: Sandbox,
    deployed: Value,
}

impl Cluster {
    fn deploy() -> Cluster {
        let sandbox = Sandbox::new();
        std::fs::write(sandbox.dir().join("lab.yaml"), LAB).unwrap();
        let deployed = sandbox.labrun(&["deploy", ".", "--no-publish", "--json"]).ends(0).json();
        let cluster = Cluster { sandbox, deployed };
        cluster.sandbox.labrun(&["sql", "--on", "pg-1", "CREATE TABLE orders (id int)"]).ends(0);
        cluster
    }

    fn address(&self, node: &str) -> &str {
        let member = self.deployed["nodes"].as_array().unwrap().iter().find(|it| it["name"] == node).unwrap();
        member["main"].as_str().unwrap().split_once(':').unwrap().0
    }

    /// pg-1 leads before and after it.
    fn drill(&self, options: &[&str]) -> CommandResult {
        let api = format!("http://{}:8008", self.address("pg-1"));
        let mut command = self.sandbox.command(&[&["drill", &api, "--yes"], options].concat());
        CommandResult::of(command.env("PGUSER", "postgres").env("PGPASSWORD", "postgres").output().unwrap())
    }

    fn client(&self, name: &str, statements: &str) -> Client {
        self.client_on("pg-1", name, statements)
    }

    /// Starts a client that repeats the statements, always on this node, and waits for its session.
    fn client_on(&self, node: &str, name: &str, statements: &str) -> Client {
        let script = format!("while :; do while echo '{statements}'; do sleep 0.3; done | psql -X; sleep 0.3; done");
        let mut command = Command::new("sh");
        command.args(["-c", &script]).process_group(0).stdout(Stdio::null()).stderr(Stdio::null());
        command.envs([
            ("PGHOST", self.address(node)),
            ("PGAPPNAME", name),
            ("PGUSER", "postgres"),
            ("PGPASSWORD", "postgres"),
        ]);
        let client = Client(command.spawn().unwrap());

        let names = ["sql", "--name", "prod", "--on", node, "SELECT application_name FROM pg_stat_activity"];
        until("the client has a session", || self.sandbox.labrun(&names).out.contains(name));
        client
    }
}

impl Drop for Cluster {
    /// A drill keeps the description of its cluster, which `destroy` does not know.
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(self.sandbox.output.join("drill-prod"));
    }
}

struct Client(Child);

impl Drop for Client {
    fn drop(&mut self) {
        let _ = Command::new("kill").args(["-KILL", "--", &format!("-{}", self.0.id())]).status();
        let _ = self.0.wait();
    }
}

#[track_caller]
fn assert_says(text: &str, all: &[&str]) {
    for words in all {
        assert!(text.contains(words), "{words}: {text}");
    }
}

#[test]
#[ignore = "slow"]
fn a_writer_that_stays_on_a_standby_fails_a_drill_and_a_reader_does_not() {
    let cluster = Cluster::deploy();
    let _exporter = cluster.client("exporter", "SELECT count(*) FROM orders;");
    assert_says(&cluster.drill(&[]).ends(0).out, &["the client exporter", "no refused write was seen there"]);

    let shop = cluster.client("shop", "INSERT INTO orders VALUES (1);");
    let out = cluster.drill(&[]).ends(1).out;
    assert_says(&out, &["pg-1 refuses the writes of clients", "the client shop", "`--tolerate clients`"]);
    assert_says(&cluster.drill(&["--tolerate", "clients"]).ends(0).out, &["accepted by `--tolerate clients`"]);
    drop(shop);

    // Its last statement is always the ROLLBACK, and a drill without a command for the log cannot see more.
    let _careful = cluster.client("careful", r"BEGIN \; INSERT INTO orders VALUES (1); ROLLBACK;");
    let result = cluster.drill(&[]);
    assert!([1, 3].contains(&result.code), "{}", result.all());
    assert_says(&result.out, &["the client careful", "`--tolerate clients`"]);
}

#[test]
#[ignore = "slow"]
fn a_write_in_a_function_or_of_a_client_that_also_reads_from_standbys_does_not_pass() {
    let cluster = Cluster::deploy();
    let function = "CREATE FUNCTION place_order() RETURNS void LANGUAGE sql AS 'INSERT INTO orders VALUES (1)'";
    cluster.sandbox.labrun(&["sql", "--on", "pg-1", function]).ends(0);

    let caller = cluster.client("caller", "SELECT place_order();");
    assert_says(
        &cluster.drill(&[]).ends(3).out,
        &["it is unknown whether the standby pg-1 refuses", "the client caller"],
    );
    drop(caller);

    // It has a session on each node, before and after the switchover.
    let reads = "SELECT max(id) FILTER (WHERE id IN (1, 2)), pg_catalog.now() FROM orders AS own (id);";
    let _on_standby = cluster.client_on("pg-2", "shop", reads);
    let on_leader = cluster.client("shop", reads);
    cluster.drill(&[]).ends(0);
    drop(on_leader);

    let _writer = cluster.client("shop", "INSERT INTO orders VALUES (1);");
    assert_says(&cluster.drill(&[]).ends(1).out, &["pg-1 refuses the writes of clients"]);
}

#[test]
#[ignore = "slow"]
fn faults_that_are_not_possible_make_a_drill_of_all_faults_inconclusive() {
    let cluster = Cluster::deploy();
    let result = cluster.drill(&["--faults", "all", "--junit", "drill.xml"]).ends(3);
    assert_says(&result.out, &["the fault `kill` is not possible", "to leave this out: `--faults switchover,restart`"]);

    let junit = std::fs::read_to_string(cluster.sandbox.dir().join("drill.xml")).unwrap();
    assert_eq!(junit.matches("<failure type=\"inconclusive\"").count(), 5, "{junit}");
    let report = std::fs::read_to_string(cluster.sandbox.output.join("drill-prod/runs/latest/report.md")).unwrap();
    assert_says(&report, &["is not possible: there is no access to the nodes"]);
}
