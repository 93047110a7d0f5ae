//! Finds the other results that a model can have if rows tie in an `ORDER BY`. It is run again with added sort keys.

use labrun_lab::results::Query;

use crate::compare::{Fit, Ties, Tolerance, compare, first_rows};
use crate::lexemes::{Class, Lexeme, is_query, lexemes};
use crate::rows::is_complete;

/// The most rows after the model's `LIMIT` that can tie with its last one.
const MAX_TIED: u64 = 10_000;
/// The most columns that are tried as a further key.
const MAX_KEYS: usize = 4;
const DIRECTIONS: [&str; 2] = ["ASC", "DESC"];

/// The end of a query's `ORDER BY`.
struct Ordering {
    /// The byte after its last key.
    end: usize,
    offset: u64,
}

impl Ordering {
    /// That of the outermost query. With only a `LIMIT`, a task means the first rows as they are stored, not any rows.
    fn of(all: &[Lexeme]) -> Option<Ordering> {
        if !all.iter().any(|lexeme| lexeme.depth == 0 && lexeme.is(&["order"])) {
            return None;
        }

        let bounds = all.iter().position(|lexeme| lexeme.depth == 0 && lexeme.is(&["limit", "offset", "fetch"]));
        let (keys, bounds) = all.split_at(bounds.unwrap_or(all.len()));
        let offset = match bounds.iter().position(|lexeme| lexeme.is(&["offset"])) {
            None => 0,
            // An expression has a value that is not known here.
            Some(_) if bounds.iter().any(|lexeme| lexeme.class == Class::Sign) => return None,
            Some(place) => bounds.get(place + 1)?.text.parse().ok()?,
        };
        Some(Ordering { end: keys.last()?.end, offset })
    }

    /// The query without its bounds, and with all its columns as further sort keys.
    fn with_all_keys(&self, model: &Query, direction: &str) -> String {
        let keys: Vec<String> = (1..=model.columns.len()).map(|column| format!("{column} {direction}")).collect();
        let most = self.offset.saturating_add(model.count + MAX_TIED);
        format!("{}, {} LIMIT {most}", &model.text[..self.end], keys.join(", "))
    }
}

/// Whether the outermost query has an `ORDER BY`.
pub(crate) fn is_sorted(query: &str) -> bool {
    lexemes(query).iter().any(|lexeme| lexeme.depth == 0 && lexeme.is(&["order"]))
}

/// The number of rows that the outermost query takes of its sorted ones.
pub(crate) fn limit(query: &str) -> Option<u64> {
    let all = lexemes(query);
    let bound = all.iter().position(|lexeme| lexeme.depth == 0 && lexeme.is(&["limit", "fetch"]))?;
    if Ordering::of(&all)?.offset > 0 {
        return None;
    }
    all[bound..].iter().find(|lexeme| lexeme.class == Class::Number)?.text.parse().ok()
}

/// The lexemes before `place` that belong to the same query, the nearest first, without those in its parentheses.
fn own_before(all: &[Lexeme], place: usize, depth: usize) -> impl Iterator<Item = &Lexeme> {
    let query = all[..place].iter().rev().take_while(move |lexeme| lexeme.depth >= depth);
    query.filter(move |lexeme| lexeme.depth == depth)
}

/// The bytes at which those `ORDER BY` end that choose among rows that tie: with `DISTINCT ON`, or with the `LIMIT` of a
/// subquery.
fn ends_of_choices(text: &str, all: &[Lexeme]) -> Vec<usize> {
    let mut ends = Vec::new();
    for (place, order) in all.iter().enumerate().filter(|(_, lexeme)| lexeme.is(&["order"])) {
        let rest: Vec<&Lexeme> = all[place..].iter().take_while(|lexeme| lexeme.depth >= order.depth).collect();
        let own_rest = || rest.iter().filter(|lexeme| lexeme.depth == order.depth);
        // `WITH TIES` takes all of them, and a further key would remove the ties that it is about.
        if own_rest().any(|lexeme| lexeme.is(&["ties"])) {
            continue;
        }

        let before: Vec<&Lexeme> = own_before(all, place, order.depth).collect();
        let has_distinct_on = before.array_windows().any(|[on, distinct]| distinct.is(&["distinct"]) && on.is(&["on"]));
        let bound = own_rest().find(|lexeme| lexeme.is(&["limit", "offset", "fetch"]));
        match bound {
            Some(bound) if has_distinct_on || order.depth > 0 => ends.push(bound.at),
            None if has_distinct_on => ends.push(rest.last().map_or(text.len(), |last| last.end)),
            _ => {}
        }
    }
    ends.sort_unstable();
    ends
}

/// The query with one more sort key at each of these bytes.
fn with_key(text: &str, ends: &[usize], key: &str) -> String {
    let mut changed = text.to_owned();
    for end in ends.iter().rev() {
        changed.insert_str(*end, &format!(", {key} "));
    }
    changed
}

/// The query with `rank` for `row_number`. Its result is another one if a tie decides a row's number.
fn with_ranks(text: &str, all: &[Lexeme]) -> Option<String> {
    let mut changed = text.to_owned();
    for call in all.iter().rev().filter(|lexeme| lexeme.is(&["row_number"])) {
        changed.replace_range(call.at..call.end, "rank");
    }
    (changed != text).then_some(changed)
}

/// The results that a model could have had instead of its own.
#[derive(Default)]
pub(crate) struct Alternatives {
    ties: Option<Ties>,
    /// Its results if it chooses other rows among those that tie.
    of_choices: Vec<Query>,
    with_ranks: Option<Query>,
}

