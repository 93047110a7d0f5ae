//! The folder of a student: `result.json`, and `next.json` for a result that would change a mark.

pub(crate) mod migration;

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use labrun_lab::{Text, text};
use labrun_operation::file_error::{FileAct, FileError};
use labrun_report::{ReportError, put};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::GradeError;
use crate::digest::digest;
use crate::intake::unpack::files;
use crate::mark::{FORMAT, Outcome};

const RESULT: &str = "result.json";
const NEXT: &str = "next.json";
/// The runs of a student, and the link to the one that decided.
const RUNS: &str = "runs";
const RUN: &str = "run";

/// Creates the folder of the results, unless it exists. It gets the submissions, the marks and the hidden checks, which
/// are not for the machine's other users.
pub fn create_private_folder(to: &Path) -> Result<(), GradeError> {
    let above = to.parent().map_or(Ok(()), fs::create_dir_all);
    let created = above.and_then(|()| fs::DirBuilder::new().recursive(true).mode(0o700).create(to));
    created.map_err(FileError::of(FileAct::Create, to))
}

/// The folder of a student.
#[derive(Debug, Clone)]
pub struct Folder(PathBuf);

impl Folder {
    /// The folder with this name in the folder of the results.
    pub fn of(to: &Path, name: &str) -> Folder {
        Folder(to.join(name))
    }

    /// Its path.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// The submission's files.
    pub fn files(&self) -> PathBuf {
        self.0.join("files")
    }

    /// The project that is made of the lab's files and the student's.
    pub fn assembled(&self) -> PathBuf {
        self.0.join(".project")
    }

    /// The folder for runs.
    pub fn runs(&self) -> PathBuf {
        self.0.join(RUNS)
    }

    /// The current result.
    pub fn result(&self) -> Result<Option<Outcome>, GradeError> {
        read_outcome(&self.0.join(RESULT))
    }

    /// The result that would change the mark.
    pub fn next(&self) -> Result<Option<Outcome>, GradeError> {
        read_outcome(&self.0.join(NEXT))
    }

    /// Writes a result that would change the mark.
    pub fn write_next(&self, outcome: &Outcome) -> Result<(), ReportError> {
        write(&self.0.join(NEXT), outcome)
    }

    /// Writes the result, and removes the runs that do not belong to it.
    pub fn write(&self, outcome: &Outcome) -> Result<(), ReportError> {
        write(&self.0.join(RESULT), outcome)?;
        let _ = (fs::remove_file(self.0.join(NEXT)), fs::remove_dir_all(self.assembled()));
        let link = self.0.join(RUN);
        let _ = fs::remove_file(&link);
        if let Some(run) = &outcome.run {
            // A file system without links has the run in `runs/`.
            let _ = labrun_operation::folder_link::create(&Path::new(RUNS).join(run), &link);
        }
        let of_attempts = || outcome.attempts.iter().flat_map(|attempt| attempt.run.iter().chain(&attempt.logs));
        let known = |name: &str| of_attempts().chain(&outcome.run).any(|known| known == name);
        for entry in fs::read_dir(self.runs()).into_iter().flatten().flatten() {
            if !known(&entry.file_name().to_string_lossy()) {
                let path = entry.path();
                let _ =
                    if path.is_dir() && !path.is_symlink() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
            }
        }
        Ok(())
    }

    /// Removes the submission's files, to unpack them again.
    pub fn clear_files(&self) -> Result<(), FileError> {
        let _ = fs::remove_dir_all(self.assembled());
        match fs::remove_dir_all(self.files()) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                Err(FileError { what: FileAct::Remove, path: self.files(), source: error })
            }
            _ => Ok(()),
        }
    }

    /// The digest of the submission's files.
    pub fn digest(&self) -> String {
        let root = self.files();
        let mut all = String::new();
        for file in files(&root) {
            let path = file.strip_prefix(&root).unwrap_or(&file).display().to_string();
            all.push_str(&format!("{} {path}\n", digest(&fs::read(&file).unwrap_or_default())));
        }
        digest(all.as_bytes())
    }
}

fn read_outcome(path: &Path) -> Result<Option<Outcome>, GradeError> {
    let Some(mut outcome) = read(path, FORMAT)? else { return Ok(None) };
    migration::complete(&mut outcome);
    Ok(Some(outcome))
}

/// A file with marks in this `format`; `None` only if it does not exist.
pub(crate) fn read<T: DeserializeOwned>(path: &Path, format: &str) -> Result<Option<T>, GradeError> {
    #[derive(Deserialize)]
    struct Head {
        format: String,
    }

    let unreadable = |why| GradeError::UnreadableMark { path: path.to_owned(), why };
    let bytes = match fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => return Ok(None),
        Err(error) => return Err(unreadable(Text::of(error))),
    };

    let damaged = |error| unreadable(text!("файл повреждён: {error}", "the file is damaged: {error}"));
    let Head { format: found } = serde_json::from_slice(&bytes).map_err(damaged)?;
    if found != format {
        return Err(unreadable(text!(
            "у него формат `{found}`, а не `{format}`",
            "its format is `{found}`, not `{format}`"
        )));
    }
    serde_json::from_slice(&bytes).map(Some).map_err(damaged)
}

fn write(path: &Path, outcome: &Outcome) -> Result<(), ReportError> {
    put(path, format!("{:#}\n", serde_json::json!(outcome)).as_bytes())
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn only_a_missing_file_is_no_mark() {
        let dir = tempfile::tempdir().unwrap();
        let folder = Folder::of(dir.path(), "");
        assert_matches!(folder.result(), Ok(None));

        for (content, words) in [
            ("", "damaged"),
            (r#"{"format": "labrun-result/v1"}"#, "damaged"),
            (r#"{"format": "labrun-result/v2"}"#, "labrun-result/v2"),
        ] {
            fs::write(dir.path().join(RESULT), content).unwrap();
            assert_matches!(folder.result(), Err(GradeError::UnreadableMark { why, .. }) if why.en().contains(words));
        }
    }
}
