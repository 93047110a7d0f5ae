//! Durations in labs.

use std::borrow::Cow;
use std::time::Duration;

use crate::{Text, text};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

/// A duration: an integer and `ms`, `s` or `m` (`500ms`, `10s`, `2m`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Span(pub Duration);

impl Span {
    /// The pattern of the JSON Schema.
    pub const PATTERN: &str = "^[0-9]+(ms|s|m)$";
}

impl TryFrom<String> for Span {
    type Error = Text;

    fn try_from(text: String) -> Result<Self, Text> {
        let bad = || {
            text!(
                "`{text}` — недопустимая длительность (примеры: `500ms`, `10s`, `2m`)",
                "`{text}` is not a valid duration (such as `500ms`, `10s` or `2m`)"
            )
        };
        let digits = text.find(|c: char| !c.is_ascii_digit()).ok_or_else(bad)?;
        let number: u64 = text[..digits].parse().map_err(|_| bad())?;
        let unit = match &text[digits..] {
            "ms" => 1,
            "s" => 1_000,
            "m" => 60_000,
            _ => return Err(bad()),
        };
        number.checked_mul(unit).map(|ms| Span(Duration::from_millis(ms))).ok_or_else(bad)
    }
}

impl JsonSchema for Span {
    fn schema_name() -> Cow<'static, str> {
        "Span".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "pattern": Span::PATTERN,
            "description": "A duration: an integer and `ms`, `s` or `m`."
        })
    }
}

impl From<Span> for String {
    fn from(span: Span) -> String {
        span.to_string()
    }
}

impl std::fmt::Display for Span {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.0.as_millis() {
            ms if ms % 60_000 == 0 && ms > 0 => write!(f, "{}m", ms / 60_000),
            ms if ms % 1_000 == 0 => write!(f, "{}s", ms / 1_000),
            ms => write!(f, "{ms}ms"),
        }
    }
}

/// A time limit: a fixed duration, or a limit that labrun derives from the topology's timing settings (ttl, loop_wait,
/// inter x rise/fall) and shows with its derivation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Deadline {
    /// A derived limit.
    Budget(Budget),
    /// A fixed duration.
    Fixed(Span),
}

/// A time limit that labrun derives from the topology's timing settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Budget {
    /// From any fault until there is a new leader: the lease expires, a node is elected and promoted.
    Failover,
    /// From a change of a node until HAProxy has marked its server up or down.
    Proxy,
    /// From the start of a node until it is a streaming synchronous standby.
    Rejoin,
    /// From a change on the leader until it is visible on a replica.
    Replication,
    /// From the start of a deployment until it is ready.
    Ready,
}
