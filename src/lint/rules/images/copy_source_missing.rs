use labrun_compose::Kind;
use labrun_compose::project::Service;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_builder;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "copy-source-missing",
    code: Code::CannotStart,
    effect: Effect::Build,
    explanation: Explanation {
        en: "The source paths of `COPY` are relative to the build context, the folder that `build` names. The build \
             fails if a source is missing.",
        ru: "Пути источников `COPY` отсчитываются от контекста сборки — папки, указанной в `build`. Если какого-то \
             источника нет, сборка не удаётся.",
    },
    example: Example {
        file: "Dockerfile",
        wrong: "postgres.yml /etc/patroni.yml",
        right: "patroni.yml /etc/patroni.yml",
        setup: &[],
    },
    check: |context| context.each_service(check),
};

fn check(context: &Context, service: &Service) -> Option<Problem> {
    // A Dockerfile is read once, but with other arguments it can copy other files.
    let built = context.built(service).filter(|_| service.build.is_some())?;
    let is_written = |source: &str| context.source(&built.path).is_some_and(|file| file.text.contains(source));
    let copy = built
        .copies
        .iter()
        .find(|copy| context.folder.lacks(&service.copied_path(&copy.source)) && is_written(&copy.source))?;
    let problem = rejected_by_builder(&text!("в контексте сборки нет {}", "the build context has no {}", copy.source));
    // An application is often compiled before its image is built.
    let may_work = (service.kind == Kind::Other && context.lab.is_none()) || context.may_be_pulled(service);
    Some(
        problem
            .within(context, &copy.at)
            .advice(text!("добавьте файл или исправьте путь", "add the file, or correct the path"))
            .doubtful_if(may_work),
    )
}
