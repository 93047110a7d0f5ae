//! The request that the options of an `http` step describe.

use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Map, Value};

use super::{HttpLogin, HttpMethod, HttpStep};
use crate::expr::{self, ExprError};
use crate::steps::Fill;

const ESCAPED_IN_PATH: &AsciiSet = &CONTROLS.add(b' ').add(b'<').add(b'>').add(b'`');
const ESCAPED_IN_QUERY: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~').remove(b'*');

impl HttpStep {
    /// The same with the values of its templates.
    pub fn filled(&self, context: &Value) -> Result<HttpStep, ExprError> {
        let mut filled = self.clone();
        for text in filled.plain_texts() {
            *text = expr::render(text, context)?;
        }
        for value in filled.values() {
            *value = expr::eval_all(value, context)?;
        }
        Ok(filled)
    }

    /// The same with all of its templates replaced by texts.
    pub(super) fn filled_by(&self, fill: Fill<'_>) -> HttpStep {
        let mut filled = self.clone();
        filled.plain_texts().for_each(|text| *text = fill(text));
        filled.values().for_each(|value| replace_texts(value, fill));
        filled
    }

    /// The options that are one template.
    fn plain_texts(&mut self) -> impl Iterator<Item = &mut String> {
        let login = self.login.iter_mut().flat_map(|login| [&mut login.user, &mut login.password, &mut login.token]);
        let host = self.tls.iter_mut().map(|tls| &mut tls.host);
        let optional = [&mut self.port, &mut self.body, &mut self.expect_body].into_iter().chain(login).chain(host);
        [&mut self.on, &mut self.path].into_iter().chain(optional.flatten()).chain(&mut self.secrets)
    }

    /// The values in the options whose texts are templates.
    pub(super) fn values(&mut self) -> impl Iterator<Item = &mut Value> {
        self.query.values_mut().chain(self.headers.values_mut()).chain(self.form.values_mut()).chain(&mut self.json)
    }

    /// The target in the request line.
    pub fn path_and_query(&self) -> String {
        let path = utf8_percent_encode(&self.path, ESCAPED_IN_PATH).to_string();
        match pairs(&self.query) {
            query if query.is_empty() => path,
            query => format!("{path}{}{query}", if path.contains('?') { '&' } else { '?' }),
        }
    }

    /// The body. Some servers reject a POST without a length, so it has an empty one.
    pub fn payload(&self) -> Option<String> {
        let form = Some(pairs(&self.form)).filter(|form| !form.is_empty());
        let needs_length = matches!(self.method, HttpMethod::Post | HttpMethod::Put | HttpMethod::Patch);
        self.body.clone().or(self.json.as_ref().map(Value::to_string)).or(form).or(needs_length.then(String::new))
    }

    /// The headers, with the type of the body and the token, but without basic authentication.
    pub fn sent_headers(&self) -> Vec<(String, String)> {
        let mut all: Vec<(String, String)> =
            texts(&self.headers).map(|(name, value)| (name.to_owned(), value)).collect();
        if self.payload().is_some() && !all.iter().any(|(name, _)| name.eq_ignore_ascii_case("content-type")) {
            let kind = match (&self.body, &self.json) {
                (Some(_), _) => "text/plain; charset=utf-8",
                (None, Some(_)) => "application/json",
                (None, None) => "application/x-www-form-urlencoded",
            };
            all.push(("Content-Type".to_owned(), kind.to_owned()));
        }
        let token = self.login.as_ref().and_then(|login| login.token.as_ref());
        all.extend(token.map(|token| ("Authorization".to_owned(), format!("Bearer {token}"))));
        all
    }

    /// The user and the password for basic authentication.
    pub fn basic_login(&self) -> Option<(&str, &str)> {
        let HttpLogin { user, password, .. } = self.login.as_ref()?;
        user.as_deref().zip(password.as_deref())
    }

    /// The arguments of `curl` for the same headers, login and body.
    pub fn curl_arguments(&self) -> Vec<String> {
        let headers = self.sent_headers().into_iter().map(|(name, value)| match value.is_empty() {
            // With a colon, curl would leave the header out.
            true => ("-H", format!("{name};")),
            false => ("-H", format!("{name}: {value}")),
        });
        let login = self.basic_login().map(|(user, password)| ("-u", format!("{user}:{password}")));
        // Otherwise curl reads brackets in the URL as a range.
        let literal = self.path.contains(['[', '{']).then(|| "--globoff".to_owned());
        let all = headers.chain(login).chain(self.payload().map(|body| ("--data-raw", body)));
        literal.into_iter().chain(all.flat_map(|(flag, value)| [flag.to_owned(), value])).collect()
    }
}

pub(super) fn replace_texts(value: &mut Value, by: Fill<'_>) {
    match value {
        Value::String(text) => *text = by(text),
        Value::Array(items) => items.iter_mut().for_each(|item| replace_texts(item, by)),
        Value::Object(map) => map.values_mut().for_each(|item| replace_texts(item, by)),
        _ => {}
    }
}

/// The values as texts, with a pair for each item of a list.
fn texts(values: &Map<String, Value>) -> impl Iterator<Item = (&str, String)> {
    values.iter().flat_map(|(name, value)| {
        let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        items.iter().map(move |item| (name.as_str(), item.as_str().map_or_else(|| item.to_string(), str::to_owned)))
    })
}

fn pairs(values: &Map<String, Value>) -> String {
    let all = texts(values).map(|(name, value)| format!("{}={}", percent_encoded(name), percent_encoded(&value)));
    all.collect::<Vec<_>>().join("&")
}

/// A text as a part of a query or a form.
pub fn percent_encoded(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED_IN_QUERY).to_string()
}
