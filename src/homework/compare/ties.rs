//! The results that a model can have because rows tie in its `ORDER BY`. They can change places, also across its `LIMIT`.

use std::collections::HashMap;

use labrun_lab::results::Query;
use serde_json::Value;

use super::{Row, RowOrder, comparable, comparable_rows};

/// The most pairs of rows that are compared one by one, for a query with joined or rounded values.
const MAX_LOOSE_PAIRS: usize = 250_000;

/// The model's rows without its `OFFSET` and `LIMIT`, in groups of rows that tie.
#[derive(Debug)]
pub(crate) struct Ties {
    groups: Vec<Vec<Vec<Value>>>,
    offset: usize,
}

impl Ties {
    /// The two results have the model's order, but break each tie in opposite ways. So a group ends where both have had
    /// the same rows. Rows that are equal in the columns of `order` tie too, because the task asks for no more.
    pub fn new(ascending: &Query, descending: &Query, offset: usize, order: &RowOrder) -> Ties {
        let mut groups: Vec<Vec<Vec<Value>>> = Vec::new();
        let mut unpaired = HashMap::<Row, isize>::new();
        let mut group = Vec::new();
        let mut previous_key = None;
        for (one, other) in ascending.rows.iter().zip(&descending.rows) {
            for (row, change) in [(one, 1), (other, -1)] {
                let row = comparable_row(row);
                let count = unpaired.remove(&row).unwrap_or(0) + change;
                if count != 0 {
                    unpaired.insert(row, count);
                }
            }
            group.push(one.clone());
            if !unpaired.is_empty() {
                continue;
            }

            let key = common_key(&group, order);
            match groups.last_mut() {
                Some(previous) if key.is_some() && key == previous_key => previous.append(&mut group),
                _ => groups.push(std::mem::take(&mut group)),
            }
            previous_key = key;
        }
        Ties { groups, offset }
    }

    pub fn exist(&self) -> bool {
        self.groups.iter().any(|group| group.len() > 1)
    }

    /// The number of rows if the model's `count` rows are followed by all that tie with the last one.
    pub fn count_with_ties(&self, count: u64) -> Option<u64> {
        let mut end = 0;
        for group in &self.groups {
            end += group.len() as u64;
            if end >= self.offset as u64 + count {
                return Some(end - self.offset as u64);
            }
        }
        None
    }

    /// Of the model's possible results with as many rows as `query`, the one that is most like it.
    pub fn closest(&self, model: &Query, query: &Query) -> Option<Query> {
        let mut unused = UnusedRows::of(query);
        let mut rows = Vec::new();
        let mut start = 0;
        for group in &self.groups {
            let skipped = self.offset.saturating_sub(start);
            start += group.len();
            let wanted = group.len().saturating_sub(skipped).min(query.rows.len() - rows.len());
            if wanted == 0 {
                continue;
            }

            let mut placed: Vec<_> = group.iter().map(|row| (unused.take(row), row)).collect();
            if group.len() * query.rows.len() <= MAX_LOOSE_PAIRS {
                for (place, row) in placed.iter_mut().filter(|(place, _)| place.is_none()) {
                    *place = unused.take_in_other_form(row);
                }
            }
            placed.sort_by_key(|(place, _)| place.unwrap_or(usize::MAX));
            rows.extend(placed.into_iter().take(wanted).map(|(_, row)| row.clone()));
        }

        if rows.len() < query.rows.len() {
            return None;
        }
        let Query { text, columns, .. } = model;
        Some(Query { text: text.clone(), columns: columns.clone(), count: rows.len() as u64, rows, ..Query::default() })
    }
}

fn comparable_row(row: &[Value]) -> Row {
    row.iter().map(comparable).collect()
}

/// The values that all these rows have in the columns that determine the order.
fn common_key(rows: &[Vec<Value>], order: &RowOrder) -> Option<Row> {
    let RowOrder::By(columns) = order else { return None };
    let mut keys = rows.iter().map(|row| columns.iter().map(|column| comparable(row.get(*column)?)).collect::<Row>());
    let first = keys.next()?;
    if !columns.is_empty() && keys.all(|key| key == first) { Some(first) } else { None }
}

/// The student's rows that stand for none of the model's yet.
struct UnusedRows {
    rows: Vec<Option<Row>>,
    /// The places of the rows that have a value, in any column.
    by_value: HashMap<Option<String>, Vec<usize>>,
}

