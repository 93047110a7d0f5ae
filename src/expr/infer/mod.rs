//! Finds the names in an expression or a template that do not exist, by inferring the type of each part.
//!
//! If the type of a value is not known, its fields are not checked, so a correct text is never rejected.

mod call;
mod comparison;
mod expression;
mod field;
mod filter;
mod statement;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use minijinja::machinery::ast;
use minijinja::syntax::SyntaxConfig;

pub use call::alias;

use super::syntax;
use crate::types::Type;
use crate::types::language::Language;
use labrun_locale::{Text, text};
use labrun_yaml::diagnostic::{did_you_mean, listed, nearest};

/// Before the name of a template, it selects the built-in one, also if the lab has its own.
pub const BUILTIN_TEMPLATE: &str = "builtin/";
/// The number of expressions to check in a text, because macros can be expanded many times.
const MOST: usize = 100_000;

/// The names that a text can use.
pub trait Scope {
    /// The type of the value with this name.
    fn get(&self, name: &str) -> Option<Type>;

    /// The names of all values.
    fn names(&self) -> Vec<String>;

    /// The evidence with this name, for the report's templates.
    fn evidence(&self, _: &str) -> Evidence {
        Evidence::Unchecked
    }

    /// The templates that the text can include, if this is known.
    fn templates(&self) -> Option<&BTreeSet<String>> {
        None
    }
}

/// The result of a search for evidence.
#[derive(Debug, Clone, PartialEq)]
pub enum Evidence {
    /// It exists, and its value has this type.
    Is(Type),
    /// It does not exist, but evidence with a similar name does.
    Misspelled(String),
    /// It does not exist.
    Missing,
    /// It is not known whether it exists.
    Unchecked,
}

/// A name that does not exist.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unknown {
    /// Its start and end in the text.
    pub at: (usize, usize),
    /// What is wrong.
    pub message: Text,
    /// The suggestion.
    pub help: Text,
    /// Whether the name can be there on purpose, so that it is only a warning.
    pub is_warning: bool,
}

/// Finds the unknown names in an expression, and the type of its value.
pub(super) fn expression(text: &str, language: Language, scope: &dyn Scope) -> (Type, Vec<Unknown>) {
    let Some(parsed) = syntax::expression(text) else { return (Type::Any, Vec::new()) };
    let mut infer = Infer::new(text, language, scope);
    let is = infer.value(&parsed);
    (is, infer.finish())
}

/// Finds the unknown names in a template.
pub(super) fn template(text: &str, config: SyntaxConfig, language: Language, scope: &dyn Scope) -> Vec<Unknown> {
    let Some(parsed) = syntax::template(text, config) else { return Vec::new() };
    let mut infer = Infer::new(text, language, scope);
    infer.statement(&parsed);
    infer.unused_macros();
    infer.finish()
}

struct Infer<'a, 't> {
    text: &'t str,
    language: Language,
    scope: &'a dyn Scope,
    /// The variables of the text, innermost last.
    frames: Vec<BTreeMap<&'t str, Local<'a, 't>>>,
    /// The macros that are being expanded.
    expanding: Vec<&'t str>,
    /// The macros that were expanded at least once.
    expanded: BTreeSet<&'t str>,
    /// How many more expressions to check.
    left: usize,
    unknown: BTreeSet<Unknown>,
}

/// A variable of the text.
#[derive(Clone)]
enum Local<'a, 't> {
    Value(Type),
    Macro(&'a ast::Macro<'t>),
    /// An imported template or macro.
    Imported,
}

impl<'a, 't> Infer<'a, 't> {
    fn new(text: &'t str, language: Language, scope: &'a dyn Scope) -> Self {
        Infer {
            text,
            language,
            scope,
            frames: vec![BTreeMap::new()],
            expanding: Vec::new(),
            expanded: BTreeSet::new(),
            left: MOST,
            unknown: BTreeSet::new(),
        }
    }

    fn finish(self) -> Vec<Unknown> {
        self.unknown.into_iter().collect()
    }

    fn local(&self, name: &str) -> Option<&Local<'a, 't>> {
        self.frames.iter().rev().find_map(|frame| frame.get(name))
    }

    /// Defines a variable in the innermost frame.
    fn define(&mut self, name: &'t str, local: Local<'a, 't>) {
        if let Some(frame) = self.frames.last_mut() {
            frame.insert(name, local);
        }
    }

    /// Checks something with its own variables.
    fn framed<R>(&mut self, check: impl FnOnce(&mut Self) -> R) -> R {
        self.frames.push(BTreeMap::new());
        let result = check(self);
        self.frames.pop();
        result
    }

    /// The source of an expression.
    fn source(&self, expr: &ast::Expr<'_>) -> &'t str {
        self.text.get(syntax::range(expr)).unwrap_or_default()
    }

    /// Reports a name that does not exist. `known` are the names that do.
    fn report<'n>(&mut self, at: Range<usize>, message: Text, name: &str, known: impl IntoIterator<Item = &'n str>) {
        let known: Vec<&str> = known.into_iter().collect();
        let help = match nearest(name, known.iter().copied()) {
            Some(near) => did_you_mean(near),
            None if known.is_empty() => text!("таких значений здесь нет", "there are no such values here"),
            None => text!("есть такие имена: {}", "available: {}", listed(known.clone())),
        };
        self.wrong(at, message, help);
    }

    fn wrong(&mut self, at: Range<usize>, message: Text, help: Text) {
        self.add(at, message, help, false);
    }

    fn warn(&mut self, at: Range<usize>, message: Text, help: Text) {
        self.add(at, message, help, true);
    }

    fn add(&mut self, at: Range<usize>, message: Text, help: Text, is_warning: bool) {
        // A literal can be written with escapes, so that a part of it is not where it seems to be.
        let at = self.text.get(at.clone()).map_or((0, 0), |_| (at.start, at.end));
        self.unknown.insert(Unknown { at, message, help, is_warning });
    }
}
