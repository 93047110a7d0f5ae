//! Waits until the whole cluster is ready. If it does not become ready, the error shows the probable cause.

use labrun_lab::{Text, text};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::nodes::watch::log_excerpt;
use crate::{DeployError, DeployedNode, Deployment, NodeStatus, Progress};
use labrun_observe::{ClusterView, NotReady, SuspectedCause, not_ready};
use labrun_operation::wait::{Answer, Unmet, until};
use labrun_topology::Service;

/// Waits until every cluster is ready.
pub async fn until_ready(deployment: &Deployment, limit: Duration, progress: &dyn Progress) -> Result<(), DeployError> {
    let observers = deployment.observers();
    let last: Mutex<Option<(ClusterView, NotReady)>> = Mutex::new(None);
    let ready = until::<(), (), _, _, _>(
        limit,
        |reason, _| progress.waiting(reason),
        || async {
            for observer in &observers {
                let view = observer.look().await;
                if let Some(found) = not_ready(&view, observer.proxy_page()) {
                    let why = found.why.clone();
                    *last.lock().unwrap_or_else(PoisonError::into_inner) = Some((view, found));
                    return Answer::NotYet(why);
                }
            }
            Answer::Done(())
        },
    );
    let Err(Unmet::TimedOut { after, last: last_status }) = ready.await else { return Ok(()) };
    let last = last.into_inner().unwrap_or_else(PoisonError::into_inner);
    let (view, suspects) = last.map(|(view, found)| (view, found.suspects)).unwrap_or_default();
    let evidence = evidence(deployment, &view, &suspects).await;
    Err(DeployError::NotUp {
        node: text!("кластер", "the cluster"), after_s: after.as_secs(), last_status, evidence
    })
}

/// The status of each suspected node, with an excerpt of its log.
pub async fn evidence(deployment: &Deployment, view: &ClusterView, suspects: &[SuspectedCause]) -> Text {
    let backend = deployment.backend();
    let mut evidence = Vec::new();
    for node in nodes(deployment, suspects) {
        let process = backend.status(&node.name).await.ok();
        let log = log_excerpt(&*backend, &node.name).await;
        evidence.push(text!("{}; {log}", doing(node, process.as_ref(), view)));
    }
    Text::join(&evidence, "\n\n")
}

/// The nodes that are possible causes, without duplicates.
fn nodes<'d>(deployment: &'d Deployment, suspects: &[SuspectedCause]) -> Vec<&'d DeployedNode> {
    let mut all: Vec<&DeployedNode> = Vec::new();
    for one in suspects {
        let found: Vec<&DeployedNode> = match one {
            SuspectedCause::Node(name) => deployment.node(name).into_iter().collect(),
            SuspectedCause::Dcs => deployment.dcs_nodes().collect(),
            SuspectedCause::Proxy => deployment.proxy().into_iter().collect(),
        };
        all.extend(found);
    }
    let mut seen = std::collections::BTreeSet::new();
    all.retain(|node| seen.insert(node.name.as_str()));
    all
}

/// Describes the status of a node, from its process and from its own reports.
fn doing(node: &DeployedNode, process: Option<&NodeStatus>, view: &ClusterView) -> Text {
    let process = match process {
        Some(NodeStatus::Running { restarts: 0, .. }) => text!("работает", "runs"),
        Some(NodeStatus::Running { restarts, .. }) => {
            text!("работает, число перезапусков: {restarts}", "is running, was restarted {restarts} times")
        }
        Some(NodeStatus::Frozen) => text!("заморожен", "is frozen"),
        Some(NodeStatus::Stopped) => text!("остановлен", "is stopped"),
        Some(NodeStatus::Failing { last_exit, .. }) => {
            text!("не может запуститься ({last_exit})", "keeps failing ({last_exit})")
        }
        None => text!("в неизвестном состоянии", "has an unknown status"),
    };
    let says = match (&node.service, view.member(&node.name), &view.proxy) {
        (Service::Postgres { .. }, Some(member), _) => {
            let timeline = member
                .timeline
                .map(|timeline| text!(", линия времени {timeline}", ", timeline {timeline}"))
                .unwrap_or_default();
            format!("; {} ({}){timeline}", member.state, member.role)
        }
        (Service::Haproxy { .. }, _, Some(proxy)) => {
            let servers = proxy
                .servers
                .iter()
                .map(|s| text!("{} {}, проверка {}", "{} {}, check {}", s.name, s.status, s.check()));
            format!("; {}", Text::join(&servers.collect::<Vec<_>>(), "; "))
        }
        _ => String::new(),
    };
    text!("{} {process}{says}", node.name)
}

/// The time limit from the start of the nodes until a new cluster is ready. It includes the expiry of a lease, the time
/// in which the proxy marks a server down and up again, and a minute for every node.
pub fn ready_limit(deployment: &Deployment) -> Duration {
    let timing = deployment.timing();
    let proxy = timing.inter_ms * u64::from(timing.fall + timing.rise);
    Duration::from_millis(60_000 + timing.ttl_ms + timing.loop_wait_ms + proxy)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::deployment;
    use labrun_observe::{MemberView, ProxyView, ServerView};

    fn names(suspects: &[SuspectedCause]) -> Vec<String> {
        nodes(&deployment(), suspects).iter().map(|node| node.name.clone()).collect()
    }

    #[test]
    fn every_possible_cause_is_examined_once() {
        let slave = || SuspectedCause::Node("pg-slave".to_owned());
        assert_eq!(names(&[SuspectedCause::Proxy, slave()]), ["haproxy", "pg-slave"]);
        assert_eq!(names(&[SuspectedCause::Dcs, slave(), slave()]), ["zoo", "pg-slave"]);
        assert_eq!(names(&[SuspectedCause::Node("gone".to_owned())]), Vec::<String>::new());
    }

    #[test]
    fn a_node_is_described_by_its_process_and_its_own_report() {
        let deployment = deployment();
        let description = |name: &str, process: &NodeStatus, view: &ClusterView| {
            doing(deployment.node(name).expect("a node"), Some(process), view)
        };
        let server = ServerView {
            name: "pg-slave".into(),
            section: "postgres".into(),
            status: "UP".into(),
            check_status: "L7OK".into(),
            check_code: Some(200),
            sessions: 0,
            is_backup: false,
        };
        let member = MemberView {
            node: "pg-slave".into(),
            role: "replica".into(),
            state: "starting".into(),
            ..MemberView::default()
        };
        let view = ClusterView {
            members: vec![member],
            proxy: Some(ProxyView { servers: vec![server], ..ProxyView::default() }),
            ..ClusterView::default()
        };
        let running = NodeStatus::Running { pid: 1, restarts: 0 };
        assert_eq!(description("haproxy", &running, &view), "haproxy runs; pg-slave UP, check L7OK 200");
        let restarted = NodeStatus::Running { pid: 1, restarts: 3 };
        assert_eq!(
            description("pg-slave", &restarted, &view),
            "pg-slave is running, was restarted 3 times; starting (replica)"
        );
        let failing = NodeStatus::Failing { last_exit: "exit code 1".into(), restarts: 1 };
        assert_eq!(description("zoo", &failing, &view), "zoo keeps failing (exit code 1)");
    }
}
