//! The protocol between `labrun step` and a session: one request, followed by messages until the session closes the
//! connection. Each is a line of JSON.
//!
//! The socket is `step.sock` in the deployment's folder, with mode 0600. It is bound and opened through an open folder,
//! because the path of a socket is limited to 107 bytes. If nothing listens on it, it was left by a killed session.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{UnixListener, UnixStream};

use super::listing::ListedPart;
use crate::control::Explained;
use labrun_lab::model::{Lang, Text};
use labrun_operation::launched;
use labrun_record::{Stamped, Verdict};

/// The socket in a deployment's folder.
pub const SOCKET: &str = "step.sock";

/// A request to a session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Describe the next step.
    Show,
    /// Run the next step; after a step that did not pass, accept this and continue.
    Step,
    /// Continue to the last step that this target means, or to the first step that does not pass.
    To(String),
    /// Continue to the end, or to the first step that does not pass.
    All,
    /// Repeat the step that did not pass, or restart a check.
    Again(Option<String>),
    /// List all steps with their progress.
    List,
    /// Stop the clients, undo the faults, store the run, and end the session.
    Quit,
}

/// An answer of a session.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// The language of the lab's texts, if it has only one.
    Language(Lang),
    /// The description of the next step.
    Shown(Box<Explained>),
    /// An event of the run.
    Event(Box<Stamped>),
    /// A note.
    Note(#[serde(serialize_with = "labrun_lab::bilingual")] Text),
    /// All steps with their progress.
    Listing {
        /// The run.
        run: String,
        /// All parts.
        parts: Vec<ListedPart>,
        /// The step that did not pass and at which the session is waiting.
        failed: Option<String>,
    },
    /// The result of the request; always the last message.
    Outcome(Outcome),
}

/// The result of a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The session is waiting for the next request.
    Waits {
        /// The worst verdict of the steps that ran for this request.
        verdict: Option<Verdict>,
        /// The next step, or the step that did not pass.
        step: String,
        /// How the step that did not pass can be repeated.
        failed: Option<Again>,
    },
    /// The run ended and is stored.
    Ended {
        /// The run's folder.
        dir: PathBuf,
        /// Its verdict.
        verdict: Verdict,
        /// Whether it ended before its last step.
        early: bool,
    },
    /// The request was rejected and had no effect.
    Refused {
        /// The reason.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        why: Text,
    },
    /// The run ended, but could not be stored.
    Broken {
        /// The error.
        why: String,
    },
}

/// How a step that did not pass can be repeated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Again {
    /// Alone.
    Alone,
    /// Only by restarting its check, because some of its effects are still active.
    WithCheck,
}

impl Again {
    /// `alone` means that none of its effects are active.
    pub fn of(alone: bool) -> Again {
        if alone { Again::Alone } else { Again::WithCheck }
    }
}

/// Listens in the deployment's folder. The caller holds the deployment's lock, so an existing socket is unused.
pub fn listen(dir: &Path) -> io::Result<UnixListener> {
    let dir = &launched::socket_folder(dir);
    std::fs::create_dir_all(dir)?;
    let path = dir.join(SOCKET);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let folder = File::open(dir)?;
    let listener = UnixListener::bind(within(&folder))?;
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600))?;
    Ok(listener)
}

/// Connects to the session of the deployment in `dir`; none if there is no session.
pub async fn connect(dir: &Path) -> io::Result<Option<Connection>> {
    let folder = match File::open(launched::socket_folder(dir)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    match UnixStream::connect(within(&folder)).await {
        Ok(stream) => Ok(Some(Connection::of(stream))),
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused) => Ok(None),
        Err(error) => Err(error),
    }
}

/// A short path to the socket, valid while the folder is open.
fn within(folder: &File) -> PathBuf {
    PathBuf::from(format!("/proc/self/fd/{}/{SOCKET}", folder.as_raw_fd()))
}

/// One end of the connection.
pub struct Connection {
    reader: BufReader<OwnedReadHalf>,
    writer: OwnedWriteHalf,
}

impl Connection {
    /// Wraps a stream.
    pub fn of(stream: UnixStream) -> Connection {
        let (reader, writer) = stream.into_split();
        Connection { reader: BufReader::new(reader), writer }
    }

    /// Sends a message.
    pub async fn send(&mut self, what: &impl Serialize) -> io::Result<()> {
        let mut text = serde_json::to_vec(what)?;
        text.push(b'\n');
        self.writer.write_all(&text).await
    }

    /// Receives the next message; none if the connection was closed.
    pub async fn receive<T: for<'de> Deserialize<'de>>(&mut self) -> io::Result<Option<T>> {
        let mut text = String::new();
        match self.reader.read_line(&mut text).await? {
            0 => Ok(None),
            _ => Ok(Some(serde_json::from_str(&text)?)),
        }
    }
}

/// Ends the session of the deployment in `dir`, if there is one, and waits for its end. Used before a deployment is
/// destroyed.
pub async fn end(dir: &Path) -> io::Result<()> {
    let Some(mut connection) = connect(dir).await? else { return Ok(()) };
    connection.send(&Request::Quit).await?;
    while connection.receive::<Message>().await?.is_some() {}
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_socket_works_in_a_folder_with_a_long_path() {
        let dir = tempfile::tempdir().unwrap();
        let deep = dir.path().join("a".repeat(120));
        std::fs::create_dir(&deep).unwrap();
        assert!(connect(&deep).await.unwrap().is_none() && connect(&deep.join("gone")).await.unwrap().is_none());
        let listener = listen(&deep).unwrap();
        let mut client = connect(&deep).await.unwrap().unwrap();
        client.send(&Request::To("failover/stop".to_owned())).await.unwrap();
        let mut server = Connection::of(listener.accept().await.unwrap().0);
        let request: Option<Request> = server.receive().await.unwrap();
        assert_eq!(request, Some(Request::To("failover/stop".to_owned())));
        drop(server);
        assert!(client.receive::<Message>().await.unwrap().is_none());
        drop(listener);
        assert!(connect(&deep).await.unwrap().is_none(), "a leftover socket is not a session");
        listen(&deep).unwrap();
    }

    #[test]
    fn a_step_with_active_effects_is_repeated_with_its_check() {
        assert_eq!([true, false].map(Again::of), [Again::Alone, Again::WithCheck]);
    }
}
