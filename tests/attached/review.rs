//! Work that runs as it did for the student, and the review of what has not.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::homework::{with_lab, with_one_query};
use super::project::Project;
use super::services::write;

const CITIES: &str = "SELECT DISTINCT city FROM orders";
const RANGE: &str = "SELECT max(amount), min(amount) FROM orders";
const SALES: &str = "SELECT city, sum(amount) FROM orders WHERE is_paid GROUP BY city ORDER BY 2 DESC";

/// The results of one call of `labrun grade`.
pub(super) struct Marks {
    pub output: String,
    pub code: i32,
    folder: PathBuf,
    pub all: Value,
}

impl Marks {
    pub fn grade(project: &Project, root: &Path) -> Marks {
        Marks::grade_with(project, root, &[])
    }

    pub fn grade_with(project: &Project, root: &Path, options: &[&str]) -> Marks {
        let usual = ["grade", "all", "--lab", "lab", "--to", "marks", "--lang", "en"];
        let result = project.labrun(&[&usual, options].concat());
        let output = result.all();
        let folder = root.join("marks");
        let all = serde_json::from_slice(&fs::read(folder.join("marks.json")).expect(&output)).unwrap();
        Marks { output, code: result.code, folder, all }
    }

    #[track_caller]
    pub fn are(&self, expected: Value) {
        let outcomes = self.all["outcomes"].as_array().unwrap().iter();
        let marks = outcomes.map(|it| (it["folder"].as_str().unwrap(), it["points"]["reached"].clone()));
        assert_eq!(Value::from_iter(marks), expected, "{}", self.output);
    }

    #[track_caller]
    pub fn file_has(&self, file: &str, phrases: &[&str]) -> String {
        let text = fs::read_to_string(self.folder.join(file)).unwrap();
        phrases.iter().for_each(|phrase| assert!(text.contains(phrase), "{phrase}: {text}"));
        text
    }

    /// Fills in the row of points.csv that has these words.
    pub fn decide(&self, words: &str, points: &str, comment: &str) {
        let text = self.file_has("points.csv", &[words]);
        let row = text.lines().find(|row| row.contains(words)).unwrap();
        let mut cells = Vec::from_iter(row.splitn(6, ','));
        cells[2] = points;
        cells[4] = comment;
        fs::write(self.folder.join("points.csv"), text.replace(row, &cells.join(","))).unwrap();
    }
}

pub(super) fn hand_in(root: &Path, solutions: &[(&str, String)]) {
    solutions.iter().for_each(|(name, text)| write(&root.join("all").join(name), &[("solution.sql", text)]));
}

pub fn each_task_finds_its_query() {
    let (project, root) = with_lab("sql");
    hand_in(
        &root,
        &[
            ("pasted", format!("\\! chcp 1251\nBEGIN;\n{SALES}, 1 DESC\n\n-- two\n{RANGE}\nSELECT 1\n{CITIES}")),
            ("typo", format!("SELECT DISTINCT city FORM orders\n\n{RANGE}\n\n{SALES}, 1")),
            ("repeats", format!("SELECT city FROM orders;\n{RANGE};\n{SALES};")),
            // Its last query has the cities too, and nothing says for which tasks it was meant.
            ("unnumbered", format!("{RANGE};\n{SALES};")),
            ("unpaid", format!("{CITIES};\n{RANGE};\n{};", SALES.replace("WHERE is_paid", ""))),
            (
                "unsorted",
                format!(
                    "WITH all_cities AS ({CITIES})\n\nSELECT * FROM all_cities;\n{RANGE};\n{};",
                    SALES.replace("DESC", "")
                ),
            ),
        ],
    );
    let marks = Marks::grade(&project, &root);
    marks.are(json!({"pasted": 4, "repeats": null, "typo": 3, "unnumbered": null, "unpaid": 2, "unsorted": 2}));
    marks.file_has("pasted/feedback.html", &["lacks a semicolon before these lines: 6, 7, 8"]);
    marks.file_has(
        "points.csv",
        &["syntax error at `ORDERS`: solution.sql (did not run)", "the right rows in another order: Each city with"],
    );
    marks.file_has("unpaid/teacher.html", &["<td>Perm</td><td>140</td>", "<td>Perm</td><td>50</td>"]);
    let feedback =
        marks.file_has("unpaid/feedback.html", &["solution.sql:3", ",140] instead of", "<th>city</th><th>sum</th>"]);
    assert!(!feedback.contains("is_paid"), "{feedback}");
}

