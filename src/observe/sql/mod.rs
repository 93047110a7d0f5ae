//! An SQL client with time limits. It uses the simple query protocol: several statements at once, all values as text.
//!
//! Results are read piece by piece and kept only up to a limit, so memory use does not depend on their size.

mod cancel;
mod copy;
mod frames;
mod greeting;
mod kept;
mod remarks;

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::{StreamExt, TryFutureExt};
use serde::{Deserialize, Serialize};
use tokio::net::TcpStream;
use tokio_postgres::error::DbError;
use tokio_postgres::{AsyncMessage, Client, NoTls, SimpleQueryMessage};

use super::access::{self, Known};
use super::certificate;
use super::tls::{self, Stream};
pub use cancel::GivenUp;
use frames::{Limited, Refused};
pub use greeting::greet;
use kept::Collector;
pub use kept::{Room, SqlOutput};
use labrun_lab::{Text, localized, text};
use labrun_operation::wait::Patience;
use labrun_topology::Credentials;
use remarks::SharedRemarks;
pub use remarks::{Remarks, Settings};

/// The database in which labrun opens its sessions.
pub const DATABASE: &str = "postgres";
/// The name under which PgBouncer offers its console as a database.
pub const CONSOLE_DATABASE: &str = "pgbouncer";
/// The maximum size of a message from the server in bytes. A row is one message.
pub const MAX_MESSAGE: u64 = 64 << 20;

/// A session with a PostgreSQL server, directly or through a proxy.
pub struct Sql {
    address: SocketAddr,
    client: Client,
    driver: tokio::task::JoinHandle<()>,
    refused: Refused,
    remarks: SharedRemarks,
    offer: copy::Offer,
    limit: Duration,
}

/// A piece of the statements' results, in the order of arrival.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Piece {
    /// The column names. Rows can follow.
    Columns(Vec<String>),
    /// A row; NULL is `None`.
    Row(Vec<Option<String>>),
    /// The end of a statement's result, with the number of rows returned or changed.
    Done(u64),
}

/// Why a statement failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum SqlError {
    /// PostgreSQL rejected it. The SQLSTATE's class determines whether the session is still usable.
    #[error("{message} (SQLSTATE {sqlstate})")]
    Refused {
        /// The SQLSTATE.
        sqlstate: String,
        /// The message, with its detail and hint.
        message: String,
    },
    /// The session could not be opened, or it broke. The outcome of a write is unknown.
    #[error("{address}: {why}")]
    Broken {
        /// The server.
        address: SocketAddr,
        /// Why.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        why: Text,
    },
    /// The server's certificate is not accepted, or the server does not accept labrun's. No session was opened.
    #[error("{address}: {why}")]
    Certificate {
        /// The server.
        address: SocketAddr,
        /// Which certificate, and why.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        why: Text,
    },
    /// There was no answer in time. The outcome of a write is unknown.
    #[error("{}", localized!("{address}: нет ответа за {ms} мс", "{address}: no answer within {ms} ms"))]
    TimedOut {
        /// The server.
        address: SocketAddr,
        /// The deadline.
        ms: u128,
    },
    /// A row is too large to be read. The session has ended.
    #[error(
        "{}", localized!(
            "{address}: строка занимает {} МиБ, а предел — {} МиБ. Выберите только часть: left(СТОЛБЕЦ, N), \
             length(СТОЛБЕЦ)", 
            "{address}: a row has {} MiB, the limit is {} MiB. Select only a part: left(COLUMN, N), length(COLUMN)",
        bytes >> 20,
        MAX_MESSAGE >> 20
    ))]
    TooLarge {
        /// The server.
        address: SocketAddr,
        /// The size of the row.
        bytes: u64,
    },
}

impl SqlError {
    /// Whether the cause is labrun's login or a certificate, and not the state of the cluster.
    pub fn is_about_access(&self) -> bool {
        match self {
            SqlError::Certificate { .. } => true,
            // PgBouncer has one code for all of its errors.
            SqlError::Refused { sqlstate, message } if sqlstate == "08P01" => {
                ["authentication failed", "no such user", "SSL required"].iter().any(|words| message.contains(words))
            }
            SqlError::Refused { sqlstate, .. } => sqlstate.starts_with("28"),
            SqlError::Broken { .. } | SqlError::TimedOut { .. } | SqlError::TooLarge { .. } => false,
        }
    }
}

/// What a session has instead of the superuser's login. It has no `Debug`, because of the password.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Login {
    /// The database.
    pub database: Option<String>,
    /// The user.
    pub user: Option<String>,
    /// The password.
    pub password: Option<String>,
}

