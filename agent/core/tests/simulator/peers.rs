//! REST requests between nodes: `GET <api_url>` before a node acquires the lease (agent: `api::peers`, `api::server`).
//! The answer comes from the last view. It contains positions only if PostgreSQL was observed after the request.

use labrun_agent_core::clock::Moment;
use labrun_agent_core::cluster::{MemberRole, PgState};
use labrun_agent_core::controller;
use labrun_agent_core::decide::takeover::{self, Silence};
use labrun_agent_core::decide::{self, AnswerLimits, Peer, Peers, Process, Server as ServerView};

use crate::event::{Event, Target};
use crate::mutations::Mutation;
use crate::world::World;

/// A peer's request that waits for an observation of PostgreSQL.
pub struct PeerRequest {
    by: usize,
    incarnation: u64,
    round: u64,
    asked: u64,
    /// When the last observation began that was too early for this request.
    last_observation: u64,
}

/// The longest time for a peer's answer.
const LIMIT: u64 = AnswerLimits::USUAL.answer.as_millis() as u64;

impl World {
    pub fn ask_peers(&mut self, node: usize, list: Vec<(String, String, AnswerLimits)>) {
        let (now, target, incarnation) = (self.clock(node), self.agent_target(node), self.nodes[node].incarnation);
        let Some(agent) = &mut self.nodes[node].agent else { return };
        agent.round += 1;
        agent.asking = true;
        (agent.round_asked, agent.answers) = (Moment(now), Default::default());
        agent.waiting.clear();
        let round = agent.round;
        for (name, url, limits) in list {
            let Some(peer) = self.names.iter().position(|other| *other == name) else { continue };
            if let Some(agent) = &mut self.nodes[node].agent {
                agent.answers.insert(peer, None);
                agent.waiting.insert(peer);
            }
            let there = &self.nodes[peer];
            let accepts =
                !there.off && !there.paused && self.network.connects(node, peer) && !self.has_left(peer, &url);
            let limit = if accepts { limits.answer } else { limits.connection };
            if limit < AnswerLimits::USUAL.answer {
                self.after(limit.as_millis() as u64, target, Event::PeerAnswered { round, from: peer, peer: None });
            }
            let delay = self.network.delay(&mut self.random, node, peer);
            if self.refuses(node, peer) {
                self.after(delay, target, Event::PeerAnswered { round, from: peer, peer: None });
            } else if self.network.is_open(node, peer) && !self.has_left(peer, &url) {
                let there = self.agent_target(peer);
                self.after(delay, there, Event::PeerAsked { by: node, incarnation, round });
            }
        }
        self.after(LIMIT, target, Event::PeersTimeout { round });
    }

    /// The peer's machine runs, but its agent does not, so the connection is refused.
    pub fn refuses(&self, node: usize, peer: usize) -> bool {
        let there = &self.nodes[peer];
        there.agent.is_none() && !there.off && !there.paused && self.network.connects(node, peer)
    }

    /// A peer's request has arrived. It waits for an observation that begins after it.
    pub fn peer_asked(&mut self, node: usize, by: usize, incarnation: u64, round: u64) {
        let (asked, target) = (self.clock(node), self.agent_target(node));
        let Some(agent) = &mut self.nodes[node].agent else { return };
        let last_observation = agent.view().pg.observed.0;
        let limit = decide::position_limit(agent.view()).as_millis() as u64;
        agent.peer_requests.push(PeerRequest { by, incarnation, round, asked, last_observation });
        self.inform(node, controller::Event::ObservationRequested);
        self.after(limit, target, Event::ObservationTimeout { by, round });
    }

