//! Parses the parts of a compose file that are relevant for a PostgreSQL cluster and the control questions (Compose
//! specification: `services`).

use std::collections::HashMap;
use std::sync::Arc;

use indexmap::IndexMap;

use super::FilePosition;
use super::merge::{Tags, Written};
use super::service::{Extended, MountKind, Need, Port, PortDirective, Service, Volume};
use super::variables::{is_name, words};
use crate::kind::Kind;
use crate::lab::diagnostic::File;
use crate::lab::yaml::{Data, Entry, Node};
use crate::startup::Startup;

/// Reads the services of a compose file. `known` contains the variables of `.env`.
pub fn services(file: &Arc<File>, tree: &Node, known: &HashMap<String, String>) -> Vec<Service> {
    let services = tree.get("services").map(Node::entries).unwrap_or_default();
    let tags = Tags::of(file);
    services.iter().map(|entry| service(file, tree, entry, known, Written::of(entry, &tags)).without_reset()).collect()
}

fn service(
    file: &Arc<File>,
    tree: &Node,
    entry: &Entry,
    known: &HashMap<String, String>,
    mut written: Written,
) -> Service {
    let node = &entry.value;
    let text = |key: &str| node.get(key).and_then(Node::scalar);
    let items = |key: &str| node.get(key).map(Node::items).unwrap_or_default().iter();
    let published = items("ports").filter_map(|port| published(port, FilePosition::of(file, &port.span)));
    let exposed = items("expose").filter_map(|port| {
        let (container, at) = (port.scalar()?, FilePosition::of(file, &port.span));
        Some(Port { directive: PortDirective::Expose, container, host: None, host_ip: None, is_udp: false, at })
    });
    let volumes = items("volumes").filter_map(|item| volume(item, FilePosition::of(file, &item.span)));
    let mut given = Vec::new();
    for kind in ["configs", "secrets"] {
        let files = given_files(file, tree, node, kind);
        written.given.extend(files.iter().map(|volume| (volume.target.clone(), kind)));
        given.extend(files);
    }
    let with_known = |set: &Node| passed_on(set, known).chain(environment(set)).collect();
    let from_shell = node.get("environment").into_iter().flat_map(without_value);
    let replicas = node.find(&["deploy", "replicas"]).and_then(Node::scalar).or(text("scale"));
    Service {
        name: entry.key.clone(),
        at: FilePosition::of(file, &entry.key_span),
        build: node.entry("build").map(|build| FilePosition::of(file, &build.key_span)),
        dockerfile: super::inline::dockerfile(file, tree, entry).or_else(|| node.get("build").map(dockerfile)),
        context: node.get("build").map(context),
        build_args: node.get("build").and_then(|build| build.get("args")).map(with_known).unwrap_or_default(),
        image: text("image"),
        pull_policy: text("pull_policy"),
        container_name: text("container_name"),
        hostname: text("hostname"),
        command: node.get("command").map(arguments).unwrap_or_default(),
        entrypoint: node.get("entrypoint").filter(|words| words.data != Data::Null).map(arguments),
        ports: published.chain(exposed).collect(),
        volumes: volumes.chain(given).collect(),
        environment: node.get("environment").map(with_known).unwrap_or_default(),
        from_shell: from_shell.filter(|name| !known.contains_key(*name)).map(str::to_owned).collect(),
        variables: node.get("environment").map(|set| variables(file, set)).unwrap_or_default(),
        labels: node.get("labels").map(|set| labels(file, set)).unwrap_or_default(),
        env_files: node.get("env_file").map(paths).unwrap_or_default(),
        depends_on: node.get("depends_on").map(|needs| depends_on(file, needs)).unwrap_or_default(),
        networks: node.get("networks").map(names).unwrap_or_default(),
        network_mode: text("network_mode"),
        shares_with: shares_with(node),
        aliases: node.get("networks").map(aliases).unwrap_or_default(),
        other_hosts: other_hosts(node),
        profiles: node.get("profiles").map(names).unwrap_or_default(),
        extends: node.get("extends").and_then(extended),
        replicas: replicas.and_then(|count| count.parse().ok()).unwrap_or(1),
        // This depends on the Dockerfile, which is read later.
        kind: Kind::Other,
        user: text("user"),
        working_dir: text("working_dir"),
        restart: text("restart").or_else(|| node.find(&["deploy", "restart_policy"]).map(restart_policy)),
        build_target: node.find(&["build", "target"]).and_then(Node::scalar),
        healthcheck: node.get("healthcheck").and_then(|check| healthcheck(file, check)),
        unread_env_files: Vec::new(),
        missing_dotenv: None,

        location: String::new(),
        startup: Startup::default(),
        written,
    }
}

