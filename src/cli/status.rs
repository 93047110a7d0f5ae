//! `labrun status` shows a table like `patronictl list`, the nodes' processes, and HAProxy's view.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use serde_json::json;

use super::leftovers::Leftovers;
use super::table::boxed;
use super::{CliError, Globals, deploy, exit, output, pause, services};
use labrun_deploy::{Backend, DeployedNode, Deployment, NodeStatus, Phase, advice_if_stopped, unready_reason};
use labrun_lab::kinds::Layer;
use labrun_lab::model::Lang;
use labrun_lab::{Text, locale, localized};
use labrun_observe::{ClusterView, Observer, ProxyView, ServerView, not_ready};
use labrun_record::secrets::Secrets;
use labrun_verify::roles::{self, ServiceRoles};

/// Show roles, replication lag, nodes and HAProxy's view.
#[derive(Debug, clap::Args)]
pub struct Args {}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let deployment = globals.deployment_to_look()?;
        let backend = deployment.backend();
        let mut nodes = Vec::new();
        for node in &deployment.nodes {
            nodes.push(backend.status(&node.name).await?);
        }
        let observers = deployment.observers();
        let (views, proxies, pauses) =
            tokio::join!(join_all(observers.iter().map(Observer::look)), deployment.proxies(), deployment.pauses());
        let not_yet = match deployment.postgres_nodes().next() {
            Some(_) => {
                let looks = observers.iter().zip(&views);
                looks
                    .filter_map(|(observer, view)| not_ready(view, observer.proxy_page()))
                    .map(|found| found.why.to_string())
                    .next()
                    // SQL cannot tell a node without data from a stopped one.
                    .or_else(|| {
                        deployment.nodes.iter().zip(&nodes).find_map(not_running).filter(|_| deployment.is_plain())
                    })
            }
            // Without PostgreSQL there is no cluster, only nodes.
            None => deployment.nodes.iter().zip(&nodes).find_map(not_running),
        };
        let not_yet = match not_yet {
            None => unready_service(&*backend, &nodes).await,
            why => why,
        };
        let leftovers = Leftovers::find(&deployment, &nodes, &views)?;
        let not_yet = not_yet.or_else(|| leftovers.unready_reason());
        let services = ServiceRoles::new(&deployment, None);
        let answers = services.look().await;
        if globals.json {
            let mut status = as_json(&deployment, &nodes, (&views, &proxies), not_yet.as_deref());
            if !answers.is_empty() {
                status["roles"] = answers.iter().map(|(node, answer)| (*node, answer.role())).collect();
            }
            status["paused"] = pause::json(&pauses);
            leftovers.add_to(&mut status);
            output::json(&status)?;
        } else {
            if !answers.is_empty() {
                let (mut secrets, mut table) = (Secrets::default(), roles::print(&answers));
                secrets.add(deployment.plan.secrets.clone());
                secrets.mask(&mut table);
                output::print(&format!("{table}\n\n"))?;
            }
            output::print(&globals.suggest(&as_text(&deployment, &nodes, (&views, &proxies), not_yet.as_deref())))?;
            output::print(&leftovers.lines(&deployment, globals))?;
            output::print(&pause::lines(&pauses, &deployment.name, globals))?;
            if !nodes.iter().any(|status| matches!(status, NodeStatus::Running { .. }))
                && let Some(advice) = advice_if_stopped(&deployment).await
            {
                output::line(&advice.to_string())?;
            }
        }
        Ok(exit::OK)
    }
}

/// Each proxy's view of its servers, or why it does not answer.
type Proxies = [(String, Result<ProxyView, Text>)];

fn not_running((node, status): (&DeployedNode, &NodeStatus)) -> Option<String> {
    (!matches!(status, NodeStatus::Running { .. }))
        .then(|| localized!("узел {} не работает", "{} is not running", node.name))
}

/// The first service that does not run, or does not pass its own test of readiness.
async fn unready_service(backend: &dyn Backend, statuses: &[NodeStatus]) -> Option<String> {
    let nodes = backend.deployment().nodes.iter().zip(statuses);
    let reasons = nodes.filter(|(node, _)| node.service.layer() == Layer::Service).map(|(node, status)| async move {
        match not_running((node, status)) {
            None => Some(format!("{}: {}", node.name, unready_reason(backend, node).await?)),
            why => why,
        }
    });
    join_all(reasons).await.into_iter().flatten().next()
}

