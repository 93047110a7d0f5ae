//! Results with another number of rows than the model's, from which a person can still read the same answer.

use labrun_lab::results::{Difference, Query};
use serde_json::Value;

use crate::lexemes::lexemes;
use crate::ordering::{is_sorted, limit};
use crate::rows::is_complete;

/// The kinds of difference that change the number of rows.
pub(super) const FORMS: [Difference; 3] = [Difference::FurtherRows, Difference::RowsForCount, Difference::NullRows];

/// The query and the model without a difference of this kind; `None` if they cannot have it.
pub(super) fn without(form: Difference, query: &Query, model: &Query) -> Option<(Query, Query)> {
    match form {
        Difference::FurtherRows => Some((first_rows(query, model)?, model.clone())),
        Difference::RowsForCount if is_count(model) && !is_count(query) => {
            Some((with_rows(query, vec![vec![query.count.into()]]), model.clone()))
        }
        Difference::NullRows if is_complete(query) => {
            let own = without_null_rows(query);
            let wanted = without_null_rows(model);
            // Without any rows, all results would be equal.
            if own.count == wanted.count && wanted.count > 0 { Some((own, wanted)) } else { None }
        }
        _ => None,
    }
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

fn without_null_rows(query: &Query) -> Query {
    with_rows(query, query.rows.iter().filter(|row| !row.contains(&Value::Null)).cloned().collect())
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