impl Alternatives {
    /// The queries that show them.
    pub fn queries(model: &Query) -> Vec<String> {
        if !is_query(&model.text) {
            return Vec::new();
        }
        let all = lexemes(&model.text);
        let mut queries: Vec<String> = with_ranks(&model.text, &all).into_iter().collect();
        if let Some(ordering) = Ordering::of(&all) {
            queries.extend(DIRECTIONS.map(|direction| ordering.with_all_keys(model, direction)));
        }

        let ends = ends_of_choices(&model.text, &all);
        if !ends.is_empty() {
            // The number of a subquery's columns is not known. A query with a key beyond them fails, and is ignored.
            for column in (1..=model.columns.len().clamp(2, MAX_KEYS)).rev() {
                queries
                    .extend(DIRECTIONS.map(|direction| with_key(&model.text, &ends, &format!("{column} {direction}"))));
            }
        }
        queries
    }

    /// `results` are those of [`Alternatives::queries`]; none for a query that has failed.
    pub fn new(model: &Query, results: Vec<Option<Query>>, tolerance: &Tolerance) -> Alternatives {
        let all = lexemes(&model.text);
        let mut results = results.into_iter();
        let mut alternatives = Alternatives::default();
        if with_ranks(&model.text, &all).is_some() {
            alternatives.with_ranks = results.next().flatten();
        }
        if let Some(ordering) = Ordering::of(&all)
            && let (Some(Some(ascending)), Some(Some(descending))) = (results.next(), results.next())
        {
            alternatives.ties = Some(Ties::new(&ascending, &descending, ordering.offset as usize, &tolerance.rows));
        }
        alternatives.of_choices = results.flatten().filter(is_complete).collect();
        alternatives
    }

    /// The query's `fit` with the model's own result, or a better one with one of these.
    pub fn best_fit(&self, fit: Fit, query: &Query, model: &Query, tolerance: &Tolerance) -> Fit {
        let first = first_rows(query, model);
        let counted = first.as_ref().unwrap_or(query);
        if counted.count != model.count {
            return fit;
        }
        self.better_fit(fit, query, self.closest(counted, model), tolerance)
    }

    /// The same, but the query can also have all rows that tie with the model's last one.
    pub fn best_fit_with_ties(&self, fit: Fit, query: &Query, model: &Query, tolerance: &Tolerance) -> Fit {
        let with_ties = self.ties.as_ref().and_then(|ties| ties.count_with_ties(model.count));
        let fit = self.best_fit(fit, query, model, tolerance);
        if Some(query.count) != with_ties {
            return fit;
        }
        self.better_fit(fit, query, self.closest(query, model), tolerance)
    }

    fn closest(&self, query: &Query, model: &Query) -> Option<Query> {
        self.ties.as_ref()?.closest(model, query)
    }

    fn better_fit(&self, fit: Fit, query: &Query, closest: Option<Query>, tolerance: &Tolerance) -> Fit {
        let others = closest.iter().chain(&self.of_choices).map(|possible| compare(query, possible, tolerance));
        others.fold(fit, |best, other| if other.distance() < best.distance() { other } else { best })
    }

    /// Whether any rows tie in the model's `ORDER BY`.
    pub fn have_ties(&self) -> bool {
        self.ties.as_ref().is_some_and(Ties::exist)
    }

    /// Whether a tie that the model leaves open decides which rows it has.
    pub fn depend_on_tie(&self, model: &Query) -> bool {
        let mut others = self.of_choices.iter().chain(&self.with_ranks);
        others.any(|other| compare(other, model, &Tolerance::default()) != Fit::EXACT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn descending(text: &str) -> Option<String> {
        let model = Query { text: text.into(), columns: vec![String::new(); 2], count: 3, ..Query::default() };
        Alternatives::queries(&model).pop()
    }

    #[test]
    fn sort_keys_are_added_to_each_order_by() {
        for (model, expected) in [
            ("TABLE t ORDER BY b -- top\nLIMIT 3 OFFSET 2;", "TABLE t ORDER BY b, 1 DESC, 2 DESC LIMIT 10005"),
            ("TABLE t ORDER BY f(b) DESC", "TABLE t ORDER BY f(b) DESC, 1 DESC, 2 DESC LIMIT 10003"),
            ("TABLE t ORDER BY b FETCH FIRST 3 ROWS ONLY", "TABLE t ORDER BY b, 1 DESC, 2 DESC LIMIT 10003"),
            ("SELECT (TABLE u ORDER BY c LIMIT 1 OFFSET 1)", "SELECT (TABLE u ORDER BY c , 1 DESC LIMIT 1 OFFSET 1)"),
            (
                "SELECT DISTINCT ON (a) a, b FROM t ORDER BY a;",
                "SELECT DISTINCT ON (a) a, b FROM t ORDER BY a, 1 DESC ;",
            ),
            ("SELECT row_number() OVER (ORDER BY b) FROM t", "SELECT rank() OVER (ORDER BY b) FROM t"),
        ] {
            assert_eq!(descending(model).as_deref(), Some(expected));
        }
        for model in [
            "SELECT 'order by' AS \"limit\", rank() OVER (ORDER BY b) FROM t",
            "SELECT * FROM (TABLE t ORDER BY b) AS s LIMIT 3",
            "TABLE t ORDER BY b OFFSET 1 + 1",
            "SELECT * FROM (TABLE t ORDER BY b FETCH FIRST 1 ROW WITH TIES) AS s",
            "WITH gone AS (DELETE FROM t RETURNING *) TABLE gone ORDER BY b",
        ] {
            assert_eq!(descending(model), None, "{model}");
        }
    }
}
