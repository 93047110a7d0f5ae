//! The addresses and folders of the nodes, which differ between backends. Steps read them as `nodes`.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::{Deployment, NodeLocation};
use labrun_lab::model::FaultKind;
use labrun_topology::{NodePlan, Plan, Service};

/// The folder of the certificates: in the deployment's folder, and beside a node's configuration file.
pub const CERTIFICATES: &str = "certificates";
/// The certificate of their authority, in that folder.
pub const AUTHORITY_FILE: &str = "ca.crt";

/// Whether the node gets certificates.
pub fn gets_certificates(plan: &Plan, node: &NodePlan) -> bool {
    !plan.certificates.is_empty() && (node.config().is_some() || matches!(node.service, Service::Generic { .. }))
}

/// The folders of a node.
pub struct NodeFolders {
    /// The one with its files, unless that is the root folder of a container.
    dir: Option<PathBuf>,
    /// PostgreSQL's data directory.
    pub data_dir: Option<PathBuf>,
    /// PostgreSQL's programs, if the agent's file names their folder.
    pub bin_dir: Option<PathBuf>,
}

impl NodeFolders {
    /// The path of one of the node's files.
    pub fn path_of(&self, name: &str) -> PathBuf {
        self.dir.as_deref().unwrap_or(Path::new("/")).join(name)
    }
}

impl Deployment {
    /// The file with the certificate of its authority. It exists if the lab has `certificates`.
    pub fn authority_file(&self) -> PathBuf {
        self.dir.join(CERTIFICATES).join(AUTHORITY_FILE)
    }

    /// The value of `nodes` in a check.
    pub fn layout(&self) -> Value {
        self.plan.nodes.iter().map(|node| (node.name.clone(), self.layout_of(node))).collect()
    }

    /// The value of `to` in a command that is meant for this node.
    pub fn addressee(&self, node: &str) -> Value {
        let planned = self.planned(node);
        json!({"name": node, "address": planned.map(|it| it.address), "ports": planned.map(ports_of)})
    }

    /// The folders of a node, as its own programs see them.
    pub(crate) fn folders_of(&self, node: &NodePlan) -> NodeFolders {
        let dir = match self.node(&node.name).map(|node| &node.location) {
            Some(NodeLocation::Dir(dir)) => Some(dir.clone()),
            _ => node.container.as_ref().and_then(|container| container.working_dir.as_ref()).map(PathBuf::from),
        };
        let config: Value =
            node.config().and_then(|file| labrun_lab::yaml::of_patroni(&file.content).ok()).unwrap_or_default();
        let mut folders = NodeFolders {
            dir,
            data_dir: config["postgresql"]["data_dir"].as_str().map(PathBuf::from),
            bin_dir: config["postgresql"]["bin_dir"].as_str().map(PathBuf::from),
        };
        if node.service.is_plain() {
            folders.data_dir = Some(folders.path_of("data"));
        }
        folders
    }

    fn layout_of(&self, node: &NodePlan) -> Value {
        let folders = self.folders_of(node);
        json!({
            "address": node.address,
            "ports": ports_of(node),
            "dir": folders.dir,
            "data_dir": folders.data_dir,
            "bin_dir": folders.bin_dir,
            "new_bin_dir": self.plan.new_bin_dir,
            "certificates": gets_certificates(&self.plan, node).then(|| folders.path_of(CERTIFICATES)),
            "can_recreate": self.rules_out(FaultKind::Recreate).is_none(),
        })
    }
}

fn ports_of(node: &NodePlan) -> Value {
    node.ports().into_iter().collect()
}
