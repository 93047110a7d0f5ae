use labrun_compose::routing;
use labrun_lab::design::rules::proxy::ProxyMistake;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::routes::Route;
use crate::rule::{Effect, Example, Explanation, Rule};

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
    if pool.http.is_none() || !pool.servers.iter().any(|server| routing::has_sql_port(context, server)) {
        return None;
    }
    let mistake = ProxyMistake::ExpectsHttp;
    Some(route.problem(mistake.reason(), &mistake, None))
}
