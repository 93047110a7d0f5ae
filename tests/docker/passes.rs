//! The reference lab passes in containers with Patroni, and with a mix of agents. (`life` covers labrun-agent alone.)

use std::time::Instant;

use labrun::record::{Run, Verdict};
use serde_json::json;

use crate::docker::faults;
use crate::docker::support::{CommandResult, Sandbox};

/// The second deployment starts while the first one still exists, because both use the same image layers.
pub fn patroni() {
    let mixed = Sandbox::new();
    let lab = mixed.lab(|text| text.replace("member: postgresql1\n", "member: postgresql1\n      agent: patroni\n"));
    run(&mixed, &lab);
    faults::of_parts(&mixed, &["pg-master", "pg-slave"]);
    let patroni = Sandbox::new();
    let lab = patroni
        .lab(|text| text.replace("      image: postgres:15\n", "      image: postgres:15\n      agent: patroni\n"));
    run(&patroni, &lab);
}

/// `labrun run` passes in every part.
pub fn run(sandbox: &Sandbox, lab: &str) -> CommandResult {
    let (begun, offset) = (Instant::now(), sandbox.offset());
    let result = sandbox.labrun(&[&sandbox.words("run", lab, &offset)[..], &["--lang", "en"]].concat()).ends(0);
    for part in ["setup", "replication", "routing", "failover", "rejoin"] {
        let line = result.out.lines().find(|line| line.trim_start().starts_with(part));
        assert!(line.is_some_and(|line| line.contains(" pass ")), "{part}: {}", result.out);
    }
    questions_were_tried(sandbox);
    let ready = result.err.lines().find(|line| line.contains("is ready after")).unwrap_or_default();
    eprintln!("{ready}; the whole run took {:.1} s", begun.elapsed().as_secs_f64());
    result
}

/// The control questions were tested on a copy, which was removed. The answers show the results.
fn questions_were_tried(sandbox: &Sandbox) {
    let runs = sandbox.output.join(&sandbox.name).join("runs/latest");
    let run: Run = serde_json::from_slice(&std::fs::read(runs.join("run.json")).unwrap()).unwrap();
    assert_eq!(run.tried.len(), 4);
    for tried in &run.tried {
        assert_eq!(tried.verdict, Verdict::Pass, "{tried:?}");
    }
    let shown = |question: &str, field: &str| {
        let prefix = format!("questions/{question}/");
        let facts = run.facts.iter().filter(|fact| fact.scope.starts_with(&prefix));
        facts.map(|fact| fact.value[field].clone()).collect::<Vec<_>>()
    };
    let same = |question| shown(question, "same_image");
    assert_eq!(same("restart"), [json!(null), json!(true), json!(true), json!(true)]);
    for question in ["edit-yaml", "edit-dockerfile"] {
        assert_eq!(same(question), [json!(null), json!(true), json!(true), json!(false)]);
        assert_eq!(shown(question, "edited"), [json!(null), json!(false), json!(false), json!(true)]);
    }

    // From the host, and then from a container. The REST API is only under `expose`.
    let asked = shown("expose-ports", "ports");
    let ports = asked.iter().flat_map(|ports| ports.as_array().unwrap());
    assert_eq!(ports.map(|port| port["answer"].is_string()).collect::<Vec<_>>(), [false, true, true, true]);
    let page = std::fs::read_to_string(runs.join("report.en.md")).unwrap();
    assert!(page.contains("the edit **is not** in the container. [F"), "the answers do not show it");
    let left: Vec<String> = sandbox.in_engine().into_iter().filter(|what| what.contains("tried")).collect();
    assert_eq!(left, Vec::<String>::new());
}
