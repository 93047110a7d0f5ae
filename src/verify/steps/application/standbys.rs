//! Finds clients that keep sending writes to a standby although the requests succeed, such as a job in the background.
//!
//! One refusal is no mistake, because a client learns from it that it must connect again. So a refusal counts only if no
//! session leaves the standbys after it.

use std::time::Duration;

use tokio::time::Instant;

use crate::steps::clients;
use crate::steps::harness::Harness;
use crate::steps::refused_writes::{Refusal, Refusals, RefusedWrites};
use crate::world::World;
use labrun_lab::results::clients::{Clients, Sessions};
use labrun_lab::{Text, text};
use labrun_record::application::RefusedOnStandby;

const LOOK_EVERY: Duration = Duration::from_secs(1);
/// The least time in which labrun looks for further refusals after a session has left.
const LEAST_WINDOW: Duration = Duration::from_secs(5);

/// The sessions and the logs before a fault.
pub(super) struct StandbyWatch {
    before: Vec<Sessions>,
    logs: RefusedWrites,
}

/// What clients do on the standbys in the end.
pub(super) enum StandbyUse {
    /// No write is refused. Each text names a client that has not followed the leader.
    Harmless(Vec<Text>),
    Refused(RefusedOnStandby),
    Unknown(Text),
}

/// A time in which no session has left the standbys.
struct Window {
    began: Instant,
    sessions: u64,
    refusals: Refusals,
}

impl StandbyWatch {
    pub async fn begin(world: &dyn World) -> StandbyWatch {
        StandbyWatch { before: clients::read(world).await.sessions, logs: RefusedWrites::watch(world).await }
    }

    /// Whether some sessions may be meant for reading.
    pub fn had_readers(&self) -> bool {
        self.before.iter().any(|sessions| sessions.on_standby)
    }

    /// Gives the clients time to leave the standbys, and returns the last sessions with what follows from them.
    pub async fn until_left(&self, harness: &Harness<'_>, patience: Duration) -> (Clients, StandbyUse) {
        let world = harness.env.world;
        let mut seen = self.look(world).await;
        let mut window = self.begin_window(&seen, world).await;
        if seen.on_standby.is_empty() && window.refusals.on.is_empty() {
            let bystanders = bystanders(&seen);
            return (seen, StandbyUse::Harmless(bystanders));
        }

        let status = text!("ожидание сеансов на репликах", "waiting for the sessions on standbys");
        let mut wait = harness.wait(2 * patience).every(LOOK_EVERY);
        loop {
            // A client gets the pause between these two looks to close a session after its refusal.
            let refusals = self.logs.since(world).await;
            let has_time = wait.again(&status).await;
            seen = self.look(world).await;

            let sessions = sessions_on_standbys(&seen);
            if sessions < window.sessions && has_time {
                window = self.begin_window(&seen, world).await;
                continue;
            }
            window.sessions = sessions;

            let new_refusal = refusals.on.iter().find(|now| now.count > count_on(&now.node, &window.refusals));
            let is_window_over = window.began.elapsed() >= LEAST_WINDOW;
            let is_late = !has_time || (wait.elapsed() >= patience && is_window_over);
            if is_late {
                let found = conclusion(&seen, new_refusal, &refusals.unread);
                return (seen, found);
            }

            // Without a session that stays, only refusals that go on count.
            let may_stay = sessions > 0 && (!seen.on_standby.is_empty() || self.had_readers() || new_refusal.is_some());
            if !may_stay && new_refusal.is_none() && window.began.elapsed() >= 2 * LOOK_EVERY {
                let bystanders = bystanders(&seen);
                return (seen, StandbyUse::Harmless(bystanders));
            }
            if sessions == 0 && is_window_over {
                window = self.begin_window(&seen, world).await;
            }
        }
    }

    async fn look(&self, world: &dyn World) -> Clients {
        let mut seen = clients::read(world).await;
        seen.compare_with(&self.before);
        seen
    }

    async fn begin_window(&self, seen: &Clients, world: &dyn World) -> Window {
        Window { began: Instant::now(), sessions: sessions_on_standbys(seen), refusals: self.logs.since(world).await }
    }
}

fn sessions_on_standbys(seen: &Clients) -> u64 {
    seen.sessions.iter().filter(|sessions| sessions.on_standby).map(|sessions| sessions.count).sum()
}

fn count_on(node: &str, refusals: &Refusals) -> u64 {
    refusals.on.iter().find(|refusal| refusal.node == node).map_or(0, |refusal| refusal.count)
}

fn conclusion(seen: &Clients, new_refusal: Option<&Refusal>, unread_logs: &[String]) -> StandbyUse {
    if let Some(Refusal { node, line, .. }) = new_refusal {
        let there = seen.sessions.iter().filter(|sessions| sessions.node == *node && !sessions.application.is_empty());
        let clients = there.map(|sessions| sessions.application.clone()).collect();
        return StandbyUse::Refused(RefusedOnStandby { node: node.clone(), clients, error: line.clone() });
    }

    match seen.on_standby.iter().find(|sessions| unread_logs.contains(&sessions.node)) {
        Some(sessions) => StandbyUse::Unknown(text!(
            "клиент {} перешёл с лидера на реплику {}, а по её журналу не видно, отклоняет ли она его записи",
            "the client {} has moved from the leader to the standby {}, whose log does not show whether it refuses its writes",
            name(sessions),
            sessions.node
        )),
        None => StandbyUse::Harmless(bystanders(seen)),
    }
}

fn bystanders(seen: &Clients) -> Vec<Text> {
    let mut all = Vec::new();
    for sessions in &seen.on_standby {
        all.push(text!(
            "клиент {} работал с лидером, а теперь подключён к реплике {}, где не пытался писать",
            "the client {} used the leader, and is now connected to the standby {}, where it has not tried to write",
            name(sessions),
            sessions.node
        ));
    }
    // A client without a name is usually the application itself, whose requests are judged.
    for sessions in seen.not_returned.iter().filter(|sessions| !sessions.application.is_empty()) {
        all.push(text!(
            "у клиента {} был сеанс с лидером, а теперь нет; возможно, он подключается только по необходимости",
            "the client {} had a session with the leader, and has none now; it may connect only when it has work",
            name(sessions)
        ));
    }
    all
}

fn name(sessions: &Sessions) -> Text {
    match sessions.application.as_str() {
        "" => text!("без имени (пользователь {})", "without a name (user {})", sessions.user),
        application => Text::of(application),
    }
}
