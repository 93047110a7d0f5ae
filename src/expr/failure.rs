//! The errors of expressions and templates, in both languages.

use std::ops::Range;

use labrun_locale::{Text, text};
use minijinja::{Error, ErrorKind};

use super::mismatch::Mismatch;

/// An error in an expression or a template.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
#[error("`{source_text}`: {message}")]
#[diagnostic(code(LR0121))]
pub struct ExprError {
    /// The expression or template.
    pub source_text: String,
    /// What is wrong.
    pub message: Text,
    /// The location in the text in bytes, if known.
    pub range: Option<Range<usize>>,
    /// A help text, if there is one.
    #[help]
    pub help: Option<Text>,
    /// Whether its values have the wrong types, which only the author can correct.
    pub has_wrong_types: bool,
}

/// An error of minijinja has one language, so its source keeps both.
pub fn error(kind: ErrorKind, message: Text) -> Error {
    Error::new(kind, message.to_string()).with_source(message)
}

pub fn mismatch_of(error: &Error) -> Option<&Mismatch> {
    std::error::Error::source(error)?.downcast_ref()
}

pub fn explained(source: &str, error: &Error, bare: bool) -> ExprError {
    let detail = error.detail().map_or_else(|| error.kind().to_string(), str::to_owned);
    let message = match error.kind() {
        ErrorKind::OutOfFuel => {
            text!("вычисление превышает допустимый объём", "the computation exceeds the limit")
        }
        ErrorKind::UndefinedError if error.detail().is_none() => {
            text!("использовано неопределённое значение", "it uses an undefined value")
        }
        // These are minijinja's own words.
        ErrorKind::UndefinedError if detail.ends_with("` is undefined") => {
            Text::new(detail.replace("` is undefined", "` не определено"), detail)
        }
        ErrorKind::SyntaxError => text!("синтаксическая ошибка: {detail}", "syntax error: {detail}"),
        _ => match std::error::Error::source(error) {
            Some(own) if own.is::<Text>() || own.is::<Mismatch>() => Text::of(own),
            _ => Text::Same(detail),
        },
    };
    let wrapped = bare && source.trim_start().starts_with("{{") && error.kind() == ErrorKind::SyntaxError;
    ExprError {
        source_text: source.to_owned(),
        message,
        // Other errors have their location in the strict text.
        range: error
            .range()
            .filter(|_| error.kind() == ErrorKind::SyntaxError)
            .and_then(|range| whole_characters(source, range)),
        has_wrong_types: mismatch_of(error).is_some_and(|mismatch| !mismatch.is_about_none()),
        help: match error.kind() {
            _ if wrapped => {
                Some(text!("напишите выражение без `{{{{` и `}}}}`", "write the expression without `{{{{` and `}}}}`"))
            }
            ErrorKind::UndefinedError => Some(optional()),
            _ => mismatch_of(error).map(Mismatch::remedy),
        },
    }
}

/// The help for undefined values.
fn optional() -> Text {
    text!(
        "проверьте его с помощью `ИМЯ is defined` или задайте значение по умолчанию: `ИМЯ | default(…)`",
        "test with `NAME is defined`, or set a default with `NAME | default(…)`"
    )
}

/// Extends the range to whole characters. `None` if it is empty or outside the text.
fn whole_characters(text: &str, range: Range<usize>) -> Option<Range<usize>> {
    let start = (0..=range.start.min(text.len())).rev().find(|start| text.is_char_boundary(*start))?;
    let end = (range.end..=text.len()).find(|end| text.is_char_boundary(*end))?;
    (start < end).then_some(start..end)
}
