//! Passes that prove nothing, and similar ones that do.

use serde::de::DeserializeOwned;

use super::super::review::passes_with;
use super::*;
use crate::Observation;
use crate::scope::Scope;
use labrun_lab::results::StoppedRequests;

fn with(result: &Value, field: &str, value: Value) -> Value {
    let mut result = result.clone();
    result[field] = value;
    result
}

/// The struct that the action would have made this value from.
fn typed(action: &Value, value: &Value) -> TypedResult {
    fn read<T: DeserializeOwned>(value: &Value) -> Box<T> {
        Box::new(T::deserialize(value).unwrap())
    }
    match action.as_object().unwrap().keys().next().unwrap().as_str() {
        "sql" => TypedResult::Sql(read(value)),
        "http" => TypedResult::Response(read(value)),
        "exec" => TypedResult::Exec(read(value)),
        "dcs" => TypedResult::Dcs(read(value)),
        "haproxy" => TypedResult::Haproxy(read(value)),
        "cluster" => TypedResult::Cluster(read(value)),
        "logs" => TypedResult::Logs(read(value)),
        "workload" => TypedResult::StoppedWorkload(read(value)),
        other => panic!("{other}"),
    }
}

/// All conditions are true for the result, but only the `sound` ones prove something.
fn assert_proves(action: Value, (value, caveat): (Value, Option<Caveat>), empty: &[&str], sound: &[&str]) {
    let source = match (action["sql"]["run"].as_str(), serde_json::from_value(action["exec"]["argv"].clone())) {
        (Some(run), _) => Source::Sql { statement: run.to_owned(), via: String::new(), client: Default::default() },
        (_, Ok(argv)) => Source::Exec { argv },
        _ => Source::Cluster,
    };
    let typed = typed(&action, &value);
    let observation = Observation { node: None, role: None, source, output: String::new(), value, typed };
    let seen = ActionResult { reply: Default::default(), answer: None, observation, unmet: None, caveat };
    for condition in empty.iter().chain(sound) {
        for (key, text) in [("expect", (*condition).to_owned()), ("never", format!("not ({condition})"))] {
            let step: Step = serde_json::from_value(with(&action, key, json!([text]))).unwrap();
            let passes = |value| passes_with(&step, &seen, value, &Scope::default(), &json!({}));
            assert!(passes(seen.observation.value.clone()), "{text}");
            assert_eq!(why(&step, &seen, true, passes).is_some(), empty.contains(condition), "{text}");
        }
    }
}

#[test]
fn answers_without_rows_body_or_servers_prove_nothing_about_them() {
    let rejected = json!({"rows": [], "count": 0, "first": null, "sqlstate": "42P01", "error": "no table"});
    let empty = ["rows == []", "result.count == 0", "first is none", "not rows"];
    assert_proves(
        json!({"sql": {"on": "a", "run": ""}}),
        (rejected, None),
        &empty,
        &["error is not none or count == 0"],
    );
    let head = json!({"http": {"on": "a", "path": "/", "method": "HEAD"}});
    assert_proves(head, (json!({"status": 200, "body": ""}), None), &["'secret' not in body"], &["status == 200"]);
    assert_proves(
        json!({"haproxy": {}}),
        (json!({"servers": [], "down": []}), None),
        &["down == []"],
        &["servers == []"],
    );
}

#[test]
fn a_field_is_not_absent_from_what_has_no_fields() {
    let (get, page) = (json!({"http": {"on": "a", "path": "/"}}), json!({"status": 200, "body": "<h1>", "json": null}));
    let empty = ["json.error is not defined", "body['error'] is not defined", "not json.error | default(false)"];
    assert_proves(get, (page, None), &empty, &["json is none", "status == 200 or json.error is not defined"]);
    let no_key = json!({"exists": false, "value": null, "children": []});
    let (empty, sound) = (["value.pause is not defined", "children == []"], ["value is none", "not exists"]);
    assert_proves(json!({"dcs": {"get": "a"}}), (no_key.clone(), None), &empty, &sound);
    assert_proves(json!({"dcs": {"get": "a", "delete": true}}), (no_key, None), &sound[..1], &sound[1..]);
}

#[test]
fn a_text_in_the_error_output_is_not_absent() {
    let ran = json!({"code": 0, "stdout": "7\n", "stderr": "ERROR 2\n"});
    let empty = ["'ERROR' not in stdout", "stdout is not matching('^ERR')"];
    let sound = ["'FATAL' not in stdout", "stdout | trim == 7", "'ERROR' not in stdout and stderr != ''"];
    assert_proves(json!({"exec": {"on": "a", "argv": []}}), (ran, None), &empty, &sound);
}

