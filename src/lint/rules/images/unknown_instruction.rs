use labrun_compose::project::Dockerfile;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_builder;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "unknown-instruction",
    code: Code::CannotStart,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Each line of a Dockerfile starts with an instruction, unless the line above it ends with a backslash.",
        ru: "Каждая строка Dockerfile начинается с инструкции, если только строка над ней не заканчивается обратной \
             косой чертой.",
    },
    example: Example {
        file: "Dockerfile",
        wrong: "RUN apt-get update\n  && apt-get install",
        right: "RUN apt-get update && apt-get install",
        setup: &[],
    },
    check: |context| context.each_build(check),
};

fn check(context: &Context, built: &Dockerfile) -> Option<Problem> {
    let step = built.invalid.first()?;
    let help = text!(
        "исправьте слово или закончите предыдущую строку знаком `\\`",
        "correct the word, or end the previous line with `\\`"
    );
    Some(
        rejected_by_builder(&text!("`{}` — не инструкция", "`{}` is not an instruction", step.keyword))
            .within(context, &step.at)
            .advice(help),
    )
}
