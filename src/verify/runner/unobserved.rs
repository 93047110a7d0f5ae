//! Finds a pass that rests on nothing observed.
//!
//! A result always has all of its fields: a rejected statement has no rows, and a store that does not answer names no
//! leader. A step that has passed is evaluated again without such fields, and its pass counts only if it does not need them.
//!
//! What was observed is read from the typed result. JSON is only what the step's conditions are evaluated with.

#[cfg(test)]
mod tests;

use serde_json::{Value, json};

use crate::TypedResult;
use crate::attempt::{ActionResult, Caveat, lost_result};
use crate::conditions::words::{conditions, has_word, mentions};
use labrun_lab::model::{HttpMethod, HttpStep, Step, StepAction, Text, WorkloadStep};
use labrun_lab::results::{
    ChaosResult, ClusterResult, DcsResult, ExecResult, HaproxyResult, LogsResult, Response, SqlResult, StoppedWorkload,
};
use labrun_lab::text;
use labrun_record::Source;

/// The SQLSTATE of a server that is starting or shutting down.
const NOT_READY: &str = "57P03";

/// Why the pass of a step proves nothing, if so. `passes` evaluates the step with another result.
pub(super) fn why(step: &Step, seen: &ActionResult, has_store: bool, passes: impl Fn(Value) -> bool) -> Option<Text> {
    let pass = Pass { step, seen, value: &seen.observation.value, passes: &passes };
    match (&step.action, &seen.observation.typed) {
        (StepAction::Sql(sql), TypedResult::Sql(answer)) => {
            pass.doubt_about_sql(answer, answer.error.as_deref(), sql.expect_error.is_some())
        }
        (StepAction::Sql(sql), TypedResult::SqlFile(file)) => {
            // The rows of a file are those of its last query, whatever became of other statements.
            let error = file.queries.last().map_or(&file.answer.error, |query| &query.error);
            pass.doubt_about_sql(&file.answer, error.as_deref(), sql.expect_error.is_some())
        }
        (StepAction::Sql(_), TypedResult::SqlBlocked) => None,
        (StepAction::Http(http), TypedResult::Response(response)) => pass.doubt_about_http(http, response),
        (StepAction::Operate(_), TypedResult::Response(response)) => pass.doubt_about_json(response),
        (StepAction::Dcs(dcs), TypedResult::Dcs(key)) => pass.doubt_about_key(key, dcs.delete),
        (StepAction::Exec(_), TypedResult::Exec(ran)) => pass.doubt_about_program(ran),
        (StepAction::Haproxy(_), TypedResult::Haproxy(proxy)) => pass.doubt_about_proxy(proxy),
        (StepAction::Cluster(_) | StepAction::Wait(_), TypedResult::Cluster(state)) => {
            pass.doubt_about_cluster(state, has_store)
        }
        (StepAction::Logs(logs), TypedResult::Logs(found)) => pass.doubt_about_log(found, logs.last.is_some()),
        (StepAction::Chaos(_), TypedResult::Chaos(chaos)) => pass.doubt_about_chaos(chaos),
        (StepAction::Workload(WorkloadStep::Stop(_)), TypedResult::StoppedWorkload(history)) => pass
            .doubt_about_counts(history)
            .or_else(|| pass.doubt_about_gap(history))
            .or_else(|| pass.doubt_about_lost_ids(history)),
        // Without its own kind of result, the pass of such a step cannot be examined, so it does not count.
        (
            StepAction::Sql(_)
            | StepAction::Http(_)
            | StepAction::Operate(_)
            | StepAction::Dcs(_)
            | StepAction::Exec(_)
            | StepAction::Haproxy(_)
            | StepAction::Cluster(_)
            | StepAction::Wait(_)
            | StepAction::Logs(_)
            | StepAction::Chaos(_)
            | StepAction::Workload(WorkloadStep::Stop(_)),
            _,
        ) => Some(lost_result()),
        // The other actions fail by themselves if they get no answer.
        _ => None,
    }
}

/// An attempt whose conditions are met.
struct Pass<'a> {
    step: &'a Step,
    seen: &'a ActionResult,
    /// The result as the conditions have read it.
    value: &'a Value,
    passes: &'a dyn Fn(Value) -> bool,
}

