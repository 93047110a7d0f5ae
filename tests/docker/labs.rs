//! Included labs whose containers need more than those of the reference lab.

use labrun::lab::model::Lang;
use labrun::record::Run;
use labrun::report::{Templates, render};

use crate::docker::support::Sandbox;

/// Runs a lab, which must pass. Its reports must have evidence for every statement about its checks and questions.
fn passed(lab: &str) -> Run {
    let sandbox = Sandbox::new();
    sandbox.labrun(&sandbox.words("run", lab, &sandbox.offset())).ends(0);
    let path = sandbox.output.join(&sandbox.name).join("runs/latest/run.json");
    let run: Run = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    for lang in [Lang::Ru, Lang::En] {
        let mut withheld = render(&run, lang, &Templates::builtin()).unwrap().withheld;
        withheld.retain(|one| one.template.contains("questions/") || one.template.contains("checks/"));
        assert!(withheld.is_empty(), "{withheld:#?}");
    }
    run
}

pub fn tls() {
    assert_eq!(passed("tls").points, (10, 10));
}

pub fn services() {
    passed(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/deploy/labs/services"));
}

pub fn without_agent() {
    assert_eq!(passed("streaming-replication").points, (10, 10));
}

pub fn roles() {
    passed(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/verify/labs/roles"));
    assert_eq!(passed("redis-sentinel").points, (10, 10));
}

pub fn recreate() {
    passed(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/verify/labs/recreate"));
}

pub fn upgrade() {
    let run = passed("major-upgrade");
    let majors: Vec<_> = run.versions["postgres"].split(", ").map(|version| &version[..2]).collect();
    assert_eq!(majors, ["15", "17"]);
    let mut outages: Vec<_> = run.outages.iter().map(|outage| (outage.workload.as_str(), outage.closed)).collect();
    outages.sort_unstable();
    assert_eq!(outages, [("in_place", true), ("logical", true)]);
}
