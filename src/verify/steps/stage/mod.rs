//! What the steps that try one fault after another have in common: waits, faults, evidence, and the diagnosis.

mod outside;

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::json;
use tokio::time::Instant;

pub(super) use self::outside::Outside;
use super::{ActionResult, Attempt, StepEnv, Trouble, operate};
use crate::deadlines::{allowed, millis};
use crate::workload::GIVE_UP;
use labrun_deploy::Concern;
use labrun_lab::design::routes::Goal;
use labrun_lab::design::{Design, refused_standbys};
use labrun_lab::model::{Budget, Deadline, FaultKind, FaultStep};
use labrun_lab::results::survival::Clients;
use labrun_lab::{Text, text};
use labrun_observe::{ClusterView, not_ready};
use labrun_record::Event;
use labrun_topology::{Service, Timing};

pub(super) const LOOK_EVERY: Duration = Duration::from_millis(100);
/// PgBouncer's default `server_login_retry`.
const POOLER_RETRY: Duration = Duration::from_secs(15);

/// The surroundings of one case.
pub(super) struct Stage<'a> {
    pub env: &'a StepEnv<'a>,
    pub timing: &'a Timing,
    /// The number and the title of the case, for the terminal.
    pub label: Text,
}

impl Stage<'_> {
    pub fn limit(&self, budget: Budget) -> Duration {
        allowed(Deadline::Budget(budget), self.timing).time
    }

    /// The longest time until clients reach a new leader.
    pub fn routing_limit(&self) -> Duration {
        self.limit(Budget::Proxy) + self.env.world.deployment().pooler().map_or(Duration::ZERO, |_| POOLER_RETRY)
    }

    pub fn show_progress(&self, status: &Text, waited: Duration, limit: Duration) {
        let not_yet = text!("{}: {status}", self.label);
        let scope = self.env.scope_name.to_owned();
        self.env.recorder.publish(Event::Waiting {
            scope,
            not_yet,
            waited_ms: millis(waited),
            deadline_ms: millis(limit),
        });
    }

    /// Waits until `missing` returns nothing. The error is its last answer.
    pub async fn wait<F>(&self, status: &Text, limit: Duration, mut missing: impl FnMut() -> F) -> Result<(), Text>
    where
        F: Future<Output = Option<Text>>,
    {
        let began = Instant::now();
        let mut shown_s = None;
        while let Some(why) = missing().await {
            let waited = began.elapsed();
            if waited >= limit {
                return Err(why);
            }
            if shown_s.replace(waited.as_secs()) != Some(waited.as_secs()) {
                self.show_progress(status, waited, limit);
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
        Ok(())
    }

    /// Lets time itself pass.
    pub async fn let_pass(&self, status: &Text, time: Duration) {
        let _ = self.wait(status, time, || async { Some(Text::default()) }).await;
    }

    /// Whether this HAProxy has decided about each of its servers.
    pub async fn is_settled(&self, proxy: &str) -> bool {
        let Ok(view) = self.env.world.statistics(proxy).await else { return false };
        view.servers.iter().chain(view.ports.values().flat_map(|pool| &pool.servers)).all(|server| server.is_settled())
    }

    /// The cause that the nodes and their logs show, as for a check that has failed.
    pub async fn diagnosis(&self) -> Option<Text> {
        let faulted = self.env.faults.in_effect().iter().flat_map(|fault| fault.spec().nodes.clone()).collect();
        let follows_fault = !self.env.faults.injected().is_empty();
        let concern = Concern { node: None, uses_proxy: false, follows_fault, faulted };
        let found = self.env.world.diagnose(&concern).await?.brief();

        // The error names the leader only by its address.
        if found.en().contains("no pg_hba.conf entry for replication connection")
            && let Some(leader) = self.env.world.cluster().await.leader
        {
            let (reason, remedy) = refused_standbys(&leader);
            return Some(text!("{reason} ({found}); {remedy}"));
        }
        Some(found)
    }

    pub async fn with_diagnosis(&self, symptom: Text) -> Text {
        match self.diagnosis().await {
            Some(cause) => text!("{symptom}; {cause}"),
            None => symptom,
        }
    }

    pub async fn unready_reason(&self) -> Option<Text> {
        let world = self.env.world;
        let deployment = world.deployment();
        for scope in deployment.clusters() {
            if let Some(found) = not_ready(&world.cluster_of(scope).await, None) {
                return Some(found.why);
            }
        }
        for node in &deployment.nodes {
            let is_ready = match node.service {
                Service::Zookeeper { .. } | Service::Etcd { .. } => world.dcs_role(&node.name).await.is_some(),
                Service::Haproxy { .. } if node.side.is_some() => self.is_settled(&node.name).await,
                _ => true,
            };
            if !is_ready {
                return Some(text!("{} не готов", "{} is not ready", node.name));
            }
        }
        None
    }

    pub async fn until_ready(&self) -> Result<ClusterView, Text> {
        let status = text!("ожидание готовности кластера", "waiting until the cluster is ready");
        self.wait(&status, self.limit(Budget::Rejoin), || self.unready_reason()).await?;
        Ok(self.env.world.cluster().await)
    }

    /// Stores the observation of an action as a fact, and returns the fact's id, too.
    pub async fn record(&self, action: impl Future<Output = Attempt>) -> Result<(String, ActionResult), Trouble> {
        let began_ms = self.env.recorder.now_ms();
        let seen = Box::pin(action).await?;
        Ok((self.env.recorder.observed(self.env.scope_name, began_ms, seen.observation.clone()), seen))
    }

    pub async fn inject(&self, kind: FaultKind, nodes: &[String]) -> Result<String, Trouble> {
        self.inject_step(&FaultStep::on_nodes(kind, nodes)).await
    }

    pub async fn inject_step(&self, step: &FaultStep) -> Result<String, Trouble> {
        let (fact, seen) = self.record(self.env.faults.inject(step, self.env)).await?;
        seen.unmet.map_or(Ok(fact), |unmet| Err(Trouble::NotThere(unmet.text())))
    }

    pub async fn move_leader(&self, to: &String) -> Result<(), Text> {
        let limit = self.limit(Budget::Failover);
        let missing = || async {
            let view = self.env.world.cluster().await;
            if view.members.iter().any(|member| member.primary && member.node == *to) {
                return None;
            }
            let candidates = if view.synchronous { &view.sync_standbys } else { &view.replicas };
            if !candidates.contains(to) {
                return Some(text!("он не готов принять роль", "it is not ready to take over"));
            }

            let step = match serde_json::from_value(json!({"do": "switchover", "on": "leader", "to": to})) {
                Ok(step) => step,
                Err(error) => return Some(Text::of(error)),
            };
            let began_ms = self.env.recorder.now_ms();
            match Box::pin(operate::run(&step, &BTreeSet::new(), self.env, limit)).await {
                Ok(seen) if seen.unmet.is_some() => seen.unmet.map(|unmet| unmet.text()),
                Ok(seen) => {
                    self.env.recorder.observed(self.env.scope_name, began_ms, seen.observation);
                    None
                }
                Err(trouble) => Some(Trouble::into_text(trouble)),
            }
        };
        let moved = self.wait(&text!("лидером становится {to}", "making {to} the leader"), limit, missing).await;
        moved.map_err(|why| text!("не удалось сделать {to} лидером: {why}", "{to} could not be made the leader: {why}"))
    }
}

/// Where the clients connect in order to write.
pub(super) fn clients(design: &Design, env: &StepEnv<'_>) -> Clients {
    // labrun cannot reach every port of an attached cluster.
    let deployment = env.world.deployment();
    let mut routes = design.routes.for_writes();
    routes.retain(|route| deployment.node(&route.at).is_some() || deployment.entry_point(&route.at).is_ok());

    let addresses = match routes.is_empty() {
        true => deployment.members_of(&deployment.plan.scope).map(|node| node.name.clone()).collect(),
        false => routes.iter().map(|route| route.at.clone()).collect(),
    };
    let must_find_leader = routes.is_empty() || routes.iter().any(|route| route.goal != Goal::Leader);
    Clients { addresses, must_find_leader, give_up_ms: millis(GIVE_UP) }
}

pub(super) fn announce(text: Text, env: &StepEnv<'_>) {
    env.recorder.publish(Event::Progress { scope: env.scope_name.to_owned(), text });
}
