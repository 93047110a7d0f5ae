//! The data for `COPY … FROM STDIN`.
//!
//! tokio-postgres copies only with the extended protocol. Here the connection answers the request of a simple query, as psql does.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};

use tokio::io::AsyncWrite;

/// The most data in one message, in bytes.
const PIECE: usize = 64 << 10;

/// The data that the server gets if it asks for some.
#[derive(Clone, Default)]
pub(super) struct Offer(Arc<Mutex<Option<String>>>);

impl Offer {
    pub(super) fn replace(&self, data: Option<String>) -> Option<String> {
        std::mem::replace(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner), data)
    }
}

/// The messages that have yet to reach the server.
#[derive(Default)]
pub(super) struct Upload {
    pub offer: Offer,
    bytes: Vec<u8>,
    written: usize,
}

impl Upload {
    /// Answers the server's request. Without an offer, the statement fails; it would otherwise wait forever.
    pub(super) fn begin(&mut self) {
        match self.offer.replace(None) {
            Some(data) => {
                data.as_bytes().chunks(PIECE).for_each(|piece| self.add(b'd', piece));
                self.add(b'c', &[]);
            }
            None => self.add(b'f', b"only an SQL file can have data for COPY\0"),
        }
    }

    fn add(&mut self, kind: u8, content: &[u8]) {
        self.bytes.push(kind);
        self.bytes.extend((content.len() as u32 + 4).to_be_bytes());
        self.bytes.extend_from_slice(content);
    }

    /// Ready when nothing is left to send.
    pub(super) fn poll_send(
        &mut self,
        stream: &mut (impl AsyncWrite + Unpin),
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        while self.written < self.bytes.len() {
            match ready!(Pin::new(&mut *stream).poll_write(cx, &self.bytes[self.written..]))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                count => self.written += count,
            }
        }
        if self.written > 0 {
            ready!(Pin::new(stream).poll_flush(cx))?;
            (self.bytes, self.written) = (Vec::new(), 0);
        }
        Poll::Ready(Ok(()))
    }
}

/// The line of the data in the context of an error: `COPY item, line 2, column n: "x"`, in any language.
pub(super) fn data_line(context: &str) -> Option<usize> {
    let place = context.lines().find(|line| line.starts_with("COPY "))?.split_once(", ")?.1;
    place.split(|c: char| !c.is_ascii_digit()).find(|digits| !digits.is_empty())?.parse().ok()
}
