//! What a test can ask of the machine with `#[ignore = "needs …"]`.
//!
//! The standard harness cannot skip a test at run time, and a test that returns early counts as passed. Such a test is
//! therefore ignored, and the runner starts it nevertheless where the machine has what it needs.

use std::env;
use std::net::TcpListener;
use std::process::Command;

use nix::unistd::Uid;

const MOUNT: &str = "the right to mount";

/// The ignored tests and their reasons in the output of the standard harness.
pub fn in_output(output: &str) -> impl Iterator<Item = (&str, &str)> {
    output.lines().filter_map(|line| line.strip_prefix("test ")?.split_once(" ... ignored, "))
}

/// `None` if the need is unknown.
pub fn is_met(need: &str) -> Option<bool> {
    Some(match need {
        "root" => Uid::effective().is_root(),
        "root and bindfs" => {
            Uid::effective().is_root()
                && may_mount()
                && is_installed("bindfs")
                && std::path::Path::new("/dev/fuse").exists()
        }
        MOUNT => may_mount(),
        "Compose" => succeeds(&["docker", "compose", "version"]) || is_installed("docker-compose"),
        "PyYAML" => succeeds(&["/usr/bin/python3", "-c", "import yaml"]),
        "IPv6" => TcpListener::bind("[::1]:0").is_ok(),
        "creation times of files" => env::temp_dir().metadata().is_ok_and(|folder| folder.created().is_ok()),
        _ => is_installed(need.strip_prefix("the program ")?),
    })
}

/// The words before the command of a test with this need. An ordinary user may mount in a user namespace.
pub fn prefix(need: &str) -> &'static [&'static str] {
    if need == MOUNT && !Uid::effective().is_root() {
        &["unshare", "--map-current-user", "--keep-caps", "--mount"]
    } else {
        &[]
    }
}

/// The mount exists only in a namespace of its own, which ends with the command.
fn may_mount() -> bool {
    succeeds(&[prefix(MOUNT), &["unshare", "--mount", "mount", "-t", "tmpfs", "tmpfs", "/tmp"]].concat())
}

fn succeeds(words: &[&str]) -> bool {
    Command::new(words[0]).args(&words[1..]).output().is_ok_and(|output| output.status.success())
}

fn is_installed(program: &str) -> bool {
    env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(|folder| folder.join(program).is_file())
}
