//! What kind of value minijinja holds, and its items.

use minijinja::Value;
use minijinja::value::ValueKind;

/// The kind of a value; all lists are `Seq`.
pub(super) fn kind(value: &Value) -> ValueKind {
    match value.kind() {
        ValueKind::Iterable => ValueKind::Seq,
        kind => kind,
    }
}

pub(super) fn items(list: &Value) -> impl Iterator<Item = Value> {
    list.try_iter().into_iter().flatten()
}
