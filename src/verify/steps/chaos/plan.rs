//! Generates a schedule of faults from a seed. The same seed, mix and times give the same schedule on any machine.

use std::time::Duration;

use crate::deadlines::millis;
use labrun_homework::random::Random;
use labrun_lab::Text;
use labrun_lab::model::{ChaosStep, FaultKind};
use labrun_lab::results::PlannedFault;

/// The longest duration of a fault, by default.
const HOLD: Duration = Duration::from_secs(10);
/// The longest pause between two faults, by default.
const CALM: Duration = Duration::from_secs(10);
/// The minimum of both.
const LEAST_MS: u64 = 1_000;
/// The longest delay on a slow connection.
const SLOWEST_MS: u64 = 400;
/// The highest packet loss on a slow connection, in percent.
const MOST_LOSS: u64 = 10;

/// The schedule.
pub fn plan(seed: u64, step: &ChaosStep) -> Result<Vec<PlannedFault>, Text> {
    let mix = step.faults()?;
    let mut random = Random::seeded(seed);
    let end = millis(step.duration.0);
    let (hold, calm) = (millis(step.hold.map_or(HOLD, |span| span.0)), millis(step.calm.map_or(CALM, |span| span.0)));
    let mut planned = Vec::new();
    let mut at_ms = random.between(0, calm);
    while at_ms < end {
        let one = draw(&mix, at_ms, hold, &mut random);
        at_ms += one.hold_ms + random.between(LEAST_MS, calm);
        planned.push(one);
    }
    Ok(planned)
}

fn draw(mix: &[(FaultKind, u32)], at_ms: u64, hold: u64, random: &mut Random) -> PlannedFault {
    let all: u64 = mix.iter().map(|(_, weight)| u64::from(*weight)).sum();
    let mut left = random.below_u64(all);
    let kind = mix.iter().find(|(_, weight)| {
        let here = left < u64::from(*weight);
        left = left.saturating_sub(u64::from(*weight));
        here
    });
    let kind = kind.map_or(FaultKind::Stop, |(kind, _)| *kind);
    // Leaders are hit more often than replicas, because their faults test more.
    let on = if random.below(3) < 2 { "leader" } else { "replica" };
    let other = if on == "leader" { "replica" } else { "leader" };
    let to = kind.is_of_edge().then(|| if random.below(2) == 0 { "dcs" } else { other });
    let momentary = matches!(kind, FaultKind::Crash | FaultKind::Restart | FaultKind::Recreate);
    let is_slow = kind == FaultKind::Slow;
    PlannedFault {
        at_ms,
        kind,
        on: on.to_owned(),
        to: to.map(str::to_owned),
        hold_ms: if momentary { 0 } else { random.between(LEAST_MS, hold) },
        delay_ms: if is_slow { random.between(50, SLOWEST_MS) } else { 0 },
        loss: if is_slow { u8::try_from(random.below_u64(MOST_LOSS + 1)).unwrap_or(0) } else { 0 },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(mix: serde_json::Value) -> ChaosStep {
        serde_json::from_value(serde_json::json!({"duration": "10m", "mix": mix})).unwrap()
    }

    #[test]
    fn the_schedule_depends_only_on_the_seed() {
        let mixed = step(serde_json::json!({"stop": 2, "pause": 1, "cut": 1, "slow": 1}));
        let first = plan(7, &mixed).unwrap();
        assert_eq!(first, plan(7, &mixed).unwrap());
        assert_ne!(first, plan(8, &mixed).unwrap());
        assert!(first.len() > 20, "{}", first.len());
        insta::assert_json_snapshot!(&first[..4]);
    }

    #[test]
    fn weights_count_and_faults_do_not_overlap() {
        let drawn = plan(1, &step(serde_json::json!({"stop": 3, "crash": 1, "hang": 0}))).unwrap();
        let count = |kind| drawn.iter().filter(|one| one.kind == kind).count();
        assert!(count(FaultKind::Stop) > count(FaultKind::Crash));
        assert_eq!(count(FaultKind::Hang), 0);
        assert!(drawn.windows(2).all(|two| two[0].at_ms + two[0].hold_ms < two[1].at_ms));
        assert!(drawn.iter().all(|one| one.at_ms < 600_000 && one.to.is_none()));
    }

    #[test]
    fn an_invalid_mix_is_rejected() {
        assert!(plan(1, &step(serde_json::json!({"explode": 1}))).unwrap_err().en().contains("`explode`"));
        assert!(plan(1, &step(serde_json::json!({"heal": 1}))).is_err());
        assert!(plan(1, &step(serde_json::json!({"stop": 0}))).is_err());
    }
}
