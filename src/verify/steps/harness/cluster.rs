//! The cluster between two faults: whether it is ready, why it is not, and which node leads.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Harness;
use crate::steps::{Trouble, operate};
use labrun_deploy::Concern;
use labrun_lab::design::refused_standbys;
use labrun_lab::model::{Budget, OperateStep, Operation};
use labrun_lab::{Text, text};
use labrun_observe::{ClusterView, not_ready};
use labrun_topology::Service;

impl Harness<'_> {
    /// Whether this HAProxy has decided about each of its servers.
    pub async fn is_settled(&self, proxy: &str) -> bool {
        let Ok(view) = self.env.world.statistics(proxy).await else { return false };
        view.servers.iter().chain(view.ports.values().flat_map(|pool| &pool.servers)).all(|server| server.is_settled())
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

    /// The error is what the cluster still lacks.
    pub async fn until_ready(&self) -> Result<ClusterView, Text> {
        let status = text!("ожидание готовности кластера", "waiting until the cluster is ready");
        let mut wait = self.wait(self.limit(Budget::Rejoin).max(self.health_check_limit()));
        while let Some(why) = self.unready_reason().await {
            if !wait.again(&status).await {
                return Err(why);
            }
        }
        Ok(self.env.world.cluster().await)
    }

    /// The same before a fault, which cannot be tried otherwise.
    pub async fn until_ready_for_fault(&self) -> Result<ClusterView, Trouble> {
        let ready = self.until_ready().await;
        ready.map_err(|why| Trouble::NotThere(text!("кластер не готов: {why}", "the cluster is not ready: {why}")))
    }

    /// The same after a fault was undone. The error is the cause, if the nodes show one.
    pub async fn until_all_are_back(&self) -> Result<(), Text> {
        let Err(symptom) = self.until_ready().await else { return Ok(()) };
        if let Some(cause) = self.diagnosis().await {
            return Err(cause);
        }

        // The fault has been over for long, so whatever `deploy` would say of these nodes holds.
        match self.env.world.diagnose(&Concern::default()).await {
            Some(cause) => Err(text!("{symptom}; {}", cause.brief_with_remedy())),
            None => Err(symptom),
        }
    }

    /// The cause that the nodes and their logs show, as for a check that has failed.
    pub async fn diagnosis(&self) -> Option<Text> {
        let faulted = self.env.faults.in_effect().iter().flat_map(|fault| fault.spec().nodes.clone()).collect();
        let follows_fault = !self.env.faults.injected().is_empty();
        let concern = Concern { node: None, uses_proxy: false, follows_fault, faulted };
        let found = self.env.world.diagnose(&concern).await?.brief_with_remedy();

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

    pub async fn move_leader(&self, to: &String) -> Result<(), Text> {
        let limit = self.limit(Budget::Failover);
        let status = text!("лидером становится {to}", "making {to} the leader");
        let mut wait = self.wait(limit);
        while let Err(why) = self.try_switchover(to, limit).await {
            if !wait.again(&status).await {
                return Err(text!(
                    "не удалось сделать {to} лидером: {why}",
                    "{to} could not be made the leader: {why}"
                ));
            }
        }
        Ok(())
    }

    async fn try_switchover(&self, to: &String, limit: Duration) -> Result<(), Text> {
        let view = self.env.world.cluster().await;
        if view.members.iter().any(|member| member.primary && member.node == *to) {
            return Ok(());
        }
        let candidates = if view.synchronous { &view.sync_standbys } else { &view.replicas };
        if !candidates.contains(to) {
            return Err(text!("он не готов принять роль", "it is not ready to take over"));
        }

        let step = OperateStep {
            operation: Operation::Switchover,
            on: "leader".to_owned(),
            to: Some(to.clone()),
            set: None,
            expect_status: None,
        };
        let began_ms = self.env.recorder.now_ms();
        let seen =
            Box::pin(operate::run(&step, &BTreeSet::new(), self.env, limit)).await.map_err(Trouble::into_text)?;
        if let Some(unmet) = seen.unmet {
            return Err(unmet.text());
        }
        self.observed(began_ms, seen.observation);
        Ok(())
    }
}
