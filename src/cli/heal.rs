//! `labrun heal` undoes faults that are still in effect, for example after labrun was killed.

use serde_json::json;

use super::{CliError, Globals, exit, output};
use labrun_deploy::{Backend, Deployment, Lock, NodeStatus};
use labrun_lab::localized;
use labrun_verify::faults::heal::{Healed, heal};
use labrun_verify::world::live::Live;

/// Undo every fault that is still in effect.
#[derive(Debug, clap::Args)]
pub struct Args {}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let deployment = globals.deployment()?;
        let _lock = Lock::take(&deployment.dir, "labrun heal")?;
        let backend = deployment.backend();
        let world = Live::new(backend.as_ref());
        let healed = heal(&world).await.map_err(|why| CliError::NotHealed(why.to_string()))?;
        if globals.json {
            let rows = healed.iter().map(
                |healed| json!({"fault": healed.entry, "trouble": healed.trouble.as_ref().map(ToString::to_string)}),
            );
            output::json(&rows.collect::<Vec<_>>())?;
        } else {
            for fault in healed.iter().filter(|healed| healed.trouble.is_none()) {
                let fault = fault.entry.spec.words();
                output::line(&localized!("отменено: {fault}", "undone: {fault}"))?;
            }
            let stopped = stopped(backend.as_ref()).await;
            if let Some(text) = rest(&deployment.name, healed.is_empty(), &stopped) {
                output::message!("{}", globals.suggest(&text));
            }
        }
        all_undone(&healed)?;
        Ok(exit::OK)
    }
}

/// Undoes all faults, and returns their descriptions.
pub async fn undo(deployment: &Deployment) -> Result<Vec<String>, CliError> {
    let _lock = Lock::take(&deployment.dir, "labrun heal")?;
    let healed = heal(&Live::new(&*deployment.backend())).await.map_err(|why| CliError::NotHealed(why.to_string()))?;
    all_undone(&healed)?;
    Ok(healed.iter().map(|healed| healed.entry.spec.words()).collect())
}

fn all_undone(healed: &[Healed]) -> Result<(), CliError> {
    let left =
        healed.iter().filter_map(|healed| Some(format!("{}: {}", healed.entry.spec.words(), healed.trouble.as_ref()?)));
    let left: Vec<String> = left.collect();
    if left.is_empty() { Ok(()) } else { Err(CliError::NotHealed(left.join("; "))) }
}

/// The nodes that do not run, although no fault is in effect: somebody stopped them, for example with `labrun stop`.
async fn stopped(backend: &dyn Backend) -> Vec<String> {
    let mut stopped = Vec::new();
    for node in &backend.deployment().nodes {
        if matches!(backend.status(&node.name).await, Ok(NodeStatus::Stopped)) {
            stopped.push(node.name.clone());
        }
    }
    stopped
}

/// What remains to be said after all faults were undone.
fn rest(deployment: &str, no_faults: bool, stopped: &[String]) -> Option<String> {
    let (nodes, list) = (stopped.join(" "), stopped.join(", "));
    match (no_faults, stopped) {
        (false, []) => None,
        (true, []) => Some(localized!("{deployment}: активных сбоев нет", "{deployment} has no active faults")),
        (no_faults, _) => {
            let first = if no_faults {
                localized!("{deployment}: активных сбоев нет, но ", "{deployment} has no active faults, but ")
            } else {
                String::new()
            };
            Some(localized!(
                "{first}остановлены вручную: {list}; запустить: labrun start {nodes}",
                "{first}these nodes were stopped by hand: {list}; start them: labrun start {nodes}"
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_that_were_stopped_by_hand_are_named() {
        assert_eq!(rest("lab", false, &[]), None);
        assert_eq!(rest("lab", true, &[]).as_deref(), Some("lab has no active faults"));
        let nodes = ["a".to_owned(), "b".to_owned()];
        let words =
            "lab has no active faults, but these nodes were stopped by hand: a, b; start them: labrun start a b";
        assert_eq!(rest("lab", true, &nodes).as_deref(), Some(words));
        assert!(rest("lab", false, &nodes).is_some_and(|text| text.starts_with("these nodes")));
    }
}
