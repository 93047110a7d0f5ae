//! Rules for networks: the network of the host, subnets, and what can be published.

use std::net::Ipv4Addr;

use crate::Located;
use crate::clients::applications;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::lab::yaml::{Entry, Node};
use labrun_compose::etcd;
use labrun_compose::kind::Kind;
use labrun_compose::project::{Service, is_open};
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::{is_external, is_loopback};

/// The most services, networks or variables that are compared with each other.
const MAX_COMPARED: usize = 100;
/// The subnet of Docker's own network `bridge`.
const DEFAULT_BRIDGE: Subnet = Subnet { first: Ipv4Addr::new(172, 17, 0, 0).to_bits(), bits: 16 };

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    for (file, tree) in &submission.compose_trees {
        for network in tree.get("networks").map(Node::entries).unwrap_or_default().iter().take(MAX_COMPARED) {
            let found = subnet(submission, network).into_iter().chain(overlay(submission, tree, network));
            findings.extend(found.map(|finding| finding.on(file, network.key_span.clone())));
        }
    }
    findings.extend(services(submission).find_map(|service| of_desktop(submission, service)));
    if !submission.surroundings.is_swarm {
        findings.extend(services(submission).filter_map(|service| unresolved(submission, service)));
        findings.extend(services(submission).find_map(|service| unpublished(submission, service)));
        findings.extend(same_port(submission));
        findings.extend(apart_from_store(submission));
    }
    findings
}

fn services(submission: &Submission) -> impl Iterator<Item = &Service> {
    submission.project.services.iter().take(MAX_COMPARED)
}

/// The mode of a service that is in none of the project's networks, where alone the names of services resolve.
fn outside(service: &Service) -> Option<&str> {
    service
        .network_mode
        .as_deref()
        .filter(|mode| ["host", "bridge", "none"].contains(mode) && service.networks.is_empty())
}

/// The hosts to which a service connects.
fn hosts(submission: &Submission, service: &Service) -> Vec<String> {
    match submission.member_of(&service.name) {
        Some(member) => member.addresses().into_iter().flatten().map(|address| address.host).collect(),
        None if service.kind == Kind::Other => {
            let names = service.environment.keys().take(MAX_COMPARED);
            names.filter_map(|name| Some(applications::address(service, name)?.0)).collect()
        }
        None => {
            let runs = |of: &Option<Service>| of.as_ref().is_some_and(|of| of.name == service.name);
            let pools = submission.proxies.iter().filter(|(_, of)| runs(of)).flat_map(|(haproxy, _)| &haproxy.pools);
            let servers = pools.flat_map(|pool| &pool.servers).map(|server| server.host.clone());
            servers.chain(etcd::peers(service).into_iter().map(|(_, url)| url.host)).collect()
        }
    }
}

/// Reports a name of the computer that only Docker Desktop resolves.
fn of_desktop(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let announced = submission.member_of(&service.name).and_then(|member| member.connect("postgresql"));
    // An address whose port is unknown still shows its host.
    let settings =
        service.environment.iter().filter(|(name, _)| name.starts_with("ETCD_") || name.starts_with("PATRONI_"));
    let words = settings
        .take(MAX_COMPARED)
        .flat_map(|(_, value)| value.split([':', '/', ',', '\'', '"', ' ']))
        .map(str::to_owned);
    let mut hosts = hosts(submission, service).into_iter().chain(announced.map(|(host, _)| host)).chain(words);
    let host = hosts.find(|host| {
        (host.ends_with(".docker.internal") || host.starts_with("docker.for."))
            && !service.other_hosts.contains(host)
            && submission.service_at(host).is_none()
    })?;
    let message = localized!(
        "в Linux `{}` не найдёт имя `{host}`: его знает только Docker Desktop",
        "on Linux, `{}` cannot resolve the name `{host}`: only Docker Desktop has it",
        service.name
    );
    let help = localized!(
        "укажите имя сервиса или добавьте `{host}:host-gateway` в `extra_hosts`",
        "use the name of a service, or add `{host}:host-gateway` to `extra_hosts`"
    );
    Some(Diagnostic::warning(Code::WrongAddress, message).within(submission, &service.at).advice(help))
}

