//! What a command needs from the launcher. The command line works this out, since it knows the options.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;

use crate::containers::Port;
use crate::equipment::{Access, Equipment};
use crate::folders::Wanted;

/// A command of the user.
#[derive(Debug, Clone, Default)]
pub struct Command {
    /// Its arguments, with the paths of a container.
    pub arguments: Vec<String>,
    /// The absolute paths that it uses.
    pub paths: Vec<Wanted>,
    /// Those of them that it expects in the home folder.
    pub home_files: Vec<PathBuf>,
    /// Variables that the launcher sets for it.
    pub environment: BTreeMap<String, String>,
    /// The names of further variables of the user that it reads.
    pub variables: BTreeSet<String>,
    /// Whether it may read its standard input. Other commands leave the input to the next program.
    pub reads_input: bool,
    /// Whether it only prints a little and ends by itself, so that it needs no signals.
    pub is_brief: bool,
    /// Whether it prints JSON.
    pub is_json: bool,
    /// The file that it writes for the browser, if it serves a page.
    pub page_link: Option<PathBuf>,
    /// The memory for the servers that it starts.
    pub memory_mib: u64,
}

/// Where a command runs.
#[derive(Debug, Clone)]
pub enum Action {
    /// In a container that ends with it.
    Once(Equipment),
    /// It creates or edits a deployment.
    Deploy(Deploy),
    /// It works with the deployment in this folder.
    Use(PathBuf, Session),
    /// It finds a cluster that labrun has not started, and makes it a deployment in this output folder.
    Attach(PathBuf, Access, Session),
    /// It removes the deployments in these folders.
    Destroy(Vec<PathBuf>),
}

/// A command that creates or edits a deployment.
#[derive(Debug, Clone)]
pub struct Deploy {
    /// The deployment's folder.
    pub dir: PathBuf,
    /// What a new deployment of the lab needs.
    pub equipment: Equipment,
    /// The ports that the lab publishes.
    pub ports: Vec<Port>,
    /// Whether it deletes an existing deployment.
    pub replaces: bool,
    /// Whether it takes other ports if these are in use.
    pub may_move_ports: bool,
}

/// What a command keeps open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Session {
    /// Nothing.
    None,
    /// A process that later commands talk to, as in step-by-step mode.
    Background,
    /// The live page, at this address of the computer. The port 0 stands for any.
    Page(SocketAddr),
}
