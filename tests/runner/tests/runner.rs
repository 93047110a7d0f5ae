//! The runner with a shell script as its test program. Above all, a test that fails must fail the run.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::json;
use tempfile::TempDir;

const PROGRAM: &str = r#"#!/bin/sh
case "$*" in
    --list*--ignored) echo 'ignored: test' ;;
    --list*) printf '%s: test\n' good slow ignored bad hangs leaks outlasts ;;
    --format*) [ ! -e reason ] || echo "test ignored ... ignored, $(cat reason)" ;;
    '--exact ignored '*--include-ignored | *good* | *slow*) touch "$2.ran" ;;
    *hangs*) setsid sleep 600 & echo $! >new && mv new daemon && sleep 600 ;;
    *outlasts*) sleep 5 ;;
    *leaks*) setsid sleep 600 & echo $! >daemon ;;
    *) echo 'the reason' >&2; exit 101 ;;
esac
"#;

fn start(dir: &Path, arguments: &[&str]) -> Child {
    let program = dir.join("program");
    fs::write(&program, PROGRAM).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    let more_tiers = fs::read_to_string(dir.join("more-tiers")).unwrap_or_default();
    fs::write(dir.join("tiers.txt"), "full demo::slow\n".to_owned() + &more_tiers).unwrap();
    fs::write(dir.join("changes.txt"), "src/ -> slow\n").unwrap();
    fs::write(dir.join("times.txt"), "  70 demo::slow\n  50 demo::bad\n   9 demo::removed\n").unwrap();
    let message = json!({
        "target": {"name": "demo"}, "profile": {"test": true}, "executable": program,
        "manifest_path": dir.join("Cargo.toml"),
    });
    fs::write(dir.join("messages"), format!("{message}\n{{\"reason\":\"build-finished\"}}\n")).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_run-tests"));
    command
        .args(["--settings", ".", "--logs", "logs"])
        .args(arguments)
        .current_dir(dir)
        .env_remove("LABRUN_WRITE_TIMES")
        .env_remove("LABRUN_EXPECTED_SKIPS");
    command.stdin(fs::File::open(dir.join("messages")).unwrap()).stdout(Stdio::piped()).spawn().unwrap()
}

fn run(arguments: &[&str]) -> (TempDir, i32, String) {
    let dir = tempfile::tempdir().unwrap();
    let output = start(dir.path(), arguments).wait_with_output().unwrap();
    (dir, output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
}

fn daemon_runs(dir: &Path) -> bool {
    Path::new("/proc").join(fs::read_to_string(dir.join("daemon")).unwrap().trim()).exists()
}

#[test]
fn only_the_full_tier_runs_slow_tests() {
    for (tier, last_line) in [("quick", "1 passed, 0 failed, 1 skipped\n"), ("full", "2 passed, 0 failed, 1 skipped\n")]
    {
        let (dir, code, out) = run(&["--tier", tier, "good", "slow", "ignored"]);
        assert!(code == 0 && out.ends_with(last_line), "{out}");
        assert_eq!(
            (dir.path().join("good.ran").exists(), dir.path().join("slow.ran").exists()),
            (true, tier == "full")
        );
    }
}

#[test]
fn a_test_with_a_need_runs_only_where_it_is_met_and_otherwise_counts_as_skipped() {
    for (reason, code, has_run, last_line) in [
        ("needs the program sh", 0, true, Some("1 passed, 0 failed, 0 skipped")),
        ("needs the program that-nobody-has", 0, false, Some("0 passed, 0 failed, 1 skipped")),
        ("runs until it is stopped", 0, false, Some("0 passed, 0 failed, 1 skipped")),
        ("needs rot", 2, false, None),
    ] {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("reason"), reason).unwrap();
        let output = start(dir.path(), &["--tier", "quick", "ignored"]).wait_with_output().unwrap();
        let out = String::from_utf8(output.stdout).unwrap();
        let seen = (output.status.code(), dir.path().join("ignored.ran").exists(), out.lines().last());
        assert_eq!(seen, (Some(code), has_run, last_line), "{reason}");
    }
}

#[test]
fn a_test_that_is_marked_as_slow_runs_only_in_the_full_tier() {
    for (reason, tier, has_run) in [
        ("slow", "quick", false),
        ("slow", "full", true),
        ("slow, needs the program sh", "quick", false),
        ("slow, needs the program sh", "full", true),
        ("slow, needs the program that-nobody-has", "full", false),
    ] {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("reason"), reason).unwrap();
        assert!(start(dir.path(), &["--tier", tier, "good", "ignored"]).wait().unwrap().success());
        assert_eq!(dir.path().join("ignored.ran").exists(), has_run, "{reason} in {tier}");
    }
}

#[test]
fn a_failed_test_fails_the_run_and_its_output_is_shown() {
    let (_dir, code, out) = run(&["--tier", "quick", "good", "bad"]);
    assert_eq!(code, 1);
    assert!(out.contains("demo::bad\nthe reason") && out.ends_with("1 passed, 1 failed, 0 skipped\n"), "{out}");
}

#[test]
fn a_pattern_that_selects_nothing_is_an_error() {
    assert_eq!(run(&["--tier", "quick", "slow"]).1, 2);
}

