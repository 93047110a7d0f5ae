//! The labs of the page "An application, or an SQL homework", and `labrun mutate --project`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use crate::attached::project::{Project, with_base_images};
use crate::attached::services::write;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/projects/homework");
const QUERY: &str = "SELECT city, sum(amount)\nFROM orders\nWHERE is_paid\nGROUP BY city\nORDER BY 2 DESC;\n";

/// A folder with the lab `lab`.
pub(super) fn with_lab(from: &str) -> (Project, PathBuf) {
    with_base_images();
    let project = Project::new(None);
    project.labrun(&["init", "lab", "--from", from]).ends(0);
    let root = project.output().with_file_name("");
    (project, root)
}

/// An SQL lab that compares the rows with its own steps, on PostgreSQL 15.
pub(super) fn with_one_query() -> (Project, PathBuf) {
    let (project, root) = with_lab("sql");
    fs::copy(format!("{FOLDER}/one-query.yaml"), root.join("lab/lab.yaml")).unwrap();
    fs::copy(format!("{FOLDER}/one-query.sql"), root.join("lab/project/schema.sql")).unwrap();
    replace(&root.join("lab/project/compose.yaml"), "postgres:17", "postgres:15");
    (project, root)
}

fn replace(file: &Path, old: &str, new: &str) {
    let text = fs::read_to_string(file).unwrap();
    assert!(text.contains(old), "{old}");
    fs::write(file, text.replace(old, new)).unwrap();
}

fn copy_design(design: &str, to: &Path) {
    fs::create_dir_all(to).unwrap();
    let sources = [format!("{FOLDER}/{design}/."), format!("{FOLDER}/shell/notes.pl")];
    assert!(sources.iter().all(|from| Command::new("cp").arg("-r").arg(from).arg(to).status().unwrap().success()));
    fs::rename(to.join("dotenv"), to.join(".env")).unwrap();
}

/// Grades the folder `all`, and returns a function that gives the failed checks and the feedback of a final mark.
fn graded(project: &Project, root: &Path) -> impl Fn(&str) -> (Value, Vec<String>, String) {
    let output = project.labrun(&["grade", "all", "--lab", "lab", "--to", "marks", "--lang", "en"]).all();
    let marks = root.join("marks");
    move |name| {
        let read = |file: &str| fs::read_to_string(marks.join(name).join(file)).expect(&output);
        let result: Value = serde_json::from_str(&read("result.json")).unwrap();
        assert_eq!((&result["status"], &result["attention"]), (&json!("graded"), &json!([])), "{result:#}");
        let failed = result["checks"].as_array().unwrap().iter().filter(|check| check["verdict"] != "pass");
        assert!(failed.clone().count() > 0 || result["diagnosis"].is_null() || result["run"].is_null(), "{result:#}");
        let feedback = read("feedback.html");
        assert!(!feedback.contains(marks.to_str().unwrap()) && !feedback.contains("Plum-4711"), "{feedback}");
        (
            result["points"]["reached"].clone(),
            failed.map(|it| it["id"].as_str().unwrap().to_owned()).collect(),
            feedback,
        )
    }
}

pub fn two_designs_get_all_points_and_each_flaw_loses_its_part() {
    let (project, root) = with_lab("app-db");
    let flaws = [
        ("image", "Dockerfile", "USER nobody", "USER 0", "Dockerfile:3"),
        ("schema", "compose.yaml", "service_completed_successfully", "service_started", "compose.yaml:24"),
        (
            "database",
            "compose.yaml",
            "    volumes:\n      - notes",
            "    ports: ['5432:5432']\n    volumes:\n      - notes",
            "compose.yaml:6",
        ),
        (
            "password",
            "compose.yaml",
            "postgres\n      PGPASSWORD: ${DB_PASSWORD}",
            "postgres\n      PGPASSWORD: Plum-4711-tree",
            "compose.yaml:21",
        ),
        ("volume", "compose.yaml", "notes:/var/lib/postgresql/data", "notes:/data", "named volume"),
    ];
    for (part, file, old, new, _) in flaws {
        copy_design("shell", &root.join("all").join(part));
        replace(&root.join("all").join(part).join(file), old, new);
    }
    ["shell", "other"].into_iter().for_each(|design| copy_design(design, &root.join("all").join(design)));
    let result = graded(&project, &root);
    assert_eq!([result("shell").0, result("other").0], [6, 6]);
    for (part, .., place) in flaws {
        let (_, failed, feedback) = result(part);
        assert!(failed == [part] && feedback.contains(place), "{part}: {failed:?} {feedback}");
    }
}