pub fn decisions_settle_groups_and_checks_without_a_run() {
    let (project, root) = with_one_query();
    hand_in(
        &root,
        &[
            ("anna", format!("{CITIES}\n\n{SALES}")),
            ("boris", format!("{RANGE}\n{SALES}")),
            ("dump", format!("SET transaction_timeout = 0;\nSELECT :SERVER_VERSION_NUM;\n{SALES}")),
            ("include", "\\i other.sql".to_owned()),
            ("newer", SALES.replace("FROM orders", "FROM (SELECT * FROM orders)")),
        ],
    );
    let marks = Marks::grade(&project, &root);
    marks.are(json!({"anna": 0, "boris": 0, "dump": 2, "include": null, "newer": null}));
    assert!(marks.output.contains("2 students, 4 points: no semicolon between statements"), "{}", marks.output);
    marks.file_has("anna/feedback.html", &["a semicolon is missing before line 3"]);
    marks.file_has("newer/feedback.html", &["may need PostgreSQL 16"]);

    marks.decide("no semicolon between", "75%", "End each query");
    marks.decide("newer,result,", "1", "");
    marks.decide("newer,other-data,", "0.5", "");
    let marks = Marks::grade(&project, &root);
    marks.are(json!({"anna": 1.5, "boris": 1.5, "dump": 2, "include": null, "newer": 1.5}));
    assert!(!marks.output.contains("starting"), "{}", marks.output);
    marks.file_has("boris/feedback.html", &["1.5 of 2", "End each query"]);
    marks.file_has("newer/feedback.html", &[">accepted<", ">partly accepted<"]);
}

pub fn the_error_of_a_script_stands_beside_a_later_failure() {
    let (project, root) = with_one_query();
    let steps = json!([
        {"sql": {"on": "db", "file": "solution.sql", "user": "postgres", "once": true, "allow_errors": true}},
        {"sql": {"on": "db", "run": "UPDATE orders SET amount = 0", "expect_error": "23514"}},
    ]);
    let lab = fs::read_to_string(root.join("lab/lab.yaml")).unwrap();
    let lab = format!("{}parts: [{{id: rule, title: Rule, steps: {steps}}}]", lab.split_once("parts:").unwrap().0);
    write(&root.join("lab"), &[("lab.yaml", &lab)]);

    hand_in(
        &root,
        &[("typo", "DROP TABLE old;\nALTER TABLE orders ADD CHECK (ammount > 0);".into()), ("blank", "-- 1.".into())],
    );
    write(&root.join("all/blank"), &[("picture.png", "\0")]);
    let marks = Marks::grade(&project, &root);
    marks.are(json!({"blank": null, "typo": 0}));
    marks.file_has("typo/feedback.html", &["the file has an error: solution.sql:2: column"]);
    marks.file_has("blank/feedback.html", &["solution.sql is not filled in"]);
}

/// The legacy builder can build this only as `grade` writes it.
pub fn check_and_grade_give_the_same_mark() {
    let (project, root) = with_lab("minimal");
    let parts = json!([
        {"id": "built", "title": "Built", "steps": [{"exec": {"on": "app", "argv": ["cat", "/app/b"]}, "expect": ["code == 0"]}]},
        {"id": "network", "title": "Network", "steps": [{"container": {"on": "app"}, "expect": ["'back' in networks"]}]},
    ]);
    let lab = json!({"lab": "labrun/v1", "name": "lab", "title": "Lab", "topology": {"nodes": {"app": {"kind": "service"}}}, "parts": parts});
    write(&root.join("lab"), &[("lab.yaml", &lab.to_string())]);
    write(
        &root.join("all/anna"),
        &[
            (
                "compose.yaml",
                "services: {app: {build: ., command: 'sleep ${TIME:?}'}}\nnetworks: {default: {name: back}}",
            ),
            (".env.example", "TIME=999\n"),
            ("Dockerfile", "FROM debian:12-slim AS unused\nRUN false\nFROM debian:12-slim\nWORKDIR /app\nCOPY a b .\n"),
            ("a", "a"),
            ("b", "b"),
        ],
    );

    let marks = Marks::grade(&project, &root);
    marks.file_has("anna/feedback.html", &["<code>.env.example</code> was used"]);
    marks.are(json!({"anna": 2}));
    let checked = project.labrun(&["check", "all/anna", "--lab", "lab", "--lang", "en"]).all();
    let reached = if has_buildx() { 2 } else { 1 };
    assert!(checked.contains(&format!(" {reached} of 2 points")), "{checked}");
}

