//! Carries out the effects of an agent's controller on the models.

use std::collections::VecDeque;

use labrun_agent_core::cluster::{DynamicConfig, Lsn};
use labrun_agent_core::controller::{self, Effect};
use labrun_agent_core::decide::{Action, Chore, Job, StartAs, StopMode, Upstream, Write};

use crate::agent::{Purpose, Writes};
use crate::data::Content;
use crate::event::{Event, Target, TimelineAnswer};
use crate::mutations::Mutation;
use crate::world::World;
use crate::zookeeper::Request;

/// The agent's time limits for a request to ZooKeeper (`dcs::REQUEST`), and for an SQL statement on another node
/// (`sql::QUICK`).
const REQUEST: u64 = 3000;
const SQL: u64 = 3000;

impl World {
    /// Carries out all effects in order.
    pub fn perform(&mut self, node: usize) {
        let effects = self.nodes[node].agent.as_mut().map(|agent| agent.controller.take_effects());
        effects.into_iter().flatten().for_each(|effect| self.perform_one(node, effect));
    }

    fn perform_one(&mut self, node: usize, effect: Effect) {
        let (target, now) = (self.agent_target(node), self.clock(node));
        self.check_effect_on_server(node, &effect);
        match effect {
            Effect::ReadKeys { .. } => self.ask_zookeeper(node, Purpose::Snapshot { sent: now }, Request::Read),
            Effect::Write { writes, then } => self.write(node, writes.into(), then),
            Effect::CheckForDuplicate { api_url, .. } => self.check_for_duplicate(node, api_url),
            Effect::Observe { asked, limit } => self.take_observation(node, asked.0, limit.as_millis() as u64),
            Effect::Inspect { finds_last_commit, finds_wal_end } => {
                let delay = self.random.delay(1, 20);
                self.after(delay, target, Event::Inspected { finds_last_commit, finds_wal_end });
            }
            Effect::Guard { permit, postmaster } => self.update_guard(node, permit, postmaster),
            Effect::EndFormerGuards => {
                let current = self.nodes[node].incarnation;
                self.nodes[node].guards.retain(|guard| guard.incarnation == current);
            }
            Effect::ArmWatchdog(job) => self.inform(node, controller::Event::WatchdogArmed { job, armed: true }),
            Effect::Run { id, job } => {
                self.check_stop_in_pause(node, &job);
                if matches!(job, Job::Stop { mode: StopMode::Immediate }) {
                    self.learn_stop(node);
                }
                if job == Job::Start(StartAs::Primary) {
                    self.check_start_after_limit(node);
                }
                self.start_job(node, id, job);
            }
            Effect::Prepare { .. } => unreachable!("the models have no logical slots and no archive"),
            Effect::CancelJob => self.cancel_job(node),
            Effect::Chore { chore, postmaster } => {
                let delay = self.random.delay(1, 10);
                self.after(delay, target, Event::ChoreStep { chore, epoch: postmaster as u64 });
            }
            Effect::Quit { postmaster } => {
                let server = Target::Server(node, postmaster as u64);
                self.after(1, server, Event::Stop(StopMode::Immediate));
            }
            Effect::AskPeers(list) => self.ask_peers(node, list),
            Effect::AskFailsafe { members, call, asked } => self.ask_failsafe(node, &members, call, asked),
            Effect::AskStandby { call, asked } => self.ask_standby(node, call, asked.0),
            Effect::KeepWatchdogAlive(times) => self.keep_watchdog_alive(node, times),
            Effect::AskLeader { from, created } => self.ask_leader(node, from, created),
            Effect::ApplySettings { json, postmaster, .. } => {
                self.nodes[node].dynamic = DynamicConfig::parse(json.as_bytes());
                if postmaster.is_some() {
                    self.after(10, target, Event::Pending);
                }
            }
            Effect::CheckPendingRestart => self.after(10, target, Event::Pending),
            Effect::RemoveBootstrapMarker => {
                let data = &mut self.nodes[node].data;
                if matches!(data.content, Content::Initialising(_)) {
                    data.content = Content::Complete;
                    self.changed = true;
                }
            }
            Effect::ReadWal(positions) => self.after(0, target, Event::WalRead(positions)),
            Effect::StoreVerdict(verdict) => self.nodes[node].data.verdict = verdict,
            Effect::RemoveOldData => {
                // Where the agent keeps it, this stands for the operator.
                self.nodes[node].aside.clear();
                self.changed = true;
            }
            Effect::RemovePromise(given) => drop(self.nodes[node].stored_promise.take_if(|stored| stored.at <= given)),
            // The model's client has one session at a time, and its lease does not change. There are no callbacks, and no
            // restarts are requested. A PostgreSQL that ends leaves no processes behind.
            Effect::EndFormerSession
            | Effect::SetLease(_)
            | Effect::Callback { .. }
            | Effect::AnswerRestart(_)
            | Effect::KillOrphans => {}
        }
    }

