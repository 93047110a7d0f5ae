//! A limit on the size of one message of a PostgreSQL server.
//!
//! tokio-postgres buffers complete messages, and a row is one message, so a value of 1 GB would need several GB of
//! memory. Every message starts with its length, so a message that is too long is rejected before it is read.
//! Command tags, settings and the messages of `COPY` are read here, too, because tokio-postgres does not pass them on.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};

use super::copy::{Offer, Upload};
use super::remarks::SharedRemarks;
use labrun_lab::text;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A type byte, and four bytes with the length of the rest, including these four bytes.
const HEADER: usize = 5;
/// The type of the message with a command tag.
const COMMAND_COMPLETE: u8 = b'C';
const PARAMETER_STATUS: u8 = b'S';
const COPY_IN: u8 = b'G';
const COPY_OUT: u8 = b'H';
const COPY_DATA: u8 = b'd';
const COPY_DONE: u8 = b'c';

/// The size of the rejected message, if there was one.
pub(super) type Refused = Arc<OnceLock<u64>>;

/// A connection that fails when the server starts a message that is too long.
pub(super) struct Limited<S> {
    stream: S,
    frames: Frames,
    refused: Refused,
}

impl<S> Limited<S> {
    /// Rejects messages of more than `most` bytes.
    pub(super) fn new(stream: S, most: u64) -> Limited<S> {
        Limited { stream, frames: Frames { most, ..Frames::default() }, refused: Refused::default() }
    }

    /// The remarks, which get the command tags.
    pub(super) fn remarks(&self) -> SharedRemarks {
        self.frames.remarks.clone()
    }

    /// A handle to offer data for `COPY`.
    pub(super) fn offer(&self) -> Offer {
        self.frames.upload.offer.clone()
    }

    /// A handle to read the size of a rejected message.
    pub(super) fn refused(&self) -> Refused {
        Arc::clone(&self.refused)
    }
}

/// Tracks the position in the server's stream of messages.
#[derive(Default)]
struct Frames {
    most: u64,
    header: [u8; HEADER],
    /// The number of bytes of the next header that have arrived.
    known: usize,
    /// The number of bytes of the current message that are still missing.
    left: u64,
    /// The part of the current message that has arrived, if it is read here.
    content: Vec<u8>,
    upload: Upload,
    remarks: SharedRemarks,
}

impl Frames {
    /// Advances by `bytes`. The error is the size of a message that is too long.
    fn pass(&mut self, mut bytes: &[u8]) -> Result<(), u64> {
        while !bytes.is_empty() {
            if self.left > 0 {
                let here = usize::try_from(self.left).unwrap_or(usize::MAX).min(bytes.len());
                self.left -= here as u64;
                if [COMMAND_COMPLETE, PARAMETER_STATUS, COPY_DATA].contains(&self.header[0]) {
                    self.content.extend_from_slice(&bytes[..here]);
                }
                if self.left == 0 {
                    self.end_message();
                }
                bytes = &bytes[here..];
                continue;
            }
            let here = (HEADER - self.known).min(bytes.len());
            self.header[self.known..self.known + here].copy_from_slice(&bytes[..here]);
            self.known += here;
            bytes = &bytes[here..];
            if self.known == HEADER {
                let [_, length @ ..] = self.header;
                let length = u64::from(u32::from_be_bytes(length));
                if length > self.most {
                    return Err(length);
                }
                (self.known, self.left) = (0, length.saturating_sub(4));
                if self.left == 0 {
                    self.end_message();
                }
            }
        }
        Ok(())
    }

    fn end_message(&mut self) {
        let (kind, content) = (self.header[0], std::mem::take(&mut self.content));
        let mut texts = content.split(|byte| *byte == 0).map(String::from_utf8_lossy);
        match kind {
            COMMAND_COMPLETE => self.remarks.lock().tag = texts.next().map(String::from),
            PARAMETER_STATUS => {
                if let (Some(name), Some(value)) = (texts.next(), texts.next()) {
                    self.remarks.lock().settings.set(&name, &value);
                }
            }
            COPY_IN | COPY_OUT | COPY_DATA | COPY_DONE => self.remarks.lock().add_copy_message(&content),
            _ => {}
        }
        if kind == COPY_IN {
            self.remarks.lock().has_asked_for_data = true;
            self.upload.begin();
        }
    }
}

impl<S: AsyncWrite + Unpin> Limited<S> {
    fn poll_upload(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.frames.upload.poll_send(&mut self.stream, cx)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for Limited<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        // Reading must not wait for the upload: a server that cannot get rid of its notices takes no more data.
        if let Poll::Ready(Err(error)) = self.poll_upload(cx) {
            return Poll::Ready(Err(error));
        }
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        match self.frames.pass(&buf.filled()[before..]) {
            Ok(()) => Poll::Ready(Ok(())),
            Err(size) => {
                let _ = self.refused.set(size);
                Poll::Ready(Err(io::Error::other(text!(
                    "сообщение сервера слишком длинное",
                    "a message from the server is too long"
                ))))
            }
        }
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Limited<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        // After an error, the server skips the rest of the data, but needs whole messages.
        ready!(self.poll_upload(cx))?;
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    fn message(content: usize) -> Vec<u8> {
        let length = u32::try_from(content + 4).unwrap().to_be_bytes();
        [&b"D"[..], &length, &vec![0; content]].concat()
    }

    #[test]
    fn messages_are_counted_however_they_are_split() {
        let stream = [message(0), message(20), message(3)].concat();
        for piece in 1..stream.len() {
            let mut frames = Frames { most: 24, ..Frames::default() };
            assert!(stream.chunks(piece).all(|bytes| frames.pass(bytes).is_ok()), "pieces of {piece}");
            assert_eq!(frames.pass(&message(21)), Err(25), "pieces of {piece}");
        }
    }

    #[tokio::test]
    async fn the_data_of_copy_is_sent_on_request_and_before_the_next_statement() {
        let (mut server, client) = tokio::io::duplex(64);
        let mut client = Limited::new(client, 1 << 20);
        client.offer().replace(Some("1\n".to_owned()));
        server.write_all(b"G\0\0\0\x07\0\0\0").await.unwrap();
        client.read_exact(&mut [0; 8]).await.unwrap();
        client.write_all(b"Q").await.unwrap();
        let mut sent = [0; 13];
        server.read_exact(&mut sent).await.unwrap();
        assert_eq!(&sent, b"d\0\0\0\x061\nc\0\0\0\x04Q");
    }

    #[tokio::test]
    async fn a_long_message_is_rejected_after_its_header() {
        let (mut server, client) = tokio::io::duplex(64);
        let mut client = Limited::new(client, 1 << 20);
        let refused = client.refused();
        server.write_all(&message(3)).await.unwrap();
        client.read_exact(&mut [0; 8]).await.unwrap();
        assert_eq!(refused.get(), None);
        // Its content is never sent.
        server.write_all(&[b'D', 0x40, 0, 0, 0]).await.unwrap();
        assert!(client.read(&mut [0; 64]).await.is_err());
        assert_eq!(refused.get(), Some(&(1 << 30)));
    }
}
