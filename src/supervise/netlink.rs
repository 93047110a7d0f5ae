//! Requests to the kernel about routes, filters and sockets (netlink(7)).

use std::io::{Error, Result};
use std::os::fd::{AsRawFd, OwnedFd};

use netlink_packet_core::{
    DecodeError, DefaultNla, EmitWriter, Emitable, EncodeError, NLM_F_REQUEST, NetlinkDeserializable, NetlinkHeader,
    NetlinkMessage, NetlinkMessagePayload, NetlinkPayload,
};
use nix::sys::socket::{
    AddressFamily, MsgFlags, NetlinkAddr, SockFlag, SockProtocol, SockType, connect, recv, send, socket,
};

/// The largest piece of a dump that the kernel sends.
const BUFFER_SIZE: usize = 64 << 10;

/// A request to the kernel, or its answer. The crate netlink-packet-route has types for most of them, but it covers all of
/// rtnetlink and takes longer to compile than any other crate of labrun that is written in Rust.
struct Message {
    /// Such as `RTM_NEWROUTE`.
    kind: u16,
    /// The struct for this kind, and its attributes.
    body: Vec<u8>,
}

impl NetlinkMessagePayload for Message {
    fn message_type(&self) -> u16 {
        self.kind
    }
}

impl Emitable for Message {
    fn emit_value(&self, out: &mut EmitWriter<'_>) -> std::result::Result<(), EncodeError> {
        out.append(&self.body);
        Ok(())
    }
}

impl NetlinkDeserializable for Message {
    fn deserialize(header: &NetlinkHeader, payload: &[u8]) -> std::result::Result<Message, DecodeError> {
        Ok(Message { kind: header.message_type, body: payload.to_vec() })
    }
}

/// A [`Message`] with the flags of its header.
pub(crate) struct Request {
    pub kind: u16,
    pub body: Vec<u8>,
    pub flags: u16,
}

/// A netlink socket. It stays in the network namespace in which it was opened.
#[derive(Debug)]
pub(crate) struct Kernel(OwnedFd);

impl Kernel {
    pub fn reach(protocol: SockProtocol) -> Result<Kernel> {
        let socket = socket(AddressFamily::Netlink, SockType::Raw, SockFlag::SOCK_CLOEXEC, protocol)?;
        connect(socket.as_raw_fd(), &NetlinkAddr::new(0, 0))?;
        Ok(Kernel(socket))
    }

    /// Sends a request and returns the answers. `flags` must ask for a dump or an acknowledgement, which marks their end.
    pub fn ask(&mut self, kind: u16, body: Vec<u8>, flags: u16) -> Result<Vec<Vec<u8>>> {
        self.ask_together(vec![Request { kind, body, flags }])
    }

    /// The same for requests that must arrive in one packet. The answers end with the first error or acknowledgement.
    pub fn ask_together(&mut self, requests: Vec<Request>) -> Result<Vec<Vec<u8>>> {
        let mut bytes = Vec::new();
        for Request { kind, body, flags } in requests {
            let message = NetlinkPayload::InnerMessage(Message { kind, body });
            let mut request = NetlinkMessage::new(NetlinkHeader::default(), message);
            request.header.flags = NLM_F_REQUEST | flags;
            request.emit(&mut bytes).map_err(invalid)?;
        }
        send(self.0.as_raw_fd(), &bytes, MsgFlags::empty())?;

        let mut answers = Vec::new();
        let mut buffer = vec![0; BUFFER_SIZE];
        loop {
            let length = recv(self.0.as_raw_fd(), &mut buffer, MsgFlags::empty())?;
            let mut rest = &buffer[..length];
            while !rest.is_empty() {
                let answer = NetlinkMessage::<Message>::deserialize(rest).map_err(invalid)?;
                rest = rest.get(aligned(answer.header.length)..).unwrap_or_default();
                match answer.payload {
                    NetlinkPayload::Done(_) => return Ok(answers),
                    NetlinkPayload::Error(error) if error.is_ack() => return Ok(answers),
                    NetlinkPayload::Error(error) => return Err(error.to_io()),
                    NetlinkPayload::InnerMessage(message) => answers.push(message.body),
                    _ => {}
                }
            }
        }
    }
}

/// `start`, followed by the attributes.
pub(crate) fn with_attributes(mut start: Vec<u8>, attributes: &[DefaultNla]) -> Result<Vec<u8>> {
    attributes.emit(&mut start).map_err(invalid)?;
    Ok(start)
}

/// Messages are aligned to four bytes. The minimum of 1 prevents an endless loop for a message of length zero.
fn aligned(length: u32) -> usize {
    (length as usize).max(1).next_multiple_of(4)
}

fn invalid(error: impl ToString) -> Error {
    Error::other(error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_of_length_zero_does_not_cause_an_endless_loop() {
        assert_eq!((aligned(0), aligned(4), aligned(37)), (4, 4, 40));
    }
}
