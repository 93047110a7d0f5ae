//! Steps do what their evidence says: they get their time, end what they give up, and repeat no write with an unknown outcome.

use std::path::Path;
use std::process::Command;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::one_check::OneCheck;
use crate::support::until;

const DB: &str = "db: {kind: postgres}";
const TABLE: &str = "sql: {on: db, run: 'DROP TABLE IF EXISTS t; CREATE TABLE t (n int)'}";
const SLEEPING: &str = "pg_stat_activity WHERE wait_event IN ('PgSleep', 'SyncRep')";

#[test]
#[ignore = "slow"]
fn a_slow_statement_gets_the_time_of_its_step_and_is_sent_once() {
    let lab = OneCheck::deploy(DB, &[]);
    let steps = [
        "sql: {on: db, session: s, run: 'CREATE TABLE t (n int)'}",
        "sql: {on: db, session: s, run: 'INSERT INTO t SELECT 1 FROM pg_sleep(11)'}, within: 60s",
        "sql: {on: db, run: 'SELECT count(*) FROM t, pg_sleep(12)'}, within: 60s, expect: [first == 1]",
    ];
    lab.gives(&steps, "pass", "");
}

#[test]
#[ignore = "slow"]
fn a_statement_is_cancelled_at_its_limit_and_on_an_interruption() {
    let lab = OneCheck::deploy(DB, &[]);
    let slow = "sql: {on: db, run: 'INSERT INTO t SELECT 1 FROM pg_sleep(600)'}, expect: [error is not none]";
    lab.gives(&[TABLE, &format!("{slow}, within: 5s")], "fail", "and was cancelled");
    assert_eq!(lab.count(SLEEPING), 0);

    lab.write(&[&format!("{slow}, within: 500s")]);
    let mut verifying = lab.0.command(&["verify"]).spawn().unwrap();
    until("the statement is not running", || lab.count(SLEEPING) == 1);
    kill(Pid::from_raw(verifying.id() as i32), Signal::SIGINT).unwrap();
    assert_eq!(verifying.wait().unwrap().code(), Some(130));
    assert_eq!((lab.count(SLEEPING), lab.count("t")), (0, 0));
}

#[test]
#[ignore = "slow"]
fn a_write_without_an_answer_neither_passes_nor_is_repeated() {
    let lab = OneCheck::deploy(DB, &[]);
    let lost = "sql: {on: db, run: 'BEGIN; INSERT INTO t VALUES (1); COMMIT; SELECT pg_terminate_backend(pg_backend_pid())'}, \
                within: 20s, expect: [error is none]";
    lab.gives(&[TABLE, lost], "fail", "so it is not repeated");
    lab.gives(
        &["sql: {on: db, once: true, run: 'INSERT INTO t VALUES (2)'}, within: 20s, expect: [count == 9]"],
        "fail",
        "",
    );
    assert_eq!(lab.count("t"), 2);

    let waiting_commit = [
        "sql: {on: db, run: 'ALTER SYSTEM SET synchronous_standby_names = nobody'}",
        "fault: {do: restart, on: db}",
        "sql: {on: db, run: CHECKPOINT}, within: 60s",
        "sql: {on: db, run: 'INSERT INTO t VALUES (3)'}, within: 5s, expect: [error is none]",
    ];
    lab.gives(&waiting_commit, "fail", "took effect when it was cancelled");
    assert_eq!((lab.count(SLEEPING), lab.count("t")), (0, 3));
}

#[test]
#[ignore = "slow"]
fn a_query_on_a_frozen_server_is_sent_again_to_the_new_leader() {
    let lab = OneCheck::deploy(&format!("{DB}, next: {{kind: postgres, standby_of: db, needs: [db]}}"), &[]);
    let query = "SELECT pg_sleep(600) WHERE current_setting('cluster_name') = 'db'";
    let step = format!("sql: {{on: leader, run: \"{query}\"}}, within: 90s, expect: [\"node == 'next'\"]");
    let pids = "SELECT pid::text FROM pg_stat_activity WHERE wait_event = 'PgSleep' \
                UNION SELECT split_part(pg_read_file('postmaster.pid'), chr(10), 1)";
    std::thread::scope(|scope| {
        let verifying = scope.spawn(|| lab.gives(&[&step], "pass", ""));
        until("the query is not running", || lab.count(SLEEPING) == 1);
        let table = lab.0.labrun(&["sql", "--on", "db", pids]).ends(0).out;
        let pids = table.lines().filter_map(|line| line.trim().parse().ok()).map(Pid::from_raw);
        pids.clone().for_each(|pid| kill(pid, Signal::SIGSTOP).unwrap());
        lab.0.labrun(&["sql", "--on", "next", "SELECT pg_promote()"]).ends(0);
        let run = verifying.join();
        pids.for_each(|pid| kill(pid, Signal::SIGCONT).unwrap());
        assert!(run.unwrap().facts[0].output.ends_with("(earlier attempts without a result: 1)"));
    });
}

