//! Selects the user that runs the nodes. It is never root, because PostgreSQL refuses to run as root.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use nix::unistd::{Uid, User};

use crate::DeployError;
use labrun_lab::{Text, text};

/// The default users if root does not select one.
const USUAL: [&str; 2] = ["postgres", "nobody"];

/// The user that runs the nodes; `None` if it is the user that runs labrun.
pub fn choose(asked: Option<&str>) -> Result<Option<User>, DeployError> {
    let bad = |user: &str, why: Text| DeployError::BadUser { user: user.to_owned(), why };
    let own = Uid::effective();
    let lookup = |name: &str| User::from_name(name).map_err(|errno| bad(name, Text::of(errno)));
    let Some(name) = asked else {
        if !own.is_root() {
            return Ok(None);
        }
        for name in USUAL {
            if let Some(user) = lookup(name)? {
                return Ok(Some(user));
            }
        }
        return Err(bad(
            "root",
            text!(
                "а пользователей postgres и nobody на этой машине нет",
                "and the users postgres and nobody do not exist on this machine"
            ),
        ));
    };
    let user = lookup(name)?.ok_or_else(|| bad(name, text!("такого пользователя нет", "there is no such user")))?;
    match (own.is_root(), user.uid) {
        (_, uid) if uid.is_root() => {
            Err(bad(name, text!("PostgreSQL не запускается от имени root", "PostgreSQL refuses to run as root")))
        }
        (false, uid) if uid == own => Ok(None),
        (false, _) => Err(bad(
            name,
            text!(
                "только root может запускать узлы от имени другого пользователя",
                "only root can run nodes as another user"
            ),
        )),
        (true, _) => Ok(Some(user)),
    }
}

/// Looks up a user by the name in a deployment's state file.
pub fn known(name: Option<&str>) -> Result<Option<User>, DeployError> {
    if Uid::effective().is_root() { choose(name) } else { Ok(None) }
}

/// Makes the command run as this user, without additional groups.
pub fn become_user(command: &mut Command, user: Option<&User>) {
    if let Some(user) = user {
        command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
    }
}

/// Whether the user can access `dir`. This is tested by trying it, because mode bits are not enough (access control
/// lists, mount options).
pub fn can_enter(user: Option<&User>, dir: &Path) -> bool {
    tried(user, dir, Path::new("/bin/true"))
}

/// Whether the user can run `program`.
pub fn can_run(user: Option<&User>, program: &Path) -> bool {
    tried(user, Path::new("/"), program)
}

fn tried(user: Option<&User>, dir: &Path, program: &Path) -> bool {
    let mut command = Command::new(program);
    command.arg("--version").current_dir(dir).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    become_user(&mut command, user);
    command.status().is_ok_and(|status| status.success())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_and_unknown_users_are_rejected() {
        assert!(choose(Some("root")).unwrap_err().to_string().contains("refuses"));
        assert!(choose(Some("no-such-user")).unwrap_err().to_string().contains("no-such-user"));
    }

    #[test]
    #[ignore = "needs root"]
    fn another_user_cannot_access_a_private_folder() {
        let user = choose(None).unwrap().unwrap();
        use std::os::unix::fs::PermissionsExt;
        let dir = tempfile::tempdir().unwrap();
        std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o700)).unwrap();
        assert!(!can_enter(Some(&user), dir.path()));
        std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o711)).unwrap();
        assert!(can_enter(Some(&user), dir.path()));
        assert!(can_run(Some(&user), Path::new("/bin/true")) && !can_run(Some(&user), Path::new("/etc/passwd")));
    }
}
