//! What a test can ask of the machine with `#[ignore = "needs …"]`.
//!
//! The standard harness cannot skip a test at run time, and a test that returns early counts as passed. Such a test is
//! therefore ignored, and the runner starts it nevertheless where the machine has what it needs.

use std::env;
use std::net::TcpListener;
use std::process::Command;

use nix::unistd::Uid;

/// The ignored tests and their reasons in the output of the standard harness.
pub fn in_output(output: &str) -> impl Iterator<Item = (&str, &str)> {
    output.lines().filter_map(|line| line.strip_prefix("test ")?.split_once(" ... ignored, "))
}

/// `None` if the need is unknown.
pub fn is_met(need: &str) -> Option<bool> {
    Some(match need {
        "root" => Uid::effective().is_root(),
        "root and bindfs" => may_mount() && is_installed("bindfs") && std::path::Path::new("/dev/fuse").exists(),
        "the right to mount" => may_mount(),
        "IPv6" => TcpListener::bind("[::1]:0").is_ok(),
        "creation times of files" => env::temp_dir().metadata().is_ok_and(|folder| folder.created().is_ok()),
        _ => is_installed(need.strip_prefix("the program ")?),
    })
}

/// The mount exists only in a namespace of its own, which ends with the command.
fn may_mount() -> bool {
    let mut command = Command::new("unshare");
    command.args(["--mount", "mount", "-t", "tmpfs", "tmpfs"]).arg(env::temp_dir());
    command.output().is_ok_and(|output| output.status.success())
}

fn is_installed(program: &str) -> bool {
    env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(|folder| folder.join(program).is_file())
}
