//! The names of the WAL files that lead to a timeline.

use std::path::Path;

use crate::cluster::History;
use crate::config::Config;
use crate::postgres::{Error, branch, control};

/// A timeline and its ancestors. A *segment* is the number of a WAL file: a position divided by the size of the files.
#[derive(Debug, Clone)]
pub(super) struct Lineage {
    pub timeline: u32,
    pub history: History,
    pub segment_size: u64,
}

pub(super) fn history_file(timeline: u32) -> String {
    format!("{timeline:08X}.history")
}

impl Lineage {
    /// With the history that is in `pg_wal`.
    pub fn read(data_dir: &Path, timeline: u32, segment_size: u64) -> Lineage {
        let text = std::fs::read_to_string(data_dir.join("pg_wal").join(history_file(timeline))).unwrap_or_default();
        Lineage { timeline, history: History::parse_file(&text), segment_size }
    }

    /// The lineage of the node's last checkpoint, and the segment that has it.
    pub async fn of_checkpoint(config: &Config) -> Result<(Lineage, u64), Error> {
        let segment_size = control::segment_size(config).await?;
        let control = control::read(config).await?.control;
        Ok((Lineage::read(&config.data_dir, control.timeline, segment_size), control.checkpoint.0 / segment_size))
    }

    /// A new timeline begins with a copy of the last file, so a segment belongs to the newest timeline that has begun by its end.
    pub fn wal_file(&self, segment: u64) -> String {
        let first = self.history.0.first().map_or(self.timeline, |line| line.timeline);
        let mut begun = branch::lineage(self.timeline, &self.history);
        begun.retain(|(_, began)| began.0 / self.segment_size <= segment);

        let owner = begun.last().map_or(first, |(timeline, _)| *timeline);
        branch::segment_name(owner, segment, self.segment_size)
    }

    /// Files that an archive with the WAL before `segment` probably has, the cheapest and likeliest first. The steps grow,
    /// because archiving may have stopped long ago, and a cleanup removes the oldest files.
    pub fn files_before(&self, segment: u64) -> Vec<String> {
        let history = (self.timeline > 1).then(|| history_file(self.timeline));
        let distances = std::iter::successors(Some(1_u64), |distance| distance.checked_mul(2));
        let earlier = distances.take_while(|distance| *distance < segment).map(|distance| segment - distance);

        history.into_iter().chain(earlier.map(|segment| self.wal_file(segment))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Timeline 3 has followed timeline 1 within the segment 0xFF.
    fn third_timeline() -> Lineage {
        Lineage { timeline: 3, history: History::parse_file("1\t0/FF000800\tpromoted\n"), segment_size: 16 << 20 }
    }

    #[test]
    fn the_segment_of_a_switch_belongs_to_the_new_timeline() {
        let files = [0xFE, 0xFF, 0x100].map(|segment| third_timeline().wal_file(segment));
        assert_eq!(files, ["0000000100000000000000FE", "0000000300000000000000FF", "000000030000000100000000"]);
    }

    #[test]
    fn the_earlier_files_begin_with_the_history_and_are_few() {
        let files = third_timeline().files_before(0x100);
        assert_eq!(files[..3], ["00000003.history", "0000000300000000000000FF", "0000000100000000000000FE"]);
        assert_eq!(files.len(), 9);
    }

    #[test]
    fn a_new_cluster_has_no_earlier_files() {
        let lineage = Lineage { timeline: 1, history: History::default(), segment_size: 16 << 20 };
        assert!(lineage.files_before(1).is_empty());
    }
}
