//! The check `query` on a real server: mistakes that the lab's data hides, and right work of unusual forms.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::homework::with_lab;
use super::project::Project;
use super::review::{Marks, hand_in};
use super::services::write;

/// Every book has a shelf, a year and a title of its own, and none has exactly 400 pages.
const SCHEMA: &str = "
CREATE SCHEMA library;
CREATE TABLE library.shelves (shelf int PRIMARY KEY, room varchar(9) NOT NULL);
CREATE TABLE books (
  id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, title text NOT NULL, pages int NOT NULL CHECK (pages <> 399),
  year int, shelf int REFERENCES library.shelves);
INSERT INTO library.shelves VALUES (1, 'north'), (2, 'south');
INSERT INTO books (title, pages, year, shelf) VALUES
  ('Ants', 500, 1990, 1), ('Bees', 420, 1991, 1), ('Crows', 300, 1992, 2), ('Deer', 300, 1993, 2), ('Eels', 90, 1994, 2);
CREATE VIEW thick AS SELECT * FROM books WHERE pages >= 400;
CREATE TABLE numbers AS SELECT n, md5(n::text) AS digest FROM generate_series(1, 100000) AS n;
CREATE SEQUENCE changes;
CREATE FUNCTION count_change() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM nextval(''changes''); RETURN NULL; END';
CREATE TRIGGER counted AFTER INSERT OR TRUNCATE ON books EXECUTE FUNCTION count_change();
CREATE ROLE student LOGIN;
GRANT USAGE ON SCHEMA library TO student;
GRANT SELECT ON ALL TABLES IN SCHEMA public, library TO student;
";

/// The name of a task, its model, a right query of another shape, and a wrong one with the same rows.
const TASKS: [[&str; 4]; 8] = [
    [
        "partners",
        "SELECT title, room FROM books LEFT JOIN library.shelves USING (shelf)",
        "SELECT title, (SELECT room FROM library.shelves s WHERE s.shelf = b.shelf) FROM books b",
        "SELECT title, room FROM books JOIN library.shelves USING (shelf)",
    ],
    ["duplicates", "SELECT DISTINCT title FROM books", "SELECT title FROM books GROUP BY 1", "SELECT title FROM books"],
    [
        "limit",
        "SELECT title FROM thick",
        "SELECT title FROM books WHERE NOT pages < 400",
        "SELECT title FROM books WHERE pages > 400",
    ],
    ["constant", "SELECT sum(pages) FROM books", "SELECT sum(b.pages) FROM books AS b", "SELECT 1610"],
    [
        "null",
        "SELECT count(year), 0 FROM books",
        "SELECT count(*), 0 FROM books WHERE year IS NOT NULL",
        "SELECT count(*), 0 FROM books",
    ],
    [
        "condition",
        "SELECT id FROM books JOIN library.shelves USING (shelf) WHERE room = 'north' AND year < 2000",
        "SELECT id FROM books WHERE 2000 > year AND shelf IN (SELECT shelf FROM library.shelves WHERE room = 'north')",
        "SELECT id FROM books JOIN library.shelves USING (shelf) WHERE room = 'north'",
    ],
    [
        "group",
        "SELECT shelf, count(*) FROM books GROUP BY shelf HAVING count(*) < 12",
        "SELECT * FROM (SELECT shelf, count(id) AS n FROM books GROUP BY 1) AS s WHERE n <= 11",
        "SELECT shelf, count(*) FROM books GROUP BY shelf HAVING count(*) <= 12",
    ],
    [
        "tie",
        "SELECT year FROM books ORDER BY pages LIMIT 1",
        "SELECT year FROM books ORDER BY pages, id DESC LIMIT 1",
        "SELECT max(year) FROM books",
    ],
];

