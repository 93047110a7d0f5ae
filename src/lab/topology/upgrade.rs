//! Two major versions of PostgreSQL in one lab.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A newer major version of PostgreSQL, which all PostgreSQL nodes have in addition to the old one.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Upgrade {
    /// The version that is installed in containers. Local nodes use the two newest versions of the machine.
    #[schemars(range(min = 14, max = 99))]
    pub to: u32,
}

/// One of the two versions in a lab with `upgrade`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PostgresVersion {
    /// The version before the upgrade.
    Old,
    /// The version after the upgrade.
    New,
}
