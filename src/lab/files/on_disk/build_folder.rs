//! The folder of a service's `build`, with the files that `docker build` would send to the engine.

use std::fs;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::dockerignore::Rules;
use crate::diagnostic::{Code, Diagnostic};
use crate::{Library, text};

/// The first of these that exists has the rules.
const IGNORE_FILES: [&str; 2] = ["Dockerfile.dockerignore", ".dockerignore"];

/// A build context on this machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BuildFolder {
    /// Its real path.
    pub path: PathBuf,
    /// Changes with its files.
    pub fingerprint: String,
}

/// Something in a build context.
#[derive(Debug)]
pub struct Entry {
    /// Its path from the root of the context.
    pub path: PathBuf,
    pub kind: EntryKind,
    pub metadata: fs::Metadata,
}

#[derive(Debug, PartialEq, Eq)]
pub enum EntryKind {
    File,
    Folder,
    /// A symbolic link with its target. It is never followed on this machine.
    Link(PathBuf),
}

impl BuildFolder {
    /// The folder that a lab names, with its entries. An included lab has no folders on disk.
    pub(crate) fn find(library: &Library, written: &str) -> Result<Option<(BuildFolder, Vec<Entry>)>, Diagnostic> {
        let Some(home) = library.folder("")? else { return Ok(None) };
        let Some(path) = home.join(written).canonicalize().ok().filter(|path| path.is_dir()) else {
            let message = text!("папки `{written}` нет", "there is no folder `{written}`");
            return Err(Diagnostic::error(Code::MissingFile, message).advice(text!(
                "укажите путь от папки, в которой лежит lab.yaml",
                "write the path from the folder that contains lab.yaml"
            )));
        };
        if !path.starts_with(repository_of(&home).unwrap_or(&home)) {
            let message = text!(
                "`{written}` ведёт за пределы папки лабораторной и её репозитория Git",
                "`{written}` is outside the lab's folder, and outside its Git repository"
            );
            return Err(Diagnostic::error(Code::OutsideFolder, message).advice(text!(
                "положите лабораторную в репозиторий приложения или скопируйте папку в лабораторную",
                "put the lab into the application's repository, or copy the folder into the lab"
            )));
        }

        let entries = entries_of(&path).map_err(|error| {
            let message = text!("не удалось прочитать `{written}`: {error}", "cannot read `{written}`: {error}");
            Diagnostic::error(Code::Unreadable, message)
        })?;
        Ok(Some((BuildFolder { fingerprint: fingerprint(&entries), path }, entries)))
    }

    /// Its entries as they are now, in a fixed order.
    pub fn entries(&self) -> io::Result<Vec<Entry>> {
        entries_of(&self.path)
    }

    /// Copies the entries that `dir` does not have yet.
    pub fn complete_copy(&self, dir: &Path) -> io::Result<()> {
        for entry in self.entries()? {
            let source = self.path.join(&entry.path);
            let target = dir.join(&entry.path);
            if target.symlink_metadata().is_ok() {
                continue;
            }
            fs::create_dir_all(target.parent().unwrap_or(dir))?;
            match &entry.kind {
                EntryKind::File => drop(fs::copy(source, target)?),
                EntryKind::Folder => fs::create_dir(target)?,
                EntryKind::Link(to) => symlink(to, target)?,
            }
        }
        Ok(())
    }
}

/// A lab may read the repository that it came with. A home folder under Git is no such repository: it has the user's keys.
fn repository_of(folder: &Path) -> Option<&Path> {
    let root = folder.ancestors().find(|above| above.join(".git").exists())?;
    let home = std::env::home_dir().and_then(|home| home.canonicalize().ok());
    if home.is_some_and(|home| home.starts_with(root)) {
        return None;
    }
    Some(root)
}

fn entries_of(root: &Path) -> io::Result<Vec<Entry>> {
    let rules = rules_of(root)?;
    let mut entries = Vec::new();
    let mut unread = vec![PathBuf::new()];
    while let Some(folder) = unread.pop() {
        let listing = fs::read_dir(root.join(&folder)).map_err(|error| with_path(&folder, &error))?;
        for found in listing {
            let found = found?;
            let path = folder.join(found.file_name());
            let metadata = found.metadata()?;
            let name = path.to_string_lossy();

            // Docker sends its own two files in any case, and the engine drops them if they are ignored.
            let is_ignored = rules.ignores(&name) && name != "Dockerfile" && name != ".dockerignore";
            if metadata.is_dir() && is_output(&found.path()) {
                continue;
            }
            if metadata.is_dir() && (!is_ignored || rules.may_except_below(&name)) {
                unread.push(path.clone());
            }
            if is_ignored {
                continue;
            }

            let kind = if metadata.is_dir() {
                EntryKind::Folder
            } else if metadata.is_symlink() {
                EntryKind::Link(fs::read_link(found.path())?)
            } else if metadata.is_file() {
                EntryKind::File
            } else {
                continue; // A socket or a pipe cannot be part of an image.
            };
            entries.push(Entry { path, kind, metadata });
        }
    }
    entries.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(entries)
}

