//! The step `cluster`.

use super::prelude::*;
use crate::text;
use crate::types::cluster;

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

    fn result_type() -> Type {
        Type::record([
            field("cluster", cluster::cluster(), "the state of the cluster"),
            field("proxy", cluster::proxy(), "the servers of HAProxy; without an answer, none is up"),
        ])
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let parts = "DCS, REST, pg_stat_replication, HAProxy";
        let summary =
            text!("запрашивает состояние всего кластера: {parts}", "queries the state of the whole cluster: {parts}");
        Preview::new(summary, json!("cluster"), None)
    }

    fn sections(_: &str) -> Vec<ResultSection> {
        vec![ResultSection::new("`cluster`, `wait`", "ClusterStep", Self::result_type())]
    }
}
