//! The reference lab with its settings: two or three nodes, a store and HAProxy.

use std::ops::Range;
use std::time::{Duration, Instant};

use serde_json::json;
use tokio::time::sleep;
use tokio_postgres::Client;

use crate::harness::network::{self, Network, Party};
use crate::harness::wait::ensure;
use crate::harness::writer::{self, Target, Writer};
use crate::harness::{Cluster, Stage, obstacles, sql, until};
use crate::proxy::{self, Proxy};
use crate::results::plan::{Fault, LOOP_WAIT, Mode, RETRY_TIMEOUT, TTL, Table};

/// How long a client behind the proxy waits for a write before it opens another session.
const PATIENCE: Duration = Duration::from_secs(2);

pub const IS_SYNCHRONOUS: &str =
    "select count(*) = 1 from pg_stat_replication where state = 'streaming' and sync_state = 'sync'";

/// A way on which clients reach PostgreSQL: the name of its figure, and the indices of its clients.
pub type Way = (&'static str, Range<usize>);

/// The running servers of the lab.
pub struct Lab {
    pub cluster: Cluster,
    /// HAProxy with `labrun-agent route`, and HAProxy alone.
    proxies: Vec<Proxy>,
    network: Option<Network>,
    /// The time from the start of all agents to a streaming synchronous standby.
    pub started_in: Duration,
}

impl Lab {
    /// Starts all nodes at the same time, and then HAProxy.
    pub async fn start(stage: &Stage, table: Table) -> Lab {
        let nodes = table.nodes();
        let dcs = if table == Table::Obstacles { obstacles::settings() } else { json!({}) };
        let network = Network::new().ok();
        let cluster = stage.cluster(nodes).with(settings()).dcs(dcs).with_network(network.as_ref()).prepared();
        let start = Instant::now();
        for node in &cluster.nodes {
            node.start();
        }
        let mut lab = Lab { cluster, proxies: Vec::new(), network, started_in: Duration::ZERO };
        lab.leader_confirms(IS_SYNCHRONOUS).await;
        lab.started_in = start.elapsed();
        let group = lab.network.as_ref().map(|_| network::group(nodes));
        lab.proxies = [true, false].map(|is_informed| Proxy::start(stage, &lab.cluster, is_informed, group)).into();
        lab
    }

    /// The current leader.
    pub async fn leader(&self) -> usize {
        until("there is a leader", async || self.cluster.leader().await).await
    }

    /// Waits until `query` is true on the leader. It keeps its session, because many clusters wait at the same time,
    /// and a login takes more processor time than dozens of queries.
    pub async fn leader_confirms(&self, query: &str) {
        let mut session: Option<(usize, Client)> = None;
        until(&format!("the leader confirms {query:?}"), async || {
            sleep(Duration::from_millis(50)).await;
            let leader = self.cluster.leader().await?;
            let client = match session.take() {
                Some((node, client)) if node == leader => client,
                _ => sql::connect(self.cluster[leader].address, sql::PORT, PATIENCE).await?,
            };
            let answer = tokio::time::timeout(PATIENCE, client.query_typed(query, &[])).await;
            let rows = answer.map_err(|late| late.to_string())?.map_err(|error| sql::message(&error))?;
            session = Some((leader, client));
            ensure(rows[0].get(0), || "it is false".to_owned())
        })
        .await;
    }

    /// All nodes except for `node`.
    pub fn others(&self, node: usize) -> impl Iterator<Item = usize> {
        (0..self.cluster.nodes.len()).filter(move |other| *other != node)
    }

    /// Waits until all standbys stream.
    pub async fn streams(&self) {
        let standbys = self.cluster.nodes.len() - 1;
        self.leader_confirms(&format!(
            "select count(*) = {standbys} from pg_stat_replication where state = 'streaming'"
        ))
        .await;
    }

    /// Waits until nothing is left of a fault or of another mode: PostgreSQL, the keys and HAProxy agree.
    pub async fn whole(&self, mode: Mode) {
        let standbys = self.cluster.nodes.len() - 1;
        let (state, count) = match mode {
            Mode::Synchronous => ("sync", 1),
            Mode::Quorum => ("quorum", standbys),
            Mode::Asynchronous => ("async", standbys),
        };
        self.leader_confirms(&format!(
            "select count(*) = {standbys} and count(*) filter (where sync_state = '{state}') = {count} \
             from pg_stat_replication where state = 'streaming'"
        ))
        .await;
        until("the keys and HAProxy show a healthy cluster", async || {
            sleep(Duration::from_millis(500)).await;
            let leader = &self.cluster[self.cluster.is_ready_without(&[]).await?];
            self.proxies[1].uses_only(&leader.name).await?;
            if mode == Mode::Asynchronous {
                return Ok(());
            }
            let sync = self.cluster.dcs.json("sync").await?;
            let named = sync["sync_standby"].as_str().map_or(0, |names| names.split(',').count());
            ensure(sync["leader"] == *leader.name && named == count, || format!("/sync contains {sync}"))
        })
        .await;
    }

    /// The ways that are measured during a fault. The first is the direct one.
    pub fn ways(&self, fault: Fault) -> Vec<Way> {
        let nodes = self.cluster.nodes.len();
        let proxy = fault.is_measured_without_route().then_some(("proxy", nodes + 1..nodes + 2));
        [("direct", 0..nodes), ("route", nodes..nodes + 1)].into_iter().chain(proxy).collect()
    }

    /// Starts the clients of these ways.
    pub async fn writer(&self, leader: usize, ways: &[Way], pace: Duration) -> Writer {
        // The clients of each fault start counting at 1 again.
        self.cluster[leader].execute(&format!("drop table if exists written; {}", writer::TABLE)).await;
        // A single client would notice a new leader only when its write to the old one times out, and measure its own
        // time limit. These never give up, because writes on the other nodes are counted in the meantime.
        let patience = Duration::from_secs(300);
        let nodes = self.cluster.nodes.iter();
        let direct =
            nodes.map(|node| Target { name: node.name.clone(), address: node.address, port: sql::PORT, patience });
        let proxied = self.proxies.iter().take(ways.len() - 1).map(|proxy| Target {
            name: proxy.name.to_owned(),
            address: proxy.address,
            port: proxy::PORT,
            patience: PATIENCE,
        });
        Writer::paced(direct.chain(proxied).collect(), pace)
    }

    /// Drops all packets between a node and the other servers, or none. The direct clients still reach it.
    pub fn cut_off(&self, stage: &Stage, node: Option<usize>) {
        let party = |index: usize| Party { address: self.cluster[index].address, group: self.cluster[index].group };
        let mut pairs = Vec::new();
        if let Some(node) = node {
            let store = Party { address: stage.store.address(), group: None };
            let proxies = self.proxies.iter().map(|proxy| Party { address: proxy.address, group: proxy.group });
            for other in proxies.chain([store]).chain(self.others(node).map(party)) {
                pairs.extend([(party(node), other), (other, party(node))]);
            }
        }
        self.network.as_ref().expect("the lab has its own network").cut(&pairs);
    }
}

/// The settings of the reference lab that differ from the harness.
fn settings() -> serde_json::Value {
    json!({
        "bootstrap": {
            "dcs": {
                "ttl": TTL.as_secs(),
                "loop_wait": LOOP_WAIT.as_secs(),
                "retry_timeout": RETRY_TIMEOUT.as_secs(),
                "master_start_timeout": 300,
                "synchronous_mode": true,
                "postgresql": {"parameters": {
                    "fsync": null,
                    "shared_buffers": null,
                    "max_connections": null,
                    // Messages about the clients' failed writes would fill the logs.
                    "log_min_messages": "log",
                    "wal_keep_segments": 8,
                    "archive_mode": "always",
                    "archive_timeout": "1800s",
                    "archive_command": "mkdir -p ../archive && test ! -f ../archive/%f && cp %p ../archive/%f",
                }},
            },
            "initdb": null,
        },
        "tags": {"nofailover": false, "noloadbalance": false, "clonefrom": false, "nosync": false},
    })
}
