//! What the text of a query says about the data that can tell it from a near miss.
//!
//! It is not parsed. A wrong guess only makes a variant less useful, because the server runs the queries.

use std::collections::BTreeSet;

use super::super::lexemes::{Class, Lexeme, lexemes};

/// The words between which a single condition stands.
const SEPARATORS: [&str; 20] = [
    "select",
    "from",
    "where",
    "having",
    "and",
    "or",
    "on",
    "join",
    "group",
    "order",
    "limit",
    "offset",
    "fetch",
    "when",
    "then",
    "else",
    "end",
    "union",
    "except",
    "intersect",
];
/// The largest number that is tried as a number of rows.
const MOST_ROWS: usize = 120;
/// The most conditions of a query that are used.
const MAX_CONDITIONS: usize = 200;

/// Which values fulfil a comparison with a constant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    /// The constant itself, as with `=`, `>=`, `IN` and `BETWEEN`.
    Includes,
    Greater,
    Less,
    /// Those that match it as a pattern.
    Like,
    /// Those that do not match it as a pattern.
    Unlike,
    /// Any other value.
    Excludes,
}

/// The part of a query between two [`SEPARATORS`].
#[derive(Debug, Default)]
pub(super) struct Condition {
    /// `None` if it compares nothing.
    pub operator: Option<Operator>,
    /// The names in it that are those of columns.
    pub columns: Vec<String>,
    pub numbers: Vec<f64>,
    pub texts: Vec<String>,
    /// Whether it multiplies.
    pub has_product: bool,
}

#[derive(Debug, Default)]
pub(super) struct Hints {
    /// The columns that it names.
    pub columns: BTreeSet<String>,
    pub conditions: Vec<Condition>,
    /// The pairs of columns on which it joins.
    pub joins: Vec<(String, String)>,
    /// The numbers with which it may compare a number of rows.
    pub counts: Vec<usize>,
    /// The numbers of rows in its `LIMIT`s.
    pub limits: Vec<usize>,
}

impl Hints {
    /// `known` are the names of all columns.
    pub fn of(query: &str, known: &BTreeSet<&str>) -> Hints {
        let all = lexemes(query);
        let mut hints = Hints::default();
        let mut start = 0;
        let mut is_in_between = false;
        for (place, lexeme) in all.iter().enumerate() {
            if is_name(lexeme) && known.contains(lexeme.text.as_str()) {
                hints.columns.insert(lexeme.text.clone());
            }
            if lexeme.is(&["using"]) {
                let names = all[place + 1..].iter().take_while(|it| !it.is(&[")"])).filter(|it| is_name(it));
                hints.joins.extend(names.map(|name| (name.text.clone(), name.text.clone())));
            }

            if lexeme.is(&["between"]) {
                is_in_between = true;
            } else if lexeme.is(&SEPARATORS) && !std::mem::take(&mut is_in_between) {
                hints.add(&all[start..place], known);
                start = place;
            }
        }
        hints.add(&all[start..], known);
        hints
    }

    fn add(&mut self, part: &[Lexeme], known: &BTreeSet<&str>) {
        let has = |choices: &[&str]| part.iter().any(|lexeme| lexeme.is(choices));
        let mut condition = Condition { operator: operator(part), ..Condition::default() };
        for (place, lexeme) in part.iter().enumerate() {
            let previous = place.checked_sub(1).map(|previous| &part[previous]);
            let is_qualifier = part.get(place + 1).is_some_and(|next| next.is(&[".", "("]));
            match lexeme.class {
                Class::Text => condition.texts.push(lexeme.text.clone()),
                Class::Number => {
                    let sign = if previous.is_some_and(|it| it.is(&["-"])) && is_after_operator(part, place) {
                        -1.0
                    } else {
                        1.0
                    };
                    condition.numbers.extend(lexeme.text.parse::<f64>().map(|number| sign * number));
                }
                Class::Sign => {
                    condition.has_product |= lexeme.is(&["*", "/"]) && !previous.is_some_and(|it| it.is(&["("]))
                }
                _ if is_qualifier || !known.contains(lexeme.text.as_str()) => {}
                Class::Word | Class::QuotedName => condition.columns.push(lexeme.text.clone()),
            }
        }

        let whole_numbers = condition.numbers.iter().filter(|number| number.fract() == 0.0).map(|it| *it as usize);
        let row_counts = whole_numbers.filter(|count| (1..=MOST_ROWS).contains(count));
        if has(&["limit", "offset", "fetch"]) {
            self.limits.extend(row_counts);
            return;
        }
        if condition.operator.is_some() && (has(&["count"]) || condition.columns.is_empty()) {
            self.counts.extend(row_counts);
        }
        if has(&["count"]) {
            return;
        }

        if let [one, other] = &condition.columns[..]
            && has(&["="])
            && condition.numbers.is_empty()
            && condition.texts.is_empty()
        {
            self.joins.push((one.clone(), other.clone()));
        }
        if self.conditions.len() < MAX_CONDITIONS {
            self.conditions.push(condition);
        }
    }
}

fn is_name(lexeme: &Lexeme) -> bool {
    matches!(lexeme.class, Class::Word | Class::QuotedName)
}

/// Whether the minus before this number is its sign.
fn is_after_operator(part: &[Lexeme], number: usize) -> bool {
    number.checked_sub(2).is_some_and(|place| part[place].is(&["=", "<", ">", "<=", ">=", "<>", "between", "and"]))
}

fn operator(part: &[Lexeme]) -> Option<Operator> {
    let has = |choices: &[&str]| part.iter().any(|lexeme| lexeme.is(choices));
    let plain = if has(&["like", "ilike", "similar", "~", "~*", "!~", "!~*"]) {
        Operator::Like
    } else if has(&[">"]) {
        Operator::Greater
    } else if has(&["<"]) {
        Operator::Less
    } else if has(&["=", ">=", "<=", "in", "between", "<>", "!="]) {
        Operator::Includes
    } else {
        return None;
    };
    let is_negated = has(&["not", "<>", "!=", "!~", "!~*"]);
    Some(match plain {
        Operator::Like if is_negated => Operator::Unlike,
        _ if is_negated => Operator::Excludes,
        _ => plain,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constants_belong_to_the_columns_of_their_condition() {
        let query = "SELECT title FROM books b JOIN shelves s ON s.id = b.shelf
                     WHERE pages BETWEEN -1 AND 400 AND title NOT IN ('It''s') GROUP BY 1 HAVING count(*) > 7 LIMIT 3";
        let hints = Hints::of(query, &BTreeSet::from(["id", "shelf", "pages", "title", "room"]));
        let of =
            |column: &str| hints.conditions.iter().find(|it| it.operator.is_some() && it.columns == [column]).unwrap();
        assert_eq!((of("pages").operator, &of("pages").numbers), (Some(Operator::Includes), &vec![-1.0, 400.0]));
        assert_eq!((of("title").operator, &of("title").texts), (Some(Operator::Excludes), &vec!["It's".to_owned()]));
        assert_eq!(hints.joins, [("id".to_owned(), "shelf".to_owned())]);
        assert_eq!((&hints.counts[..], &hints.limits[..]), (&[7][..], &[3][..]));
        assert!(hints.columns.contains("pages") && !hints.columns.contains("room"));
    }
}
