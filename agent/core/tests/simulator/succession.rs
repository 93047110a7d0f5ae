//! Early takeover: a leader asks its standbys to wait (agent: `agent::succession`).
//!
//! * **A leader that has stopped in vain rests** before it binds itself again, and it frees itself before it starts again.
//! * **Another version of the sync key ends the limit.** The leader does not stop for a request that it has sent before.
//! * **Early takeover is possible again** after the last fault, also if the store has lost keys.
//! * **In asynchronous mode, the watchdog fences.** If the former leader still has a primary at an early takeover, its
//!   watchdog is due by then. It is never due while nothing disturbs the leader. The model does not reset the machine, so
//!   that the guard is tested on its own.

use labrun_agent_core::clock::Moment;
use labrun_agent_core::cluster::Cluster;
use labrun_agent_core::controller::{self, Times};
use labrun_agent_core::decide::takeover::{self, Call, Readiness};

use crate::agent::Agent;
use crate::event::{Event, Target};
use crate::focus::Focus;
use crate::mutations::Mutation;
use crate::world::World;

/// While the connection is cut, the leader's machine sends the request again after this time, even if the agent does not
/// wait for the answer any more.
const RESEND: u64 = 300;
/// A leader that has stopped in vain relies on its lease alone for this time.
const REST: u64 = 60_000;
/// After this time, the machine gives up.
const LOST: u64 = 10_000;
/// A binding request lets the leader go on for longer than this.
const SHORTEST_LIMIT: u64 = 1000;

impl World {
    /// The agent stops PostgreSQL.
    pub fn learn_stop(&mut self, node: usize) {
        let now = self.clock(node);
        let leads = self.zookeeper.keys.leader_name() == Some(&self.names[node]);
        let has_ended = |agent: &Agent| takeover::has_ended(agent.view(), Moment(now));
        if leads && self.nodes[node].agent.as_ref().is_some_and(has_ended) {
            self.nodes[node].stopped_in_vain = Some(now);
            if now < self.nodes[node].read_new_sync_key + SHORTEST_LIMIT {
                let name = &self.names[node];
                self.report_violation(format!("{name} stops for a successor that cannot take over any more"));
            }
        }
    }

    /// The agent starts PostgreSQL as a primary.
    pub fn check_start_after_limit(&mut self, node: usize) {
        let at = &self.nodes[node];
        let is_bound = at.agent.as_ref().is_some_and(|agent| agent.view().facts.succession.limit.is_some());
        // A standby's takeover names the versions of both keys, so a write of either frees the leader.
        let freed = at.read_new_sync_key.max(at.read_new_config);
        if is_bound && at.stopped_in_vain.is_some_and(|stopped| stopped > freed) {
            let name = &self.names[node];
            self.report_violation(format!("{name} starts again although its standbys may have decided to take over"));
        }
    }

    /// Called before the agent gets a snapshot.
    pub fn watch_sync_version(&mut self, node: usize, found: &Cluster) {
        let version = |keys: &Cluster| keys.sync.as_ref().map(|key| key.version);
        let known = self.nodes[node].agent.as_ref().and_then(|agent| agent.view().dcs.cluster.as_ref());
        let config_version = |keys: &Cluster| keys.config.as_ref().map(|key| key.version);
        let has_new_config = known.and_then(config_version) != config_version(found);
        if known.and_then(version) != version(found) {
            self.nodes[node].read_new_sync_key = self.clock(node);
        }
        if has_new_config {
            self.nodes[node].read_new_config = self.clock(node);
        }
    }

    /// Whether the leader's takeover group has all standbys, and one of them can take over.
    pub fn has_whole_group(&self, leader: usize) -> bool {
        self.nodes[leader].agent.as_ref().map(Agent::view).is_some_and(|view| {
            takeover::ready_successor(view).is_some() && takeover::ready_group(view).len() == self.members() - 1
        })
    }

    /// Whether an early takeover is not possible at the end of a schedule, although it should be.
    pub fn lacks_successor(&self, leader: usize) -> bool {
        let is_enabled =
            self.nodes[leader].agent.as_ref().is_some_and(|it| it.view().settings.takeover_after.is_some());
        let matters = matches!(self.plan.focus, Focus::Losses | Focus::Takeovers);
        matters && self.faults_ended && is_enabled && !self.has_whole_group(leader)
    }

