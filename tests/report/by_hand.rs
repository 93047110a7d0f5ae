//! "The same by hand" leaves out no step that changes something. `tests/by_hand/` runs the commands of the included labs.

use labrun::lab::model::{FaultKind, Lang, Text};
use labrun::record::{Fact, Run, Source, StepResult};
use serde_json::{Value, json};

use super::{fixture, read, report};

const IMPOSSIBLE: &str = "# NOT POSSIBLE BY HAND";

/// A step on the leader with its definition, and the source and the value of its fact.
type Given = (Value, Source, Value);

/// The reference run with a single check, which has these steps.
fn run_with(steps: Vec<Given>) -> Run {
    let mut run = fixture::passed();
    run.parts.truncate(1);
    let (check, fact) = (&mut run.parts[0].checks[0], run.facts[0].clone());
    let example = check.steps.drain(..).next().unwrap();
    check.uses = "own".to_owned();
    for (place, (definition, source, value)) in steps.into_iter().enumerate() {
        let (id, title) = (format!("F90{place}"), Text::Same(format!("step {place}")));
        let (definition, facts) = (Some(definition), vec![id.clone()]);
        check.steps.push(StepResult { id: format!("s{place}"), title, definition, facts, ..example.clone() });
        run.facts.push(Fact { id, node: Some("pg-master".to_owned()), source, value, ..fact.clone() });
    }
    run
}

/// The blocks with the commands of the checks.
fn by_hand(run: &Run) -> String {
    let markdown = report(run, Lang::En).markdown;
    let blocks = markdown.split("The same by hand").skip(1);
    blocks.map(|rest| read::page(rest).fences.remove(0).1).collect()
}

fn fault(kind: FaultKind) -> Given {
    let source = Source::Fault { fault: kind.word().to_owned(), command: String::new() };
    let to = if kind.is_of_edge() { json!(["pg-slave"]) } else { json!([]) };
    (json!({"fault": {"do": kind, "on": "leader"}}), source, json!({"nodes": ["pg-master"], "to": to}))
}

fn sql(step: Value, result: Value) -> Given {
    (step, Source::Sql { statement: String::new(), via: "pg-master".to_owned(), client: Default::default() }, result)
}

#[test]
fn every_fault_is_injected_and_undone() {
    for kind in FaultKind::ALL {
        let expected: &[&str] = match kind {
            FaultKind::Stop => &["docker stop pg-master", "docker start pg-master"],
            FaultKind::Kill => &["docker kill pg-master", "docker start pg-master"],
            FaultKind::Start => &["docker start pg-master"],
            FaultKind::Restart => &["docker restart pg-master"],
            FaultKind::Recreate => &["compose rm --stop --force --volumes pg-master", "up -d --no-deps pg-master"],
            FaultKind::Crash => &["kill -KILL", "/var/lib/postgresql/data/postgresql0/postmaster.pid"],
            FaultKind::Hang => &["send_signal pg-master STOP postgres", "send_signal pg-master CONT postgres"],
            FaultKind::Freeze => &["send_signal pg-master STOP patroni", "send_signal pg-master CONT patroni"],
            FaultKind::Pause => &["docker pause pg-master", "docker unpause pg-master"],
            FaultKind::Isolate => &["drop_packets pg-master haproxy pg-slave zoo", "pass_packets zoo"],
            FaultKind::Cut => &["drop_packets pg-master pg-slave", "drop_packets pg-slave pg-master", "pass_packets"],
            FaultKind::Slow => &[IMPOSSIBLE],
            FaultKind::Heal => &[],
        };
        let commands = by_hand(&run_with(vec![fault(kind), fault(FaultKind::Heal)]));
        assert!(expected.iter().all(|command| commands.contains(command)), "{kind:?}: {commands}");
    }
}

#[test]
fn the_schedule_of_chaos_is_repeated() {
    let injected = json!([{"kind": "pause", "nodes": ["pg-slave"], "to": [], "at": 9, "held_ms": 2_100}]);
    let step = json!({"chaos": {"duration": "9s", "mix": {"pause": 1}}});
    let commands = by_hand(&run_with(vec![(step, fault(FaultKind::Pause).1, json!({"injected": injected}))]));
    assert_eq!(commands, "# step 0\ndocker pause pg-slave\nsleep 3\ndocker unpause pg-slave\n");
}

#[test]
fn a_repeated_command_is_not_left_out() {
    let steps = [FaultKind::Stop, FaultKind::Start, FaultKind::Stop].map(fault);
    assert_eq!(by_hand(&run_with(steps.into())).matches("docker stop pg-master").count(), 2);
}