impl Login {
    /// The credentials with this login. No user gets the password of another one.
    pub fn applied_to(&self, known: &Credentials) -> Credentials {
        let user = self.user.as_ref().unwrap_or(&known.superuser);
        let users = [(&known.superuser, &known.superuser_password), (&known.replication, &known.replication_password)];
        let password = users.into_iter().find(|(name, _)| *name == user).map(|(_, password)| password);
        Credentials {
            superuser: user.clone(),
            superuser_password: self.password.as_ref().or(password).cloned().unwrap_or_default(),
            database: self.database.clone().or_else(|| known.database.clone()),
            ..known.clone()
        }
    }
}

/// The database in which sessions with these credentials are opened.
pub fn database(credentials: &Credentials) -> &str {
    credentials.database.as_deref().unwrap_or(DATABASE)
}

impl Sql {
    /// Opens a session with the user and the database of `credentials`. `limit` applies to connecting and to each later call.
    pub async fn connect(address: SocketAddr, credentials: &Credentials, limit: Duration) -> Result<Sql, SqlError> {
        Sql::connect_to((address, database(credentials)), credentials, limit).await
    }

    /// The same in another database.
    pub async fn connect_to(
        (address, database): (SocketAddr, &str),
        credentials: &Credentials,
        limit: Duration,
    ) -> Result<Sql, SqlError> {
        let mut config = tokio_postgres::Config::new();
        config
            .host(address.ip().to_string())
            .port(address.port())
            .user(&credentials.superuser)
            .password(&credentials.superuser_password)
            .dbname(database)
            .application_name("labrun");
        let open = async {
            let known = access::known(address);
            let unreachable = |error| not_connected(address, known.as_ref(), &error);
            let stream = TcpStream::connect(address).await.map_err(unreachable)?;
            stream.set_nodelay(true).map_err(unreachable)?;
            let stream = encrypted(address, known.as_ref(), stream).await?;
            let stream = Limited::new(stream, MAX_MESSAGE);
            let handles = (stream.refused(), stream.remarks(), stream.offer());
            let opened = config.connect_raw(stream, NoTls).await;
            // With TLS 1.3, the server rejects a client certificate only after the handshake.
            let failed = |error: tokio_postgres::Error| {
                of_certificate(address, known.as_ref(), &error).unwrap_or_else(|| explain(address, &error))
            };
            opened.map(|opened| (opened, handles)).map_err(failed)
        };
        let ((client, mut connection), (refused, remarks, offer)) =
            tokio::time::timeout(limit, open).await.map_err(|_| timed_out(address, limit))??;
        let heard = remarks.clone();
        let driver = tokio::spawn(async move {
            // An error ends the session. The next statement reports it.
            while let Some(Ok(message)) = std::future::poll_fn(|context| connection.poll_message(context)).await {
                if let AsyncMessage::Notice(notice) = message {
                    heard.lock().add(notice.severity(), whole_message(&notice));
                }
            }
        });
        Ok(Sql { address, client, driver, refused, remarks, offer, limit })
    }

    /// What the server has said about the last statements so far.
    pub fn remarks(&self) -> Remarks {
        self.remarks.lock().clone()
    }

    /// Sets the data for the next `COPY … FROM STDIN`.
    pub fn offer_copy_data(&self, data: Option<&str>) {
        self.offer.replace(data.map(str::to_owned));
    }

    /// Sets the time limit for each call.
    pub fn set_limit(&mut self, limit: Duration) {
        self.limit = limit;
    }

    /// Runs `statements` and returns the complete result of the last one. Only for statements with small results.
    pub async fn run(&self, statements: &str) -> Result<SqlOutput, SqlError> {
        self.run_within(statements, Room::ALL).await
    }

    /// Runs `statements` and returns the result of the last one, with the rows that fit the limit.
    pub async fn run_within(&self, statements: &str, room: Room) -> Result<SqlOutput, SqlError> {
        let mut collector = Collector::new(room);
        self.messages(statements, self.limit, |message| -> Result<(), SqlError> {
            collector.take(message);
            Ok(())
        })
        .await?;
        Ok(collector.end())
    }

    /// Runs `statements` as one transaction and passes the results to `take` as they arrive. An error from `take` ends
    /// the session.
    pub async fn each<E: From<SqlError>>(
        &self,
        statements: &str,
        mut take: impl FnMut(Piece) -> Result<(), E>,
    ) -> Result<(), E> {
        self.messages(statements, self.limit, |message| match message {
            SimpleQueryMessage::RowDescription(columns) => {
                take(Piece::Columns(columns.iter().map(|column| column.name().to_owned()).collect()))
            }
            SimpleQueryMessage::Row(row) => take(Piece::Row(kept::cells(&row))),
            SimpleQueryMessage::CommandComplete(count) => take(Piece::Done(count)),
            _ => Ok(()),
        })
        .await
    }

