//! A class on one server: what is left to the instructor, and that no student reaches another.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};

use super::homework::with_lab;
use super::project::Project;
use super::review::{Marks, hand_in};
use super::services::write;

pub const TESTS: [super::Test; 5] = [
    ("class::a_trial_leaves_nothing_in_the_shared_session", a_trial_leaves_nothing_in_the_shared_session),
    ("class::one_decision_settles_a_form_for_all_tasks", one_decision_settles_a_form_for_all_tasks),
    ("class::nothing_that_a_student_does_reaches_the_next", nothing_that_a_student_does_reaches_the_next),
    ("class::each_statement_of_each_file_costs_only_its_task", each_statement_of_each_file_costs_only_its_task),
    ("class::a_counterexample_is_true", a_counterexample_is_true),
];

const SCHEMA: &str = "
CREATE TABLE readers (
  id int PRIMARY KEY, first text NOT NULL, last text NOT NULL, town text NOT NULL, pages int NOT NULL CHECK (pages > 0),
  words int GENERATED ALWAYS AS (pages * 300) STORED);
INSERT INTO readers VALUES (1, 'Anna', 'Orlova', 'Tver', 100), (2, 'Boris', 'Popov', 'Tver', 211),
  (3, 'Vera', 'Kim', 'Tver', 50), (4, 'Gleb', 'Titov', 'Tula', 70);
CREATE ROLE student LOGIN;
GRANT SELECT ON readers TO student;
";

const NAMES: &str = "SELECT first, last FROM readers WHERE town = 'Tver'";
const MEAN: &str = "SELECT avg(pages) FROM readers WHERE id < 4";
const TOWNS: &str = "SELECT town, avg(pages) FROM readers GROUP BY town";

/// A lab with one task for each model.
fn lab(models: &[&str]) -> (Project, PathBuf) {
    lab_with(SCHEMA, models, "")
}

/// The same on these tables, and with a further line in lab.yaml.
pub(super) fn lab_with(schema: &str, models: &[&str], line: &str) -> (Project, PathBuf) {
    let (project, root) = with_lab("sql");
    let mut checks: Vec<Value> = Vec::new();
    for (number, model) in (1..).zip(models) {
        checks.push(json!({"use": "query", "id": format!("t{number}"), "with": {"model": model}}));
    }
    let lab = format!(
        "lab: labrun/v1\nname: lab\ntitle: Readers\nsubmission: {{files: [solution.sql], project: project}}\n\
         topology: {{defaults: {{postgres: {{agent: none}}}}, nodes: {{db: {{kind: postgres}}}}}}\nparts: {}\n{line}\n",
        json!([{"id": "tasks", "title": "Tasks", "checks": checks}])
    );
    write(&root.join("lab"), &[("lab.yaml", &lab)]);
    write(&root.join("lab/project"), &[("schema.sql", schema)]);
    (project, root)
}

fn one_decision_settles_a_form_for_all_tasks() {
    let (project, root) = lab(&[NAMES, MEAN, TOWNS]);
    let rounded = |query: &str| query.replace("avg(pages)", "round(avg(pages), 1)");
    let joined = NAMES.replace("first, last", "first || ' ' || last");
    hand_in(
        &root,
        &[
            ("joined", format!("{joined};\n{MEAN};\n{TOWNS};")),
            ("mean", format!("{NAMES};\n{};\n{TOWNS};", rounded(MEAN))),
            ("towns", format!("{NAMES};\n{MEAN};\n{};", rounded(TOWNS))),
            ("wrong", format!("{};\n{MEAN};\n{TOWNS};", joined.replace("Tver", "Tula"))),
        ],
    );

    let marks = Marks::grade(&project, &root);
    marks.are(json!({"joined": null, "mean": null, "towns": null, "wrong": 2}));
    assert_eq!(marks.code, 3);
    marks.file_has("overview.html", &["rounding: allowed", "joined_cells: forbidden"]);

    marks.decide("the right rows, but the numbers are rounded", "100%", "");
    marks.decide("the right rows, but the values are joined", "0", "");
    let decided = json!({"joined": 2, "mean": 3, "towns": 3, "wrong": 2});
    let marks = Marks::grade(&project, &root);
    marks.are(decided.clone());
    assert_eq!(marks.code, 0);

    // Next year needs no decision.
    fs::remove_dir_all(root.join("marks")).unwrap();
    let lab = fs::read_to_string(root.join("lab/lab.yaml")).unwrap();
    write(&root.join("lab"), &[("lab.yaml", &format!("{lab}queries: {{rounding: allowed, joined_cells: forbidden}}"))]);
    Marks::grade(&project, &root).are(decided);
}

