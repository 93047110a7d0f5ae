//! Conditions on the answer of a student's work.
//!
//! A value that is missing, or has another type, is usually the author's mistake, and proves nothing. But an instructor has
//! tried the lab. So if a condition demands such a value of a submission, the answer is wrong. If it forbids one, it still
//! has no result.

use minijinja::machinery::ast::Expr;
use minijinja::value::Serde;
use minijinja::{Error, ErrorKind, Value};
use serde::Serialize;

use super::{Purpose, Truth};
use crate::compare::Operator;
use crate::environments::strict_environment;
use crate::failure::{ExprError, explained, mismatch_of};
use crate::names::check_expression;
use crate::strict::Strict;
use crate::{syntax, truth};

/// The part of a step's result whose form the student's work determines.
#[derive(Debug, Clone, Copy)]
pub struct Answer {
    /// Its fields.
    pub fields: &'static [&'static str],
    /// Whether `none` is an answer, too. In the lab's own query, it can mean that the server does not know a value yet.
    pub includes_none: bool,
}

impl Answer {
    /// Like [`crate::holds`], but a demanded value that the answer lacks makes the condition fail.
    pub fn holds(self, text: &str, context: &impl Serialize, purpose: Purpose) -> Result<Truth, ExprError> {
        let evaluated = truth::evaluate(text, Value::from(Serde(context)), purpose, Some(self));
        evaluated.map_err(|error| explained(text, &error, true))
    }

    /// Whether an expression has no value because the answer lacks it.
    pub fn lacks(self, text: &str, context: &impl Serialize) -> bool {
        let Some(expr) = syntax::expression(text) else { return false };
        let env = strict_environment();
        let compiled = env.compile_expression_owned(Strict::new(text).defined(&expr));
        let value = compiled.and_then(|compiled| compiled.eval(Value::from(Serde(context))));
        self.is_read_by(text) && value.is_err_and(|error| self.can_cause(&error))
    }

    pub(super) fn is_read_by(self, text: &str) -> bool {
        check_expression(text).unwrap_or_default().iter().any(|path| {
            let field = path.trim_start_matches("result.").split('.').next();
            field.is_some_and(|field| self.fields.contains(&field))
        })
    }

    pub(super) fn can_cause(self, error: &Error) -> bool {
        match mismatch_of(error) {
            Some(mismatch) => self.includes_none || !mismatch.is_about_none(),
            None => error.kind() == ErrorKind::UndefinedError,
        }
    }
}

/// Whether a part of a condition is true if a value is there (`a == 1`), rather than if it is not (`a != 1`, `a == []`).
pub(super) fn affirms(part: &Expr<'_>) -> bool {
    if let Expr::Test(test) = part {
        return !matches!(test.name, "none" | "ne" | "undefined");
    }
    let Some(comparison) = syntax::comparison(part) else { return true };
    let Some((operator, right)) = comparison.rest.first() else { return true };
    let is_about_nothing = is_nothing(right, comparison.first) || is_nothing(comparison.first, right);
    match operator {
        Operator::Eq => !is_about_nothing,
        Operator::Ne => is_about_nothing,
        Operator::NotIn => false,
        _ => true,
    }
}

fn is_nothing(literal: &Expr<'_>, other: &Expr<'_>) -> bool {
    let is_length = matches!(other, Expr::Filter(filter) if matches!(filter.name, "length" | "count"));
    match literal {
        Expr::List(list) => list.items.is_empty(),
        Expr::Map(map) => map.keys.is_empty(),
        Expr::Const(it) => it.value.is_none() || it.value.as_str() == Some("") || (is_length && !it.value.is_true()),
        _ => false,
    }
}

/// An entry of one of these mappings that a condition forbids without allowing for its absence: `environment.DEBUG` in
/// `environment.DEBUG != 'true'`. With `and` or `or`, the author may have tested for it.
pub fn forbidden_entry<'t>(text: &'t str, purpose: Purpose, mappings: &[&str]) -> Option<&'t str> {
    let expr = syntax::expression(text)?;
    let (mut part, mut passing) = (&expr, purpose != Purpose::Never);
    while let Some(inner) = truth::negated(part) {
        (part, passing) = (inner, !passing);
    }
    if syntax::comparison(part).is_none() || affirms(part) == passing {
        return None;
    }
    let is_mapping = |owner: &Expr<'_>| matches!(owner, Expr::Var(var) if mappings.contains(&var.id));
    let entry = truth::operands(part).into_iter().find(|side| match side {
        Expr::GetAttr(get) => is_mapping(&get.expr),
        Expr::GetItem(get) => is_mapping(&get.expr),
        _ => false,
    })?;
    Some(syntax::source(text, entry))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_demanded_value_of_the_answer_makes_a_condition_fail() {
        let context = json!({"json": {"n": "70 rub", "ok": 1, "no": null}, "rows": [[70, "Omsk"]], "own": null});
        let answer = Answer { fields: &["json", "rows"], includes_none: true };
        for (text, purpose, expected) in [
            ("rows == [['Omsk', 70]]", Purpose::Expect, Some(false)),
            ("rows[1][0] == 5", Purpose::Expect, Some(false)),
            ("json.n == 70", Purpose::Expect, Some(false)),
            ("json.no > 1", Purpose::Expect, Some(false)),
            ("json.id is not none", Purpose::Expect, Some(false)),
            ("json.notes != []", Purpose::Expect, Some(false)),
            ("json.id == 1 or json.ok == 1", Purpose::Expect, Some(true)),
            ("json.state != 'ok'", Purpose::Never, Some(true)),
            ("json.debug != 'true'", Purpose::Expect, None),
            ("'/' not in json.server", Purpose::Expect, None),
            ("not json.debug", Purpose::Expect, None),
            ("json.errors | length == 0", Purpose::Expect, None),
            ("json.debug == 'true'", Purpose::Never, None),
            ("json.ok > own", Purpose::Expect, None),
            ("json.ok == typo", Purpose::Expect, None),
            ("own > 1", Purpose::Expect, None),
        ] {
            assert_eq!(answer.holds(text, &context, purpose).ok().map(|it| it.holds), expected, "{text}");
        }
        let of_own_query = Answer { includes_none: false, ..answer };
        assert!(of_own_query.holds("json.no > 1", &context, Purpose::Expect).is_err());
        assert_eq!(["json.id", "json.ok", "typo"].map(|text| answer.lacks(text, &context)), [true, false, false]);
    }
}