/// `deploy.restart_policy` as a value of `restart`.
fn restart_policy(policy: &Node) -> String {
    let field = |name: &str| policy.get(name).and_then(Node::scalar);
    match (field("condition").as_deref(), field("max_attempts")) {
        (None | Some("any"), _) => "always".to_owned(),
        (Some("none"), _) => "no".to_owned(),
        (Some("on-failure"), Some(attempts)) => format!("on-failure:{attempts}"),
        (Some(other), _) => other.to_owned(),
    }
}

/// Reads the test of a health check. A text is a command for the shell.
fn healthcheck(file: &Arc<File>, check: &Node) -> Option<(Vec<String>, FilePosition)> {
    if let Some(entry) = check.entry("disable").filter(|entry| entry.value.data == Data::Bool(true)) {
        return Some((vec!["NONE".to_owned()], FilePosition::of(file, &entry.key_span)));
    }
    let entry = check.entry("test")?;
    let test = match entry.value.text() {
        Some(command) => vec!["CMD-SHELL".to_owned(), command.to_owned()],
        None => entry.value.items().iter().filter_map(Node::scalar).collect(),
    };
    Some((test, FilePosition::of(file, &entry.key_span)))
}

/// Reads `extends: SERVICE` or `extends: {file, service}`.
fn extended(node: &Node) -> Option<Extended> {
    let file = node.get("file").and_then(Node::text).map(within_project);
    let service = node.text().or(node.get("service").and_then(Node::text))?.to_owned();
    Some(Extended { file, service })
}

fn shares_with(service: &Node) -> Vec<String> {
    let modes = ["pid", "ipc"].into_iter().filter_map(|key| service.get(key)?.text()?.strip_prefix("service:"));
    let volumes = service.get("volumes_from").map(names).unwrap_or_default();
    let owners =
        volumes.iter().filter(|from| !from.starts_with("container:")).filter_map(|from| from.split(':').next());
    modes.chain(owners).map(str::to_owned).collect()
}

/// The aliases and fixed addresses of a service in its networks.
fn aliases(networks: &Node) -> Vec<String> {
    let of = |network: &Entry| {
        let aliases = network.value.get("aliases").map(names).unwrap_or_default();
        aliases.into_iter().chain(addresses(&network.value).map(|(_, address)| address)).collect::<Vec<_>>()
    };
    networks.entries().iter().flat_map(of).collect()
}

/// The fixed addresses of a service in a network, with their keys.
pub(super) fn addresses(network: &Node) -> impl Iterator<Item = (&'static str, String)> {
    ["ipv4_address", "ipv6_address"].into_iter().filter_map(|key| Some((key, network.get(key)?.scalar()?)))
}

/// Reads the names in `extra_hosts` (`HOST:ADDRESS`, `HOST=ADDRESS` or a mapping) and the aliases in `links`.
fn other_hosts(service: &Node) -> Vec<String> {
    let hosts = service.get("extra_hosts").map(names).unwrap_or_default().into_iter();
    let hosts = hosts.filter_map(|entry| Some(entry.split([':', '=']).next()?.to_owned()));
    let links = service.get("links").map(names).unwrap_or_default().into_iter();
    hosts.chain(links.filter_map(|link| Some(link.split_once(':')?.1.to_owned()))).collect()
}

