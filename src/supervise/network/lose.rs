//! `labrun-agent lose [ADDRESS…]`: drops all packets that this network sends to these addresses, and only those.
//!
//! This is for nodes in networks without our switch, such as containers. A route sends packets for such an address to
//! the loopback interface, where the kernel silently drops packets for other hosts, as if the line were cut. The routes
//! have our own protocol number, so that they can be found again. They disappear with the network namespace.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::os::fd::{AsRawFd, OwnedFd};

use netlink_packet_core::{
    DecodeError, DefaultNla, EmitWriter, Emitable, EncodeError, NLM_F_ACK, NLM_F_CREATE, NLM_F_DUMP, NLM_F_REQUEST,
    NetlinkDeserializable, NetlinkHeader, NetlinkMessage, NetlinkMessagePayload, NetlinkPayload, NlasIterator,
};
use nix::libc::{
    AF_INET, AF_INET6, RT_SCOPE_LINK, RT_TABLE_MAIN, RTA_DST, RTA_OIF, RTM_DELROUTE, RTM_GETROUTE, RTM_NEWROUTE,
    RTN_UNICAST,
};
use nix::sys::socket::{
    AddressFamily as Family, MsgFlags, NetlinkAddr, SockFlag, SockProtocol, SockType, connect, recv, send, socket,
};

use crate::Error;

/// The protocol number of our routes, which no routing protocol uses (rtnetlink(7); the kernel does not interpret
/// numbers above RTPROT_STATIC).
const PROTOCOL: u8 = 211;
/// The loopback interface is the first one in every network namespace.
const LOOPBACK: u32 = 1;
/// The largest piece of a dump that the kernel sends.
const BUFFER_SIZE: usize = 64 << 10;

/// The size of `struct rtmsg`, with which a route begins, and the position of its protocol number.
const HEADER_SIZE: usize = 12;
const PROTOCOL_OFFSET: usize = 5;

/// A request to the kernel about a route, or its answer. The crate netlink-packet-route has types for this, but it covers
/// all of rtnetlink and takes longer to compile than any other crate of labrun that is written in Rust.
struct Message {
    /// `RTM_NEWROUTE`, `RTM_DELROUTE` or `RTM_GETROUTE`.
    kind: u16,
    /// A `struct rtmsg` and its attributes.
    route: Vec<u8>,
}

impl NetlinkMessagePayload for Message {
    fn message_type(&self) -> u16 {
        self.kind
    }
}

impl Emitable for Message {
    fn emit_value(&self, out: &mut EmitWriter<'_>) -> Result<(), EncodeError> {
        out.append(&self.route);
        Ok(())
    }
}

impl NetlinkDeserializable for Message {
    fn deserialize(header: &NetlinkHeader, payload: &[u8]) -> Result<Message, DecodeError> {
        Ok(Message { kind: header.message_type, route: payload.to_vec() })
    }
}

/// Drops all packets to `addresses`, and only to those. Returns the addresses whose packets are now dropped, sorted.
pub fn lose(addresses: &[IpAddr]) -> Result<Vec<IpAddr>, Error> {
    let kernel = Kernel::reach()?;
    let (wanted, now) = (BTreeSet::from_iter(addresses.iter().copied()), kernel.lost()?);
    for address in now.difference(&wanted) {
        kernel.ask(RTM_DELROUTE, route(*address)?, NLM_F_ACK, |_| ())?;
    }
    for address in wanted.difference(&now) {
        kernel.ask(RTM_NEWROUTE, route(*address)?, NLM_F_ACK | NLM_F_CREATE, |_| ())?;
    }
    lost()
}

/// The addresses whose packets are dropped, sorted.
pub fn lost() -> Result<Vec<IpAddr>, Error> {
    Ok(Kernel::reach()?.lost()?.into_iter().collect())
}

/// The route that drops all packets to `address`.
fn route(address: IpAddr) -> Result<Vec<u8>, Error> {
    let (family, prefix_length, destination) = match address {
        IpAddr::V4(v4) => (AF_INET as u8, 32, v4.octets().to_vec()),
        IpAddr::V6(v6) => (AF_INET6 as u8, 128, v6.octets().to_vec()),
    };
    let attributes = [DefaultNla::new(RTA_DST, destination), DefaultNla::new(RTA_OIF, LOOPBACK.to_ne_bytes().to_vec())];
    // The length of the source prefix, the type of service and the flags at the end are zero.
    let mut route = vec![family, prefix_length, 0, 0, RT_TABLE_MAIN, PROTOCOL, RT_SCOPE_LINK, RTN_UNICAST];
    route.resize(HEADER_SIZE, 0);
    attributes.emit(&mut route).map_err(invalid_request)?;
    Ok(route)
}