pub fn a_project_is_started_again_and_asked_as_by_its_author() {
    let (project, root) = with_lab("app-db");
    replace(&root.join("lab/lab.yaml"), "within: 20s", "within: 3s");
    let edit =
        |name: &str, file: &str, old: &str, new: &str| replace(&root.join("all").join(name).join(file), old, new);
    ["right", "drops", "once"].into_iter().for_each(|name| copy_design("shell", &root.join("all").join(name)));
    // It starts slowly, answers only as `localhost`, and shares its network with a container that is no node.
    edit("right", "notes.pl", "my $server", "sleep 8;\nmy $server");
    edit("right", "notes.pl", "    read $client", "    $head =~ /host: localhost:8080/i or next;\n    read $client");
    let beside = "  beside: {image: 'postgres:15', command: sleep 999, stop_signal: SIGKILL, network_mode: 'service:app'}\n  watcher: {image: 'postgres:15', command: sleep 999, stop_signal: SIGKILL, pid: 'service:app'}";
    edit("right", "compose.yaml", "\nvolumes:", &format!("\n{beside}\nvolumes:"));
    edit("drops", "compose.yaml", "CREATE TABLE IF NOT EXISTS", "DROP TABLE IF EXISTS notes; CREATE TABLE");
    edit("drops", "notes.pl", "my $server", "my $word = 'Plum-4711-tree';\nmy $server");
    edit("once", "compose.yaml", " IF NOT EXISTS", "");
    let result = graded(&project, &root);
    assert_eq!(result("right").0, 6, "{}", result("right").2);
    assert_eq!(result("drops").1, ["password", "volume"]);
    let (_, failed, feedback) = result("once");
    assert!(failed == ["volume"] && feedback.contains("has ended with code 1"), "{feedback}");
}

/// This project would lose its data in a new container.
pub fn an_attached_project_keeps_its_containers() {
    let mut project = Project::new(None);
    let source = Path::new(FOLDER).join("../assignments/streaming-replication/parent-folder");
    for (from, to) in [("compose.yaml", "docker-compose.yml"), ("pg_hba.conf", "pg_hba.conf")] {
        fs::copy(source.join(from), project.folder().join(to)).unwrap();
    }
    project.up().ends(0);
    let containers = project.compose(&["ps", "-q"]).out;
    let source = project.source();
    let verify = ["verify", "streaming-replication", "--attach", &source, "--lang", "en"];
    let asked = project.labrun(&verify).ends(3).err;
    assert!(asked.contains("two primaries remain") && asked.contains("LR0898"), "{asked}");

    // This passes only if the standby is still one.
    let verified = project.labrun(&[&verify[..], &["--yes"]].concat()).ends(0).all();
    assert!(verified.contains("The former standby restarts") && !verified.contains("replaced"), "{verified}");
    assert_eq!(project.compose(&["ps", "-q"]).out, containers);
}

/// For a text in ASCII and the letters from `А` to `я`.
fn in_windows_1251(text: &str) -> Vec<u8> {
    let code = |letter: char| if letter.is_ascii() { letter as u32 } else { letter as u32 - 'А' as u32 + 0xc0 };
    text.chars().map(|letter| u8::try_from(code(letter)).unwrap()).collect()
}

pub fn a_class_hands_in_only_a_query() {
    let (project, root) = with_one_query();
    let cases = [
        ("right", QUERY.to_owned(), 2, "right rows"),
        ("wrong", QUERY.replace("WHERE is_paid", ""), 0, "140"),
        ("syntax", QUERY.replace("GROUP BY", "GROUP"), 0, "solution.sql:4: "),
        ("endless", "SELECT pg_sleep(999)".to_owned(), 0, "5 s"),
        ("constant", "VALUES ('Omsk', 70), ('Perm', 50)".to_owned(), 1, "must compute"),
    ];
    cases.iter().for_each(|(name, query, ..)| write(&root.join("all").join(name), &[("solution.sql", query)]));
    write(&root.join("all/right"), &[("schema.sql", "broken"), ("compose.yaml", "services: {db: {privileged: true}}")]);
    write(&root.join("all/nothing"), &[("notes.txt", "later")]);
    // Without the comment, two letters are too few to guess Windows-1251.
    let russian = QUERY.replace("is_paid", "is_paid AND ascii('Да') = 1044").replace('\n', "\r\n");
    for (name, comment) in [("windows", "-- Выручка по городам\r\n"), ("misread", "")] {
        let folder = root.join("all").join(name);
        fs::create_dir(&folder).unwrap();
        fs::write(folder.join("Solution.SQL"), in_windows_1251(&format!("{comment}{russian}"))).unwrap();
    }
    let result = graded(&project, &root);
    let marks: Value = serde_json::from_slice(&fs::read(root.join("marks/marks.json")).unwrap()).unwrap();
    let misread = marks["outcomes"].as_array().unwrap().iter().find(|it| it["folder"] == "misread").unwrap();
    assert!(misread["points"].is_null() && misread["attention"].to_string().contains("guessed wrongly"), "{misread:#}");
    let others = [("nothing", 0, "lacks solution.sql"), ("windows", 2, "was read as windows-1251")];
    for (name, points, sentence) in
        cases.map(|(name, _, points, sentence)| (name, points, sentence)).into_iter().chain(others)
    {
        let (reached, _, feedback) = result(name);
        assert!(reached == points && feedback.contains(sentence), "{name}: {reached} {feedback}");
    }
}