/// Files that a service gets through `configs` or `secrets`, like volumes.
fn given_files(file: &Arc<File>, tree: &Node, service: &Node, kind: &str) -> Vec<Volume> {
    let folder = if kind == "configs" { "" } else { "/run/secrets" };
    let given = |item: &Node| {
        let name = item.text().or(item.get("source").and_then(Node::text))?;
        // Without a file, the text is in the compose file or in the engine.
        let source = tree.find(&[kind, name, "file"]).and_then(Node::text).map(within_project);
        let source = source.or_else(|| super::inline::source(file, tree, name).filter(|_| kind == "configs"));
        let target = item.get("target").and_then(Node::text).unwrap_or(name);
        let target = if target.starts_with('/') { target.to_owned() } else { format!("{folder}/{target}") };
        Some(Volume {
            is_path: source.is_some(),
            is_read_only: true,
            kind: MountKind::Given(tree.find(&[kind, name, "environment"]).and_then(Node::scalar)),
            source,
            target,
            at: FilePosition::of(file, &item.span),
        })
    };
    service.get(kind).map(Node::items).unwrap_or_default().iter().filter_map(given).collect()
}

/// Reads `build: DIR` or `build: {context, dockerfile}`, and returns the Dockerfile's path in the project.
fn dockerfile(build: &Node) -> String {
    dockerfile_in(&context(build), build.get("dockerfile").and_then(Node::text))
}

/// The path in the project of `build.dockerfile`.
pub(super) fn dockerfile_in(context: &str, file: Option<&str>) -> String {
    let file = file.unwrap_or("Dockerfile");
    if file.starts_with('/') { file.to_owned() } else { within_project(&format!("{context}/{file}")) }
}

fn context(build: &Node) -> String {
    within_project(build.text().or(build.get("context").and_then(Node::text)).unwrap_or("."))
}

/// Reads the short syntax `[[IP:]HOST:]CONTAINER[/PROTOCOL]`, or the long one with `published` and `target`.
fn published(port: &Node, at: FilePosition) -> Option<Port> {
    let directive = PortDirective::Ports;
    if matches!(port.data, Data::Map(_)) {
        let field = |name: &str| port.get(name).and_then(Node::scalar);
        let (host, host_ip) = (field("published"), field("host_ip"));
        let is_udp = field("protocol").as_deref() == Some("udp");
        return Some(Port { directive, container: field("target")?, host, host_ip, is_udp, at });
    }
    let text = port.scalar()?;
    let (text, protocol) = text.split_once('/').unwrap_or((&text, "tcp"));
    let (front, container) = text.rsplit_once(':').map_or((None, text), |(front, last)| (Some(front), last));
    let (host_ip, host) = match front {
        None => (None, None),
        Some(front) => match front.rsplit_once(':') {
            Some((ip, host)) => (Some(ip.trim_matches(['[', ']']).to_owned()), Some(host)),
            None => (None, Some(front)),
        },
    };
    let host = host.filter(|host| !host.is_empty()).map(str::to_owned);
    Some(Port { directive, container: container.to_owned(), host, host_ip, is_udp: protocol == "udp", at })
}

