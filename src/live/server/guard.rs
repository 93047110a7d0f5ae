//! Decides which requests are answered.
//!
//! With `--listen`, everybody may read: the page is made for projectors and phones. Only the page whose address has the
//! token may change something. Other web pages may do neither: they cannot read the page through a name that they control
//! (DNS rebinding), and cannot send a request in the name of the user.

use std::fmt;
use std::net::IpAddr;

use hyper::header::{HOST, HeaderMap, ORIGIN};
use hyper::{Method, StatusCode};

/// The header with the token.
pub const TOKEN: &str = "x-labrun-token";

/// Who may read the page.
#[derive(Debug, Clone)]
pub enum Readers {
    /// Everybody who can connect.
    All,
    /// Those who know the secret folder in its address. The user of a connection is unknown behind Docker and WSL.
    Knowing(Token),
}

impl Readers {
    /// The path of the page.
    pub fn front_page(&self) -> String {
        match self {
            Readers::All => "/".to_owned(),
            Readers::Knowing(folder) => format!("/{}/", folder.secret()),
        }
    }

    /// The requested path without the secret folder.
    pub fn admit<'a>(&self, path: &'a str) -> Result<&'a str, Refusal> {
        let Readers::Knowing(folder) = self else { return Ok(path) };
        let given = path.split('/').nth(1).filter(|given| folder.is(given.as_bytes())).ok_or(Refusal::Folder)?;
        path.get(1 + given.len()..).ok_or(Refusal::Folder)
    }
}

/// A secret in the address of the page.
#[derive(Clone)]
pub struct Token(String);

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token")
    }
}

impl Token {
    /// A new random token.
    pub fn random() -> std::io::Result<Token> {
        let mut bytes = [0; 16];
        getrandom::fill(&mut bytes)?;
        Ok(Token(bytes.iter().map(|byte| format!("{byte:02x}")).collect()))
    }

    /// The token, for the address of the page.
    pub fn secret(&self) -> &str {
        &self.0
    }

    /// Compares in constant time.
    fn is(&self, given: &[u8]) -> bool {
        let differs = given.iter().zip(self.0.as_bytes()).fold(0, |differs, (a, b)| differs | (a ^ b));
        given.len() == self.0.len() && std::hint::black_box(differs) == 0
    }
}

/// Why a request is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    /// It was sent to a name that another server may control.
    Host,
    /// Another web page sent it.
    Origin,
    /// It has no valid token.
    Token,
    /// Its path lacks the secret folder.
    Folder,
}

impl Refusal {
    /// The status of the answer.
    pub fn status(self) -> StatusCode {
        match self {
            Refusal::Host => StatusCode::MISDIRECTED_REQUEST,
            Refusal::Origin | Refusal::Token | Refusal::Folder => StatusCode::FORBIDDEN,
        }
    }

    /// The answer.
    pub fn words(self) -> &'static str {
        match self {
            Refusal::Host => "Open this page by its IP address.\n",
            Refusal::Origin => "Requests from other pages are not allowed.\n",
            Refusal::Token => "Only the page whose address has the token can do this.\n",
            Refusal::Folder => "Open the whole address that `labrun watch --open` has printed.\n",
        }
    }
}

/// Checks the headers of a request.
pub fn check(method: &Method, path: &str, headers: &HeaderMap, token: &Token) -> Result<(), Refusal> {
    let text = |name: &str| headers.get(name).map(|value| value.to_str().unwrap_or("?"));
    let host = text(HOST.as_str()).filter(|host| is_address(host)).ok_or(Refusal::Host)?;
    if text(ORIGIN.as_str()).is_some_and(|origin| origin.strip_prefix("http://") != Some(host)) {
        return Err(Refusal::Origin);
    }
    // Browsers send no origin with some requests, but say where they come from. A link to the page is allowed.
    let is_link = method == Method::GET && path == "/" && text("sec-fetch-mode") == Some("navigate");
    let from = text("sec-fetch-site").unwrap_or("none");
    if !is_link && !matches!(from, "same-origin" | "none") {
        return Err(Refusal::Origin);
    }
    let is_change = !matches!(*method, Method::GET | Method::HEAD);
    let is_allowed = || headers.get(TOKEN).is_some_and(|given| token.is(given.as_bytes()));
    if is_change && !is_allowed() { Err(Refusal::Token) } else { Ok(()) }
}

/// Whether the value of `Host` is an IP address or `localhost`. Only names can lead to another server later.
fn is_address(host: &str) -> bool {
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.parse::<u16>().is_ok() => name,
        _ => host,
    };
    let inner = name.strip_prefix('[').and_then(|name| name.strip_suffix(']')).unwrap_or(name);
    name == "localhost" || inner.parse::<IpAddr>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token() -> Token {
        Token("0123".into())
    }

    fn checked(method: Method, path: &str, headers: &[(&'static str, &str)]) -> Result<(), Refusal> {
        let headers = headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
        check(&method, path, &headers.collect(), &token())
    }

    #[test]
    fn a_name_that_another_server_can_control_is_refused() {
        for host in ["127.0.0.1:8080", "localhost:8080", "[::1]:8080", "192.168.0.7:1", "localhost"] {
            assert_eq!(checked(Method::GET, "/", &[("host", host)]), Ok(()), "{host}");
        }
        for host in ["example.org:8080", "127.0.0.1.example.org", "localhost.example.org:80", "", "a:b:c"] {
            assert_eq!(checked(Method::GET, "/", &[("host", host)]), Err(Refusal::Host), "{host}");
        }
        assert_eq!(checked(Method::GET, "/", &[]), Err(Refusal::Host));
    }

    #[test]
    fn other_pages_can_only_link_to_the_page() {
        let host = ("host", "127.0.0.1:8080");
        for origin in
            ["http://example.org", "null", "https://127.0.0.1:8080", "http://127.0.0.1:9", "http://localhost:8080"]
        {
            let headers = [host, ("origin", origin), (TOKEN, "0123")];
            assert_eq!(checked(Method::POST, "/act", &headers), Err(Refusal::Origin), "{origin}");
        }
        let foreign = [host, ("sec-fetch-site", "cross-site"), ("sec-fetch-mode", "no-cors")];
        assert_eq!(checked(Method::GET, "/events", &foreign), Err(Refusal::Origin));
        let link = [host, ("sec-fetch-site", "cross-site"), ("sec-fetch-mode", "navigate")];
        assert_eq!(checked(Method::GET, "/", &link), Ok(()));
        assert_eq!(checked(Method::GET, "/events", &link), Err(Refusal::Origin));
    }

    #[test]
    fn only_changes_need_the_token() {
        let host = ("host", "127.0.0.1:8080");
        let own = ("origin", "http://127.0.0.1:8080");
        assert_eq!(checked(Method::GET, "/events", &[host]), Ok(()));
        assert_eq!(checked(Method::POST, "/act", &[host, own, (TOKEN, "0123")]), Ok(()));
        for wrong in ["", "012", "01234", "0124"] {
            assert_eq!(checked(Method::POST, "/act", &[host, own, (TOKEN, wrong)]), Err(Refusal::Token), "{wrong}");
        }
        assert_eq!(checked(Method::POST, "/act", &[host, own]), Err(Refusal::Token));
    }

    #[test]
    fn a_token_is_long_random_and_not_in_logs() {
        let (one, other) = (Token::random().unwrap(), Token::random().unwrap());
        assert_eq!(one.secret().len(), 32);
        assert_ne!(one.secret(), other.secret());
        assert!(!format!("{one:?}").contains(one.secret()));
    }
}
