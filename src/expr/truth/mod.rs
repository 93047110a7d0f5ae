//! Evaluates a condition, and keeps the values that explain its result.
//!
//! `and`, `or` and `not` follow SQL: a part that is unknown because of `none` matters only if the others do not decide.

mod answer;

use std::fmt;
use std::ops::Range;

use minijinja::machinery::ast::{Expr, UnaryOpKind};
use minijinja::{Environment, Error, Value};

use self::answer::affirms;
pub use self::answer::{Answer, forbidden_entry};
use crate::compare::{self, Given, Operator};
use crate::environments::{FUEL, strict_environment};
use crate::failure::mismatch_of;
use crate::mismatch::Mismatch;
use crate::names::check_expression;
use crate::strict::Strict;
use crate::{plain, rows, syntax};
use labrun_locale::{Text, localized};

/// The most values in an explanation, and the most parts of a condition that each get the full amount of fuel.
const MOST_PARTS: usize = 8;

/// What the result of a condition is used for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// A step passes if it is true.
    Expect,
    /// A step passes if it is false.
    Never,
    /// It selects a step, and proves nothing.
    When,
}

/// Whether a condition is true. It is displayed as its values: `cluster.leader = "pg-slave", count = 3`.
#[derive(Debug, Clone)]
pub struct Truth {
    /// Whether it is true.
    pub holds: bool,
    /// The values that were compared or tested, with their sources.
    values: Vec<(String, Value)>,
    difference: Option<Text>,
}

impl Truth {
    /// Two results are not equal, because they have these numbers of rows.
    pub fn of_unequal_counts(observed: u64, expected: u64) -> Truth {
        Truth { holds: false, values: Vec::new(), difference: Some(rows::other_count(observed, expected)) }
    }

    /// Where two lists of rows differ, if the condition only says that they are equal.
    pub fn difference(&self) -> Option<&Text> {
        self.difference.as_ref()
    }
}

impl fmt::Display for Truth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(difference) = &self.difference {
            return write!(f, "{difference}");
        }
        if self.values.is_empty() {
            return f.write_str(&localized!("результат — {}", "it is {}", self.holds));
        }
        let values = self.values.iter().map(|(source, value)| match serde_json::to_string(value) {
            Ok(json) if !value.is_undefined() => format!("{source} = {}", plain::brief(&json)),
            _ => localized!("{source} не определено", "{source} is undefined"),
        });
        f.write_str(&values.collect::<Vec<_>>().join(", "))
    }
}

pub(super) fn evaluate(text: &str, context: Value, purpose: Purpose, answer: Option<Answer>) -> Result<Truth, Error> {
    let (expr, mut env) = (minijinja::machinery::parse_expr(text)?, strict_environment());
    env.set_fuel(Some(FUEL / parts(&expr).len().div_ceil(MOST_PARTS) as u64));
    let mut evaluation = Evaluation { text, env, context, purpose, answer, values: Vec::new() };
    let holds = evaluation.truth(&expr, purpose != Purpose::Never)?;
    let difference = if holds { None } else { evaluation.difference(&expr) };
    Ok(Truth { holds, values: evaluation.values, difference })
}

/// The value that a condition is about, if all its parts are about the same one: `up` in `up == [leader]`.
pub fn subject(text: &str) -> Option<&str> {
    let expr = syntax::expression(text)?;
    let mut subjects = parts(&expr).into_iter().map(|part| {
        let subject = match syntax::comparison(part) {
            Some(comparison) => match (comparison.first, *comparison.rest.first()?) {
                (left, (_, right)) if syntax::is_literal(left) => right,
                (_, (Operator::In, right)) if !matches!(right, Expr::List(_)) && !syntax::is_given(right) => right,
                (left, _) => left,
            },
            None => operands(part).first()?,
        };
        Some(syntax::source(text, subject))
    });
    let first = subjects.next()??;
    subjects.all(|other| other == Some(first)).then_some(first)
}

/// The two values of a condition that is one comparison.
pub fn compared_sides(text: &str) -> Option<[&str; 2]> {
    let expr = syntax::expression(text)?;
    let [left, right] = operands(&expr)[..] else { return None };
    Some([left, right].map(|side| syntax::source(text, side)))
}