    fn write(&mut self, node: usize, mut writes: VecDeque<Write>, then: Vec<Action>) {
        let Some(first) = writes.pop_front() else { return };
        self.next_write(node, Box::new(Writes { now: first, rest: writes, done: Vec::new(), then }));
    }

    /// Starts an observation by SQL. PostgreSQL answers soon or refuses immediately. If it hangs, the answer comes when
    /// it continues.
    fn take_observation(&mut self, node: usize, asked: u64, limit: u64) {
        let target = self.agent_target(node);
        if let Some(agent) = &mut self.nodes[node].agent {
            agent.observing = Some(asked);
        }
        self.after(limit, target, Event::Silent { asked });
        match self.server_target(node) {
            Some(server) => self.after(1, server, Event::Query { asked }),
            None => self.after(1, target, Event::Observed { asked, epoch: 0, server: None }),
        }
    }

    /// PostgreSQL's answer to an observation.
    pub fn answer_query(&mut self, node: usize, asked: u64) {
        let epoch = self.nodes[node].epochs;
        let server = self.observe(node).filter(|_| self.connects(node)).map(Box::new);
        let (delay, target) = (self.random.delay(1, 10), self.agent_target(node));
        self.after(delay, target, Event::Observed { asked, epoch, server });
    }

    /// PostgreSQL has ended, so the connection is lost.
    pub fn break_observation(&mut self, node: usize) {
        let target = self.agent_target(node);
        if let Some(asked) = self.nodes[node].agent.as_ref().and_then(|agent| agent.observing) {
            self.after(1, target, Event::Observed { asked, epoch: 0, server: None });
        }
    }

    /// Sends the next write of the list.
    pub fn next_write(&mut self, node: usize, writes: Box<Writes>) {
        self.watch_hung_leader(node, &writes.now);
        self.watch_lagging_candidate(node, &writes.now);
        self.watch_twin(node, &writes.now);
        let request = Request::Write { name: self.name_in_file(node).clone(), write: writes.now.clone() };
        self.ask_zookeeper(node, Purpose::Writes(writes), request);
    }

    /// Sends a request, with a time limit.
    pub fn ask_zookeeper(&mut self, node: usize, purpose: Purpose, request: Request) {
        let target = self.agent_target(node);
        let Some(agent) = &mut self.nodes[node].agent else { return };
        agent.requests += 1;
        let id = agent.requests;
        agent.pending.insert(id, purpose);
        self.request(node, id, request);
        self.after(REQUEST, target, Event::RequestTimeout { id });
    }

    /// In pause mode, an agent stops PostgreSQL only for a switchover.
    fn check_stop_in_pause(&mut self, node: usize, job: &Job) {
        let requested = |agent: &crate::agent::Agent| {
            let cluster = agent.view().dcs.cluster.as_ref();
            cluster.and_then(|cluster| cluster.failover.as_ref()).is_some_and(|failover| !failover.value.is_empty())
        };
        let paused =
            self.nodes[node].agent.as_ref().is_some_and(|agent| agent.view().settings.pause && !requested(agent));
        if paused && matches!(job, Job::Stop { .. }) {
            self.report_violation(format!("{} stops PostgreSQL in pause mode", self.names[node]));
        }
    }