fn as_json(
    deployment: &Deployment,
    nodes: &[NodeStatus],
    (views, proxies): (&[ClusterView], &Proxies),
    not_yet: Option<&str>,
) -> serde_json::Value {
    let others: BTreeMap<&str, &ClusterView> = deployment.clusters().into_iter().zip(views).skip(1).collect();
    let nodes = deployment.nodes.iter().zip(nodes).map(|(node, status)| {
        let place = deployment.planned(&node.name).map(|plan| plan.place.clone()).unwrap_or_default();
        json!({
            "name": node.name, "service": node.service, "main": node.main, "side": node.side,
            "entry_points": node.entry_points, "published": node.published, "status": status,
            "ports": services::addresses_json(node), "host": place.host, "zone": place.zone,
        })
    });
    let proxies = proxies.iter().map(|(node, view)| match view {
        Ok(view) => json!({"node": node, "servers": view.servers, "up": view.up, "down": view.down, "ports": view.ports, "trouble": null}),
        Err(trouble) => json!({"node": node, "servers": [], "up": [], "down": [], "ports": {}, "trouble": trouble.to_string()}),
    });
    json!({
        "deployment": deployment.name,
        "phase": deployment.phase,
        "ready": not_yet.is_none(),
        "not_ready": not_yet,
        "nodes": nodes.collect::<Vec<_>>(),
        "cluster": views.first(),
        "other_clusters": others,
        "proxies": proxies.collect::<Vec<_>>(),
    })
}

/// Formats the whole output.
fn as_text(
    deployment: &Deployment,
    nodes: &[NodeStatus],
    (views, proxies): (&[ClusterView], &Proxies),
    not_yet: Option<&str>,
) -> String {
    let mut text = headline(deployment, not_yet) + "\n\n";
    for (scope, view) in deployment.clusters().into_iter().zip(views).filter(|(_, view)| !view.members.is_empty()) {
        text += &members(scope, view);
    }
    text += &processes(deployment, nodes);
    text += &places(deployment, nodes);
    text += &ports(deployment);
    proxies.iter().filter_map(|(node, view)| Some((node, view.as_ref().ok()?))).for_each(|(node, view)| {
        text += &servers(node, &view.servers);
        view.ports.iter().for_each(|(name, port)| text += &servers(&format!("{node}:{name}"), &port.servers));
    });
    // The trouble of the first proxy is already in the view of the cluster.
    let silent = proxies.iter().skip(1).filter_map(|(node, view)| Some(format!("{node}: {}", view.as_ref().err()?)));
    let known = not_yet.unwrap_or_default();
    let more = views
        .iter()
        .flat_map(|view| view.disagreements.iter().chain(&view.troubles))
        .map(Text::to_string)
        .filter(|line| line != known);
    text.extend(more.chain(silent).map(|line| format!("! {line}\n")));
    text
}

fn headline(deployment: &Deployment, not_yet: Option<&str>) -> String {
    let (name, ru) = (&deployment.name, if deployment.has_postgres() { "кластер не готов" } else { "узлы не готовы" });
    match (deployment.phase, not_yet) {
        (Phase::Destroying, _) => localized!(
            "{name} удалён не полностью; удалить остальное вместе с данными: labrun destroy --name {name}",
            "{name} is partly removed; finish the removal, which deletes the data: labrun destroy --name {name}"
        ),
        (_, None) => deploy::ready(deployment, None),
        (Phase::Deploying, Some(why)) => localized!(
            "{name} ещё разворачивается, или развёртывание было прервано; {ru}: {why}",
            "{name} is being deployed, or the deployment was interrupted; not ready: {why}"
        ),
        (Phase::Ready | Phase::Failed, Some(why)) => {
            localized!("{name}: {ru}: {why}", "{name} is not ready: {why}")
        }
    }
}

fn members(scope: &str, view: &ClusterView) -> String {
    let rows = view.members.iter().map(|member| {
        let number = |number: Option<u64>| number.map(|number| number.to_string()).unwrap_or_default();
        let role = match member.role.as_str() {
            "leader" => "Leader",
            "sync_standby" => "Sync Standby",
            "replica" => "Replica",
            "standby_leader" => "Standby Leader",
            "primary" => "Primary",
            _ => "-",
        };
        let cells = [&member.node, &member.member, role, &member.state].map(str::to_owned);
        cells.into_iter().chain([number(member.timeline), number(member.lag)]).collect()
    });
    let header = match locale::lang() {
        Lang::Ru => ["Узел", "Участник", "Роль", "Состояние", "TL", "Отставание (байт)"],
        Lang::En => ["Node", "Member", "Role", "State", "TL", "Lag (bytes)"],
    };
    boxed(&localized!("Кластер: {scope}", "Cluster: {scope}"), &header, &rows.collect::<Vec<Vec<String>>>())
}

