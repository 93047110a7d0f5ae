//! A model of any small design under load, for tests in which the truth is known: hosts, a network, leases, replication,
//! health checks, sessions, and an application. It runs on a paused clock.
//!
//! [`super::simulated`] is the reference lab, with the statements of all built-in checks but without a network.

mod background;
pub mod blueprint;
mod cluster;
mod connection;
pub mod program;
mod proxy;
mod sessions;
mod sql;

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use self::blueprint::{APPLICATION, Blueprint};
use self::cluster::Cluster;
use self::connection::Shared;
use self::program::{Process, Program};
use super::{Dial, World, simulated};
use labrun_deploy::trial::Trial;
use labrun_deploy::{
    Awaited, DeployError, Deployment, GiveUp, LogPart, LogSink, NetworkRule, NodeStatus, ProcessGroup, ProcessSignal,
    Processes, ProgramEnd,
};
use labrun_lab::Loaded;
use labrun_lab::model::{FaultKind, Operation, Text};
use labrun_observe::http::{Answer, Call, Failure};
use labrun_observe::{ClusterView, DcsKey, MemberView, ObserveError, ProxyView};

/// The time of a question to the agents, the store or HAProxy.
const QUESTION_TIME: Duration = Duration::from_millis(100);

pub struct Modelled {
    deployment: Deployment,
    cluster: Shared,
    program: Program,
    process: Mutex<Process>,
}

impl Modelled {
    /// `loaded` is the lab of `design`.
    pub fn new(loaded: &Loaded, dir: &Path, design: &Blueprint, program: &Program) -> Modelled {
        let cluster = Shared(Arc::new(Mutex::new(Cluster::new(design))));
        Modelled {
            deployment: simulated::deployment(loaded, dir),
            process: Mutex::new(Process::start(program, &cluster, None)),
            program: program.clone(),
            cluster,
        }
    }

    pub fn is_synchronous(&self) -> bool {
        self.cluster.now().is_synchronous
    }
}

fn unreachable(node: &str) -> ObserveError {
    ObserveError::Unreachable { what: node.into(), why: "refused".into() }
}

fn member_view(cluster: &Cluster, place: usize) -> MemberView {
    let server = &cluster.servers[place];
    let (role, state) = if !cluster.is_running(place) {
        ("down", "unreachable")
    } else if cluster.holder == Some(place) {
        ("leader", "running")
    } else if cluster.is_streaming(place) {
        ("replica", "streaming")
    } else {
        ("replica", "running")
    };
    MemberView {
        node: server.name.clone(),
        member: server.name.clone(),
        role: role.to_owned(),
        state: state.to_owned(),
        primary: cluster.is_leader(place),
        timeline: Some(server.timeline),
        ..MemberView::default()
    }
}

#[async_trait]
impl World for Modelled {
    fn deployment(&self) -> &Deployment {
        &self.deployment
    }

    fn dial(&self) -> Arc<dyn Dial> {
        let addresses = self.deployment.postgres_nodes().map(|node| node.main).collect();
        Arc::new(sql::Wire { cluster: self.cluster.clone(), addresses })
    }

    async fn cluster(&self) -> ClusterView {
        sleep(QUESTION_TIME).await;
        let cluster = self.cluster.now();
        let members: Vec<MemberView> = (0..cluster.servers.len()).map(|place| member_view(&cluster, place)).collect();
        let leader = cluster.holder.filter(|_| cluster.has_store()).map(|place| &cluster.servers[place]);
        ClusterView {
            leader: leader.map(|leader| leader.name.clone()),
            timeline: leader.map(|leader| leader.timeline),
            sync_standbys: cluster.sync.iter().map(|place| cluster.servers[*place].name.clone()).collect(),
            replicas: members.iter().filter(|it| it.state == "streaming").map(|it| it.node.clone()).collect(),
            synchronous: cluster.is_synchronous,
            dcs_seen: cluster.has_store(),
            members,
            ..ClusterView::default()
        }
    }

    async fn cluster_of(&self, _: &str) -> ClusterView {
        self.cluster().await
    }

    async fn statistics(&self, node: &str) -> Result<ProxyView, ObserveError> {
        sleep(QUESTION_TIME).await;
        let cluster = self.cluster.now();
        if cluster.down.contains(node) {
            return Err(unreachable(node));
        }
        Ok(cluster.statistics(node))
    }

    async fn http(&self, node: &str, path: &str) -> Result<Answer, ObserveError> {
        if !path.ends_with(";csv") {
            return Err(unreachable(node));
        }
        let total = self.cluster.now().connections;
        let header = "# pxname,svname,scur,stot,status,check_status,check_code";
        let body = format!("{header}\npg,pg-1,0,0,UP,,\npg,BACKEND,0,{total},UP,,\n");
        Ok(Answer { status: 200, body, ..Answer::default() })
    }