/// Reads the short syntax `[SOURCE:]TARGET[:MODE]`, or the long one with `source` and `target`.
fn volume(volume: &Node, at: FilePosition) -> Option<Volume> {
    if matches!(volume.data, Data::Map(_)) {
        let field = |name: &str| volume.get(name).and_then(Node::text);
        let is_path = field("type") == Some("bind");
        let (source, target) = (field("source").map(on_host), in_container(field("target")?));
        let is_read_only = volume.get("read_only").is_some_and(|flag| flag.data == Data::Bool(true));
        let kind = if field("type") == Some("tmpfs") { MountKind::Memory } else { MountKind::Stored };
        return Some(Volume { source, target, is_path, is_read_only, kind, at });
    }
    let (text, kind) = (volume.text()?, MountKind::Stored);
    // The colons after a Windows drive and in `${NAME:?}` separate nothing.
    let has_drive = text.get(1..3).is_some_and(|after| after == ":\\" || after == ":/")
        && text.matches(":/").count() + text.matches(":\\").count() > 1;
    let start = if has_drive { 2 } else { text.find('}').filter(|_| text.starts_with("${")).unwrap_or(0) };
    let (first, rest) = text.split_at(text[start..].find(':').map_or(text.len(), |end| start + end));
    let mut parts = rest.split(':').skip(1);
    Some(match parts.next() {
        Some(target) => {
            let is_path = has_drive || first.starts_with(['.', '/', '~', '$']);
            let is_read_only = parts.next().is_some_and(|modes| modes.split(',').any(|mode| mode == "ro"));
            Volume { source: Some(on_host(first)), target: in_container(target), is_path, is_read_only, kind, at }
        }
        None => Volume { source: None, target: first.to_owned(), is_path: false, is_read_only: false, kind, at },
    })
}

fn on_host(source: &str) -> String {
    within_project(source.strip_prefix("${PWD}/").or(source.strip_prefix("$PWD/")).unwrap_or(source))
}

/// The engine ignores a doubled slash, with which users keep Git Bash from converting a path.
fn in_container(path: &str) -> String {
    path.replace("//", "/").replace("/./", "/")
}

/// The variables without a value in `environment` that are in `.env`.
fn passed_on<'a>(
    node: &'a Node,
    known: &'a HashMap<String, String>,
) -> impl Iterator<Item = (String, String)> + use<'a> {
    without_value(node).filter_map(|name| Some((name.to_owned(), known.get(name)?.clone())))
}

/// The names of the variables that are written without a value.
fn without_value(node: &Node) -> impl Iterator<Item = &str> {
    let listed = node.items().iter().filter_map(Node::text);
    let mapped = node.entries().iter().filter(|entry| entry.value.data == Data::Null).map(|entry| entry.key.as_str());
    listed.chain(mapped).filter(|text| is_name(text))
}

/// Reads `NAME: VALUE`, or a list of `NAME=VALUE`. Names without a value, which come from the caller's environment, are
/// left out.
fn environment(node: &Node) -> IndexMap<String, String> {
    let listed = node.items().iter().filter_map(|item| {
        let (name, value) = item.text()?.split_once('=')?;
        Some((name.to_owned(), value.to_owned()))
    });
    let mapped = node.entries().iter().filter_map(|entry| Some((entry.key.clone(), entry.value.scalar()?)));
    listed.chain(mapped).collect()
}

/// The locations of the variables in `environment`.
fn variables(file: &Arc<File>, node: &Node) -> IndexMap<String, FilePosition> {
    let listed = node.items().iter().filter_map(|item| {
        let text = item.text()?;
        let name = text.split_once('=').map(|(name, _)| name).or(is_name(text).then_some(text))?;
        Some((name.to_owned(), FilePosition::of(file, &item.span)))
    });
    let mapped = node.entries().iter().map(|entry| (entry.key.clone(), FilePosition::of(file, &entry.key_span)));
    listed.chain(mapped).collect()
}

/// Labels have the forms of variables.
fn labels(file: &Arc<File>, node: &Node) -> IndexMap<String, super::Label> {
    let values = environment(node);
    let label = |name: &String, at| super::Label { value: values.get(name).cloned().unwrap_or_default(), at };
    variables(file, node).into_iter().map(|(name, at)| (name.clone(), label(&name, at))).collect()
}

/// Reads one path, or a list of paths or of mappings with `path`.
pub(super) fn paths(node: &Node) -> Vec<String> {
    let path = |node: &Node| node.text().or(node.get("path").and_then(Node::text)).map(within_project);
    match &node.data {
        Data::List(items) => items.iter().filter_map(path).collect(),
        _ => path(node).into_iter().collect(),
    }
}

