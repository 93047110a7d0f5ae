//! `labrun-agent lose --shield JSON`: keeps the containers on some bridges from this machine's services.
//!
//! Even in a network without a way out, the bridge has an address of this machine, on which every server answers that
//! listens on all addresses. labrun needs that address to reach the containers. So the bridge gets a filter (tc-bpf(8)), which
//! sees the packets for and from this machine, but not those between containers. Unlike a rule of the firewall, the
//! filter disappears with the bridge, and unlike a route in a container, it holds from the start and after a restart.

use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};

use netlink_packet_core::{DefaultNla, NLM_F_ACK, NLM_F_CREATE};
use nix::libc::{
    BPF_ABS, BPF_ALU, BPF_AND, BPF_B, BPF_H, BPF_IND, BPF_JEQ, BPF_JMP, BPF_LD, BPF_LDX, BPF_MSH, BPF_RET, BPF_W,
    ETH_P_ALL, ETH_P_ARP, ETH_P_IP, IPPROTO_ICMP, IPPROTO_TCP, IPPROTO_UDP, RTM_NEWQDISC, RTM_NEWTFILTER, TCA_KIND,
    TCA_OPTIONS,
};
use nix::net::if_::if_nametoindex;
use nix::sys::socket::SockProtocol;
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::netlink::{Kernel, with_attributes};

/// The queueing discipline `clsact`, and its two places for filters (linux/pkt_sched.h).
const CLSACT_HANDLE: u32 = 0xffff_0000;
const CLSACT: u32 = 0xffff_fff1;
const FROM_BRIDGE: u32 = 0xffff_fff2;
const TO_BRIDGE: u32 = 0xffff_fff3;
/// The options of a filter (linux/pkt_cls.h).
const PROGRAM_LENGTH: u16 = 4;
const PROGRAM: u16 = 5;
const FLAGS: u16 = 8;
const RESULT_IS_ACTION: u32 = 1;
/// The actions `TC_ACT_OK` and `TC_ACT_SHOT`.
const PASS: u32 = 0;
const DROP: u32 = 2;

/// Positions in a frame of Ethernet with IPv4.
const ETHER_TYPE: u32 = 12;
const IP_HEADER: u32 = 14;
const FRAGMENT: u32 = IP_HEADER + 6;
const TIME_TO_LIVE: u32 = IP_HEADER + 8;
const PROTOCOL: u32 = IP_HEADER + 9;
const SOURCE: u32 = IP_HEADER + 12;
const DESTINATION: u32 = IP_HEADER + 16;
/// Positions after the header of IPv4.
const SOURCE_PORT: u32 = 0;
const DESTINATION_PORT: u32 = 2;
const TCP_FLAGS: u32 = 13;

const FRAGMENT_OFFSET: u32 = 0x1fff;
const SYN: u32 = 0x02;
const ACK: u32 = 0x10;
const DNS_PORT: u32 = 53;
const WEB_PORTS: [u32; 2] = [80, 443];
/// The ranges of addresses that are not on the Internet (RFC 6890), with the lengths of their prefixes.
const NOT_PUBLIC: [([u8; 4], u32); 9] = [
    ([0, 0, 0, 0], 8),
    ([10, 0, 0, 0], 8),
    ([100, 64, 0, 0], 10),
    ([127, 0, 0, 0], 8),
    ([169, 254, 0, 0], 16),
    ([172, 16, 0, 0], 12),
    ([192, 168, 0, 0], 16),
    ([198, 18, 0, 0], 15),
    ([224, 0, 0, 0], 3),
];

/// The bridges to filter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shield {
    /// The names of their interfaces.
    pub bridges: Vec<String>,
    /// What their containers may still do.
    pub allowed: Allowed,
}

/// What containers may do beyond their own network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Allowed {
    /// Answer the connections that this machine opens.
    Answers,
    /// Look up names, and connect to other machines.
    Downloads {
        /// Servers that they may use even if they run on this machine.
        proxies: Vec<SocketAddrV4>,
    },
    /// Look up names, and connect to web servers on the Internet. This is for an engine that forwards connections through a
    /// program on the user's machine, so that the answers of that machine look like those of any other.
    PublicWeb {
        /// Servers that they may use at any address.
        proxies: Vec<SocketAddrV4>,
    },
}

