//! Which marks of an SQL homework are final, and how many decisions the others need.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::class::lab_with;
use super::review::{Marks, hand_in};
use super::services::write;

pub const TESTS: [super::Test; 5] = [
    (
        "marks::other_data_shows_30_hidden_mistakes_and_no_right_query",
        other_data_shows_30_hidden_mistakes_and_no_right_query,
    ),
    ("marks::a_zero_is_final_only_with_a_mistake_in_the_query", a_zero_is_final_only_with_a_mistake_in_the_query),
    ("marks::a_file_that_is_commented_out_is_open", a_file_that_is_commented_out_is_open),
    ("marks::the_lab_can_settle_each_kind", the_lab_can_settle_each_kind),
    ("marks::a_check_says_what_the_instructor_will_decide", a_check_says_what_the_instructor_will_decide),
];

const SCHEMA: &str = include_str!("../projects/hidden-mistakes/schema.sql");
/// Three lines for each task: its model, a right query of another shape, and a wrong one with the same rows.
const HIDDEN_MISTAKES: &str = include_str!("../projects/hidden-mistakes/tasks.txt");

const ALBUMS: &str = "SELECT a.name, sum(t.seconds) FROM artists a JOIN albums b ON b.artist_id = a.id \
                      JOIN tracks t ON t.album_id = b.id GROUP BY a.name ORDER BY 2 DESC LIMIT 2";
const CITIES: &str = "SELECT DISTINCT city FROM clients JOIN invoices ON client_id = clients.id WHERE total > 12.5";
const TWO_PARTS: &str = "SELECT sum(salary) FILTER (WHERE name = 'Anna'), max(salary) FROM staff";

/// The students of each group that waits for the instructor, by its title.
fn decisions(marks: &Marks) -> BTreeMap<String, String> {
    let mut all = BTreeMap::new();
    for group in marks.all["review"].as_array().unwrap().iter().filter(|group| group["kind"] == "undecided") {
        let members = group["members"].as_array().unwrap().iter();
        let names: Vec<&str> = members.map(|member| member["folder"].as_str().unwrap()).collect();
        let title = group.pointer("/detail/text").unwrap_or(&group["title"]);
        all.insert(names.join(" "), title.get("en").unwrap_or(title).as_str().unwrap().to_owned());
    }
    all
}

fn other_data_shows_30_hidden_mistakes_and_no_right_query() {
    let tasks: Vec<Vec<&str>> = HIDDEN_MISTAKES.split("\n\n").map(|task| task.lines().collect()).collect();
    let (project, root) = lab_with(SCHEMA, &Vec::from_iter(tasks.iter().map(|task| task[0])), "");
    let file =
        |line: usize| (1..).zip(&tasks).map(|(number, task)| format!("-- {number}\n{};\n", task[line])).collect();
    hand_in(&root, &[("right", file(1)), ("wrong", file(2))]);

    let marks = Marks::grade(&project, &root);
    marks.are(json!({"right": 30, "wrong": null}));
    for check in marks.all["outcomes"][1]["checks"].as_array().unwrap() {
        assert!(check["work"]["tables"].is_array(), "{check:#}");
    }
    // The first three tasks are about rows without partners, so no decision for the whole class may accept their mistakes.
    for task in 1..=3 {
        marks.file_has("points.csv", &[&format!("(`t{task}`): another result on other data")]);
    }
}

