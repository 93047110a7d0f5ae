use labrun_compose::haproxy::{Haproxy, Section, milliseconds};
use labrun_compose::project::Service;
use labrun_compose::routing;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "short-idle-timeout",
    code: Code::IdleTimeout,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "HAProxy closes a session that is silent for longer than a timeout such as `timeout client`. The short \
             timeouts that suit websites cut off long queries, idle psql sessions and idle connections in a \
             connection pool.",
        ru: "HAProxy закрывает сеанс, который молчит дольше тайм-аута, например `timeout client`. Короткие тайм-ауты, \
             подходящие для сайтов, обрывают долгие запросы, простаивающие сеансы psql и простаивающие соединения в \
             пуле.",
    },
    example: Example { file: "haproxy.cfg", wrong: "timeout client 30s", right: "timeout client 30m", setup: &[] },
    check: |context| context.each_proxy(check),
};

/// Sessions with a database are often idle for minutes.
const SHORTEST_IDLE_MILLISECONDS: u64 = 5 * 60_000;

fn check(context: &Context, haproxy: &Haproxy, _: Option<&Service>) -> Option<Problem> {
    let pool = routing::entry(haproxy, context).filter(|pool| pool.http.is_none() && context.is_cluster())?;
    let place_of = |is_it: &dyn Fn(&Section) -> bool| haproxy.sections.iter().position(is_it);
    let backend = place_of(&|section| section.kind() != "frontend" && section.name() == pool.name)?;
    let frontend =
        place_of(&|section| section.values(&["default_backend", &pool.name]).next().is_some()).unwrap_or(backend);
    let timeout = |place: usize, name: &str| {
        let defaults = haproxy.sections[..place].iter().rev().find(|section| section.kind() == "defaults");
        let value = |section: &Section| section.values(&["timeout", name]).last()?.first().cloned();
        value(&haproxy.sections[place]).or_else(|| value(defaults?))
    };
    let limits = match timeout(backend, "tunnel") {
        Some(tunnel) => vec![tunnel],
        None => timeout(frontend, "client").into_iter().chain(timeout(backend, "server")).collect(),
    };
    let short = limits
        .iter()
        .find(|word| milliseconds(&word.text).is_some_and(|time| (1..SHORTEST_IDLE_MILLISECONDS).contains(&time)))?;
    let seconds = milliseconds(&short.text)? as f64 / 1000.0;
    let message = text!(
        "HAProxy закрывает сеанс, который молчит {seconds} с",
        "HAProxy closes a session that is silent for {seconds} s"
    );
    Some(Problem::new(message).on(&haproxy.file, short.span.clone()).advice(text!(
        "укажите `30m` в `timeout client`, `timeout server` и, если он есть, `timeout tunnel`",
        "use `30m` for `timeout client`, `timeout server` and any `timeout tunnel`"
    )))
}
