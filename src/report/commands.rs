//! The command that reproduces a fact: with labrun and, where possible, by hand on the compose project.

use labrun_import::project::{PortDirective, Project, Service as ComposeService};
use labrun_lab::entry_points::{self, split};
use labrun_lab::model::DcsKind;
use labrun_lab::pooler;
use labrun_record::{Fact, Run, Source};
use labrun_topology::Service;

/// A command in both forms.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Command {
    /// With labrun, or with a tool that sends the same request.
    pub labrun: Option<String>,
    /// By hand on the compose project.
    pub by_hand: Option<String>,
}

/// The commands that reproduce the output of a fact.
pub fn of(fact: &Fact, run: &Run, project: &Project) -> Command {
    let container = fact.node.as_deref().and_then(|node| container(project, node));
    match &fact.source {
        Source::Sql { statement, via } => Command {
            labrun: Some(format!("labrun sql --on {} {}", quoted(via), quoted(&one_block(statement)))),
            by_hand: psql(run, project, via, statement),
        },
        Source::Http { method, url } => Command {
            labrun: Some(curl(method, url)),
            by_hand: fact
                .node
                .as_deref()
                .and_then(|node| published_url(run, project, node, url))
                .map(|url| curl(method, &url)),
        },
        Source::Haproxy { url } => {
            let node = fact.node.as_deref().or_else(|| proxy(run));
            let by_hand = node.and_then(|node| published_url(run, project, node, url));
            let fetch = |url: &str| format!("curl -s {}", curl_url(url));
            Command { labrun: Some(fetch(url)), by_hand: by_hand.map(|url| fetch(&url)) }
        }
        Source::Dcs { path, tls } => on_key(run, project, "get", path, *tls),
        Source::Deletion { path, tls } => {
            let is_etcd = matches!(store(run), Some((DcsKind::Etcd, ..)));
            on_key(run, project, if is_etcd { "del" } else { "delete" }, path, *tls)
        }
        Source::Edit { file } => Command { labrun: Some(format!("$EDITOR {}", quoted(file))), by_hand: None },
        Source::Cluster => Command { labrun: Some("labrun status".to_owned()), by_hand: patronictl(run, project) },
        Source::Exec { argv } => {
            let words = argv.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
            Command { by_hand: container.map(|name| format!("docker exec {name} {words}")), labrun: Some(words) }
        }
        Source::Logs { path } => Command {
            labrun: Some(match &fact.node {
                Some(node) => format!("labrun logs {}", quoted(node)),
                None => format!("cat {}", quoted(path)),
            }),
            by_hand: container.map(|name| format!("docker logs {name}")),
        },
        Source::Fault { fault, command } => Command {
            labrun: Some(command.clone()),
            by_hand: container.and_then(|name| {
                matches!(fault.as_str(), "stop" | "kill" | "start" | "restart")
                    .then(|| format!("docker {fault} {name}"))
            }),
        },
        Source::Operation { method, url, body, .. } => {
            let send = |url: &str| format!("curl -s -X {method} {} -d {}", curl_url(url), quoted(body));
            let published = fact.node.as_deref().and_then(|node| published_url(run, project, node, url));
            Command { labrun: Some(send(url)), by_hand: published.map(|url| send(&url)) }
        }
        // An experiment has only the command that a person types.
        Source::Tried { command } => Command { labrun: Some(command.clone()), by_hand: Some(command.clone()) },
        Source::Workload { .. } => Command { labrun: None, by_hand: None },
    }
}

fn container(project: &Project, node: &str) -> Option<String> {
    project.service(node).map(|service| service.container_name.clone().unwrap_or_else(|| service.name.clone()))
}

fn proxy(run: &Run) -> Option<&str> {
    run.nodes.iter().find(|node| matches!(node.service, Service::Haproxy { .. })).map(|node| node.name.as_str())
}

/// `psql` through the port that the compose project publishes for the node, or inside its container if there is none.
fn psql(run: &Run, project: &Project, via: &str, statement: &str) -> Option<String> {
    let node = split(via).map_or(via, |(node, _)| node);
    let node = if node == "proxy" { proxy(run)? } else { node };
    let port = match &run.nodes.iter().find(|known| known.name == node)?.service {
        Service::Haproxy { .. } if split(via).is_some() => entry_points::find(&run.lab.topology, via)?.port,
        Service::Postgres { sql_port, .. } | Service::Haproxy { sql_port, .. } | Service::Pgbouncer { sql_port } => {
            *sql_port
        }
        Service::Zookeeper { .. } | Service::Etcd { .. } => return None,
    };
    let service = project.service(node)?;
    let statement = quoted(&one_block(statement));
    let database = if pooler::is_console(&run.lab.topology, via) { " pgbouncer" } else { "" };
    match published(service, port) {
        Some(host) => Some(format!("psql -h localhost -p {host} -U postgres{database} -c {statement}")),
        None if via != "proxy" && split(via).is_none() => {
            Some(format!("docker exec -it {} psql -h localhost -U postgres -c {statement}", container(project, node)?))
        }
        None => None,
    }
}

fn published(service: &ComposeService, container_port: u16) -> Option<&str> {
    let container_port = container_port.to_string();
    service
        .ports
        .iter()
        .find(|port| port.directive == PortDirective::Ports && port.container == container_port)
        .and_then(|port| port.host.as_deref())
}

