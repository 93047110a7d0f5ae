//! The step `http`. A workload sends the same requests.

mod request;
mod secrets;
#[cfg(test)]
mod tests;

use indexmap::IndexSet;

pub use self::request::percent_encoded;
pub use self::secrets::{is_secret_name, secrets_in};
use super::Operation;
use super::prelude::*;
use crate::expr;
use crate::text;
use crate::topology::Topology;

/// Send an HTTP request. An error status fails the step, unless `expect_status` specifies it or an expression uses
/// `status`.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HttpStep {
    /// A role or a node.
    pub on: String,
    /// The name of the port; a template [default: the REST API of an agent, the statistics page of HAProxy, the first port
    /// of another node].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<String>,
    /// The path, which can include a query; a template.
    pub path: String,
    /// Parameters of the query, which labrun encodes. A list repeats its parameter. Strings are templates.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub query: Map<String, Value>,
    /// The method [default: GET].
    #[serde(default)]
    pub method: HttpMethod,
    /// Whether the request is sent only once. `within` is then only its time limit [default: true for POST, PUT, PATCH and
    /// DELETE].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub once: Option<bool>,
    /// Headers. Strings are templates.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub headers: Map<String, Value>,
    /// The body as text; a template.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// The body as a value that is sent as JSON. Strings are templates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub json: Option<Value>,
    /// The body as the fields of a form, which labrun encodes. Strings are templates.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub form: Map<String, Value>,
    /// The login: `user` and `password`, or `token`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<HttpLogin>,
    /// Use TLS. `{}` verifies the server with the authority of the lab's `certificates`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<HttpTls>,
    /// Further texts to hide in the results; templates. Logins, and values with names such as `password` or `token`, are
    /// always hidden.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<String>,
    /// The status that must come back.
    #[serde(default)]
    pub expect_status: Option<u16>,
    /// A regular expression that a part of the body must match; a template.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expect_body: Option<String>,
}

/// The login of an HTTP request. Its texts are templates.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HttpLogin {
    /// The user, for basic authentication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The user's password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// A bearer token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
}

/// How the server of an HTTP request is verified.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HttpTls {
    /// A PEM file in the lab's folder with the certificate authority [default: that of the lab's `certificates`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
    /// The server's name in the request, for which its certificate must be valid; a template [default: the node's name].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// Whether to accept every certificate [default: false].
    #[serde(default)]
    pub insecure: bool,
    /// Whether to verify only the name and the dates, as for a student's self-signed certificate [default: false].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub any_issuer: bool,
}

impl HttpTls {
    /// The options that are set instead of the lab's authority.
    fn ways(&self) -> Vec<&'static str> {
        let all = [("insecure", self.insecure), ("any_issuer", self.any_issuer), ("ca", self.ca.is_some())];
        all.into_iter().filter_map(|(key, is_set)| is_set.then_some(key)).collect()
    }

    /// Whether the lab's authority must have signed the certificate.
    pub fn uses_authority(&self) -> bool {
        self.ways().is_empty()
    }
}

/// The method of an HTTP request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum HttpMethod {
    /// GET.
    #[default]
    Get,
    /// HEAD.
    Head,
    /// OPTIONS.
    Options,
    /// POST.
    Post,
    /// PUT.
    Put,
    /// PATCH.
    Patch,
    /// DELETE.
    Delete,
}

impl HttpMethod {
    /// Its name in a request.
    pub fn word(self) -> &'static str {
        match self {
            HttpMethod::Get => "GET",
            HttpMethod::Head => "HEAD",
            HttpMethod::Options => "OPTIONS",
            HttpMethod::Post => "POST",
            HttpMethod::Put => "PUT",
            HttpMethod::Patch => "PATCH",
            HttpMethod::Delete => "DELETE",
        }
    }

    /// Whether it only reads (RFC 9110, "Safe Methods").
    pub fn is_safe(self) -> bool {
        matches!(self, HttpMethod::Get | HttpMethod::Head | HttpMethod::Options)
    }
}

