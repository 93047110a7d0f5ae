use labrun_compose::Kind;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "proxy-missing",
    code: Code::PartMissing,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "Without HAProxy, clients must find the leader themselves. The checks of a lab connect through HAProxy.",
        ru: "Без HAProxy клиенты должны сами искать лидера. Проверки лабораторной подключаются через HAProxy.",
    },
    example: Example { file: "compose.yaml", wrong: "image: nginx", right: "image: haproxy:2.4", setup: &[] },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let compose = context.whole_cluster().filter(|_| {
        !context.has_only_plain_servers() && context.services().all(|service| service.kind != Kind::Haproxy)
    })?;
    let help = text!(
        "добавьте сервис с образом HAProxy и подключите в него haproxy.cfg",
        "add a service with HAProxy's image and mount a haproxy.cfg into it"
    );
    Some(
        Problem::new(text!("в {} нет HAProxy", "{} has no HAProxy", compose.name))
            .advice(help)
            .doubtful_if(context.lab.is_none()),
    )
}
