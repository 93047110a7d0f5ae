//! How `restore_command` says "no such file", as opposed to an error of the archive.
//!
//! PostgreSQL takes every exit code up to 125 for the end of the WAL. A promotion would then drop the commits in an archive
//! that is only unreachable. No list of codes tells the two apart: 2 is a missing file for `gunzip < FILE`, and a lost
//! connection for Barman. So the agent also reads the command's output, and compares it with that for a file that cannot exist.

use std::collections::BTreeSet;

use super::restore;
use super::restore_call::{self, Ending, NO_SUCH_FILE};
use crate::config::Config;

/// No cluster gets this far.
pub(super) const NO_SUCH_WAL_FILE: &str = "000000017FFFFFFF00000000";
/// The exit code of most programs for a missing file.
const USUAL_CODE: i32 = 1;
/// The exit code of WAL-G for a missing file. It ends with 1 after an error.
pub(super) const WAL_G_CODE: i32 = 74;

/// What programs print together with the name of a missing file, in lower case.
const MISSING_TEXTS: [&str; 3] = ["no such file", "not found", "does not exist"];
/// What curl and wget print for a missing file, in lower case. They do not name it.
const HTTP_MISSING_TEXTS: [&str; 2] = ["error: 404", "error 404"];
/// The operating system's words for errors that programs such as cp and scp also report with [`USUAL_CODE`], in lower case.
const ERROR_TEXTS: [&str; 10] = [
    "connection refused",
    "connection reset",
    "connection timed out",
    "could not resolve host",
    "input/output error",
    "network is unreachable",
    "no route to host",
    "permission denied",
    "stale file handle",
    "transport endpoint is not connected",
];

/// The archive does not seem to work.
#[derive(Debug)]
pub(super) struct ArchiveFailure {
    /// The words that follow "`restore_command`" in a message.
    pub why: String,
    /// Whether PostgreSQL itself would end because of it.
    pub is_fatal: bool,
}

impl ArchiveFailure {
    pub fn of(ending: &Ending) -> ArchiveFailure {
        ArchiveFailure { why: ending.describe_failure(), is_fatal: ending.code.is_none() }
    }

    /// One that PostgreSQL would take for the end of the WAL.
    pub fn ordinary(why: String) -> ArchiveFailure {
        ArchiveFailure { why, is_fatal: false }
    }
}

/// For a call that has not delivered a file which may exist. A damaged or unreadable file often gives the same exit code as a
/// missing one, but other words.
pub(super) async fn check_against_impossible_file(
    config: &Config,
    line: &str,
    ending: &Ending,
) -> Result<(), ArchiveFailure> {
    let Some(code) = ending.code else { return Err(ArchiveFailure::of(ending)) };
    // With 0, the file is incomplete, as when the leader has died while it copied it.
    if output_says_missing(ending) || [0, WAL_G_CODE].contains(&code) {
        return Ok(());
    }
    if ending.has_written {
        return Err(ArchiveFailure::of(ending));
    }
    if code == USUAL_CODE && ending.output.is_empty() {
        return Ok(());
    }

    let impossible = if ending.file.ends_with(".history") { NO_SUCH_FILE } else { NO_SUCH_WAL_FILE };
    let (reference, _) = restore_call::call(config, line, impossible, |_| Some(())).await;
    if reference.code == ending.code && words(ending).is_subset(&words(&reference)) {
        return Ok(());
    }
    Err(ArchiveFailure::of(ending))
}

/// The output without what differs between any two calls, such as names of files, times and process numbers.
fn words(ending: &Ending) -> BTreeSet<&str> {
    ending.output.split_whitespace().filter(|word| !word.contains(|c: char| c.is_ascii_digit())).collect()
}

