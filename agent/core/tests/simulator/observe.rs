//! What an agent observes in its PostgreSQL by SQL.

use labrun_agent_core::cluster::Lsn;
use labrun_agent_core::decide::{Server as ServerView, Slot, Upstream, WalReceiver, WalSender};

use crate::server::Phase;
use crate::world::World;

impl World {
    pub fn address(node: usize) -> Upstream {
        Upstream { host: format!("10.0.0.{}", node + 1), port: 5432.into() }
    }

    /// The answer to the statement of `postgres::observe`. `None` while PostgreSQL refuses connections.
    pub fn observe(&self, node: usize) -> Option<ServerView> {
        let at = &self.nodes[node];
        let server = at.server.as_ref().filter(|server| server.answers())?;
        let in_recovery = server.phase != Phase::Primary;
        let received_timeline = server.receiver.and(server.received).map(|point| self.wal.timeline(point));
        let timeline = if in_recovery {
            let control = at.data.control(&self.wal)?;
            let lies_here = self.wal.timeline(at.data.tip);
            received_timeline.unwrap_or(lies_here).max(control.timeline).max(control.min_recovery_timeline)
        } else {
            self.wal.timeline(server.inserted)
        };
        let uses_slot = in_recovery && at.data.upstream.map_or(self.plan.use_slots, |from| self.uses_slot_on(from));
        Some(ServerView {
            in_recovery,
            timeline,
            written: if in_recovery { Lsn(0) } else { self.wal.end(at.data.tip) },
            received: server.received.filter(|_| in_recovery).map_or(Lsn(0), |point| self.wal.end(point)),
            has_read_all: server.received.is_some() || server.replayed == at.data.tip,
            replayed: if in_recovery { self.wal.end(server.replayed) } else { Lsn(0) },
            replay_paused: server.is_replay_paused,
            wal_receiver: server.receiver.map(|_| WalReceiver {
                status: "streaming".into(),
                latest_end: self.wal.end(at.data.tip),
                timeline: received_timeline,
            }),
            wal_senders: self.senders(node),
            slots: at.data.slots.iter().map(|(name, restart)| self.slot(node, name, *restart)).collect(),
            sync_names: server.names_shown.clone(),
            upstream: at.data.upstream.filter(|_| in_recovery).map(World::address),
            upstream_slot: if uses_slot { self.names[node].clone() } else { String::new() },
            history: (!in_recovery && timeline > 1).then(|| self.wal.history(server.inserted)),
            version: 150_020,
            checkpointed: in_recovery || server.checkpointed,
            ..ServerView::default()
        })
    }

    fn senders(&self, node: usize) -> Vec<WalSender> {
        let Some(server) = self.server(node) else { return Vec::new() };
        let row = |sender: &crate::server::Sender| {
            let (sync_priority, sync_state) = server.sync_state(&self.names, sender);
            WalSender {
                application_name: self.names[sender.to].clone(),
                state: if sender.streaming { "streaming" } else { "catchup" }.into(),
                sync_state: sync_state.into(),
                sync_priority,
                slot: self.uses_slot_on(node).then(|| self.names[sender.to].clone()),
                written: sender.flushed,
                flushed: sender.flushed,
                replayed: sender.flushed,
                ..WalSender::default()
            }
        };
        server.senders.iter().map(row).collect()
    }

    fn slot(&self, node: usize, name: &str, restart: Lsn) -> Slot {
        Slot { name: name.to_owned(), active: self.is_sending_to(node, name), position: restart, ..Slot::default() }
    }

    /// There is a WAL sender for this standby.
    pub fn is_sending_to(&self, node: usize, name: &str) -> bool {
        self.server(node).is_some_and(|server| server.senders.iter().any(|s| self.names[s.to] == name))
    }
}
