//! The agent's slow jobs, as its `postgres` module does them: their effects on the data directory and on PostgreSQL,
//! their duration, how they can fail, and what remains when they are cancelled.

use labrun_agent_core::config::NOBODY;
use labrun_agent_core::decide::{ControlState, Job, JobKind, Phase as Bootstrap, StartAs, StopMode, Upstream};

use crate::data::{Content, Data};
use crate::event::{Event, Target};
use crate::focus::Focus;
use crate::lifecycle::RECORD;
use crate::server::Phase;
use crate::world::World;

/// The running job.
#[derive(Debug, Clone)]
pub struct Running {
    pub number: u64,
    /// The agent's number of the job.
    id: u64,
    pub job: Job,
    since: u64,
    /// The PostgreSQL that the job works with.
    epoch: u64,
    step: u32,
}

/// How often a job checks what it waits for.
const POLL_INTERVAL: u64 = 25;
/// A standby that is not consistent yet counts as started after this time (agent: `STANDBY_MAY_WAIT`).
const STANDBY_MAY_WAIT: u64 = 2000;
/// How many old data directories may be kept (agent: `datadir::asides`).
const ASIDES: usize = 3;
/// An immediate stop that takes longer becomes a kill (agent: `stop::IMMEDIATE`).
const IMMEDIATE: u64 = 8000;

impl World {
    pub fn start_job(&mut self, node: usize, id: u64, job: Job) {
        let at = &mut self.nodes[node];
        let known = at.agent.as_ref().and_then(|agent| agent.controller.postmaster());
        at.jobs += 1;
        let epoch = known.map_or(0, |epoch| epoch as u64);
        at.job = Some(Running { number: at.jobs, id, job, since: self.now, epoch, step: 0 });
        self.job_step(node, 0);
    }

    /// The agent cancels the job, and its program is killed.
    pub fn cancel_job(&mut self, node: usize) {
        let Some(running) = self.nodes[node].job.take() else { return };
        self.log_node(node, || format!("cancelling {:?}", running.job));
        self.changed = true;
    }

    /// Schedules the job's next step. Steps that the agent does itself stop when the agent is suspended; external
    /// programs continue.
    fn job_step(&mut self, node: usize, delay: u64) {
        let Some(running) = &self.nodes[node].job else { return };
        let number = running.number;
        let target = match running.job.kind() {
            JobKind::Clone | JobKind::Rewind | JobKind::CrashRecover => Target::Job(node, number),
            _ => self.agent_target(node),
        };
        self.after(delay, target, Event::JobStep { number });
    }

    fn next_step(&mut self, node: usize, delay: u64) {
        if let Some(running) = &mut self.nodes[node].job {
            running.step += 1;
        }
        self.job_step(node, delay);
    }

    pub fn on_job(&mut self, node: usize, event: Event) {
        let Event::JobStep { number } = event else { unreachable!("{event:?} does not happen to a job") };
        let Some(running) = self.nodes[node].job.clone().filter(|running| running.number == number) else { return };
        match &running.job {
            Job::Bootstrap { created } => self.bootstrap(node, &running, *created),
            Job::Clone { from: Some(from), created, .. } => self.clone_from(node, &running, from, *created),
            Job::Clone { from: None, .. } => {}
            Job::Start(how) => self.start(node, &running, how),
            Job::Stop { mode } => self.stop(node, &running, *mode),
            Job::Promote => self.wait_for_promotion(node, &running),
            Job::CrashRecover => self.crash_recover(node, &running),
            Job::Rewind { from, .. } => self.rewind(node, &running, from),
            Job::SetAside => self.set_aside(node),
            Job::CopySlots { .. } => {}
            Job::Discard => {
                self.kill_server(node, false);
                self.empty(node);
                self.end_job(node, Ok(()));
            }
            Job::Restart(_) => unreachable!("the simulator does not request this"),
        }
    }

    fn end_job(&mut self, node: usize, result: Result<(), &str>) {
        let Some(running) = self.nodes[node].job.take() else { return };
        self.changed = true;
        let result = result.map_err(str::to_owned);
        self.log_node(node, || format!("{:?}: {result:?}", running.job.kind()));
        let target = self.agent_target(node);
        self.after(1, target, Event::JobEnded { id: running.id, job: running.job, result });
    }

