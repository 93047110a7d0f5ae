//! Decides whether a path in a compose file is in the project's folder.

use std::path::{Component, Path};

/// Where relative paths begin, and which absolute ones are allowed.
pub struct Paths<'a> {
    /// How deep the compose file is below the project's folder.
    depth: usize,
    /// The project's folder, if absolute paths in it are allowed.
    folder: Option<&'a Path>,
}

impl Paths<'_> {
    /// For a compose file with this path in the project. Compose uses the folder of the main file for some paths of other
    /// files, so that a path that is in the project in one case can be outside in the other. Completed files show this.
    /// `above` is the number of folders above the project's that belong to the submission.
    pub fn of_file(path: &str, above: usize) -> Self {
        Paths { depth: above + path.matches('/').count(), folder: None }
    }
}

impl<'a> Paths<'a> {
    /// For a file with absolute paths below `folder`.
    pub fn below(folder: &'a Path) -> Self {
        Paths { depth: 0, folder: Some(folder) }
    }

    /// Whether the path is in the project's folder.
    pub fn contains(&self, path: &str) -> bool {
        if path.contains("://") || path.starts_with(['~', '$']) || path.starts_with("git@") {
            return false;
        }
        let (mut depth, path) = match path.starts_with('/') {
            false => (self.depth, Path::new(path)),
            true => match self.folder.and_then(|folder| Path::new(path).strip_prefix(folder).ok()) {
                Some(below) => (0, below),
                None => return false,
            },
        };
        for part in path.components() {
            match part {
                Component::Normal(_) => depth += 1,
                Component::CurDir => {}
                Component::ParentDir if depth > 0 => depth -= 1,
                Component::ParentDir | Component::RootDir | Component::Prefix(_) => return false,
            }
        }
        true
    }
}
