//! Complete grading on the local backend.

use std::fs;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::command_result::CommandResult;
use crate::grade::course::{edited, reference, write_files};
use crate::grade::{command, grade, marks};

/// The processes whose working directory is below a folder.
fn running_in(folder: &Path) -> Vec<String> {
    let processes = fs::read_dir("/proc").unwrap().flatten();
    let in_it =
        processes.filter(|process| fs::read_link(process.path().join("cwd")).is_ok_and(|dir| dir.starts_with(folder)));
    in_it.map(|process| fs::read_to_string(process.path().join("cmdline")).unwrap_or_default()).collect()
}

fn until_a_cluster_runs(to: &Path) {
    let begun = Instant::now();
    while !running_in(to).iter().any(|command| command.contains("postgres")) {
        assert!(begun.elapsed() < Duration::from_secs(120), "no cluster was started");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Presses Ctrl-C as soon as a cluster runs.
fn interrupted(submissions: &Path, to: &Path, options: &[&str]) -> CommandResult {
    let grading = command(submissions, to, options).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    until_a_cluster_runs(to);
    assert!(std::process::Command::new("kill").args(["-INT", &grading.id().to_string()]).status().unwrap().success());
    CommandResult::of(grading.wait_with_output().unwrap()).ends(130)
}

fn points(mark: &Value) -> (u64, u64) {
    (mark["points"]["reached"].as_u64().unwrap(), mark["points"]["of"].as_u64().unwrap())
}

#[test]
fn a_killed_call_is_continued_and_nothing_is_left_running() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    write_files(&dir.path().join("anna"), &reference());
    let no_check = [("haproxy.cfg", "option httpchk\n    http-check expect status 200", "option tcp-check")];
    write_files(&dir.path().join("bo"), &edited(reference(), &no_check));
    let to = to.path().canonicalize().unwrap();
    let options = ["--backend", "local"];

    // Kill it while the first cluster runs.
    let mut first = command(dir.path(), &to, &options).process_group(0).spawn().unwrap();
    until_a_cluster_runs(&to);
    first.kill().unwrap();
    first.wait().unwrap();

    grade(dir.path(), &to, &options).ends(0);
    let first = marks(&to);
    assert_eq!(points(&first[0]), (5, 5), "{:#}", first[0]);
    assert_eq!(points(&first[1]), (2, 5), "{:#}", first[1]);
    assert_eq!(running_in(&to), Vec::<String>::new());
    assert!(to.join("anna/run/run.json").is_file());
    let feedback = fs::read_to_string(to.join("bo/feedback.html")).unwrap();
    assert!(feedback.contains("haproxy.cfg:"), "{feedback}");

    // A second call has nothing to run, and gives the same marks.
    let second = grade(dir.path(), &to, &options).ends(0);
    assert!(!second.err.contains("starting the cluster"), "{}", second.err);
    assert_eq!(marks(&to), first);

    // An interruption keeps the mark of a student who is graded again.
    let third = interrupted(dir.path(), &to, &["--backend", "local", "--again", "anna"]);
    assert!(third.out.contains("2 with a mark, 0 need attention, 1 not graded again yet"), "{}", third.out);
    assert!(third.err.contains("their earlier results: anna\n"), "{}", third.err);
    assert_eq!((marks(&to), running_in(&to)), (first, Vec::new()));
}

#[test]
fn an_interrupted_call_counts_and_lists_the_students_that_it_has_not_reached() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    for student in ["anna", "b", "Bo Li"] {
        write_files(&dir.path().join(student), &reference());
    }
    let to = to.path().canonicalize().unwrap();
    let (first, merged) = (to.join("first"), to.join("merged"));
    // In a folder that labrun creates, the user `postgres` could not work.
    fs::create_dir(&first).unwrap();

    // `b` belongs to the other part.
    let result = interrupted(dir.path(), &first, &["--backend", "local", "--jobs", "1", "--partition", "1/2"]);
    let counts = "2 submissions, 0 with a mark, 0 need attention, 2 not graded yet; repeat the command to continue";
    assert!(result.out.contains(counts), "{}", result.out);
    assert!(result.err.contains("not graded yet: anna, Bo Li\n"), "{}", result.err);
    let table = fs::read_to_string(first.join("marks.csv")).unwrap();
    assert!(table.contains("\nBo Li,,5,not_graded,") && table.lines().count() == 3, "{table}");
    let overview = fs::read_to_string(first.join("overview.html")).unwrap();
    assert!(overview.contains("Students: 2, with a mark: 0") && overview.contains("Not graded yet: 2"), "{overview}");

    let mut merge = std::process::Command::new(env!("CARGO_BIN_EXE_labrun"));
    merge.args(["grade", "--lang", "en", "--json", "--to"]).arg(&merged).arg("--merge").arg(&first);
    let summary = CommandResult::of(merge.output().unwrap()).ends(3).json();
    let students: Vec<&Value> = summary["not_graded"].as_array().unwrap().iter().map(|it| &it["student"]).collect();
    assert_eq!(students, ["anna", "b", "Bo Li"]);
}
