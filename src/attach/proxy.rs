//! Finds the entry point, its health checks and the statistics page in HAProxy's configuration.

use std::collections::BTreeMap;

use super::timing::HealthChecks;
use labrun_compose::Submission;
use labrun_compose::haproxy::{Haproxy, Pool, Section};
use labrun_compose::routing::{entry, has_sql_port, leads_to_leader};
use labrun_lab::model::Topology;
use labrun_observe::haproxy::Page;

/// The ports for clients and for statistics.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ways {
    /// The entry point's port.
    pub entry: u16,
    /// The port of the statistics page, if there is one.
    pub stats: Option<u16>,
    /// How to request that page, and which servers on it to use.
    pub page: Page,
}

/// Keeps the proxies that the lab needs, in the order of the compose file. Others, such as one for the replicas or for a
/// website, must not become the entry point.
pub fn select(submission: &mut Submission, lab: &Topology) {
    let mut proxies = std::mem::take(&mut submission.proxies);
    let services = &submission.project.services;
    proxies.sort_by_key(|(_, runs)| {
        services.iter().position(|one| runs.as_ref().is_some_and(|runs| runs.name == one.name))
    });
    let needed = lab.nodes.values().filter(|node| node.kind().name == "haproxy").count();
    let serves_sql = |pool: &Pool| pool.servers.iter().any(|server| has_sql_port(submission, server));
    for condition in [&serves_sql as &dyn Fn(&Pool) -> bool, &leads_to_leader] {
        let fits = |(haproxy, _): &(Haproxy, _)| entry(haproxy, submission).is_some_and(condition);
        if proxies.iter().filter(|proxy| fits(proxy)).count() >= needed.max(1) {
            proxies.retain(fits);
        }
    }
    submission.proxies = proxies;
}

/// Finds the ports of a proxy; `None` if no port leads to servers.
pub fn ways(haproxy: &Haproxy, submission: &Submission) -> Option<Ways> {
    let pool = entry(haproxy, submission)?;
    let stats = statistics(haproxy);
    let setting = |name: &str| Some(stats?.0.values(&["stats", name]).last()?.first()?.text.clone());
    let node = |host: &str| {
        let of_member = submission.member_at(host).and_then(|member| member.service.as_ref());
        of_member.or(submission.service_at(host)).map(|service| service.name.clone())
    };
    let servers = pool.servers.iter().filter_map(|server| Some((server.name.clone(), node(&server.host)?)));
    Some(Ways {
        entry: pool.binds.first().copied()?,
        stats: stats.map(|(_, port)| port),
        page: Page {
            path: setting("uri").unwrap_or_else(|| "/haproxy?stats".to_owned()),
            login: setting("auth")
                .and_then(|login| login.split_once(':').map(|(user, word)| (user.into(), word.into()))),
            section: (haproxy.pools.len() > 1).then(|| pool.name.clone()),
            servers: servers.collect::<BTreeMap<_, _>>(),
            ..Page::default()
        },
    })
}

/// The settings that all servers of the entry point have in common. With several proxies, nothing is known.
pub fn health_checks(submission: &Submission) -> HealthChecks {
    let mut running = submission.proxies.iter().filter(|(_, service)| service.is_some());
    let (Some((haproxy, _)), None) = (running.next(), running.next()) else { return HealthChecks::new() };
    let Some(pool) = entry(haproxy, submission) else { return HealthChecks::new() };
    let servers = Vec::from_iter(pool.servers.iter().map(|server| server.timings.clone()));
    let mut common = servers.first().cloned().unwrap_or_default();
    common.retain(|name, value| servers.iter().all(|server| server.get(name) == Some(value)));
    // With these options, a server that comes up is not checked every `inter`.
    if servers.iter().any(|server| server.contains_key("fastinter") || server.contains_key("downinter")) {
        common.remove("inter");
    }
    common
}

/// The section with the statistics page, and its port.
pub fn statistics(haproxy: &Haproxy) -> Option<(&Section, u16)> {
    let mut is_http_default = false;
    haproxy.sections.iter().find_map(|section| {
        let mode = section.values(&["mode"]).filter_map(<[_]>::first).last();
        // Named defaults are assumed to fit.
        let is_http = mode.map(|mode| mode.text != "tcp").or((section.header.len() > 2).then_some(true));
        if section.kind() == "defaults" {
            is_http_default = is_http == Some(true);
        }
        // HAProxy ignores `stats` in the mode `tcp`.
        section.values(&["stats"]).next().filter(|_| is_http.unwrap_or(is_http_default))?;
        Some((section, port(section)?))
    })
}

