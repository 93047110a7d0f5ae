//! Finds a pass that rests on nothing observed.
//!
//! A result always has all of its fields: a rejected statement has no rows, and a store that does not answer names no
//! leader. A step that has passed is evaluated again without such fields, and its pass counts only if it does not need them.

use serde_json::{Value, json};

use crate::steps::evidence::mentions;
use crate::steps::{ActionResult, Caveat};
use labrun_lab::model::{HttpMethod, Step, StepAction, Text, WorkloadStep};
use labrun_record::texts::both;

/// The SQLSTATE of a server that is starting or shutting down.
const NOT_READY: &str = "57P03";

/// Why the pass of a step proves nothing, if so. `passes` evaluates the step with another result.
pub(super) fn why(step: &Step, seen: &ActionResult, has_store: bool, passes: impl Fn(Value) -> bool) -> Option<Text> {
    let result = &seen.observation.value;
    let needs = |fields: &[&str]| !passes(without(result, fields));
    // A step that itself tests whether there was an observation means the empty fields.
    let tests = |names: &[&str]| names.iter().any(|name| mentions(step, name));
    let is_empty = |list: &Value| list.as_array().is_some_and(Vec::is_empty);
    match &step.action {
        // A step that accepts any error is about its statement, which such a server has not seen.
        StepAction::Sql(sql)
            if result["sqlstate"] == NOT_READY
                && sql.expect_error.is_none()
                && passes(with(&with(result, "sqlstate", json!("XX000")), "error", json!("?"))) =>
        {
            Some(both(
                format!("запрос не отправлен: сервер сейчас не принимает сеансы (SQLSTATE {NOT_READY})"),
                format!(
                    "the statement was not sent: the server accepts no sessions at the moment (SQLSTATE {NOT_READY})"
                ),
            ))
        }
        StepAction::Sql(_) => {
            let error = result["error"].as_str().filter(|_| needs(&["/rows", "/columns", "/count", "/first"]))?;
            Some(both(
                format!("шаг читает строки результата, но запрос завершился ошибкой: {error}"),
                format!("the step reads the rows of the result, but the statement failed: {error}"),
            ))
        }
        StepAction::Http(http) if http.method == HttpMethod::Head && needs(&["/body", "/json"]) => {
            Some(both("у ответа на HEAD нет тела; используйте GET", "a response to HEAD has no body; use GET"))
        }
        StepAction::Haproxy(_) if is_empty(&result["servers"]) && !tests(&["servers"]) && needs(&["/up", "/down"]) => {
            Some(both("в статистике HAProxy нет ни одного сервера", "HAProxy's statistics list no server"))
        }
        StepAction::Cluster(_) | StepAction::Wait(_) if !tests(&["troubles"]) => {
            let of_store = ["leader", "sync_standbys", "synchronous", "timeline", "disagreements"]
                .map(|name| format!("/cluster/{name}"));
            let is_silent = has_store && result["cluster"]["dcs_seen"] == false;
            if is_silent && !tests(&["dcs_seen"]) && needs(&of_store.each_ref().map(String::as_str)) {
                return Some(both(
                    "хранилище не отвечает, поэтому роли узлов неизвестны",
                    "the store does not answer, so the roles of the nodes are unknown",
                ));
            }
            let of_proxy = ["/proxy/up", "/proxy/down", "/proxy/servers", "/cluster/proxy"];
            (is_empty(&result["proxy"]["servers"]) && !tests(&["proxy_troubles"]) && needs(&of_proxy)).then(|| {
                both(
                    "нет статистики HAProxy, поэтому состояние его серверов неизвестно",
                    "there are no statistics from HAProxy, so the state of its servers is unknown",
                )
            })
        }
        StepAction::Logs(logs) if step.expects_something() || !step.require.is_empty() => {
            let (node, count) = (result["node"].as_str()?, result["count"].as_u64()?);
            let kept = result["lines"].as_array()?.len() as u64;
            // A part of a log can show that a line is there, but not that there is none.
            let no_lines = with(result, "lines", json!([]));
            if seen.caveat == Some(Caveat::MissingLog)
                && needs(&["/lines", "/count"])
                && passes(with(&no_lines, "count", json!(0)))
            {
                return Some(both(
                    format!("журнал {node} или его часть недоступны"),
                    format!("the log of {node}, or a part of it, is not available"),
                ));
            }
            (logs.last.is_none() && kept < count && !tests(&["count"]) && needs(&["/lines"]) && passes(no_lines)).then(|| {
                both(
                    format!("в `lines` только последние {kept} строк из {count}; ищите с помощью `matches` и проверяйте `count`"),
                    format!("`lines` has only the last {kept} of {count} lines; search with `matches` and test `count`"),
                )
            })
        }
        StepAction::Chaos(_) if result["count"] == 0 && !tests(&["count"]) => {
            Some(both("не внесён ни один сбой", "no fault was injected"))
        }
        StepAction::Workload(WorkloadStep::Stop(_)) => {
            let lacks = |count: &str, fields: &[&str]| result[count] == 0 && !tests(&[count]) && needs(fields);
            if lacks("acked", &["/lost", "/lost_count", "/duplicated", "/overlap"]) {
                Some(both("ни одна запись не была подтверждена", "no write was acknowledged"))
            } else if lacks("reads", &["/stale_reads", "/reads_that_went_back", "/phantom_reads"]) {
                Some(both("ни одно чтение не получило ответа", "no read was answered"))
            } else if lacks("standby_reads", &["/standby_stale", "/standby_stale_ms"]) {
                Some(both("реплики не ответили ни на одно чтение", "no standby answered a read"))
            } else if lacks("requests", &["/failed"]) {
                Some(both("не отправлен ни один запрос", "no request was sent"))
            } else {
                let (lost, count) = (result["lost"].as_array()?, usize::try_from(result["lost_count"].as_u64()?).ok()?);
                let all = || with(result, "lost", lost.iter().cycle().take(count).cloned().collect());
                (lost.len() < count && !passes(all())).then(|| {
                    both(
                        format!("в `lost` только {} записей из {count}; используйте `lost_count`", lost.len()),
                        format!("`lost` has only {} of {count} writes; use `lost_count`", lost.len()),
                    )
                })
            }
        }
        // The other actions fail by themselves if they get no answer.
        _ => None,
    }
}

