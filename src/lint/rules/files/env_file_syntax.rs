use std::sync::Arc;

use labrun_yaml::diagnostic::{Code, File};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_compose;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "env-file-syntax",
    code: Code::InvalidCompose,
    effect: Effect::Build,
    explanation: Explanation {
        en: "In a file with variables, such as `.env`, each line must be `NAME=value` or a comment. If Compose cannot \
             parse a line, it starts nothing.",
        ru: "В файле с переменными, например в `.env`, каждая строка должна быть записью `ИМЯ=значение` или \
             комментарием. Если Compose не может разобрать строку, он ничего не запускает.",
    },
    example: Example {
        file: ".env",
        wrong: "the passwords",
        right: "# the passwords",
        setup: &[(".env", "", "# the passwords")],
    },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    // Files in the format `raw`, and those for a swarm, are not parsed.
    let is_raw = context.compose_trees.iter().any(|(file, _)| file.text.contains("format: raw"));
    let paths =
        context.project.parts.iter().filter(|path| path.ends_with(".env") && !is_raw && !context.surroundings.is_swarm);
    paths.filter_map(|path| invalid_line(context.source(path)?)).collect()
}

/// The text after the quote that closes a value; `None` if the value goes on in the next line.
fn after_quotes(value: &str, quote: char) -> Option<&str> {
    let mut ends = value.match_indices(quote).skip(1).filter(|(at, _)| !value[..*at].ends_with('\\'));
    Some(&value[ends.next()?.0 + 1..])
}

fn invalid_line(file: &Arc<File>) -> Option<Problem> {
    let mut next = 0;
    for line in file.text.split_inclusive('\n') {
        let span = next..next + line.trim_end().len();
        next += line.len();
        let line = line.trim().trim_start_matches("export ");
        if line.starts_with('#') {
            continue;
        }
        let (name, value) = line.split_once(['=', ':']).map_or((line, ""), |(name, value)| (name.trim(), value.trim()));
        let rest = match value.chars().next() {
            Some(quote @ ('"' | '\'')) => after_quotes(value, quote)?,
            _ => "",
        };
        let (reason, help) = if rest.starts_with(',') {
            (
                text!("после закрывающей кавычки значение продолжается", "the value goes on after its closing quote"),
                text!("возьмите всё значение в другие кавычки", "put the whole value in the other kind of quotes"),
            )
        } else if name.contains(' ') {
            (
                text!("эта строка не задаёт переменную", "this line does not set a variable"),
                text!(
                    "напишите `ИМЯ=значение` или начните строку с `#`",
                    "write `NAME=value`, or start the line with `#`"
                ),
            )
        } else {
            continue;
        };
        return Some(rejected_by_compose(&reason).on(file, span).advice(help));
    }
    None
}
