//! Tells whether other people use this machine. Nodes on its network are open to all of them.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::unistd::Uid;

/// Lower numbers belong to system accounts.
const FIRST_PERSON: u32 = 1000;
const NOBODY: u32 = 65534;

/// The home folder of somebody who could get the user's rights through such nodes. The list of accounts would not show
/// those of a directory service, which is where a university keeps them.
pub fn other_home() -> Option<PathBuf> {
    // Root's nodes never run with root's rights. And a container of the launcher has a network of its own.
    if Uid::effective().is_root() || labrun_operation::launched::get().is_some() {
        return None;
    }
    home_of_other_person()
}

/// The home folder of anybody else.
pub fn home_of_other_person() -> Option<PathBuf> {
    let own = labrun_supervise::own_users();
    let homes = if Uid::effective().is_root() { "/home".into() } else { std::env::home_dir()?.parent()?.to_owned() };
    std::fs::read_dir(homes).ok()?.flatten().map(|entry| entry.path()).find(|folder| is_of_other_person(folder, &own))
}

fn is_of_other_person(folder: &Path, own: &[u32]) -> bool {
    let Ok(found) = folder.metadata() else { return false };
    let owner = found.uid();
    found.is_dir() && owner >= FIRST_PERSON && owner != NOBODY && !own.contains(&owner)
}