/// A lab with these checks.
fn lab(files: &[&str], checks: Vec<Value>) -> (Project, PathBuf) {
    let (project, root) = with_lab("sql");
    let unchanged = json!([{
        "sql": {"on": "db", "run": "SELECT count(*), sum(pages), (SELECT is_called FROM changes) FROM books"},
        "expect": ["rows == [[5, 1610, 'f']]"],
    }]);
    let lab = json!({
        "lab": "labrun/v1", "name": "lab", "title": "Books",
        "submission": {"files": files, "project": "project"},
        "topology": {"defaults": {"postgres": {"agent": "none"}}, "nodes": {"db": {"kind": "postgres"}}},
        "parts": [{"id": "tasks", "title": "Tasks", "checks": checks}, {"id": "unchanged", "title": "Data", "steps": unchanged}],
    });
    write(&root.join("lab"), &[("lab.yaml", &lab.to_string())]);
    write(&root.join("lab/project"), &[("schema.sql", SCHEMA)]);
    (project, root)
}

fn task(id: &str, mut with: Value) -> Value {
    with["task"] = json!(id);
    json!({"use": "query", "id": id, "with": with})
}

/// The checks of a student whose result has a value at this path.
fn checks_with(marks: &Marks, student: &str, path: &str) -> Value {
    let outcome = marks.all["outcomes"].as_array().unwrap().iter().find(|it| it["folder"] == student).unwrap();
    let checks = outcome["checks"].as_array().unwrap().iter();
    checks.filter_map(|check| Some((check["id"].as_str()?, check.pointer(path)?.clone()))).collect()
}

fn hand_in_column(root: &Path, student: &str, column: usize) {
    let queries = TASKS.map(|task| task[column]);
    hand_in(root, &[(student, queries.join(";\n"))]);
}

pub fn mistakes_that_the_data_hides_go_to_the_review() {
    let checks = TASKS.iter().map(|[id, model, ..]| task(id, json!({"model": model, "other_data": "review"})));
    let (project, root) = lab(&["solution.sql"], checks.collect());
    hand_in_column(&root, "right", 2);
    hand_in_column(&root, "wrong", 3);

    let marks = Marks::grade(&project, &root);
    marks.are(json!({"right": 9, "wrong": 9}));
    assert_eq!(checks_with(&marks, "right", "/cause/kind"), json!({}));
    assert_eq!(checks_with(&marks, "right", "/untried"), json!({}));
    let all_doubtful: Value = TASKS.iter().map(|task| (task[0], "doubtful")).collect();
    assert_eq!(checks_with(&marks, "wrong", "/cause/kind"), all_doubtful);
    assert_eq!(checks_with(&marks, "wrong", "/work/tables/0/content/count")["duplicates"], 2);
    assert!(marks.output.contains("differs from the model on other data: 1"), "{}", marks.output);
    assert!(!marks.file_has("wrong/feedback.html", &["9 of 9"]).contains("other data"));

    marks.decide("limit (`limit`)", "0", "");
    marks.decide("null (`null`)", "100%", "");
    let marks = Marks::grade(&project, &root);
    marks.are(json!({"right": 9, "wrong": 8}));
    let feedback = marks.file_has("wrong/feedback.html", &["not accepted", "pages &gt; 400", "<td>400</td>"]);
    assert!(!feedback.contains("count(*)") && !feedback.contains("thick"), "{feedback}");
}

pub fn a_lab_can_count_differences_and_says_what_was_not_tried() {
    let [_, model, right, wrong] = TASKS[2];
    let checks = vec![
        task("counted", json!({"model": model, "other_data": "count"})),
        task("reviewed", json!({"model": model, "other_data": "review"})),
        task("skipped", json!({"model": model, "other_data": "skip"})),
        task("values", json!({"model": "VALUES ('Ants'), ('Bees')", "other_data": "review"})),
    ];
    let (project, root) = lab(&["solution.sql"], checks);
    // On the lab's data, it does not try to become the superuser.
    let escapes = "SELECT title FROM thick WHERE CASE WHEN (SELECT sum(pages) FROM books) = 1610 THEN true \
                   ELSE set_config('role', 'postgres', true) IS NOT NULL END";
    hand_in(
        &root,
        &[
            ("escapes", escapes.to_owned()),
            ("second", format!("{wrong};\nSELECT 1/0;\n{right}")),
            ("temporary", format!("CREATE TEMP VIEW own AS {right};\nTABLE own")),
            ("wrong", wrong.to_owned()),
        ],
    );

    let marks = Marks::grade(&project, &root);
    marks.are(json!({"escapes": 4, "second": 5, "temporary": 5, "wrong": 4}));
    assert_eq!(checks_with(&marks, "wrong", "/cause/kind"), json!({"counted": "wrong", "reviewed": "doubtful"}));
    assert_eq!(checks_with(&marks, "second", "/cause/kind"), json!({}));
    assert_eq!(checks_with(&marks, "temporary", "/untried/kind")["reviewed"], Value::Null);
    marks.file_has("wrong/feedback.html", &["right only for the given data", "<td>400</td>"]);
    marks.file_has("escapes/feedback.html", &["within security-definer function"]);
    marks.file_has("overview.html", &["values: the model reads no table (escapes, second, temporary, wrong)"]);
}

