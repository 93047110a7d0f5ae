//! The built-in files in the project's sources. `labrun-builtin` compiles them into the program; unit tests read them there.

use std::io;
use std::path::{Path, PathBuf};

use walkdir::{DirEntry, WalkDir};

pub const FOLDERS: [&str; 4] = ["labs", "checks", "templates", "docs/errors"];

pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The sorted paths from the root. A missing folder is an error, because labrun would have no labs.
pub fn names() -> io::Result<Vec<String>> {
    names_below(&root())
}

fn names_below(root: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for folder in FOLDERS {
        for entry in WalkDir::new(root.join(folder)).min_depth(1).into_iter().filter_entry(|entry| !is_hidden(entry)) {
            let entry = entry.map_err(|error| io::Error::other(format!("{error}; build labrun from a whole clone")))?;
            if !entry.file_type().is_dir() {
                let path = entry.path().strip_prefix(root).map_err(io::Error::other)?;
                names.push(path.to_string_lossy().into_owned());
            }
        }
    }
    names.sort();
    Ok(names)
}

/// Hidden files belong to editors and systems.
pub fn is_hidden(entry: &DirEntry) -> bool {
    entry.file_name().as_encoded_bytes().starts_with(b".")
}

#[test]
fn sources_without_the_labs_are_an_error() {
    let error = names_below(&root().join("src")).unwrap_err();
    assert!(error.to_string().ends_with("build labrun from a whole clone"), "{error}");
}
