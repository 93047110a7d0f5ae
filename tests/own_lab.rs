//! An instructor's first lab, from `init` to the report.

use std::fs;

use crate::support::{Sandbox, free_offset};

const PART: &str = "  - id: titles
    title: Every book has a title
    needs: [table]
    points: 3
    steps:
      - sql: {on: db, run: ALTER TABLE books ADD title text DEFAULT 'Dune'}
      - sql: {on: db, run: SELECT title FROM books}
        expect: [first == 'Emma']
        hint: The book has another title
";

#[test]
#[ignore = "slow"]
fn it_is_created_extended_corrected_and_handed_in() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["init", "books", "--from", "minimal"]).ends(0);
    let file = sandbox.dir().join("books/lab.yaml");
    let extended = fs::read_to_string(&file).unwrap() + PART;
    fs::write(&file, &extended).unwrap();
    sandbox.labrun(&["validate", "--strict", "books"]).ends(0);
    sandbox.labrun(&["deploy", "books"]).ends(0);
    let failed = sandbox.labrun(&["verify"]).ends(1).out;
    assert!(failed.contains("The book has another title") && failed.contains("points: 2/5"), "{failed}");

    fs::write(&file, extended.replace("'Emma'", "'Dune'")).unwrap();
    assert!(sandbox.labrun(&["verify"]).ends(0).out.contains("points: 5/5"));
    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.labrun(&["report", "--to", "hand-in", "--author", "A. Student"]).ends(0);
    let read = |name: &str| fs::read_to_string(sandbox.dir().join("hand-in").join(name)).unwrap();
    let report = read("README.md");
    for words in ["A. Student", "Every book has a title", "All checks passed", "(evidence.md#f", "name=\"part-titles\""]
    {
        assert!(report.contains(words), "{words} in\n{report}");
    }
    assert!(read("evidence.md").contains("Dune"));
}

#[test]
#[ignore = "slow"]
fn a_short_cluster_lab_gives_its_own_report_after_it_is_deleted() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["init", "mine", "--from", "cluster"]).ends(0);
    let (dir, page) = (sandbox.dir().join("mine"), include_str!("../docs/instructors/report.md"));
    let examples = |language: &str| {
        let start = format!("```{language}\n");
        String::from_iter(page.split(&start).skip(1).filter_map(|rest| rest.split("```").next()))
    };
    let lab = fs::read_to_string(dir.join("lab.yaml")).unwrap();
    assert!(lab.lines().count() <= 20);
    fs::write(dir.join("lab.yaml"), lab + &examples("yaml")).unwrap();
    fs::write(dir.join("answers.yaml"), "leader: pg-2\n").unwrap();
    sandbox.labrun(&["export", "template", "report", "mine"]).ends(0);
    fs::write(dir.join("templates/report/report.md.j2"), examples("jinja")).unwrap();
    sandbox.labrun(&["validate", "--strict", "mine"]).ends(0);
    let offset = free_offset().to_string();
    let ran = sandbox.labrun(&["run", "mine", "--clean", "--port-offset", &offset]).ends(0);
    assert!(ran.out.contains("points: 6/6"), "{}", ran.out);

    fs::remove_dir_all(dir).unwrap();
    sandbox.labrun(&["report", "--to", "hand-in", "--author", "Ann"]).ends(0);
    let report = fs::read_to_string(sandbox.dir().join("hand-in/README.md")).unwrap();
    for words in
        ["Example University", "Then **pg-2** accepted writes. [F", "Signature of Ann", "![Roles after the fault]"]
    {
        assert!(report.contains(words), "{words} in\n{report}");
    }
}

/// Runs the lab of `init --from cluster` with these changes, and returns its report.
fn report_of_cluster(changes: &[(&str, &str)]) -> String {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["init", "mine", "--from", "cluster"]).ends(0);
    let file = sandbox.dir().join("mine/lab.yaml");
    let mut lab = fs::read_to_string(&file).unwrap();
    for (from, to) in changes {
        assert!(lab.contains(from), "{from}");
        lab = lab.replace(from, to);
    }
    fs::write(file, lab).unwrap();
    sandbox.labrun(&["validate", "--strict", "mine"]).ends(0);
    sandbox.labrun(&["run", "mine", "--clean", "--port-offset", &free_offset().to_string()]).ends(0);
    sandbox.labrun(&["report", "--to", "hand-in"]).ends(0);
    fs::read_to_string(sandbox.dir().join("hand-in/README.md")).unwrap()
}

#[test]
#[ignore = "slow"]
fn an_asynchronous_cluster_without_a_proxy_counts_the_writes_lost_by_a_kill() {
    let report = report_of_cluster(&[
        ("synchronous_mode: true", "ttl: 20, loop_wait: 2, retry_timeout: 3, synchronous_mode: false"),
        ("    haproxy: {kind: haproxy, publish: {sql: 5000}}\n", ""),
        ("  - {id: routing, needs: [ready], checks: [{use: routing}]}\n", ""),
        ("fault: stop", "fault: kill, max_lost_writes: 100"),
    ]);
    assert!(report.contains("Acknowledged writes lost") && report.contains("does not promise"), "{report}");
    assert!(!report.contains("HAProxy") && !report.contains("no acknowledged write is lost"), "{report}");
}

#[test]
#[ignore = "slow"]
fn the_isolated_leader_of_a_quorum_rejoins() {
    let report = report_of_cluster(&[
        ("synchronous_mode: true", "ttl: 20, loop_wait: 2, retry_timeout: 3, synchronous_mode: quorum"),
        ("    pg-2: {kind: postgres}\n", "    pg-2: {kind: postgres}\n    pg-3: {kind: postgres}\n"),
        ("fault: stop", "fault: isolate"),
    ]);
    assert!(
        report.contains("While the node was cut off") && report.contains("no acknowledged write is lost"),
        "{report}"
    );
}