#[test]
fn a_test_that_hangs_is_ended_with_its_daemons() {
    let (dir, code, out) = run(&["--tier", "quick", "--timeout", "3", "hangs"]);
    assert!(code == 1 && out.contains("did not end within its time limit"), "{out}");
    assert!(!daemon_runs(dir.path()));
}

#[test]
fn a_process_that_is_left_behind_fails_the_run() {
    let (dir, code, out) = run(&["--tier", "quick", "leaks"]);
    assert!(code == 1 && out.contains("left this process behind, which was killed: sleep 600"), "{out}");
    assert!(!daemon_runs(dir.path()));
}

#[test]
fn an_interrupted_run_leaves_no_process() {
    let (dir, begun) = (tempfile::tempdir().unwrap(), Instant::now());
    let mut runner = start(dir.path(), &["--tier", "quick", "hangs"]);
    while !dir.path().join("daemon").exists() {
        assert!(begun.elapsed() < Duration::from_secs(60), "the test does not start");
        std::thread::sleep(Duration::from_millis(10));
    }
    Command::new("sh").args(["-c", &format!("kill -TERM {}", runner.id())]).status().unwrap();
    assert_eq!(runner.wait().unwrap().code(), Some(130));
    assert!(!daemon_runs(dir.path()));
}

#[test]
fn times_are_stored_only_for_tests_that_exist_and_are_long_or_in_the_full_tier() {
    let (dir, ..) = run(&["--tier", "full", "--write-times", "good", "slow", "bad"]);
    let times = fs::read_to_string(dir.path().join("times.txt")).unwrap();
    let names: Vec<_> = times.lines().skip(1).map(|line| &line[5..]).collect();
    assert!(names == ["demo::bad", "demo::slow"] && times.contains(" 50 ") && !times.contains(" 70 "), "{times}");
}

/// The output after a change in `src/`, with further lines in tiers.txt.
fn output_with(tiers: &str, arguments: &str) -> String {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("more-tiers"), tiers).unwrap();
    fs::write(dir.path().join("changed"), "src/a.rs").unwrap();
    let arguments: Vec<_> = ["--tier", "full"].into_iter().chain(arguments.split(' ')).collect();
    String::from_utf8(start(dir.path(), &arguments).wait_with_output().unwrap().stdout).unwrap()
}

#[test]
fn the_list_marks_skipped_tests() {
    assert_eq!(output_with("", "--list ignored"), "skipped  demo::ignored\n");
}

#[test]
fn a_slow_test_without_a_time_counts_as_long() {
    assert_eq!(output_with("full demo::good", "--list good"), "  120 s  demo::good\n");
    assert_eq!(output_with("full demo::good\nheavy demo::good", "--list good"), "  450 s  demo::good\n");
}

#[test]
fn the_time_limit_of_a_test_in_the_background_begins_when_the_others_have_ended() {
    let out = output_with("background demo::outlasts", "--jobs 2 --timeout 4 hangs outlasts");
    assert!(out.contains("failed: demo::hangs") && out.ends_with("1 passed, 1 failed, 0 skipped\n"), "{out}");
}

#[test]
fn the_deadline_does_not_change_the_selection_and_journeys_start_first() {
    let out = output_with("full demo::bad\njourney demo::bad", "--changed changed --deadline 0 --list");
    assert!(out.ends_with("   50 s  demo::bad\n   70 s  demo::slow\n"), "{out}");
}

#[test]
fn a_change_gets_the_journeys_and_its_own_slow_tests_as_far_as_the_time_allows() {
    for (changed, minutes, has_run, is_left_out) in
        [("src/a.rs", "9", true, false), ("src/a.rs", "0", false, true), ("docs/a.md", "9", false, false)]
    {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("more-tiers"), "full demo::good\njourney demo::good\n").unwrap();
        fs::write(dir.path().join("changed"), changed).unwrap();
        let arguments = ["--tier", "full", "--changed", "changed", "--minutes", minutes];
        let output = start(dir.path(), &arguments).wait_with_output().unwrap();
        let out = String::from_utf8(output.stdout).unwrap();
        assert!(output.status.success() && dir.path().join("good.ran").exists(), "{out}");
        assert_eq!(dir.path().join("slow.ran").exists(), has_run, "{out}");
        assert_eq!(out.contains("left out (for the changed paths): demo::slow"), is_left_out, "{out}");
    }
}

#[test]
fn a_test_that_would_end_after_the_time_limit_does_not_start() {
    for (tiers, limit, is_late) in [
        ("", "--minutes 1", true),
        ("", "--deadline 1", true),
        ("alone demo::slow", "--deadline 3", false),
        ("alone demo::slow\nfull demo::good\njourney demo::good", "--deadline 3", true),
    ] {
        let out = output_with(tiers, &format!("--changed changed {limit}"));
        assert_eq!(out.contains("the time is running out: demo::slow"), is_late, "{tiers}, {limit}: {out}");
    }
}

#[test]
fn a_skip_that_is_not_expected_fails_the_run_even_if_the_test_is_not_selected() {
    for (tiers, expected, code) in [("", "", 2), ("", "other ignored", 0), ("optional demo::ignored", "", 0)] {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("more-tiers"), tiers).unwrap();
        let status = start(dir.path(), &["--tier", "quick", "--expected-skips", expected, "good"]).wait_with_output();
        assert_eq!(status.unwrap().status.code(), Some(code), "{tiers}, {expected}");
    }
}
