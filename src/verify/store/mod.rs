//! Stores a run in its folder while it is in progress.
//!
//! Files, in the deployment's folder:
//! ```text
//! runs/<id>/
//!   run.json        the run so far; replaced atomically after every check
//!   events.jsonl    every event, written as it happens
//!   history.jsonl   the operations of the workloads, see `history::Line`
//!   lab.yaml        the lab file
//! runs/latest       a link to the folder of the newest run
//! ```

pub(crate) mod public_project;
pub(crate) mod public_topology;
mod reserve;

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jiff::Timestamp;
use jiff::tz::TimeZone;

use self::reserve::{Backed, Reserve};
use super::Consumer;
use super::workload::journal::HistoryLog;
use labrun_lab::localized;
use labrun_operation::atomic_file::{self, Access};
use labrun_operation::file_error::FileAct;
use labrun_operation::folder_link;
use labrun_record::{Run, Stamped};

/// The permissions of these files. They have the hidden checks, and the lab file has its passwords.
const PRIVATE: u32 = 0o600;

/// The folder of a run.
#[derive(Debug)]
pub struct RunStore {
    id: String,
    dir: PathBuf,
    reserve: Arc<Reserve>,
}

/// Why a run cannot be stored.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum StoreError {
    /// A file or folder could not be created or written.
    #[error("{}", localized!("не удалось {what} {}: {source}", "cannot {what} {}: {source}", path.display()))]
    #[diagnostic(code(LR0502), help("{}", localized!(
        "проверьте, есть ли место на диске и разрешена ли вам запись в эту папку", 
        "check that the disk is not full and that you may write to the folder")))]
    Io {
        /// The operation that failed.
        what: FileAct,
        /// The file or folder.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
}

impl RunStore {
    /// Creates the folder of a run that starts at `now`, below `runs`. Its name is the time in UTC, followed by a
    /// number if a run with that name already exists.
    pub fn create(runs: &Path, now: Timestamp) -> Result<RunStore, StoreError> {
        fs::create_dir_all(runs).map_err(|source| StoreError::Io {
            what: FileAct::Create,
            path: runs.to_owned(),
            source,
        })?;
        let base = now.to_zoned_datetime(TimeZone::UTC).strftime("%Y%m%dT%H%M%SZ").to_string();
        let mut number = 1;
        loop {
            let id = if number == 1 { base.clone() } else { format!("{base}-{number}") };
            let dir = runs.join(&id);
            match fs::create_dir(&dir) {
                Ok(()) => {
                    let reserve = Arc::new(Reserve::in_folder(&dir));
                    let store = RunStore { id, dir, reserve };
                    store.link_latest(runs)?;
                    return Ok(store);
                }
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
                Err(source) => return Err(StoreError::Io { what: FileAct::Create, path: dir, source }),
            }
        }
    }

    /// Stores the lab file.
    pub fn with_lab(self, text: &str) -> Result<RunStore, StoreError> {
        let path = self.dir.join("lab.yaml");
        replace(&path, text.as_bytes()).map_err(|source| StoreError::Io { what: FileAct::Write, path, source })?;
        Ok(self)
    }

    /// The run's id.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// The run's folder.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Writes every event to events.jsonl.
    pub fn events(&self) -> Result<JsonLines<Backed>, StoreError> {
        Ok(JsonLines::new(self.open("events.jsonl")?))
    }

    /// The file for the histories of workloads.
    pub fn history(&self) -> Result<HistoryLog, StoreError> {
        Ok(HistoryLog::in_file(self.open("history.jsonl")?))
    }

    /// Replaces run.json atomically and syncs it to disk.
    pub fn save(&self, run: &Run) -> io::Result<()> {
        let text = serde_json::to_vec_pretty(run)?;
        self.reserve.write(|| replace(&self.dir.join("run.json"), &text))
    }

    /// Stores the lab file that the run uses from now on.
    pub fn keep_lab(&self, text: &str) -> io::Result<()> {
        self.reserve.write(|| replace(&self.dir.join("lab.yaml"), text.as_bytes()))
    }

    fn open(&self, name: &str) -> Result<Backed, StoreError> {
        let path = self.dir.join(name);
        let opened = OpenOptions::new().create_new(true).append(true).mode(PRIVATE).open(&path);
        let opened = opened.map_err(|source| StoreError::Io { what: FileAct::Create, path, source })?;
        Ok(Backed::new(opened, Arc::clone(&self.reserve)))
    }

