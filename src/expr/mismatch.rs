//! The error of an operation that has no meaning for its values, with the remedy.

use std::fmt;

use minijinja::value::ValueKind;
use minijinja::{Error, ErrorKind, Value};

use super::kinds::kind;
use super::plain;
use labrun_locale::{Text, localized, text};

#[derive(Debug, Clone)]
pub(super) enum Mismatch {
    /// Two values that cannot be compared.
    Pair(Value, Value),
    /// A value in the place of a number.
    NoNumber(Value),
    /// `none` in the place of a text or a list.
    NoValue,
}

impl Mismatch {
    pub fn of(left: &Value, right: &Value) -> Mismatch {
        Mismatch::Pair(left.clone(), right.clone())
    }

    /// Whether a value is `none`. Otherwise the types are wrong.
    pub fn is_about_none(&self) -> bool {
        self.has(ValueKind::None)
    }

    fn has(&self, wanted: ValueKind) -> bool {
        match self {
            Mismatch::Pair(left, right) => kind(left) == wanted || kind(right) == wanted,
            Mismatch::NoNumber(value) => kind(value) == wanted,
            Mismatch::NoValue => wanted == ValueKind::None,
        }
    }

    pub fn remedy(&self) -> Text {
        let is_blank = |value: &Value| value.as_str().is_some_and(|text| text.trim().is_empty());
        match self {
            _ if self.is_about_none() => text!(
                "дождитесь значения с помощью `within` или сначала проверьте его: `is none`, `is not none`",
                "wait for the value with `within`, or first test it with `is none` or `is not none`"
            ),
            _ if self.has(ValueKind::Seq) => text!(
                "возьмите элемент списка (`[0]`) или его длину (`| length`)",
                "use an item of the list (`[0]`) or its length (`| length`)"
            ),
            _ if self.has(ValueKind::Map) => text!("возьмите одно из полей", "use one of the fields"),
            _ if self.has(ValueKind::Bool) => text!(
                "логическое значение может быть только равно `true` или `false`; строку пишите в кавычках",
                "a boolean can only equal `true` or `false`; write a text in quotes"
            ),
            Mismatch::Pair(left, right) if is_blank(left) || is_blank(right) => {
                text!("выясните, почему строка пуста", "find out why the text is empty")
            }
            _ => text!(
                "пусть запрос или программа возвращает только число; для сравнения строк используйте `| string`",
                "let the query or the program return only a number; to compare texts, use `| string`"
            ),
        }
    }
}

/// The name of a value's type.
pub(super) fn noun(value: &Value) -> Text {
    match kind(value) {
        ValueKind::None | ValueKind::Undefined => "none (NULL)".into(),
        ValueKind::Bool => text!("логическое значение", "a boolean"),
        ValueKind::Number => text!("число", "a number"),
        ValueKind::String => text!("строка", "a text"),
        ValueKind::Seq => text!("список", "a list"),
        _ => text!("набор полей", "a mapping"),
    }
}

fn described(value: &Value) -> Text {
    match kind(value) {
        ValueKind::None | ValueKind::Undefined => noun(value),
        ValueKind::Seq if value.len() == Some(0) => text!("пустой список", "an empty list"),
        ValueKind::String => text!("{} (\"{}\")", noun(value), plain::brief(&value.to_string())),
        _ => text!("{} ({})", noun(value), plain::text(value)),
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&match self {
            Mismatch::Pair(left, right) => {
                localized!("{} и {} несравнимы", "{} cannot be compared with {}", described(left), described(right))
            }
            Mismatch::NoNumber(value) => {
                localized!("нужно число, а здесь {}", "a number is needed, but this is {}", described(value))
            }
            Mismatch::NoValue => localized!("вместо значения получено none (NULL)", "a value is none (NULL)"),
        })
    }
}

impl std::error::Error for Mismatch {}

impl From<Mismatch> for Error {
    fn from(mismatch: Mismatch) -> Error {
        Error::new(ErrorKind::InvalidOperation, mismatch.to_string()).with_source(mismatch)
    }
}
