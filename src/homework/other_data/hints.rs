//! What the text of a query says about the data that can tell it from a near miss.
//!
//! It is not parsed. A wrong guess only makes a variant less useful, because the server runs the queries.

use std::collections::BTreeSet;

use crate::lexemes::{Class, Lexeme, lexemes};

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
/// The words for the present time. A variant's dates are not chosen relative to it.
const CLOCKS: [&str; 5] = ["current_date", "current_timestamp", "localtimestamp", "now", "age"];
/// The words and signs of a condition that ignores the case of letters.
const IGNORE_CASE: [&str; 6] = ["ilike", "~*", "!~*", "lower", "upper", "initcap"];
/// All signs that a test for equality with constants has.
const EQUALITY: [&str; 8] = ["=", "<>", "!=", "(", ")", ",", ".", "::"];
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
#[derive(Debug, Clone, Default)]
pub(super) struct Condition {
    /// `None` if it compares nothing.
    pub operator: Option<Operator>,
    /// The names in it that are those of columns.
    pub columns: Vec<String>,
    pub numbers: Vec<f64>,
    pub texts: Vec<String>,
    /// Whether it multiplies.
    pub has_product: bool,
    /// Whether it is in `WHERE`, `HAVING`, `ON` or `WHEN`, so that it decides about rows.
    pub is_test: bool,
    pub ignores_case: bool,
    /// Whether it depends on the present time.
    pub has_clock: bool,
    /// Whether it only tests a column for equality with constants.
    pub is_equality: bool,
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
            if lexeme.is_name() && known.contains(lexeme.text.as_str()) {
                hints.columns.insert(lexeme.text.clone());
            }
            if lexeme.is(&["using"]) {
                let names = all[place + 1..].iter().take_while(|it| !it.is(&[")"])).filter(|it| it.is_name());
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

    /// Its tests with constants, in a form that can be compared.
    pub fn tests(&self) -> BTreeSet<String> {
        let mut tests = BTreeSet::from([format!("{:?}", self.counts)]);
        for Condition { operator, numbers, texts, .. } in self.conditions.iter().filter(|it| it.is_test) {
            if !numbers.is_empty() || !texts.is_empty() {
                tests.insert(format!("{:?}", (operator, numbers, texts)));
            }
        }
        tests
    }

    fn add(&mut self, part: &[Lexeme], known: &BTreeSet<&str>) {
        let has = |choices: &[&str]| part.iter().any(|lexeme| lexeme.is(choices));
        let mut condition = Condition {
            operator: operator(part),
            is_test: part.first().is_some_and(|first| first.is(&["where", "having", "on", "when", "and", "or"])),
            ignores_case: has(&IGNORE_CASE),
            has_clock: part.iter().any(|lexeme| lexeme.is(&CLOCKS) && !known.contains(lexeme.text.as_str())),
            is_equality: is_equality(part),
            ..Condition::default()
        };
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

fn is_equality(part: &[Lexeme]) -> bool {
    let has_call =
        part.array_windows().skip(1).any(|[name, next]| name.is_name() && !name.is(&["in", "not"]) && next.is(&["("]));
    let has_other_sign = part.iter().any(|lexeme| lexeme.class == Class::Sign && !lexeme.is(&EQUALITY));
    !has_call && !has_other_sign && !part.iter().any(|lexeme| lexeme.is(&["between"]))
}

/// Gives the texts of conditions that ignore case the spelling that another condition insists on, or else the model's.
/// Otherwise `ILIKE 'tver'` would differ from `= 'Tver'` on a value that only the student's constant has brought in.
pub(super) fn unify_spelling(model: &mut Hints, query: &mut Hints) {
    let mut conditions: Vec<&Condition> = model.conditions.iter().chain(&query.conditions).collect();
    conditions.sort_by_key(|condition| condition.ignores_case);
    let texts = conditions.into_iter().flat_map(|condition| &condition.texts);
    let spellings: Vec<String> = texts.map(|text| without_wildcards(text).to_owned()).collect();

    let all = model.conditions.iter_mut().chain(&mut query.conditions);
    for text in all.filter(|condition| condition.ignores_case).flat_map(|condition| &mut condition.texts) {
        let core = without_wildcards(text);
        if let Some(spelling) = spellings.iter().find(|other| other.to_lowercase() == core.to_lowercase()) {
            *text = text.replacen(core, spelling, 1);
        }
    }
}

fn without_wildcards(pattern: &str) -> &str {
    pattern.trim_matches(['%', '^', '$', '.', '*'])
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
    fn a_constant_that_ignores_case_gets_the_spelling_of_one_that_does_not() {
        for (model, query, expected) in [
            ("town = 'Tver'", "town ILIKE '%tver%'", ["Tver", "%Tver%"]),
            ("lower(town) = 'tver'", "town = 'Tver'", ["Tver", "Tver"]),
            ("town = 'Tver'", "town = 'tver'", ["Tver", "tver"]),
        ] {
            let [mut model, mut query] = [model, query].map(|text| Hints::of(text, &BTreeSet::from(["town"])));
            unify_spelling(&mut model, &mut query);
            assert_eq!([&model, &query].map(|hints| hints.conditions[0].texts[0].as_str()), expected);
        }
    }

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
