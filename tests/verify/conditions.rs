//! Conditions on what a real PostgreSQL returns.

use labrun::lab::model::Lang;
use labrun::record::{Run, Verdict};
use labrun::report::{Templates, render};
use serde_json::{Value, json};

use crate::support::Sandbox;

const LAG: &str = "SELECT max(sent_lsn - replay_lsn) FROM pg_stat_replication";

fn sql(query: &str, mut keys: Value) -> Value {
    keys["sql"] = json!({"on": "db", "run": query});
    keys
}

/// The steps of a check, its verdict, and a part of its reason.
fn cases() -> Vec<(Vec<Value>, Verdict, &'static str)> {
    let expect = |query, condition: &str| vec![sql(query, json!({"expect": [condition]}))];
    let numbers = "SELECT 1.50, 1.5::real, 1e20::float8, 10::numeric ^ 30, avg(n), false FROM generate_series(1, 2) n";
    let lag = || sql(LAG, json!({"capture": {"lag": "first"}}));
    let late = sql("SELECT nullif(nextval('s') / 3, 0)", json!({"within": "30s", "expect": ["first < 5"]}));
    let described = json!({"holds": "first > 100", "en": "the average on {{ node }} is above 100"});
    let unknown = "none (NULL) cannot be compared with a number (1000)";
    vec![
        (expect(numbers, "rows[0] == [1.5, 1.5, 1e20, 1e30, first, false] and first == '1.50'"), Verdict::Pass, ""),
        (expect("SELECT 1.5", "first < 2"), Verdict::Pass, ""),
        (expect("SELECT 1.5", "first > 100"), Verdict::Fail, "expected `first > 100`, but first = \"1.5\""),
        (expect("SELECT interval '1 s'", "first > 100"), Verdict::Inconclusive, "return only a number"),
        (expect("SELECT 1 WHERE false", "first != 0"), Verdict::Inconclusive, "none (NULL)"),
        (expect(LAG, "first < 1000"), Verdict::Inconclusive, unknown),
        (vec![sql(LAG, json!({"during": "1s", "never": ["first > 1000"]}))], Verdict::Inconclusive, unknown),
        (
            vec![sql(LAG, json!({"require": ["first < 1000"], "expect": ["count == 1"]}))],
            Verdict::Inconclusive,
            unknown,
        ),
        (
            vec![lag(), json!({"wait": {"until": {"it lags": "lag < 1000"}}, "within": "1s"})],
            Verdict::Inconclusive,
            unknown,
        ),
        (
            vec![lag(), sql(LAG, json!({"when": "lag < 1000", "expect": ["count == 1"]}))],
            Verdict::Inconclusive,
            unknown,
        ),
        (
            vec![
                sql("CREATE SEQUENCE s", json!({})),
                late,
                sql("SELECT last_value FROM s", json!({"expect": ["first == 3"]})),
            ],
            Verdict::Pass,
            "",
        ),
        (
            vec![json!({"exec": {"on": "db", "argv": ["echo", "0"]}, "expect": ["stdout | trim >= 2"]})],
            Verdict::Fail,
            "stdout | trim = \"0\"",
        ),
        (
            vec![sql("SELECT 2.5", json!({"expect": [described]}))],
            Verdict::Fail,
            "expected: the average on db is above 100; observed: 2.5",
        ),
    ]
}

#[test]
fn numbers_compare_as_numbers_and_null_proves_nothing() {
    let sandbox = Sandbox::new();
    let folder = sandbox.dir().join("lab");
    std::fs::create_dir_all(folder.join("checks")).unwrap();
    let mut parts = Vec::new();
    for (place, (steps, ..)) in cases().into_iter().enumerate() {
        let name = format!("c{place}");
        let check = json!({"check": "labrun/v1", "name": name, "title": name, "proves": "It holds.", "steps": steps});
        std::fs::write(folder.join(format!("checks/{name}.yaml")), format!("{check:#}")).unwrap();
        parts.push(json!({"id": name, "title": name, "checks": [{"use": name}]}));
    }
    let topology = json!({"nodes": {"db": {"kind": "postgres", "agent": "none"}}});
    let lab = json!({"lab": "labrun/v1", "name": "typed", "title": "Types", "topology": topology, "parts": parts});
    std::fs::write(folder.join("lab.yaml"), format!("{lab:#}")).unwrap();
    sandbox.labrun(&["run", folder.to_str().unwrap(), "--no-publish", "--clean"]).ends(1);

    let stored = std::fs::read(sandbox.output.join("typed/runs/latest/run.json")).unwrap();
    let run: Run = serde_json::from_slice(&stored).unwrap();
    assert_eq!(run.parts.len(), cases().len());
    for (part, (steps, verdict, words)) in run.parts.iter().zip(cases()) {
        let reason = part.checks[0].reason.clone().unwrap_or_default();
        assert!(part.verdict == verdict && reason.get(Lang::En).contains(words), "{}: {reason:?}", json!(steps));
    }
    assert!(run.facts.iter().any(|fact| fact.value["first"] == "1.50"), "facts keep their form");
    let report = crate::whole_report::whole(&render(&run, Lang::En, &Templates::builtin()).unwrap());
    assert!(report.contains("expected `first > 100`, but first = \"2.5\""), "the evidence has the expression");
}
