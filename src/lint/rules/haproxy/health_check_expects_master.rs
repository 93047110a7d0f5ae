use labrun_compose::haproxy::Check;
use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::routes::{Route, lines_of};
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::has_patroni_4;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "health-check-expects-master",
    code: Code::HealthCheckPassesOnReplicas,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "Since version 4.0, Patroni calls the leader's role `primary`, so a health check that expects the role \
             `master` fails on every node. A check that expects just the word `master` passes on replicas too, \
             because every node's answer contains `postmaster_start_time`.",
        ru: "С версии 4.0 Patroni называет роль лидера `primary`, поэтому проверка, которая ждёт роль `master`, не \
             проходит ни на одном узле. Проверка, которая ждёт просто слово `master`, проходит и на репликах: в \
             ответе каждого узла есть `postmaster_start_time`.",
    },
    example: Example {
        file: "haproxy.cfg",
        wrong: "http-check expect rstring role.:..master",
        right: "http-check expect status 200",
        setup: &[],
    },
    check: |context| context.each_route(check),
};

fn check(context: &Context, route: &Route) -> Option<Problem> {
    let Route { haproxy, pool, .. } = *route;
    let Check::Http { expect: Some(expect), span, .. } = &pool.check else { return None };
    let pattern = expect.trim_start_matches('r').strip_prefix("string ").filter(|_| route.is_for_writes)?;
    let expectations = lines_of(haproxy, pool).filter(|words| words.get(1).is_some_and(|word| word.text == "expect"));
    let is_current = |member: &Member| has_patroni_4(context, member) == Some(true);
    let message = if pattern == "master" && expectations.count() == 1 && pool.servers.len() > 1 {
        text!(
            "проверка `{}` не отличает лидера от реплик: `master` есть в каждом ответе, в `postmaster_start_time`",
            "the health check of `{}` does not tell the leader from replicas: every answer has `master`, in `postmaster_start_time`",
            pool.name
        )
    } else if pattern.contains("role")
        && pattern.contains("master")
        && !pattern.contains("primary")
        && !pattern.contains(".*")
        && context.members.iter().any(is_current)
    {
        text!(
            "проверка `{}` не проходит ни на одном узле: с версии 4.0 Patroni называет роль `primary`, а не `master`",
            "the health check of `{}` fails on every node: since version 4.0, Patroni calls the role `primary`, not `master`",
            pool.name
        )
    } else {
        return None;
    };
    let help = text!(
        "напишите `option httpchk GET /primary` и `http-check expect status 200`",
        "write `option httpchk GET /primary` and `http-check expect status 200`"
    );
    Some(Problem::new(message).on(&haproxy.file, span.clone()).advice(help))
}
