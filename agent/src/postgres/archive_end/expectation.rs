//! Whether the data needs the archive, and whether the archive must have files. The empty folder of a lost mount looks exactly like a new archive, or like a node's
//! own archive before it has led. Only the node's past tells them apart.
//!
//! The record lies inside the data directory, so that it stays with the data in a snapshot.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::lineage::Lineage;
use super::reader::{ArchiveReader, Samples};
use crate::config::Config;
use crate::decide::Server;
use crate::postgres::{Error, conf, control, kept};

/// How many files a standby asks for each time.
const SAMPLES_WHILE_STREAMING: usize = 3;

#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
struct Record {
    /// Where the backup began from which this data was made, once the data has streamed or led.
    joined_backup: Option<String>,
    /// A file that the archive has delivered since this node last led.
    delivered: Option<String>,
    /// A promotion has needed the archive since the data last streamed or led. The keys that showed why are replaced by now.
    #[serde(default)]
    has_needed_archive: bool,
}

impl Record {
    fn path(data_dir: &Path) -> PathBuf {
        data_dir.join("labrun.archive.json")
    }

    fn read(data_dir: &Path) -> Record {
        let bytes = std::fs::read(Record::path(data_dir)).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }

    async fn change(data_dir: &Path, change: impl FnOnce(&mut Record) + Send + 'static) -> Result<(), Error> {
        let data_dir = data_dir.to_owned();
        conf::in_turn(move || {
            let before = Record::read(&data_dir);
            let mut record = before.clone();
            change(&mut record);
            if record == before {
                return Ok(());
            }
            let text = serde_json::to_string(&record).map_err(|error| Error::Other(error.to_string()))?;
            conf::replace(&Record::path(&data_dir), &text).map(drop)
        })
        .await
    }
}

/// The beginning of the backup that the data comes from.
struct BackupStart {
    position: String,
    file: String,
}

impl BackupStart {
    /// PostgreSQL renames the label when the recovery begins.
    fn read(data_dir: &Path) -> Option<BackupStart> {
        let names = ["backup_label", "backup_label.old"];
        let label = names.iter().find_map(|name| std::fs::read_to_string(data_dir.join(name)).ok())?;
        let line = label.lines().next()?.strip_prefix("START WAL LOCATION: ")?;
        let (position, file) = line.strip_suffix(')')?.split_once(" (file ")?;
        Some(BackupStart { position: position.to_owned(), file: file.to_owned() })
    }
}

/// The backup that the data comes from, unless it has joined a cluster. Data on a later timeline has been promoted by hand,
/// or has followed a leader.
fn unjoined_backup(data_dir: &Path, record: &Record, timeline: u32) -> Option<BackupStart> {
    let backup = BackupStart::read(data_dir)?;
    let has_joined = record.joined_backup.as_ref() == Some(&backup.position);
    if has_joined || !is_of_timeline(&backup.file, timeline) {
        return None;
    }
    Some(backup)
}

/// Whether the data, whose last checkpoint is on `timeline`, was restored and has neither streamed nor led since.
pub fn is_unfinished_restore(data_dir: &Path, timeline: u32) -> bool {
    let record = Record::read(data_dir);
    record.has_needed_archive || unjoined_backup(data_dir, &record, timeline).is_some()
}

pub(in crate::postgres) async fn note_need(data_dir: &Path) -> Result<(), Error> {
    Record::change(data_dir, |record| record.has_needed_archive = true).await
}

/// The files that show whether the archive works, for a node whose WAL ends in `segment`.
pub(super) fn samples(data_dir: &Path, lineage: &Lineage, segment: u64) -> Samples {
    let record = Record::read(data_dir);
    let restored = unjoined_backup(data_dir, &record, lineage.timeline);
    let why_not_empty = match (&record.delivered, &restored) {
        (Some(file), _) => Some(format!("it has delivered {file} before")),
        (None, Some(_)) => Some("the data comes from a backup".to_owned()),
        (None, None) => None,
    };

    let mut files = lineage.files_before(segment);
    let known = record.delivered.into_iter().chain(restored.map(|backup| backup.file));
    files.extend(known.filter(|file| is_plain_name(file)));
    Samples { files, why_not_empty }
}

pub(super) async fn note_delivery(data_dir: &Path, file: &str) -> Result<(), Error> {
    let file = file.to_owned();
    Record::change(data_dir, move |record| record.delivered = Some(file)).await
}

