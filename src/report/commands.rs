//! The command that reproduces a fact, with labrun or with a tool that sends the same request.

use serde_json::Value;

use labrun_compose::project::Service;
use labrun_lab::expr;
use labrun_lab::kinds::postgres::credentials;
use labrun_lab::model::{DcsKind, MASK};
use labrun_lab::results::{LogsResult, SqlResult};
use labrun_record::{Fact, Run, Source, SqlClient, SqlStage, StepResult};

/// The command that shows the state of the cluster.
pub const STATUS: &str = "labrun status";

/// A statement that took longer may need more than the default time limit of `labrun sql`.
const SLOW_MS: u64 = 15_000;

/// The command that reproduces the output of a fact.
pub fn of(fact: &Fact, run: &Run) -> Option<String> {
    Some(match &fact.source {
        Source::Sql { client: SqlClient { stage: SqlStage::Abandoned, .. }, .. } => return None,
        Source::Sql { statement, via, client } => sql(statement, via, client, fact, run),
        Source::Http { method, url, curl: more } => curl(method, url, more),
        Source::Haproxy { url } => format!("curl -s {}", curl_url(url)),
        Source::Dcs { path, tls } => key_command(fact, run, "get", path, *tls)?,
        Source::Deletion { path, tls } => key_command(fact, run, delete_verb(run.dcs()), path, *tls)?,
        Source::Edit { file } => format!("$EDITOR {}", quoted(file)),
        Source::Cluster => STATUS.to_owned(),
        Source::Exec { argv } => {
            let words = argv.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
            match &fact.node {
                Some(node) => format!("labrun exec {} -- {words}", quoted(node)),
                None => words,
            }
        }
        Source::Logs { path } => match &fact.node {
            Some(node) => search_log(format!("labrun logs {}", quoted(node)), fact, run),
            None => format!("cat {}", quoted(path)),
        },
        Source::Fault { command, .. } | Source::Tried { command } => command.clone(),
        Source::Operation { method, url, body, .. } => {
            format!("curl -s -X {method} {} -d {}", curl_url(url), quoted(body))
        }
        Source::Step { command, .. } => command.clone()?,
        Source::Workload { .. } => return None,
    })
}

/// The same for the user's own terminal. With the launcher, the addresses of local nodes exist only in its container: a request
/// goes to a published port, and is left out if there is none.
pub fn for_user(fact: &Fact, run: &Run) -> Option<String> {
    let command = of(fact, run)?;
    let is_in_container = run.backend == "local" && labrun_operation::launched::get().is_some();
    if is_in_container && !command.contains("labrun ") { at_published_port(&command, run) } else { Some(command) }
}

fn at_published_port(command: &str, run: &Run) -> Option<String> {
    let mut command = command.to_owned();
    for node in &run.nodes {
        for (host_port, port) in &node.published {
            command = command.replace(&format!("//{}:{port}/", node.address), &format!("//127.0.0.1:{host_port}/"));
        }
    }
    let is_reachable = !run.nodes.iter().any(|node| command.contains(&format!("{}:", node.address)));
    is_reachable.then_some(command)
}

/// The step that recorded the fact.
pub fn step_of<'r>(fact: &Fact, run: &'r Run) -> Option<&'r StepResult> {
    let mut steps = run.parts.iter().flat_map(|part| &part.checks).flat_map(|check| &check.steps);
    steps.find(|step| step.facts.contains(&fact.id))
}

/// An option of that step, by its JSON pointer.
fn option<'r>(fact: &Fact, run: &'r Run, pointer: &str) -> Option<&'r Value> {
    step_of(fact, run)?.definition.as_ref()?.pointer(pointer)
}

/// The name of a statement's session, if it has one.
pub fn session<'r>(fact: &Fact, run: &'r Run) -> Option<&'r str> {
    option(fact, run, "/sql/session")?.as_str()
}

/// `labrun sql` for the named session of a statement, if it has one.
pub fn in_session(fact: &Fact, run: &Run) -> Option<String> {
    let Source::Sql { via, client, .. } = &fact.source else { return None };
    let name = client.session.as_deref().or_else(|| session(fact, run))?;
    Some(format!("labrun sql --on {} --session {}", quoted(via), quoted(name)))
}

fn sql(statement: &str, via: &str, client: &SqlClient, fact: &Fact, run: &Run) -> String {
    let mut command = in_session(fact, run).unwrap_or_else(|| format!("labrun sql --on {}", quoted(via)));
    if fact.took_ms > SLOW_MS && fact.result::<SqlResult>().is_none_or(|result| result.error.is_none()) {
        command += &format!(" --timeout {}", fact.took_ms.div_ceil(1000) * 2);
    }
    if client.stage == SqlStage::Awaited {
        return command + " --await";
    }
    // Later commands of a session need no login, just as its later steps.
    let is_written = |key: &str| option(fact, run, &format!("/sql/{key}")).is_some();
    let mut user = client.user.clone().filter(|_| is_written("user"));
    if is_written("password") {
        command = format!("PGPASSWORD={} {command}", quoted(MASK));
        user = client.user.clone().or_else(|| Some(credentials(&run.lab.topology).superuser));
    }
    for (key, name) in [("database", client.database.clone().filter(|_| is_written("database"))), ("user", user)] {
        command.extend(name.map(|name| format!(" --{key} {}", quoted(&name))));
    }
    if is_written("blocks") {
        command += " --blocks";
    }
    // A comment at its start would be taken for an option.
    let end_of_options = if statement.starts_with('-') { " --" } else { "" };
    in_each_session(format!("{command}{end_of_options} {}", quoted(&one_block(statement))), fact, run)
}