    /// After each step, answers the requests for which the observation is recent enough, and requests another
    /// observation for the others.
    pub fn answer_peer_requests(&mut self, node: usize) {
        let (target, mutation) = (self.agent_target(node), self.plan.mutation);
        let Some(agent) = &mut self.nodes[node].agent else { return };
        let (down, observed) = (agent.view().pg.process == Process::Down, agent.view().pg.observed.0);
        let mut answered = Vec::new();
        let mut again = false;
        for mut request in std::mem::take(&mut agent.peer_requests) {
            if down || observed > request.asked || mutation == Some(Mutation::VotesByAnOldLook) {
                answered.push(request);
                continue;
            }
            // An observation that was already running when the request arrived is not recent enough.
            again |= observed > request.last_observation;
            request.last_observation = observed;
            agent.peer_requests.push(request);
        }
        if again {
            self.after(1, target, Event::ObservationRequested);
        }
        for request in answered {
            self.answer_peer(node, &request, true);
        }
    }

    /// The observation took too long, so the answer contains no positions.
    pub fn observation_timeout(&mut self, node: usize, by: usize, round: u64) {
        let Some(agent) = &mut self.nodes[node].agent else { return };
        let waiting = agent.peer_requests.iter().position(|request| (request.by, request.round) == (by, round));
        let Some(request) = waiting.map(|at| agent.peer_requests.remove(at)) else { return };
        self.answer_peer(node, &request, false);
    }

    fn answer_peer(&mut self, node: usize, request: &PeerRequest, fresh: bool) {
        let by = request.by;
        if !self.network.is_open(node, by) {
            return;
        }
        let Some(agent) = &self.nodes[node].agent else { return };
        let data = decide::member(agent.view());
        let server = agent.view().pg.server.as_ref().filter(|_| data.is_running());
        let unread = self.plan.mutation == Some(Mutation::VotesUnread);
        let now = Moment(self.clock(node));
        let may_report = unread || decide::may_report_position(agent.view(), now);
        let observed = server.filter(|_| fresh);
        let peer = Peer {
            is_primary: observed.is_some_and(|server| !server.in_recovery) || data.role == MemberRole::Primary.as_str(),
            position: observed.filter(|_| may_report).map(ServerView::position),
            timeline: server.map(|server| server.timeline),
            has_failed_to_start: data.state == PgState::StartFailed.as_str(),
            may_lead: data.may_lead(),
            priority: data.failover_priority(),
            lacks_the_store: !agent.view().dcs.reachable,
            is_in_failsafe: decide::failsafe::is_active(agent.view(), now),
            // `since` is the length of the silence until the answer arrives.
            silence: takeover::silence(agent.view(), now).map(|it| Silence { since: Moment(now.0 - it.since.0), ..it }),
        };
        let delay = self.network.delay(&mut self.random, node, by);
        let target = Target::Agent(by, request.incarnation);
        self.after(delay, target, Event::PeerAnswered { round: request.round, from: node, peer: Some(Box::new(peer)) });
    }

    pub fn peer_answered(&mut self, node: usize, round: u64, from: usize, mut peer: Option<Peer>) {
        if let Some(silence) = peer.as_mut().and_then(|peer| peer.silence.as_mut()) {
            silence.since = Moment(self.clock(node).saturating_sub(silence.since.0));
        }
        let Some(agent) = self.nodes[node].agent.as_mut().filter(|agent| agent.round == round) else { return };
        if agent.waiting.remove(&from) {
            agent.answers.insert(from, peer);
            if agent.waiting.is_empty() {
                self.peers_timeout(node, round);
            }
        }
    }

    /// Ends a round. Peers that have not answered count as unreachable. A round that has already ended is ignored.
    pub fn peers_timeout(&mut self, node: usize, round: u64) {
        let Some(agent) = self.nodes[node].agent.as_mut().filter(|agent| agent.round == round && agent.asking) else {
            return;
        };
        agent.asking = false;
        agent.waiting.clear();
        let answers = std::mem::take(&mut agent.answers);
        let answers = answers.into_iter().map(|(peer, answer)| (self.names[peer].clone(), answer)).collect();
        let peers = Peers { asked: agent.round_asked, answers };
        self.inform(node, controller::Event::Peers(peers));
    }
}