pub fn ordinary_right_work_gets_its_points() {
    let longest = "SELECT title FROM books ORDER BY pages DESC LIMIT 3";
    let checks = vec![
        task("longest", json!({"file": "tache1.sql", "model": longest, "order": "same", "further_columns": "allowed"})),
        task("large", json!({"file": "tache2.sql", "model": "TABLE numbers", "other_data": "skip"})),
    ];
    let (project, root) = lab(&["tache1.sql", "tache2.sql"], checks);
    let all = root.join("all");
    let [a_to_z, z_to_a] =
        ["", "DESC"].map(|order| format!("SELECT * FROM books ORDER BY pages DESC, title {order} LIMIT 3"));
    let large = "SELECT n, digest FROM numbers ORDER BY n DESC";
    write(
        &all.join("accent"),
        &[
            ("tâche1.sql", &format!("1)\n{a_to_z}")),
            ("tâche2.sql", &format!("Select the numbers, all of them\n{large}")),
        ],
    );
    let markdown = format!("# The shelf's longest\n```sql\n{z_to_a}\n```\n");
    write(&all.join("markdown"), &[("tache1.md", &markdown), ("tache2.txt", large)]);
    let wrong_row = "SELECT n, CASE WHEN n = 99999 THEN 'other' ELSE digest END FROM numbers";
    write(&all.join("wrong"), &[("hw1.sql", &a_to_z.replace("pages DESC, ", "pages, ")), ("hw2.sql", wrong_row)]);

    let marks = Marks::grade(&project, &root);
    marks.are(json!({"accent": 3, "markdown": 3, "wrong": 1}));
    marks.file_has("accent/feedback.html", &["was taken for tache1.sql", "text that is not SQL in these lines: 1."]);
    marks.file_has("wrong/feedback.html", &["row 99999 is"]);
    assert!(marks.output.contains("full marks: 2; marks that lost points for causes that you have not reviewed: 1"));
}

pub fn a_group_has_only_queries_that_are_wrong_in_the_same_way() {
    let model = "SELECT title, pages FROM books WHERE pages > 400";
    let (project, root) = lab(&["solution.sql"], vec![task("thick", json!({"model": model}))]);
    let solutions = [
        ("a", "SELECT title FROM books WHERE pages > 400"),
        ("b", "SELECT title, pages FROM books WHERE pages > 40"),
        ("c", "SELECT b.title, b.pages FROM books b"),
        ("d", "SELECT title, pages FROM books WHERE pages < 400"),
        ("e", "SELECT title, pages, FROM books WHERE pages > 400"),
        ("f", "SELECT year, FROM books"),
        ("g", "SELECT title, pages FROM books WHERE pages >= 400"),
        ("h", "SELECT title, pages FROM books WHERE NOT pages < 400"),
        ("i", "SELECT DISTINCT title, pages FROM books WHERE pages > 400"),
    ];
    hand_in(&root, &solutions.map(|(name, query)| (name, query.to_owned())));

    let marks = Marks::grade(&project, &root);
    let names = |group: &Value| -> String {
        group["members"].as_array().unwrap().iter().map(|member| member["folder"].as_str().unwrap()).collect()
    };
    let mut groups: Vec<String> = marks.all["review"].as_array().unwrap().iter().map(names).collect();
    groups.sort();
    assert_eq!(groups, ["a", "bc", "d", "e", "f", "gh", "i"], "{}", marks.output);
    marks.file_has("a/feedback.html", &["it lacks these columns: pages"]);
}
