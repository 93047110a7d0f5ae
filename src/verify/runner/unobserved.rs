//! Finds a pass that rests on nothing observed.
//!
//! A result always has all of its fields: a rejected statement has no rows, and a store that does not answer names no
//! leader. A step that has passed is evaluated again without such fields, and its pass counts only if it does not need them.

use serde_json::{Value, json};

use crate::attempt::{ActionResult, Caveat};
use crate::conditions::words::{conditions, has_word, mentions};
use labrun_lab::model::{HttpMethod, Step, StepAction, Text, WorkloadStep};
use labrun_lab::results::{
    ChaosResult, ClusterResult, DcsResult, ExecResult, HaproxyResult, LogsResult, Response, SqlFileResult, SqlResult,
    StoppedWorkload,
};
use labrun_lab::text;
use labrun_record::Source;

/// The SQLSTATE of a server that is starting or shutting down.
const NOT_READY: &str = "57P03";

/// Why the pass of a step proves nothing, if so. `passes` evaluates the step with another result.
pub(super) fn why(step: &Step, seen: &ActionResult, has_store: bool, passes: impl Fn(Value) -> bool) -> Option<Text> {
    let result = &seen.observation.value;
    let needs = |fields: &[&str]| !passes(without(result, fields));
    // A step that itself tests whether there was an observation means the empty fields.
    let tests = |names: &[&str]| names.iter().any(|name| mentions(step, name));
    let answer = || seen.observation.result::<SqlResult>().unwrap_or_default();
    let response = || seen.observation.result::<Response>().unwrap_or_default();
    match &step.action {
        // A step that accepts any error is about its statement, which such a server has not seen.
        StepAction::Sql(sql)
            if answer().sqlstate.as_deref() == Some(NOT_READY)
                && sql.expect_error.is_none()
                && passes(with(&with(result, "sqlstate", json!("XX000")), "error", json!("?"))) =>
        {
            Some(text!(
                "запрос не отправлен: сервер сейчас не принимает сеансы (SQLSTATE {NOT_READY})",
                "the statement was not sent: the server accepts no sessions at the moment (SQLSTATE {NOT_READY})"
            ))
        }
        StepAction::Sql(_) if counts_a_count(seen) && !tests(&["first", "rows"]) && needs(&["/count"]) => Some(text!(
            "`count` — это число строк результата, а у `count(*)` строка всегда одна; используйте `first`",
            "`count` is the number of rows, and `count(*)` always has one; use `first`"
        )),
        StepAction::Sql(_) => {
            // The rows of a file are those of its last query, whatever became of other statements.
            let last_query = seen.observation.result::<SqlFileResult>().and_then(|mut file| file.queries.pop());
            let error = last_query.map_or_else(|| answer().error, |query| query.error);
            let error = error.filter(|_| needs(&["/rows", "/columns", "/count", "/first"]))?;
            Some(text!(
                "шаг читает строки результата, но запрос завершился ошибкой: {error}",
                "the step reads the rows of the result, but the statement failed: {error}"
            ))
        }
        StepAction::Http(_) if response().error.is_some() => needs(&["/body", "/json", "/headers"]).then(|| {
            let error = response().error.unwrap_or_default();
            text!("шаг читает ответ, но его нет: {error}", "the step reads the response, but there is none: {error}")
        }),
        StepAction::Http(http) if http.method == HttpMethod::Head && needs(&["/body", "/json"]) => {
            Some(text!("у ответа на HEAD нет тела; используйте GET", "a response to HEAD has no body; use GET"))
        }
        StepAction::Http(http)
            if response().status.is_some_and(|status| (300..400).contains(&status))
                && http.expect_status.is_none()
                && !tests(&["status", "headers"])
                && needs(&["/body"])
                && passes(with(result, "body", json!(""))) =>
        {
            Some(text!(
                "ответ — перенаправление, а не сама страница; запросите её адрес или добавьте условие на `status`",
                "the response is a redirect, and not the page; request its address, or add a condition about `status`"
            ))
        }
        StepAction::Http(_) | StepAction::Operate(_)
            if !matches!(response().body, Value::Object(_) | Value::Array(_)) =>
        {
            let reads_field = |name: &&str| reads_field_of(step, name) && needs(&[&format!("/{name}")]);
            ["json", "body"].into_iter().find(reads_field).map(|name| {
                text!("шаг читает поле из `{name}`, но в ответе нет объекта JSON; сначала проверьте `json is not none`", "the step reads a field of `{name}`, but the response has no JSON object; first expect `json is not none`")
            })
        }
        StepAction::Dcs(dcs) if !seen.observation.result::<DcsResult>()?.exists && !tests(&["exists"]) => {
            let is_hollow =
                dcs.delete || needs(&["/children"]) || (reads_field_of(step, "value") && needs(&["/value"]));
            is_hollow.then(|| {
                text!(
                    "такого ключа нет; если это допустимо, добавьте условие на `exists`",
                    "there is no such key; if that is allowed, add a condition about `exists`"
                )
            })
        }
        StepAction::Exec(_) if is_decided_by_line_break(step, seen, &passes) => Some(text!(
            "сравнение выполняется только из-за перевода строки в конце вывода; напишите `stdout | trim`",
            "the comparison holds only because of the line break that ends the output; write `stdout | trim`"
        )),
        StepAction::Exec(_) if !tests(&["stderr"]) && missing_in_pipe(seen).is_some() => {
            let program = missing_in_pipe(seen)?;
            Some(text!(
                "программы `{program}` нет, поэтому конвейер ничего не получил",
                "the program `{program}` is missing, so the pipe had no input"
            ))
        }
        // Only a step that searches the output passes with any further text, but not with that of the error output.
        StepAction::Exec(_) if !tests(&["stderr"]) => {
            let ExecResult { stdout, stderr, .. } =
                seen.observation.result().filter(|it: &ExecResult| !it.stderr.is_empty())?;
            let passes_after = |more: &str| passes(with(result, "stdout", json!(format!("{stdout}{more}"))));
            let unrelated = stderr.replace(|c: char| c != '\n', "\u{1}");
            (passes_after(&unrelated) && !passes_after(&stderr) && conditions(step).any(searches_for_absence)).then(
                || {
                    text!(
                        "текст, которого не должно быть в `stdout`, есть в `stderr`; добавьте условие на `stderr`",
                        "a text that must not be in `stdout` is in `stderr`; add a condition about `stderr`"
                    )
                },
            )
        }
        StepAction::Haproxy(_)
            if seen.observation.result::<HaproxyResult>()?.main.servers.is_empty()
                && !tests(&["servers"])
                && needs(&["/up", "/down"]) =>
        {
            Some(text!("в статистике HAProxy нет ни одного сервера", "HAProxy's statistics list no server"))
        }
        StepAction::Cluster(_) | StepAction::Wait(_) if !tests(&["troubles"]) => {
            let of_store = ["leader", "sync_standbys", "synchronous", "timeline", "disagreements"]
                .map(|name| format!("/cluster/{name}"));
            let ClusterResult { cluster, proxy } = seen.observation.result()?;
            let is_silent = has_store && !cluster.dcs_seen;
            if is_silent && !tests(&["dcs_seen"]) && needs(&of_store.each_ref().map(String::as_str)) {
                return Some(text!(
                    "хранилище не отвечает, поэтому роли узлов неизвестны",
                    "the store does not answer, so the roles of the nodes are unknown"
                ));
            }
            let of_proxy = ["/proxy/up", "/proxy/down", "/proxy/servers", "/cluster/proxy"];
            (proxy.main.servers.is_empty() && !tests(&["proxy_troubles"]) && needs(&of_proxy)).then(|| {
                text!(
                    "нет статистики HAProxy, поэтому состояние его серверов неизвестно",
                    "there are no statistics from HAProxy, so the state of its servers is unknown"
                )
            })
        }
        StepAction::Logs(logs) if step.expects_something() || !step.require.is_empty() => {
            let LogsResult { node, count, lines, .. } = seen.observation.result()?;
            let kept = lines.len() as u64;
            // A part of a log can show that a line is there, but not that there is none.
            let no_lines = with(result, "lines", json!([]));
            let is_about_absence = || needs(&["/lines", "/count"]) && passes(with(&no_lines, "count", json!(0)));
            if seen.caveat == Some(Caveat::StoppedLog) && is_about_absence() {
                return Some(text!(
                    "узел {node} остановлен и за это время ничего не записал в журнал",
                    "{node} is stopped, and has logged nothing in this time"
                ));
            }
            if seen.caveat == Some(Caveat::MissingLog) && is_about_absence() {
                return Some(text!(
                    "журнал {node} или его часть недоступны",
                    "the log of {node}, or a part of it, is not available"
                ));
            }
            (logs.last.is_none() && kept < count && !tests(&["count"]) && needs(&["/lines"]) && passes(no_lines)).then(|| {
                text!("в `lines` только последние {kept} строк из {count}; ищите с помощью `matches` и проверяйте `count`", "`lines` has only the last {kept} of {count} lines; search with `matches` and test `count`")
            })
        }
        StepAction::Chaos(_) if seen.observation.result::<ChaosResult>()?.count == 0 && !tests(&["count"]) => {
            Some(text!("не внесён ни один сбой", "no fault was injected"))
        }
        StepAction::Workload(WorkloadStep::Stop(_)) => {
            let history: StoppedWorkload = seen.observation.result()?;
            let (writes, sql, requests) = (history.writes(), history.sql(), history.requests());
            let lacks =
                |name: &str, count: Option<u64>, fields: &[&str]| count == Some(0) && !tests(&[name]) && needs(fields);
            if lacks("acked", writes.map(|it| it.acked), &["/lost", "/lost_count", "/duplicated", "/overlap"]) {
                Some(text!("ни одна запись не была подтверждена", "no write was acknowledged"))
            } else if lacks(
                "reads",
                sql.and_then(|it| it.reads),
                &["/stale_reads", "/reads_that_went_back", "/phantom_reads"],
            ) {
                Some(text!("ни одно чтение не получило ответа", "no read was answered"))
            } else if lacks(
                "standby_reads",
                sql.and_then(|it| it.standby_reads),
                &["/standby_stale", "/standby_stale_ms"],
            ) {
                Some(text!("реплики не ответили ни на одно чтение", "no standby answered a read"))
            } else if lacks("requests", requests.map(|it| it.requests), &["/failed"]) {
                Some(text!("не отправлен ни один запрос", "no request was sent"))
            } else if lacks("acked", requests.map(|it| it.acked), &["/answers"]) && !tests(&["failed"]) {
                Some(text!("ни один запрос не был успешным", "no request has succeeded"))
            } else if let Some(words) =
                ongoing_gap(&history, result, &passes).filter(|_| !tests(&["gap_closed", "gap_ongoing"]))
            {
                Some(words)
            } else {
                let (lost, count) = (writes?.lost.as_ref()?, usize::try_from(history.lost_count()?).ok()?);
                let all = || with(result, "lost", lost.iter().cycle().take(count).cloned().collect());
                (lost.len() < count && !passes(all())).then(|| {
                    text!(
                        "в `lost` только {} записей из {count}; используйте `lost_count`",
                        "`lost` has only {} of {count} writes; use `lost_count`",
                        lost.len()
                    )
                })
            }
        }
        // The other actions fail by themselves if they get no answer.
        _ => None,
    }
}

