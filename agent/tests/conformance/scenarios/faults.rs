//! Random faults in a cluster of three nodes under load. Two nodes must never accept writes at the same time, a primary
//! must never answer without the latest acknowledged write, and after each fault all three nodes must become healthy
//! again. No acknowledged write may be lost, except in asynchronous mode, where the losses are counted.
//!
//! The archive must continue, the subscriber must get every row, and only the leader may have the virtual IP
//! (`fault_surroundings.rs`).
//!
//! On etcd, the store has three servers, and a fault of the store concerns one of them or all. Each server shares a
//! machine with a node, and some faults concern a whole machine.
//!
//! `LABRUN_FAULTS` sets the number of faults (by default a few; `make soak-faults` uses 200), `LABRUN_FAULTS_SEED` the
//! random seed, `LABRUN_FAULTS_LONGEST` their longest duration in seconds, `LABRUN_FAULTS_MODE` the replication mode
//! (by default synchronous), and `LABRUN_FAULTS_TAKEOVER` the setting `takeover_after`. With
//! `LABRUN_FAULTS_WATCHDOG=1`, each node has a watchdog.

use std::collections::{BTreeMap, HashSet};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use std::time::{Duration, Instant};

use serde_json::json;

use super::fault_kinds::Fault::{self, Pause, StoreAway, StoreHangs};
use super::fault_kinds::happen;
use super::fault_surroundings::{Surroundings, all_have_the_slot};
use super::modes::{Mode, successor};
use super::random::{Random, number};
use crate::harness::archive::Archive;
use crate::harness::network::{self, Network, Party};
use crate::harness::reader::Reader;
use crate::harness::store::Kind;
use crate::harness::wait::{attempt, ensure};
use crate::harness::watchdog::Watchdog;
use crate::harness::writer::{self, Target, Writer};
use crate::harness::{Cluster, Node, Stage, sql, subscriber, until, virtual_ip};

/// The default number.
const FEW: u64 = 4;
/// The pause between two writes. Several runs share a machine, and the faults last much longer.
const PACE: Duration = Duration::from_millis(30);
/// A paused machine that resumes may answer requests that it has already received before its guard stops PostgreSQL.
const AWAKE: Duration = Duration::from_secs(1);
/// A healthy leader that has no takeover group after this time is resting.
const FORMING: Duration = Duration::from_secs(8);

/// What has happened so far.
#[derive(Default)]
struct Account {
    faults: BTreeMap<String, usize>,
    /// When each fault began.
    starts: Vec<Instant>,
    /// The nodes that were paused without a watchdog, until they were certainly awake.
    paused: Vec<(String, Range<Instant>)>,
    /// How often a leader's agent was restarted because it formed no takeover group.
    rests: usize,
    /// One for each node, or none.
    watchdogs: Vec<Watchdog>,
    resets: usize,
}

