//! Keeps the first rows of a result, up to a limit.

use tokio_postgres::{SimpleQueryMessage, SimpleQueryRow};

/// The limit for the kept part of a result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Room {
    /// The number of rows.
    pub rows: usize,
    /// The total size of all cells in bytes.
    pub bytes: usize,
}

impl Room {
    /// No limit.
    pub const ALL: Room = Room { rows: usize::MAX, bytes: usize::MAX };

    /// The remaining room after keeping `output`. It is zero once a row was left out.
    pub fn after(self, output: &SqlOutput) -> Room {
        let bytes = output.rows.iter().map(|row| size(row.iter().flatten())).sum();
        match output.left_out {
            0 => Room { rows: self.rows.saturating_sub(output.rows.len()), bytes: self.bytes.saturating_sub(bytes) },
            _ => Room { rows: 0, bytes: 0 },
        }
    }
}

/// The result of the last statement that returned rows. If none did, the count of the last statement.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SqlOutput {
    /// The column names.
    pub columns: Vec<String>,
    /// The first rows, up to the limit; NULL is `None`.
    pub rows: Vec<Vec<Option<String>>>,
    /// The number of rows returned or changed.
    pub count: u64,
    /// The number of returned rows that were not kept.
    pub left_out: u64,
}

impl SqlOutput {
    /// Adds the result of another session. `room` is the limit for both together.
    pub fn append(&mut self, later: SqlOutput, room: Room) {
        let mut left = room.after(self);
        for row in later.rows {
            let bytes = size(row.iter().flatten());
            if self.left_out > 0 || left.rows == 0 || bytes > left.bytes {
                self.left_out += 1;
            } else {
                left = Room { rows: left.rows - 1, bytes: left.bytes - bytes };
                self.rows.push(row);
            }
        }
        self.columns = later.columns;
        self.count += later.count;
        self.left_out += later.left_out;
    }
}

/// Collects results from messages, up to the limit.
pub(super) struct Collector {
    room: Room,
    bytes: usize,
    output: SqlOutput,
}

impl Collector {
    pub(super) fn new(room: Room) -> Collector {
        Collector { room, bytes: 0, output: SqlOutput::default() }
    }

    pub(super) fn take(&mut self, message: SimpleQueryMessage) {
        match message {
            SimpleQueryMessage::RowDescription(columns) => {
                self.bytes = 0;
                let columns = columns.iter().map(|column| column.name().to_owned()).collect();
                self.output = SqlOutput { columns, count: self.output.count, ..SqlOutput::default() };
            }
            SimpleQueryMessage::Row(row) => {
                let bytes = self.bytes + size((0..row.len()).filter_map(|at| cell(&row, at)));
                let full = self.output.rows.len() >= self.room.rows || bytes > self.room.bytes;
                // Keep only the first rows, without gaps.
                if full || self.output.left_out > 0 {
                    self.output.left_out += 1;
                } else {
                    self.bytes = bytes;
                    self.output.rows.push(cells(&row));
                }
            }
            SimpleQueryMessage::CommandComplete(count) => self.output.count = count,
            _ => {}
        }
    }

    pub(super) fn end(self) -> SqlOutput {
        self.output
    }
}

/// A row's cells as owned text.
pub(super) fn cells(row: &SimpleQueryRow) -> Vec<Option<String>> {
    (0..row.len()).map(|at| cell(row, at).map(str::to_owned)).collect()
}

/// A binary cursor or another `client_encoding` gives cells that are not UTF-8.
fn cell(row: &SimpleQueryRow, at: usize) -> Option<&str> {
    row.try_get(at).unwrap_or(Some("\u{fffd}"))
}

fn size(cells: impl Iterator<Item = impl AsRef<str>>) -> usize {
    cells.map(|cell| cell.as_ref().len()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_results_share_the_limit_and_nothing_is_kept_after_a_row_that_did_not_fit() {
        let room = Room { rows: 3, bytes: 10 };
        let row = vec![Some("four".to_owned()), None];
        let one = SqlOutput { rows: vec![row], count: 1, ..SqlOutput::default() };
        assert_eq!(room.after(&one), Room { rows: 2, bytes: 6 });
        assert_eq!(room.after(&SqlOutput { left_out: 1, ..one }), Room { rows: 0, bytes: 0 });
    }
}
