//! Gets the user's agreement before a drill or a lab damages a cluster that labrun did not start.

use super::{CliError, Globals, output};
use labrun_deploy::{BackendKind, Deployment};
use labrun_drill::gate::{AcceptedLosses, Stakes};
use labrun_drill::{DrillError, Refusal};
use labrun_lab::damage::Damage;
use labrun_lab::model::FaultKind;
use labrun_operation::launched::Terminals;

/// Succeeds if a lab may run on an attached cluster. If it can do damage, this shows its plan and asks.
pub async fn pass(
    globals: &Globals,
    deployment: &Deployment,
    declared: Stakes,
    command: &'static str,
) -> Result<(), CliError> {
    let stakes = declared.clone().in_attached(deployment, |line| output::message!("{line}")).await?;
    if !stakes.needs_agreement() {
        return Ok(());
    }

    output::message!("{}", stakes.plan(&deployment.name));
    if stakes.is_agreed_by_options().map_err(DrillError::Harmful)? {
        return Ok(());
    }
    if !is_confirmed(globals, &stakes) {
        return Err(DrillError::NotAgreed { command, options: stakes.agreeing_options() }.into());
    }

    // The cluster may have changed while labrun waited for the answer.
    let now = declared.in_attached(deployment, |line| output::message!("{line}")).await?;
    Ok(stakes.check_no_further_rows(&now.lost_tables).map_err(DrillError::Harmful)?)
}

/// Succeeds unless a fault of these nodes, which the user has asked for, would destroy something else in an attached cluster.
pub async fn pass_fault(
    deployment: &Deployment,
    kind: FaultKind,
    nodes: &[String],
    losses: AcceptedLosses,
) -> Result<(), CliError> {
    if deployment.kind() != BackendKind::Attached {
        return Ok(());
    }

    let mut vital: Vec<String> = deployment.dcs_nodes().map(|node| node.name.clone()).collect();
    for observer in deployment.observers() {
        let view = observer.look().await;
        vital.extend(view.primaries().into_iter().map(str::to_owned));
    }
    let spares_leader = !nodes.iter().any(|node| vital.contains(node));
    Ok(Stakes::check_command(deployment, &Damage::of_fault(kind, spares_leader), losses).await?)
}

/// Succeeds unless labrun's own table would harm an attached cluster.
pub async fn pass_writes(deployment: &Deployment) -> Result<(), CliError> {
    if deployment.kind() != BackendKind::Attached {
        return Ok(());
    }
    Ok(Stakes::check_command(deployment, &[Damage::OwnTables], AcceptedLosses::default()).await?)
}

/// Whether the options or a person agree to the plan that was shown.
pub fn is_agreed(globals: &Globals, stakes: &Stakes) -> Result<bool, Refusal> {
    Ok(stakes.is_agreed_by_options()? || is_confirmed(globals, stakes))
}

/// Asks only a person who can see the plan.
fn is_confirmed(globals: &Globals, stakes: &Stakes) -> bool {
    let terminals = Terminals::of_user();
    if globals.json || !(terminals.input && terminals.output && terminals.error) {
        return false;
    }
    output::message!("{}", stakes.question());
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer).is_ok() && is_yes(&answer)
}

fn is_yes(answer: &str) -> bool {
    matches!(answer.trim().to_lowercase().as_str(), "yes" | "да")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_whole_word_confirms() {
        assert!(is_yes("yes\n") && is_yes(" Да\n"));
        assert!(!is_yes("\n") && !is_yes("y\n") && !is_yes("yes?\n"));
    }
}
