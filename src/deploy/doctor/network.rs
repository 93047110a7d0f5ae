//! Checks whether the nodes can have their own network, and otherwise their addresses on this machine.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;

use nix::unistd::Uid;

use super::{Finding, Level};
use crate::backends::local::{addresses, neighbours, network};
use labrun_lab::localized;

pub fn examine(output: &Path) -> Vec<Finding> {
    if network::is_withheld() {
        return vec![Finding::ok(
            "network",
            localized!("узлы используют сеть своего контейнера", "the nodes share their container's network"),
        )];
    }
    match network::missing() {
        None => vec![Finding::ok("network", localized!("у узлов своя сеть", "the nodes have their own network"))],
        Some(why) if neighbours::other_home().is_some() => {
            let found = localized!(
                "узлы были бы открыты другим пользователям этой машины: {why}",
                "the nodes would be open to the other users of this machine: {why}"
            );
            vec![Finding::of(Level::Error, "network", found, "labrun explain LR0333")]
        }
        Some(why) => {
            let found =
                localized!("узлы используют сеть этой машины: {why}", "the nodes share this machine's network: {why}");
            let remedy = localized!(
                "ничего не нужно, если в лабораторной нет сетевых сбоев и стандартные порты свободны; иначе см. \
                 labrun explain LR0317",
                "nothing, if the lab has no network faults and the standard ports are free; \
                          otherwise see labrun explain LR0317"
            );
            vec![Finding::of(Level::Warning, "network", found, remedy), of_addresses(output)]
        }
    }
}

/// Checks the standard ports on the nodes' addresses. A server that listens on all addresses blocks them.
fn of_addresses(output: &Path) -> Finding {
    let subject = "loopback addresses";
    let range = match addresses::Range::from_env() {
        Ok(range) => range,
        Err(error) => return Finding::of(Level::Error, subject, error.to_string(), "unset LABRUN_LOOPBACK"),
    };
    let Some([a, b, c]) = addresses::candidates(range, output, Uid::effective().as_raw()).next() else {
        return Finding::of(Level::Error, subject, localized!("свободных нет", "none"), "unset LABRUN_LOOPBACK");
    };
    let node = Ipv4Addr::new(a, b, c, 250);
    for port in [2181, 5432, 7000, 8008] {
        let address = SocketAddr::from((node, port));
        if TcpListener::bind(address).is_err() {
            let found = localized!("{address} занят{}", "{address} is in use{}", addresses::held_by(address));
            let remedy = localized!(
                "остановите на время работы сервер, который слушает на всех адресах",
                "stop the server that listens on all addresses while a lab is running"
            );
            return Finding::of(Level::Error, subject, found, remedy);
        }
    }
    Finding::ok(subject, localized!("свободен блок {a}.{b}.{c}.x", "{a}.{b}.{c}.x is free"))
}
