//! Gives the leader's role back to the member that had it before the drill.

use std::time::Duration;

use labrun_lab::localized;
use serde_json::json;
use tokio::time::Instant;

use super::rest::{Api, ask_any, ask_members};
use super::{Cluster, DrillError, Refusal};

/// The time between two looks at a cluster.
pub(crate) const PAUSE: Duration = Duration::from_millis(500);

/// Whether an agent's answer says that a switchover takes longer than it waits, and goes on. The rest of the sentence depends
/// on the version.
pub(crate) fn is_unfinished(answer: &str) -> bool {
    answer.contains("status unknown")
}

/// How long a cluster may take for one change.
pub(crate) fn patience(cluster: &Cluster) -> Duration {
    let [ttl, loop_wait, _] = cluster.timings();
    Duration::from_secs(ttl + 3 * loop_wait + 30)
}

/// What it takes to restore a leader.
pub(crate) struct Restoration<'a> {
    pub apis: &'a [Api],
    pub before: &'a Cluster,
    pub original: &'a str,
    pub login: Option<&'a (String, String)>,
    pub patience: Duration,
    /// The leader of an unfinished switchover. It looks healthy during its checkpoint, but will not stay.
    pub leaving: Option<String>,
}

/// The cluster as the first member that answers sees it, with what every member says about itself.
pub(crate) async fn look(apis: &[Api], scope: &str) -> Result<Cluster, DrillError> {
    let mut cluster = ask_any(apis, scope).await?;
    if let Some(api) = apis.iter().find(|api| cluster.members.iter().all(|member| member.name != api.name)) {
        return Err(Refusal::Unhealthy(api.name.clone(), localized!("нет в списке узлов", "not listed")).into());
    }
    let api_of = |name: &str| apis.iter().find(|api| api.name == name).cloned();
    let ordered: Option<Vec<_>> = cluster.members.iter().map(|member| api_of(&member.name)).collect();
    ask_members(&mut cluster, &ordered.ok_or(Refusal::Changed)?).await?;
    Ok(cluster)
}

/// The leader and the member to promote on the way to `original`, or `None` if it leads. In synchronous mode, only a
/// synchronous standby can be promoted safely, and Patroni keeps the one it has. The way then leads through that one.
fn next_switchover(cluster: &Cluster, original: &str) -> Result<Option<(String, String)>, Refusal> {
    let (leader, candidates) = (cluster.steady_leader()?, cluster.candidates());
    if leader.name == original {
        return Ok(None);
    }
    let next = candidates.iter().find(|member| member.name == original).or(candidates.first());
    Ok(Some((leader.name.clone(), next.ok_or(Refusal::NoCandidate)?.name.clone())))
}

