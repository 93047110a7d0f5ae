use labrun_compose::routing;
use labrun_lab::diagnostic::Code;

use crate::context::Context;
use crate::finding::Problem;
use crate::routes::Route;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_lab::text;

pub(crate) const RULE: Rule = Rule {
    name: "http-mode",
    code: Code::WrongServer,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "Clients of PostgreSQL do not speak HTTP, so the sections of HAProxy that serve these clients need `mode \
             tcp`. The health checks can still use HTTP with `mode tcp`.",
        ru: "Клиенты PostgreSQL не используют HTTP, поэтому в разделах HAProxy для этих клиентов нужен `mode tcp`. \
             Проверки могут использовать HTTP и при `mode tcp`.",
    },
    example: Example { file: "haproxy.cfg", wrong: "mode http", right: "mode tcp", setup: &[] },
    check: |context| context.each_route(check),
};

fn check(context: &Context, route: &Route) -> Option<Problem> {
    let pool = route.pool;
    let mode =
        pool.http.clone().filter(|_| pool.servers.iter().any(|server| routing::has_sql_port(context, server)))?;
    let message = text!(
        "через `{}` нельзя подключиться к PostgreSQL, потому что он ожидает HTTP",
        "no client can connect to PostgreSQL through `{}`, because it expects HTTP",
        pool.name
    );
    Some(Problem::new(message).on(&route.haproxy.file, mode).advice(text!(
        "напишите `mode tcp`; проверки всё равно могут использовать HTTP",
        "write `mode tcp`; the health checks can use HTTP nevertheless"
    )))
}
