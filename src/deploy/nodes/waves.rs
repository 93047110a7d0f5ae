//! Starts nodes in waves: in parallel within a wave, with any backend.

use labrun_lab::{Text, localized, text};
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;

use crate::nodes::probe;
use crate::nodes::watch::log_excerpt;
use crate::{Backend, DeployError, DeployedNode, NodeStatus, Progress};
use labrun_operation::wait::{Answer, Unmet, until};
use labrun_topology::Service;

/// The time limit until a node's service answers. initdb on a slow disk takes longest.
const NODE_LIMIT: Duration = Duration::from_secs(120);
/// After this many restarts, a service counts as failed.
const MOST_RESTARTS: u32 = 5;

/// Starts all nodes and waits until their services answer. `stopped` are the nodes that are not running yet.
pub async fn up(backend: &dyn Backend, stopped: &[String], progress: &dyn Progress) -> Result<(), DeployError> {
    let deployment = backend.deployment();
    for wave in &deployment.plan.waves {
        let nodes: Vec<&DeployedNode> = wave.iter().map(|name| deployment.known(name)).collect::<Result<_, _>>()?;
        let new: Vec<&str> = wave.iter().map(String::as_str).filter(|name| stopped.iter().any(|s| s == name)).collect();
        if !new.is_empty() {
            progress.routine_stage(&localized!("запускаются: {}", "starting {}", new.join(", ")));
        }
        try_join_all(nodes.iter().map(|node| bring_up(backend, node, progress))).await?;
    }
    Ok(())
}

/// Starts a node and waits until its service answers.
async fn bring_up(backend: &dyn Backend, node: &DeployedNode, progress: &dyn Progress) -> Result<(), DeployError> {
    if matches!(node.service, Service::Haproxy { .. }) {
        leader_for(backend, node, progress).await?;
    }
    backend.start(&node.name).await?;
    until_answers(backend, node, progress).await
}

/// Waits until the service of a started node answers.
pub async fn until_answers(
    backend: &dyn Backend,
    node: &DeployedNode,
    progress: &dyn Progress,
) -> Result<(), DeployError> {
    let begun = Instant::now();
    let answered = until(
        NODE_LIMIT,
        |reason, _| progress.waiting(&format!("{}: {reason}", node.name)),
        || async {
            let before = backend.status(&node.name).await;
            let answer = probe::unready_reason(backend, node).await;
            let now = backend.status(&node.name).await;
            // Another program could answer at the node's address, so check that the node's own service was running
            // before and after.
            let reason = match answer {
                None if runs_on(&before, &now) => return Answer::Done(()),
                None if matches!(node.service, Service::Generic { .. }) => text!(
                    "его программа завершилась; она должна работать на переднем плане, а не как демон",
                    "its program has ended; it must stay in the foreground, and not run as a daemon"
                ),
                None => text!(
                    "по его адресу отвечает другая программа, а его собственная не работает",
                    "another program answers at its address, but its own service is not running"
                ),
                Some(reason) => reason,
            };
            match now {
                Ok(NodeStatus::Running { restarts, .. }) if restarts >= MOST_RESTARTS => Answer::Never(reason),
                Ok(NodeStatus::Failing { last_exit, restarts }) if restarts >= MOST_RESTARTS => {
                    Answer::Never(text!("{last_exit}; {reason}"))
                }
                Ok(_) => Answer::NotYet(reason),
                Err(error) => Answer::NotYet(text!("{reason}; {error}")),
            }
        },
    );
    match answered.await {
        Ok(()) => Ok(()),
        Err(Unmet::TimedOut { after, last }) => Err(not_up(backend, node, after, last).await),
        Err(Unmet::Never(why)) => {
            let last = text!(
                "его программа завершилась с ошибкой {MOST_RESTARTS} раз: {why}",
                "its service has failed {MOST_RESTARTS} times: {why}"
            );
            Err(not_up(backend, node, begun.elapsed(), last).await)
        }
    }
}

/// Whether a node cannot answer yet, because a majority of the DCS's servers is not running.
pub async fn lacks_quorum(backend: &dyn Backend, node: &DeployedNode) -> bool {
    if matches!(node.service, Service::Haproxy { .. } | Service::Generic { .. }) {
        return false;
    }
    let (mut running, mut all) = (0, 0);
    for server in backend.deployment().store_of_node(&node.name) {
        all += 1;
        let status = backend.status(&server.name).await;
        running += usize::from(matches!(status, Ok(NodeStatus::Running { .. })));
    }
    all > 0 && running * 2 <= all
}

/// Whether the same process was running at both checks.
fn runs_on(before: &Result<NodeStatus, DeployError>, now: &Result<NodeStatus, DeployError>) -> bool {
    matches!((before, now), (Ok(before @ NodeStatus::Running { .. }), Ok(now)) if before == now)
}

/// Waits for a leader before HAProxy starts. HAProxy treats all servers as up when it starts, and marks them down after
/// the first failed check. A leader that appears a moment later would then stay down for another `rise` x `inter`.
async fn leader_for(backend: &dyn Backend, proxy: &DeployedNode, progress: &dyn Progress) -> Result<(), DeployError> {
    let nodes: Vec<_> = backend.deployment().main_members().collect();
    let Some(first) = nodes.first() else { return Ok(()) };
    let led = until::<(), (), _, _, _>(
        NODE_LIMIT,
        |reason, _| progress.waiting(&format!("{}: {reason}", proxy.name)),
        || async {
            for node in &nodes {
                if probe::leads(node).await {
                    return Answer::Done(());
                }
            }
            Answer::NotYet(text!("лидера ещё нет", "there is no leader yet"))
        },
    );
    match led.await {
        Err(Unmet::TimedOut { after, last }) => Err(not_up(backend, first, after, last).await),
        _ => Ok(()),
    }
}

async fn not_up(backend: &dyn Backend, node: &DeployedNode, after: Duration, last_status: Text) -> DeployError {
    let evidence = log_excerpt(backend, &node.name).await;
    DeployError::NotUp { node: node.name.as_str().into(), after_s: after.as_secs(), last_status, evidence }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_counts_only_if_the_same_process_is_still_running() {
        let running = |pid| Ok(NodeStatus::Running { pid, restarts: 0 });
        let failing = || Ok(NodeStatus::Failing { last_exit: "exit code 3".into(), restarts: 1 });
        assert!(runs_on(&running(7), &running(7)));
        assert!(!runs_on(&running(7), &running(8)));
        assert!(!runs_on(&running(7), &failing()) && !runs_on(&failing(), &failing()));
        assert!(!runs_on(&Ok(NodeStatus::Stopped), &Ok(NodeStatus::Stopped)));
    }
}
