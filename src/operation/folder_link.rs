//! A second name for a folder, such as `runs/latest`.
//!
//! It is a symbolic link, except in a folder of Windows, whose programs cannot open a link that a container has made. There it
//! is a file with the folder's relative path.

use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};

use crate::launched;

/// A longer file is not such a name.
const LONGEST: u64 = 255;

/// Makes `link` lead to `target`, which is below the folder of `link`.
pub fn create(target: &Path, link: &Path) -> io::Result<()> {
    if launched::get().is_some_and(|launched| launched.is_windows) {
        return create_as_file(target, link);
    }
    std::os::unix::fs::symlink(target, link)
}

fn create_as_file(target: &Path, link: &Path) -> io::Result<()> {
    fs::write(link, format!("{}\n", target.display()))
}

/// The path with the folder in place of a file that names it. Symbolic links are left to the system.
pub fn follow(path: &Path) -> PathBuf {
    let followed = path.ancestors().find_map(|link| {
        let mut followed = named_folder(link)?;
        followed.extend(path.strip_prefix(link).ok()?);
        Some(followed)
    });
    followed.unwrap_or_else(|| path.to_owned())
}

fn named_folder(link: &Path) -> Option<PathBuf> {
    fs::symlink_metadata(link).ok().filter(|found| found.is_file() && found.len() <= LONGEST)?;
    let target = PathBuf::from(fs::read_to_string(link).ok()?.lines().next().filter(|line| !line.is_empty())?);
    let is_below = target.components().all(|part| matches!(part, Component::Normal(_)));
    Some(link.parent()?.join(target)).filter(|folder| is_below && folder.is_dir())
}

#[cfg(test)]
#[test]
fn a_file_leads_only_to_a_folder_below_its_own() {
    let runs = tempfile::tempdir().unwrap();
    let at = |path: &str| runs.path().join(path);
    fs::create_dir(at("one")).unwrap();
    create_as_file(Path::new("one"), &at("latest")).unwrap();
    assert_eq!([follow(&at("latest")), follow(&at("latest/run.json"))], [at("one"), at("one/run.json")]);

    for target in ["..", "/", "missing", ""] {
        create_as_file(Path::new(target), &at("latest")).unwrap();
        assert_eq!(follow(&at("latest")), at("latest"), "{target}");
    }
}
