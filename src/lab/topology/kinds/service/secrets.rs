//! Finds the secrets in the variables, commands and files of services, mostly by their names.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use super::ServiceNode;
use super::templates::Templates;
use crate::secrets::requests::is_secret_name;

/// A line of a secret file that is one word of this length is a key or a part of one.
const SHORTEST_KEY: usize = 16;

/// `NAME=VALUE` or `NAME: VALUE`. An unquoted value has none of the characters of templates, variables and calls.
static PAIR: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r#"(?m)([\w.-]+)["']?[ \t]*[=:][ \t]*(?:"([^"\n]*)"|'([^'\n]*)'|([\w+/.@!#%^*~-][\w+/=.@!#%^*~-]*)(?:[\s,;&}"']|$))"#).ok()
});
static URL: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r#"://[^\s/:@"']*:([^\s/"']+)@"#).ok());

static PRIVATE_KEY: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"(?s)BEGIN [A-Z ]*PRIVATE KEY-----(.*?)-----END").ok());

/// Whether a variable or an option with this name is a secret. `PASSWORD_FILE` and a `key` on its own are not.
pub fn is_secret_variable(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let words: Vec<&str> = name.split(['_', '-', '.']).filter(|word| !word.is_empty()).collect();
    is_secret_name(&name) || matches!(words[..], [.., _, "key" | "pass"] | [.., "secret", "key", _])
}

/// Whether a value is itself the secret, and not a path, a template or a variable that leads to it.
fn is_literal(value: &str) -> bool {
    let is_file =
        value.starts_with('/') && value.contains('.') || [".key", ".pem"].iter().any(|end| value.ends_with(end));
    !value.is_empty() && !is_file && !value.starts_with("./") && !value.starts_with('$') && !value.contains("{{")
}

/// The secrets that a text names itself: in pairs, in URLs and as private keys.
pub fn in_text(text: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut rest = text;
    while let Some(pair) = PAIR.as_ref().and_then(|pattern| pattern.captures(rest)) {
        let Some((name, value)) = pair.get(1).zip(pair.iter().skip(2).flatten().next()) else { break };
        if is_secret_name(name.as_str()) && !value.as_str().starts_with('/') {
            found.push(value.as_str().to_owned());
        }
        // The value can contain further pairs.
        rest = &rest[name.end()..];
    }
    let in_urls = URL.iter().flat_map(|pattern| pattern.captures_iter(text));
    found.extend(in_urls.map(|url| url[1].to_owned()));
    found.retain(|value| is_literal(value));
    for key in PRIVATE_KEY.iter().flat_map(|pattern| pattern.captures_iter(text)) {
        found.extend(key[1].split_whitespace().map(str::to_owned));
    }
    found
}

fn in_value(name: &str, value: &Value) -> Vec<String> {
    match value {
        Value::Object(map) => map.iter().flat_map(|(name, value)| in_value(name, value)).collect(),
        Value::Array(items) => items.iter().flat_map(|item| in_value(name, item)).collect(),
        Value::String(text) if !is_secret_variable(name) => in_text(text),
        // No shell expands these values, so a `$` is a part of them.
        Value::String(text) if is_literal(text.trim_start_matches('$')) => vec![text.clone()],
        Value::Number(number) if is_secret_variable(name) => vec![number.to_string()],
        _ => Vec::new(),
    }
}

impl Templates<'_> {
    /// The secrets in the lab's `vars` and in the node's variables.
    pub(super) fn secret_values(&self, node: &ServiceNode) -> Vec<String> {
        let own_folder = self.public["node"]["dir"].as_str().unwrap_or_default();
        let mut variables = self.environment(node).unwrap_or_default();
        variables.retain(|(_, value)| !value.starts_with(own_folder) && !node.files.contains_key(value));
        let of_variables = variables.into_iter().flat_map(|(name, value)| in_value(&name, &value.into()));
        of_variables.chain(in_value("", &self.public["vars"])).collect()
    }

    /// All secrets of the node. Mistakes in its templates are reported elsewhere.
    pub(super) fn secrets(&self, node: &ServiceNode) -> Vec<String> {
        let mut found = self.secret_values(node);
        let mut texts: Vec<String> = self.environment(node).into_iter().flatten().map(|(_, value)| value).collect();
        if let Some(folder) = &node.build
            && let Ok(build) = super::own_image(self.site.library, self.name, folder)
        {
            found.extend(super::own_image::secrets_in(&build));
        }
        let probe = if let Some(super::Readiness::Exec(command)) = &node.ready { Some(command) } else { None };
        for command in node.program.iter().map(|program| &program.command).chain([&node.command]).chain(probe) {
            let words = self.words(command).unwrap_or_default();
            let options = words.windows(2).filter(|pair| pair[0].starts_with("--") && !pair[1].starts_with(['-', '/']));
            found.extend(options.flat_map(|pair| in_value(&pair[0], &pair[1].as_str().into())));
            found.extend(words.iter().flat_map(|word| in_text(word)));
        }
        let marked: Vec<_> = node.files.iter().filter(|(_, file)| file.source().secret == Some(true)).collect();
        for file in self.files(node).unwrap_or_default() {
            found.extend(in_text(&file.content));
            if marked.iter().any(|(path, _)| std::path::Path::new(&file.path).starts_with(path)) {
                let is_key = |line: &&str| line.len() >= SHORTEST_KEY && !line.contains(char::is_whitespace);
                let lines = file.content.lines().map(str::trim).filter(is_key);
                found.extend(lines.chain([file.content.trim()]).map(str::to_owned));
            }
            texts.push(file.content);
        }
        let password = self.private["postgres"]["password"].as_str();
        found.extend(password.filter(|password| texts.iter().any(|text| text.contains(password))).map(str::to_owned));
        found.retain(|secret| !secret.is_empty());
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_found_in_pairs_and_urls_but_not_in_code() {
        let text = "db_password: first\nurl = redis://:second@cache:6379\n{\"api_key\": \"th ird\"}\n\
                    dsn: \"host=a password=fourth\"\n--token=fifth\n\
                    password_file: a\ntoken=$(cat a)\npassword: \"{{ vault }}\"\nsecret = read()\nkey: value\npasswd: /etc/passwd";
        assert_eq!(in_text(text), ["first", "th ird", "fourth", "fifth", "second"]);
        assert_eq!(
            in_text("-----BEGIN EC PRIVATE KEY-----\nMHcCAQ\n/AwEHoU\n-----END EC PRIVATE KEY-----"),
            ["MHcCAQ", "/AwEHoU"]
        );
    }

    #[test]
    fn variables_are_secret_by_the_end_of_their_names() {
        assert!(
            ["PGPASSWORD", "DATA_SOURCE_PASS", "signing_key", "SECRET_KEY_BASE"].into_iter().all(is_secret_variable)
        );
        assert!(!["PASSWORD_FILE", "key", "KEYBOARD", "BYPASS"].into_iter().any(is_secret_variable));
    }
}
