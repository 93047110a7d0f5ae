//! The result of the step `container`.

use super::prelude::*;

const STATES: [&str; 7] = ["created", "running", "paused", "restarting", "removing", "exited", "dead"];
const HEALTH: [Option<&str>; 4] = [Some("starting"), Some("healthy"), Some("unhealthy"), None];

/// A service in the project's files, and what the engine says about its container.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ContainerResult {
    /// Its name in the compose file.
    pub service: String,
    /// The published ports.
    pub ports: Vec<PublishedPort>,
    /// `volumes`, `configs` and `secrets`, without a `tmpfs`.
    pub volumes: Vec<Mount>,
    /// Its networks; `default` if it names none.
    pub networks: Vec<String>,
    /// Its dependencies; a node has the lab's name.
    pub depends_on: Vec<String>,
    /// Those with the condition `service_healthy`.
    pub depends_on_healthy: Vec<String>,
    /// Those with the condition `service_completed_successfully`.
    pub depends_on_completed: Vec<String>,
    /// The test of its `healthcheck`.
    pub healthcheck: Option<String>,
    /// `restart`, or the same for `deploy.restart_policy`; `no` if it is not set.
    pub restart: String,
    /// Its own variables as written, with `${…}`; passwords are masked.
    pub environment: IndexMap<String, String>,
    /// The files from which it gets further variables.
    pub env_files: Vec<String>,
    /// The names of all these variables.
    pub variables: Vec<String>,
    /// The text files of the project that contain a password from them or from its secrets.
    pub password_files: Vec<String>,
    /// Its image.
    pub image: ContainerImage,
    /// The lines of the project that determine each field.
    pub written: IndexMap<String, Vec<String>>,
    /// The node.
    pub node: String,
    /// The user with which it starts: that of `user`, or else of the image.
    pub user: String,
    /// Its state.
    #[schemars(extend("enum" = STATES))]
    pub state: String,
    /// The result of its health check, or of the image's.
    #[schemars(extend("enum" = HEALTH))]
    pub health: Option<String>,
    /// Its exit code, if it has ended.
    pub exit_code: Option<i64>,
    /// How often the engine has restarted it.
    pub restarts: i64,
}

/// An item of `ports`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PublishedPort {
    /// The container's port; a range gives each of its first 100 ports.
    pub container: Option<u16>,
    /// The host's port; `none` if the engine chooses it.
    pub host: Option<u16>,
    /// The host's address; `none` for all addresses.
    pub host_ip: Option<String>,
}

/// An item of `volumes`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Mount {
    /// What is mounted.
    pub kind: MountSource,
    /// The volume's name, or a path of the project.
    pub source: Option<String>,
    /// The path in the container.
    pub target: String,
    /// Whether the container may only read it.
    pub read_only: bool,
}

/// What a container mounts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum MountSource {
    Named,
    #[default]
    Anonymous,
    Path,
}

/// The image of a container.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ContainerImage {
    /// Whether the project builds it.
    pub is_built: bool,
    /// The image of the last `FROM` if it is built, otherwise its name.
    pub base: Option<String>,
    /// Its user without the group; `root` if it names none, or 0.
    pub user: String,
    /// The size of its unpacked layers in MB.
    pub size_mb: i64,
}
