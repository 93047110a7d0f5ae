//! A lab whose main entry point leads to the standbys, and an additional one to the leader.

use labrun::record::{Run, Verdict};

use crate::support::Sandbox;
use crate::verify::run::verdicts;

#[test]
#[ignore = "slow"]
fn an_entry_point_for_reads_says_why_it_accepts_no_writes() {
    let sandbox = Sandbox::new();
    let lab = format!("{}/tests/verify/labs/read-only", env!("CARGO_MANIFEST_DIR"));
    let out = sandbox.labrun(&["run", &lab, "--no-publish", "--clean-on-success", "--lang", "en"]).ends(1).out;
    let results = std::fs::read(sandbox.output.join("read-only/runs/latest/run.json")).unwrap();
    let run: Run = serde_json::from_slice(&results).unwrap();
    assert_eq!(verdicts(&run), [("reports", Verdict::Pass), ("writes", Verdict::Fail)]);
    assert!(out.contains("accepts no writes, because its health check `/replica` selects standbys"), "{out}");

    sandbox.labrun(&["sql", "--on", "proxy:write", "CREATE TABLE t (i int)"]).ends(0);
    let unknown = sandbox.labrun(&["sql", "--on", "proxy:right", "SELECT 1", "--lang", "en"]).ends(6);
    assert!(unknown.err.contains("proxy:write"), "{}", unknown.err);
    assert!(sandbox.labrun(&["status"]).ends(0).out.contains("Proxy: entry:write"));
    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.assert_nothing_left();
}
