//! Filters and tests, with the fields, tests and filters that their arguments name.

use std::ops::Range;

use minijinja::machinery::ast::{self, Expr};

use super::{Infer, syntax};
use crate::extract;
use crate::types::Type;
use crate::types::language::{Filter, Gives, Reads, TESTS, is_test};
use labrun_locale::text;

/// The test whose argument is a regular expression.
const MATCHING: &str = "matching";

impl<'a, 't> Infer<'a, 't> {
    /// `VALUE | NAME(…)`
    pub(super) fn filter(&mut self, filter: &'a ast::Filter<'t>) -> Type {
        let of = match &filter.expr {
            Some(value) if matches!(filter.name, "default" | "d") => self.expected(value),
            Some(value) => self.value(value),
            // A filter for a block.
            None => Type::Text,
        };
        let source = filter.expr.as_ref().map_or("", |value| self.source(value));
        let args: Vec<Type> = filter.args.iter().map(|value| self.value(syntax::argument(value))).collect();
        let Some(known) = self.language.filter(filter.name) else {
            let at = self.name_after(filter.expr.as_ref(), filter.name);
            self.unknown_filter(filter.name, at);
            return Type::Any;
        };
        self.keywords(known, &filter.args);
        let field = self.named_fields(known, &filter.args, &of, source);
        gives(known.gives, &of, args.first(), field)
    }

    /// `VALUE is NAME(…)`
    pub(super) fn test(&mut self, test: &'a ast::Test<'t>) -> Type {
        match test.name {
            "defined" | "undefined" => self.expected(&test.expr),
            _ => self.value(&test.expr),
        };
        test.args.iter().for_each(|value| drop(self.value(syntax::argument(value))));
        if !is_test(test.name) {
            let at = self.name_after(Some(&test.expr), test.name);
            self.unknown_test(test.name, at);
        }
        if test.name == MATCHING {
            self.pattern(&test.args, 0);
        }
        Type::Bool
    }

