//! Keeps `restore_command` from holding up a promotion, or from making it fail.
//!
//! A standby asks the archive several times before it is promoted or streams from a new leader, and nothing in PostgreSQL
//! cancels a call. If a signal ends the command, the whole server stops. So the agent lets the command's shell turn a
//! signal into the exit code for "not in the archive". The same goes for exit codes above 125, such as that of ssh without
//! its host: the standby would end, and not start again before the archive is back. That is harmless while the standby only
//! tries again. A promotion would take it for the end of the WAL. So in one that needs the archive, every code is fatal that
//! does not mean "no such file" (see `missing_file`).
//!
//! A standby skips a file in the archive that is too short, but during its promotion the same file is a fatal error. After
//! such a crash, the command reports an incomplete file as missing.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use nix::sys::signal::Signal;

use super::missing_file::WAL_G_CODE;
use super::{durable, off_the_loop, postmaster};
use crate::config::{Config, Settings};
use crate::supervise::descendants;

/// A process without this trap ignores the signal. (The commands of PostgreSQL cannot catch SIGURG.)
const TRAP: &str = "trap 'exit 1' WINCH; ";
const MAP_CODES: &str = "trap 'c=$?; f=pg_stat_tmp/archive; test $c -le 1 || true >${f}_failed; \
    test $c -le 125 || true >${f}_fatal; \
    if test -e ${f}_needed; then test $c -gt 125 || grep -qx $c ${f}_needed || exit 255; \
    else test $c -le 125 || exit 1; fi' EXIT; ";
/// A server that an earlier agent has started has one of these in place of [`MAP_CODES`] until its next reload.
const EARLIER_TRAPS: [&str; 3] = [
    "trap 'c=$?; f=pg_stat_tmp/archive; test $c -le 1 || true >${f}_failed; \
     if test -e ${f}_needed; then test $c -gt 125 || grep -qx $c ${f}_needed || exit 255; \
     else test $c -le 125 || exit 1; fi' EXIT; ",
    "trap 'test $? -le 125 || exit 1' EXIT; ",
    "trap 'test $? -le 125 || test -e pg_stat_tmp/archive_needed || { true >pg_stat_tmp/archive_failed; exit 1; }' EXIT; ",
];
/// What separates the user's command from the check of the size.
const AFTER_QUOTED_COMMAND: &str = "' && case %f in *.history) ;; *)";
/// The exit codes that are not fatal, one on each line. Backups and pg_rewind leave this folder out.
const ARCHIVE_NEEDED: &str = "pg_stat_tmp/archive_needed";
/// It exists if a call has ended with a code above 1.
const ARCHIVE_FAILED: &str = "pg_stat_tmp/archive_failed";
/// It exists if a call has ended with a code above 125.
const ARCHIVE_FATAL: &str = "pg_stat_tmp/archive_fatal";

/// A process that cannot be stopped is killed after this many attempts.
const STOP_ROUNDS: usize = 100;

/// The size of a complete WAL file, once PostgreSQL has ended during a promotion.
static REQUIRED_SIZE: OnceLock<u64> = OnceLock::new();

/// Applies from the next start on. No WAL is lost by it, since PostgreSQL never reads a file of another size.
pub(super) fn require_size(bytes: u64) {
    let _ = REQUIRED_SIZE.set(bytes);
}

/// Whether one of PostgreSQL's calls has ended with a code above 1.
pub(super) fn has_met_unusual_code(data_dir: &Path) -> bool {
    data_dir.join(ARCHIVE_FAILED).exists()
}

/// Whether one of PostgreSQL's calls has ended with a code that would be fatal without the traps.
pub(super) fn has_met_fatal_code(data_dir: &Path) -> bool {
    data_dir.join(ARCHIVE_FATAL).exists()
}

/// For when the archive has been seen to work again.
pub(super) fn forget_fatal_code(data_dir: &Path) {
    let _ = std::fs::remove_file(data_dir.join(ARCHIVE_FATAL));
}

/// From now on, any other exit code than these ends PostgreSQL.
pub(super) fn show_errors(data_dir: &Path, accepted_codes: &BTreeSet<i32>) -> std::io::Result<()> {
    let lines: String = accepted_codes.iter().map(|code| format!("{code}\n")).collect();
    std::fs::create_dir_all(data_dir.join("pg_stat_tmp"))?;

    // A call that ends meanwhile must not find an empty list.
    let new = data_dir.join(ARCHIVE_NEEDED).with_extension("new");
    std::fs::write(&new, lines)?;
    std::fs::rename(new, data_dir.join(ARCHIVE_NEEDED))
}

/// Undoes [`show_errors`].
pub(super) fn hide_errors(data_dir: &Path) {
    let _ = std::fs::remove_file(data_dir.join(ARCHIVE_NEEDED));
}

/// The value of a setting in postgresql.conf.
pub(super) fn wrapped(config: &Config, settings: &Settings, name: &str, value: &str) -> String {
    // A standby cluster always needs its archive.
    if name != "restore_command" || value.trim().is_empty() || settings.standby_cluster.is_some() {
        return value.to_owned();
    }
    let line = REQUIRED_SIZE.get().map_or(value.to_owned(), |bytes| {
        let quoted = value.replace('\'', "'\\''");
        // This code means "no such file" with any command.
        let check = format!("test $(wc -c < %p) -eq {bytes} || exit {WAL_G_CODE}");
        format!("sh -c '{quoted}{AFTER_QUOTED_COMMAND} {check};; esac")
    });
    // PostgreSQL 13 needs a restart for another command, which Patroni would do when it takes the node back.
    if durable::major_version(&config.data_dir) >= Some(14) { format!("{TRAP}{MAP_CODES}{line}") } else { line }
}

