//! Values in messages for people: short, on one line, and without JSON.

use minijinja::Value;
use minijinja::value::ValueKind;

use super::kinds::{items, kind};
use labrun_locale::{Text, text};

/// The most characters of a text.
const LONGEST: usize = 160;
/// The most items of a list.
const MOST_ITEMS: usize = 5;

/// A value as a part of a sentence: `pg-a, pg-b`.
pub(super) fn text(value: &Value) -> Text {
    let inner = |item: &Value| match kind(item) {
        ValueKind::Seq | ValueKind::Map if item.len() > Some(1) => text!("({})", text(item)),
        _ => text(item),
    };
    let words = match kind(value) {
        ValueKind::None | ValueKind::Undefined => Text::default(),
        ValueKind::Bool => Text::of(value.is_true()),
        ValueKind::Seq => {
            let (mut shown, mut length) = (Vec::new(), 0);
            for item in items(value).take(MOST_ITEMS).map(|item| inner(&item)) {
                length += item.en().chars().count();
                if shown.is_empty() || length <= LONGEST {
                    shown.push(item);
                }
            }
            match items(value).count() - shown.len() {
                0 => Text::join(&shown, ", "),
                more => text!("{} и ещё {more}", "{} and {more} more", Text::join(&shown, ", ")),
            }
        }
        ValueKind::Map => {
            let field = |key| format!("{key}: {}", inner(&value.get_item(&key).unwrap_or_default()));
            Text::each(|_| brief(&items(value).take(LONGEST).map(field).collect::<Vec<_>>().join(", ")))
        }
        _ => Text::Same(brief(&value.to_string())),
    };
    if words.is_empty() { text!("ничего", "none") } else { words }
}

/// The start of a text on one line. It ends between words, because half of a password would not be masked.
pub fn brief(text: &str) -> String {
    let line = text.split_whitespace().take(LONGEST).collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(LONGEST) {
        Some((end, _)) => format!("{}…", line[..end].trim_end_matches(|c| !" ,\"".contains(c)).trim_end()),
        None => line,
    }
}
