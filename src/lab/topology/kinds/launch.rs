//! How a node is started: as a local process, or in a container. The backends carry this out for every kind of node.

use std::path::Path;

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::AgentKind;
use crate::files::new_folder::mode;
use crate::on_disk::BuildFolder;

/// The file name of labrun-agent in a build context or a compose project.
pub const AGENT_FILE: &str = "labrun-agent";

/// A file rendered by labrun.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigFile {
    /// Its path relative to the folder of the node or project; never absolute, never with `..`.
    pub path: String,
    /// Its content.
    pub content: String,
    /// Whether it contains a secret. If so, only its owner can read it.
    pub secret: bool,
}

impl ConfigFile {
    /// A file without secrets.
    pub fn plain(path: impl Into<String>, content: String) -> ConfigFile {
        ConfigFile { path: path.into(), content, secret: false }
    }

    /// Its permissions.
    pub fn mode(&self) -> u32 {
        mode(&self.content, self.secret)
    }
}

/// The folders of the local backend.
#[derive(Debug, Clone, Copy)]
pub struct LocalFolders<'a> {
    /// The folder that contains a folder for every node.
    pub nodes: &'a Path,
    /// The folder of PostgreSQL's programs.
    pub postgres_bin: &'a Path,
    /// The same for the new version, in a lab with `upgrade`.
    pub new_postgres_bin: &'a Path,
}

/// The process of a node on the local backend. It runs in the node's folder.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Process {
    /// Its program and arguments.
    pub command: Vec<Argument>,
    /// What must be installed.
    pub requires: Vec<Requirement>,
    /// Its own environment variables.
    pub environment: IndexMap<String, String>,
    /// The folders that it shares with other nodes.
    pub volumes: Vec<SharedFolder>,
    /// Files that prevent its start if it was killed while creating them.
    pub truncated: Vec<TruncatedFiles>,
}

/// A word of a command. The backend knows where programs are installed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Argument {
    /// This text.
    Text(String),
    /// The path of a required program.
    Program(String),
    /// The path of labrun-agent.
    Agent,
    /// The class path of ZooKeeper.
    ZookeeperJars,
}

impl<T: AsRef<str>> From<T> for Argument {
    fn from(text: T) -> Argument {
        Argument::Text(text.as_ref().to_owned())
    }
}

/// Something that must be installed on the machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Requirement {
    /// The programs of PostgreSQL.
    Postgres,
    /// The jars of ZooKeeper.
    ZookeeperJars,
    /// One program.
    Program(Program),
}

/// A program that must be installed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Program {
    /// Its file name, or its absolute path.
    pub file: String,
    /// Its name in texts.
    pub title: String,
    /// The environment variable that can name another path. Without one, the node finds the program in its `PATH`.
    pub variable: Option<String>,
    /// The command that installs it; empty if that is not known. Plans are compared, so it must not depend on the language.
    pub install: String,
    /// The argument with which it prints its version. Without one, `labrun doctor` does not run it.
    pub version: Option<String>,
}

impl Program {
    /// A program from a Debian package that `LABRUN_FILE` can replace.
    pub fn packaged(file: &str, title: &str, package: &str, version: &str) -> Program {
        Program {
            file: file.to_owned(),
            title: title.to_owned(),
            variable: Some(format!("LABRUN_{}", file.to_uppercase().replace('-', "_"))),
            install: format!("apt-get install {package}"),
            version: Some(version.to_owned()),
        }
    }
}

impl Process {
    /// A process that needs only its program.
    pub fn of(program: Program, arguments: impl IntoIterator<Item = impl Into<Argument>>) -> Process {
        let command =
            [Argument::Program(program.file.clone())].into_iter().chain(arguments.into_iter().map(Into::into));
        Process { command: command.collect(), requires: vec![Requirement::Program(program)], ..Process::default() }
    }
}

/// A folder beside the nodes' folders.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedFolder {
    /// Its name. It starts with a dot, so no node can have it.
    pub folder: String,
    /// The path of a link to it in the node's folder.
    pub link: Option<String>,
}

/// Files that are removed before a start if they are shorter than their header.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TruncatedFiles {
    /// Their folder.
    pub dir: String,
    /// The start of their names.
    pub prefix: String,
    /// The size of the header, in bytes.
    pub header: u64,
}

/// What a container is planned for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// The compose project in reports, which needs no program of labrun.
    Report,
    /// The exported compose project, with everything that the lab has.
    Export,
    /// The docker backend, with the agent that the lab selects.
    Backend,
}

/// The container of a node.
#[derive(Debug, Clone, Default)]
pub struct Container {
    /// Its image, or the name for the image that is built.
    pub image: String,
    /// How its image is built.
    pub build: Option<Build>,
    /// Its environment.
    pub environment: Map<String, Value>,
    /// Its named volumes with their mount points.
    pub volumes: Vec<(String, String)>,
    /// Its files outside of the image, with their paths in the container.
    pub mounts: Vec<(ConfigFile, String)>,
    /// The path of labrun-agent, if it is needed and the image does not contain it.
    pub agent: Option<String>,
    /// What replaces the entry point of the image.
    pub entrypoint: Vec<String>,
    /// What replaces the command of the image.
    pub command: Vec<String>,
    /// What replaces the working directory of the image.
    pub working_dir: Option<String>,
    /// What replaces the user of the image.
    pub user: Option<String>,
    /// Whether the engine's init process runs the program, forwards signals and reaps orphans.
    pub init: bool,
    /// The engine's health check.
    pub health: Vec<String>,
}

/// How an image is built. Nodes with the same name for their image share it, and each adds its files.
#[derive(Debug, Clone)]
pub struct Build {
    /// The base image; empty if only the engine can tell.
    pub base: String,
    /// The agent in it.
    pub agent: Option<AgentKind>,
    /// The build context in the compose project; `None` for the project's own folder.
    pub context: Option<String>,
    /// The Dockerfile, in the context.
    pub dockerfile: ConfigFile,
    /// The other files of the context. With a `folder`, they are only the texts that a report can show.
    pub files: Vec<ConfigFile>,
    /// The whole context, if the lab has its own Dockerfile.
    pub folder: Option<BuildFolder>,
}

/// The words of a command that needs no quotes.
pub(super) fn words(command: &str) -> Vec<String> {
    command.split_whitespace().map(str::to_owned).collect()
}

/// Removes keys whose value is null.
pub(super) fn without_nulls(value: Value) -> Value {
    match value {
        Value::Object(map) => map.into_iter().filter(|(_, value)| !value.is_null()).collect(),
        other => other,
    }
}
