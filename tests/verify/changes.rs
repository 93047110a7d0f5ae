//! Steps that change a node or the DCS.

use crate::support::Sandbox;
use labrun::record::{Run, Verdict};

#[test]
#[ignore = "slow"]
fn files_and_keys_are_changed_and_a_program_can_run_only_once() {
    let sandbox = Sandbox::new();
    let lab = format!("{}/tests/verify/labs/changes", env!("CARGO_MANIFEST_DIR"));
    let result = sandbox.labrun(&["run", &lab, "--no-publish", "--clean"]).ends(1);
    let path = sandbox.output.join("changes/runs/latest/run.json");
    let run: Run = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    let verdicts: Vec<_> = run.parts.iter().map(|part| part.verdict).collect();
    assert_eq!(verdicts, [Verdict::Fail, Verdict::Pass], "{}", result.out);
    assert!(result.out.contains("exits with code 0; observed: 7"), "{}", result.out);
    sandbox.assert_nothing_left();
}
