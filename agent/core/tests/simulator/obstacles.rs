//! What a running PostgreSQL can put in the way of its agent: a shutdown that never ends, no free connection, and a query
//! that waits while the server works. `obstacle_invariants` says what must be true in spite of them.

use labrun_agent_core::controller::Observation;
use labrun_agent_core::decide::{Awaited, ShutdownReport};

use crate::event::{Event, Target};
use crate::faults::Fault;
use crate::mutations::Mutation;
use crate::server::Phase;
use crate::world::World;

/// How often something that is held up checks whether it can go on (agent: `activity::LOOK_EVERY`).
const LOOK_EVERY: u64 = 400;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Obstacle {
    /// A shutdown waits after its checkpoint.
    HungArchiver,
    /// A shutdown waits before its checkpoint.
    StuckSession,
    /// Clients have taken all connections.
    NoNewConnection,
    /// The same, and the agent's session was terminated.
    NoConnection,
    /// The agent's queries wait.
    DelayedQuery,
    /// A standby does not get to the end of its WAL, and so does not connect either.
    SlowReplay,
}

/// The obstacles in one run of PostgreSQL.
#[derive(Debug, Default)]
pub struct Obstacles {
    /// Each with the time of its end.
    present: Vec<(Obstacle, u64)>,
    /// The start of the agent that has a connection.
    connected: Option<u64>,
}

impl World {
    /// Obstacles, and what makes the agent run into them.
    pub fn draw_obstacle(&mut self, node: usize, other: usize) -> Fault {
        use Obstacle::*;
        let obstacle = self.random.pick(&[HungArchiver, StuckSession, NoNewConnection, NoConnection, DelayedQuery]);
        let obstacle = Fault::Obstacle(node, obstacle);
        let switchover = Fault::Switchover(self.random.one_in(2).then_some(other));
        let (stop, slow) = (Fault::StopAgent(node), Fault::Slow(node, other, 3000));
        self.random.pick(&[obstacle, obstacle, obstacle, switchover, switchover, stop, slow, Fault::KillNode(other)])
    }

    pub fn obstruct(&mut self, node: usize, obstacle: Obstacle) {
        let duration = self.random.between(10_000, 200_000);
        self.obstruct_for(node, obstacle, duration);
    }

    pub fn obstruct_for(&mut self, node: usize, obstacle: Obstacle, duration: u64) {
        let until = self.now + duration;
        let Some(server) = &mut self.nodes[node].server else { return };
        server.obstacles.present.push((obstacle, until));
        if obstacle == Obstacle::NoConnection {
            server.obstacles.connected = None;
        }
    }

    pub fn has(&self, node: usize, obstacle: Obstacle) -> bool {
        let mut present = self.server(node).into_iter().flat_map(|server| &server.obstacles.present);
        !self.faults_ended && present.any(|(kind, until)| *kind == obstacle && self.now < *until)
    }

    fn is_full(&self, node: usize) -> bool {
        self.has(node, Obstacle::NoNewConnection) || self.has(node, Obstacle::NoConnection)
    }

    /// The agent's statements get no answer, although PostgreSQL works.
    pub fn is_out_of_reach(&self, node: usize) -> bool {
        let connected = self.server(node).and_then(|server| server.obstacles.connected);
        self.has(node, Obstacle::DelayedQuery)
            || (self.is_full(node) && connected != Some(self.nodes[node].incarnation))
    }

    /// Whether the agent has its connection or can open it (agent: `postgres::kept`).
    pub fn connects(&mut self, node: usize) -> bool {
        let (agent, is_full) = (Some(self.nodes[node].incarnation), self.is_full(node));
        let Some(server) = &mut self.nodes[node].server else { return false };
        if server.obstacles.connected != agent && is_full {
            self.count_refused_login(node);
            return false;
        }
        server.obstacles.connected = agent;
        true
    }

    /// The same for a chore, which uses the connection of the observations.
    pub fn connects_for_chore(&mut self, node: usize) -> bool {
        let needs_another = self.plan.mutation == Some(Mutation::NeedsNewConnections);
        self.connects(node) && !(needs_another && self.is_full(node))
    }

    /// Whether an obstacle holds this event of PostgreSQL up. It then happens again later.
    pub fn holds_up(&mut self, node: usize, event: &Event) -> bool {
        let Some(server) = self.server(node) else { return false };
        let (phase, target) = (server.phase, Target::Server(node, server.epoch));
        let observing = self.nodes[node].agent.as_ref().and_then(|agent| agent.observing);
        match event {
            Event::ShutDown if self.has(node, Obstacle::StuckSession) => {}
            Event::Replayed(_) | Event::Connect if self.has(node, Obstacle::SlowReplay) => {}
            Event::StopWaiting
                if phase == (Phase::Stopping { primary: true }) && self.has(node, Obstacle::HungArchiver) =>
            {
                self.with_server(node, |server| server.senders.clear());
            }
            // Clients write all the time.
            Event::Query { asked }
                if phase == Phase::Primary && observing == Some(*asked) && self.has(node, Obstacle::DelayedQuery) =>
            {
                self.after(1, self.agent_target(node), Event::SignOfLife);
            }
            _ => return false,
        }
        self.after(LOOK_EVERY, target, event.clone());
        true
    }

    /// All standbys have the shutdown checkpoint, and the archiver hangs.
    pub fn only_archives(&self, node: usize) -> bool {
        let Some(server) = self.server(node) else { return false };
        let sent = |record| server.senders.iter().all(|sender| sender.flushed >= self.wal.end(record));
        server.shutdown.is_some_and(sent) && self.has(node, Obstacle::HungArchiver)
    }

    /// What the agent finds when PostgreSQL has refused its query (agent: `observe::observe`).
    pub fn refused_observation(&self, node: usize, epoch: u64) -> Observation {
        match self.server(node).filter(|server| server.epoch == epoch).map(|server| server.phase) {
            Some(Phase::Starting { .. }) => Observation::Recovering,
            Some(Phase::Stopping { .. }) => Observation::ShuttingDown(ShutdownReport {
                postmaster: epoch as i32,
                control: self.nodes[node].data.control(&self.wal),
                work: Some(0),
                archived: None,
                awaited: Some(match self.server(node).and_then(|server| server.shutdown) {
                    None => Awaited::Sessions,
                    Some(_) if self.only_archives(node) => Awaited::Archiver,
                    Some(_) if self.has(node, Obstacle::HungArchiver) => Awaited::StandbysAndArchiver,
                    Some(_) => Awaited::Standbys,
                }),
            }),
            _ => Observation::Refusal("the connection is closed".into()),
        }
    }
}
