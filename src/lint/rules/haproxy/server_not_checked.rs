use labrun_compose::haproxy::{Check, Server};
use labrun_compose::member::Member;
use labrun_compose::routing;
use labrun_lab::design::rules::proxy::ServerPorts;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::routes::{Route, has_unclear_check};
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "server-not-checked",
    code: Code::NotChecked,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "Each `server` line needs `check`, and the health check must go to the port of Patroni's REST API. \
             HAProxy treats a server without `check` as always up, so it sends writes to replicas too. An HTTP check \
             that goes to another port never passes.",
        ru: "В каждой строке `server` нужен `check`, и проверка должна идти на порт REST API Patroni. Сервер без \
             `check` HAProxy всегда считает исправным, поэтому отправляет записи и на реплики. HTTP-проверка, которая \
             идёт на другой порт, никогда не проходит.",
    },
    example: Example {
        file: "haproxy.cfg",
        wrong: "second:5432 check",
        right: "second:5432 check port 8008",
        setup: &[],
    },
    check: |context| context.each_route(check),
};

fn check(context: &Context, route: &Route) -> Vec<Problem> {
    if has_unclear_check(route.haproxy, route.pool) {
        return Vec::new();
    }
    let mut problems: Vec<Problem> = route.servers().filter_map(|server| of_server(context, route, server)).collect();
    // A wrong port in `default-server` is one mistake, although all servers get it.
    problems.dedup_by(|next, first| next.has_place_of(first));
    problems
}

fn of_server(context: &Context, route: &Route, server: &Server) -> Option<Problem> {
    // A port for one node has no other server to choose.
    if !server.checked && !route.is_for_writes && route.pool.servers.len() == 1 {
        return None;
    }
    let member = routing::member(context, server);
    let is_http = matches!(route.pool.check, Check::Http { .. });
    let rest = if is_http { member.and_then(|member| member.known_port("restapi")) } else { None };
    if let Some(mistake) = ServerPorts::from(server).mistake_in_check(rest) {
        return Some(route.problem(mistake.reason(), &mistake, member));
    }

    // Only a check that is known to reach the REST API can have the wrong protocol.
    rest?;
    Some(wrong_protocol(route, server, member?)?.on(&route.haproxy.file, server.span.clone()))
}

fn wrong_protocol(route: &Route, server: &Server, member: &Member) -> Option<Problem> {
    // A node can have a second line with the other protocol, for a change to TLS without an outage.
    if route.servers().any(|other| other.host == server.host && other.checks_tls != server.checks_tls) {
        return None;
    }
    if server.checks_tls && member.lacks(&["restapi", "certfile"]) {
        let message = text!(
            "проверка `{}` никогда не проходит: она использует TLS, а у REST API нет сертификата",
            "the health check of `{}` always fails: it uses TLS, but the REST API has no certificate",
            server.name
        );
        return Some(Problem::new(message).advice(text!(
            "уберите TLS из этой проверки (`check-ssl` или `ssl`)",
            "remove TLS from this health check (`check-ssl` or `ssl`)"
        )));
    }
    member.known(&["restapi", "certfile"]).filter(|_| !server.checks_tls)?;
    let message = text!(
        "проверка `{}` никогда не проходит: REST API принимает только TLS",
        "the health check of `{}` always fails: the REST API accepts only TLS",
        server.name
    );
    Some(Problem::new(message).advice(text!(
        "добавьте `check-ssl verify none` или `check-ssl verify required ca-file FILE`",
        "add `check-ssl verify none`, or `check-ssl verify required ca-file FILE`"
    )))
}
