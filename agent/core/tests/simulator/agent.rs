//! An agent: the real controller in virtual time. `perform` carries out its effects, and `handle` translates its
//! events.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use labrun_agent_core::clock::Moment;
use labrun_agent_core::config::{Config, Dcs, Etcd};
use labrun_agent_core::controller::{self, Controller, Found, Inspection};
use labrun_agent_core::decide::{self, Action, Peer, View, WalEnd, Write};
use serde_json::{Map, Value};

use crate::event::{Event, Target};
use crate::failsafe::FailsafeRound;
use crate::guarding::Guard;
use crate::link::{Client, brief};
use crate::mutations::{Mutation, SimulatedRules};
use crate::peers::PeerRequest;
use crate::world::World;
use crate::zookeeper::Request;

pub struct Agent {
    pub controller: Controller<SimulatedRules>,
    pub client: Client,
    /// What each request to ZooKeeper is for.
    pub pending: BTreeMap<u64, Purpose>,
    pub requests: u64,
    /// When the running observation of PostgreSQL began.
    pub observing: Option<u64>,
    /// The last round of requests to peers, and whether it is still running.
    pub round: u64,
    pub asking: bool,
    pub answers: BTreeMap<usize, Option<Peer>>,
    pub waiting: BTreeSet<usize>,
    pub round_asked: Moment,
    /// Requests of peers that wait for an answer.
    pub peer_requests: Vec<PeerRequest>,
    /// Running rounds of requests in failsafe mode.
    pub failsafe_rounds: Vec<FailsafeRound>,
    pub last_failsafe_round: u64,
    /// The standbys that have not answered a request to wait yet, and when they were asked.
    pub asking_standbys: BTreeSet<(String, u64)>,
    /// The controller has processed an event since its last step.
    pub awake: bool,
    /// The number of the current timer. Earlier ones are ignored.
    alarm: u64,
    logged_status: String,
}

/// What a request to ZooKeeper is for.
pub enum Purpose {
    Snapshot { sent: u64 },
    Writes(Box<Writes>),
}

/// A list of writes that are sent one after another, and the actions after them.
pub struct Writes {
    pub now: Write,
    pub rest: VecDeque<Write>,
    pub done: Vec<(Write, Option<i64>)>,
    pub then: Vec<Action>,
}

impl Agent {
    pub fn view(&self) -> &View {
        self.controller.view()
    }

    /// The session timeout that it requests.
    pub fn session_timeout(&self) -> u64 {
        self.controller.config().dcs.session_timeout(self.controller.wanted_lease()).as_millis() as u64
    }
}

impl World {
    /// A supervisor starts the agent, which inspects the data directory and a running PostgreSQL.
    pub fn start_agent(&mut self, node: usize) {
        if self.nodes[node].off || self.nodes[node].agent.is_some() {
            return;
        }
        let at = &self.nodes[node];
        let running = at.server.as_ref().map(|server| server.epoch);
        let now = self.clock(node);
        let doubts = self.plan.mutation == Some(Mutation::DoubtsItsNameAfterARestart);
        let found = Found {
            listed_at: at.listed_at.clone().filter(|_| !doubts),
            sessions: at.sessions.clone(),
            former_name: at.is_renamed.then(|| self.names[node].clone()),
            inspection: self.inspect(node, true),
            postmaster: running.map(|epoch| epoch as i32),
            dynamic: at.dynamic.clone().filter(|_| self.plan.mutation != Some(Mutation::ForgetsTheSavedConfig)),
            initialize_created: at.data.bootstrap_of(),
            standby_of: at.data.standby_signal.then(|| at.data.upstream.map(World::address)),
            failsafe_promise: at
                .stored_promise
                .clone()
                .filter(|_| self.plan.mutation != Some(Mutation::ForgetsItsWord)),
        };
        let rules = SimulatedRules::new(self.plan.mutation, self.trace.is_on());
        let mut config = config(at.addressed_as.unwrap_or(node), &self.plan.dynamic);
        config.name.clone_from(self.name_in_file(node));
        config.site = self.site(node).map(str::to_owned);
        config.restapi.connect_address.port = self.next_port(node);
        if self.plan.etcd {
            config.dcs = Dcs::Etcd(Etcd::default());
        }
        self.nodes[node].incarnation += 1;
        // A new agent does not know about it.
        self.nodes[node].stopped_in_vain = None;
        let guard = Guard::new(self.nodes[node].incarnation);
        self.nodes[node].guards.push(guard);
        self.nodes[node].agent = Some(Agent {
            controller: Controller::new(rules, Arc::new(config), found, Moment(now)),
            client: Client::default(),
            pending: BTreeMap::new(),
            requests: 0,
            observing: None,
            round: 0,
            asking: false,
            answers: BTreeMap::new(),
            waiting: BTreeSet::new(),
            round_asked: Moment(0),
            peer_requests: Vec::new(),
            failsafe_rounds: Vec::new(),
            last_failsafe_round: 0,
            asking_standbys: BTreeSet::new(),
            awake: false,
            alarm: 0,
            logged_status: String::new(),
        });
        self.log_node(node, || {
            format!("the agent starts; PostgreSQL is {}", if running.is_some() { "running" } else { "down" })
        });
        self.restart_hang_timer(node);
        let target = self.agent_target(node);
        self.after(1, target, Event::LinkTimer);
        self.after(1, target, Event::Wake(0));
    }

