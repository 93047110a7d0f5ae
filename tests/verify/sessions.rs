//! Logins, notices and statements that wait.

use std::path::Path;
use std::process::Command;

use labrun::lab::model::Lang;
use labrun::report::{Templates, render};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::builtin::passed;
use super::one_check::OneCheck;
use crate::support::{Sandbox, until};

const DB: &str = "db: {kind: postgres}";
const TABLE: &str =
    "sql: {on: db, run: 'DROP TABLE IF EXISTS t, u; CREATE TABLE t AS SELECT 0 AS n; CREATE TABLE u AS TABLE t'}";
const HOLDS: &str = "sql: {on: db, session: a, run: 'BEGIN; UPDATE t SET n = 1'}";
const WAITS: &str = "sql: {on: db, session: b, run: 'UPDATE t SET n = n + 2 RETURNING n', blocks: true}";
const AWAITS: &str = "sql: {on: db, session: b, await: true}";

fn assert_nothing_remains(lab: &OneCheck) {
    assert_eq!(lab.count("pg_locks WHERE relation IN ('t'::regclass, 'u'::regclass) OR NOT granted"), 0);
    assert_eq!(lab.count("t, u WHERE t.n = 0 AND u.n = 0"), 1, "a statement took effect");
}

#[test]
fn the_lab_about_transactions_shows_its_sessions_side_by_side() {
    let (_sandbox, run) = passed("transactions");
    let report = crate::whole_report::whole(&render(&run, Lang::En, &Templates::builtin()).unwrap());
    assert!(report.contains("until ask db 'SELECT 1'"), "by hand, the server must start first");
    let (_, table) = report.split_once("| Step | Session `a` | Session `b` | Session `c` | A new session |").unwrap();
    let cells = |title: &str| Vec::from_iter(table.lines().find(|row| row.starts_with(title)).unwrap().split(" | "));
    assert!(cells("| c waits for b")[3].ends_with("**waits** for `b` (tuple)"), "{table}");
    assert_eq!(cells("| a's COMMIT")[1], "`COMMIT`<br/>→ ROLLBACK");
}

#[test]
#[ignore = "slow"]
fn the_minimal_lab_passes() {
    let sandbox = Sandbox::new();
    let lab = sandbox.dir().join("mine");
    sandbox.labrun(&["init", lab.to_str().unwrap(), "--from", "minimal"]).ends(0);
    sandbox.labrun(&["run", lab.to_str().unwrap(), "--clean"]).ends(0);
}

#[test]
#[ignore = "slow"]
fn only_a_wait_for_another_session_is_blocking() {
    let lab = OneCheck::deploy(DB, &[]);
    lab.gives(&[TABLE, WAITS], "fail", "showed no such wait; the statement succeeded");
    let slow = "sql: {on: db, session: b, run: 'SELECT pg_sleep(600)', blocks: true}, within: 4s";
    lab.gives(&[slow], "fail", "showed no such wait; the statement did not end");
    let snapshot = [
        "sql: {on: db, session: a, run: 'BEGIN ISOLATION LEVEL SERIALIZABLE; UPDATE t SET n = 1'}",
        "sql: {on: db, session: b, run: 'BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY DEFERRABLE'}",
        "sql: {on: db, session: b, run: TABLE t, blocks: true}, expect: [wait_event == 'SafeSnapshot']",
    ];
    lab.gives(&snapshot, "pass", "");
}

#[test]
#[ignore = "slow"]
fn a_statement_that_is_never_awaited_is_cancelled_and_leaves_no_lock() {
    let lab = OneCheck::deploy(DB, &[]);
    // If `a` were cancelled first, `b` would get its row.
    let other = "sql: {on: db, session: c, run: 'BEGIN; UPDATE u SET n = 1'}";
    let chained = "sql: {on: db, session: a, run: 'UPDATE u SET n = 2', blocks: true}";
    let run = lab.gives(&[TABLE, HOLDS, WAITS, other, chained], "pass", "");
    assert_eq!(run.facts.iter().filter(|fact| fact.output == "(cancelled)").count(), 2);
    assert_nothing_remains(&lab);
    assert!(lab.report().contains("cancel_in session-b db\ncancel_in session-a db\nend_session"));

    lab.gives(&[HOLDS, WAITS, &format!("{AWAITS}, within: 1s")], "fail", "and was cancelled");
    assert_nothing_remains(&lab);

    lab.write(&[HOLDS, WAITS, "sql: {on: db, run: 'SELECT pg_sleep(600)'}, within: 500s"]);
    let mut verifying = lab.0.command(&["verify"]).spawn().unwrap();
    until("the last step is not running", || lab.count("pg_stat_activity WHERE wait_event = 'PgSleep'") == 1);
    kill(Pid::from_raw(verifying.id() as i32), Signal::SIGINT).unwrap();
    assert_eq!(verifying.wait().unwrap().code(), Some(130));
    assert_nothing_remains(&lab);
}

