//! Chaos: a random schedule of faults, injected one after another. The step's fact contains the whole schedule, so a
//! run can be repeated with its seed.

mod plan;

use std::hash::Hasher;
use std::time::Duration;

use serde_json::json;
use tokio::time::{Instant, sleep, sleep_until};

use self::plan::plan;
use super::{ActionResult, Attempt, Caveat, CheckEnv, Reply, Trouble};
use crate::attempt::lost_result;
use crate::{Observation, TypedResult};
use labrun_homework::random::StableHasher;
use labrun_lab::model::{ChaosStep, FaultKind, FaultStep, Lang, Span};
use labrun_lab::results::{ChaosResult, FaultResult, InjectedFault, PlannedFault, SkippedFault};
use labrun_record::Source;
use labrun_record::texts::exact_seconds;

/// How long a fault waits for its target: after a failover there is no leader for some time.
const TARGET_LIMIT: Duration = Duration::from_secs(60);
/// How often it checks for the target.
const TARGET_INTERVAL: Duration = Duration::from_millis(500);

/// The results of the schedule.
#[derive(Default)]
struct Results {
    injected: Vec<InjectedFault>,
    skipped: Vec<SkippedFault>,
    lines: Vec<String>,
}

/// Runs the schedule.
pub async fn run(step: &ChaosStep, env: &CheckEnv<'_>) -> Attempt {
    let seed = step.seed.unwrap_or_else(|| seed_of(&env.scope.run));
    let planned = plan(seed, step).map_err(Trouble::NoValue)?;
    let began = Instant::now();
    let mut results = Results::default();
    for one in &planned {
        sleep_until(began + Duration::from_millis(one.at_ms)).await;
        match hit(one, env).await {
            Ok(seen) => hold(one, &seen, &mut results, env).await?,
            Err(Trouble::NotThere(why)) => {
                let why = why.get(Lang::En);
                results.lines.push(format!("{} on {}: skipped, {why}", one.kind.word(), one.on));
                results.skipped.push(SkippedFault { kind: one.kind, on: one.on.clone(), why: why.to_owned() });
            }
            Err(trouble) => return Err(trouble),
        }
    }
    let output = format!("seed {seed}: {} faults planned\n{}", planned.len(), results.lines.join("\n"));
    let count = results.injected.len();
    let result = ChaosResult { seed, plan: planned, injected: results.injected, skipped: results.skipped, count };
    Ok(ActionResult {
        reply: Reply::Answer,
        answer: None,
        caveat: None,
        observation: Observation {
            node: None,
            role: None,
            source: Source::Fault { fault: "chaos".to_owned(), command: format!("chaos with seed {seed}") },
            output,
            value: json!(result),
            typed: TypedResult::Chaos(Box::new(result)),
        },
        unmet: None,
    })
}

/// Injects the fault as soon as its target exists.
async fn hit(one: &PlannedFault, env: &CheckEnv<'_>) -> Attempt {
    let fault = FaultStep {
        kind: one.kind,
        on: one.on.clone(),
        to: one.to.clone(),
        one_way: false,
        delay: (one.delay_ms > 0).then(|| Span(Duration::from_millis(one.delay_ms))),
        loss: (one.loss > 0).then_some(one.loss),
    };
    let ends = Instant::now() + TARGET_LIMIT;
    loop {
        let attempt = env.inject(&fault).await.and_then(|seen| match &seen.unmet {
            Some(unmet) if seen.caveat == Some(Caveat::NoEffect) => Err(Trouble::NotThere(unmet.text())),
            _ => Ok(seen),
        });
        match attempt {
            Err(Trouble::NotThere(_)) if Instant::now() < ends => sleep(TARGET_INTERVAL).await,
            attempt => return attempt,
        }
    }
}

async fn hold(
    one: &PlannedFault,
    seen: &ActionResult,
    results: &mut Results,
    env: &CheckEnv<'_>,
) -> Result<(), Trouble> {
    let TypedResult::Fault(fault) = &seen.observation.typed else { return Err(Trouble::Infra(lost_result())) };
    let FaultResult { node, nodes, to, at, .. } = FaultResult::clone(fault);
    sleep(Duration::from_millis(one.hold_ms)).await;
    if !one.kind.is_start() {
        let heal = FaultStep::on_nodes(FaultKind::Heal, &[node]);
        env.inject(&heal).await?;
    }
    results.lines.push(format!("{}; held for {}", seen.observation.output, exact_seconds(one.hold_ms)));
    results.injected.push(InjectedFault { kind: one.kind, nodes, to, at, held_ms: one.hold_ms });
    Ok(())
}

/// A seed for a run that does not set one.
fn seed_of(run: &str) -> u64 {
    let mut hasher = StableHasher::default();
    hasher.write(run.as_bytes());
    hasher.finish()
}
