use labrun_compose::haproxy::Haproxy;
use labrun_compose::project::Service;
use labrun_compose::routing;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "loopback-bind",
    code: Code::WrongAddress,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "If `bind` has the loopback address (127.0.0.1), HAProxy accepts connections only from its own container. \
             Connections from other containers and through published ports do not reach that address.",
        ru: "Если в `bind` указан адрес 127.0.0.1, HAProxy принимает подключения только из своего контейнера. \
             Подключения из других контейнеров и через опубликованные порты до этого адреса не доходят.",
    },
    example: Example { file: "haproxy.cfg", wrong: "bind 127.0.0.1:5000", right: "bind *:5000", setup: &[] },
    check: |context| context.each_proxy(check),
};

fn check(context: &Context, haproxy: &Haproxy, service: Option<&Service>) -> Option<Problem> {
    let service = service.filter(|_| context.is_cluster())?;
    let is_shared = context.project.services.iter().any(|other| other.network_mode.is_some());
    let pool = routing::entry(haproxy, context).filter(|pool| pool.binds.len() == 1 && !is_shared)?;
    let addresses = ["127.0.0.1", "localhost"].map(|host| format!("{host}:{}", pool.binds[0]));
    let word = haproxy
        .sections
        .iter()
        .flat_map(|section| section.values(&["bind"]))
        .flatten()
        .find(|word| addresses.contains(&word.text))?;
    let message = text!(
        "`{}` слушает только внутри своего контейнера",
        "`{}` listens only on the loopback address of its container",
        service.name
    );
    let help = text!("напишите `bind *:{}`", "write `bind *:{}`", pool.binds[0]);
    Some(Problem::new(message).on(&haproxy.file, word.span.clone()).advice(help))
}