/// Adds the filters. This needs the right to administer the network.
pub fn shield(shield: &Shield) -> Result<(), Error> {
    for bridge in &shield.bridges {
        let added = add_filters(bridge, &shield.allowed);
        added.map_err(|source| Error::System { what: "add a filter to a bridge", source })?;
    }
    Ok(())
}

fn add_filters(bridge: &str, allowed: &Allowed) -> io::Result<()> {
    let interface = if_nametoindex(bridge)?;
    let mut kernel = Kernel::reach(SockProtocol::NetlinkRoute)?;
    let kind = DefaultNla::new(TCA_KIND, b"clsact\0".to_vec());
    let discipline = with_attributes(header(interface, CLSACT_HANDLE, CLSACT, 0), &[kind])?;
    kernel.ask(RTM_NEWQDISC, discipline, NLM_F_ACK | NLM_F_CREATE)?;

    add_filter(&mut kernel, interface, FROM_BRIDGE, from_containers(allowed))?;
    if let Allowed::Downloads { proxies } = allowed {
        let setting = std::fs::read_to_string("/proc/sys/net/ipv4/ip_default_ttl")?;
        let time_to_live = setting.trim().parse().map_err(io::Error::other)?;
        add_filter(&mut kernel, interface, TO_BRIDGE, to_containers(time_to_live, proxies))?;
    }
    Ok(())
}

fn add_filter(kernel: &mut Kernel, interface: u32, place: u32, program: Program) -> io::Result<()> {
    let options = [
        DefaultNla::new(PROGRAM_LENGTH, (program.0.len() as u16).to_ne_bytes().to_vec()),
        DefaultNla::new(PROGRAM, program.0.concat()),
        DefaultNla::new(FLAGS, RESULT_IS_ACTION.to_ne_bytes().to_vec()),
    ];
    let attributes = [
        DefaultNla::new(TCA_KIND, b"bpf\0".to_vec()),
        DefaultNla::new(TCA_OPTIONS, with_attributes(Vec::new(), &options)?),
    ];
    let priority_and_protocol = 1 << 16 | u32::from((ETH_P_ALL as u16).to_be());
    let filter = with_attributes(header(interface, 1, place, priority_and_protocol), &attributes)?;
    kernel.ask(RTM_NEWTFILTER, filter, NLM_F_ACK | NLM_F_CREATE).map(drop)
}

/// A `struct tcmsg`, which begins with an unused family and padding.
fn header(interface: u32, handle: u32, parent: u32, info: u32) -> Vec<u8> {
    [0, interface, handle, parent, info].map(u32::to_ne_bytes).concat()
}

fn from_containers(allowed: &Allowed) -> Program {
    let mut program = Program::default();
    program.load(BPF_H, ETHER_TYPE);
    program.end_if(ETH_P_ARP as u32, PASS);
    // The bridge has a link-local address of IPv6 even if the network has no IPv6.
    program.end_unless(ETH_P_IP as u32, DROP);
    // A later fragment has no header to judge it by.
    program.load(BPF_H, FRAGMENT);
    program.keep_bits(FRAGMENT_OFFSET);
    program.end_unless(0, DROP);

    program.load(BPF_B, PROTOCOL);
    match allowed {
        Allowed::Answers => {
            program.end_unless(IPPROTO_TCP as u32, DROP);
            program.load_after_ip_header(BPF_B, TCP_FLAGS);
            program.keep_bits(SYN | ACK);
            program.end_if(SYN, DROP);
        }
        Allowed::Downloads { .. } => {
            program.end_if(IPPROTO_TCP as u32, PASS);
            program.end_if(IPPROTO_ICMP as u32, PASS);
            program.end_unless(IPPROTO_UDP as u32, DROP);
            program.load_after_ip_header(BPF_H, DESTINATION_PORT);
            program.end_unless(DNS_PORT, DROP);
        }
        Allowed::PublicWeb { proxies } => {
            program.run_if(IPPROTO_UDP as u32, only_to_ports(&[DNS_PORT]));
            program.end_unless(IPPROTO_TCP as u32, DROP);
            program.pass_servers(proxies, DESTINATION, DESTINATION_PORT);
            for (first, prefix) in NOT_PUBLIC {
                program.load(BPF_W, DESTINATION);
                program.keep_bits(u32::MAX << (Ipv4Addr::BITS - prefix));
                program.end_if(u32::from_be_bytes(first), DROP);
            }
            program.0.extend(only_to_ports(&WEB_PORTS).0);
            return program;
        }
    }
    program.end(PASS);
    program
}

