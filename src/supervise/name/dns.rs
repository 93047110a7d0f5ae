//! A DNS server that knows only the moving name. Its answers are so short that no client asks again over TCP.

use std::net::Ipv4Addr;

use simple_dns::rdata::RData;
use simple_dns::{CLASS, Packet, PacketFlag, QTYPE, RCODE, ResourceRecord, TYPE};
use tokio::net::UdpSocket;

use super::Current;

pub const PORT: u16 = 53;
/// How long a client may keep the address, in seconds. The node's `delay` stands for all caches outside of the application.
const TTL: u32 = 1;

pub async fn serve(socket: UdpSocket, names: Vec<String>, current: Current) {
    let mut query = [0; 1500];
    loop {
        let Ok((length, client)) = socket.recv_from(&mut query).await else { continue };
        let address = *current.borrow();
        if let Some(reply) = reply(&query[..length], &names, address) {
            // The client asks again if the reply is lost.
            let _ = socket.send_to(&reply, client).await;
        }
    }
}

/// `None` for what is no query.
fn reply(query: &[u8], names: &[String], address: Option<Ipv4Addr>) -> Option<Vec<u8>> {
    let query = Packet::parse(query).ok().filter(|packet| !packet.has_flags(PacketFlag::RESPONSE))?;
    let question = query.questions.first()?;
    let asked = question.qname.to_string();

    let mut reply = Packet::new_reply(query.id());
    reply.set_flags(PacketFlag::AUTHORITATIVE_ANSWER | PacketFlag::RECURSION_DESIRED | PacketFlag::RECURSION_AVAILABLE);
    reply.questions.push(question.clone());
    match address {
        // musl asks all servers at once, and would believe "no such name" for a name that the engine knows.
        _ if !names.iter().any(|name| name.eq_ignore_ascii_case(&asked)) => *reply.rcode_mut() = RCODE::Refused,
        None => *reply.rcode_mut() = RCODE::ServerFailure,
        Some(address) if question.qtype == QTYPE::TYPE(TYPE::A) => {
            reply.answers.push(ResourceRecord::new(question.qname.clone(), CLASS::IN, TTL, RData::A(address.into())));
        }
        // The name exists, but has no record of this type.
        Some(_) => {}
    }
    reply.build_bytes_vec().ok()
}

#[cfg(test)]
mod tests {
    use simple_dns::{Name, Question};

    use super::*;

    const LEADER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);

    fn ask(name: &str, kind: TYPE, address: Option<Ipv4Addr>) -> (RCODE, Vec<RData<'static>>) {
        let mut query = Packet::new_query(7);
        query.questions.push(Question::new(Name::new_unchecked(name), kind.into(), CLASS::IN.into(), false));
        let bytes = reply(&query.build_bytes_vec().unwrap(), &["my_db".to_owned()], address).unwrap();

        let answer = Packet::parse(&bytes).unwrap();
        assert_eq!(answer.id(), 7);
        (answer.rcode(), answer.answers.iter().map(|record| record.rdata.clone().into_owned()).collect())
    }

    #[test]
    fn only_the_moving_name_has_an_address() {
        assert_eq!(ask("My_DB", TYPE::A, Some(LEADER)), (RCODE::NoError, vec![RData::A(LEADER.into())]));
        assert_eq!(ask("my_db", TYPE::AAAA, Some(LEADER)), (RCODE::NoError, vec![]));
        assert_eq!(ask("my_db", TYPE::A, None), (RCODE::ServerFailure, vec![]));
        assert_eq!(ask("my_db.example.com", TYPE::A, Some(LEADER)), (RCODE::Refused, vec![]));
        assert_eq!(reply(b"x", &[], None), None);
    }
}
