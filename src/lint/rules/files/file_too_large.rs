use labrun_yaml::diagnostic::Code;

use crate::rule::{Effect, Example, Explanation, Rule};

pub(crate) const RULE: Rule = Rule {
    name: "file-too-large",
    code: Code::TooLarge,
    effect: Effect::Build,
    explanation: Explanation {
        en: "A normal configuration file has a few KiB. labrun does not read a file that is larger than 1 MiB. It \
             also refuses YAML with very deep nesting, and YAML whose aliases (`*name`) expand to too many values.",
        ru: "Обычный файл настроек занимает несколько КиБ. Файл больше 1 МиБ labrun не читает. Он также отвергает \
             YAML с очень глубокой вложенностью и YAML, псевдонимы которого (`*имя`) разворачиваются в слишком много \
             значений.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "x-a: [[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]",
        right: "x-a: []",
        setup: &[("compose.yaml", "", "x-a: []")],
    },
    check: |context| context.defects(Code::TooLarge),
};
