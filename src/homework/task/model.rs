//! The instructor's query with its rows. Whatever goes wrong with it is no mistake of the student.

use std::collections::BTreeSet;

use labrun_lab::results::{Difference, Query};
use labrun_lab::steps::{ModelOptions, OrderRule, OtherDataRule, OtherResultsRule};
use labrun_lab::{Text, text};
use labrun_observe::SqlOutput;

use crate::answers::Answer;
use crate::compare::{Fit, LOOSE, RowOrder, Tolerance, compare};
use crate::ordering::is_sorted;
use crate::rows::query_of;

/// What a student's queries are compared with.
#[derive(Debug)]
pub struct Model {
    pub(super) answer: Answer,
    pub(super) tolerance: Tolerance,
    /// The loose differences that the lab allows. They are not in the tolerance, because such a fit can still be chance.
    pub(super) allowed_loose: BTreeSet<Difference>,
    /// Whether a query with another result is wrong, also if no mistake is found in it.
    pub(super) forbids_other_results: bool,
    /// What a difference on other data means; `None` if the instructor decides.
    pub(super) other_data: Option<OtherDataRule>,
}

impl Model {
    /// The model with this text and output. The error says why nothing can be compared with it.
    pub fn new(text: &str, output: &SqlOutput, options: &ModelOptions) -> Result<Model, Text> {
        // Almost any wrong query can have no rows.
        if output.rows.is_empty() {
            return Err(text!("запрос преподавателя не возвращает строк", "the instructor's query returns no rows"));
        }
        if output.left_out > 0 {
            return Err(text!(
                "результат запроса преподавателя слишком велик; предел — 100 000 строк и 32 МиБ",
                "the result of the instructor's query is too large; the limit is 100,000 rows and 32 MiB"
            ));
        }

        let query = query_of(text, output);
        let mut tolerance = Tolerance::of_cells(&options.rules);
        tolerance.rows = row_order(options, &query)?;
        if options.rules.order.is_some() || !options.sorted_by.is_empty() {
            tolerance.forbidden.insert(Difference::RowOrder);
        }
        let allowed_loose = LOOSE.into_iter().filter(|form| tolerance.allowed.remove(form)).collect();
        Ok(Model {
            answer: Answer::of(query),
            tolerance,
            allowed_loose,
            forbids_other_results: options.rules.other_results == Some(OtherResultsRule::Forbidden),
            other_data: options.rules.other_data,
        })
    }

    /// Its text and its rows.
    pub fn query(&self) -> &Query {
        &self.answer.query
    }

    /// Whether a query has all its rows and columns, in a form that is not forbidden.
    pub fn has_rows_of(&self, query: &Query) -> bool {
        let fit = compare(query, self.query(), &self.tolerance);
        matches!(fit, Fit::Rows(_)) && !fit.is_loose()
    }
}

fn row_order(options: &ModelOptions, model: &Query) -> Result<RowOrder, Text> {
    if !options.sorted_by.is_empty() {
        let keys = options.sorted_by.iter().map(|name| place_of(name, &model.columns));
        return keys.collect::<Result<_, _>>().map(RowOrder::By);
    }

    let has_order = match options.rules.order {
        Some(OrderRule::Any) => false,
        Some(OrderRule::Same) => true,
        Some(OrderRule::Sorted) | None => is_sorted(&model.text),
    };
    Ok(if has_order { RowOrder::By((0..model.columns.len()).collect()) } else { RowOrder::Any })
}

/// The place of the column with this name or number.
fn place_of(name: &str, columns: &[String]) -> Result<usize, Text> {
    let found = (0..columns.len()).find(|place| columns[*place] == name || name.parse() == Ok(place + 1));
    found.ok_or_else(|| {
        text!(
            "в запросе преподавателя нет столбца `{name}` из `sorted_by`",
            "the instructor's query lacks the column `{name}` of `sorted_by`"
        )
    })
}
