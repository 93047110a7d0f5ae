use labrun_yaml::diagnostic::Code;

use crate::rule::{Effect, Example, Explanation, Rule};

pub(crate) const RULE: Rule = Rule {
    name: "compose-syntax",
    code: Code::InvalidCompose,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Compose checks the keys of its file and the types of their values before it starts anything. A wrong \
             indentation usually shows as a key that is not allowed.",
        ru: "Перед запуском Compose проверяет ключи своего файла и типы их значений. Неверный отступ обычно выглядит \
             как недопустимый ключ.",
    },
    example: Example { file: "compose.yaml", wrong: "    port:", right: "    ports:", setup: &[] },
    check: |context| crate::syntax::compose::rejections(context),
};