/// Reads a list of names, or a mapping from names to conditions.
fn depends_on(file: &Arc<File>, node: &Node) -> Vec<Need> {
    let need = |service: &str, condition: Option<String>, span| Need {
        service: service.to_owned(),
        condition,
        is_optional: false,
        at: FilePosition::of(file, span),
    };
    let listed = node.items().iter().filter_map(|item| Some(need(item.text()?, None, &item.span)));
    let mapped = node.entries().iter().map(|entry| Need {
        is_optional: entry.value.get("required").and_then(Node::scalar).as_deref() == Some("false"),
        ..need(&entry.key, entry.value.get("condition").and_then(Node::scalar), &entry.key_span)
    });
    listed.chain(mapped).collect()
}

/// Reads a list of names, or the keys of a mapping.
fn names(node: &Node) -> Vec<String> {
    let listed = node.items().iter().filter_map(|item| item.text().map(str::to_owned));
    listed.chain(node.entries().iter().map(|entry| entry.key.clone())).collect()
}

/// A path relative to the project's folder, without `.` and `..` where possible.
pub fn within_project(path: &str) -> String {
    let mut parts: Vec<&str> = Vec::new();
    for part in path.split('/') {
        match part {
            "." => {}
            "" if !parts.is_empty() => {}
            ".." if parts.last().is_some_and(|last| !["..", "", "~"].contains(last)) => drop(parts.pop()),
            _ => parts.push(part),
        }
    }
    match parts.as_slice() {
        [] => ".".to_owned(),
        [""] => if path.starts_with('/') { "/" } else { "." }.to_owned(),
        parts => parts.join("/"),
    }
}