pub async fn random_faults(stage: &Stage) {
    let count = number("LABRUN_FAULTS").unwrap_or(FEW);
    let seed = number("LABRUN_FAULTS_SEED").unwrap_or(1);
    let longest = number("LABRUN_FAULTS_LONGEST").unwrap_or(60).max(1) * 1000;
    let mode = Mode::chosen().unwrap_or(Mode::Synchronous);
    let after = std::env::var("LABRUN_FAULTS_TAKEOVER").ok().filter(|seconds| !seconds.is_empty());
    let after = after.map(|seconds| seconds.parse().expect("LABRUN_FAULTS_TAKEOVER must be a number of seconds"));
    let mut random = Random(seed);
    let network = Network::new().inspect_err(|why| eprintln!("nodes are not cut off: {why}")).ok();
    let several = match stage.store.kind() {
        Kind::ZooKeeper => Vec::new(),
        Kind::Etcd => {
            stage.store.stop();
            stage.ensemble_in(3, network.as_ref()).await
        }
    };
    let servers = if several.is_empty() { std::slice::from_ref(&stage.store) } else { &several };
    let plan = stage.cluster(3).dcs(mode.settings(after)).with_store(servers).with_network(network.as_ref());
    let archive = Archive::new(stage);
    let plan = plan.with(archive.settings()).with(virtual_ip::settings(stage)).dcs(subscriber::permanent_slot());
    // A large transaction must not exclude all standbys.
    let plan = plan.dcs(json!({"maximum_lag_on_failover": 16 << 20}));
    let cluster = plan.dcs(json!({"postgresql": {"parameters": {"archive_timeout": 3}}})).prepared();
    let mut account = Account::default();
    if number("LABRUN_FAULTS_WATCHDOG") == Some(1) {
        account.watchdogs = cluster.nodes.iter().map(Watchdog::attach).collect();
    }
    cluster.start().await;
    let mut leader = healthy(&cluster, mode, after.is_some(), &mut account).await;
    let mut surroundings = Surroundings::start(stage, &cluster, leader, archive, seed).await;
    let writer = slow_writer(&cluster, leader).await;
    let reader = Reader::start(&cluster.nodes, &writer.latest());
    for turn in 1..=count {
        let fault = Fault::random(&mut random, network.is_some(), !several.is_empty());
        // The leader is chosen as often as both replicas together.
        let index = [leader, leader, (leader + 1) % 3, (leader + 2) % 3][random.next(4) as usize];
        let whose = if index == leader { "leader" } else { "replica" };
        let span = match fault {
            StoreHangs | StoreAway => 5000 + random.next(55_000),
            _ => random.next(35_000),
        };
        let span = Duration::from_millis(span % longest);
        let (affected, whom) = match fault {
            StoreHangs | StoreAway if several.is_empty() => (servers, "all servers".to_owned()),
            StoreHangs | StoreAway => match random.next(6) as usize {
                one @ 0..3 => (&servers[one..=one], format!("server {}", one + 1)),
                _ => (servers, "all servers".to_owned()),
            },
            _ => (servers, format!("{} ({whose})", cluster[index].name)),
        };
        eprintln!("seed {seed}, {turn} of {count}: {fault} for {span:.1?}, {whom}");
        surroundings.prepare(&cluster, leader, turn).await;
        let start = Instant::now();
        account.starts.push(start);
        *account.faults.entry(fault.to_string()).or_default() += 1;
        tokio::select! {
            () = happen(&cluster, index, affected, network.as_ref(), fault, span) => {}
            never = Surroundings::watch(&cluster) => match never {},
        }
        if fault == Pause && account.watchdogs.is_empty() {
            account.paused.push((cluster[index].name.clone(), start..Instant::now() + AWAKE));
        }
        leader = healthy(&cluster, mode, after.is_some(), &mut account).await;
        acknowledges(|| writer.count()).await;
        eprintln!("    healthy {:.1?} after its start, {} is the leader", start.elapsed(), cluster[leader].name);
        surroundings.check(&cluster, leader).await;
    }
    eprintln!("summary of seed {seed}, {mode:?}: {count} faults");
    surroundings.print();
    account.judge(&cluster, mode, leader, writer, reader).await;
}

impl Account {
    fn start_after_resets(&mut self, cluster: &Cluster) {
        for (node, _) in cluster.nodes.iter().zip(&self.watchdogs).filter(|(_, watchdog)| watchdog.take_reset()) {
            eprintln!("    the watchdog has reset {}", node.name);
            self.resets += 1;
            node.kill();
            node.start();
        }
    }

    /// Stops the clients, prints the summary, and checks what they have seen.
    async fn judge(&self, cluster: &Cluster, mode: Mode, leader: usize, writer: Writer, reader: Reader) {
        let is_waking = |node: &str, at| self.paused.iter().any(|(name, span)| name == node && span.contains(&at));
        let turn = |at| self.starts.partition_point(|start| *start <= at);
        let (reads, mut stale) = reader.finish();
        let mut record = writer.finish();
        let present = writer::present(cluster[leader].address).await.unwrap();
        let (written, lost) = (record.acknowledged.len(), HashSet::<i64>::from_iter(record.lost(&present)));
        // Without a watchdog, nothing stops a paused machine before it resumes, and its commits wait for no standby.
        let mut waking = record.superseded();
        waking.retain(|write| mode == Mode::Asynchronous && is_waking(&cluster[write.target].name, write.at));
        record.acknowledged.retain(|write| waking.iter().all(|other| other.id != write.id));
        let superseded: Vec<_> = record.superseded().iter().map(|write| turn(write.sent)).collect();
        stale.retain(|read| !is_waking(&read.node, read.answered) && !lost.contains(&read.id));

        let leaders: BTreeMap<_, _> = record.acknowledged.iter().map(|write| (write.timeline, write.target)).collect();
        let changes = leaders.values().zip(leaders.values().skip(1)).filter(|(old, new)| old != new).count();
        let history = cluster.dcs.json("history").await.unwrap_or_default();
        let early = history.as_array().into_iter().flatten().filter(|line| line[2] == "early takeover").count();
        for (fault, count) in &self.faults {
            eprintln!("{count:7} {fault}");
        }
        eprintln!("    changes of the leader: {changes}; early takeovers: {early}; rests cut short: {}", self.rests);
        eprintln!("    resets by a watchdog: {}", self.resets);
        eprintln!("    acknowledged writes: {written}; lost: {}; stale reads: {} of {reads}", lost.len(), stale.len());
        eprintln!(
            "    writes on a replaced leader: {}; on one resuming from a pause: {}",
            superseded.len(),
            waking.len()
        );

        assert!(superseded.is_empty(), "a replaced leader acknowledged writes in the faults {superseded:?}");
        assert_eq!(record.overlaps(), [], "two nodes accepted writes at the same time");
        assert!(lost.is_empty() || mode == Mode::Asynchronous, "{} acknowledged writes are lost", lost.len());
        assert!(reads > 0, "nothing was read");
        assert!(stale.is_empty(), "a read was stale in fault {}: {:?}", turn(stale[0].answered), stale[0]);
    }
}

