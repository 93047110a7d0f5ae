//! Checks whether a node's own service answers. This does not require a healthy cluster, but is enough to start the
//! nodes that depend on it.

use std::net::SocketAddr;
use std::ops::ControlFlow;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::{Backend, DeployedNode, LogPart};
use labrun_lab::kinds::Probe;
use labrun_lab::model::DcsKind;
use labrun_lab::{Text, text};
use labrun_observe::dcs::server;
use labrun_observe::http;
use labrun_observe::sql::greet;

const QUESTION_LIMIT: Duration = Duration::from_secs(2);
/// The time limit for a command that checks a node.
const COMMAND_LIMIT: Duration = Duration::from_secs(10);
/// The time in which a forwarder closes a connection if nothing listens behind it.
const FORWARDER_LIMIT: Duration = Duration::from_millis(200);
/// How much of a log is searched.
const LOG_LINES: usize = 10_000;

/// Why the node's service is not ready, or `None` if it answers.
pub async fn unready_reason(backend: &dyn Backend, node: &DeployedNode) -> Option<Text> {
    let plan = backend.deployment().planned(&node.name);
    match plan.map_or_else(node.service.description().ready, |plan| plan.probe()) {
        Probe::Exec(command) => match backend.exec(&node.name, &command, COMMAND_LIMIT).await {
            Ok(output) if output.code == Some(0) => None,
            Ok(output) => {
                let line = output.stderr.lines().chain(output.stdout.lines()).find(|line| !line.trim().is_empty());
                let line = line.map(|line| backend.deployment().plan.masked(line));
                Some(command_failure(&command, node.service.is_plain(), output.code, line.as_deref()))
            }
            Err(error) => Some(Text::of(&error)),
        },
        // The line may be from an earlier start, so the port must answer, too.
        Probe::Log(pattern) => match log_lacks(backend, node, &pattern).await {
            None => of_ports(node, Probe::Port).await,
            reason => reason,
        },
        probe => of_ports(node, probe).await,
    }
}

/// Why a command says that the node is not ready. `line` is its first line of output. `is_own` is true for the script of a
/// PostgreSQL node without an agent.
fn command_failure(command: &[String], is_own: bool, code: Option<i32>, line: Option<&str>) -> Text {
    let program = command.first().map_or("", String::as_str);
    match (line, code) {
        (Some(line), _) => text!("{program} завершается с ошибкой: `{line}`", "{program} fails: `{line}`"),
        // The script says nothing, because it does not know the user's language.
        (None, Some(1)) if is_own => text!("узел ещё запускается", "the node is still booting"),
        (None, Some(code)) => text!("{program} завершается с кодом {code}", "{program} exits with code {code}"),
        (None, None) => text!("{program} завершается по сигналу", "{program} is ended by a signal"),
    }
}

/// The addresses on which the programs in a node's container listen; `None` if they cannot be read.
pub async fn listening(backend: &dyn Backend, node: &str) -> Option<labrun_diagnosis::Listening> {
    let tables = backend.exec(node, &LISTENING_COMMAND.map(str::to_owned), COMMAND_LIMIT).await.ok()?.stdout;
    let addresses = std::collections::BTreeSet::from_iter(listening_in(&tables)?);
    let addresses = addresses.iter().take(20).map(ToString::to_string).collect();
    Some(labrun_diagnosis::Listening { node: node.to_owned(), addresses })
}

/// The command that prints the sockets of a container.
pub const LISTENING_COMMAND: [&str; 3] = ["cat", "/proc/net/tcp", "/proc/net/tcp6"];

/// The listening addresses in its output.
pub fn listening_in(tables: &str) -> Option<Vec<SocketAddr>> {
    const DOCKER_RESOLVER: std::net::Ipv4Addr = std::net::Ipv4Addr::new(127, 0, 0, 11);
    let addresses = labrun_supervise::ports::listening_addresses(tables).filter(|it| it.ip() != DOCKER_RESOLVER);
    tables.contains("local_address").then(|| addresses.collect())
}

/// Whether a program listens at this address.
pub async fn accepts_connections(address: SocketAddr) -> bool {
    refusal("", address).await.is_none()
}

