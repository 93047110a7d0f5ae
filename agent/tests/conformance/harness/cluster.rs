//! A cluster of nodes with a common scope, and the conditions that scenarios wait for.

use std::ops::Index;
use std::time::Duration;

use serde_json::{Value, json};

use super::dcs::Dcs;
use super::network::{self, Network};
use super::process::{self, Output};
use super::stage::Stage;
use super::store::Server;
use super::wait::{ensure, until};
use super::writer::{self, Target, Writer};
use super::{Node, ctl, settings, sql};

/// The configuration of a cluster before it is started.
pub struct Plan<'a> {
    stage: &'a Stage,
    scope: String,
    prefix: String,
    size: usize,
    /// `HOST:PORT` of the servers of the store.
    store: Vec<String>,
    /// Changes of the YAML, in order; for a single node if it has an index.
    patches: Vec<(Option<usize>, Value)>,
    environment: Vec<(String, String)>,
    /// Whether nodes can be cut off.
    network: bool,
}

impl<'a> Plan<'a> {
    pub fn new(stage: &'a Stage, size: usize) -> Plan<'a> {
        let scope = stage.name.to_owned();
        let store = vec![stage.store.hosts()];
        Plan {
            stage,
            scope,
            prefix: "pg".to_owned(),
            size,
            store,
            patches: vec![],
            environment: vec![],
            network: false,
        }
    }

    /// Sets another scope and a prefix for the node names, for a second cluster in the same scenario.
    pub fn named(mut self, scope: &str, prefix: &str) -> Self {
        (self.scope, self.prefix) = (scope.to_owned(), prefix.to_owned());
        self
    }

    /// Uses these servers of the store instead of the scenario's own.
    pub fn with_store(mut self, servers: &[Server]) -> Self {
        self.store = servers.iter().map(Server::hosts).collect();
        self
    }

    /// Merges `patch` into the YAML of all nodes.
    pub fn with(mut self, patch: Value) -> Self {
        self.patches.push((None, patch));
        self
    }

    /// Merges `patch` into `bootstrap.dcs`.
    pub fn dcs(self, patch: Value) -> Self {
        self.with(json!({"bootstrap": {"dcs": patch}}))
    }

    /// Merges `patch` into the YAML of node `index`.
    pub fn node(mut self, index: usize, patch: Value) -> Self {
        self.patches.push((Some(index), patch));
        self
    }

    /// Sets an environment variable for all agents.
    pub fn environment(mut self, name: &str, value: &str) -> Self {
        self.environment.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Allows network faults between the nodes.
    pub fn with_network(mut self, network: Option<&Network>) -> Self {
        self.network = network.is_some();
        self
    }

    /// Creates the cluster's files without starting anything.
    pub fn prepared(self) -> Cluster {
        let nodes = (0..self.size).map(|index| self.prepare_node(index)).collect();
        let dcs = Dcs::new(self.stage.store.kind(), &self.store.join(","), &format!("/service/{}", self.scope));
        Cluster { scope: self.scope, nodes, dcs, ctl: self.stage.ctl.program(&self.stage.labrun) }
    }

    pub async fn started(self) -> Cluster {
        let cluster = self.prepared();
        cluster.start().await;
        cluster
    }

    fn prepare_node(&self, index: usize) -> Node {
        let name = format!("{}{}", self.prefix, index + 1);
        let dir = self.stage.folder(&format!("{}/{name}", self.scope));
        let address = self.stage.next_address();
        let mut yaml = settings::base(&self.scope, &name, address, &dir);
        yaml[self.stage.store.kind().section()] = json!({"hosts": self.store});
        if std::env::var_os("LABRUN_CONFORMANCE_COLLECTOR").is_some() {
            settings::merge(&mut yaml, &settings::collected_log());
        }
        for (_, patch) in self.patches.iter().filter(|(of, _)| of.is_none_or(|of| of == index)) {
            settings::merge(&mut yaml, patch);
        }
        let program = self.stage.cast.program(index);
        let mut node = Node::new(&name, address, dir, program, &self.stage.labrun, yaml);
        for (name, value) in &self.environment {
            node.environment(name, value);
        }
        node.group = self.network.then(|| network::group(index));
        node
    }
}

/// A running cluster. Node indexes start at 0, names at `pg1`.
pub struct Cluster {
    pub scope: String,
    pub nodes: Vec<Node>,
    pub dcs: Dcs,
    /// The program patronictl, if there is one.
    pub ctl: Option<std::path::PathBuf>,
}

impl Index<usize> for Cluster {
    type Output = Node;

    fn index(&self, index: usize) -> &Node {
        &self.nodes[index]
    }
}

impl Cluster {
    /// Starts the first node, which becomes the leader, and then all others, which stream from it.
    pub async fn start(&self) {
        self[0].start();
        self.leads(0).await;
        for node in &self.nodes[1..] {
            node.start();
        }
        self.ready().await;
    }

    /// The index of the node `name`.
    pub fn index_of(&self, name: &str) -> usize {
        self.nodes.iter().position(|node| node.name == name).unwrap_or_else(|| panic!("unknown node {name:?}"))
    }

    /// The node in the `leader` key.
    pub async fn leader(&self) -> Result<usize, String> {
        Ok(self.index_of(&self.dcs.get("leader").await?.data))
    }

    /// Waits until node `index` holds the leader key and its PostgreSQL accepts writes.
    pub async fn leads(&self, index: usize) {
        until(&format!("{} is the leader", self[index].name), async || self.does_lead(index).await).await;
    }

    async fn does_lead(&self, index: usize) -> Result<(), String> {
        let leader = self.dcs.get("leader").await?.data;
        ensure(leader == self[index].name, || format!("the leader key contains {leader:?}"))?;
        self[index].is_primary().await?;
        let role = self.member(index).await?["role"].clone();
        ensure(role == "primary", || format!("its member key contains {role}"))
    }

    /// Waits until another node than `old` is the leader.
    pub async fn new_leader(&self, old: usize) -> usize {
        let new = until(&format!("another node than {} is the leader", self[old].name), async || {
            let leader = self.leader().await?;
            ensure(leader != old, || "it holds the leader key".to_owned())?;
            Ok(leader)
        })
        .await;
        self.leads(new).await;
        new
    }

    /// Waits until there is a leader and all other nodes stream.
    pub async fn ready(&self) -> usize {
        self.ready_without(&[]).await
    }

    /// Like [`Self::ready`], but ignores the nodes `out`. The leader may change in the meantime.
    pub async fn ready_without(&self, out: &[usize]) -> usize {
        let what = format!("{} has a leader, and the others stream", self.scope);
        until(&what, async || self.is_ready_without(out).await).await
    }

    /// The leader, if all other nodes except for `out` stream.
    pub async fn is_ready_without(&self, out: &[usize]) -> Result<usize, String> {
        let leader = self.leader().await?;
        self.does_lead(leader).await?;
        for index in (0..self.nodes.len()).filter(|index| *index != leader && !out.contains(index)) {
            self.does_stream(index).await?;
        }
        Ok(leader)
    }

    /// Waits until node `index` is a running, streaming replica according to its member key.
    pub async fn streams(&self, index: usize) {
        until(&format!("{} is streaming", self[index].name), async || self.does_stream(index).await).await;
    }

    async fn does_stream(&self, index: usize) -> Result<(), String> {
        let member = self.member(index).await?;
        let is = |key: &str, value: &str| ensure(member[key] == value, || member.to_string());
        is("state", "running")?;
        is("role", "replica")?;
        is("replication_state", "streaming")?;
        let leader = self.leader().await?;
        let theirs = self.member(leader).await?["timeline"].clone();
        ensure(member["timeline"] == theirs, || format!("timeline {} of {theirs}", member["timeline"]))
    }

    /// The contents of the member key of node `index`.
    pub async fn member(&self, index: usize) -> Result<Value, String> {
        self.dcs.json(&format!("members/{}", self[index].name)).await
    }

    /// Waits until the `sync` key contains exactly `standbys` (sorted) and `leader`.
    pub async fn synchronous(&self, leader: usize, standbys: &[usize]) {
        let mut names: Vec<_> = standbys.iter().map(|index| self[*index].name.clone()).collect();
        names.sort();
        let expected = if names.is_empty() { Value::Null } else { Value::String(names.join(",")) };
        until(&format!("/sync contains {expected}"), async || {
            let sync = self.dcs.json("sync").await?;
            let named = sync["leader"] == *self[leader].name && sync["sync_standby"] == expected;
            ensure(named, || format!("/sync contains {sync}"))
        })
        .await;
    }

    /// Waits until `sql` returns `expected` on node `index`.
    pub async fn shows(&self, index: usize, sql: &str, expected: &str) {
        until(&format!("{sql:?} on {} returns {expected:?}", self[index].name), async || {
            let value = self[index].value(sql).await?;
            ensure(value == expected, || format!("it returns {value:?}"))
        })
        .await;
    }

    /// Waits until node `index` has replayed everything that node `leader` has written so far.
    pub async fn caught_up(&self, index: usize, leader: usize) {
        let lsn = self[leader].value("select pg_current_wal_lsn()").await.unwrap();
        self.shows(index, &format!("select pg_last_wal_replay_lsn() >= '{lsn}'::pg_lsn"), "t").await;
    }

    /// Starts a client for each node that writes as often as the node allows.
    pub async fn writer(&self, leader: usize) -> Writer {
        self[leader].execute(writer::TABLE).await;
        let patience = Duration::from_secs(30);
        let target = |node: &Node| Target { name: node.name.clone(), address: node.address, port: sql::PORT, patience };
        let writer = Writer::start(self.nodes.iter().map(target).collect());
        writer.progresses().await;
        writer
    }

    /// Stops the clients and checks that node `leader` contains all acknowledged writes, and that never two nodes
    /// accepted writes at the same time.
    pub async fn nothing_lost(&self, writer: Writer, leader: usize) {
        let record = writer.finish();
        let lost = record.lost(&writer::present(self[leader].address).await.unwrap());
        let first = record.acknowledged.first().expect("some writes were acknowledged").at;
        let gap = record.longest_gap(first, |_| true);
        eprintln!("{} writes acknowledged, the longest time without any: {gap:.1?}", record.acknowledged.len());
        assert!(lost.is_empty(), "{} of {} acknowledged writes are lost", lost.len(), record.acknowledged.len());
        assert_eq!(record.overlaps(), [], "two nodes accepted writes at the same time");
    }

    /// Kills the leader's node and deletes its keys, as the store does when the lease expires. This saves the wait in
    /// scenarios that are not about the lease.
    pub async fn lose_leader(&self, leader: usize) {
        self[leader].kill();
        self.dcs.delete(&format!("members/{}", self[leader].name)).await;
        self.dcs.delete("leader").await;
    }

    /// Changes the dynamic configuration in the DCS, like `patronictl edit-config`.
    pub async fn edit_config(&self, patch: Value) {
        let mut config = self.dcs.json("config").await.unwrap();
        settings::merge(&mut config, &patch);
        self.dcs.put("config", &config.to_string()).await;
    }

    /// Changes the dynamic configuration through the REST API of node `index`.
    pub async fn patch_config(&self, index: usize, patch: Value) {
        let answer = self[index].call("PATCH", "/config", &patch).await;
        assert_eq!(answer.status, 200, "PATCH /config {patch}: {}", answer.body);
    }

    /// Runs patronictl with the first node's YAML. It must succeed.
    pub async fn ctl(&self, arguments: &[&str]) -> Output {
        let output = self.try_ctl(arguments).await;
        assert_eq!(output.code, Some(0), "patronictl {arguments:?}: {output:?}");
        output
    }

    /// Runs patronictl with the first node's YAML.
    pub async fn try_ctl(&self, arguments: &[&str]) -> Output {
        self.ctl_with(arguments, "").await
    }

    /// Like [`Self::try_ctl`], with `input` as the answers to its questions.
    pub async fn ctl_with(&self, arguments: &[&str], input: &str) -> Output {
        let program = self.ctl.as_ref().expect("patronictl is installed with Patroni");
        process::run_with(ctl::command(program, &self[0].yaml(), arguments), input, ctl::LIMIT).await
    }
}
