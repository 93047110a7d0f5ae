//! Among queries without the model's rows, finds the one that was probably meant to have them.

use std::collections::HashSet;
use std::hash::Hash;

use labrun_lab::results::{Difference, Query};
use labrun_lab::{Text, text};

use crate::answers::Answer;
use crate::compare::{Fit, LOOSE, Tolerance, compare, explain};

/// A query that has failed has no values, so its words count in their place, and for at least this share of the model's.
const LIKENESS_WITHOUT_VALUES: f64 = 0.25;
/// The most characters of a query in a message.
const LONGEST_QUOTE: usize = 100;

fn words(text: &str) -> HashSet<String> {
    let words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
    words.filter(|word| word.len() > 2).map(str::to_lowercase).collect()
}

/// From 0 for nothing in common to 1 for equal sets.
fn overlap<T: Eq + Hash>(one: &HashSet<T>, other: &HashSet<T>) -> f64 {
    let common = one.intersection(other).count();
    common as f64 / (one.len() + other.len() - common).max(1) as f64
}

/// From 0 for queries without a common word to 1 for those with the same words.
pub(crate) fn common_words(one: &str, other: &str) -> f64 {
    overlap(&words(one), &words(other))
}

/// The words of the models of all tasks of a file.
pub(crate) struct Models(Vec<HashSet<String>>);

impl Models {
    pub fn new<'a>(texts: impl Iterator<Item = &'a str>) -> Models {
        Models(texts.map(words).collect())
    }

    /// The place of the model that is more like a query than any other, and has most words in common with it.
    pub fn most_similar(&self, query: &str) -> Option<usize> {
        let own = words(query);
        let mut shares: Vec<(usize, f64)> = self.0.iter().map(|model| overlap(&own, model)).enumerate().collect();
        shares.sort_by(|one, other| other.1.total_cmp(&one.1));
        match shares[..] {
            [(place, best), (_, second), ..] if best > second && best > 0.5 => Some(place),
            _ => None,
        }
    }
}

/// More for a query that is more like the model, in its words and in its result.
pub(crate) fn likeness(answer: &Answer, fit: &Fit, model: &Answer) -> f64 {
    let of_text = common_words(&answer.query.text, &model.query.text);
    let of_result = match fit {
        _ if answer.query.error.is_some() => of_text.max(LIKENESS_WITHOUT_VALUES),
        Fit::Rows(_) if fit.is_loose() => 1.0,
        Fit::Rows(_) => 100.0,
        Fit::Wrong(Difference::Values) => overlap(answer.values(), model.values()),
        Fit::Wrong(form) if *form == Difference::ExtraColumns || LOOSE.contains(form) => 1.0,
        Fit::Wrong(_) => 3.0,
    };
    of_result + 2.0 * of_text
}

/// Names a query at its `place`, and says what is wrong with it.
pub fn introduced(place: &str, query: &Query, why: &Text) -> Text {
    let mut quote = query.text.split_whitespace().collect::<Vec<_>>().join(" ").replace('`', "'");
    if let Some((end, _)) = quote.char_indices().nth(LONGEST_QUOTE) {
        quote.replace_range(end.., "…");
    }
    text!("ближе всего запрос в {place}, `{quote}`: {why}", "the nearest query is at {place}, `{quote}`: {why}")
}

/// The nearest of some stored queries.
#[derive(Debug)]
pub struct Nearest {
    /// The query.
    pub query: Query,
    /// How it differs from the model, with the same in words.
    pub difference: Option<(Difference, Text)>,
}

/// For a lab that compares the rows with its own conditions, and so states no rules.
pub fn among(queries: Vec<Query>, model: &Query) -> Option<Nearest> {
    let wanted = Answer::of(model.clone());
    let mut best: Option<(f64, Answer, Fit)> = None;
    for answer in queries.into_iter().map(Answer::of) {
        let fit = match compare(&answer.query, model, &Tolerance::default()) {
            Fit::Rows(forms) if forms == [Difference::MissingColumns] => Fit::Wrong(Difference::MissingColumns),
            loose if loose.is_loose() => Fit::Wrong(Difference::Values),
            Fit::Rows(forms) => forms.first().map_or(Fit::EXACT, |form| Fit::Wrong(*form)),
            wrong => wrong,
        };
        let likeness = likeness(&answer, &fit, &wanted);
        if best.as_ref().is_none_or(|(best, ..)| likeness > *best) {
            best = Some((likeness, answer, fit));
        }
    }

    let (_, answer, fit) = best?;
    let difference = match fit {
        Fit::Wrong(difference) => Some((difference, explain(&answer.query, model, &[difference]))),
        Fit::Rows(_) => None,
    };
    Some(Nearest { query: answer.query, difference })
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
    fn a_query_resembles_a_model_only_if_that_is_clear() {
        let texts =
            ["SELECT DISTINCT city FROM orders", "SELECT max(amount) FROM orders", "SELECT min(amount) FROM orders"];
        let models = Models::new(texts.into_iter());
        assert_eq!(models.most_similar("select city from orders"), Some(0));
        assert_eq!(models.most_similar("SELECT amount FROM orders"), None);
        assert_eq!(models.most_similar("SELECT city FROM towns WHERE size > 9"), None);
    }

    #[test]
    fn the_error_of_another_task_is_not_the_nearest() {
        let model = query(0, "SELECT max(amount) FROM orders WHERE is_paid", Some(9));
        let queries = [
            query(1, "SELECT city FROM orders GROUP city", None),
            query(2, "SELECT max(amount) FROM orders", Some(12)),
            query(3, "SELECT max(amount) FROM orders WHERE is_paid =", None),
            query(4, "TABLE best", Some(9)),
        ];
        for count in 2..=4 {
            let nearest = among(queries[..count].to_vec(), &model).unwrap();
            assert_eq!((nearest.query.line, nearest.difference.is_none()), (count, count == 4));
        }
    }
}