    /// The result of inspecting the data directory.
    pub fn inspect(&self, node: usize, finds_wal_end: bool) -> Inspection {
        let data = &self.nodes[node].data;
        let control = data.control(&self.wal).filter(|_| !data.is_damaged).map(|control| (control, true));
        let wal_end = WalEnd { timeline: self.wal.timeline(data.tip), position: self.wal.end(data.tip) };
        let is_readable = matches!(data.as_data_dir(), decide::DataDir::Present { .. });
        let ignores_wal = match self.plan.mutation {
            Some(Mutation::DoubtsItsNameAfterARestart | Mutation::TrustsItsAddress) => true,
            Some(Mutation::TrustsARunningServer) => self.nodes[node].server.is_some(),
            _ => false,
        };
        Inspection {
            wal_end: (finds_wal_end && is_readable && !ignores_wal).then_some(wal_end),
            old_data: if finds_wal_end { data.verdict.clone() } else { None },
            unknown_server: None,
            // The models copy only from a running leader.
            is_unfinished_restore: false,
            data: data.as_data_dir(),
            control,
            standby_signal: data.standby_signal,
            sync_names: Some(data.sync_names.clone()),
        }
    }

    /// Looks for positions in the WAL (agent: `last_commit::look_for`).
    pub fn read_wal(&self, node: usize, positions: Vec<labrun_agent_core::cluster::Lsn>) -> decide::WalReading {
        let tip = self.nodes[node].data.tip;
        let end = WalEnd { timeline: self.wal.timeline(tip), position: self.wal.end(tip) };
        let mut overwritten = positions.clone();
        overwritten.retain(|at| *at < end.position && self.wal.end(self.wal.at(tip, *at)) != *at);
        // A flush can also end after a page, in the middle of a record.
        overwritten.retain(|at| !at.0.is_multiple_of(8192));
        if self.plan.mutation == Some(Mutation::JudgesByTheEndOfWal) {
            overwritten.clear();
        }
        decide::WalReading { positions, end: Some(end), overwritten }
    }

    /// SIGKILL. The supervisor restarts the agent after `restart_after` milliseconds.
    pub fn kill_agent(&mut self, node: usize, restart_after: u64) {
        if self.nodes[node].agent.take().is_none() {
            return;
        }
        // Its jobs end with it, but its guard does not.
        self.nodes[node].job = None;
        self.guard_lost_agent(node);
        if restart_after < u64::MAX {
            self.after(restart_after, Target::World, Event::StartAgent { node });
        }
    }

    /// SIGTERM.
    pub fn stop_agent(&mut self, node: usize) {
        let target = self.agent_target(node);
        self.after(1, target, Event::Terminate);
    }

    /// Passes an event to the controller, and carries out the effects.
    pub fn inform(&mut self, node: usize, event: controller::Event) {
        let now = Moment(self.clock(node));
        let Some(agent) = &mut self.nodes[node].agent else { return };
        agent.controller.handle(event, now);
        agent.awake = true;
        self.perform(node);
    }

