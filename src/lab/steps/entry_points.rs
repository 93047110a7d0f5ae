//! The step `entry_points`.

use super::prelude::*;
use crate::text;

/// Test every entry point of HAProxy and PgBouncer for the first cluster. Its sessions must reach the nodes that it is declared
/// for, and one for writes needs a way to every possible leader.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EntryPointsStep {}

impl EntryPointsStep {
    /// The query that shows a reader where a session has arrived.
    pub const QUERY: &str = "SELECT inet_server_addr(), pg_is_in_recovery()";
}

impl Action for EntryPointsStep {
    fn properties(&self) -> Properties {
        Properties { needs: Needs::cluster(1), ..default() }
    }

    fn expectations(&self) -> Vec<String> {
        vec!["failed == []".to_owned()]
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let summary = text!("открывает сеансы через каждую точку входа", "opens sessions through every entry point");
        Preview::new(summary, json!("entry_points"), None)
    }
}
