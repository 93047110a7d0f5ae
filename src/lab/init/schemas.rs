//! Gives a new lab its schemas, which editors find by the first line of a file.

use std::path::{Path, PathBuf};

use crate::diagnostic::Diagnostic;
use crate::files::new_folder::{NewFile, into_new_folder};
use crate::library::LAB_FILE;
use crate::schema;

/// The first line of a file for editors, up to the schema's path.
pub(super) const MODELINE: &str = "# yaml-language-server: $schema=";

/// Writes a lab with the given text and its schema to a new folder. Returns the lab's file.
pub fn write_lab(dir: &Path, text: &str) -> Result<PathBuf, Diagnostic> {
    let lab = NewFile { path: LAB_FILE.to_owned(), text: with_schema(text, "schema/lab.schema.json"), secret: false };
    let schema = |(file, text): (&str, String)| NewFile { path: format!("schema/{file}"), text, secret: false };
    into_new_folder(dir, std::iter::once(lab).chain(schema::files().map(schema)))?;
    Ok(dir.join(LAB_FILE))
}

/// Makes the first line of the text refer to the schema at `path`.
pub(super) fn with_schema(text: &str, path: &str) -> String {
    format!("{MODELINE}{path}\n{}", without_schema(text))
}

pub(super) fn without_schema(text: &str) -> &str {
    text.strip_prefix(MODELINE).map_or(text, |line| line.split_once('\n').map_or("", |(_, rest)| rest))
}
