//! One connection to a ZooKeeper server, and its session. The session is never continued on another
//! connection: see the [module](super).

use std::collections::VecDeque;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep_until, timeout};

use super::wire::{Reader, Writer};
use super::{Error, Refusal, handshake};
use crate::config::ZooKeeper;

pub(super) trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// The largest answer. ZooKeeper's own limit for a key is 1 MiB by default.
const LARGEST: usize = 64 << 20;

/// Types of requests.
pub(super) mod operation {
    pub const CREATE: i32 = 1;
    pub const DELETE: i32 = 2;
    pub const EXISTS: i32 = 3;
    pub const GET: i32 = 4;
    pub const SET: i32 = 5;
    pub const CHILDREN: i32 = 8;
    pub const SYNC: i32 = 9;
    pub const PING: i32 = 11;
    pub const CHILDREN_AND_STAT: i32 = 12;
    pub const CHECK: i32 = 13;
    pub const TRANSACTION: i32 = 14;
    pub const READ_SEVERAL: i32 = 22;
    pub const LOGIN: i32 = 100;
    pub const SASL: i32 = 102;
    pub const WATCH: i32 = 106;
    pub const CLOSE: i32 = -11;
}

/// Numbers of messages that are not answers to numbered requests.
mod number {
    pub const EVENT: i32 = -1;
    pub const PING: i32 = -2;
}

/// An open session. It ends when this is dropped.
pub(super) struct Client {
    pub session: i64,
    /// The timeout that the server has granted.
    pub timeout: Duration,
    requests: mpsc::UnboundedSender<Request>,
    /// Counts the changes of watched keys. It is closed when the connection has ended.
    changes: watch::Receiver<u64>,
}

enum Request {
    Ask {
        operation: i32,
        body: Vec<u8>,
        answer: oneshot::Sender<Result<Answer, Error>>,
    },
    /// End the session.
    Close,
    /// End the connection, but not the session.
    Leave,
}

pub(super) struct Answer {
    /// The last transaction that the server had processed.
    pub transaction: i64,
    pub body: Vec<u8>,
}

impl Client {
    /// Begins a session on a new connection. If the server sends nothing for `patience`, the connection is given up.
    pub async fn begin(
        mut stream: Box<dyn Stream>,
        requested: Duration,
        patience: Duration,
        settings: &ZooKeeper,
    ) -> Result<Client, Error> {
        let (session, granted) = handshake::open(&mut stream, requested).await?;
        handshake::log_in(&mut stream, settings).await?;
        let (reader, writer) = tokio::io::split(stream);
        let (requests, receiver) = mpsc::unbounded_channel();
        let (sender, changes) = watch::channel(0);
        let now = Instant::now();
        let connection = Connection {
            reader,
            writer,
            received: Vec::new(),
            requests: receiver,
            changes: sender,
            waiting: VecDeque::new(),
            last: 0,
            sent: now,
            heard: now,
            patience,
        };
        crate::task::spawn(connection.serve());
        Ok(Client { session, timeout: granted, requests, changes })
    }

    /// Sends a request. Requests are executed in the order in which this is called.
    pub fn ask(&self, operation: i32, body: Writer) -> impl Future<Output = Result<Answer, Error>> + use<> {
        let (answer, answered) = oneshot::channel();
        let _ = self.requests.send(Request::Ask { operation, body: body.done(), answer });
        // If the connection has ended, the other side was dropped.
        async move { answered.await.unwrap_or(Err(Error::Lost)) }
    }

    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changes.clone()
    }

    /// Ends the connection, but not the session.
    pub fn leave(&self) {
        let _ = self.requests.send(Request::Leave);
    }

    /// Ends the session, and waits until the server has answered.
    pub async fn close(&self) {
        let _ = self.requests.send(Request::Close);
        let mut changes = self.changes();
        while changes.changed().await.is_ok() {}
    }
}

/// The task that uses the connection.
struct Connection {
    reader: ReadHalf<Box<dyn Stream>>,
    writer: WriteHalf<Box<dyn Stream>>,
    /// The beginning of the next message.
    received: Vec<u8>,
    requests: mpsc::UnboundedReceiver<Request>,
    changes: watch::Sender<u64>,
    /// Requests without an answer, in order, with their numbers.
    waiting: VecDeque<(i32, oneshot::Sender<Result<Answer, Error>>)>,
    /// The number of the last request.
    last: i32,
    sent: Instant,
    heard: Instant,
    patience: Duration,
}