/// Like [`unready_reason`], for the probes that only need the node's addresses.
pub async fn of_ports(node: &DeployedNode, probe: Probe) -> Option<Text> {
    let (title, main) = (node.service.title(), node.main);
    let no_port = || Some(text!("нет порта для запросов о состоянии", "it has no port for status requests"));
    match probe {
        Probe::Store => {
            match server::state(node.service.dcs().unwrap_or(DcsKind::Zookeeper), main, QUESTION_LIMIT).await {
                Ok(state) if state.role.is_some() => None,
                Ok(_) => Some(text!(
                    "{title} на {main} ещё не обслуживает запросы",
                    "{title} at {main} does not serve requests yet"
                )),
                Err(error) => Some(Text::of(&error)),
            }
        }
        // A container that has ended has no address.
        Probe::Sql | Probe::Tcp(_) | Probe::Http { .. } if main.port() == 0 => {
            Some(text!("{title} не работает", "{title} is not running"))
        }
        Probe::Sql => greet(main, QUESTION_LIMIT).await.err().map(|error| {
            text!("{title} на {main} ещё не отвечает: {error}", "{title} at {main} does not answer yet: {error}")
        }),
        Probe::Http { port, path, status } => match node.port(&port) {
            Some(address) => status_of(address, &path, status).await,
            None => no_port(),
        },
        Probe::Tcp(port) => match node.port(&port) {
            Some(address) => refusal(&port, address).await,
            None => no_port(),
        },
        Probe::Port | Probe::Exec(_) | Probe::Log(_) => refusal(node.service.named_ports().first()?.0, main).await,
    }
}

/// A forwarded port accepts every connection, and closes it if the node refuses it.
async fn refusal(port: &str, address: SocketAddr) -> Option<Text> {
    let is_open = match timeout(QUESTION_LIMIT, TcpStream::connect(address)).await {
        Ok(Ok(mut stream)) => !matches!(timeout(FORWARDER_LIMIT, stream.read(&mut [0])).await, Ok(Ok(0) | Err(_))),
        _ => false,
    };
    (!is_open).then(|| text!("порт `{port}` не принимает подключения", "its port `{port}` does not accept connections"))
}

async fn log_lacks(backend: &dyn Backend, node: &DeployedNode, pattern: &str) -> Option<Text> {
    let mut log = Vec::new();
    let mut take = |piece: &[u8]| {
        log.extend_from_slice(piece);
        ControlFlow::Continue(())
    };
    if let Err(error) = backend.logs(&node.name, LogPart::Last(LOG_LINES), &mut take).await {
        return Some(Text::of(&error));
    }
    let is_there =
        regex::Regex::new(pattern).is_ok_and(|it| String::from_utf8_lossy(&log).lines().any(|line| it.is_match(line)));
    (!is_there).then(|| text!("в журнале нет строки `{pattern}`", "no line of its log matches `{pattern}`"))
}

/// Whether the node's agent reports it as leader. HAProxy's check gets the same answer.
pub async fn leads(node: &DeployedNode) -> bool {
    match node.side {
        Some(rest) => status_of(rest, "/primary", 200).await.is_none(),
        None => false,
    }
}

async fn status_of(address: SocketAddr, path: &str, status: u16) -> Option<Text> {
    match http::get(address, path, QUESTION_LIMIT).await {
        Ok(answer) if answer.status == status => None,
        Ok(answer) => {
            let wanted = if status == 200 { Text::default() } else { text!(", а не {status}", ", not {status}") };
            let state = answer.json().and_then(|body| Some(format!(" ({})", body.get("state")?.as_str()?)));
            Some(text!(
                "GET {path} возвращает {}{}{wanted}",
                "GET {path} returns {}{}{wanted}",
                answer.status,
                state.clone().unwrap_or_default()
            ))
        }
        Err(error) => Some(Text::of(&error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../templates/config/postgres.sh.j2");

    #[test]
    fn a_booting_node_is_described_in_both_languages() {
        let (home, command) = (tempfile::tempdir().unwrap(), ["sh", SCRIPT, "ready"].map(str::to_owned));
        let output = std::process::Command::new(&command[0]).args(&command[1..]).current_dir(&home).output().unwrap();
        let printed = String::from_utf8([output.stderr, output.stdout].concat()).unwrap();
        assert_eq!(
            command_failure(&command, true, output.status.code(), printed.lines().next()),
            Text::new("узел ещё запускается", "the node is still booting")
        );
    }

    #[test]
    fn the_output_of_a_command_is_quoted_and_silence_gives_the_exit_code() {
        let english = |code, line| command_failure(&["test".into()], false, code, line).en().to_owned();
        assert_eq!(english(Some(2), Some("no response")), "test fails: `no response`");
        assert_eq!(english(Some(1), None), "test exits with code 1");
        assert_eq!(english(None, None), "test is ended by a signal");
    }
}
