//! Roles of services, and workloads of commands.

use std::fs;

use labrun::lab::model::named_steps;
use labrun::lab::types::workload;
use labrun::record::Run;

use super::builtin::passed;
use crate::support::{Sandbox, until};

const LAB: &str = include_str!("labs/roles/lab.yaml");

/// Writes the lab with one change.
fn lab(sandbox: &Sandbox, from: &str, to: &str) -> String {
    assert!(LAB.contains(from), "{from}");
    let path = sandbox.dir().join("lab.yaml");
    fs::write(&path, LAB.replacen(from, to, 1)).unwrap();
    path.display().to_string()
}

#[test]
fn a_client_follows_a_role_and_the_report_shows_both() {
    let sandbox = Sandbox::new();
    let lab = lab(&sandbox, "", "");
    sandbox.labrun(&["run", &lab, "--lang", "en"]).ends(0);
    let read = |file: &str| fs::read_to_string(sandbox.output.join("roles/runs/latest").join(file)).unwrap();
    let run: Run = serde_json::from_str(&read("run.json")).unwrap();
    let changes = run.timeline.iter().filter(|change| change.node == "replica" && change.role != "unknown");
    let roles: Vec<&str> = changes.map(|change| change.role.as_str()).collect();
    assert!(roles.ends_with(&["primary", "down", "spare"]), "{roles:?}");
    let [outage] = &run.outages[..] else { panic!("{:?}", run.outages) };
    assert!(outage.closed && outage.lost == 1 && outage.seen_by["role_taken"] == "proxy", "{outage:?}");

    let loaded = labrun::lab::load(&lab).unwrap();
    let steps = &loaded.lab.parts[0].checks[0].check.steps;
    let started = workload::started(steps.iter().map(|step| &step.action));
    for ((step, id), fact) in named_steps(steps, "").zip(&run.facts) {
        assert_eq!(step.action.result(&started).differences(&id, &fact.value), Vec::<String>::new());
    }

    let (report, lanes) = (
        ["report", "by-hand", "evidence"].map(|name| read(&format!("{name}.en.md"))).concat(),
        read("images/roles.en.svg"),
    );
    assert!(report.contains("Resolution: time between") && !report.contains("NOT POSSIBLE"), "{report}");
    assert_eq!(report.lines().find(|line| ["leader", "PostgreSQL", "DCS"].iter().any(|it| line.contains(it))), None);
    assert!(lanes.contains("class=\"lr-fill-leader\"") && lanes.contains(">spare<"), "{lanes}");
    assert!(read("images/move-move-outage.en.svg").contains("the change of role"));
    assert!(sandbox.labrun(&["recheck"]).ends(0).all().contains("lost 1 (ids 4)"));

    assert_eq!(sandbox.labrun(&["kill", "primary", "--json"]).ends(0).json()["nodes"][0], "proxy");
    assert_eq!(sandbox.labrun(&["status", "--json"]).ends(0).json()["roles"]["proxy"], "down");
    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.assert_nothing_left();
}

#[test]
fn a_mistake_is_reported_with_its_line() {
    let sandbox = Sandbox::new();
    for (from, to, message) in [
        ("of: [proxy,", "of: [proxi,", "did you mean `proxy`"),
        ("of: [proxy,", "of: [replica,", "defined twice"),
        ("^active", "(active", "not a valid regular expression"),
        ("^passive", "passive|", "matches every output"),
        ("spare: ^", "writer: x, spare: ^", "both a node and a role"),
        ("spare: ^", "down: x, spare: ^", "labrun itself uses"),
        ("single: primary", "single: primari", "did you mean `primary`"),
        ("passive', \"{{ to.name", "passive', \"{{ to.ports.sql", "sql"),
        ("roles.primary", "roles.master", "no role `master`"),
        ("stop, on: primary", "stop, on: leader", "roles are `primary`"),
        ("do: stop", "do: crash", "does not support `crash`"),
        ("to: primary", "to: primari", "did you mean `primary`"),
        ("to: spare, ", "", "`to`"),
        ("{{ id }}", "1", "does not write `id`"),
        ("[cat, ids]", "[cat, '{{ id }}']", "`id`"),
        ("[cat, ids]", "[cat ids]", "must be a program"),
        ("READONLY|FULL", "READONLY)", "not a valid regular expression"),
        ("give_up: 1s", "readers: 1", "cannot be used together"),
        ("unexpected ==", "overlap ==", "`overlap`"),
    ] {
        let output = sandbox.labrun(&["validate", &lab(&sandbox, from, to), "--lang", "en"]).ends(2).all();
        let line = LAB[..LAB.find(from).unwrap()].lines().count();
        assert!(output.contains(message) && output.contains(&format!("lab.yaml:{line}:")), "{to}: {output}");
    }
}

#[test]
#[ignore = "slow"]
fn what_was_not_observed_is_no_failure() {
    for (from, to, code, reason) in [
        ("^passive", "^standby", 3, "matches no role: `passive`"),
        ("argv: [sh, -c, 'grep", "argv: [no-such, -c, 'grep", 3, "`no-such` could not be run"),
        ("write: [./store", "write: [no-such", 4, "`no-such` could not be run"),
        ("[cat, ids]", "[echo, ERR]", 3, "it printed `ERR`"),
        ("[cp, /dev/null, ids]", "[sh, -c, echo 4 >ids]", 3, "before the first write"),
    ] {
        let sandbox = Sandbox::new();
        let lab = lab(&sandbox, from, to);
        fs::write(&lab, fs::read_to_string(&lab).unwrap().replace("        within: 20s\n", "")).unwrap();
        let output = sandbox.labrun(&["run", &lab, "--lang", "en"]).ends(code).all();
        assert!(output.split_whitespace().collect::<Vec<_>>().join(" ").contains(reason), "{output}");
    }
}

#[test]
#[ignore = "slow"]
fn no_shell_survives_a_killed_labrun() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab(&sandbox, "acked >= 5", "acked < 0")]).ends(0);
    let before = sandbox.node_processes().len();
    let mut verify = sandbox.command(&["verify"]).spawn().unwrap();
    let history = sandbox.output.join("roles/runs/latest/history.jsonl");
    until("a write hangs", || fs::read_to_string(&history).is_ok_and(|text| text.contains("\"id\":3")));
    assert!(sandbox.node_processes().len() > before);
    verify.kill().unwrap();
    verify.wait().unwrap();
    until("the shells have ended", || sandbox.node_processes().len() == before);
}

#[test]
#[ignore = "slow"]
fn sentinel_replaces_a_master_that_is_killed_or_cut_off() {
    let (_sandbox, run) = passed("redis-sentinel");
    let value = |scope: &str| &run.facts.iter().rfind(|fact| fact.scope == scope).unwrap().value;
    assert_ne!(value("failover/failover/fault")["node"], value("loss/loss/fault")["node"]);
    assert!(run.facts.iter().any(|fact| fact.output.contains("(workload.writer.commands.last_by: redis-")));
    let killed = run.outages.iter().find(|outage| outage.fault == "kill").unwrap();
    assert!(killed.closed && killed.mark("role_taken").is_some(), "{killed:?}");
    let refused = |scope| value(scope)["paths"]["commands"]["rejected_by"]["NOREPLICAS"].as_u64();
    assert!(refused("limit/limit/judge") > Some(0) && value("limit/limit/judge")["lost_count"].as_u64() > Some(0));
}
