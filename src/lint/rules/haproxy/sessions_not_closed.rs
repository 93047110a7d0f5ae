use labrun_lab::diagnostic::Code;

use crate::context::Context;
use crate::finding::Problem;
use crate::routes::Route;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_lab::text;

pub(crate) const RULE: Rule = Rule {
    name: "sessions-not-closed",
    code: Code::SessionsOutlive,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "A failed check only stops new sessions. The open ones stay with a node that is no longer the leader, \
             unless HAProxy closes them.",
        ru: "Непройденная проверка останавливает только новые сеансы. Открытые остаются на узле, который уже не \
             лидер, если HAProxy их не закроет.",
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
