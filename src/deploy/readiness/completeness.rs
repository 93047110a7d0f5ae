//! Checks that a deployment is complete, before a verification. On an incomplete one, all checks would only report
//! that.

use crate::{BackendKind, DeployError, Deployment, NodeStatus, Options, Phase};
use labrun_lab::{Text, text};

/// The existence of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum NodeState {
    /// It is running, or a fault stopped it, which will be undone.
    Present,
    /// It is not running.
    Stopped,
    /// It was never created, or it was removed.
    Missing,
}

/// Fails for a deployment that was not started completely, or of which nothing is left. Stopped nodes and clusters that
/// are not ready are reported by the checks instead. `faulty` are the nodes with active faults.
pub async fn check_complete(deployment: &Deployment, faulty: &[String]) -> Result<(), DeployError> {
    let backend = deployment.backend();
    let mut nodes = Vec::new();
    for node in &deployment.nodes {
        let state = match backend.status(&node.name).await {
            Ok(NodeStatus::Stopped) if !faulty.contains(&node.name) => NodeState::Stopped,
            Ok(_) => NodeState::Present,
            Err(DeployError::Engine(error)) if error.is_missing() => NodeState::Missing,
            Err(error) => return Err(error),
        };
        nodes.push((node.name.as_str(), state));
    }
    incomplete_reason(deployment.phase, &nodes).map_or(Ok(()), |why| {
        Err(DeployError::Incomplete { deployment: deployment.name.clone(), why, help: help(deployment) })
    })
}

/// Whether all nodes are running.
pub async fn all_run(deployment: &Deployment) -> Result<bool, DeployError> {
    let backend = deployment.backend();
    for node in &deployment.nodes {
        match backend.status(&node.name).await {
            Ok(NodeStatus::Running { .. }) => {}
            Ok(_) => return Ok(false),
            Err(DeployError::Engine(error)) if error.is_missing() => return Ok(false),
            Err(error) => return Err(error),
        }
    }
    Ok(true)
}

/// What to do if all nodes are stopped, as after a restart of the computer. Waiting does not help then.
pub async fn advice_if_stopped(deployment: &Deployment) -> Option<Text> {
    let backend = deployment.backend();
    for node in &deployment.nodes {
        if !matches!(backend.status(&node.name).await, Ok(NodeStatus::Stopped)) {
            return None;
        }
    }
    let (name, help) = (&deployment.name, help(deployment));
    Some(text!("{name} остановлен; {help}", "{name} is stopped; {help}"))
}

/// Why the deployment is incomplete.
fn incomplete_reason(phase: Phase, nodes: &[(&str, NodeState)]) -> Option<Text> {
    let names = |state: NodeState| {
        let names = nodes.iter().filter(|node| node.1 == state).map(|node| node.0);
        names.collect::<Vec<_>>()
    };
    let (stopped, missing) = (names(NodeState::Stopped), names(NodeState::Missing));
    match phase {
        Phase::Destroying => Some(text!("он частично удалён", "it is partly removed")),
        _ if missing.len() == nodes.len() => Some(text!("нет ни одного его узла", "none of its nodes exists")),
        _ if !missing.is_empty() => Some(text!("нет узлов: {}", "missing nodes: {}", missing.join(", "))),
        _ if stopped.len() == nodes.len() => {
            Some(text!("не работает ни один его узел", "none of its nodes is running"))
        }
        Phase::Deploying | Phase::Failed if !stopped.is_empty() => Some(text!(
            "он запущен не полностью; не работают: {}",
            "it was not started completely; these nodes are not running: {}",
            stopped.join(", ")
        )),
        _ => None,
    }
}

fn help(deployment: &Deployment) -> Text {
    match (deployment.phase, deployment.kind()) {
        (Phase::Destroying, _) => text!(
            "удалите остальное вместе с данными: labrun destroy --name {}",
            "finish the removal, which deletes the data: labrun destroy --name {}",
            deployment.name
        ),
        (_, BackendKind::Attached) => text!(
            "запустите весь кластер снова и подключитесь ещё раз",
            "start the whole cluster again, and attach again"
        ),
        (_, BackendKind::Local | BackendKind::Docker) => {
            text!("запустите его: {}", "start it: {}", command(deployment))
        }
    }
}

/// The command that deploys it with the same options.
pub fn command(deployment: &Deployment) -> String {
    let Options { port_offset, publish, user, publish_on, backend } = &deployment.options;
    let mut words = vec![format!("labrun deploy {}", crate::paths::quoted(deployment.lab_source.as_ref()))];
    let mut option = |is_set: bool, text: String| words.extend(is_set.then_some(text));
    option(deployment.name != deployment.plan.lab, format!("--name {}", deployment.name));
    option(*backend != BackendKind::Local, format!("--backend {}", backend.name()));
    option(*port_offset != 0, format!("--port-offset {port_offset}"));
    option(!publish, "--no-publish".to_owned());
    option(user.is_some(), format!("--user {}", user.as_deref().unwrap_or_default()));
    words.extend(publish_on.map(|address| format!("--publish-on {address}")));
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    #[test]
    fn missing_nodes_are_named_and_stopped_ones_are_left_to_the_checks() {
        use NodeState::{Missing, Present, Stopped};
        let of = |phase, [zoo, db]: [NodeState; 2]| {
            incomplete_reason(phase, &[("zoo", zoo), ("db", db)]).unwrap_or_default()
        };
        assert_eq!(of(Phase::Ready, [Present, Present]), "");
        assert_eq!(of(Phase::Ready, [Present, Stopped]), "");
        assert_eq!(of(Phase::Ready, [Stopped, Stopped]), "none of its nodes is running");
        assert_eq!(of(Phase::Ready, [Present, Missing]), "missing nodes: db");
        assert_eq!(of(Phase::Ready, [Missing, Missing]), "none of its nodes exists");
        assert_eq!(of(Phase::Destroying, [Present, Present]), "it is partly removed");
        for phase in [Phase::Deploying, Phase::Failed] {
            assert_eq!(of(phase, [Present, Present]), "", "the checks report why it is not ready");
            assert!(of(phase, [Present, Stopped]).en().ends_with("these nodes are not running: db"));
        }
    }

    #[test]
    fn the_help_contains_the_command_to_deploy_it_again() {
        let mut deployment = testing::deployment();
        assert_eq!(help(&deployment), "start it: labrun deploy builtin:ha-postgres");
        deployment.name = "mine".to_owned();
        deployment.options = Options { port_offset: 100, publish: false, ..deployment.options };
        deployment.options.backend = BackendKind::Docker;
        let all =
            "start it: labrun deploy builtin:ha-postgres --name mine --backend docker --port-offset 100 --no-publish";
        assert_eq!(help(&deployment).en(), all);
    }
}
