//! Disks that are too small or fill up: real nodes on a file system of a few MiB.

mod small;

use std::time::Duration;

use labrun::deploy::{Deployment, state};
use labrun::lab::model::DcsKind;
use labrun::observe::Dcs;
use labrun::observe::dcs::server;

use self::small::Small;
use crate::command_result::CommandResult;
use crate::support::{free_offset, lab, until};

#[test]
#[ignore = "slow, needs the right to mount"]
fn a_disk_that_is_too_small_is_reported_before_anything_is_started() {
    let small = Small::of_mib(100);
    let result = small.sandbox.labrun(&["deploy", "--no-publish"]).ends(4);
    for words in ["LR0331", "not enough disk space in ", " MiB free, the lab needs ", "--output DIR"] {
        assert!(result.err.contains(words), "{words}: {}", result.err);
    }
    assert!(!small.sandbox.output.join("ha-postgres").exists());
    let doctor = small.sandbox.labrun(&["doctor"]).ends(4);
    assert!(doctor.out.contains("not enough disk space in "), "{}", doctor.out);
    small.fill();
    let result = small.sandbox.labrun(&["deploy", "--no-publish"]).ends(4);
    assert!(result.err.contains(": 0 MiB free, the lab needs "), "{}", result.err);
    assert!(!small.sandbox.output.join("ha-postgres").exists());
}

/// A ZooKeeper that fills the disk before it starts.
#[test]
#[ignore = "slow, needs the right to mount"]
fn a_disk_that_fills_up_during_a_start_ends_the_wait() {
    let small = Small::of_mib(60);
    let java = small.sandbox.dir().join("java");
    std::fs::write(&java, "#!/bin/sh\ncat /dev/zero > filler 2>/dev/null\nexec java \"$@\"\n").unwrap();
    std::fs::set_permissions(&java, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    let mut command = small.sandbox.command(&["deploy", &lab("keeper"), "--no-publish"]);
    let result = CommandResult::of(command.env("LABRUN_JAVA", &java).output().unwrap()).ends(4);
    let destroy = format!("labrun destroy --output {} --name keeper", small.sandbox.output.display());
    for words in ["LR0332", "the disk is full: ", &destroy] {
        assert!(result.err.contains(words), "{words}: {}", result.err);
    }
}

fn deployment(small: &Small, name: &str) -> Deployment {
    state::find(&small.sandbox.output, Some(name)).unwrap()
}

#[test]
#[ignore = "slow, needs the right to mount"]
fn zookeeper_recovers_when_there_is_space_again() {
    let small = Small::of_mib(60);
    small.sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]).ends(0);
    let deployment = deployment(&small, "keeper");
    let address = deployment.dcs_nodes().next().unwrap().main;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let second = Duration::from_secs(1);
    let answers =
        || runtime.block_on(server::state(DcsKind::Zookeeper, address, second)).is_ok_and(|state| state.role.is_some());
    let log = |length| {
        let data = small.sandbox.output.join("keeper/nodes/zoo/data/version-2");
        let files = std::fs::read_dir(data).unwrap().flatten();
        let logs = files.filter(|file| file.file_name().to_string_lossy().starts_with("log."));
        logs.filter(|file| file.metadata().is_ok_and(|meta| meta.len() == length)).count()
    };
    small.fill();
    // Every session is written to the transaction log, but there is no space for its header. The incomplete log exists
    // only until the next start, which can come before the request has timed out.
    let incomplete_log = || async {
        while log(0) == 0 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    until("ZooKeeper leaves an incomplete log", || {
        let store = Dcs::new(DcsKind::Zookeeper, &[address], "/", second);
        runtime.block_on(async {
            tokio::select! {
                () = incomplete_log() => true,
                _ = store.get("any") => false,
            }
        })
    });
    until("ZooKeeper ends on a full disk", || !answers());
    small.free();
    until("ZooKeeper answers again", answers);
}

#[test]
#[ignore = "slow, needs the right to mount"]
fn a_run_whose_disk_fills_up_says_nothing_about_the_lab() {
    let small = Small::of_mib(600);
    small.sandbox.labrun(&["deploy", "--port-offset", &free_offset().to_string()]).ends(0);
    let mut verify = small.sandbox.command(&["verify", "--lang", "en"]);
    let verify = verify.stdout(std::process::Stdio::piped()).stderr(std::process::Stdio::piped()).spawn().unwrap();
    let latest = small.sandbox.output.join("ha-postgres/runs/latest");
    let events = || std::fs::read_to_string(latest.join("events.jsonl")).unwrap_or_default();
    until("a workload writes", || events().contains("failover/failover"));
    small.fill();
    let result = CommandResult::of(verify.wait_with_output().unwrap());
    let all = result.all();
    assert!(all.contains("the disk is full: "), "{all}");
    assert!(!all.contains("no election happened"), "{all}");
    small.free();
    let result = result.ends(4);
    let run: serde_json::Value = serde_json::from_slice(&std::fs::read(latest.join("run.json")).unwrap()).unwrap();
    assert_eq!(run["verdict"], "infra_error", "{}", result.all());
}
