//! Says how a result differs from the model's, with the first row that shows it.

use std::collections::{HashMap, HashSet};

use labrun_lab::results::{Difference, Query};
use labrun_lab::{Text, text};

use super::{Row, comparable_rows, lacking_columns};
use crate::rows::is_complete;

/// The most characters of a row in a message.
const LONGEST_ROW: usize = 200;

/// A difference of form in words; `None` for any other difference.
pub fn form_text(difference: Difference) -> Option<Text> {
    Some(match difference {
        Difference::JoinedCells => {
            text!("значения иначе объединены в ячейки", "the values are joined into cells in another way")
        }
        Difference::Rounding => text!("числа округлены иначе", "the numbers are rounded to other digits"),
        Difference::LetterCase => text!("текст записан в другом регистре", "the texts are in another letter case"),
        Difference::FurtherRows => {
            text!("за нужными строками идут остальные", "the sorted list goes on after the wanted rows")
        }
        Difference::RowsForCount => {
            text!("вместо числа строк выведены сами строки", "it lists rows instead of counting them")
        }
        Difference::NullRows => text!("строки с NULL добавлены или пропущены", "rows with NULL are added or left out"),
        Difference::RowOrder => text!("строки идут в другом порядке", "the rows are in another order"),
        Difference::ColumnOrder => text!("столбцы идут в другом порядке", "the columns are in another order"),
        Difference::ExtraColumns => text!("есть лишние столбцы", "it has further columns"),
        Difference::MissingColumns => text!("не хватает столбцов", "columns are missing"),
        Difference::OtherColumns => {
            text!("вместо части столбцов выведены другие", "other columns stand in place of some")
        }
        Difference::SeveralQueries => {
            text!("ответ разнесён по нескольким запросам", "the answer is spread over several queries")
        }
        Difference::FewerRows => text!("отсортированный список обрывается раньше", "the sorted list ends earlier"),
        Difference::Duplicates => text!("строки повторяются чаще или реже", "rows are repeated more or less often"),
        Difference::OtherResult | Difference::Values | Difference::OtherData => return None,
    })
}

/// What is wrong with a query, or what is open about it. This never quotes the model's text.
pub fn explain(query: &Query, model: &Query, differences: &[Difference]) -> Text {
    if let Some(error) = &query.error {
        return Text::Same(error.clone());
    }
    if differences == [Difference::MissingColumns]
        && let Some(text) = missing_columns(query, model)
    {
        return text;
    }
    let forms: Vec<Text> = differences.iter().copied().filter_map(form_text).collect();
    if forms.is_empty() {
        return first_other_row(query, model);
    }

    let forms = Text::join(&forms, ", ");
    if differences.contains(&Difference::RowsForCount) || differences.contains(&Difference::SeveralQueries) {
        return forms;
    }
    if query.count != model.count {
        return text!("{forms}: {}", first_other_row(query, model));
    }

    let own = comparable_rows(query);
    let wanted = comparable_rows(model);
    let rows = match first_surplus(&own, &wanted) {
        Some(row) if differences != [Difference::RowOrder] => Some((row, counterpart(&own[row], &own, &wanted))),
        _ => own.iter().zip(&wanted).position(|(one, other)| one != other).map(|row| (row, row)),
    };
    match rows {
        Some((row, model_row)) => text!("{forms}: {}", replaced_row(query, row, model, model_row)),
        // Only other data has shown it.
        None => forms,
    }
}

fn missing_columns(query: &Query, model: &Query) -> Option<Text> {
    let missing = lacking_columns(query, model)?;
    let names: Vec<&str> = missing.into_iter().filter_map(|place| Some(model.columns.get(place)?.as_str())).collect();
    let names = names.join(", ");
    Some(text!("не хватает столбцов: {names}", "it lacks these columns: {names}"))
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
    if !is_complete(query) {
        return if query.count == model.count {
            text!("результат слишком велик", "its result is too large")
        } else {
            counts
        };
    }

    let wanted = comparable_rows(model);
    let own = comparable_rows(query);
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
    let present: HashSet<&Row> = own.iter().collect();
    let missing = wanted.iter().enumerate().filter(|(_, row)| !present.contains(row));
    missing
        .rev()
        .max_by_key(|(_, row)| common_cells(row, wrong))
        .map(|(place, _)| place)
        .or(first_surplus(wanted, own))
        .unwrap_or(0)
}

/// How many cells of `row` the `other` has too. A cell that is only a part of another one counts half.
fn common_cells(row: &Row, other: &Row) -> usize {
    let mut count = 0;
    for cell in row.iter().flatten() {
        if other.iter().flatten().any(|it| it == cell) {
            count += 2;
        } else if other.iter().flatten().any(|it| it.contains(cell.as_str()) || cell.contains(it.as_str())) {
            count += 1;
        }
    }
    count
}
