//! Checks whether this node's WAL has forked within a timeline that the leader has continued.
//!
//! Restored data writes its own records as soon as it runs as a primary. If it is killed before an agent has judged it, it
//! looks like any snapshot that only lacks the rest. The header of its last record, which has a checksum, tells them apart.

use std::path::Path;

use super::sql::Connection;
use super::wal_files::last_header::{RecordHeader, last_header};
use super::{Error, branch, off_the_loop};
use crate::cluster::History;

/// Whether the leader has other WAL in place of this node's last record. False if either file is gone.
pub(super) async fn has_other_record(
    data_dir: &Path,
    leader: &Connection,
    timeline: u32,
    history: &History,
) -> Result<bool, Error> {
    let wal = data_dir.join("pg_wal");
    let Some(ours) = off_the_loop(move || Ok(last_header(&wal).ok().flatten())).await? else { return Ok(false) };
    let Some(segment) = file_of_the_leader(&ours, timeline, history) else { return Ok(false) };

    let offset = ours.start.0 % ours.segment_size;
    branch::differs(leader, &segment, offset, &ours.bytes).await
}

/// The leader's file with this position. `None` if the leader has left the record's timeline before it, or not at all.
fn file_of_the_leader(record: &RecordHeader, timeline: u32, history: &History) -> Option<String> {
    history.switchpoint(record.timeline).filter(|switchpoint| record.start < *switchpoint)?;

    // A new timeline begins with a copy of the last file, and the original may be renamed.
    let number = record.start.0 / record.segment_size;
    let mut begun = branch::lineage(timeline, history);
    begun.retain(|(_, began)| began.0 / record.segment_size <= number);
    let owner = begun.last().map_or(record.timeline, |(timeline, _)| *timeline);
    Some(branch::segment_name(owner, number, record.segment_size))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Lsn;

    #[test]
    fn a_record_is_looked_for_in_the_newest_file_that_has_its_position() {
        const SIZE: u64 = 1 << 20;
        let history = History::parse(format!(r#"[[1,{},""],[2,{},""]]"#, 3 * SIZE + 800, 5 * SIZE + 800).as_bytes());
        let file = |timeline, start| {
            let record = RecordHeader { timeline, start: Lsn(start), segment_size: SIZE, bytes: Vec::new() };
            file_of_the_leader(&record, 3, &history)
        };

        assert_eq!(file(1, 2 * SIZE + 96).unwrap(), "000000010000000000000002");
        assert_eq!(file(1, 3 * SIZE + 96).unwrap(), "000000020000000000000003");
        assert_eq!(file(2, 5 * SIZE + 96).unwrap(), "000000030000000000000005");
        assert_eq!([file(1, 3 * SIZE + 800), file(3, 6 * SIZE + 96)], [None, None]);
    }
}
