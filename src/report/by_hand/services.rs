//! The commands that wait until the services of a compose project are ready. Compose only waits for health checks.

use super::nodes::Nodes;
use super::script::{comment, until, word};
use labrun_lab::kinds::service::Readiness;
use labrun_lab::localized;
use labrun_lab::model::Node;
use labrun_record::{NodeFacts, Run};

/// One command for each service whose readiness can be seen and for each plain PostgreSQL, below a comment.
pub fn waits(run: &Run, nodes: &Nodes<'_>) -> Vec<String> {
    let services = run.nodes.iter().filter(|node| nodes.is_service(&node.name));
    let mut waits: Vec<String> = services.filter_map(|node| Some(until(&is_ready(run, nodes, node)?))).collect();
    // A lab without agents has no check that waits for a leader first.
    let servers = run.lab.topology.postgres_nodes().filter(|(_, node)| run.is_plain() && !node.empty);
    let servers = servers.filter_map(|(name, _)| nodes.sql_address(name));
    waits.extend(servers.map(|server| until(&format!("ask {} 'SELECT 1' >/dev/null", word(&server)))));
    if !waits.is_empty() {
        let about = localized!("Ждём, пока сервисы будут готовы.", "Wait until the services are ready.");
        waits.splice(..0, [String::new(), comment(&about)]);
    }
    waits
}

/// The test of the lab's `ready`.
fn is_ready(run: &Run, nodes: &Nodes<'_>, node: &NodeFacts) -> Option<String> {
    let (name, container) = (&node.name, nodes.container(&node.name));
    let listens = |port: u16| format!("listens {} {port}", word(name));
    let first_port = || node.service.named_ports().first().map(|port| listens(port.1));
    let ready = match run.lab.topology.nodes.get(name) {
        Some(Node::Service(service)) => service.ready.as_ref(),
        _ => None,
    };
    match ready {
        Some(Readiness::Http(request)) => {
            let url = nodes.url_at(name, (request.port.as_deref(), false), request.path.as_deref().unwrap_or("/"))?;
            Some(format!("request {} {url} -o /dev/null", request.status.unwrap_or(200)))
        }
        Some(Readiness::Tcp(port)) => node.service.port(port).map(listens),
        // labrun's project has this command as its health check.
        Some(Readiness::Exec(_)) if run.backend != "attached" => Some(format!("is_healthy {container}")),
        Some(Readiness::Log(pattern)) => {
            let logged = format!("log_of {container} 1 -P -e {} && [ -n \"$OUT\" ]", word(pattern));
            Some(first_port().map_or(logged.clone(), |port| format!("{logged} && {port}")))
        }
        _ => first_port(),
    }
}
