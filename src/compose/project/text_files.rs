//! The text files that the author of a project has written. They are searched, but never stored or shown.

use std::collections::VecDeque;
use std::fs;
use std::path::{Path, PathBuf};

const LARGEST_FILE: u64 = 1 << 20;
const MOST_ENTRIES: usize = 20_000;
/// Folders with other people's code, or with the history.
const FOREIGN: [&str; 5] = [".git", "__MACOSX", "node_modules", "site-packages", "vendor"];
/// The files by which a folder with a server's data, a report or copies is recognised.
const GENERATED: [&str; 3] = ["PG_VERSION", ".labrun-report", crate::files::COPIES_MARK];

/// The folder of a project.
#[derive(Debug, Clone, Copy)]
pub struct TextFiles<'a> {
    /// Its path.
    pub root: &'a Path,
    /// labrun's own folder, which can be inside it.
    pub output: &'a Path,
}

impl TextFiles<'_> {
    /// The paths in the project, those at the top first.
    pub(super) fn paths(self) -> Vec<String> {
        let (mut folders, mut paths, mut seen) = (VecDeque::from([PathBuf::new()]), Vec::new(), 0);
        while let Some(folder) = folders.pop_front() {
            for entry in fs::read_dir(self.root.join(&folder)).into_iter().flatten().flatten().take(MOST_ENTRIES - seen)
            {
                seen += 1;
                let path = folder.join(entry.file_name());
                if !entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    paths.extend(path.to_str().map(str::to_owned));
                } else if self.is_authors(&entry.path()) {
                    folders.push_back(path);
                }
            }
        }
        paths
    }

    fn is_authors(self, folder: &Path) -> bool {
        !FOREIGN.iter().any(|name| folder.ends_with(name))
            && !GENERATED.iter().any(|name| folder.join(name).exists())
            && folder.canonicalize().ok() != self.output.canonicalize().ok()
    }

    /// A file's text. Links and paths that lead out of the project have none.
    pub(crate) fn read(self, path: &str) -> Option<String> {
        let root = self.root.canonicalize().ok()?;
        let file =
            root.join(path).canonicalize().ok().filter(|real| *real == root.join(path) && real.starts_with(&root))?;
        fs::metadata(&file).ok().filter(|found| found.is_file() && found.len() <= LARGEST_FILE)?;
        let bytes = fs::read(file).ok().filter(|bytes| !bytes.contains(&0))?;
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }
}