    async fn send(&self, node: &str, call: &Call, limit: Duration) -> Result<Answer, Failure> {
        let id = call.path.rsplit('/').next().unwrap().parse().unwrap();
        let answer = self.process.lock().unwrap().request(id);
        let error = match timeout(limit, answer).await {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(_)) => unreachable(node),
            Err(_) => ObserveError::TimedOut { what: node.into(), ms: limit.as_millis() },
        };
        Err(Failure { error, was_connected: true })
    }

    async fn operate(
        &self,
        node: &str,
        operation: Operation,
        body: &Value,
        _: Duration,
    ) -> Result<Answer, ObserveError> {
        {
            let mut cluster = self.cluster.now();
            if cluster.down.contains(node) {
                return Err(unreachable(node));
            }
            if operation == Operation::Configure {
                cluster.is_synchronous = body["synchronous_mode"] == true;
            } else {
                let candidate = cluster.place(body["candidate"].as_str().unwrap()).unwrap();
                cluster.switch_over(candidate);
            }
        }
        sleep(Duration::from_secs(1)).await;
        Ok(Answer { status: 200, ..Answer::default() })
    }

    async fn dcs(&self, _: &str, key: &str) -> Result<(Option<DcsKey>, Vec<String>), ObserveError> {
        sleep(QUESTION_TIME).await;
        let cluster = self.cluster.now();
        if !cluster.has_store() {
            return Err(unreachable("the store"));
        }

        let member = key.strip_prefix("members/").and_then(|name| cluster.place(name));
        let data = match key {
            "leader" => cluster.holder.map(|place| cluster.servers[place].name.clone()),
            "config" => Some(cluster.design.dynamic_settings(cluster.is_synchronous).to_string()),
            _ => member.map(|place| json!({"xlog_location": cluster.servers[place].published}).to_string()),
        };
        Ok((data.map(|data| DcsKey { data, owner: 0 }), Vec::new()))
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

    async fn exec(&self, _: &str, _: &[String], _: GiveUp<'_>) -> Result<ProgramEnd, DeployError> {
        panic!("only tests on real servers use this")
    }

    async fn logs(&self, node: &str, part: LogPart, take: &mut LogSink<'_>) -> Result<u64, DeployError> {
        let cluster = self.cluster.now();
        let log = match cluster.place(node) {
            Some(place) => &cluster.servers[place].log,
            None if node == APPLICATION => &cluster.application_log,
            None => "",
        };
        let from = match part {
            LogPart::All => 0,
            LogPart::After(mark) => mark as usize,
            LogPart::Last(_) => log.len(),
        };
        let _ = take(&log.as_bytes()[from..]);
        Ok(log.len() as u64)
    }

    async fn status(&self, node: &str) -> Result<NodeStatus, DeployError> {
        if self.cluster.now().down.contains(node) {
            return Ok(NodeStatus::Stopped);
        }
        if node == APPLICATION {
            return Ok(self.process.lock().unwrap().status());
        }
        Ok(NodeStatus::Running { pid: 1, restarts: 0 })
    }

    async fn stop(&self, node: &str) -> Result<(), DeployError> {
        self.kill(node).await
    }

    async fn kill(&self, node: &str) -> Result<(), DeployError> {
        self.cluster.now().end_node(node);
        Ok(())
    }

    async fn start(&self, node: &str) -> Result<(), DeployError> {
        self.cluster.now().down.remove(node);
        if node == APPLICATION {
            let mut process = self.process.lock().unwrap();
            *process = Process::start(&self.program, &self.cluster, Some(&process));
        }
        Ok(())
    }

    fn lacks(&self, _: FaultKind) -> Option<Text> {
        None
    }

    async fn processes(&self, node: &str, _: ProcessGroup) -> Result<Processes, DeployError> {
        Ok(Processes { pids: vec![1], stopped: usize::from(self.cluster.now().hung.contains(node)) })
    }

    async fn signal_processes(&self, node: &str, _: ProcessGroup, signal: ProcessSignal) -> Result<(), DeployError> {
        let mut cluster = self.cluster.now();
        match signal {
            ProcessSignal::Kill => cluster.end_node(node),
            ProcessSignal::Stop => drop(cluster.hung.insert(node.to_owned())),
            ProcessSignal::Continue => drop(cluster.hung.remove(node)),
        }
        Ok(())
    }

    async fn set_network_rules(&self, rules: &[NetworkRule]) -> Result<Vec<NetworkRule>, DeployError> {
        self.cluster.now().cuts = rules.to_vec();
        Ok(rules.to_vec())
    }

    async fn network_rules(&self) -> Result<Vec<NetworkRule>, DeployError> {
        Ok(self.cluster.now().cuts.clone())
    }

    async fn trial(&self) -> Result<Box<dyn Trial>, Text> {
        Err("no copy".into())
    }

    async fn full_disk(&self) -> Option<Text> {
        None
    }

    async fn settled(&self, _: &Awaited) -> Option<Text> {
        std::future::pending().await
    }

    async fn dcs_role(&self, node: &str) -> Option<String> {
        (!self.cluster.now().down.contains(node)).then(|| "follower".to_owned())
    }
}
