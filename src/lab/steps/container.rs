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

const STATES: &[&str] = &["created", "running", "paused", "restarting", "removing", "exited", "dead"];
const HEALTH: &[&str] = &["starting", "healthy", "unhealthy"];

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

    fn result_type() -> Type {
        let texts = || Type::list(Type::Text);
        let port = Type::record([
            or_none("container", Type::Number, "the container's port; a range gives each of its first 100 ports"),
            or_none("host", Type::Number, "the host's port; `none` if the engine chooses it"),
            or_none("host_ip", Type::Text, "the host's address; `none` for all addresses"),
        ]);
        let volume = Type::record([
            field("kind", Type::Word(&["named", "anonymous", "path"]), "what is mounted"),
            or_none("source", Type::Text, "the volume's name, or a path of the project"),
            field("target", Type::Text, "the path in the container"),
            field("read_only", Type::Bool, "whether the container may only read it"),
        ]);
        let image = Type::record([
            field("is_built", Type::Bool, "whether the project builds it"),
            or_none("base", Type::Text, "the image of the last `FROM` if it is built, otherwise its name"),
            field("user", Type::Text, "its user without the group; `root` if it names none, or 0"),
            field("size_mb", Type::Number, "the size of its unpacked layers in MB"),
        ]);
        Type::record([
            field("node", Type::Text, "the node"),
            field("service", Type::Text, "its name in the compose file"),
            field("ports", Type::list(port), "the published ports"),
            field("volumes", Type::list(volume), "`volumes`, `configs` and `secrets`, without a `tmpfs`"),
            field("networks", texts(), "its networks; `default` if it names none"),
            field("depends_on", texts(), "its dependencies; a node has the lab's name"),
            field("depends_on_healthy", texts(), "those with the condition `service_healthy`"),
            field("depends_on_completed", texts(), "those with the condition `service_completed_successfully`"),
            or_none("healthcheck", Type::Text, "the test of its `healthcheck`"),
            field("restart", Type::Text, "`restart`, or the same for `deploy.restart_policy`; `no` if it is not set"),
            field(
                "environment",
                Type::map(Type::Text),
                "its own variables as written, with `${…}`; passwords are masked",
            ),
            field("env_files", texts(), "the files from which it gets further variables"),
            field("variables", texts(), "the names of all these variables"),
            field(
                "password_files",
                texts(),
                "the text files of the project that contain a password from them or from its secrets",
            ),
            field("image", image, "its image"),
            field("user", Type::Text, "the user with which it starts: that of `user`, or else of the image"),
            field("state", Type::Word(STATES), "its state"),
            or_none("health", Type::Word(HEALTH), "the result of its health check, or of the image's"),
            or_none("exit_code", Type::Number, "its exit code, if it has ended"),
            field("restarts", Type::Number, "how often the engine has restarted it"),
            field("written", Type::map(texts()), "the lines of the project that determine each field"),
        ])
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let summary = text!("читает настройки и состояние контейнера", "reads the container's settings and state");
        Preview::new(summary, json!({"container": {}}), None)
    }
}
