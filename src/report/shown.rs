//! How a fact is shown. Only a command that has printed this output gets a prompt; anything else is labrun's observation.

use serde_json::Value;

use super::commands::{self, one_block, quoted};
use super::evidence::Evidence;
use super::markdown::{code, escape, fence, printable};
use super::words::Words;
use labrun_lab::entry_points::MAIN;
use labrun_lab::model::Lang;
use labrun_lab::results::{ExecResult, MemberView, Pool, ProxyState, ServerView, SqlResult};
use labrun_record::texts::without_error_page;
use labrun_record::{Fact, Source, SqlStage, Verdict};

/// The lines of an observation in the report. The evidence has the rest.
const LINES: usize = 12;
const LINES_OF_LOG: usize = 5;
const LINES_OF_FAILURE: usize = 24;
/// What Patroni and labrun-agent log although nothing has happened.
const ROUTINE: [&str; 13] = [
    "Latest checkpoint's",
    "not healthy enough for leader race",
    "server promoting",
    "INFO: no action.",
    "INFO: Lock owner:",
    "INFO: does not have lock",
    "INFO: establishing a new",
    "INFO: Got response from",
    "INFO: Reaped pid",
    "INFO: asking the leader",
    "INFO: waiting for",
    "querying the WAL positions",
    " in progress",
];

/// A command and what it has printed.
pub struct Terminal {
    pub command: String,
    pub output: String,
}

/// The terminal for a fact, if there is one.
pub fn terminal(fact: &Fact, evidence: &Evidence) -> Option<Terminal> {
    let project = evidence.own_project();
    // Runs of earlier versions have the statistics as CSV, which a table shows better.
    if matches!(fact.source, Source::Haproxy { .. }) {
        return None;
    }
    if let Some(ran) = &fact.transcript {
        if evidence.run().backend == "attached" {
            return project?.terminal(ran);
        }
        let command = format!("labrun exec {} -- {}", quoted(&ran.node), ran.argv.join(" "));
        return Some(Terminal { command, output: ran.output.clone() });
    }
    let output = match &fact.source {
        Source::Exec { .. } => of_program(fact)?,
        Source::Sql { statement, client, .. } if project.is_none() && client.stage == SqlStage::Whole => {
            of_query(fact, statement, evidence)?
        }
        _ => return None,
    };
    let command = match (project, &fact.source) {
        (Some(project), Source::Exec { argv }) => project.command("exec", fact.node.as_deref()?, argv)?,
        _ => commands::of(fact, evidence.run())?,
    };
    Some(Terminal { command, output })
}

/// The fact's own text has labrun's notes. A program that was killed, repeated or cut short has no such output.
fn of_program(fact: &Fact) -> Option<String> {
    let ExecResult { code, stdout, stderr, partial, .. } = fact.result()?;
    let is_repeated = fact.value.get("results").is_some();
    (code.is_some() && partial.is_empty() && !is_repeated).then(|| stdout + &stderr)
}

/// `labrun sql` prints the table of one query as a step records it, but other words for NULL, errors and other statements.
fn of_query(fact: &Fact, statement: &str, evidence: &Evidence) -> Option<String> {
    let step = commands::step_of(fact, evidence.run())?.definition.as_ref();
    let is_repeated = step.is_some_and(|step| step["sql"]["sessions"].as_u64() > Some(1) || step["repeat"].is_u64());
    if is_repeated || statement.trim_end().trim_end_matches(';').contains(';') {
        return None;
    }
    let rows = fact.result::<SqlResult>()?.rows;
    if rows.iter().flatten().any(Value::is_null) {
        return None;
    }
    let count = rows.len();
    let end = if count == 1 { "\n(1 row)".to_owned() } else { format!("\n({count} rows)") };
    Some(format!("{}{end}", fact.output.rsplit_once(&end)?.0))
}

/// What labrun has asked, such as a statement or a URL.
pub fn request(fact: &Fact) -> Option<String> {
    match &fact.source {
        Source::Sql { statement, .. } => Some(one_block(statement)),
        Source::Http { method, url, .. } => Some(format!("{method} {url}")),
        Source::Operation { method, url, body, .. } => Some(format!("{method} {url} {body}")),
        Source::Dcs { path, .. } | Source::Deletion { path, .. } | Source::Edit { file: path } => Some(path.clone()),
        Source::Exec { argv } => Some(Vec::from_iter(argv.iter().map(|word| quoted(word))).join(" ")),
        _ => None,
    }
}

