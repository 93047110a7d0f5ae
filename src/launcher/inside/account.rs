//! Runs labrun as the user. A container starts as root, because the image has no account with the user's number.

use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::process::Command;

use labrun_operation::launched::{PRIVATE_FOLDER, VOLUME, private_sockets};
use rustix::thread::{CapabilitySet, capability_is_in_bounding_set};

use super::ENGINE_SOCKET;
use crate::call::Invocation;
use crate::computer::User;

const PASSWD: &str = "/etc/passwd";

fn home() -> PathBuf {
    Path::new(PRIVATE_FOLDER).join("home")
}

/// Gives the user a name, which initdb and ssh demand, a home folder, and the volume.
pub fn create(user: &User) -> io::Result<()> {
    let name = if user.uid == 0 { "root" } else { "labrun" };
    // The first line with a number counts.
    let line = format!("{name}:x:{}:{}::{}:/bin/sh\n", user.uid, user.gid, home().display());
    let others = fs::read_to_string(PASSWD)?;
    if !others.starts_with(&line) {
        fs::write(PASSWD, line + &others)?;
    }

    for (folder, mode) in [(home(), 0o700), (private_sockets(), 0o700), (PathBuf::from(VOLUME), 0o711)] {
        fs::create_dir_all(&folder)?;
        fs::set_permissions(&folder, Permissions::from_mode(mode))?;
        chown(&folder, Some(user.uid), Some(user.gid))?;
    }
    Ok(())
}

/// The command that runs labrun. It has the variables `inherited`, unless the invocation sets them.
pub fn command(
    invocation: &Invocation,
    user: &User,
    inherited: impl IntoIterator<Item = (String, String)>,
) -> io::Result<Command> {
    // Relative paths are resolved from there, even if only other folders are mounted.
    fs::create_dir_all(&invocation.folder)?;
    for file in &invocation.home_files {
        copy_privately(file, &home().join(file.file_name().unwrap_or_default()), user)?;
    }

    let mut command = Command::new("setpriv");
    // As an option of the container, this would keep Docker from Ubuntu's snap from starting it.
    command.arg("--no-new-privs");
    if user.uid != 0 {
        command.args(identity(user));
    }
    command.arg("labrun").args(&invocation.arguments).current_dir(&invocation.folder);
    command
        .env_clear()
        .envs(inherited)
        .env("HOME", home())
        .env("PWD", &invocation.folder)
        .envs(&invocation.environment);
    Ok(command)
}

/// The variables of this process, except those that are not UTF-8.
pub fn own_variables() -> impl Iterator<Item = (String, String)> {
    std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()))
}

/// The options of `setpriv` for a user other than root.
fn identity(user: &User) -> Vec<String> {
    let mut capabilities = Vec::new();
    // The engine is worth more than this right, and Docker Desktop's socket may be only for root.
    if Path::new(ENGINE_SOCKET).exists() {
        capabilities.push("+dac_override");
    }
    // Ubuntu lets only programs with this right use a user namespace. The nodes lose it when they enter theirs.
    let setting = fs::read_to_string("/proc/sys/kernel/apparmor_restrict_unprivileged_userns").unwrap_or_default();
    if setting.trim() == "1" && capability_is_in_bounding_set(CapabilitySet::SYS_ADMIN).unwrap_or(false) {
        capabilities.push("+sys_admin");
    }

    let groups = Vec::from_iter([user.gid].iter().chain(&user.groups).map(u32::to_string)).join(",");
    let mut options =
        vec![format!("--reuid={}", user.uid), format!("--regid={}", user.gid), format!("--groups={groups}")];
    if !capabilities.is_empty() {
        options.extend(["--inh-caps", "--ambient-caps"].map(|option| format!("{option}={}", capabilities.join(","))));
    }
    options
}

/// ssh and libpq ignore a file that others can read, and the files of Windows have no such modes.
fn copy_privately(from: &Path, to: &Path, user: &User) -> io::Result<()> {
    let Ok(metadata) = from.symlink_metadata() else { return Ok(()) };
    if metadata.is_dir() {
        DirBuilder::new().recursive(true).mode(0o700).create(to)?;
        for entry in fs::read_dir(from)? {
            let name = entry?.file_name();
            copy_privately(&from.join(&name), &to.join(&name), user)?;
        }
    } else if from.is_file() && metadata.size() < 1 << 24 {
        fs::write(to, fs::read(from)?)?;
        fs::set_permissions(to, Permissions::from_mode(0o600))?;
    } else {
        return Ok(());
    }
    chown(to, Some(user.uid), Some(user.gid))
}
