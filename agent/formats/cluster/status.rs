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
    /// The leader's site, which an election prefers.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "super::site")]
    pub current_site: Option<String>,
    /// Only while a standby may not have received it. Patroni neither writes nor reads this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idle_wal: Option<IdleWal>,
    /// The leader has shut down, and `optime` is where its last record begins. Patroni does not know this either.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub shut_down: bool,
}

/// WAL with few records that ends with padding: the unused rest of a file after a switch to the next one. Padding counts in
/// positions, but contains nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct IdleWal {
    pub start: Lsn,
    /// The end of its last commit, or `start` if it has none.
    pub last_commit: Lsn,
    /// The beginning of the leader's current file.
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
    fn the_list_of_padding_of_version_0_5_does_not_hide_the_position() {
        let status = Status::parse(br#"{"optime":2040,"padding":[{"start":100,"end":1000}],"shut_down":true}"#);
        assert_eq!(status, Status { optime: Lsn(2040), shut_down: true, ..Status::default() });
    }

    #[test]
    fn a_site_that_is_a_number_does_not_hide_the_position() {
        let status = Status::parse(br#"{"optime":7,"current_site":1}"#);
        assert_eq!((status.optime, status.current_site.as_deref()), (Lsn(7), Some("1")));
    }
}
