//! The step `chaos`: randomly selected faults.

use super::fault::FaultKind;
use super::prelude::*;
use crate::duration::Span;
use crate::{Text, text};

/// Inject random faults, one after another. Each fault is undone before the next one. The same seed gives the same
/// schedule.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChaosStep {
    /// The seed of the schedule. By default, it is derived from the run's name and shown in the result.
    #[serde(default)]
    pub seed: Option<u64>,
    /// How long to inject faults.
    pub duration: Span,
    /// The faults with their weights: `{stop: 2, pause: 1, isolate: 1}`.
    pub mix: IndexMap<String, u32>,
    /// The maximum duration of a fault (default: 10s). Each duration is random.
    #[serde(default)]
    pub hold: Option<Span>,
    /// The maximum pause between two faults (default: 10s).
    #[serde(default)]
    pub calm: Option<Span>,
}

impl ChaosStep {
    /// The faults in the mix with their weights, or why the mix is not valid.
    pub fn faults(&self) -> Result<Vec<(FaultKind, u32)>, Text> {
        let kind = |name: &String| {
            let known = FaultKind::ALL.into_iter().find(|kind| kind.word() == name.as_str());
            known.filter(|kind| kind.hits()).ok_or_else(|| {
                text!(
                    "`{name}` — не сбой, который может вызвать `chaos`",
                    "`{name}` is not a fault that chaos can inject"
                )
            })
        };
        let mixed: Result<Vec<_>, Text> = self.mix.iter().map(|(name, weight)| Ok((kind(name)?, *weight))).collect();
        let mixed = mixed?;
        match mixed.iter().all(|(_, weight)| *weight == 0) {
            true => Err(text!(
                "в `mix` нужен хотя бы один сбой с весом больше 0",
                "the mix needs a fault with a weight above 0"
            )),
            false => Ok(mixed),
        }
    }
}

impl Action for ChaosStep {
    fn properties(&self) -> Properties {
        Properties { needs: Needs::cluster(2), runs_once: true, is_long: true, changes_roles: true, ..default() }
    }

    fn damage(&self, _: &Known<'_>) -> Vec<Damage> {
        self.faults().into_iter().flatten().flat_map(|(kind, _)| Damage::of_fault(kind, false)).collect()
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let mix = self.mix.iter().map(|(kind, weight)| format!("{kind}: {weight}")).collect::<Vec<_>>().join(", ");
        let lasts = self.duration.to_string();
        let summary = text!(
            "в течение {lasts} вносит случайные сбои, один за другим, из набора {{{mix}}}",
            "injects random faults from {{{mix}}} for {lasts}, one after another"
        );
        Preview::new(summary, json!({"chaos": {"mix": mix, "lasts": lasts}}), None)
    }

    fn mistakes(&self) -> Vec<Mistake> {
        let Err(message) = self.faults() else { return Vec::new() };
        let known: Vec<&str> = FaultKind::ALL.into_iter().filter(|kind| kind.hits()).map(FaultKind::word).collect();
        let Some(name) = self.mix.keys().find(|name| !known.contains(&name.as_str())) else {
            let help = text!("`labrun faults` показывает все сбои", "`labrun faults` lists the faults");
            return vec![Mistake::new(Code::FaultShape, &["mix"], message, help)];
        };
        let help = match nearest(name, known.iter().copied()) {
            Some(near) => did_you_mean(near),
            None => text!("возможные значения: {}", "available: {}", listed(known.clone())),
        };
        vec![Mistake::new(Code::FaultShape, &["mix", name], message, help).at_key()]
    }
}
