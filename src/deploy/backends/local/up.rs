//! Prepares the start of nodes: checks that their ports are free and creates their folders.

use super::{Local, addresses, dir_of, node, programs, run_dir, supervisor};
use crate::nodes::waves;
use crate::{DeployError, DeployedNode, Deployment, NodeStatus, Progress};
use labrun_topology::{NodePlan, Plan};

/// Starts all nodes of the plan. Running nodes are not changed.
pub async fn up(backend: &Local, progress: &dyn Progress) -> Result<(), DeployError> {
    let deployment = &backend.deployment;
    let stopped = stopped(deployment)?;
    check_ports(deployment, &stopped)?;
    create_missing(deployment)?;
    waves::up(backend, &stopped, progress).await
}

/// Creates the folders that are missing or incomplete.
pub fn create_missing(deployment: &Deployment) -> Result<(), DeployError> {
    run_dir::make(deployment, &programs::Search::from_env().agent()?)?;
    for plan in &deployment.plan.nodes {
        if !dir_of(deployment.known(&plan.name)?)?.join(node::SPEC_FILE).exists() {
            node::install(deployment, plan)?;
        }
    }
    Ok(())
}

/// The nodes that are not running.
fn stopped(deployment: &Deployment) -> Result<Vec<String>, DeployError> {
    let mut stopped = Vec::new();
    for node in &deployment.nodes {
        if supervisor::status(dir_of(node)?)? == NodeStatus::Stopped {
            stopped.push(node.name.clone());
        }
    }
    Ok(stopped)
}

/// Checks that the ports of all nodes to start are free, before any of them starts.
fn check_ports(deployment: &Deployment, stopped: &[String]) -> Result<(), DeployError> {
    let starting = |node: &&NodePlan| stopped.contains(&node.name);
    let nodes = deployment.plan.nodes.iter().filter(starting).cloned().collect();
    let plan = Plan { nodes, ..deployment.plan.clone() };
    addresses::check_published(&plan)?;
    let nodes = deployment.nodes.iter().filter(|node| stopped.contains(&node.name));
    match addresses::taken(nodes.flat_map(DeployedNode::addresses)) {
        Some(address) => Err(DeployError::NoAddresses { address, holder: addresses::held_by(address) }),
        None => Ok(()),
    }
}