impl Connection {
    async fn serve(mut self) {
        loop {
            let goes_on = tokio::select! {
                read = self.reader.read_buf(&mut self.received) => match read {
                    Ok(0) | Err(_) => false,
                    Ok(_) => {
                        self.heard = Instant::now();
                        self.process().is_ok()
                    }
                },
                request = self.requests.recv() => match request {
                    Some(Request::Ask { operation, body, answer }) => {
                        self.last = self.last.checked_add(1).unwrap_or(1);
                        self.waiting.push_back((self.last, answer));
                        self.send(self.last, operation, &body).await
                    }
                    Some(Request::Leave) => false,
                    Some(Request::Close) | None => {
                        self.close().await;
                        false
                    }
                },
                () = sleep_until(self.sent + ping_after(self.patience)) => {
                    self.send(number::PING, operation::PING, &[]).await
                }
                () = sleep_until(self.heard + self.patience) => false,
            };
            if !goes_on {
                return;
            }
        }
    }

    async fn send(&mut self, number: i32, operation: i32, body: &[u8]) -> bool {
        self.sent = Instant::now();
        let message = frame(&Writer::default().int(number).int(operation).append(body).done());
        let written = async {
            self.writer.write_all(&message).await?;
            self.writer.flush().await
        };
        matches!(timeout(self.patience, written).await, Ok(Ok(())))
    }

    async fn close(&mut self) {
        if self.send(0, operation::CLOSE, &[]).await {
            // The server ends the connection when the session has ended.
            let ended = async { while self.reader.read_buf(&mut self.received).await.is_ok_and(|read| read > 0) {} };
            let _ = timeout(self.patience, ended).await;
        }
    }

    /// Passes on all messages that have arrived completely.
    fn process(&mut self) -> Result<(), Error> {
        let mut rest = self.received.as_slice();
        while let Some(message) = next_message(&mut rest)? {
            let mut body = Reader(message);
            let (number, transaction, result) = header(&mut body)?;
            match number {
                number::PING => {}
                number::EVENT => self.changes.send_modify(|count| *count += 1),
                _ => {
                    let (expected, answer) = self.waiting.pop_front().ok_or(Error::Malformed)?;
                    if expected != number {
                        return Err(Error::Malformed);
                    }
                    let _ = answer.send(result.map(|()| Answer { transaction, body: body.0.to_vec() }));
                }
            }
        }
        let used = self.received.len() - rest.len();
        self.received.drain(..used);
        Ok(())
    }
}

/// If nothing else is sent for this time, a ping is. There is then enough time left for its answer.
pub(super) fn ping_after(patience: Duration) -> Duration {
    patience / 4
}

pub(super) fn frame(message: &[u8]) -> Vec<u8> {
    Writer::default().bytes(message).done()
}

/// Takes the first message from `received`; `None` if it is not complete yet.
fn next_message<'a>(received: &mut &'a [u8]) -> Result<Option<&'a [u8]>, Error> {
    let Some((length, rest)) = received.split_first_chunk() else { return Ok(None) };
    let length = usize::try_from(i32::from_be_bytes(*length)).ok().filter(|length| *length <= LARGEST);
    let Some((message, rest)) = rest.split_at_checked(length.ok_or(Error::Malformed)?) else { return Ok(None) };
    *received = rest;
    Ok(Some(message))
}

pub(super) async fn read_frame(stream: &mut Box<dyn Stream>) -> Result<Vec<u8>, Error> {
    let length = stream.read_i32().await.map_err(|_| Error::Lost)?;
    let length = usize::try_from(length).ok().filter(|length| *length <= LARGEST).ok_or(Error::Malformed)?;
    let mut message = vec![0; length];
    stream.read_exact(&mut message).await.map_err(|_| Error::Lost)?;
    Ok(message)
}

/// The beginning of an answer: its number, the last transaction, and whether the request was refused.
pub(super) fn header(message: &mut Reader) -> Result<(i32, i64, Result<(), Error>), Error> {
    let (number, transaction, code) = (message.int()?, message.long()?, message.int()?);
    Ok((number, transaction, Refusal::check(code).map_err(Error::Refused)))
}