#[test]
fn a_count_a_redirect_a_line_break_and_an_empty_pipe_do_not_pass_for_the_wrong_reason() {
    let counted = json!({"columns": ["count"], "rows": [[0]], "first": 0, "count": 1});
    let sql = json!({"sql": {"on": "a", "run": "SELECT count(*) FROM t"}});
    assert_proves(sql, (counted, None), &["count > 0"], &["first == 0"]);
    let (get, moved) = (json!({"http": {"on": "a", "path": "/"}}), json!({"status": 301, "body": ""}));
    assert_proves(get, (moved, None), &["'Fatal' not in body"], &["status == 301 and 'Fatal' not in body"]);
    let exec = |script: &str| json!({"exec": {"on": "a", "argv": ["sh", "-c", script]}});
    let down = json!({"code": 0, "stdout": "down\n", "stderr": ""});
    assert_proves(exec("x"), (down, None), &["stdout != 'down'"], &["stdout != 'up'", "stdout == 'down\\n'"]);
    let same = json!({"code": 0, "stdout": "down\n", "stderr": "down\n"});
    assert_proves(exec("x"), (same, None), &[], &["stdout == stderr"]);
    let missing = json!({"code": 0, "stdout": "0\n", "stderr": "sh: 1: ss: not found\n"});
    assert_proves(exec("ss | wc -l"), (missing.clone(), None), &["stdout | trim == 0"], &[]);
    assert_proves(exec("ss || netstat | wc -l"), (missing, None), &[], &["stdout | trim == 0"]);
}

#[test]
fn a_gap_that_has_not_ended_has_no_upper_limit() {
    let path = |is_ongoing| json!({"gap_ms": 900, "gap_closed": false, "gap_ongoing": is_ongoing});
    let result = json!({"table": "t", "acked": 9, "paths": {"a": path(true), "b": path(false)}});
    let sound = ["paths.a.gap_ms > 500", "paths.b.gap_ms < 5000", "not paths.a.gap_closed and paths.a.gap_ms < 5000"];
    assert_proves(json!({"workload": {"stop": "w"}}), (result, None), &["paths.a.gap_ms < 5000"], &sound);
}

#[test]
fn a_server_that_is_starting_has_rejected_no_statement() {
    let starting = json!({"sqlstate": NOT_READY, "error": "the database system is starting up"});
    let sound = ["sqlstate == '57P03'", "'starting' in error"];
    assert_proves(json!({"sql": {"on": "a", "run": ""}}), (starting, None), &["error is not none"], &sound);
}

#[test]
fn a_silent_store_or_proxy_proves_only_its_silence() {
    let cluster = json!({"dcs_seen": false, "leader": null, "disagreements": [], "replicas": ["b"]});
    let result = json!({"cluster": cluster, "proxy": {"servers": [], "up": []}});
    let empty = ["cluster.leader is none", "cluster.disagreements == []", "'a' not in proxy.up"];
    let sound = ["not cluster.dcs_seen and cluster.leader is none", "cluster.replicas == ['b'] or proxy.up == []"];
    assert_proves(json!({"cluster": {}}), (result, None), &empty, &sound);
}

#[test]
fn a_part_of_a_log_proves_only_what_it_contains() {
    let (logs, part) = (json!({"logs": {"on": "a"}}), json!({"node": "a", "lines": ["ready"], "count": 70}));
    assert_proves(logs.clone(), (part.clone(), None), &["'PANIC' not in lines"], &["'ready' in lines", "count < 99"]);
    let nothing = json!({"node": "a", "lines": [], "count": 0});
    assert_proves(logs.clone(), (nothing, Some(Caveat::StoppedLog)), &["count == 0"], &[]);
    assert_proves(logs, (part, Some(Caveat::MissingLog)), &["count < 99"], &["count > 0"]);
}

#[test]
fn a_workload_proves_nothing_about_operations_that_it_did_not_complete() {
    let stop = json!({"workload": {"stop": "w"}});
    let idle =
        json!({"table": "t", "acked": 0, "lost": [], "overlap": [], "unexpected": [], "reads": 0, "stale_reads": []});
    let empty = ["lost == []", "overlap == []", "stale_reads == []"];
    assert_proves(stop.clone(), (idle, None), &empty, &["unexpected == []", "acked == 0 and lost == []"]);
    assert_proves(stop.clone(), (json!(StoppedRequests::default()), None), &["failed == 0"], &[]);
    let dead = json!(StoppedRequests { requests: 9, failed: 9, ..Default::default() });
    assert_proves(stop.clone(), (dead, None), &["'old' not in answers"], &["requests > 5"]);
    let cut = json!({"table": "t", "acked": 9, "lost": [1, 2], "lost_count": 5});
    assert_proves(stop, (cut, None), &["lost | length <= 2"], &["lost != []", "lost | length < 9"]);
}

#[test]
fn a_result_of_another_kind_does_not_turn_the_guard_off() {
    let step: Step = serde_json::from_value(json!({"haproxy": {}, "expect": ["down == []"]})).unwrap();
    let observation = Observation {
        node: None,
        role: None,
        source: Source::Cluster,
        output: String::new(),
        value: json!({"servers": "unreadable", "down": []}),
        typed: TypedResult::Other,
    };
    let seen = ActionResult { reply: Default::default(), answer: None, observation, unmet: None, caveat: None };

    assert_eq!(why(&step, &seen, true, |_| true), Some(lost_result()));
}
