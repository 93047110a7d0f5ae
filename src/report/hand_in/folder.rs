//! Writes the report into a student's folder without losing the student's work.
//!
//! The folder has the checksums of what labrun wrote last. A file with another checksum belongs to the student. If such a
//! file would have to change, nothing is written: the README of one run must not link to the evidence of another.
//!
//! While a file is replaced, the list has its old and its new checksum. So labrun knows its own file wherever it was stopped.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::{BY_HAND, EVIDENCE, HTML, HandIn, PDF, README};
use crate::context::sha256;
use crate::{ReportError, put};

const CHECKSUMS: &str = ".labrun-report";

/// The files of a report to hand in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Saved {
    pub readme: PathBuf,
    pub evidence: PathBuf,
    pub printed: Option<super::Printed>,
    /// The files that the student has edited, and in which labrun had nothing to change.
    pub kept: Vec<String>,
}

/// Writes the report into `path`. Pictures and printed pages of an earlier report are removed, unless they were edited.
pub fn save(path: &Path, report: &HandIn) -> Result<Saved, ReportError> {
    let files = report.files();
    let files: Vec<_> = files.iter().map(|(name, text)| (name.as_str(), text.as_bytes())).collect();
    let mut folder = Folder::open(path)?;
    let is_another_report = files.iter().any(|(name, content)| !folder.has_finished(name, content));
    let kept = folder.write(&files)?;
    if is_another_report {
        folder.remove_all_but(&files)?;
    }
    Ok(Saved { readme: path.join(README), evidence: path.join(EVIDENCE), printed: None, kept })
}

/// Copies the logs in the folder `from` into `logs/`. They are removed with the next report.
pub fn save_logs(path: &Path, from: &Path) -> Result<PathBuf, ReportError> {
    let mut folder = Folder::open(path)?;
    for log in fs::read_dir(from).map_err(|source| ReportError::unreadable(from, source))?.flatten() {
        let name = format!("logs/{}", log.file_name().to_string_lossy());
        folder.write(&[(&name, &read(&log.path())?.unwrap_or_default())])?;
    }
    Ok(path.join("logs"))
}

/// Fails if the report of a new run could not be saved in `path`, so that nobody waits for that run in vain.
pub fn ensure_replaceable(path: &Path) -> Result<(), ReportError> {
    let folder = Folder::open(path)?;
    let mut files = Vec::new();
    for name in [README, EVIDENCE, BY_HAND] {
        if read(&path.join(name))?.is_some_and(|found| !folder.has_written(name, &found)) {
            files.push(name.to_owned());
        }
    }
    if files.is_empty() { Ok(()) } else { Err(ReportError::WouldOverwrite { folder: path.to_owned(), files }) }
}

pub(super) struct Folder<'p> {
    path: &'p Path,
    /// The checksum of each file that labrun has written. A file has several if labrun has not finished replacing it.
    written: BTreeMap<String, BTreeSet<String>>,
}

impl<'p> Folder<'p> {
    pub fn open(path: &'p Path) -> Result<Self, ReportError> {
        let list = read(&path.join(CHECKSUMS))?.unwrap_or_default();
        let list = String::from_utf8_lossy(&list);
        let entries = list.lines().filter_map(|line| line.split_once("  ")).filter(|(_, name)| is_of_a_report(name));

        let mut folder = Folder { path, written: BTreeMap::new() };
        for (sum, name) in entries {
            folder.add_checksum(name, sum.to_owned());
        }
        Ok(folder)
    }

    /// Writes all files or none, and returns those that keep the student's edits.
    pub fn write(&mut self, files: &[(&str, &[u8])]) -> Result<Vec<String>, ReportError> {
        let (mut outdated, mut kept, mut conflicts) = (Vec::new(), Vec::new(), Vec::new());
        for &(name, content) in files {
            match read(&self.path.join(name))? {
                Some(found) if checksum(&found) == checksum(content) => {}
                Some(_) if self.has_finished(name, content) => kept.push(name.to_owned()),
                Some(found) if !self.has_written(name, &found) => conflicts.push(name.to_owned()),
                _ => outdated.push((name, content)),
            }
        }
        if !conflicts.is_empty() {
            return Err(ReportError::WouldOverwrite { folder: self.path.to_owned(), files: conflicts });
        }

        // If the disk becomes full after a file is replaced, the next call must not take that file for the student's.
        if !outdated.is_empty() {
            for &(name, content) in &outdated {
                self.add_checksum(name, checksum(content));
            }
            self.store()?;
        }
        for (name, content) in outdated {
            put(&self.path.join(name), content)?;
        }

        for &(name, content) in files {
            self.written.insert(name.to_owned(), BTreeSet::from([checksum(content)]));
        }
        self.store()?;
        Ok(kept)
    }

