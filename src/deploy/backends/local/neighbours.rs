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
    let own = Uid::effective();
    if own.is_root() || labrun_operation::launched::get().is_some() {
        return None;
    }
    let homes = std::fs::read_dir(std::env::home_dir()?.parent()?).ok()?;
    homes.flatten().map(|entry| entry.path()).find(|folder| is_of_other_person(folder, own))
}

fn is_of_other_person(folder: &Path, own: Uid) -> bool {
    let Ok(found) = folder.metadata() else { return false };
    let owner = found.uid();
    found.is_dir() && owner >= FIRST_PERSON && owner != NOBODY && owner != own.as_raw()
}
