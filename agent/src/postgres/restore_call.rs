//! A call of `restore_command` that the agent makes itself, in order to learn something about the archive.

use std::collections::BTreeSet;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};

use super::{archive, program, restore};
use crate::config::Config;

/// No archive has this file, because the first timeline has no history.
pub(super) const NO_SUCH_FILE: &str = "00000001.history";
/// PostgreSQL takes a higher exit code for fatal.
const HIGHEST_ORDINARY_CODE: i32 = 125;

/// PostgreSQL removes files with the prefix `pgsql_tmp` from here when it starts, and its programs do not copy them.
const TEMPORARY: &str = "base/pgsql_tmp";
/// The name of the restored file in the folder of a call.
const RESTORED: &str = "restored";
/// How many bytes are quoted from the end of the command's output.
const QUOTED: usize = 600;

static CALLS: AtomicU32 = AtomicU32::new(0);

/// How a call has ended.
#[derive(Debug, Clone)]
pub(super) struct Ending {
    pub file: String,
    /// The exit code, unless PostgreSQL takes this ending for fatal.
    pub code: Option<i32>,
    /// The exit code, the signal, or why the shell did not start.
    pub status: String,
    /// The end of what the command has printed.
    pub output: String,
    /// Whether it has put anything into the restored file.
    pub has_written: bool,
}

impl Ending {
    /// The words that follow "`restore_command`" in a message.
    pub fn describe_failure(&self) -> String {
        let details = format!("{}\n{}", self.status, self.output).trim().replace('\n', " / ");
        format!("fails for {} ({details})", self.file)
    }
}

/// The folder of one call, where WAL-G also puts the files that it fetches in advance. It is removed even if the caller gives up.
struct CallFolder(PathBuf);

impl Drop for CallFolder {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

/// How much the running calls have restored so far.
pub(super) fn restored_bytes(data_dir: &Path) -> u64 {
    let entries = std::fs::read_dir(data_dir.join(TEMPORARY)).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.path().join(RESTORED).metadata().ok()).map(|file| file.len()).sum()
}

/// The exit codes that PostgreSQL survives.
pub(super) fn ordinary_codes() -> BTreeSet<i32> {
    (0..=HIGHEST_ORDINARY_CODE).collect()
}

/// At most [`QUOTED`] bytes, without a word that is cut in two.
fn last_words(output: &[u8]) -> String {
    let start = output.len().saturating_sub(QUOTED);
    let rest_of_word = if start > 0 { output[start..].iter().position(u8::is_ascii_whitespace) } else { None };
    String::from_utf8_lossy(&output[start + rest_of_word.unwrap_or(0)..]).into_owned()
}

/// Calls the `restore_command` in `line`, and gives the restored file to `read` before it removes it. This takes as long as
/// the command.
pub(super) async fn call<T>(
    config: &Config,
    line: &str,
    file: &str,
    read: impl Fn(&Path) -> Option<T>,
) -> (Ending, Option<T>) {
    let name = format!("{TEMPORARY}/pgsql_tmp.call{}", CALLS.fetch_add(1, Ordering::Relaxed));
    let folder = CallFolder(config.data_dir.join(&name));
    // A killed agent may have left this folder. The data directory itself must not be created here.
    let _ = std::fs::remove_dir_all(&folder.0);
    for missing in [&config.data_dir.join(TEMPORARY), &folder.0] {
        let _ = std::fs::DirBuilder::new().mode(0o750).create(missing);
    }
    let path = format!("{name}/{RESTORED}");

    // As in PostgreSQL, this value of `%r` lets the command remove nothing.
    let parts = restore::without_traps(line).split("%%").map(|part| part.replace("%r", &"0".repeat(24)));
    let line = archive::expand(&parts.collect::<Vec<_>>().join("%%"), file, &path);
    let mut command = program::command(Path::new("/bin/sh"));
    // A pipe would stay open if the command leaves a process behind that fetches further files.
    command.args(["-c", &format!("exec >{path}.log 2>&1\n{line}")]).current_dir(&config.data_dir);
    let status = program::exit_status(command, &OnceLock::new()).await;

    let restored = folder.0.join(RESTORED);
    let content = read(&restored);
    let has_written = restored.metadata().is_ok_and(|file| file.len() > 0);
    let output = std::fs::read(restored.with_extension("log")).unwrap_or_default();

    let code = status.as_ref().ok().and_then(|status| status.code());
    let ending = Ending {
        file: file.to_owned(),
        code: code.filter(|code| *code <= HIGHEST_ORDINARY_CODE),
        status: status.map_or_else(|error| error.to_string(), |status| status.to_string()),
        output: last_words(&output),
        has_written,
    };
    (ending, content)
}
