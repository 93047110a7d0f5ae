//! Translates the events of an agent into those of its controller.

use labrun_agent_core::clock::Moment;
use labrun_agent_core::controller::{self, Failure, Observation};
use labrun_agent_core::decide::{Chore, DataDir, Job, LeaderTimeline, Server as ServerView, Upstream, Write};

use crate::agent::{Purpose, Writes};
use crate::event::{Event, TimelineAnswer};
use crate::link::ClientEvent;
use crate::mutations::Mutation;
use crate::world::World;
use crate::zookeeper::{Outcome, Reply};

impl World {
    pub fn handle(&mut self, node: usize, event: Event) {
        match event {
            Event::Answer { link } => {
                let received = self.receive_message(node, link);
                self.client_event(node, received);
            }
            Event::LinkTimer => {
                let received = self.link_timer(node);
                self.client_event(node, received);
            }
            Event::LinkReset { links } => {
                let received = self.link_reset(node, links);
                self.client_event(node, received);
            }
            Event::RequestTimeout { id } => self.request_failed(node, id),
            Event::Started { epoch } => self.inform(node, controller::Event::PostmasterStarted(epoch as i32)),
            Event::Exited { epoch } => self.inform(node, controller::Event::PostmasterEnded(epoch as i32)),
            Event::Observed { asked, epoch, server } => self.observed(node, asked, epoch, server),
            Event::Silent { asked } => {
                let silence = Observation::Silence("no answer".into());
                self.end_observation(node, asked, silence);
            }
            Event::SignOfLife => self.inform(node, controller::Event::SignOfLife),
            Event::WalRead(positions) => self.inform(node, controller::Event::WalRead(self.read_wal(node, positions))),
            Event::Inspected { finds_last_commit, finds_wal_end } => {
                let mut inspection = self.inspect(node, finds_wal_end);
                if let Some((control, _)) = inspection.control.as_mut().filter(|_| finds_last_commit) {
                    control.last_commit = match self.plan.mutation {
                        Some(Mutation::HandsOverAfterACrash) => Some(control.checkpoint),
                        _ => Some(self.wal.end(self.nodes[node].data.tip)),
                    };
                }
                if self.plan.mutation == Some(Mutation::NeverNoticesARepair)
                    && let Some(view) = self.nodes[node].agent.as_ref().map(|agent| agent.view())
                    && matches!(view.pg.data, DataDir::Damaged { .. })
                    && view.requests.reinitialize.is_none()
                {
                    inspection.data = view.pg.data.clone();
                }
                self.inform(node, controller::Event::Inspected(inspection));
            }
            Event::JobStep { .. } => self.on_job(node, event),
            Event::JobEnded { id, job, result } => self.job_done(node, id, job, result),
            Event::ChoreStep { chore, epoch } => self.chore_step(node, chore, epoch),
            Event::ChoreEnded { chore, epoch } => self.chore_done(node, chore, epoch),
            Event::PeerAsked { by, incarnation, round } => self.peer_asked(node, by, incarnation, round),
            Event::FailsafeAsked { by, incarnation, number, call } => {
                self.failsafe_asked(node, by, incarnation, number, *call);
            }
            Event::FailsafeAnswered { number, from, answer } => self.failsafe_answered(node, number, from, answer),
            Event::FailsafeTimeout { number, from, tried } => self.failsafe_timeout(node, number, from, tried),
            Event::StandbyAsked { by, incarnation, call, asked } => {
                self.standby_asked(node, by, incarnation, call, asked);
            }
            Event::StandbyAnswered { call, asked, answer } => {
                self.standby_answered(node, *call, asked, answer);
            }
            Event::ObservationRequested => self.inform(node, controller::Event::ObservationRequested),
            Event::ObservationTimeout { by, round } => self.observation_timeout(node, by, round),
            Event::PeerAnswered { round, from, peer } => self.peer_answered(node, round, from, peer.map(|peer| *peer)),
            Event::PeersTimeout { round } => self.peers_timeout(node, round),
            Event::LeaderTimeline { upstream, created, answer } => {
                self.leader_timeline(node, upstream, created, answer)
            }
            Event::DuplicateChecked(url, who) => self.inform(node, controller::Event::DuplicateChecked(url, who)),
            Event::Pending => self.inform(node, controller::Event::Pending(Ok(Default::default()))),
            Event::Terminate => self.inform(node, controller::Event::Terminate),
            other => unreachable!("{other:?} does not happen to an agent"),
        }
    }

    fn client_event(&mut self, node: usize, received: Option<ClientEvent>) {
        let (lost, event) = match received {
            None => return,
            Some(ClientEvent::Answer { id, reply }) => return self.answered(node, id, reply),
            Some(ClientEvent::Connected { session, timeout }) => {
                self.nodes[node].sessions.push(session);
                let timeout = std::time::Duration::from_millis(timeout);
                (Vec::new(), controller::Event::Connected { session, timeout })
            }
            Some(ClientEvent::Changed) => (Vec::new(), controller::Event::KeysChanged),
            Some(ClientEvent::Disconnected(lost)) => (lost, controller::Event::Disconnected),
            Some(ClientEvent::Expired(lost)) => (lost, controller::Event::Expired),
        };
        for id in lost {
            self.request_failed(node, id);
        }
        self.inform(node, event);
    }

