//! The addresses and folders of the nodes, which differ between backends. Steps read them as `nodes`.

use std::path::Path;

use serde_json::{Value, json};

use crate::start::certificates;
use crate::{Deployment, NodeLocation};
use labrun_lab::model::FaultKind;
use labrun_topology::NodePlan;

impl Deployment {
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
        let certificates = folder.join(certificates::FOLDER).display().to_string();
        json!({
            "address": node.address,
            "ports": node.ports().into_iter().map(|(name, port)| (name.to_owned(), json!(port))).collect::<Value>(),
            "dir": dir,
            "data_dir": if node.service.is_plain() { json!(folder.join("data")) } else { config["postgresql"]["data_dir"].clone() },
            "bin_dir": config["postgresql"]["bin_dir"],
            "new_bin_dir": self.plan.new_bin_dir,
            "certificates": certificates::are_for(&self.plan, node).then_some(certificates),
            "can_recreate": self.rules_out(FaultKind::Recreate).is_none(),
        })
    }
}