fn rules_of(root: &Path) -> io::Result<Rules> {
    let Some(name) = IGNORE_FILES.into_iter().find(|name| root.join(name).is_file()) else {
        return Ok(Rules::default());
    };
    // A link could lead to any file of the user, and the error below quotes a line.
    let file = crate::library::in_folder(root).file(name).map_err(|error| io::Error::other(error.message))?;
    Rules::parse(file.as_ref().map_or("", |file| &file.text)).map_err(|pattern| {
        io::Error::other(text!("в {name} неверный шаблон `{pattern}`", "{name} has the invalid pattern `{pattern}`"))
    })
}

/// Whether labrun keeps a deployment or its runs there. They have passwords, and change with each run.
fn is_output(folder: &Path) -> bool {
    let has_lock = folder.join("lock").is_file();
    let is_new = has_lock && folder.parent().is_some_and(|parent| parent.ends_with("output"));
    is_new || (has_lock && folder.join("deployment.json").is_file()) || folder.join("runs/latest/run.json").is_file()
}

fn with_path(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

fn fingerprint(entries: &[Entry]) -> String {
    let mut hash = Sha256::new();
    // Even `git status` writes to `.git`.
    for entry in entries.iter().filter(|entry| entry.kind != EntryKind::Folder && !entry.path.starts_with(".git")) {
        hash.update(entry.path.as_os_str().as_bytes());
        hash.update(format!("\0{}\0", super::stamp(&entry.metadata)));
    }
    hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::library::in_folder;

    fn folder_with(files: &[(&str, &str)]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = dir.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        dir
    }

    fn find(lab: &Path, written: &str) -> Result<(BuildFolder, Vec<Entry>), Diagnostic> {
        BuildFolder::find(&in_folder(lab), written).map(Option::unwrap)
    }

    #[test]
    fn it_has_hidden_files_and_links_but_neither_ignored_files_nor_deployments() {
        let dir = folder_with(&[
            (".dockerignore", "vendor\n!vendor/own\nDockerfile\n"),
            (".mvn/a", ""),
            ("Dockerfile", ""),
            ("output/x/deployment.json", ""),
            ("output/x/lock", ""),
            ("vendor/other/a", ""),
            ("vendor/own/a", ""),
        ]);
        symlink("/etc", dir.path().join("link")).unwrap();

        let (_, entries) = find(dir.path(), ".").unwrap();
        let files = entries.iter().filter(|entry| entry.kind != EntryKind::Folder);
        let paths: Vec<&str> = files.map(|entry| entry.path.to_str().unwrap()).collect();
        assert_eq!(paths, [".dockerignore", ".mvn/a", "Dockerfile", "link", "vendor/own/a"]);
    }

    #[test]
    fn only_an_edit_of_its_files_changes_its_fingerprint() {
        let dir = folder_with(&[(".dockerignore", "log"), ("a", ""), ("log", "")]);
        let before = find(dir.path(), ".").unwrap().0;
        fs::write(dir.path().join("log"), "more").unwrap();
        assert_eq!(find(dir.path(), ".").unwrap().0, before);
        fs::write(dir.path().join("a"), "more").unwrap();
        assert_ne!(find(dir.path(), ".").unwrap().0, before);
    }

    #[test]
    fn a_lab_can_build_its_repository_but_nothing_beyond() {
        let dir = folder_with(&[("shop/failover/lab.yaml", ""), ("shop/Dockerfile", "")]);
        let lab = dir.path().join("shop/failover");
        assert_eq!(find(&lab, "..").unwrap_err().code, Code::OutsideFolder);

        fs::create_dir(dir.path().join("shop/.git")).unwrap();
        symlink(dir.path(), lab.join("link")).unwrap();
        assert!(find(&lab, "..").is_ok());
        for written in ["../..", "link", "/"] {
            assert_eq!(find(&lab, written).unwrap_err().code, Code::OutsideFolder, "{written}");
        }
    }
}
