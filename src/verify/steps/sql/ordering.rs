//! Finds the other results that a model can have if rows tie in an `ORDER BY`. It is run again with added sort keys.

use super::lexemes::{Class, Lexeme, lexemes};
use super::words::is_query;
use labrun_lab::results::Query;
use labrun_record::sql_file::{RowOrder, Ties, Tolerance, compare};

/// The most rows after the model's `LIMIT` that can tie with its last one.
const MAX_TIED: u64 = 10_000;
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

/// The query with the first column as a further sort key of each subquery that has `ORDER BY` and `LIMIT`.
fn with_keys_in_subqueries(text: &str, all: &[Lexeme], direction: &str) -> Option<String> {
    let mut changed = text.to_owned();
    for (place, bound) in all.iter().enumerate().rev() {
        if bound.depth == 0 || !bound.is(&["limit", "offset", "fetch"]) {
            continue;
        }
        let subquery = all[..place].iter().rev().take_while(|lexeme| lexeme.depth >= bound.depth);
        let mut clauses = subquery.filter(|it| it.depth == bound.depth && it.is(&["order", "limit", "offset"]));
        if clauses.next().is_some_and(|previous| previous.is(&["order"])) {
            changed.insert_str(bound.at, &format!(", 1 {direction} "));
        }
    }
    (changed != text).then_some(changed)
}

/// The results that a model could have had instead of its own.
#[derive(Default)]
pub(super) struct Alternatives {
    ties: Option<Ties>,
    /// Its results if its subqueries break their ties in other ways.
    of_subqueries: Vec<Query>,
}

impl Alternatives {
    /// The queries that show them.
    pub fn queries(model: &Query) -> Vec<String> {
        if !is_query(&model.text) {
            return Vec::new();
        }
        let all = lexemes(&model.text);
        let mut queries = Vec::new();
        if let Some(ordering) = Ordering::of(&all) {
            queries.extend(DIRECTIONS.map(|direction| ordering.with_all_keys(model, direction)));
        }
        queries.extend(DIRECTIONS.iter().filter_map(|direction| with_keys_in_subqueries(&model.text, &all, direction)));
        queries
    }

    /// `results` are those of [`Alternatives::queries`]; none for a query that has failed.
    pub fn new(model: &Query, results: Vec<Option<Query>>, tolerance: &Tolerance) -> Alternatives {
        let mut results = results.into_iter();
        let mut ties = None;
        if let Some(ordering) = Ordering::of(&lexemes(&model.text))
            && let (Some(Some(ascending)), Some(Some(descending))) = (results.next(), results.next())
        {
            ties = Some(Ties::new(&ascending, &descending, ordering.offset as usize, &tolerance.rows));
        }
        let is_complete = |result: &Query| result.rows.len() as u64 == result.count;
        Alternatives { ties, of_subqueries: results.flatten().filter(is_complete).collect() }
    }

    /// Whether the query, which has as many rows as the model, has one of these results.
    pub fn include(&self, query: &Query, model: &Query, tolerance: &Tolerance) -> bool {
        let closest = self.ties.as_ref().and_then(|ties| ties.closest(model, query));
        closest.iter().chain(&self.of_subqueries).any(|possible| compare(query, possible, tolerance).is_none())
    }

    /// Whether the query has the model's rows, and all that tie with the last one.
    pub fn include_with_ties(&self, query: &Query, model: &Query, tolerance: &Tolerance) -> bool {
        let count = self.ties.as_ref().and_then(|ties| ties.count_with_ties(model.count));
        count == Some(query.count) && self.include(query, model, tolerance)
    }

    /// Whether a tie in a subquery decides which rows the model has.
    pub fn depend_on_subquery(&self, model: &Query) -> bool {
        let any_order = Tolerance { rows: RowOrder::Any, ..Tolerance::default() };
        self.of_subqueries.iter().any(|other| compare(other, model, &any_order).is_some())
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
        ] {
            assert_eq!(descending(model).as_deref(), Some(expected));
        }
        for model in [
            "SELECT 'order by' AS \"limit\", rank() OVER (ORDER BY b) FROM t",
            "SELECT * FROM (TABLE t ORDER BY b) AS s LIMIT 3",
            "TABLE t ORDER BY b OFFSET 1 + 1",
            "WITH gone AS (DELETE FROM t RETURNING *) TABLE gone ORDER BY b",
        ] {
            assert_eq!(descending(model), None, "{model}");
        }
    }
}
