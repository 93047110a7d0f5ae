//! Compares the rows of a query with those of a model.

use std::collections::{HashMap, HashSet};

use labrun_lab::results::{Difference, Query};
use labrun_lab::{Text, text};
use serde_json::Value;

/// The most characters of a row in a message.
const LONGEST_ROW: usize = 200;
/// The most steps of the search for an order of the columns. Only columns with the same values need more than one each.
const MAX_STEPS: usize = 10_000;

pub(super) type Row = Vec<Option<String>>;

/// What a task leaves open.
#[derive(Debug, Clone, Default)]
pub struct Tolerance {
    /// How the rows must be ordered.
    pub rows: RowOrder,
    /// Whether the columns may have any order.
    pub allows_any_column_order: bool,
    /// Whether there may be further columns. All columns can then have any order.
    pub allows_further_columns: bool,
}

/// How the rows must be ordered.
#[derive(Debug, Clone, Default)]
pub enum RowOrder {
    /// In any way.
    #[default]
    Any,
    /// As the model's, in these of its columns. Rows that are equal in them can change places.
    By(Vec<usize>),
}

/// A difference, with the first row that shows it.
#[derive(Debug, Clone)]
pub struct Mismatch {
    /// Its kind.
    pub difference: Difference,
    /// The same in words.
    pub text: Text,
}

/// A cell as it is compared: `70` and `70.00` are the same number.
pub(super) fn comparable(cell: &Value) -> Option<String> {
    let text = match cell {
        Value::Null => return None,
        Value::String(text) => text,
        other => return Some(other.to_string()),
    };
    let are_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let is_decimal =
        text.trim_start_matches('-').split_once('.').is_some_and(|(whole, rest)| are_digits(whole) && are_digits(rest));
    Some(if is_decimal { text.trim_end_matches('0').trim_end_matches('.') } else { text }.to_owned())
}

/// The rows of a query in the form in which they are compared.
pub fn comparable_rows(query: &Query) -> Vec<Vec<Option<String>>> {
    query.rows.iter().map(|row| row.iter().map(comparable).collect()).collect()
}

/// pgAdmin shows a boolean as `true`, so students also write that word. A model that has such words itself means them.
fn with_booleans(mut rows: Vec<Row>, model: &[Row]) -> Vec<Row> {
    let boolean =
        |cell: &str| ["true", "false"].into_iter().find(|word| cell.eq_ignore_ascii_case(word)).map(|word| &word[..1]);
    if model.iter().flatten().flatten().any(|cell| boolean(cell).is_some()) {
        return rows;
    }
    for cell in rows.iter_mut().flatten().flatten() {
        if let Some(letter) = boolean(cell) {
            letter.clone_into(cell);
        }
    }
    rows
}

fn projected(rows: &[Row], columns: &[usize]) -> Vec<Row> {
    rows.iter().map(|row| columns.iter().filter_map(|column| row.get(*column).cloned()).collect()).collect()
}

/// The place of the first row that `rows` has more often than `others`.
fn first_surplus(rows: &[Row], others: &[Row]) -> Option<usize> {
    let mut unused = HashMap::<&Row, isize>::new();
    others.iter().for_each(|row| *unused.entry(row).or_default() += 1);
    rows.iter().position(|row| {
        let count = unused.entry(row).or_default();
        *count -= 1;
        *count < 0
    })
}

/// Two results with the same number of rows.
struct Pair<'a> {
    own: &'a [Row],
    model: &'a [Row],
    order: &'a RowOrder,
}

impl Pair<'_> {
    /// The first row that is out of order, if these columns stand for the model's first ones.
    fn first_misplaced(&self, columns: &[usize]) -> Option<usize> {
        let RowOrder::By(keys) = self.order else { return None };
        let differs = |own: &Row, model: &Row| {
            keys.iter().any(|key| columns.get(*key).is_some_and(|at| own.get(*at) != model.get(*key)))
        };
        self.own.iter().zip(self.model).position(|(own, model)| differs(own, model))
    }

    fn fits(&self, columns: &[usize]) -> bool {
        let wanted = projected(self.model, &Vec::from_iter(0..columns.len()));
        self.first_misplaced(columns).is_none() && first_surplus(&projected(self.own, columns), &wanted).is_none()
    }

    /// For each column of the model, the one that stands for it. The written order is tried first.
    fn matching_columns(&self) -> Option<Vec<usize>> {
        let own_width = self.own.first()?.len();
        let model_width = self.model.first()?.len();

        if own_width < model_width {
            return None;
        }
        // This is the usual case, and saves most of the work for a large result.
        let written: Vec<usize> = (0..model_width).collect();
        if self.fits(&written) {
            return Some(written);
        }

        let mut open = vec![Vec::new()];
        for _ in 0..MAX_STEPS {
            let columns = open.pop()?;
            if !self.fits(&columns) {
                continue;
            }
            if columns.len() == model_width {
                return Some(columns);
            }
            let unused = (0..own_width).rev().filter(|next| !columns.contains(next));
            open.extend(unused.map(|next| [&columns[..], &[next]].concat()));
        }
        None
    }
}

