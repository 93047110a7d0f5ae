//! The complete description of a deployment. The backend makes no further decisions.
//!
//! Pure functions create a plan from a lab and an address block, and a backend carries it out.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ComposePlan, ConfigFile, Credentials, Service};
use crate::lab::kinds::{Probe, Process};
use crate::lab::model::{AgentKind, Certificate, LabFile, RoleGroup};
use crate::lab::on_disk::{BuildFolder, LargeFile};
use crate::lab::places::{self, Group, Place};

/// The plan of one deployment on one backend.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Plan {
    /// The deployment's name; by default the lab's name.
    pub deployment: String,
    /// The lab's name.
    pub lab: String,
    /// Patroni's `scope`.
    pub scope: String,
    /// Patroni's `namespace` without leading and trailing slashes (default: `service`).
    pub namespace: String,
    /// The database users, with their passwords.
    pub credentials: Credentials,
    /// The timing settings that deadlines are derived from.
    pub timing: Timing,
    /// The nodes, in the order of the lab.
    pub nodes: Vec<NodePlan>,
    /// Names of nodes in waves. The nodes of a wave start in parallel when the previous wave is running.
    pub waves: Vec<Vec<String>>,
    /// The files of the compose project, with the lab's names and ports and with Patroni. They are shown in the report
    /// and can be used without labrun.
    pub project: Vec<ConfigFile>,
    /// Whether labrun's own template has made HAProxy's files in `project`, so that they say what `topology` says.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_builtin_proxy_files: bool,
    /// The images that the docker backend builds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub images: Vec<ImagePlan>,
    /// The certificates to create for each PostgreSQL and etcd node, by name. Their keys are never part of a plan.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub certificates: BTreeMap<String, Certificate>,
    /// The folder with the programs of the new version of PostgreSQL, in a lab with `upgrade`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_bin_dir: Option<String>,
    /// The secrets of the nodes and their files, the longest first. labrun hides them in all its output.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<String>,
    /// The files of an attached `project` that Git ignores. Their text is in no run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ignored_files: Vec<String>,
    /// How the roles of services are recognized, if the lab defines any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<RolesPlan>,
    /// The lab's own clients.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<String>,
    /// The user's own compose project, if the lab has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compose: Option<ComposePlan>,
    /// The lab's `topology`, to name what was edited. Attached clusters and state files of released versions have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topology: Option<serde_json::Value>,
}

impl Plan {
    /// Its hosts, and then its zones.
    pub fn groups(&self) -> Vec<Group> {
        places::groups(self.nodes.iter().map(|node| (node.name.as_str(), node.place.clone())))
    }

    /// Its node of `kind: dns`.
    pub fn moving_name(&self) -> Option<&NodePlan> {
        self.nodes.iter().find(|node| matches!(node.service, Service::Dns { .. }))
    }

    /// The node with this name.
    pub fn node(&self, name: &str) -> Option<&NodePlan> {
        self.nodes.iter().find(|node| node.name == name)
    }
}

/// The roles of services.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolesPlan {
    /// The definitions. Their commands are still templates.
    pub groups: Vec<RoleGroup>,
    /// The lab's values, if a command uses them.
    pub vars: BTreeMap<String, serde_json::Value>,
}

impl RolesPlan {
    /// Those of a lab.
    pub fn of(lab: &LabFile) -> Option<RolesPlan> {
        let groups = lab.topology.roles.clone();
        let uses_vars = groups.iter().flat_map(|group| &group.argv).any(|word| word.contains("vars"));
        let vars = lab.vars.clone().into_iter().filter(|_| uses_vars).collect();
        (!groups.is_empty()).then_some(RolesPlan { groups, vars })
    }
}

/// An image that the docker backend builds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImagePlan {
    /// Its name, without the deployment's name.
    pub name: String,
    /// Its base image; empty if only the engine can tell.
    pub base: String,
    /// The agent in it.
    pub agent: Option<AgentKind>,
    /// The build context; the Dockerfile comes first.
    pub files: Vec<ConfigFile>,
    /// The folder of a lab's own Dockerfile. It replaces all other `files`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder: Option<BuildFolder>,
    /// The contents of those `files` that are large or no text.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub large_files: Vec<LargeFile>,
}

/// A container of the docker backend.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContainerPlan {
    /// Its image, or the name of an [`ImagePlan`] if the deployment builds the image.
    pub image: String,
    /// Its environment, `NAME=VALUE`.
    pub environment: Vec<String>,
    /// Its volumes: the name without the deployment's name, and the mount point.
    pub volumes: Vec<(String, String)>,
    /// The paths of the node's files in the container, except for files in the image.
    pub files: Vec<(String, String)>,
    /// Where to copy labrun-agent, if the image does not contain it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agent: Option<String>,
    /// Its command; if empty, the image's default.
    pub command: Vec<String>,
    /// The engine's health check, for information only.
    pub health: Vec<String>,
    /// Its entry point; if empty, the image's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entrypoint: Vec<String>,
    /// Its working directory, if it is not the image's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub working_dir: Option<String>,
    /// What replaces the user of the image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Whether the engine's init process runs its program.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub init: bool,
    /// Its further names in the network.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub aliases: Vec<String>,
}

