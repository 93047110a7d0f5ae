//! Injects and undoes every fault on real servers, and kills labrun at random while it injects them.

use std::path::PathBuf;
use std::time::Duration;

use crate::support::{Sandbox, until};

/// The folder of a test lab.
fn lab(name: &str) -> String {
    format!("{}/tests/verify/labs/{name}", env!("CARGO_MANIFEST_DIR"))
}

#[test]
#[ignore = "slow"]
fn every_fault_takes_effect_and_can_be_undone_by_another_process() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("killed"), "--no-publish"]).ends(0);
    let faults: [&[&str]; 9] = [
        &["hang", "replica"],
        &["freeze", "replica"],
        &["pause", "replica"],
        &["pause", "dcs"],
        &["isolate", "replica"],
        &["cut", "leader", "--to", "replica"],
        &["cut", "replica", "--to", "dcs", "--one-way"],
        &["slow", "leader", "--to", "replica", "--delay", "50ms", "--loss", "5"],
        &["crash", "replica"],
    ];
    for fault in faults {
        let result = sandbox.labrun(&[&["fault"], fault].concat()).ends(0);
        assert!(result.out.contains("injected: "), "{}", result.out);
        let healed = sandbox.labrun(&["heal", "--json"]).ends(0).json();
        let healed = healed.as_array().unwrap();
        assert_eq!(healed.len(), 1, "{fault:?}: {healed:?}");
        assert_eq!((&healed[0]["fault"]["kind"], &healed[0]["trouble"]), (&fault[0].into(), &serde_json::Value::Null));
        sandbox.status_when("killed", "the standby streams again", |status| {
            let members = status["cluster"]["members"].as_array();
            members.is_some_and(|members| members.iter().any(|member| member["state"] == "streaming"))
        });
    }
    assert_eq!(sandbox.labrun(&["heal", "--json"]).ends(0).json(), serde_json::json!([]), "nothing is left");
    let wrong = sandbox.labrun(&["fault", "cut", "leader"]).ends(4);
    assert!(wrong.err.contains("--to NODE"), "{}", wrong.err);
}

#[test]
#[ignore = "slow"]
fn a_fault_that_the_deployment_does_not_support_is_reported_before_the_run() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["init", "shared"]).ends(0);
    let file = sandbox.dir().join("shared/lab.yaml");
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, text.replacen("topology:\n", "topology:\n  network: shared\n", 1)).unwrap();
    sandbox.labrun(&["deploy", "shared", "--no-publish", "--name", "killed"]).ends(0);
    let result = sandbox.labrun(&["verify", &lab("killed")]).ends(2);
    assert!(result.err.contains("its nodes share"), "{}", result.err);
    assert!(!sandbox.output.join("killed/runs").exists(), "nothing was started");
    sandbox.labrun(&["fault", "isolate", "leader"]).ends(4);
}

/// How often labrun is killed. Set `LABRUN_KILLS=100` for a long test.
fn kills() -> u32 {
    std::env::var("LABRUN_KILLS").ok().and_then(|count| count.parse().ok()).unwrap_or(2)
}

#[test]
#[ignore = "slow"]
fn heal_and_destroy_clean_up_after_a_killed_labrun() {
    for round in 0..kills() {
        let sandbox = Sandbox::new();
        let mut running = sandbox.command(&["run", &lab("killed"), "--no-publish", "--lang", "en"]).spawn().unwrap();
        // Most of these moments are during a fault.
        let nanos = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().subsec_nanos();
        let moment = Duration::from_millis(500 + u64::from(nanos / 1_000) % 40_000);
        std::thread::sleep(moment);
        running.kill().unwrap();
        running.wait().unwrap();
        let state: PathBuf = sandbox.output.join("killed/deployment.json");
        let journal = sandbox.output.join("killed/faults.jsonl");
        let pending = || sandbox.labrun(&["heal", "--json"]);
        if state.exists() && journal.exists() {
            pending().ends(0);
            assert_eq!(pending().ends(0).json(), serde_json::json!([]), "round {round}, killed after {moment:?}");
        }
        if sandbox.output.join("killed").exists() {
            sandbox.labrun(&["destroy", "--name", "killed"]);
        }
        until("everything is gone", || sandbox.processes().is_empty());
        sandbox.assert_nothing_left();
    }
}
