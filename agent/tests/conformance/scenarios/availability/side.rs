//! One agent's cluster in a case of the matrix: its clients, the event, and what became of their writes.

use std::fmt;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::cases::{Case, Event, Setup, State, Thing};
use crate::harness::store::Server;
use crate::harness::wait::{attempt, ensure};
use crate::harness::writer::{self, Target, Writer};
use crate::harness::{Cluster, Node, Program, Stage, sql, until};
use crate::scenarios::modes::Mode;

/// Writes that have not resumed after three times `ttl` count as stopped.
const PATIENCE: Duration = Duration::from_secs(60);
/// Like systemd, the test kills what has not ended by then.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
const PACE: Duration = Duration::from_millis(50);

/// The standby that may be in trouble. In synchronous mode, commits wait for it at first.
const TROUBLED: usize = 1;
const HEALTHY: usize = 2;

pub struct Side {
    case: Case,
    cluster: Cluster,
    writer: Writer,
}

/// What the event has done while the trouble lasted.
pub struct Course {
    begun: Instant,
    /// When writes were seen again.
    resumed: Option<Instant>,
    /// Before an asynchronous leader was killed, its writes until then had reached a standby. The rest survive by chance.
    replicated_until: Option<Instant>,
    is_refused: bool,
}

pub struct Outcome {
    /// The longest time without a write; `None` if they did not resume.
    pub outage: Option<Duration>,
    pub lost: usize,
    is_refused: bool,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.outage {
            None => f.write_str("no writes")?,
            Some(_) if self.is_refused => f.write_str("refused")?,
            Some(outage) => write!(f, "{:.1}", outage.as_secs_f64())?,
        }
        if self.lost > 0 { write!(f, ", {} lost", self.lost) } else { Ok(()) }
    }
}

impl Side {
    pub async fn start(stage: &Stage, case: Case, program: Program, store: &[Server], settings: &Value) -> Side {
        let size = if case.setup == Setup::SingleNode { 1 } else { 3 };
        let mode = if case.setup == Setup::Synchronous { Mode::Synchronous } else { Mode::Asynchronous };
        let plan = stage.cluster(size).named(&format!("{program:?}"), "pg").with_store(store);
        let cluster = plan.with(settings.clone()).dcs(mode.settings(None)).prepared();

        for (index, node) in cluster.nodes.iter().enumerate() {
            node.use_program(program);
            node.start();
            if index == 0 {
                cluster.leads(0).await;
            } else {
                cluster.streams(index).await;
            }
            if index == TROUBLED && mode == Mode::Synchronous {
                cluster.synchronous(0, &[TROUBLED]).await;
            }
        }

        cluster[0].execute(writer::TABLE).await;
        let target = |node: &Node| Target {
            name: node.name.clone(),
            address: node.address,
            port: sql::PORT,
            patience: PATIENCE,
        };
        let writer = Writer::paced(cluster.nodes.iter().map(target).collect(), PACE);
        writer.progresses().await;
        Side { case, cluster, writer }
    }

    pub fn troubled_standby(&self) -> Option<&Node> {
        self.cluster.nodes.get(TROUBLED)
    }

    /// Waits until the cluster has adapted to the trouble, and says whether it accepts writes.
    pub async fn adapts(&self) -> bool {
        let is_writable = self.next_writes().await.is_some();
        // Writes resume a moment before the `sync` key names the new standby. Until then, no node could take over.
        if is_writable && self.case.setup == Setup::Synchronous && self.is_standby_out() {
            self.cluster.synchronous(0, &[HEALTHY]).await;
        }
        is_writable
    }

    /// When the next writes were seen, if that was in time.
    async fn next_writes(&self) -> Option<Instant> {
        let before = self.writer.count();
        let has_progressed = async || ensure(self.writer.count() >= before + 10, String::new);
        attempt(PATIENCE, has_progressed).await.ok().map(|()| Instant::now())
    }

