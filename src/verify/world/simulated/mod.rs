//! A simulated environment for tests: two PostgreSQL nodes, ZooKeeper and HAProxy in memory, with a clock that tests
//! can pause.
//!
//! It behaves like the reference lab, except for the errors of a [`Quirk`].

mod cluster;
pub mod copy;
mod sql;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use serde_json::{Value, json};

use self::cluster::Cluster;
use self::copy::Copy;
use super::{Dial, Session, World};
use labrun_deploy::trial::Trial;
use labrun_deploy::{
    DeployError, DeployedNode, Deployment, ExecOutput, GiveUp, LocalPlacement, LogPart, LogSink, NetworkRule,
    NodeLocation, NodeStatus, Options, Phase, Placement, ProcessGroup, ProcessSignal, Processes, ProgramEnd, Programs,
};
use labrun_lab::Loaded;
use labrun_lab::model::{FaultKind, Operation, Text};
use labrun_lab::text;
use labrun_observe::http::{Answer, Call, Failure};
use labrun_observe::{ClusterView, DcsKey, MemberView, ObserveError, ProxyView, Room, SqlError, SqlOutput};
use labrun_topology::{PlanOptions, PlanPlace, plan};

/// An error in the behaviour of the simulated environment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Quirk {
    /// The standby is down from the start.
    StandbyDown,
    /// The leader key is not bound to a session.
    LastingLeaderKey,
    /// Both nodes act as primary.
    TwoPrimaries,
    /// HAProxy's health check also passes on the replica.
    ProxyHasBoth,
    /// HAProxy's statistics are correct, but every fifth session goes to the replica.
    ProxyStrays,
    /// HAProxy never detects the new leader.
    ProxyStays,
    /// No node takes over the lease.
    NoElection,
    /// The new leader stays on the old timeline.
    TimelineStays,
    /// The new leader lacks the last writes of the old one.
    LosesWrites,
    /// The nodes report `synchronous_commit` as `off`.
    CommitsDoNotWait,
    /// Every tenth write is stored twice.
    DoublesWrites,
    /// The stopped leader continues to accept writes.
    OldLeaderLivesOn,
    /// Writes on the leader do not reach the replica.
    ReplicationStands,
    /// The replica accepts writes.
    ReplicaTakesWrites,
    /// A rejoined node never becomes synchronous.
    RejoinsAsync,
    /// A rejoined node lacks the rows that it missed.
    RejoinsStale,
    /// A rejoined node stays on its old timeline.
    RejoinsOnOldTimeline,
    /// Not an error: in the DCS, nodes use host names that only they can resolve.
    OtherHostNames,
    /// Not an error: a stopped node does not answer at all, like the address of a stopped container.
    StoppedNodesAreSilent,
    /// A rejoined node streams from a wrong node.
    RejoinsElsewhere,
    /// Stopping a node fails.
    StopFails,
    /// Stopping a node has no effect.
    StopHasNoEffect,
    /// The disk is full when a node is stopped.
    DiskFillsUp,
    /// Half a minute after a question about it, the cluster has settled, and shows its mistake.
    Settles,
}

/// The simulated environment.
pub struct Simulated {
    deployment: Deployment,
    cluster: Arc<Mutex<Cluster>>,
    copy: Option<Copy>,
}

impl Simulated {
    /// The reference lab, deployed in `dir`, with these quirks.
    pub fn new(loaded: &Loaded, dir: &Path, quirks: &[Quirk]) -> Simulated {
        let deployment = deployment(loaded, dir);
        let names = deployment.main_members().map(|node| (node.name.clone(), node.main));
        let cluster = Cluster::new(names.collect(), quirks);
        Simulated { deployment, cluster: Arc::new(Mutex::new(cluster)), copy: None }
    }

    /// Moves its nodes to containers, with a copy of their project.
    pub fn in_containers(&mut self, copy: Copy) {
        let nodes = self.deployment.nodes.iter_mut();
        nodes.for_each(|node| node.location = NodeLocation::Container(node.name.clone()));
        self.copy = Some(copy);
    }

    /// The current state of the cluster.
    pub fn cluster_now(&self) -> MutexGuard<'_, Cluster> {
        let mut cluster = self.cluster.lock().unwrap();
        cluster.settle();
        cluster
    }
}

