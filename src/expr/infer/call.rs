//! Calls of functions and macros, and the evidence that they name.

use std::collections::BTreeMap;

use minijinja::machinery::ast::{self, CallArg, Expr};

use super::{Evidence, Infer, Local, syntax};
use crate::types::{Field, Type};
use labrun_locale::text;
use labrun_yaml::diagnostic::did_you_mean;

/// What to write instead of Python's methods, which templates do not have.
const METHODS: [(&str, &str); 14] = [
    ("count", "| length"),
    ("endswith", "is endingwith(…)"),
    ("get", "[…] | default(…)"),
    ("index", "{% for … %}"),
    ("items", "| items"),
    ("join", "| join(…)"),
    ("keys", "| list"),
    ("lower", "| lower"),
    ("replace", "| replace(…)"),
    ("split", "| split(…)"),
    ("startswith", "is startingwith(…)"),
    ("strip", "| trim"),
    ("upper", "| upper"),
    ("values", "| items"),
];

impl<'a, 't> Infer<'a, 't> {
    /// `NAME(…)`
    pub(super) fn call(&mut self, call: &'a ast::Call<'t>) -> Type {
        let args: Vec<Type> = call.args.iter().map(|value| self.value(syntax::argument(value))).collect();
        match &call.expr {
            Expr::Var(var) => self.function(var.id, syntax::located(var.span()), &call.args, args),
            Expr::GetAttr(get) => self.method(get),
            other => {
                self.value(other);
                Type::Any
            }
        }
    }