/// Repeats a command if the step opened several sessions.
pub fn in_each_session(command: String, fact: &Fact, run: &Run) -> String {
    match option(fact, run, "/sql/sessions").and_then(Value::as_u64) {
        Some(count @ 2..) => format!("for n in $(seq {count}); do {command}; done"),
        _ => command,
    }
}

/// A run does not store the value of a pattern that is a template, so then the command prints the whole log.
pub fn search_log(command: String, fact: &Fact, run: &Run) -> String {
    let search = match option(fact, run, "/logs/matches") {
        Some(Value::Null) => String::new(),
        Some(Value::String(pattern)) if !expr::is_template(pattern) => grep(pattern),
        _ => return command,
    };
    match fact.result::<LogsResult>().map_or(0, |result| result.lines.len()) {
        0 => command + &search,
        lines => format!("{command}{search} | tail -n {lines}"),
    }
}

/// The grep of macOS has no `-P`, so that is used only for patterns that may need it.
fn grep(pattern: &str) -> String {
    let (flags, plain) = pattern.strip_prefix("(?i)").map_or(("-E", pattern), |rest| ("-iE", rest));
    match plain.contains(['\\', '?']) || plain.starts_with('-') {
        true => format!(" | grep -Pe {}", quoted(pattern)),
        false => format!(" | grep {flags} {}", quoted(plain)),
    }
}

/// ZooKeeper's shell in the container of a service. Confluent's image has its own name for it.
pub fn zookeeper_shell(service: &Service, port: u16) -> String {
    match service.image.as_ref().is_some_and(|image| image.contains("cp-zookeeper")) {
        true => format!("zookeeper-shell localhost:{port}"),
        false => format!("zkCli.sh -server localhost:{port}"),
    }
}

/// The command of the DCS's shell that deletes a key.
pub fn delete_verb(dcs: DcsKind) -> &'static str {
    match dcs {
        DcsKind::Zookeeper => "delete",
        DcsKind::Etcd => "del",
    }
}

fn curl(method: &str, url: &str, more: &[String]) -> String {
    let flags = match method {
        // With a body, curl would send a POST.
        "GET" if !more.iter().any(|word| word == "--data-raw") => "-si".to_owned(),
        "HEAD" => "-sI".to_owned(),
        other => format!("-si -X {other}"),
    };
    let url = if more.iter().any(|word| word == "--cacert") { quoted(url) } else { curl_url(url) };
    more.iter().fold(format!("curl {flags} {url}"), |command, word| format!("{command} {}", quoted(word)))
}

/// The arguments of `curl` for a URL. labrun does not verify certificates, so the same request needs `--insecure`.
fn curl_url(url: &str) -> String {
    let flag = if url.starts_with("https://") { "--insecure " } else { "" };
    format!("{flag}{}", quoted(url))
}

/// `etcdctl` for one server. Like labrun, it does not verify the certificate.
pub fn etcdctl(host: &str, port: u16, tls: bool) -> String {
    match tls {
        true => {
            format!("etcdctl --endpoints=https://{host}:{port} --insecure-transport=false --insecure-skip-tls-verify")
        }
        false => format!("etcdctl --endpoints={host}:{port}"),
    }
}

/// A command for a key of the DCS, such as `get`.
fn key_command(fact: &Fact, run: &Run, verb: &str, path: &str, tls: bool) -> Option<String> {
    let server = *run.store_of(fact.node.as_deref()).first()?;
    let (dcs, address, port) = (server.service.dcs()?, server.address.as_str(), server.service.ports().0);
    let path = quoted(path);
    Some(match dcs {
        DcsKind::Zookeeper => format!("zkCli.sh -server {address}:{port} {verb} {path}"),
        DcsKind::Etcd => format!("{} {verb} {path}", etcdctl(address, port, tls)),
    })
}

/// A statement without the indentation that it has in its file.
pub fn one_block(statement: &str) -> String {
    let lines: Vec<&str> = statement.trim().lines().map(str::trim_end).collect();
    let indent =
        lines.iter().skip(1).filter(|line| !line.trim().is_empty()).map(|line| line.len() - line.trim_start().len());
    let indent = indent.min().unwrap_or(0);
    let rest = lines.iter().skip(1).map(|line| line.get(indent..).unwrap_or(line.trim_start()));
    lines.first().copied().into_iter().chain(rest).collect::<Vec<_>>().join("\n")
}

/// Quotes a word for a POSIX shell.
pub fn quoted(word: &str) -> String {
    let plain =
        |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | '/' | ':' | '=' | '@' | '%' | '+' | ',');
    if !word.is_empty() && word.chars().all(plain) {
        word.to_owned()
    } else if !word.contains(['"', '$', '`', '\\', '!']) {
        format!("\"{word}\"")
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_for_a_shell() {
        assert_eq!(quoted("pg-master"), "pg-master");
        assert_eq!(quoted("SELECT 1"), "\"SELECT 1\"");
        assert_eq!(quoted("SELECT '$x'"), r"'SELECT '\''$x'\'''");
        assert_eq!(quoted(""), "\"\"");
    }

    #[test]
    fn statements_lose_the_indentation_of_their_file() {
        assert_eq!(one_block("SELECT a\n      FROM b\n        JOIN c"), "SELECT a\nFROM b\n  JOIN c");
    }
}
