//! Tells SQL from the text that students put around it: numbers, headings, Markdown and pasted output.

use std::sync::LazyLock;

use regex::Regex;

use super::tokens::Inside;
use crate::error_causes::is_invisible;

/// The words with which a statement of PostgreSQL can begin.
const COMMANDS: &str = "abort alter analyse analyze begin call checkpoint close cluster comment commit copy create \
                        deallocate declare delete discard do drop end execute explain fetch grant import insert listen \
                        load lock merge move notify prepare reassign refresh reindex release reset revoke rollback \
                        savepoint security select set show start table truncate unlisten update vacuum values with";

type Pattern = LazyLock<Option<Regex>>;

/// A query in backticks.
static INLINE_CODE: Pattern = LazyLock::new(|| Regex::new(r"(?i)`\s*((?:select|with)\s[^`]+)`").ok());
/// A query after a number, a label, a bullet or psql's prompt.
static LABELLED: Pattern = LazyLock::new(|| Regex::new(r"(?i)(?:[.):#>*-]|^[0-9]+\s)\s*((?:select|with)\b)").ok());
/// A sentence such as `Select each reader's books`, whose apostrophe would open a string, or `Show all books`.
static SENTENCE: Pattern = LazyLock::new(|| {
    Regex::new(r"^Show \S+ [^;]+$|^[A-Z][a-z]+ (?:[^;'*=]*[.?:]\s*$|[^;'*=]*[a-z]{2}'[a-z]?(?: [^;']*)?\s*$)").ok()
});
/// No valid statement goes on with such a line.
static NUMBER: Pattern =
    LazyLock::new(|| Regex::new(r"(?i)^\s*(?:[0-9]+[a-z]?\)|(?:answer|ans|result|output|ответ)\s*:(?:[^:=]|$))").ok());
/// A comment of MySQL. PostgreSQL's operator `#` is not followed by two words.
static HASH_COMMENT: Pattern = LazyLock::new(|| Regex::new(r"^\s*#+\s*[^\s>#-]+ +[^\s<=>,)]").ok());
/// After an empty line, these do not continue a statement either.
static HEADING: Pattern = LazyLock::new(|| {
    Regex::new(r"(?i)^\s*(?:#+[ 0-9a-z]|\*\*|[0-9]+\.(?:\s|$)|(?:task|question|exercise|query|задание|задача|вопрос|запрос|№)\s+[0-9]+(?:[.):]|\s*$))").ok()
});
/// psql's prompt for the second line of a statement.
static PROMPT: Pattern = LazyLock::new(|| Regex::new(r"^\w+[-(]# ").ok());

/// What stands at a place where a statement can begin.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Start {
    /// A statement, a comment or a command of psql.
    Sql,
    /// Text, of which only this SQL is to be read. It can be empty.
    Text { sql: String },
}

fn matches(pattern: &Pattern, text: &str) -> bool {
    pattern.as_ref().is_some_and(|pattern| pattern.is_match(text))
}

/// `rest` goes to the end of the line, and does not begin with a space.
pub(super) fn start(rest: &str) -> Start {
    if is_sql(rest) {
        return Start::Sql;
    }
    if let Some(code) = INLINE_CODE.as_ref().and_then(|pattern| pattern.captures(rest)?.get(1)) {
        return Start::Text { sql: format!("{};\n", code.as_str()) };
    }

    let query = LABELLED.as_ref().and_then(|pattern| pattern.captures(rest)?.get(1));
    // A comment that begins in the text can go on in the next lines.
    let comment = rest.rfind("/*").filter(|at| !rest[*at..].contains("*/"));
    let begin = query.map(|word| word.start()).or(comment).unwrap_or(rest.len());
    Start::Text { sql: rest[begin..].to_owned() }
}

fn is_sql(rest: &str) -> bool {
    if ["--", "/*", "\\", ":", ";"].iter().any(|sign| rest.starts_with(sign)) {
        return true;
    }

    // The student must see the server's error for an invisible character, and not have the line skipped.
    let after_parentheses = rest.trim_start_matches(|c: char| c == '(' || c.is_whitespace() || is_invisible(c));
    if after_parentheses.is_empty() && rest.contains(is_invisible) {
        return false; // It would spoil the next statement.
    }
    if after_parentheses.is_empty() || after_parentheses.starts_with("--") || after_parentheses.starts_with("/*") {
        return true;
    }
    let word = after_parentheses.split(|c: char| !c.is_alphanumeric()).next().unwrap_or_default().to_lowercase();
    // The student must see the server's error for a misspelled `SELECT`.
    let is_command =
        COMMANDS.split(' ').any(|command| command == word) || strsim::damerau_levenshtein(&word, "select") == 1;
    is_command && !matches(&SENTENCE, rest)
}

