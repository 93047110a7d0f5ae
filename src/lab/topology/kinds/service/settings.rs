//! The settings of a service.

use std::num::NonZeroU16;

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A node that runs any program. Commands, variables and files are templates that can use the addresses of all nodes.
/// With only `ports`, or without any setting, it stands for a service of a student's project.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ServiceNode {
    /// Nodes that must be running before this one starts.
    #[serde(default)]
    pub needs: Vec<String>,
    /// A label for the nodes that fail together [default: the node is its own host].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// A label for the hosts that fail together [default: the zone of its host].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// Whether it is the lab's own client. Students' projects do not have it: labrun starts it in their network.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub client: bool,
    /// What labrun needs to know about it in a student's project.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_project: Option<InProject>,
    /// What runs on it. The local backend needs this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<ServiceProgram>,
    /// The container image [default: Debian with the packages of `program`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// Instead of `image`: a folder with a Dockerfile, in the lab or in its Git repository. Its `.dockerignore` applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub build: Option<String>,
    /// The command in a container, as in Compose [default: that of `program`, or else that of the image].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub command: Vec<Scalar>,
    /// Its files, by their path in the node's folder. Files with an absolute path exist only in containers.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub files: IndexMap<String, ServiceFile>,
    /// Its environment variables. `exec` steps get them, too.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub environment: IndexMap<String, Scalar>,
    /// Its TCP ports by name. The first one is the default of steps.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub ports: IndexMap<String, NonZeroU16>,
    /// The host ports that are forwarded to these ports.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub publish: IndexMap<String, NonZeroU16>,
    /// Its volumes by name, with their path in the node's folder or in the container. Nodes that use the same name share
    /// the volume.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub volumes: IndexMap<String, String>,
    /// How to see that it has started [default: its first port accepts connections].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ready: Option<Readiness>,
    /// The signal that stops it cleanly [default: TERM].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop_signal: Option<StopSignal>,
}

/// A service in a student's project, where it can have any name and any ports.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InProject {
    /// A regular expression for the command line of one of its processes [default: the name of its program].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<String>,
    /// Whether the checks work with any order of the nodes that have the same process and ports.
    #[serde(default)]
    pub interchangeable: bool,
    /// Whether its program rewrites its configuration file, and also works if that file is mounted.
    #[serde(default)]
    pub rewrites_config: bool,
}

/// The program of a service.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ServiceProgram {
    /// The program and its arguments. It runs in the node's folder, without a shell, and must stay in the foreground.
    /// A client needs none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub command: Vec<Scalar>,
    /// The Debian package that contains it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub package: Option<String>,
    /// Other programs that the node needs, each with its package. An absolute path can name any file, with `*` for one folder.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub tools: IndexMap<String, String>,
}

/// A template, a number or a boolean.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Scalar {
    /// A boolean.
    Bool(bool),
    /// A whole number.
    Number(i64),
    /// A template.
    Text(String),
}

impl std::fmt::Display for Scalar {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Scalar::Bool(value) => value.fmt(f),
            Scalar::Number(value) => value.fmt(f),
            Scalar::Text(value) => value.fmt(f),
        }
    }
}

/// A file of a service. It is executable if it starts with `#!`.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum ServiceFile {
    /// The path of a template in the lab's folder.
    Template(String),
    /// One of `template`, `copy` and `text`.
    Source(FileSource),
}

/// Where a file of a service comes from.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FileSource {
    /// The path of a template in the lab's folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<String>,
    /// The path of a file or folder in the lab's folder that is copied unchanged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy: Option<String>,
    /// The template itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// Whether only its owner may read it [default: if it contains a secret]. With `true`, reports hide all of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<bool>,
}

impl ServiceFile {
    /// The long form.
    pub fn source(&self) -> FileSource {
        match self {
            ServiceFile::Template(path) => FileSource { template: Some(path.clone()), ..FileSource::default() },
            ServiceFile::Source(source) => source.clone(),
        }
    }
}

/// How to see that a service has started.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(transform = crate::one_of::exactly_one)]
pub enum Readiness {
    /// An HTTP request succeeds.
    Http(ReadinessRequest),
    /// The port with this name accepts connections.
    Tcp(String),
    /// This command succeeds on the node.
    Exec(Vec<Scalar>),
    /// A line of its log matches this regular expression, and its first port accepts connections.
    Log(String),
}

/// A GET request that shows that a service has started.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReadinessRequest {
    /// The name of the port [default: the first one].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<String>,
    /// The path [default: `/`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The status of the response [default: 200].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 100, max = 599))]
    pub status: Option<u16>,
}

/// A signal that stops a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum StopSignal {
    /// SIGTERM.
    Term,
    /// SIGINT.
    Int,
    /// SIGQUIT.
    Quit,
    /// SIGUSR1.
    Usr1,
}

impl StopSignal {
    /// Its name without `SIG`.
    pub fn name(self) -> &'static str {
        match self {
            StopSignal::Term => "TERM",
            StopSignal::Int => "INT",
            StopSignal::Quit => "QUIT",
            StopSignal::Usr1 => "USR1",
        }
    }
}