    pub fn keep_watchdog_alive(&mut self, node: usize, times: Times) {
        let early = match self.plan.mutation {
            Some(Mutation::KeepsTheUsualWatchdogTimeout) => None,
            Some(Mutation::SetsAShortWatchdogTimeout) => times.early.map(|timeout| timeout / 16),
            _ => times.early,
        };
        if self.is_watchdog_due(node) && early.is_some() && self.is_calm() {
            self.report_violation(format!("the watchdog resets {}, which leads undisturbed", self.names[node]));
        }
        self.nodes[node].watchdog_due = Some(self.clock(node) + early.unwrap_or(times.lease).as_millis() as u64);
    }

    fn is_watchdog_due(&self, node: usize) -> bool {
        self.nodes[node].watchdog_due.is_some_and(|due| self.clock(node) >= due)
    }

    /// Called when another node has taken over early from this one.
    pub fn unfenced_leader(&self, former: usize) -> Option<String> {
        let has_primary = self.server(former).is_some_and(|server| server.is_primary());
        (!self.plan.synchronous && has_primary && !self.is_watchdog_due(former))
            .then(|| format!("{} is replaced before its watchdog has reset it", self.names[former]))
    }

    pub fn ask_standby(&mut self, node: usize, call: Call, asked: u64) {
        if call.request.binding {
            // It repeats the request until nobody can take over any more.
            let versions = (call.request.sync, call.request.config);
            let is_new = std::mem::replace(&mut self.nodes[node].bound_by, versions) != versions;
            // The first request for a limit may have waited for an earlier one until the limit had ended.
            let has_ended =
                self.nodes[node].agent.as_ref().is_some_and(|it| takeover::has_ended(it.view(), Moment(asked)));
            if is_new && !has_ended && self.nodes[node].stopped_in_vain.is_some_and(|stopped| asked < stopped + REST) {
                let name = &self.names[node];
                self.report_violation(format!("{name} has stopped in vain and binds itself again too soon"));
            }
        }
        let target = self.agent_target(node);
        let Some(agent) = &mut self.nodes[node].agent else { return };
        agent.asking_standbys.insert((call.standby.clone(), asked));
        let (within, call) = (call.within.as_millis() as u64, Box::new(call));
        self.after_ticks(node, within, target, Event::StandbyAnswered { call: call.clone(), asked, answer: None });
        if let Some(peer) = self.names.iter().position(|name| *name == call.standby) {
            let delay = self.network.delay(&mut self.random, node, peer);
            let incarnation = self.nodes[node].incarnation;
            let there = self.agent_target(peer);
            self.after(delay, there, Event::StandbyAsked { by: node, incarnation, call, asked });
        }
    }

    pub fn standby_asked(&mut self, node: usize, by: usize, incarnation: u64, call: Box<Call>, asked: u64) {
        if !self.network.is_open(by, node) {
            if self.clock(by) < asked + LOST {
                self.after(RESEND, self.agent_target(node), Event::StandbyAsked { by, incarnation, call, asked });
            }
            return;
        }
        let now = Moment(self.clock(node));
        let Some(agent) = &mut self.nodes[node].agent else { return };
        let known = agent.view().dcs.cluster.as_ref().and_then(|keys| keys.sync.as_ref()).map(|key| key.version);
        let answer = match self.plan.mutation {
            Some(Mutation::RefusesAnOldVersion) if known > Some(call.request.sync) => Readiness::Refused,
            _ => agent.controller.wait_for_leader(call.request.clone(), now),
        };
        agent.awake = true;
        if self.network.is_open(node, by) {
            let delay = self.network.delay(&mut self.random, node, by);
            let answer = Event::StandbyAnswered { call, asked, answer: Some(answer) };
            self.after(delay, Target::Agent(by, incarnation), answer);
        }
    }

    /// Only the first answer to a request counts.
    pub fn standby_answered(&mut self, node: usize, call: Call, asked: u64, answer: Option<Readiness>) {
        let Some(agent) = &mut self.nodes[node].agent else { return };
        if agent.asking_standbys.remove(&(call.standby.clone(), asked)) {
            self.inform(node, controller::Event::StandbyAnswered { call, asked: Moment(asked), answer });
        }
    }
}
