use labrun_compose::haproxy::{Check, Server};
use labrun_compose::member::Member;
use labrun_compose::routing;
use labrun_lab::diagnostic::Code;

use crate::context::Context;
use crate::finding::Problem;
use crate::finding::write_instead;
use crate::routes::{Route, has_unclear_check};
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_lab::text;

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
    route
        .servers()
        .filter_map(|server| Some(of_server(context, route, server)?.on(&route.haproxy.file, server.span.clone())))
        .collect()
}

fn of_server(context: &Context, route: &Route, server: &Server) -> Option<Problem> {
    let member = routing::member(context, server);
    let right = || write_instead(&format!("check port {}", member.map_or(8008, Member::rest_port)));
    if !server.checked {
        let message = text!(
            "у `{}` нет проверки, поэтому HAProxy всегда считает его работающим",
            "`{}` has no health check, so HAProxy always treats it as up",
            server.name
        );
        // A port for one node has no other server to choose.
        return (route.is_for_writes || route.pool.servers.len() > 1).then(|| Problem::new(message).advice(right()));
    }
    let member = member.filter(|_| matches!(route.pool.check, Check::Http { .. }))?;
    let asked = server.check_port.or(server.port);
    if asked != Some(member.known_port("restapi")?) {
        let port = asked.map_or_else(
            || text!("порт для сеансов", "the port for sessions"),
            |port| text!("порт {port}", "port {port}"),
        );
        let message = text!(
            "проверка `{}` использует {port}, а это не порт REST API",
            "the health check of `{}` uses {port}, which is not the port of the REST API",
            server.name
        );
        return Some(Problem::new(message).advice(right()));
    }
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
            "проверяйте без TLS или задайте `restapi.certfile`",
            "check without TLS, or set `restapi.certfile`"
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
