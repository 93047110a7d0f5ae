use labrun_compose::haproxy::Check;
use labrun_compose::routing;
use labrun_lab::design::rules::proxy::{Passes, ProxyMistake};
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::routes::{Route, has_unclear_check, lines_of};
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::has_standby;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "health-check-role",
    code: Code::HealthCheckPassesOnReplicas,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "HAProxy sends sessions to every server whose health check passes. For writes, the check must therefore \
             pass only on the leader. Only the leader's Patroni answers `/` and `/primary` with status 200. A check \
             of `/health` or of an open port also passes on replicas.",
        ru: "HAProxy направляет сеансы на все серверы, прошедшие проверку. Поэтому в разделе для записи проверка \
             должна проходить только на лидере. На `/` и `/primary` Patroni отвечает кодом 200 только на лидере. \
             Проверка `/health` или открытого порта проходит и на репликах.",
    },
    example: Example {
        file: "haproxy.cfg",
        wrong: "option httpchk GET /health",
        right: "option httpchk GET /primary",
        setup: &[],
    },
    check: |context| context.each_route(check),
};

fn check(context: &Context, route: &Route) -> Option<Problem> {
    let Route { haproxy, pool, .. } = *route;
    if !route.is_for_writes || has_unclear_check(haproxy, pool) || has_other_check(context, route) {
        return None;
    }
    let prefers_one = lines_of(haproxy, pool)
        .any(|words| words[0].text == "use-server" || words.iter().map(|word| &word.text).eq(["balance", "first"]));
    let has_favourite =
        pool.servers.len() > 1 && (prefers_one || pool.servers.iter().filter(|server| !server.backup).count() == 1);
    let passes = Passes::of(&pool.check);
    let message = match passes {
        Passes::Leader => return None,
        Passes::Everyone if context.has_one_node() => return None,
        Passes::Everyone if has_favourite => text!(
            "проверка `{}` проходит и на репликах, поэтому запись не удаётся, когда основной сервер — реплика",
            "the health check of `{}` also passes on replicas, so writes fail whenever the main server is a replica",
            pool.name
        ),
        Passes::Everyone => text!(
            "проверка `{}` проходит и на репликах, поэтому часть записей попадает на узел только для чтения",
            "the health check of `{}` also passes on replicas, so some writes go to a read-only node",
            pool.name
        ),
        Passes::Replicas => text!(
            "проверка `{}` проходит только на репликах, поэтому ни одна запись не удаётся",
            "the health check of `{}` passes only on replicas, so no write succeeds",
            pool.name
        ),
        Passes::Nobody => text!(
            "проверка `{}` не проходит ни на одном узле",
            "the health check of `{}` fails on every node",
            pool.name
        ),
    };
    let node = pool.servers.iter().find_map(|server| routing::member(context, server));
    let problem = route.problem(message, &ProxyMistake::of_check(&pool.check)?, node);
    Some(problem.doubtful_if(passes == Passes::Everyone && has_favourite))
}

/// Whether the pool can find its leader by other means: a program, an agent, a dialogue, or as that of a standby cluster.
fn has_other_check(context: &Context, route: &Route) -> bool {
    let has =
        |names: &[&str]| lines_of(route.haproxy, route.pool).flatten().any(|word| names.contains(&word.text.as_str()));
    let awaits_answer = lines_of(route.haproxy, route.pool)
        .any(|words| words.iter().take(2).map(|word| &word.text).eq(["tcp-check", "expect"]));
    has(&["external-check", "track", "agent-check"])
        || match &route.pool.check {
            Check::Connect { .. } => awaits_answer || has(&["mysql-check", "redis-check", "ldap-check"]),
            Check::Http { path, .. } => path.contains("standby") && has_standby(context),
        }
}