/// The locations of the parts of a condition whose results depend on no value: `2` in `first == 1 or 2`.
pub fn constant_parts(text: &str) -> Vec<Range<usize>> {
    fn collect(text: &str, expr: &Expr<'_>, found: &mut Vec<Range<usize>>) {
        if let Some(inner) = negated(expr).filter(|inner| syntax::terms(inner).is_some()) {
            return collect(text, inner, found);
        }
        if let Some((_, terms)) = syntax::terms(expr) {
            return terms.into_iter().for_each(|term| collect(text, term, found));
        }
        let has_equal_sides =
            matches!(operands(expr)[..], [left, right] if syntax::source(text, left) == syntax::source(text, right));
        if has_equal_sides || check_expression(syntax::source(text, expr)).is_ok_and(|names| names.is_empty()) {
            found.push(syntax::exact_range(text, expr));
        }
    }
    let mut found = Vec::new();
    syntax::expression(text).iter().for_each(|expr| collect(text, expr, &mut found));
    found
}

/// The line of a longer text that has what a condition looks for.
fn line_with(wanted: &Value, text: &Value) -> Option<Value> {
    let (wanted, text) = (wanted.as_str().filter(|it| !it.is_empty())?, text.as_str()?.trim());
    let line = text.lines().find(|line| line.contains(wanted)).filter(|line| *line != text && wanted != text)?;
    Some(Value::from(format!("… {} …", line.trim())))
}

struct Evaluation<'t> {
    text: &'t str,
    env: Environment<'static>,
    context: Value,
    purpose: Purpose,
    answer: Option<Answer>,
    values: Vec<(String, Value)>,
}

