//! Finds the comparisons that have no meaning whatever their values are, by trying them with examples of their types.

use minijinja::Value;
use minijinja::machinery::ast::Expr;

use super::Infer;
use crate::compare::{Given, Operator, compare};
use crate::mismatch::{Mismatch, noun};
use crate::syntax::{self, Comparison};
use crate::types::Type;
use labrun_locale::text;

impl<'a, 't> Infer<'a, 't> {
    pub(super) fn comparison(&mut self, whole: &Expr<'t>, Comparison { first, rest }: Comparison<'a, 't>) -> Type {
        let mut left = (first, self.value(first));
        for (operator, right) in rest {
            let right = (right, self.value(right));
            if matches!(operator, Operator::Eq | Operator::Ne | Operator::In | Operator::NotIn) {
                self.words(&left, &right);
            }
            if let Some(ref mismatch @ Mismatch::Pair(ref one, ref other)) = certain_mismatch(&left, operator, &right) {
                let message = text!(
                    "это сравнение не имеет смысла: слева {}, справа {}",
                    "this comparison of {} with {} has no meaning",
                    noun(one),
                    noun(other)
                );
                self.warn(syntax::exact_range(self.text, whole), message, mismatch.remedy());
            }
            left = right;
        }
        Type::Bool
    }
}

fn certain_mismatch(left: &(&Expr<'_>, Type), operator: Operator, right: &(&Expr<'_>, Type)) -> Option<Mismatch> {
    let values = |(expr, is): &(&Expr<'_>, Type)| match (expr, is) {
        (Expr::Const(constant), _) => Some(vec![constant.value.clone()]),
        (Expr::List(list), _) if list.items.is_empty() => Some(vec![Value::from(Vec::<Value>::new())]),
        (_, Type::Any | Type::Null) => None,
        _ => Some(examples(is)),
    };
    let (lefts, rights, mut found) = (values(left)?, values(right)?, None);
    // Two texts can always have the same unit.
    if lefts.iter().chain(&rights).all(|value| value.as_str().is_some()) {
        return None;
    }
    for (one, other) in lefts.iter().flat_map(|one| rights.iter().map(move |other| (one, other))) {
        found.get_or_insert(compare(one, operator, other, Given { left: true, right: true }).err()?);
    }
    found
}

/// A value of each sort that the type allows.
fn examples(is: &Type) -> Vec<Value> {
    let list = |item| Value::from(vec![item]);
    match is {
        Type::Bool => vec![true.into()],
        Type::Number => vec![1.into()],
        Type::Text => vec!["1".into(), "t".into()],
        Type::Word(words) => words.iter().map(|word| Value::from(*word)).collect(),
        Type::List(_) | Type::Tuple(_) => examples(&is.item()).into_iter().map(list).collect(),
        Type::Map(_) | Type::Record(_) | Type::Open(_) => vec![minijinja::context! {}],
        // `none` can be tested for equality with anything.
        Type::Any | Type::Null => vec![1.into(), ().into()],
    }
}
