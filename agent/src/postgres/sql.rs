//! SQL with time limits for all operations.

use std::net::IpAddr;
use std::time::Duration;

pub use postgres_protocol::escape::{escape_identifier as identifier, escape_literal as literal};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinHandle;
use tokio_postgres::config::{ChannelBinding, SslMode, SslNegotiation};
use tokio_postgres::{Client, NoTls, SimpleQueryMessage, SimpleQueryRow};
use tokio_postgres_rustls::MakeRustlsConnect;

use crate::config::{Config, Credentials, Settings};
use crate::connection::Ports;
use crate::decide::Upstream;
use crate::tls;

use super::Error;
use super::inquiry::Address;
use super::login::{self, Login};

/// The time limit for connecting and for statements without their own limit.
pub(super) const QUICK: Duration = Duration::from_secs(3);

/// The operator's defaults are meant for applications. Our own writes must not wait for a synchronous standby that may be
/// down, and a standby refuses serializable transactions.
const OPTIONS: &str = r"-c statement_timeout=0 -c synchronous_commit=local -c search_path=pg_catalog -c default_transaction_isolation=read\ committed";

/// A connection, which is closed when dropped.
pub struct Connection {
    client: Client,
    driver: JoinHandle<()>,
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

impl Connection {
    /// Connects to this node's PostgreSQL as the superuser.
    pub async fn local(config: &Config, settings: &Settings) -> Result<Connection, Error> {
        Connection::local_within(config, settings, QUICK).await
    }

    /// Like [`Connection::local`], with the time limit `limit`.
    pub async fn local_within(config: &Config, settings: &Settings, limit: Duration) -> Result<Connection, Error> {
        let (host, port) = local_address(config, settings);
        log_in(&Target::here(&host, port, &config.database), SUPERUSER, &config.authentication.superuser, limit).await
    }

    /// Connects to another database of this node's PostgreSQL.
    pub async fn local_to(config: &Config, settings: &Settings, database: &str) -> Result<Connection, Error> {
        let (host, port) = local_address(config, settings);
        connect(&Target::here(&host, port, database), &config.authentication.superuser, QUICK).await
    }

    /// Connects to any PostgreSQL server.
    pub async fn to(
        host: &str,
        port: impl Into<Ports>,
        database: &str,
        user: &Credentials,
    ) -> Result<Connection, Error> {
        connect(&Target { location: Location::Remote, ..Target::here(host, port, database) }, user, QUICK).await
    }

    /// Connects to another node as pg_rewind's user.
    pub async fn remote(config: &Config, upstream: &Upstream) -> Result<Connection, Error> {
        let target = Target {
            location: Location::Remote,
            ..Target::here(&upstream.host, upstream.port.clone(), &config.database)
        };
        let section = if config.authentication.rewind.is_some() { "rewind" } else { SUPERUSER };
        log_in(&target, section, super::rewind_user(config), QUICK).await
    }

    /// Connects for a user's own statements, which must not get the agent's settings.
    pub async fn of_user(address: &Address, options: &str, application: Option<&str>) -> Result<Connection, Error> {
        let target = Target::here(&address.host, address.port, &address.database);
        connect(&Target { location: Location::Remote, options, application, ..target }, &address.user, QUICK).await
    }

    pub fn client(&self) -> &Client {
        &self.client
    }

    pub fn is_closed(&self) -> bool {
        self.client.is_closed()
    }

    /// The rows of a statement (of the last one, if there are several), as text.
    pub async fn rows(&self, statement: &str) -> Result<Vec<SimpleQueryRow>, Error> {
        self.rows_within(statement, QUICK).await
    }

    pub async fn rows_within(&self, statement: &str, limit: Duration) -> Result<Vec<SimpleQueryRow>, Error> {
        let answer = tokio::time::timeout(limit, self.client.simple_query(statement)).await;
        let messages = answer.map_err(|_| Error::Silent { what: "answer", limit })?.map_err(sql_error)?;
        let rows = messages.into_iter().filter_map(|message| match message {
            SimpleQueryMessage::Row(row) => Some(row),
            _ => None,
        });
        Ok(rows.collect())
    }

    /// The first field of the first row.
    pub async fn text(&self, statement: &str) -> Result<Option<String>, Error> {
        Ok(self.rows(statement).await?.first().and_then(|row| row.get(0)).map(str::to_owned))
    }

    pub async fn run(&self, statement: &str) -> Result<(), Error> {
        self.rows(statement).await.map(|_| ())
    }

    pub async fn run_within(&self, statement: &str, limit: Duration) -> Result<(), Error> {
        self.rows_within(statement, limit).await.map(|_| ())
    }
}

/// The server, database and user to connect to.
struct Target<'a> {
    host: &'a str,
    port: Ports,
    database: &'a str,
    location: Location,
    options: &'a str,
    application: Option<&'a str>,
}