/// Whether a line opens or closes a block of code in Markdown.
pub(super) fn is_fence(line: &str) -> bool {
    line.trim().strip_prefix("```").is_some_and(|language| !language.trim_start_matches('`').contains('`'))
}

/// Whether a line ends the statement above it, which has no semicolon and no open parenthesis.
pub(super) fn is_heading(line: &str, follows_empty_line: bool) -> bool {
    matches(&NUMBER, line) || (follows_empty_line && matches(&HEADING, line))
}

pub(super) fn is_hash_comment(line: &str) -> bool {
    matches(&HASH_COMMENT, line)
}

/// Whether a comment that has just been opened ends in the `rest` of its line, or `below` it.
pub(super) fn is_closed(rest: &str, below: &str) -> bool {
    let mut inside = Inside::Comment { depth: 1 };
    for text in [rest, below] {
        inside.token(text, false);
        if inside == Inside::Code {
            return true;
        }
    }
    false
}

pub(super) fn without_prompt(line: &str) -> &str {
    let prompt = PROMPT.as_ref().and_then(|pattern| pattern.find(line));
    &line[prompt.map_or(0, |prompt| prompt.end())..]
}

#[cfg(test)]
mod tests {
    use super::super::{Item, Script};

    /// The statements of a file, each in one line, and the lines with text.
    fn read(file: &str) -> (Vec<String>, Vec<usize>) {
        let mut script = Script::new(file);
        script.allows_text = true;
        let mut statements = Vec::new();
        while let Some(item) = script.next() {
            let Item::Statement(statement, _) = item else { panic!("{item:?}") };
            if statement.has_copy_data() {
                script.take_copy_data();
            }
            let words: Vec<&str> = statement.without_comments().trim_end_matches(';').split_whitespace().collect();
            statements.push(words.join(" "));
        }
        (statements, script.text_lines)
    }

    #[test]
    fn text_around_queries_is_skipped() {
        for file in [
            "1)\nSELECT a FROM t;\n\n2)\nSELECT b FROM t;",
            "Show them all\nSELECT a FROM t;\nSELECT b FROM t",
            "1) SELECT a FROM t\n2) SELECT b FROM t",
            "Task 1. What's in t?\nSELECT a FROM t\n\nTask 2:\nSELECT b\nFROM t",
            "Задание 1\nSELECT a FROM t; => 5 строк\nОтвет: SELECT b FROM t;",
            "# Homework\nSelect each reader's a\n```sql\nSELECT a FROM t\n```\nShow the rest.\n- `SELECT b FROM t`\n",
            "db=# SELECT a\ndb-# FROM t;\n a\n---\n 5\n(1 row)\n\ndb=# SELECT b FROM t;",
            "1. /* not this:\nSELECT c FROM t; */\nSELECT a FROM t;\n```SELECT b FROM t```",
            "/* 1. all\n/* of a */\nSELECT a FROM t;\n/* 2. */ SELECT b /* or\nc */ FROM t",
            "SELECT a\n# the only table\nFROM t\nAnswer: 5\nSELECT b FROM t\n\n#3",
        ] {
            assert_eq!(read(file).0, ["SELECT a FROM t", "SELECT b FROM t"], "{file}");
        }
        assert_eq!(read("1)\nSELECT 1;\n\n2) SELECT 2;").1, [1, 4]);
    }

    #[test]
    fn sql_is_never_taken_for_text() {
        for file in [
            "SELCT a FROM t;",
            "\u{200b}SELECT a\nFROM t;",
            "(\nSELECT 1) UNION (SELECT\n2) ;",
            "Select a From t Where b = 'x'",
            "Select date'2020-01-01'",
            "Select a From t\n\ntask1\nWhere b",
            "SELECT '\n1) a\n\n# b'",
            "/*\n```\n*/ SELECT 1",
            "COPY t FROM stdin;\n1) a\n\\.\n",
        ] {
            let (statements, text_lines) = read(file);
            assert!(statements.len() == 1 && text_lines.is_empty(), "{file}: {statements:?} {text_lines:?}");
        }
    }
}
