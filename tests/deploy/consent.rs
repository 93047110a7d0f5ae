//! Only a lab that the user has named starts the programs of its services.

use std::fs;
use std::path::Path;
use std::process::Command;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::support::{CommandResult, Sandbox, lab};

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").arg(from).arg(to).status().unwrap().success());
}

#[test]
fn the_services_of_the_current_folder_start_only_if_their_lab_is_named() {
    let (sandbox, folder) = (Sandbox::new(), lab("services"));
    let run = |args: &[&str]| CommandResult::of(sandbox.command(args).current_dir(&folder).output().unwrap());
    for command in ["deploy", "run"] {
        let result = run(&[command]).ends(2);
        assert!(result.err.contains("LR0323") && result.err.contains("add a dot"), "{}", result.err);
    }
    assert_eq!(run(&["deploy", ".", "--dry-run", "--json"]).ends(0).json()["deployment"], "services");
    assert_eq!(run(&["deploy", "--backend", "docker", "--dry-run", "--json"]).ends(0).json()["deployment"], "services");
}

#[test]
#[ignore = "slow"]
fn a_lab_in_the_current_folder_is_not_taken_for_an_included_one() {
    let (sandbox, here) = (Sandbox::new(), tempfile::tempdir().unwrap());
    copy(Path::new(&lab("services")), &here.path().join("ha-postgres"));
    let run = |args: &[&str]| CommandResult::of(sandbox.command(args).current_dir(here.path()).output().unwrap());
    for command in ["deploy", "run"] {
        let result = run(&[command, "ha-postgres"]).ends(2);
        assert!(result.err.contains("LR0323") && result.err.contains("./ha-postgres"), "{}", result.err);
    }
    // The lab in the folder has no mutants.
    assert_eq!(run(&["mutate", "--list"]).out, run(&["mutate", "--list", "builtin:ha-postgres"]).ends(0).out);
    assert_eq!(sandbox.node_processes(), Vec::<String>::new());
    run(&["deploy", "./ha-postgres", "--no-publish"]).ends(0);
    run(&["destroy"]).ends(0);
}

#[test]
#[ignore = "slow"]
fn a_deployment_that_was_copied_to_its_own_path_starts_nothing_until_its_lab_is_named() {
    let (sandbox, lab) = (Sandbox::new(), lab("services"));
    sandbox.labrun(&["deploy", &lab, "--no-publish"]).ends(0);
    for node in ["visitor", "web", "writer"] {
        sandbox.labrun(&["kill", node]).ends(0);
    }
    let (dir, original) = (sandbox.output.join("services"), sandbox.output.with_file_name("original"));
    // The switch would keep running in the original, which nobody destroys.
    let switch = fs::read_to_string(dir.join("nodes/.switch/supervisor.pid")).unwrap();
    kill(Pid::from_raw(switch.split(' ').next().unwrap().parse().unwrap()), Signal::SIGKILL).unwrap();
    fs::rename(&dir, &original).unwrap();
    copy(&original, &dir);
    for command in [&["start", "writer"][..], &["restart", "writer"], &["heal"], &["verify"], &["step"]] {
        let result = sandbox.labrun(command).ends(2);
        assert!(result.err.contains("LR0323") && result.err.contains("name the lab: labrun deploy"), "{}", result.err);
    }
    sandbox.labrun(&["deploy", &lab, "--no-publish"]).ends(0);
    sandbox.labrun(&["restart", "writer"]).ends(0);
    sandbox.labrun(&["destroy"]).ends(0);
}