pub(super) fn deployment(loaded: &Loaded, dir: &Path) -> Deployment {
    let options = PlanOptions {
        deployment: "simulated".to_owned(),
        block: Ipv4Addr::new(127, 60, 1, 0),
        place: PlanPlace::Local {
            nodes_dir: "/srv/nodes".into(),
            postgres_bin: "/usr/bin".into(),
            new_postgres_bin: "/usr/lib/postgresql/16/bin".into(),
        },
        port_offset: 0,
        publish: false,
    };
    let plan = plan(loaded, &options).unwrap();
    let node = |node: &labrun_topology::NodePlan| {
        let (main, side) = node.service.ports();
        let at = |port: u16| SocketAddr::from((node.address, port));
        let location = NodeLocation::Dir(dir.to_owned());
        let (name, service) = (node.name.clone(), node.service.clone());
        let points = node.entry_points.iter().skip(1).map(|point| (point.name.clone(), at(point.port)));
        let entry_points = points.collect();
        DeployedNode { name, service, main: at(main), side: side.map(at), entry_points, published: vec![], location }
    };
    Deployment {
        edits: Default::default(),
        format: "labrun-deployment/v1".to_owned(),
        name: "simulated".to_owned(),
        dir: dir.to_owned(),
        lab_source: loaded.source.clone(),
        lab_sha256: loaded.sha256.clone(),
        phase: Phase::Ready,
        created: "2026-11-23T06:12:40Z".to_owned(),
        ready_after_ms: Some(1),
        options: Options::default(),
        placement: Placement::Local(LocalPlacement {
            run_dir: dir.to_owned(),
            user: None,
            block: [127, 60, 1],
            own_network: true,
            own_loopback: false,
            programs: Programs::default(),
        }),
        nodes: plan.nodes.iter().map(node).collect(),
        plan,
    }
}

struct Wire(Arc<Mutex<Cluster>>, String);

#[async_trait]
impl Dial for Wire {
    async fn open(&self, node: &str, limit: Duration) -> Result<Box<dyn Session>, SqlError> {
        tokio::time::sleep(Duration::from_millis(2)).await;
        if self.is_silent(node) {
            tokio::time::sleep(limit).await;
        }
        let mut cluster = self.0.lock().unwrap();
        cluster.settle();
        let through_proxy = node == self.1;
        let place = if through_proxy { cluster.route() } else { cluster.place(node) };
        match place.filter(|place| cluster.takes_sessions(*place)) {
            Some(place) => Ok(Box::new(Open { cluster: Arc::clone(&self.0), place, through_proxy })),
            None => Err(refused(node)),
        }
    }
}

impl Wire {
    fn is_silent(&self, node: &str) -> bool {
        let cluster = self.0.lock().unwrap();
        let down = cluster.place(node).is_some_and(|place| !cluster.nodes[place].up);
        down && cluster.has(Quirk::StoppedNodesAreSilent)
    }
}

struct Open {
    cluster: Arc<Mutex<Cluster>>,
    place: usize,
    through_proxy: bool,
}

#[async_trait]
impl Session for Open {
    async fn run_within(&self, statements: &str, room: Room) -> Result<SqlOutput, SqlError> {
        tokio::time::sleep(Duration::from_millis(1)).await;
        let mut cluster = self.cluster.lock().unwrap();
        cluster.settle();
        let cut = self.through_proxy && cluster.cuts_sessions(self.place);
        if cut || !cluster.takes_sessions(self.place) {
            return Err(refused("the server"));
        }
        let mut output = sql::run(&mut cluster, self.place, statements)?;
        output.left_out = output.rows.len().saturating_sub(room.rows) as u64;
        output.rows.truncate(room.rows);
        Ok(output)
    }
}

fn refused(node: &str) -> SqlError {
    SqlError::Broken { address: ([127, 60, 1, 1], 5432).into(), why: text!("{node}: connection refused") }
}

#[async_trait]
impl World for Simulated {
    fn deployment(&self) -> &Deployment {
        &self.deployment
    }

    fn dial(&self) -> Arc<dyn Dial> {
        Arc::new(Wire(Arc::clone(&self.cluster), "haproxy".to_owned()))
    }

    async fn full_disk(&self) -> Option<Text> {
        let cluster = self.cluster_now();
        let is_full = cluster.has(Quirk::DiskFillsUp) && cluster.nodes.iter().any(|node| !node.up);
        is_full.then(|| Text::Same("the disk is full".to_owned()))
    }

    async fn cluster(&self) -> ClusterView {
        self.cluster_now().view()
    }

    /// Another cluster is a standby cluster. Its nodes do not take part in the simulation.
    async fn cluster_of(&self, scope: &str) -> ClusterView {
        if scope == self.deployment.plan.scope {
            return self.cluster().await;
        }
        let members = self.deployment.members_of(scope).enumerate().map(|(place, node)| MemberView {
            node: node.name.clone(),
            member: node.name.clone(),
            role: if place == 0 { "standby_leader" } else { "replica" }.to_owned(),
            state: "streaming".to_owned(),
            ..MemberView::default()
        });
        let members: Vec<MemberView> = members.collect();
        let leader = members.first().map(|member| member.node.clone());
        ClusterView { leader, members, dcs_seen: true, ..ClusterView::default() }
    }

    async fn statistics(&self, _: &str) -> Result<ProxyView, ObserveError> {
        Ok(self.cluster_now().proxy_view())
    }

    async fn send(&self, node: &str, call: &Call, _: Duration) -> Result<Answer, Failure> {
        self.http(node, &call.path).await.map_err(|error| Failure { error, was_connected: false })
    }

