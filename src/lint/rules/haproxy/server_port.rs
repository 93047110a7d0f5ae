use labrun_compose::haproxy::Server;
use labrun_compose::routing;
use labrun_lab::design::rules::proxy::ServerPorts;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::routes::Route;
use crate::rule::{Effect, Example, Explanation, Rule};

pub(crate) const RULE: Rule = Rule {
    name: "server-port",
    code: Code::WrongServer,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "A `server` line must have the port on which PostgreSQL listens inside its container. A published port \
             exists only on the host, and is not used between containers.",
        ru: "В строке `server` должен быть порт, который PostgreSQL слушает внутри своего контейнера. Опубликованный \
             порт существует только на хосте и между контейнерами не используется.",
    },
    example: Example {
        file: "haproxy.cfg",
        wrong: "server second second:5433",
        right: "server second second:5432",
        setup: &[],
    },
    check: |context| context.each_route(check),
};

fn check(context: &Context, route: &Route) -> Vec<Problem> {
    let wrong = |server: &Server| {
        // Spilo can run a pooler beside PostgreSQL.
        let member = routing::member(context, server)
            .filter(|node| node.service.iter().all(|own| !own.environment.contains_key("PGBOUNCER_CONFIGURATION")))?;
        let mistake = ServerPorts::from(server).mistake_in_port(member.known_port("postgresql")?)?;
        Some(route.problem(mistake.reason(), &mistake, Some(member)))
    };
    route.servers().filter_map(wrong).collect()
}