fn unresolved(submission: &Submission, from: &Service) -> Option<Diagnostic> {
    let is_name = |host: &&String| !is_external(host) && !is_loopback(host) && !from.other_hosts.contains(*host);
    let hosts = hosts(submission, from);
    let (host, apart, mode) = hosts.iter().filter(is_name).find_map(|host| {
        let to = submission.service_at(host).filter(|to| to.name != from.name)?;
        [from, to].into_iter().find_map(|service| Some((host, service, outside(service)?)))
    })?;
    let has_links =
        submission.compose_trees.iter().any(|(_, tree)| tree.find(&["services", &from.name, "links"]).is_some());
    if has_links || submission.folder.explains(&["/etc/hosts"]) {
        return None;
    }
    let message = localized!(
        "`{}` не найдёт имя `{host}`: у `{}` указано `network_mode: {mode}`",
        "`{}` cannot resolve the name `{host}`: `{}` has `network_mode: {mode}`",
        from.name,
        apart.name
    );
    let help = localized!(
        "имена сервисов действуют только в сетях проекта; уберите `network_mode` или укажите адрес компьютера",
        "the names of services work only in the project's networks; remove `network_mode`, or use the computer's address"
    );
    Some(Diagnostic::warning(Code::WrongAddress, message).within(submission, &from.at).advice(help))
}

/// Reports a node in no network of the project's DCS, if its settings do not show which address it uses.
fn apart_from_store(submission: &Submission) -> Option<Diagnostic> {
    let servers = submission.dcs();
    let server = servers.first().filter(|_| !submission.surroundings.has_external_network)?;
    let unknown = submission.members.iter().filter(|member| member.addresses().is_none_or(|all| all.is_empty()));
    let mut nodes = unknown.filter_map(|member| member.service.as_ref()).take(MAX_COMPARED);
    let node = nodes.find(|node| !servers.iter().any(|server| node.shares_network(server)))?;
    let message = localized!(
        "`{}`, вероятно, не может подключиться к `{}`: у них нет общей сети",
        "`{}` probably cannot reach `{}`: they have no common network",
        node.name,
        server.name
    );
    let help = localized!(
        "укажите обоим сервисам одну и ту же сеть в `networks`",
        "give both services the same entry under `networks`"
    );
    Some(Diagnostic::warning(Code::WrongAddress, message).within(submission, &node.at).advice(help))
}

/// The addresses and ports of the host that a service takes.
fn taken(submission: &Submission, service: &Service) -> Vec<(String, u16)> {
    if outside(service) != Some("host") {
        let published = service.ports.iter().filter(|port| !port.is_udp);
        return published
            .filter_map(|port| Some((port.host_ip.clone().unwrap_or_default(), port.host.as_ref()?.parse().ok()?)))
            .collect();
    }
    if let Some(member) = submission.member_of(&service.name) {
        let of = |section: &str| Some(member.listen(section, member.known_port(section)?));
        return ["postgresql", "restapi"].into_iter().filter_map(of).collect();
    }
    if service.image.as_deref().is_some_and(|image| image.contains("edoburu/pgbouncer")) && service.volumes.is_empty() {
        let port = service.environment.get("LISTEN_PORT").map_or(Some(5432), |port| port.parse().ok());
        let address = service.environment.get("LISTEN_ADDR").cloned().unwrap_or_default();
        return port.map(|port| (address, port)).into_iter().collect();
    }
    let runs = |of: &Option<Service>| of.as_ref().is_some_and(|of| of.name == service.name);
    let binds = submission.proxies.iter().filter(|(_, of)| runs(of)).flat_map(|(haproxy, _)| {
        let is_everywhere = move |port: &u16| haproxy.file.text.contains(&format!("*:{port}"));
        haproxy.binds.iter().map(|bind| bind.port).filter(is_everywhere).map(|port| (String::new(), port))
    });
    let settings =
        ["listen-client-urls", "listen-peer-urls"].into_iter().filter_map(|flag| etcd::setting(service, flag));
    binds.chain(settings.flat_map(|setting| etcd::urls(&setting)).map(|url| (url.host, url.port))).collect()
}