    fn link_latest(&self, runs: &Path) -> Result<(), StoreError> {
        let (link, new) = (runs.join("latest"), runs.join(format!(".latest-{}", self.id)));
        let linked = folder_link::create(Path::new(&self.id), &new).and_then(|()| fs::rename(&new, &link));
        linked.map_err(|source| StoreError::Io { what: FileAct::Link, path: link, source })
    }
}

/// Replaces run.json in the folder of a finished run.
pub fn amend(dir: &Path, run: &Run) -> Result<(), StoreError> {
    let path = dir.join("run.json");
    let written = serde_json::to_vec_pretty(run).map_err(io::Error::from).and_then(|text| replace(&path, &text));
    written.map_err(|source| StoreError::Io { what: FileAct::Write, path, source })
}

fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    atomic_file::replace(path, content, Access::Mode(PRIVATE))
}

/// Writes every event as a line of JSON. After an error it writes nothing more, so only the last line can be
/// incomplete.
pub struct JsonLines<W> {
    out: W,
    has_failed: bool,
}

impl<W: Write> JsonLines<W> {
    /// Writes to `out` and flushes after each line.
    pub fn new(out: W) -> JsonLines<W> {
        JsonLines { out, has_failed: false }
    }
}

impl<W: Write + Send> Consumer for JsonLines<W> {
    fn receive(&mut self, event: &Stamped) -> io::Result<()> {
        let mut line = serde_json::to_vec(event)?;
        line.push(b'\n');
        if !self.has_failed {
            let written = self.out.write_all(&line).and_then(|()| self.out.flush());
            self.has_failed = written.is_err();
            written?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_record::{Event, Verdict};

    fn at() -> Timestamp {
        "2026-11-23T06:12:40Z".parse().unwrap()
    }

    #[test]
    fn two_runs_in_the_same_second_have_separate_folders() {
        let folder = tempfile::tempdir().unwrap();
        let runs = folder.path().join("runs");
        let first = RunStore::create(&runs, at()).unwrap().with_lab("lab: labrun/v1\n").unwrap();
        let second = RunStore::create(&runs, at()).unwrap().with_lab("lab: labrun/v1\n").unwrap();
        assert_eq!((first.id(), second.id()), ("20261123T061240Z", "20261123T061240Z-2"));
        assert_eq!(fs::read_link(runs.join("latest")).unwrap(), Path::new("20261123T061240Z-2"));
        assert_eq!(fs::read_to_string(runs.join("latest/lab.yaml")).unwrap(), "lab: labrun/v1\n");
    }

    #[test]
    fn events_are_written_immediately() {
        let folder = tempfile::tempdir().unwrap();
        let store = RunStore::create(folder.path(), at()).unwrap();
        let mut events = store.events().unwrap();
        let event = Event::RunFinished { verdict: Verdict::Fail, points: (1, 2) };
        events.receive(&Stamped { seq: 1, at_ms: 5, event }).unwrap();
        let text = fs::read_to_string(store.dir().join("events.jsonl")).unwrap();
        assert_eq!(text, "{\"seq\":1,\"at_ms\":5,\"event\":\"run_finished\",\"verdict\":\"fail\",\"points\":[1,2]}\n");
    }

    /// Accepts only part of the second line.
    struct FullDisk(Vec<u8>);

    impl Write for FullDisk {
        fn write(&mut self, text: &[u8]) -> io::Result<usize> {
            let left = 100_usize.saturating_sub(self.0.len()).min(text.len());
            self.0.extend_from_slice(&text[..left]);
            if left == 0 { Err(io::Error::from(io::ErrorKind::StorageFull)) } else { Ok(left) }
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn only_the_last_event_is_incomplete_on_a_full_disk() {
        let mut events = JsonLines::new(FullDisk(Vec::new()));
        let event =
            |seq| Stamped { seq, at_ms: 5, event: Event::RunFinished { verdict: Verdict::Fail, points: (1, 2) } };
        events.receive(&event(1)).unwrap();
        assert!(events.receive(&event(2)).is_err());
        events.out.0.truncate(90);
        events.receive(&event(3)).unwrap();
        let text = String::from_utf8(events.out.0).unwrap();
        assert_eq!((text.len(), text.lines().count()), (90, 2), "{text}");
    }

    #[test]
    fn the_error_for_a_folder_that_cannot_be_created_contains_its_path() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("file");
        fs::write(&file, "").unwrap();
        let error = RunStore::create(&file, at()).unwrap_err();
        assert!(error.to_string().contains("file"), "{error}");
    }
}
