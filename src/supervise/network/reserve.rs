//! `labrun-agent lose --reserve JSON`: keeps the other users of this machine from the containers of a lab.
//!
//! Nobody forwards a connection to a container's address, and the engine's proxy for a published port accepts everybody. So
//! the firewall (nftables) refuses by the user of the connecting socket. Its table belongs to this process: it cannot be
//! flushed by others, and it disappears with the process, so that no port stays closed after the lab is gone.

use std::io;
use std::net::Ipv4Addr;

use netlink_packet_core::{DefaultNla, NLM_F_ACK, NLM_F_APPEND, NLM_F_CREATE};
use nix::libc::{AF_INET, IPPROTO_TCP};
use nix::sys::socket::SockProtocol;
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::netlink::{Kernel, Request, with_attributes};

/// What the program prints once the rules are in force.
pub const RESERVED: &str = "reserved";

/// The numbers of linux/netfilter/nfnetlink.h and nf_tables.h.
const SUBSYSTEM: u16 = 10;
const BATCH_BEGIN: u16 = 16;
const BATCH_END: u16 = 17;
const NEW_TABLE: u16 = SUBSYSTEM << 8;
const NEW_CHAIN: u16 = SUBSYSTEM << 8 | 3;
const NEW_RULE: u16 = SUBSYSTEM << 8 | 6;
const OWNED_BY_SOCKET: u32 = 2;
const OUTPUT_HOOK: u32 = 3;
/// Before the engine's rules change the destination of a published port.
const PRIORITY: i32 = -150;
const REGISTER: u32 = 1;
const USER_OF_SOCKET: u32 = 10;
const IP_HEADER: u32 = 1;
const TCP_HEADER: u32 = 2;
const EQUAL: u32 = 0;
const NOT_EQUAL: u32 = 1;
const WITH_RESET: u32 = 1;

/// The attributes, without `NFTA_`.
const BITWISE_SREG: u16 = 1;
const BITWISE_DREG: u16 = 2;
const BITWISE_LEN: u16 = 3;
const BITWISE_MASK: u16 = 4;
const BITWISE_XOR: u16 = 5;
const CHAIN_TABLE: u16 = 1;
const CHAIN_NAME: u16 = 3;
const CHAIN_HOOK: u16 = 4;
const CHAIN_TYPE: u16 = 7;
const CMP_SREG: u16 = 1;
const CMP_OP: u16 = 2;
const CMP_DATA: u16 = 3;
const DATA_VALUE: u16 = 1;
const EXPR_NAME: u16 = 1;
const EXPR_DATA: u16 = 2;
const HOOK_HOOKNUM: u16 = 1;
const HOOK_PRIORITY: u16 = 2;
const LIST_ELEM: u16 = 1;
const META_DREG: u16 = 1;
const META_KEY: u16 = 2;
const PAYLOAD_DREG: u16 = 1;
const PAYLOAD_BASE: u16 = 2;
const PAYLOAD_OFFSET: u16 = 3;
const PAYLOAD_LEN: u16 = 4;
const REJECT_TYPE: u16 = 1;
const RULE_TABLE: u16 = 1;
const RULE_CHAIN: u16 = 2;
const RULE_EXPRESSIONS: u16 = 4;
const TABLE_NAME: u16 = 1;
const TABLE_FLAGS: u16 = 2;

/// Positions in the headers.
const PROTOCOL: u32 = 9;
const DESTINATION: u32 = 16;
const DESTINATION_PORT: u32 = 2;
const TCP_FLAGS: u32 = 13;
const SYN: u8 = 0x02;
const ACK: u8 = 0x10;

const CHAIN: &str = "output";

/// The addresses to which only some users may connect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reservation {
    /// Root can always connect.
    pub users: Vec<u32>,
    /// The networks of the containers.
    pub subnets: Vec<Subnet>,
    /// The published ports on 127.0.0.1.
    pub ports: Vec<u16>,
}

/// The addresses that equal `first` in the bits of `mask`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subnet {
    /// Its lowest address.
    pub first: Ipv4Addr,
    /// Its netmask.
    pub mask: Ipv4Addr,
}

/// Adds the rules, and keeps them until the process ends. This needs the right to administer the network, and Linux 5.12.
pub fn reserve(reservation: &Reservation) -> Result<(), Error> {
    let _owner = add_table(reservation).map_err(|source| Error::System { what: "add rules to nftables", source })?;
    println!("{RESERVED}");
    loop {
        std::thread::park();
    }
}

