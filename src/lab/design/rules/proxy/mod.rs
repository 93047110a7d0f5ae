//! The mistakes with which HAProxy does not send all writes to the leader. Each has one remedy in the words of a lab, and
//! one as an edit of haproxy.cfg.

mod check;
mod correction;

use labrun_formats::haproxy::{Check, Server};

pub use self::check::Passes;
pub use self::correction::{Correction, ProxyFile};
use crate::{Text, text};

/// A mistake in an entry point for writes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProxyMistake {
    /// Sessions are treated as HTTP.
    ExpectsHttp,
    /// The health check only opens a connection, which a standby accepts too.
    OnlyConnects,
    /// The health check asks something that does not single out the leader.
    Request { method: String, path: String, passes: Passes },
    /// The health check asks the right thing, but rejects the leader's answer.
    Expectation { expect: String },
    /// A server has no health check.
    Unchecked { server: String },
    /// A server's health check does not go to the REST API. Without a port, it goes to the one for sessions.
    CheckPort { server: String, asked: Option<u16>, rest: u16 },
    /// A server's sessions do not go to PostgreSQL.
    SqlPort { server: String, port: u16, sql: u16 },
    /// A node that may lead has no server.
    NoServer { node: String },
}

/// What the rules need to know of a server.
#[derive(Debug, Clone, Copy)]
pub struct ServerPorts<'a> {
    pub name: &'a str,
    /// The port for sessions.
    pub port: Option<u16>,
    pub is_checked: bool,
    /// The port for health checks, if it is another one.
    pub check_port: Option<u16>,
}

impl<'a> From<&'a Server> for ServerPorts<'a> {
    fn from(server: &'a Server) -> Self {
        ServerPorts { name: &server.name, port: server.port, is_checked: server.checked, check_port: server.check_port }
    }
}

impl ServerPorts<'_> {
    /// Why HAProxy does not learn this node's role. `rest` is the port of its REST API, if the check needs it and it is known.
    pub fn mistake_in_check(self, rest: Option<u16>) -> Option<ProxyMistake> {
        let server = self.name.to_owned();
        if !self.is_checked {
            return Some(ProxyMistake::Unchecked { server });
        }

        let rest = rest?;
        let asked = self.check_port.or(self.port);
        if asked == Some(rest) {
            return None;
        }
        Some(ProxyMistake::CheckPort { server, asked, rest })
    }

    /// Why sessions do not reach a PostgreSQL that listens on `sql`.
    pub fn mistake_in_port(self, sql: u16) -> Option<ProxyMistake> {
        let port = self.port.filter(|port| *port != sql)?;
        Some(ProxyMistake::SqlPort { server: self.name.to_owned(), port, sql })
    }
}

impl ProxyMistake {
    /// Why a health check does not pass on just the leader.
    pub fn of_check(check: &Check) -> Option<ProxyMistake> {
        if Passes::of(check) == Passes::Leader {
            return None;
        }
        let Check::Http { method, path, expect, .. } = check else { return Some(ProxyMistake::OnlyConnects) };

        Some(match Passes::of_request(method, path) {
            Passes::Leader => ProxyMistake::Expectation { expect: expect.clone().unwrap_or_default() },
            passes => ProxyMistake::Request { method: method.clone(), path: path.clone(), passes },
        })
    }

