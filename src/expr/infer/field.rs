//! The fields of values.

use std::ops::Range;

use minijinja::machinery::ast::{self, Expr};

use super::{Infer, syntax};
use crate::types::{Fields, Type};
use labrun_locale::text;
use labrun_yaml::diagnostic::{CONSIDERED, typo};

impl<'a, 't> Infer<'a, 't> {
    /// The type of a value that can be missing, because a test or `default` expects this.
    pub(super) fn expected(&mut self, expr: &'a Expr<'t>) -> Type {
        match expr {
            Expr::GetAttr(get) => self.attribute(get, true),
            Expr::GetItem(get) => self.item(get, true),
            _ => self.value(expr),
        }
    }

    /// `VALUE.NAME`
    pub(super) fn attribute(&mut self, get: &'a ast::Spanned<ast::GetAttr<'t>>, can_be_missing: bool) -> Type {
        let of = self.value(&get.expr);
        let end = syntax::located(get.span()).end;
        if can_be_missing && is_missing(&of, get.name) {
            return Type::Any;
        }
        let source = self.source(&get.expr);
        self.field(&of, get.name, end.saturating_sub(get.name.len())..end, source)
    }

    /// `VALUE[…]`
    pub(super) fn item(&mut self, get: &'a ast::GetItem<'t>, can_be_missing: bool) -> Type {
        let of = self.value(&get.expr);
        if let Some(name) = syntax::literal(&get.subscript_expr) {
            if can_be_missing && is_missing(&of, name) {
                return Type::Any;
            }
            let source = self.source(&get.expr);
            return self.field(&of, name, syntax::range(&get.subscript_expr), source);
        }
        self.value(&get.subscript_expr);
        match (&of, &get.subscript_expr) {
            (Type::Tuple(items), Expr::Const(position)) => {
                position.value.as_usize().and_then(|position| items.get(position)).cloned().unwrap_or(Type::Any)
            }
            (Type::List(_) | Type::Tuple(_) | Type::Text | Type::Word(_), _) => of.item(),
            (Type::Map(value), _) => (**value).clone(),
            (Type::Record(fields) | Type::Open(fields), _) => {
                fields.values().map(|field| field.is.clone()).reduce(Type::or).unwrap_or(Type::Any)
            }
            _ => Type::Any,
        }
    }

    /// The type of the field `name` of a value. `at` is the name's location, and `source` the source of the value, or
    /// empty if there is none.
    pub(super) fn field(&mut self, of: &Type, name: &str, at: Range<usize>, source: &str) -> Type {
        // A simple source such as `cluster.members[0]` is shown with the name.
        let is_simple = !source.is_empty() && source.chars().all(|c| c.is_alphanumeric() || "_.[]".contains(c));
        let path = |name: &str| match is_simple {
            true if name.contains('-') => format!("{source}['{name}']"),
            true => format!("{source}.{name}"),
            false => name.to_owned(),
        };
        let (what, help) = match of {
            Type::Any | Type::Null => return Type::Any,
            Type::Map(value) => return (**value).clone(),
            Type::Record(fields) | Type::Open(fields) => {
                if let Some(field) = fields.get(name) {
                    return field.is.clone();
                }
                if matches!(of, Type::Open(_)) && typo(name, fields.keys().map(|name| &**name)).is_none() {
                    return fields.values().next().map_or(Type::Any, |field| field.is.clone());
                }
                let known: Vec<String> = fields.keys().take(CONSIDERED).map(|name| path(name)).collect();
                let whole = if is_simple { at.start.saturating_sub(source.len() + 1)..at.end } else { at.clone() };
                let whole = if self.text.get(whole.clone()) == Some(&path(name)) { whole } else { at };
                self.report(
                    whole,
                    text!("`{}` не определено", "`{}` is undefined", path(name)),
                    &path(name),
                    known.iter().map(String::as_str),
                );
                return Type::Any;
            }
            Type::List(item) => match (name.parse::<usize>(), item.fields()) {
                (Ok(_), _) => return (**item).clone(),
                (_, Some(fields)) if fields.contains_key(name) && is_simple => (
                    text!("список", "a list"),
                    text!(
                        "напишите `{source}[0].{name}` или `{source} | map(attribute='{name}')`",
                        "write `{source}[0].{name}`, or `{source} | map(attribute='{name}')`"
                    ),
                ),
                _ => (
                    text!("список", "a list"),
                    text!(
                        "сначала выберите элемент списка, например `[0]`",
                        "select one of its items first, such as `[0]`"
                    ),
                ),
            },
            Type::Tuple(items) => {
                // The two items of a group also have names.
                let position = match name {
                    "grouper" => Some(0),
                    "list" => Some(1),
                    _ => name.parse::<usize>().ok(),
                };
                match position {
                    Some(position) => return items.get(position).cloned().unwrap_or(Type::Any),
                    None => (
                        text!("список", "a list"),
                        text!(
                            "сначала выберите элемент списка, например `[0]`",
                            "select one of its items first, such as `[0]`"
                        ),
                    ),
                }
            }
            Type::Text | Type::Word(_) => (text!("текст", "a text"), text!("уберите `.{name}`", "remove `.{name}`")),
            Type::Number => (text!("число", "a number"), text!("уберите `.{name}`", "remove `.{name}`")),
            Type::Bool => {
                (text!("`true` или `false`", "`true` or `false`"), text!("уберите `.{name}`", "remove `.{name}`"))
            }
        };
        let value = if is_simple { text!("`{source}`") } else { text!("значение", "the value") };
        self.wrong(
            at,
            text!("{value} — это {what}, у которого нет поля `{name}`", "{value} is {what} and has no field `{name}`"),
            help,
        );
        Type::Any
    }

    /// The type of a path such as `patroni.config_key` in each item of a list.
    pub(super) fn path(&mut self, of: &Type, path: &str, at: Range<usize>) -> Type {
        let mut start = at.start;
        let mut is = of.clone();
        for name in path.split('.') {
            let end = start + name.len();
            is = self.field(&is, name, start..end, "");
            start = end + 1;
        }
        is
    }
}

/// Whether a mapping lacks a field whose name does not look like a typing error.
fn is_missing(of: &Type, name: &str) -> bool {
    let names = |fields: &Fields| typo(name, fields.keys().map(|name| &**name)).is_none();
    of.fields().is_some_and(|fields| !fields.contains_key(name) && names(fields))
}