impl<'a> Target<'a> {
    fn here(host: &'a str, port: impl Into<Ports>, database: &'a str) -> Target<'a> {
        Target { host, port: port.into(), database, location: Location::Local, options: OPTIONS, application: None }
    }
}

/// The section of `postgresql.authentication` that is used for most logins.
const SUPERUSER: &str = "superuser";

async fn log_in(
    target: &Target<'_>,
    section: &'static str,
    user: &Credentials,
    limit: Duration,
) -> Result<Connection, Error> {
    let (server, database) = (format!("{}:{}", target.host, target.port), target.database.to_owned());
    login::log_in(Login { server, database, user: user.clone(), section }, connect(target, user, limit)).await
}

async fn connect(target: &Target<'_>, user: &Credentials, limit: Duration) -> Result<Connection, Error> {
    let mut failure = None;
    for mode in modes(target.host, user, target.location) {
        match attempt(target, user, *mode, limit).await {
            Err(error) if may_need_another_mode(&error) => failure.get_or_insert(error),
            ended => return ended,
        };
    }
    Err(failure.unwrap_or_else(|| Error::Other("no connection method is available".into())))
}

/// True if another TLS mode may succeed. That is possible if the server rejected the connection, but not if it is down,
/// busy or does not respond.
fn may_need_another_mode(error: &Error) -> bool {
    let Error::Sql(text) = error else { return false };
    !["57P0", "53", "Connection refused", "No such file"].iter().any(|start| text.starts_with(start))
}

/// Whether the server runs on this node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Location {
    Local,
    Remote,
}

/// The TLS modes to try, in this order, according to libpq's `sslmode`. By default libpq prefers TLS, and so does the
/// agent, except for connections to its own node, where TLS would only take time.
fn modes(host: &str, user: &Credentials, location: Location) -> &'static [SslMode] {
    if host.starts_with('/') {
        return &[SslMode::Disable];
    }
    match user.options.get("sslmode") {
        Some("disable") => &[SslMode::Disable],
        Some("require" | "verify-ca" | "verify-full") => &[SslMode::Require],
        Some("allow") => &[SslMode::Disable, SslMode::Require],
        None if location == Location::Local => &[SslMode::Disable, SslMode::Require],
        _ => &[SslMode::Prefer, SslMode::Disable],
    }
}

async fn attempt(target: &Target<'_>, user: &Credentials, mode: SslMode, limit: Duration) -> Result<Connection, Error> {
    let mut parameters = tokio_postgres::Config::new();
    // Of several hosts, which are possible only for a remote primary, connect to the one that is the primary.
    for (host, port) in target.port.with_hosts(target.host) {
        parameters.host(host).port(port);
    }
    if target.host.contains(',') {
        parameters.target_session_attrs(tokio_postgres::config::TargetSessionAttrs::ReadWrite);
    }
    parameters
        .dbname(target.database)
        .user(&user.username)
        .application_name(target.application.unwrap_or("labrun-agent"))
        .ssl_mode(mode)
        .channel_binding(match user.options.get("channel_binding") {
            Some("require") => ChannelBinding::Require,
            Some("disable") => ChannelBinding::Disable,
            _ => ChannelBinding::Prefer,
        })
        .options(target.options)
        .connect_timeout(limit);
    if let Some(password) = &user.password {
        parameters.password(password);
    }
    if mode == SslMode::Disable {
        return drive(parameters.connect(NoTls), limit).await;
    }
    if user.options.get("sslnegotiation") == Some("direct") {
        parameters.ssl_negotiation(SslNegotiation::Direct).ssl_mode(SslMode::Require);
    }
    let tls = tls::postgres(&user.options).map_err(|error| Error::Sql(error.to_string()))?;
    drive(parameters.connect(MakeRustlsConnect::new(tls)), limit).await
}

async fn drive<S, T>(
    connecting: impl Future<Output = Result<(Client, tokio_postgres::Connection<S, T>), tokio_postgres::Error>>,
    limit: Duration,
) -> Result<Connection, Error>
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    T: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let connected = tokio::time::timeout(limit, connecting).await;
    let (client, connection) =
        connected.map_err(|_| Error::Silent { what: "connection", limit })?.map_err(sql_error)?;
    let driver = crate::task::spawn(async move {
        let _ = connection.await;
    });
    Ok(Connection { client, driver })
}

/// The server's message, which the library's error contains only as its source.
fn sql_error(error: tokio_postgres::Error) -> Error {
    Error::Sql(match error.as_db_error() {
        Some(db) => format!("{}: {}", db.code().code(), db.message()),
        None => std::error::Error::source(&error).map_or_else(|| error.to_string(), |source| source.to_string()),
    })
}

