//! The step `cluster`.

use super::prelude::*;
use crate::text;

/// Read the state of the cluster.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClusterStep {
    /// The cluster (its `scope`), in a lab with several clusters; a template [default: the first one].
    #[serde(default)]
    pub of: Option<String>,
    /// Also run `patronictl list` for the report. That waits up to 12 s until it shows the same roles.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub list: bool,
}

impl Action for ClusterStep {
    fn properties(&self) -> Properties {
        Properties { templates: &["of"], clusters: &["of"], needs: Needs::cluster(1), ..default() }
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let parts = "DCS, REST, pg_stat_replication, HAProxy";
        let summary =
            text!("запрашивает состояние всего кластера: {parts}", "queries the state of the whole cluster: {parts}");
        Preview::new(summary, json!("cluster"), None)
    }
}
