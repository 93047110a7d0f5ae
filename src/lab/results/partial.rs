//! What a result says about its truncated fields.

use super::prelude::*;

/// The truncated fields of a result, by their names.
pub type Partial = IndexMap<String, Truncation>;

/// How much of a field is stored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Truncation {
    /// How much is stored.
    pub kept: u64,
    /// The total.
    pub of: u64,
    /// The unit.
    pub unit: Unit,
}

/// What is missing from a truncated field.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Unit {
    /// The last items of a list.
    #[default]
    Items,
    /// A part of its text, or of the text of its items.
    Bytes,
}

impl Truncation {
    pub fn items(kept: u64, of: u64) -> Truncation {
        Truncation { kept, of, unit: Unit::Items }
    }

    pub fn bytes(kept: u64, of: u64) -> Truncation {
        Truncation { kept, of, unit: Unit::Bytes }
    }
}
