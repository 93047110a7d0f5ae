//! The folders and users of deployments.

use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use nix::unistd::User;

use crate::support::{CommandResult, Sandbox, lab, run_folders};

fn mode(path: impl AsRef<Path>) -> u32 {
    std::fs::metadata(path).unwrap().permissions().mode() & 0o777
}

#[test]
#[ignore = "slow"]
fn secrets_and_nodes_are_private() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("reference"), "--no-publish"]).ends(0);
    let dir = sandbox.output.join("reference");
    assert_eq!(mode(dir.join("deployment.json")), 0o600);
    for node in ["zoo", "pg-master", "pg-slave", "haproxy"] {
        assert_eq!(mode(dir.join("nodes").join(node)), 0o700, "{node}");
    }
    assert_eq!(mode(dir.join("nodes/pg-master/postgres0.yml")), 0o600);
    // No node runs as root, and there are no passwords in command lines or in files that others can read.
    for line in sandbox.node_processes() {
        let process = PathBuf::from(line.split(' ').next().unwrap());
        assert_ne!(std::fs::metadata(&process).unwrap().uid(), 0, "{line}");
        assert!(!line.contains("rep-pass"), "{line}");
    }
    assert!(sandbox.processes().len() > 8);
}

/// The nodes' user may not be able to access root's output folder.
#[test]
#[ignore = "slow, needs root"]
fn with_a_private_output_folder_nodes_use_a_run_folder() {
    let sandbox = Sandbox::with_mode(0o700);
    sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]).ends(0);
    let [folder] = run_folders(&sandbox.output).try_into().unwrap();
    assert_eq!(mode(&folder), 0o711);
    assert_eq!(std::fs::metadata(&folder).unwrap().uid(), 0);
    assert!(folder.join("nodes/zoo/supervisor.pid").exists());
    let result = sandbox.labrun(&["destroy"]).ends(0);
    assert!(result.out.contains(folder.to_str().unwrap()), "{}", result.out);
    assert!(!folder.exists());

    // Without a state file, the run folder is found by its `origin` file.
    sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]).ends(0);
    std::fs::remove_dir_all(sandbox.output.join("keeper")).unwrap();
    assert_eq!(run_folders(&sandbox.output).len(), 1);
    sandbox.labrun(&["destroy", "--name", "keeper"]).ends(0);
    sandbox.assert_nothing_left();
}

/// In a container, root usually cannot read the working directories and the namespaces of other users' processes.
#[test]
#[ignore = "slow, needs root"]
fn root_without_ptrace_finds_the_processes_of_the_nodes() {
    let sandbox = Sandbox::new();
    let limited = |args: &[&str]| {
        let labrun = sandbox.command(args);
        let mut command = Command::new("setpriv");
        command.args(["--bounding-set", "-sys_ptrace"]).arg(labrun.get_program()).args(labrun.get_args());
        command.envs(labrun.get_envs().filter_map(|(name, value)| Some((name, value?)))).current_dir(sandbox.dir());
        CommandResult::of(command.output().unwrap()).ends(0)
    };
    limited(&["deploy", &lab("reference"), "--no-publish"]);
    let status = limited(&["status", "--json"]).json();
    let nodes = status["nodes"].as_array().unwrap();
    assert!(nodes.iter().all(|node| node["status"]["state"] == "running"), "{nodes:?}");
    assert!(limited(&["exec", "zoo", "--", "sh", "-c", "ip -4 address"]).out.contains("inet 10."));
    assert!(limited(&["destroy"]).out.contains("processes"));
    sandbox.assert_nothing_left();
}

/// Most users are not root. If the tests do not run as root, all other tests cover this.
#[test]
#[ignore = "slow, needs root"]
fn an_ordinary_user_needs_no_root() {
    let user = User::from_name("nobody").unwrap().unwrap();
    let sandbox = Sandbox::new();
    std::fs::create_dir(&sandbox.output).unwrap();
    std::os::unix::fs::chown(&sandbox.output, Some(user.uid.as_raw()), Some(user.gid.as_raw())).unwrap();
    let as_user = |args: &[&str]| {
        let mut command = sandbox.command(args);
        CommandResult::of(command.uid(user.uid.as_raw()).gid(user.gid.as_raw()).output().unwrap())
    };
    as_user(&["deploy", &lab("reference"), "--no-publish"]).ends(0);
    as_user(&["sql", "select 1"]).ends(0);
    let other = as_user(&["deploy", &lab("keeper"), "--no-publish", "--user", "root"]).ends(4);
    assert!(other.err.contains("root"), "{}", other.err);
    let result = as_user(&["destroy"]).ends(0);
    assert!(result.out.contains("reference is removed"), "{}", result.out);
    sandbox.assert_nothing_left();
}
