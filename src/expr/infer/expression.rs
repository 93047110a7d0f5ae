//! The types of expressions.

use minijinja::machinery::ast::{self, BinOpKind, Expr};
use minijinja::value::ValueKind;

use super::{Infer, Local, syntax};
use crate::types::{Field, Type};
use labrun_locale::text;
use labrun_yaml::diagnostic::{listed, nearest};

impl<'a, 't> Infer<'a, 't> {
    /// The type of an expression.
    pub(super) fn value(&mut self, expr: &'a Expr<'t>) -> Type {
        if self.left == 0 {
            return Type::Any;
        }
        self.left -= 1;
        if let Some(comparison) = syntax::comparison(expr) {
            return self.comparison(expr, comparison);
        }
        match expr {
            Expr::Var(var) => self.variable(var.id, syntax::located(var.span())),
            Expr::Const(value) => constant(&value.value),
            Expr::GetAttr(get) => self.attribute(get, false),
            Expr::GetItem(get) => self.item(get, false),
            Expr::Slice(slice) => {
                for bound in [&slice.start, &slice.stop, &slice.step].into_iter().flatten() {
                    self.value(bound);
                }
                self.value(&slice.expr)
            }
            Expr::UnaryOp(op) => {
                self.value(&op.expr);
                if matches!(op.op, ast::UnaryOpKind::Not) { Type::Bool } else { Type::Number }
            }
            Expr::BinOp(op) => self.operation(op),
            Expr::Compare(_) => Type::Bool,
            Expr::IfExpr(choice) => {
                self.value(&choice.test_expr);
                let first = self.value(&choice.true_expr);
                match &choice.false_expr {
                    Some(other) => first.or(self.value(other)),
                    None => first,
                }
            }
            Expr::Filter(filter) => self.filter(filter),
            Expr::Test(test) => self.test(test),
            Expr::Call(call) => self.call(call),
            Expr::List(list) => Type::list(self.items(&list.items).into_iter().reduce(Type::or).unwrap_or(Type::Any)),
            Expr::Tuple(tuple) => Type::Tuple(self.items(&tuple.items).into()),
            Expr::Map(map) => self.mapping(map),
        }
    }

    fn items(&mut self, items: &'a [Expr<'t>]) -> Vec<Type> {
        items.iter().map(|item| self.value(item)).collect()
    }

    fn variable(&mut self, name: &'t str, at: std::ops::Range<usize>) -> Type {
        match self.local(name) {
            Some(Local::Value(is)) => return is.clone(),
            Some(Local::Macro(_) | Local::Imported) => return Type::Any,
            None => {}
        }
        if let Some(is) = self.scope.get(name) {
            return is;
        }
        if self.language.function(name).is_some() || matches!(name, "self" | "super" | "caller") {
            return Type::Any;
        }
        let names = self.scope.names();
        let own = self.frames.iter().rev().flat_map(|frame| frame.keys().copied()).collect::<Vec<_>>();
        self.report(
            at,
            text!("`{name}` не определено", "`{name}` is undefined"),
            name,
            own.into_iter().chain(names.iter().map(String::as_str)),
        );
        Type::Any
    }

    fn operation(&mut self, op: &'a ast::BinOp<'t>) -> Type {
        let (left, right) = (self.value(&op.left), self.value(&op.right));
        match op.op {
            BinOpKind::Eq
            | BinOpKind::Ne
            | BinOpKind::In
            | BinOpKind::Lt
            | BinOpKind::Lte
            | BinOpKind::Gt
            | BinOpKind::Gte => Type::Bool,
            BinOpKind::ScAnd | BinOpKind::ScOr | BinOpKind::Add => left.or(right),
            BinOpKind::Concat => Type::Text,
            BinOpKind::Mul if (&left, &right) != (&Type::Number, &Type::Number) => Type::Any,
            BinOpKind::Sub
            | BinOpKind::Mul
            | BinOpKind::Div
            | BinOpKind::FloorDiv
            | BinOpKind::Rem
            | BinOpKind::Pow => Type::Number,
        }
    }

    fn mapping(&mut self, map: &'a ast::Map<'t>) -> Type {
        let values: Vec<Type> = self.items(&map.values);
        let keys: Option<Vec<&str>> = map.keys.iter().map(syntax::literal).collect();
        match keys {
            Some(keys) => {
                let fields = keys.into_iter().zip(values);
                Type::record(fields.map(|(key, is)| (key.to_owned().into(), Field::of(is))))
            }
            None => {
                self.items(&map.keys);
                Type::map(values.into_iter().reduce(Type::or).unwrap_or(Type::Any))
            }
        }
    }

    /// Reports a literal that the other side of a comparison can never have.
    pub(super) fn words(&mut self, left: &(&'a Expr<'t>, Type), right: &(&'a Expr<'t>, Type)) {
        for ((side, is), (other, _)) in [(left, right), (right, left)] {
            let Type::Word(words) = is else { continue };
            let source = self.source(side);
            match other {
                Expr::List(list) => list.items.iter().for_each(|item| self.word(source, words, item)),
                other => self.word(source, words, other),
            }
        }
    }

    /// Reports `other` if it is none of the values that `source` can have.
    pub(super) fn word(&mut self, source: &str, words: &'static [&'static str], other: &Expr<'_>) {
        let Some(written) = syntax::literal(other).filter(|written| !words.contains(written)) else { return };
        let message = text!("`{source}` никогда не равно `'{written}'`", "`{source}` is never `'{written}'`");
        match nearest(written, words.iter().copied()) {
            Some(near) => self.wrong(
                syntax::range(other),
                message,
                text!("возможно, имелось в виду `'{near}'`", "did you mean `'{near}'`?"),
            ),
            None => self.warn(
                syntax::range(other),
                message,
                text!("возможные значения: {}", "available: {}", listed(words.iter().copied())),
            ),
        }
    }
}

fn constant(value: &minijinja::Value) -> Type {
    match value.kind() {
        ValueKind::None => Type::Null,
        ValueKind::Bool => Type::Bool,
        ValueKind::Number => Type::Number,
        ValueKind::String => Type::Text,
        _ => Type::Any,
    }
}
