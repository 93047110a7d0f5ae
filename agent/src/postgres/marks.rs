//! Keeps a node from archiving WAL files that another one wrote. With a command that replaces no file, the second attempt
//! would fail for ever, and that node would archive nothing from then on.
//!
//! PostgreSQL archives a file that is marked as ready. A primary also gives that mark to a file without any, before it removes it.

use std::path::Path;

use crate::config::Config;

use super::progress::is_wal_file;
use super::{Error, pending};

pub(super) const STATUS: &str = "pg_wal/archive_status";

/// pg_rewind and some backup tools bring the marks of their source along. pg_rewind also copies the files that the source
/// completes meanwhile, but not their marks.
pub(super) async fn disown_copied(config: &Config) -> Result<(), Error> {
    let (dir, status) = (&config.data_dir, config.data_dir.join(STATUS));
    // Such a standby archives everything, so its command has to expect other nodes.
    if !is_new_copy(dir) || pending::after_a_start(config, "archive_mode").await.as_deref() == Some("always") {
        return Ok(());
    }
    for name in ready(dir) {
        let mark = status.join(format!("{name}.ready"));
        std::fs::rename(&mark, status.join(format!("{name}.done"))).map_err(Error::file("rename", mark))?;
    }
    if label(dir).is_some_and(|label| label.contains("METHOD: pg_rewind")) {
        wal_files(dir).iter().try_for_each(|name| disown_unmarked(dir, name))?;
    }
    Ok(())
}

/// A standby has no mark for the file in which it left a timeline, unless it streamed that to the end. The next timeline has
/// its own copy of that file.
pub(super) fn disown_left_timelines(data_dir: &Path) -> Result<(), Error> {
    let mut names = wal_files(data_dir);
    names.sort_by(|a, b| (&a[8..], a).cmp(&(&b[8..], b)));
    let mut replaced = names.windows(2).filter(|pair| pair[0][8..] == pair[1][8..]);
    replaced.try_for_each(|pair| disown_unmarked(data_dir, &pair[0]))
}

fn disown_unmarked(data_dir: &Path, name: &str) -> Result<(), Error> {
    let [ready, done] = ["ready", "done"].map(|mark| data_dir.join(STATUS).join(format!("{name}.{mark}")));
    if ready.exists() || done.exists() {
        return Ok(());
    }
    std::fs::write(&done, "").map_err(Error::file("write", &done))
}

/// Whether the data comes from another server and has not been started since. Before PostgreSQL 15, a primary has a label
/// of its own during an exclusive backup.
pub(super) fn is_new_copy(data_dir: &Path) -> bool {
    label(data_dir).is_some_and(|label| !label.contains("METHOD: pg_start_backup"))
}

/// The names of the files that are marked as ready.
pub(super) fn ready(data_dir: &Path) -> Vec<String> {
    names_in(&data_dir.join(STATUS)).filter_map(|name| Some(name.strip_suffix(".ready")?.to_owned())).collect()
}

fn label(data_dir: &Path) -> Option<String> {
    std::fs::read_to_string(data_dir.join("backup_label")).ok()
}

fn wal_files(data_dir: &Path) -> Vec<String> {
    names_in(&data_dir.join("pg_wal")).filter(|name| is_wal_file(name)).collect()
}

fn names_in(dir: &Path) -> impl Iterator<Item = String> + use<> {
    std::fs::read_dir(dir).into_iter().flatten().flatten().filter_map(|entry| entry.file_name().into_string().ok())
}

#[cfg(test)]
#[test]
fn only_an_unmarked_file_that_a_later_timeline_replaces_is_disowned() {
    let dir = tempfile::tempdir().unwrap();
    let (name, status) = (|timeline: u32, number: u32| format!("{timeline:08X}{number:016X}"), dir.path().join(STATUS));
    std::fs::create_dir_all(&status).unwrap();
    for (timeline, number) in [(1, 4), (1, 5), (2, 5), (2, 6), (3, 6)] {
        std::fs::write(dir.path().join("pg_wal").join(name(timeline, number)), "").unwrap();
    }
    std::fs::write(status.join(name(2, 6) + ".ready"), "").unwrap();
    disown_left_timelines(dir.path()).unwrap();
    let mut marks: Vec<_> = names_in(&status).collect();
    marks.sort();
    assert_eq!(marks, [name(1, 5) + ".done", name(2, 6) + ".ready"]);
}
