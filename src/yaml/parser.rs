//! Parses a file, and explains its syntax errors.

use std::sync::Arc;

use serde_saphyr::granit_parser::ErrorKind;
use serde_saphyr::localizer::ExternalMessageSource;

use super::bounds::{self, MAX_DEPTH, MAX_NODES, MAX_REPLAYED, options};
use super::{Node, cause, indent, lookalikes};
use crate::diagnostic::{Code, Diagnostic, File};
use crate::indentation;
use labrun_locale::text;

/// Parses a file into a tree.
pub fn parse(file: &Arc<File>) -> Result<Node, Diagnostic> {
    bounds::tree(&file.text).map_err(|error| explain(file, error.without_snippet()))
}

fn explain(file: &Arc<File>, error: &serde_saphyr::Error) -> Diagnostic {
    use serde_saphyr::Error;
    let start = error.location().map_or(0, |location| byte(&file.text, location.line(), location.column()));
    let end = start + file.text.get(start..).and_then(|rest| rest.chars().next()).map_or(0, char::len_utf8);
    let cause = match error {
        Error::AliasError { error, .. } => error.without_snippet(),
        error => error,
    };
    let too_deep = matches!(cause, Error::ExternalMessage { source, .. } if matches!(
        source.as_ref(),
        ExternalMessageSource::Parser(error) if *error.kind() == ErrorKind::RecursionLimitExceeded
    ));
    let bounded = too_deep
        || matches!(
            cause,
            Error::Budget { .. }
                | Error::AliasReplayCounterOverflow { .. }
                | Error::AliasReplayLimitExceeded { .. }
                | Error::AliasExpansionLimitExceeded { .. }
                | Error::AliasReplayStackDepthExceeded { .. }
        );
    if bounded {
        return Diagnostic::error(
            Code::TooLarge,
            text!("файл превышает ограничения для лабораторных", "the file exceeds the limits for labs"),
        )
        .at(file, start..end, text!("здесь ограничение превышено", "the limit is exceeded here"))
        .advice(text!(
            "допустимы {MAX_DEPTH} уровней вложенности, {MAX_NODES} значений и ещё {MAX_REPLAYED} из псевдонимов ({})",
            "the limits are {MAX_DEPTH} nested levels, {MAX_NODES} values, and {MAX_REPLAYED} more from aliases ({})",
            message(cause)
        ));
    }
    let line = |error: &Error| error.location().and_then(|at| usize::try_from(at.line()).ok()).unwrap_or(0);
    let error_line = |text: &str| serde_saphyr::from_str_with_options::<Node>(text, options()).err().as_ref().map(line);
    if let Some(lookalike) = lookalikes::of_syntax_error(file, line(error), error_line) {
        return lookalike;
    }
    let what = Diagnostic::error(Code::NotYaml, text!("ошибка в YAML: {}", "invalid YAML: {}", message(error)));
    let what = what.at(file, start..end, text!("здесь", "here"));
    let usual = cause::of(&file.text, start, &message(error));
    let moved = || indent::cause(&file.text, start, &message(error), |text| error_line(text).is_none());
    let moved = usual.is_none().then(moved).flatten();
    match indentation::first_lost(&file.text) {
        Some(lost) if lost.may_cause(&file.text, start) && moved.iter().all(|it| it.span.start == lost.child.start) => {
            indentation::lost(file, lost.header, lost.child).advice(text!(
                "сдвиньте строки, которые относятся к `{}:`, ещё на два пробела вправо; отступы часто теряются при \
             копировании через чат или текстовый редактор (разбор остановился в {}: {})",
                "indent the lines that belong to `{}:` by two more spaces; copying through a chat or a word processor \
             often loses indentation (the parser stopped at {}: {})",
                lost.key,
                what.place().unwrap_or_default(),
                message(error),
            ))
        }
        _ => match usual.or(moved) {
            Some(cause) => Diagnostic::error(Code::NotYaml, cause.message)
                .at(file, cause.span, text!("здесь", "here"))
                .advice(cause.advice),
            None if message(error).contains(cause::AFTER_QUOTE) => what.advice(text!(
                "значение, которое начинается с кавычки, должно и заканчиваться ею; возьмите в кавычки всё \
                     значение: \"'a', 'b'\"",
                "a value that starts with a quote must end with it; put quotes around the whole value: \"'a', 'b'\""
            )),
            None => what,
        },
    }
}

/// The byte offset of a line and column, both counted from 1.
fn byte(text: &str, line: u64, column: u64) -> usize {
    let counted = |number: u64| usize::try_from(number).unwrap_or(usize::MAX).saturating_sub(1);
    let start: usize = text.split_inclusive('\n').take(counted(line)).map(str::len).sum();
    let rest = &text[start..];
    start + rest.char_indices().nth(counted(column)).map_or(rest.len(), |(at, _)| at)
}

/// The parser's message without the location, which is shown separately.
fn message(error: &serde_saphyr::Error) -> String {
    let text = error.to_string();
    let line = text.lines().next().unwrap_or_default();
    let line = line.strip_prefix("error: ").unwrap_or(line);
    line.split(" at line ").next().unwrap_or(line).to_owned()
}

#[cfg(test)]
#[test]
fn what_only_looks_like_a_number_keeps_its_text() {
    let read = parse(&Arc::new(File::new("f", "[0600, 4071e5829366, 0, 0.5, '.inf']"))).unwrap().to_value();
    assert_eq!(read, serde_json::json!(["0600", "4071e5829366", 0, 0.5, ".inf"]));
}