fn processes(deployment: &Deployment, nodes: &[NodeStatus]) -> String {
    let rows = deployment.nodes.iter().zip(nodes).map(|(node, status)| {
        let runs = if node.service.layer() == Layer::Service { node.service.title() } else { node.service.kind() };
        vec![node.name.clone(), runs.to_owned(), node.main.ip().to_string(), published(node), services::state(status)]
    });
    let header = match locale::lang() {
        Lang::Ru => ["Узел", "Сервис", "Адрес", "Порты", "Состояние"],
        Lang::En => ["Node", "Service", "Address", "Published", "State"],
    };
    boxed(&localized!("Узлы", "Nodes"), &header, &rows.collect::<Vec<_>>())
}

/// The nodes of each zone and host, and how many of them run.
fn places(deployment: &Deployment, nodes: &[NodeStatus]) -> String {
    let mut groups: BTreeMap<_, (Vec<&str>, usize)> = BTreeMap::new();
    for (node, status) in deployment.nodes.iter().zip(nodes) {
        let Some(plan) = deployment.planned(&node.name) else { continue };
        let (names, running) = groups.entry([plan.place.zone.as_deref(), plan.place.host.as_deref()]).or_default();
        names.push(&node.name);
        *running += usize::from(matches!(status, NodeStatus::Running { .. }));
    }
    groups.remove(&[None, None]);
    if groups.is_empty() {
        return String::new();
    }
    let (title, first) = match groups.keys().any(|[zone, _]| zone.is_some()) {
        true => (localized!("Зоны и хосты", "Zones and hosts"), 0),
        false => (localized!("Хосты", "Hosts"), 1),
    };
    let rows = groups.iter().map(|(place, (names, running))| {
        let place = place[first..].iter().map(|name| name.unwrap_or("-").to_owned());
        place.chain([names.join(", "), format!("{running}/{}", names.len())]).collect()
    });
    let header = match locale::lang() {
        Lang::Ru => ["Зона", "Хост", "Узлы", "Работают"],
        Lang::En => ["Zone", "Host", "Nodes", "Running"],
    };
    boxed(&title, &header[first..], &rows.collect::<Vec<Vec<String>>>())
}

/// The addresses of the ports of services, if there are any.
fn ports(deployment: &Deployment) -> String {
    let rows =
        services::ports(deployment).map(|(node, port, at)| vec![node.to_owned(), port.to_owned(), at.to_string()]);
    let rows: Vec<_> = rows.collect();
    let header = match locale::lang() {
        Lang::Ru => ["Узел", "Порт", "Адрес с этого компьютера"],
        Lang::En => ["Node", "Port", "Address from this computer"],
    };
    if rows.is_empty() {
        String::new()
    } else {
        boxed(&localized!("Порты сервисов", "Ports of services"), &header, &rows)
    }
}

/// The servers behind an entry point.
fn servers(entry_point: &str, servers: &[ServerView]) -> String {
    let rows = servers
        .iter()
        .map(|server| vec![server.name.clone(), server.status.clone(), server.check(), server.sessions.to_string()]);
    let header = match locale::lang() {
        Lang::Ru => ["Сервер", "Состояние", "Последняя проверка", "Сеансы"],
        Lang::En => ["Server", "Status", "Last check", "Sessions"],
    };
    boxed(&localized!("Прокси: {entry_point}", "Proxy: {entry_point}"), &header, &rows.collect::<Vec<_>>())
}

