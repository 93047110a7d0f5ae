//! Which columns of a result a query computes, and which it only takes from its tables.

use std::collections::HashSet;

use labrun_lab::results::Query;

use crate::compare::comparable;
use crate::lexemes::{Class, Lexeme, lexemes};

/// The items between the outermost `SELECT` and its `FROM`.
fn items(all: &[Lexeme]) -> Vec<&[Lexeme]> {
    let is_outer = |lexeme: &Lexeme, words: &[&str]| lexeme.depth == 0 && lexeme.is(words);
    let Some(select) = all.iter().position(|lexeme| is_outer(lexeme, &["select"])) else { return Vec::new() };
    let rest = &all[select + 1..];
    let end = rest.iter().position(|lexeme| is_outer(lexeme, &["from", "union"])).unwrap_or(rest.len());
    rest[..end].split(|lexeme| is_outer(lexeme, &[","])).collect()
}

/// Whether a query takes all columns of a table.
pub(crate) fn has_star(query: &str) -> bool {
    items(&lexemes(query)).iter().any(|item| item.last().is_some_and(|last| last.is(&["*"])))
}

/// The parentheses of `DISTINCT (a)` call no function.
fn is_call(name: &Lexeme, next: &Lexeme) -> bool {
    name.is_name() && !name.is(&["distinct", "on"]) && next.is(&["("])
}

fn is_calculation(item: &[Lexeme]) -> bool {
    item.array_windows().any(|[one, next]| is_call(one, next) || one.is(&["case", "select", "+", "-", "*", "/"]))
}

/// Whether a name is that of a function, or is given to its result somewhere in the query.
fn names_a_result(all: &[Lexeme], name: &str) -> bool {
    let without_as: Vec<&Lexeme> = all.iter().filter(|lexeme| !lexeme.is(&["as"])).collect();
    without_as
        .array_windows()
        .any(|[one, next]| (one.text == name && is_call(one, next)) || (one.is(&[")", "end"]) && next.text == name))
}

/// The places of the columns that a query computes.
pub(crate) fn computed_columns(query: &Query) -> Vec<usize> {
    let all = lexemes(&query.text);
    let items = items(&all);
    let has_item_for_each = items.len() == query.columns.len();

    let mut places = Vec::new();
    for (place, name) in query.columns.iter().enumerate() {
        let source = items.get(place).filter(|_| has_item_for_each);
        let is_computed = match source {
            Some(item) if is_calculation(item) => true,
            Some(item) => item.iter().any(|it| it.class != Class::Sign && names_a_result(&all, &it.text)),
            None => names_a_result(&all, name),
        };
        if is_computed {
            places.push(place);
        }
    }
    places
}

/// The numbers that a query computes, with one decimal, so that rounding seldom matters.
pub(crate) fn computed_numbers(query: &Query) -> Vec<String> {
    let places = computed_columns(query);
    let cells = query.rows.iter().flat_map(|row| places.iter().filter_map(|place| comparable(row.get(*place)?)));
    cells.filter_map(|cell| cell.parse::<f64>().ok()).map(|number| format!("{number:.1}")).collect()
}

/// What is equal for results that give the same answer, whichever further columns they show: the number of rows, and the
/// computed numbers, or else the values that the model has too.
pub fn essence(query: &Query, model: &Query) -> (u64, Vec<String>) {
    let mut values = computed_numbers(query);
    if values.is_empty() {
        let wanted: HashSet<String> = model.rows.iter().flatten().filter_map(comparable).collect();
        let all = query.rows.iter().flatten().filter_map(comparable);
        let (common, other): (Vec<String>, Vec<String>) = all.partition(|value| wanted.contains(value));
        values = if common.is_empty() { other } else { common };
    }
    values.sort();
    values.dedup();
    (query.count, values)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn query(text: &str, columns: &[&str], rows: Value) -> Query {
        let rows: Vec<Vec<Value>> = serde_json::from_value(rows).unwrap();
        let columns = columns.iter().map(|name| (*name).to_owned()).collect();
        Query { text: text.into(), columns, count: rows.len() as u64, rows, ..Query::default() }
    }

    #[test]
    fn a_column_is_computed_wherever_its_function_stands() {
        for text in [
            "SELECT DISTINCT (town), count(*) AS n FROM t",
            "SELECT t.town, a * b n FROM t",
            "SELECT town, n FROM (SELECT town, sum(a) AS n FROM t) AS s",
            "WITH s AS (SELECT town, sum(a) n FROM t) SELECT * FROM s",
        ] {
            assert_eq!(computed_columns(&query(text, &["town", "n"], json!([]))), [1], "{text}");
        }
    }

    #[test]
    fn results_with_the_same_numbers_give_the_same_answer() {
        let model = query("", &["id", "sum"], json!([[1, "7.5"]]));
        let plain = query("SELECT id, sum(a) FROM t", &["id", "sum"], json!([[1, "8.333"]]));
        let wider =
            query("SELECT id, town, round(sum(a), 2) FROM t", &["id", "town", "round"], json!([[1, "x", "8.33"]]));
        let other = Query { rows: vec![vec![json!(1), json!(9)]], ..plain.clone() };
        assert_eq!(essence(&plain, &model), essence(&wider, &model));
        assert_ne!(essence(&plain, &model), essence(&other, &model));
    }
}