/// Switches over until `original` leads a healthy cluster. It never does so while the cluster is not healthy, and waits
/// for that at most `patience` each time. `tell` gets the name of each member that is promoted.
pub(crate) async fn restore_leader(
    Restoration { apis, before, original, login, patience, mut leaving }: Restoration<'_>,
    health: impl AsyncFn() -> Result<(), Refusal>,
    tell: impl Fn(&str),
) -> Result<(), DrillError> {
    let failed = |why: String| DrillError::NotRestored { leader: original.to_owned(), why };
    let [_, loop_wait, _] = before.timings();
    let (mut deadline, mut switchovers, mut detour_since) = (Instant::now() + patience, 0, None);
    loop {
        let (now, health) = tokio::join!(look(apis, &before.scope), health());
        let next = now.and_then(|now| Ok(next_switchover(&now, original).and_then(|next| health.map(|()| next))?));
        if let Ok(next) = &next {
            leaving.take_if(|member| member != next.as_ref().map_or(original, |(leader, _)| leader));
        }
        let why = match next {
            Ok(_) if leaving.is_some() => localized!(
                "начатое переключение ещё не сменило лидера",
                "a requested switchover has not changed the leader yet"
            ),
            Ok(None) => return Ok(()),
            // Somebody else has taken over.
            Err(DrillError::Refused(refusal @ (Refusal::Paused | Refusal::Scheduled(_)))) => {
                return Err(failed(refusal.to_string()));
            }
            Err(DrillError::Refused(refusal)) => refusal.to_string(),
            Err(error) => error.to_string(),
            Ok(Some((leader, candidate))) => {
                let not_chosen =
                    localized!("он не становится синхронной репликой", "it does not become a synchronous standby");
                // The leader may still be about to add it to its synchronous standbys.
                let is_early = candidate != original
                    && detour_since.get_or_insert_with(Instant::now).elapsed() <= Duration::from_secs(loop_wait + 1);
                match apis.iter().find(|api| api.name == leader).filter(|_| !is_early) {
                    None => not_chosen,
                    Some(_) if switchovers >= apis.len() => {
                        let why = localized!(
                            "не помогли переключения ({switchovers})",
                            "{switchovers} switchovers did not make it the leader"
                        );
                        return Err(failed(why));
                    }
                    Some(api) => {
                        tell(&candidate);
                        let sent =
                            api.switchover(json!({"leader": leader, "candidate": candidate}), login, patience).await;
                        // Patroni answers 412 if it has not begun; after any other answer the roles may change.
                        if !matches!(&sent, Ok(answer) if answer.status == 412) {
                            (deadline, switchovers, detour_since) = (Instant::now() + patience, switchovers + 1, None);
                        }
                        match sent {
                            Ok(answer) if answer.status == 200 => continue,
                            Ok(answer) => {
                                leaving = is_unfinished(&answer.body).then_some(leader);
                                tokio::time::sleep(Duration::from_secs(loop_wait.min(3))).await;
                                answer.body.trim().replace(char::is_control, " ").chars().take(200).collect()
                            }
                            Err(error @ DrillError::RestLogin { .. }) => return Err(failed(error.to_string())),
                            Err(error) => error.to_string(),
                        }
                    }
                }
            }
        };
        if Instant::now() >= deadline {
            return Err(failed(why));
        }
        tokio::time::sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;
    use crate::cluster::tests::cluster;
    use crate::rest::tests::server;

    #[test]
    fn the_way_back_leads_through_the_synchronous_standby() {
        let next = |cluster: &Cluster, original| next_switchover(cluster, original).unwrap().map(|(_, next)| next);
        let asynchronous = cluster(|_, _| {});
        assert_eq!((next(&asynchronous, "a"), next(&asynchronous, "c")), (None, Some("c".into())));
        let synchronous = cluster(|c, config| {
            (config["synchronous_mode"], c["members"][1]["role"]) = (true.into(), "sync_standby".into());
        });
        assert_eq!(next(&synchronous, "c"), Some("b".into()));
    }

    /// Restores `a` in a cluster that `b` leads, and returns whether there was a switchover.
    async fn restored(health: Result<(), Refusal>, leaving: Option<&str>) -> (Result<(), DrillError>, bool) {
        let switched = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&switched);
        let api = server(move |sent| {
            seen.fetch_or(sent.contains(r#"{"leader":"b","candidate":"a"}"#), Ordering::Relaxed);
            let (leader, standby) = if seen.load(Ordering::Relaxed) { ("a", "b") } else { ("b", "a") };
            let members = json!([{"name": leader, "role": "leader", "state": "running"},
                                 {"name": standby, "role": "replica", "state": "streaming"}]);
            (200, json!({"patroni": {"scope": "shop"}, "members": members}))
        });
        let api = api.await;
        let apis = [api.clone(), Api { name: "b".into(), ..api }];
        let (before, patience, leaving) = (&cluster(|_, _| {}), Duration::from_secs(1), leaving.map(str::to_owned));
        let restoration = Restoration { apis: &apis, before, original: "a", login: None, patience, leaving };
        let result = restore_leader(restoration, async || health.clone(), |_| {}).await;
        (result, switched.load(Ordering::Relaxed))
    }

    #[tokio::test]
    async fn the_leader_is_restored_only_in_a_healthy_cluster() {
        assert!(matches!(restored(Ok(()), None).await, (Ok(()), true)));
        assert!(matches!(restored(Err(Refusal::NoLeader), None).await, (Err(DrillError::NotRestored { .. }), false)));
    }

    #[tokio::test]
    async fn an_unfinished_switchover_is_awaited() {
        assert!(matches!(restored(Ok(()), Some("a")).await, (Ok(()), true)));
        assert!(matches!(restored(Ok(()), Some("b")).await, (Err(DrillError::NotRestored { .. }), false)));
    }
}
