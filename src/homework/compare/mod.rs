//! Compares the rows of a query with those of a model.
//!
//! `links` finds the columns that can stand for each other, and `cover` chooses those with which the rows agree. What
//! these links needed, such as rounding, is the difference of form. `partial` is for a query that has only some of the
//! model's columns, and `reshape` for one with another number of rows.

mod column;
mod cover;
mod explain;
mod links;
mod partial;
mod reshape;
#[cfg(test)]
mod tests;
mod ties;

use std::collections::BTreeSet;

use labrun_lab::results::{Difference, Query};
use labrun_lab::steps::{ColumnsRule, FormRule, QueryRules};
use serde_json::Value;

use self::column::Columns;
pub use self::explain::{explain, form_text};
pub(crate) use self::partial::{lacking_columns, lacks_too_much};
pub(crate) use self::reshape::first_rows;
pub(crate) use self::ties::Ties;
use crate::rows::{is_complete, written};

type Row = Vec<Option<String>>;

/// The kinds of difference with which a wrong query, or that of another task, can fit by chance.
pub(crate) const LOOSE: [Difference; 5] = [
    Difference::MissingColumns,
    Difference::OtherColumns,
    Difference::SeveralQueries,
    Difference::FewerRows,
    Difference::Duplicates,
];
/// What such a kind adds to the distance of a fit: more than all others together.
const LOOSE_DISTANCE: usize = 16;

/// What a task says about the form of a result. The instructor decides about a kind of difference that it does not name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tolerance {
    /// The order that the model's rows have.
    pub rows: RowOrder,
    /// The kinds of difference that are no mistake.
    pub allowed: BTreeSet<Difference>,
    /// Those that are one.
    pub forbidden: BTreeSet<Difference>,
    /// Whether fractions need to agree only as far as the type `real` is exact.
    pub is_coarse: bool,
}

/// How the rows must be ordered.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum RowOrder {
    /// In any way.
    #[default]
    Any,
    /// As the model's, in these of its columns. Rows that are equal in them can change places.
    By(Vec<usize>),
}

/// The result of a comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fit {
    /// The query has the model's rows. The instructor has to decide about these differences of form, if there are any.
    Rows(Vec<Difference>),
    /// It is wrong in this way.
    Wrong(Difference),
}

impl Fit {
    /// The fit of a query that is simply right.
    pub const EXACT: Fit = Fit::Rows(Vec::new());

    /// Whether the query has the model's rows only with one of the [`LOOSE`] differences.
    pub(crate) fn is_loose(&self) -> bool {
        matches!(self, Fit::Rows(open) if open.iter().any(|form| LOOSE.contains(form)))
    }

    /// Less for a better fit.
    pub(crate) fn distance(&self) -> usize {
        match self {
            Fit::Rows(open) => open.iter().map(|form| if LOOSE.contains(form) { LOOSE_DISTANCE } else { 1 }).sum(),
            Fit::Wrong(Difference::Values) => usize::MAX,
            Fit::Wrong(form) if LOOSE.contains(form) => usize::MAX - 1,
            Fit::Wrong(_) => usize::MAX - 2,
        }
    }
}

impl Tolerance {
    /// That of a task with these rules. The caller adds what they say about the rows.
    pub(crate) fn of_cells(rules: &QueryRules) -> Tolerance {
        let column_order = match rules.columns {
            // Among further columns, no order is the model's.
            _ if rules.further_columns == Some(FormRule::Allowed) => Some(FormRule::Allowed),
            Some(ColumnsRule::Any) => Some(FormRule::Allowed),
            Some(ColumnsRule::Same) => Some(FormRule::Forbidden),
            None => None,
        };

        let mut tolerance = Tolerance::default();
        for (form, rule) in [
            (Difference::JoinedCells, rules.joined_cells),
            (Difference::Rounding, rules.rounding),
            (Difference::LetterCase, rules.letter_case),
            (Difference::FurtherRows, rules.further_rows),
            (Difference::RowsForCount, rules.rows_for_count),
            (Difference::NullRows, rules.null_rows),
            (Difference::ExtraColumns, rules.further_columns),
            (Difference::ColumnOrder, column_order),
            (Difference::MissingColumns, rules.missing_columns),
            (Difference::OtherColumns, rules.other_columns),
            (Difference::SeveralQueries, rules.several_queries),
            (Difference::FewerRows, rules.fewer_rows),
            (Difference::Duplicates, rules.duplicates),
        ] {
            match rule {
                Some(FormRule::Allowed) => tolerance.allowed.insert(form),
                Some(FormRule::Forbidden) => tolerance.forbidden.insert(form),
                None => continue,
            };
        }
        tolerance
    }