/// The same path on the published port, for a URL on one of a node's internal ports.
fn published_url(run: &Run, project: &Project, node: &str, url: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://")?;
    let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
    let port: u16 = authority.rsplit_once(':')?.1.parse().ok()?;
    let host = run.nodes.iter().find(|known| known.name == node)?;
    let inner = match host.published.iter().find(|(published, _)| *published == port) {
        Some((_, inner)) => *inner,
        None => port,
    };
    let host = published(project.service(node)?, inner)?;
    Some(format!("{scheme}://localhost:{host}/{path}"))
}

fn curl(method: &str, url: &str) -> String {
    let flags = match method {
        "GET" => "-si".to_owned(),
        "HEAD" => "-sI".to_owned(),
        other => format!("-si -X {other}"),
    };
    format!("curl {flags} {}", curl_url(url))
}

/// The arguments of `curl` for a URL. labrun does not verify certificates, so the same request needs `--insecure`.
fn curl_url(url: &str) -> String {
    let flag = if url.starts_with("https://") { "--insecure " } else { "" };
    format!("{flag}{}", quoted(url))
}

/// `etcdctl` for one server. Like labrun, it does not verify the certificate.
fn etcdctl(host: &str, port: u16, tls: bool) -> String {
    match tls {
        true => {
            format!("etcdctl --endpoints=https://{host}:{port} --insecure-transport=false --insecure-skip-tls-verify")
        }
        false => format!("etcdctl --endpoints={host}:{port}"),
    }
}

/// The first server of the DCS: its kind, name, address and client port.
fn store(run: &Run) -> Option<(DcsKind, &str, &str, u16)> {
    run.nodes.iter().find_map(|node| {
        let (port, _) = node.service.ports();
        Some((node.service.dcs()?, node.name.as_str(), node.address.as_str(), port))
    })
}

/// A command for a key of the DCS, such as `get`.
fn on_key(run: &Run, project: &Project, verb: &str, path: &str, tls: bool) -> Command {
    Command { labrun: key_command(run, verb, path, tls), by_hand: key_command_by_hand(run, project, verb, path, tls) }
}

fn key_command(run: &Run, verb: &str, path: &str, tls: bool) -> Option<String> {
    let (dcs, _, address, port) = store(run)?;
    let path = quoted(path);
    Some(match dcs {
        DcsKind::Zookeeper => format!("zkCli.sh -server {address}:{port} {verb} {path}"),
        DcsKind::Etcd => format!("{} {verb} {path}", etcdctl(address, port, tls)),
    })
}

/// Confluent's image has its own name for ZooKeeper's shell.
fn key_command_by_hand(run: &Run, project: &Project, verb: &str, path: &str, tls: bool) -> Option<String> {
    let (dcs, name, _, port) = store(run)?;
    let service = project.service(name)?;
    let container = container(project, name)?;
    let shell = match (dcs, service.image.as_deref()) {
        (DcsKind::Etcd, _) if tls => etcdctl(name, port, tls),
        (DcsKind::Etcd, _) => "etcdctl".to_owned(),
        (_, Some(image)) if image.contains("cp-zookeeper") => format!("zookeeper-shell localhost:{port}"),
        _ => format!("zkCli.sh -server localhost:{port}"),
    };
    Some(format!("docker exec {container} {shell} {verb} {}", quoted(path)))
}

/// Runs in the container of the first database node, with the configuration file from its command.
fn patronictl(run: &Run, project: &Project) -> Option<String> {
    let node = run.nodes.iter().find(|node| matches!(node.service, Service::Postgres { .. }))?;
    let service = project.service(&node.name)?;
    let [program, config] = service.command.as_slice() else { return None };
    (program == "patroni").then(|| {
        format!("docker exec {} patronictl -c {config} list", service.container_name.as_ref().unwrap_or(&service.name))
    })
}

/// A statement without the indentation that it has in its file.
fn one_block(statement: &str) -> String {
    let lines: Vec<&str> = statement.trim().lines().map(str::trim_end).collect();
    let indent =
        lines.iter().skip(1).filter(|line| !line.trim().is_empty()).map(|line| line.len() - line.trim_start().len());
    let indent = indent.min().unwrap_or(0);
    let rest = lines.iter().skip(1).map(|line| line.get(indent..).unwrap_or(line.trim_start()));
    lines.first().copied().into_iter().chain(rest).collect::<Vec<_>>().join("\n")
}

/// Quotes a word for a POSIX shell.
pub fn quoted(word: &str) -> String {
    let plain =
        |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | '/' | ':' | '=' | '@' | '%' | '+' | ',');
    if !word.is_empty() && word.chars().all(plain) {
        word.to_owned()
    } else if !word.contains(['"', '$', '`', '\\', '!']) {
        format!("\"{word}\"")
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_for_a_shell() {
        assert_eq!(quoted("pg-master"), "pg-master");
        assert_eq!(quoted("SELECT 1"), "\"SELECT 1\"");
        assert_eq!(quoted("SELECT '$x'"), r"'SELECT '\''$x'\'''");
        assert_eq!(quoted(""), "\"\"");
    }

    #[test]
    fn statements_lose_the_indentation_of_their_file() {
        assert_eq!(one_block("SELECT a\n      FROM b\n        JOIN c"), "SELECT a\nFROM b\n  JOIN c");
    }
}
