//! The certificates that labrun creates for the nodes of a lab.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A certificate. Each PostgreSQL node with an agent, etcd node and service gets its own, with a new key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// The number of days from the deployment until it expires. With 0 or less, it has already expired.
    #[schemars(range(min = -3650, max = 3650))]
    pub days: i16,
    /// The host names and addresses for which it is valid [default: those of its node, `localhost` and 127.0.0.1].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// Whether it is signed with its own key instead of that of the lab's certificate authority [default: false].
    #[serde(default)]
    pub self_signed: bool,
}

impl Certificate {
    /// The name of the certificate of the lab's certificate authority.
    pub const AUTHORITY: &str = "ca";
}
