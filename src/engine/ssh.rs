//! Connects to an engine on another machine with `ssh HOST docker system dial-stdio`, like Docker's own client. ssh
//! uses the user's configuration, keys and known hosts, and does not prompt.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::process::Stdio;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use bollard::{API_DEFAULT_VERSION, BollardRequest, Docker};
use hyper::Uri;
use hyper::rt::ReadBufCursor;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::{TokioExecutor, TokioIo};
use labrun_locale::text;
use tokio::io::AsyncReadExt;
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command};
use tokio::task::JoinHandle;

/// The maximum number of bytes kept from ssh's messages.
const MESSAGES_SIZE: u64 = 4 << 10;
/// How long to wait for ssh's message after its connection has ended.
const MESSAGES_LIMIT: Duration = Duration::from_secs(5);

/// The messages that ssh prints, usually about a failed connection.
#[derive(Clone, Default)]
pub struct Messages(Arc<Mutex<Vec<JoinHandle<String>>>>);

impl Messages {
    fn collect(&self, errors: ChildStderr) {
        let reader = tokio::spawn(async move {
            let mut text = String::new();
            let mut errors = errors.take(MESSAGES_SIZE);
            // Ignore output that is not text.
            let _ = errors.read_to_string(&mut text).await;
            // Keep reading, so that ssh does not block on a full pipe.
            let _ = tokio::io::copy(&mut errors.into_inner(), &mut tokio::io::sink()).await;
            text
        });
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(reader);
    }

    /// The last line that ssh printed for an ended connection, if any.
    pub async fn last(&self) -> Option<String> {
        let reader = self.0.lock().unwrap_or_else(PoisonError::into_inner).pop()?;
        let text = tokio::time::timeout(MESSAGES_LIMIT, reader).await.ok()?.ok()?;
        text.lines().map(str::trim).rfind(|line| !line.is_empty()).map(str::to_owned)
    }
}

/// Creates a client for the engine of `host` (`user@host` or `user@host:port`), and a handle to ssh's messages.
pub fn connect(host: &str, limit_s: u64) -> Result<(Docker, Messages), bollard::errors::Error> {
    let messages = Messages::default();
    let client =
        Client::builder(TokioExecutor::new()).build(Dial { host: host.to_owned(), messages: messages.clone() });
    let transport = move |request: BollardRequest| {
        let client = client.clone();
        async move {
            let (mut parts, body) = request.into_parts();
            // All connections lead to the same host. The client uses this name to reuse connections.
            let path = parts.uri.path_and_query().map_or("/", |path| path.as_str());
            parts.uri = format!("http://docker{path}").parse()?;
            Ok(client.request(BollardRequest::from_parts(parts, body)).await?)
        }
    };
    let docker = Docker::connect_with_custom_transport(transport, Some("http://docker"), limit_s, API_DEFAULT_VERSION)?;
    Ok((docker, messages))
}

/// The arguments of ssh for `host`.
pub fn words(host: &str) -> Vec<&str> {
    match host.rsplit_once(':') {
        Some((host, port)) => vec!["-p", port, "--", host],
        None => vec!["--", host],
    }
}

/// Starts an ssh process for each connection.
#[derive(Clone)]
struct Dial {
    host: String,
    messages: Messages,
}

impl tower_service::Service<Uri> for Dial {
    type Response = Pipe;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Pipe>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let begun = begin(&self.host, &self.messages);
        Box::pin(async move { begun })
    }
}

/// Starts `ssh`, whose standard streams are the connection.
fn begin(host: &str, messages: &Messages) -> io::Result<Pipe> {
    let mut command = Command::new("ssh");
    command.args(["-o", "BatchMode=yes", "-o", "ConnectTimeout=20", "-T"]);
    command.args(words(host));
    command.args(["docker", "system", "dial-stdio"]).kill_on_drop(true);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    if let Some(errors) = child.stderr.take() {
        messages.collect(errors);
    }
    match (child.stdin.take(), child.stdout.take()) {
        (Some(input), Some(output)) => {
            Ok(Pipe { input: TokioIo::new(input), output: TokioIo::new(output), _child: child })
        }
        _ => Err(io::Error::other(text!("у ssh нет стандартных потоков", "ssh has no standard streams"))),
    }
}

/// A connection over the standard streams of a child process.
struct Pipe {
    input: TokioIo<ChildStdin>,
    output: TokioIo<ChildStdout>,
    _child: Child,
}

impl Connection for Pipe {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

impl hyper::rt::Read for Pipe {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: ReadBufCursor<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.output).poll_read(cx, buf)
    }
}

impl hyper::rt::Write for Pipe {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.input).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.input).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.input).poll_shutdown(cx)
    }
}
