//! `status`: the WAL position of the leader and the positions of the replication slots.

use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

use super::{Lsn, json};

/// The payload; missing fields are not written.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// The leader's last WAL position.
    pub optime: Lsn,
    /// Position by slot name; includes an entry for the leader itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slots: Option<IndexMap<String, Lsn>>,
    /// Slots of absent members that are retained for some time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retain_slots: Option<Vec<String>>,
    /// The padding before `optime` that a standby may not have received. Patroni neither writes nor reads this.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub padding: Vec<Padding>,
    /// The leader has shut down, and `optime` is where its last record begins. Patroni does not know this either.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub shut_down: bool,
}

/// The unused rest of a WAL file after a switch to the next one. It counts in positions, but contains nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Padding {
    pub start: Lsn,
    pub end: Lsn,
}

impl Status {
    /// Parses Patroni's payload, or the plain number of the legacy key `optime/leader`.
    pub fn parse(text: &[u8]) -> Status {
        if let Ok(optime) = serde_json::from_slice::<u64>(text) {
            return Status { optime: Lsn(optime), ..Status::default() };
        }
        serde_json::from_slice(text).unwrap_or_default()
    }

    pub fn to_json(&self) -> String {
        json::compact(self)
    }

    /// The bytes of WAL between `position` and `optime`, without the padding.
    pub fn lag_of(&self, position: Lsn) -> u64 {
        let mut lag = self.optime.since(position);
        for padding in &self.padding {
            let unused = padding.end.min(self.optime).since(padding.start.max(position));
            lag = lag.saturating_sub(unused);
        }
        lag
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_captured_payload_survives_a_round_trip_byte_for_byte() {
        let line = r#"{"optime":50331840,"slots":{"pg2":50331840,"pg1":50331840},"retain_slots":["pg1","pg2"]}"#;
        let status = Status::parse(line.as_bytes());
        assert_eq!((status.optime, status.to_json().as_str()), (Lsn(50331840), line));
        assert_eq!(Status::parse(b"123").optime, Lsn(123));
        assert_eq!(Status::parse(b"garbage"), Status::default());
    }

    #[test]
    fn padding_is_no_lag() {
        let line = r#"{"optime":2040,"padding":[{"start":100,"end":1000},{"start":1200,"end":2000}]}"#;
        let status = Status::parse(line.as_bytes());
        assert_eq!(status.to_json(), line);
        for (position, lag) in [(0, 340), (100, 240), (500, 240), (1100, 140), (2000, 40), (2040, 0), (3000, 0)] {
            assert_eq!(status.lag_of(Lsn(position)), lag, "{position}");
        }
    }
}