#[test]
fn values_and_paths_are_those_of_the_project_and_not_of_the_run() {
    let position =
        json!({"sql": {"on": "leader", "run": "SELECT 1"}, "capture": {"lsn": "first", "sum": "rows | length"}});
    let exec =
        |argv: Value| (json!({"exec": {"on": "leader", "argv": argv}}), Source::Exec { argv: vec![] }, json!({}));
    let commands = by_hand(&run_with(vec![
        sql(position, json!({"columns": ["a"], "rows": [["0/77"]], "first": "0/77", "count": 1})),
        exec(json!(["pg_waldump", "--start={{ lsn }}", "{{ nodes['pg-master'].data_dir }}"])),
        exec(json!(["echo", "{{ sum }}"])),
    ]));
    assert!(commands.contains("lsn=\"$(all_rows)\"\n"), "{commands}");
    assert!(commands.contains("pg_waldump \"--start=$lsn\" /var/lib/postgresql/data/postgresql0\n"), "{commands}");
    assert!(commands.ends_with("values of the run (sum). Replace them with your own.\nrun_on pg-master echo 1\n"));
}

#[test]
fn a_request_is_repeated_until_its_body_is_the_expected_one() {
    let http = |options: Value, condition: &str| {
        let source = serde_json::from_value(json!({"kind": "http", "method": "GET", "url": "http://a/"})).unwrap();
        let step = json!({"http": options, "within": "5s", "expect": [condition]});
        (step, source, json!({"status": 200, "body": "release 2", "json": null}))
    };
    let page = json!({"on": "leader", "path": "/"});
    let commands = by_hand(&run_with(vec![
        http(json!({"on": "leader", "path": "/", "expect_body": "up|down"}), "'release 2' in body"),
        http(page.clone(), "json == []"),
        http(page, "json != []"),
    ]));
    let commands = commands.replace('\'', "\"");
    for test in [r#"has "release 2""#, r#"matches "up|down""#, r"s*\]", "(?!"] {
        assert!(commands.contains(test), "{test}: {commands}");
    }
}

#[test]
fn a_step_without_its_definition_or_its_fact_gets_a_note() {
    let mut run = run_with(vec![fault(FaultKind::Stop), fault(FaultKind::Start)]);
    run.parts[0].checks[0].steps[0].definition = None;
    run.facts.pop();
    assert_eq!(by_hand(&run).matches(IMPOSSIBLE).count(), 2);
}

#[test]
fn a_run_of_an_earlier_version_gets_the_commands_of_the_included_checks() {
    let (new, mut old) = (fixture::passed(), fixture::passed());
    let steps = old.parts.iter_mut().flat_map(|part| &mut part.checks).flat_map(|check| &mut check.steps);
    steps.for_each(|step| step.definition = None);
    labrun::record::migration::to_current_form(&mut old);
    let commands =
        |text: &str| text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).collect::<String>();
    let (new, old) = (by_hand(&new), by_hand(&old));
    assert_eq!(commands(&old), commands(&new));
    assert!(old.contains("An earlier version of labrun") && !new.contains("An earlier version"), "{old}");
}

#[test]
fn a_labs_texts_are_no_commands() {
    let text = "$(touch a) `touch b` '\"\ntouch c";
    let mut run = run_with(vec![sql(json!({"sql": {"on": "leader", "run": text}}), json!({}))]);
    run.parts[0].checks[0].steps[0].title = Text::Same(text.to_owned());
    let folder = tempfile::tempdir().unwrap();
    let script = format!("sql() {{ printf %s \"$2\"; }}\n{}", by_hand(&run));
    let output = std::process::Command::new("bash").args(["-c", &script]).current_dir(&folder).output().unwrap();
    assert_eq!(String::from_utf8(output.stdout).unwrap(), text);
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 0);
}

#[test]
fn a_request_has_its_method_its_body_and_no_secret() {
    let request = json!({
        "on": "pg-master", "port": "rest", "method": "PATCH", "path": "/config", "query": {"a": "b c"},
        "json": {"ttl": 25}, "login": {"user": "anna", "password": "********"},
    });
    let source = Source::Http { method: "PATCH".to_owned(), url: String::new(), curl: Vec::new() };
    let commands = by_hand(&run_with(vec![(json!({"http": request}), source, json!({"status": 200}))]));
    let expected = r#"request 200 "pg-master:8008/config?a=b%20c" -X PATCH -H "Content-Type: application/json" -u "anna:********" --data-raw '{"ttl":25}'"#;
    assert!(commands.contains(expected) && commands.contains("# Replace ********"), "{commands}");
}