/// The result without the fields at these JSON pointers.
fn without(result: &Value, fields: &[&str]) -> Value {
    let mut result = result.clone();
    for (parent, name) in fields.iter().filter_map(|field| field.rsplit_once('/')) {
        if let Some(Value::Object(parent)) = result.pointer_mut(parent) {
            parent.remove(name);
        }
    }
    result
}

fn with(result: &Value, field: &str, value: Value) -> Value {
    let mut result = result.clone();
    result[field] = value;
    result
}

#[cfg(test)]
mod tests {
    use super::super::step::passes_with;
    use super::*;
    use crate::Observation;
    use crate::scope::Scope;
    use labrun_record::Source;

    /// All conditions are true for the result, but only the `sound` ones prove something.
    fn assert_proves(action: Value, (value, caveat): (Value, Option<Caveat>), empty: &[&str], sound: &[&str]) {
        let observation = Observation { node: None, role: None, source: Source::Cluster, output: String::new(), value };
        let seen = ActionResult { observation, unmet: None, caveat };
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
        assert_proves(
            logs.clone(),
            (part.clone(), None),
            &["'PANIC' not in lines"],
            &["'ready' in lines", "count < 99"],
        );
        assert_proves(logs, (part, Some(Caveat::MissingLog)), &["count < 99"], &["count > 0"]);
    }

    #[test]
    fn a_workload_proves_nothing_about_operations_that_it_did_not_complete() {
        let stop = json!({"workload": {"stop": "w"}});
        let idle = json!({"acked": 0, "lost": [], "overlap": [], "unexpected": [], "reads": 0, "stale_reads": []});
        let empty = ["lost == []", "overlap == []", "stale_reads == []"];
        assert_proves(stop.clone(), (idle, None), &empty, &["unexpected == []", "acked == 0 and lost == []"]);
        assert_proves(stop.clone(), (json!({"requests": 0, "failed": 0}), None), &["failed == 0"], &[]);
        let cut = json!({"acked": 9, "lost": [1, 2], "lost_count": 5});
        assert_proves(stop, (cut, None), &["lost | length <= 2"], &["lost != []", "lost | length < 9"]);
    }
}
