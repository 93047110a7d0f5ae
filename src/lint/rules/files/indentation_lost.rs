use labrun_yaml::diagnostic::Code;

use crate::rule::{Effect, Example, Explanation, Rule};

pub(crate) const RULE: Rule = Rule {
    name: "indentation-lost",
    code: Code::IndentationLost,
    effect: Effect::Build,
    explanation: Explanation {
        en: "In YAML, the indentation shows which section a key belongs to. The indentation is often lost when a file \
             is copied through a chat or a word processor.",
        ru: "В YAML отступ показывает, к какому разделу относится ключ. Когда файл копируют через чат или текстовый \
             редактор, отступы часто теряются.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "restapi:\nlisten: 0.0.0.0:8008",
        right: "restapi:\n  listen: 0.0.0.0:8008",
        setup: &[],
    },
    check: |context| context.defects(Code::IndentationLost),
};
