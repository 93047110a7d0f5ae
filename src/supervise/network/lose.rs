//! `labrun-agent lose [ADDRESS…]`: drops all packets that this network sends to these addresses, and only those.
//!
//! This is for nodes in networks without our switch, such as containers. A route sends packets for such an address to
//! the loopback interface, where the kernel silently drops packets for other hosts, as if the line were cut. The routes
//! have our own protocol number, so that they can be found again. They disappear with the network namespace.

use std::collections::BTreeSet;
use std::net::IpAddr;

use netlink_packet_core::{DefaultNla, NLM_F_ACK, NLM_F_CREATE, NLM_F_DUMP, NlasIterator};
use nix::libc::{
    AF_INET, AF_INET6, RT_SCOPE_LINK, RT_TABLE_MAIN, RTA_DST, RTA_OIF, RTM_DELROUTE, RTM_GETROUTE, RTM_NEWROUTE,
    RTN_UNICAST,
};
use nix::sys::socket::SockProtocol;

use crate::Error;
use crate::netlink::{Kernel, with_attributes};

/// The protocol number of our routes, which no routing protocol uses (rtnetlink(7); the kernel does not interpret
/// numbers above RTPROT_STATIC).
const PROTOCOL: u8 = 211;
/// The loopback interface is the first one in every network namespace.
const LOOPBACK: u32 = 1;

/// The size of `struct rtmsg`, with which a route begins, and the position of its protocol number.
const HEADER_SIZE: usize = 12;
const PROTOCOL_OFFSET: usize = 5;

/// Drops all packets to `addresses`, and only to those. Returns the addresses whose packets are now dropped, sorted.
pub fn lose(addresses: &[IpAddr]) -> Result<Vec<IpAddr>, Error> {
    let wanted = BTreeSet::from_iter(addresses.iter().copied());
    let now = BTreeSet::from_iter(lost()?);
    for address in now.difference(&wanted) {
        ask(RTM_DELROUTE, route(*address)?, NLM_F_ACK).map_err(change_failed)?;
    }
    for address in wanted.difference(&now) {
        ask(RTM_NEWROUTE, route(*address)?, NLM_F_ACK | NLM_F_CREATE).map_err(change_failed)?;
    }
    lost()
}

/// The addresses whose packets are dropped, sorted.
pub fn lost() -> Result<Vec<IpAddr>, Error> {
    let routes = ask(RTM_GETROUTE, vec![0; HEADER_SIZE], NLM_F_DUMP);
    let routes = routes.map_err(|source| Error::System { what: "read the kernel's routes", source })?;
    let lost: BTreeSet<_> = routes.iter().filter_map(|route| lost_by(route)).collect();
    Ok(lost.into_iter().collect())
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
    with_attributes(route, &attributes).map_err(change_failed)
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

fn ask(kind: u16, route: Vec<u8>, flags: u16) -> std::io::Result<Vec<Vec<u8>>> {
    Kernel::reach(SockProtocol::NetlinkRoute)?.ask(kind, route, flags)
}

fn change_failed(source: std::io::Error) -> Error {
    Error::System { what: "change a route", source }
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
}