    /// Checks the regular expression at a position, if it is a literal, and returns the type of a match.
    fn pattern(&mut self, args: &'a [ast::CallArg<'t>], position: usize) -> Option<Type> {
        let written = syntax::positional(args, position)?;
        let compiled = extract::compile(syntax::literal(written)?);
        let compiled = compiled.map_err(|mistake| self.wrong(syntax::range(written), mistake.message, mistake.help));
        compiled.ok().as_ref().map(extract::type_of)
    }

    /// Checks the literal that a test compares with a value.
    fn compared(&mut self, of: &Type, source: &str, test: &str, with: Option<&'a ast::CallArg<'t>>) {
        let (Type::Word(words), Some(with)) = (of, with.map(syntax::argument)) else { return };
        match (test, with) {
            ("eq" | "equalto" | "==" | "ne" | "!=", with) => self.word(source, words, with),
            ("in", Expr::List(list)) => list.items.iter().for_each(|item| self.word(source, words, item)),
            _ => {}
        }
    }

    /// The location of the name of a filter or test, which follows its value.
    fn name_after(&self, value: Option<&Expr<'t>>, name: &str) -> Range<usize> {
        let from = value.map_or(0, |value| syntax::range(value).end);
        let found = self.text.get(from..).and_then(|rest| rest.find(name)).map_or(from, |at| from + at);
        found..(found + name.len()).min(self.text.len())
    }

    fn unknown_filter(&mut self, name: &str, at: Range<usize>) {
        let names = self.language.all_filters().flat_map(|filter| filter.names).copied().collect::<Vec<_>>();
        self.report(at, text!("фильтра `{name}` нет", "there is no filter `{name}`"), name, names);
    }

    fn unknown_test(&mut self, name: &str, at: Range<usize>) {
        let names = TESTS.iter().flat_map(|test| test.names).copied();
        self.report(at, text!("проверки `{name}` нет", "there is no test `{name}`"), name, names);
    }

    /// Checks the names of arguments.
    fn keywords(&mut self, filter: &Filter, args: &'a [ast::CallArg<'t>]) {
        for argument in args {
            let ast::CallArg::Kwarg(key, value) = argument else { continue };
            let reads = matches!(filter.reads, Reads::Attribute(_) | Reads::AttributeOrFilter);
            if filter.keywords.contains(key) || (reads && *key == "attribute") {
                continue;
            }
            let before = self.text.get(..syntax::range(value).start).unwrap_or_default();
            let at = before.rfind(key).unwrap_or(before.len());
            let known = filter.keywords.iter().copied().chain(reads.then_some("attribute"));
            let message = text!(
                "у фильтра `{}` нет аргумента `{key}`",
                "the filter `{}` has no argument `{key}`",
                filter.names[0]
            );
            self.report(at..at + key.len(), message, key, known);
        }
    }

    /// Checks the fields, tests and filters that the arguments name. Returns the type of the field, if there is one.
    fn named_fields(&mut self, filter: &Filter, args: &'a [ast::CallArg<'t>], of: &Type, source: &str) -> Option<Type> {
        let attribute = syntax::named(args, "attribute");
        let (field, test) = match filter.reads {
            Reads::Nothing => return None,
            Reads::Pattern => return self.pattern(args, 0),
            Reads::Attribute(position) => {
                (position.and_then(|position| syntax::positional(args, position)).or(attribute), None)
            }
            Reads::AttributeAndTest => (syntax::positional(args, 0), Some(1)),
            Reads::Test => (None, Some(0)),
            Reads::AttributeOrFilter => {
                let name = syntax::positional(args, 0);
                if let Some((value, name)) = name.and_then(|value| Some((value, syntax::literal(value)?))) {
                    return Some(self.applied(name, inner(value), &of.item(), args));
                }
                (attribute, None)
            }
        };
        let item = match (of, filter.reads) {
            // These filters read the fields of a mapping's keys, which have none.
            (Type::Map(_) | Type::Record(_) | Type::Open(_), _) => Type::Any,
            _ => of.item(),
        };
        let (mut is, mut path) = (item.clone(), "");
        if let Some((value, written)) = field.and_then(|value| Some((value, syntax::literal(value)?))) {
            path = written;
            let mut start = inner(value).start;
            // `sort` accepts several fields.
            for one in written.split(',') {
                let lead = one.len() - one.trim_start().len();
                let at = start + lead..start + lead + one.trim().len();
                is = self.item_field(&item, one.trim(), at, source);
                start += one.len() + 1;
            }
        } else if field.is_some() {
            is = Type::Any;
        }
        if let Some((position, value)) = test.and_then(|at| Some((at, syntax::positional(args, at)?)))
            && let Some(name) = syntax::literal(value)
        {
            if !is_test(name) {
                self.unknown_test(name, inner(value));
            }
            if name == MATCHING {
                self.pattern(args, position + 1);
            }
            self.compared(&is, path, name, args.get(position + 1));
        }
        Some(is)
    }

    /// The type of a field of a list's items. `source` is the source of the list.
    fn item_field(&mut self, item: &Type, path: &str, at: Range<usize>, source: &str) -> Type {
        if let (Some(fields), false) = (item.fields(), path.contains('.'))
            && !fields.contains_key(path)
        {
            let known: Vec<&str> = fields.keys().map(|name| &**name).collect();
            self.report(
                at,
                text!("у элементов `{source}` нет поля `{path}`", "the items of `{source}` have no field `{path}`"),
                path,
                known,
            );
            return Type::Any;
        }
        self.path(item, path, at)
    }

    /// The type of an item after `map('NAME')`.
    fn applied(&mut self, name: &str, at: Range<usize>, item: &Type, args: &'a [ast::CallArg<'t>]) -> Type {
        match self.language.filter(name) {
            Some(filter) if filter.reads == Reads::Pattern => gives(filter.gives, item, None, self.pattern(args, 1)),
            Some(filter) => gives(filter.gives, item, None, None),
            None => {
                self.unknown_filter(name, at);
                Type::Any
            }
        }
    }
}

/// The location of a literal without its quotes.
fn inner(value: &Expr<'_>) -> Range<usize> {
    let at = syntax::range(value);
    at.start + 1..at.end.saturating_sub(1).max(at.start + 1)
}

/// The type of a filter's result. `first` is the type of its first argument, and `field` of the field that it reads.
fn gives(gives: Gives, of: &Type, first: Option<&Type>, field: Option<Type>) -> Type {
    match gives {
        Gives::Same => of.clone(),
        Gives::Items => Type::list(of.item()),
        Gives::Item => of.item(),
        Gives::Batches => Type::list(Type::list(of.item())),
        Gives::Pairs => {
            let value = match of {
                Type::Map(value) => (**value).clone(),
                Type::Record(fields) | Type::Open(fields) => {
                    fields.values().map(|field| field.is.clone()).reduce(Type::or).unwrap_or(Type::Any)
                }
                _ => Type::Any,
            };
            Type::list(Type::Tuple([Type::Text, value].into()))
        }
        Gives::Groups => Type::list(Type::Tuple([field.unwrap_or(Type::Any), Type::list(of.item())].into())),
        Gives::Either => of.clone().or(first.cloned().unwrap_or(Type::Text)),
        Gives::Mapped => Type::list(field.unwrap_or(Type::Any)),
        Gives::Match => field.unwrap_or(Type::Any),
        Gives::Bool => Type::Bool,
        Gives::Number => Type::Number,
        Gives::Text => Type::Text,
        Gives::Texts => Type::list(Type::Text),
        Gives::Any => Type::Any,
    }
}