/// The address of this node's PostgreSQL for local connections. The running server knows it best: a new `listen` only
/// applies after a restart, and the directory of the socket may be a default.
pub(super) fn local_address(config: &Config, settings: &Settings) -> (String, u16) {
    let running = super::postmaster::address(&config.data_dir);
    let port = running.as_ref().map_or(config.listen.port, |running| running.port);
    let directories = settings.parameters.get("unix_socket_directories").map(String::as_str).unwrap_or_default();
    // Clients can only use absolute paths.
    let in_use = running.iter().map(|running| running.socket.as_str());
    let socket = in_use.chain(directories.split(',').map(str::trim)).find(|path| path.starts_with('/'));
    if let Some(path) = socket.filter(|_| settings.use_unix_socket) {
        return (path.to_owned(), port);
    }
    let in_use = running.iter().map(|running| running.host.as_str());
    let first = in_use.chain(config.listen.host.split(',').map(str::trim)).find(|host| !host.is_empty()).unwrap_or("*");
    let host = match (first, first.parse::<IpAddr>()) {
        ("*", _) => "127.0.0.1".to_owned(),
        (_, Ok(IpAddr::V4(ip))) if ip.is_unspecified() => "127.0.0.1".to_owned(),
        (_, Ok(IpAddr::V6(ip))) if ip.is_unspecified() => "::1".to_owned(),
        _ => first.to_owned(),
    };
    (host, port)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_local_address_is_derived_from_listen() {
        let address = |listen: &str, use_socket: bool| {
            let text = include_str!("../../tests/data/postgres0.yml")
                .replace("listen: 0.0.0.0:5432", &format!("listen: '{listen}'"))
                .replace("unix_socket_directories: '.'", "unix_socket_directories: '., /run/x'");
            let config = crate::config::read("f", &text, []).unwrap().0;
            let mut settings = Settings::new(&config, &config.bootstrap.dcs);
            settings.use_unix_socket = use_socket;
            local_address(&config, &settings)
        };
        assert_eq!(address("0.0.0.0:5432", false), ("127.0.0.1".into(), 5432));
        assert_eq!(address("127.0.0.5,10.0.0.1:6000", false), ("127.0.0.5".into(), 6000));
        assert_eq!(address("*:1", false), ("127.0.0.1".into(), 1));
        assert_eq!(address("0.0.0.0:5432", true), ("/run/x".into(), 5432));
    }

    #[test]
    fn a_running_server_is_found_where_it_listens_whatever_is_configured() {
        let dir = tempfile::tempdir().unwrap();
        let mut config = crate::config::read("f", include_str!("../../tests/data/postgres0.yml"), []).unwrap().0;
        config.data_dir = dir.path().into();
        let mut settings = Settings::new(&config, &config.bootstrap.dcs);
        let mut server = std::process::Command::new("sleep").arg("60").current_dir(dir.path()).spawn().unwrap();
        let text = format!("{}\n/d\n1\n6000\n/run/default\n127.0.0.7\n 1 2\nready   \n", server.id());
        std::fs::write(dir.path().join("postmaster.pid"), text).unwrap();
        let by_network = local_address(&config, &settings);
        settings.use_unix_socket = true;
        let by_socket = local_address(&config, &settings);
        server.kill().unwrap();
        server.wait().unwrap();
        assert_eq!((by_network, by_socket), (("127.0.0.7".into(), 6000), ("/run/default".into(), 6000)));
    }

    #[test]
    fn tls_modes_are_those_of_libpq_but_local_connections_avoid_tls() {
        let user = |mode: &str| {
            let section = format!("username: postgres\n      sslmode: {mode}");
            let text = include_str!("../../tests/data/postgres0.yml").replace("username: postgres", &section);
            crate::config::read("f", &text, []).unwrap().0.authentication.superuser
        };
        assert_eq!(modes("h", &user("''"), Location::Local), [SslMode::Disable, SslMode::Require]);
        assert_eq!(modes("h", &user("''"), Location::Remote), [SslMode::Prefer, SslMode::Disable]);
        assert_eq!(modes("h", &user("prefer"), Location::Local), [SslMode::Prefer, SslMode::Disable]);
        assert_eq!(modes("h", &user("allow"), Location::Remote), [SslMode::Disable, SslMode::Require]);
        assert_eq!(modes("h", &user("disable"), Location::Remote), [SslMode::Disable]);
        assert_eq!(modes("h", &user("verify-ca"), Location::Local), [SslMode::Require]);
        assert_eq!(modes("/run", &user("verify-ca"), Location::Local), [SslMode::Disable]);
    }

    #[test]
    fn another_tls_mode_is_tried_only_after_a_rejection() {
        let about = |text: &str| may_need_another_mode(&Error::Sql(text.into()));
        assert!(about("28000: no pg_hba.conf entry for host, no encryption") && about("invalid peer certificate"));
        assert!(!about("57P03: the database system is starting up") && !about("Connection refused (os error 111)"));
        assert!(!may_need_another_mode(&Error::Silent { what: "connection", limit: QUICK }));
    }
}
