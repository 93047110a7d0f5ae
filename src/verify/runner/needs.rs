//! Decides whether a part runs, from the results of the parts that it needs.

use std::collections::HashMap;

use indexmap::IndexSet;
use labrun_lab::model::{CheckLevel, Text};
use labrun_lab::{Lab, Part};
use labrun_observe::ClusterView;
use labrun_record::{CheckResult, PartResult, Verdict, texts};

/// Why the part is skipped: a part that it needs, directly or through others, did not pass.
pub(super) fn why_skipped(lab: &Lab, part: &Part, before: &[PartResult]) -> Option<Text> {
    let unmet = unmet(lab, part, before);
    let cause = unmet.iter().find(|needed| needed.verdict != Verdict::Skipped).or(unmet.first())?;
    Some(texts::skipped_for("часть", "part", &cause.id, cause.verdict))
}

/// Whether a part that would be skipped can be tested in any cluster that [`replicates`].
pub(super) fn needs_only_replication(lab: &Lab, part: &Part, before: &[PartResult]) -> bool {
    let is_harmless = |result: &CheckResult| {
        let check = lab.parts.iter().flat_map(|part| &part.checks).find(|check| check.id == result.id);
        let level = check.and_then(|check| check.check.level);
        result.verdict == Verdict::Pass || (result.verdict == Verdict::Fail && level == Some(CheckLevel::Readiness))
    };
    part.checks.iter().all(|check| check.check.level == Some(CheckLevel::Basic))
        && unmet(lab, part, before).iter().flat_map(|needed| &needed.checks).all(is_harmless)
}

/// Whether the leader is the only primary, and has a standby.
pub(super) fn replicates(view: &ClusterView) -> bool {
    let primaries = view.members.iter().filter(|member| member.primary).map(|member| &member.node);
    view.leader.is_some() && primaries.eq(&view.leader) && !view.replicas.is_empty()
}

/// The needed parts that did not pass, the nearest first.
fn unmet<'a>(lab: &Lab, part: &Part, before: &'a [PartResult]) -> Vec<&'a PartResult> {
    let failed = before.iter().filter(|result| result.verdict != Verdict::Pass);
    let failed: HashMap<_, _> = failed.map(|result| (&result.id, result)).collect();
    let (mut needs, mut next) = (IndexSet::<usize>::from_iter(part.needs.iter().copied()), 0);
    while let Some(need) = needs.get_index(next).copied() {
        needs.extend(&lab.parts[need].needs);
        next += 1;
    }
    needs.iter().filter_map(|need| failed.get(&lab.parts[*need].id).copied()).collect()
}

#[cfg(test)]
mod tests {
    use super::super::tests::{reference, verify, verify_for_points};
    use crate::Cancel;
    use crate::world::simulated::{Quirk, Simulated};
    use labrun_lab::model::Lang;
    use labrun_record::Run;
    use labrun_record::Verdict::{Fail, Pass, Skipped};

    async fn graded(quirks: &[Quirk]) -> Run {
        let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
        verify_for_points(&Simulated::new(&loaded, folder.path(), quirks), &loaded).await
    }

    #[tokio::test(start_paused = true)]
    async fn a_cluster_that_replicates_gets_the_points_of_the_parts_without_faults() {
        let run = graded(&[Quirk::LastingLeaderKey, Quirk::ProxyHasBoth]).await;
        assert_eq!(Vec::from_iter(run.parts.iter().map(|part| part.verdict)), [Fail, Pass, Fail, Skipped, Skipped]);
        assert_eq!(run.parts[2].reason, run.parts[2].checks[0].reason);
        let run = graded(&[Quirk::LastingLeaderKey]).await;
        assert_eq!(run.points, (2, 5));
        assert_eq!(run.parts[3].reason.as_ref().unwrap().get(Lang::En), "skipped because of part `setup`: fail");
    }

    #[tokio::test(start_paused = true)]
    async fn other_clusters_and_runs_without_a_mark_skip_all_parts() {
        let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
        let world = Simulated::new(&loaded, folder.path(), &[Quirk::LastingLeaderKey]);
        let plain = verify(&world, &loaded, None, Cancel::never()).await;
        for run in [plain, graded(&[Quirk::StandbyDown]).await, graded(&[Quirk::TwoPrimaries]).await] {
            assert!(run.parts[1..].iter().all(|part| part.verdict == Skipped));
        }
    }
}