    /// The limit applies to the time spent waiting for the server, not to the time spent in `take`.
    async fn messages<E: From<SqlError>>(
        &self,
        statements: &str,
        limit: Duration,
        mut take: impl FnMut(SimpleQueryMessage) -> Result<(), E>,
    ) -> Result<(), E> {
        self.remarks.lock().clear();
        let late = || timed_out(self.address, limit);
        let mut patience = Patience::new(limit);
        let asked = self.client.simple_query_raw(statements).map_err(|error| self.failed(&error));
        let mut answers = std::pin::pin!(patience.wait(asked).await.ok_or_else(late)??);
        while let Some(message) = patience.wait(answers.next()).await.ok_or_else(late)? {
            match message {
                Ok(message) => take(message)?,
                Err(error) if self.is_copy_message(&error) => {}
                Err(error) => return Err(self.failed(&error).into()),
            }
        }
        Ok(())
    }

    /// tokio-postgres reports each message of `COPY` as unexpected, which is an error without a source, and then continues.
    fn is_copy_message(&self, error: &tokio_postgres::Error) -> bool {
        std::error::Error::source(error).is_none() && !error.is_closed() && self.remarks.lock().take_copy_message()
    }

    fn failed(&self, error: &tokio_postgres::Error) -> SqlError {
        self.remarks.lock().data_line = error.as_db_error().and_then(DbError::where_).and_then(copy::data_line);
        if let Some(tokio_postgres::error::ErrorPosition::Original(at)) =
            error.as_db_error().and_then(|it| it.position())
        {
            self.remarks.lock().position = Some(*at);
        }
        match self.refused.get() {
            Some(&bytes) => SqlError::TooLarge { address: self.address, bytes },
            None => explain(self.address, error),
        }
    }
}

impl Drop for Sql {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

/// Starts TLS if the server supports it. This happens before tokio-postgres sees the connection, because [`Limited`] must be
/// able to read the messages.
async fn encrypted(
    address: SocketAddr,
    known: Option<&Known>,
    mut stream: TcpStream,
) -> Result<Box<dyn Stream>, SqlError> {
    let unreachable = |error| not_connected(address, known, &error);
    let wanted = known.and_then(|known| known.server.is_encrypted);
    if wanted == Some(false) || !greeting::offers_tls(&mut stream).await.map_err(unreachable)? {
        if wanted == Some(true) {
            let why =
                text!("нужен TLS, но сервер его не предлагает", "TLS is required, but the server does not offer it");
            return Err(SqlError::Certificate { address, why });
        }
        return Ok(Box::new(stream));
    }
    let (host, config) = match known {
        Some(known) => (known.server.host.clone(), known.config.clone()),
        None => (address.ip().to_string(), tls::config().map_err(|why| SqlError::Broken { address, why })?),
    };
    labrun_http::start_tls(stream, &host, config).await.map_err(unreachable)
}

fn not_connected(address: SocketAddr, known: Option<&Known>, error: &std::io::Error) -> SqlError {
    of_certificate(address, known, error).unwrap_or_else(|| SqlError::Broken {
        address,
        why: text!(
            "ошибка подключения к серверу: {}",
            "error connecting to server: {}",
            certificate::describe(error, &address.ip().to_string())
        ),
    })
}

fn of_certificate(
    address: SocketAddr,
    known: Option<&Known>,
    error: &(dyn std::error::Error + 'static),
) -> Option<SqlError> {
    certificate::explain(error, &known?.server.host).map(|why| SqlError::Certificate { address, why })
}

/// Opens a session, runs `statements` and closes it.
pub async fn once(
    address: SocketAddr,
    credentials: &Credentials,
    limit: Duration,
    statements: &str,
) -> Result<SqlOutput, SqlError> {
    Sql::connect(address, credentials, limit).await?.run(statements).await
}

fn timed_out(address: SocketAddr, limit: Duration) -> SqlError {
    SqlError::TimedOut { address, ms: limit.as_millis() }
}

fn explain(address: SocketAddr, error: &tokio_postgres::Error) -> SqlError {
    let Some(refusal) = error.as_db_error() else {
        if error.is_closed() {
            return SqlError::Broken {
                address, why: text!("соединение закрыто", "connection closed")
            };
        }
        let cause = std::error::Error::source(error)
            .map(|cause| format!(": {}", certificate::describe(cause, &address.ip().to_string())))
            .unwrap_or_default();
        return SqlError::Broken { address, why: text!("{error}{cause}") };
    };
    SqlError::Refused { sqlstate: refusal.code().code().to_owned(), message: whole_message(refusal) }
}

/// The message of an error or a notice, with its detail and hint.
fn whole_message(said: &DbError) -> String {
    [Some(said.message()), said.detail(), said.hint()].into_iter().flatten().collect::<Vec<_>>().join("; ")
}
