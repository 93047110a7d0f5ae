//! The built-in files in the project's sources. `labrun-builtin` compiles them into the program; unit tests read them there.

use std::path::{Path, PathBuf};
use std::{fs, io};

pub const FOLDERS: [&str; 4] = ["labs", "checks", "templates", "docs/errors"];

pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The sorted paths from the root. A missing folder is an error, because labrun would have no labs.
pub fn names() -> io::Result<Vec<String>> {
    names_below(&root())
}

fn names_below(root: &Path) -> io::Result<Vec<String>> {
    let (mut names, mut folders) = (Vec::new(), FOLDERS.map(str::to_owned).to_vec());
    while let Some(folder) = folders.pop() {
        let missing = |error| io::Error::other(format!("{folder}: {error}; build labrun from a whole clone"));
        for entry in fs::read_dir(root.join(&folder)).map_err(missing)? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            // Hidden files belong to editors and systems.
            if !name.starts_with('.') {
                let list = if entry.file_type()?.is_dir() { &mut folders } else { &mut names };
                list.push(format!("{folder}/{name}"));
            }
        }
    }
    names.sort();
    Ok(names)
}

#[test]
fn sources_without_the_labs_are_an_error() {
    let error = names_below(&root().join("src")).unwrap_err();
    assert!(error.to_string().ends_with("build labrun from a whole clone"), "{error}");
}