/// `None` if the query has the model's rows. The model must have all its rows.
pub fn compare(query: &Query, model: &Query, tolerance: &Tolerance) -> Option<Mismatch> {
    let other_values = || Mismatch { difference: Difference::Values, text: first_other_row(query, model) };
    if query.count != model.count || query.rows.len() != model.rows.len() {
        return Some(other_values());
    }
    if model.rows.is_empty() {
        return None;
    }

    let wanted = comparable_rows(model);
    let own = with_booleans(comparable_rows(query), &wanted);
    if query.columns.len() < model.columns.len() {
        return Some(missing_columns(&own, &wanted, model).unwrap_or_else(other_values));
    }

    let has_same_width = query.columns.len() == model.columns.len();
    let allows_any_order = tolerance.allows_any_column_order;
    let is_allowed = |columns: &[usize]| {
        tolerance.allows_further_columns || (has_same_width && (allows_any_order || columns.is_sorted()))
    };
    let mismatch = |difference, words: Text, row| Mismatch {
        difference,
        text: text!("{words}: {}", replaced_row(query, row, model, row)),
    };

    let pair = Pair { own: &own, model: &wanted, order: &tolerance.rows };
    if let Some(columns) = pair.matching_columns() {
        if is_allowed(&columns) {
            return None;
        }
        let (difference, words) = match has_same_width {
            true => {
                (Difference::ColumnOrder, text!("столбцы идут в другом порядке", "the columns are in another order"))
            }
            false => (Difference::ExtraColumns, text!("есть лишние столбцы", "it has further columns")),
        };
        let reordered = projected(&own, &columns);
        let row = own.iter().zip(&reordered).position(|(written, meant)| written != meant).unwrap_or(0);
        let counterpart = wanted.iter().position(|other| *other == reordered[row]).unwrap_or(0);
        return Some(Mismatch { difference, text: text!("{words}: {}", replaced_row(query, row, model, counterpart)) });
    }

    let columns = Pair { order: &RowOrder::Any, ..pair }.matching_columns().filter(|columns| is_allowed(columns));
    Some(match columns.and_then(|columns| pair.first_misplaced(&columns)) {
        Some(row) => {
            mismatch(Difference::RowOrder, text!("строки идут в другом порядке", "the rows are in another order"), row)
        }
        None => other_values(),
    })
}

/// The difference of a result that has the values of some of the model's columns.
fn missing_columns(own: &[Row], wanted: &[Row], model: &Query) -> Option<Mismatch> {
    let present = Pair { own: wanted, model: own, order: &RowOrder::Any }.matching_columns()?;
    let mut names = Vec::new();
    for (place, name) in model.columns.iter().enumerate() {
        if !present.contains(&place) {
            names.push(name.as_str());
        }
    }
    let names = names.join(", ");
    let text = text!("не хватает столбцов: {names}", "it lacks these columns: {names}");
    Some(Mismatch { difference: Difference::MissingColumns, text })
}