/// The first port on which a section listens.
fn port(section: &Section) -> Option<u16> {
    let mut addresses = section.values(&["bind"]).filter_map(<[_]>::first).flat_map(|word| word.text.split(','));
    addresses.find_map(|address| address.rsplit(':').next()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use labrun_lab::diagnostic::File;

    fn ways_of(text: &str) -> Option<Ways> {
        let compose = "services:\n  pg-a:\n    image: x\n    container_name: alpha\n  pg-b:\n    image: x\n";
        let file = |name: &str, text: &str| Arc::new(File::new(name, text));
        let submission = Submission::of(&[file("docker-compose.yml", compose), file("haproxy.cfg", text)]);
        ways(&submission.proxies[0].0, &submission)
    }

    #[test]
    fn the_configuration_of_the_reference_project_is_understood() {
        let text = include_str!("../../tests/projects/reference/haproxy.cfg");
        let ways = ways_of(text).unwrap();
        assert_eq!((ways.entry, ways.stats, ways.page.path.as_str()), (5432, Some(7000), "/"));
        assert_eq!((ways.page.section, ways.page.login), (None, None));
    }

    #[test]
    fn the_pool_for_writing_is_the_entry_point_and_servers_are_matched_by_host() {
        let text = "listen reads\n bind *:5001\n option httpchk GET /replica\n server r1 alpha:5432 check\n\
                    frontend writes\n bind :5000\n default_backend primary\n\
                    backend primary\n option httpchk GET /primary\n server one alpha:5432 check port 8008\n server two pg-b:5432 check\n\
                    frontend st\n mode http\n bind *:8404\n stats enable\n stats uri /stats # page\n stats auth admin:word\n";
        let ways = ways_of(text).unwrap();
        assert_eq!((ways.entry, ways.stats), (5000, Some(8404)));
        assert_eq!((ways.page.path.as_str(), ways.page.section.as_deref()), ("/stats", Some("primary")));
        assert_eq!(ways.page.login, Some(("admin".to_owned(), "word".to_owned())));
        assert_eq!(ways.page.servers["one"], "pg-a");
        assert_eq!(ways.page.servers["two"], "pg-b");
    }

    #[test]
    fn only_the_health_checks_that_the_entry_point_states_are_known() {
        let known = |servers: &str| {
            let compose = "services:\n  lb:\n    image: haproxy:2.4\n    \
                           volumes: [./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg]\n";
            let text = format!(
                "defaults\n timeout check 5s\n default-server fall 4\n\
                 listen reads\n bind *:5001\n option httpchk GET /replica\n default-server inter 9s rise 9\n server a a:5432 check\n\
                 listen writes\n bind *:5000\n option httpchk GET /primary\n{servers}"
            );
            let files = [File::new("docker-compose.yml", compose), File::new("haproxy.cfg", text)].map(Arc::new);
            let checks = health_checks(&Submission::of(&files));
            ["inter", "fall", "rise", "timeout check"]
                .map(|name| checks.get(name).map_or("?", String::as_str))
                .join(" ")
        };
        assert_eq!(known(" server a a:5432 check\n"), "? 4 ? 5s");
        assert_eq!(known(" default-server inter 1s rise 3\n server a a:5432 check rise 1\n"), "1s 4 1 5s");
        assert_eq!(known(" server a a:5432 check rise 1\n server b b:5432 check rise 2\n"), "? 4 ? 5s");
        assert_eq!(known(" server a a:5432 check inter 3s fastinter 1s\n"), "? 4 ? 5s");
    }

    #[test]
    fn a_pool_without_a_port_is_not_an_entry_point() {
        assert_eq!(
            ways_of("backend primary\n server one alpha:5432 check\nlisten s\n bind *:1\n stats enable\n"),
            None
        );
    }

    #[test]
    fn the_proxy_of_a_website_is_not_selected_even_if_the_other_has_a_wrong_check() {
        let compose = "services:\n  web: {image: haproxy, volumes: [./web.cfg:/usr/local/etc/haproxy/haproxy.cfg]}\n  \
                   db: {image: haproxy, volumes: [./db.cfg:/usr/local/etc/haproxy/haproxy.cfg]}\n";
        let text = |path, port| {
            format!("defaults\nlisten a\n bind *:1\n option httpchk GET {path}\n server a a:{port} check\n")
        };
        let files = [
            File::new("compose.yaml", compose),
            File::new("web.cfg", text("/", 80)),
            File::new("db.cfg", text("/health", 5432)),
        ];
        let mut submission = Submission::of(&files.map(Arc::new));
        assert_eq!(submission.proxies.len(), 2);
        select(&mut submission, &crate::cluster::empty_topology());
        assert_eq!(Vec::from_iter(submission.proxies.iter().map(|(haproxy, _)| &*haproxy.file.name)), ["db.cfg"]);
    }
}