fn arguments(command: &Node) -> Vec<String> {
    match &command.data {
        // Unlike a shell, Compose takes `#` for a letter. A control character hides it from the splitting.
        Data::Text(text) => words(&text.replace('#', "\u{1}")).iter().map(|word| word.replace('\u{1}', "#")).collect(),
        _ => command.items().iter().filter_map(Node::scalar).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn services(text: &str) -> Vec<Service> {
        let file = Arc::new(File::new("c.yml", text));
        super::services(&file, &crate::lab::yaml::parse(&file).expect("YAML"), &HashMap::new())
    }

    /// Directive, port of the container, port and address of the host, line.
    type Ports = (PortDirective, String, Option<String>, Option<String>, usize);

    fn ports(yaml: &str) -> Vec<Ports> {
        services(&format!("services:\n  a:\n{yaml}"))
            .remove(0)
            .ports
            .into_iter()
            .map(|port| (port.directive, port.container, port.host, port.host_ip, port.at.line))
            .collect()
    }

    #[test]
    fn ports_are_read_in_every_form() {
        use PortDirective::{Expose, Ports};
        let some = |text: &str| Some(text.to_owned());
        assert_eq!(
            ports(concat!(
                "    ports:\n      - \"5433:5432\"\n      - 2181:2181\n      - 127.0.0.1:8009:8008/tcp\n      - 9000\n",
                "      - target: 80\n        published: \"8080\"\n    expose:\n      - \"8008\"\n      - 5432\n"
            )),
            [
                (Ports, "5432".to_owned(), some("5433"), None, 4),
                (Ports, "2181".to_owned(), some("2181"), None, 5),
                (Ports, "8008".to_owned(), some("8009"), some("127.0.0.1"), 6),
                (Ports, "9000".to_owned(), None, None, 7),
                (Ports, "80".to_owned(), some("8080"), None, 8),
                (Expose, "8008".to_owned(), None, None, 11),
                (Expose, "5432".to_owned(), None, None, 12),
            ]
        );
    }

    #[test]
    fn builds_and_mounts_are_read_in_both_forms() {
        let yaml = "services:\n  a:\n    build: ./img\n    volumes:\n      - data:/d\n      - ./x/y.cfg:/y.cfg:ro\n  b:\n    \
                    build:\n      context: .\n      dockerfile: D.file\n    command: [patroni, /p.yml]\n    volumes:\n      - \
                    type: bind\n        source: ./x\n        target: /x\n";
        let read = services(yaml);
        assert_eq!(read[0].dockerfile.as_deref(), Some("img/Dockerfile"));
        assert_eq!(read[1].dockerfile.as_deref(), Some("D.file"));
        assert_eq!(read[1].command, ["patroni", "/p.yml"]);
        assert_eq!(read[0].mount_of("x/y.cfg").map(|volume| volume.target.as_str()), Some("/y.cfg"));
        assert_eq!(read[1].mount_of("x/y.cfg").map(|volume| volume.target.as_str()), Some("/x"));
        assert!(read[0].mount_of("x/other.cfg").is_none());
        assert_eq!(read[0].build.as_ref().map(|at| (at.file.as_str(), at.line)), Some(("c.yml", 3)));
    }

    #[test]
    fn settings_are_read_in_both_forms() {
        let read = services(concat!(
            "services:\n  a:\n    environment: [A=1, B=x=y, C]\n    depends_on: [b]\n    networks: [n]\n",
            "  b:\n    environment:\n      A: 1\n      T: true\n    depends_on:\n      a:\n        condition: service_healthy\n",
            "    networks:\n      n: {}\n"
        ));
        let set = |service: &Service| format!("{:?}", service.environment);
        assert_eq!(set(&read[0]), r#"{"A": "1", "B": "x=y"}"#);
        assert_eq!(set(&read[1]), r#"{"A": "1", "T": "true"}"#);
        let needs =
            |service: &Service| (service.depends_on[0].service.clone(), service.depends_on[0].condition.clone());
        assert_eq!(needs(&read[0]), ("b".to_owned(), None));
        assert_eq!(needs(&read[1]), ("a".to_owned(), Some("service_healthy".to_owned())));
        assert_eq!((read[0].networks.len(), read[1].networks.len()), (1, 1));
        assert_eq!((read[0].at.line, read[1].at.line), (2, 6));
    }

    #[test]
    fn a_service_is_reached_under_all_its_names() {
        let read = services(concat!(
            "services:\n  a:\n    networks:\n      n: {aliases: [db], ipv4_address: 10.0.0.5}\n      m:\n",
            "    extra_hosts: ['x:1.2.3.4']\n    links: [b, 'b:y']\n    deploy: {replicas: 3}\n"
        ));
        assert_eq!(read[0].names().collect::<Vec<_>>(), ["a", "db", "10.0.0.5"]);
        assert_eq!((read[0].networks.join(" "), read[0].other_hosts.join(" ")), ("n m".to_owned(), "x y".to_owned()));
        assert_eq!(read[0].replicas, 3);
    }

    #[test]
    fn configs_and_secrets_are_files_in_the_container() {
        let read = services(concat!(
            "services:\n  a:\n    configs: [p, {source: h, target: /etc/h.cfg}]\n    secrets: [s]\n",
            "configs:\n  p: {file: ./p.yml}\n  h: {file: h.cfg}\nsecrets:\n  s: {file: s.txt}\n"
        ));
        let targets = ["p.yml", "h.cfg", "s.txt"].map(|path| read[0].mount_of(path).unwrap().target.clone());
        assert_eq!(targets, ["/p", "/etc/h.cfg", "/run/secrets/s"]);
    }

    #[test]
    fn paths_are_relative_to_the_project() {
        let paths = ["./a/", "a/../b", "../a", ".", "", "/", "/a//b/./c", "~/x", "../../x/.."];
        let expected = ["a", "b", "../a", ".", ".", "/", "/a/b/c", "~/x", "../.."];
        assert_eq!(paths.map(within_project), expected);
    }
}
