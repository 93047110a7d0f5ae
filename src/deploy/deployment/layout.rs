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
        let layout = &self.layout()[node];
        json!({"name": node, "address": layout["address"], "ports": layout["ports"]})
    }

    fn layout_of(&self, node: &NodePlan) -> Value {
        let config: Value =
            node.config().and_then(|file| labrun_lab::yaml::of_patroni(&file.content).ok()).unwrap_or_default();
        let dir = match self.node(&node.name).map(|node| &node.location) {
            Some(NodeLocation::Dir(dir)) => Some(dir.as_path()),
            _ => node.container.as_ref().and_then(|container| container.working_dir.as_ref()).map(Path::new),
        };
        let folder = dir.unwrap_or(Path::new("/"));
        let certificates = folder.join(CERTIFICATES).display().to_string();
        json!({
            "address": node.address,
            "ports": node.ports().into_iter().map(|(name, port)| (name.to_owned(), json!(port))).collect::<Value>(),
            "dir": dir,
            "data_dir": if node.service.is_plain() { json!(folder.join("data")) } else { config["postgresql"]["data_dir"].clone() },
            "bin_dir": config["postgresql"]["bin_dir"],
            "new_bin_dir": self.plan.new_bin_dir,
            "certificates": gets_certificates(&self.plan, node).then_some(certificates),
            "can_recreate": self.rules_out(FaultKind::Recreate).is_none(),
        })
    }
}
