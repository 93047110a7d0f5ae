//! Decides which ports of a container are those of the lab's node.

use std::collections::BTreeSet;

use indexmap::IndexMap;

use super::candidate::{Candidate, State};
use super::labels::wrong;
use super::problem::port_advice;
use super::wanted::Wanted;
use super::{Counterpart, Doubt, MappingProblem};
use labrun_lab::kinds::Port;
use labrun_lab::text;

/// A lab's own program runs without root, so it cannot have these ports, but an image usually does.
const WELL_KNOWN: [(&str, u16); 2] = [("http", 80), ("https", 443)];

/// The numbers that stand for a port of the lab.
pub fn numbers(port: &Port) -> impl Iterator<Item = u16> {
    let known = WELL_KNOWN.iter().find(|(name, _)| *name == port.name).map(|(_, number)| *number);
    [Some(port.number), port.publish, known].into_iter().flatten()
}

/// The container's open ports that have such a number, or are published under one.
pub fn usual(port: &Port, candidate: &Candidate) -> BTreeSet<u16> {
    let is_usual = |own: &u16| numbers(port).any(|it| it == *own || candidate.published.contains(&(it, *own)));
    candidate.ports().into_iter().filter(is_usual).collect()
}

/// The node with its ports. One that the container lacks keeps the lab's number, and the checks that need it fail.
/// `has_dependants` is whether other services use the container.
pub fn map(
    node: &Wanted,
    candidate: &Candidate,
    has_dependants: bool,
    doubts: &mut Vec<Doubt>,
) -> Result<Counterpart, MappingProblem> {
    let (service, open, mut chosen) = (&candidate.service, candidate.ports(), labelled(node, candidate)?);
    let is_published = |own: &u16| candidate.published.iter().any(|(_, port)| port == own);
    let free = |ports: BTreeSet<u16>, chosen: &IndexMap<String, u16>| {
        let free = Vec::from_iter(ports.into_iter().filter(|port| !chosen.values().any(|taken| taken == port)));
        // A port that is not published, beside one that is, is not meant for clients.
        let has_published = free.iter().any(is_published);
        Vec::from_iter(free.into_iter().filter(|port| !has_published || is_published(port)))
    };
    let is_silent = candidate.listening.is_empty() && candidate.state == State::Running && !candidate.is_probed;
    if is_silent && !node.ports.is_empty() {
        doubts.push(Doubt::NotListening(node.name.clone(), candidate.described()));
    }
    let earlier_doubts = doubts.len();
    let mut doubt = |port: &Port, number: u16| {
        doubts.push(Doubt::Choice(
            vec![node.name.clone()],
            text!(
                "{}; проверки считали портом `{}` порт {number}; {}",
                "{}; for the port `{}`, the checks used {number}; {}",
                candidate.described(),
                port.name,
                port_advice(service, &port.name)
            ),
        ));
    };
    for port in node.ports.iter().filter(|port| !candidate.labels.ports.contains_key(&port.name)) {
        let as_in_lab = candidate.published.iter().find(|(host, _)| Some(*host) == port.publish);
        // A client of the project would not reach the server either.
        let leads_nowhere = |(host, own): &&(u16, u16)| numbers(port).any(|it| it == *host) && !open.contains(own);
        let usual = free(usual(port, candidate), &chosen);
        let is_unpublished = !usual.is_empty() && !usual.iter().any(is_published);
        let as_in_lab = as_in_lab.or_else(|| candidate.published.iter().find(leads_nowhere).filter(|_| is_unpublished));
        let number = match (as_in_lab, &usual[..]) {
            (Some((_, own)), others) => {
                let mut rest = node.ports.iter().filter(|other| other.name != port.name).flat_map(numbers);
                if others.iter().any(|other| other != own) || rest.any(|number| number == *own) {
                    doubt(port, *own);
                }
                *own
            }
            (None, [own]) => *own,
            (None, several) if several.contains(&port.number) => {
                doubt(port, port.number);
                port.number
            }
            _ => continue,
        };
        chosen.insert(port.name.clone(), number);
    }
    let left = Vec::from_iter(node.ports.iter().filter(|port| !chosen.contains_key(&port.name)));
    match (&left[..], &free(open.clone(), &chosen)[..]) {
        ([], _) => {}
        ([port], [own]) => {
            // The right port may be yet to open.
            if !is_published(own) && !candidate.published.is_empty() {
                doubt(port, *own);
            }
            chosen.insert(port.name.clone(), *own);
        }
        ([port, ..], []) if candidate.is_probed => doubt(port, port.number),
        (_, []) => {}
        ([port, ..], _) => {
            let seen = candidate.described();
            return Err(MappingProblem::AmbiguousPort { service: service.clone(), port: port.name.clone(), seen });
        }
    }
    // The copy of a project is reached without its published ports, so a wrong one would cost nothing.
    if let Some((port, host, own)) = dead_end(node, candidate, &chosen, has_dependants) {
        let seen = candidate.described();
        let why = text!(
            "{seen}, но порт хоста {host} ведёт на порт {own}, где никто не слушает; проверки шли на порт {own}, как и клиенты",
            "{seen}, but the host's port {host} leads to its port {own}, where nothing listens; the checks used {own}, as clients would"
        );
        // A doubt about the first choice would name a port that the checks do not use.
        doubts.truncate(earlier_doubts);
        doubts.push(Doubt::Choice(vec![node.name.clone()], why));
        chosen.insert(port.name.clone(), own);
    }
    // If nothing listens, the published port is the one that the author meant.
    let meant = |port: &Port| candidate.published.iter().map(|it| it.1).find(|own| numbers(port).any(|it| it == *own));
    let number = |port: &Port| chosen.get(&port.name).copied().or_else(|| meant(port)).unwrap_or(port.number);
    let ports = IndexMap::<_, _>::from_iter(node.ports.iter().map(|port| (port.name.clone(), number(port))));
    let is_listening = ports.values().all(|port| open.contains(port));
    Ok(Counterpart { node: node.name.clone(), service: service.clone(), ports, is_listening })
}

