//! How `restore_command` says "no such file", as opposed to an error of the archive.
//!
//! PostgreSQL takes every exit code up to 125 for the end of the WAL. A promotion would then drop the commits in an archive
//! that is only unreachable. No list of codes tells the two apart: 2 is a missing file for `gunzip < FILE`, and a lost
//! connection for Barman. So the agent asks for a file that cannot exist, and believes an unusual code only with evidence.

use std::collections::BTreeSet;
use std::path::Path;

use super::restore_call::{self, Ending, NO_SUCH_FILE};
use super::{control, restore};
use crate::config::Config;

/// No cluster gets this far.
const NO_SUCH_WAL_FILE: &str = "000000017FFFFFFF00000000";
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
    fn of(ending: &Ending) -> ArchiveFailure {
        ArchiveFailure { why: ending.describe_failure(), is_fatal: ending.code.is_none() }
    }
}

/// The exit codes with which the command in `line` delivers a file or reports it as missing. This takes as long as the command.
pub(super) async fn exit_codes(config: &Config, line: &str) -> Result<BTreeSet<i32>, ArchiveFailure> {
    if line.trim().is_empty() {
        return Ok(accepted_codes(&[]));
    }

    let endings = ask_for_missing_files(config, line).await;
    let Some(unclear) = endings.iter().find(|ending| !says_missing(line, ending)) else {
        return Ok(accepted_codes(&endings));
    };
    if let Some(fatal) = endings.iter().find(|ending| ending.code.is_none()) {
        return Err(ArchiveFailure::of(fatal));
    }

    // An archive that delivers a file works. But it may have recovered only just now, so it has to repeat its answers.
    if delivers_recent_file(config, line).await {
        let repeated = ask_for_missing_files(config, line).await;
        if repeated.iter().map(|it| it.code).eq(endings.iter().map(|it| it.code)) {
            return Ok(accepted_codes(&endings));
        }
    }
    Err(ArchiveFailure::of(unclear))
}

async fn ask_for_missing_files(config: &Config, line: &str) -> Vec<Ending> {
    let ask = async |file| restore_call::call(config, line, file, |_| Some(())).await.0;

    // A script can treat WAL files differently, for example because only they are compressed. They are not asked for without
    // a reason: that would discard what pgBackRest has fetched in advance.
    if restore::has_met_unusual_code(&config.data_dir) {
        let (history, wal) = tokio::join!(ask(NO_SUCH_FILE), ask(NO_SUCH_WAL_FILE));
        return vec![history, wal];
    }
    vec![ask(NO_SUCH_FILE).await]
}

/// Whether the ending of a call is by itself a statement that the file is missing.
fn says_missing(line: &str, ending: &Ending) -> bool {
    let Some(code) = ending.code else { return false };
    let output = ending.output.to_lowercase();
    let has_any = |text: &str, parts: &[&str]| parts.iter().any(|part| text.contains(part));

    let file = ending.file.to_lowercase();
    let names_it_as_missing = output.lines().any(|line| line.contains(&file) && has_any(line, &MISSING_TEXTS));
    if names_it_as_missing || has_any(&output, &HTTP_MISSING_TEXTS) {
        return true;
    }

    let command = restore::without_traps(line);
    match code {
        // A pipeline can succeed with an empty file for every name.
        0 | WAL_G_CODE => true,
        USUAL_CODE if ignores_errors(command) => true,
        USUAL_CODE => !command.contains("wal-g") && !has_any(&output, &ERROR_TEXTS),
        _ => false,
    }
}

/// With `|| exit 1`, the user has decided that an error is the end of the WAL.
fn ignores_errors(command: &str) -> bool {
    command.split("|| exit 1").skip(1).any(|rest| !rest.starts_with(|next: char| next.is_ascii_digit()))
}

fn accepted_codes(endings: &[Ending]) -> BTreeSet<i32> {
    let mut codes: BTreeSet<i32> = endings.iter().filter_map(|ending| ending.code).collect();
    if codes != BTreeSet::from([WAL_G_CODE]) {
        codes.insert(USUAL_CODE);
    }
    codes.extend([0, WAL_G_CODE]);
    codes
}

/// Whether the archive delivers one of the files around this node's last checkpoint, which a cleanup removes last.
async fn delivers_recent_file(config: &Config, line: &str) -> bool {
    let Ok(read) = control::read(config).await else { return false };
    let Some(segment_size) = read.segment_size else { return false };
    let has_content = |path: &Path| path.metadata().is_ok_and(|file| file.len() > 0).then_some(());

    for file in recent_files(read.control.timeline, read.control.checkpoint.0, segment_size) {
        let (ending, content) = restore_call::call(config, line, &file, has_content).await;
        if ending.code == Some(0) && content.is_some() {
            return true;
        }
    }
    false
}

/// The WAL file of the checkpoint, the one before it, and the history of its timeline.
fn recent_files(timeline: u32, checkpoint: u64, segment_size: u64) -> Vec<String> {
    let per_block = (1 << 32) / segment_size;
    let name = |segment: u64| format!("{timeline:08X}{:08X}{:08X}", segment / per_block, segment % per_block);

    let segment = checkpoint / segment_size;
    let mut files = vec![name(segment.saturating_sub(1)), name(segment)];
    if timeline > 1 {
        files.push(format!("{timeline:08X}.history"));
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ending(code: i32, output: &str) -> Ending {
        Ending { file: NO_SUCH_FILE.into(), code: Some(code), status: String::new(), output: output.into() }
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

    #[test]
    fn the_recent_files_cross_the_boundary_of_four_gigabytes() {
        let files = recent_files(2, (1 << 32) + 40, 16 << 20);
        assert_eq!(files, ["0000000200000000000000FF", "000000020000000100000000", "00000002.history"]);
    }
}
