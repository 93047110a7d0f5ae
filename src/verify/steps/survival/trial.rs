//! What all phases of a case need: waits, faults, evidence, and the diagnosis.

use std::time::Duration;

use tokio::time::Instant;

use super::plan::Planned;
use crate::deadlines::{allowed, millis};
use crate::steps::{ActionResult, Attempt, StepEnv, Trouble};
use labrun_deploy::Concern;
use labrun_lab::design::{Design, refused_standbys};
use labrun_lab::model::{Budget, Deadline, FaultKind, FaultStep, SurvivalOptions};
use labrun_lab::{Text, text};
use labrun_observe::{ClusterView, not_ready};
use labrun_record::Event;
use labrun_record::survival::Clients;
use labrun_topology::{Service, Timing};

pub(super) const LOOK_EVERY: Duration = Duration::from_millis(100);

/// What all cases of a step share.
#[derive(Clone, Copy)]
pub(super) struct Setup<'a> {
    pub env: &'a StepEnv<'a>,
    pub design: &'a Design,
    pub timing: &'a Timing,
    pub options: &'a SurvivalOptions,
    pub clients: &'a Clients,
}

impl<'a> Setup<'a> {
    pub fn trial(self, planned: &'a Planned, label: Text) -> Trial<'a> {
        let Setup { env, design, timing, options, clients } = self;
        Trial { env, design, timing, options, clients, planned, label }
    }
}

/// The test of one case.
pub(super) struct Trial<'a> {
    pub env: &'a StepEnv<'a>,
    pub design: &'a Design,
    pub timing: &'a Timing,
    pub options: &'a SurvivalOptions,
    pub clients: &'a Clients,
    pub planned: &'a Planned,
    /// Its number and its title, for the terminal.
    pub label: Text,
}

impl Trial<'_> {
    pub fn limit(&self, budget: Budget) -> Duration {
        allowed(Deadline::Budget(budget), self.timing).time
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
        let (fact, seen) = self.record(self.env.faults.inject(&FaultStep::on_nodes(kind, nodes), self.env)).await?;
        seen.unmet.map_or(Ok(fact), |unmet| Err(Trouble::NotThere(unmet.text())))
    }
}
