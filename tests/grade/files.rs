//! `--lint-only`, the grade sheet and the feedback.

use std::collections::BTreeMap;
use std::fs;
use std::io::Read;

use crate::grade::course::{self, Expected, SIZE};
use crate::grade::{grade, marks};

fn result(mark: &serde_json::Value) -> Expected {
    match (mark["status"].as_str().unwrap(), mark["points"]["reached"].as_u64()) {
        ("graded", Some(1)) => Expected::Right,
        ("graded", Some(0)) => Expected::Wrong,
        ("rejected", None) => Expected::Rejected,
        ("open", None) => Expected::Open,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_course_of_150_submissions_gets_the_expected_marks() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let expected = course::write(dir.path());
    let sheet = to.path().join("grades.csv");
    let mut text = "Идентификатор,Полное имя,Оценка,Максимальная оценка,Отзыв в виде комментария\n".to_owned();
    (1..=SIZE + 1).for_each(|number| text += &format!("Участник {number},Студент {},,\"10,00\",\n", number - 1));
    fs::write(&sheet, text).unwrap();
    let results = to.path().join("marks");
    // Without a mark for some submissions, the instructor has to do something.
    let done = grade(dir.path(), &results, &["--lint-only", "--sheet", sheet.to_str().unwrap()]).ends(3);
    assert!(done.out.starts_with("150 submissions, 142 with a mark, 8 need attention"), "{}", done.out);
    let marks = marks(&results);
    let by_participant: BTreeMap<u64, &serde_json::Value> =
        marks.iter().map(|mark| (mark["identity"]["participant"].as_u64().unwrap(), mark)).collect();
    let wrong: Vec<String> = by_participant
        .values()
        .zip(&expected)
        .filter(|(mark, expected)| result(mark) != **expected)
        .map(|(mark, expected)| {
            format!("{}: expected {expected:?}, but {} {}", mark["student"], mark["status"], mark["points"])
        })
        .collect();
    assert!(wrong.is_empty() && marks.len() == SIZE, "{}", wrong.join("\n"));

    // A check of the files is not a mark for the lab, so only the comments are filled in.
    let filled = fs::read_to_string(results.join("upload/grades.csv")).unwrap();
    let line = filled.lines().nth(1).unwrap();
    assert!(line.starts_with("Участник 1,Студент 0,,\"10,00\",") && line.len() > 60, "{line}");
    let mut feedback = zip::ZipArchive::new(fs::File::open(results.join("upload/feedback.zip")).unwrap()).unwrap();
    assert_eq!(feedback.len(), SIZE);
    let mut page = String::new();
    let name = "Студент 0_1_assignsubmission_file_/feedback.html";
    feedback.by_name(name).unwrap().read_to_string(&mut page).unwrap();
    assert!(page.contains("privileged") && page.contains("What to do:"), "{page}");
    let overview = fs::read_to_string(results.join("overview.html")).unwrap();
    assert!(overview.contains("Студент 150"), "the student without a submission is listed");
}

#[test]
fn mistakes_of_the_instructor_are_explained() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let nothing = grade(dir.path(), to.path(), &["--lint-only"]).ends(6);
    assert!(nothing.err.contains("LR0901"), "{}", nothing.err);
    course::write_files(&dir.path().join("anna"), &course::reference());
    let sheet = dir.path().join("x.csv");
    fs::write(&sheet, "a,b\n1,2\n").unwrap();
    let options = ["--lint-only", "--sheet", sheet.to_str().unwrap()];
    assert!(grade(dir.path(), to.path(), &options).ends(2).err.contains("LR0902"));
    assert!(grade(dir.path(), to.path(), &["--lint-only", "--again", "bo"]).ends(6).err.contains("anna"));
    let other = tempfile::tempdir().unwrap();
    let merged = crate::grade::command(dir.path(), to.path(), &[]).arg("--merge").arg(other.path()).output().unwrap();
    assert_eq!(merged.status.code(), Some(2), "submissions and --merge exclude each other");
}

