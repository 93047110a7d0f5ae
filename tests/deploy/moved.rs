//! Folders of deployments that were copied, moved, renamed or linked: a deployment can only be changed in its own
//! folder, and `destroy` in a copy never affects the original.

use std::path::{Path, PathBuf};
use std::process::Command;

use labrun_agent::supervise::pids_in;

use crate::support::{CommandResult, Sandbox, lab, processes_of, run_folders};

/// Every command that changes a deployment; `LAB` is replaced by the lab's folder.
const CHANGES: [&[&str]; 15] = [
    &["deploy", "LAB", "--no-publish"],
    &["run", "LAB", "--no-publish"],
    &["start", "zoo"],
    &["stop", "zoo"],
    &["kill", "zoo"],
    &["restart", "zoo"],
    &["fault", "freeze", "zoo"],
    &["heal"],
    &["verify"],
    &["step"],
    &["step", "--dry-run"],
    &["step", "--all"],
    &["sql", "select 1"],
    &["destroy"],
    &["destroy", "--all"],
];

/// A sandbox with one ZooKeeper, running or stopped.
struct Keeper {
    sandbox: Sandbox,
    lab: String,
}

impl Keeper {
    fn deployed(sandbox: Sandbox) -> Keeper {
        let lab = lab("keeper");
        sandbox.labrun(&["deploy", &lab, "--no-publish"]).ends(0);
        Keeper { sandbox, lab }
    }

    fn run(&self, output: &Path, args: &[&str]) -> CommandResult {
        let args: Vec<&str> = args.iter().map(|word| if *word == "LAB" { self.lab.as_str() } else { *word }).collect();
        CommandResult::of(self.sandbox.command_in(output, &args).output().unwrap())
    }

    fn beside(&self, name: &str) -> PathBuf {
        self.sandbox.output.with_file_name(name)
    }

    /// Runs the commands in `output`. Each must fail with `code` and mention `path`, and nothing must change.
    #[track_caller]
    fn refused(&self, output: &Path, name: &str, commands: &[&[&str]], code: &str, path: &Path) {
        let before = (self.processes(), files(output));
        for command in commands {
            let named: &[&str] = if *command == ["destroy", "--all"] { &[] } else { &["--name", name] };
            let result = self.run(output, &[*command, named].concat()).ends(4);
            assert!(
                result.err.contains(code) && result.err.contains(path.to_str().unwrap()),
                "{command:?}: {}",
                result.err
            );
            assert_eq!((self.processes(), files(output)), before, "{command:?}");
        }
    }

    /// The processes of every folder in this sandbox.
    fn processes(&self) -> Vec<String> {
        processes_of(self.sandbox.dir().canonicalize().unwrap().to_str().unwrap())
    }
}

/// All files but the lock and `.gitignore`, which the first command creates.
fn files(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![dir.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
            match entry.file_type().unwrap().is_dir() {
                true => folders.push(entry.path()),
                false if entry.file_name() == "lock" || entry.file_name() == ".gitignore" => {}
                false => found.push(entry.path()),
            }
        }
    }
    found.sort();
    found
}

fn copy(from: &Path, to: &Path) {
    copy_with("-a", from, to);
}

fn copy_with(options: &str, from: &Path, to: &Path) {
    assert!(Command::new("cp").arg(options).args([from, to]).status().unwrap().success());
}

#[test]
#[ignore = "slow"]
fn a_copy_changes_nothing_of_its_original() {
    let keeper = Keeper::deployed(Sandbox::new());
    let (output, backup, snapshot) =
        (keeper.sandbox.output.clone(), keeper.beside("backup"), keeper.beside("snapshot"));
    copy(&output, &backup);
    // Backup programs make hard links, so that even the locked files are the original's.
    copy_with("-al", &output, &snapshot);
    copy(&output.join("keeper"), &output.join("renamed"));
    for running in [true, false] {
        if !running {
            keeper.run(&output, &["stop", "zoo", "--name", "keeper"]).ends(0);
        }
        let original = output.join("keeper");
        let state = std::fs::read(original.join("deployment.json")).unwrap();
        keeper.refused(&backup, "keeper", &CHANGES, "LR0319", &original);
        keeper.refused(&snapshot, "keeper", &CHANGES, "LR0319", &original);
        keeper.refused(&output, "renamed", &CHANGES[..14], "LR0319", &original);
        // Reading works, and says what is shown.
        let state_of_node = if running { "running" } else { "stopped" };
        let status = keeper.run(&backup, &["status"]).ends(0);
        assert!(status.out.contains(state_of_node), "{}", status.out);
        assert!(status.err.contains("copy") && status.err.contains(original.to_str().unwrap()), "{}", status.err);
        let log = keeper.run(&backup, &["logs", "zoo"]).ends(0);
        assert!(log.out.contains("Starting server"), "{}", log.out);
        keeper.run(&backup, &["steps"]).ends(0);
        assert_eq!(std::fs::read(original.join("deployment.json")).unwrap(), state);
    }
    // Follow the advice in the message.
    for folder in [backup, snapshot, output.join("renamed")] {
        std::fs::remove_dir_all(folder).unwrap();
    }
    keeper.run(&output, &["start", "zoo"]).ends(0);
}

