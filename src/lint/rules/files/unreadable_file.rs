use labrun_yaml::diagnostic::Code;

use crate::rule::{Effect, Example, Explanation, Rule};

pub(crate) const RULE: Rule = Rule {
    name: "unreadable-file",
    code: Code::Unreadable,
    effect: Effect::Build,
    explanation: Explanation {
        en: "The project's files must be readable text in UTF-8, with LF or CRLF line breaks. Programs cannot use a \
             file that has another encoding, or a file that they have no permission to read.",
        ru: "Файлы проекта должны быть доступным для чтения текстом в UTF-8 с переводами строк LF или CRLF. Программы \
             не могут использовать файл в другой кодировке или файл, на чтение которого у них нет права.",
    },
    example: Example { file: ".env", wrong: "A=1\rB=2", right: "A=1\nB=2", setup: &[(".env", "", "A=1\nB=2")] },
    check: |context| context.defects(Code::Unreadable),
};
