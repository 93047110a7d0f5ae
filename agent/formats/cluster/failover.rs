//! `failover`: a request for a switchover or failover, from the REST API, patronictl or a manual edit.

use serde::{Deserialize, Serialize};

use super::json;

/// The payload. With `leader` it requests a switchover, otherwise a failover.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Failover {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<String>,
    /// The new leader; by default, any node that can take over.
    #[serde(rename = "member", skip_serializing_if = "Option::is_none")]
    pub candidate: Option<String>,
    /// The site of the new leader, for a switchover without a candidate.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "super::site")]
    pub site: Option<String>,
    /// ISO 8601 with a time zone; by default, immediately.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scheduled_at: Option<String>,
}

impl Failover {
    /// Parses JSON or the legacy format `leader:candidate`.
    pub fn parse(bytes: &[u8]) -> Failover {
        if let Ok(failover) = serde_json::from_slice::<Failover>(bytes) {
            let some = |text: Option<String>| text.filter(|text| !text.is_empty());
            return Failover {
                leader: some(failover.leader),
                candidate: some(failover.candidate),
                site: some(failover.site),
                scheduled_at: some(failover.scheduled_at),
            };
        }
        let text = String::from_utf8_lossy(bytes);
        let Some((leader, candidate)) = text.split_once(':').filter(|_| !text.contains('{')) else {
            return Failover::default();
        };
        let some = |text: &str| Some(text.trim().to_owned()).filter(|text| !text.is_empty());
        Failover { leader: some(leader), candidate: some(candidate), ..Failover::default() }
    }

    pub fn to_json(&self) -> String {
        json::compact(self)
    }

    /// The site to which the leader should move. A named candidate overrides it.
    pub fn target_site(&self) -> Option<&str> {
        self.site.as_deref().filter(|_| self.candidate.is_none())
    }

    /// The candidate or the site, as lists show it.
    pub fn target(&self) -> Option<String> {
        self.candidate.clone().or_else(|| Some(format!("site {}", self.site.as_ref()?)))
    }

    /// True if there is no request: the key is cleared by writing `{}`.
    pub fn is_empty(&self) -> bool {
        *self == Failover::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn captured_and_legacy_payloads_are_parsed() {
        for line in [
            r#"{"leader":"pg1"}"#,
            r#"{"leader":"pg2","member":"pg1","scheduled_at":"2027-01-01T00:00:00+00:00"}"#,
            "{}",
        ] {
            assert_eq!(Failover::parse(line.as_bytes()).to_json(), line);
        }
        let legacy = Failover::parse(b"a:b");
        assert_eq!((legacy.leader.as_deref(), legacy.candidate.as_deref()), (Some("a"), Some("b")));
        assert!(Failover::parse(b"").is_empty() && Failover::parse(b"{}").is_empty());
        assert!(Failover::parse(br#"{"leader":null,"member":""}"#).is_empty());
    }
}
