//! Masks the passwords in the lines that are shown with a finding, because these end up in logs of CI and on pages.

use std::sync::LazyLock;

use regex::Regex;

/// The forms in which files have passwords. In each, the only group is the password.
const FORMS: [&str; 9] = [
    r#"NAME["']?[ \t]*(?::[ \t]+|:|=[ \t]*)"([^"\r\n]*)"#,
    r#"NAME["']?[ \t]*(?::[ \t]+|:|=[ \t]*)'([^'\r\n]*)"#,
    r#"(?m)^[^{\n]*?NAME["']?:[ \t]+(?:&\S+[ \t]+)?([^\s"'*&|>#][^\s]*(?:[ \t]+[^\s#][^\s]*)*)"#,
    r#"[{,][ \t]*["']?[\w.-]*NAME["']?:[ \t]+([^\s"'*,}][^,}\r\n]*)"#,
    r#"NAME(?:=|[ \t]+=[ \t]*)([^\s"']+)"#,
    r"\$\{\w*NAME:?[-=]([^}\r\n]+)",
    r"://[^\s:/@]*:([^\s/]+)@",
    r"(?:stats[ \t]+auth[ \t]+[^\s:]+:|insecure-password[ \t]+|ENV[ \t]+\w*NAME[ \t]+)(\S+)",
    r"\bpassword[ \t]+'([^'\r\n]*)",
];
/// How the name of a setting or variable with a secret ends.
const NAME: &str = "(?:password|passwd|_pass|_pwd|secret|_token)";

static PATTERNS: LazyLock<Vec<Regex>> = LazyLock::new(|| {
    FORMS.iter().filter_map(|form| Regex::new(&format!("(?i){}", form.replace("NAME", NAME))).ok()).collect()
});

/// The text with `*` for each byte of a password, so that all locations stay valid. A reference to a variable is kept.
pub fn masked(text: &str) -> String {
    let mut result = text.to_owned();
    for password in PATTERNS.iter().flat_map(|pattern| pattern.captures_iter(text)).filter_map(|found| found.get(1)) {
        if !is_reference(password.as_str()) {
            result.replace_range(password.range(), &"*".repeat(password.len()));
        }
    }
    result
}

fn is_reference(value: &str) -> bool {
    let is_variable = |name: &str| name.chars().all(|c| c.is_ascii_uppercase() || c == '_');
    ["${", "$${", "$(", "{{"].iter().any(|start| value.starts_with(start))
        || value.starts_with('$') && is_variable(value.trim_start_matches('$'))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn passwords_are_masked_in_the_forms_of_all_files() {
        for (text, expected) in [
            ("password: two words # why\nport: 1", "password: ********* # why\nport: 1"),
            ("  - DB_PASSWORD=abc\r\n", "  - DB_PASSWORD=***\r\n"),
            (r#"{"password": "a b", "user": "c"}"#, r#"{"password": "***", "user": "c"}"#),
            ("a: {user: b, password: c d, port: 1}", "a: {user: b, password: ***, port: 1}"),
            ("password: &shared abc", "password: &shared ***"),
            ("export REPL_PASS='a b' X=1", "export REPL_PASS='***' X=1"),
            ("ENV PGPASSWORD abc", "ENV PGPASSWORD ***"),
            ("A_PASSWORD: ${A_PASSWORD:-abc}", "A_PASSWORD: ${A_PASSWORD:-***}"),
            ("url: postgres://app:a@b@db:5432/x", "url: postgres://app:***@db:5432/x"),
            ("* = host=db password=abc port=1", "* = host=db password=*** port=1"),
            ("stats auth admin:abc", "stats auth admin:***"),
            ("CREATE USER a PASSWORD 'abc';", "CREATE USER a PASSWORD '***';"),
            ("password: да", "password: ****"),
        ] {
            assert_eq!(masked(text), expected);
        }
    }

    #[test]
    fn references_and_other_settings_are_kept() {
        for text in [
            "password: ${PASSWORD}",
            "PGPASSWORD=\"$PASSWORD\" psql",
            "password: *shared",
            "password_encryption: md5",
            "DB_PASSWORD_FILE: /run/secrets/db",
            "password:\n  other: x",
            "http://etcd:2379/a@b",
        ] {
            assert_eq!(masked(text), text);
        }
    }

    proptest! {
        #[test]
        fn locations_stay_valid(text in "(password|://|[:= '\"@$я{}\n]){0,24}") {
            let result = masked(&text);
            prop_assert_eq!(result.len(), text.len());
            prop_assert!(text.char_indices().all(|(at, c)| result.is_char_boundary(at) && (c == '\n') == result[at..].starts_with('\n')));
        }
    }
}
