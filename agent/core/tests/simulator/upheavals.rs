//! Upheavals: faults that change what a node is or has, or that hit all nodes. Every random focus has them in some seeds.

use labrun_agent_core::cluster::Lsn;
use labrun_agent_core::decide::{self, ArchiveNeed};

use crate::event::{Event, Target};
use crate::faults::{Fault, Repair};
use crate::mutations::Mutation;
use crate::world::World;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Upheaval {
    /// A container is killed and created again at a new address. Its volume stays.
    Move(usize),
    /// All agents are stopped, the leader's last or with the others, and start in any order at new addresses.
    Restart,
    /// One step of that.
    StopAndMove(usize),
    /// All machines lose their power. Some boot with a new address.
    PowerCut,
    /// The leader comes back with an older state of its disk.
    Restore,
    Hang,
    /// The leader's machine is lost together with the archive, so `restore_command` hangs.
    LoseArchive,
}

const FIRST_PORT: u16 = 8008;

impl World {
    pub fn draw_upheaval(&mut self) -> Upheaval {
        use Upheaval::*;
        let node = self.random.below(self.members() as u64) as usize;
        self.random.pick(&[Move(node), Restart, Restart, PowerCut, Restore, Restore, Hang, LoseArchive])
    }

    pub fn upheave(&mut self, upheaval: Upheaval, lasts: u64) {
        // The agents would no longer remember what this backup of the store lacks.
        self.backup = None;
        let leader = (0..self.members()).find(|node| self.has_lease(*node));
        match (upheaval, leader) {
            (Upheaval::Move(node), _) => {
                self.change_address(node);
                self.nodes[node].guards.clear();
                self.kill_agent(node, lasts.min(30_000));
                self.kill_server(node, false);
            }
            (Upheaval::Restart, _) => {
                let last = self.random.pick(&[1, 3000]);
                self.down_until = self.now + self.random.between(4000, 8000);
                for node in 0..self.members() {
                    let delay = if leader == Some(node) { last } else { 1 };
                    self.after(delay, Target::World, Event::Follows(Fault::Upheaval(Upheaval::StopAndMove(node))));
                }
            }
            (Upheaval::StopAndMove(node), _) => {
                self.change_address(node);
                self.stop_agent(node);
            }
            (Upheaval::PowerCut, _) => {
                // In failsafe mode, only another member in its key can help a node without any evidence.
                let may_move = self.informed_leader().is_some() || self.plan.dynamic["failsafe_mode"] == false;
                for node in 0..self.members() {
                    self.nodes[node].moves += u16::from(may_move && self.random.one_in(2));
                    self.reboot(node);
                }
            }
            (Upheaval::Restore, Some(leader)) => self.restore(leader),
            (Upheaval::Hang, Some(leader)) => self.inject(Fault::HangPostgres(leader)),
            (Upheaval::LoseArchive, Some(leader)) => {
                self.is_archive_lost = true;
                self.after(lasts, Target::World, Event::Repair(Repair::Archive));
                self.inject(Fault::KillNode(leader));
            }
            (_, None) => {}
        }
    }

    fn reboot(&mut self, node: usize) {
        self.inject(Fault::KillNode(node));
        let pause = self.random.between(500, crate::progress::SETTLES);
        self.after(pause, Target::World, Event::Boot(node));
    }

    /// It applies from the agent's next start. In failsafe mode, a node that has no record yet would need an operator.
    fn change_address(&mut self, node: usize) {
        let at = &self.nodes[node];
        let is_recorded = at.agent.as_ref().is_some_and(|it| Some(&it.view().me.api_url) == at.listed_at.as_ref());
        self.nodes[node].moves += u16::from(is_recorded || self.plan.dynamic["failsafe_mode"] == false);
    }

    /// A new address is modelled as a new port of the REST API, because agents recognise a node by that URL.
    pub fn next_port(&self, node: usize) -> u16 {
        FIRST_PORT + self.nodes[node].moves
    }

    pub fn has_left(&self, node: usize, url: &str) -> bool {
        let at = &self.nodes[node];
        at.moves > 0 && at.agent.as_ref().is_some_and(|agent| agent.view().me.api_url != url)
    }

    /// Whether the cluster is healthy, and all standbys have all of the leader's WAL.
    pub fn is_level(&self) -> bool {
        let tip = self.nodes[0].data.tip;
        let is_level = |node: &crate::node::Node| node.data.tip == tip && node.job.is_none() && !node.in_pause_mode;
        let is_idle = |leader: usize| !self.has_sent(leader) && !self.plan.is_standby_cluster;
        self.is_undisturbed() && self.informed_leader().is_some_and(is_idle) && self.nodes.iter().all(is_level)
    }

    /// Only to a state that the status key shows to be old: what nothing shows is a limit in the manual.
    pub fn can_restore(&self, leader: usize) -> bool {
        let is_shown = self.wal.end(self.nodes[leader].data.checkpoint) < self.zookeeper.keys.optime();
        self.is_level() && is_shown && self.server(leader).is_some_and(|server| server.checkpointed)
    }

    fn restore(&mut self, leader: usize) {
        if !self.can_restore(leader) {
            return;
        }
        let hits_all = self.random.one_in(2);
        (0..self.members()).filter(|node| hits_all || *node == leader).for_each(|node| self.reboot(node));
        self.give_older_disk(leader);
    }

    pub fn give_older_disk(&mut self, leader: usize) {
        let data = &mut self.nodes[leader].data;
        let end = self.random.between(self.wal.end(data.checkpoint).0, self.zookeeper.keys.optime().0 - 1);
        data.revert_to(self.wal.at(data.tip, Lsn(end)));
        self.log_node(leader, || "its disk is restored".into());
    }

    /// Old data that runs without its agent's consent. No agent can prevent that, and no health check sends clients there.
    pub fn is_unattended(&self, node: usize) -> bool {
        let at = &self.nodes[node];
        at.data.is_restored
            && at.epoch_by_hand == Some(at.epochs)
            && !at.agent.as_ref().is_some_and(|agent| agent.view().leads())
    }

    /// A promotion first replays what the archive has.
    pub fn restore_from_archive(&mut self, node: usize) {
        let data = &mut self.nodes[node].data;
        if let Some(archived) = self.archived
            && !self.is_archive_lost
            && self.wal.contains(archived, data.tip)
        {
            data.tip = archived;
        }
    }

    /// Whether its promotion waits for a lost archive (agent: `postgres::promote`).
    pub fn waits_for_archive(&self, node: usize) -> bool {
        let Some(view) = self.nodes[node].agent.as_ref().map(|agent| agent.view()) else { return false };
        let need = decide::need_for_promotion(view);
        let waits = match self.plan.mutation {
            Some(Mutation::HidesArchiveErrors) => false,
            Some(Mutation::WaitsForTheArchive) => need != ArchiveNeed::Unneeded,
            _ => matches!(need, ArchiveNeed::Required(_)) && !view.facts.archive.is_chosen_by_operator,
        };
        self.is_archive_lost && waits
    }
}
