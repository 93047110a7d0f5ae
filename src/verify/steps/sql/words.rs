//! Tells queries from other statements by their words. What a function does is not visible there; a step says it with `once`.

use std::sync::LazyLock;

use regex::Regex;

/// Comments, quoted texts and names, which can contain anything, and then words and the ends of statements.
static TOKEN: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r#"(?s)--[^\n]*|/\*.*?\*/|\be'(?:[^'\\]|\\.|'')*'|'[^']*'|"[^"]*"|(\$\w*\$|\w+|;)"#).ok()
});
/// The first words of statements that change no data.
const READS: [&str; 6] = ["select", "with", "table", "values", "show", "set"];
/// The words with which such a statement changes data nevertheless.
const WRITES: [&str; 7] = ["insert", "update", "delete", "merge", "into", "nextval", "setval"];

/// Whether all statements only read. In doubt, as with dollar quotes, they do not.
pub(super) fn is_query(statements: &str) -> bool {
    let (Some(token), text) = (TOKEN.as_ref(), statements.to_lowercase()) else { return false };
    let words: Vec<&str> = token.captures_iter(&text).filter_map(|found| Some(found.get(1)?.as_str())).collect();
    words.split(|word| *word == ";").filter_map(<[_]>::first).all(|first| READS.contains(first))
        && !words.iter().any(|word| WRITES.contains(word) || word.starts_with('$'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_is_found_wherever_it_is_but_not_in_texts() {
        for query in ["SELECT 1;", "-- delete\n(select 'INSERT; it''s', \"update\")", "SET a = 1; /* ; x */ SHOW a"] {
            assert!(is_query(query), "{query}");
        }
        for write in [
            "COMMIT",
            "SELECT 1; TRUNCATE t",
            "WITH gone AS (DELETE FROM t RETURNING 1) TABLE gone",
            "SELECT 1 INTO t",
            "SELECT nextval('s')",
            r"SELECT E'\''; DROP TABLE t; SELECT ''",
            "SELECT $$'$$; DROP TABLE t; SELECT ''",
        ] {
            assert!(!is_query(write), "{write}");
        }
    }
}