    fn bootstrap(&mut self, node: usize, running: &Running, created: i64) {
        // The members of the old cluster should often meet a bootstrap that is still running.
        let slower = if self.plan.focus == Focus::Losses && self.damage.is_some() { 3000 } else { 0 };
        let duration = self.random.delay(300, 1500) + slower;
        match running.step {
            0 if matches!(self.nodes[node].data.content, Content::Initialising(_)) => {
                self.nodes[node].data.content = Content::Initialising(Bootstrap { created, complete: false });
                self.next_step(node, 0);
            }
            0 => {
                self.nodes[node].data.content = Content::Unfinished { created: Some(created) };
                self.next_step(node, duration);
            }
            1 => {
                let phase = Bootstrap { created, complete: false };
                if !self.nodes[node].data.is_usable() {
                    let identifier = 7_700_000_000_000_000_000 + self.random.below(1 << 40);
                    self.nodes[node].data = Data::initdb(&mut self.wal, identifier, phase);
                }
                self.nodes[node].data.standby_signal = false;
                if self.nodes[node].server.is_none() {
                    self.start_server(node);
                }
                self.next_step(node, POLL_INTERVAL);
            }
            _ => match self.server(node) {
                None => self.end_job(node, Err("PostgreSQL ended while it was starting")),
                // The users cannot be created (agent: `datadir::keep_failed`).
                Some(server) if matches!(server.phase, Phase::Stopping { .. }) => {
                    self.kill_server(node, false);
                    self.empty(node);
                    self.end_job(node, Err("the database system is shutting down"));
                }
                // The users exist (agent: `jobs::start_populated_cluster`).
                Some(server) if server.answers() && self.lacks_strict_names(node) => {
                    self.kill_server(node, false);
                    self.nodes[node].data.sync_names = NOBODY.to_owned();
                    self.start_server(node);
                    self.job_step(node, POLL_INTERVAL);
                }
                Some(server) if server.answers() && !self.is_alone_after_a_loss(node) => {
                    self.nodes[node].data.content = Content::Initialising(Bootstrap { created, complete: true });
                    self.end_job(node, Ok(()));
                }
                Some(_) => self.job_step(node, POLL_INTERVAL),
            },
        }
    }

    /// Whether a primary that starts with the node's files would break strict mode (agent: `jobs::strict_names`).
    fn lacks_strict_names(&self, node: usize) -> bool {
        let at = &self.nodes[node];
        at.data.sync_names.is_empty() && at.agent.as_ref().is_some_and(|it| it.view().settings.sync_mode.is_strict())
    }

    /// The first copy of a standby cluster has the transaction that `created` the initialize key.
    fn clone_from(&mut self, node: usize, running: &Running, from: &Upstream, created: Option<i64>) {
        let Some(source) = self.node_at(from).filter(|source| self.can_connect(node, *source)) else {
            return self.abandon_clone(node, "the server does not answer");
        };
        match running.step {
            0 => {
                self.nodes[node].data = Data { content: Content::Unfinished { created }, ..Data::empty(&self.wal) };
                self.nodes[node].job.as_mut().expect("the job is running").epoch = self.nodes[source].epochs;
                let duration = self.random.delay(500, 3000) + self.plan.slow_job(&mut self.random);
                self.next_step(node, duration);
            }
            _ if running.epoch != self.nodes[source].epochs || self.loses_connection() => {
                self.abandon_clone(node, "pg_basebackup: the connection was closed");
            }
            _ => {
                let theirs = &self.nodes[source].data;
                let tip = theirs.tip;
                self.nodes[node].data = Data {
                    content: created.map_or(Content::Complete, |created| {
                        Content::Initialising(Bootstrap { created, complete: true })
                    }),
                    system_identifier: theirs.system_identifier,
                    tip,
                    state: ControlState::InArchiveRecovery,
                    checkpoint: theirs.checkpoint,
                    min_recovery: tip,
                    backup_label: true,
                    newest_timeline: self.wal.timeline(tip).max(theirs.newest_timeline),
                    sync_names: theirs.sync_names.clone(),
                    ..Data::empty(&self.wal)
                };
                self.end_job(node, Ok(()));
            }
        }
    }

    fn loses_connection(&mut self) -> bool {
        !self.plan.is_scripted() && self.random.one_in(30)
    }

    fn abandon_clone(&mut self, node: usize, why: &str) {
        self.empty(node);
        self.end_job(node, Err(why));
    }

    /// `node` can connect to the PostgreSQL on `source`.
    pub fn can_connect(&self, node: usize, source: usize) -> bool {
        let up = self.server(source).is_some_and(|server| server.answers());
        up && self.network.connects(node, source) && !self.nodes[source].server_frozen && !self.nodes[source].paused
    }

