use std::collections::HashMap;

use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_compose;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "container-name-twice",
    code: Code::InvalidCompose,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Two containers cannot have the same name. The mistake happens when a service is copied together with its \
             `container_name`.",
        ru: "У двух контейнеров не может быть одного имени. Ошибка возникает, когда сервис копируют вместе с его \
             `container_name`.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "    container_name: pg1\n",
        right: "    container_name: pg2\n",
        setup: &[
            ("compose.yaml", "  second:\n", "  second:\n    container_name: pg2\n"),
            ("compose.yaml", "  first:\n", "  first:\n    container_name: pg1\n"),
        ],
    },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    let mut seen = HashMap::new();
    let twice = context.project.services.iter().filter_map(|service| {
        let name = service.container_name.as_ref().filter(|_| !context.surroundings.is_swarm)?;
        let first = seen.insert(name, &service.name)?;
        let reason = text!(
            "у `{first}` и `{}` одно имя контейнера `{name}`",
            "`{first}` and `{}` have the same container name `{name}`",
            service.name
        );
        Some(
            rejected_by_compose(&reason)
                .within(context, &service.at)
                .advice(text!("измените `container_name`", "change `container_name`")),
        )
    });
    twice.collect()
}
