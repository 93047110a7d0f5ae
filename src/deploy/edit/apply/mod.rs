//! Carries out the steps of an edit.
//!
//! The state file first gets the list of steps. Its plan then changes node by node, so other commands can always reach the
//! nodes, and the next `deploy` can go on from any point.

mod agents;
mod leader;
mod nodes;
mod parameters;
mod pooler;
mod preflight;
mod reload;
mod reservation;
mod slots;
mod store;

use std::collections::BTreeSet;

use labrun_lab::{Text, text};
use labrun_operation::wait::{Answer, Unmet, until};
use labrun_topology::{NodePlan, Plan};

use super::restart::without_master_mode;
use super::settings::{in_order, members};
use super::{EditError, Restart, Step, Wanted};
use crate::backends::certificates;
use crate::nodes::watch::log_excerpt;
use crate::readiness::cluster::ready_limit;
use crate::readiness::completeness::command;
use crate::{DeployError, Deployment, Phase, Progress, state};

/// An edit in progress.
struct Editor<'a> {
    /// The deployment as it is now.
    now: Deployment,
    wanted: &'a Plan,
    progress: &'a dyn Progress,
    /// The nodes that were asked to read their files.
    reloaded: Vec<String>,
    /// The reasons and costs of the restarts.
    restarts: Vec<Restart>,
}

/// Returns the deployment with the wanted plan. Its cluster may not be ready yet.
pub async fn apply(wanted: &Wanted, progress: &dyn Progress) -> Result<Deployment, DeployError> {
    let mut editor = Editor {
        now: wanted.deployment.clone(),
        wanted: &wanted.plan,
        progress,
        reloaded: Vec::new(),
        restarts: wanted.edit.restarts.clone(),
    };
    editor.now.edits.unfinished = Some(wanted.edit.steps.clone());
    editor.preflight(wanted.deletes_data).await?;

    let (mut why, evidence) = match Box::pin(editor.run()).await {
        Ok(()) => return Ok(editor.now),
        Err(DeployError::NotUp { node, last_status, evidence, .. }) => (text!("{node}: {last_status}"), evidence),
        Err(DeployError::Edit(EditError::Failed { why, evidence, .. })) => (why, evidence),
        Err(error) => return Err(error),
    };
    if let Some(note) = editor.reservation_note() {
        why = text!("{why}\n{note}");
    }
    Err(EditError::Failed { why, evidence, command: command(&editor.now) }.into())
}

impl<'a> Editor<'a> {
    async fn run(&mut self) -> Result<(), DeployError> {
        self.begin()?;
        self.revive().await?;
        let (servers, others): (Vec<_>, Vec<_>) =
            in_order(self.wanted).partition(|node| node.service.member().is_some());
        // The old servers of a growing store restart only when the agents know the new ones.
        let stores =
            Vec::from_iter(others.iter().filter(|node| node.service.dcs().is_some() && !self.store_grows(node)));
        Box::pin(self.grow_stores()).await?;
        for node in stores {
            self.change(node).await?;
        }
        for node in &servers {
            if self.has(&Step::Reload { node: node.name.clone() }) {
                self.change(node).await?;
            }
        }
        for cluster in self.clusters() {
            self.configure(&cluster).await?;
            self.replace_access_rules(&cluster).await?;
            self.restart_members(&cluster).await?;
            self.activate_parameters(&cluster).await?;
            self.end_reservation(&cluster).await?;
        }
        // A new server can become the leader, and HAProxy in a container must be able to resolve its name.
        for node in self.with_needs(&servers) {
            self.change(node).await?;
        }
        for cluster in self.clusters() {
            self.replace_access_rules(&cluster).await?;
            self.settle_leader(&cluster).await?;
        }
        for node in others {
            self.change(node).await?;
        }
        self.remove_nodes().await?;
        self.publish_released_ports().await?;
        for cluster in self.clusters() {
            self.end_reservation(&cluster).await?;
            self.until_roles_follow(&cluster).await?;
            self.drop_slots_of_deleted(&cluster).await?;
        }
        self.finish().await
    }

