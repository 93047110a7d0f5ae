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
}
