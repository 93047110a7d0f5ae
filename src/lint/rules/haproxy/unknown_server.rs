use std::collections::HashSet;

use labrun_compose::haproxy::{Haproxy, Server};
use labrun_compose::project::Service;
use labrun_compose::surroundings::is_loopback;
use labrun_yaml::diagnostic::{Code, listed, nearest};

use crate::context::Context;
use crate::problem::Problem;
use crate::routes::resolved_later;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "unknown-server",
    code: Code::WrongServer,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "HAProxy reaches a node by the name of the node's service. `localhost` leads to HAProxy's own container, \
             not to a node. If a `server` line has an unknown host name, HAProxy does not start.",
        ru: "HAProxy находит узел по имени сервиса этого узла. `localhost` ведёт в контейнер самого HAProxy, а не на \
             узел. Если в строке `server` указано неизвестное имя хоста, HAProxy не запускается.",
    },
    example: Example {
        file: "haproxy.cfg",
        wrong: "server second secnod:5432",
        right: "server second second:5432",
        setup: &[],
    },
    check: |context| context.each_proxy(check),
};

fn check(context: &Context, haproxy: &Haproxy, proxy: Option<&Service>) -> Vec<Problem> {
    let later = resolved_later(haproxy, proxy);
    let pools = context.routes.iter().filter(|route| route.haproxy.file.name == haproxy.file.name);
    let servers = pools.flat_map(|route| &route.pool.servers);
    let reached: HashSet<_> =
        servers.clone().filter_map(|server| context.place_of(&context.service_at(&server.host)?.name)).collect();
    // A spare server stops nothing if HAProxy starts without it.
    let is_spare = |server: &Server| reached.len() == context.members.len() && later.contains(&server.span.start);
    servers
        .filter_map(|server| {
            Some(
                unknown_host(context, haproxy, proxy, server)?
                    .doubtful_if(is_spare(server) || context.may_be_extended()),
            )
        })
        .collect()
}

/// Reports a host name that is not a service of the project. Addresses of other machines are not checked.
fn unknown_host(context: &Context, haproxy: &Haproxy, proxy: Option<&Service>, server: &Server) -> Option<Problem> {
    let host = &server.host;
    // A pool can fall back on another port of the same HAProxy.
    let is_own_port =
        is_loopback(host) && haproxy.binds.iter().any(|bind| Some(bind.port) == server.port) && server.backup;
    if is_own_port || crate::syntax::haproxy::is_mark(host) || !context.is_unknown_host(Some(proxy?), host) {
        return None;
    }
    let members = || context.members.iter().filter_map(|member| Some(member.service.as_ref()?.name.as_str()));
    let help = match nearest(host, members()) {
        Some(near) => text!("возможно, имелось в виду `{near}`", "did you mean `{near}`?"),
        None => text!("есть такие узлы: {}", "available nodes: {}", listed(members())),
    };
    let message = text!("в проекте нет сервиса `{host}`", "`{host}` is not a service of this project");

    let problem = Problem::new(message);
    let label = text!("неизвестный узел", "unknown host");
    Some(problem.at(&haproxy.file, server.address_span.clone(), label).advice(help))
}
