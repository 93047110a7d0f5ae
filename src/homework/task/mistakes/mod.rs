//! Finds a mistake in the text of a query whose rows are not the model's. It asks only for what any reading of the task needs.
//!
//! The queries are not parsed. In doubt, there is no mistake, and the instructor looks at the query.

mod conditions;
mod joins;

pub(super) use self::joins::{KEYS, Keys};
use crate::lexemes::{Lexeme, has_any, lexemes};

/// The aggregates that no sorting can replace.
const AGGREGATES: [&str; 3] = ["count", "sum", "avg"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mistake {
    /// It lacks one of the model's conditions, or has another constant in it.
    MissingCondition,
    /// It takes the rows on the other side of a limit.
    ReversedCondition,
    /// It counts where the model sums, averages another column, or computes nothing.
    OtherAggregate,
    /// It takes its first rows without sorting them, or from the other end.
    OtherEnd,
    /// It joins on the keys of different things.
    UnrelatedKeys,
    /// It has a table without a condition that joins it.
    MissingJoin,
}

pub(super) fn find(query: &str, model: &str, keys: &Keys) -> Option<Mistake> {
    let own = &lexemes(query);
    let model = &lexemes(model);
    if conditions::is_one_missing(own, model) {
        Some(Mistake::MissingCondition)
    } else if conditions::is_one_reversed(own, model) {
        Some(Mistake::ReversedCondition)
    } else if has_other_aggregate(own, model) {
        Some(Mistake::OtherAggregate)
    } else if takes_other_end(own, model) {
        Some(Mistake::OtherEnd)
    } else if keys.joins_unrelated(own, model) {
        Some(Mistake::UnrelatedKeys)
    } else if joins::lacks_condition(own) && !joins::lacks_condition(model) {
        Some(Mistake::MissingJoin)
    } else {
        None
    }
}

fn has_name(all: &[Lexeme], name: &str) -> bool {
    all.iter().any(|lexeme| lexeme.is_name() && lexeme.text == name)
}

/// Whether the model has aggregates, and the query has none of them. A task of two parts can have two.
fn has_other_aggregate(own: &[Lexeme], model: &[Lexeme]) -> bool {
    let mut has_aggregate = false;
    for (place, [function, opening]) in model.array_windows().enumerate() {
        if !function.is(&AGGREGATES) || !opening.is(&["("]) {
            continue;
        }
        has_aggregate = true;

        let length = model[place + 2..].iter().take_while(|lexeme| lexeme.depth > opening.depth).count();
        if computes(own, &function.text, &model[place + 2..][..length]) {
            return false;
        }
    }
    has_aggregate
}

/// Whether a query can compute this aggregate of this argument.
fn computes(own: &[Lexeme], function: &str, argument: &[Lexeme]) -> bool {
    // `sum(CASE … THEN 1 END)` counts.
    if function == "count" || has_any(argument, &["case"]) {
        return has_any(own, &["count", function]) || (has_any(own, &["sum"]) && has_any(own, &["case"]));
    }

    let has_function = has_any(own, &[function]) || (has_any(own, &["sum"]) && has_any(own, &["/"]));
    let mut pieces = argument.split(|lexeme| !lexeme.is_name() && !lexeme.is(&["."]));
    has_function && pieces.any(|piece| piece.last().is_some_and(|column| has_name(own, &column.text)))
}

/// For a query with a `LIMIT`: whether it is sorted, and then whether its first key descends.
fn first_rows(all: &[Lexeme]) -> Option<Option<bool>> {
    let outer: Vec<&Lexeme> = all.iter().filter(|lexeme| lexeme.depth == 0).collect();
    outer.iter().find(|lexeme| lexeme.is(&["limit", "fetch"]))?;
    let Some(order) = outer.iter().position(|lexeme| lexeme.is(&["order"])) else { return Some(None) };
    let key: Vec<&&Lexeme> = outer[order..].iter().take_while(|lexeme| !lexeme.is(&[","])).collect();
    let is_negated = key.get(2).is_some_and(|first| first.is(&["-"]));
    Some(Some(key.iter().any(|lexeme| lexeme.is(&["desc"])) != is_negated))
}

fn takes_other_end(own: &[Lexeme], model: &[Lexeme]) -> bool {
    // A subquery can have chosen the rows.
    if own.iter().filter(|lexeme| lexeme.is(&["select"])).count() > 1 {
        return false;
    }
    match (first_rows(own), first_rows(model)) {
        (Some(own), Some(Some(descends))) => own != Some(descends),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use labrun_observe::SqlOutput;

    use super::Mistake::*;
    use super::*;

    fn mistake(query: &str, model: &str) -> Option<Mistake> {
        let rows =
            ["books id books", "books shelf shelves", "shelves id shelves", "loans id loans", "loans book books"];
        let rows = rows.map(|row| row.split(' ').map(|cell| Some(cell.to_owned())).collect()).to_vec();
        find(query, model, &Keys::of(&SqlOutput { rows, ..SqlOutput::default() }))
    }

    #[test]
    fn a_condition_can_be_written_in_many_ways_but_not_left_out() {
        let model = "SELECT id FROM books WHERE pages >= 400 AND title LIKE '%Ant%' AND is_lent AND year IS NOT NULL";
        for (condition, expected) in [
            ("pages > 400 AND title ILIKE 'ant%' AND is_lent = true", None),
            ("399 < pages AND title = 'Ants' AND is_lent AND year > 1990", None),
            ("NOT pages < 400 AND title ~ 'Ant' OR is_lent", None),
            ("pages >= 40 AND title LIKE '%Ant%' AND is_lent", Some(MissingCondition)),
            ("pages >= 400 AND title LIKE '%Bee%' AND is_lent", Some(MissingCondition)),
            ("pages >= 400 AND title LIKE '%Ant%'", Some(MissingCondition)),
            ("pages < 400 AND title LIKE '%Ant%' AND is_lent", Some(ReversedCondition)),
        ] {
            assert_eq!(mistake(&format!("SELECT id FROM books WHERE {condition}"), model), expected, "{condition}");
        }
        assert_eq!(mistake("TABLE t WHERE extract(year FROM day) = 2024", "TABLE t WHERE day >= '2024-01-01'"), None);
        assert_eq!(mistake("TABLE t WHERE day > '2023-12-31'", "TABLE t WHERE date_part('year', day) >= 2024"), None);
        assert_eq!(mistake("TABLE t WHERE name LIKE 'The%'", "TABLE t WHERE left(name, 3) = 'The'"), None);
        assert_eq!(mistake("TABLE t WHERE id = 2", "TABLE t WHERE id = 1"), Some(MissingCondition));
    }

    #[test]
    fn a_query_needs_the_models_aggregate_and_its_end_of_the_list() {
        let model = "SELECT shelf, avg(b.pages) FROM books b GROUP BY 1 ORDER BY 2 DESC LIMIT 3";
        for (query, expected) in [
            ("SELECT shelf, avg(DISTINCT pages) FROM books GROUP BY 1", None),
            ("SELECT shelf, sum(pages) / count(*) FROM books GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 1", None),
            ("SELECT shelf, count(pages) FROM books GROUP BY 1", Some(OtherAggregate)),
            ("SELECT shelf, avg(b.year) FROM books b GROUP BY 1", Some(OtherAggregate)),
            ("SELECT shelf, avg(pages) FROM books GROUP BY 1 ORDER BY 2, 1 DESC LIMIT 3", Some(OtherEnd)),
            ("SELECT shelf, avg(pages) FROM books GROUP BY 1 LIMIT 3", Some(OtherEnd)),
        ] {
            assert_eq!(mistake(query, model), expected, "{query}");
        }
    }

    #[test]
    fn tables_can_be_joined_along_any_foreign_key() {
        let model = "SELECT title FROM books JOIN shelves ON shelves.id = shelf";
        for (tables, expected) in [
            ("books b JOIN loans AS l ON l.book = b.id", None),
            ("books, shelves s WHERE shelf = s.id", None),
            ("books JOIN shelves USING (room)", None),
            ("books b JOIN shelves s ON s.id = b.id", Some(UnrelatedKeys)),
            ("public.loans JOIN shelves ON book = shelves.id", Some(UnrelatedKeys)),
            ("books, shelves WHERE room = 'north'", Some(MissingJoin)),
        ] {
            assert_eq!(mistake(&format!("SELECT title FROM {tables}"), model), expected, "{tables}");
        }
    }
}