    fn add_checksum(&mut self, name: &str, sum: String) {
        self.written.entry(name.to_owned()).or_default().insert(sum);
    }

    /// Whether this content of the file is labrun's.
    fn has_written(&self, name: &str, content: &[u8]) -> bool {
        self.written.get(name).is_some_and(|sums| sums.contains(&checksum(content)))
    }

    /// Whether it is also the last one, so that any other content is an edit of this one.
    fn has_finished(&self, name: &str, content: &[u8]) -> bool {
        self.written.get(name).is_some_and(|sums| sums.len() == 1 && sums.contains(&checksum(content)))
    }

    fn remove_all_but(&mut self, files: &[(&str, &[u8])]) -> Result<(), ReportError> {
        let is_needed = |name: &String| files.iter().any(|(needed, _)| needed == name);
        for name in self.written.keys().filter(|name| !is_needed(name)) {
            let path = self.path.join(name);
            if read(&path)?.is_some_and(|found| self.has_written(name, &found)) {
                fs::remove_file(&path).map_err(|source| ReportError::Unwritable { path, source })?;
            }
        }
        self.written.retain(|name, _| is_needed(name));
        self.store()
    }

    fn store(&self) -> Result<(), ReportError> {
        let mut lines = String::new();
        for (name, sums) in &self.written {
            lines.extend(sums.iter().map(|sum| format!("{sum}  {name}\n")));
        }
        put(&self.path.join(CHECKSUMS), lines.as_bytes())
    }
}

/// The list may come from somebody else's repository, so it must not make labrun remove other files.
fn is_of_a_report(name: &str) -> bool {
    let is_in =
        |folder, ending| name.strip_prefix(folder).is_some_and(|name| name.ends_with(ending) && !name.contains('/'));
    is_in("images/", ".svg") || is_in("logs/", ".log") || [README, EVIDENCE, BY_HAND, PDF, HTML].contains(&name)
}

/// Git on Windows changes the line ends, which is no edit.
fn checksum(content: &[u8]) -> String {
    sha256(&content.iter().copied().filter(|byte| *byte != b'\r').collect::<Vec<_>>())
}

fn read(path: &Path) -> Result<Option<Vec<u8>>, ReportError> {
    match fs::read(path) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(None),
        content => content.map(Some).map_err(|source| ReportError::unreadable(path, source)),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn write(path: &Path, files: &[(&str, &str)]) -> Result<Vec<String>, ReportError> {
        let files: Vec<_> = files.iter().map(|(name, text)| (*name, text.as_bytes())).collect();
        Folder::open(path)?.write(&files)
    }

    /// A folder in which the second report has replaced the README, but not yet the evidence.
    fn interrupted() -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), &[(README, "first"), (EVIDENCE, "first")]).unwrap();

        // This file stands where the picture needs a folder.
        fs::write(dir.path().join("images"), "").unwrap();
        let second = write(dir.path(), &[(README, "second"), ("images/a.svg", "second"), (EVIDENCE, "second")]);
        assert_matches!(second, Err(ReportError::Unwritable { .. }));
        fs::remove_file(dir.path().join("images")).unwrap();
        dir
    }

    #[test]
    fn the_files_of_an_unfinished_report_are_replaced() {
        for next in ["first", "second", "third"] {
            let dir = interrupted();
            ensure_replaceable(dir.path()).unwrap();

            assert!(write(dir.path(), &[(README, next), (EVIDENCE, next)]).unwrap().is_empty());

            for name in [README, EVIDENCE] {
                assert_eq!(fs::read_to_string(dir.path().join(name)).unwrap(), next);
                assert!(Folder::open(dir.path()).unwrap().has_finished(name, next.as_bytes()));
            }
        }
    }

    #[test]
    fn an_edit_of_the_old_file_is_not_kept_as_a_part_of_the_new_report() {
        let dir = interrupted();
        fs::write(dir.path().join(EVIDENCE), "first, edited").unwrap();

        let again = write(dir.path(), &[(README, "second"), (EVIDENCE, "second")]);

        assert_matches!(again, Err(ReportError::WouldOverwrite { files, .. }) if files == [EVIDENCE]);
    }
}
