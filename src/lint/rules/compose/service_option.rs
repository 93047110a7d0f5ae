use labrun_compose::project::{Service, is_open};
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_compose;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "service-option",
    code: Code::InvalidCompose,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Some options of a service exclude each other, such as `network_mode` and `networks`. The option \
             `restart` accepts only a few values, such as `always`.",
        ru: "Некоторые параметры сервиса исключают друг друга, например `network_mode` и `networks`. Параметр \
             `restart` принимает всего несколько значений, например `always`.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "    restart: allways\n",
        right: "    restart: always\n",
        setup: &[("compose.yaml", "  proxy:\n", "  proxy:\n    restart: always\n")],
    },
    check: |context| context.each_service(check),
};

fn check(context: &Context, service: &Service) -> Option<Problem> {
    const RESTARTS: [&str; 7] = ["", "no", "always", "unless-stopped", "on-failure", "any", "none"];
    let name = &service.name;
    let restart = service
        .restart
        .as_deref()
        .filter(|restart| !is_open(restart) && !RESTARTS.iter().any(|known| restart.split(':').next() == Some(known)));

    let has_mode = service.network_mode.as_deref().is_some_and(|mode| !mode.is_empty() && !is_open(mode));
    let (reason, help) = if has_mode && !service.networks.is_empty() {
        (
            text!("у `{name}` есть и `network_mode`, и `networks`", "`{name}` has both `network_mode` and `networks`"),
            text!("оставьте одно из них", "keep one of them"),
        )
    } else if service.container_name.is_some() && service.replicas > 1 && !context.surroundings.is_swarm {
        (
            text!("у нескольких контейнеров `{name}` одно имя", "the containers of `{name}` all have the same name"),
            text!("удалите `container_name`", "remove `container_name`"),
        )
    } else {
        let restart = restart.filter(|_| !context.surroundings.is_swarm)?;
        (
            text!("`{restart}` — недопустимое значение `restart`", "`{restart}` is not a valid value of `restart`"),
            text!(
                "напишите `always`, `unless-stopped` или `on-failure`",
                "write `always`, `unless-stopped` or `on-failure`"
            ),
        )
    };
    Some(rejected_by_compose(&reason).within(context, &service.at).advice(help))
}