    /// The node that accepts writes. The trouble alone may have replaced the first one.
    async fn primary(&self) -> Result<&Node, String> {
        for node in self.reachable_nodes() {
            if node.is_primary().await.is_ok() {
                return Ok(node);
            }
        }
        Err("there is no primary".into())
    }

    fn is_standby_out(&self) -> bool {
        self.case.thing == Thing::Standby && self.case.state != State::Slow
    }

    fn reachable_nodes(&self) -> Vec<&Node> {
        let nodes = self.cluster.nodes.iter().enumerate();
        nodes.filter(|(index, _)| !self.is_standby_out() || *index != TROUBLED).map(|(_, node)| node).collect()
    }

    pub async fn has_no_primary(&self) -> Result<(), String> {
        ensure(self.primary().await.is_err(), || "there is a primary".into())
    }

    /// Causes the event, unless that is the return of the store, which both clusters share.
    pub async fn undergo_event(&self) -> Course {
        let mut course = Course { begun: Instant::now(), resumed: None, replicated_until: None, is_refused: false };
        if self.case.event != Event::StoreReturns {
            let leader = until("there is a primary", async || self.primary().await).await;
            self.cause_event(leader, &mut course).await;
        }
        course.resumed = self.next_writes().await;
        course
    }

    /// A single node that was stopped or killed is started again, as nothing else could bring the writes back.
    async fn cause_event(&self, leader: &Node, course: &mut Course) {
        let is_single = self.case.setup == Setup::SingleNode;
        match self.case.event {
            Event::Stop if !is_single => stop(leader).await,
            Event::Stop | Event::RestartOne => {
                stop(leader).await;
                leader.start();
            }
            Event::RestartAll => {
                let nodes = self.reachable_nodes();
                for standby in nodes.iter().filter(|node| node.name != leader.name) {
                    stop(standby).await;
                }
                stop(leader).await;
                nodes.into_iter().for_each(Node::start);
            }
            Event::Kill => {
                if self.case.setup == Setup::Asynchronous {
                    course.replicated_until = Some(self.replicate_writes_so_far().await);
                }
                leader.kill();
                if is_single {
                    leader.start();
                }
            }
            Event::Switchover => {
                let answer = leader.call("POST", "/switchover", &json!({"leader": leader.name})).await;
                eprintln!("{}: {} {}", self.cluster.scope, answer.status, answer.body);
                course.is_refused = answer.status != 200 && leader.is_primary().await.is_ok();
            }
            Event::StoreReturns => {}
        }
    }

    /// Returns a time until which the healthy standby has every acknowledged write.
    async fn replicate_writes_so_far(&self) -> Instant {
        let now = Instant::now();
        let latest = self.writer.latest().load(Ordering::SeqCst);
        self.cluster.shows(HEALTHY, &format!("select count(*) from written where id = {latest}"), "1").await;
        now
    }

    /// After the end of the trouble.
    pub async fn outcome(self, course: Course) -> Outcome {
        self.writer.progresses().await;
        let read_rows = async || writer::present(self.primary().await?.address).await;
        let before_reading = Instant::now();
        let present = until("the primary shows its rows", read_rows).await;

        let record = self.writer.finish();
        assert_eq!(record.overlaps(), [], "two nodes of {} accepted writes at the same time", self.cluster.scope);
        let mut lost = 0;
        let mut outage = Duration::ZERO;
        let mut last = course.begun;
        for write in record.acknowledged.iter().filter(|write| write.at < before_reading) {
            let is_chance = write.timeline == 1 && course.replicated_until.is_some_and(|until| write.at > until);
            if !present.contains(&write.id) && !is_chance {
                lost += 1;
            }
            if write.at > last && Some(write.at) <= course.resumed {
                outage = outage.max(write.at - last);
                last = write.at;
            }
        }
        Outcome { outage: course.resumed.map(|_| outage), lost, is_refused: course.is_refused }
    }
}

async fn stop(node: &Node) {
    node.signal(nix::sys::signal::Signal::SIGTERM);
    let _ = tokio::time::timeout(STOP_TIMEOUT, node.ended()).await;
    node.kill();
}
