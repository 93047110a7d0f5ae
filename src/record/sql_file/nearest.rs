//! Looks through a file's queries for one with the model's rows, or else for the one that was probably meant to have them.

use std::collections::HashSet;
use std::hash::Hash;

use labrun_lab::results::{Difference, OtherData, Query};
use labrun_lab::{Text, text};

use super::difference::{Mismatch, Tolerance, comparable, compare};

/// A query that has failed has no values, so its words count in their place, and for at least this share of the model's.
const LIKENESS_WITHOUT_VALUES: f64 = 0.25;
/// More than any query with other rows can have.
const LIKENESS_OF_SAME_ROWS: f64 = 100.0;
/// The most characters of a query in a message.
const LONGEST_QUOTE: usize = 100;

fn words(query: &Query) -> HashSet<String> {
    let words = query.text.split(|c: char| !c.is_alphanumeric() && c != '_');
    words.filter(|word| word.len() > 2).map(str::to_lowercase).collect()
}

fn values(query: &Query) -> HashSet<Option<String>> {
    query.rows.iter().flatten().map(comparable).collect()
}

fn quote(query: &Query) -> String {
    let text = Vec::from_iter(query.text.split_whitespace()).join(" ").replace('`', "'");
    match text.char_indices().nth(LONGEST_QUOTE) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

/// From 0 for nothing in common to 1 for equal sets.
fn overlap<T: Eq + Hash>(one: &HashSet<T>, other: &HashSet<T>) -> f64 {
    one.intersection(other).count() as f64 / one.union(other).count().max(1) as f64
}

#[derive(Debug)]
struct Candidate {
    query: Query,
    mismatch: Option<Mismatch>,
    other_data: Option<OtherData>,
    likeness: f64,
}

/// The best query so far.
#[derive(Debug)]
pub struct Search {
    /// The instructor's query with all its rows.
    pub model: Query,
    /// What the task leaves open.
    pub tolerance: Tolerance,
    best: Option<Candidate>,
}

impl Search {
    /// No query was seen yet.
    pub fn new(model: Query, tolerance: Tolerance) -> Search {
        Search { model, tolerance, best: None }
    }

    /// Considers the next query.
    pub fn add(&mut self, query: Query) {
        let mismatch = match &query.error {
            Some(error) => Some(Mismatch { difference: Difference::Values, text: Text::Same(error.clone()) }),
            None => compare(&query, &self.model, &self.tolerance),
        };
        self.add_compared(query, mismatch, None);
    }

    /// The same for a query that was compared already, and perhaps tried on other data.
    pub fn add_compared(&mut self, query: Query, mismatch: Option<Mismatch>, other_data: Option<OtherData>) {
        let likeness_of_text = overlap(&words(&query), &words(&self.model));
        let likeness_of_result = match mismatch.as_ref().map(|it| it.difference) {
            None if other_data.as_ref().and_then(OtherData::example).is_none() => f64::INFINITY,
            // The query of another task can have these rows by chance, so the words decide among such queries.
            None | Some(Difference::OtherData) => LIKENESS_OF_SAME_ROWS,
            _ if query.error.is_some() => likeness_of_text.max(LIKENESS_WITHOUT_VALUES),
            Some(Difference::Values) => overlap(&values(&query), &values(&self.model)),
            Some(Difference::ExtraColumns | Difference::MissingColumns) => 1.0,
            Some(Difference::RowOrder | Difference::ColumnOrder) => 3.0,
        };

        let likeness = likeness_of_result + 2.0 * likeness_of_text;
        if self.best.as_ref().is_none_or(|best| likeness > best.likeness) {
            self.best = Some(Candidate { query, mismatch, other_data, likeness });
        }
    }

    /// Whether no later query can be better.
    pub fn is_finished(&self) -> bool {
        self.best.as_ref().is_some_and(|best| best.likeness.is_infinite())
    }

    /// What the nearest query did on other data, if it has the model's rows.
    pub fn other_data(&self) -> Option<&OtherData> {
        self.best.as_ref()?.other_data.as_ref()
    }

    /// Whether a query has the model's rows.
    pub fn has_match(&self) -> bool {
        self.best.as_ref().is_some_and(|best| best.mismatch.is_none())
    }

    /// That query, or else the nearest one.
    pub fn nearest(&self) -> Option<&Query> {
        Some(&self.best.as_ref()?.query)
    }

    /// How the nearest query differs.
    pub fn difference(&self) -> Option<Difference> {
        Some(self.best.as_ref()?.mismatch.as_ref()?.difference)
    }

    /// The nearest query and what is wrong with it. This never quotes the model's text.
    pub fn explanation(&self, file: &str) -> Option<Text> {
        let Candidate { query, mismatch, .. } = self.best.as_ref()?;
        let why = &mismatch.as_ref()?.text;
        Some(text!(
            "ближе всего запрос в {file}:{}, `{}`: {why}",
            "the nearest query is at {file}:{}, `{}`: {why}",
            query.line,
            quote(query)
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn query(line: usize, text: &str, value: Option<i64>) -> Query {
        let rows = Vec::from_iter(value.map(|value| vec![value.into()]));
        let error = value.is_none().then(|| "syntax error".to_owned());
        Query { line, text: text.into(), columns: vec!["n".into()], count: rows.len() as u64, rows, error }
    }

    #[test]
    fn the_error_of_another_task_is_not_the_nearest() {
        let mut search =
            Search::new(query(0, "SELECT max(amount) FROM orders WHERE is_paid", Some(9)), Tolerance::default());
        search.add(query(1, "SELECT city FROM orders GROUP city", None));
        search.add(query(2, "SELECT max(amount) FROM orders", Some(12)));
        assert_eq!(search.nearest().unwrap().line, 2);

        search.add(query(3, "SELECT max(amount) FROM orders WHERE is_paid =", None));
        assert!(search.nearest().unwrap().line == 3 && !search.has_match());
        search.add(query(4, "TABLE best", Some(9)));
        assert!(search.has_match() && search.explanation("a.sql").is_none());
    }
}
