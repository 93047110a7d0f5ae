//! labrun can be killed or interrupted at any time: `destroy` then removes everything.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use labrun_agent::supervise::pids_in;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::support::{Sandbox, lab, until};

/// Starts a deployment and waits until its progress output contains `moment`.
fn deploy_until(sandbox: &Sandbox, moment: &str) -> Child {
    let mut deploying =
        sandbox.command(&["deploy", &lab("reference"), "--no-publish"]).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(deploying.stderr.take().unwrap()).lines();
    let reached = lines.by_ref().map_while(Result::ok).any(|line| line.contains(moment));
    assert!(reached, "it never came to `{moment}`");
    // Keep reading, so that labrun does not block on a full pipe.
    std::thread::spawn(move || lines.for_each(drop));
    deploying
}

fn killed_at(moment: &str) {
    let sandbox = Sandbox::new();
    let mut deploying = deploy_until(&sandbox, moment);
    deploying.kill().unwrap();
    deploying.wait().unwrap();
    assert_eq!(sandbox.state("reference")["phase"], "deploying");
    let result = sandbox.labrun(&["destroy"]).ends(0);
    assert!(result.out.contains("reference is removed"), "{}", result.out);
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn killed_while_the_first_node_starts() {
    killed_at("starting zoo");
}

#[test]
#[ignore = "slow"]
fn killed_while_the_database_is_created() {
    killed_at("starting pg-master");
}

#[test]
#[ignore = "slow"]
fn killed_while_the_replica_is_copied() {
    killed_at("starting pg-slave");
}

#[test]
#[ignore = "slow"]
fn a_killed_deployment_can_be_continued() {
    let sandbox = Sandbox::new();
    let mut deploying = deploy_until(&sandbox, "starting pg-master");
    deploying.kill().unwrap();
    deploying.wait().unwrap();
    let result = sandbox.labrun(&["deploy", &lab("reference"), "--no-publish", "--json"]).ends(0).json();
    assert_eq!((result["phase"].as_str(), result["already"].as_bool()), (Some("ready"), Some(false)));
}

#[test]
#[ignore = "slow"]
fn ctrl_c_reports_what_is_left_and_how_to_remove_it() {
    let sandbox = Sandbox::new();
    let mut deploying =
        sandbox.command(&["deploy", &lab("reference"), "--no-publish"]).stderr(Stdio::piped()).spawn().unwrap();
    until("no node was started", || sandbox.output.join("reference/nodes/zoo/supervisor.pid").exists());
    kill(Pid::from_raw(deploying.id() as i32), Signal::SIGINT).unwrap();
    assert_eq!(deploying.wait().unwrap().code(), Some(130));
    let mut message = String::new();
    deploying.stderr.unwrap().read_to_string(&mut message).unwrap();
    let destroy = format!("labrun destroy --output {} --name reference", sandbox.output.display());
    assert!(message.contains(&destroy), "{message}");
    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn ctrl_c_removes_an_unfinished_deployment_if_failures_are_to_be_cleaned() {
    let sandbox = Sandbox::new();
    let deploy = ["deploy", &lab("reference"), "--no-publish", "--clean-on-failure"];
    let mut deploying = sandbox.command(&deploy).stderr(Stdio::piped()).spawn().unwrap();
    until("no node was started", || sandbox.output.join("reference/nodes/zoo/supervisor.pid").exists());
    kill(Pid::from_raw(deploying.id() as i32), Signal::SIGINT).unwrap();
    assert_eq!(deploying.wait().unwrap().code(), Some(130));
    let mut message = String::new();
    deploying.stderr.unwrap().read_to_string(&mut message).unwrap();
    assert!(message.contains("the started nodes were removed"), "{message}");
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn a_killed_destroy_can_be_repeated() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]).ends(0);
    let mut destroying = sandbox.command(&["destroy"]).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    until("it was not started", || {
        let state = std::fs::read_to_string(sandbox.output.join("keeper/deployment.json")).unwrap_or_default();
        state.is_empty() || state.contains("\"destroying\"")
    });
    destroying.kill().unwrap();
    destroying.wait().unwrap();
    let deploying = sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]);
    if sandbox.output.join("keeper/deployment.json").exists() && deploying.code != 0 {
        assert!(deploying.err.contains("partly removed"), "{}", deploying.err);
    }
    sandbox.labrun(&["destroy"]);
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn status_suggests_the_command_that_continues_an_interrupted_destroy() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]).ends(0);
    let path = sandbox.output.join("keeper/deployment.json");
    let state = std::fs::read_to_string(&path).unwrap();
    std::fs::write(&path, state.replace("\"phase\": \"ready\"", "\"phase\": \"destroying\"")).unwrap();
    let result = sandbox.labrun(&["status"]).ends(0);
    let (_, suggested) = result.out.lines().next().unwrap().split_once("labrun ").unwrap();
    assert_eq!(suggested, format!("destroy --output {} --name keeper", sandbox.output.display()));
    let mut command = Command::new(env!("CARGO_BIN_EXE_labrun"));
    assert!(command.args(suggested.split(' ')).status().unwrap().success());
    sandbox.assert_nothing_left();
}

/// In this case, labrun cannot record their shared memory before they end.
#[test]
#[ignore = "slow"]
fn shared_memory_of_servers_killed_from_outside_is_removed() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("reference"), "--no-publish"]).ends(0);
    let nodes = sandbox.output.join("reference/nodes");
    let maps = pids_in(&nodes).into_iter().filter_map(|pid| std::fs::read_to_string(format!("/proc/{pid}/maps")).ok());
    let path = |line: &str| line.find("/dev/shm/PostgreSQL.").map(|at| line[at..].to_owned());
    let segments: BTreeSet<String> = maps.flat_map(|maps| maps.lines().filter_map(path).collect::<Vec<_>>()).collect();
    until("they are still running", || {
        let pids = pids_in(&nodes);
        for pid in &pids {
            let _ = kill(Pid::from_raw(*pid), Signal::SIGKILL);
        }
        pids.is_empty()
    });
    let left = || segments.iter().filter(|path| Path::new(path).exists()).count();
    assert!(left() >= 2, "each server had one at least: {segments:?}");
    let result = sandbox.labrun(&["destroy"]).ends(0);
    assert!(result.out.contains("shared memory segments of killed servers"), "{}", result.out);
    assert_eq!(left(), 0, "{segments:?}");
}

#[test]
#[ignore = "slow"]
fn destroy_ends_the_service_of_a_killed_supervisor() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]).ends(0);
    let pid = std::fs::read_to_string(sandbox.output.join("keeper/nodes/zoo/supervisor.pid")).unwrap();
    let pid = pid.split_whitespace().next().unwrap().parse().unwrap();
    kill(Pid::from_raw(pid), Signal::SIGKILL).unwrap();
    let status = sandbox
        .status_when("keeper", "the supervisor ended", |status| status["nodes"][0]["status"]["state"] == "failing");
    assert!(status["not_ready"].as_str().unwrap().contains("zoo"), "{status:#}");
    assert_eq!(sandbox.node_processes().len(), 1, "{:?}", sandbox.processes());
    // A new supervisor replaces it.
    sandbox.labrun(&["start", "zoo"]).ends(0);
    let status = sandbox.labrun(&["status", "--json"]).ends(0).json();
    assert_eq!(status["nodes"][0]["status"]["state"], "running");
    assert_eq!(sandbox.node_processes().len(), 2, "{:?}", sandbox.processes());
    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.assert_nothing_left();
}
