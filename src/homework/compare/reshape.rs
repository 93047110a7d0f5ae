//! Results with another number of rows than the model's, from which a person can still read the same answer.

use std::collections::HashSet;

use labrun_lab::results::{Difference, Query};
use serde_json::Value;

use crate::lexemes::lexemes;
use crate::ordering::{is_sorted, limit};
use crate::rows::is_complete;

/// The kinds of difference that change the number of rows.
pub(super) const FORMS: [Difference; 5] = [
    Difference::FurtherRows,
    Difference::RowsForCount,
    Difference::NullRows,
    Difference::Duplicates,
    Difference::FewerRows,
];

/// The query and the model without a difference of this kind; `None` if they cannot have it.
pub(super) fn without(form: Difference, query: &Query, model: &Query) -> Option<(Query, Query)> {
    match form {
        Difference::FurtherRows => Some((first_rows(query, model)?, model.clone())),
        Difference::RowsForCount if is_count(model) && !is_count(query) => {
            Some((with_rows(query, vec![vec![query.count.into()]]), model.clone()))
        }
        Difference::NullRows if is_complete(query) => {
            let count = rows_without_null(query).count();
            // Without any rows, all results would be equal.
            if count == 0 || count != rows_without_null(model).count() {
                return None;
            }
            let [own, wanted] = [query, model].map(|it| with_rows(it, rows_without_null(it).cloned().collect()));
            Some((own, wanted))
        }
        Difference::Duplicates if is_complete(query) && query.count != model.count && shares_a_value(query, model) => {
            let own = distinct(query);
            let wanted = distinct(model);
            if own.count == wanted.count { Some((own, wanted)) } else { None }
        }
        Difference::FewerRows if (1..model.count).contains(&query.count) && is_sorted(&model.text) => {
            // Without any `LIMIT`, it is a condition that has removed the other rows.
            limit(&query.text).or_else(|| limit(&model.text))?;
            Some((query.clone(), with_rows(model, model.rows.get(..query.count as usize)?.to_vec())))
        }
        _ => None,
    }
}

/// Whether the model has a value of the query's first row. Most queries of a file are for other tasks, and fail this quickly.
fn shares_a_value(query: &Query, model: &Query) -> bool {
    query.rows.first().is_some_and(|first| model.rows.iter().flatten().any(|cell| first.contains(cell)))
}

fn distinct(query: &Query) -> Query {
    let mut seen = HashSet::new();
    with_rows(query, query.rows.iter().filter(|row| seen.insert(*row)).cloned().collect())
}

/// Those rows of a sorted query that the model's `LIMIT` would leave.
pub(crate) fn first_rows(query: &Query, model: &Query) -> Option<Query> {
    if query.count <= model.count || limit(&model.text)? != model.count || !is_sorted(&query.text) {
        return None;
    }
    Some(with_rows(query, query.rows.get(..model.rows.len())?.to_vec()))
}

/// Whether a query returns one number of rows.
fn is_count(query: &Query) -> bool {
    let is_one_number = matches!(&query.rows[..], [row] if matches!(row[..], [Value::Number(_)]));
    is_one_number && lexemes(&query.text).iter().any(|lexeme| lexeme.is(&["count"]))
}

fn rows_without_null(query: &Query) -> impl Iterator<Item = &Vec<Value>> {
    query.rows.iter().filter(|row| !row.iter().any(Value::is_null))
}

fn with_rows(query: &Query, rows: Vec<Vec<Value>>) -> Query {
    Query {
        text: query.text.clone(),
        columns: query.columns.clone(),
        count: rows.len() as u64,
        rows,
        ..Query::default()
    }
}
