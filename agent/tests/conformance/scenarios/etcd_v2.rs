//! The manual's commands move a running cluster of Patroni from etcd's API v2 to v3.

use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::{Value, json};

use super::ctl_scripts::Shell;
use crate::harness::ctl::Ctl;
use crate::harness::etcd::Etcd;
use crate::harness::process::Output;
use crate::harness::store::Server;
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Node, Program, Stage, until};

const PAGE: &str = "docs/agent/etcd-v2.md";
const SLOTS: &str = "select string_agg(slot_name, ',' order by slot_name) from pg_replication_slots";

/// The page's blocks of commands. The first block sets the variables.
#[derive(Debug, Clone, Copy)]
enum Step {
    Pause = 1,
    CopyKeys,
    Restart,
    Resume,
}

struct Site<'a> {
    stage: &'a Stage,
    etcd: Server,
    cluster: Cluster,
}

impl<'a> Site<'a> {
    /// Three nodes of Patroni on v2, with settings that are in no node's file.
    async fn new(stage: &'a Stage, settings: Value) -> Site<'a> {
        let etcd = Etcd::cluster(vec![(stage.folder("v2"), stage.next_address())]).remove(0);
        let etcd = Server::Etcd(etcd.with(&["--enable-v2=true".into()]));
        etcd.start().await;
        let plan = stage.cluster(3).with_store(std::slice::from_ref(&etcd));
        let cluster = plan.with(json!({"etcd3": null, "etcd": {"hosts": [etcd.hosts()]}})).prepared();
        for (node, path) in cluster.nodes.iter().zip(["/primary", "/replica", "/replica"]) {
            node.use_program(Program::Patroni);
            node.start();
            node.answers(path, 200).await;
        }
        cluster.patch_config(0, settings).await;
        let parameters = json!({"work_mem": "7MB", "log_line_prefix": "%m \"$x\" \\n "});
        let more = json!({"slots": {"backup": {"type": "physical"}}, "postgresql": {"parameters": parameters}});
        cluster.patch_config(0, more).await;
        cluster.shows(0, SLOTS, "backup,pg2,pg3").await;
        Site { stage, etcd, cluster }
    }

    /// Runs a step on a node, and acts as its systemd.
    async fn attempt(&self, step: Step, index: usize) -> Output {
        let page = std::fs::read_to_string(format!("{}/../{PAGE}", env!("CARGO_MANIFEST_DIR"))).unwrap();
        let blocks = Vec::from_iter(page.split("```sh\n").skip(1).map(|rest| rest.split_once("```").unwrap().0));
        let node = &self.cluster[index];
        let variables = blocks[0].replace("/etc/patroni.yml", node.yaml().to_str().unwrap());
        let variables = variables.replace("demo", &self.cluster.scope).replace("etcd1:2379", &self.etcd.hosts());
        let script = format!("systemctl() {{ echo systemctl \"$@\"; }}\n{variables}{}", blocks[step as usize]);
        let output = Shell::new(self.stage, &self.cluster, Ctl::Patroni).run(&script).await;
        if output.stdout.contains("systemctl restart patroni") {
            restart(node).await;
            until("the node has its key in v3", async || self.cluster.member(index).await).await;
        }
        output
    }

    async fn run(&self, step: Step, index: usize) {
        let output = self.attempt(step, index).await;
        assert_eq!(output.code, Some(0), "{step:?}: {output:?}");
    }

    /// For longer than `ttl`, only the first node is a primary.
    async fn keeps_its_roles(&self) {
        holds(Duration::from_secs(25), "the roles stay", async || {
            for (node, expected) in self.cluster.nodes.iter().zip(["f", "t", "t"]) {
                ensure(node.value("select pg_is_in_recovery()").await? == expected, || node.name.clone())?;
            }
            Ok(())
        })
        .await;
    }
}

async fn restart(node: &Node) {
    node.signal(Signal::SIGTERM);
    node.ended().await;
    node.start();
    node.answers("/health", 200).await;
}

/// From the agent's refusal to a cluster of agents, under writes and without a restart of PostgreSQL.
pub async fn moved_from_etcd_v2(stage: &Stage) {
    let site = Site::new(stage, json!({"synchronous_mode": true, "synchronous_node_count": 2})).await;
    let (cluster, own) = (&site.cluster, Shell::new(stage, &site.cluster, Ctl::Own));
    own.expect("labrun-agent postgres.yml 2>&1 | tr -d ' │|\\n'", 0, PAGE).await;
    cluster[1].answers("/sync", 200).await;
    let answer = cluster[0].call("POST", "/switchover", &json!({"leader": "pg1", "candidate": "pg2"})).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    for index in [0, 2] {
        cluster[index].answers("/sync", 200).await;
    }
    let settings = cluster[1].get("/config").await.unwrap().json();
    let history = cluster[1].get("/history").await.unwrap().json();
    let postmasters = Vec::from_iter(cluster.nodes.iter().map(Node::postmaster));
    let writer = cluster.writer(1).await;

    site.run(Step::Pause, 0).await;
    site.run(Step::CopyKeys, 0).await;
    for index in [0, 2, 1] {
        site.run(Step::Restart, index).await;
        writer.progresses().await;
    }
    assert_eq!(cluster.ready().await, 1);
    cluster.synchronous(1, &[0, 2]).await;
    site.run(Step::Resume, 0).await;
    assert_eq!(cluster.dcs.json("config").await, Ok(settings));
    assert_eq!(cluster.dcs.json("history").await, Ok(history));

    own.expect("patronictl pause --wait", 0, "Success").await;
    for node in &cluster.nodes {
        node.use_program(Program::Labrun);
        restart(node).await;
    }
    cluster.leads(1).await;
    own.expect("patronictl resume --wait", 0, "Success").await;
    cluster.synchronous(1, &[0, 2]).await;
    writer.progresses().await;
    assert_eq!(Vec::from_iter(cluster.nodes.iter().map(Node::postmaster)), postmasters);
    assert_eq!(cluster[1].value("show work_mem").await.unwrap(), "7MB");
    assert_eq!(cluster[1].value(SLOTS).await.unwrap(), "backup,pg1,pg3");
    cluster.nothing_lost(writer, 1).await;
}

/// The operator leaves out steps, takes longer than `ttl`, and forgets a node.
pub async fn moved_from_etcd_v2_with_mistakes(stage: &Stage) {
    let site = Site::new(stage, json!({"failsafe_mode": true})).await;
    let cluster = &site.cluster;
    let (writer, postmaster) = (cluster.writer(0).await, cluster[0].postmaster());
    let refused = async |step, index| assert_ne!(site.attempt(step, index).await.code, Some(0), "{step:?}");
    refused(Step::Restart, 1).await;
    site.run(Step::CopyKeys, 0).await;
    refused(Step::Restart, 1).await;

    site.run(Step::Pause, 0).await;
    site.run(Step::CopyKeys, 0).await;
    site.run(Step::Restart, 1).await;
    refused(Step::Resume, 1).await;
    refused(Step::Resume, 0).await;
    site.keeps_its_roles().await;

    site.run(Step::Restart, 0).await;
    assert_eq!(cluster.ready_without(&[2]).await, 0);
    refused(Step::Resume, 2).await;
    site.run(Step::Resume, 0).await;
    site.keeps_its_roles().await;

    site.run(Step::Pause, 0).await;
    site.run(Step::Restart, 2).await;
    site.run(Step::Resume, 0).await;
    cluster.caught_up(2, 0).await;
    writer.progresses().await;
    assert_eq!(cluster[0].postmaster(), postmaster);
    cluster.nothing_lost(writer, 0).await;
}
