//! The folders of the computer that a plan has seen, and those that it has to look for.
//!
//! The first call sees only the current folder. For any other path, the script mounts the nearest folder that exists, and
//! asks again.

use std::path::{Path, PathBuf};

use labrun_operation::launched::{PRIVATE_FOLDER, VOLUME, WINDOWS_DRIVES};
use serde::{Deserialize, Serialize};

use crate::computer::normalized;

/// The planning container has the mounted folders below this one.
pub const VIEW: &str = "/view";
/// The name of the current folder in the view of the first call.
pub const CURRENT: &str = "folder";

/// No mount may hide these paths of the image.
const NEEDED: [&str; 9] = [
    "/etc/passwd",
    "/usr/local/bin",
    "/usr/share/java",
    "/usr/share/postgresql",
    "/usr/share/labrun",
    "/var/run/docker.sock",
    PRIVATE_FOLDER,
    VOLUME,
    WINDOWS_DRIVES,
];
/// No mount may be inside these folders either.
const SYSTEM: [&str; 9] = ["/bin", "/dev", "/lib", "/proc", "/sbin", "/sys", "/usr/bin", "/usr/lib", "/usr/sbin"];
/// As in Linux.
const MOST_LINKS: usize = 40;

/// Whether the path can be mounted at the same place in a container.
pub fn is_mountable(path: &Path) -> bool {
    let hides_image = NEEDED.iter().any(|needed| Path::new(needed).starts_with(path));
    !hides_image && !SYSTEM.iter().any(|system| path.starts_with(system))
}

/// A path that a command uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Wanted {
    /// From the command line. It may not exist yet, and a file comes with its folder.
    Named(PathBuf),
    /// A file or folder that is used only if it exists, such as `~/.pgpass`.
    IfPresent(PathBuf),
}

impl Wanted {
    /// The absolute path.
    pub fn path(&self) -> &Path {
        let (Wanted::Named(path) | Wanted::IfPresent(path)) = self;
        path
    }

    /// What could be mounted for it, the best first, each with whether it has to be a folder.
    pub fn candidates(&self) -> Vec<(&Path, bool)> {
        let path = self.path();
        let mut candidates = match self {
            Wanted::IfPresent(_) => vec![(path, false)],
            Wanted::Named(_) => {
                let mut folders: Vec<_> = path.ancestors().map(|folder| (folder, true)).collect();
                // A file such as /etc/patroni.yml comes alone.
                folders.push((path, false));
                folders
            }
        };
        candidates.retain(|(path, _)| is_mountable(path));
        candidates
    }
}

/// A file or folder of the computer in the planning container.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seen {
    /// Its path in the containers that run commands.
    pub path: PathBuf,
    /// Its name in the view.
    pub slot: String,
}

/// What the planning container sees of the computer.
#[derive(Debug, Clone)]
pub struct View {
    root: PathBuf,
    seen: Vec<Seen>,
}

impl View {
    /// Keeps those of the `offered` mounts that the script has found.
    pub fn new(root: &Path, offered: &[Seen]) -> View {
        let seen = offered.iter().filter(|seen| root.join(&seen.slot).exists()).cloned().collect();
        View { root: root.to_owned(), seen }
    }

    /// Forgets the folders that the script has looked for.
    pub fn keep_only_current_folder(&mut self) {
        self.seen.retain(|seen| seen.slot == CURRENT);
    }

    /// All mounts.
    pub fn seen(&self) -> &[Seen] {
        &self.seen
    }

    /// The path for reading a file of the computer; `None` if it is in no mounted folder.
    pub fn locate(&self, path: &Path) -> Option<PathBuf> {
        let below = |seen: &Seen| {
            let mut located = self.root.join(&seen.slot);
            // `join` would add a slash for an empty rest, and a file could not be opened with it.
            located.extend(path.strip_prefix(&seen.path).ok()?);
            Some(located)
        };
        self.seen.iter().find_map(below)
    }

    /// The smallest mount that contains the path and may be given to a command.
    pub fn mount_for(&self, path: &Path) -> Option<&Path> {
        let mounts = self.seen.iter().map(|seen| seen.path.as_path());
        let containing = mounts.filter(|mount| path.starts_with(mount) && is_mountable(mount));
        containing.max_by_key(|mount| mount.components().count())
    }

    /// The path after following the links that are in sight. It may lead out of the mounted folders.
    pub fn resolve(&self, path: &Path) -> PathBuf {
        let mut path = path.to_owned();
        for _ in 0..MOST_LINKS {
            let links = path.ancestors().filter_map(|part| Some((part, self.locate(part)?.read_link().ok()?)));
            let Some((link, target)) = links.last() else { break };
            let mut followed = link.parent().unwrap_or(link).join(target);
            followed.extend(path.strip_prefix(link).into_iter().flatten());
            path = normalized(&followed);
        }
        path
    }
}

/// Leaves out the folders that others contain.
pub fn outermost(mut folders: Vec<PathBuf>) -> Vec<PathBuf> {
    folders.sort();
    folders.dedup_by(|later, earlier| later.starts_with(earlier));
    folders
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_mount_hides_the_image() {
        for path in ["/", "/usr", "/etc", "/var", "/run", "/usr/lib/postgresql", "/proc/1", "/windows"] {
            assert!(!is_mountable(Path::new(path)), "{path}");
        }
        for path in ["/home", "/tmp", "/usr/src/labs", "/etc/patroni", "/var/lib/ci", "/windows/c", "/library"] {
            assert!(is_mountable(Path::new(path)), "{path}");
        }
    }

    #[test]
    fn a_file_in_a_system_folder_is_mounted_alone() {
        let file = Path::new("/etc/patroni.yml");
        assert_eq!(Wanted::Named(file.to_owned()).candidates(), [(file, true), (file, false)]);
    }

    #[test]
    fn links_are_followed_out_of_the_current_folder() {
        let root = tempfile::tempdir().unwrap();
        let current = root.path().join(CURRENT);
        std::fs::create_dir(&current).unwrap();
        std::os::unix::fs::symlink("../big/output", current.join("output")).unwrap();
        std::os::unix::fs::symlink("loop", current.join("loop")).unwrap();
        let offered = [("/home/a", CURRENT), ("/missing", "0")];
        let view = View::new(root.path(), &offered.map(|(path, slot)| Seen { path: path.into(), slot: slot.into() }));

        assert_eq!(view.seen().len(), 1);
        assert_eq!(view.resolve(Path::new("/home/a/output/lab")), Path::new("/home/big/output/lab"));
        assert_eq!(view.resolve(Path::new("/home/a/loop")), Path::new("/home/a/loop"));
        assert_eq!(view.mount_for(Path::new("/home/ab")), None);
    }

    #[test]
    fn nested_folders_are_mounted_once() {
        let folders = ["/a/b", "/a b", "/a", "/a"].map(PathBuf::from).to_vec();
        assert_eq!(outermost(folders), ["/a", "/a b"].map(PathBuf::from));
    }
}
