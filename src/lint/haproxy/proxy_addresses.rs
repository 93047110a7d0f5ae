//! Rules for the addresses in haproxy.cfg that HAProxy accepts, but with which no client reaches a node.

use std::collections::{HashMap, HashSet};
use std::net::Ipv4Addr;

use super::routing;
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::haproxy::{Haproxy, Pool, Server, Word};
use labrun_compose::member::split;
use labrun_compose::project::{Service, is_open};
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::{is_external, is_unassigned};

pub(crate) fn judge(submission: &Submission, haproxy: &Haproxy, service: &Service) -> Vec<Diagnostic> {
    if haproxy.has_word(&[".if"]) {
        return Vec::new();
    }
    let mut findings: Vec<_> = shared_ports(haproxy).into_iter().chain(foreign_bind(haproxy, service)).collect();
    findings.extend(taken_by_node(submission, haproxy, service));
    if let Some(pool) = routing::entry(haproxy, submission) {
        findings.extend(never_resolved(haproxy, pool));
        findings.extend(other_dns(submission, haproxy, pool));
        findings.extend(unassigned_server(submission, haproxy, pool));
        findings.extend(without_port(haproxy, service, pool));
    }
    findings
}

fn lines<'a>(haproxy: &'a Haproxy, start: &'a [&str]) -> impl Iterator<Item = &'a [Word]> {
    haproxy.sections.iter().flat_map(move |section| section.values(start))
}

/// Reports two sections with one address. HAProxy opens both, and the kernel spreads the connections over them.
pub(crate) fn shared_ports(haproxy: &Haproxy) -> Vec<Diagnostic> {
    let (mut owners, mut reported) = (HashMap::new(), HashSet::new());
    let used = haproxy.sections.iter().filter(|section| section.values(&["disabled"]).next().is_none());
    let binds = used
        .flat_map(|section| section.values(&["bind"]).filter_map(move |words| Some((section.name(), words.first()?))));
    let findings = binds.filter_map(|(name, word)| {
        let (host, port) = word.text.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok())?;
        let host = if ["*", "0.0.0.0"].contains(&host) { "" } else { host };
        let first = owners.insert((host, port), name).filter(|first| *first != name && reported.insert(port))?;
        let message = localized!(
            "`{first}` и `{name}` слушают один порт {port}, поэтому подключение попадает в любой из них",
            "`{first}` and `{name}` both listen on port {port}, so a connection gets to either of them"
        );
        let help = localized!("дайте каждому разделу свой порт", "give each section its own port");
        Some(Diagnostic::warning(Code::WrongServer, message).on(&haproxy.file, word.span.clone()).advice(help))
    });
    findings.collect()
}

fn foreign_bind(haproxy: &Haproxy, service: &Service) -> Option<Diagnostic> {
    let mut binds = lines(haproxy, &["bind"]).filter(|words| words.iter().all(|word| word.text != "transparent"));
    // keepalived moves an address between several proxies.
    let word = binds.find_map(|words| words.first().filter(|word| is_unassigned(service, &split(&word.text).0)))?;
    if service.startup.may_run(&["keepalived", "ip"]) {
        return None;
    }
    let (host, port) = split(&word.text);
    let message = localized!(
        "HAProxy, вероятно, не запустится: файл compose не даёт `{}` адрес {host}",
        "HAProxy probably does not start: the compose file does not give `{}` the address {host}",
        service.name
    );
    let help = localized!("напишите `bind *:{}`", "write `bind *:{}`", port?);
    Some(Diagnostic::warning(Code::CannotStart, message).on(&haproxy.file, word.span.clone()).advice(help))
}

/// Reports one address of the host at a port that a node has on all of them. The rules for networks compare `*:PORT`.
fn taken_by_node(submission: &Submission, haproxy: &Haproxy, service: &Service) -> Option<Diagnostic> {
    let is_on_host = |service: &Service| service.network_mode.as_deref() == Some("host");
    // Each profile can be meant for another host.
    let is_together = |node: &Service| match (node.profiles.first(), service.profiles.first()) {
        (Some(ours), Some(theirs)) if ours != theirs => {
            let (ours, theirs) = (format!("--profile {ours}"), format!("--profile {theirs}"));
            submission.folder.explains(&[&ours, &theirs])
                || submission.file(&service.at).text.lines().any(|line| line.contains(&ours) && line.contains(&theirs))
        }
        _ => true,
    };
    let mut taken = HashMap::new();
    for member in submission.members.iter().take(20).filter(|_| is_on_host(service)) {
        let Some(node) = member.service.as_ref().filter(|node| is_on_host(node) && is_together(node)) else { continue };
        let addresses = ["postgresql", "restapi"].into_iter().filter_map(|section| member.text(&[section, "listen"]));
        let everywhere = addresses.map(|address| split(&address)).filter(|(host, _)| host == "0.0.0.0" || host == "*");
        taken.extend(everywhere.filter_map(|(_, port)| Some((port?, &node.name))));
    }
    let mut binds = lines(haproxy, &["bind"]).filter_map(<[Word]>::first).filter(|word| !word.text.starts_with('*'));
    let (word, (port, node)) = binds.find_map(|word| Some((word, taken.get_key_value(&split(&word.text).1?)?)))?;
    let message = localized!(
        "`{}` или `{node}`, вероятно, не запустится: оба слушают порт {port} в сети хоста",
        "`{}` or `{node}` probably does not start: both listen on port {port} in the host's network",
        service.name
    );
    let help = localized!("укажите в `bind` другой порт", "use another port in `bind`");
    Some(Diagnostic::warning(Code::CannotStart, message).on(&haproxy.file, word.span.clone()).advice(help))
}