impl UnusedRows {
    fn of(query: &Query) -> UnusedRows {
        let rows = comparable_rows(query);
        let mut by_value = HashMap::<_, Vec<usize>>::new();
        for (place, row) in rows.iter().enumerate() {
            for cell in row {
                by_value.entry(cell.clone()).or_default().push(place);
            }
        }
        UnusedRows { rows: rows.into_iter().map(Some).collect(), by_value }
    }

    /// The place of the first row that has these values. Its columns can have another order, and there can be more.
    fn take(&mut self, wanted: &[Value]) -> Option<usize> {
        let wanted = comparable_row(wanted);
        let rarest = wanted.iter().map(|cell| self.by_value.get(cell)).min_by_key(|places| places.map(Vec::len))??;
        let has_values = |row: &Row| wanted.iter().all(|cell| row.contains(cell));
        let place = *rarest.iter().find(|place| self.rows[**place].as_ref().is_some_and(has_values))?;
        self.rows[place] = None;
        Some(place)
    }

    /// The same for a row in which the values can be joined or rounded. The comparison decides whether they really are.
    fn take_in_other_form(&mut self, wanted: &[Value]) -> Option<usize> {
        let wanted = comparable_row(wanted);
        let has_values = |row: &Row| wanted.iter().flatten().all(|value| has_in_other_form(row, value));
        let place = self.rows.iter().position(|row| row.as_ref().is_some_and(has_values))?;
        self.rows[place] = None;
        Some(place)
    }
}

fn has_in_other_form(row: &Row, value: &str) -> bool {
    let cells = || row.iter().flatten();
    if let Ok(number) = value.parse::<f64>()
        && cells().any(|cell| cell.parse::<f64>().is_ok_and(|other| (number - other).abs() <= 0.5))
    {
        return true;
    }
    let mut words = value.split(|c: char| !c.is_alphanumeric());
    words.all(|word| {
        cells().any(|cell| cell.split(|c: char| !c.is_alphanumeric()).any(|other| other == word)) || word.is_empty()
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::{Fit, Tolerance, compare};
    use super::*;

    fn titles(letters: &str) -> Query {
        let rows: Vec<_> = letters.chars().map(|letter| vec![json!(letter)]).collect();
        Query { columns: vec!["title".into()], count: rows.len() as u64, rows, ..Query::default() }
    }

    /// `b`, `c` and `d` tie, and so do `e` and `f`.
    fn is_possible(offset: usize, letters: &str) -> bool {
        let tolerance = Tolerance { rows: RowOrder::By(vec![0]), ..Tolerance::default() };
        let ties = Ties::new(&titles("abcdef"), &titles("adcbfe"), offset, &tolerance.rows);
        let query = titles(letters);
        ties.closest(&titles(""), &query).is_some_and(|model| compare(&query, &model, &tolerance) == Fit::EXACT)
    }

    #[test]
    fn only_rows_that_tie_can_change_places() {
        for (offset, letters) in [(0, "ab"), (0, "adb"), (0, "acdbf"), (2, "b"), (3, "cf")] {
            assert!(is_possible(offset, letters), "{letters}");
        }
        for (offset, letters) in [(0, "bc"), (0, "ba"), (0, "abb"), (0, "abe"), (2, "a"), (3, "cd"), (5, "ef")] {
            assert!(!is_possible(offset, letters), "{letters}");
        }
    }

    #[test]
    fn joined_rows_that_tie_can_change_places_too() {
        let result = |rows: Value| Query { rows: serde_json::from_value(rows).unwrap(), ..Query::default() };
        let ascending = result(json!([["Ada", "Oak"], ["Bo", "Elm"]]));
        let descending = result(json!([["Bo", "Elm"], ["Ada", "Oak"]]));
        let ties = Ties::new(&ascending, &descending, 0, &RowOrder::Any);
        let closest = ties.closest(&ascending, &result(json!([["Elm, Bo"]]))).unwrap();
        assert_eq!(json!(closest.rows), json!([["Bo", "Elm"]]));
    }

    #[test]
    fn an_order_that_the_task_does_not_ask_for_breaks_no_tie() {
        let result = |rows: Value| {
            let rows: Vec<Vec<Value>> = serde_json::from_value(rows).unwrap();
            Query { columns: vec![String::new(); 2], count: rows.len() as u64, rows, ..Query::default() }
        };
        let all = result(json!([["a", 9], ["b", 5], ["c", 5], ["d", 1]]));
        assert_eq!(Ties::new(&all, &all, 0, &RowOrder::Any).count_with_ties(2), Some(2));
        assert_eq!(Ties::new(&all, &all, 0, &RowOrder::By(vec![1])).count_with_ties(2), Some(3));
    }
}