fn counts_a_count(seen: &ActionResult) -> bool {
    let Source::Sql { statement, .. } = &seen.observation.source else { return false };
    let statement = statement.to_lowercase();
    seen.observation.result().is_some_and(|it: SqlResult| it.columns == ["count"])
        && statement.contains("count(")
        && !["group", "having", "over"].iter().any(|word| has_word(&statement, word))
}

fn is_decided_by_line_break(step: &Step, seen: &ActionResult, passes: impl Fn(Value) -> bool) -> bool {
    let compares = |text: &str| {
        let text = text.replace(' ', "");
        // An output that equals a captured one needs its line break, and rightly so.
        let comparisons = ["stdout!=", "stdoutnotin", "stdout=='", "stdout==\"", "stdoutin["];
        !text.contains("\\n") && comparisons.iter().any(|it| text.contains(it))
    };
    let stdout = seen.observation.result::<ExecResult>().unwrap_or_default().stdout;
    let line = stdout.strip_suffix('\n');
    conditions(step).any(compares)
        && line.is_some_and(|line| !passes(with(&seen.observation.value, "stdout", json!(line))))
}

/// A pipe has the exit code of its last program, so only the shell's message shows that another one is missing.
fn missing_in_pipe(seen: &ActionResult) -> Option<String> {
    let Source::Exec { argv } = &seen.observation.source else { return None };
    let script = argv.iter().skip_while(|word| *word != "-c").nth(1)?.replace("||", ";");
    let stderr = seen.observation.result::<ExecResult>()?.stderr;
    let missing =
        stderr.lines().filter_map(|line| line.strip_suffix(": not found").or(line.strip_suffix(": command not found")));
    let is_piped = |program: &&str| {
        let mut pipes = script.split([';', '&', '\n']).filter_map(|command| command.rsplit_once('|'));
        pipes.any(|(before, _)| before.contains(program))
    };
    missing.filter_map(|start| start.rsplit(' ').next()).find(is_piped).map(str::to_owned)
}

