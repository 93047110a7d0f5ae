//! How the nodes are reached with ssh.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How to control the nodes with your own `ssh`, `sudo` and systemd. What is not given here comes from the
/// configuration of ssh.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SshSettings {
    /// The user on the nodes: root, or one whom `sudo` does not ask for a password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The port of the nodes' ssh servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The configuration file of ssh, as for `ssh -F`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub config: Option<PathBuf>,
    /// The systemd unit of the agent [default: the active one of `patroni` and `labrun-agent`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<String>,
    /// The seconds after which a node undoes a fault by itself [default: 2 × ttl + 60].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo_after: Option<u64>,
}

impl SshSettings {
    /// The seconds after which a node undoes a fault by itself, in a cluster with this `ttl`.
    pub fn undo_after_s(&self, ttl_ms: u64) -> u64 {
        self.undo_after.unwrap_or(2 * ttl_ms.div_ceil(1000) + 60).max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_outlasts_a_failover_by_default() {
        assert_eq!(SshSettings::default().undo_after_s(30_000), 120);
        assert_eq!(SshSettings { undo_after: Some(15), ..SshSettings::default() }.undo_after_s(30_000), 15);
    }
}
