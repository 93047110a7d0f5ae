//! A session with PgBouncer or PostgreSQL that is closed at once when it is dropped, even if answers are missing.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::OnceLock;
use std::task::Poll;

use tokio::task::AbortHandle;
use tokio_postgres::config::SslMode;
use tokio_postgres::{Client, Config, Error, SimpleQueryMessage, SimpleQueryRow};
use tokio_postgres_rustls::MakeRustlsConnect;

use crate::config::ConnectOptions;

pub struct Session {
    client: Client,
    connection: AbortHandle,
}

/// The answer to a command that was sent.
pub type Pending<'a> = Pin<Box<dyn Future<Output = Result<Vec<SimpleQueryRow>, Error>> + Send + 'a>>;

impl Session {
    /// Uses TLS like libpq with `sslmode=prefer`.
    pub async fn open(mut login: Config) -> Result<Session, Error> {
        static TLS: OnceLock<Option<MakeRustlsConnect>> = OnceLock::new();
        let tls = TLS.get_or_init(|| crate::tls::postgres(&ConnectOptions::default()).ok().map(MakeRustlsConnect::new));
        login.application_name("labrun-agent route");
        let (client, connection) = match tls {
            Some(tls) => login.connect(tls.clone()).await.map(|(client, connection)| (client, run(connection)))?,
            None => {
                let connected = login.ssl_mode(SslMode::Disable).connect(tokio_postgres::NoTls).await;
                connected.map(|(client, connection)| (client, run(connection)))?
            }
        };
        Ok(Session { client, connection })
    }

    pub fn is_closed(&self) -> bool {
        self.client.is_closed()
    }

    pub async fn rows(&self, command: &str) -> Result<Vec<SimpleQueryRow>, Error> {
        let rows = self.client.simple_query(command).await?.into_iter().filter_map(|message| match message {
            SimpleQueryMessage::Row(row) => Some(row),
            _ => None,
        });
        Ok(rows.collect())
    }

    /// Sends the commands together, so that PgBouncer serves no client between them.
    pub async fn send<'a>(&'a self, commands: &'a [String]) -> Vec<Pending<'a>> {
        let mut answers = Vec::new();
        for command in commands {
            let mut answer: Pending<'a> = Box::pin(self.rows(command));
            // The first poll queues the command, and the connection's task writes the queue when this one waits.
            answers.push(match poll_fn(|context| Poll::Ready(answer.as_mut().poll(context))).await {
                Poll::Ready(result) => Box::pin(std::future::ready(result)),
                Poll::Pending => answer,
            });
        }
        answers
    }
}

fn run(connection: impl Future<Output = Result<(), Error>> + Send + 'static) -> AbortHandle {
    crate::task::spawn(async { drop(connection.await) }).abort_handle()
}

impl Drop for Session {
    fn drop(&mut self) {
        self.connection.abort();
    }
}

/// The server's message, or the cause of another error.
pub fn message(error: &Error) -> String {
    match (error.as_db_error(), std::error::Error::source(error)) {
        (Some(answer), _) => answer.message().to_owned(),
        (None, Some(cause)) => cause.to_string(),
        (None, None) => error.to_string(),
    }
}

/// Whether the server has refused the login, or has asked for a password that is not known.
pub fn is_refused_login(error: &Error) -> bool {
    let class = error.code().and_then(|code| code.code().get(..2));
    matches!(class, Some("28" | "3D" | "42")) || message(error).contains("password")
}