    pub fn on_agent(&mut self, node: usize, event: Event) {
        if let Event::Wake(number) = event {
            if self.nodes[node].agent.as_ref().is_some_and(|agent| agent.alarm == number) {
                self.step_agent(node);
            }
            return;
        }
        self.handle(node, event);
        if self.nodes[node].agent.as_mut().is_some_and(|agent| std::mem::take(&mut agent.awake)) {
            self.step_agent(node);
        }
    }

    /// One step of the controller. Afterwards the agent waits or ends.
    fn step_agent(&mut self, node: usize) {
        let (now, wall) = (self.clock(node), self.wall());
        let at = &mut self.nodes[node];
        let Some(agent) = &mut at.agent else { return };
        let paused = agent.view().settings.pause;
        agent.controller.step(Moment(now), wall);
        at.listed_at.clone_from(&agent.view().facts.identity.listed_at);
        if std::mem::replace(&mut self.nodes[node].in_pause_mode, paused) && !paused {
            self.pause_ended(node);
        }
        self.trace_decision(node);
        self.perform(node);
        self.answer_peer_requests(node);
        let Some(agent) = &mut self.nodes[node].agent else { return };
        agent.awake = false;
        match agent.controller.exit() {
            Some(_) => self.leave(node),
            None => self.sleep(node),
        }
    }

    /// Adds the decision to the trace. An agent that decides again and again without waiting violates an invariant.
    fn trace_decision(&mut self, node: usize) {
        let Some(agent) = &mut self.nodes[node].agent else { return };
        let rules = agent.controller.rules();
        if let Some(status) = rules.endless_status.take() {
            return self
                .report_violation(format!("{} decides again and again without waiting: {status}", self.names[node]));
        }
        let Some(decision) = rules.last.take() else { return };
        if agent.logged_status != decision.status || !decision.actions.is_empty() {
            agent.logged_status.clone_from(&decision.status);
            self.trace.log(self.now, &self.names[node], || explain(&decision.status, &decision.actions));
        }
    }

    /// The agent's state, for the end of a trace.
    pub fn agent_state(&self, node: usize) -> String {
        self.nodes[node].agent.as_ref().map_or("no agent".into(), |agent| format!("{:?}", agent.controller))
    }

    /// Ends the session and the agent. The supervisor restarts it.
    fn leave(&mut self, node: usize) {
        if !self.nodes[node].agent.as_ref().is_some_and(|agent| decide::leaves_keys(agent.view())) {
            self.request(node, 0, Request::Close);
        }
        self.log_node(node, || "the agent ends".into());
        self.nodes[node].agent = None;
        self.nodes[node].job = None;
        self.guard_lost_agent(node);
        let pause = self.random.between(200, 5000) + self.down_until.saturating_sub(self.now);
        self.after(pause, Target::World, Event::StartAgent { node });
    }

    fn sleep(&mut self, node: usize) {
        let (now, target) = (self.clock(node), self.agent_target(node));
        let Some(agent) = &mut self.nodes[node].agent else { return };
        let pause = agent.controller.pause(Moment(now)).as_millis() as u64;
        agent.alarm += 1;
        let alarm = Event::Wake(agent.alarm);
        self.after_ticks(node, pause, target, alarm);
    }
}

/// The node's configuration: the reference file with this node's name and addresses.
fn config(node: usize, dynamic: &Map<String, Value>) -> Config {
    use std::cell::RefCell;
    thread_local!(static CONFIGS: RefCell<BTreeMap<usize, Config>> = const { RefCell::new(BTreeMap::new()) });
    let read = || {
        let text = include_str!("../../../tests/data/postgres0.yml")
            .replace("name: postgresql0", &format!("name: pg{}", node + 1))
            .replace("connect_address: pg-master", &format!("connect_address: {}", World::address(node).host));
        labrun_agent_core::config::read("postgres0.yml", &text, []).expect("the reference file is valid").0
    };
    let mut config = CONFIGS.with_borrow_mut(|configs| configs.entry(node).or_insert_with(read).clone());
    config.bootstrap.dcs = dynamic.clone();
    config
}

fn explain(status: &str, actions: &[Action]) -> String {
    let short = |action: &Action| match action {
        Action::Write(write) => format!("write {}", brief(write)),
        other => format!("{other:?}"),
    };
    let list: Vec<_> = actions.iter().map(short).collect();
    if list.is_empty() { status.to_owned() } else { format!("{status} => {}", list.join("; ")) }
}
