//! The causes of errors that the server's message does not show. Many lie in the lab's server, while the statement works
//! on the student's.
//!
//! These lists cannot be complete. Any other error costs the points, and the review lists it as work that never ran.

use std::sync::LazyLock;

use labrun_lab::results::ErrorCause;
use regex::Regex;

use crate::lexemes::{Class, lexemes};
use crate::script::Statement;

/// A major version, and what it has added. Each pattern is matched against the message, a line break, and the statement.
const FEATURES: [(u32, &str); 14] = [
    (14, r"^function (date_bin|string_to_table|trim_array|bit_count)\("),
    (15, r#"^function regexp_(count|instr|like|substr)\(|^syntax error at or near "merge""#),
    (15, r#"^syntax error at or near "nulls".*nulls\s+not\s+distinct|^option "(locale_provider|icu_locale)""#),
    (16, r"^(subquery|values) in from must have an alias"),
    (
        16,
        r"^function (any_value|array_sample|array_shuffle|random_normal|pg_input_is_valid|json_array|json_arrayagg)\(",
    ),
    (16, r#"^trailing junk after numeric literal at or near "(\d+_|0[xob])"#),
    (16, r#"^syntax error.*(\bis\s+(not\s+)?json\b|\bjson_object(agg)?\s*\()"#),
    (17, r"^(function json_|syntax error).*\bjson_(table|query|value|exists|serialize|scalar)\s*\("),
    (17, r"^function (random\(\w+, |to_bin\(|to_oct\(|uuid_extract_)"),
    (17, r#"^syntax error at or near "(returning|by)".*\bmerge\s+into\b|^syntax error.*\bat\s+local\b"#),
    (17, r#"^unrecognized privilege type "maintain"|^option "(builtin_locale|on_error)""#),
    (18, r"^function (pg_catalog\.)?(uuidv[47]|array_sort|array_reverse|casefold|pg_restore_\w+_stats)\("),
    (18, r#"^missing from-clause entry for table "(old|new)".*\breturning\b"#),
    (18, r#"^syntax error at or near "(virtual|enforced)"|^syntax error.*\bwithout\s+overlaps\b"#),
];
const EXTENSION: &str = concat!(
    r#"^(extension "[^"]*" is not available|could not open extension control file|permission denied to create extension"#,
    r#"|(function|type|language) "?(public\.)?(uuid_generate_v\d|crosstab|gen_salt|similarity|unaccent|levenshtein|st_\w+"#,
    r#"|hstore|citext|ltree|geometry|geography|vector|plpython3u)\b[^\n]*does not exist)"#,
);
const LOCALE: &str =
    r#"^(invalid (lc_\w+ )?locale name|collation "[^"]*" for encoding|invalid value for parameter "lc_)"#;

/// The settings at the top of a dump that change no data, each with the first version that knows it.
const DUMP_SETTINGS: [(&str, u32); 1] = [("SET transaction_timeout = 0;", 17)];

fn compiled(pattern: &str) -> Option<Regex> {
    Regex::new(&format!("(?is){}", pattern.replace(r"\w", "[[:word:]]"))).ok()
}

/// Whether a character looks like a space or like nothing, but is a letter for PostgreSQL.
pub(crate) fn is_invisible(c: char) -> bool {
    let has_no_width =
        matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{feff}');
    has_no_width || (c.is_whitespace() && !c.is_ascii())
}

/// The first invisible character outside quotes and comments, with its line.
pub fn invisible_character(statement: &Statement) -> Option<(ErrorCause, usize)> {
    let mut words = lexemes(statement.written()).into_iter().filter(|lexeme| lexeme.class == Class::Word);
    words.find_map(|word| {
        let character = word.text.chars().find(|c| is_invisible(*c))?;
        Some((ErrorCause::Invisible { code: character.into() }, statement.line_at(word.at)))
    })
}

/// The name of the table, column or function that does not exist, according to this message.
pub(crate) fn missing_name(message: &str) -> Option<&str> {
    let (subject, _) = message.split_once(" does not exist")?;
    let (_, name) = subject.split_once(' ')?;
    let name = name.split('(').next()?.rsplit('.').next()?;
    Some(name.trim_matches('"'))
}

/// The cause of an error in the lab's server. `server` is its major version.
pub fn cause(message: &str, statement: &str, server: Option<u32>) -> Option<ErrorCause> {
    static BY_VERSION: LazyLock<[(u32, Option<Regex>); 14]> =
        LazyLock::new(|| FEATURES.map(|(since, it)| (since, compiled(it))));
    static OTHERS: LazyLock<[(ErrorCause, Option<Regex>); 2]> =
        LazyLock::new(|| [(ErrorCause::Extension, compiled(EXTENSION)), (ErrorCause::Locale, compiled(LOCALE))]);

    let text = format!("{message}\n{statement}");
    let matches = |pattern: &Option<Regex>| pattern.as_ref().is_some_and(|pattern| pattern.is_match(&text));
    if let Some((cause, _)) = OTHERS.iter().find(|(_, pattern)| matches(pattern)) {
        return Some(*cause);
    }

    let server = server?;
    let (since, _) = BY_VERSION.iter().find(|(since, pattern)| *since > server && matches(pattern))?;
    Some(ErrorCause::Version { since: *since, server })
}

/// Whether a newer pg_dump has written this statement, and the dump loads without it.
pub fn is_newer_dump_setting(statement: &str, server: Option<u32>) -> bool {
    DUMP_SETTINGS.iter().any(|(setting, since)| statement == *setting && server.is_some_and(|server| server < *since))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invisible_character_is_named_unless_it_is_in_a_text() {
        let found = |text| invisible_character(&Statement::generated(text, 3));
        assert_eq!(found("SELECT city\u{a0}FROM t"), Some((ErrorCause::Invisible { code: 0xa0 }, 3)));
        assert_eq!(found("SELECT 'a\u{a0}b' -- \u{200b}"), None);
    }

    #[test]
    fn only_a_server_without_the_feature_is_blamed() {
        assert!(FEATURES.iter().all(|(_, pattern)| compiled(pattern).is_some()));
        let alias = "subquery in FROM must have an alias";
        for (message, server, expected) in [
            (alias, 15, Some(ErrorCause::Version { since: 16, server: 15 })),
            ("function any_value(text, text) does not exist", 17, None),
            ("function summ(integer) does not exist", 15, None),
            ("extension \"postgis\" is not available", 17, Some(ErrorCause::Extension)),
            ("function uuid_generate_v4() does not exist", 17, Some(ErrorCause::Extension)),
            ("invalid LC_COLLATE locale name: \"Russian_Russia.1251\"", 17, Some(ErrorCause::Locale)),
        ] {
            assert_eq!(cause(message, alias, Some(server)), expected, "{message}");
        }
    }
}
