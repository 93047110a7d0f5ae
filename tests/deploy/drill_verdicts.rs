//! What fails a drill, or leaves it inconclusive, although the cluster survives. A deployment stands for the cluster.

use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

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
    /// The address of the leader, which each drill restores.
    leader: String,
}

impl Cluster {
    fn deploy() -> Cluster {
        let sandbox = Sandbox::new();
        std::fs::write(sandbox.dir().join("lab.yaml"), LAB).unwrap();
        let deployed = sandbox.labrun(&["deploy", ".", "--no-publish", "--json"]).ends(0).json();
        let member = deployed["nodes"].as_array().unwrap().iter().find(|node| node["name"] == "pg-1").unwrap();
        let (address, _) = member["main"].as_str().unwrap().split_once(':').unwrap();
        let cluster = Cluster { leader: address.to_owned(), sandbox };
        cluster.sandbox.labrun(&["sql", "--on", "pg-1", "CREATE TABLE orders (id int)"]).ends(0);
        cluster
    }

    fn drill(&self, options: &[&str]) -> CommandResult {
        let api = format!("http://{}:8008", self.leader);
        let mut command = self.sandbox.command(&[&["drill", &api, "--yes"], options].concat());
        CommandResult::of(command.env("PGUSER", "postgres").env("PGPASSWORD", "postgres").output().unwrap())
    }

    /// Starts a client that repeats the statements, always on the node that leads now, and waits for its session.
    fn client(&self, name: &str, statements: &str) -> Client {
        let script = format!("while :; do while echo '{statements}'; do sleep 0.3; done | psql -X; sleep 0.3; done");
        let mut command = Command::new("sh");
        command.args(["-c", &script]).process_group(0).stdout(Stdio::null()).stderr(Stdio::null());
        command.envs([
            ("PGHOST", self.leader.as_str()),
            ("PGAPPNAME", name),
            ("PGUSER", "postgres"),
            ("PGPASSWORD", "postgres"),
        ]);
        let client = Client(command.spawn().unwrap());

        let names = ["sql", "--name", "prod", "--on", "pg-1", "SELECT application_name FROM pg_stat_activity"];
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
fn faults_that_are_not_possible_make_a_drill_of_all_faults_inconclusive() {
    let cluster = Cluster::deploy();
    let result = cluster.drill(&["--faults", "all", "--junit", "drill.xml"]).ends(3);
    assert_says(&result.out, &["the fault `kill` is not possible", "to leave this out: `--faults switchover,restart`"]);

    let junit = std::fs::read_to_string(cluster.sandbox.dir().join("drill.xml")).unwrap();
    assert_eq!(junit.matches("<failure type=\"inconclusive\"").count(), 5, "{junit}");
    let report = std::fs::read_to_string(cluster.sandbox.output.join("drill-prod/runs/latest/report.md")).unwrap();
    assert_says(&report, &["is not possible: there is no access to the nodes"]);
}
