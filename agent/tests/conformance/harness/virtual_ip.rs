//! Callbacks that move a file between the nodes, as a script does with a virtual IP.

use serde_json::{Value, json};

use super::wait::ensure;
use super::{Cluster, Node, Stage, until};

const SCRIPT: &str = r#"#!/bin/sh
echo "$1 $2" >>callbacks.log
if [ "$1" != on_stop ] && [ "$2" = primary ]; then : >virtual-ip; else rm -f virtual-ip; fi
"#;

/// The part of the nodes' YAML.
pub fn settings(stage: &Stage) -> Value {
    let script = stage.path().join("virtual-ip.sh");
    stage.script(&script, SCRIPT);
    let events = ["on_start", "on_stop", "on_restart", "on_role_change"];
    json!({"postgresql": {"callbacks": Value::from_iter(events.map(|event| (event, script.to_str())))}})
}

pub fn is_on(node: &Node) -> bool {
    node.dir.join("virtual-ip").exists()
}

/// Waits until only the node `leader` has it.
pub async fn moves_to(cluster: &Cluster, leader: usize) {
    until(&format!("only {} has the virtual IP", cluster[leader].name), async || {
        let holders: Vec<_> = cluster.nodes.iter().filter(|node| is_on(node)).map(|node| &node.name).collect();
        ensure(holders == [&cluster[leader].name], || format!("it is on {holders:?}"))
    })
    .await;
}