/// Each student differs from the models in one query.
fn class() -> Vec<(&'static str, String)> {
    let with_albums = |old, new| format!("{};\n{CITIES};\n{TWO_PARTS};", ALBUMS.replace(old, new));
    let with_cities = |old, new| format!("{ALBUMS};\n{};\n{TWO_PARTS};", CITIES.replace(old, new));
    let with_parts = |queries| format!("{ALBUMS};\n{CITIES};\n{queries}");
    vec![
        ("edge-group", with_albums("GROUP BY a.name", "GROUP BY a.id")),
        ("edge-join", with_albums("JOIN tracks", "LEFT JOIN tracks")),
        ("fewer-rows", with_albums("LIMIT 2", "LIMIT 1")),
        ("hidden", format!("{ALBUMS};\n/* {CITIES}; */\n{TWO_PARTS};")),
        ("id", with_albums("a.name", "a.id")),
        ("part", with_parts("SELECT sum(salary) FROM staff WHERE name = 'Anna';")),
        ("reading-a", with_cities("total > 12.5", "total > 12.5 AND city <> 'Perm'")),
        (
            "reading-b",
            with_cities("total > 12.5", "total >= 12.5 AND issued > '2024-01-01'")
                .replace("DISTINCT city", "DISTINCT city AS town"),
        ),
        ("repeats", with_cities("DISTINCT city FROM", "city FROM").replace("> 12.5", ">= 12.5")),
        (
            "two-queries",
            with_parts("SELECT sum(salary) FROM staff WHERE name = 'Anna';\nSELECT max(salary) FROM staff;"),
        ),
        ("zero-count", with_albums("sum(t.seconds)", "count(*)")),
        ("zero-end", with_albums("DESC", "")),
        ("zero-join", with_albums("t.album_id = b.id", "t.id = b.id")),
        ("zero-limit", with_cities("> 12.5", "> 5")),
    ]
}

fn a_zero_is_final_only_with_a_mistake_in_the_query() {
    let (project, root) = lab_with(SCHEMA, &[ALBUMS, CITIES, TWO_PARTS], "");
    hand_in(&root, &class());

    let marks = Marks::grade(&project, &root);
    let expected = class().into_iter().map(|(name, _)| (name, name.starts_with("zero").then_some(2)));
    marks.are(Value::from_iter(expected));
    let decisions = decisions(&marks);
    for (students, words) in [
        ("edge-group edge-join id", "would differ with NULL, repeated names or rows without partners"),
        ("fewer-rows", "the sorted list ends earlier"),
        ("hidden", "in a comment"),
        ("id", "other columns stand in place"),
        ("part", "columns are missing"),
        ("reading-a reading-b", "another reading"),
        ("two-queries", "several queries"),
    ] {
        assert!(decisions.get(students).is_some_and(|title| title.contains(words)), "{students}: {decisions:#?}");
    }
}

fn a_file_that_is_commented_out_is_open() {
    let (project, root) = lab_with(SCHEMA, &[CITIES], "");
    write(&root.join("all"), &[("blank/solution.sql", "-- Task 1\n"), ("hidden/own.sql", &format!("-- {CITIES}\n"))]);
    Marks::grade(&project, &root).are(json!({"blank": 0, "hidden": null}));
}

fn the_lab_can_settle_each_kind() {
    let rules = "queries: {other_columns: allowed, missing_columns: forbidden, fewer_rows: forbidden, \
                 duplicates: allowed, other_results: forbidden, other_data: skip}";
    let (project, root) = lab_with(SCHEMA, &[ALBUMS, CITIES, TWO_PARTS], rules);
    let expected = json!({"fewer-rows": 2, "id": 3, "part": 2, "reading-a": 2, "repeats": 3, "zero-count": 2});
    hand_in(&root, &Vec::from_iter(class().into_iter().filter(|(name, _)| expected.get(name).is_some())));
    Marks::grade(&project, &root).are(expected);
}

fn a_check_says_what_the_instructor_will_decide() {
    let (project, root) = lab_with(SCHEMA, &[ALBUMS, CITIES, TWO_PARTS], "");
    let solution = format!(
        "{};\n{};\n{TWO_PARTS};",
        ALBUMS.replace("a.name", "a.id"),
        CITIES.replace("12.5", "12.5 AND city <> 'Perm'")
    );
    write(&root.join("own"), &[("solution.sql", &solution)]);

    let output = project.labrun(&["check", "own", "--lab", "lab", "--lang", "en"]).all();
    let output = Vec::from_iter(output.split_whitespace()).join(" ");
    for words in [
        "other columns stand in place of some",
        "can perhaps be read in that way",
        "1 of 3 points so far; your instructor will decide",
    ] {
        assert!(output.contains(words), "{words}: {output}");
    }
}