#[test]
fn parts_of_a_course_are_merged() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    for name in ["anna", "bo", "cleo"] {
        course::write_files(&dir.path().join(name), &course::reference());
    }
    let part = |number: u32| to.path().join(format!("part-{number}"));
    for number in [1, 2] {
        grade(dir.path(), &part(number), &["--lint-only", "--partition", &format!("{number}/2")]).ends(0);
    }
    let merge = |parts: &[u32], code: i32| {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_labrun"));
        command.args(["grade", "--lang", "en", "--to"]).arg(to.path().join("all")).arg("--merge");
        let merged = command.args(parts.iter().map(|number| part(*number))).output().unwrap();
        crate::command_result::CommandResult::of(merged).ends(code)
    };
    assert!(merge(&[1], 3).err.contains("without a result: bo"));
    merge(&[1, 2], 0);
    let names: Vec<String> =
        marks(&to.path().join("all")).iter().map(|mark| mark["student"].as_str().unwrap().to_owned()).collect();
    assert_eq!(names, ["anna", "bo", "cleo"]);
    assert!(to.path().join("all/bo/feedback.html").is_file());
    course::write_files(&dir.path().join("dora"), &vec![("README.md".to_owned(), "later".to_owned())]);
    for (number, code) in [(1, 0), (2, 3)] {
        grade(dir.path(), &part(number), &["--lint-only", "--partition", &format!("{number}/2")]).ends(code);
    }
    assert!(merge(&[1, 2], 3).out.contains("4 submissions, 3 with a mark, 1 need attention"));
}

#[test]
fn a_rejection_by_an_earlier_version_stays_until_it_is_replaced() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    course::write_files(&dir.path().join("anna"), &course::reference());
    grade(dir.path(), to.path(), &["--lint-only"]).ends(0);
    let path = to.path().join("anna/result.json");
    let mut old: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    (old["status"], old["points"]) = ("rejected".into(), serde_json::Value::Null);
    fs::write(&path, old.to_string()).unwrap();
    assert!(grade(dir.path(), to.path(), &["--lint-only"]).ends(3).err.contains("anna: — → 1/1"));
    grade(dir.path(), to.path(), &["--lint-only", "--replace"]).ends(0);
    assert_eq!(result(&marks(to.path())[0]), Expected::Right);
}

#[test]
fn a_mistake_beside_a_guessed_name_of_a_file_needs_a_person() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let wrong = course::edited(course::reference(), &[("docker-compose.yml", "services:", "services: [")]);
    for (student, mut files, other) in
        [("anna", wrong.clone(), "????.cfg"), ("bo", wrong, "????.pdf"), ("cy", course::reference(), "????.cfg")]
    {
        files.push((other.to_owned(), String::new()));
        let mut packed = course::zip(&files, b"");
        while let Some(at) = packed.windows(4).position(|bytes| bytes == b"????") {
            // "схем" in code page 866.
            packed[at..at + 4].copy_from_slice(b"\xe1\xe5\xa5\xac");
        }
        fs::write(dir.path().join(format!("{student}.zip")), packed).unwrap();
    }

    assert!(grade(dir.path(), to.path(), &["--lint-only"]).ends(3).err.contains(".cfg` is a guess"));

    let results: Vec<_> = marks(to.path()).iter().map(result).collect();
    assert_eq!(results, [Expected::Open, Expected::Wrong, Expected::Right]);
}

#[test]
fn a_project_of_another_lab_needs_a_person() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let project =
        |text: &str| vec![("compose.yaml".to_owned(), text.to_owned()), ("README.md".to_owned(), "Patroni".to_owned())];
    course::write_files(&dir.path().join("anna/lab2"), &project("services:\n  db: {image: 'postgres:16'}\n"));
    course::write_files(&dir.path().join("bo"), &project("services:\n  db: {command: patroni\n"));
    assert!(grade(dir.path(), to.path(), &["--lint-only"]).ends(3).err.contains("may be another lab"));
    let marks = marks(to.path());
    assert_eq!(marks.iter().map(result).collect::<Vec<_>>(), [Expected::Open, Expected::Wrong]);
    assert_eq!(marks[0]["mistakes"], serde_json::json!([]));
}

#[test]
fn a_repeated_task_of_a_slurm_array_grades_its_own_part() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    for name in ["anna", "bo", "cleo"] {
        course::write_files(&dir.path().join(name), &course::reference());
    }
    let task = |array: [&str; 5]| {
        let names = ["ID", "MIN", "MAX", "COUNT", "STEP"].map(|name| format!("SLURM_ARRAY_TASK_{name}"));
        let mut command = crate::grade::command(dir.path(), to.path(), &["--lint-only"]);
        crate::command_result::CommandResult::of(command.envs(names.into_iter().zip(array)).output().unwrap())
    };
    let alone = ["3", "3", "3", "1", "1"];
    assert!(task(alone).ends(2).err.contains("LR0907"));
    for array in [["3", "1", "5", "3", "2"], alone] {
        task(array).ends(0);
        assert_eq!(marks(to.path()).iter().map(|mark| &mark["student"]).collect::<Vec<_>>(), ["bo"]);
    }
}