    /// The chore's statement has arrived in PostgreSQL. Schedules its end.
    pub fn chore_step(&mut self, node: usize, chore: Chore, epoch: u64) {
        let target = self.agent_target(node);
        let answers = self.server(node).is_some_and(|server| server.epoch == epoch && server.answers());
        let needs_sql = !matches!(chore, Chore::SyncNamesWithoutSql(_));
        if !answers || (needs_sql && !self.connects_for_chore(node)) {
            return self.after(1, target, Event::ChoreEnded { chore, epoch: 0 });
        }
        // A PostgreSQL that hangs does not accept the connection.
        if self.nodes[node].server_frozen {
            return self.after(SQL, target, Event::ChoreEnded { chore, epoch: 0 });
        }
        let mut delay = self.random.delay(5, 30);
        match &chore {
            Chore::SyncNames(names) | Chore::SyncNamesWithoutSql(names) => delay = self.set_names(node, names),
            Chore::WatchCheckpointer => delay += self.watch_checkpointer(node),
            Chore::Slots { create, drop, advance } => self.slots(node, create, drop, advance),
            // The simulator has no logical slots.
            Chore::LogicalSlots { .. } => {}
            Chore::Checkpoint => {
                let duration = self.random.delay(20, 500);
                delay = self.occupy_checkpointer(node, duration);
                self.after(delay, Target::Server(node, epoch), Event::Checkpointed);
            }
            // The model's standbys retry streaming without a delay.
            Chore::RetryStreaming { .. } => {}
            Chore::WriteWal => unreachable!("each sender of the models is its member's own"),
            Chore::ResumeReplay => self.resume_replay(node),
            Chore::Follow(upstream) => self.follow(node, epoch, upstream.as_ref()),
        }
        self.after(delay + 1, target, Event::ChoreEnded { chore, epoch });
    }

    fn slots(&mut self, node: usize, create: &[String], drop: &[String], advance: &[(String, u64)]) {
        let unused: Vec<_> = drop.iter().filter(|name| !self.is_sending_to(node, name)).collect();
        let data = &mut self.nodes[node].data;
        let here = self.wal.end(data.checkpoint);
        for name in create {
            data.slots.entry(name.clone()).or_insert(here);
        }
        data.slots.retain(|name, _| !unused.contains(&name));
        for (name, position) in advance {
            if let Some(restart) = data.slots.get_mut(name) {
                *restart = Lsn(*position).max(*restart);
            }
        }
    }

    fn follow(&mut self, node: usize, epoch: u64, upstream: Option<&Upstream>) {
        let upstream = upstream.and_then(|upstream| self.node_at(upstream));
        self.nodes[node].data.upstream = upstream;
        self.nodes[node].data.sync_names = String::new();
        self.close_receiver(node);
        let delay = self.random.delay(5, 50);
        self.after(delay, Target::Server(node, epoch), Event::Connect);
    }

    fn ask_leader(&mut self, node: usize, from: Upstream, created: i64) {
        let target = self.agent_target(node);
        let source = self.node_at(&from);
        let reachable = source.filter(|source| self.can_connect(node, *source));
        let answer =
            reachable.and_then(|source| self.server(source).filter(|server| server.is_primary())).map(|server| {
                let theirs = server.inserted;
                let mine = self.nodes[node].data.tip;
                TimelineAnswer {
                    timeline: self.wal.timeline(theirs),
                    history: self.wal.history(theirs),
                    shared: self.wal.shares_timeline(theirs, mine),
                    has_other_record: self.wal.has_other_record(theirs, mine)
                        && self.plan.mutation != Some(Mutation::SkipsTheLastRecord),
                }
            });
        let delay = if reachable.is_some() { self.random.delay(5, 30) } else { self.random.between(5, SQL) };
        self.after(delay, target, Event::LeaderTimeline { upstream: from, created, answer });
    }
}
