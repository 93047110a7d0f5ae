//! Watches keys.

use std::time::Duration;

use http_body_util::BodyExt;
use hyper::body::Incoming;
use serde_json::{Value, json};

use super::answer::{Outcome, outcome};
use super::client::{Client, Repeat};
use super::connection::{Connection, Failure};
use super::unusable::{Unusable, unavailable};
use super::{Endpoint, Error};

/// The time limit for the beginning of a watch.
const BEGIN: Duration = Duration::from_secs(3);
/// The longest message about changes. It contains the changed values.
const LONGEST: usize = 16 << 20;

/// A running watch.
pub struct Watch {
    connection: Connection,
    member: u64,
    body: Incoming,
    received: Vec<u8>,
}

impl Watch {
    /// Watches the keys on the first server that answers.
    pub async fn begin(client: &Client, watched: &Value) -> Result<Watch, Error> {
        let on_any_server = || async {
            let begin = |server: Endpoint, _| async move { Watch::on(client, &server, watched).await };
            client.race(Repeat::Always, begin).await.map_err(unavailable)
        };
        with_login(client, on_any_server).await
    }

    /// Watches the keys on another server than the `first`, which is this `member`. Its failures do not change which server is in use.
    pub async fn begin_beside(client: &Client, watched: &Value, first: &Endpoint, member: u64) -> Result<Watch, Error> {
        let on_another_server = || async {
            let mut failures = Vec::new();
            for server in client.servers().into_iter().filter(|server| server != first) {
                match Watch::on(client, &server, watched).await {
                    // A configured name and the address that a member advertises can lead to the same server.
                    Ok(watch) if watch.member == member => {}
                    Ok(watch) => return Ok(watch),
                    Err(failure) => failures.push((server, failure)),
                }
            }
            Err(unavailable(failures))
        };
        with_login(client, on_another_server).await
    }

    async fn on(client: &Client, server: &Endpoint, watched: &Value) -> Result<Watch, Unusable> {
        let begun = async {
            let mut connection = client.open(server).await?;
            client.list_members(&mut connection).await?;
            let request = json!({"create_request": watched});
            let answer = connection.send("watch", &request, client.token().as_deref()).await?;
            let mut watch = Watch { connection, member: 0, body: answer.into_body(), received: Vec::new() };
            // The first message confirms the watch.
            let confirmed = watch.next().await.map_err(Failure::NoAnswer)?;
            watch.member = confirmed["header"]["member_id"].as_str().and_then(|id| id.parse().ok()).unwrap_or_default();
            Ok(watch)
        };
        let late = |_| Err(Failure::NoAnswer("does not answer".into()).into());
        tokio::time::timeout(BEGIN, begun).await.unwrap_or_else(late)
    }

    /// The ID of the member of the etcd cluster that serves the watch.
    pub fn member(&self) -> u64 {
        self.member
    }

    pub fn server(&self) -> &Endpoint {
        &self.connection.server
    }

    /// Waits for the next message, which contains the changes as `events`. Each is a line of JSON.
    pub async fn next(&mut self) -> Result<Value, String> {
        loop {
            if let Some(end) = self.received.iter().position(|byte| *byte == b'\n') {
                let line: Vec<_> = self.received.drain(..=end).collect();
                return match outcome(hyper::StatusCode::OK, &line) {
                    Outcome::Success(message) if message["canceled"] == true => {
                        Err(format!("has cancelled the watch: {}", message["cancel_reason"]))
                    }
                    Outcome::Success(message) => Ok(message),
                    Outcome::Elsewhere(reason) | Outcome::Token(reason) => Err(reason),
                    Outcome::Failure(error) => Err(error.to_string()),
                };
            }
            match self.body.frame().await {
                Some(Ok(frame)) => self.received.extend(frame.data_ref().into_iter().flatten()),
                Some(Err(error)) => return Err(error.to_string()),
                None => return Err("has ended the watch".into()),
            }
            if self.received.len() > LONGEST {
                return Err("sends messages that are too long".into());
            }
        }
    }
}

/// Tries again after a login.
async fn with_login<F: Future<Output = Result<Watch, Error>>>(
    client: &Client,
    begin: impl Fn() -> F,
) -> Result<Watch, Error> {
    match begin().await {
        // The certificate or the token may have expired. There may also be no token yet, because no request has needed
        // one; etcd then cancels the watch with "permission denied".
        Err(Error::Unavailable(reasons)) if !reasons.is_empty() => {
            client.renew_tls();
            client.log_in().await?;
            if client.token().is_none() {
                return Err(Error::Unavailable(reasons));
            }
            begin().await
        }
        begun => begun,
    }
}
