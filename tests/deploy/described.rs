//! What a lab describes is what runs.

use crate::support::{Sandbox, lab};

#[test]
#[ignore = "slow"]
fn a_site_with_its_own_store_outlives_the_other_one() {
    let sandbox = Sandbox::new();
    let deployed = sandbox.labrun(&["deploy", &lab("two-stores"), "--json"]).ends(0).json();
    assert_eq!(deployed["replication"], serde_json::json!({"two-stores": "synchronous", "second": "standby_cluster"}));
    let said = sandbox.labrun(&["run", &lab("two-stores")]).ends(0).err;
    assert!(said.contains("replication: synchronous (two-stores); a standby cluster (second)"), "{said}");
    let own = sandbox.state("two-stores")["plan"]["nodes"][0]["address"].as_str().unwrap().to_owned();
    let commands = std::fs::read_to_string(sandbox.output.join("two-stores/runs/latest/by-hand.en.md")).unwrap();
    assert!(commands.contains(&format!("{own}:2379 get /service/second/leader")), "{commands}");
    assert!(!commands.contains(&format!("{own}:2379 get /service/two-stores")), "{commands}");
}

#[test]
#[ignore = "slow"]
fn the_manuals_lab_starts_with_tls() {
    let (_, section) = include_str!("../../docs/reference/format.md").split_once("### Starting with TLS").unwrap();
    let sandbox = Sandbox::new();
    std::fs::write(sandbox.dir().join("lab.yaml"), section.split("```").nth(1).unwrap().trim_start_matches("yaml"))
        .unwrap();
    sandbox.labrun(&["run", "."]).ends(0);
    let version = "SELECT version FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)";
    assert!(sandbox.labrun(&["sql", version]).ends(0).out.contains("TLSv1"));
}

/// A lab that must fail, unlike the reference lab.
const FAILING: &str = "
lab: labrun/v1
name: mine
title: One is two
topology: {nodes: {db: {kind: postgres, agent: none}}}
parts: [{id: never, title: Never, steps: [{sql: {on: db, run: SELECT 1}, expect: [first == 2]}]}]
";

#[test]
fn commands_without_a_lab_take_the_one_in_the_folder() {
    let sandbox = Sandbox::new();
    let planned = |words: &[&str]| {
        let preview = sandbox.labrun(&[&["deploy", "--dry-run", "--json"], words].concat()).ends(0).json();
        preview["deployment"].clone()
    };
    sandbox.labrun(&["validate"]).ends(2);
    assert_eq!(planned(&[]), "ha-postgres");

    std::fs::write(sandbox.dir().join("lab.yaml"), FAILING).unwrap();
    assert!(sandbox.labrun(&["validate"]).ends(0).out.contains("lab mine"));
    assert_eq!(planned(&[]), "mine");
    assert_eq!(planned(&["ha-postgres"]), "ha-postgres");
    let result = sandbox.labrun(&["run", "--clean"]).ends(1).all();
    assert!(result.contains("verdict: fail, points: 0/1"), "{result}");
}

#[test]
fn a_lab_in_the_folder_that_cannot_be_read_is_not_replaced_by_the_reference_lab() {
    let sandbox = Sandbox::new();
    std::os::unix::fs::symlink("moved.yaml", sandbox.dir().join("lab.yaml")).unwrap();
    for command in ["run", "deploy", "mutate", "doctor", "quiz"] {
        let error = sandbox.labrun(&[command]).ends(2).err;
        assert!(error.contains("lab.yaml"), "{command}: {error}");
    }
}
