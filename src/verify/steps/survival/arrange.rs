//! Gives the nodes the roles of a case: its leader, and synchronous standbys among the nodes that are about to be lost.

use super::Trial;
use crate::steps::Trouble;
use labrun_lab::model::{Budget, FaultKind};
use labrun_lab::{Text, text};
use labrun_observe::ClusterView;

impl Trial<'_> {
    pub(super) async fn arrange_roles(&self) -> Result<(), Trouble> {
        let mut view = self.until_ready_for_fault().await?;

        let leader = &self.planned.leader;
        if view.leader.as_ref() != Some(leader) {
            self.make_leader(leader, &view).await?;
            if let Some(old_leader) = &view.leader {
                self.until_writes_leave(old_leader).await;
            }
            view = self.until_ready_for_fault().await?;
        }

        if self.planned.lacks_sync_standby(&view, &self.design) {
            self.without(&rivals(&view, &self.planned.group.nodes), self.until_synchronous()).await?;
            self.until_ready_for_fault().await?;
        }
        Ok(())
    }

    pub(super) async fn make_leader(&self, node: &String, view: &ClusterView) -> Result<(), Trouble> {
        let way = view.leader.as_ref().and_then(|from| self.design.switchovers(from, node));
        if let Some([between, _]) = way.as_deref() {
            self.switch_over(between, view).await?;
            return self.switch_over(node, &self.until_ready_for_fault().await?).await;
        }
        self.switch_over(node, view).await
    }

    async fn switch_over(&self, node: &String, view: &ClusterView) -> Result<(), Trouble> {
        // In synchronous mode, only a standby in the sync key can take over.
        let is_candidate = !view.synchronous || view.sync_standbys.contains(node);
        let stopped = if is_candidate { Vec::new() } else { rivals(view, std::slice::from_ref(node)) };
        self.without(&stopped, self.move_leader(node)).await
    }

    async fn until_synchronous(&self) -> Result<(), Text> {
        let status = text!("сюда переносится синхронная реплика", "moving the synchronous standby here");
        let mut wait = self.wait(self.limit(Budget::Failover));
        while self.planned.lacks_sync_standby(&self.env.world.cluster().await, &self.design) {
            if !wait.again(&status).await {
                return Err(text!(
                    "здешняя реплика не стала синхронной",
                    "the standby here did not become synchronous"
                ));
            }
        }
        Ok(())
    }

    /// Stops these standbys for a while. Unlike a change of settings, this is in the journal, and is undone in any case.
    async fn without(&self, standbys: &[String], work: impl Future<Output = Result<(), Text>>) -> Result<(), Trouble> {
        if standbys.is_empty() {
            return work.await.map_err(Trouble::NotThere);
        }
        self.inject(FaultKind::Stop, standbys).await?;
        let done = work.await;
        self.inject(FaultKind::Start, standbys).await?;
        self.until_checked_again(standbys).await;
        done.map_err(Trouble::NotThere)
    }
}

/// The standbys that could keep those `inside` out of the sync key.
fn rivals(view: &ClusterView, inside: &[String]) -> Vec<String> {
    view.replicas.iter().filter(|node| !inside.contains(node)).cloned().collect()
}
