//! Undoes the faults of a check that has ended early, so that they do not decide the later checks of a graded project.

use std::time::Duration;

use super::ActiveRun;
use crate::attempt::target;
use crate::deadlines::allowed;
use labrun_lab::model::{Budget, Deadline};
use labrun_observe::ClusterView;
use labrun_record::Run;

const PAUSE: Duration = Duration::from_millis(500);

impl ActiveRun<'_> {
    /// `earlier` is the number of faults before the check. Those stay in effect, because the lab may rely on them.
    pub(super) async fn recover(&self, earlier: usize, run: &mut Run) {
        let undone = self.faults.undo_since(earlier, self.world).await;
        let (has_undone, deployment) = (!undone.is_empty(), self.world.deployment());
        self.note_failures(undone, run);
        if !has_undone || !deployment.has_postgres() || deployment.is_plain() || !self.faults.in_effect().is_empty() {
            return;
        }
        let formed = async {
            while !target::view(None, self.world).await.is_ok_and(|view| has_formed(&view)) {
                tokio::time::sleep(PAUSE).await;
            }
        };
        // If it does not form again, the next check says so.
        let limit = allowed(Deadline::Budget(Budget::Failover), deployment.timing()).time;
        tokio::select! {
            _ = tokio::time::timeout(limit, formed) => {}
            () = self.cancel.cancelled() => {}
        }
    }
}

fn has_formed(view: &ClusterView) -> bool {
    let works = |member: &labrun_observe::MemberView| member.primary || member.state == "streaming";
    view.dcs_seen && view.leader.is_some() && view.disagreements.is_empty() && view.members.iter().all(works)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use labrun_record::Verdict::{Fail, Pass};
    use serde_json::json;

    use super::super::tests::{reference, verify, verify_for_points};
    use crate::Cancel;
    use crate::world::simulated::Simulated;

    #[tokio::test(start_paused = true)]
    async fn the_fault_of_a_failed_check_does_not_cost_the_next_one() {
        let (mut loaded, folder) = (reference(), tempfile::tempdir().unwrap());
        let has_standby = json!({"cluster": {}, "expect": ["'pg-slave' in cluster.replicas"]});
        let steps = [json!([{"fault": {"do": "stop", "on": "pg-slave"}}, has_standby]), json!([has_standby])];
        loaded.lab.parts.truncate(2);
        for (part, steps) in loaded.lab.parts.iter_mut().zip(steps) {
            part.needs.clear();
            let check = Arc::make_mut(&mut part.checks[0].check);
            (check.steps, check.finally) = (serde_json::from_value(steps).unwrap(), Vec::new());
        }
        let world = || Simulated::new(&loaded, folder.path(), &[]);
        let graded = verify_for_points(&world(), &loaded).await;
        let plain = verify(&world(), &loaded, None, Cancel::never()).await;
        assert_eq!([graded.parts[0].verdict, graded.parts[1].verdict, plain.parts[1].verdict], [Fail, Pass, Fail]);
    }
}