fn add_table(reservation: &Reservation) -> io::Result<Kernel> {
    // When a lab is edited, the old table stays until the new one exists.
    let table = format!("labrun-{}", jiff::Timestamp::now().as_nanosecond());
    let hook =
        nested(CHAIN_HOOK, &[number(HOOK_HOOKNUM, OUTPUT_HOOK), number(HOOK_PRIORITY, PRIORITY.cast_unsigned())])?;
    let chain = [text(CHAIN_TABLE, &table), text(CHAIN_NAME, CHAIN), hook, text(CHAIN_TYPE, "filter")];

    let mut batch = vec![
        edge_of_batch(BATCH_BEGIN),
        change(NEW_TABLE, &[text(TABLE_NAME, &table), number(TABLE_FLAGS, OWNED_BY_SOCKET)])?,
        change(NEW_CHAIN, &chain)?,
    ];
    for port in &reservation.ports {
        let mut rule = Rule::default();
        rule.require(IP_HEADER, DESTINATION, &Ipv4Addr::LOCALHOST.octets())?;
        rule.require(TCP_HEADER, DESTINATION_PORT, &port.to_be_bytes())?;
        batch.push(rule.refuse_others(&reservation.users, &table)?);
    }
    for subnet in &reservation.subnets {
        let mut rule = Rule::default();
        rule.load(IP_HEADER, DESTINATION, 4)?;
        rule.keep_bits(&subnet.mask.octets())?;
        rule.compare(EQUAL, &subnet.first.octets())?;
        batch.push(rule.refuse_others(&reservation.users, &table)?);
    }

    // The kernel answers after it has applied the whole batch, and reports the errors first.
    if let Some(last) = batch.last_mut() {
        last.flags |= NLM_F_ACK;
    }
    batch.push(edge_of_batch(BATCH_END));

    let mut kernel = Kernel::reach(SockProtocol::NetlinkNetFilter)?;
    kernel.ask_together(batch)?;
    Ok(kernel)
}

/// The expressions of a rule.
#[derive(Default)]
struct Rule(Vec<DefaultNla>);

impl Rule {
    /// Only new connections are refused, because a node may connect to a server of another user, which has to answer.
    fn refuse_others(mut self, users: &[u32], table: &str) -> io::Result<Request> {
        self.require(IP_HEADER, PROTOCOL, &[IPPROTO_TCP as u8])?;
        self.load(TCP_HEADER, TCP_FLAGS, 1)?;
        self.keep_bits(&[SYN | ACK])?;
        self.compare(EQUAL, &[SYN])?;

        self.add("meta", &[number(META_DREG, REGISTER), number(META_KEY, USER_OF_SOCKET)])?;
        for user in users.iter().chain(&[0]) {
            self.compare(NOT_EQUAL, &user.to_ne_bytes())?;
        }
        self.add("reject", &[number(REJECT_TYPE, WITH_RESET)])?;

        change(NEW_RULE, &[text(RULE_TABLE, table), text(RULE_CHAIN, CHAIN), nested(RULE_EXPRESSIONS, &self.0)?])
    }

    fn require(&mut self, header: u32, position: u32, bytes: &[u8]) -> io::Result<()> {
        self.load(header, position, bytes.len() as u32)?;
        self.compare(EQUAL, bytes)
    }

    fn load(&mut self, header: u32, position: u32, bytes: u32) -> io::Result<()> {
        let place = [
            number(PAYLOAD_DREG, REGISTER),
            number(PAYLOAD_BASE, header),
            number(PAYLOAD_OFFSET, position),
            number(PAYLOAD_LEN, bytes),
        ];
        self.add("payload", &place)
    }

    fn keep_bits(&mut self, bits: &[u8]) -> io::Result<()> {
        let operation = [
            number(BITWISE_SREG, REGISTER),
            number(BITWISE_DREG, REGISTER),
            number(BITWISE_LEN, bits.len() as u32),
            data(BITWISE_MASK, bits)?,
            data(BITWISE_XOR, &vec![0; bits.len()])?,
        ];
        self.add("bitwise", &operation)
    }

    fn compare(&mut self, relation: u32, bytes: &[u8]) -> io::Result<()> {
        self.add("cmp", &[number(CMP_SREG, REGISTER), number(CMP_OP, relation), data(CMP_DATA, bytes)?])
    }

    fn add(&mut self, kind: &str, settings: &[DefaultNla]) -> io::Result<()> {
        self.0.push(nested(LIST_ELEM, &[text(EXPR_NAME, kind), nested(EXPR_DATA, settings)?])?);
        Ok(())
    }
}

/// Each request begins with a `struct nfgenmsg`: the family, a version, and for a batch its subsystem.
fn edge_of_batch(kind: u16) -> Request {
    Request { kind, body: [[0, 0], SUBSYSTEM.to_be_bytes()].concat(), flags: 0 }
}

fn change(kind: u16, attributes: &[DefaultNla]) -> io::Result<Request> {
    let body = with_attributes(vec![AF_INET as u8, 0, 0, 0], attributes)?;
    Ok(Request { kind, body, flags: NLM_F_CREATE | NLM_F_APPEND })
}

fn number(attribute: u16, value: u32) -> DefaultNla {
    DefaultNla::new(attribute, value.to_be_bytes().to_vec())
}

fn text(attribute: u16, value: &str) -> DefaultNla {
    DefaultNla::new(attribute, [value.as_bytes(), b"\0"].concat())
}

fn data(attribute: u16, bytes: &[u8]) -> io::Result<DefaultNla> {
    nested(attribute, &[DefaultNla::new(DATA_VALUE, bytes.to_vec())])
}

fn nested(attribute: u16, content: &[DefaultNla]) -> io::Result<DefaultNla> {
    Ok(DefaultNla::new(attribute, with_attributes(Vec::new(), content)?))
}