    /// What is wrong. It quotes only the wrong value.
    pub fn reason(&self) -> Text {
        match self {
            ProxyMistake::ExpectsHttp => text!(
                "HAProxy ожидает HTTP, поэтому клиенты PostgreSQL не смогут подключиться",
                "HAProxy expects HTTP, so PostgreSQL's clients cannot connect"
            ),
            ProxyMistake::OnlyConnects => {
                text!("проверка подключения проходит и на репликах", "a connection check also passes on replicas")
            }
            ProxyMistake::Request { path, passes: Passes::Everyone, .. } => {
                text!("на `{path}` код 200 возвращают и реплики", "`{path}` also returns 200 on replicas")
            }
            ProxyMistake::Request { path, passes: Passes::Replicas, .. } => {
                text!("на `{path}` код 200 возвращают только реплики", "`{path}` returns 200 only on replicas")
            }
            // The path can be right, and only the method wrong.
            ProxyMistake::Request { method, path, .. } => {
                text!(
                    "на `{method} {path}` ни один узел не возвращает код 200",
                    "`{method} {path}` returns 200 on no node"
                )
            }
            ProxyMistake::Expectation { expect } => text!(
                "проверка ждёт `{expect}`, а лидер отвечает иначе",
                "the health check expects `{expect}`, which is not the leader's answer"
            ),
            ProxyMistake::Unchecked { server } => text!(
                "у `{server}` нет проверки, поэтому HAProxy всегда считает его работающим",
                "`{server}` has no health check, so HAProxy always treats it as up"
            ),
            ProxyMistake::CheckPort { server, asked: Some(asked), rest } => text!(
                "проверка `{server}` подключается к порту {asked}, а REST API слушает на {rest}",
                "the health check of `{server}` connects to port {asked}, but the REST API listens on {rest}"
            ),
            ProxyMistake::CheckPort { server, asked: None, rest } => text!(
                "у проверки `{server}` не указан порт, а REST API слушает на {rest}",
                "the health check of `{server}` has no port, but the REST API listens on {rest}"
            ),
            ProxyMistake::SqlPort { server, port, sql } => text!(
                "HAProxy подключается к {server} на порту {port}, а PostgreSQL там слушает на {sql}",
                "HAProxy connects to {server} on port {port}, but PostgreSQL listens on {sql} there"
            ),
            ProxyMistake::NoServer { node } => text!(
                "у HAProxy нет сервера для `{node}`, и клиенты не попадают на этот узел, когда он лидер",
                "HAProxy has no server for `{node}`, so clients cannot reach that node when it leads"
            ),
        }
    }

    /// The remedy in the `settings` of a lab's HAProxy.
    pub fn remedy_in_lab(&self) -> Text {
        match self {
            ProxyMistake::ExpectsHttp => write("mode: tcp"),
            ProxyMistake::OnlyConnects => write("check: http"),
            ProxyMistake::Request { .. } if self.has_only_wrong_method() => write("check_method: OPTIONS"),
            ProxyMistake::Request { .. } => write("check_path: /primary"),
            ProxyMistake::Expectation { .. } => write("check_expect: status 200"),
            ProxyMistake::Unchecked { server } => {
                text!("уберите `check: false` у сервера `{server}`", "remove `check: false` from the server `{server}`")
            }
            ProxyMistake::CheckPort { server, rest, .. } => text!(
                "напишите `check_port: {rest}` у сервера `{server}`",
                "write `check_port: {rest}` for the server `{server}`"
            ),
            ProxyMistake::SqlPort { server, sql, .. } => {
                text!("напишите `port: {sql}` у сервера `{server}`", "write `port: {sql}` for the server `{server}`")
            }
            ProxyMistake::NoServer { node } => {
                text!("добавьте `{{node: {node}}}` в `servers`", "add `{{node: {node}}}` to `servers`")
            }
        }
    }

    /// The key in the `settings` of a lab's HAProxy that has the mistake.
    pub fn key_in_lab(&self) -> &'static str {
        match self {
            ProxyMistake::ExpectsHttp => "mode",
            ProxyMistake::OnlyConnects => "check",
            ProxyMistake::Request { .. } if self.has_only_wrong_method() => "check_method",
            ProxyMistake::Request { .. } => "check_path",
            ProxyMistake::Expectation { .. } => "check_expect",
            ProxyMistake::Unchecked { .. }
            | ProxyMistake::CheckPort { .. }
            | ProxyMistake::SqlPort { .. }
            | ProxyMistake::NoServer { .. } => "servers",
        }
    }

    fn has_only_wrong_method(&self) -> bool {
        matches!(self, ProxyMistake::Request { path, .. } if Passes::of_request("OPTIONS", path) == Passes::Leader)
    }
}

fn write(setting: &str) -> Text {
    text!("напишите `{setting}`", "write `{setting}`")
}

/// The remedy for a balancer that leads to a standby, and whose settings are not known.
pub fn check_for_leader() -> Text {
    text!(
        "замените его проверку узлов на запрос `/primary` к их REST API",
        "replace its health check with a request for `/primary` to the nodes' REST API"
    )
}
