//! An interrupted or killed verification loses no results, and its faults are undone.

use std::io::Read;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use labrun::lab::model::Lang;
use labrun::record::Verdict;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::support::{Sandbox, until};
use crate::verify::run::{LAB, deployed, newest, run, verdicts, verify};

/// Start a verification and wait until the leader is stopped.
fn verify_until_the_fault(sandbox: &Sandbox) -> Child {
    let mut verifying = sandbox.command(&["verify"]);
    until_the_fault(sandbox, verifying.stdout(Stdio::null()).stderr(Stdio::null()))
}

fn until_the_fault(sandbox: &Sandbox, verifying: &mut Command) -> Child {
    let verifying = verifying.spawn().unwrap();
    let runs = sandbox.output.join(LAB).join("runs/latest");
    let faulty = |runs: &Path| {
        let events = std::fs::read_to_string(runs.join("events.jsonl")).unwrap_or_default();
        events.lines().any(|line| line.contains("\"kind\":\"fault\"") && line.contains("\"fault\":\"stop\""))
    };
    until("the leader was never stopped", || faulty(&runs));
    verifying
}

fn states(sandbox: &Sandbox) -> Vec<String> {
    let status = sandbox.labrun(&["status", "--json"]).ends(0).json();
    let nodes = status["nodes"].as_array().unwrap().iter();
    nodes.map(|node| node["status"]["state"].as_str().unwrap_or("?").to_owned()).collect()
}

#[test]
#[ignore = "slow"]
fn ctrl_c_undoes_the_fault_and_stores_the_partial_run() {
    let sandbox = deployed();
    let mut verifying = verify_until_the_fault(&sandbox);
    kill(Pid::from_raw(verifying.id() as i32), Signal::SIGINT).unwrap();
    assert_eq!(verifying.wait().unwrap().code(), Some(130));
    let run = run(&sandbox);
    assert_eq!(verdicts(&run)[2], ("routing", Verdict::Pass));
    assert_eq!(verdicts(&run)[3], ("failover", Verdict::Inconclusive));
    assert_eq!(verdicts(&run)[4], ("rejoin", Verdict::Skipped));
    assert!(run.notes.iter().any(|note| note.get(Lang::En).contains("interrupted")), "{:?}", run.notes);
    // The run ended before writes resumed and a leader was elected.
    assert!(run.outages.iter().all(|outage| outage.cut_short && outage.no_election.is_none()), "{:?}", run.outages);
    assert!(states(&sandbox).iter().all(|state| state == "running"), "{:?}", states(&sandbox));
    verify(&sandbox, &["--only", "setup"]).ends(0);
}

#[test]
#[ignore = "slow"]
fn a_closed_terminal_or_pipe_has_the_same_effect_as_ctrl_c() {
    let sandbox = deployed();
    let ended = |mut verifying: Child| {
        assert_eq!(verifying.wait().unwrap().code(), Some(130));
        assert_eq!(verdicts(&run(&sandbox))[3], ("failover", Verdict::Inconclusive));
        assert!(states(&sandbox).iter().all(|state| state == "running"), "{:?}", states(&sandbox));
    };
    let verifying = verify_until_the_fault(&sandbox);
    // When a terminal is closed, both the kernel and the shell send this signal.
    for _ in 0..2 {
        kill(Pid::from_raw(verifying.id() as i32), Signal::SIGHUP).unwrap();
    }
    ended(verifying);

    let mut command = sandbox.command(&["verify", "--json"]);
    let (mut reader, writer) = std::io::pipe().unwrap();
    let reading = std::thread::spawn(move || {
        // Read until the fault, and then end like `head`.
        let mut text = String::new();
        let mut piece = [0; 4096];
        while !text.contains("\"kind\":\"fault\"") {
            let length = reader.read(&mut piece).unwrap();
            text += &String::from_utf8_lossy(&piece[..length]);
        }
    });
    let verifying = command.stdout(writer).stderr(Stdio::null()).spawn().unwrap();
    // The command keeps a copy of the pipe's end.
    drop(command);
    reading.join().unwrap();
    ended(verifying);
}

#[test]
#[ignore = "slow"]
fn the_next_verification_undoes_the_faults_of_a_killed_one_and_destroy_removes_everything() {
    let sandbox = deployed();
    let mut verifying = verify_until_the_fault(&sandbox);
    verifying.kill().unwrap();
    verifying.wait().unwrap();
    assert_eq!(states(&sandbox).iter().filter(|state| *state == "running").count(), 3, "the leader stays stopped");
    let killed = run(&sandbox);
    assert_eq!(verdicts(&killed)[2], ("routing", Verdict::Pass), "completed parts are stored");
    assert_eq!(verdicts(&killed)[3], ("failover", Verdict::Skipped));
    let folder = newest(&sandbox);

    verify(&sandbox, &["--only", "setup"]).ends(0);
    let healed = run(&sandbox);
    assert_ne!(newest(&sandbox), folder);
    assert!(
        healed.notes.iter().any(|note| note.get(Lang::En).contains("left faults behind; undone: stop")),
        "{:?}",
        healed.notes
    );

    let mut verifying = verify_until_the_fault(&sandbox);
    verifying.kill().unwrap();
    verifying.wait().unwrap();
    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.assert_nothing_left();
    assert!(folder.join("run.json").exists(), "runs are kept");
}

#[test]
#[ignore = "slow"]
fn a_run_with_clean_keeps_only_its_results() {
    let sandbox = Sandbox::new();
    let result = sandbox.labrun(&["run", "--no-publish", "--only", "setup", "--lang", "en", "--clean"]).ends(0);
    assert!(!result.err.contains("labrun destroy"), "{}", result.err);
    sandbox.assert_nothing_left();
    assert_eq!(verdicts(&run(&sandbox))[0], ("setup", Verdict::Pass));
}
