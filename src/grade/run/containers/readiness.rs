//! Waits until the services of a project answer.

use std::time::Instant;

use labrun_attach::Counterparts;
use labrun_deploy::{Deployment, NodeStatus, listening, unready_reason};
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_topology::Service;

use super::{CREATION_LIMIT, PROBE_INTERVAL};

/// Checks expect started services, as after `labrun deploy`. Returns notes about those that do not answer in time.
pub(super) async fn until_services_answer(deployment: &Deployment, found: &Counterparts) -> Vec<Text> {
    let (backend, deadline) = (deployment.backend(), Instant::now() + CREATION_LIMIT);
    let mut notes = Vec::new();
    for node in deployment
        .nodes
        .iter()
        .filter(|node| matches!(node.service, Service::Generic { .. }) || node.service.is_plain())
    {
        // The search for the nodes has already waited for their ports.
        let is_overdue = found.nodes.iter().any(|it| it.node == node.name && !it.is_listening);
        while let Some(why) = unready_reason(&*backend, node).await {
            // The diagnosis explains a service that has ended.
            if matches!(backend.status(&node.name).await, Ok(NodeStatus::Stopped)) {
                break;
            }
            if is_overdue || Instant::now() > deadline {
                let name = &node.name;
                notes.push(text!(
                    "сервис {name} не был готов к началу проверок: {why}",
                    "the service {name} was not ready when the checks began: {why}"
                ));
                notes.extend(listening(&*backend, name).await.map(|found| found.text()));
                break;
            }
            tokio::time::sleep(PROBE_INTERVAL).await;
        }
    }
    notes
}