    fn start(&mut self, node: usize, running: &Running, how: &StartAs) {
        if running.step == 0 {
            if self.nodes[node].server.is_some() {
                return self.end_job(node, Err("another postmaster is running"));
            }
            if !self.nodes[node].data.is_usable() {
                return self.end_job(node, Err("there is no data directory"));
            }
            if self.nodes[node].data.is_damaged {
                return self.end_job(node, Err("the control file cannot be read"));
            }
            let upstream = match how {
                StartAs::Primary => None,
                StartAs::Standby(upstream) => upstream.as_ref().and_then(|upstream| self.node_at(upstream)),
            };
            let standby = *how != StartAs::Primary;
            if self.lacks_strict_names(node) {
                self.nodes[node].data.sync_names = NOBODY.to_owned();
            }
            let data = &mut self.nodes[node].data;
            (data.standby_signal, data.upstream) = (standby, upstream);
            if standby {
                data.sync_names.clear();
            }
            self.start_server(node);
            let epoch = self.nodes[node].epochs;
            self.nodes[node].job.as_mut().expect("the job is running").epoch = epoch;
            return self.next_step(node, POLL_INTERVAL);
        }
        match self.server(node).filter(|server| server.epoch == running.epoch) {
            None => self.end_job(node, Err("PostgreSQL ended while it was starting")),
            Some(server) if server.answers() && !self.nodes[node].server_frozen => self.end_job(node, Ok(())),
            Some(server)
                if server.phase == (Phase::Starting { primary: false })
                    && self.now - running.since > STANDBY_MAY_WAIT =>
            {
                self.end_job(node, Ok(()));
            }
            Some(_) => self.job_step(node, POLL_INTERVAL),
        }
    }

    fn stop(&mut self, node: usize, running: &Running, mode: StopMode) {
        let Some(target) = self.server_target(node).filter(|target| *target == Target::Server(node, running.epoch))
        else {
            return self.end_job(node, Ok(()));
        };
        let fast = matches!(mode, StopMode::Fast { .. });
        let limit = if fast { self.plan.stop_timeout } else { Some(0) };
        let waited = self.now - running.since;
        match running.step {
            0 if mode == StopMode::Kill => {
                self.kill_server(node, false);
                self.next_step(node, POLL_INTERVAL);
            }
            0 if mode == (StopMode::Fast { checkpoint: true }) => {
                let checkpoint = self.random.delay(20, 300) + self.plan.slow_job(&mut self.random);
                self.next_step(node, checkpoint);
            }
            0 | 1 if fast => {
                self.after(1, target, Event::Stop(mode));
                self.nodes[node].job.as_mut().expect("the job is running").step = 1;
                self.next_step(node, POLL_INTERVAL);
            }
            0..=2 if limit.is_some_and(|limit| waited >= limit) => {
                self.after(1, target, Event::Stop(StopMode::Immediate));
                let running = self.nodes[node].job.as_mut().expect("the job is running");
                (running.step, running.since) = (2, self.now);
                self.next_step(node, POLL_INTERVAL);
            }
            3 if waited > IMMEDIATE => {
                self.log_node(node, || "PostgreSQL does not respond; killing it".into());
                self.kill_server(node, false);
                self.job_step(node, POLL_INTERVAL);
            }
            _ => self.job_step(node, POLL_INTERVAL),
        }
    }

    fn set_aside(&mut self, node: usize) {
        if self.nodes[node].aside.len() >= ASIDES {
            return self.end_job(node, Err("there are too many old data directories"));
        }
        let data = self.nodes[node].data.clone();
        self.nodes[node].aside.push(data);
        self.empty(node);
        self.end_job(node, Ok(()));
    }

    fn wait_for_promotion(&mut self, node: usize, running: &Running) {
        match self.server(node).filter(|server| server.epoch == running.epoch) {
            None => self.end_job(node, Err("PostgreSQL ended during the promotion")),
            Some(_) if running.step == 0 && self.waits_for_archive(node) => {
                // Another node may do without the archive (agent: `archive_wait::wait_while_failing`).
                if self.now - running.since >= self.ttl() {
                    return self.end_job(node, Err("`restore_command` fails"));
                }
                self.job_step(node, 10 * POLL_INTERVAL);
            }
            Some(_) if running.step == 0 => {
                if !self.faults_ended && self.random.percent(self.plan.failed_promotions) {
                    return self.end_job(node, Err("the pre_promote script exited with code 1"));
                }
                self.promote(node);
                self.next_step(node, POLL_INTERVAL);
            }
            Some(_) if self.is_out_of_reach(node) => self.job_step(node, POLL_INTERVAL),
            Some(server) if server.is_primary() && !self.nodes[node].server_frozen => self.end_job(node, Ok(())),
            Some(_) => self.job_step(node, POLL_INTERVAL),
        }
    }

