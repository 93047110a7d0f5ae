//! Values in messages for people: short, on one line, and without JSON.

use minijinja::Value;
use minijinja::value::ValueKind;

use super::compare::{items, kind};
use crate::localized;

/// The most characters of a text.
const LONGEST: usize = 160;
/// The most items of a list.
const MOST_ITEMS: usize = 5;

/// A value as a part of a sentence: `pg-a, pg-b`.
pub(super) fn text(value: &Value) -> String {
    let inner = |item: &Value| match kind(item) {
        ValueKind::Seq | ValueKind::Map if item.len() > Some(1) => format!("({})", text(item)),
        _ => text(item),
    };
    let words = match kind(value) {
        ValueKind::None | ValueKind::Undefined => String::new(),
        ValueKind::Bool => value.is_true().to_string(),
        ValueKind::Seq => {
            let (mut shown, mut length) = (Vec::new(), 0);
            for item in items(value).take(MOST_ITEMS).map(|item| inner(&item)) {
                length += item.chars().count();
                if shown.is_empty() || length <= LONGEST {
                    shown.push(item);
                }
            }
            match items(value).count() - shown.len() {
                0 => shown.join(", "),
                more => localized!("{} и ещё {more}", "{} and {more} more", shown.join(", ")),
            }
        }
        ValueKind::Map => {
            let field = |key| format!("{key}: {}", inner(&value.get_item(&key).unwrap_or_default()));
            brief(&items(value).take(LONGEST).map(field).collect::<Vec<_>>().join(", "))
        }
        _ => brief(&value.to_string()),
    };
    if words.is_empty() { localized!("ничего", "none") } else { words }
}

/// The start of a text on one line. It ends between words, because half of a password would not be masked.
pub fn brief(text: &str) -> String {
    let line = text.split_whitespace().take(LONGEST).collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(LONGEST) {
        Some((end, _)) => format!("{}…", line[..end].trim_end_matches(|c| !" ,\"".contains(c)).trim_end()),
        None => line,
    }
}
