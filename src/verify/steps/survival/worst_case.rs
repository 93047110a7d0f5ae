//! Moves the leader, and the synchronous standbys if possible, to the nodes that are about to be lost.

use std::collections::BTreeSet;

use serde_json::json;

use super::Trial;
use crate::steps::{Trouble, operate};
use labrun_lab::model::{Budget, FaultKind};
use labrun_lab::places::{Group, GroupKind};
use labrun_lab::{Text, text};
use labrun_observe::ClusterView;

/// Orders the remaining tests: hosts before zones, and first the one that needs no switchover.
pub(super) fn effort(group: &Group, view: &ClusterView) -> [bool; 3] {
    let lacks = |nodes: &[String]| !nodes.iter().any(|node| group.has(node));
    [group.kind == GroupKind::Zone, lacks(view.leader.as_slice()), lacks(&view.sync_standbys)]
}

impl Trial<'_> {
    pub(super) async fn arrange_worst_case(&self) -> Result<(), Trouble> {
        let unready = |why| Trouble::NotThere(text!("кластер не готов: {why}", "the cluster is not ready: {why}"));
        let mut view = self.until_ready().await.map_err(unready)?;
        let inside = self.design.possible_leaders(self.group);
        if inside.is_empty() {
            return Ok(());
        }
        if !view.leader.as_ref().is_some_and(|leader| self.group.has(leader)) {
            let has_candidate = !view.synchronous || view.sync_standbys.iter().any(|node| inside.contains(node));
            let stopped = if has_candidate { Vec::new() } else { rivals(&view, &inside) };
            self.without(&stopped, self.move_leader(&inside)).await?;
            view = self.until_ready().await.map_err(unready)?;
        }
        let count_inside = |standbys: &[String]| standbys.iter().filter(|node| inside.contains(node)).count();
        let wanted = count_inside(&self.design.worst_roles(self.group).sync_standbys);
        if count_inside(&view.sync_standbys) < wanted {
            let status = text!("сюда переносится синхронная реплика", "moving the synchronous standby here");
            let missing = || async {
                let why = text!(
                    "не удалось сделать синхронной реплику рядом с лидером",
                    "the standby beside the leader did not become synchronous"
                );
                (count_inside(&self.env.world.cluster().await.sync_standbys) < wanted).then_some(why)
            };
            self.without(&rivals(&view, &inside), self.wait(&status, self.limit(Budget::Failover), missing)).await?;
            self.until_ready().await.map_err(unready)?;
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
        done.map_err(Trouble::NotThere)
    }

    async fn move_leader(&self, inside: &[String]) -> Result<(), Text> {
        let limit = self.limit(Budget::Failover);
        let missing = || async {
            let view = self.env.world.cluster().await;
            if view.members.iter().any(|member| member.primary && inside.contains(&member.node)) {
                return None;
            }
            let candidates = if view.synchronous { &view.sync_standbys } else { &view.replicas };
            let Some(to) = candidates.iter().find(|node| inside.contains(node)) else {
                return Some(text!("здесь нет реплики, готовой принять роль", "no standby here is ready to take over"));
            };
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
        let moved = self.wait(&text!("сюда переносится лидер", "moving the leader here"), limit, missing).await;
        moved.map_err(|why| {
            text!("не удалось перенести сюда лидера: {why}", "the leader could not be moved here: {why}")
        })
    }
}

/// The standbys that could keep those `inside` out of the sync key.
fn rivals(view: &ClusterView, inside: &[String]) -> Vec<String> {
    view.replicas.iter().filter(|node| !inside.contains(node)).cloned().collect()
}