/// Whether the ending of a call is by itself a statement that the file is missing.
pub(super) fn says_missing(line: &str, ending: &Ending) -> bool {
    let Some(code) = ending.code else { return false };
    if output_says_missing(ending) {
        return true;
    }

    let command = restore::without_traps(line);
    let reports_error = has_any(&ending.output.to_lowercase(), &ERROR_TEXTS);
    match code {
        WAL_G_CODE => true,
        // A pipeline can succeed with an empty file for every name.
        0 => !reports_error,
        USUAL_CODE if ignores_errors(command) => true,
        USUAL_CODE => !command.contains("wal-g") && !reports_error,
        _ => false,
    }
}

fn output_says_missing(ending: &Ending) -> bool {
    let output = ending.output.to_lowercase();
    let file = ending.file.to_lowercase();
    let names_it_as_missing = output.lines().any(|line| line.contains(&file) && has_any(line, &MISSING_TEXTS));
    names_it_as_missing || has_any(&output, &HTTP_MISSING_TEXTS)
}

fn has_any(text: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| text.contains(part))
}

/// With `|| exit 1` at its end, the user has decided that an error is the end of the WAL.
pub(super) fn ignores_errors(line: &str) -> bool {
    restore::as_configured(line).trim_end_matches([' ', ';', '\n']).ends_with("|| exit 1")
}

/// The exit codes with which a command that has given these answers delivers a file or reports it as missing.
pub(super) fn accepted_codes(endings: &[Ending]) -> BTreeSet<i32> {
    let mut codes: BTreeSet<i32> = endings.iter().filter_map(|ending| ending.code).collect();
    if codes != BTreeSet::from([WAL_G_CODE]) {
        codes.insert(USUAL_CODE);
    }
    codes.extend([0, WAL_G_CODE]);
    codes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ending(code: i32, output: &str) -> Ending {
        Ending {
            file: NO_SUCH_FILE.into(),
            code: Some(code),
            status: String::new(),
            output: output.into(),
            has_written: false,
        }
    }

    #[test]
    fn a_usual_code_or_the_output_says_that_a_file_is_missing() {
        for (line, code, output) in [
            ("cp /a/%f %p 2>/dev/null", 1, ""),
            ("wal-g wal-fetch %f %p", 74, ""),
            ("wal-g wal-fetch %f %p", 1, "ERROR: Archive '00000001.history' does not exist."),
            ("gunzip < /a/%f.gz > %p", 2, "sh: 2: cannot open /a/00000001.history.gz: No such file"),
            ("curl -fsS -o %p http://a/%f", 22, "curl: (22) The requested URL returned error: 404"),
            ("scp a:%f %p || exit 1", 1, "ssh: connect to host a port 22: No route to host"),
        ] {
            assert!(says_missing(line, &ending(code, output)), "{line}");
        }
    }

    #[test]
    fn any_other_ending_may_be_an_error() {
        for (line, code, output) in [
            ("pgbackrest archive-get %f %p", 103, "begin: [00000001.history]\narchive.info: No such file or directory"),
            ("wal-g wal-fetch %f %p", 1, "ERROR: AccessDenied"),
            ("cp /a/%f %p", 1, "cp: cannot stat '/a/00000001.history': Stale file handle"),
            ("curl -fsS -o %p http://a/%f", 22, "curl: (22) The requested URL returned error: 503"),
            ("timeout 10 fetch %f %p", 124, ""),
            ("ssh a cat %f | cat >%p", 0, "ssh: connect to host a port 22: No route to host"),
            ("cd /a || exit 1; cp %f $OLDPWD/%p", 1, "cp: cannot open: Permission denied"),
            ("scp a:%f %p || exit 126", 1, "cannot write: Permission denied"),
        ] {
            assert!(!says_missing(line, &ending(code, output)), "{line}");
        }
    }

    #[test]
    fn code_1_is_an_error_for_a_command_that_reports_missing_files_with_74() {
        assert_eq!(accepted_codes(&[ending(74, "")]), [0, 74].into());
        assert_eq!(accepted_codes(&[ending(1, ""), ending(2, "")]), [0, 1, 2, 74].into());
    }
}