#[test]
#[ignore = "slow"]
fn a_moved_deployment_must_be_moved_back_or_destroyed() {
    for running in [true, false] {
        let keeper = Keeper::deployed(Sandbox::new());
        let (output, moved) = (keeper.sandbox.output.clone(), keeper.beside("moved"));
        if !running {
            keeper.run(&output, &["stop", "zoo"]).ends(0);
        }
        let (deployed, renamed) = (output.join("keeper"), output.join("Renamed.bak"));
        std::fs::rename(&deployed, &renamed).unwrap();
        keeper.refused(&output, "Renamed.bak", &CHANGES[..13], "LR0320", &deployed);
        std::fs::rename(&renamed, &deployed).unwrap();
        std::fs::rename(&output, &moved).unwrap();
        keeper.refused(&moved, "keeper", &CHANGES[..13], "LR0320", &deployed);
        let status = keeper.run(&moved, &["status", "--json"]).ends(0);
        assert_eq!(status.json()["nodes"][0]["status"]["state"], if running { "running" } else { "stopped" });
        assert!(status.err.contains(deployed.to_str().unwrap()), "{}", status.err);
        assert!(keeper.run(&moved, &["logs", "zoo"]).ends(0).out.contains("Starting server"));

        std::fs::rename(&moved, &output).unwrap();
        keeper.run(&output, &["restart", "zoo"]).ends(0);
        if !running {
            keeper.run(&output, &["stop", "zoo"]).ends(0);
        }
        std::fs::rename(&output, &moved).unwrap();
        // Another deployment can use the old sandbox. Destroying the first one does not affect it.
        keeper.run(&output, &["deploy", "LAB", "--no-publish"]).ends(0);
        let other = pids_in(&output);
        let result = keeper.run(&moved, &["destroy"]).ends(0);
        assert_eq!(result.out.contains("processes"), running, "{}", result.out);
        assert_eq!(pids_in(keeper.sandbox.dir()), other);
        assert_eq!(files(&moved), Vec::<PathBuf>::new());
        keeper.run(&output, &["status"]).ends(0);
    }
}

#[test]
#[ignore = "slow"]
fn a_link_to_the_output_folder_is_the_same_folder() {
    let keeper = Keeper::deployed(Sandbox::new());
    let (output, link) = (keeper.sandbox.output.clone(), keeper.beside("link"));
    std::os::unix::fs::symlink(&output, &link).unwrap();
    for command in &CHANGES[2..6] {
        keeper.run(&link, command).ends(0);
    }
    assert!(keeper.run(&link, &["deploy", "LAB", "--no-publish"]).ends(0).out.contains("nothing to do"));
    // The folder was moved to a larger disk and replaced with a symbolic link.
    let moved = keeper.beside("moved");
    std::fs::rename(&output, &moved).unwrap();
    std::os::unix::fs::symlink(&moved, &output).unwrap();
    for folder in [&output, &moved, &link] {
        keeper.run(folder, &["restart", "zoo"]).ends(0);
    }
    keeper.run(&moved, &["destroy"]).ends(0);
    assert_eq!(keeper.processes(), Vec::<String>::new());
    assert_eq!(files(&moved), Vec::<PathBuf>::new());
}

/// If a folder was deleted or moved to another disk, the processes keep running.
#[test]
#[ignore = "slow"]
fn destroy_ends_the_processes_of_a_deleted_or_moved_folder() {
    let keeper = Keeper::deployed(Sandbox::new());
    let (output, backup) = (keeper.sandbox.output.clone(), keeper.beside("backup"));
    copy(&output, &backup);
    std::fs::remove_dir_all(&output).unwrap();
    assert!(!keeper.processes().is_empty());
    let result = keeper.run(&backup, &["destroy"]).ends(0);
    assert!(result.out.contains("processes"), "{}", result.out);
    assert_eq!(keeper.processes(), Vec::<String>::new());
    assert_eq!(files(&backup), Vec::<PathBuf>::new());
}

/// State files of older versions do not contain the folder in which they were written.
fn without_folder(dir: &Path) {
    let path = dir.join("deployment.json");
    let mut state: serde_json::Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    assert!(state.as_object_mut().unwrap().remove("written_in").is_some());
    std::fs::write(&path, state.to_string()).unwrap();
}

/// If the nodes' user cannot access the output folder, the nodes are in a run folder. Every copy of the state file
/// refers to it.
#[test]
#[ignore = "slow, needs root"]
fn nodes_in_a_run_folder_are_removed_only_with_the_deployment_itself() {
    let keeper = Keeper::deployed(Sandbox::with_mode(0o700));
    let (output, backup, moved) = (keeper.sandbox.output.clone(), keeper.beside("backup"), keeper.beside("moved"));
    let [folder] = run_folders(&output).try_into().unwrap();
    copy(&output, &backup);
    keeper.refused(&backup, "keeper", &CHANGES, "LR0319", &output.join("keeper"));
    std::fs::rename(&output, &moved).unwrap();
    // The original's old folder no longer exists, but the copy must still not affect its nodes.
    keeper.refused(&backup, "keeper", &CHANGES[13..], "LR0321", &folder);
    without_folder(&moved.join("keeper"));
    keeper.refused(&moved, "keeper", &CHANGES[13..], "LR0321", &folder);
    std::fs::rename(&moved, &output).unwrap();
    keeper.run(&output, &["restart", "zoo"]).ends(0);
    keeper.run(&output, &["deploy", "LAB", "--no-publish"]).ends(0);
    std::fs::remove_dir_all(&backup).unwrap();
}

#[test]
#[ignore = "slow, needs root"]
fn a_moved_deployment_is_removed_with_its_run_folder() {
    let keeper = Keeper::deployed(Sandbox::with_mode(0o700));
    let moved = keeper.beside("moved");
    let [folder] = run_folders(&keeper.sandbox.output).try_into().unwrap();
    std::fs::rename(&keeper.sandbox.output, &moved).unwrap();
    let result = keeper.run(&moved, &["destroy"]).ends(0);
    assert!(result.out.contains("processes") && result.out.contains(folder.to_str().unwrap()), "{}", result.out);
    assert!(!folder.exists());
    assert_eq!(processes_of(folder.to_str().unwrap()), Vec::<String>::new());
}
