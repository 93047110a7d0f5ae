//! The promise to a leader in failsafe mode is stored on disk. Otherwise a restarted agent would not know it, and could
//! acquire the lease while that leader still relies on the promise. (Patroni's members forget it when they are
//! restarted.)
//!
//! The file is a [`side_file`] with JSON. It is outside the data directory, because copies and pg_rewind transfer the
//! files in there to other nodes.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::clock::Moment;
use crate::config::Config;
use crate::decide::failsafe::{Call, FailsafePromise};
use crate::postgres::datadir::side_file;
use crate::postgres::durable;

#[derive(Serialize, Deserialize)]
struct Stored {
    /// The boot ID of the machine: `at` counts from that boot.
    boot: String,
    at: u64,
    leader: Map<String, Value>,
}

/// After a reboot, the promise applies for its full duration again, unless its file is older than this. Then it has
/// certainly expired.
const EXPIRED: Duration = Duration::from_secs(600);

pub(super) fn path(config: &Config) -> PathBuf {
    side_file(config, "labrun-failsafe")
}

pub(super) fn boot() -> String {
    std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default().trim().to_owned()
}

/// Only one promise is written at a time. On a slow disk, the leader may ask again before the last one is written.
static WRITING: Mutex<()> = Mutex::new(());

/// When the last promise was given that is certainly on the disk.
pub(super) type Flushed = Mutex<Option<Moment>>;

/// For how long a promise on the disk also covers later ones, because [`load`] starts it anew after a power loss.
const COVERS: Duration = Duration::from_secs(60);

/// Stores the promise, and calls `answer` as soon as it would bind this node after a power loss. A renewal does not wait
/// for its flush, so a slow disk here does not end the leader's lease.
pub(super) fn keep(
    path: &Path,
    promise: &FailsafePromise,
    flushed: &Flushed,
    answer: impl FnOnce(std::io::Result<()>),
) {
    let last = || flushed.lock().unwrap_or_else(PoisonError::into_inner);
    let flush = || durable::flush_with_name(path).map(|()| *last() = Some(promise.at));
    let is_covered = path.exists() && last().is_some_and(|at| promise.at < at + COVERS);
    match store(path, promise) {
        Ok(()) if is_covered => {
            answer(Ok(()));
            // If this keeps failing, a later promise is refused with the reason.
            let _ = flush();
        }
        stored => answer(stored.and_then(|()| flush())),
    }
}

fn store(path: &Path, promise: &FailsafePromise) -> std::io::Result<()> {
    let _lock = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
    let leader = serde_json::from_str(&promise.leader.to_json())?;
    let text = serde_json::to_vec(&Stored { boot: boot(), at: promise.at.0, leader })?;
    let new = path.with_extension("labrun-failsafe-new");
    std::fs::write(&new, text)?;
    std::fs::rename(new, path)
}

/// Removes the promise, unless it has been renewed since it was `given`.
pub(super) fn remove(path: &Path, given: Moment) {
    let _lock = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
    if read(path).is_none_or(|(stored, _)| stored.boot != boot() || stored.at <= given.0) {
        let _ = std::fs::remove_file(path);
    }
}

fn read(path: &Path) -> Option<(Stored, Call)> {
    let stored: Stored = serde_json::from_slice(&std::fs::read(path).ok()?).ok()?;
    Call::read(&stored.leader).map(|leader| (stored, leader))
}

/// Loads the promise of a former agent. The caller checks whether it has expired.
pub(super) fn load(path: &Path, now: Moment) -> Option<FailsafePromise> {
    let age = path.metadata().and_then(|meta| meta.modified()).ok()?.elapsed().unwrap_or_default();
    let leader = match read(path) {
        Some((stored, leader)) if stored.boot == boot() => {
            return Some(FailsafePromise { at: Moment(stored.at), leader });
        }
        Some((_, leader)) => leader,
        // A power failure can leave the file empty.
        None => Call { name: "a node whose name was lost".into(), ..Call::default() },
    };
    (age < EXPIRED).then_some(FailsafePromise { at: now, leader })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn promise() -> FailsafePromise {
        let slots = [("pg1".to_owned(), crate::cluster::Lsn(7))].into();
        let leader = Call { name: "pg2".into(), conn_url: "postgres://h/".into(), api_url: "http://h".into(), slots };
        FailsafePromise { at: Moment(1234), leader }
    }

    #[test]
    fn a_promise_is_stored_beside_the_data_directory_and_loaded_again() {
        let dir = tempfile::tempdir().unwrap();
        let mut config = crate::config::read("f", include_str!("../../tests/data/postgres0.yml"), []).unwrap().0;
        config.data_dir = dir.path().join("data");
        assert_eq!(load(&path(&config), Moment(5000)), None);
        store(&path(&config), &promise()).unwrap();
        assert_eq!(load(&path(&config), Moment(5000)), Some(promise()));
        assert!(dir.path().join(".data.labrun-failsafe").is_file() && !config.data_dir.exists());
    }

    #[test]
    fn a_renewed_promise_is_not_removed_and_a_damaged_one_still_binds() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("promise");
        store(&file, &promise()).unwrap();
        remove(&file, Moment(1233));
        assert_eq!(load(&file, Moment(5000)), Some(promise()));
        remove(&file, Moment(1234));
        assert_eq!(load(&file, Moment(5000)), None);
        std::fs::write(&file, "").unwrap();
        assert_eq!(load(&file, Moment(5000)).map(|promise| promise.at), Some(Moment(5000)));
    }

    #[test]
    fn promises_can_be_stored_concurrently() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("promise");
        std::thread::scope(|scope| {
            let writers: Vec<_> =
                (0..8).map(|_| scope.spawn(|| (0..50).try_for_each(|_| store(&file, &promise())))).collect();
            writers.into_iter().for_each(|writer| writer.join().unwrap().unwrap());
        });
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    fn after_a_reboot_a_recent_promise_is_valid_from_now_on() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("promise");
        store(&file, &promise()).unwrap();
        let text = std::fs::read_to_string(&file).unwrap().replace(&boot(), "another");
        std::fs::write(&file, text).unwrap();
        assert_eq!(load(&file, Moment(99)), Some(FailsafePromise { at: Moment(99), ..promise() }));
        let old = std::time::SystemTime::now() - EXPIRED;
        std::fs::File::open(&file).unwrap().set_modified(old).unwrap();
        assert_eq!(load(&file, Moment(99)), None);
    }
}
