//! Tells whether other people use this machine. Nodes on its network are open to all of them.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::unistd::Uid;

/// Lower numbers belong to system accounts.
const FIRST_PERSON: u32 = 1000;
const NOBODY: u32 = 65534;
/// The home folders of Windows, as WSL shows them.
const WINDOWS_HOMES: &str = "/mnt/c/Users";
/// The folders beside the home folders that belong to nobody, or to somebody who can read everything anyway.
const OF_SYSTEM: [&str; 12] = [
    "administrator",
    "all users",
    "default",
    "default user",
    "deleted users",
    "linuxbrew",
    "lost+found",
    "public",
    "shared",
    "wsiaccount",
    "администратор",
    "все пользователи",
];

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

/// In WSL, the people who use Windows if there are several. Their programs reach the ports of Linux without a user.
pub fn people_of_windows() -> Vec<String> {
    let Ok(entries) = std::fs::read_dir(WINDOWS_HOMES) else { return Vec::new() };
    let folders = entries.flatten().map(|entry| entry.path()).filter(|folder| folder.is_dir());
    several_people(&Vec::from_iter(folders.map(|folder| folder.display().to_string())))
}

/// The home folder of one of the [`people_of_windows`].
pub fn home_in_shared_windows() -> Option<PathBuf> {
    people_of_windows().pop().map(|name| Path::new(WINDOWS_HOMES).join(name))
}

/// The names of two people whose home folders are in the same place, or nothing. The folders of Windows and those that Docker
/// Desktop shares show no owners, so only their names can be used.
pub fn several_people(homes: &[String]) -> Vec<String> {
    let mut people = Vec::new();
    for home in homes {
        let Some((place, name)) = home.trim_end_matches('/').rsplit_once(['/', '\\']) else { continue };
        let lower = name.to_lowercase();
        if lower.starts_with('.') || lower.starts_with("defaultuser") || OF_SYSTEM.contains(&lower.as_str()) {
            continue;
        }
        if let Some((_, first)) = people.iter().find(|(other_place, other)| *other_place == place && *other != name) {
            return vec![String::from(*first), name.to_owned()];
        }
        people.push((place, name));
    }
    Vec::new()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn people(homes: &str) -> String {
        several_people(&Vec::from_iter(homes.split(',').map(str::to_owned))).join(" ")
    }

    #[test]
    fn one_person_has_the_folders_of_the_system_and_a_home_on_each_side_of_wsl() {
        assert_eq!(people("/Users/Shared/,/Users/anna/"), "");
        assert_eq!(people(r"C:\Users\Анна,C:\Users\Public,C:\Users\defaultuser0,C:\Users\WsiAccount"), "");
        assert_eq!(
            people("/home/anna/,/mnt/c/Users/Все пользователи/,/mnt/c/Users/Default User/,/mnt/c/Users/Anna K/"),
            ""
        );
    }

    #[test]
    fn two_homes_in_one_place_are_two_people() {
        assert_eq!(people("/Users/Shared/,/Users/anna/,/Users/boris/,/Users/vera/"), "anna boris");
        assert_eq!(people(r"C:\Users\Анна,C:\Users\Public,C:\Users\Борис"), "Анна Борис");
    }
}