/// The command with its own exit codes.
pub(super) fn without_traps(line: &str) -> &str {
    let rest = line.trim_start_matches(TRAP).trim_start_matches(MAP_CODES);
    EARLIER_TRAPS.iter().fold(rest, |rest, trap| rest.trim_start_matches(trap))
}

/// The command without the traps and the check of the size. Its quotation marks may stay escaped.
pub(super) fn as_configured(line: &str) -> &str {
    let rest = without_traps(line);
    rest.rsplit_once(AFTER_QUOTED_COMMAND).map_or(rest, |(command, _)| command.trim_start_matches("sh -c '"))
}

pub(super) fn is_interruptible(line: &str) -> bool {
    line.starts_with(TRAP)
}

/// Whether the startup process waits for a command.
pub(super) async fn is_running(startup: i32) -> bool {
    off_the_loop(move || Ok(!descendants(vec![startup]).is_empty())).await.unwrap_or_default()
}

/// The shell of the call below this process, if [`interrupt`] could end it.
pub(super) async fn interruptible_call(ancestor: i32) -> Option<i32> {
    off_the_loop(move || Ok(waiting_shell(ancestor))).await.ok().flatten()
}

fn waiting_shell(ancestor: i32) -> Option<i32> {
    descendants(vec![ancestor]).into_iter().find(|pid| waits_with_trap(*pid))
}

/// Makes the call that runs below this process fail. Returns false if there is none.
pub(super) async fn interrupt(ancestor: i32) -> bool {
    let work = off_the_loop(move || {
        let Some(shell) = waiting_shell(ancestor) else {
            return Ok(false);
        };
        postmaster::signal(shell, Signal::SIGWINCH);
        // The shell acts on the signal when the program that it waits for has ended.
        kill_descendants(shell);
        Ok(true)
    });
    work.await.unwrap_or_default()
}

/// They are stopped first: a child that one of them starts meanwhile could not be found after the end of its parent.
fn kill_descendants(shell: i32) {
    let is_runnable = |pid: &i32| {
        std::fs::read_to_string(format!("/proc/{pid}/status"))
            .is_ok_and(|status| status.contains("\nState:\tR") || status.contains("\nState:\tS"))
    };
    let mut stopped = Vec::new();
    for _ in 0..STOP_ROUNDS {
        let are_at_rest = !stopped.iter().any(is_runnable);
        let found = descendants(vec![shell]);
        if are_at_rest && found.iter().all(|pid| stopped.contains(pid)) {
            break;
        }
        found.iter().for_each(|pid| postmaster::signal(*pid, Signal::SIGSTOP));
        stopped = found;
        std::thread::sleep(Duration::from_millis(1));
    }
    stopped.into_iter().for_each(|pid| postmaster::signal(pid, Signal::SIGKILL));
}

/// False before the shell has set the trap, and after an `exec` in the command. Also false while it starts programs: bash
/// would run the trap in the middle of a pipeline, and leave its first program behind.
fn waits_with_trap(pid: i32) -> bool {
    let read = |file: &str| std::fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
    let catches =
        |mask: &str| u64::from_str_radix(mask, 16).is_ok_and(|mask| mask & (1 << (Signal::SIGWINCH as i32 - 1)) != 0);
    if !read("cmdline").split('\0').any(is_interruptible) {
        return false;
    }
    let status = read("status");
    status.contains("\nState:\tS") && status.lines().any(|line| line.strip_prefix("SigCgt:\t").is_some_and(catches))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_is_fatal_only_when_the_archive_is_needed() {
        for shell in ["sh", "bash"] {
            let data = tempfile::tempdir().unwrap();
            let codes = || {
                ["true", "exit 23", "exit 103", "sh -c 'exit 200'", "/no/such/program"].map(|line| {
                    let mut command = std::process::Command::new(shell);
                    command.args(["-c", &format!("{TRAP}{MAP_CODES}{line}")]).current_dir(&data);
                    command.output().unwrap().status.code().unwrap()
                })
            };

            show_errors(data.path(), &[0, 1, 23].into()).unwrap();
            assert!(!has_met_unusual_code(data.path()));
            assert_eq!(codes(), [0, 23, 255, 200, 127], "{shell}");
            assert!(has_met_unusual_code(data.path()) && has_met_fatal_code(data.path()));

            hide_errors(data.path());
            assert_eq!(codes(), [0, 23, 103, 1, 1], "{shell}");
        }
    }

    #[test]
    fn the_traps_of_earlier_versions_are_recognised() {
        for trap in EARLIER_TRAPS {
            assert_eq!(without_traps(&format!("{TRAP}{trap}cp a b")), "cp a b");
        }
    }

    #[tokio::test]
    async fn an_interrupted_command_ends_as_if_the_file_were_missing() {
        for shell in ["sh", "bash"] {
            for line in ["sleep 600", "sleep 600; true", "sleep 600 | cat", "(sleep 600 || sleep 600) && true"] {
                let mut startup = tokio::process::Command::new("sh");
                startup.args(["-c", "\"$@\"; exit $?", "-", shell, "-c", &format!("{TRAP}{MAP_CODES}{line}")]);
                let mut startup = startup.kill_on_drop(true).spawn().unwrap();
                let pid = startup.id().unwrap() as i32;
                while startup.try_wait().unwrap().is_none() {
                    interrupt(pid).await;
                }
                assert_eq!(startup.wait().await.unwrap().code(), Some(1), "{shell}: {line}");
            }
        }
    }
}
