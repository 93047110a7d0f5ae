//! The clients that keep their sessions, as psql and most pools do. A client that gives up after two seconds would hide a
//! route on which they hang.

use std::time::Duration;

use tokio::time::Instant;

use super::Trial;
use crate::steps::harness::OwnClients;
use crate::workload::{GIVE_UP, Judged, KeptSession};
use labrun_lab::model::Targets;
use labrun_lab::results::survival::Case;
use labrun_lab::{Text, entry_points, text};
use labrun_record::history::{Op, Outcome, most_frequent_error};
use labrun_record::survival::session_path;
use labrun_record::survival::session_time;
use labrun_record::texts;

/// How long a session is still watched after it has missed the target, so that a near miss gets its true figure.
const AFTER_TARGET: Duration = Duration::from_secs(5);
/// The least time for which it is watched without a target, after other clients have written again.
const LEAST_WATCH: Duration = Duration::from_secs(10);

impl Trial<'_> {
    pub(super) fn surviving_addresses(&self) -> Vec<String> {
        let is_lost = |at: &&String| self.planned.group.has(entry_points::split(at).map_or(at, |(node, _)| node));
        self.clients.addresses.iter().filter(|at| !is_lost(at)).cloned().collect()
    }

    /// One for each address that leads to the leader. Without a time limit, a session at a lost address would hang whatever
    /// the design is, so the verdict states that instead.
    pub(super) fn kept_sessions(&self) -> Vec<KeptSession> {
        let time_limit = self.options.client_timeout;
        let usable = if time_limit.is_some() { self.clients.addresses.clone() } else { self.surviving_addresses() };
        let leader = &self.planned.leader;
        let routes = &self.design.routes;

        let mut sessions = Vec::new();
        for (place, address) in usable.iter().enumerate() {
            if address == leader || routes.find(address).is_some_and(|route| routes.leads_to(route, leader, &[])) {
                let mut addresses = usable.clone();
                addresses.rotate_left(place);
                sessions.push(KeptSession { addresses, time_limit });
            }
        }
        sessions
    }

    /// A session must be open before the loss, or the loss cannot make it hang.
    pub(super) async fn until_sessions_write(&self, clients: &OwnClients<'_>) {
        let sessions = self.kept_sessions();
        let status = text!("клиенты начинают писать", "clients start writing");
        self.until(&status, self.routing_limit(), || sessions.iter().all(|it| clients.counts(&it.path()).acked > 0))
            .await;
    }

    /// Waits until each session has written again, or has had its time for that.
    pub(super) async fn watch_sessions(&self, clients: &OwnClients<'_>) {
        let target_ms = if self.planned.is_tolerated { None } else { self.options.targets.max_outage_ms };
        let target = target_ms.map_or(Duration::ZERO, Duration::from_millis);
        let least = match target_ms {
            Some(_) => AFTER_TARGET,
            None => self.routing_limit().max(LEAST_WATCH) + self.options.client_timeout.unwrap_or_default(),
        };

        let mut awaited: Vec<(String, u64)> = Vec::new();
        for session in self.kept_sessions() {
            awaited.push((session.path(), clients.counts(&session.path()).acked));
        }

        let status = text!("ожидание открытых сеансов", "waiting for the open sessions");
        let began = Instant::now();
        self.until(&status, least + target, || {
            awaited.iter().all(|(path, acked_before)| {
                let counts = clients.counts(path);
                // The last write before the silence took its time, too.
                let has_missed = counts.silence.is_none_or(|silence| silence > target + Duration::from_secs(1));
                counts.acked > *acked_before || (has_missed && began.elapsed() >= least)
            })
        })
        .await;
    }

    /// Why an open session has missed the target or never wrote again, unless it only shares the outage of all clients.
    pub(super) fn missed_by_session(&self, targets: Targets, judged: &Judged, case: &Case) -> Option<Text> {
        let session = case.session.as_ref()?;
        let limit_ms = targets.missed_outage(Some(session.outage_ms));
        if limit_ms.is_none() && session.resumed {
            return None;
        }
        if targets.missed_outage(case.outage_ms).is_some() && !case.has_hanging_session() {
            return None;
        }

        let mut finding = text!(
            "клиент, который держит сеанс через {}, не мог писать {}",
            "a client that keeps its session through {} could not write for {}",
            session.entry,
            session_time(session)
        );
        if let Some(limit) = limit_ms.map(time) {
            finding =
                text!("{finding}, а `max_outage` допускает {limit}", "{finding}, and `max_outage` allows {limit}");
        }
        let writes = &judged.judgement.paths.get(&session_path(&session.entry))?.during_gap;
        Some(match self.cause_for_session(&session.entry, writes) {
            Some(cause) => text!("{finding}: {cause}"),
            None => finding,
        })
    }

    /// `writes` are those during its outage.
    fn cause_for_session(&self, entry: &str, writes: &[Op]) -> Option<Text> {
        let longest = writes.iter().max_by_key(|op| op.done_us - op.sent_us)?;
        let waited = Duration::from_micros(longest.done_us - longest.sent_us);
        if waited <= GIVE_UP {
            let (error, _) = most_frequent_error(writes)?;
            let error = self.env.recorder.masked(error.replace(char::is_control, " "));
            return Some(text!("чаще всего он получал «{error}»", "it mostly got “{error}”"));
        }

        let waited = time(crate::deadlines::millis(waited));
        let own_limit = match self.options.client_timeout {
            Some(_) => text!("сократите время ожидания клиентов", "shorten the time limit of your clients"),
            None => text!(
                "ограничьте время ожидания клиентов и укажите его в `client_timeout`",
                "give your clients a time limit, and state it in `client_timeout`"
            ),
        };
        if matches!(longest.outcome, Outcome::Rejected { .. }) {
            return Some(text!(
                "одна попытка длилась {waited} и закончилась отказом; {own_limit}",
                "one attempt took {waited} before it was rejected; {own_limit}"
            ));
        }

        let seen = text!("одна запись ждала ответа {waited}", "one write waited {waited} for an answer");
        Some(match self.design.routes.remedy_for_hanging_session(entry, &self.planned.group) {
            Some(remedy) => text!("{seen}; {remedy}, или {own_limit}", "{seen}; {remedy}, or {own_limit}"),
            None => text!("{seen}; {own_limit}"),
        })
    }
}

fn time(ms: u64) -> Text {
    Text::each(|lang| texts::time(ms, lang))
}