/// The options that are templates, with `$prefix` before their keys.
macro_rules! templates {
    ($prefix:literal) => {
        &[
            concat!($prefix, "port"),
            concat!($prefix, "path"),
            concat!($prefix, "query"),
            concat!($prefix, "headers"),
            concat!($prefix, "body"),
            concat!($prefix, "json"),
            concat!($prefix, "form"),
            concat!($prefix, "login"),
            concat!($prefix, "tls/host"),
            concat!($prefix, "secrets"),
            concat!($prefix, "expect_body"),
        ]
    };
}

/// The templates of the request of a workload.
pub(super) const WORKLOAD_TEMPLATES: &[&str] = templates!("start/http/");

impl Action for HttpStep {
    fn properties(&self) -> Properties {
        Properties {
            targets: &["on"],
            templates: templates!(""),
            runs_once: self.is_sent_once(),
            answer_fields: &["json", "body", "headers"],
            is_long: true,
            ..default()
        }
    }

    fn damage(&self, known: &Known<'_>) -> Vec<Damage> {
        if self.method.is_safe() {
            return Vec::new();
        }

        // An agent's REST API does the same for this step as for `operate`.
        let path = known.fill(&self.path);
        let mut damage = match path.split('?').next().unwrap_or_default() {
            "/switchover" | "/failover" => Operation::Switchover.damage(),
            "/restart" => Operation::Restart.damage(),
            "/reinitialize" => Operation::Reinitialize.damage(),
            "/config" | "/reload" => Operation::Configure.damage(),
            _ => Vec::new(),
        };
        damage.push(Damage::Request);
        damage
    }

    fn preview(&self, fill: Fill<'_>) -> Preview {
        let request = self.filled_by(fill).masked();
        let (method, path) = (request.method.word(), request.path_and_query());
        let headers = request.sent_headers().into_iter().map(|(name, value)| format!("{name}: {value}"));
        let lines: Vec<String> =
            [format!("{method} {path}")].into_iter().chain(headers).chain(request.payload()).collect();
        let summary = match &request.port {
            Some(port) => {
                text!("отправляет HTTP-запрос на порт `{port}`", "sends an HTTP request to the port `{port}`")
            }
            None => text!("отправляет HTTP-запрос", "sends an HTTP request"),
        };
        Preview::new(summary, json!({"http": {"method": method, "path": path}}), Some(lines.join("\n")))
    }

    fn expectations(&self) -> Vec<String> {
        let status = self.expect_status.iter().map(|status| format!("status == {status}"));
        status.chain(self.expect_body.iter().map(|pattern| format!("expect_body: {pattern}"))).collect()
    }

    fn mask(&mut self) {
        self.take_secrets();
    }

    fn secrets(&self, fill: Fill<'_>) -> Vec<String> {
        self.filled_by(fill).take_secrets()
    }

