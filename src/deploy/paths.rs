//! How messages and advised commands name a deployment's folder.

use std::ffi::OsStr;
use std::path::Path;

/// The last component of a path as text.
pub fn name_of(dir: &Path) -> String {
    dir.file_name().map(OsStr::to_string_lossy).unwrap_or_default().into_owned()
}

/// A labrun command for the deployment in `dir`, from anywhere.
pub fn command(verb: &str, dir: &Path) -> String {
    format!("labrun {verb} {}", options(dir))
}

/// The options that select the deployment in `dir`.
pub fn options(dir: &Path) -> String {
    format!("--output {} --name {}", quoted(dir.parent().unwrap_or(dir)), name_of(dir))
}

/// A path as a word for the shell.
pub fn quoted(path: &Path) -> String {
    let text = path.to_string_lossy();
    // cmd knows no single quotes.
    if labrun_operation::launched::get().is_some_and(|launched| launched.is_windows) {
        let is_plain = text.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c));
        return if is_plain { text.into_owned() } else { format!("\"{text}\"") };
    }
    // A path cannot contain the one character that cannot be quoted.
    shlex::try_quote(&text).map_or_else(|_| text.to_string(), |word| word.into_owned())
}
