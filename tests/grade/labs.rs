//! A course from `labrun init --course`: its CI script, and the grading of the labs that students hand in.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::command_result::CommandResult;

const LABRUN: &str = env!("CARGO_BIN_EXE_labrun");

/// A course with only its first lab, which is the quickest one. Returns the folders of this lab for students and instructors.
pub fn course(dir: &Path) -> [PathBuf; 2] {
    let created = Command::new(LABRUN).args(["init", "--lang", "en", "--course"]).arg(dir).output().unwrap();
    CommandResult::of(created).ends(0);
    ["students", "instructor"].map(|folder| {
        let mut labs: Vec<PathBuf> =
            fs::read_dir(dir.join(folder).join("labs")).unwrap().map(|lab| lab.unwrap().path()).collect();
        labs.sort();
        labs.drain(1..).for_each(|lab| fs::remove_dir_all(lab).unwrap());
        labs.remove(0)
    })
}

pub fn copy(from: &Path, to: &Path, files: &[&str]) {
    fs::create_dir_all(to).unwrap();
    for file in files {
        fs::copy(from.join(file), to.join(file)).unwrap();
    }
}

pub fn edit(file: &Path, from: &str, to: &str) {
    let text = fs::read_to_string(file).unwrap();
    assert!(text.contains(from), "{from}");
    fs::write(file, text.replacen(from, to, 1)).unwrap();
}

#[test]
#[ignore = "slow"]
fn the_ci_script_runs_only_labs_that_were_changed() {
    let dir = tempfile::tempdir().unwrap();
    let [students, instructor] = course(&dir.path().join("course"));
    let repository = students.ancestors().nth(2).unwrap();
    let path = format!("{}:{}", Path::new(LABRUN).parent().unwrap().display(), std::env::var("PATH").unwrap());
    let check = || {
        let mut command = Command::new("sh");
        CommandResult::of(command.arg("ci/check.sh").current_dir(repository).env("PATH", &path).output().unwrap())
    };
    assert!(check().ends(0).out.contains("nothing to run"));
    assert!(!repository.join("reports").exists());
    // Only the topology differs from the file that students have to correct.
    copy(&instructor, &students, &["answers.yaml"]);
    let correct = fs::read_to_string(instructor.join("lab.yaml")).unwrap();
    let topology = |text: &str| {
        let (start, end) = (text.find("\ntopology:").unwrap(), text.find("\nparts:").unwrap());
        text[start..end].to_owned()
    };
    let given = fs::read_to_string(students.join("lab.yaml")).unwrap();
    fs::write(students.join("lab.yaml"), given.replace(&topology(&given), &topology(&correct))).unwrap();
    let checked = check().ends(0);
    assert!(checked.out.contains("All checks passed: labs/01-"), "{}", checked.all());
    let runs = repository.join("reports").join(students.file_name().unwrap());
    let lab = fs::read_dir(&runs).unwrap().next().unwrap().unwrap().path();
    assert!(lab.join("runs/latest/junit.xml").is_file() && !lab.join("nodes").exists());
}

#[test]
fn a_command_is_not_run_because_the_reference_lab_mentions_it() {
    let dir = tempfile::tempdir().unwrap();
    let [students, _] = course(&dir.path().join("course"));
    let (name, submissions) = (students.file_name().unwrap(), dir.path().join("submissions"));
    let lab = submissions.join("boris/labs").join(name);
    copy(&students, &lab, &["lab.yaml", "answers.yaml"]);
    edit(&lab.join("lab.yaml"), "archive_command: ", "archive_command: labrun init DIR # ");

    let (to, course) = (dir.path().join("marks"), dir.path().join("course/instructor"));
    crate::grade::grade(&submissions, &to, &["--course", course.to_str().unwrap()]).ends(3);
    let mark = crate::grade::marks(&to.join(name)).remove(0);
    assert!(mark["run"].is_null() && mark.to_string().contains("archive_command"), "{mark:#}");
}

#[test]
#[ignore = "slow"]
fn labs_get_the_expected_marks() {
    let dir = tempfile::tempdir().unwrap();
    let [students, instructor] = course(&dir.path().join("course"));
    let (own, submissions) = (["lab.yaml", "answers.yaml"], dir.path().join("submissions"));
    let lab_of = |student: &str| submissions.join(student).join("labs").join(students.file_name().unwrap());
    copy(&instructor, &lab_of("correct"), &own);
    let answers = lab_of("correct").join("answers.yaml");
    fs::write(&answers, fs::read_to_string(&answers).unwrap() + "why: because\nexpose-ports: different\n").unwrap();
    for student in ["untouched", "invalid", "command", "line"] {
        copy(&students, &lab_of(student), &own);
    }
    edit(&lab_of("invalid").join("lab.yaml"), "\ntopology:", "\ntopology");
    edit(&lab_of("command").join("lab.yaml"), "archive_command: ", "archive_command: touch /tmp/labrun-was-here; ");
    edit(&lab_of("line").join("lab.yaml"), "archive_timeout: 1800s", "archive_timeout: \"1800s\\n#\"");
    fs::create_dir_all(submissions.join("empty")).unwrap();

    let (to, course) = (dir.path().join("marks"), dir.path().join("course/instructor"));
    // Some submissions need a person.
    crate::grade::grade(&submissions, &to, &["--course", course.to_str().unwrap()]).ends(3);
    let name = students.file_name().unwrap().to_str().unwrap();
    let marks = crate::grade::marks(&to.join(name));
    let of = |student: &str| marks.iter().find(|mark| mark["student"] == student).unwrap();
    let points = |student: &str| (of(student)["points"]["reached"].as_u64(), of(student)["points"]["of"].as_u64());
    let maximum = Some(14);
    assert_eq!(of("correct")["provisional"], serde_json::json!({"reached": 11, "of": 14}), "{:#}", of("correct"));
    let hidden = of("correct")["checks"].as_array().unwrap().iter().filter(|check| check["hidden"] == true);
    assert_eq!(hidden.map(|check| &check["verdict"]).collect::<Vec<_>>(), ["pass"]);
    assert_eq!(points("untouched"), (Some(0), maximum));
    assert_eq!(points("invalid"), (Some(0), maximum));
    assert_eq!(of("invalid")["mistakes"][0]["file"], "lab.yaml");
    for student in ["command", "line", "empty"] {
        assert_eq!((points(student), &of(student)["run"]), ((None, None), &Value::Null), "{:#}", of(student));
    }
    let pages =
        ["teacher.html", "feedback.html"].map(|page| fs::read_to_string(to.join(name).join("correct").join(page)));
    assert_eq!(pages.map(|page| page.unwrap().contains("Model answer")), [true, false]);
    // The instructor's points need no further run.
    edit(&to.join(name).join("points.csv"), "correct,why,,", "correct,why,2,");
    edit(&to.join(name).join("points.csv"), "correct,expose-ports,,", "correct,expose-ports,1,");
    let again = crate::grade::grade(&submissions, &to, &["--course", course.to_str().unwrap()]).ends(3);
    assert!(!again.err.contains("correct: starting"), "{}", again.err);
    let table = fs::read_to_string(to.join("course.csv")).unwrap();
    assert!(table.starts_with(&format!("\u{feff}student,{name},sum\nmaximum,14,14\n")), "{table}");
    assert!(["\ncorrect,14,14\n", "\nempty,,\n", "\nuntouched,0,0\n"].iter().all(|row| table.contains(row)), "{table}");
}