    fn crash_recover(&mut self, node: usize, running: &Running) {
        if running.step == 0 {
            let duration = self.random.delay(100, 1000) + self.plan.slow_job(&mut self.random);
            return self.next_step(node, duration);
        }
        let data = &mut self.nodes[node].data;
        if !data.is_usable() || !data.can_become_consistent(&self.wal) {
            return self.end_job(node, Err("WAL ends before consistent recovery point"));
        }
        if data.state != ControlState::ShutDown {
            // It also begins a new WAL file, which can hide that data is old.
            data.tip = self.wal.append(data.tip, if data.is_restored { 1 << 24 } else { RECORD });
        }
        (data.checkpoint, data.state, data.standby_signal) = (data.tip, ControlState::ShutDown, false);
        self.end_job(node, Ok(()));
    }

    /// pg_rewind compares the timelines of the control files, and the histories. The rewound directory then needs the
    /// WAL up to the source's position at the end of pg_rewind.
    fn rewind(&mut self, node: usize, running: &Running, from: &Upstream) {
        let Some(source) = self.node_at(from).filter(|source| self.can_connect(node, *source)) else {
            self.nodes[node].data.rewinding &= running.step > 0;
            return self.end_job(node, Err("pg_rewind: could not connect"));
        };
        let (mine, theirs) = (self.nodes[node].data.clone(), self.nodes[source].data.clone());
        let same_timeline = self.wal.timeline(mine.checkpoint) == self.wal.timeline(theirs.checkpoint);
        match running.step {
            _ if !mine.is_usable() => self.end_job(node, Err("pg_rewind: there is no data directory")),
            0 if self.nodes[node].is_rewind_broken => self.end_job(node, Err("pg_rewind: permission denied")),
            0 if !self.nodes[node].data.rewinding => {
                // There is only one marker, so the one of the bootstrap is replaced.
                (self.nodes[node].data.rewinding, self.nodes[node].data.content) = (true, Content::Complete);
                self.job_step(node, 1);
            }
            // pg_rewind needs the target's WAL up to its minRecoveryPoint (PostgreSQL 14 and later).
            0 if !mine.can_become_consistent(&self.wal) => {
                self.end_job(node, Err("pg_rewind: could not find WAL of the target"));
            }
            0 if same_timeline || self.wal.contains(theirs.tip, mine.tip) => {
                let pause = self.random.delay(50, 200);
                self.nodes[node].job.as_mut().expect("the job is running").step = 1;
                self.next_step(node, pause);
            }
            0 => {
                self.nodes[node].data.torn = true;
                self.nodes[node].job.as_mut().expect("the job is running").epoch = self.nodes[source].epochs;
                let duration = self.random.delay(300, 2000) + self.plan.slow_job(&mut self.random);
                self.next_step(node, duration);
            }
            1 if running.epoch != self.nodes[source].epochs || self.loses_connection() => {
                self.end_job(node, Err("pg_rewind: the connection was closed"));
            }
            1 => {
                let common = self.wal.common(mine.tip, theirs.tip);
                // It also copies the source's WAL, but not what is written meanwhile.
                let began = self.wal.switchpoints(theirs.tip).last().map_or(0, |(_, at)| at + RECORD);
                let copied = self.wal.end(common).0.max(began);
                let reach = self.random.between(copied, self.wal.end(theirs.tip).0);
                let data = &mut self.nodes[node].data;
                data.tip = self.wal.at(theirs.tip, labrun_agent_core::cluster::Lsn(reach));
                (data.min_recovery, data.checkpoint) = (theirs.tip, common);
                (data.state, data.backup_label, data.torn) = (ControlState::InArchiveRecovery, true, false);
                data.newest_timeline = theirs.newest_timeline;
                (data.rewinding, data.is_restored) = (false, false);
                self.end_job(node, Ok(()));
            }
            // "no rewind required"
            _ => {
                self.nodes[node].data.rewinding = false;
                self.end_job(node, Ok(()));
            }
        }
    }

    /// The node with this address.
    pub fn node_at(&self, upstream: &Upstream) -> Option<usize> {
        let number: usize = upstream.host.rsplit('.').next()?.parse().ok()?;
        number.checked_sub(1).filter(|node| *node < self.nodes.len())
    }
}