/// For a primary, or a standby that streams. A primary forgets the delivered file: if each node has a separate archive, a
/// cleanup may empty this one once the node is a standby again.
pub async fn note_joined(data_dir: &Path, server: &Server) -> Result<(), Error> {
    let backup = BackupStart::read(data_dir);
    let is_primary = !server.in_recovery;
    Record::change(data_dir, move |record| {
        record.joined_backup = backup.map(|backup| backup.position);
        record.has_needed_archive = false;
        if is_primary {
            record.delivered = None;
        }
    })
    .await
}

/// For a standby that streams: looks in the archive for a file that its leader has written, and records it. A file that the
/// archive no longer has is forgotten, because the archive may have been replaced or given up.
pub async fn look_for_leaders_file(config: &Config, server: &Server) -> Result<(), Error> {
    let Some(connection) = kept::existing(config) else { return Ok(()) };
    let line = connection.text("SELECT current_setting('restore_command')").await?.unwrap_or_default();
    let segment_size = control::segment_size(config).await?;
    let reader = ArchiveReader { config, line: &line, segment_size };

    let recorded = Record::read(&config.data_dir).delivered.filter(|file| is_plain_name(file));
    if let Some(file) = &recorded
        && !reader.reports_missing(file).await
    {
        return Ok(());
    }

    let lineage = Lineage::read(&config.data_dir, server.timeline, segment_size);
    let mut files = lineage.files_before(server.position().0 / segment_size);
    files.retain(|file| is_of_timeline(file, server.timeline));
    files.truncate(SAMPLES_WHILE_STREAMING);
    if let Some(file) = reader.first_delivered(&files).await {
        return note_delivery(&config.data_dir, file).await;
    }

    let Some(file) = recorded else { return Ok(()) };
    tracing::warn!(
        "`restore_command` no longer finds {file}, and finds no recent WAL file either. If the archive was not emptied on \
         purpose, check its mount"
    );
    Record::change(&config.data_dir, |record| record.delivered = None).await
}

/// The names in the record and the label become part of a command line.
fn is_plain_name(file: &str) -> bool {
    file.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'.')
}

fn is_of_timeline(file: &str, timeline: u32) -> bool {
    file.starts_with(&format!("{timeline:08X}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "000000010000000000000004";

    fn restore(data_dir: &Path, position: &str) {
        let label = format!("START WAL LOCATION: {position} (file {FILE})\nBACKUP METHOD: streamed\n");
        std::fs::write(data_dir.join("backup_label.old"), label).unwrap();
    }

    fn expects_files(data_dir: &Path, timeline: u32) -> bool {
        samples(data_dir, &Lineage::read(data_dir, timeline, 16 << 20), 5).why_not_empty.is_some()
    }

    fn server(in_recovery: bool) -> Server {
        Server { in_recovery, ..Server::default() }
    }

    #[tokio::test]
    async fn a_backup_expects_files_until_it_has_joined_or_left_its_timeline() {
        let data = tempfile::tempdir().unwrap();
        assert!(!expects_files(data.path(), 1));

        restore(data.path(), "0/4000028");
        assert!(expects_files(data.path(), 1) && !expects_files(data.path(), 2));
        note_joined(data.path(), &server(true)).await.unwrap();
        assert!(!expects_files(data.path(), 1));

        // A backup of this node contains its record.
        restore(data.path(), "0/4000100");
        assert!(expects_files(data.path(), 1));
    }

    #[tokio::test]
    async fn a_restore_is_unfinished_until_the_data_joins() {
        let data = tempfile::tempdir().unwrap();
        assert!(!is_unfinished_restore(data.path(), 1));
        restore(data.path(), "0/4000028");
        assert!(is_unfinished_restore(data.path(), 1) && !is_unfinished_restore(data.path(), 2));

        note_need(data.path()).await.unwrap();
        assert!(is_unfinished_restore(data.path(), 2));
        note_joined(data.path(), &server(true)).await.unwrap();
        assert!(!is_unfinished_restore(data.path(), 1));
    }

    #[test]
    fn a_record_of_version_0_4_is_read() {
        let data = tempfile::tempdir().unwrap();
        restore(data.path(), "0/4000028");
        std::fs::write(Record::path(data.path()), r#"{"joined_backup":"0/4000028","delivered":null}"#).unwrap();
        assert!(!is_unfinished_restore(data.path(), 1));
    }

    #[tokio::test]
    async fn a_delivery_counts_until_the_node_leads() {
        let data = tempfile::tempdir().unwrap();
        note_delivery(data.path(), FILE).await.unwrap();
        note_joined(data.path(), &server(true)).await.unwrap();
        assert!(expects_files(data.path(), 2));

        note_joined(data.path(), &server(false)).await.unwrap();
        assert!(!expects_files(data.path(), 2));
    }
}
