//! `labrun-agent delay JSON`: delays packets from one node to another.
//!
//! The first node sends its packets for the second to a wrong MAC address, so the switch drops them. This process reads
//! them at the first node's port, holds them for the configured time, and sends them out with the right address at the second
//! node's port, except for those that are to be lost.
//! This works wherever namespaces are available, without a kernel module.
//! The packets are in the form in which the nodes' kernels send them: larger than a frame and without checksums.
//! PACKET_VNET_HDR provides the header that is needed to forward them unchanged.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::ifaddrs::getifaddrs;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, bind, recv, send, setsockopt, socket, sockopt,
};
use nix::{libc, setsockopt_impl, sockopt_impl};
use serde::{Deserialize, Serialize};

use super::port;
use crate::Error;

/// The connection to delay, and by how much.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Delay {
    /// The node that sends.
    pub from: Ipv4Addr,
    /// The node that receives.
    pub to: Ipv4Addr,
    /// Its MAC address, which replaces the wrong one.
    pub hardware: String,
    /// Additional delay of each packet, in ms.
    pub ms: u64,
    /// Percentage of packets that are lost.
    pub loss: u8,
}

/// The largest packet that a socket returns: a segmentation offload packet and its headers.
const BUFFER_SIZE: usize = 80 << 10;
/// If more packets are waiting, new ones are lost, as on a real line with a full buffer.
const MAX_WAITING: usize = 20_000;
/// Offsets: `struct virtio_net_hdr` comes first, then the Ethernet header, then the IPv4 header.
const ETHERNET: usize = 10;
const IP: usize = ETHERNET + 14;

sockopt_impl!(
    /// Packets are received and sent with their `virtio_net_hdr`.
    VnetHeader,
    SetOnly,
    libc::SOL_PACKET,
    libc::PACKET_VNET_HDR,
    bool
);
sockopt_impl!(
    /// Ignore the packets that the host itself sends through this port.
    IgnoreOutgoing,
    SetOnly,
    libc::SOL_PACKET,
    libc::PACKET_IGNORE_OUTGOING,
    bool
);

/// Forwards packets until the process is killed.
pub fn delay(what: &str) -> Result<(), Error> {
    let delay: Delay = serde_json::from_str(what)
        .map_err(|error| Error::Network { what: "delay packets".to_owned(), why: error.to_string() })?;
    let _ = nix::unistd::setsid();
    let input = at_port(&port(delay.from), SockProtocol::EthAll)?;
    setsockopt(&input, IgnoreOutgoing, &true).map_err(Error::system("receive from a port of the switch"))?;
    // This socket only sends, so its receive buffer is as small as possible.
    let output = at_port(&port(delay.to), SockProtocol::EthAll)?;
    setsockopt(&output, sockopt::RcvBuf, &1).map_err(Error::system("send to a port of the switch"))?;
    forward(&delay, &input, &output)
}

fn at_port(name: &str, protocol: SockProtocol) -> Result<OwnedFd, Error> {
    let failed = Error::system("open a port of the switch");
    let open = || -> nix::Result<OwnedFd> {
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        let socket = socket(AddressFamily::Packet, SockType::Raw, flags, protocol)?;
        setsockopt(&socket, VnetHeader, &true)?;
        let mut found = getifaddrs()?.filter(|interface| interface.interface_name == name);
        let link = found.find_map(|interface| interface.address?.as_link_addr().copied()).ok_or(Errno::ENODEV)?;
        bind(socket.as_raw_fd(), &link)?;
        Ok(socket)
    };
    open().map_err(failed)
}

/// A waiting packet: when it is due, its number (to keep the order of packets due at the same time) and its bytes.
type Waiting = Reverse<(Instant, u64, Vec<u8>)>;

fn forward(delay: &Delay, input: &OwnedFd, output: &OwnedFd) -> Result<(), Error> {
    let mut waiting: BinaryHeap<Waiting> = BinaryHeap::new();
    let (mut buffer, mut number, mut random) = (vec![0; BUFFER_SIZE], 0, Random(0x9e37_79b9_7f4a_7c15));
    let hardware = Vec::from_iter(delay.hardware.split(':').filter_map(|byte| u8::from_str_radix(byte, 16).ok()));
    loop {
        let now = Instant::now();
        while let Some(Reverse((due, ..))) = waiting.peek()
            && *due <= now
        {
            let Some(Reverse((_, _, mut packet))) = waiting.pop() else { break };
            packet[ETHERNET..IP].iter_mut().zip(&hardware).for_each(|(byte, right)| *byte = *right);
            // If the port is gone or its buffer is full, the packet is lost, as on a real line.
            let _ = send(output.as_raw_fd(), &packet, MsgFlags::empty());
        }
        let next = waiting.peek().map(|Reverse((due, ..))| due.saturating_duration_since(Instant::now()));
        // Rounded up: a packet may be sent a millisecond late, but not early.
        let next = next.map_or(PollTimeout::NONE, |left| PollTimeout::try_from(left).unwrap_or(PollTimeout::MAX));
        match poll(&mut [PollFd::new(input.as_fd(), PollFlags::POLLIN)], next) {
            Ok(_) | Err(Errno::EINTR) => {}
            Err(errno) => return Err(Error::system("wait for packets")(errno)),
        }
        while let Ok(length) = recv(input.as_raw_fd(), &mut buffer, MsgFlags::empty()) {
            let packet = &buffer[..length];
            if addresses(packet) == Some((delay.from, delay.to)) && waiting.len() < MAX_WAITING {
                number += 1;
                if !random.loses(delay.loss) {
                    let due = Instant::now() + Duration::from_millis(delay.ms);
                    waiting.push(Reverse((due, number, packet.to_vec())));
                }
            }
        }
    }
}

/// Source and destination of an IPv4 packet.
fn addresses(packet: &[u8]) -> Option<(Ipv4Addr, Ipv4Addr)> {
    let kind = packet.get(ETHERNET + 12..ETHERNET + 14)?;
    let address = |at: usize| Some(Ipv4Addr::from(<[u8; 4]>::try_from(packet.get(at..at + 4)?).ok()?));
    (kind == [0x08, 0x00]).then_some(())?;
    Some((address(IP + 12)?, address(IP + 16)?))
}

/// Chooses the lost packets with xorshift; the sequence may be predictable.
struct Random(u64);

impl Random {
    fn loses(&mut self, of_100: u8) -> bool {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % 100 < u64::from(of_100)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ipv4_packets_have_addresses() {
        let mut packet = vec![0; IP + 20];
        packet[ETHERNET + 12..ETHERNET + 14].copy_from_slice(&[0x08, 0x00]);
        packet[IP + 12..IP + 20].copy_from_slice(&[10, 0, 0, 1, 10, 0, 0, 2]);
        assert_eq!(addresses(&packet), Some((Ipv4Addr::new(10, 0, 0, 1), Ipv4Addr::new(10, 0, 0, 2))));
        packet[ETHERNET + 13] = 0x06;
        assert_eq!(addresses(&packet), None, "ARP");
        assert_eq!(addresses(&packet[..IP]), None, "cut off");
    }

    #[test]
    fn the_configured_percentage_of_packets_is_lost() {
        let mut random = Random(7);
        let lost = (0..10_000).filter(|_| random.loses(25)).count();
        assert!((2_300..2_700).contains(&lost), "{lost}");
        assert!(!(0..1_000).any(|_| random.loses(0)));
    }
}
