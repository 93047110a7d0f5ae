//! The labs whose topic is a program that labrun only knows as a service.

use labrun::lab::model::Lang;
use labrun::record::Run;
use labrun::report::{Templates, render};
use serde_json::Value;

use super::builtin::passed;

fn value<'r>(run: &'r Run, scope: &str) -> &'r Value {
    &run.facts.iter().rfind(|fact| fact.scope == scope).unwrap().value
}

#[test]
#[ignore = "slow"]
fn alerts_about_lag_and_a_failover_reach_alertmanager() {
    let (_sandbox, run) = passed("monitoring");
    let labels = |scope: &str| &value(&run, scope)["json"][0]["labels"];
    assert_eq!(labels("lag/lag-alert/alert")["application_name"], "pg-slave");
    assert_eq!(labels("failover/failover-alerts/leader-changed")["node"], "pg-slave");
    // The rule has `for: 4s`, so a shorter delay would be measured from or to the wrong moment.
    let agent_down = &value(&run, "failover/failover-alerts/delays")["rows"][1];
    assert!(agent_down[0] == "AgentDown" && agent_down[1].as_u64().unwrap() >= 3900, "{agent_down}");
}

#[test]
#[ignore = "slow"]
fn a_playbook_updates_two_servers_without_a_failed_request() {
    let (sandbox, run) = passed("ansible-web");
    // sshd leaves the node's folder, so only its log shows that it belongs to the lab.
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    let logs = processes.filter_map(|process| std::fs::read_link(process.path().join("fd/2")).ok());
    assert_eq!(logs.filter(|log| log.starts_with(&sandbox.output)).count(), 0, "a server was left running");
    let playbook = value(&run, "update/rolling-update/playbook")["stdout"].as_str().unwrap();
    assert_eq!(playbook.matches("RUNNING HANDLER [Stop Caddy").count(), 2, "{playbook}");
    let report = crate::whole_report::whole(&render(&run, Lang::En, &Templates::builtin()).unwrap());
    assert!(report.contains("serial: 1") && !report.contains("are for Docker Compose"), "the run used the playbook");
    let clients = value(&run, "update/rolling-update/judge");
    assert!(clients["failed"] == 0 && clients["answers"].as_object().unwrap().len() == 4, "{clients}");
}