/// One node.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NodePlan {
    /// Its name (host name).
    pub name: String,
    /// Its address on this backend.
    pub address: Ipv4Addr,
    /// What runs on it.
    pub service: Service,
    /// Its service in a compose project, if labrun has found it there by what the containers do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compose_service: Option<String>,
    /// The entry points of an HAProxy node; the main one is the first. Empty if it has only the usual one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entry_points: Vec<EntryPoint>,
    /// Host ports that are forwarded to it.
    pub publish: Vec<Publish>,
    /// Nodes that must be running before it starts.
    pub needs: Vec<String>,
    /// Its configuration files for this backend.
    pub files: Vec<ConfigFile>,
    /// The contents of those `files` that are large or no text.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub large_files: Vec<LargeFile>,
    /// Its process, on the local backend. State files of released versions do not contain it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<Process>,
    /// How to see that it answers, if that differs from its kind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ready: Option<Probe>,
    /// The signal that stops it, if that differs from its kind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop_signal: Option<String>,
    /// Its container, on the docker backend, unless Compose creates that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<ContainerPlan>,
    /// Patroni's `scope` of a PostgreSQL node that belongs to another cluster than [`Plan::scope`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// The servers of the store that it belongs to or uses; empty if there is only one store.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub store: Vec<String>,
    /// Its host and its zone.
    #[serde(default, skip_serializing_if = "Place::is_empty")]
    pub place: Place,
    /// The size of the node's disk for data, in MiB, if it is limited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_mib: Option<u32>,
    /// Whether it is a PostgreSQL node that starts without data and without a server.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub starts_empty: bool,
}

impl NodePlan {
    /// A node that labrun does not start.
    pub fn new(name: &str, address: Ipv4Addr, service: Service) -> NodePlan {
        let (entry_points, publish, needs, files) = Default::default();
        let (process, ready, stop_signal, container, cluster, disk_mib) = Default::default();
        let name = name.to_owned();
        NodePlan {
            name,
            address,
            service,
            compose_service: None,
            entry_points,
            publish,
            needs,
            files,
            large_files: Vec::new(),
            process,
            ready,
            stop_signal,
            container,
            cluster,
            store: Vec::new(),
            place: Default::default(),
            disk_mib,
            starts_empty: false,
        }
    }

    /// How to see that it answers.
    pub fn probe(&self) -> Probe {
        self.ready.clone().unwrap_or_else(self.service.description().ready)
    }

    /// The signal that stops it, without `SIG`.
    pub fn stop_signal(&self) -> &str {
        self.stop_signal.as_deref().unwrap_or(self.service.description().stop_signal)
    }

    /// All its ports for clients, by name.
    pub fn ports(&self) -> Vec<(&str, u16)> {
        let others = self.entry_points.iter().filter(|point| point.port != self.service.ports().0);
        let others = others.map(|point| (point.name.as_str(), point.port));
        self.service.named_ports().into_iter().chain(others).collect()
    }

    /// The configuration file of its agent or of etcd. In a container, it is in the root folder.
    pub fn config(&self) -> Option<&ConfigFile> {
        let has_one =
            matches!(self.service, Service::Postgres { .. } | Service::Etcd { .. }) && !self.service.is_plain();
        self.files.iter().find(|file| has_one && file.path.ends_with(".yml"))
    }
}

/// An entry point of an HAProxy node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryPoint {
    /// Its name.
    pub name: String,
    /// The node's port.
    pub port: u16,
    /// The health check that nodes must pass to get its sessions, as a path of the agents' REST API; `None` if this cannot
    /// be predicted.
    pub selects: Option<String>,
}

/// A host port that is forwarded to a port of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publish {
    /// The port on 127.0.0.1.
    pub host_port: u16,
    /// The node's port.
    pub node_port: u16,
}

/// The topology's timing settings, in ms.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Timing {
    /// Patroni's `ttl`.
    pub ttl_ms: u64,
    /// Patroni's `loop_wait`.
    pub loop_wait_ms: u64,
    /// Patroni's `retry_timeout`.
    pub retry_timeout_ms: u64,
    /// HAProxy's `inter`.
    pub inter_ms: u64,
    /// HAProxy's `fall`.
    pub fall: u32,
    /// HAProxy's `rise`.
    pub rise: u32,
    /// Other settings by name, for reports.
    pub other: BTreeMap<String, String>,
    /// The names of the settings, such as `rise`, that were not read from an attached cluster. Their values are only good
    /// for deadlines.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub assumed: Vec<String>,
}

impl Timing {
    /// Whether PostgreSQL has agents. Otherwise their settings are 0.
    pub fn has_agents(&self) -> bool {
        self.ttl_ms > 0
    }

    /// Whether all these settings exist and have the values in effect, so that a text can state them.
    pub fn knows(&self, names: &[&str]) -> bool {
        let exists = |name: &str| match name {
            "inter" | "fall" | "rise" => self.inter_ms > 0,
            "ttl" | "loop_wait" | "retry_timeout" => self.has_agents(),
            _ => true,
        };
        names.iter().all(|name| exists(name) && !self.assumed.iter().any(|assumed| assumed == name))
    }
}
