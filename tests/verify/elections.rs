//! Without an election, the outage lists what prevented each candidate. Runs on real servers.

use labrun::lab::model::Lang;
use labrun::record::outage::election::NoElection;
use labrun::record::{Run, Verdict};

use crate::support::Sandbox;

const NAME: &str = "unelected";

fn words(texts: &[labrun::lab::model::Text]) -> String {
    texts.iter().map(|text| text.get(Lang::En)).collect::<Vec<_>>().join("; ")
}

/// Why there was no election after the fault in `check`, after which no write succeeded.
fn unelected(run: &Run, check: usize) -> &NoElection {
    let outage = &run.outages[check];
    assert!(!outage.closed && outage.fault == "kill", "{outage:?}");
    outage.no_election.as_ref().unwrap_or_else(|| panic!("no reason: {outage:?}"))
}

/// The reasons against a candidate.
fn against(none: &NoElection, node: &str) -> String {
    let candidate = none.candidates.iter().find(|candidate| candidate.node == node);
    words(&candidate.unwrap_or_else(|| panic!("{node} is no candidate: {none:?}")).reasons)
}

#[test]
#[ignore = "slow"]
fn without_an_election_each_candidate_has_a_reason() {
    let sandbox = Sandbox::new();
    let lab = format!("{}/tests/verify/labs/{NAME}", env!("CARGO_MANIFEST_DIR"));
    let result = sandbox.labrun(&["run", &lab, "--no-publish", "--lang", "en"]).ends(1);
    let newest = sandbox.output.join(NAME).join("runs/latest").canonicalize().unwrap();
    let run: Run = serde_json::from_slice(&std::fs::read(newest.join("run.json")).unwrap()).unwrap();
    assert!(run.parts.iter().all(|part| part.verdict == Verdict::Fail), "{}", result.all());
    assert_eq!(run.outages.len(), 2, "{:?}", run.outages);

    // It is not fixed which node leads first, and which one next.
    let unfit = unelected(&run, 0);
    assert_eq!(words(&unfit.because), "", "no reason applies to the whole cluster");
    let third = against(unfit, "pg-c");
    assert!(third.contains("the tag nofailover") && third.contains("the sync key does not list it"), "{third}");
    for killed in ["pg-a", "pg-b"] {
        assert!(against(unfit, killed).contains("its agent does not answer"), "{unfit:?}");
    }

    let paused = unelected(&run, 1);
    assert!(words(&paused.because).contains("the cluster is paused"), "{paused:?}");
    let fit: Vec<&str> = ["pg-a", "pg-b"].into_iter().filter(|node| against(paused, node).is_empty()).collect();
    assert_eq!(fit.len(), 1, "the pause is the only reason against the standby: {paused:?}");
    assert!(result.out.contains("there was no election: the cluster is paused"), "{}", result.out);
    assert!(result.out.contains("pg-c: it has the tag nofailover"), "{}", result.out);
    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.assert_nothing_left();
}
