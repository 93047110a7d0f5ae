use labrun_compose::haproxy::Server;
use labrun_compose::routing;
use labrun_lab::diagnostic::Code;

use crate::context::Context;
use crate::finding::Problem;
use crate::routes::Route;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_lab::text;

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
        let sql = member.known_port("postgresql").filter(|sql| server.port.is_some_and(|port| port != *sql))?;
        let message = text!(
            "у `{}` неверный порт: PostgreSQL в своём контейнере слушает {sql}",
            "`{}` has the wrong port: PostgreSQL listens on {sql} in its container",
            server.name
        );
        let help = text!(
            "напишите `{}:{sql}`; опубликованные порты между контейнерами не действуют",
            "write `{}:{sql}`; published ports are not used between containers",
            server.host
        );
        Some(Problem::new(message).on(&route.haproxy.file, server.address_span.clone()).advice(help))
    };
    route.servers().filter_map(wrong).collect()
}
