//! A query that has the model's rows in only some columns: it lacks the others, or shows something else in their place.

use std::collections::BTreeSet;

use labrun_lab::results::{Difference, Query};

use super::RowOrder;
use super::column::Columns;
use super::cover::Cover;
use super::links::{self, Link};
use crate::outputs::{computed_columns, has_star};

/// The links with which the rows agree, as many as can be added one by one.
fn widest_cover<'l>(links: &'l [Link], own: &Columns<'_>, model: &Columns<'_>) -> Cover<'l> {
    // Two columns of small numbers can have the same values by chance, so the names decide first.
    let mut links: Vec<&Link> = links.iter().collect();
    links.sort_by_key(|link| names(own, &link.own) != names(model, &link.model));

    let mut cover = Cover::empty(model.row_count);
    for link in links {
        if let Some(wider) = cover.with(link) {
            cover = wider;
        }
    }
    cover
}

fn names<'q>(columns: &Columns<'q>, places: &[usize]) -> Vec<&'q str> {
    places.iter().filter_map(|place| Some(columns.query.columns.get(*place)?.as_str())).collect()
}

/// The differences of such a query. `None` if it has too little in common with the model, or has wrong values.
pub(super) fn forms(
    links: &[Link],
    own: &Columns<'_>,
    model: &Columns<'_>,
    order: &RowOrder,
) -> Option<BTreeSet<Difference>> {
    let cover = widest_cover(links, own, model);
    let (covered, lacking): (Vec<usize>, Vec<usize>) = (0..model.all.len()).partition(|place| cover.has_model(*place));
    let further: Vec<usize> = (0..own.all.len()).filter(|place| !cover.has_own(*place)).collect();
    if covered.is_empty() || lacking.is_empty() {
        return None;
    }

    let mut forms = cover.forms(own, model, order)?;
    if further.is_empty() {
        forms.insert(Difference::MissingColumns);
        return Some(forms);
    }

    // The same column with other values is a mistake. But many tables have an `id`.
    let further_names = names(own, &further);
    if names(model, &lacking).iter().any(|name| *name != "id" && further_names.contains(name)) {
        return None;
    }
    // So is a count in place of a sum.
    let computed = computed_columns(model.query);
    let own_computed = computed_columns(own.query);
    if lacking.iter().any(|place| computed.contains(place)) && further.iter().any(|place| own_computed.contains(place))
    {
        return None;
    }

    if lacks_too_much(model.query, &lacking) {
        return None;
    }
    forms.insert(Difference::OtherColumns);
    Some(forms)
}

/// Whether the other columns of the model say too little: they are fewer, and it computes none of them. A model with `*` does
/// not tell which columns the task wants.
pub(crate) fn lacks_too_much(model: &Query, lacking: &[usize]) -> bool {
    2 * lacking.len() > model.columns.len()
        && computed_columns(model).iter().all(|place| lacking.contains(place))
        && !has_star(&model.text)
}

/// The places of the model's columns that a query lacks; `None` if it has another number of rows.
pub(crate) fn lacking_columns(query: &Query, model: &Query) -> Option<Vec<usize>> {
    if query.rows.len() != model.rows.len() {
        return None;
    }
    let (own, wanted) = Columns::of_pair(query, model);
    let links = links::find(&own, &wanted, false);
    let cover = widest_cover(&links, &own, &wanted);
    Some((0..wanted.all.len()).filter(|place| !cover.has_model(*place)).collect())
}
