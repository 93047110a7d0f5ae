//! A drill's own requests to the REST API.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::{select_ok, try_join_all};
use labrun_lab::localized;
use labrun_observe::ObserveError;
use labrun_observe::http::{self, Answer};
use serde_json::{Value, json};

use super::DrillError;
use super::cluster::{Cluster, printable};

/// The limit of each request before a drill. Two in a row can fail within ten seconds.
pub(crate) const LIMIT: Duration = Duration::from_secs(4);

/// The REST API of one member.
#[derive(Debug, Clone)]
pub struct Api {
    /// The member, or the address as the user wrote it.
    pub name: String,
    /// Its address.
    pub address: SocketAddr,
}

impl Api {
    fn failed(&self, error: ObserveError) -> DrillError {
        let (server, why) = (self.name.clone(), error.to_string());
        match error {
            ObserveError::Login { .. } => DrillError::RestLogin { server, why },
            ObserveError::Certificate { .. } => DrillError::Certificate { server, why },
            ObserveError::Garbage { .. } => DrillError::NotPatroni { server, why },
            _ => DrillError::RestUnreachable { server, why },
        }
    }

    async fn get(&self, path: &str) -> Result<Answer, DrillError> {
        let call = http::Call {
            method: "GET".to_owned(),
            address: self.address,
            path: path.to_owned(),
            shown_path: path.to_owned(),
            headers: Vec::new(),
            body: None,
            transport: http::Transport::Detected,
        };
        call.send(LIMIT).await.map_err(|failure| match failure.error {
            // A server of another protocol, such as PostgreSQL, accepts the connection and closes it.
            ObserveError::Unreachable { why, .. } if failure.was_connected => {
                let why = localized!(
                    "он принял соединение, но не ответил по HTTP ({why})",
                    "it accepted the connection, but did not answer in HTTP ({why})"
                );
                DrillError::NotPatroni { server: self.name.clone(), why }
            }
            error => self.failed(error),
        })
    }

    fn not_patroni(&self, path: &str, answer: &Answer) -> DrillError {
        let status = answer.status;
        let why = localized!(
            "ответ на GET {path} (код {status}) не похож на ответ Patroni",
            "its answer to GET {path} (status {status}) is not Patroni's"
        );
        DrillError::NotPatroni { server: self.name.clone(), why }
    }

    /// The member's own state. If `scope` is given, it must belong to that cluster.
    pub async fn status(&self, scope: Option<&str>) -> Result<Value, DrillError> {
        // The status is 503 while PostgreSQL is not running.
        let answer = self.get("/patroni").await?;
        let status = answer.json().unwrap_or_default();
        let found = printable(&status["patroni"]["scope"]).ok_or_else(|| self.not_patroni("/patroni", &answer))?;
        match scope.filter(|expected| *expected != found) {
            Some(expected) => {
                Err(DrillError::Scope { server: self.name.clone(), expected: expected.into(), found: found.into() })
            }
            None => Ok(status),
        }
    }

    /// The cluster as this member sees it.
    pub async fn cluster(&self, scope: Option<&str>) -> Result<Cluster, DrillError> {
        let (status, members, config) = tokio::join!(self.status(scope), self.get("/cluster"), self.get("/config"));
        let (status, members, config) = (status?, members?, config?);
        if let Some(status) = [members.status, config.status].into_iter().find(|status| *status >= 500) {
            let why = localized!(
                "он не может прочитать своё хранилище (код {status})",
                "it cannot read its store (status {status})"
            );
            return Err(DrillError::RestUnreachable { server: self.name.clone(), why });
        }
        let config = config.json().filter(Value::is_object).ok_or_else(|| self.not_patroni("/config", &config))?;
        let cluster = members.json().and_then(|members| Cluster::of(&members, config));
        let mut cluster = cluster.ok_or_else(|| self.not_patroni("/cluster", &members))?;
        status["patroni"]["scope"].as_str().unwrap_or_default().clone_into(&mut cluster.scope);
        Ok(cluster)
    }

