//! Finds out, before anything is changed, whether the faults can be injected and undone.

use std::time::Duration;

use futures_util::future::join_all;

use super::script::{Answer, UNDO_DIR};
use super::{SshBackend, SshProblem};
use crate::Deployment;
use labrun_lab::model::FaultKind;
use labrun_lab::text;

const LIMIT: Duration = Duration::from_secs(8);

/// Checks that these faults can be injected on all nodes that are controlled with ssh. It changes nothing on them,
/// and opens the connections that the faults will use.
pub async fn check_ssh(deployment: &Deployment, faults: &[FaultKind]) -> Result<(), SshProblem> {
    let Some(backend) = SshBackend::of(deployment) else { return Ok(()) };
    let call = if faults.contains(&FaultKind::Isolate) { "check firewall" } else { "check units" };
    let hosts = backend.hosts.values().filter(|host| backend.needs_ssh(&host.node, faults));
    let scope = deployment.plan.scope.as_str();
    let checks = hosts.map(|host| async move { judge(&host.node, scope, &host.run(call, LIMIT).await?) });
    join_all(checks).await.into_iter().collect()
}

fn judge(node: &str, scope: &str, answer: &Answer) -> Result<(), SshProblem> {
    let (node, unit, active) = (node.to_owned(), answer.get("unit"), answer.all("active"));
    if !active.is_empty() {
        let undo: Vec<String> = active.iter().map(|family| format!("sudo sh {UNDO_DIR}/{family}")).collect();
        return Err(SshProblem::StillActive { node, faults: active.join(", "), undo: undo.join("; ") });
    }
    let why = if answer.get("LoadState") == "not-found" {
        text!("юнита {unit} нет", "there is no unit {unit}")
    } else if answer.get("LoadState") != "loaded" {
        let state = answer.get("LoadState");
        text!("{unit} нельзя будет снова запустить ({state})", "{unit} could not be started again ({state})")
    } else if !matches!(answer.get("ActiveState"), "active" | "reloading") {
        text!("{unit} не активен", "{unit} is not active")
    } else if answer.processes().pids.len() != 1 {
        // Otherwise the unit is another program's, or a fault would miss PostgreSQL or hit a second server.
        let found = answer.processes().pids.len();
        text!(
            "в {unit} должен работать один сервер PostgreSQL, найдено: {found}",
            "one PostgreSQL server must run in {unit}, but it has {found}"
        )
    } else if let Some(other) = answer.all("scope").into_iter().find(|found| *found != scope) {
        // A machine can run several clusters, and ssh can lead to another machine than SQL does.
        text!("в {unit} работает кластер {other}, а не {scope}", "{unit} runs the cluster {other}, not {scope}")
    } else if answer.all("firewall") == [""] {
        return Err(SshProblem::NoFirewall { node });
    } else {
        return Ok(());
    };
    Err(SshProblem::NoUnit { node, why })
}

#[cfg(test)]
mod tests {
    use super::super::script::printed;
    use super::*;

    const HEALTHY: &str = "unit=patroni.service\nLoadState=loaded\nActiveState=active\nprocess=7 S\n";

    fn judged(lines: &str) -> String {
        judge("db1", "shop", &Answer::of(&printed(lines)).unwrap())
            .err()
            .map(|problem| problem.to_string())
            .unwrap_or_default()
    }

    #[test]
    fn the_unit_of_another_cluster_is_refused() {
        assert_eq!(judged(&format!("{HEALTHY}scope=shop")), "");
        assert!(judged(&format!("{HEALTHY}scope=bank")).ends_with("runs the cluster bank, not shop"));
    }

    #[test]
    fn a_node_must_run_postgres_in_its_unit_and_have_no_fault() {
        assert_eq!(judged(HEALTHY), "");
        assert_eq!(judged(&format!("{HEALTHY}firewall=nft")), "");
        assert!(judged(&format!("{HEALTHY}firewall=")).contains("neither nft nor iptables"));
        assert!(judged(&HEALTHY.replace("=loaded", "=not-found")).ends_with("there is no unit patroni.service"));
        assert!(judged(&HEALTHY.replace("=loaded", "=masked")).ends_with("started again (masked)"));
        assert!(judged(&HEALTHY.replace("process=7 S", "")).ends_with("but it has 0"));
        let stopped = HEALTHY.replace("=active", "=inactive");
        assert!(judged(&stopped).ends_with("is not active"));
        assert!(judged(&format!("active=service\n{stopped}")).ends_with("undone on db1 yet: service"));
    }
}