fn has_buildx() -> bool {
    let help = std::process::Command::new("docker").env("DOCKER_BUILDKIT", "1").args(["build", "--help"]).output();
    help.unwrap().status.success()
}

pub fn a_start_script_and_a_second_primary_are_named() {
    let (project, root) = with_lab("minimal");
    let nodes =
        json!({"main": {"kind": "postgres"}, "copy": {"kind": "postgres", "standby_of": "main", "needs": ["main"]}});
    let steps = json!([
        {"sql": {"on": "main", "run": "CREATE TABLE notes AS SELECT 1"}},
        {"sql": {"on": "copy", "run": "TABLE notes"}, "within": "2s", "expect": ["count == 1"]},
    ]);
    let lab = json!({
        "lab": "labrun/v1", "name": "lab", "title": "Lab", "parts": [{"id": "copy", "title": "Copy", "steps": steps}],
        "topology": {"defaults": {"postgres": {"agent": "none"}}, "nodes": nodes},
    });
    write(&root.join("lab"), &[("lab.yaml", &lab.to_string())]);
    let server = json!({"image": "postgres:15", "environment": {"POSTGRES_PASSWORD": "an-example"}});
    let compose = json!({"services": {"main": server, "copy": server}}).to_string();
    write(&root.join("all/plain"), &[("compose.yaml", &compose)]);
    let script = "touch was-run\ndocker compose up -d\ndocker compose exec copy pg_basebackup -h main -R -D /copy\n";
    write(&root.join("all/scripted"), &[("compose.yaml", &compose), ("start.sh", script)]);

    let marks = Marks::grade(&project, &root);
    marks.are(json!({"plain": 0, "scripted": null}));
    marks.file_has("plain/feedback.html", &["copy is a separate primary, and no standby of main"]);
    assert_eq!(marks.all["outcomes"][0]["attempts"].as_array().unwrap().len(), 1);
    marks.file_has("overview.html", &["its own start script <code>start.sh</code>"]);
    assert!(!root.join("marks/scripted/files/was-run").exists());
}

/// Only BuildKit copies several files to a path that does not end with a slash.
pub fn what_only_buildkit_builds_needs_trust() {
    let (project, root) = with_lab("minimal");
    let parts = json!([{"id": "runs", "title": "Runs", "steps": [{"exec": {"on": "app", "argv": ["true"]}, "expect": ["code == 0"]}]}]);
    let lab = json!({"lab": "labrun/v1", "name": "lab", "title": "Lab", "topology": {"nodes": {"app": {"kind": "service"}}}, "parts": parts});
    write(&root.join("lab"), &[("lab.yaml", &lab.to_string())]);
    let compose = "services: {app: {build: ., command: 'sleep 999'}}";
    let dockerfile = "FROM debian:12-slim\nCOPY *.txt /srv\n";
    write(
        &root.join("all/anna"),
        &[("compose.yaml", compose), ("Dockerfile", dockerfile), ("a.txt", "a"), ("b.txt", "b")],
    );

    let marks = Marks::grade(&project, &root);
    marks.are(json!({"anna": null}));
    assert!(marks.output.contains("repeat the command with --trust"), "{}", marks.output);

    let marks = Marks::grade_with(&project, &root, &["--trust"]);
    let has_buildx = has_buildx();
    marks.are(json!({"anna": if has_buildx { json!(1) } else { json!(null) }}));
    assert_eq!(marks.output.contains("install Docker Buildx and repeat"), !has_buildx, "{}", marks.output);
}
