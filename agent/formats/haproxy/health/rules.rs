//! The steps of a check: `option httpchk` with `http-check` lines, or a request written by hand in `tcp-check` lines.

use core::net::IpAddr;

use super::Unsupported;
use super::expect::Expect;
use super::sections::{Settings, UNKNOWN};

/// A check that connects once, sends one request and examines the answer.
pub(super) struct Rules {
    pub connect: Connect,
    pub request: String,
    pub expected: Vec<Expect>,
}

/// The options of `connect`, which replace those of the server.
#[derive(Default)]
pub(super) struct Connect {
    pub address: Option<IpAddr>,
    pub port: Option<u16>,
    pub has_tls: bool,
    pub sni: Option<String>,
    /// Whether the server's options for TLS and for the PROXY protocol apply.
    pub is_default: bool,
}

/// The parts of an HTTP request. Each line replaces those that it names.
#[derive(Default)]
struct Request<'a> {
    method: Option<&'a str>,
    path: Option<&'a str>,
    version: Option<&'a str>,
    headers: String,
}

pub(super) fn read(settings: &Settings) -> Result<Rules, Unsupported> {
    let is_http = settings.kind == "httpchk";
    if !is_http && settings.kind != "tcp-check" {
        return Err(Unsupported::NoRequest);
    }
    let (mut connect, mut expected) = (None, Vec::new());
    let (mut request, mut by_hand, mut has_sent) = (None::<Request>, String::new(), false);
    for line in &settings.rules {
        if line.iter().any(|word| word.contains(UNKNOWN)) {
            return Err(Unsupported::UnknownText);
        }
        let words: Vec<&str> = line.iter().map(String::as_str).collect();
        match words.as_slice() {
            ["option", _, rest @ ..] => {
                request = Some(request.filter(|_| has_sent).unwrap_or_default().with_option(rest));
            }
            [_, "connect", rest @ ..] if connect.is_none() && !has_sent && expected.is_empty() => {
                connect = Some(Connect::read(rest)?);
            }
            ["http-check", "send", rest @ ..] if !has_sent && expected.is_empty() => {
                (request, has_sent) = (Some(request.unwrap_or_default().with_send(rest)?), true);
            }
            ["tcp-check", "send", text, ..] if expected.is_empty() => (by_hand, has_sent) = (by_hand + text, true),
            [_, "expect", rest @ ..] => expected.push(Expect::read(rest, is_http)?),
            [_, "comment", ..] | [] | [_] => {}
            [_, "connect" | "send", ..] => return Err(Unsupported::NoRequest),
            [family, step, ..] => return Err(Unsupported::Keyword(format!("{family} {step}"))),
        }
    }
    if is_http && expected.is_empty() {
        expected.push(Expect::success());
    }
    let request = request.map_or(by_hand, Request::into_text);
    // The request is repeated many times per second, so it must not change anything.
    let only_reads = ["GET /", "HEAD /", "OPTIONS /"].iter().any(|start| request.starts_with(start));
    let is_complete = request.ends_with("\n\r\n") || request.ends_with("\n\n");
    if !only_reads || !is_complete || expected.is_empty() {
        return Err(Unsupported::NoRequest);
    }
    // Such a check also passes on a node whose PostgreSQL is down, so there is nothing to gain from hurrying.
    if expected.iter().any(|expect| expect.passes_status(200) == Some(false)) {
        return Err(Unsupported::Inverted);
    }
    Ok(Rules { connect: connect.unwrap_or(Connect { is_default: true, ..Connect::default() }), request, expected })
}

impl Connect {
    fn read(words: &[&str]) -> Result<Connect, Unsupported> {
        let mut connect = Connect::default();
        let mut words = words.iter().copied();
        while let Some(word) = words.next() {
            let unsupported = || Unsupported::Keyword(format!("connect {word}"));
            let mut value = || words.next().unwrap_or_default();
            match word {
                "default" => connect.is_default = true,
                "ssl" => connect.has_tls = true,
                // These can also be an expression and a host name.
                "port" => connect.port = Some(value().parse().map_err(|_| unsupported())?),
                "addr" => connect.address = Some(value().parse().map_err(|_| unsupported())?),
                "sni" => connect.sni = Some(value().to_owned()),
                "comment" => _ = value(),
                "linger" => {}
                _ => return Err(unsupported()),
            }
        }
        Ok(connect)
    }
}

impl<'a> Request<'a> {
    /// `option httpchk [[METHOD] PATH [VERSION]]`
    fn with_option(self, words: &[&'a str]) -> Request<'a> {
        match *words {
            [] => self,
            [path] => Request { path: Some(path), ..self },
            [method, path] => Request { method: Some(method), path: Some(path), ..self },
            [method, path, version, ..] => {
                Request { method: Some(method), path: Some(path), version: Some(version), ..self }
            }
        }
    }

    /// `http-check send …`
    fn with_send(mut self, words: &[&'a str]) -> Result<Request<'a>, Unsupported> {
        let mut words = words.iter().copied();
        while let Some(word) = words.next() {
            match (word, words.next()) {
                ("meth", method) => self.method = method,
                ("uri", path) => self.path = path,
                ("ver", version) => self.version = version,
                ("comment", _) => {}
                // With `%`, the value is a format.
                ("hdr", Some(name)) => match words.next().filter(|value| !value.contains('%')) {
                    Some(value) => self.headers += &format!("{name}: {value}\r\n"),
                    None => return Err(Unsupported::Keyword("send hdr NAME %…".into())),
                },
                _ => return Err(Unsupported::Keyword(format!("send {word}"))),
            }
        }
        Ok(self)
    }

    fn into_text(self) -> String {
        let (method, path) = (self.method.unwrap_or("OPTIONS"), self.path.unwrap_or("/"));
        // Before HAProxy 2.2, headers could only be appended to the version, and many files still do this.
        let version = self.version.unwrap_or("HTTP/1.0").trim_end();
        format!("{method} {path} {version}\r\n{}connection: close\r\n\r\n", self.headers)
    }
}
