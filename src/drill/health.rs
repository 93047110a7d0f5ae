//! Whether a cluster is healthy. The conditions are those with which the check `drill-fault` begins and ends each fault,
//! so a cluster that the plan accepts can pass.

use std::time::Duration;

use labrun_lab::expr::{self, Purpose};
use labrun_lab::model::StepCondition;
use labrun_lab::{Loaded, Text, locale, localized};
use labrun_observe::{ClusterView, Observer};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::lab::SpecialNodes;
use super::restore::PAUSE;
use super::{Cluster, Refusal};

/// How long a cluster is watched before it is refused. Its sources are not read at the same instant.
const PATIENCE: Duration = Duration::from_secs(4);
/// The same while a source does not answer in time, as in the check.
const PATIENCE_WITH_SILENCE: Duration = Duration::from_secs(30);
/// The longest delay of a standby that a drill waits for.
const LONGEST_DELAY_MS: u64 = 60_000;

/// The first condition that does not hold. `lab` is the lab of a drill.
pub(crate) fn judge(lab: &Loaded, nodes: &SpecialNodes, view: &ClusterView) -> Result<(), Refusal> {
    if !view.troubles.iter().all(|trouble| view.proxy_troubles.contains(trouble)) {
        return Err(Refusal::Unobserved(Text::join(&view.troubles, "; ").to_string().replace(char::is_control, " ")));
    }
    let context = json!({"cluster": view, "params": nodes});
    let steps = lab.lab.parts.iter().flat_map(|part| &part.checks).flat_map(|check| &check.check.steps);
    for condition in steps.take(1).flat_map(|step| &step.require) {
        let (holds, text, now) = match condition {
            StepCondition::Plain(holds) => (holds, None, None),
            StepCondition::Described(it) => (&it.holds, it.text(locale::lang()), it.now.as_deref()),
        };
        if !expr::holds(holds, &context, Purpose::Expect).is_ok_and(|truth| truth.holds) {
            let now = now.and_then(|now| expr::value(now, &context).ok()).unwrap_or_default();
            let now = now.as_array().into_iter().flatten().filter_map(Value::as_str);
            let now = now.collect::<Vec<_>>().join(", ");
            let now = if now.is_empty() { now } else { localized!("; сейчас: {now}", "; now: {now}") };
            return Err(Refusal::Unmet(format!("{}{now}", text.unwrap_or(holds)).replace(char::is_control, " ")));
        }
    }
    Ok(())
}

/// Refuses a cluster that is not healthy, and does not become so in a moment.
pub(crate) async fn check(lab: &Loaded, nodes: &SpecialNodes, observer: &Observer) -> Result<(), Refusal> {
    let started = Instant::now();
    loop {
        match judge(lab, nodes, &observer.look().await) {
            Err(Refusal::Unobserved(_)) if started.elapsed() < PATIENCE_WITH_SILENCE => tokio::time::sleep(PAUSE).await,
            Err(_) if started.elapsed() < PATIENCE => tokio::time::sleep(PAUSE).await,
            judged => return judged,
        }
    }
}

/// The members that are delayed on purpose, with their delays in seconds. `own_ms` is a member's
/// `recovery_min_apply_delay`.
pub(crate) fn delayed(cluster: &Cluster, own_ms: impl Fn(&str) -> u64) -> Result<Vec<(String, u64)>, Refusal> {
    let mut delayed = Vec::new();
    for member in &cluster.members {
        // A cascading standby gets a new timeline only when its upstream has it. The tags can form a circle.
        let chain = std::iter::successors(Some(member), |below| {
            cluster.members.iter().find(|above| below.tags["replicatefrom"] == above.name.as_str())
        });
        let ms = chain.take(cluster.members.len()).map(|it| own_ms(&it.name)).max().unwrap_or(0);
        match member.priority() {
            0 if ms > 0 => delayed.push((member.name.clone(), ms.div_ceil(1000))),
            _ if ms > LONGEST_DELAY_MS => return Err(Refusal::DelayedCandidate(member.name.clone(), ms / 1000)),
            _ => {}
        }
    }
    Ok(delayed)
}

#[cfg(test)]
mod tests {
    use labrun_observe::MemberView;

    use super::*;
    use crate::cluster::tests::cluster;
    use crate::lab::{DrillFault, Limits, lab};

    #[test]
    fn a_delayed_standby_only_has_to_run() {
        let why = |state: &str, timeline: u64, is_delayed: bool| {
            let nodes = SpecialNodes { delayed: Vec::from_iter(is_delayed.then(|| "b".into())), ..Default::default() };
            let members = [("a", "running", 2), ("b", state, timeline)].map(|(node, state, timeline)| MemberView {
                node: node.into(),
                state: state.into(),
                timeline: Some(timeline),
                ..Default::default()
            });
            let view = ClusterView {
                leader: Some("a".into()),
                timeline: Some(2),
                replicas: Vec::from_iter((state == "streaming").then(|| "b".into())),
                members: members.into(),
                ..Default::default()
            };
            let lab = lab(&[DrillFault::Kill], Limits::default(), &nodes).unwrap();
            judge(&lab, &nodes, &view).err().map(|refusal| refusal.to_string()).unwrap_or_default()
        };
        assert_eq!([why("streaming", 2, false), why("running", 1, true)], ["", ""]);
        assert!(why("running", 2, false).ends_with("is streaming; now: a running, b running"));
        assert!(why("streaming", 1, false).ends_with("timeline; now: a 2, b 1"));
        assert!(why("stopped", 1, true).contains("is running on every member"));
    }

    #[test]
    fn a_silent_store_does_not_mean_that_there_is_no_leader() {
        let (nodes, view) = (SpecialNodes::default(), ClusterView::assemble(Err("silence".into()), Vec::new(), None));
        let lab = lab(&[DrillFault::Kill], Limits::default(), &nodes).unwrap();
        assert_eq!(judge(&lab, &nodes, &view), Err(Refusal::Unobserved("silence".into())));
    }

    #[test]
    fn a_delay_is_inherited_and_a_long_one_needs_nofailover() {
        let of = |ms: u64, nofailover: bool| {
            let cluster = cluster(|c, _| {
                c["members"][1]["tags"] = json!({"nofailover": nofailover});
                c["members"][2]["tags"] = json!({"nofailover": nofailover, "replicatefrom": "b"});
            });
            delayed(&cluster, |name| if name == "b" { ms } else { 0 })
        };
        assert_eq!(of(90_000, true), Ok(vec![("b".into(), 90), ("c".into(), 90)]));
        assert_eq!(of(90_000, false), Err(Refusal::DelayedCandidate("b".into(), 90)));
        assert_eq!(of(1_000, false), Ok(Vec::new()));
    }
}
