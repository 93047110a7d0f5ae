//! The last protection against secrets in a report. Facts must not contain secrets; if one appears in a log line, an
//! error or a connection string that a node printed, it is masked here before the report is rendered. The project's
//! files were masked when the run was stored.

use std::ops::Range;

use serde_json::Value;

use labrun_lab::steps::MASK;
use labrun_record::Run;
use labrun_record::secrets::{mask_results, mask_value};
use labrun_topology::ConfigFile;

const KEYS: [&str; 4] = ["password=", "passwd=", "pgpassword=", "sslpassword="];

/// The run with all secrets masked in its facts, reasons and notes.
pub fn run(run: &Run) -> Run {
    let secrets = secrets(&run.project);
    let mut run = run.clone();
    mask_results(&mut run, &|text| mask(text, &secrets));
    run
}

/// The secrets in the project's files. A password that is also a user name is an ordinary word, so it is masked only after
/// `password=` and the like.
pub fn secrets(files: &[ConfigFile]) -> Vec<String> {
    let mut found = Vec::new();
    let mut users = Vec::new();
    for file in files {
        found.extend(labrun_lab::secrets::values(&file.path, &file.content));
        users.extend(file.content.lines().flat_map(user_names));
    }
    labrun_lab::secrets::distinctive(found, &users)
}

/// The words after keys such as `username` and `POSTGRES_USER`.
fn user_names(line: &str) -> Vec<String> {
    let words: Vec<&str> = line.split([' ', ':', '=', ',', '{', '}', '"', '\'']).filter(|it| !it.is_empty()).collect();
    let mut names = Vec::new();
    for [key, value] in words.array_windows() {
        let key = key.to_ascii_lowercase();
        if key.ends_with("user") || key.ends_with("username") {
            names.push((*value).to_owned());
        }
    }
    names
}

/// Masks these secrets, and everything that looks like a password.
pub fn mask(text: &mut String, secrets: &[String]) {
    *text = secrets.iter().fold(redact(text), |text, secret| mask_word(&text, secret));
}

/// The same for all texts in a value.
pub fn mask_texts(value: &mut Value, secrets: &[String]) {
    mask_value(value, &|text| mask(text, secrets));
}

/// Masks `secret` where it is a separate word.
fn mask_word(text: &str, secret: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(found) = rest.find(secret) {
        let (before, after) = (&rest[..found], &rest[found + secret.len()..]);
        let apart = !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric);
        out.push_str(before);
        out.push_str(if apart { MASK } else { secret });
        rest = after;
    }
    out + rest
}

/// Masks the values of `password=` and the like, and the password in `scheme://user:password@host`.
fn redact(text: &str) -> String {
    text.split_inclusive('\n').map(|line| urls(&pairs(line))).collect()
}

fn pairs(line: &str) -> String {
    let lower = line.to_ascii_lowercase();
    let mut out = String::with_capacity(line.len());
    let mut at = 0;
    while at < line.len() {
        let next = KEYS.iter().filter_map(|key| lower[at..].find(key).map(|found| at + found + key.len())).min();
        let Some(value) = next else { break };
        let secret = value_range(&line[value..]);
        out.push_str(&line[at..value + secret.start]);
        out.push_str(if secret.is_empty() { "" } else { MASK });
        at = value + secret.end;
    }
    out.push_str(&line[at.min(line.len())..]);
    out
}

/// The value at the start of `rest`, without its quotes, so that a masked statement keeps its syntax. The quotes are doubled
/// inside another string, as in `primary_conninfo`.
fn value_range(rest: &str) -> Range<usize> {
    let ends_word = |c: char| c.is_whitespace() || matches!(c, '\'' | '"' | '&' | ',' | ';' | ')');
    let is_doubled = rest.strip_prefix("''").is_some_and(|value| value.starts_with(|c| !ends_word(c)));
    let quote = if is_doubled { Some("''") } else { ["'", "\""].into_iter().find(|quote| rest.starts_with(quote)) };
    let Some(quote) = quote else { return 0..rest.find(ends_word).unwrap_or(rest.len()) };
    let value = &rest[quote.len()..];
    quote.len()..quote.len() + value.find(quote).unwrap_or(value.trim_end().len())
}