    /// Sends `POST /switchover`, and returns the answer unless it rejects the login.
    pub async fn switchover(
        &self,
        body: Value,
        login: Option<&(String, String)>,
        limit: Duration,
    ) -> Result<Answer, DrillError> {
        let login = login.map(|(user, password)| (user.as_str(), password.as_str()));
        let sent = http::send(hyper::Method::POST, self.address, "/switchover", login, body.to_string(), limit).await;
        match sent.map_err(|error| self.failed(error))? {
            Answer { status: status @ (401 | 403), .. } => Err(DrillError::RestLogin {
                server: self.name.clone(),
                why: localized!("код {status}", "status {status}"),
            }),
            answer => Ok(answer),
        }
    }

    /// Checks the login without changing anything: Patroni checks it first, and then rejects a switchover that names no
    /// leader. An empty object would be rejected too, but with a traceback in some versions' logs.
    pub async fn check_login(&self, login: Option<&(String, String)>) -> Result<(), DrillError> {
        self.switchover(json!({"labrun": "checks its login"}), login, LIMIT).await.map(drop)
    }
}

/// The cluster as the first member that answers sees it.
pub(crate) async fn ask_any(apis: &[Api], scope: &str) -> Result<Cluster, DrillError> {
    if apis.is_empty() {
        return Err(super::Refusal::NoLeader.into());
    }
    Ok(select_ok(apis.iter().map(|api| Box::pin(api.cluster(Some(scope))))).await?.0)
}

/// Adds what each member says about itself. `apis` has the order of the members.
pub(crate) async fn ask_members(cluster: &mut Cluster, apis: &[Api]) -> Result<(), DrillError> {
    let statuses = try_join_all(apis.iter().map(|api| api.status(Some(&cluster.scope)))).await?;
    cluster.add_statuses(&statuses);
    Ok(())
}

#[cfg(test)]
pub(crate) mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    /// A server that answers each request, given as text, with a status and a body.
    pub(crate) async fn server(answer: impl Fn(&str) -> (u16, Value) + Send + 'static) -> Api {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let api = Api { name: "a".to_owned(), address: listener.local_addr().unwrap() };
        tokio::spawn(async move {
            loop {
                let (mut stream, mut sent) = (listener.accept().await.unwrap().0, String::new());
                while !sent.ends_with(if sent.starts_with("POST") { "}" } else { "\r\n\r\n" }) {
                    let Ok(byte) = stream.read_u8().await else { break };
                    sent.push(byte.into());
                }
                let (status, body) = answer(&sent);
                let body = body.to_string();
                let text = format!("HTTP/1.0 {status} X\r\ncontent-length: {}\r\n\r\n{body}", body.len());
                let _ = stream.write_all(text.as_bytes()).await;
            }
        });
        api
    }

    #[tokio::test]
    async fn another_program_and_another_cluster_have_their_own_errors() {
        let web = server(|_| (404, json!("not found"))).await;
        assert!(matches!(web.cluster(None).await, Err(DrillError::NotPatroni { .. })));
        let other = server(|_| (200, json!({"patroni": {"scope": "shop"}, "members": []}))).await;
        assert_eq!(other.cluster(None).await.unwrap().scope, "shop");
        assert!(matches!(other.cluster(Some("shpo")).await, Err(DrillError::Scope { found, .. }) if found == "shop"));
    }

    #[tokio::test]
    async fn the_login_is_checked_with_a_request_that_names_no_leader() {
        let right = http::basic_credentials("me", "right");
        let api = server(move |sent| {
            assert!(!sent.contains("leader") && !sent.contains("candidate"));
            (if sent.contains(&right) { 400 } else { 401 }, Value::Null)
        });
        let (api, login) = (api.await, |password: &str| ("me".to_owned(), password.to_owned()));
        api.check_login(Some(&login("right"))).await.unwrap();
        assert!(matches!(api.check_login(Some(&login("wrong"))).await, Err(DrillError::RestLogin { .. })));
    }
}
