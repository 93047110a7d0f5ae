//! What PostgreSQL is doing when SQL cannot tell: from its files, and from its processes in /proc.

use std::convert::Infallible;
use std::path::Path;
use std::time::{Duration, SystemTime};

use super::{control, off_the_loop, postmaster};
use crate::config::Config;
use crate::decide::ShutdownReport;
use crate::supervise::processes_in;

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
    processes_in(data_dir).iter().any(|process| waits(process.command.trim_end()) && state(process.pid) == Some('S'))
}

/// The state of the shutdown, if there is one.
pub(super) async fn shutdown(config: &Config) -> Option<ShutdownReport> {
    // In this order. The control file also says "shut down" at the beginning of a start, and WAL senders that have ended
    // before the checkpoint say nothing about it.
    let postmaster = postmaster::stopping(&config.data_dir)?;
    let control = control::read(config).await.ok().map(|read| read.control);
    let dir = config.data_dir.clone();
    let (work, only_archives) = off_the_loop(move || Ok(work(&dir))).await.unwrap_or_default();
    Some(ShutdownReport { postmaster, control, work, only_archives })
}

/// The bytes that the processes which a shutdown waits for have read and written, and whether only the archiver is left.
/// Linux adds the bytes of each `archive_command` when it has ended, and does not count those in sockets, such as
/// keepalives. The other processes are left out because they log every client that is refused.
fn work(data_dir: &Path) -> (Option<u64>, bool) {
    let processes = processes_in(data_dir);
    let of = |kind: &'static str| processes.iter().filter(move |one| is_a(kind, &one.command)).map(|one| one.pid);
    let waited_for = ["checkpointer", "archiver", "walsender", "startup"].into_iter().flat_map(of);
    let bytes: Option<u64> = waited_for.map(bytes_moved).sum();
    // A single fsync can take very long.
    let syncs = of("checkpointer").any(|pid| state(pid) == Some('D'));
    (bytes.filter(|_| !syncs), of("archiver").count() > 0 && of("walsender").count() == 0)
}

/// A title is `postgres: [CLUSTER_NAME: ]KIND [ACTIVITY]`.
pub(super) fn is_a(kind: &str, title: &str) -> bool {
    let Some(rest) = title.strip_prefix("postgres: ") else { return false };
    rest.split(": ").any(|part| part.split(' ').next() == Some(kind))
}

fn bytes_moved(pid: i32) -> Option<u64> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/io")).ok()?;
    let field = |name: &str| text.lines().find_map(|line| line.strip_prefix(name))?.trim().parse::<u64>().ok();
    Some(field("rchar:")? + field("wchar:")?)
}

/// `S` while the process sleeps, `D` while it waits for a disk, `T` while it is stopped.
fn state(pid: i32) -> Option<char> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    stat.rsplit_once(") ")?.1.chars().next()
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
