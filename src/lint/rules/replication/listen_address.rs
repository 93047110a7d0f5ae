use labrun_compose::member;
use labrun_compose::member::Member;
use labrun_compose::surroundings::is_loopback;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::{Problem, write_instead};
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "listen-address",
    code: Code::WrongAddress,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "A server in a container should listen on `0.0.0.0`, which means all addresses of that container. If the \
             server listens on the loopback address (127.0.0.1), other containers cannot reach it. The server also \
             cannot listen on the address of another container.",
        ru: "Серверу в контейнере следует слушать `0.0.0.0`, то есть все адреса этого контейнера. Если сервер слушает \
             127.0.0.1, другие контейнеры не могут к нему подключиться. Слушать адрес другого контейнера сервер тоже \
             не может.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "listen: 127.0.0.1:5432",
        right: "listen: 0.0.0.0:5432",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Vec<Problem> {
    let wrong = |section: &str| {
        let service = member.service.as_ref().filter(|service| service.network_mode.is_none())?;
        let (host, port) = member::split(&member.known(&[section, "listen"])?);
        let is_other = context.service_at(&host).is_some() && !service.names().any(|name| *name == host);
        let is_unknown =
            !host.contains(['.', '*', ',']) && !host.is_empty() && context.is_unknown_host(Some(service), &host);
        let problem = if is_loopback(&host) {
            // The election and replication do not need the REST API.
            let mut servers = context.routes.iter().flat_map(|route| &route.pool.servers);
            let is_used_by_proxy = servers.any(|server| server.check_port == port || server.port == port);
            let may_suffice = !is_used_by_proxy && (section == "restapi" || context.has_one_node());
            Problem::new(text!(
                "`{section}` слушает только внутри своего контейнера",
                "`{section}` listens only on the loopback address of its container"
            ))
            .doubtful_if(may_suffice)
        } else if is_other || is_unknown || (section == "restapi" && port.is_none()) {
            Problem::new(text!("`{}` не может слушать этот адрес", "`{}` cannot listen on this address", service.name))
        } else {
            return None;
        };
        let help = write_instead(&format!("listen: 0.0.0.0:{}", member.known_port(section)?));
        Some(problem.on_setting(context, member, &[section, "listen"]).advice(help))
    };
    ["postgresql", "restapi"].into_iter().filter_map(wrong).collect()
}