#[test]
#[ignore = "slow"]
fn a_user_logs_in_with_a_password_that_stays_hidden_and_gets_notices() {
    let lab = OneCheck::deploy(DB, &[]);
    let steps = [
        "sql: {on: db, run: \"CREATE USER anna PASSWORD 'open-sesame'\"}",
        "sql: {on: db, run: CREATE DATABASE shop}",
        "sql: {on: db, session: a, database: shop, user: anna, password: open-sesame, run: 'DROP TABLE IF EXISTS x, y'}, \
         expect: ['notices | length == 2', \"notices[1] is matching('y. does not exist')\"]",
        "sql: {on: db, session: a, run: 'SELECT session_user || current_database()'}, \
         expect: [first == 'annashop', 'notices == []']",
        "sql: {on: db, session: a, run: TABLE pg_authid, expect_error: '42501'}",
        "sql: {on: db, user: anna, password: not-hers, run: SELECT 1, expect_error: 28P01}",
    ];
    let run = lab.gives(&steps, "pass", "");
    assert!(run.facts[2].output.starts_with("NOTICE:  table \"x\""), "{}", run.facts[2].output);
    let report = lab.report();
    assert!(report.contains("--session a --database shop --user anna") && report.contains("anna@db/shop"), "{report}");
    let stored = ["run.json", "events.jsonl"].map(|file| lab.0.output.join("one/runs/latest").join(file));
    assert!(!(stored.map(|file| std::fs::read_to_string(file).unwrap()).concat() + &report).contains("open-sesame"));
    lab.gives(&["sql: {on: db, user: anna, run: SELECT 1}, expect: [first == 1]"], "fail", "has no `password`");
    let many = "sql: {on: db, run: \"DO $$BEGIN FOR n IN 0..1000 LOOP RAISE NOTICE 'n%', n; END LOOP; END$$\"}, \
                expect: [\"'n1000' not in notices\"]";
    lab.gives(&[many], "inconclusive", "`notices` is truncated");

    let mut by_hand =
        lab.0.command(&["sql", "--database", "shop", "--user", "anna", "SELECT user || current_database()"]);
    let printed = by_hand.env("PGPASSWORD", "open-sesame").output().unwrap();
    assert!(String::from_utf8_lossy(&printed.stdout).contains("annashop"), "{printed:?}");
}

#[test]
#[ignore = "slow"]
fn the_printed_commands_wait_and_cancel_as_the_steps_did() {
    let lab = OneCheck::deploy(DB, &[]);
    let commit = "sql: {on: db, session: a, run: COMMIT}";
    let awaits = format!("{AWAITS}, expect: [first == 3]");
    let run = lab.gives(&[TABLE, HOLDS, WAITS, commit, &awaits, HOLDS, WAITS], "pass", "");
    assert_eq!(run.parts[0].checks[0].steps[4].deadline.as_ref().unwrap().0, 10_000);
    let script = Vec::from_iter(lab.report().lines().filter(|line| line.starts_with("labrun sql"))).join("\n");
    let mut shell = Command::new("/bin/sh");
    shell.env("PATH", Path::new(env!("CARGO_BIN_EXE_labrun")).parent().unwrap()).env("LABRUN_LANG", "en");
    let pasted = shell.env("LABRUN_OUTPUT", &lab.0.output).args(["-ec", &script]).output().unwrap();
    let [out, err] = [&pasted.stdout, &pasted.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert!(pasted.status.success() && out.contains(&run.facts[4].output), "{pasted:?}");
    assert_eq!((err.matches("(waiting for pid").count(), lab.count("t WHERE n = 3")), (2, 1));
    lab.0.labrun(&["sql", "--session", "b", "--await"]).ends(8);
}