/// Why a limit for a gap proves nothing: the gap had not ended, and the step would not pass with a longer one.
fn ongoing_gap(history: &StoppedWorkload, result: &Value, passes: impl Fn(Value) -> bool) -> Option<Text> {
    let mut ongoing = history.paths().into_iter().filter(|(_, path)| path.gap_ongoing);
    let (name, _) = ongoing.find(|(name, _)| {
        let path = &result["paths"][name];
        let mut longer = result.clone();
        for field in ["gap_ms", "gap_to", "read_only_ms"] {
            if let Some(ms) = path[field].as_u64().filter(|ms| *ms > 0 || field != "read_only_ms") {
                longer["paths"][name][field] = json!(ms + u64::from(u32::MAX));
            }
        }
        !passes(longer)
    })?;
    Some(text!(
        "перерыв на пути `{name}` не закончился до остановки нагрузки, поэтому его длина неизвестна; сначала \
             дождитесь `acked_after_fault > 0` или добавьте в `expect` условие `gap_closed`",
        "the gap on the path `{name}` had not ended when the workload stopped, so its length is unknown; first \
             wait for `acked_after_fault > 0`, or also expect `gap_closed`"
    ))
}

/// Whether a condition reads a field of this value, although none asks whether there is such a value.
fn reads_field_of(step: &Step, name: &str) -> bool {
    let compact = Vec::from_iter(conditions(step).map(|text| text.replace(char::is_whitespace, "")));
    let is_followed_by =
        |ends: &[&str]| ends.iter().any(|end| compact.iter().any(|text| text.contains(&format!("{name}{end}"))));
    is_followed_by(&[".", "['", "[\""]) && !is_followed_by(&["is", "==", "!="])
}

