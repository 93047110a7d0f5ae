//! Mistakes that people made in the reference lab. The cluster starts but does not become ready. `labrun run` then ends
//! by itself with a verdict, the reason and a report.

use labrun::lab::model::Lang;
use labrun::record::Verdict;

use crate::support::Sandbox;
use crate::verify::run::{newest, run, verdicts};

/// Runs the reference lab after these replacements, and asserts that `setup` fails with a reason that contains `says`.
#[track_caller]
fn fails(edits: &[(&str, &str)], says: &str) {
    let sandbox = Sandbox::new();
    let folder = sandbox.dir().join("lab");
    std::fs::create_dir(&folder).unwrap();
    let mut text = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/labs/ha-postgres/lab.yaml")).unwrap();
    // With shorter times, the cluster settles earlier.
    let times = [
        ("ttl: 30", "ttl: 20"),
        ("loop_wait: 10", "loop_wait: 2"),
        ("retry_timeout: 10", "retry_timeout: 5"),
        ("inter: 3s", "inter: 1s"),
    ];
    for (from, to) in times.iter().chain(edits) {
        assert!(text.contains(from), "{from}");
        text = text.replace(from, to);
    }
    std::fs::write(folder.join("lab.yaml"), text).unwrap();
    sandbox.labrun(&["run", folder.to_str().unwrap(), "--no-publish", "--lang", "en"]).ends(1);
    let run = run(&sandbox);
    assert_eq!(verdicts(&run)[0], ("setup", Verdict::Fail));
    assert!(verdicts(&run)[1..].iter().all(|(_, verdict)| *verdict == Verdict::Skipped), "{:?}", verdicts(&run));
    let reason = run.parts[0].reason.as_ref().unwrap().get(Lang::En);
    assert!(reason.contains(says), "{reason}");
    let report = std::fs::read_to_string(newest(&sandbox).join("report.en.md")).unwrap();
    // Markdown's special characters are escaped.
    assert!(report.replace('\\', "").contains(says), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_health_check_that_passes_on_replicas() {
    fails(
        &[("check_path: /\n", "check_path: /health\n")],
        "which is read-only: `/health` also returns 200 on replicas",
    );
}

#[test]
#[ignore = "slow"]
fn a_different_replication_password_on_one_node() {
    let own = "member: postgresql1\n      patroni: {postgresql: {authentication: {replication: {password: other}}}}\n";
    fails(&[("member: postgresql1\n", own)], "rejects the login of replication user \"replicator\"");
}

#[test]
#[ignore = "slow"]
fn no_node_that_may_lead() {
    fails(&[("nofailover: false", "nofailover: true")], "all nodes have the tag `nofailover: true`");
}

#[test]
#[ignore = "slow"]
fn no_node_that_may_be_synchronous() {
    fails(&[("nosync: false", "nosync: true")], "has the tag `nosync: true`");
}

#[test]
#[ignore = "slow"]
fn nodes_of_two_clusters() {
    let own = "member: postgresql1\n      patroni: {scope: other}\n";
    fails(&[("member: postgresql1\n", own)], "`scope` of pg-slave is `other`");
}

#[test]
#[ignore = "slow"]
fn an_imported_project_keeps_its_mistake() {
    let sandbox = Sandbox::new();
    let (project, lab) = (sandbox.dir().join("project"), sandbox.dir().join("labs/ha-postgres"));
    std::fs::create_dir(&project).unwrap();
    for file in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/projects/clean")).unwrap() {
        let file = file.unwrap();
        let text = std::fs::read_to_string(file.path()).unwrap();
        std::fs::write(project.join(file.file_name()), text.replace("pg-master:5432 max", "pg-master:5433 max"))
            .unwrap();
    }
    sandbox.labrun(&["import", project.to_str().unwrap(), "--to", lab.to_str().unwrap()]).ends(0);
    sandbox.labrun(&["run", lab.to_str().unwrap(), "--no-publish", "--lang", "en"]).ends(1);
    let run = run(&sandbox);
    assert_eq!(
        verdicts(&run)[..3].iter().map(|part| part.1).collect::<Vec<_>>(),
        [Verdict::Pass, Verdict::Pass, Verdict::Fail]
    );
    let reason = run.parts[2].reason.as_ref().unwrap().get(Lang::En);
    assert!(
        reason.starts_with("HAProxy connects to pg-master on port 5433, but PostgreSQL listens on 5432"),
        "{reason}"
    );
}