fn urls(line: &str) -> String {
    let mut out = String::with_capacity(line.len());
    let mut rest = line;
    while let Some(found) = rest.find("://") {
        let (head, tail) = rest.split_at(found + 3);
        out.push_str(head);
        let authority =
            tail.find(|c: char| c.is_whitespace() || matches!(c, '/' | '\'' | '"' | '?')).unwrap_or(tail.len());
        let (authority, after) = tail.split_at(authority);
        match authority.rsplit_once('@').and_then(|(user, host)| user.split_once(':').map(|(user, _)| (user, host))) {
            Some((user, host)) => out.push_str(&format!("{user}:{MASK}@{host}")),
            None => out.push_str(authority),
        }
        rest = after;
    }
    out.push_str(rest);
    out
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    #[test]
    fn passwords_are_masked() {
        assert_eq!(redact("host=a password=secret port=1"), "host=a password=******** port=1");
        assert_eq!(
            redact("primary_conninfo = 'user=r password=''x'' host=h'"),
            "primary_conninfo = 'user=r password=''********'' host=h'"
        );
        assert_eq!(redact("MASTER_PASSWORD='a b', MASTER_PORT=1"), "MASTER_PASSWORD='********', MASTER_PORT=1");
        assert_eq!(redact("password='' host=h"), "password='' host=h");
        assert_eq!(redact("password=\"cut off\n"), "password=\"********\n");
        assert_eq!(redact("PGPASSWORD=s3 psql"), "PGPASSWORD=******** psql");
        assert_eq!(redact("postgres://u:p@h:5432/db"), "postgres://u:********@h:5432/db");
        assert_eq!(redact("http://127.0.0.1:8008/sync"), "http://127.0.0.1:8008/sync");
        assert_eq!(redact("password=a\npassword=b\n"), "password=********\npassword=********\n");
    }

    fn file(path: &str, content: &str) -> ConfigFile {
        ConfigFile { path: path.to_owned(), content: content.to_owned(), secret: true }
    }

    #[test]
    fn a_long_password_of_digits_is_found_with_the_others() {
        let patroni = "a: {password: 12345678901234567890123}\nb: {password: rep-pass}\n";
        assert_eq!(secrets(&[file("patroni.yml", patroni)]), ["12345678901234567890123", "rep-pass"]);
    }

    #[test]
    fn a_repeated_key_hides_no_password() {
        assert_eq!(secrets(&[file("a.yml", "name: a\nname: b\nlogin: {password: plum-tree}\n")]), ["plum-tree"]);
    }

    #[test]
    fn passwords_are_read_from_the_project_files() {
        let patroni = "postgresql:\n  authentication:\n    replication:\n      username: replicator\n      password: rep-pass\n    \
                       superuser:\n      username: postgres\n      password: postgres\n";
        let compose =
            "services:\n  pg:\n    environment:\n      POSTGRES_PASSWORD: rep-pass-2\n      SHORT_PASSWORD: abc\n";
        let files = [file("postgres0.yml", patroni), file("compose.yaml", compose), file("Dockerfile", "password: no")];
        assert_eq!(secrets(&files), ["rep-pass-2", "rep-pass"]);
    }

    #[test]
    fn a_secret_is_masked_wherever_it_is_a_separate_word() {
        let secrets = ["rep-pass-2".to_owned(), "rep-pass".to_owned()];
        let mut value = json!({"lines": ["sent 'rep-pass' and rep-pass-2", "rep-passage"], "count": 2});
        mask_texts(&mut value, &secrets);
        assert_eq!(value, json!({"lines": ["sent '********' and ********", "rep-passage"], "count": 2}));
    }

    proptest! {
        #[test]
        fn text_without_secrets_is_unchanged(text in "[a-zA-Zя0-9 .:=\n-]{0,80}") {
            prop_assume!(!KEYS.iter().any(|key| text.to_ascii_lowercase().contains(key)));
            prop_assert_eq!(redact(&text), text);
        }

        #[test]
        fn no_text_breaks_it(text in any::<String>(), secret in "[a-z]{8,12}") {
            let line = format!("{text} password={secret} x");
            prop_assert!(text.contains(&secret) || !redact(&line).contains(&secret));
        }
    }
}
