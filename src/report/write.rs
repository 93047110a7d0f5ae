//! Writes the files of a report. Each file is written completely or not at all.

use std::fs;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use super::files::FileNames;
use super::{Report, ReportError};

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
        put(&folder.join(path), content)?;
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

/// Writes to a temporary file and renames it, so that readers never see a partial file and a full disk loses no
/// existing content.
pub fn put(path: &Path, content: &[u8]) -> Result<(), ReportError> {
    let folder = path.parent().unwrap_or(Path::new("."));
    let unwritable = |source| ReportError::Unwritable { path: path.to_owned(), source };
    fs::create_dir_all(folder).map_err(unwritable)?;
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(".new");
    let beside = folder.join(name);
    // The project can have scripts, which its containers run.
    let mode = if content.starts_with(b"#!") && !folder.ends_with("facts") { 0o777 } else { 0o666 };
    let created = fs::OpenOptions::new().write(true).create(true).truncate(true).mode(mode).open(&beside);
    let written = created.and_then(|mut file| file.write_all(content));
    let written = written.and_then(|()| fs::rename(&beside, path));
    written.map_err(|source| {
        let _ = fs::remove_file(&beside);
        unwritable(source)
    })
}
