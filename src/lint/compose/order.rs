//! Rules for the order in which services start. Patroni waits for its DCS by itself, so it only matters that
//! HAProxy starts after its servers.

use std::collections::HashSet;

use crate::Located;
use crate::haproxy::proxy::official;
use crate::haproxy::proxy_usage::resolved_later;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::lab::yaml::Node;
use labrun_compose::haproxy::Haproxy;
use labrun_compose::project::{Need, Service};
use labrun_compose::submission::Submission;

/// The most servers of a proxy whose dependencies are followed.
const MAX_SERVERS: usize = 50;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    submission
        .proxies
        .iter()
        .filter_map(|(haproxy, service)| before_servers(submission, haproxy, service.as_ref()?))
        .collect()
}

fn takes_time(need: &Need) -> bool {
    need.condition.as_deref().is_some_and(|condition| condition != "service_started")
}

/// Everything that a service waits for, directly or through others.
fn all_needs<'a>(submission: &'a Submission, service: &'a Service) -> Vec<&'a Need> {
    let mut needs: Vec<&Need> = service.depends_on.iter().collect();
    let (mut visited, mut next) = (HashSet::new(), 0);
    while let Some(need) = needs.get(next).copied() {
        next += 1;
        let other = submission.service_at(&need.service).filter(|_| visited.insert(&need.service));
        needs.extend(other.into_iter().flat_map(|other| &other.depends_on));
    }
    needs
}

/// HAProxy exits if the name of a server does not resolve at its start (Configuration Manual, `init-addr`), and a name
/// exists only while its container runs.
fn before_servers(submission: &Submission, haproxy: &Haproxy, proxy: &Service) -> Option<Diagnostic> {
    let restarts = proxy.restart.as_deref().is_some_and(|restart| !["no", "none"].contains(&restart));
    let waits = proxy.startup.may_run(&["sleep", "getent", "nc"]) || proxy.startup.mentions("wait");
    if restarts || waits || submission.surroundings.is_deployed {
        return None;
    }
    let needs = all_needs(submission, proxy);
    let started: HashSet<&str> = needs.iter().map(|need| need.service.as_str()).collect();
    let awaited: HashSet<&str> =
        needs.iter().filter(|need| takes_time(need)).map(|need| need.service.as_str()).collect();
    // A link is a dependency, too.
    let links = submission.compose_trees.iter().filter_map(|(_, tree)| tree.find(&["services", &proxy.name, "links"]));
    let linked: HashSet<&str> = links.flat_map(Node::items).filter_map(|link| link.text()?.split(':').next()).collect();
    let optional = resolved_later(haproxy, Some(proxy));
    let servers = haproxy.pools.iter().flat_map(|pool| &pool.servers);
    let servers = servers
        .filter(|server| server.host.parse::<std::net::IpAddr>().is_err() && !optional.contains(&server.span.start));
    let later = servers
        .filter_map(|server| submission.service_at(&server.host))
        .filter(|server| !started.contains(server.name.as_str()) && !linked.contains(server.name.as_str()));
    let is_slow = |need: &Need| takes_time(need) && !awaited.contains(need.service.as_str());
    let is_late = |server: &Service| server.depends_on.iter().any(is_slow);
    // Services that wait for the same start at the same time. One that waits for less has a head start.
    let may_lose = |server: &&Service| {
        let own: HashSet<_> = all_needs(submission, server).into_iter().map(|need| need.service.as_str()).collect();
        !own.is_subset(&started) || own == started
    };
    let server = later
        .take(MAX_SERVERS)
        .filter(|server| is_late(server) || may_lose(server))
        .min_by_key(|server| !is_late(server))?;
    // If the proxy waits for something else than its server does, either can be first.
    let own: HashSet<_> = all_needs(submission, server).into_iter().map(|need| need.service.as_str()).collect();
    // The instructions can start the proxy in a separate step.
    let is_started_later = |verb: &&str| submission.folder.explains(&["compose", verb, &format!(" {}", proxy.name)]);
    let is_certain = is_late(server)
        && awaited.is_subset(&own)
        && proxy.startup.scripts.is_empty()
        && official(submission, proxy).is_some()
        && ![" up ", "start "].iter().any(is_started_later);
    let message = match is_certain {
        true => localized!(
            "`{}` запускается раньше `{}`, не находит это имя и завершается",
            "`{}` starts before `{}`, cannot resolve that name, and exits",
            proxy.name,
            server.name
        ),
        false => localized!(
            "`{}` может запуститься раньше `{}`; тогда он не найдёт это имя и завершится",
            "`{}` can start before `{}`; then it cannot resolve that name, and exits",
            proxy.name,
            server.name
        ),
    };
    // Compose rejects services that wait for each other.
    let help = match all_needs(submission, server).iter().any(|need| need.service == proxy.name) {
        true => localized!(
            "задайте этому серверу `resolvers` и `init-addr last,libc,none`",
            "give this server `resolvers` and `init-addr last,libc,none`"
        ),
        false => localized!(
            "перечислите все его серверы в `depends_on` или добавьте `restart: unless-stopped`",
            "list all its servers under `depends_on`, or add `restart: unless-stopped`"
        ),
    };
    Some(
        Diagnostic::error(Code::ProxyStartsFirst, message)
            .warning_if(!is_certain)
            .within(submission, &proxy.at)
            .advice(help),
    )
}
