//! For which clients the verdict holds.

use labrun_lab::entry_points;
use labrun_lab::results::StoppedWorkload;
use labrun_lab::{Text, text};

use super::table::time;
use super::{Case, Clients, Outcome, SessionOutage, Survival};

/// The start of the name of a path whose client keeps its session.
const SESSION: &str = "session:";
/// A shorter time without writes at the end of a history is only a slow write. A session that hangs is watched for longer.
const PAUSE_MS: u64 = 4_000;

/// The name of the path of the client that keeps its session at this entry point.
pub fn session_path(entry: &str) -> String {
    format!("{SESSION}{entry}")
}

/// The worst outage of an open session in a workload.
pub fn longest_session_outage(history: &StoppedWorkload) -> Option<SessionOutage> {
    let outages = history.paths().into_iter().filter_map(|(name, path)| {
        let entry = name.strip_prefix(SESSION)?.to_owned();
        let outage_ms = path.gap_ms?;
        Some(SessionOutage { entry, outage_ms, resumed: path.gap_closed || outage_ms < PAUSE_MS })
    });
    outages.max_by_key(|session| (!session.resumed, session.outage_ms))
}

pub fn session_time(session: &SessionOutage) -> Text {
    let time = time(session.outage_ms);
    if session.resumed { time } else { text!("> {time}") }
}

/// What the result needs from clients.
pub(super) fn client_needs(survival: &Survival) -> Vec<Text> {
    let Some(clients) = &survival.clients else { return Vec::new() };
    if survived(survival).next().is_none() {
        return Vec::new();
    }
    [Some(time_limit(survival, clients)), way_to_leader(clients)].into_iter().flatten().collect()
}

fn survived(survival: &Survival) -> impl Iterator<Item = &Case> {
    survival.cases.iter().filter(|case| case.outcome == Outcome::Survived)
}

fn time_limit(survival: &Survival, clients: &Clients) -> Text {
    if let Some(limit) = survival.client_timeout_ms.map(time) {
        return text!(
            "результат верен для клиентов, которые ждут не дольше {limit} и затем подключаются снова (`client_timeout`)",
            "the result holds for clients that give up after {limit} and connect again (`client_timeout`)"
        );
    }

    let give_up = time(clients.give_up_ms);
    let was_lost = |address: &&String| survived(survival).any(|case| case.group.has(node_of(address)));
    let lost: Vec<&str> = clients.addresses.iter().filter(was_lost).map(String::as_str).collect();
    if lost.is_empty() {
        return text!("после ошибки клиенты должны подключаться снова", "clients must connect again after an error");
    }
    text!(
        "клиентам нужно ограничить время ожидания: если хост с их адресом ({}) пропадает из сети, сеанс не получает \
         ошибки; перерыв измерен для клиента, который ждёт не дольше {give_up}, а своё время укажите в `client_timeout`",
        "clients need a time limit: if the host of their address ({}) drops off the network, their session gets no \
         error; the outage is that of a client that gives up after {give_up}, and `client_timeout` tests your own limit",
        lost.join(", ")
    )
}

fn way_to_leader(clients: &Clients) -> Option<Text> {
    let names = clients.addresses.join(", ");
    match (clients.addresses.len(), clients.must_find_leader) {
        (0 | 1, _) => None,
        (_, true) => Some(text!(
            "клиенты должны сами находить лидера среди {names}: перечислите все адреса и задайте \
             `target_session_attrs=read-write` или используйте адрес, который следует за лидером",
            "clients must find the leader among {names} themselves: list all these addresses with \
             `target_session_attrs=read-write`, or use an address that follows the leader"
        )),
        (_, false) => Some(text!(
            "клиентам нужен список адресов ({names}), чтобы переходить к следующему, или виртуальный адрес; время на его \
             перенос в перерыв не входит",
            "clients need a list of addresses ({names}) and must try the next one, or they need a virtual address; the \
             time to move that is not included"
        )),
    }
}

fn node_of(address: &str) -> &str {
    entry_points::split(address).map_or(address, |(node, _)| node)
}