    fn answered(&mut self, node: usize, id: u64, reply: Reply) {
        let Some(purpose) = self.nodes[node].agent.as_mut().and_then(|agent| agent.pending.remove(&id)) else { return };
        match (purpose, reply) {
            (Purpose::Snapshot { sent }, Reply::Read(cluster)) => {
                self.watch_sync_version(node, &cluster);
                let timeout = self.nodes[node].agent.as_ref().map_or(0, |agent| agent.view().dcs.session_timeout);
                self.inform(node, controller::Event::Keys { cluster, session_until: Moment(sent + timeout) });
            }
            (Purpose::Writes(mut writes), Reply::Written(Outcome::Done(zxid))) => {
                let next = writes.rest.pop_front();
                let done = std::mem::replace(&mut writes.now, next.clone().unwrap_or(Write::ReleaseLeader));
                let created = (done == Write::CreateInitialize).then_some(zxid);
                writes.done.push((done, created));
                match next {
                    Some(_) => self.next_write(node, writes),
                    None => self.written(node, *writes, None),
                }
            }
            (Purpose::Writes(writes), _) => self.written(node, *writes, Some("a key has been changed by another node")),
            (Purpose::Snapshot { .. }, _) => self.inform(node, controller::Event::KeysNotRead("no answer".into())),
        }
    }

    /// The request had no answer in time, or the connection was lost. It may have been processed or not.
    fn request_failed(&mut self, node: usize, id: u64) {
        match self.nodes[node].agent.as_mut().and_then(|agent| agent.pending.remove(&id)) {
            Some(Purpose::Snapshot { .. }) => self.inform(node, controller::Event::KeysNotRead("no answer".into())),
            Some(Purpose::Writes(writes)) => self.written(node, *writes, Some("no answer")),
            None => {}
        }
    }

    fn written(&mut self, node: usize, writes: Writes, failure: Option<&str>) {
        let Writes { now, done, then, .. } = writes;
        let failure = failure.map(|reason| (now, reason.to_owned()));
        self.inform(node, controller::Event::Written { done, failure, then });
    }

    fn observed(&mut self, node: usize, asked: u64, epoch: u64, server: Option<Box<ServerView>>) {
        // If the connection was lost meanwhile, there is no answer.
        let current = self.server(node).is_some_and(|server| server.epoch == epoch);
        let observation = match server.filter(|_| current) {
            Some(server) => {
                let is_set_aside = server.is_streaming() && !self.nodes[node].aside.is_empty();
                Observation::Answer { server, can_rewind: true, is_set_aside }
            }
            None => self.refused_observation(node, epoch),
        };
        self.end_observation(node, asked, observation);
    }

    /// Only the first result of an observation counts.
    fn end_observation(&mut self, node: usize, asked: u64, observation: Observation) {
        let Some(agent) = &mut self.nodes[node].agent else { return };
        if agent.observing.take_if(|observing| *observing == asked).is_some() {
            self.inform(node, controller::Event::Observed(observation, Moment(asked)));
        }
    }

    fn job_done(&mut self, node: usize, id: u64, job: Job, result: Result<(), String>) {
        let Some(agent) = &self.nodes[node].agent else { return };
        let known = agent.controller.postmaster();
        let runs = known.is_some() && known == self.server(node).map(|server| server.epoch as i32);
        let result = result.map_err(|reason| Failure {
            is_about_connecting: reason.contains("connect"),
            reason,
            is_refused_login: false,
        });
        self.inform(node, controller::Event::JobDone { id, job, result, runs });
    }

    fn chore_done(&mut self, node: usize, chore: Chore, epoch: u64) {
        let hangs = self.nodes[node].server_frozen;
        let server = self.server(node).filter(|server| server.epoch == epoch && server.answers() && !hangs);
        let result = match (server, &chore) {
            (None, _) => Err(Failure { reason: "the connection is closed".into(), ..Failure::default() }),
            (Some(_), Chore::SyncNames(names)) if self.nodes[node].data.names_in_force() != *names => Ok(None),
            // An override that was removed during the chore may still be in force.
            (Some(server), Chore::SyncNames(names)) if server.is_primary() && server.names_obeyed == *names => {
                Ok(Some(self.wal.end(self.nodes[node].data.tip)))
            }
            (Some(_), Chore::WatchCheckpointer) if self.nodes[node].data.names_in_force().is_empty() => {
                Err(Failure { reason: "the files do not set it".into(), ..Failure::default() })
            }
            (Some(server), Chore::WatchCheckpointer) if self.has_checkpointer_reloaded(server) => {
                Ok(Some(self.wal.end(self.nodes[node].data.tip)))
            }
            (Some(_), _) => Ok(None),
        };
        self.inform(node, controller::Event::ChoreDone { chore, result });
    }

    fn leader_timeline(&mut self, node: usize, upstream: Upstream, created: i64, answer: Option<TimelineAnswer>) {
        let can_be_source = self.plan.can_be_source;
        let timeline = answer.map(|TimelineAnswer { timeline, history, shared, has_other_record }| LeaderTimeline {
            upstream,
            created,
            timeline,
            history,
            can_be_source,
            shared,
            has_other_record,
        });
        self.inform(node, controller::Event::LeaderTimeline(timeline.ok_or_else(|| "no answer".into())));
    }
}
