//! What a comparison means. minijinja orders any two values, so that every text is greater than every number. Here,
//! values that have no common meaning are an error.

use std::cmp::Ordering;

use minijinja::Value;
use minijinja::value::ValueKind;

use super::kinds::{items, kind};
use super::mismatch::Mismatch;
use super::number::{self, Number};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Eq,
    Ne,
    Lt,
    Le,
    Gt,
    Ge,
    In,
    NotIn,
}

/// The operators with the names of the tests that mean the same.
pub(super) const OPERATORS: [(Operator, &[&str]); 8] = [
    (Operator::Eq, &["==", "eq", "equalto"]),
    (Operator::Ne, &["!=", "ne"]),
    (Operator::Lt, &["<", "lt", "lessthan"]),
    (Operator::Le, &["<=", "le"]),
    (Operator::Gt, &[">", "gt", "greaterthan"]),
    (Operator::Ge, &[">=", "ge"]),
    (Operator::In, &["in"]),
    (Operator::NotIn, &[]),
];

impl Operator {
    pub fn of_test(name: &str) -> Option<Operator> {
        OPERATORS.iter().find(|(_, names)| names.contains(&name)).map(|(operator, _)| *operator)
    }
}

/// Which sides of a comparison the author has given, as a literal or a parameter. The others were observed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Given {
    pub left: bool,
    pub right: bool,
}

pub(super) fn compare(left: &Value, operator: Operator, right: &Value, given: Given) -> Result<bool, Mismatch> {
    Ok(match operator {
        Operator::Eq => equal(left, right, given)?,
        Operator::Ne => !equal(left, right, given)?,
        Operator::Lt => order(left, right)?.is_lt(),
        Operator::Le => order(left, right)?.is_le(),
        Operator::Gt => order(left, right)?.is_gt(),
        Operator::Ge => order(left, right)?.is_ge(),
        Operator::In => is_in(left, right, given)?,
        Operator::NotIn => !is_in(left, right, given)?,
    })
}

/// Whether a value counts as true. PostgreSQL's `f` and `0.0` are texts, which would be true because they are not empty.
pub(super) fn is_true(value: &Value) -> bool {
    let is_zero = |text: &str| text.contains('.') && Number::printed(text).is_some_and(|number| number.is_zero());
    value.is_true() && !value.as_str().is_some_and(|text| text == "f" || is_zero(text))
}

fn equal(left: &Value, right: &Value, given: Given) -> Result<bool, Mismatch> {
    use ValueKind::{Bool, Map, None, Number as Numeric, Seq, String, Undefined};
    let known = match (kind(left), kind(right)) {
        // A report can select by a field that only some items have.
        (None | Undefined, _) | (_, None | Undefined) => Some(left == right),
        (String, String) => {
            let printed = |value: &Value| Number::printed(value.as_str()?);
            // The author's `'15.10'` is a text, but `1.5` and `1.50` from two queries are one number.
            let is_same_number = || printed(left).is_some_and(|number| Some(number) == printed(right));
            Some(left == right || (!given.left && !given.right && is_same_number()))
        }
        // `!= ''` asks whether there is a value.
        (Numeric | Bool, String) if given.right && right.as_str() == Some("") => Some(false),
        (String, Numeric | Bool) if given.left && left.as_str() == Some("") => Some(false),
        (Numeric | String, Numeric | String) => return order(left, right).map(Ordering::is_eq),
        // Patroni's `synchronous_mode` is a boolean with a third value.
        (Bool, String) | (String, Bool) if left.as_str().or(right.as_str()) == Some("quorum") => Some(false),
        (Bool, _) | (_, Bool) => boolean(left).zip(boolean(right)).map(|(left, right)| left == right),
        (Seq, Seq) if items(left).count() != items(right).count() => Some(false),
        (Seq, Seq) => return all_equal(items(left).zip(items(right)), given),
        (Map, Map) if left.len() != right.len() => Some(false),
        (Map, Map) => {
            let fields = |key| (left.get_item(&key).unwrap_or_default(), right.get_item(&key).unwrap_or_default());
            return all_equal(items(left).map(fields), given);
        }
        (one, other) => (one == other).then(|| left == right),
    };
    known.ok_or_else(|| Mismatch::of(left, right))
}

/// One pair that differs is enough, even if another cannot be compared.
fn all_equal(pairs: impl Iterator<Item = (Value, Value)>, given: Given) -> Result<bool, Mismatch> {
    let mut result = Ok(true);
    for (left, right) in pairs {
        match equal(&left, &right, given) {
            Ok(false) => return Ok(false),
            other => result = result.and(other),
        }
    }
    result
}

fn boolean(value: &Value) -> Option<bool> {
    match value.as_str().map(str::trim) {
        Some("t" | "true") => Some(true),
        Some("f" | "false") => Some(false),
        _ => [true, false].into_iter().find(|truth| *value == Value::from(*truth)),
    }
}

pub(super) fn order(left: &Value, right: &Value) -> Result<Ordering, Mismatch> {
    let known = match (left.as_str(), right.as_str()) {
        (Some(left), Some(right)) => order_of_texts(left, right),
        _ if [left, right].iter().all(|list| kind(list) == ValueKind::Seq && items(list).next().is_some()) => {
            let mut pairs = items(left).zip(items(right)).map(|(left, right)| order(&left, &right));
            let difference = pairs.find(|order| !matches!(order, Ok(Ordering::Equal)));
            return difference.unwrap_or_else(|| Ok(items(left).count().cmp(&items(right).count())));
        }
        _ => Number::of(left).zip(Number::of(right)).map(|(left, right)| left.cmp(&right)),
    };
    known.ok_or_else(|| Mismatch::of(left, right))
}

fn order_of_texts(left: &str, right: &str) -> Option<Ordering> {
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    match (number::quantity(left), number::quantity(right)) {
        _ if left.trim().is_empty() || right.trim().is_empty() => None,
        (Some((left, unit)), Some((right, other_unit))) => (unit == other_unit).then(|| left.cmp(&right)),
        (None, None) => Some(left.cmp(right)),
        // `09` and `10`.
        _ => (left.len() == right.len() && is_digits(left) && is_digits(right)).then(|| left.cmp(right)),
    }
}

fn is_in(part: &Value, whole: &Value, given: Given) -> Result<bool, Mismatch> {
    if let Some(text) = whole.as_str() {
        // Every text contains the empty one.
        let is_searchable = part.is_number() || part.as_str().is_some_and(|part| given.left || !part.is_empty());
        return if is_searchable { Ok(text.contains(&part.to_string())) } else { Err(Mismatch::of(part, whole)) };
    }
    if !matches!(kind(whole), ValueKind::Seq | ValueKind::Map) {
        return Err(Mismatch::of(part, whole));
    }
    // A row has values of several types, so it is enough that one item can be compared.
    let (mut is_comparable, mut mismatch) = (false, None);
    for item in items(whole) {
        match equal(part, &item, given) {
            Ok(true) => return Ok(true),
            Ok(false) => is_comparable |= !item.is_none(),
            Err(error) => mismatch = mismatch.or(Some(error)),
        }
    }
    mismatch.filter(|_| !is_comparable).map_or(Ok(false), Err)
}