    /// The same on other data, for a query that has these `open` differences on the lab's.
    pub(crate) fn on_other_data(&self, open: &[Difference]) -> Tolerance {
        let mut tolerance = Tolerance { is_coarse: true, ..self.clone() };
        tolerance.allowed.extend(open);
        tolerance.allowed.insert(Difference::LetterCase);
        // On a few rows, the other columns can have the model's values by chance.
        if open.contains(&Difference::OtherColumns) {
            tolerance.allowed.extend([Difference::MissingColumns, Difference::ExtraColumns, Difference::JoinedCells]);
        }
        // The lab's data can hide rounding and an order. But a query has the same columns on all data, so if others fit a
        // few rows, that is chance. And other rows there are the mistakes that a trial looks for.
        let of_columns = [Difference::JoinedCells, Difference::ExtraColumns, Difference::ColumnOrder];
        for form in of_columns.into_iter().chain(reshape::FORMS).chain(LOOSE) {
            if !tolerance.allowed.contains(&form) {
                tolerance.forbidden.insert(form);
            }
        }
        tolerance
    }

    /// What these differences of form mean.
    fn fit(&self, mut forms: BTreeSet<Difference>) -> Fit {
        let has_other_columns = forms.contains(&Difference::OtherColumns);
        forms.retain(|form| !self.allowed.contains(form));
        // Accepting further columns also accepts their order, so the order needs no separate decision.
        let demands_order = self.forbidden.contains(&Difference::ColumnOrder) && !self.is_coarse;
        let has_accepted_more = self.is_coarse && self.allowed.contains(&Difference::ExtraColumns);
        if has_accepted_more || ((has_other_columns || forms.contains(&Difference::ExtraColumns)) && !demands_order) {
            forms.remove(&Difference::ColumnOrder);
        }
        // In the same way, accepting other columns accepts further ones.
        if has_other_columns && !self.forbidden.contains(&Difference::ExtraColumns) {
            forms.remove(&Difference::ExtraColumns);
        }

        match forms.intersection(&self.forbidden).next() {
            Some(form) => Fit::Wrong(*form),
            None => Fit::Rows(forms.into_iter().collect()),
        }
    }
}

/// A cell as it is compared: `70` and `70.00` are the same number.
pub(crate) fn comparable(cell: &Value) -> Option<String> {
    let mut text = written(cell)?;
    let is_decimal = text.trim_start_matches('-').split_once('.').is_some_and(|(a, b)| are_digits(a) && are_digits(b));
    if is_decimal {
        text.truncate(text.trim_end_matches('0').trim_end_matches('.').len());
    }
    Some(text)
}

fn are_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// The rows of a query in the form in which they are compared.
pub fn comparable_rows(query: &Query) -> Vec<Vec<Option<String>>> {
    query.rows.iter().map(|row| row.iter().map(comparable).collect()).collect()
}

/// Compares a query with a model, which must have all its rows.
pub fn compare(query: &Query, model: &Query, tolerance: &Tolerance) -> Fit {
    if query.error.is_some() {
        return Fit::Wrong(Difference::Values);
    }
    if query.count == model.count && query.rows == model.rows {
        return Fit::EXACT;
    }

    let mut best = compare_rows(query, model, None, tolerance);
    for form in reshape::FORMS {
        if (matches!(best, Fit::Wrong(_)) || best.is_loose())
            && let Some((own, wanted)) = reshape::without(form, query, model)
        {
            let fit = compare_rows(&own, &wanted, Some(form), tolerance);
            // On other data, such rows are simply other ones.
            if fit.distance() < best.distance() && (matches!(fit, Fit::Rows(_)) || !tolerance.is_coarse) {
                best = fit;
            }
        }
    }
    best
}

/// Compares row by row. `removed` is a difference that the results had before.
fn compare_rows(query: &Query, model: &Query, removed: Option<Difference>, tolerance: &Tolerance) -> Fit {
    if query.count != model.count || !is_complete(query) {
        return Fit::Wrong(Difference::Values);
    }

    let (own, wanted) = Columns::of_pair(query, model);
    let links = links::find(&own, &wanted, tolerance.is_coarse);
    if let Some(fit) = cover::best_fit(&links, &own, &wanted, removed, tolerance) {
        return fit;
    }
    match partial::forms(&links, &own, &wanted, &tolerance.rows) {
        Some(mut forms) => {
            forms.extend(removed);
            tolerance.fit(forms)
        }
        None => Fit::Wrong(Difference::Values),
    }
}
