//! Why PostgreSQL has ended, from its own log.
//!
//! PostgreSQL must not depend on the agent, so its output does not pass through it. The log can be read back if it is a file
//! of the logging collector, or if the agent's standard error is a file.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use super::Error;

/// How much of the end of a log is searched, and how many characters of a message are quoted.
const TAIL: u64 = 256 << 10;
const QUOTED: usize = 300;

/// The ends of the logs at some time.
pub struct LogPosition {
    data_dir: PathBuf,
    lengths: Vec<(PathBuf, u64)>,
}

impl LogPosition {
    pub fn now(data_dir: &Path) -> LogPosition {
        LogPosition { data_dir: data_dir.to_owned(), lengths: logs(data_dir) }
    }

    /// The error for a PostgreSQL that has ended since, during `what`.
    pub fn ended_during(&self, what: &str) -> Error {
        let since = |(path, length): (PathBuf, u64)| {
            let known = self.lengths.iter().find(|(known, before)| *known == path && *before <= length);
            let start = known.map_or(0, |(_, before)| *before).max(length.saturating_sub(TAIL));
            let (mut file, mut bytes) = (File::open(path).ok()?, Vec::new());
            file.seek(SeekFrom::Start(start)).and_then(|_| file.take(TAIL).read_to_end(&mut bytes)).ok()?;
            reason(&String::from_utf8_lossy(&bytes))
        };
        Error::Other(match logs(&self.data_dir).into_iter().find_map(since) {
            Some(reason) => format!("PostgreSQL stopped during {what}: {reason}"),
            None => format!("PostgreSQL stopped during {what}; see its log for the reason"),
        })
    }
}

/// The files with their lengths.
fn logs(data_dir: &Path) -> Vec<(PathBuf, u64)> {
    let current = std::fs::read_to_string(data_dir.join("current_logfiles")).unwrap_or_default();
    let collected = current.lines().filter_map(|line| Some(data_dir.join(line.split_once(' ')?.1)));
    let length = |path: &Path| path.metadata().ok().filter(|found| found.is_file()).map(|found| found.len());
    collected.chain(["/proc/self/fd/2".into()]).filter_map(|path| length(&path).map(|length| (path, length))).collect()
}

/// The fatal error of the startup process, how that was killed, or else the last fatal error of the postmaster.
fn reason(log: &str) -> Option<String> {
    let lines: Vec<_> = log.lines().collect();
    let end = lines.iter().rposition(|line| line.contains("startup process (PID "));
    let mut before = lines[..end.unwrap_or(lines.len())].iter().rev();
    let fatal = |line: &str| ["PANIC", "FATAL"].iter().find_map(|word| Some(line[line.find(word)?..].to_owned()));
    let ending = || end.and_then(|at| Some(lines[at][lines[at].find("startup process")?..].to_owned()));
    let message = match before.find_map(|line| fatal(line).filter(|it| !it.contains("the database system is"))) {
        // Any earlier error is that of a client.
        Some(message) if message.starts_with("FATAL") && ending().is_some_and(|it| it.contains("signal")) => ending()?,
        found => found.or_else(ending)?,
    };
    // A command may contain the archive's password.
    let message =
        message.split_once("_command \"").map_or(message.clone(), |(start, _)| format!("{start}_command failed"));
    Some(message.chars().filter(|c| !c.is_control()).take(QUOTED).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENDED: &str = "t [1] LOG:  startup process (PID 2) exited with exit code 1\n";

    #[test]
    fn the_error_of_the_startup_process_is_quoted_and_not_those_of_clients() {
        let refused = "t [3] FATAL:  the database system is starting up\n";
        let log = format!("t [2] FATAL:  archive file has wrong size\n{refused}{ENDED}t [4] FATAL:  terminating\n");
        assert_eq!(reason(&log).unwrap(), "FATAL:  archive file has wrong size");
        assert_eq!(reason(&format!("{refused}{ENDED}")).unwrap(), "startup process (PID 2) exited with exit code 1");
        let killed = "t [3] FATAL:  no such role\nt [1] LOG:  startup process (PID 2) was terminated by signal 9\n";
        assert_eq!(reason(killed).unwrap(), "startup process (PID 2) was terminated by signal 9");
        assert_eq!(reason("t [1] FATAL:  no socket created\n").unwrap(), "FATAL:  no socket created");
        assert_eq!(reason(refused), None);
    }

    #[test]
    fn a_command_is_not_quoted() {
        let log = format!("t [2] FATAL:  recovery_end_command \"tool --password=secret\": command not found\n{ENDED}");
        assert_eq!(reason(&log).unwrap(), "FATAL:  recovery_end_command failed");
    }

    #[test]
    fn only_new_lines_of_the_collector_count() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("current_logfiles"), "stderr server.log\n").unwrap();
        std::fs::write(dir.path().join("server.log"), "FATAL:  old\n").unwrap();
        let position = LogPosition::now(dir.path());
        assert!(!position.ended_during("startup").to_string().contains("old"));
        std::fs::write(dir.path().join("server.log"), "FATAL:  old\nFATAL:  new\n").unwrap();
        assert_eq!(position.ended_during("startup").to_string(), "PostgreSQL stopped during startup: FATAL:  new");
    }
}
