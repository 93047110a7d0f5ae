//! The step `haproxy`.

use super::prelude::*;
use crate::text;

/// Read HAProxy's statistics.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HaproxyStep {
    /// The HAProxy node [default: `proxy`].
    #[serde(default = "proxy")]
    pub on: String,
}

fn proxy() -> String {
    "proxy".to_owned()
}

impl Action for HaproxyStep {
    fn properties(&self) -> Properties {
        Properties { targets: &["on"], needs: Needs { postgres: 1, haproxy: 1, ..default() }, ..default() }
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        Preview::new(text!("читает статистику HAProxy", "reads HAProxy's statistics"), json!("haproxy"), None)
    }
}
