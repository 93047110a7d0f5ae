//! Health checks: the lines that determine them, in a section or inherited from `defaults`.

use std::ops::Range;

use super::Server;
use super::words::Word;

/// The maximum length of a word in characters, because each section has its own copy of inherited settings.
const KEPT: usize = 1_000;

/// The health check of a pool.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Check {
    /// A connection check: the port accepts connections, or answers PostgreSQL's first message.
    Connect {
        /// The location of the option; `None` if this is the default check.
        span: Option<Range<usize>>,
    },
    /// An HTTP request. Its status determines the result.
    Http {
        /// The method [default: `OPTIONS`].
        method: String,
        /// The path [default: `/`].
        path: String,
        /// The expected status as written [default: 2xx and 3xx].
        expect: Option<String>,
        /// The location of the path or the option.
        span: Range<usize>,
    },
}

/// The lines about health checks that apply in a section.
#[derive(Debug, Default, Clone)]
pub(super) struct CheckLines {
    option: Option<CheckOption>,
    http: Rules,
    tcp: Rules,
}

/// `option httpchk`, `option tcp-check` and similar.
#[derive(Debug, Clone)]
struct CheckOption {
    name: String,
    /// Its first two arguments.
    rest: Vec<String>,
    span: Range<usize>,
}

/// The `http-check` or `tcp-check` lines.
#[derive(Debug, Default, Clone)]
struct Rules {
    method: Option<String>,
    path: Option<(String, Range<usize>)>,
    expect: Option<String>,
    connect: Option<Connect>,
}

/// `http-check connect` or `tcp-check connect`. It replaces the options of the servers.
#[derive(Debug, Clone)]
struct Connect {
    port: Option<u16>,
    has_tls: bool,
    /// Whether it uses the options of the servers, except for those that it sets itself.
    has_default: bool,
}

impl CheckLines {
    /// Applies a line, and returns whether it is about health checks.
    pub fn take(&mut self, words: &[Word]) -> bool {
        let text = |index: usize| words.get(index).map(|word| word.text.as_str());
        match (words[0].text.as_str(), text(1)) {
            // A `healthcheck` section has `type` in its place.
            ("option" | "type", Some(option))
                if option == "httpchk" || option == "tcp-check" || option.ends_with("-check") =>
            {
                let rest = words[2..].iter().take(2).map(|word| kept(&word.text)).collect();
                let span = words.get(3).or(words.get(2)).unwrap_or(&words[1]).span.clone();
                self.option = Some(CheckOption { name: option.to_owned(), rest, span });
            }
            ("http-check", Some(rule)) => self.http.take(rule, &words[2..]),
            ("tcp-check", Some(rule)) => self.tcp.take(rule, &words[2..]),
            _ => return false,
        }
        true
    }

    /// The health check of a section with these lines.
    pub fn check(&self) -> Check {
        match &self.option {
            None => Check::Connect { span: None },
            Some(option) if option.name == "httpchk" => {
                let (method, path) = match option.rest.as_slice() {
                    [] => ("OPTIONS", "/"),
                    [path] => ("OPTIONS", path.as_str()),
                    [method, path, ..] => (method.as_str(), path.as_str()),
                };
                let sent = self.http.path.as_ref();
                Check::Http {
                    method: self.http.method.clone().unwrap_or_else(|| method.to_owned()),
                    path: sent.map_or(path, |(path, _)| path).to_owned(),
                    expect: self.http.expect.clone(),
                    span: sent.map_or(&option.span, |(_, span)| span).clone(),
                }
            }
            // A request written by hand.
            Some(CheckOption { name, .. }) if name == "tcp-check" && self.tcp.path.is_some() => {
                let (path, span) = self.tcp.path.clone().unwrap_or_default();
                let method = self.tcp.method.clone().unwrap_or_default();
                Check::Http { method, path, expect: self.tcp.expect.clone(), span }
            }
            Some(option) => Check::Connect { span: Some(option.span.clone()) },
        }
    }

    /// Applies the port and the TLS options of the check itself, which replace those of the server.
    pub fn connect(&self, server: &mut Server) {
        let rules = match self.option.as_ref().map(|option| option.name.as_str()) {
            Some("httpchk") => &self.http,
            Some("tcp-check") => &self.tcp,
            _ => return,
        };
        let Some(connect) = &rules.connect else { return };
        server.check_port = connect.port.or(server.check_port);
        server.checks_tls = connect.has_tls || (connect.has_default && server.checks_tls);
    }
}

impl Rules {
    fn take(&mut self, rule: &str, rest: &[Word]) {
        match rule {
            "connect" if self.connect.is_none() => {
                let has = |name: &str| rest.iter().any(|word| word.text == name);
                let port =
                    rest.windows(2).find(|pair| pair[0].text == "port").and_then(|pair| pair[1].text.parse().ok());
                self.connect = Some(Connect { port, has_tls: has("ssl"), has_default: has("default") });
            }
            "send" => {
                for pair in rest.windows(2) {
                    match pair[0].text.as_str() {
                        "meth" => self.method = Some(kept(&pair[1].text)),
                        "uri" => self.path = Some((kept(&pair[1].text), pair[1].span.clone())),
                        _ => {}
                    }
                }
                // `tcp-check send` has the whole request as one word.
                let request: Vec<&str> = rest.first().map(|word| word.text.split(' ').collect()).unwrap_or_default();
                if let [method, path, ..] = request.as_slice()
                    && path.starts_with('/')
                {
                    self.method = Some(kept(method));
                    self.path = Some((kept(path.trim_end()), rest[0].span.clone()));
                }
            }
            "expect" => {
                let rest: Vec<&str> = rest.iter().map(|word| word.text.as_str()).collect();
                self.expect = Some(kept(&rest.join(" ")));
            }
            _ => {}
        }
    }
}

fn kept(text: &str) -> String {
    text.chars().take(KEPT).collect()
}