fn has_name(server: &Server) -> bool {
    server.host.starts_with(char::is_alphabetic) && !is_open(&server.host)
}

/// Reports servers whose names HAProxy looks up neither at its start nor later.
fn never_resolved(haproxy: &Haproxy, pool: &Pool) -> Option<Diagnostic> {
    let words = haproxy.sections.iter().flat_map(|section| &section.lines).flat_map(|words| words.windows(2));
    let methods: Vec<&Word> = words.filter(|pair| pair[0].text == "init-addr").map(|pair| &pair[1]).collect();
    let skips_lookup = |word: &&Word| word.text == "none" || word.text.starts_with("none,") || word.text == "last,none";
    let word = methods.first().filter(|_| methods.iter().all(skips_lookup))?;
    if haproxy.has_word(&["resolvers"]) || !pool.servers.iter().all(has_name) {
        return None;
    }
    let message = localized!(
        "с `init-addr {}` и без `resolvers` сервер не получает адреса",
        "with `init-addr {}` and without `resolvers`, a server gets no address",
        word.text
    );
    let help = localized!(
        "добавьте раздел `resolvers docker` со строкой `nameserver dns 127.0.0.11:53`, а серверам — `resolvers docker`",
        "add a section `resolvers docker` with `nameserver dns 127.0.0.11:53`, and give the servers `resolvers docker`"
    );
    Some(Diagnostic::warning(Code::WrongServer, message).on(&haproxy.file, word.span.clone()).advice(help))
}

/// Reports name servers that do not know the names of services.
fn other_dns(submission: &Submission, haproxy: &Haproxy, pool: &Pool) -> Option<Diagnostic> {
    let is_other = |word: &&Word| {
        let address = split(&word.text).0.parse::<Ipv4Addr>();
        address.is_ok_and(|address| address == Ipv4Addr::LOCALHOST || !(address.is_private() || address.is_loopback()))
    };
    let servers: Vec<&Word> = lines(haproxy, &["nameserver"]).filter_map(|words| words.get(1)).collect();
    let word = servers.first().filter(|_| servers.iter().all(is_other))?;
    let asks = haproxy.has_word(&["resolvers"]) && !haproxy.has_word(&["parse-resolv-conf"]);
    let server =
        pool.servers.iter().find(|server| has_name(server) && submission.service_at(&server.host).is_some())?;
    let message = localized!(
        "этот сервер DNS, вероятно, не знает имени `{}`",
        "this DNS server probably does not know the name `{}`",
        server.host
    );
    let help = localized!("укажите DNS Docker: `127.0.0.11:53`", "use Docker's DNS: `127.0.0.11:53`");
    asks.then(|| Diagnostic::warning(Code::WrongServer, message).on(&haproxy.file, word.span.clone()).advice(help))
}

/// Reports a fixed address that no service has, beside the addresses of nodes, while a node has no server.
fn unassigned_server(submission: &Submission, haproxy: &Haproxy, pool: &Pool) -> Option<Diagnostic> {
    let reached: HashSet<&str> =
        pool.servers.iter().filter_map(|server| Some(submission.service_at(&server.host)?.name.as_str())).collect();
    let is_unknown = |server: &&Server| {
        server.host.parse::<Ipv4Addr>().is_ok()
            && is_external(&server.host)
            && submission.service_at(&server.host).is_none()
    };
    let server = pool.servers.iter().find(is_unknown).filter(|_| !submission.surroundings.has_open_names)?;
    pool.servers.iter().find_map(|server| routing::member(submission, server))?;
    let mut nodes = submission.members.iter().filter_map(|member| member.service.as_ref());
    let node = &nodes.find(|node| !reached.contains(node.name.as_str()))?.name;
    let message = localized!(
        "файл compose не даёт адрес {} ни одному сервису, а для `{node}` в `{}` нет сервера",
        "the compose file gives the address {} to no service, and `{}` has no server for `{node}`",
        server.host,
        pool.name
    );
    let help = localized!("напишите имя сервиса вместо адреса", "write the name of the service instead of the address");
    Some(Diagnostic::warning(Code::WrongServer, message).on(&haproxy.file, server.address_span.clone()).advice(help))
}

/// Reports servers to which no port leads. Without any listener, HAProxy does not start, which another rule reports.
fn without_port(haproxy: &Haproxy, service: &Service, pool: &Pool) -> Option<Diagnostic> {
    let starts = lines(haproxy, &["bind"]).chain(lines(haproxy, &["stats", "socket"])).next().is_some();
    let may_have_port = !haproxy.has_all_ports
        || haproxy.pools.iter().any(|pool| !pool.binds.is_empty())
        || haproxy.has_word(&["default_backend", "use_backend"])
        || service.command.iter().filter(|word| *word == "-f").count() > 1;
    let message = localized!("к `{}` не ведёт ни один порт", "no port leads to `{}`", pool.name);
    let help = localized!(
        "разделу `listen` нужна строка `bind`, а разделу `backend` — `frontend` с `bind` и `default_backend`",
        "a `listen` section needs a `bind` line, and a `backend` needs a `frontend` with `bind` and `default_backend`"
    );
    (starts && !may_have_port)
        .then(|| Diagnostic::warning(Code::WrongServer, message).on(&haproxy.file, pool.span.clone()).advice(help))
}