fn searches_for_absence(condition: &str) -> bool {
    ["in stdout", "matching", "match_all", "match("].iter().any(|search| condition.contains(search))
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
    use super::super::review::passes_with;
    use super::*;
    use crate::Observation;
    use crate::scope::Scope;
    use labrun_lab::results::StoppedRequests;

    /// All conditions are true for the result, but only the `sound` ones prove something.
    fn assert_proves(action: Value, (value, caveat): (Value, Option<Caveat>), empty: &[&str], sound: &[&str]) {
        let source = match (action["sql"]["run"].as_str(), serde_json::from_value(action["exec"]["argv"].clone())) {
            (Some(run), _) => Source::Sql { statement: run.to_owned(), via: String::new(), client: Default::default() },
            (_, Ok(argv)) => Source::Exec { argv },
            _ => Source::Cluster,
        };
        let observation = Observation { node: None, role: None, source, output: String::new(), value };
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
        let (get, page) =
            (json!({"http": {"on": "a", "path": "/"}}), json!({"status": 200, "body": "<h1>", "json": null}));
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
        let sound =
            ["paths.a.gap_ms > 500", "paths.b.gap_ms < 5000", "not paths.a.gap_closed and paths.a.gap_ms < 5000"];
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
        assert_proves(
            logs.clone(),
            (part.clone(), None),
            &["'PANIC' not in lines"],
            &["'ready' in lines", "count < 99"],
        );
        let nothing = json!({"node": "a", "lines": [], "count": 0});
        assert_proves(logs.clone(), (nothing, Some(Caveat::StoppedLog)), &["count == 0"], &[]);
        assert_proves(logs, (part, Some(Caveat::MissingLog)), &["count < 99"], &["count > 0"]);
    }

    #[test]
    fn a_workload_proves_nothing_about_operations_that_it_did_not_complete() {
        let stop = json!({"workload": {"stop": "w"}});
        let idle = json!({"table": "t", "acked": 0, "lost": [], "overlap": [], "unexpected": [], "reads": 0, "stale_reads": []});
        let empty = ["lost == []", "overlap == []", "stale_reads == []"];
        assert_proves(stop.clone(), (idle, None), &empty, &["unexpected == []", "acked == 0 and lost == []"]);
        assert_proves(stop.clone(), (json!(StoppedRequests::default()), None), &["failed == 0"], &[]);
        let dead = json!(StoppedRequests { requests: 9, failed: 9, ..Default::default() });
        assert_proves(stop.clone(), (dead, None), &["'old' not in answers"], &["requests > 5"]);
        let cut = json!({"table": "t", "acked": 9, "lost": [1, 2], "lost_count": 5});
        assert_proves(stop, (cut, None), &["lost | length <= 2"], &["lost != []", "lost | length < 9"]);
    }
}
