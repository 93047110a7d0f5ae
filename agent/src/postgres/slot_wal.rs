//! The WAL that the copy of a logical slot needs. If the consumer is behind, its slot begins before the oldest WAL of a
//! new standby. PostgreSQL shows such a slot as healthy, and fails when it is read after a promotion. The primary still has
//! these files for the original slot, so they are fetched from there.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use tokio::fs;
use tokio::io::AsyncWriteExt;
use tokio::sync::Mutex;

use super::slots::from_hex;
use super::sql::Connection;
use super::{Error, conf, kept, off_the_loop};
use crate::config::{Config, Settings};
use crate::decide::Upstream;

/// The bytes in one answer. Every size of WAL files is a multiple of it.
const PIECE: usize = 128 << 10;
const PIECE_TIMEOUT: Duration = Duration::from_secs(30);

/// The timeline is that of a WAL receiver that streams, since only then is the leader's history known to be ours.
const SLOTS: &str = "SELECT slot_name, restart_lsn - '0/0', pg_last_wal_replay_lsn() - '0/0', \
    (SELECT setting FROM pg_settings WHERE name = 'wal_segment_size'), \
    (SELECT received_tli FROM pg_stat_get_wal_receiver() WHERE status = 'streaming') \
    FROM pg_get_replication_slots() WHERE slot_type = 'logical' AND restart_lsn IS NOT NULL ORDER BY restart_lsn DESC";

/// What a slot lacks.
struct Gap {
    slot: String,
    segments: BTreeSet<u64>,
    segment_size: u64,
    timeline: Option<u64>,
}

/// Fetches the WAL files that the logical slots of this standby lack.
pub async fn complete(config: &Config, settings: &Settings, from: &Upstream) -> Result<(), Error> {
    static TURN: Mutex<()> = Mutex::const_new(());
    let _turn = TURN.lock().await;
    let mut failures = Vec::new();
    let rows = kept::connection(config, settings).await?.rows(SLOTS).await?;
    for row in rows {
        let number = |i: usize| row.get(i).and_then(|text| text.parse::<u64>().ok());
        let (Some(first), Some(replayed), Some(segment_size)) = (number(1), number(2), number(3)) else { continue };
        let wal = config.data_dir.join("pg_wal");
        let segments = off_the_loop(move || {
            let mut needed: BTreeSet<_> = (first / segment_size..replayed / segment_size).collect();
            for entry in std::fs::read_dir(&wal).map_err(Error::file("read", &wal))?.flatten() {
                if let Some((segment, _)) = parse(&entry.file_name().to_string_lossy(), segment_size) {
                    needed.remove(&segment);
                }
            }
            Ok(needed)
        });
        let slot = row.get(0).unwrap_or_default().to_owned();
        let gap = Gap { slot, segments: segments.await?, segment_size, timeline: number(4) };
        if !gap.segments.is_empty()
            && let Err(error) = fill(config, from, &gap).await
        {
            failures.push(format!(
                "the logical slot {} would be unreadable if this node became the leader: it needs older WAL, which \
                 cannot be fetched from {}:{}: {error}",
                gap.slot, from.host, from.port
            ));
        }
    }
    if failures.is_empty() { Ok(()) } else { Err(Error::Other(failures.join("; "))) }
}

/// The segment and the timeline in the name of a WAL file.
fn parse(name: &str, segment_size: u64) -> Option<(u64, u64)> {
    let part = |i: usize| u64::from_str_radix(name.get(8 * i..8 * i + 8)?, 16).ok().filter(|_| name.len() == 24);
    Some((part(1)? * ((1 << 32) / segment_size) + part(2)?, part(0)?))
}

async fn fill(config: &Config, from: &Upstream, gap: &Gap) -> Result<(), Error> {
    let refuse = |why: &str| Err(Error::Other(why.into()));
    let Some(own_timeline) = gap.timeline else { return refuse("this node does not stream") };
    let wal = config.data_dir.join("pg_wal");
    let bytes = gap.segments.len() as u64 * gap.segment_size;
    let disk = rustix::fs::statvfs(&wal).map_err(|error| Error::file("read", &wal)(error.into()))?;
    if bytes > disk.f_bavail.saturating_mul(disk.f_frsize) / 2 {
        return refuse("it would take more than half of the free space in pg_wal");
    }
    let source = Connection::remote(config, from).await?;
    let mut files = BTreeSet::new();
    for row in source.rows("SELECT pg_ls_dir('pg_wal', true, false)").await? {
        let name = row.get(0).unwrap_or_default();
        let is_needed = |(segment, timeline): &(u64, u64)| gap.segments.contains(segment) && *timeline <= own_timeline;
        files.extend(parse(name, gap.segment_size).filter(is_needed).map(|(segment, _)| (segment, name.to_owned())));
    }
    if files.iter().map(|(segment, _)| *segment).collect::<BTreeSet<_>>() != gap.segments {
        return refuse("that server no longer has it");
    }
    let slot = &gap.slot;
    tracing::warn!(
        "the logical slot {slot} is not readable on this node yet: fetching {} MB of older WAL",
        bytes >> 20
    );
    // PostgreSQL removes files with this prefix after a crash.
    let temporary = wal.join("xlogtemp.labrun");
    for (_, name) in files.iter().rev() {
        let fetched = fetch(config, &source, name, gap.segment_size, &temporary).await;
        let _ = fs::remove_file(&temporary).await;
        fetched?;
    }
    off_the_loop(move || std::fs::File::open(&wal).and_then(|dir| dir.sync_all()).map_err(Error::file("sync", wal)))
        .await?;
    tracing::info!("this node now has all WAL that the logical slot {slot} needs");
    Ok(())
}

async fn fetch(config: &Config, source: &Connection, name: &str, size: u64, temporary: &Path) -> Result<(), Error> {
    // Once PostgreSQL has stopped, the directory may be rewound or replaced.
    let still_runs =
        || kept::existing(config).map(drop).ok_or_else(|| Error::Other("PostgreSQL does not answer".into()));
    let failed = |error| Error::file("write", temporary)(error);
    still_runs()?;
    let mode = fs::metadata(&config.data_dir).await.map_err(failed)?.mode() & 0o640;
    let mut file =
        fs::File::options().write(true).create(true).truncate(true).mode(mode).open(temporary).await.map_err(failed)?;
    for offset in (0..size).step_by(PIECE) {
        let statement = format!("SELECT encode(pg_read_binary_file('pg_wal/{name}', {offset}, {PIECE}, false), 'hex')");
        let rows = source.rows_within(&statement, PIECE_TIMEOUT).await?;
        let piece = rows.first().and_then(|row| from_hex(row.get(0)?)).filter(|piece| piece.len() == PIECE);
        let piece = piece.ok_or_else(|| Error::Other(format!("{name} is incomplete")))?;
        still_runs()?;
        file.write_all(&piece).await.map_err(failed)?;
    }
    file.flush().await.map_err(failed)?;
    file.sync_all().await.map_err(failed)?;
    still_runs()?;
    // As for streamed WAL, archiving is the primary's job. A second attempt can block `archive_command`.
    let done = temporary.with_file_name(format!("archive_status/{name}.done"));
    off_the_loop(move || conf::replace(&done, "")).await?;
    fs::rename(temporary, temporary.with_file_name(name)).await.map_err(failed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_a_segment_depends_on_its_size() {
        assert_eq!(parse("0000000A0000000200000003", 16 << 20), Some((515, 10)));
        assert_eq!(parse("0000000A0000000200000003", 1 << 30), Some((11, 10)));
        assert_eq!(parse("0000000A0000000200000003.partial", 16 << 20), None);
    }
}