    async fn http(&self, node: &str, path: &str) -> Result<Answer, ObserveError> {
        let cluster = self.cluster_now();
        let down = || ObserveError::Unreachable { what: Text::Same(node.to_owned()), why: "refused".into() };
        let place = cluster.place(node).filter(|place| cluster.nodes[*place].up).ok_or_else(down)?;
        let ok = match path {
            "/primary" => cluster.is_leader(place),
            "/sync" => cluster.sync.contains(&place),
            _ => true,
        };
        Ok(Answer {
            status: if ok { 200 } else { 503 },
            body: json!({"patroni": {"version": "4.1.5"}}).to_string(),
            ..Answer::default()
        })
    }

    async fn operate(
        &self,
        node: &str,
        operation: Operation,
        body: &Value,
        limit: Duration,
    ) -> Result<Answer, ObserveError> {
        let mut cluster = self.cluster_now();
        let down = || ObserveError::Unreachable { what: Text::Same(node.to_owned()), why: "refused".into() };
        let place = cluster.place(node).filter(|place| cluster.nodes[*place].up).ok_or_else(down)?;
        let (status, words) = cluster.operate(place, operation);
        cluster.asked.push((operation, body.clone(), limit));
        Ok(Answer { status, body: words.to_owned(), ..Answer::default() })
    }

    async fn dcs(&self, _: &str, key: &str) -> Result<(Option<DcsKey>, Vec<String>), ObserveError> {
        Ok((self.cluster_now().key(key), vec![]))
    }

    async fn delete_key(&self, _: &str, _: &str) -> Result<(), ObserveError> {
        panic!("only tests on real servers use this")
    }

    async fn read_config(&self, _: &str, _: &str) -> Result<String, DeployError> {
        panic!("only tests on real servers use this")
    }

    async fn write_config(&self, _: &str, _: &str, _: &str) -> Result<(), DeployError> {
        panic!("only tests on real servers use this")
    }

    async fn exec(&self, _: &str, argv: &[String], _: GiveUp<'_>) -> Result<ProgramEnd, DeployError> {
        let code = if argv[0] == "false" { 1 } else { 0 };
        Ok(ProgramEnd::Exited(ExecOutput {
            code: Some(code),
            stdout: argv.join(" "),
            stderr: String::new(),
            left_out: (0, 0),
        }))
    }

    async fn logs(&self, node: &str, part: LogPart, take: &mut LogSink<'_>) -> Result<u64, DeployError> {
        let log = format!("INFO: I am {node}\nINFO: promoted self to leader by acquiring session lock\n");
        let from = match part {
            LogPart::All => 0,
            LogPart::After(mark) => mark as usize,
            LogPart::Last(_) => log.len(),
        };
        let _ = take(log.get(from..).unwrap_or_default().as_bytes());
        Ok(log.len() as u64)
    }

    async fn status(&self, node: &str) -> Result<NodeStatus, DeployError> {
        Ok(self.cluster_now().status(node))
    }

    async fn stop(&self, node: &str) -> Result<(), DeployError> {
        tokio::time::sleep(Duration::from_millis(300)).await;
        self.cluster_now().stop(node)
    }

    async fn kill(&self, node: &str) -> Result<(), DeployError> {
        self.cluster_now().stop(node)
    }

    async fn start(&self, node: &str) -> Result<(), DeployError> {
        self.cluster_now().start(node);
        Ok(())
    }

    fn lacks(&self, _: FaultKind) -> Option<Text> {
        None
    }

    async fn processes(&self, node: &str, _: ProcessGroup) -> Result<Processes, DeployError> {
        let stopped = usize::from(self.cluster_now().held.contains(node));
        Ok(Processes { pids: vec![7], stopped })
    }

    async fn signal_processes(&self, node: &str, _: ProcessGroup, signal: ProcessSignal) -> Result<(), DeployError> {
        let mut cluster = self.cluster_now();
        match signal {
            ProcessSignal::Kill => cluster.stop(node)?,
            ProcessSignal::Stop => drop(cluster.held.insert(node.to_owned())),
            ProcessSignal::Continue => drop(cluster.held.remove(node)),
        }
        Ok(())
    }

    async fn set_network_rules(&self, rules: &[NetworkRule]) -> Result<Vec<NetworkRule>, DeployError> {
        self.cluster_now().rules = rules.to_vec();
        Ok(rules.to_vec())
    }

    async fn network_rules(&self) -> Result<Vec<NetworkRule>, DeployError> {
        Ok(self.cluster_now().rules.clone())
    }

    async fn trial(&self) -> Result<Box<dyn Trial>, Text> {
        self.copy.clone().map(|copy| Box::new(copy) as Box<dyn Trial>).ok_or_else(|| Text::Same("no copy".to_owned()))
    }

    async fn settled(&self, _: &labrun_deploy::Awaited) -> Option<Text> {
        if !self.cluster_now().has(Quirk::Settles) {
            std::future::pending::<()>().await;
        }
        tokio::time::sleep(Duration::from_secs(30)).await;
        Some(Text::Same("the mistake".to_owned()))
    }

    async fn dcs_role(&self, _: &str) -> Option<String> {
        Some("standalone".to_owned())
    }
}
