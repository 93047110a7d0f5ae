//! PostgreSQL's checkpointer. It decides whether commits wait for standbys at all, and does not reload while it is busy.

use crate::event::Event;
use crate::mutations::Mutation;
use crate::server::Server;
use crate::world::World;

/// How long the agent watches a busy checkpointer at a time (agent: `checkpointer::reload`).
const TURN: u64 = 500;
/// After this time, [`Mutation::TrustsABusyCheckpointer`] goes on.
const PATIENCE: u64 = 2000;

#[derive(Debug)]
pub struct Checkpointer {
    /// The `synchronous_standby_names` that it has last read is not empty.
    pub makes_commits_wait: bool,
    busy_until: u64,
    has_pending_reload: bool,
}

impl Checkpointer {
    pub fn new(names: &str) -> Checkpointer {
        Checkpointer { makes_commits_wait: !names.is_empty(), busy_until: 0, has_pending_reload: false }
    }
}

impl World {
    /// Adds a checkpoint to its work. Returns the time until that has ended.
    pub fn occupy_checkpointer(&mut self, node: usize, duration: u64) -> u64 {
        let Some(server) = &mut self.nodes[node].server else { return duration };
        let checkpointer = &mut server.checkpointer;
        checkpointer.busy_until = checkpointer.busy_until.max(self.now) + duration;
        checkpointer.busy_until - self.now
    }

    /// It has received SIGHUP.
    pub fn wake_checkpointer(&mut self, node: usize) {
        let names = self.nodes[node].data.names_in_force();
        let Some(target) = self.server_target(node) else { return };
        let Some(server) = &mut self.nodes[node].server else { return };
        let checkpointer = &mut server.checkpointer;

        let remaining = checkpointer.busy_until.saturating_sub(self.now);
        checkpointer.has_pending_reload = remaining > 0;
        if checkpointer.has_pending_reload {
            self.after(remaining, target, Event::CheckpointerWakes);
        } else {
            checkpointer.makes_commits_wait = !names.is_empty();
        }
        self.acknowledge(node);
    }

    /// The agent signals it. Returns how long the agent then watches it.
    pub fn watch_checkpointer(&mut self, node: usize) -> u64 {
        self.wake_checkpointer(node);
        if self.nodes[node].data.names_in_force().is_empty() {
            self.reload(node);
        }
        let remaining = self.server(node).map_or(0, |server| server.checkpointer.busy_until.saturating_sub(self.now));
        match self.plan.mutation {
            Some(Mutation::TrustsABusyCheckpointer) => remaining.min(PATIENCE),
            _ => remaining.min(TURN),
        }
    }

    /// What the agent concludes when it stops watching.
    pub fn has_checkpointer_reloaded(&self, server: &Server) -> bool {
        !server.checkpointer.has_pending_reload || self.plan.mutation == Some(Mutation::TrustsABusyCheckpointer)
    }
}