impl Evaluation<'_> {
    /// `passing` is the result of this expression that helps the step to pass.
    fn truth(&mut self, expr: &Expr<'_>, passing: bool) -> Result<bool, Error> {
        if let Some(inner) = negated(expr) {
            return self.truth(inner, !passing).map(|holds| !holds);
        }
        if let Some([test, first, second]) = choice(expr) {
            let purpose = std::mem::replace(&mut self.purpose, Purpose::When);
            let is_first = self.truth(test, true);
            self.purpose = purpose;
            return self.truth(if is_first? { first } else { second }, passing);
        }
        let Some((word, terms)) = syntax::terms(expr) else {
            return match self.part(expr, passing) {
                Err(error) if self.is_wrong_answer(expr, passing, &error) => Ok(!passing),
                result => result,
            };
        };
        let (deciding, mut unknown) = (word == "or", None);
        for term in terms {
            match self.truth(term, passing) {
                Ok(holds) if holds == deciding => return Ok(deciding),
                Ok(_) => {}
                Err(error) if mismatch_of(&error).is_some_and(Mismatch::is_about_none) => {
                    unknown = unknown.or(Some(error));
                }
                Err(error) => return Err(error),
            }
        }
        unknown.map_or(Ok(!deciding), Err)
    }

    fn value(&self, strict: String) -> Result<Value, Error> {
        self.env.compile_expression_owned(strict)?.eval(self.context.clone())
    }

    /// The value of an operand; undefined if it has none.
    fn side(&self, side: &Expr<'_>) -> Value {
        self.value(Strict::new(self.text).tested().print(side)).unwrap_or_default()
    }

    /// Whether a part has no result only because the answer lacks what it demands.
    fn is_wrong_answer(&self, part: &Expr<'_>, passing: bool, error: &Error) -> bool {
        let Some(answer) = self.answer.filter(|_| self.purpose != Purpose::When) else { return false };
        let (of_answer, of_lab): (Vec<_>, Vec<_>) =
            operands(part).into_iter().partition(|side| answer.is_read_by(syntax::source(self.text, side)));
        let has_value = |side: &Expr<'_>| {
            let value = self.side(side);
            syntax::is_literal(side) || !(value.is_undefined() || value.is_none())
        };
        affirms(part) == passing
            && answer.can_cause(error)
            && !of_answer.is_empty()
            && of_lab.into_iter().all(has_value)
    }

    fn difference(&self, condition: &Expr<'_>) -> Option<Text> {
        let comparison = syntax::comparison(condition)?;
        let [(Operator::Eq, right)] = comparison.rest[..] else { return None };
        let result = Answer { fields: &["rows", "queries", "statements"], includes_none: true };
        let (observed, expected) =
            match [comparison.first, right].map(|it| result.is_read_by(syntax::source(self.text, it))) {
                [true, false] => (comparison.first, right),
                [false, true] => (right, comparison.first),
                _ => return None,
            };
        let given = Given { left: false, right: syntax::is_given(expected) };
        rows::difference(&self.side(observed), &self.side(expected), given)
    }

    fn part(&mut self, expr: &Expr<'_>, passing: bool) -> Result<bool, Error> {
        let result = match self.value(Strict::new(self.text).tested().defined(expr)) {
            Err(error) if self.answer.is_none() => return Err(error),
            result => result,
        };
        let sides = Vec::from_iter(operands(expr).into_iter().map(|side| (side, self.side(side))));
        for (side, value) in sides.iter().filter(|(side, _)| !syntax::is_literal(side)) {
            let source = plain::brief(syntax::source(self.text, side));
            if self.values.len() < MOST_PARTS && self.values.iter().all(|(known, _)| *known != source) {
                self.values.push((source, line_with(&sides[0].1, value).unwrap_or_else(|| value.clone())));
            }
        }
        let holds = compare::is_true(&result?);
        // `not value` asks whether there is none, but `never: [value]` must see a false one.
        if let ([side], Purpose::Never, false) = (&sides[..], self.purpose, passing || matches!(expr, Expr::Test(_)))
            && self.is_missing(side, side)
        {
            return Err(Mismatch::NoValue.into());
        }
        // A missing value is not the expected one, but it is no proof of another value either.
        let mut pairs = sides.iter().zip(sides.iter().skip(1)).filter(|_| holds == passing);
        match pairs.find(|(left, right)| self.is_missing(left, right) || self.is_missing(right, left)) {
            Some(((_, left), (_, right))) => Err(Mismatch::of(left, right).into()),
            None => Ok(holds),
        }
    }

    /// Whether a side of a comparison is `none` although the author has not asked for that.
    fn is_missing(&self, (side, value): &(&Expr<'_>, Value), (other, wanted): &(&Expr<'_>, Value)) -> bool {
        let is_observation = match self.purpose {
            Purpose::When => true,
            // That a node never becomes leader is also true while there is no leader.
            Purpose::Never if syntax::source(self.text, side).ends_with("cluster.leader") => true,
            Purpose::Never | Purpose::Expect => syntax::is_error(side),
        };
        let is_asked_for = match other {
            Expr::List(list) => list.items.iter().any(|item| matches!(item, Expr::Const(item) if item.value.is_none())),
            _ => {
                syntax::is_given(other) && (wanted.is_none() || crate::kinds::items(wanted).any(|item| item.is_none()))
            }
        };
        value.is_none() && !is_observation && !is_asked_for && !syntax::is_given(side)
    }
}

pub(super) fn negated<'a, 't>(expr: &'a Expr<'t>) -> Option<&'a Expr<'t>> {
    match expr {
        Expr::UnaryOp(op) if matches!(op.op, UnaryOpKind::Not) => Some(&op.expr),
        _ => None,
    }
}

/// The test and the two values of `a if test else b`.
fn choice<'a, 't>(expr: &'a Expr<'t>) -> Option<[&'a Expr<'t>; 3]> {
    let Expr::IfExpr(choice) = expr else { return None };
    Some([&choice.test_expr, &choice.true_expr, choice.false_expr.as_ref()?])
}

/// What `and`, `or`, `not` and `if` combine.
fn parts<'a, 't>(expr: &'a Expr<'t>) -> Vec<&'a Expr<'t>> {
    match (negated(expr), syntax::terms(expr), choice(expr)) {
        (Some(inner), ..) => parts(inner),
        (_, Some((_, terms)), _) => terms.into_iter().flat_map(parts).collect(),
        (.., Some(all)) => all.into_iter().flat_map(parts).collect(),
        _ => vec![expr],
    }
}

/// The values that a part compares or tests.
pub(super) fn operands<'a, 't>(part: &'a Expr<'t>) -> Vec<&'a Expr<'t>> {
    match (syntax::comparison(part), part) {
        (Some(all), _) => [all.first].into_iter().chain(all.rest.into_iter().map(|(_, side)| side)).collect(),
        (None, Expr::Test(test)) => vec![&test.expr],
        (None, _) => vec![part],
    }
}
