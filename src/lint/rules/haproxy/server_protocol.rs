use labrun_compose::haproxy::{Server, Word};
use labrun_compose::routing;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::routes::Route;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "server-protocol",
    code: Code::WrongServer,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "A `server` line for PostgreSQL must have neither `send-proxy` nor `ssl`. `send-proxy` turns on the PROXY \
             protocol, which PostgreSQL does not understand. `ssl` makes HAProxy add TLS, but PostgreSQL negotiates \
             TLS directly with the client.",
        ru: "В строке `server` для PostgreSQL не должно быть ни `send-proxy`, ни `ssl`. `send-proxy` включает \
             протокол PROXY, которого PostgreSQL не понимает. С `ssl` HAProxy добавляет TLS, но PostgreSQL \
             договаривается о TLS напрямую с клиентом.",
    },
    example: Example {
        file: "haproxy.cfg",
        wrong: "second:5432 send-proxy check",
        right: "second:5432 check",
        setup: &[],
    },
    check: |context| context.each_route(check),
};

fn check(context: &Context, route: &Route) -> Option<Problem> {
    // PostgreSQL 17 can start with TLS, but only with ALPN.
    let has_alpn = route.haproxy.sections.iter().flat_map(|own| &own.lines).flatten().any(|word| word.text == "alpn");
    route.servers().find_map(|server| {
        routing::member(context, server)?.known_port("postgresql").filter(|sql| server.port == Some(*sql))?;
        let options = options(route, server);
        let word = options.iter().find(|word| {
            let is_cancelled = options.iter().any(|other| other.text.strip_prefix("no-") == Some(word.text.as_str()));
            !is_cancelled && (word.text.starts_with("send-proxy") || (word.text == "ssl" && !has_alpn))
        })?;
        let message = text!(
            "с `{}` соединение начинается не так, как ожидает PostgreSQL",
            "with `{}`, a connection does not start as PostgreSQL expects",
            word.text
        );
        let help = text!("удалите этот параметр", "remove this option");
        Some(Problem::new(message).on(&route.haproxy.file, word.span.clone()).advice(help))
    })
}

/// The options on a server's line, and on the `default-server` lines before it in its section.
fn options<'a>(route: &Route<'a>, server: &Server) -> Vec<&'a Word> {
    let sections = route.haproxy.sections.iter().filter(|section| section.name() == route.pool.name);
    let lines = sections.flat_map(|section| &section.lines).filter_map(|words| match words[0].span.start {
        start if start == server.span.start => words.get(3..),
        start if start < server.span.start && words[0].text == "default-server" => words.get(1..),
        _ => None,
    });
    lines.flatten().collect()
}
