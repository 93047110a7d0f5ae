//! Whether a query has the conditions of the model, in whatever words.

use super::has_name;
use crate::lexemes::{Class, Lexeme, has_any};

/// The words after which a condition chooses rows.
const TESTS: [&str; 4] = ["where", "having", "and", "or"];
/// The other words that end a condition.
const ENDS: [&str; 15] = [
    "select",
    "from",
    "on",
    "join",
    "left",
    "inner",
    "group",
    "order",
    "limit",
    "fetch",
    "when",
    "then",
    "union",
    "except",
    "intersect",
];
const SIGNS_OF_ORDER: [&str; 4] = ["<", "<=", ">", ">="];
/// A shorter text is a part of many others.
const SHORTEST_PART: usize = 3;

/// The conditions that choose rows, each without its first word.
fn tests(all: &[Lexeme]) -> Vec<&[Lexeme]> {
    let mut tests = Vec::new();
    for (place, _) in all.iter().enumerate().filter(|(_, lexeme)| lexeme.is(&TESTS)) {
        // The aggregates of one query can answer several questions, each with its own condition.
        if place >= 2 && all[place - 2].is(&["filter"]) {
            continue;
        }
        let rest = &all[place + 1..];
        let end = rest.iter().position(|lexeme| lexeme.is(&TESTS) || lexeme.is(&ENDS));
        tests.push(&rest[..end.unwrap_or(rest.len())]);
    }
    tests
}

fn number(lexeme: &Lexeme) -> Option<f64> {
    // A date counts as its year, because a period can be written in many ways.
    let digits = match lexeme.class {
        Class::Number => lexeme.text.as_str(),
        Class::Text => lexeme.text.split(|c: char| !c.is_ascii_digit() && c != '.').next()?,
        _ => return None,
    };
    digits.parse().ok()
}

/// A text constant without its wildcards and its letter case.
fn core(lexeme: &Lexeme) -> Option<String> {
    if lexeme.class != Class::Text {
        return None;
    }
    let core = lexeme.text.trim_matches(|c: char| !c.is_alphanumeric()).to_lowercase();
    if core.is_empty() { None } else { Some(core) }
}

fn is_similar(one: &str, other: &str) -> bool {
    let (shorter, longer) = if one.len() < other.len() { (one, other) } else { (other, one) };
    shorter == longer || (shorter.len() >= SHORTEST_PART && longer.contains(shorter))
}

pub(super) fn is_one_missing(own: &[Lexeme], model: &[Lexeme]) -> bool {
    tests(model).into_iter().any(|test| !has_test(own, test))
}

/// What a condition compares. The arguments of its functions, such as `'year'`, belong only to one way of writing it.
fn operands(test: &[Lexeme]) -> Vec<&Lexeme> {
    let Some(first) = test.iter().find(|lexeme| !lexeme.is(&["(", "not"])) else { return Vec::new() };
    let depth = first.depth + usize::from(has_any(test, &["in"]));
    test.iter().take_while(|lexeme| !lexeme.is(&["interval"])).filter(|lexeme| lexeme.depth <= depth).collect()
}

fn has_test(own: &[Lexeme], test: &[Lexeme]) -> bool {
    let operands = operands(test);
    let own_texts: Vec<String> = own.iter().filter_map(core).collect();
    for text in operands.iter().copied().filter(|lexeme| number(lexeme).is_none()).filter_map(core) {
        if !own_texts.iter().any(|own| is_similar(own, &text)) {
            return false;
        }
    }

    // Like `IS NOT NULL`, `> 0` is often the model's own care, about which the task says nothing.
    let numbers: Vec<f64> = operands.into_iter().filter_map(number).filter(|number| *number != 0.0).collect();
    if !numbers.is_empty() {
        let leeway = if has_any(test, &["=", "in"]) { 0.0 } else { 1.0 };
        return own.iter().filter_map(number).any(|own| numbers.iter().any(|wanted| (own - wanted).abs() <= leeway));
    }

    // A boolean column is a condition by itself.
    let words: Vec<&Lexeme> = test.iter().filter(|it| !it.is(&["not", "is", "=", "true", "false", ")"])).collect();
    match words[..] {
        [column] if column.is_name() => has_name(own, &column.text),
        [_, dot, column] if dot.is(&["."]) => has_name(own, &column.text),
        _ => true,
    }
}

/// Each number that a query compares with, and whether it wants the values above it.
fn limits(all: &[Lexeme]) -> Vec<(&str, bool)> {
    let mut limits = Vec::new();
    for [left, sign, right] in all.array_windows().filter(|[_, sign, _]| sign.is(&SIGNS_OF_ORDER)) {
        let is_greater = sign.text.starts_with('>');
        if number(right).is_some() {
            limits.push((right.text.as_str(), is_greater));
        } else if number(left).is_some() {
            limits.push((left.text.as_str(), !is_greater));
        }
    }
    limits
}

pub(super) fn is_one_reversed(own: &[Lexeme], model: &[Lexeme]) -> bool {
    if can_negate(own) || can_negate(model) {
        return false;
    }
    let own = limits(own);
    limits(model)
        .into_iter()
        .any(|(limit, is_above)| own.contains(&(limit, !is_above)) && !own.contains(&(limit, is_above)))
}

fn can_negate(all: &[Lexeme]) -> bool {
    let has_not = all.array_windows().any(|[one, next]| one.is(&["not"]) && !next.is(&["null", "like", "ilike"]));
    has_not || has_any(all, &["except", "case"])
}
