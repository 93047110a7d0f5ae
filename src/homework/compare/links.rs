//! Finds the columns of a query that can stand for columns of the model, each by itself.

use labrun_lab::results::Difference;

use super::column::{Column, Columns, Numbers, sum};

/// The most cells that are joined into one.
const MOST_PARTS: usize = 4;
/// Only this many columns of a result are tried as the parts of a cell, because all their combinations are.
const MOST_COLUMNS: usize = 24;
/// How far two right ways to compute a fraction can differ, as a part of it, with `double precision` and with `real`.
const DOUBLE_ERROR: f64 = 1e-9;
const REAL_ERROR: f64 = 1e-6;
/// Amounts of money have this many decimals, and are exact.
const EXACT_DECIMALS: usize = 2;

/// Columns of both results that have the same values, perhaps in other rows.
pub(super) struct Link {
    pub own: Vec<usize>,
    pub model: Vec<usize>,
    /// How they differ, if they do.
    pub form: Option<Difference>,
    /// A label for each row. Two rows can be counterparts if their labels are equal.
    pub own_labels: Vec<u64>,
    pub model_labels: Vec<u64>,
}

/// All links, the plainest first.
pub(super) fn find(own: &Columns<'_>, model: &Columns<'_>, is_coarse: bool) -> Vec<Link> {
    let mut links = Vec::new();
    for model_place in 0..model.all.len() {
        for own_place in 0..own.all.len() {
            links.extend(between((own, own_place), (model, model_place), is_coarse));
        }
    }
    links.sort_by_key(|link| (link.form.is_some(), link.own != link.model));

    let form = Some(Difference::JoinedCells);
    for (place, whole) in own.all.iter().enumerate() {
        for (parts, model_labels) in parts_of(whole, model) {
            links.push(Link {
                own: vec![place],
                model: parts,
                form,
                own_labels: whole.letters().to_vec(),
                model_labels,
            });
        }
    }
    for (place, whole) in model.all.iter().enumerate() {
        for (parts, own_labels) in parts_of(whole, own) {
            links.push(Link {
                own: parts,
                model: vec![place],
                form,
                own_labels,
                model_labels: whole.letters().to_vec(),
            });
        }
    }
    links
}

