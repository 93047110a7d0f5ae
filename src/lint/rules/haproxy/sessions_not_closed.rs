use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::routes::Route;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "sessions-not-closed",
    code: Code::SessionsOutlive,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "When a node's health check fails, HAProxy stops sending new sessions to the node. By default, open \
             sessions stay connected, even if the node is no longer the leader. `on-marked-down shutdown-sessions` \
             makes HAProxy close them.",
        ru: "Когда узел не проходит проверку, HAProxy перестаёт направлять на него новые сеансы. Открытые сеансы по \
             умолчанию остаются, даже если узел уже не лидер. С `on-marked-down shutdown-sessions` HAProxy их \
             закрывает.",
    },
    example: Example {
        file: "haproxy.cfg",
        wrong: "fall 2 rise 1",
        right: "fall 2 rise 1 on-marked-down shutdown-sessions",
        setup: &[],
    },
    check: |context| context.each_route(check),
};

fn check(_: &Context, route: &Route) -> Option<Problem> {
    let kept =
        route.pool.servers.iter().find(|server| route.is_for_writes && server.checked && !server.cuts_sessions)?;
    let message = text!(
        "`{}` не закрывает сеансы с отказавшим сервером",
        "`{}` does not close the sessions of a dead server",
        route.pool.name
    );
    let help = text!(
        "добавьте `on-marked-down shutdown-sessions` в `default-server`",
        "add `on-marked-down shutdown-sessions` to `default-server`"
    );
    Some(Problem::new(message).on(&route.haproxy.file, kept.span.clone()).advice(help))
}
