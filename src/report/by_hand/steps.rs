//! The commands of steps that send a request or run a program.

use labrun_lab::model::{DcsKind, ExecStep, HttpMethod, HttpStep, LogsStep, MASK};
use labrun_lab::results::{DcsResult, ExecResult, LogsResult, Response};
use labrun_lab::{expr, localized};
use labrun_record::Source;
use serde_json::Value;

use super::expressions::Expressions;
use super::script::{until, with_placeholders, word};
use super::{Done, Writer};
use crate::commands::{delete_verb, etcdctl, zookeeper_shell};

/// The number of lines of a log step without `last`.
const LOG_LINES: usize = 50;

impl Writer<'_> {
    pub(super) fn exec(&mut self, exec: &ExecStep, done: &Done<'_>) -> Option<()> {
        let result = done.fact.result::<ExecResult>()?;
        let to = result.to.as_deref().map(|node| (node, self.nodes.host(node)));
        let argv = self.words_for(&exec.argv, to.as_ref().map(|(node, host)| (*node, host.as_str())))?;
        let node = done.fact.node.as_deref()?;
        let mut tests = self.tests(done);
        let command = if exec.on == "leader"
            && self.run.has_postgres()
            && done.has_waited()
            && done.mentions("node ==")
            && !self.run.is_plain()
        {
            let [find, container, is_last] = self.current_leader(node)?;
            tests.push(is_last);
            format!("{find};\n  run_on {container} {argv}")
        } else {
            let container = self.on_role(&exec.on, done, |writer| Some(writer.nodes.container(node)))?;
            let function = if self.nodes.is_service(node) || self.run.is_plain() { "run_in" } else { "run_on" };
            format!("{function} {container} {argv}")
        };
        self.note_on_secrets(&command);
        let may_fail = done.conditions().iter().any(|condition| {
            *condition != "code == 0" && expr::check_expression(condition).is_ok_and(|names| names.contains("code"))
        });
        if may_fail {
            self.command(done, &format!("{{ {command} || true; }}"), &tests);
        } else {
            tests.retain(|test| !test.contains("$CODE"));
            self.command(done, &command, &tests);
        }
        self.roles.may_have_changed();
        Some(())
    }

    pub(super) fn http(&mut self, http: &HttpStep, done: &Done<'_>) -> Option<()> {
        let request = self.request(http, done)?;
        let response = done.fact.result::<Response>()?;
        let status = http.expect_status.or(response.status).unwrap_or(200);
        // The flags of the REST API, such as `pause`, are true or missing.
        let names = done.conditions().into_iter().filter_map(|condition| expr::check_expression(condition).ok());
        let tests = names.flatten().filter_map(|name| {
            let key = name.strip_prefix("body.").filter(|key| !key.contains('.'))?;
            match response.body.get(key) {
                Some(Value::Bool(true)) => Some(format!("has {}", word(&format!("\"{key}\": true")))),
                None => Some(format!("lacks {}", word(&format!("\"{key}\"")))),
                Some(_) => None,
            }
        });
        let mut tests: Vec<String> = tests.chain(self.tests(done)).collect();
        if let Some(pattern) = &http.expect_body {
            tests.push(format!("matches {}", word(&self.text(pattern)?)));
        }
        self.command(done, &format!("request {status} {request}"), &tests);
        Some(())
    }

    pub(super) fn note_on_secrets(&mut self, command: &str) {
        if command.contains(MASK) {
            self.script.note(&localized!(
                "Замените {MASK} секретом из лабораторной.",
                "Replace {MASK} with the lab's secret."
            ));
        }
    }

    /// The arguments of `curl` for a request.
    pub(super) fn request(&mut self, http: &HttpStep, done: &Done<'_>) -> Option<String> {
        // A template that is only an expression keeps its type, but these options are texts.
        let mut filled = self.fill(&serde_json::to_value(HttpStep { expect_body: None, ..http.clone() }).ok()?)?;
        for key in ["/on", "/port", "/path", "/body", "/login/user"] {
            if let Some(value) = filled.pointer_mut(key).filter(|value| !value.is_string()) {
                *value = value.to_string().into();
            }
        }
        let (request, node) = (serde_json::from_value::<HttpStep>(filled).ok()?, done.fact.node.as_deref()?);
        let (path, is_encrypted) = (with_placeholders(&request.path_and_query()), request.tls.is_some());
        let port = request.port.as_deref();
        let mut url = self.on_role(&http.on, done, |writer| writer.nodes.url_at(node, (port, is_encrypted), &path))?;
        let mut more = match request.method {
            HttpMethod::Get if request.payload().is_none() => Vec::new(),
            HttpMethod::Head => vec!["-I".to_owned()],
            other => vec!["-X".to_owned(), other.word().to_owned()],
        };
        more.extend(request.curl_arguments().iter().map(|argument| with_placeholders(argument)));
        if let Some(host) = request.tls.as_ref().and_then(|tls| tls.host.as_ref()) {
            let server = self.on_role(&http.on, done, |writer| Some(writer.nodes.host(node)))?;
            url = word(&format!("https://{host}:{}{path}", self.nodes.http_port(node, port)?));
            more.extend(["--connect-to".to_owned(), format!("::{server}:")]);
        }
        match &request.tls {
            Some(tls) if tls.uses_authority() => {
                more.extend(["--no-insecure", "--cacert", "/tmp/ca.crt"].map(str::to_owned))
            }
            Some(tls) if !tls.insecure => self.script.note(&localized!(
                "В отличие от labrun, эта команда не проверяет сертификат; с -v она его покажет.",
                "Unlike labrun, this command does not verify the certificate; with -v, it shows it."
            )),
            _ => {}
        }
        if done.mentions("headers") && request.method != HttpMethod::Head {
            more.push("-i".to_owned());
        }
        self.note_on_secrets(&format!("{path} {}", more.join(" ")));
        Some(more.iter().fold(url, |all, argument| format!("{all} {}", word(argument))))
    }

    /// Reads a key of the DCS, and deletes it if the step did.
    pub(super) fn key(&mut self, done: &Done<'_>) -> Option<()> {
        let (Source::Dcs { path, tls } | Source::Deletion { path, tls }) = &done.fact.source else { return None };
        let server = self.nodes.dcs(done.fact.node.as_deref()).find(|server| self.is_reachable(&server.name))?;
        let (dcs, port) = (server.service.dcs()?, server.service.ports().0);
        let shell = match dcs {
            DcsKind::Etcd if *tls => etcdctl(&word(&server.name), port, true),
            DcsKind::Etcd => "etcdctl".to_owned(),
            DcsKind::Zookeeper => zookeeper_shell(self.nodes.service(&server.name)?, port),
        };
        let container = self.nodes.container(&server.name);
        let command = |verb: &str| format!("docker exec {container} {shell} {verb} {}", word(path));
        if !done.fact.result::<DcsResult>()?.exists {
            // ZooKeeper's shell fails if there is no such key.
            self.script.run(format!("{} || true", command("get")));
            return Some(());
        }
        self.command(done, &command("get"), &[]);
        if matches!(done.fact.source, Source::Deletion { .. }) {
            self.script.run(command(delete_verb(dcs)));
            self.roles.may_have_changed();
        }
        Some(())
    }

    pub(super) fn logs(&mut self, logs: &LogsStep, done: &Done<'_>) -> Option<()> {
        let pattern = self.text(logs.matches.as_deref().unwrap_or_default())?;
        let (flags, pattern) = pattern.strip_prefix("(?i)").map_or(("-E", pattern.as_str()), |rest| ("-Ei", rest));
        let container = self.nodes.container(done.fact.node.as_deref()?);
        let arguments = format!("{container} {} {flags} -e {}", logs.last.unwrap_or(LOG_LINES), word(pattern));
        let has_lines = !done.fact.result::<LogsResult>()?.lines.is_empty();
        self.script.run(match done.result.deadline.as_ref().filter(|_| done.has_waited() && has_lines) {
            Some((ms, _)) => format!("wait_for_log {} {arguments}", ms.div_ceil(1000)),
            None => format!("log_of {arguments}"),
        });
        Some(())
    }

    /// The tests for the conditions of a step about its output.
    pub(super) fn tests(&self, done: &Done<'_>) -> Vec<String> {
        // The step's own values are captured after its tests.
        let is_own = |name: &String| done.step.capture.contains_key(name) && done.fact.value.get(name).is_none();
        let uses_own = |condition: &&str| expr::check_expression(condition).is_ok_and(|names| names.iter().any(is_own));
        let expressions = Expressions { values: &self.values, result: &done.fact.value };
        let conditions = done.conditions().into_iter().filter(|condition| !uses_own(condition));
        // The output of the repetition has the secrets themselves.
        conditions.flat_map(|condition| expressions.tests(condition)).filter(|test| !test.contains(MASK)).collect()
    }

    /// Writes a command with the tests of its output. It is repeated until they hold if labrun did so.
    pub(super) fn command(&mut self, done: &Done<'_>, command: &str, tests: &[String]) {
        if let Some(count) = done.step.repeat {
            self.script.run(format!("for _ in $(seq {count}); do {command}; done"));
            return;
        }
        // Without a condition, `within` is the time limit of a program.
        let is_time_limit = matches!(done.fact.source, Source::Exec { .. }) && done.conditions().is_empty();
        if done.has_waited() && !is_time_limit {
            let all: Vec<&str> = [command].into_iter().chain(tests.iter().map(String::as_str)).collect();
            self.script.run(until(&all.join(" &&\n  ")));
        } else {
            self.script.run(command);
            tests.iter().for_each(|test| self.script.run(format!("check {test}")));
        }
    }
}
