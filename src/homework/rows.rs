//! A server's rows as results store them.

use labrun_lab::results::Query;
use labrun_observe::{Room, SqlOutput};
use serde_json::{Value, json};

/// The size limit for the rows in a stored result.
pub const KEPT: Room = Room { rows: 1_000, bytes: 4 << 20 };
/// The size limit for the rows that are compared.
pub const LARGEST: Room = Room { rows: 100_000, bytes: 32 << 20 };

/// A query with its output.
pub fn query_of(text: &str, output: &SqlOutput) -> Query {
    Query {
        text: text.to_owned(),
        columns: output.columns.clone(),
        rows: typed_rows(output),
        count: output.rows.len() as u64 + output.left_out,
        ..Query::default()
    }
}

/// The rows as values.
pub fn typed_rows(output: &SqlOutput) -> Vec<Vec<Value>> {
    output.rows.iter().map(|row| row.iter().map(|cell| typed(cell.as_deref())).collect()).collect()
}

/// A cell as a value. The simple query protocol returns only text, so an integer in its shortest form becomes a number
/// and NULL becomes null; everything else (`t`, `0042`) stays text.
pub(crate) fn typed(cell: Option<&str>) -> Value {
    let Some(text) = cell else { return Value::Null };
    match text.parse::<i64>() {
        Ok(number) if number.to_string() == text => json!(number),
        _ => json!(text),
    }
}

/// A cell as the server has sent it.
pub fn written(cell: &Value) -> Option<String> {
    match cell {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        number => Some(number.to_string()),
    }
}

/// Whether all rows of a query were kept.
pub(crate) fn is_complete(query: &Query) -> bool {
    query.rows.len() as u64 == query.count
}

/// A query with only its first rows.
pub fn with_first_rows(query: &Query, room: Room) -> Query {
    let mut rows = Vec::new();
    let mut bytes = 0;
    for row in query.rows.iter().take(room.rows) {
        bytes += row.iter().filter_map(Value::as_str).map(str::len).sum::<usize>();
        if bytes > room.bytes {
            break;
        }
        rows.push(row.clone());
    }
    let Query { line, text, columns, count, error, .. } = query;
    Query { line: *line, text: text.clone(), columns: columns.clone(), rows, count: *count, error: error.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_integers_become_numbers() {
        let cells = [Some("42"), Some("-7"), Some("0042"), Some("4.2"), Some("t"), Some(""), None];
        assert_eq!(json!(cells.map(typed)), json!([42, -7, "0042", "4.2", "t", "", null]));
    }
}
