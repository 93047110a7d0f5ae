//! A mistake that the step `application` has found.

use crate::results::prelude::*;
use crate::steps::FindingKind;

/// A mistake, with its evidence in words.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    /// The class of the mistake.
    pub kind: FindingKind,
    /// What labrun saw.
    #[serde(serialize_with = "crate::bilingual")]
    pub seen: Text,
    /// The general remedy.
    #[serde(serialize_with = "crate::bilingual")]
    pub remedy: Text,
    /// The line of a lab that accepts it, if there is one.
    #[serde(default)]
    pub accepted_by: Option<String>,
}

impl Finding {
    pub fn new(kind: FindingKind, seen: Text) -> Finding {
        Finding { kind, seen, remedy: kind.remedy(), accepted_by: None }
    }
}
