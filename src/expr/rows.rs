//! Lists of rows: their order, and the first difference between two of them.

use minijinja::Value;
use minijinja::machinery::ast::Expr;
use minijinja::machinery::{self, Token};
use minijinja::syntax::SyntaxConfig;
use minijinja::value::ValueKind;

use super::compare::{Given, Operator, compare};
use super::kinds::{items, kind};
use super::number::Number;
use super::{plain, syntax};
use labrun_locale::{Text, text};

/// A cell as a key for sorting. Equal cells have equal keys, so that sorted results can be compared.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cell {
    Null,
    Number(Number),
    Text(String),
}

pub(super) fn sort_key(row: &Value) -> Vec<Cell> {
    let key = |cell: Value| match cell.as_str().map_or_else(|| Number::of(&cell), Number::printed) {
        Some(number) => Cell::Number(number),
        None if cell.is_none() => Cell::Null,
        None if kind(&cell) == ValueKind::Bool => Cell::Text(if cell.is_true() { "t" } else { "f" }.to_owned()),
        None => Cell::Text(cell.to_string()),
    };
    items(row).map(key).collect()
}

pub(super) fn is_table(value: &Value) -> bool {
    kind(value) == ValueKind::Seq && items(value).all(|row| kind(&row) == ValueKind::Seq)
}

/// How the observed rows differ from the expected ones. Single rows need no explanation.
pub(super) fn difference(observed: &Value, expected: &Value, given: Given) -> Option<Text> {
    if !is_table(observed) || !is_table(expected) {
        return None;
    }
    let (mut observed, mut expected) = (Vec::from_iter(items(observed)), Vec::from_iter(items(expected)));
    let longest = Some(observed.len().max(expected.len())).filter(|count| *count > 1)?;
    let first_difference = |observed: &[Value], expected: &[Value]| {
        (0..longest).find(|at| match observed.get(*at).zip(expected.get(*at)) {
            Some((one, other)) => !compare(one, Operator::Eq, other, given).unwrap_or(false),
            None => true,
        })
    };
    let at = first_difference(&observed, &expected)?;
    let shown = |rows: &[Value]| Some(plain::brief(&serde_json::to_string(rows.get(at)?).ok()?));
    let number = at + 1;
    let row = match (shown(&observed), shown(&expected)) {
        (Some(one), Some(other)) => {
            text!("строка {number}: {one} вместо {other}", "row {number} is {one} instead of {other}")
        }
        (Some(one), None) => text!("строка {number} лишняя: {one}", "row {number} is not expected: {one}"),
        (None, other) => {
            let other = other?;
            text!("нет строки {number}: {other}", "row {number} is missing: {other}")
        }
    };
    if observed.len() != expected.len() {
        return Some(text!("{}; {row}", other_count(observed.len() as u64, expected.len() as u64)));
    }
    observed.sort_by_cached_key(sort_key);
    expected.sort_by_cached_key(sort_key);
    if first_difference(&observed, &expected).is_none() {
        return Some(text!("отличается только порядок строк; {row}", "only the order of the rows differs; {row}"));
    }
    Some(row)
}

pub(super) fn other_count(observed: u64, expected: u64) -> Text {
    text!("число строк: {observed} вместо {expected}", "the number of rows is {observed} instead of {expected}")
}

/// The two sides of a condition `a == b`, without a `| sort` at their ends.
pub fn equal_sides(text: &str) -> Option<[&str; 2]> {
    let expr = syntax::expression(text)?;
    let comparison = syntax::comparison(&expr)?;
    let [(Operator::Eq, right)] = comparison.rest[..] else { return None };
    Some([comparison.first, right].map(|side| match side {
        Expr::Filter(filter) if filter.name == "sort" => syntax::source(text, filter.expr.as_ref().unwrap_or(side)),
        _ => syntax::source(text, side),
    }))
}

/// The first number with which an expression selects an item of this list, as 2 in `queries[2].rows`.
pub fn constant_index(text: &str, list: &str) -> Option<usize> {
    let tokens = machinery::tokenize(text, true, SyntaxConfig::default()).map_while(Result::ok);
    let tokens: Vec<Token<'_>> = tokens.map(|(token, _)| token).collect();
    tokens.windows(4).find_map(|window| match window {
        [Token::Ident(name), Token::BracketOpen, Token::Int(index), Token::BracketClose] if *name == list => {
            usize::try_from(*index).ok()
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::{Purpose, holds};

    #[test]
    fn an_index_counts_only_as_code() {
        let index = |text| super::constant_index(text, "queries");
        assert_eq!(index("result.queries [ 2 ].rows == wanted"), Some(2));
        assert_eq!(index("'queries[1]' in text or my_queries[0] or queries[-1]"), None);
    }

    #[test]
    fn the_first_row_that_differs_is_named() {
        let wanted = json!([["a", 1], ["b", 2]]);
        for (rows, expected) in [
            (json!([["a", "1.0"], ["b", 3]]), r#"row 2 is ["b",3] instead of ["b",2]"#),
            (json!([["a", 1]]), r#"the number of rows is 1 instead of 2; row 2 is missing: ["b",2]"#),
            (json!([["b", 2], ["a", 1]]), r#"only the order of the rows differs; row 1 is ["b",2] instead of ["a",1]"#),
        ] {
            for text in ["rows == wanted", "wanted == rows", "rows == [['a', 1], ['b', 2]]"] {
                let truth = holds(text, &json!({"rows": rows, "wanted": wanted}), Purpose::Expect).unwrap();
                assert_eq!(truth.difference().unwrap().en(), expected, "{text}");
            }
        }
    }

    #[test]
    fn equal_rows_are_equal_after_sorting() {
        let rows = json!([["10.0", "a"], ["9.0", "A"], ["9.0", "a"], [null, "b"]]);
        let context = json!({"rows": rows, "wanted": [[9, "a"], [null, "b"], [9, "A"], [10, "a"]]});
        assert!(holds("rows | sort == wanted | sort", &context, Purpose::Expect).unwrap().holds);
    }
}