pub fn a_lab_brings_the_compose_file_for_a_dockerfile() {
    let (project, root) = with_lab("app-db");
    copy_design("shell", &root.join("lab/rest"));
    replace(
        &root.join("lab/lab.yaml"),
        "topology:",
        "submission: {files: [Dockerfile, notes.pl], project: rest}\ntopology:",
    );
    let refused = project.labrun(&["validate", "lab", "--lang", "en"]).all();
    assert!(refused.contains("already has the file"), "{refused}");
    for file in ["Dockerfile", "notes.pl"] {
        let text = fs::read_to_string(root.join("lab/rest").join(file)).unwrap();
        fs::remove_file(root.join("lab/rest").join(file)).unwrap();
        write(&root.join("all/whole"), &[(file, &text)]);
        write(&root.join("all").join(format!("only-{}", file.to_lowercase().replace('.', "-"))), &[(file, &text)]);
    }
    let result = graded(&project, &root);
    assert_eq!(result("whole").0, 6);
    for (name, missing) in [("only-dockerfile", "lacks notes.pl"), ("only-notes-pl", "lacks Dockerfile")] {
        let (_, failed, feedback) = result(name);
        assert!(failed == ["notes", "image", "volume"] && feedback.contains(missing), "{failed:?} {feedback}");
    }
}

pub fn mutate_names_conditions_that_cannot_fail_and_continues() {
    let (project, root) = with_one_query();
    let planted = ["count >= 0", "'Omsk' not in columns", "rows | length == count"];
    let last = "wanted | sort";
    replace(&root.join("lab/lab.yaml"), last, &format!("{last}, \"{}\"", planted.join("\", \"")));
    write(&root.join("solution"), &[("solution.sql", &QUERY.replace("is_paid", "is_paid\nAND id > 0"))]);
    let before = fs::read(root.join("solution/solution.sql")).unwrap();
    let mutate = |more: &[&str]| {
        project
            .labrun(&[&["mutate", "lab", "--project", "solution", "--runs", "6", "--lang", "en"], more].concat())
            .all()
    };
    let first = mutate(&[]);
    let (kept, never_false) = first.split_once("These conditions stayed true").expect(&first);
    assert!(kept.contains("solution.sql:4: "), "{first}");
    assert!(planted.iter().all(|it| never_false.contains(it)) && !never_false.contains("rows == wanted"), "{first}");
    let runs = || {
        fs::read_dir(project.output().join("mutate-lab/marks"))
            .unwrap()
            .flatten()
            .filter_map(|it| fs::read_link(it.path().join("run")).ok())
    };
    let stored = std::collections::BTreeSet::from_iter(runs());
    let second: Value = serde_json::from_str(&mutate(&["--json"])).unwrap();
    assert_eq!((second["changes"].as_array().unwrap().len(), &second["conditions"]), (6, &json!(5)));
    assert_eq!((stored, before), (runs().collect(), fs::read(root.join("solution/solution.sql")).unwrap()));
    write(&root.join("solution"), &[("solution.sql", "SELECT 1")]);
    assert!(mutate(&[]).contains("LR0914"));
}

pub fn mutate_changes_a_project_that_builds_its_image() {
    let (project, root) = with_lab("app-db");
    copy_design("shell", &root.join("solution"));
    let output = project.labrun(&["mutate", "lab", "--project", "solution", "--runs", "2", "--lang", "en"]).all();
    assert!(output.contains("Dockerfile up to line 1") && output.contains("no change reached them"), "{output}");
    assert!(output.contains("of 2 changes lost points") && !output.contains("Plum"), "{output}");
}
