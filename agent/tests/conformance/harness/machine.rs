//! What the tests need from the machine: programs, and an unprivileged user for the servers.

use std::fs::OpenOptions;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use nix::unistd::{Uid, User};

/// The user for the servers if the tests run as root, because PostgreSQL does not run as root.
pub fn unprivileged_user() -> Option<User> {
    if !Uid::effective().is_root() {
        return None;
    }
    let user = User::from_name("postgres").ok().flatten();
    Some(user.expect("running as root: PostgreSQL needs an unprivileged user, `postgres` does not exist"))
}

/// Makes `command` run in `cwd` as the unprivileged user and in its own process group, with its output appended to
/// `log`.
pub fn as_server(command: &mut Command, cwd: &Path, log: &Path) {
    let log = OpenOptions::new().create(true).append(true).open(log).unwrap();
    command.current_dir(cwd).process_group(0).stdin(Stdio::null());
    // PostgreSQL's logging collector may open it too.
    std::os::unix::fs::fchown(&log, unprivileged_user().map(|user| user.uid.as_raw()), None).unwrap();
    command.stdout(log.try_clone().unwrap()).stderr(log);
    if let Some(user) = unprivileged_user() {
        command.uid(user.uid.as_raw()).gid(user.gid.as_raw()).env("HOME", cwd).env("USER", &user.name);
    }
}

/// The programs of the newest PostgreSQL version, or those in `LABRUN_PG_BIN`.
pub fn postgres_bin() -> PathBuf {
    if let Some(dir) = std::env::var_os("LABRUN_PG_BIN") {
        return PathBuf::from(dir);
    }
    let versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let newest = versions
        .filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok())
        .filter(|version| PathBuf::from(format!("/usr/lib/postgresql/{version}/bin/postgres")).is_file())
        .max();
    let newest = newest.expect("no PostgreSQL server below /usr/lib/postgresql: install it, or set LABRUN_PG_BIN");
    PathBuf::from(format!("/usr/lib/postgresql/{newest}/bin"))
}

/// The path of an installed program. Debian has HAProxy in a folder that is not in every user's `PATH`.
pub fn program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).chain(["/usr/sbin".into()]).map(|dir| dir.join(name)).find(|file| file.is_file())
}