fn shown(query: &Query, row: usize) -> String {
    let text = serde_json::json!(query.rows.get(row)).to_string();
    match text.char_indices().nth(LONGEST_ROW) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

fn replaced_row(query: &Query, row: usize, model: &Query, model_row: usize) -> Text {
    text!(
        "в строке результата {} стоит {} вместо {}",
        "row {} is {} instead of {}",
        row + 1,
        shown(query, row),
        shown(model, model_row)
    )
}

fn first_other_row(query: &Query, model: &Query) -> Text {
    let counts = text!("число строк {} вместо {}", "the number of rows is {} instead of {}", query.count, model.count);
    if query.rows.len() as u64 != query.count {
        return if query.count == model.count {
            text!("результат слишком велик", "its result is too large")
        } else {
            counts
        };
    }

    let wanted = comparable_rows(model);
    let own = with_booleans(comparable_rows(query), &wanted);
    let row = match first_surplus(&own, &wanted) {
        Some(row) if own.len() > wanted.len() => {
            text!("строка результата {} лишняя: {}", "row {} is not expected: {}", row + 1, shown(query, row))
        }
        Some(row) => replaced_row(query, row, model, counterpart(&own[row], &own, &wanted)),
        None => text!(
            "не хватает строки {}",
            "the row {} is missing",
            shown(model, first_surplus(&wanted, &own).unwrap_or(0))
        ),
    };
    if query.count == model.count { row } else { text!("{counts}; {row}") }
}

/// The model's row that a wrong one was probably meant to be.
fn counterpart(wrong: &Row, own: &[Row], wanted: &[Row]) -> usize {
    let likeness = |row: &Row| row.iter().filter(|cell| wrong.contains(cell)).count();
    let present: HashSet<&Row> = own.iter().collect();
    let missing = wanted.iter().enumerate().filter(|(_, row)| !present.contains(row));
    missing
        .rev()
        .max_by_key(|(_, row)| likeness(row))
        .map(|(place, _)| place)
        .or(first_surplus(wanted, own))
        .unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Difference::*;
    use super::{Query, Tolerance, Value, compare};

    fn query(rows: Value) -> Query {
        let rows: Vec<Vec<Value>> = serde_json::from_value(rows).unwrap();
        Query { columns: vec![String::new(); rows[0].len()], count: rows.len() as u64, rows, ..Query::default() }
    }

    #[test]
    fn only_what_the_task_leaves_open_may_differ() {
        let model = query(json!([["a", 9], ["b", 5], ["c", 5]]));
        for (rows, keys, any_columns, expected) in [
            (json!([["c", 5], ["a", "9.00"], ["b", 5]]), vec![], false, None),
            (json!([["a", 9], ["c", 5], ["b", 5]]), vec![1], false, None),
            (json!([["a", 9], ["c", 5], ["b", 5]]), vec![0, 1], false, Some(RowOrder)),
            (json!([[5, "b"], [9, "a"], [5, "c"]]), vec![1], true, Some(RowOrder)),
            (json!([[9, "a"], [5, "c"], [5, "b"]]), vec![1], true, None),
            (json!([[9, "a"], [5, "c"], [5, "b"]]), vec![1], false, Some(ColumnOrder)),
            (json!([["a", 9, 0], ["b", 5, 0], ["c", 5, 0]]), vec![], true, Some(ExtraColumns)),
            (json!([["a", 5], ["b", 9], ["c", 5]]), vec![], true, Some(Values)),
            (json!([["a", 9], ["b", 5], ["b", 5]]), vec![], false, Some(Values)),
            (json!([["a", "90"], ["b", 5], ["c", 5]]), vec![], false, Some(Values)),
            (json!([["a"], ["b"], ["c"]]), vec![], true, Some(MissingColumns)),
            (json!([["a"], ["b"], ["d"]]), vec![], true, Some(Values)),
        ] {
            let tolerance = Tolerance {
                rows: super::RowOrder::By(keys),
                allows_any_column_order: any_columns,
                ..Tolerance::default()
            };
            assert_eq!(compare(&query(rows.clone()), &model, &tolerance).map(|it| it.difference), expected, "{rows}");
        }
    }

    #[test]
    fn further_columns_can_be_allowed() {
        let model = query(json!([["a"], ["b"]]));
        let tolerance =
            Tolerance { rows: super::RowOrder::By(vec![0]), allows_further_columns: true, ..Tolerance::default() };
        for (rows, expected) in [
            (json!([[1, "a", 0], [2, "b", 0]]), None),
            (json!([[2, "b", 0], [1, "a", 0]]), Some(RowOrder)),
            (json!([[1, "a", 0], [2, "c", 0]]), Some(Values)),
        ] {
            assert_eq!(compare(&query(rows.clone()), &model, &tolerance).map(|it| it.difference), expected, "{rows}");
        }
    }

    #[test]
    fn the_word_true_counts_as_a_boolean() {
        let is_same =
            |own, model| compare(&query(json!([[own]])), &query(json!([[model]])), &Tolerance::default()).is_none();
        assert!(is_same("True", "t") && is_same("false", "f") && is_same("true", "true"));
        assert!(!is_same("false", "t") && !is_same("true", "TRUE"));
    }

    #[test]
    fn the_message_has_the_first_different_row() {
        let model = query(json!([[1, 9], [2, 5]]));
        for (rows, words) in [
            (json!([[2, 6], [1, 8]]), "row 1 is [2,6] instead of [2,5]"),
            (json!([[2, 5]]), "the row [1,9] is missing"),
            (json!([[2, 5], [1, 9], [2, 5]]), "row 3 is not expected: [2,5]"),
            (json!([[5, 2], [9, 1]]), "another order: row 1 is [5,2] instead of [2,5]"),
        ] {
            let text = compare(&query(rows), &model, &Tolerance::default()).unwrap().text;
            assert!(text.en().ends_with(words), "{text}");
        }
    }
}