/// The address whose packets this route drops; `None` if it is not one of our routes.
fn lost_by(route: &[u8]) -> Option<IpAddr> {
    let (_, attributes) =
        route.split_at_checked(HEADER_SIZE).filter(|(header, _)| header[PROTOCOL_OFFSET] == PROTOCOL)?;
    let mut attributes = NlasIterator::new(attributes).ok()?;
    let destination = attributes.find(|found| found.kind_bare() == RTA_DST)?;
    let v4 = <[u8; 4]>::try_from(destination.value()).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(destination.value()).map(IpAddr::from)).ok()
}

/// A netlink socket for the kernel's routes (rtnetlink(7)).
struct Kernel(OwnedFd);

impl Kernel {
    fn reach() -> Result<Kernel, Error> {
        let open = || -> nix::Result<OwnedFd> {
            let socket = socket(Family::Netlink, SockType::Raw, SockFlag::SOCK_CLOEXEC, SockProtocol::NetlinkRoute)?;
            connect(socket.as_raw_fd(), &NetlinkAddr::new(0, 0))?;
            Ok(socket)
        };
        open().map(Kernel).map_err(Error::system("ask the kernel for routes"))
    }

    fn lost(&self) -> Result<BTreeSet<IpAddr>, Error> {
        let mut found = BTreeSet::new();
        self.ask(RTM_GETROUTE, vec![0; HEADER_SIZE], NLM_F_DUMP, |route| found.extend(lost_by(&route)))?;
        Ok(found)
    }

    /// Sends a request and passes each answer to `each`, until the kernel reports the end.
    fn ask(&self, kind: u16, route: Vec<u8>, flags: u16, mut each: impl FnMut(Vec<u8>)) -> Result<(), Error> {
        let message = NetlinkPayload::InnerMessage(Message { kind, route });
        let mut request = NetlinkMessage::new(NetlinkHeader::default(), message);
        request.header.flags = NLM_F_REQUEST | flags;
        let mut bytes = Vec::new();
        request.emit(&mut bytes).map_err(invalid_request)?;
        send(self.0.as_raw_fd(), &bytes, MsgFlags::empty()).map_err(Error::system("ask the kernel for routes"))?;
        let mut buffer = vec![0; BUFFER_SIZE];
        loop {
            let length = recv(self.0.as_raw_fd(), &mut buffer, MsgFlags::empty());
            let mut rest = &buffer[..length.map_err(Error::system("read the kernel's routes"))?];
            while !rest.is_empty() {
                let answer = NetlinkMessage::<Message>::deserialize(rest).map_err(invalid_answer)?;
                rest = rest.get(aligned(answer.header.length)..).unwrap_or_default();
                match answer.payload {
                    NetlinkPayload::Done(_) => return Ok(()),
                    NetlinkPayload::Error(error) if error.is_ack() => return Ok(()),
                    NetlinkPayload::Error(error) => return Err(change_failed(error.to_io())),
                    NetlinkPayload::InnerMessage(message) => each(message.route),
                    _ => {}
                }
            }
        }
    }
}

/// Messages are aligned to four bytes. The minimum of 1 prevents an endless loop for a message of length zero.
fn aligned(length: u32) -> usize {
    (length as usize).max(1).next_multiple_of(4)
}

fn change_failed(source: std::io::Error) -> Error {
    Error::System { what: "change a route", source }
}

fn invalid_request(error: EncodeError) -> Error {
    change_failed(std::io::Error::other(error.to_string()))
}

fn invalid_answer(error: DecodeError) -> Error {
    Error::System { what: "read the kernel's routes", source: std::io::Error::other(error.to_string()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn our_routes_are_recognised_by_their_protocol_number() {
        for address in ["10.1.2.3", "fd00::3"] {
            let address: IpAddr = address.parse().unwrap();
            let mut made = route(address).unwrap();
            assert_eq!(lost_by(&made), Some(address));
            made[PROTOCOL_OFFSET] = nix::libc::RTPROT_STATIC;
            assert_eq!(lost_by(&made), None, "not our route");
        }
    }

    #[test]
    fn a_message_of_length_zero_does_not_cause_an_endless_loop() {
        assert_eq!((aligned(0), aligned(4), aligned(37)), (4, 4, 40));
    }
}
