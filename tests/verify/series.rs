//! Series of runs, and comparisons.

use crate::support::Sandbox;
use crate::verify::run::LAB;

#[test]
#[ignore = "slow"]
fn a_series_shows_the_variation_of_the_phases_and_can_be_compared() {
    let sandbox = Sandbox::new();
    let result =
        sandbox.labrun(&["run", "--no-publish", "--repeat", "2", "--only", "failover", "--lang", "en"]).ends(0);
    assert!(result.out.contains("passed 2 / 2, did not pass 0 %"), "{}", result.out);
    assert!(result.out.contains("| failover/failover | through HAProxy | whole outage | 2 |"), "{}", result.out);
    let series =
        std::fs::read_dir(sandbox.output.join(LAB).join("runs/series")).unwrap().next().unwrap().unwrap().path();
    let runs: Vec<String> = serde_json::from_slice::<serde_json::Value>(
        &std::fs::read(series.join("series.json")).unwrap(),
    )
    .unwrap()["runs"]
        .as_array()
        .unwrap()
        .iter()
        .map(|run| run["id"].as_str().unwrap().to_owned())
        .collect();
    assert_eq!(runs.len(), 2);
    let to = sandbox.dir().join("compared");
    let (series, to) = (series.to_str().unwrap(), to.to_str().unwrap());
    let result =
        sandbox.labrun(&["compare", series, &runs[1], "--names", "both", "last", "--to", to, "--lang", "en"]).ends(0);
    assert!(
        result.out.contains("| passed | 2 / 2 | 1 / 1 |") && result.out.contains("The settings are the same."),
        "{}",
        result.out
    );
    let picture = std::fs::read_to_string(format!("{to}/compare.svg")).unwrap();
    assert!(picture.contains("both") && picture.contains("lr-phase-proxy_up"), "{picture}");
    let watched = sandbox.labrun(&["watch", "--looks", "1"]).ends(0);
    assert!(
        watched.out.contains("leader running") && watched.out.contains(&format!("{} ended", runs[1])),
        "{}",
        watched.out
    );
    let tap = sandbox.labrun(&["report", "--format", "tap"]).ends(0);
    assert!(tap.out.contains("ok 1 - failover/failover"), "{}", tap.out);
}