    fn mistakes(&self) -> Vec<Mistake> {
        let pattern = self.expect_body.iter().filter_map(|pattern| Mistake::in_pattern(&["expect_body"], pattern));
        let mut found: Vec<Mistake> = pattern.collect();
        let mut wrong =
            |keys: &[&str], message, help| found.push(Mistake::new(Code::UnknownValue, keys, message, help));
        if !self.path.starts_with(['/', '{', '*']) {
            let help = text!("узел задаёт `on`, а его порт — `port`", "`on` selects the node, and `port` its port");
            wrong(&["path"], text!("путь должен начинаться с `/`", "the path must start with `/`"), help);
        }
        let bodies = [("body", self.body.is_some()), ("json", self.json.is_some()), ("form", !self.form.is_empty())];
        let bodies: Vec<&str> = bodies.into_iter().filter_map(|(key, is_set)| is_set.then_some(key)).collect();
        if let [first, second, ..] = bodies[..] {
            let message = text!(
                "`{first}` и `{second}` нельзя указать вместе",
                "`{first}` and `{second}` cannot be used together"
            );
            wrong(&[second], message, text!("у запроса только одно тело", "a request has only one body"));
        } else if let ([key], HttpMethod::Head) = (&bodies[..], self.method) {
            let message = text!("у запроса HEAD нет тела", "a HEAD request has no body");
            wrong(&[key], message, text!("выберите другой `method`", "choose another `method`"));
        }
        for name in self.headers.keys() {
            let is = |other: &str| name.eq_ignore_ascii_case(other);
            if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "!#$%&'*+-.^_`|~".contains(c)) {
                let message =
                    text!("`{name}` не подходит как имя заголовка", "`{name}` is not a valid name for a header");
                let help = text!("используйте латинские буквы, цифры и `-`", "use ASCII letters, digits and `-`");
                wrong(&["headers", name], message, help);
            } else if is("content-length") || is("transfer-encoding") || is("authorization") && self.login.is_some() {
                let message = text!("заголовок `{name}` здесь задаёт labrun", "labrun sets the header `{name}` here");
                wrong(&["headers", name], message, text!("уберите его", "remove it"));
            }
        }
        for (key, values) in [("query", &self.query), ("headers", &self.headers), ("form", &self.form)] {
            for (name, _) in values.iter().filter(|(_, value)| value.is_object() || value.is_null()) {
                let message =
                    text!("значение `{name}` — не текст и не число", "the value of `{name}` is not a text or a number");
                let help = text!(
                    "возьмите в кавычки текст, который начинается с `{{`",
                    "put a text that starts with `{{` in quotes"
                );
                wrong(&[key, name], message, help);
            }
        }
        let keys = self.login.as_ref().map(|login| [&login.user, &login.password, &login.token].map(Option::is_some));
        if !matches!(keys, None | Some([true, true, false] | [false, false, true])) {
            let message = text!(
                "в `login` нужны либо `user` и `password`, либо `token`",
                "`login` requires either `user` and `password`, or `token`"
            );
            let help = text!(
                "например, `login: {{user: anna, password: …}}`",
                "for example `login: {{user: anna, password: …}}`"
            );
            wrong(&["login"], message, help);
        }
        if let [first, second, ..] = self.tls.as_ref().map(HttpTls::ways).unwrap_or_default()[..] {
            let message = text!(
                "`{first}` и `{second}` нельзя указать вместе",
                "`{first}` and `{second}` cannot be used together"
            );
            let help = text!(
                "с `insecure` сертификат не проверяется, с `any_issuer` — только его имя и срок",
                "with `insecure`, the certificate is not verified; with `any_issuer`, only its name and dates are"
            );
            wrong(&["tls", second], message, help);
        }
        found
    }

    fn mistakes_in(&self, topology: &Topology) -> Vec<Mistake> {
        let mut found = Vec::from_iter(self.unknown_port(topology));
        if self.tls.as_ref().is_some_and(HttpTls::uses_authority) && topology.certificates.is_empty() {
            let message = text!(
                "в лабораторной нет `certificates`, поэтому сервер нечем проверить",
                "the lab has no `certificates`, so there is no authority to verify the server with"
            );
            let help = text!(
                "добавьте `certificates` в `topology`, укажите файл в `ca` или напишите `any_issuer: true`",
                "add `certificates` under `topology`, name a file with `ca`, or write `any_issuer: true`"
            );
            found.push(Mistake::new(Code::MissingKey, &["tls"], message, help));
        }
        found
    }
}

impl HttpStep {
    /// Whether the request must not be sent again.
    pub fn is_sent_once(&self) -> bool {
        self.once.unwrap_or(!self.method.is_safe())
    }

    /// The node of a role or a template is not known yet, so then the port of any node is accepted.
    fn unknown_port(&self, topology: &Topology) -> Option<Mistake> {
        let (on, port) = (&self.on, self.port.as_deref().filter(|port| !expr::is_template(port))?);
        let is_node = topology.nodes.contains_key(on);
        let nodes = topology.nodes.keys().filter(|node| !is_node || *node == on);
        let ports: IndexSet<String> = nodes.flat_map(|node| topology.ports_of(node)).map(|port| port.name).collect();
        if ports.contains(port) {
            return None;
        }
        let names = || ports.iter().map(String::as_str);
        let help = match nearest(port, names()) {
            Some(near) => did_you_mean(near),
            None if ports.is_empty() => text!("добавьте его в `ports` узла", "add it to the node's `ports`"),
            None => text!("возможные значения: {}", "available: {}", listed(names())),
        };
        let message = match is_node {
            true => text!("у узла `{on}` нет порта `{port}`", "the node `{on}` has no port `{port}`"),
            false => text!("ни у одного узла нет порта `{port}`", "no node has a port `{port}`"),
        };
        Some(Mistake::new(Code::UnknownName, &["port"], message, help))
    }
}
