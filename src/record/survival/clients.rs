//! For which clients the verdict holds.

use labrun_lab::entry_points;
use labrun_lab::model::LossFault;
use labrun_lab::{Text, text};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::table::time;
use super::{Case, Outcome, Survival};
use crate::history::Judgement;

/// The start of the name of a path whose client keeps its session.
const SESSION: &str = "session:";
/// An open session that is back at most this much later than a new one has not hung.
const SMALL_DELAY_MS: u64 = 5_000;
/// A shorter time without writes at the end of a history is only the pause between two writes.
const PAUSE_MS: u64 = 1_000;

/// The name of the path of the client that keeps its session at this entry point.
pub fn session_path(entry: &str) -> String {
    format!("{SESSION}{entry}")
}

/// How labrun's clients have reached the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Clients {
    /// The entry points for writes, or the nodes if there are none.
    pub addresses: Vec<String>,
    /// Whether some of them lead to a node whatever its role is.
    pub must_find_leader: bool,
    /// The time limit of the client whose outage stands in the column `outage`.
    pub give_up_ms: u64,
}

/// The outage of a client that keeps its session, and connects again only after an error.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionOutage {
    pub entry: String,
    pub outage_ms: u64,
    /// Whether it wrote again. Otherwise its outage is a lower bound.
    pub resumed: bool,
}

impl SessionOutage {
    /// The longest one in a workload.
    pub fn longest(judgement: &Judgement) -> Option<SessionOutage> {
        let outages = judgement.paths.iter().filter_map(|(name, path)| {
            let gap = path.gap?;
            SessionOutage::on_path(name, gap.len_us() / 1000, gap.closed)
        });
        outages.max_by_key(|session| session.outage_ms)
    }

    /// The same from the value of the stopped workload.
    pub(super) fn longest_in(history: &Value) -> Option<SessionOutage> {
        let paths = history["paths"].as_object()?.iter();
        let outages = paths.filter_map(|(name, path)| {
            SessionOutage::on_path(name, path["gap_ms"].as_u64()?, path["gap_closed"] == true)
        });
        outages.max_by_key(|session| session.outage_ms)
    }

    fn on_path(path: &str, outage_ms: u64, is_closed: bool) -> Option<SessionOutage> {
        let entry = path.strip_prefix(SESSION)?.to_owned();
        Some(SessionOutage { entry, outage_ms, resumed: is_closed || outage_ms < PAUSE_MS })
    }

    pub fn time(&self) -> Text {
        let time = time(self.outage_ms);
        if self.resumed { time } else { text!("> {time}") }
    }
}

impl Case {
    /// Whether the open session was without writes for clearly longer than a client that gives up.
    pub fn has_hanging_session(&self) -> bool {
        let Some(session) = &self.session else { return false };
        !session.resumed || session.outage_ms > self.outage_ms.unwrap_or(0) + SMALL_DELAY_MS
    }
}

impl Survival {
    /// What the result needs from clients.
    pub fn client_needs(&self) -> Vec<Text> {
        let Some(clients) = &self.clients else { return Vec::new() };
        if self.survived().next().is_none() {
            return Vec::new();
        }
        [Some(self.time_limit(clients)), clients.way_to_leader(), self.untested_hang()].into_iter().flatten().collect()
    }

    fn survived(&self) -> impl Iterator<Item = &Case> {
        self.cases.iter().filter(|case| case.outcome == Outcome::Survived)
    }

    fn time_limit(&self, clients: &Clients) -> Text {
        if let Some(limit) = self.client_timeout_ms.map(time) {
            return text!(
                "результат верен для клиентов, которые ждут не дольше {limit} и затем подключаются снова (`client_timeout`)",
                "the result holds for clients that give up after {limit} and connect again (`client_timeout`)"
            );
        }

        let give_up = time(clients.give_up_ms);
        let hanging = self.survived().filter(|case| case.has_hanging_session());
        if let Some(case) = hanging.max_by_key(|case| case.session_outage_ms())
            && let Some(session) = &case.session
        {
            return text!(
                "клиентам нужно ограничить время ожидания: без этого сеанс через {} не мог писать {} в случае «{}»; \
                 перерыв измерен для клиента, который ждёт не дольше {give_up}",
                "clients need a time limit: without one, a session through {} could not write for {} in the case of {}; \
                 the outage is that of a client that gives up after {give_up}",
                session.entry,
                session.time(),
                case.title()
            );
        }

        let was_lost = |address: &&String| self.survived().any(|case| case.group.has(node_of(address)));
        let lost: Vec<&str> = clients.addresses.iter().filter(was_lost).map(String::as_str).collect();
        if lost.is_empty() {
            return text!(
                "после ошибки клиенты должны подключаться снова",
                "clients must connect again after an error"
            );
        }
        text!(
            "клиентам нужно ограничить время ожидания: если хост с их адресом ({}) пропадает из сети, сеанс не получает \
             ошибки; перерыв измерен для клиента, который ждёт не дольше {give_up}, а своё время укажите в `client_timeout`",
            "clients need a time limit: if the host of their address ({}) drops off the network, their session gets no \
             error; the outage is that of a client that gives up after {give_up}, and `client_timeout` tests your own limit",
            lost.join(", ")
        )
    }

    fn untested_hang(&self) -> Option<Text> {
        if self.survived().any(|case| case.fault == LossFault::Isolate) {
            return None;
        }
        Some(text!(
            "после `kill` соединения закрываются сразу, поэтому не проверено, зависают ли открытые сеансы; это выявляет `isolate`",
            "a kill closes connections at once, so it was not tested whether open sessions hang; `isolate` reveals that"
        ))
    }
}

impl Clients {
    fn way_to_leader(&self) -> Option<Text> {
        let names = self.addresses.join(", ");
        match (self.addresses.len(), self.must_find_leader) {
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
}

fn node_of(address: &str) -> &str {
    entry_points::split(address).map_or(address, |(node, _)| node)
}