    fn function(
        &mut self,
        name: &'t str,
        at: std::ops::Range<usize>,
        written: &'a [CallArg<'t>],
        args: Vec<Type>,
    ) -> Type {
        match self.local(name).cloned() {
            Some(Local::Macro(called)) => return self.expand(called, written, args),
            Some(Local::Imported) => return Type::Any,
            // `loop(…)` repeats a recursive loop.
            Some(Local::Value(_)) if name == "loop" => return Type::Text,
            Some(Local::Value(_)) => {
                self.wrong(
                    at,
                    text!("`{name}` — не функция", "`{name}` is not a function"),
                    text!("напишите `{name}` без скобок", "write `{name}` without parentheses"),
                );
                return Type::Any;
            }
            None => {}
        }
        if matches!(name, "caller" | "super") {
            return Type::Text;
        }
        if let Some(function) = self.language.function(name) {
            if function.names_evidence {
                self.evidence_of(written);
            }
            return if name == "range" { Type::list(Type::Number) } else { Type::Any };
        }
        if self.scope.get(name).is_some() {
            self.wrong(
                at,
                text!("`{name}` — не функция", "`{name}` is not a function"),
                text!("напишите `{name}` без скобок", "write `{name}` without parentheses"),
            );
            return Type::Any;
        }
        let macros = self.frames.iter().flatten().filter(|(_, local)| matches!(local, Local::Macro(_)));
        let known: Vec<&str> =
            macros.map(|(name, _)| *name).chain(self.language.all_functions().map(|known| known.name)).collect();
        self.report(at, text!("функции `{name}` нет", "there is no function `{name}`"), name, known);
        Type::Any
    }

    /// Checks the body of a macro with the types of its arguments.
    fn expand(&mut self, called: &'a ast::Macro<'t>, written: &'a [CallArg<'t>], args: Vec<Type>) -> Type {
        self.expanded.insert(called.name);
        if self.expanding.contains(&called.name) {
            return Type::Text;
        }
        let mut given: BTreeMap<&str, Type> = BTreeMap::new();
        for (position, (argument, is)) in written.iter().zip(args).enumerate() {
            let name = match argument {
                CallArg::Kwarg(name, _) => Some(*name),
                _ => called.args.get(position).and_then(parameter),
            };
            given.extend(name.map(|name| (name, is)));
        }
        self.expanding.push(called.name);
        self.body(called, &given);
        self.expanding.pop();
        Type::Text
    }

    /// Checks the macros that the template does not call. Other templates can import them.
    pub(super) fn unused_macros(&mut self) {
        let macros: Vec<&ast::Macro<'t>> = (self.frames.iter().flat_map(|frame| frame.values()))
            .filter_map(|local| match local {
                Local::Macro(unused) if !self.expanded.contains(unused.name) => Some(*unused),
                _ => None,
            })
            .collect();
        macros.into_iter().for_each(|unused| self.body(unused, &BTreeMap::new()));
    }

    /// Checks the body of a macro. Nothing is known about parameters without a type.
    pub(super) fn body(&mut self, called: &'a ast::Macro<'t>, given: &BTreeMap<&str, Type>) {
        self.framed(|infer| {
            for name in called.args.iter().filter_map(parameter) {
                infer.define(name, Local::Value(given.get(name).cloned().unwrap_or(Type::Any)));
            }
            called.defaults.iter().for_each(|default| drop(infer.value(default)));
            infer.statements(&called.body);
        });
    }

    /// `VALUE.NAME(…)`. Only `loop` and imported templates have something that can be called like this.
    fn method(&mut self, get: &'a ast::Spanned<ast::GetAttr<'t>>) -> Type {
        if let Expr::Var(var) = &get.expr
            && (var.id == "self" || var.id == "loop" || matches!(self.local(var.id), Some(Local::Imported)))
        {
            return Type::Any;
        }
        self.value(&get.expr);
        let end = syntax::located(get.span()).end;
        let help = match METHODS.iter().find(|(method, _)| *method == get.name) {
            Some((_, instead)) => text!("используйте `{instead}`", "use `{instead}`"),
            None => text!("используйте фильтр: `ЗНАЧЕНИЕ | ИМЯ`", "use a filter: `VALUE | NAME`"),
        };
        self.wrong(
            end - get.name.len()..end,
            text!("у значений нет метода `{}`", "values have no method `{}`", get.name),
            help,
        );
        Type::Any
    }

    /// Checks names of evidence, and returns their types by the name that the sentence uses.
    pub(super) fn evidence_of(&mut self, args: &'a [CallArg<'t>]) -> Type {
        let mut fields = Vec::new();
        for argument in args {
            let (name, value) = match argument {
                CallArg::Pos(value) => (None, value),
                CallArg::Kwarg("otherwise" | "caller", _) => continue,
                CallArg::Kwarg("verdict", value) => {
                    self.word("verdict", &["any"], value);
                    continue;
                }
                CallArg::Kwarg(name, value) => (Some(*name), value),
                CallArg::PosSplat(_) | CallArg::KwargSplat(_) => return Type::Any,
            };
            let Some(evidence) = syntax::literal(value) else {
                fields.extend(name.map(|name| (name.to_owned().into(), Field::of(Type::Any))));
                continue;
            };
            let is = match self.scope.evidence(evidence) {
                Evidence::Is(is) => is,
                Evidence::Unchecked => Type::Any,
                Evidence::Misspelled(near) => {
                    let message = text!("свидетельства `{evidence}` нет", "there is no evidence `{evidence}`");
                    self.wrong(syntax::range(value), message, did_you_mean(&near));
                    Type::Any
                }
                Evidence::Missing => {
                    let message = text!(
                        "в этой лабораторной нет свидетельства `{evidence}`",
                        "there is no evidence `{evidence}` in this lab"
                    );
                    self.warn(
                        syntax::range(value),
                        message,
                        text!("всё, что от него зависит, всегда пропускается", "what depends on it is always left out"),
                    );
                    Type::Any
                }
            };
            fields.push((name.map_or_else(|| alias(evidence), str::to_owned).into(), Field::of(is)));
        }
        Type::record(fields)
    }
}

/// The name of a macro's parameter.
fn parameter<'t>(expr: &Expr<'t>) -> Option<&'t str> {
    match expr {
        Expr::Var(var) => Some(var.id),
        _ => None,
    }
}

/// The name of evidence in a sentence: `failover/kill-it` is `kill_it`, `outage:proxy` is `proxy`.
pub fn alias(evidence: &str) -> String {
    evidence.rsplit(['/', ':']).next().unwrap_or(evidence).replace('-', "_")
}
