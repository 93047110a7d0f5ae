use labrun_yaml::diagnostic::{Code, listed};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "service-missing",
    code: Code::ServiceMissing,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Each node of a lab needs its own container. The container must start when no Compose profile is \
             selected. The service does not need to have the node's name.",
        ru: "Каждому узлу лабораторной нужен свой контейнер. Контейнер должен запускаться, когда профиль Compose не \
             выбран. Имя сервиса может отличаться от имени узла.",
    },
    example: Example { file: "compose.yaml", wrong: "  proxy:\n    scale: 0", right: "  proxy:", setup: &[] },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    let Some((lab, compose)) = context.lab.zip(context.compose.as_ref()) else { return Vec::new() };
    let count = context.project.services.iter().map(|service| service.replicas).fold(0, usize::saturating_add);
    if count >= lab.services.len() || !context.is_understood {
        return Vec::new();
    }
    let message = text!(
        "{} запускает меньше контейнеров, чем узлов в лабораторной",
        "{} starts fewer containers than the lab has nodes",
        compose.name
    );
    let help = text!(
        "нужно по контейнеру на каждый из узлов {}; имена могут быть другими",
        "each of the nodes {} needs a container, which can have another name",
        listed(lab.services.iter().map(String::as_str))
    );
    vec![Problem::new(message).advice(help)]
}
