//! Chooses links that cover all columns of the model, so that the rows of both results agree.

use std::collections::{BTreeSet, HashMap};

use labrun_lab::results::Difference;

use super::column::{Column, Columns, label};
use super::links::Link;
use super::{Fit, RowOrder, Tolerance};

/// The most cells that the search looks at. Only columns with the same values need more than one try each.
const MAX_WORK: usize = 4_000_000;
const MAX_STEPS: usize = 10_000;

/// Links without a column in common, with which the rows agree so far.
pub(super) struct Cover<'l> {
    links: Vec<&'l Link>,
    /// For each row, one label for all these links.
    own_labels: Vec<u64>,
    model_labels: Vec<u64>,
}

impl<'l> Cover<'l> {
    pub fn empty(row_count: usize) -> Cover<'l> {
        Cover { links: Vec::new(), own_labels: vec![0; row_count], model_labels: vec![0; row_count] }
    }

    pub fn has_own(&self, column: usize) -> bool {
        self.links.iter().any(|link| link.own.contains(&column))
    }

    pub fn has_model(&self, column: usize) -> bool {
        self.links.iter().any(|link| link.model.contains(&column))
    }

    /// `None` if the link has a column that is used already, or the rows do not agree with it.
    pub fn with(&self, link: &'l Link) -> Option<Cover<'l>> {
        if link.own.iter().any(|it| self.has_own(*it)) || link.model.iter().any(|it| self.has_model(*it)) {
            return None;
        }

        let own_labels = combined(&self.own_labels, &link.own_labels);
        let model_labels = combined(&self.model_labels, &link.model_labels);
        if sorted(&own_labels) != sorted(&model_labels) {
            return None;
        }
        Some(Cover { links: [&self.links[..], &[link]].concat(), own_labels, model_labels })
    }

    /// For each row of the query, the model's row that it stands for.
    fn counterparts(&self) -> Vec<usize> {
        let mut unused = HashMap::<u64, Vec<usize>>::new();
        for (row, label) in self.model_labels.iter().enumerate().rev() {
            unused.entry(*label).or_default().push(row);
        }
        self.own_labels.iter().filter_map(|label| unused.get_mut(label)?.pop()).collect()
    }

    /// The differences of form with these links. `None` if joined cells only have the same letters as their parts.
    pub fn forms(&self, own: &Columns<'_>, model: &Columns<'_>, order: &RowOrder) -> Option<BTreeSet<Difference>> {
        let counterparts = self.counterparts();
        if !self.links.iter().all(|link| has_whole_parts(link, own, model, &counterparts)) {
            return None;
        }

        let mut forms: BTreeSet<Difference> = self.links.iter().filter_map(|link| link.form).collect();
        if !(0..own.all.len()).all(|column| self.has_own(column)) {
            forms.insert(Difference::ExtraColumns);
        }
        let mut links = self.links.clone();
        links.sort_by_key(|link| link.model.first());
        if !links.is_sorted_by_key(|link| link.own.first()) {
            forms.insert(Difference::ColumnOrder);
        }
        if let RowOrder::By(keys) = order
            && !keys.iter().all(|key| !self.has_model(*key) || self.is_in_order(model, *key, &counterparts))
        {
            forms.insert(Difference::RowOrder);
        }
        Some(forms)
    }

    /// Whether each row has the value in the column `key` that the model has at its place.
    fn is_in_order(&self, model: &Columns<'_>, key: usize, counterparts: &[usize]) -> bool {
        // Numbers that are rounded to the same one can change places.
        let of_link = self.links.iter().find(|link| link.model == [key]).map(|link| &link.model_labels);
        let Some(labels) = of_link.or(model.all.get(key).map(|column| &column.labels)) else { return true };
        counterparts.iter().zip(labels).all(|(counterpart, wanted)| labels[*counterpart] == *wanted)
    }
}

fn combined(earlier: &[u64], next: &[u64]) -> Vec<u64> {
    earlier.iter().zip(next).map(label).collect()
}

fn sorted(labels: &[u64]) -> Vec<u64> {
    let mut labels = labels.to_vec();
    labels.sort_unstable();
    labels
}

/// Whether each joined cell of a link contains its parts as they are.
fn has_whole_parts(link: &Link, own: &Columns<'_>, model: &Columns<'_>, counterparts: &[usize]) -> bool {
    let mut rows = counterparts.iter().copied().enumerate();
    match (&link.own[..], &link.model[..]) {
        ([_], [_]) => true,
        ([whole], parts) => rows.all(|(own_row, model_row)| {
            parts.iter().all(|part| text(&own.all[*whole], own_row).contains(text(&model.all[*part], model_row)))
        }),
        (parts, [whole]) => rows.all(|(own_row, model_row)| {
            parts.iter().all(|part| text(&model.all[*whole], model_row).contains(text(&own.all[*part], own_row)))
        }),
        _ => false,
    }
}

/// Joining drops the spaces at the end of a `char(n)`.
fn text(column: &Column, row: usize) -> &str {
    column.cells[row].as_deref().unwrap_or_default().trim()
}

/// Passes each cover of all the model's columns to `is_enough`, the plainest first, until that returns true.
fn search(links: &[Link], model: &Columns<'_>, mut is_enough: impl FnMut(&Cover<'_>) -> bool) {
    let width = model.all.len();
    if !(0..width).all(|column| links.iter().any(|link| link.model.contains(&column))) {
        return;
    }

    let steps = (MAX_WORK / model.row_count.max(1)).clamp(4 * width, MAX_STEPS.max(4 * width));
    // Each cover has the place of the next link that is tried with it.
    let mut path = vec![(Cover::empty(model.row_count), 0)];
    for _ in 0..steps {
        let Some((cover, next)) = path.last_mut() else { return };
        let Some(column) = (0..width).find(|column| !cover.has_model(*column)) else {
            if is_enough(cover) {
                return;
            }
            path.pop();
            continue;
        };

        let Some(place) = (*next..links.len()).find(|place| links[*place].model.contains(&column)) else {
            path.pop();
            continue;
        };
        *next = place + 1;
        if let Some(longer) = cover.with(&links[place]) {
            path.push((longer, 0));
        }
    }
}

/// The best way in which the query has the model's rows, if there is any.
pub(super) fn best_fit(
    links: &[Link],
    own: &Columns<'_>,
    model: &Columns<'_>,
    removed: Option<Difference>,
    tolerance: &Tolerance,
) -> Option<Fit> {
    let mut best: Option<Fit> = None;
    search(links, model, |cover| {
        let Some(mut forms) = cover.forms(own, model, &tolerance.rows) else { return false };
        forms.extend(removed);
        let fit = tolerance.fit(forms);
        if best.as_ref().is_none_or(|best| fit.distance() < best.distance()) {
            best = Some(fit);
        }
        best == Some(Fit::EXACT)
    });
    best
}
