//! Rules for PgBouncer and similar programs. They do not know which node is the leader.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::Arc;

use super::applications;
use super::connections::{self, Login};
use super::pgbouncer;
use super::pgbouncer_databases;
use super::pgbouncer_syntax;
use super::pgbouncer_users;
use crate::Located;
use crate::compose::ports;
use crate::lab::diagnostic::{Code, Diagnostic, File};
use crate::lab::localized;
use labrun_compose::kind::Kind;
use labrun_compose::project::{Service, expand};
use labrun_compose::runs::gets_into;
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::is_loopback;

/// A server that a pooler connects to.
struct Target<'a> {
    host: String,
    /// The port, if a file determines it.
    port: Option<u16>,
    file: &'a Arc<File>,
    span: Range<usize>,
}

pub(crate) fn is_pooler(service: &&Service) -> bool {
    let names = [Some(&service.name), service.image.as_ref()];
    let has = |part: &str| names.iter().flatten().any(|name| name.contains(part));
    service.kind == Kind::Other && has("bouncer") && !has("exporter")
}

/// The configuration files in the container of a pooler.
pub(crate) fn files<'a>(submission: &'a Submission, pooler: &Service) -> Vec<&'a Arc<File>> {
    let files = submission.folder.texts.values().filter(|file| file.name.ends_with(".ini"));
    files.filter(|file| gets_into(&submission.project, pooler, &file.name)).collect()
}

fn targets<'a>(submission: &'a Submission, pooler: &Service) -> Vec<Target<'a>> {
    let mut found = Vec::new();
    let fills_in = !pooler.startup.is_unknown && pooler.startup.may_run(&["sed", "envsubst"]);
    // A variable that a script or an unread file can set stays open.
    let value = |name: &str| match pooler.environment.get(name) {
        Some(value) if !pooler.startup.assigns(name, true) => Some(value.clone()),
        _ => Some(format!("${name}")),
    };
    for file in files(submission, pooler) {
        let mut next = 0;
        for line in file.text.split_inclusive('\n') {
            let span = next..next + line.trim_end().len();
            next += line.len();
            let line = if fills_in && line.contains("host=$") && found.len() < 100 {
                expand(line, &value)
            } else {
                line.to_owned()
            };
            let hosts = line.split([' ', '\t', '\r', '\n']).find_map(|word| word.strip_prefix("host="));
            let hosts = hosts.filter(|_| !line.trim_start().starts_with([';', '#'])).into_iter();
            let hosts = hosts.flat_map(|hosts| hosts.split(','));
            let port = line.split_whitespace().find_map(|word| word.strip_prefix("port="));
            let port = port.map_or((!line.contains("port")).then_some(5432), |port| port.parse().ok());
            found.extend(hosts.map(|host| Target { host: host.to_owned(), port, file, span: span.clone() }));
        }
    }
    if found.is_empty() {
        found.extend(pooler.variables.iter().take(200).filter_map(|(name, at)| {
            let (host, _) = applications::address(pooler, name).filter(|(host, _)| host != "0.0.0.0")?;
            Some(Target { host, port: None, file: submission.file(at), span: at.span.clone() })
        }));
    }
    found
}

/// Whether a script of a pooler may look for the leader, or write another host than its settings have.
pub(super) fn may_choose_server(pooler: &Service) -> bool {
    let startup = &pooler.startup;
    let sets_host = |line: &String| {
        line.split_once("host=").is_some_and(|(before, host)| before.contains("sed ") || !host.starts_with('$'))
    };
    !startup.scripts.is_empty()
        && (startup.may_run(&[
            "curl",
            "wget",
            "patronictl",
            "etcdctl",
            "consul-template",
            "confd",
            "python",
            "python3",
        ]) || ["RELOAD", "HUP", "pg_is_in_recovery", "read_only"].iter().any(|text| startup.mentions(text))
            || startup.lines().iter().any(sets_host))
}

/// Reports poolers that all lead to the same node. One pooler for each node, behind a proxy, is right.
pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let poolers: Vec<&Service> = submission.project.services.iter().filter(is_pooler).take(20).collect();
    let all: Vec<_> = poolers.iter().flat_map(|pooler| targets(submission, pooler)).collect();
    let node = |target: &Target<'_>| Some(&submission.service_at(&target.host)?.name);
    // An entry for reading does not take the writes when its node becomes the leader.
    let is_for_writes = |target: &&Target<'_>| {
        let name = target.file.text.get(target.span.clone()).and_then(|line| line.split('=').next());
        !target.file.name.ends_with(".ini") || !name.is_some_and(super::other_proxies::is_named_for_reads)
    };
    let nodes: HashSet<_> = all.iter().filter(is_for_writes).map(node).collect();
    // A callback of Patroni, a script or `labrun-agent route` can rewrite the settings after a failover.
    let is_routed = |service: &Service| service.command.iter().any(|word| word.contains("--pgbouncer"));
    let is_moved = poolers.iter().any(|pooler| may_choose_server(pooler))
        || submission.project.services.iter().any(is_routed)
        || submission.members.iter().any(|member| member.file.text.contains("on_role_change"));
    let is_fixed = |target: &&Target<'_>| {
        nodes.len() == 1 && !is_moved && node(target).is_some_and(|name| submission.member_of(name).is_some())
    };
    let finding = |target: &Target<'_>| {
        let message = localized!(
            "PgBouncer всегда подключается к `{}`: когда лидером становится другой узел, запись не проходит",
            "PgBouncer always connects to `{}`, so writes fail whenever another node is the leader",
            target.host
        );
        let help = localized!(
            "укажите адрес HAProxy или поставьте за HAProxy по одному PgBouncer на узел",
            "use the address of HAProxy, or put one PgBouncer for each node behind HAProxy"
        );
        Diagnostic::warning(Code::WrongServer, message).on(target.file, target.span.clone()).advice(help)
    };
    let fixed = all.iter().find(is_for_writes).filter(|_| submission.members.len() > 1).filter(is_fixed).map(finding);
    let logins = if poolers.is_empty() { Vec::new() } else { connections::all(submission) };
    fixed.into_iter().chain(poolers.iter().flat_map(|pooler| of_one(submission, pooler, &logins))).collect()
}

