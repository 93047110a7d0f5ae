//! A call of `restore_command` that the agent makes itself, in order to learn something about the archive.

use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};

use super::{archive, program, restore};
use crate::config::Config;

/// No archive has this file, because the first timeline has no history.
pub(super) const NO_SUCH_FILE: &str = "00000001.history";
/// PostgreSQL takes a higher exit code for fatal.
pub(super) const HIGHEST_ORDINARY_CODE: i32 = 125;

/// PostgreSQL removes files with the prefix `pgsql_tmp` from here when it starts, and its programs do not copy them.
const TEMPORARY: &str = "base/pgsql_tmp";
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
}

impl Ending {
    /// The words that follow "`restore_command`" in a message.
    pub fn describe_failure(&self) -> String {
        let details = format!("{}\n{}", self.status, self.output).trim().replace('\n', " / ");
        format!("fails for {} ({details})", self.file)
    }
}

/// Calls the `restore_command` in `line`, and gives the restored file to `read` before it removes it. This takes as long as
/// the command.
pub(super) async fn call<T>(
    config: &Config,
    line: &str,
    file: &str,
    read: impl Fn(&Path) -> Option<T>,
) -> (Ending, Option<T>) {
    let path = format!("{TEMPORARY}/pgsql_tmp.restored{}", CALLS.fetch_add(1, Ordering::Relaxed));
    let _ = std::fs::DirBuilder::new().mode(0o750).create(config.data_dir.join(TEMPORARY));

    // As in PostgreSQL, this value of `%r` lets the command remove nothing.
    let parts = restore::without_traps(line).split("%%").map(|part| part.replace("%r", &"0".repeat(24)));
    let line = archive::expand(&parts.collect::<Vec<_>>().join("%%"), file, &path);
    let mut command = program::command(Path::new("/bin/sh"));
    // A pipe would stay open if the command leaves a process behind that fetches further files.
    command.args(["-c", &format!("exec >{path}.log 2>&1\n{line}")]).current_dir(&config.data_dir);
    let status = program::exit_status(command, &OnceLock::new()).await;

    let restored = config.data_dir.join(&path);
    let log = config.data_dir.join(format!("{path}.log"));
    let content = read(&restored);
    let output = std::fs::read(&log).unwrap_or_default();
    let _ = [restored, log].map(std::fs::remove_file);

    let code = status.as_ref().ok().and_then(|status| status.code());
    let ending = Ending {
        file: file.to_owned(),
        code: code.filter(|code| *code <= HIGHEST_ORDINARY_CODE),
        status: status.map_or_else(|error| error.to_string(), |status| status.to_string()),
        output: String::from_utf8_lossy(&output[output.len().saturating_sub(QUOTED)..]).into_owned(),
    };
    (ending, content)
}
