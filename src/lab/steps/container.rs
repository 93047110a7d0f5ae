//! The step `container`.

use super::prelude::*;
use super::{ChangingField, Subject};
use crate::text;

/// Read a node's container: its compose service as it is written, its image and its state.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ContainerStep {
    /// A role or a node.
    pub on: String,
}

impl Action for ContainerStep {
    fn properties(&self) -> Properties {
        const RUNNING: (&str, &str) = ("state", "running");
        Properties {
            targets: &["on"],
            answer_fields: &[
                "environment",
                "image",
                "ports",
                "volumes",
                "networks",
                "depends_on",
                "restart",
                "health",
                "exit_code",
            ],
            subject: Subject::Files(&[
                ChangingField { name: "health", unsettled_while: ("health", "starting") },
                ChangingField { name: "state", unsettled_while: RUNNING },
                ChangingField { name: "exit_code", unsettled_while: RUNNING },
                ChangingField { name: "restarts", unsettled_while: RUNNING },
            ]),
            ..default()
        }
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let summary = text!("читает настройки и состояние контейнера", "reads the container's settings and state");
        Preview::new(summary, json!({"container": {}}), None)
    }
}
