//! Writes new files, and never replaces one.

use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use crate::diagnostic::{Code, Diagnostic};
use crate::text;

/// A file of a new folder.
pub struct NewFile {
    /// Its path relative to the folder.
    pub path: String,
    /// Its text.
    pub text: String,
    /// Whether only its owner can read it.
    pub secret: bool,
}

/// Writes files to `dir`, which must be empty or not exist yet, so that nothing is overwritten.
pub fn into_new_folder(dir: &Path, files: impl IntoIterator<Item = NewFile>) -> Result<Vec<PathBuf>, Diagnostic> {
    let occupied = match fs::read_dir(dir) {
        Ok(mut entries) => entries.next().is_some(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => false,
        Err(error) => return Err(unwritable(dir, &error)),
    };
    if occupied {
        return Err(Diagnostic::error(
            Code::NotEmpty,
            text!("папка {} не пуста", "the folder {} is not empty", dir.display()),
        )
        .advice(text!(
            "укажите новую или пустую папку: labrun не перезаписывает файлы",
            "use a new or empty folder; labrun does not overwrite files"
        )));
    }
    files.into_iter().map(|file| add_to_folder(dir, &file)).collect()
}

/// Writes a file that does not exist yet, and returns its path.
pub fn add_to_folder(dir: &Path, file: &NewFile) -> Result<PathBuf, Diagnostic> {
    let target = dir.join(&file.path);
    write_new(&target, file).map_err(|error| unwritable(&target, &error))?;
    Ok(target)
}

/// The permissions of a file. Scripts are recognized by their first line, because Windows loses the permissions.
pub fn mode(content: &str, is_secret: bool) -> u32 {
    let mode = if content.starts_with("#!") { 0o755 } else { 0o644 };
    if is_secret { mode & 0o700 } else { mode }
}

fn write_new(path: &Path, file: &NewFile) -> io::Result<()> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    let mode = mode(&file.text, file.secret);
    let mut to = fs::OpenOptions::new().write(true).create_new(true).mode(mode).open(path)?;
    to.write_all(file.text.as_bytes())
}

pub(crate) fn unwritable(path: &Path, error: &io::Error) -> Diagnostic {
    Diagnostic::error(
        Code::Unwritable,
        text!("не удалось записать {}: {error}", "cannot write {}: {error}", path.display()),
    )
}