/// The link between two single columns.
fn between(
    (own, own_place): (&Columns<'_>, usize),
    (model, model_place): (&Columns<'_>, usize),
    is_coarse: bool,
) -> Option<Link> {
    let own_column = &own.all[own_place];
    let model_column = &model.all[model_place];
    let (form, own_labels, model_labels) = match (&own_column.numbers, &model_column.numbers) {
        _ if have_same_labels(&own_column.labels, &model_column.labels) => {
            (None, own_column.labels.clone(), model_column.labels.clone())
        }
        (Some(own_numbers), Some(model_numbers)) => {
            let shorter = if own_numbers.decimals < model_numbers.decimals { own } else { model };
            let form = match closeness(own_numbers, model_numbers, is_coarse)? {
                Closeness::Equal => None,
                // A count of 5 is no rounded average of 4.6.
                Closeness::Rounded { decimals } if decimals < EXACT_DECIMALS && !shorter.may_round() => return None,
                Closeness::Rounded { .. } => Some(Difference::Rounding),
            };
            let (own_labels, model_labels) = ranks(own_numbers, model_numbers, own.row_count);
            (form, own_labels, model_labels)
        }
        (None, None) if have_same_labels(own_column.in_lower_case(), model_column.in_lower_case()) => {
            (Some(Difference::LetterCase), own_column.in_lower_case().to_vec(), model_column.in_lower_case().to_vec())
        }
        (None, None) if have_same_labels(own_column.letters(), model_column.letters()) => {
            let (own_words, model_words) = own_column.words().zip(model_column.words())?;
            (Some(Difference::JoinedCells), own_words, model_words)
        }
        _ => return None,
    };
    Some(Link { own: vec![own_place], model: vec![model_place], form, own_labels, model_labels })
}

/// A quick test. The rows are compared exactly when links are chosen.
fn have_same_labels(one: &[u64], other: &[u64]) -> bool {
    sum(one.iter().copied()) == sum(other.iter().copied())
}

enum Closeness {
    Equal,
    /// The numbers of one column are those of the other, rounded to this many decimals.
    Rounded {
        decimals: usize,
    },
}

/// Rounding keeps the order of numbers, so the sorted ones are compared in pairs.
fn closeness(own: &Numbers, model: &Numbers, is_coarse: bool) -> Option<Closeness> {
    if own.sorted.len() != model.sorted.len() {
        return None;
    }

    let decimals = own.decimals.min(model.decimals);
    let has_long_fractions = own.decimals.max(model.decimals) > EXACT_DECIMALS;
    if has_long_fractions && are_within(own, model, 0.0, if is_coarse { REAL_ERROR } else { DOUBLE_ERROR }) {
        return Some(Closeness::Equal);
    }

    let half_of_last_digit = 0.5 * 0.1_f64.powi(decimals as i32);
    let is_rounded = own.decimals != model.decimals && are_within(own, model, half_of_last_digit, f64::EPSILON * 8.0);
    let is_real = has_long_fractions && are_within(own, model, 0.0, REAL_ERROR);
    (is_rounded || is_real).then_some(Closeness::Rounded { decimals })
}

/// Whether each pair differs by at most `distance`, and the part `error` of its size.
fn are_within(own: &Numbers, model: &Numbers, distance: f64, error: f64) -> bool {
    own.sorted.iter().zip(&model.sorted).all(|((one, _), (other, _))| {
        // A sum that should be 0 can keep the last digits of its terms.
        let size = one.abs().max(other.abs()).max(1e-3);
        (one - other).abs() <= distance + size * error
    })
}

/// A label for each row of both columns. Numbers that are equal in one of the columns get the same label in both.
fn ranks(own: &Numbers, model: &Numbers, row_count: usize) -> (Vec<u64>, Vec<u64>) {
    let mut own_labels = vec![0; row_count];
    let mut model_labels = vec![0; row_count];
    let mut rank = 0;
    let mut previous = None;
    for (&(own_number, own_row), &(model_number, model_row)) in own.sorted.iter().zip(&model.sorted) {
        if previous.is_none_or(|(one, other)| differ(one, own_number) && differ(other, model_number)) {
            rank += 1;
        }
        previous = Some((own_number, model_number));
        own_labels[own_row] = rank;
        model_labels[model_row] = rank;
    }
    (own_labels, model_labels)
}

fn differ(one: f64, other: f64) -> bool {
    (one - other).abs() > one.abs().max(other.abs()) * DOUBLE_ERROR
}

/// The sets of columns in `other` that together have the letters of `whole`, each with the labels of its rows.
fn parts_of(whole: &Column, other: &Columns<'_>) -> Vec<(Vec<usize>, Vec<u64>)> {
    // 15 is not 1 and 5.
    if whole.numbers.is_some() || other.all.len() < 2 {
        return Vec::new();
    }
    let wanted = sum(whole.letters().iter().copied());
    let totals: Vec<u64> = other.all.iter().take(MOST_COLUMNS).map(|it| sum(it.letters().iter().copied())).collect();

    let mut found = Vec::new();
    let mut unfinished = vec![Vec::<usize>::new()];
    while let Some(parts) = unfinished.pop() {
        if parts.len() > 1 && sum(parts.iter().map(|part| totals[*part])) == wanted {
            let labels = (0..other.row_count).map(|row| sum(parts.iter().map(|part| other.all[*part].letters()[row])));
            found.push((parts.clone(), labels.collect()));
        }
        if parts.len() < MOST_PARTS {
            let next = parts.last().map_or(0, |last| last + 1);
            unfinished.extend((next..totals.len()).map(|part| [&parts[..], &[part]].concat()));
        }
    }
    found
}