/// Reports a port that a service in the host's network shares with another one. Each can be meant for its own host.
fn same_port(submission: &Submission) -> Option<Diagnostic> {
    let is_any = |host: &str| ["", "*", "0.0.0.0"].contains(&host);
    let mut seen: Vec<(&Service, String, u16)> = Vec::new();
    for service in services(submission) {
        for (host, port) in taken(submission, service).into_iter().take(MAX_COMPARED) {
            let first = seen.iter().find(|(other, other_host, other_port)| {
                *other_port == port
                    && other.name != service.name
                    && (outside(other) == Some("host") || outside(service) == Some("host"))
                    && (is_any(&host) || is_any(other_host) || host == *other_host)
            });
            if let Some((first, ..)) = first {
                let message = localized!(
                    "`{}` и `{}` занимают один порт хоста {port}",
                    "`{}` and `{}` both use port {port} of the host",
                    first.name,
                    service.name
                );
                let help = localized!(
                    "с `network_mode: host` раздел `ports` не действует; измените порт в настройках самой программы",
                    "with `network_mode: host`, `ports` has no effect; change the port in the program's own settings"
                );
                return Some(Diagnostic::warning(Code::HostPort, message).within(submission, &service.at).advice(help));
            }
            seen.push((service, host, port));
        }
    }
    None
}

/// Reports a published port that the host does not get.
fn unpublished(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let is_internal = |name: &str| {
        let mut flags =
            submission.compose_trees.iter().filter_map(|(_, tree)| tree.find(&["networks", name, "internal"]));
        flags.any(|flag| flag.scalar().as_deref() == Some("true"))
    };
    let is_closed = service.kind == Kind::Haproxy
        && service.networks.iter().all(|name| is_internal(name))
        && (!service.networks.is_empty() || is_internal("default"));
    let mut published = service.ports.iter().filter(|port| port.host.is_some() && service.network_mode.is_none());
    published.find_map(|port| {
        let is_foreign = |address: &&str| {
            address.parse::<Ipv4Addr>().is_ok_and(|ip| ip.octets()[0] != 172)
                && is_external(address)
                && !submission.folder.documents(address)
        };
        let (message, help) = match port.host_ip.as_deref().filter(is_foreign) {
            Some(address) => (
                localized!(
                    "`{}` запустится только на компьютере с адресом {address}",
                    "`{}` starts only on a computer with the address {address}",
                    service.name
                ),
                localized!(
                    "укажите 127.0.0.1 или опишите адрес в README",
                    "use 127.0.0.1, or describe the address in the README"
                ),
            ),
            None if is_closed => (
                localized!(
                    "порты `{}` не публикуются: у всех его сетей указано `internal`",
                    "the ports of `{}` are not published: all its networks are `internal`",
                    service.name
                ),
                localized!("добавьте ему сеть без `internal`", "add it to a network without `internal`"),
            ),
            None => return None,
        };
        Some(Diagnostic::warning(Code::HostPort, message).within(submission, &port.at).advice(help))
    })
}

#[derive(Clone, Copy)]
struct Subnet {
    first: u32,
    bits: u32,
}

impl Subnet {
    fn parse(text: &str) -> Option<Self> {
        let (first, bits) = text.split_once('/')?;
        Some(Self {
            first: first.parse::<Ipv4Addr>().ok()?.to_bits(),
            bits: bits.parse().ok().filter(|bits| *bits <= 32)?,
        })
    }

    fn overlaps(self, other: Self) -> bool {
        (self.first ^ other.first).leading_zeros() >= self.bits.min(other.bits)
    }

    fn address(self, number: u32) -> String {
        Ipv4Addr::from_bits(self.first.saturating_add(number)).to_string()
    }
}

