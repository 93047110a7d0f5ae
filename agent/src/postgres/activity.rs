//! What PostgreSQL is doing when SQL cannot tell: from its files, and from its processes in /proc.

use std::convert::Infallible;
use std::path::Path;
use std::time::{Duration, SystemTime};

use super::{archive, control, off_the_loop, postmaster, presence, progress, slots};
use crate::config::Config;
use crate::decide::{Awaited, ControlState, ShutdownReport};
use crate::supervise::{Process, descendants, state};

/// Several checks fit into the shortest time after which a server counts as hung, which is 2.5 s.
const LOOK_EVERY: Duration = Duration::from_millis(400);

/// Calls `report` whenever the server is seen working: it has written WAL, or a login waits for a lock. A login has no
/// `lock_timeout` yet.
pub async fn watch_for_work(data_dir: &Path, report: impl Fn()) -> Infallible {
    let mut last = None;
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        let dir = data_dir.to_owned();
        let look = off_the_loop(move || Ok((wal_written(&dir), login_waits(&dir))));
        let Ok((written, waits)) = look.await else { continue };
        if waits || (last.is_some() && written != last) {
            report();
        }
        last = written;
    }
}

fn wal_written(data_dir: &Path) -> Option<SystemTime> {
    let entries = std::fs::read_dir(data_dir.join("pg_wal")).ok()?.flatten();
    let segments = entries.filter(|entry| entry.file_name().len() == 24);
    segments.filter_map(|entry| entry.metadata().ok()?.modified().ok()).max()
}

/// A process that was stopped while it waited still has this title.
fn login_waits(data_dir: &Path) -> bool {
    let waits = |title: &str| [" authentication waiting", " startup waiting"].iter().any(|end| title.ends_with(end));
    presence::processes(data_dir)
        .iter()
        .any(|process| waits(process.command.trim_end()) && state(process.pid) == Some('S'))
}

/// The state of the shutdown, if there is one.
pub(super) async fn shutdown(config: &Config) -> Option<ShutdownReport> {
    // In this order. The control file also says "shut down" at the beginning of a start, and WAL senders that have ended
    // before the checkpoint say nothing about it.
    let postmaster = postmaster::stopping(&config.data_dir)?;
    let read = control::read(config).await.ok();
    let dir = config.data_dir.clone();
    let look = off_the_loop(move || {
        let processes = presence::processes(&dir);
        let awaited = read.as_ref().and_then(|read| awaited(&dir, &processes, read));
        // A sender that waits for its logical consumer reads without end. All of these have ended before the checkpoint.
        let sends = matches!(awaited, Some(Awaited::Standbys | Awaited::StandbysAndArchiver));
        let work = work(&processes, |process| {
            let kinds = ["checkpointer", "startup"].into_iter().chain(sends.then_some("walsender"));
            is_session(process) || { kinds }.any(|kind| is_a(kind, &process.command))
        });
        let all = descendants(vec![postmaster]).into_iter();
        let archived = archive::waiting(&dir).into_iter().next().map(|file| (file, progress::wal_read(all)));
        Ok(ShutdownReport { postmaster, control: read.map(|read| read.control), work, archived, awaited })
    });
    Some(look.await.unwrap_or(ShutdownReport { postmaster, ..ShutdownReport::default() }))
}

fn awaited(data_dir: &Path, processes: &[Process], read: &control::Read) -> Option<Awaited> {
    let runs = |kind| of(kind, processes).next().is_some();
    Some(match read.control.state {
        ControlState::ShutDown | ControlState::ShutDownInRecovery => match (runs("walsender"), runs("archiver")) {
            (true, true) => Awaited::StandbysAndArchiver,
            (true, false) => Awaited::Standbys,
            (false, true) => Awaited::Archiver,
            (false, false) => return None,
        },
        _ if processes.iter().any(is_session) => Awaited::Sessions,
        _ if runs("startup") => Awaited::Replay,
        ControlState::Unclean if !read.is_shutting_down && runs("walsender") && slots::may_have_logical(data_dir) => {
            Awaited::Consumers
        }
        _ => Awaited::Checkpoint,
    })
}

/// The logger, whatever its name, is the process that has left the shared memory.
fn is_session(process: &Process) -> bool {
    let (title, lasting) = (&process.command, ["checkpointer", "archiver", "walsender", "startup", "io"]);
    let is_detached =
        || std::fs::read_to_string(format!("/proc/{}/maps", process.pid)).is_ok_and(|maps| !maps.contains("/SYSV"));
    title.starts_with("postgres: ") && !lasting.iter().any(|kind| is_a(kind, title)) && !is_detached()
}

fn of(kind: &str, processes: &[Process]) -> impl Iterator<Item = i32> {
    processes.iter().filter(move |process| is_a(kind, &process.command)).map(|process| process.pid)
}

/// A number that changes while these processes or the programs of their sessions work; `None` if they may work without
/// showing it. The postmaster and the logger say nothing about progress, because they log every client that is refused.
pub(super) fn work(processes: &[Process], is_counted: impl Fn(&Process) -> bool) -> Option<u64> {
    let counted: Vec<_> = processes.iter().filter(|process| is_counted(process)).collect();
    let own: u64 = counted.iter().map(|process| progress::of_process(process.pid)).sum::<Option<_>>()?;
    let sessions = counted.iter().filter(|process| is_session(process)).map(|process| process.pid).collect();
    let commands: u64 = descendants(sessions).into_iter().map(progress::written).sum();
    // A single fsync can take very long.
    of("checkpointer", processes).all(|pid| state(pid) != Some('D')).then_some(own + commands)
}

/// A title is `postgres: [CLUSTER_NAME: ]KIND [ACTIVITY]`.
pub(super) fn is_a(kind: &str, title: &str) -> bool {
    let Some(rest) = title.strip_prefix("postgres: ") else { return false };
    rest.split(": ").any(|part| part.split(' ').next() == Some(kind))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kind_of_a_process_is_read_from_its_title() {
        assert!(is_a("archiver", "postgres: archiver archiving 000000010000000000000002"));
        assert!(is_a("walsender", "postgres: demo: walsender replicator 10.0.0.2(5) streaming 0/3000060"));
        assert!(!is_a("archiver", "postgres: archiver-db: checkpointer "));
        assert!(!is_a("startup", "postgres: demo: app shop 10.0.0.9(7) startup"));
        assert!(!is_a("archiver", "sh -c archiver"));
    }
}
