use labrun_compose::project::Service;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "relative-mount-target",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "The target of a mount, which is its path in the container, must be absolute. Otherwise Docker does not \
             create the container.",
        ru: "Путь, по которому том подключается в контейнере, должен быть абсолютным. Иначе Docker не создаёт \
             контейнер.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "first-data:var/lib/postgresql/data",
        right: "first-data:/var/lib/postgresql/data",
        setup: &[],
    },
    check: |context| context.each_service(check),
};

fn check(context: &Context, service: &Service) -> Option<Problem> {
    // A brace is the end of a variable in the source, such as `./${NODE:?}/data`.
    let volume = service
        .volumes
        .iter()
        .find(|volume| !volume.target.starts_with(['/', '$']) && !volume.target.contains([':', '}']))?;
    let name = &service.name;
    let message = text!(
        "`{name}` не запустится: путь тома в контейнере не абсолютный",
        "`{name}` does not start: the path of a volume in the container is not absolute"
    );
    Some(Problem::new(message).within(context, &volume.at).advice(text!("начните его с `/`", "start it with `/`")))
}
