//! Writes the files of a report. Each file is written completely or not at all.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::files::FileNames;
use super::{Report, ReportError};
use labrun_operation::atomic_file::{self, Access};

/// The paths of a written report.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Written {
    /// The Markdown file of the language.
    pub markdown: PathBuf,
    /// The HTML page.
    pub html: PathBuf,
    /// `report.md`.
    pub main: PathBuf,
}

/// Writes a report into a run's folder. `report.md` is the language requested last.
pub fn write(folder: &Path, report: &Report) -> Result<Written, ReportError> {
    for (path, content) in &report.assets {
        put_asset(&folder.join(path), content)?;
    }
    let lang = report.lang.code();
    let written = Written {
        markdown: folder.join(format!("report.{lang}.md")),
        html: folder.join(format!("report.{lang}.html")),
        main: folder.join("report.md"),
    };
    let FileNames([_, evidence, by_hand]) = FileNames::of_run(report.lang);
    for (name, text) in [(evidence, &report.evidence), (by_hand, &report.by_hand)] {
        if !text.is_empty() {
            put(&folder.join(name), text.as_bytes())?;
        }
    }
    put(&written.markdown, report.markdown.as_bytes())?;
    put(&written.html, report.html.as_bytes())?;
    put(&written.main, report.markdown.as_bytes())?;
    Ok(written)
}

/// Replaces a file in one step, so that readers never see a partial file and a full disk loses no existing content. It
/// returns when the disk has the file.
pub fn put(path: &Path, content: &[u8]) -> Result<(), ReportError> {
    let access = prepare(path, content)?;
    atomic_file::replace(path, content, access).map_err(|source| unwritable(path, source))
}

/// A report has hundreds of these files, and `labrun report` can write them again, so nobody waits for the disk.
fn put_asset(path: &Path, content: &[u8]) -> Result<(), ReportError> {
    let access = prepare(path, content)?;
    atomic_file::replace_unsynced(path, content, access).map_err(|source| unwritable(path, source))
}

/// Creates the folder of a file, and returns who may use that file.
fn prepare(path: &Path, content: &[u8]) -> Result<Access, ReportError> {
    let folder = path.parent().unwrap_or(Path::new("."));
    fs::create_dir_all(folder).map_err(|source| unwritable(path, source))?;

    // The project can have scripts, which its containers run.
    let is_script = content.starts_with(b"#!") && !folder.ends_with("facts");
    Ok(Access::Mode(if is_script { 0o777 } else { 0o666 }))
}

fn unwritable(path: &Path, source: io::Error) -> ReportError {
    ReportError::Unwritable { path: path.to_owned(), source }
}