fn only_to_ports(ports: &[u32]) -> Program {
    let mut program = Program::default();
    program.load_after_ip_header(BPF_H, DESTINATION_PORT);
    for port in ports {
        program.end_if(*port, PASS);
    }
    program.end(DROP);
    program
}

/// Drops the packets with which this machine accepts connections. A list of its addresses would miss the bridges that are
/// created later. But only its own packets still have the full time to live, because forwarding subtracts one.
fn to_containers(own_time_to_live: u32, proxies: &[SocketAddrV4]) -> Program {
    let mut program = Program::default();
    program.load(BPF_H, ETHER_TYPE);
    program.end_unless(ETH_P_IP as u32, PASS);
    program.load(BPF_B, PROTOCOL);
    program.end_unless(IPPROTO_TCP as u32, PASS);
    program.load(BPF_B, TIME_TO_LIVE);
    program.end_unless(own_time_to_live, PASS);
    program.load_after_ip_header(BPF_B, TCP_FLAGS);
    program.keep_bits(SYN | ACK);
    program.end_unless(SYN | ACK, PASS);

    program.pass_servers(proxies, SOURCE, SOURCE_PORT);
    program.end(DROP);
    program
}

/// A program of classic BPF, as a list of `struct sock_filter`. Its conditions are about the number that was loaded last.
#[derive(Default)]
struct Program(Vec<Vec<u8>>);

impl Program {
    fn load(&mut self, size: u32, position: u32) {
        self.add(BPF_LD | size | BPF_ABS, [0, 0], position);
    }

    fn load_after_ip_header(&mut self, size: u32, position: u32) {
        self.add(BPF_LDX | BPF_B | BPF_MSH, [0, 0], IP_HEADER);
        self.add(BPF_LD | size | BPF_IND, [0, 0], IP_HEADER + position);
    }

    /// Lets a packet pass if it has the address and the port of one of the servers at these positions.
    fn pass_servers(&mut self, servers: &[SocketAddrV4], address: u32, port: u32) {
        for server in servers {
            let mut for_address = Program::default();
            for_address.load_after_ip_header(BPF_H, port);
            for_address.end_if(server.port().into(), PASS);
            self.load(BPF_W, address);
            self.run_if(server.ip().to_bits(), for_address);
        }
    }

    fn keep_bits(&mut self, bits: u32) {
        self.add(BPF_ALU | BPF_AND, [0, 0], bits);
    }

    fn run_if(&mut self, number: u32, then: Program) {
        self.add(BPF_JMP | BPF_JEQ, [0, then.0.len() as u8], number);
        self.0.extend(then.0);
    }

    fn end_if(&mut self, number: u32, action: u32) {
        self.add(BPF_JMP | BPF_JEQ, [0, 1], number);
        self.end(action);
    }

    fn end_unless(&mut self, number: u32, action: u32) {
        self.add(BPF_JMP | BPF_JEQ, [1, 0], number);
        self.end(action);
    }

    fn end(&mut self, action: u32) {
        self.add(BPF_RET, [0, 0], action);
    }

    /// `skipped` has the numbers of instructions that a jump skips if its condition holds, and if it does not.
    fn add(&mut self, code: u32, skipped: [u8; 2], operand: u32) {
        let mut instruction = (code as u16).to_ne_bytes().to_vec();
        instruction.extend(skipped);
        instruction.extend(operand.to_ne_bytes());
        self.0.push(instruction);
    }
}
