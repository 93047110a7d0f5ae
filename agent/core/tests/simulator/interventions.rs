//! What operators and other programs do to a node without asking its agent, and failures inside PostgreSQL.

use crate::data::Content;
use crate::event::{Event, Target};
use crate::faults::Fault;
use crate::server::Phase;
use crate::world::World;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Intervention {
    /// Sets `synchronous_standby_names` with ALTER SYSTEM, which overrides the agent's value.
    AlterSystem(&'static str),
    /// A program that is no member receives WAL and confirms it at once.
    ConnectBackupTool,
    /// A shutdown that waits for clients that never leave.
    SmartShutdown,
    /// The postmaster of a primary runs crash recovery, which takes this many milliseconds, also after a new start.
    CrashBackend {
        recovery: u64,
    },
    /// The control file cannot be read. A PostgreSQL that is running goes on.
    DamageData,
    /// No upstream accepts the replication connection of this node.
    LockOut,
    /// pg_rewind fails before it changes anything.
    BreakRewind,
    PauseReplay,
    /// The checkpointer flushes files for this many milliseconds.
    SlowCheckpoint {
        duration: u64,
    },
}

impl World {
    pub fn draw_intervention(&mut self, node: usize, other: usize) -> Fault {
        use Intervention::*;
        let recovery = self.random.delay(100, 8000);
        let names = self.random.pick(&["", "elsewhere", "pg1", "ANY 1 (pg2,pg3)"]);
        let (node, intervention) = self.random.pick(&[
            (node, SmartShutdown),
            (node, CrashBackend { recovery }),
            (node, DamageData),
            (other, AlterSystem(names)),
        ]);
        Fault::Intervention(node, intervention)
    }

    pub fn intervene(&mut self, node: usize, intervention: Intervention) {
        let at = &mut self.nodes[node];
        let phase = at.server.as_ref().filter(|_| !at.server_frozen && !at.paused).map(|server| server.phase);
        match intervention {
            Intervention::AlterSystem(names) => self.alter_system(node, names),
            Intervention::ConnectBackupTool => self.with_server(node, |server| server.has_backup_tool = true),
            Intervention::SmartShutdown if matches!(phase, Some(Phase::Primary | Phase::Standby)) => {
                self.with_server(node, |server| {
                    server.commits.clear();
                    (server.phase, server.waits_for_clients) = (Phase::Stopping { primary: server.is_primary() }, true);
                });
            }
            Intervention::CrashBackend { recovery } if phase == Some(Phase::Primary) => {
                self.crash_backend(node, recovery)
            }
            Intervention::SmartShutdown | Intervention::CrashBackend { .. } => {}
            Intervention::DamageData => at.data.is_damaged = at.data.content == Content::Complete && at.job.is_none(),
            Intervention::LockOut => {
                at.is_locked_out = true;
                self.close_receiver(node);
                if let Some(target) = self.server_target(node) {
                    self.after(1, target, Event::Connect);
                }
            }
            Intervention::BreakRewind => at.is_rewind_broken = true,
            Intervention::PauseReplay => self.with_server(node, |server| server.is_replay_paused = true),
            Intervention::SlowCheckpoint { duration } => {
                self.occupy_checkpointer(node, duration);
            }
        }
    }

    pub fn end_interventions(&mut self, node: usize) {
        let at = &mut self.nodes[node];
        (at.data.is_damaged, at.is_locked_out, at.is_rewind_broken) = (false, false, false);
        if at.data.altered_names.take().is_some() {
            self.reload(node);
        }
    }

    /// On a leader this endangers commits until its agent has noticed it, so that only scenarios may do it there.
    fn alter_system(&mut self, node: usize, names: &'static str) {
        // In failsafe mode and in a pause, a primary leads without the key.
        let is_primary = self.server(node).is_some() && !self.nodes[node].data.standby_signal;
        if !self.ledger.durable || !(self.has_lease(node) || is_primary) {
            self.nodes[node].data.altered_names = Some(names);
            self.reload(node);
        }
    }

    /// All sessions and WAL senders end. The WAL that they have written survives.
    fn crash_backend(&mut self, node: usize, recovery: u64) {
        let at = &mut self.nodes[node];
        let Some(server) = &mut at.server else { return };
        (at.data.tip, at.recovers_until) = (server.inserted, self.now + recovery);
        server.phase = Phase::Starting { primary: true };
        server.has_restarted_itself = true;
        server.commits.clear();
        server.senders.clear();
        let target = Target::Server(node, server.epoch);
        self.after(recovery, target, Event::Recovered);
    }

    pub fn resume_replay(&mut self, node: usize) {
        self.with_server(node, |server| server.is_replay_paused = false);
        self.replayed(node, self.nodes[node].data.tip);
    }
}
