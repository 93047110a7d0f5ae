use std::collections::HashSet;

use labrun_compose::haproxy::Haproxy;
use labrun_compose::project::{Need, Service};
use labrun_yaml::Node;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::routes::resolved_later;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "proxy-starts-first",
    code: Code::ProxyStartsFirst,
    effect: Effect::Start,
    explanation: Explanation {
        en: "When HAProxy starts, it resolves the host name of each server, and exits if a name does not resolve. A \
             service's name resolves only while its container runs. HAProxy therefore exits if it starts before a \
             node.",
        ru: "При запуске HAProxy ищет адрес каждого сервера по имени и завершается, если не находит. Имя сервиса \
             существует, только пока работает его контейнер. Поэтому HAProxy завершается, если запускается раньше \
             узла.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "",
        right: "    depends_on:\n      - first\n      - second\n",
        setup: &[],
    },
    check: |context| context.each_proxy(check),
};

/// The most servers of a proxy whose dependencies are followed.
const MAX_SERVERS: usize = 50;

fn check(context: &Context, haproxy: &Haproxy, service: Option<&Service>) -> Option<Problem> {
    let proxy = service.filter(|own| context.is_understood && own.startup.is_direct())?;
    let restarts = proxy.restart.as_deref().is_some_and(|restart| !["no", "none"].contains(&restart));

    if restarts || context.surroundings.is_swarm {
        return None;
    }
    let needs = all_needs(context, proxy);
    let started: HashSet<&str> = needs.iter().map(|need| need.service.as_str()).collect();
    let awaited: HashSet<&str> =
        needs.iter().filter(|need| takes_time(need)).map(|need| need.service.as_str()).collect();
    // A link is a dependency, too.
    let links = context.compose_trees.iter().filter_map(|(_, tree)| tree.find(&["services", &proxy.name, "links"]));
    let linked: HashSet<&str> = links.flat_map(Node::items).filter_map(|link| link.text()?.split(':').next()).collect();
    let optional = resolved_later(haproxy, Some(proxy));
    let servers = haproxy.pools.iter().flat_map(|pool| &pool.servers);
    let servers = servers
        .filter(|server| server.host.parse::<std::net::IpAddr>().is_err() && !optional.contains(&server.span.start));
    let later = servers
        .filter_map(|server| context.service_at(&server.host))
        .filter(|server| !started.contains(server.name.as_str()) && !linked.contains(server.name.as_str()));
    let is_slow = |need: &Need| takes_time(need) && !awaited.contains(need.service.as_str());
    let is_late = |server: &Service| server.depends_on.iter().any(is_slow);
    // Services that wait for the same start at the same time. One that waits for less has a head start.
    let may_lose = |server: &&Service| {
        let own: HashSet<_> = all_needs(context, server).into_iter().map(|need| need.service.as_str()).collect();
        !own.is_subset(&started) || own == started
    };
    let server = later
        .take(MAX_SERVERS)
        .filter(|server| is_late(server) || may_lose(server))
        .min_by_key(|server| !is_late(server))?;
    // If the proxy waits for something else than its server does, either can be first.
    let own: HashSet<_> = all_needs(context, server).into_iter().map(|need| need.service.as_str()).collect();
    let is_certain = is_late(server) && awaited.is_subset(&own) && context.base(proxy).is_some();
    let message = match is_certain {
        true => text!(
            "`{}` запускается раньше `{}`, не находит это имя и завершается",
            "`{}` starts before `{}`, cannot resolve that name, and exits",
            proxy.name,
            server.name
        ),
        false => text!(
            "`{}` может запуститься раньше `{}`; тогда он не найдёт это имя и завершится",
            "`{}` can start before `{}`; then it cannot resolve that name, and exits",
            proxy.name,
            server.name
        ),
    };
    // Compose rejects services that wait for each other.
    let help = match all_needs(context, server).iter().any(|need| need.service == proxy.name) {
        true => text!(
            "задайте этому серверу `resolvers` и `init-addr last,libc,none`",
            "give this server `resolvers` and `init-addr last,libc,none`"
        ),
        false => text!(
            "перечислите все его серверы в `depends_on` или добавьте `restart: unless-stopped`",
            "list all its servers under `depends_on`, or add `restart: unless-stopped`"
        ),
    };
    Some(Problem::new(message).doubtful_if(!is_certain).within(context, &proxy.at).advice(help))
}

fn takes_time(need: &Need) -> bool {
    need.condition.as_deref().is_some_and(|condition| condition != "service_started")
}

/// Everything that a service waits for, directly or through others.
fn all_needs<'a>(context: &'a Context, service: &'a Service) -> Vec<&'a Need> {
    let mut needs: Vec<&Need> = service.depends_on.iter().collect();
    let (mut visited, mut next) = (HashSet::new(), 0);
    while let Some(need) = needs.get(next).copied() {
        next += 1;
        let other = context.service_at(&need.service).filter(|_| visited.insert(&need.service));
        needs.extend(other.into_iter().flat_map(|other| &other.depends_on));
    }
    needs
}
