use labrun_yaml::diagnostic::Code;

use crate::rule::{Effect, Example, Explanation, Rule};

pub(crate) const RULE: Rule = Rule {
    name: "compose-value",
    code: Code::InvalidCompose,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Compose rejects a value that it cannot convert, such as a number among the words of a command or a time \
             without a unit.",
        ru: "Compose отвергает значение, которое не может преобразовать: например, число среди слов команды или \
             время без единицы.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "    stop_grace_period: soon\n",
        right: "    stop_grace_period: 30s\n",
        setup: &[("compose.yaml", "  proxy:\n", "  proxy:\n    stop_grace_period: 30s\n")],
    },
    check: |context| crate::syntax::compose::values::rejections(context),
};
