use labrun_yaml::diagnostic::Code;

use labrun_compose::project::Service;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "dockerfile-missing",
    code: Code::CannotStart,
    effect: Effect::Build,
    explanation: Explanation {
        en: "`build` names the build context, a folder that must contain a Dockerfile. If the option `dockerfile` \
             names another file, its path is relative to that folder (`context`).",
        ru: "`build` указывает на контекст сборки — папку, в которой должен быть Dockerfile. Если параметр \
             `dockerfile` называет другой файл, его путь отсчитывается от этой папки (`context`).",
    },
    example: Example { file: "compose.yaml", wrong: "build: ./node", right: "build: .", setup: &[] },
    check: |context| context.each_service(check),
};

fn check(context: &Context, service: &Service) -> Option<Problem> {
    // The name of an inline Dockerfile has `#`.
    let path = service.dockerfile.as_ref().filter(|path| context.folder.lacks(path) && !path.contains('#'))?;
    let message = text!(
        "образ `{}` не собирается: {}",
        "the image of `{}` cannot be built: {}",
        service.name,
        text!("в проекте нет файла {path}", "the project has no file {path}")
    );
    let help = text!(
        "добавьте его или исправьте `build`; `dockerfile` отсчитывается от `context`",
        "add it, or correct `build`; `dockerfile` is relative to `context`"
    );

    Some(
        Problem::new(message)
            .within(context, service.build.as_ref()?)
            .advice(help)
            .doubtful_if(context.may_be_pulled(service)),
    )
}