#[test]
fn a_program_that_is_missing_or_given_up_proves_no_refusal() {
    let lab = OneCheck::deploy(DB, &[]);
    let refused = |argv: &str| format!("exec: {{on: db, argv: [{argv}]}}, expect: [code != 0]");
    lab.gives(&[&refused("./nothing")], "inconclusive", "`./nothing` could not be run on db");
    lab.gives(&[&refused("sh, -c, no-client")], "inconclusive", "no-client");
    let run = lab.gives(&[&refused("'false'"), &refused("sh, -c, command -v no-client")], "pass", "");
    assert_eq!(run.facts[0].output, "(exit code: 1)");

    let slow = refused("sh, -c, 'echo begun; setsid sleep 600 & env -i sleep 600'") + ", within: 5s";
    assert_eq!(lab.gives(&[&slow], "fail", "and was killed").facts[0].output, "begun");
    assert_eq!(lab.0.processes().into_iter().find(|process| process.contains("sleep 600")), None);
}

#[test]
#[ignore = "slow"]
fn empty_results_prove_nothing() {
    let lab = OneCheck::deploy(DB, &[]);
    let rejected = "sql: {on: db, run: TABLE missing}, expect: [\"sqlstate != '42501'\", 'rows == []']";
    lab.gives(&[rejected], "inconclusive", "the statement failed");
    lab.gives(&[&format!("{rejected}, during: 2s")], "inconclusive", "the statement failed");
    let quiet = "logs: {on: db, matches: PANIC}, expect: [count == 0]";
    lab.gives(&[quiet], "pass", "");
    std::fs::remove_file(labrun::deploy::state::find(&lab.0.output, None).unwrap().nodes[0].log().en()).unwrap();
    lab.gives(&[quiet], "inconclusive", "the log of db");
}

#[test]
fn the_printed_commands_of_two_sessions_give_the_printed_result() {
    let lab = OneCheck::deploy(DB, &[]);
    let steps = [
        TABLE,
        "sql: {on: db, session: writer, run: BEGIN}",
        "sql: {on: db, session: writer, run: 'INSERT INTO t VALUES (1)'}",
        "sql: {on: db, session: reader, run: 'SELECT count(*) AS seen FROM t'}, expect: [first == 0]",
        "sql: {on: db, session: writer, run: 'SELECT count(*) AS own FROM t'}, expect: [first == 1]",
    ];
    let run = lab.gives(&steps, "pass", "");
    let report = lab.report();
    assert!(report.contains("\nlabrun sql --on db --session writer BEGIN"), "{report}");
    let script = Vec::from_iter(report.lines().filter(|line| line.starts_with("labrun sql"))).join("\n");
    let mut shell = Command::new("/bin/sh");
    shell.env("PATH", Path::new(env!("CARGO_BIN_EXE_labrun")).parent().unwrap()).env("LABRUN_LANG", "en");
    let pasted = shell.env("LABRUN_OUTPUT", &lab.0.output).args(["-ec", &script]).output().unwrap();
    let printed = String::from_utf8_lossy(&pasted.stdout);
    assert!(pasted.status.success() && run.facts[3..].iter().all(|fact| printed.contains(&fact.output)), "{pasted:?}");
    let are_closed = || !lab.0.processes().iter().any(|process| process.contains("--serve"));
    until("a closed session is running", are_closed);

    lab.0.labrun(&["sql", "--session", "forgotten", "TABLE missing"]).ends(8);
    assert!(!are_closed());
    lab.0.labrun(&["destroy"]).ends(0);
    until("a session outlives its deployment", are_closed);
}

#[test]
#[ignore = "slow"]
fn a_request_gets_its_time_and_shows_the_headers_that_were_read() {
    let config = "global\n maxconn 50\nfrontend web\n mode http\n timeout client 60s\n timeout tarpit 11s\n \
                  bind {{ node.listen }}:8080\n http-request tarpit deny_status 200 if { path /slow }\n \
                  http-request return status 301 hdr location https://site.test/ hdr x-token sesame-%[int(42)]\n";
    let node = "web: {kind: service, program: {command: [haproxy, -db, -f, cfg], package: haproxy}, files: {cfg: cfg}, \
                ports: {http: 8080}}";
    let lab = OneCheck::deploy(node, &[("cfg", config)]);
    let moved = "http: {on: web, path: /}, expect: [\"headers.location == 'https://site.test/'\"]";
    lab.gives(&[moved, "http: {on: web, path: /slow}, within: 60s"], "pass", "");
    let report = lab.report();
    assert!(
        report.contains("HTTP 301\nlocation: https://site.test/\n") && report.contains("x-token: ********"),
        "{report}"
    );
    assert!(!report.contains("sesame-42"));
    lab.gives(
        &["http: {on: web, method: POST, path: /slow}, within: 2s, expect: [status != 200]"],
        "fail",
        "did not answer",
    );
    let no_answer = "http: {on: web, path: /}, expect: [error is not none]";
    lab.gives(&[no_answer], "fail", "error is not none");
    lab.gives(&["fault: {do: kill, on: web}", no_answer], "pass", "");
}