fn of_one(submission: &Submission, pooler: &Service, logins: &[Login<'_>]) -> Vec<Diagnostic> {
    let files = files(submission, pooler);
    let of_built =
        || files.first().filter(|_| files.len() == 1).and_then(|file| pgbouncer::of_built(submission, pooler, file));
    let [of_start, of_address] = pgbouncer::judge(submission, pooler).unwrap_or_default();
    let mut findings: Vec<_> = of_start.or_else(of_built).into_iter().chain(of_address).collect();
    findings.extend(pgbouncer::other_hash(submission, pooler));
    let unchanged = pgbouncer::unchanged(submission, pooler);
    let is_unchanged = |file: &Arc<File>| unchanged.is_some_and(|own| own.name == file.name);
    findings.extend(files.iter().flat_map(|file| pgbouncer_syntax::judge(file, is_unchanged(file))));
    findings.extend(unchanged.and_then(|file| pgbouncer_databases::in_turn(submission, file)));
    findings.extend(pgbouncer_databases::not_offered(submission, pooler, logins));
    findings.extend(files.iter().copied().filter_map(pgbouncer_databases::invalid_database));
    findings.extend(files.iter().find_map(|file| pgbouncer_users::misplaced(pooler, file)));
    let leads_to_cluster = |target: &Target<'_>| {
        submission.service_at(&target.host).is_some_and(|server| matches!(server.kind, Kind::Haproxy | Kind::Patroni))
    };
    if targets(submission, pooler).iter().take(100).any(leads_to_cluster) {
        findings.extend(pgbouncer_users::only_hashes(submission, pooler, &files));
        findings.extend(unchanged.and_then(|file| pgbouncer_users::of_list(submission, pooler, file, logins)));
    }
    if !may_choose_server(pooler) && (pooler.startup.scripts.is_empty() || !pooler.startup.may_run(&["sed"])) {
        findings.extend(unknown_host(submission, pooler).into_iter().chain(closed_port(submission, pooler)));
    }
    findings
}

/// Reports a database at a port on which nothing listens, such as the published one or one of the pooler's own container.
fn closed_port(submission: &Submission, pooler: &Service) -> Option<Diagnostic> {
    let is_alone = submission.project.services.iter().all(|service| service.network_mode.is_none());
    let is_closed = |target: &Target<'_>, port: u16| match submission.service_at(&target.host) {
        Some(server) => {
            matches!(server.kind, Kind::Haproxy | Kind::Patroni)
                && !server.startup.may_write_files()
                && ports::listens(submission, server).is_some_and(|ports| !ports.contains(&port))
        }
        None => is_loopback(&target.host) && is_alone && pooler.dockerfile.is_none() && pooler.entrypoint.is_none(),
    };
    let mut targets = targets(submission, pooler).into_iter().take(100);
    let (port, target) =
        targets.find_map(|target| Some((target.port.filter(|port| is_closed(&target, *port))?, target)))?;
    let message = localized!(
        "PgBouncer подключается к `{}:{port}`, а там никто не слушает",
        "PgBouncer connects to `{}:{port}`, where nothing listens",
        target.host
    );
    let help = localized!(
        "укажите имя сервиса и порт, который он слушает в своём контейнере",
        "use the name of a service, and the port on which it listens in its container"
    );
    Some(Diagnostic::warning(Code::WrongServer, message).on(target.file, target.span).advice(help))
}

fn unknown_host(submission: &Submission, pooler: &Service) -> Option<Diagnostic> {
    let is_unknown = |target: &Target<'_>| {
        target.host.starts_with(char::is_lowercase)
            && !is_loopback(&target.host)
            && (pooler.startup.scripts.is_empty() || target.file.name.ends_with(".ini"))
            && target.host.split(',').take(10).any(|host| submission.is_unknown_host(Some(pooler), host))
    };
    let target = targets(submission, pooler).into_iter().find(is_unknown)?;
    let message = localized!(
        "PgBouncer подключается к `{}`, но такого сервиса в проекте нет",
        "PgBouncer connects to `{}`, which is not a service of this project",
        target.host
    );
    let help = localized!("укажите имя сервиса", "use the name of a service");
    Some(Diagnostic::warning(Code::WrongServer, message).on(target.file, target.span).advice(help))
}
