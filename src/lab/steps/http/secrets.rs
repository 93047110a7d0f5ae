//! Finds the secrets in HTTP requests and responses, mostly by their names.

use std::sync::LazyLock;

use labrun_yaml::secrets::requests::NAMES;
pub use labrun_yaml::secrets::requests::is_secret_name;
use regex::{Captures, Regex};
use serde_json::{Map, Value};

use super::HttpStep;
use super::request::replace_texts;
use crate::steps::MASK;

/// A shorter value of a cookie is no session, but something like the name of a server.
const SHORTEST_SESSION: usize = 16;

/// `"token": …` in JSON, which ends at a comma, and `token=…`, which can contain spaces and commas.
static PAIRS: LazyLock<Option<[Regex; 2]>> = LazyLock::new(|| {
    let quoted = r#""(?:\{\{.*?\}\}|[^"\\]|\\.)*""#;
    let pair = |between: &str, plain: &str| {
        Regex::new(&format!(r"(?i)((?:{NAMES}){between})({quoted}|(?:\{{\{{.*?\}}\}}|{plain})+)")).ok()
    };
    Some([pair(r#""\s*:\s*"#, r"[^\s,}]")?, pair(r"[ \t]*[=:][ \t]*", r"[^&\r\n]")?])
});

/// The secrets in the fields of a response, or in its headers.
pub fn secrets_in(value: &Value) -> Vec<String> {
    let mut found = Vec::new();
    take_in_value(&mut value.clone(), &mut found);
    found
}

impl HttpStep {
    /// The same without its secrets.
    pub fn masked(mut self) -> HttpStep {
        self.take_secrets();
        self
    }

    /// Masks the secrets, and returns those that can be looked for in other texts.
    pub fn take_secrets(&mut self) -> Vec<String> {
        let mut found: Vec<String> = self.secrets.iter_mut().map(take).filter(|secret| !secret.is_empty()).collect();
        let listed = found.clone();
        if let Some(login) = &mut self.login {
            // A password that is also the user's name is an ordinary word.
            found.extend(login.password.iter_mut().map(take).filter(|password| Some(password) != login.user.as_ref()));
            found.extend(login.token.iter_mut().map(take));
        }
        for values in [&mut self.query, &mut self.headers, &mut self.form] {
            take_in_map(values, &mut found);
        }
        self.json.iter_mut().for_each(|json| take_in_value(json, &mut found));
        let without_listed =
            |text: &str| listed.iter().fold(text.to_owned(), |text, secret| text.replace(secret, MASK));
        for text in [&mut self.path].into_iter().chain(&mut self.body) {
            *text = without_listed(&take_in_text(text, &mut found));
        }
        self.values().for_each(|value| replace_texts(value, &without_listed));
        found
    }
}

fn take(secret: &mut String) -> String {
    std::mem::replace(secret, MASK.to_owned())
}

fn take_in_text(text: &str, found: &mut Vec<String>) -> String {
    let Some(pairs) = PAIRS.as_ref() else { return MASK.to_owned() };
    let mut take = |pair: &Captures<'_>| {
        found.push(pair[2].trim_matches('"').to_owned());
        let quote = if pair[2].starts_with('"') { "\"" } else { "" };
        format!("{}{quote}{MASK}{quote}", &pair[1])
    };
    pairs.iter().fold(text.to_owned(), |text, pair| pair.replace_all(&text, &mut take).into_owned())
}

fn take_in_value(value: &mut Value, found: &mut Vec<String>) {
    match value {
        Value::Object(map) => take_in_map(map, found),
        Value::Array(items) => items.iter_mut().for_each(|item| take_in_value(item, found)),
        _ => {}
    }
}

fn take_in_map(map: &mut Map<String, Value>, found: &mut Vec<String>) {
    for (name, value) in map {
        if !is_secret_name(name) || value.is_object() || value.is_boolean() || value.is_null() {
            take_in_value(value, found);
            continue;
        }
        let secret = std::mem::replace(value, MASK.into());
        for item in secret.as_array().map_or(std::slice::from_ref(&secret), Vec::as_slice) {
            let text = item.as_str().map_or_else(|| item.to_string(), str::to_owned);
            found.extend(parts(&name.to_ascii_lowercase(), &text).into_iter().map(str::to_owned));
            found.push(text);
        }
    }
}

/// The parts of a header that are secret on their own: the credentials after the scheme, and sessions in cookies.
fn parts<'t>(name: &str, text: &'t str) -> Vec<&'t str> {
    if name.ends_with("authorization") {
        return Vec::from_iter(text.split_whitespace().nth(1));
    }
    let values = text.split([';', ',']).filter_map(|cookie| Some(cookie.split_once('=')?.1));
    values.filter(|value| name.ends_with("cookie") && value.len() >= SHORTEST_SESSION).collect()
}