/// A port of the node that clients on the host cannot reach because the wrong port is published, with the two numbers of that
/// entry of `ports`.
fn dead_end<'a>(
    node: &'a Wanted,
    candidate: &Candidate,
    chosen: &IndexMap<String, u16>,
    has_dependants: bool,
) -> Option<(&'a Port, u16, u16)> {
    if candidate.publishes_more {
        return None;
    }
    let open = candidate.ports();
    let has_way_in = has_dependants || candidate.published.iter().any(|(_, own)| open.contains(own));

    for port in &node.ports {
        let Some(&used) = chosen.get(&port.name).filter(|used| open.contains(used)) else { continue };
        if candidate.published.iter().any(|(_, own)| *own == used) {
            continue;
        }
        for &(host, own) in &candidate.published {
            if open.contains(&own) || chosen.values().any(|taken| *taken == own) {
                continue;
            }
            // The entry of another port of the node says nothing about this one.
            let mut of_others = node.ports.iter().filter(|other| other.name != port.name).flat_map(numbers);
            if of_others.any(|number| number == host || number == own) {
                continue;
            }

            // A server that is reached in another way can publish a port for later, such as that of a debugger.
            let is_for_this_port = host == used || numbers(port).any(|usual| usual == host || usual == own);
            if is_for_this_port || !has_way_in {
                return Some((port, host, own));
            }
        }
    }
    None
}

fn labelled(node: &Wanted, candidate: &Candidate) -> Result<IndexMap<String, u16>, MappingProblem> {
    let (open, mut ports) = (candidate.ports(), IndexMap::new());
    for (name, label) in &candidate.labels.ports {
        if node.ports.iter().all(|port| port.name != *name) {
            let why = text!("у узла `{}` нет порта `{name}`", "the node `{}` has no port `{name}`", node.name);
            return Err(wrong(&candidate.service, label, why));
        }
        let Some(number) = label.value.parse().ok().filter(|number| open.is_empty() || open.contains(number)) else {
            return Err(wrong(
                &candidate.service,
                label,
                text!(
                    "метка называет порт {}, а {}",
                    "the label names the port {}, but {}",
                    label.value,
                    candidate.described()
                ),
            ));
        };
        ports.insert(name.clone(), number);
    }
    Ok(ports)
}
