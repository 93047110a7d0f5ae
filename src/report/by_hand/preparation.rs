//! The commands before the first check and after the last one.

use std::net::IpAddr;

use super::nodes::{Nodes, address_variable};
use super::script::{comment, placeholder, word};
use super::{functions, services};
use crate::context::sha256;
use labrun_lab::kinds::service::BASE_IMAGE;
use labrun_lab::library::builtin;
use labrun_lab::localized;
use labrun_lab::model::Certificate;
use labrun_record::Run;
use labrun_topology::Service;

const AUTHORITY: &str = "\
docker exec lab-client openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 \\
  -subj '/CN=lab CA' -addext keyUsage=critical,keyCertSign -keyout /tmp/ca.key -out /tmp/ca.crt";

/// The preparation for these commands, and the clean-up after them.
pub fn around(commands: &[&str], run: &Run, nodes: &Nodes<'_>) -> (Vec<String>, Vec<String>) {
    let is_attached = run.backend == "attached";
    let (mut before, mut after) = (if is_attached { own_project() } else { exported_project(run) }, Vec::new());
    let last = [certificates(run, nodes), services::waits(run, nodes)].concat();
    let functions = functions::needed_by(commands.iter().copied().chain(last.iter().map(String::as_str)));
    if run.has_postgres() {
        before.extend(client(nodes));
        after.push("docker rm -fv lab-client".to_owned());
    } else if functions.iter().any(|function| function.contains("lab-client")) {
        before.extend(http_client(run, nodes));
        after.extend(["docker rm -fv lab-client", "docker rmi lab-client"].map(str::to_owned));
    }
    if commands.iter().any(|command| command.starts_with("drop_packets ")) {
        let about = localized!("Образ с программой ip, чтобы разрывать сеть.", "An image with ip, to cut the network.");
        let base = if run.has_postgres() { "postgres:15" } else { BASE_IMAGE };
        before.extend([String::new(), comment(&about), image("lab-network", base, "iproute2")]);
        after.push("docker rmi lab-network".to_owned());
    }
    if !is_attached {
        after.push("docker compose down --volumes".to_owned());
    }
    before.push(String::new());
    before.extend(functions.into_iter().chain(last));
    (before, after)
}

/// The command that builds an image with these Debian packages.
fn image(name: &str, base: &str, packages: &str) -> String {
    format!(
        "printf '%s\\n' 'FROM {base}' 'RUN apt-get update && apt-get install -y --no-install-recommends {packages}' |\n  \
         docker build -t {name} -"
    )
}

/// The client for a lab without PostgreSQL, whose images may have no curl.
fn http_client(run: &Run, nodes: &Nodes<'_>) -> Vec<String> {
    let Some(container) = run.nodes.first().map(|node| nodes.container(&node.name)) else { return Vec::new() };
    let about = localized!(
        "Клиент с curl в сети проекта. Сбои его не затрагивают.",
        "A client with curl in the project's network. Faults do not affect it."
    );
    let start = format!(
        "docker run -d --name lab-client --network \"$(docker inspect -f '{{{{.HostConfig.NetworkMode}}}}' {container})\" \\\n  \
         lab-client sleep infinity"
    );
    vec![String::new(), comment(&about), image("lab-client", BASE_IMAGE, "curl openssl"), start]
}

fn own_project() -> Vec<String> {
    let about = localized!("В папке вашего проекта:", "In the folder of your project:");
    vec![comment(&about), "docker compose up -d".to_owned()]
}

fn exported_project(run: &Run) -> Vec<String> {
    let name = &run.lab.name;
    let included = builtin(&format!("labs/{name}/lab.yaml")).filter(|text| sha256(text.as_bytes()) == run.lab_sha256);
    let mut about = localized!("Лабораторная как проект compose.", "The lab as a compose project.");
    if run.has_postgres() && !run.is_plain() {
        about += &localized!(
            " Агент в нём — Patroni, поэтому время и журналы могут отличаться от прогона.",
            " Its agent is Patroni, so times and logs can differ from those of the run."
        );
    }
    if included.is_none() {
        about += &localized!(" Вместо lab.yaml укажите файл лабораторной.", " Replace lab.yaml with the lab's file.");
    }
    let (folder, lab) = (word(&format!("{name}-by-hand")), word(included.map_or("lab.yaml", |_| name)));
    if run.nodes.iter().any(|node| !node.published.is_empty()) {
        about += &localized!(
            " Ему нужны порты лабораторной: если развёртывание ещё работает, сначала удалите его с данными: labrun destroy.",
            " It needs the lab's ports: if the deployment is still running, first remove it with its data: labrun destroy."
        );
    }
    vec![
        comment(&about),
        format!("labrun export compose {folder} {lab}"),
        format!("cd {folder}"),
        "docker compose up -d --build".to_owned(),
    ]
}