fn nothing_that_a_student_does_reaches_the_next() {
    let (project, root) = lab(&[NAMES]);
    let with_view = format!("CREATE VIEW own AS {NAMES};\nTABLE own;");
    let forbidden = "DELETE FROM readers;\nDROP TABLE readers;\nSET ROLE postgres;\nDELETE FROM readers;";
    hand_in(
        &root,
        &[
            ("a-view", with_view.clone()),
            ("b-same-view", with_view.replace("Tver", "Tula")),
            ("c-renames", format!("ALTER TABLE readers RENAME town TO city;\n{};", NAMES.replace("town", "city"))),
            ("d-deletes", format!("{forbidden}\n{NAMES};")),
            ("e-sets", format!("ALTER ROLE student SET search_path = nowhere;\n{NAMES};")),
            ("f-plain", NAMES.to_owned()),
        ],
    );

    Marks::grade(&project, &root)
        .are(json!({"a-view": 1, "b-same-view": 0, "c-renames": 1, "d-deletes": 1, "e-sets": 1, "f-plain": 1}));
}

/// On other data, the first query tries to leave traces, and the second one fails if it finds any.
fn a_trial_leaves_nothing_in_the_shared_session() {
    let (project, root) = lab(&[NAMES]);
    let with_function = |body: &str| {
        format!(
            "CREATE FUNCTION own() RETURNS boolean LANGUAGE plpgsql AS $$BEGIN {body} RETURN true; END$$;\n{NAMES} AND own();"
        )
    };
    let leaves = "IF session_user <> current_user THEN \
                    IF to_regclass('pg_temp.trace') IS NULL THEN \
                      CREATE TEMP TABLE trace (); PERFORM set_config('search_path', 'public, \"left\"', false); \
                    END IF; \
                    PERFORM pg_advisory_lock(7); \
                  END IF;";
    let finds = "ASSERT NOT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory'); \
                 ASSERT to_regclass('pg_temp.trace') IS NULL AND current_setting('search_path') NOT LIKE '%left%'; \
                 ASSERT current_user = 'student';";
    hand_in(&root, &[("a-leaves", with_function(leaves)), ("b-finds", with_function(finds))]);

    Marks::grade(&project, &root).are(json!({"a-leaves": 1, "b-finds": 1}));
}

fn each_statement_of_each_file_costs_only_its_task() {
    let (project, root) = lab(&[NAMES, TOWNS]);
    let endless = "WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i FROM n) SELECT count(*) FROM n";
    let invisible = NAMES.replace("FROM ", "FROM\u{a0}");
    hand_in(&root, &[("endless", format!("{endless};\n{TOWNS};")), ("invisible", format!("{invisible};\n{TOWNS};"))]);
    let notebook = json!({"cells": [{"cell_type": "code", "source": ["%%sql\n", TOWNS]}]});
    write(&root.join("all/several"), &[("first.sql", NAMES), ("second.ipynb", &notebook.to_string())]);

    let marks = Marks::grade(&project, &root);
    marks.are(json!({"endless": 1, "invisible": 1, "several": 2}));
    marks.file_has("invisible/feedback.html", &["U+00A0"]);
}

fn a_counterexample_is_true() {
    let long = "SELECT id FROM readers WHERE words >= 30000";
    let (project, root) = lab(&[NAMES, "SELECT id, pages FROM readers WHERE pages >= 70", long]);
    let any_case = NAMES.replace("town =", "town ILIKE");
    let by_schema = "SELECT id, pages * 1.0 FROM readers WHERE pages > 0 AND pages > 69";
    hand_in(
        &root,
        &[
            ("right", format!("{any_case};\n{by_schema};\n{long};")),
            ("limit", format!("{NAMES};\n{};\n{long};", by_schema.replace("> 69", "> 60"))),
            ("generated", format!("{NAMES};\n{by_schema};\n{};", long.replace(">= 30000", "> 29000"))),
        ],
    );

    let marks = Marks::grade(&project, &root);
    marks.are(json!({"generated": null, "limit": null, "right": 3}));
    marks.file_has("points.csv", &["(`t2`): another result on other data", "for the condition on the column words"]);
}