async fn slow_writer(cluster: &Cluster, leader: usize) -> Writer {
    cluster[leader].execute(writer::TABLE).await;
    let patience = Duration::from_secs(30);
    let target = |node: &Node| Target { name: node.name.clone(), address: node.address, port: sql::PORT, patience };
    let writer = Writer::paced(cluster.nodes.iter().map(target).collect(), PACE);
    writer.progresses().await;
    writer
}

/// Waits for a write that is sent from now on. The next one to be acknowledged may be older.
async fn acknowledges(count: impl Fn() -> usize) {
    let before = count();
    until("writes are acknowledged", async || ensure(count() > before + 1, || "none is".to_owned())).await;
}

/// Waits until the cluster is healthy and, with `early`, all standbys are in the takeover group. Returns the leader, which
/// may change meanwhile.
async fn healthy(cluster: &Cluster, mode: Mode, early: bool, account: &mut Account) -> usize {
    until("the cluster is healthy", async || {
        account.start_after_resets(cluster);
        // A standby is restarted for its copy.
        all_have_the_slot(cluster).await?;
        let leader = mode.is_healthy(cluster).await?;
        if !early || successor(cluster, leader).await.is_ok() {
            return Ok(leader);
        }
        let is_settled = async || match cluster.leader().await {
            Ok(now) if now == leader => successor(cluster, leader).await.map(drop),
            _ => Ok(()),
        };
        let Err(reason) = attempt(FORMING, is_settled).await else { return Err("it has just changed".to_owned()) };
        // A leader that has stopped for nothing relies on its lease for a minute. A new agent does not know about that.
        if mode.is_healthy(cluster).await == Ok(leader) {
            eprintln!("    {} forms no takeover group, so its agent is restarted", cluster[leader].name);
            account.rests += 1;
            cluster[leader].kill_agent();
            cluster[leader].start();
        }
        Err(reason)
    })
    .await
}

/// The harness finds what the scenario above looks for: a stale read, two writers, and a node that others cannot reach.
pub async fn faults_are_noticed(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let writer = cluster.writer(0).await;
    let reader = Reader::start(&cluster.nodes, &writer.latest());
    reader.progresses().await;
    let (_, stale) = reader.finish();
    assert!(stale.is_empty(), "{stale:?}");
    let reader = Reader::start(&cluster.nodes, &Arc::new(AtomicI64::new(-1)));
    reader.progresses().await;
    let (_, stale) = reader.finish();
    assert_eq!((stale[0].node.as_str(), stale[0].id), ("pg1", -1));

    assert_eq!(writer.count_on(1), 0);
    // In a pause, the agents leave a second primary alone.
    cluster.edit_config(json!({"pause": true})).await;
    for index in 0..2 {
        until("the agent is paused", async || ensure(cluster.member(index).await?["pause"] == true, String::new)).await;
    }
    cluster.caught_up(1, 0).await;
    cluster[1].execute("select pg_promote()").await;
    for target in [1, 0] {
        acknowledges(|| writer.count_on(target)).await;
    }
    let record = writer.finish();
    let superseded = record.superseded();
    assert!(!superseded.is_empty() && superseded.iter().all(|write| write.target == 0), "{superseded:?}");
    assert_eq!(record.overlaps(), [("pg1".to_owned(), "pg2".to_owned())]);
    assert!(!record.lost(&writer::present(cluster[1].address).await.unwrap()).is_empty());

    let network = Network::new().unwrap();
    let [server, client, other] = [0, 1, 2].map(|index| Party {
        address: if index == 0 { cluster[0].address } else { stage.next_address() },
        group: Some(network::group(index)),
    });
    let reaches = |from: Party| network::reaches(from, server.address, sql::PORT);
    let reached = || (reaches(client), reaches(other));
    assert_eq!(reached(), (true, true));
    for cut in [(client, server), (server, client)] {
        network.cut(&[cut]);
        assert_eq!(reached(), (false, true));
    }
    network.cut(&[]);
    assert_eq!(reached(), (true, true));
}