/// Starts the container from which the commands reach the nodes, also those without published ports.
fn client(nodes: &Nodes<'_>) -> Vec<String> {
    let Some(node) = nodes.first_postgres() else { return Vec::new() };
    let (container, settings) = (nodes.container(node), &nodes.settings(node)["postgresql"]);
    let user = settings["authentication"]["superuser"]["username"].as_str();
    let user =
        user.or_else(|| nodes.service(node)?.environment.get("PGUSER").map(String::as_str)).unwrap_or("postgres");
    let password = match nodes.service(node).is_some_and(|it| it.environment.contains_key("POSTGRES_PASSWORD")) {
        true => format!("PGPASSWORD=$(docker exec {container} printenv POSTGRES_PASSWORD)"),
        false => {
            format!("read -rsp {} PGPASSWORD </dev/tty", word(&localized!("Пароль {user}: ", "Password of {user}: ")))
        }
    };
    // Debian's wrapper around psql takes longer than a query.
    let path = settings["bin_dir"].as_str().map(|dir| word(&format!("PATH={dir}:/usr/local/bin:/usr/bin:/bin")));
    let path = path.map(|path| format!(" -e {path}")).unwrap_or_default();
    let about = localized!(
        "Клиент в сети проекта: psql и curl из образа узла. Сбои его не затрагивают.",
        "A client in the project's network, with psql and curl from a node's image. Faults do not affect it."
    );
    vec![
        String::new(),
        comment(&about),
        password,
        format!("export PGPASSWORD PGUSER={}", word(user)),
        format!(
            "docker run -d --name lab-client --network \"$(docker inspect -f '{{{{.HostConfig.NetworkMode}}}}' {container})\" \\\n  \
             -e PGUSER -e PGPASSWORD -e PGDATABASE=postgres -e PGCONNECT_TIMEOUT=10{path} \\\n  \
             --entrypoint sleep \"$(docker inspect -f '{{{{.Image}}}}' {container})\" infinity"
        ),
    ]
}

/// Creates the lab's certificates, and copies them to the nodes.
fn certificates(run: &Run, nodes: &Nodes<'_>) -> Vec<String> {
    let wanted = &run.lab.topology.certificates;
    if wanted.is_empty() {
        return Vec::new();
    }
    let about = localized!(
        "Удостоверяющий центр и сертификаты узлов.",
        "A certificate authority, and the nodes' certificates."
    );
    let mut commands = vec![String::new(), comment(&about), AUTHORITY.to_owned()];
    for node in &run.nodes {
        let Some(parent) = nodes.certificates_parent(&node.name) else { continue };
        let container = nodes.container(&node.name);
        commands.push(format!("{}=$(address_of {container})", address_variable(&node.name)));
        commands.extend(wanted.iter().map(|(name, wanted)| certificate(&node.name, name, wanted)));
        // PostgreSQL's user must own its keys. etcd runs as root, and its official image has no tar.
        let copy = match node.service {
            Service::Postgres { .. } => format!("docker exec -i {container} tar -x -C {}", word(parent)),
            _ => format!("docker cp - {container}:{}", word(parent)),
        };
        let folder = word(&format!("/tmp/{}", node.name));
        // A service may not start without its keys, and its user is not known.
        let mode = if nodes.is_service(&node.name) { " --mode=a+rX" } else { "" };
        commands.push(format!("docker exec lab-client tar -c{mode} -C {folder} certificates | {copy}"));
        if nodes.is_service(&node.name) {
            // It has read the certificates of the exported project, which another authority has signed.
            commands.push(format!("docker restart {container}"));
        }
    }
    commands
}

fn certificate(node: &str, name: &str, wanted: &Certificate) -> String {
    let named = |host: &String| format!("{}:{host}", if host.parse::<IpAddr>().is_ok() { "IP" } else { "DNS" });
    let hosts = match wanted.hosts.is_empty() {
        true => format!("DNS:{node},IP:{},DNS:localhost,IP:127.0.0.1", placeholder(&address_variable(node))),
        false => wanted.hosts.iter().map(named).collect::<Vec<_>>().join(","),
    };
    let signer = match wanted.self_signed {
        true => format!("-key {}", word(&format!("{name}.key"))),
        false => "-CA /tmp/ca.crt -CAkey /tmp/ca.key".to_owned(),
    };
    // A certificate for 0 days expires at once.
    format!("make_certificate {} {} {} {} {signer}", word(node), word(name), wanted.days.max(0), word(&hosts))
}
