//! The files in `logs/` are from runs of the reference project with one mistake each.

use labrun_lab::model::{Lang, Text};

use crate::Process::*;
use crate::*;

fn node(name: &str, process: Process, log: &str) -> Node {
    Node {
        name: name.into(),
        process,
        symptom: Some(Text::Same(format!("{name} fails"))),
        log: Log::of(log),
        ..Node::default()
    }
}

fn of(nodes: &[Node]) -> Diagnosis {
    diagnose(&Observations { nodes, ..Default::default() }).unwrap()
}

fn stored(name: &str) -> String {
    std::fs::read_to_string(format!("{}/logs/{name}.txt", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

#[test]
fn the_cause_comes_first_and_leads_to_its_line() {
    let settings = "status-interval: 1s\npost_init: /init.sh\n- host all all all md6\nusername: replicator\nhosts: zookeper:2181\n";
    let long = "key: value\n".repeat(50);
    let mount =
        Mount { source: "mine.conf".into(), target: "/etc/nginx/conf.d/site.conf".into(), at: Default::default() };
    let files = [("a.yml", settings), ("postgres1.yml", &long), ("mine.conf", "servername a;")];
    for (name, process, cause, origin, place) in [
        ("basebackup", Running, "pg_basebackup: error: invalid value \"1s\"", Origin::Node, ("a.yml", 1)),
        ("post-init", Restarted(2), "psql: error: connection to server on socket", Origin::Node, ("a.yml", 2)),
        ("hba", Restarted(2), "LOG:  invalid authentication method \"md6\"", Origin::Node, ("a.yml", 3)),
        ("password", Running, "password authentication failed", Origin::Cluster, ("a.yml", 4)),
        ("zkhost", Restarted(1), "Cannot resolve zookeper", Origin::Network, ("a.yml", 5)),
        ("yaml", Restarted(2), "cannot start any token", Origin::Node, ("postgres1.yml", 42)),
        ("nginx", Exited(1), "unknown directive \"servername\"", Origin::Node, ("mine.conf", 1)),
    ] {
        let mut found = of(&[node("node", process, &stored(name))]);
        let files = files.map(|(path, text)| SourceFile { path, text }).into();
        found.locate(&Sources { files, mounts: vec![mount.clone()], ..Sources::default() });
        assert!(found.brief().get(Lang::En).contains(cause) && found.origin == origin, "{name}: {found:#?}");
        assert_eq!(Vec::from_iter(found.places.iter().map(|at| (&*at.file, at.line))), [place], "{name}");
    }
}

#[test]
fn the_log_of_a_healthy_start_has_no_cause() {
    let found = of(&[node("a", Running, &stored("working"))]);
    assert!(found.text(Lang::En).starts_with("a fails; no cause was found. The output ends with:\n"), "{found:#?}");
}

#[test]
fn the_line_before_the_end_of_a_program_is_never_routine() {
    let log =
        "pg_basebackup: error: could not send replication command: ERROR:  replication slot \"b\" does not exist\n";
    assert_eq!(of(&[node("a", Running, log)]).error(), None);
    let ended = of(&[node("a", Exited(1), log)]);
    assert!(ended.error().is_some() && ended.brief().get(Lang::En).contains("slot \"b\""), "{ended:#?}");
}

#[test]
fn the_end_of_a_node_comes_before_the_errors_of_those_that_need_it() {
    let client = node("a", Restarted(3), "ERROR: Connection refused\n");
    assert_eq!(of(&[client.clone(), node("store", Exited(1), "")]).node.unwrap(), "store");
    let mut store = node("store", OutOfMemory, "");
    store.update(Restarted(4));
    assert!(of(&[client, store]).text(Lang::En).starts_with("store was killed for lack of memory"));
}

#[test]
fn an_error_is_no_cause_if_a_working_node_has_it_or_a_fault_explains_it() {
    let log = "ERROR: no metrics\nERROR: no metrics\n";
    assert_eq!(
        of(&[node("a", Running, log), Node { symptom: None, ..node("b", Running, log) }]).origin,
        Origin::Unknown
    );
    let nodes =
        &[node("a", Running, "ERROR: Connection refused\nERROR: Connection refused\nFATAL: stream has ended\n")];
    assert_eq!(diagnose(&Observations { nodes, follows_fault: true, ..Default::default() }).unwrap().error(), None);
}

#[test]
fn a_failure_of_the_machine_or_of_a_download_is_not_the_nodes() {
    let origin = |log, shares_host| {
        Observations { shares_host, ..Default::default() }.of_node(&node("a", Exited(1), log)).unwrap().origin
    };
    assert_eq!(origin("PANIC: No space left on device", false), Origin::Machine);
    assert_eq!([true, false].map(|it| origin("[ALERT] Address already in use", it)), [Origin::Machine, Origin::Node]);
    assert_eq!(origin("W: Temporary failure resolving 'a'\na\nb\nc\nd\nE: no package", false), Origin::Network);
}

#[test]
fn a_node_that_waits_for_another_one_has_not_ended_for_good() {
    let is_final = |process, log: &str| Observations::default().has_ended_for_good(&node("a", process, &log.repeat(2)));
    assert!(is_final(Restarted(2), "FATAL: no such option\n") && is_final(Exited(0), ""));
    assert!(
        !is_final(Restarted(1), "FATAL: no such option\n") && !is_final(Restarted(9), "FATAL: Connection refused\n")
    );
}

#[test]
fn json_and_java_have_their_reasons() {
    let brief = |log| of(&[node("a", Exited(0), log)]).brief().get(Lang::En).to_owned();
    assert_eq!(
        brief(r#"{"level":"fatal","ts":1,"msg":"no start","error":"no URL"}"#),
        "a has ended: fatal: no start: no URL"
    );
    assert!(
        brief("ERROR Invalid config\na.ConfigException: b\n\tat a.B(B.java:1)\nCaused by: too small\n")
            .ends_with("too small")
    );
}

#[test]
fn quotes_have_no_passwords_and_no_commands_for_terminals() {
    let found = of(&[node("a", Exited(1), "\x1b[31mERROR: LOGIN PASSWORD 'abc' in sh\r\x07 failed\n")]);
    assert_eq!(found.quotes[0].lines, ["ERROR: LOGIN PASSWORD '***' in sh\\r failed"]);
}

#[test]
fn the_summary_of_a_log_has_a_limited_size() {
    let mut a = node("a", Exited(1), "");
    for number in 0..3_000 {
        let word = String::from_iter(format!("{number}").bytes().map(|digit| char::from(digit + b'k' - b'0')));
        a.log.push(format!("{word}\n").as_bytes());
    }
    (0..1_000).for_each(|_| a.log.push(&[b'x'; 10_000]));
    a.log.push(b"\nFATAL: the end\n");
    assert!(a.log.messages.len() <= 1_000 && format!("{:?}", a.log).len() < 200_000);
    assert_eq!(of(&[a]).quotes[0].lines, ["FATAL: the end"]);
}

#[test]
fn unrelated_lines_beside_an_error_are_left_out() {
    for log in [
        "INFO: Failed to import a plugin\nKeyError: 'a'\n",
        "KeyError: 'a'\nWARNING: owner mismatch\nKeyError: 'a'\n",
        "Traceback (most recent call last):\n  File a\nKeyError: 'a'\nlocalhost:5432 - no response\n",
    ] {
        assert_eq!(of(&[node("a", Exited(1), log)]).error().unwrap().lines, ["KeyError: 'a'"], "{log}");
    }
}

#[test]
fn an_end_without_an_error_is_explained_but_is_no_proved_cause() {
    let found = of(&[node("a", Exited(0), "")]);
    assert!(found.text(Lang::En).contains("into the background") && found.origin == Origin::Unknown);
}

#[test]
fn an_exception_keeps_its_further_lines() {
    let log = "Traceback (most recent call last):\n  File a\nFatal: no store\nAvailable ones: a, b\n12:00 INFO: next\n";
    assert_eq!(of(&[node("a", Exited(1), log)]).error().unwrap().lines, ["Fatal: no store", "Available ones: a, b"]);
}

#[test]
fn an_error_stays_with_its_check_and_one_from_before_a_fault_does_not_explain_it() {
    let mut a = node("a", Running, "ERROR: no page\n");
    a.earlier_messages = a.log.messages();
    assert_eq!(of(&[a]).error(), None);
    let mut a = node("a", Running, "ERROR: no metrics\n");
    a.messages_before_fault = a.log.messages();
    a.log.push(
        "ERROR: no metrics\nERROR: cannot resolve b: no such host\nINFO: the script failed\n".repeat(2).as_bytes(),
    );
    let seen = Observations { nodes: &[a], follows_fault: true, is_during_fault: true, ..Default::default() };
    let found = diagnose(&seen).unwrap();
    assert_eq!((found.brief().get(Lang::En), found.origin), ("a fails: INFO: the script failed", Origin::Cluster));
}

#[test]
fn a_failed_connection_has_its_address_which_can_be_outside_the_project() {
    let with =
        |host: &str| of(&[node("a", Running, &format!("Connecting to {host}:6379\nError: Connection timed out\n"))]);
    assert_eq!(with("10.0.0.1").quotes[0].lines, ["Connecting to 10.0.0.1:6379"]);
    assert_eq!(
        ["10.0.0.1", "cache", "cache.example.org"].map(|host| with(host).may_need_internet()),
        [false, false, true]
    );
    assert!(!of(&[node("a", Running, "Error: driver.pool: Connection refused\n")]).may_need_internet());
}

#[test]
fn a_missing_file_is_the_machines_failure_unless_a_line_of_the_settings_names_it() {
    let origin = |log| {
        Observations { shares_host: true, ..Default::default() }.of_node(&node("a", Exited(1), log)).unwrap().origin
    };
    assert_eq!(
        ["FATAL: java: not found", "[ALERT] [a.cfg:3] : no such file"].map(origin),
        [Origin::Machine, Origin::Node]
    );
}

#[test]
fn a_warning_of_a_program_that_runs_does_not_prove_a_mistake_in_its_settings() {
    let origin = |log: &str| of(&[node("a", Running, &log.repeat(3))]).origin;
    assert_eq!(
        ["WARNING: Retry got exception: x\n", "ERROR: no such option\n"].map(origin),
        [Origin::Cluster, Origin::Node]
    );
}

#[test]
fn an_error_stays_whole_if_another_program_writes_between_its_pieces() {
    let (start, end) = ("ls: cannot access '/absent'", ": No such file or directory");
    let other = "2027-01-02 21:19:13,123 INFO: promoted self to leader by acquiring session lock\n";
    for (middle, last) in [(1, 0), (2, 0), (0, 1), (1, 1)] {
        let log = format!("{start}{}{end}{}\n", other.repeat(middle), other.repeat(last)).repeat(2);
        let found = of(&[node("a", Running, &log)]);
        assert_eq!(found.quotes, [Quote { lines: vec![format!("{start}{end}")], times: 2 }], "{log}");
    }
}

#[test]
fn a_failed_rewind_comes_before_its_effects_unless_the_node_has_recovered() {
    let first_quote = |later: &str| {
        let effect = "FATAL: lock file is empty\n".repeat(3);
        let log = format!("pg_rewind: error: could not open target file\nINFO: a\nINFO: b\nINFO: c\n{later}\n{effect}");
        let seen = Observations { nodes: &[node("a", Running, &log)], follows_fault: true, ..Default::default() };
        diagnose(&seen).unwrap().quotes[0].lines.concat()
    };
    assert_eq!(first_quote("INFO: starting"), "pg_rewind: error: could not open target file");
    assert_eq!(first_quote("INFO: replica has been created"), "FATAL: lock file is empty");
}

#[test]
fn a_node_that_has_diverged_is_told_to_rewind_unless_it_does() {
    let brief = |later: &str| {
        let log =
            format!("LOG:  new timeline 2 forked off current database system timeline 1 before current\n{later}\n");
        let seen = Observations { nodes: &[node("a", Running, &log)], follows_fault: true, ..Default::default() };
        diagnose(&seen).unwrap().brief_with_remedy().en().to_owned()
    };
    let stuck = brief("LOG:  waiting for WAL");
    assert!(stuck.contains("a has diverged") && stuck.contains("whichever of `use_pg_rewind`"), "{stuck}");
    assert!(stuck.contains("new timeline 2 forked off"), "{stuck}");
    assert!(!brief("INFO: running pg_rewind from b").contains("use_pg_rewind"));
    assert!(!brief("pg_rewind: error: no").contains("use_pg_rewind"));
}

#[test]
fn a_missing_program_and_a_letter_that_only_looks_latin_get_advice() {
    let mut found = of(&[node("a", Exited(127), "/start.sh: line 7: exec: patroni: not found\n")]);
    found.places.push(Place { file: "a.yml".into(), line: 1, text: "name: n\u{43e}de".into() });
    let text = found.text(Lang::En);
    assert!(text.contains("`patroni` was not found in the container") && text.contains("a Cyrillic"), "{text}");
}
