//! A drill that only shows its plan. It needs no hosts with ssh, so a deployment can stand for the cluster.

use crate::support::{CommandResult, Sandbox};

/// With the shared network, the members announce loopback addresses.
const LAB: &str = "
lab: labrun/v1
name: prod
title: A cluster in use
topology:
  preset: ha
  network: shared
  nodes: {etcd: {kind: etcd}, pg-1: {kind: postgres}, pg-2: {kind: postgres}}
parts: [{id: ready, checks: [{use: cluster-ready}]}]
";

#[test]
fn a_drill_that_was_asked_for_a_verdict_and_ran_nothing_is_inconclusive() {
    let sandbox = Sandbox::new();
    std::fs::write(sandbox.dir().join("lab.yaml"), LAB).unwrap();
    let deployed = sandbox.labrun(&["deploy", ".", "--no-publish", "--json"]).ends(0).json();
    let member = deployed["nodes"].as_array().unwrap().iter().find(|node| node["name"] == "pg-1").unwrap();
    let (address, _) = member["main"].as_str().unwrap().split_once(':').unwrap();
    let api = format!("http://{address}:8008");
    let drill = |options: &[&str]| {
        let mut command = sandbox.command(&[&["drill", &api], options].concat());
        CommandResult::of(command.env("PGUSER", "postgres").env("PGPASSWORD", "postgres").output().unwrap())
    };

    assert!(!drill(&[]).ends(0).err.contains("verdict"));
    for options in [["--max-outage", "1ms"], ["--max-lost", "0"], ["--junit", "drill.xml"]] {
        let said = drill(&options).ends(3).err;
        assert!(said.contains("add --yes") && said.contains("verdict: inconclusive"), "{said}");
    }
    assert_eq!(drill(&["--max-lost", "0", "--json"]).ends(3).json()["ran"], false);
}