    fn begin(&mut self) -> Result<(), DeployError> {
        certificates::remove_unused(&self.now.plan, &self.now.dir)?;
        let (plan, wanted) = (&mut self.now.plan, self.wanted);
        plan.images.retain(|old| wanted.images.iter().all(|new| new.name != old.name));
        plan.images.extend(wanted.images.iter().cloned());
        plan.certificates.clone_from(&wanted.certificates);
        plan.secrets.extend(wanted.secrets.iter().cloned());
        (self.now.phase, self.now.ready_after_ms) = (Phase::Deploying, None);
        state::write(&self.now)?;
        certificates::create(wanted, &self.now.dir)
    }

    async fn finish(&mut self) -> Result<(), DeployError> {
        for node in self.now.edits.retired.clone() {
            self.delete_if_asked(&node).await?;
        }
        self.now.adopt(self.wanted);
        self.now.edits.unfinished = None;
        self.now.edits.reserved_leaders.clear();
        state::write(&self.now)
    }

    /// The existing clusters that stay.
    fn clusters(&self) -> Vec<String> {
        let has_both =
            |cluster: &&str| [&self.now.plan, self.wanted].iter().all(|plan| !members(plan, cluster).is_empty());
        self.now.clusters().into_iter().filter(has_both).map(str::to_owned).collect()
    }

    /// These nodes and all that they need, in the order of their start.
    fn with_needs(&self, nodes: &[&'a NodePlan]) -> Vec<&'a NodePlan> {
        let mut names = BTreeSet::from_iter(nodes.iter().map(|node| &node.name));
        for node in Vec::from_iter(in_order(self.wanted)).into_iter().rev() {
            if names.contains(&node.name) {
                names.extend(&node.needs);
            }
        }
        in_order(self.wanted).filter(|node| names.contains(&node.name)).collect()
    }

    fn steps(&self) -> &[Step] {
        self.now.edits.unfinished.as_deref().unwrap_or_default()
    }

    fn has(&self, step: &Step) -> bool {
        self.steps().contains(step)
    }

    /// It is stored with the next [`Editor::record`].
    fn add_step(&mut self, step: Step) {
        if !self.has(&step) {
            self.now.edits.unfinished.get_or_insert_default().push(step);
        }
    }

    /// Stores the deployment without these steps.
    fn record(&mut self, done: &[Step]) -> Result<(), DeployError> {
        self.now.edits.unfinished.get_or_insert_default().retain(|step| !done.contains(step));
        state::write(&self.now)
    }

    /// Waits for a condition of a node. The error has that node's log.
    async fn wait<T, F>(&self, node: &str, condition: impl FnMut() -> F) -> Result<T, DeployError>
    where
        F: Future<Output = Answer<T, Text>>,
    {
        match until(ready_limit(&self.now), |reason, _| self.progress.waiting(&format!("{node}: {reason}")), condition)
            .await
        {
            Ok(value) => Ok(value),
            Err(Unmet::Never(why) | Unmet::TimedOut { last: why, .. }) => Err(self.failure(node, why).await),
        }
    }

    async fn failure(&self, node: &str, why: Text) -> DeployError {
        let evidence = log_excerpt(&*self.now.backend(), node).await;
        EditError::Failed { why: text!("{node}: {why}"), evidence, command: command(&self.now) }.into()
    }
}

impl Deployment {
    /// Takes a plan that needs no further steps. The nodes keep the commands with which they were started.
    pub(crate) fn adopt(&mut self, wanted: &Plan) {
        let mut plan = wanted.clone();
        for node in &mut plan.nodes {
            node.process = self.planned(&node.name).and_then(|old| old.process.clone()).or(without_master_mode(node));
        }
        self.nodes.sort_by_key(|node| plan.nodes.iter().position(|planned| planned.name == node.name));
        self.plan = plan;
    }
}
