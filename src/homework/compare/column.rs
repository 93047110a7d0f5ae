//! The columns of a result, with what the search for their counterparts needs.

use std::cell::OnceCell;
use std::hash::{DefaultHasher, Hash, Hasher};

use labrun_lab::results::Query;
use serde_json::Value;

use super::comparable;
use crate::lexemes::lexemes;
use crate::rows::written;

/// The words and signs with which a query can round.
const ROUNDING: [&str; 5] = ["round", "cast", "::", "to_char", "format"];
/// The decimals of a number that is written with an exponent.
const ALL_DECIMALS: usize = 17;

/// A number that is equal for equal values.
pub(super) fn label(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// A number that is equal for the same labels in any order.
pub(super) fn sum(labels: impl IntoIterator<Item = u64>) -> u64 {
    labels.into_iter().fold(0, u64::wrapping_add)
}

pub(super) struct Columns<'q> {
    pub all: Vec<Column>,
    pub row_count: usize,
    pub query: &'q Query,
}

pub(super) struct Column {
    /// The cells as the server has sent them.
    pub cells: Vec<Option<String>>,
    /// For each cell, the label of its comparable form.
    pub labels: Vec<u64>,
    /// `None` unless all cells are numbers or NULL.
    pub numbers: Option<Numbers>,
    letters: OnceCell<Vec<u64>>,
    in_lower_case: OnceCell<Vec<u64>>,
}

pub(super) struct Numbers {
    /// Each number with its row, the smallest first.
    pub sorted: Vec<(f64, usize)>,
    /// The most decimals that one of them shows.
    pub decimals: usize,
}

impl<'q> Columns<'q> {
    /// The columns of a student's query, and those of the model.
    pub fn of_pair(query: &'q Query, model: &'q Query) -> (Columns<'q>, Columns<'q>) {
        // pgAdmin shows a boolean as `true`, so students also write that word. A model that has such words means them.
        let has_words = model.rows.iter().flatten().any(|cell| boolean(cell).is_some());
        (Columns::of(query, !has_words), Columns::of(model, false))
    }

    fn of(query: &'q Query, reads_booleans: bool) -> Columns<'q> {
        let mut all = Vec::new();
        for place in 0..query.rows.first().map_or(0, Vec::len) {
            let mut cells = Vec::new();
            let mut labels = Vec::new();
            for row in &query.rows {
                let cell = row.get(place).unwrap_or(&Value::Null);
                cells.push(written(cell));
                labels.push(match boolean(cell) {
                    Some(letter) if reads_booleans => label(Some(letter)),
                    _ => label(comparable(cell).as_deref()),
                });
            }
            all.push(Column {
                numbers: Numbers::of(&cells),
                cells,
                labels,
                letters: OnceCell::new(),
                in_lower_case: OnceCell::new(),
            });
        }
        Columns { all, row_count: query.rows.len(), query }
    }

    /// Whether the query has a word with which it can round.
    pub fn may_round(&self) -> bool {
        lexemes(&self.query.text).iter().any(|lexeme| lexeme.is(&ROUNDING))
    }
}

/// PostgreSQL's letter for the word `true` or `false`.
fn boolean(cell: &Value) -> Option<&'static str> {
    let text = cell.as_str()?;
    ["true", "false"].into_iter().find(|word| text.eq_ignore_ascii_case(word)).map(|word| &word[..1])
}

impl Column {
    /// For each cell, a label of its letters and digits in any order. That of joined cells is the sum of theirs.
    pub fn letters(&self) -> &[u64] {
        self.letters
            .get_or_init(|| self.cells.iter().map(|cell| letters(cell.as_deref().unwrap_or_default())).collect())
    }

    /// For each cell, a label of its text in lower case.
    pub fn in_lower_case(&self) -> &[u64] {
        let cells = self.cells.iter();
        self.in_lower_case.get_or_init(|| cells.map(|cell| label(cell.as_deref().map(str::to_lowercase))).collect())
    }

    /// For each cell, a label of its words in any order. `None` if no cell has several.
    pub fn words(&self) -> Option<Vec<u64>> {
        let mut has_several = false;
        let mut labels = Vec::new();
        for cell in &self.cells {
            let pieces = cell.as_deref().unwrap_or_default().split(|c: char| c.is_whitespace() || ",;|()".contains(c));
            let words: Vec<&str> = pieces.filter(|piece| piece.contains(char::is_alphanumeric)).collect();
            has_several |= words.len() > 1;
            labels.push(sum(words.into_iter().map(label)));
        }
        has_several.then_some(labels)
    }
}

fn letters(text: &str) -> u64 {
    let mut total = 0_u64;
    for letter in text.chars().filter(|c| c.is_alphanumeric()) {
        // Without the mixing, `ad` and `bc` would have the same sum.
        let spread = u64::from(letter).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        total = total.wrapping_add((spread ^ (spread >> 29)).wrapping_mul(0xbf58_476d_1ce4_e5b9));
    }
    total
}

impl Numbers {
    fn of(cells: &[Option<String>]) -> Option<Numbers> {
        let mut numbers = Numbers { sorted: Vec::new(), decimals: 0 };
        for (row, cell) in cells.iter().enumerate() {
            let Some(text) = cell.as_deref().map(str::trim) else { continue };
            let number = text.parse::<f64>().ok().filter(|number| number.is_finite())?;
            let decimals = match text.split_once('.') {
                _ if text.contains('e') => ALL_DECIMALS,
                Some((_, fraction)) => fraction.len(),
                None => 0,
            };
            numbers.decimals = numbers.decimals.max(decimals);
            numbers.sorted.push((number, row));
        }
        numbers.sorted.sort_by(|one, other| one.0.total_cmp(&other.0));
        Some(numbers)
    }
}
