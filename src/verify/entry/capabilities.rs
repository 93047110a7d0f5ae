//! Checks, before anything starts, whether a deployment supports everything that a lab does to its nodes.

use super::VerifyError;
use crate::attempt::target::node_of_role;
use crate::runner::known_values;
use labrun_deploy::{Backend, Deployment, NodeAction};
use labrun_lab::model::StepAction;
use labrun_lab::{Loaded, expr};
use labrun_observe::ClusterView;

/// Fails if the deployment does not support a fault or a program of the lab.
pub async fn check(loaded: &Loaded, backend: &dyn Backend) -> Result<(), VerifyError> {
    let deployment = backend.deployment();
    let name = || deployment.name.clone();
    let lacking = loaded.lab.faults().find_map(|fault| Some((fault, backend.lacks(fault)?)));
    if let Some((fault, why)) = lacking {
        return Err(VerifyError::CannotFault { fault: fault.word(), deployment: name(), why });
    }
    if !backend.differs_by_node() || !acts_on_nodes(loaded) {
        return Ok(());
    }
    let view = deployment.observer().look().await;
    for (action, node) in actions(loaded, deployment, &view) {
        if let Some(why) = backend.lacks_on(&node, action) {
            return Err(match action {
                NodeAction::Fault(fault) => VerifyError::CannotFault { fault: fault.word(), deployment: name(), why },
                NodeAction::Exec => VerifyError::CannotExec { deployment: name(), why },
            });
        }
    }
    Ok(())
}

fn acts_on_nodes(loaded: &Loaded) -> bool {
    let checks = loaded.lab.parts.iter().flat_map(|part| &part.checks);
    let mut steps = checks.flat_map(|check| check.check.steps.iter().chain(&check.check.finally));
    steps.any(|step| matches!(step.action, StepAction::Fault(_) | StepAction::Exec(_)))
}

/// What the lab's checks do, and to which node. Nodes that only an earlier step determines are left out.
fn actions(loaded: &Loaded, deployment: &Deployment, view: &ClusterView) -> Vec<(NodeAction, String)> {
    let checks = loaded.lab.parts.iter().flat_map(|part| &part.checks);
    let steps = checks.flat_map(|check| {
        let steps = check.check.steps.iter().chain(&check.check.finally);
        steps.filter(|step| !step.is_optional_fault()).map(move |step| (check, &step.action))
    });
    let mut actions = Vec::new();
    for (check, action) in steps {
        let (action, on) = match action {
            StepAction::Fault(fault) => (NodeAction::Fault(fault.kind), &fault.on),
            StepAction::Exec(exec) => (NodeAction::Exec, &exec.on),
            _ => continue,
        };
        let context = known_values(&loaded.lab, check);
        let on = expr::render(on, &context).unwrap_or_default();
        let each = labrun_lab::model::FaultStep::each_target(&on).into_iter();
        actions.extend(each.flat_map(|on| nodes(on, deployment, view)).map(|node| (action, node)));
    }
    actions
}

/// The nodes that a role or a name selects now.
fn nodes(selector: &str, deployment: &Deployment, view: &ClusterView) -> Vec<String> {
    match selector {
        node if deployment.is_node_instead_of_role(node) => vec![node.to_owned()],
        "leader" | "sync_standby" | "replica" => node_of_role(selector, view).into_iter().collect(),
        "proxy" => deployment.proxy().map(|node| node.name.clone()).into_iter().collect(),
        "dcs" | "dcs_leader" | "dcs_follower" => deployment.dcs_nodes().map(|node| node.name.clone()).collect(),
        name => deployment.node(name).map(|node| node.name.clone()).into_iter().collect(),
    }
}