impl Pass<'_> {
    /// Whether the step would not pass without the fields at these JSON pointers.
    fn needs(&self, fields: &[&str]) -> bool {
        !(self.passes)(without(self.value, fields))
    }

    /// Whether the step names one of these fields. If it tests itself that there was an observation, it means the empty ones.
    fn tests(&self, names: &[&str]) -> bool {
        names.iter().any(|name| mentions(self.step, name))
    }

    /// Whether the step would also pass if these fields had these values.
    fn passes_with<const N: usize>(&self, fields: [(&str, Value); N]) -> bool {
        let mut other = self.value.clone();
        for (name, value) in fields {
            other[name] = value;
        }
        (self.passes)(other)
    }

    /// `error` is that of the statement whose rows `answer` has.
    fn doubt_about_sql(&self, answer: &SqlResult, error: Option<&str>, expects_error: bool) -> Option<Text> {
        // A step that accepts any error is about its statement, which such a server has not seen.
        if answer.sqlstate.as_deref() == Some(NOT_READY)
            && !expects_error
            && self.passes_with([("sqlstate", json!("XX000")), ("error", json!("?"))])
        {
            return Some(text!(
                "запрос не отправлен: сервер сейчас не принимает сеансы (SQLSTATE {NOT_READY})",
                "the statement was not sent: the server accepts no sessions at the moment (SQLSTATE {NOT_READY})"
            ));
        }

        if self.counts_a_count(answer) && !self.tests(&["first", "rows"]) && self.needs(&["/count"]) {
            return Some(text!(
                "`count` — это число строк результата, а у `count(*)` строка всегда одна; используйте `first`",
                "`count` is the number of rows, and `count(*)` always has one; use `first`"
            ));
        }

        if let Some(error) = error
            && self.needs(&["/rows", "/columns", "/count", "/first"])
        {
            return Some(text!(
                "шаг читает строки результата, но запрос завершился ошибкой: {error}",
                "the step reads the rows of the result, but the statement failed: {error}"
            ));
        }
        None
    }

    fn counts_a_count(&self, answer: &SqlResult) -> bool {
        let Source::Sql { statement, .. } = &self.seen.observation.source else { return false };
        let statement = statement.to_lowercase();
        answer.columns == ["count"]
            && statement.contains("count(")
            && !["group", "having", "over"].iter().any(|word| has_word(&statement, word))
    }

    fn doubt_about_http(&self, http: &HttpStep, response: &Response) -> Option<Text> {
        if let Some(error) = &response.error {
            if !self.needs(&["/body", "/json", "/headers"]) {
                return None;
            }
            return Some(text!(
                "шаг читает ответ, но его нет: {error}",
                "the step reads the response, but there is none: {error}"
            ));
        }

        if http.method == HttpMethod::Head && self.needs(&["/body", "/json"]) {
            return Some(text!(
                "у ответа на HEAD нет тела; используйте GET",
                "a response to HEAD has no body; use GET"
            ));
        }

        if response.status.is_some_and(|status| (300..400).contains(&status))
            && http.expect_status.is_none()
            && !self.tests(&["status", "headers"])
            && self.needs(&["/body"])
            && self.passes_with([("body", json!(""))])
        {
            return Some(text!(
                "ответ — перенаправление, а не сама страница; запросите её адрес или добавьте условие на `status`",
                "the response is a redirect, and not the page; request its address, or add a condition about `status`"
            ));
        }
        self.doubt_about_json(response)
    }

    fn doubt_about_json(&self, response: &Response) -> Option<Text> {
        if matches!(response.body, Value::Object(_) | Value::Array(_)) {
            return None;
        }
        for name in ["json", "body"] {
            if reads_field_of(self.step, name) && self.needs(&[&format!("/{name}")]) {
                return Some(text!(
                    "шаг читает поле из `{name}`, но в ответе нет объекта JSON; сначала проверьте `json is not none`",
                    "the step reads a field of `{name}`, but the response has no JSON object; first expect `json is not none`"
                ));
            }
        }
        None
    }

    fn doubt_about_key(&self, key: &DcsResult, is_deletion: bool) -> Option<Text> {
        if key.exists || self.tests(&["exists"]) {
            return None;
        }
        if is_deletion || self.needs(&["/children"]) || (reads_field_of(self.step, "value") && self.needs(&["/value"]))
        {
            return Some(text!(
                "такого ключа нет; если это допустимо, добавьте условие на `exists`",
                "there is no such key; if that is allowed, add a condition about `exists`"
            ));
        }
        None
    }

    fn doubt_about_program(&self, ran: &ExecResult) -> Option<Text> {
        if self.is_decided_by_line_break(&ran.stdout) {
            return Some(text!(
                "сравнение выполняется только из-за перевода строки в конце вывода; напишите `stdout | trim`",
                "the comparison holds only because of the line break that ends the output; write `stdout | trim`"
            ));
        }
        if ran.stderr.is_empty() || self.tests(&["stderr"]) {
            return None;
        }

        if let Some(program) = missing_in_pipe(&self.seen.observation.source, &ran.stderr) {
            return Some(text!(
                "программы `{program}` нет, поэтому конвейер ничего не получил",
                "the program `{program}` is missing, so the pipe had no input"
            ));
        }

        // Only a step that searches the output passes with any further text, but not with that of the error output.
        let unrelated = ran.stderr.replace(|c: char| c != '\n', "\u{1}");
        if self.passes_with([("stdout", json!(format!("{}{unrelated}", ran.stdout)))])
            && !self.passes_with([("stdout", json!(format!("{}{}", ran.stdout, ran.stderr)))])
            && conditions(self.step).any(searches_for_absence)
        {
            return Some(text!(
                "текст, которого не должно быть в `stdout`, есть в `stderr`; добавьте условие на `stderr`",
                "a text that must not be in `stdout` is in `stderr`; add a condition about `stderr`"
            ));
        }
        None
    }

    fn is_decided_by_line_break(&self, stdout: &str) -> bool {
        let Some(line) = stdout.strip_suffix('\n') else { return false };
        conditions(self.step).any(compares_whole_output) && !self.passes_with([("stdout", json!(line))])
    }

    fn doubt_about_proxy(&self, proxy: &HaproxyResult) -> Option<Text> {
        if proxy.main.servers.is_empty() && !self.tests(&["servers"]) && self.needs(&["/up", "/down"]) {
            return Some(text!("в статистике HAProxy нет ни одного сервера", "HAProxy's statistics list no server"));
        }
        None
    }

    fn doubt_about_cluster(&self, state: &ClusterResult, has_store: bool) -> Option<Text> {
        if self.tests(&["troubles"]) {
            return None;
        }

        let of_store = [
            "/cluster/leader",
            "/cluster/sync_standbys",
            "/cluster/synchronous",
            "/cluster/timeline",
            "/cluster/disagreements",
        ];
        if has_store && !state.cluster.dcs_seen && !self.tests(&["dcs_seen"]) && self.needs(&of_store) {
            return Some(text!(
                "хранилище не отвечает, поэтому роли узлов неизвестны",
                "the store does not answer, so the roles of the nodes are unknown"
            ));
        }

        let of_proxy = ["/proxy/up", "/proxy/down", "/proxy/servers", "/cluster/proxy"];
        if state.proxy.main.servers.is_empty() && !self.tests(&["proxy_troubles"]) && self.needs(&of_proxy) {
            return Some(text!(
                "нет статистики HAProxy, поэтому состояние его серверов неизвестно",
                "there are no statistics from HAProxy, so the state of its servers is unknown"
            ));
        }
        None
    }

    fn doubt_about_log(&self, found: &LogsResult, wants_last_lines: bool) -> Option<Text> {
        if !self.step.expects_something() && self.step.require.is_empty() {
            return None;
        }
        let LogsResult { node, count, lines, .. } = found;

        // A part of a log can show that a line is there, but not that there is none.
        if self.seen.caveat == Some(Caveat::StoppedLog) && self.is_about_absent_lines() {
            return Some(text!(
                "узел {node} остановлен и за это время ничего не записал в журнал",
                "{node} is stopped, and has logged nothing in this time"
            ));
        }
        if self.seen.caveat == Some(Caveat::MissingLog) && self.is_about_absent_lines() {
            return Some(text!(
                "журнал {node} или его часть недоступны",
                "the log of {node}, or a part of it, is not available"
            ));
        }

        let kept = lines.len() as u64;
        if !wants_last_lines
            && kept < *count
            && !self.tests(&["count"])
            && self.needs(&["/lines"])
            && self.passes_with([("lines", json!([]))])
        {
            return Some(text!(
                "в `lines` только последние {kept} строк из {count}; ищите с помощью `matches` и проверяйте `count`",
                "`lines` has only the last {kept} of {count} lines; search with `matches` and test `count`"
            ));
        }
        None
    }

    fn is_about_absent_lines(&self) -> bool {
        self.needs(&["/lines", "/count"]) && self.passes_with([("lines", json!([])), ("count", json!(0))])
    }

    fn doubt_about_chaos(&self, chaos: &ChaosResult) -> Option<Text> {
        if chaos.count == 0 && !self.tests(&["count"]) {
            return Some(text!("не внесён ни один сбой", "no fault was injected"));
        }
        None
    }

    /// Whether the step needs `fields`, although they say nothing because the count with this name is 0.
    fn lacks(&self, name: &str, count: Option<u64>, fields: &[&str]) -> bool {
        count == Some(0) && !self.tests(&[name]) && self.needs(fields)
    }

    fn doubt_about_counts(&self, history: &StoppedWorkload) -> Option<Text> {
        let acked = history.writes().map(|writes| writes.acked);
        if self.lacks("acked", acked, &["/lost", "/lost_count", "/duplicated", "/overlap"]) {
            return Some(text!("ни одна запись не была подтверждена", "no write was acknowledged"));
        }

        if let Some(sql) = history.sql() {
            if self.lacks("reads", sql.reads, &["/stale_reads", "/reads_that_went_back", "/phantom_reads"]) {
                return Some(text!("ни одно чтение не получило ответа", "no read was answered"));
            }
            if self.lacks("standby_reads", sql.standby_reads, &["/standby_stale", "/standby_stale_ms"]) {
                return Some(text!("реплики не ответили ни на одно чтение", "no standby answered a read"));
            }
        }

        let requests = history.requests()?;
        if self.lacks("requests", Some(requests.requests), &["/failed"]) {
            return Some(text!("не отправлен ни один запрос", "no request was sent"));
        }
        if self.lacks("acked", Some(requests.acked), &["/answers"]) && !self.tests(&["failed"]) {
            return Some(text!("ни один запрос не был успешным", "no request has succeeded"));
        }
        None
    }

    /// A limit for a gap proves nothing if the gap had not ended, and the step would not pass with a longer one.
    fn doubt_about_gap(&self, history: &StoppedWorkload) -> Option<Text> {
        if self.tests(&["gap_closed", "gap_ongoing"]) {
            return None;
        }
        for (name, path) in history.paths().into_iter().filter(|(_, path)| path.gap_ongoing) {
            let of_writes = history.writes().and_then(|writes| writes.paths.get(name));
            let read_only_ms = of_writes.map(|path| path.read_only_ms).filter(|ms| *ms > 0);

            let mut longer = self.value.clone();
            for (field, ms) in [("gap_ms", path.gap_ms), ("gap_to", path.gap_to), ("read_only_ms", read_only_ms)] {
                if let Some(ms) = ms {
                    longer["paths"][name][field] = json!(ms + u64::from(u32::MAX));
                }
            }
            if !(self.passes)(longer) {
                return Some(text!(
                    "перерыв на пути `{name}` не закончился до остановки нагрузки, поэтому его длина неизвестна; сначала \
             дождитесь `acked_after_fault > 0` или добавьте в `expect` условие `gap_closed`",
                    "the gap on the path `{name}` had not ended when the workload stopped, so its length is unknown; first \
             wait for `acked_after_fault > 0`, or also expect `gap_closed`"
                ));
            }
        }
        None
    }

    /// `lost` has only the first ids, so the step must also pass with a list of the true length.
    fn doubt_about_lost_ids(&self, history: &StoppedWorkload) -> Option<Text> {
        let lost = history.writes()?.lost.as_ref()?;
        let count = usize::try_from(history.lost_count()?).ok()?;
        if lost.len() >= count || self.passes_with([("lost", lost.iter().cycle().take(count).copied().collect())]) {
            return None;
        }
        Some(text!(
            "в `lost` только {} записей из {count}; используйте `lost_count`",
            "`lost` has only {} of {count} writes; use `lost_count`",
            lost.len()
        ))
    }
}

fn compares_whole_output(condition: &str) -> bool {
    let text = condition.replace(' ', "");
    // An output that equals a captured one needs its line break, and rightly so.
    let comparisons = ["stdout!=", "stdoutnotin", "stdout=='", "stdout==\"", "stdoutin["];
    !text.contains("\\n") && comparisons.iter().any(|it| text.contains(it))
}

/// A pipe has the exit code of its last program, so only the shell's message shows that another one is missing.
fn missing_in_pipe(source: &Source, stderr: &str) -> Option<String> {
    let Source::Exec { argv } = source else { return None };
    let script = argv.iter().skip_while(|word| *word != "-c").nth(1)?.replace("||", ";");
    let missing =
        stderr.lines().filter_map(|line| line.strip_suffix(": not found").or(line.strip_suffix(": command not found")));
    let is_piped = |program: &&str| {
        let mut pipes = script.split([';', '&', '\n']).filter_map(|command| command.rsplit_once('|'));
        pipes.any(|(before, _)| before.contains(program))
    };
    missing.filter_map(|start| start.rsplit(' ').next()).find(is_piped).map(str::to_owned)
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
