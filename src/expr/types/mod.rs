//! The types of the values that expressions and templates read, and of their filters, tests and functions.

mod compare;
mod derive;
pub mod language;

use std::borrow::Cow;
use std::sync::Arc;

pub use compare::described;
use indexmap::IndexMap;

/// The type of a value.
#[derive(Debug, Clone, PartialEq)]
pub enum Type {
    /// Any value. Nothing is known about its fields.
    Any,
    /// `none`.
    Null,
    /// `true` or `false`.
    Bool,
    /// A number.
    Number,
    /// A text.
    Text,
    /// One of these texts.
    Word(&'static [&'static str]),
    /// A list of items with the same type.
    List(Arc<Type>),
    /// A list with a type for each position, such as a key with its value.
    Tuple(Arc<[Type]>),
    /// A mapping whose keys are not known in advance.
    Map(Arc<Type>),
    /// A mapping with these fields.
    Record(Arc<Fields>),
    /// A mapping with these fields, and possibly with others of the same type.
    Open(Arc<Fields>),
}

/// The fields of a record, in order.
pub type Fields = IndexMap<Cow<'static, str>, Field>;

/// A field of a record.
#[derive(Debug, Clone, PartialEq)]
pub struct Field {
    /// Its type.
    pub is: Type,
    /// Whether it has a value.
    pub presence: Presence,
    /// What it means, for the reference.
    pub about: &'static str,
}

/// Whether a field has a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Presence {
    /// Always.
    Always,
    /// It can be `none`.
    OrNone,
    /// It can be missing, so that `is defined` makes sense.
    Optional,
}

/// A field that always has a value.
pub fn field(name: &'static str, is: Type, about: &'static str) -> (Cow<'static, str>, Field) {
    (Cow::Borrowed(name), Field { is, presence: Presence::Always, about })
}

/// A field that can be `none`.
pub fn or_none(name: &'static str, is: Type, about: &'static str) -> (Cow<'static, str>, Field) {
    (Cow::Borrowed(name), Field { is, presence: Presence::OrNone, about })
}

/// A field that can be missing.
pub fn optional(name: &'static str, is: Type, about: &'static str) -> (Cow<'static, str>, Field) {
    (Cow::Borrowed(name), Field { is, presence: Presence::Optional, about })
}

impl Type {
    /// A record with these fields.
    pub fn record(fields: impl IntoIterator<Item = (Cow<'static, str>, Field)>) -> Type {
        Type::Record(Arc::new(fields.into_iter().collect()))
    }

    /// A record whose fields can have any value, such as the parameters of a check.
    pub fn names<'a>(names: impl IntoIterator<Item = &'a String>) -> Type {
        let field = |name: &String| (Cow::Owned(name.clone()), Field::of(Type::Any));
        Type::record(names.into_iter().map(field))
    }

    /// A list of items with this type.
    pub fn list(item: Type) -> Type {
        Type::List(Arc::new(item))
    }

    /// A mapping to values with this type.
    pub fn map(value: Type) -> Type {
        Type::Map(Arc::new(value))
    }

    /// The known fields of a mapping.
    pub fn fields(&self) -> Option<&Arc<Fields>> {
        match self {
            Type::Record(fields) | Type::Open(fields) => Some(fields),
            _ => None,
        }
    }

    /// What a loop over the value yields: the items of a list, the keys of a mapping.
    pub fn item(&self) -> Type {
        match self {
            Type::List(item) => (**item).clone(),
            Type::Tuple(items) => items.iter().cloned().reduce(Type::or).unwrap_or(Type::Any),
            Type::Map(_) | Type::Record(_) | Type::Open(_) | Type::Text | Type::Word(_) => Type::Text,
            Type::Any | Type::Null | Type::Bool | Type::Number => Type::Any,
        }
    }

    /// The type of a value that has one of two types.
    pub fn or(self, other: Type) -> Type {
        match (self, other) {
            (one, other) if one == other => one,
            (Type::Null, other) | (other, Type::Null) => other,
            (Type::Text | Type::Word(_), Type::Text | Type::Word(_)) => Type::Text,
            (Type::List(one), Type::List(other)) => Type::list((*one).clone().or((*other).clone())),
            _ => Type::Any,
        }
    }
}

impl Field {
    /// A field without a description, for names that a lab defines.
    pub fn of(is: Type) -> Field {
        Field { is, presence: Presence::Always, about: "" }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_with_one_of_two_types_keeps_what_both_have() {
        let member = || Type::record([field("name", Type::Text, "its name")]);
        let members = || Type::list(member());
        assert_eq!(members().or(members()), members());
        assert_eq!(members().or(Type::Null), members());
        assert_eq!(Type::Word(&["a"]).or(Type::Text), Type::Text);
        assert_eq!(members().or(Type::Number), Type::Any);
        assert_eq!(members().item(), member());
    }
}