/// Reports a subnet that the engine refuses, or in which it gives a fixed address to something else.
fn subnet(submission: &Submission, network: &Entry) -> Option<Diagnostic> {
    let is_in = |service: &Service| service.is_in_network(&network.key);
    let driver = network.value.get("driver").and_then(Node::text).unwrap_or("bridge");
    let range = network.value.find(&["ipam", "config"])?.items().first()?;
    let text = range.get("subnet")?.text().filter(|text| !is_open(text) && !text.contains(':'))?;
    // Compose creates only the networks that are used.
    services(submission).find(|service| is_in(service)).filter(|_| driver == "bridge")?;
    let warning = |message: String, help: String| Some(Diagnostic::warning(Code::CannotStart, message).advice(help));
    let Some(subnet) = Subnet::parse(text).filter(|subnet| subnet.first.trailing_zeros() >= 32 - subnet.bits) else {
        return warning(
            localized!("`{text}` — неверная запись подсети", "`{text}` is not a valid subnet"),
            localized!(
                "укажите её первый адрес и длину префикса, например `10.5.0.0/24`",
                "write its first address and the length of its prefix, such as `10.5.0.0/24`"
            ),
        );
    };
    if subnet.overlaps(DEFAULT_BRIDGE) {
        return warning(
            localized!(
                "подсеть {text} пересекается со стандартной сетью Docker 172.17.0.0/16",
                "the subnet {text} overlaps Docker's default network, 172.17.0.0/16"
            ),
            localized!("выберите другую подсеть и адреса в ней", "choose another subnet, and addresses in it"),
        );
    }
    if range.get("ip_range").is_some() {
        return None;
    }
    let owner = |address: &String| services(submission).find(|service| service.aliases.contains(address));
    let gateway = range.get("gateway").and_then(Node::scalar).unwrap_or_else(|| subnet.address(1));
    if let Some(service) = owner(&gateway) {
        return warning(
            localized!(
                "адрес {gateway} сервиса `{}` занят шлюзом сети",
                "the address {gateway} of `{}` belongs to the network's gateway",
                service.name
            ),
            localized!("дайте сервису другой адрес", "give the service another address"),
        );
    }
    // The engine gives out the lowest free address, also one that a later container asks for.
    let lowest = subnet.address(if gateway == subnet.address(1) { 2 } else { 1 });
    let service = owner(&lowest)?;
    let is_dynamic = |other: &&Service| {
        is_in(other) && other.aliases.iter().all(|alias| alias.parse::<Ipv4Addr>().is_err() && !is_open(alias))
    };
    let earlier = service.depends_on.iter().filter_map(|need| submission.service_at(&need.service)).find(is_dynamic)?;
    warning(
        localized!(
            "`{}` запускается раньше `{}` и может занять его адрес {lowest}",
            "`{}` starts before `{}`, and can take its address {lowest}",
            earlier.name,
            service.name
        ),
        localized!(
            "дайте постоянные адреса всем сервисам этой сети",
            "give fixed addresses to all services of this network"
        ),
    )
}

fn overlay(submission: &Submission, tree: &Node, network: &Entry) -> Option<Diagnostic> {
    network.value.get("driver").and_then(Node::text).filter(|driver| *driver == "overlay")?;
    services(submission).find(|service| service.is_in_network(&network.key))?;
    let is_meant = tree.get("services")?.entries().iter().any(|service| service.value.get("deploy").is_some())
        || network.value.get("external").is_some()
        || ["swarm", "Swarm", "docker stack"].iter().any(|text| submission.folder.explains(&[text]));
    let message = localized!(
        "сеть `{}` с драйвером overlay создаётся только в Docker Swarm",
        "the overlay network `{}` can only be created in a Docker Swarm",
        network.key
    );
    let help = localized!(
        "для одного компьютера укажите `driver: bridge`, иначе опишите Swarm в README",
        "use `driver: bridge` for one computer, or describe the swarm in the README"
    );
    (!is_meant).then(|| Diagnostic::warning(Code::NotProvided, message).advice(help))
}
