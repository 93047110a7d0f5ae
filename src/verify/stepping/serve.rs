//! The process of a session: it accepts requests and runs the lab.

use std::sync::Arc;
use std::time::Duration;

use tokio::net::{UnixListener, UnixStream};
use tokio::sync::mpsc::{Sender, UnboundedSender, channel, unbounded_channel};

use super::protocol::{self, Connection, Message, Outcome, Request};
use super::session::{Session, SessionTarget};
use super::shared::{EventForwarder, PendingRequest, Shared};
use crate::control::CurrentLab;
use crate::entry::{LabControl, Options, Verified, VerifyError, verify_with};
use crate::store::StoreError;
use crate::{Cancel, Canceller};
use labrun_attach::Interpreter;
use labrun_deploy::{Deployment, Lock};
use labrun_lab::Loaded;
use labrun_lab::model::Text;
use labrun_operation::file_error::FileAct;

/// How long clients may take to read the last message.
const FAREWELL: Duration = Duration::from_secs(5);

/// The settings of a session.
pub struct SessionSettings {
    /// How long it waits for a request.
    pub patience: Duration,
    /// Notes from the time before the first step.
    pub notes: Vec<Text>,
    /// Adapts an edited lab to an attached cluster.
    pub interpreter: Option<Interpreter>,
}

/// Runs a session until the run ends. It releases the deployment's lock before it sends the last answer, so that the
/// client can continue immediately.
pub async fn serve(
    loaded: &Loaded,
    deployment: &Deployment,
    lock: Lock,
    SessionSettings { patience, notes, interpreter }: SessionSettings,
    (canceller, cancel): (Arc<Canceller>, Cancel),
) -> Result<Verified, VerifyError> {
    let dir = &deployment.dir;
    let listener = protocol::listen(dir).map_err(|source| StoreError::Io {
        what: FileAct::Listen,
        path: dir.join(protocol::SOCKET),
        source,
    })?;
    let lab = Arc::new(CurrentLab::of(loaded));
    let shared = Arc::new(Shared::new(Arc::clone(&lab), canceller));
    let (asks, queue) = unbounded_channel();
    let (busy, mut all_done) = channel(1);
    let listening = tokio::spawn(accept(listener, Arc::clone(&shared), asks, busy));
    let on = SessionTarget { deployment: deployment.clone(), interpreter, agreed: loaded.lab.damage(None) };
    let session = Session::new(Arc::clone(&shared), queue, on, cancel.clone(), patience);
    let options = Options { notes, ..Options::default() };
    let lab_control = LabControl { lab: &lab, control: &session };
    let consumers: Vec<Box<dyn crate::Consumer>> = vec![Box::new(EventForwarder(Arc::clone(&shared)))];
    let verified = verify_with(lab_control, &*deployment.backend(), &options, consumers, cancel).await;
    let _ = std::fs::remove_file(labrun_operation::launched::socket_folder(dir).join(protocol::SOCKET));
    drop(lock);
    let outcome = match &verified {
        Ok(Verified { run, dir, interrupted }) => {
            Outcome::Ended { dir: dir.clone(), verdict: run.verdict, early: *interrupted }
        }
        Err(error) => Outcome::Broken { why: error.to_string() },
    };
    session.answer_remaining(&outcome).await;
    shared.end(&outcome);
    listening.abort();
    let _ = tokio::time::timeout(FAREWELL, all_done.recv()).await;
    verified
}

/// Accepts connections. Every task that still has to answer holds a clone of `busy`.
async fn accept(listener: UnixListener, shared: Arc<Shared>, asks: UnboundedSender<PendingRequest>, busy: Sender<()>) {
    while let Ok((stream, _)) = listener.accept().await {
        tokio::spawn(answer(stream, Arc::clone(&shared), asks.clone(), busy.clone()));
    }
}

async fn answer(stream: UnixStream, shared: Arc<Shared>, asks: UnboundedSender<PendingRequest>, _busy: Sender<()>) {
    let mut connection = Connection::of(stream);
    // A client that closed the connection or sent an invalid request gets no answer.
    let Ok(Some(request)) = connection.receive::<Request>().await else { return };
    let (client, mut answers) = unbounded_channel();
    if let Some(lang) = shared.lab.get().lab.file.lang {
        let _ = client.send(Message::Language(lang));
    }
    match request {
        Request::List => {
            let _ = connection.send(&shared.listing()).await;
            return;
        }
        Request::Quit => shared.quit(client),
        request => {
            let _ = asks.send(PendingRequest { request, client });
        }
    }
    drop(asks);
    while let Some(message) = answers.recv().await {
        if connection.send(&message).await.is_err() {
            return;
        }
    }
}