/// The Markdown below the caption of an observation: a table, or the request and an excerpt.
pub fn observation(fact: &Fact, evidence: &Evidence, lang: Lang) -> String {
    let words = evidence.words();
    let has_passed = commands::step_of(fact, evidence.run()).is_none_or(|step| step.verdict == Verdict::Pass);
    let table = match &fact.source {
        // The fact's own text has everything that labrun saw. It is in English, so a Russian report leaves it to the evidence.
        _ if !has_passed && lang == Lang::En => None,
        // There is nothing to show but what was done.
        Source::Fault { fault, .. } if has_passed && ["stop", "kill", "start", "restart"].contains(&fault.as_str()) => {
            Some(String::new())
        }
        Source::Cluster => fact.cluster().and_then(|result| members(&result.cluster.members, words)),
        Source::Haproxy { .. } => servers(fact, evidence),
        _ => None,
    };
    table.unwrap_or_else(|| {
        let most = match fact.source {
            _ if !has_passed => LINES_OF_FAILURE,
            Source::Logs { .. } => LINES_OF_LOG,
            _ => LINES,
        };
        let output = match fact.source {
            Source::Logs { .. } if has_passed => excerpt(&without_routine(&fact.output), most),
            Source::Operation { .. } => excerpt(&without_error_page(&fact.output), most),
            _ => excerpt(&fact.output, most),
        };
        let output = if output.is_empty() { words.label("empty_output").to_owned() } else { output };
        match (request(fact), &fact.source) {
            (Some(statement), Source::Sql { .. }) => fence(&format!("{statement}\n\n{output}"), "text"),
            (Some(request), _) => format!("{}\n\n{}", code(&request), fence(&output, "text")),
            (None, _) => fence(&output, "text"),
        }
    })
}

/// A log without the lines that an agent repeats while it waits. The last line stays, because it shows the outcome.
fn without_routine(log: &str) -> String {
    let mut lines = Vec::from_iter(log.trim_end().lines());
    let last = lines.pop();
    lines.retain(|line| !ROUTINE.iter().any(|words| line.contains(words)));
    Vec::from_iter(lines.into_iter().chain(last)).join("\n")
}

/// The first and the last lines.
fn excerpt(output: &str, most: usize) -> String {
    let output = printable(output);
    let mut lines = Vec::from_iter(output.trim_end().lines());
    if lines.len() > most {
        lines.splice(most / 2..lines.len() - (most - 1) / 2, ["…"]);
    }
    lines.join("\n")
}

fn members(members: &[MemberView], words: &Words) -> Option<String> {
    let row = |member: &MemberView| {
        let state = if member.role == "down" { String::new() } else { member.state.clone() };
        let timeline = member.timeline.map(|timeline| timeline.to_string()).unwrap_or_default();
        vec![member.node.clone(), words.role(&member.role).to_owned(), state, timeline]
    };
    table(&["node", "role", "state", "timeline"], members.iter().map(row).collect(), words)
}

/// The servers of the main entry point. If the step is about the others, these come first, and each row names its own.
fn servers(fact: &Fact, evidence: &Evidence) -> Option<String> {
    const LABELS: [&str; 4] = ["entry_point", "server", "state", "server_check"];
    let step = commands::step_of(fact, evidence.run()).and_then(|step| step.definition.as_ref());
    let reads_others = step.is_none_or(|step| step.to_string().contains("ports"));
    let ProxyState { main, ports } = fact.result()?;
    if !reads_others || ports.is_empty() {
        return table(&LABELS[1..], server_rows(&main), evidence.words());
    }
    let all = ports.iter().map(|(name, port)| (name.as_str(), port)).chain([(MAIN, &main)]);
    let rows = all
        .flat_map(|(name, port)| server_rows(port).into_iter().map(move |row| [vec![name.to_owned()], row].concat()));
    table(&LABELS, rows.collect(), evidence.words())
}

fn server_rows(entry_point: &Pool) -> Vec<Vec<String>> {
    let servers = &entry_point.servers;
    let has_sections = servers.iter().any(|server| server.section != servers[0].section);
    let row = |server: &ServerView| {
        let section = if has_sections { format!("{}/", server.section) } else { String::new() };
        vec![section + &server.name, server.status.clone(), server.check()]
    };
    servers.iter().map(row).collect()
}

fn table(labels: &[&str], rows: Vec<Vec<String>>, words: &Words) -> Option<String> {
    let line = |cells: Vec<String>| format!("| {} |\n", cells.join(" | "));
    let head = line(labels.iter().map(|label| escape(words.label(label))).collect());
    let body = String::from_iter(rows.iter().map(|row| line(row.iter().map(|cell| escape(cell.trim())).collect())));
    (!rows.is_empty()).then(|| head + &line(vec!["---".to_owned(); labels.len()]) + &body)
}