fn published(node: &DeployedNode) -> String {
    let ports = node.published.iter().map(|(host, own)| format!("{host}->{own}"));
    ports.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_deploy::testing::{deployment, with_second_cluster};
    use labrun_observe::{MemberView, PoolView};

    fn member(node: &str, member: &str, role: &str, state: &str) -> MemberView {
        let (node, member) = (node.to_owned(), member.to_owned());
        MemberView { node, member, role: role.into(), state: state.into(), timeline: Some(2), ..MemberView::default() }
    }

    fn server(name: &str, status: &str, code: u16) -> ServerView {
        ServerView {
            name: name.into(),
            section: "postgres".into(),
            status: status.into(),
            check_status: "L7OK".into(),
            check_code: Some(code),
            sessions: 2,
            is_backup: false,
        }
    }

    fn running(pid: u32) -> NodeStatus {
        NodeStatus::Running { pid, restarts: 0 }
    }

    #[test]
    fn a_ready_cluster() {
        let mut standby = member("pg-slave", "postgresql1", "sync_standby", "streaming");
        standby.lag = Some(0);
        let view = ClusterView {
            leader: Some("pg-master".into()),
            members: vec![member("pg-master", "postgresql0", "leader", "running"), standby],
            ..ClusterView::default()
        };
        let servers = |up: &str, down: &str| ProxyView {
            servers: vec![server(up, "UP", 200), server(down, "DOWN", 503)],
            ..ProxyView::default()
        };
        let mut first = servers("pg-master", "pg-slave");
        let read = PoolView { servers: vec![server("pg-slave", "UP", 200)], ..PoolView::default() };
        first.ports.insert("read".to_owned(), read);
        let proxies = [
            ("haproxy".to_owned(), Ok(first)),
            ("haproxy-read".to_owned(), Ok(servers("pg-slave", "pg-master"))),
            ("haproxy-old".to_owned(), Err("no answer".into())),
        ];
        let nodes = [1001, 1002, 1003, 1004].map(running);
        let text = as_text(&deployment(), &nodes, (&[view], &proxies), None);
        assert!(text.lines().all(|line| line.chars().count() <= 80), "it fits on a terminal with 80 columns: {text}");
        insta::assert_snapshot!(text);
    }

    #[test]
    fn nodes_are_grouped_by_host_and_zone() {
        let (mut deployment, nodes) = (deployment(), [running(1), NodeStatus::Frozen, running(3), running(4)]);
        for node in &deployment.nodes[..2] {
            let mut plan = labrun_topology::NodePlan::new(&node.name, [127, 64, 0, 10].into(), node.service.clone());
            (plan.place.host, plan.place.zone) = (Some("a".to_owned()), Some("east".to_owned()));
            deployment.plan.nodes.push(plan);
        }
        let text = as_text(&deployment, &nodes, (&[], &[]), None);
        assert!(text.contains("| east | a    | zoo, pg-master | 1/2 "), "{text}");
        let json = as_json(&deployment, &nodes, (&[], &[]), None);
        assert!(json["nodes"][1]["host"] == "a" && json["nodes"][1]["zone"] == "east", "{json}");
    }

    #[test]
    fn each_cluster_has_its_own_table() {
        let leader = |node: &str, role: &str, state: &str| ClusterView {
            members: vec![member(node, node, role, state)],
            ..ClusterView::default()
        };
        let views = [leader("pg-master", "leader", "running"), leader("pg-slave", "standby_leader", "streaming")];
        let text = as_text(&with_second_cluster(), &[], (&views, &[]), None);
        let tables = text.split("Cluster: ").skip(1).collect::<Vec<_>>();
        assert!(tables[0].starts_with("my_cluster") && tables[0].contains("| Leader"), "{text}");
        assert!(tables[1].starts_with("second") && tables[1].contains("| Standby Leader"), "{text}");
        let json = as_json(&with_second_cluster(), &[], (&views, &[]), None);
        assert_eq!(json["cluster"]["members"][0]["node"], "pg-master");
        assert_eq!(json["other_clusters"]["second"]["members"][0]["role"], "standby_leader");
    }

    #[test]
    fn the_trouble_of_a_proxy_is_a_string_in_json() {
        let proxies = [("haproxy".to_owned(), Err(Text::new("нет ответа", "no answer")))];
        assert_eq!(as_json(&deployment(), &[], (&[], &proxies), None)["proxies"][0]["trouble"], "no answer");
    }

    #[test]
    fn services_are_shown_with_their_programs_and_ports() {
        let (deployment, nodes) = (labrun_deploy::testing::of_services(), [running(1), NodeStatus::Frozen]);
        assert!(deployment.observers().is_empty());
        let text = as_text(&deployment, &nodes, (&[], &[]), None);
        for row in
            ["| web    | caddy ", "| frozen ", "| web  | http  | 127.0.0.1:18080 ", "| admin | 127.64.0.10:2019 "]
        {
            assert!(text.contains(row), "{row}: {text}");
        }
        assert_eq!(as_json(&deployment, &nodes, (&[], &[]), None)["nodes"][0]["ports"]["http"], "127.0.0.1:18080");
    }

    #[test]
    fn a_cluster_in_trouble() {
        let mut down = member("pg-master", "postgresql0", "down", "unreachable");
        down.timeline = None;
        let troubles = ["pg-master: GET http://127.64.0.11:8008/patroni cannot be reached", "haproxy: no answer"];
        let view = ClusterView {
            leader: Some("pg-slave".into()),
            members: vec![down, member("pg-slave", "postgresql1", "leader", "running")],
            disagreements: vec!["/sync names pg-master, but pg_stat_replication does not show it".into()],
            troubles: troubles.map(Text::from).to_vec(),
            ..ClusterView::default()
        };
        let failing = NodeStatus::Failing { last_exit: "exit code 1 at 2026-11-23T06:12:40Z".into(), restarts: 1 };
        let restarted = NodeStatus::Running { pid: 1003, restarts: 2 };
        let nodes = [running(1001), NodeStatus::Stopped, restarted, failing];
        insta::assert_snapshot!(as_text(&deployment(), &nodes, (&[view], &[]), Some(troubles[0])));
    }
}
