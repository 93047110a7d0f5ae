//! Kills each host and each zone in turn while clients write, and records what the cluster survives.

mod loss;
mod verdict;
mod worst_case;

use std::time::Duration;

use serde_json::json;
use tokio::time::Instant;

use super::{ActionResult, Attempt, Reply, StepEnv, Trouble};
use crate::Observation;
use crate::deadlines::{allowed, millis};
use labrun_lab::design::Design;
use labrun_lab::model::{Budget, Deadline, FaultKind, FaultStep, Lang, SurvivalStep};
use labrun_lab::places::Group;
use labrun_lab::{Text, text};
use labrun_observe::{ClusterView, not_ready};
use labrun_record::survival::{self, Loss, Outcome};
use labrun_record::{Event, Source};
use labrun_topology::{Service, Timing};

const LOOK_EVERY: Duration = Duration::from_millis(200);

/// The test of one host or zone.
struct Trial<'a> {
    env: &'a StepEnv<'a>,
    design: &'a Design,
    timing: &'a Timing,
    group: &'a Group,
    /// Its number, and the number of all.
    position: (usize, usize),
}

pub(super) async fn run(step: &SurvivalStep, env: &StepEnv<'_>) -> Attempt {
    let (tolerated, deployment) = (step.tolerated(&env.context())?, env.world.deployment());
    let topology =
        env.topology.ok_or_else(|| Trouble::NoValue(text!("топология неизвестна", "the topology is unknown")))?;
    // Earlier steps and `labrun config` can have changed the settings.
    let stored = env.world.dcs(&deployment.plan.scope, "config").await.ok().and_then(|(key, _)| Some(key?.value()));
    let (design, mut timing) = (Design::of(topology, stored.as_ref()), deployment.timing().clone());
    timing.ttl_ms =
        timing.ttl_ms.max(stored.as_ref().and_then(|it| it["ttl"].as_u64()).unwrap_or(0).saturating_mul(1000));
    let mut groups = deployment.plan.groups();
    groups.retain(|group| !group.nodes.iter().all(|node| deployment.plan.clients.contains(node)));
    let mut losses = Vec::from_iter(groups.iter().map(Loss::untested));
    let mut remaining = Vec::from_iter(0..groups.len());
    while !remaining.is_empty() {
        let view = env.world.cluster().await;
        remaining.sort_by_key(|index| worst_case::effort(&groups[*index], &view));
        let index = remaining.remove(0);
        let (group, position) = (&groups[index], (groups.len() - remaining.len(), groups.len()));
        // A zone with one host is the same loss.
        if let Some(same) = losses.iter().find(|it| it.group.nodes == group.nodes && it.outcome == Outcome::Survived) {
            losses[index] = Loss { group: group.clone(), ..same.clone() };
            continue;
        }
        let trial = Trial { env, design: &design, timing: &timing, group, position };
        match Box::pin(trial.run(&mut losses[index])).await {
            Ok(()) => {}
            Err(Trouble::NotThere(why) | Trouble::NoValue(why)) => losses[index].reasons.push(why),
            Err(trouble) => return Err(trouble),
        }
        let has_trouble = losses[index].lost_count.is_none() || !losses[index].violations.is_empty();
        if has_trouble && trial.unready_reason().await.is_some() {
            break;
        }
    }
    let fatal =
        Vec::from_iter(losses.iter().filter(|loss| loss.outcome == Outcome::Fatal).map(|loss| &loss.group.name));
    let observation = Observation {
        node: None,
        role: None,
        source: Source::Step { action: survival::ACTION.to_owned(), command: None },
        output: survival::table(&losses, Lang::En).trim_end().to_owned(),
        value: json!({"losses": losses, "fatal": fatal, "tolerated": tolerated}),
    };
    Ok(ActionResult {
        reply: Reply::Answer,
        observation,
        unmet: verdict::unmet(&losses, &tolerated),
        caveat: None,
        answer: None,
    })
}

impl Trial<'_> {
    fn limit(&self, budget: Budget) -> Duration {
        allowed(Deadline::Budget(budget), self.timing).time
    }

    fn show_progress(&self, status: &Text, waited: Duration, limit: Duration) {
        let (title, (number, count)) = (self.group.title(), self.position);
        let not_yet = text!("{title} ({number} из {count}): {status}", "{title} ({number} of {count}): {status}");
        let scope = self.env.scope_name.to_owned();
        self.env.recorder.publish(Event::Waiting {
            scope,
            not_yet,
            waited_ms: millis(waited),
            deadline_ms: millis(limit),
        });
    }

    /// Waits until `missing` returns nothing. The error is its last answer.
    async fn wait<F>(&self, status: &Text, limit: Duration, mut missing: impl FnMut() -> F) -> Result<(), Text>
    where
        F: Future<Output = Option<Text>>,
    {
        let (began, mut shown_s) = (Instant::now(), None);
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

    /// The next loss must not add to what the former one has left.
    async fn unready_reason(&self) -> Option<Text> {
        let (world, deployment) = (self.env.world, self.env.world.deployment());
        for scope in deployment.clusters() {
            if let Some(found) = not_ready(&world.cluster_of(scope).await, None) {
                return Some(found.why);
            }
        }
        for node in &deployment.nodes {
            let is_ready = match node.service {
                Service::Zookeeper { .. } | Service::Etcd { .. } => world.dcs_role(&node.name).await.is_some(),
                Service::Haproxy { .. } if node.side.is_some() => {
                    world.statistics(&node.name).await.is_ok_and(|view| view.servers.iter().all(|it| it.is_settled()))
                }
                _ => true,
            };
            if !is_ready {
                return Some(text!("{} не готов", "{} is not ready", node.name));
            }
        }
        None
    }

    async fn until_ready(&self) -> Result<ClusterView, Text> {
        let status = text!("ожидание готовности кластера", "waiting until the cluster is ready");
        self.wait(&status, self.limit(Budget::Rejoin), || self.unready_reason()).await?;
        Ok(self.env.world.cluster().await)
    }

    /// Stores the observation of an action as a fact, and returns the fact's id, too.
    async fn record(&self, action: impl Future<Output = Attempt>) -> Result<(String, ActionResult), Trouble> {
        let began_ms = self.env.recorder.now_ms();
        let seen = Box::pin(action).await?;
        Ok((self.env.recorder.observed(self.env.scope_name, began_ms, seen.observation.clone()), seen))
    }

    async fn inject(&self, kind: FaultKind, nodes: &[String]) -> Result<String, Trouble> {
        let (fact, seen) = self.record(self.env.faults.inject(&FaultStep::on_nodes(kind, nodes), self.env)).await?;
        seen.unmet.map_or(Ok(fact), |unmet| Err(Trouble::NotThere(unmet.text())))
    }
}
