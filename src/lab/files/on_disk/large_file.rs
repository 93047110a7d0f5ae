//! A file that a service gets with `copy`, and that is large or no text.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::yaml::MAX_BYTES;

/// Among the node's files, a short text stands for it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LargeFile {
    /// The path of that text among the node's files.
    pub path: String,
    /// The real path of the file in the lab's folder.
    pub source: PathBuf,
}

impl LargeFile {
    /// The text that stands for the file at `source`, or `None` if that is a small text itself or cannot be read. It changes with
    /// the file, so that an edit is noticed.
    pub(crate) fn stand_in(source: &Path, shown: &str) -> Option<String> {
        let metadata = fs::metadata(source).ok().filter(fs::Metadata::is_file)?;
        let is_small_text = metadata.len() <= MAX_BYTES && str::from_utf8(&fs::read(source).ok()?).is_ok();
        if is_small_text {
            return None;
        }
        Some(format!("# a copy of {shown}, which is large or no text ({})\n", super::stamp(&metadata)))
    }

    /// The content of the node's file at `path`, if it is one of `all`.
    pub fn content(all: &[LargeFile], path: &str) -> io::Result<Option<Vec<u8>>> {
        let Some(file) = all.iter().find(|file| file.path == path) else { return Ok(None) };
        let with_source =
            |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", file.source.display()));
        fs::read(&file.source).map(Some).map_err(with_source)
    }
}
