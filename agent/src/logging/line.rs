//! Formats a log line: Python's format strings with the fields of its log records, or JSON.

use std::fmt::Write as _;

use jiff::ZonedDateTime;
use serde_json::{Map, Value};
use tracing::{Level, Metadata};

use crate::config::{Json, Log};
use crate::controller::CRITICAL;

const FORMAT: &str = "%(asctime)s %(levelname)s: %(message)s";

/// The format of log lines.
pub(super) struct Line {
    parts: Vec<Part>,
    json: Option<Json>,
    dateformat: Option<String>,
}

enum Part {
    Text(String),
    Field { name: String, width: usize, left: bool },
}

/// The data of a log event.
pub(super) struct Record<'a> {
    pub metadata: &'a Metadata<'a>,
    pub message: String,
    pub at: ZonedDateTime,
}

impl Line {
    pub(super) fn new(log: &Log) -> Line {
        let format = log.format.as_deref().unwrap_or(FORMAT);
        Line { parts: parts(format), json: log.json.clone(), dateformat: log.dateformat.clone() }
    }

    pub(super) fn write(&self, record: &Record) -> String {
        if let Some(json) = &self.json {
            let mut line = Map::new();
            for (field, name) in &json.fields {
                line.insert(name.clone(), self.field(record, field).into());
            }
            let fixed = json.static_fields.iter();
            line.extend(fixed.map(|(name, value)| (name.clone(), Value::from(value.as_str()))));
            return crate::cluster::json::spaced(&line);
        }
        let mut text = String::new();
        for part in &self.parts {
            let _ = match part {
                Part::Text(literal) => text.write_str(literal),
                Part::Field { name, width, left: true } => write!(text, "{:<width$}", self.field(record, name)),
                Part::Field { name, width, left: false } => write!(text, "{:>width$}", self.field(record, name)),
            };
        }
        text
    }

    /// A field of Python's log records; empty if there is no equivalent.
    fn field(&self, record: &Record, name: &str) -> String {
        let (metadata, at) = (record.metadata, &record.at);
        let file = metadata.file().unwrap_or_default();
        match name {
            "asctime" => match &self.dateformat {
                Some(format) => at.strftime(format).to_string(),
                None => format!("{},{:03}", at.strftime("%Y-%m-%d %H:%M:%S"), at.millisecond()),
            },
            "levelname" => level(metadata).0.into(),
            "levelno" => level(metadata).1.into(),
            "message" => record.message.clone(),
            "name" => logger(metadata.target()).replace("::", "."),
            "module" => metadata.target().rsplit("::").next().unwrap_or_default().into(),
            "filename" => file.rsplit('/').next().unwrap_or_default().into(),
            "pathname" => file.into(),
            "lineno" => metadata.line().unwrap_or(0).to_string(),
            "process" => std::process::id().to_string(),
            "processName" => "MainProcess".into(),
            "threadName" => "MainThread".into(),
            "thread" => "1".into(),
            "created" => format!("{}.{:06}", at.timestamp().as_second(), at.timestamp().subsec_microsecond()),
            "msecs" => at.millisecond().to_string(),
            _ => String::new(),
        }
    }
}

/// The agent is one program for its users, so its libraries log under its name.
fn logger(target: &str) -> String {
    let own = target.replacen("labrun_agent_core::", "labrun_agent::", 1);
    let own = own.replacen("labrun_etcd::", "labrun_agent::etcd::", 1);
    own.replacen("labrun_supervise::", "labrun_agent::supervise::", 1)
}

fn level(metadata: &Metadata) -> (&'static str, &'static str) {
    match *metadata.level() {
        Level::ERROR if metadata.target() == CRITICAL => ("CRITICAL", "50"),
        Level::ERROR => ("ERROR", "40"),
        Level::WARN => ("WARNING", "30"),
        Level::INFO => ("INFO", "20"),
        Level::DEBUG | Level::TRACE => ("DEBUG", "10"),
    }
}

/// Parses a format string: `%(name)-10s` is a field, `%%` a percent sign, everything else text.
fn parts(format: &str) -> Vec<Part> {
    let mut parts = Vec::new();
    let mut text = String::new();
    let mut rest = format;
    while let Some(at) = rest.find('%') {
        text += &rest[..at];
        rest = &rest[at..];
        if let Some(after) = rest.strip_prefix("%%") {
            text.push('%');
            rest = after;
            continue;
        }
        match field(rest) {
            Some((part, after)) => {
                parts.push(Part::Text(std::mem::take(&mut text)));
                parts.push(part);
                rest = after;
            }
            None => {
                text.push('%');
                rest = &rest[1..];
            }
        }
    }
    parts.push(Part::Text(text + rest));
    parts
}

fn field(text: &str) -> Option<(Part, &str)> {
    let (name, rest) = text.strip_prefix("%(")?.split_once(')')?;
    let end = rest.find(|c: char| c.is_ascii_alphabetic())?;
    let flags = &rest[..end];
    let width = flags.trim_start_matches(['-', '+', ' ', '#', '0']).split('.').next()?;
    let width = if width.is_empty() { 0 } else { width.parse().ok().filter(|width| *width <= 100)? };
    Some((Part::Field { name: name.into(), width, left: flags.starts_with('-') }, &rest[end + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tracing::Callsite;

    fn line(log: Log) -> String {
        let at: ZonedDateTime = "2026-01-31T12:00:00.123[UTC]".parse().unwrap();
        let callsite = tracing::callsite!(
            name: "x",
            kind: tracing::metadata::Kind::EVENT,
            target: module_path!(),
            level: Level::INFO,
            fields: message
        );
        let metadata = callsite.metadata();
        Line::new(&log).write(&Record { metadata, message: "a 100% text".into(), at })
    }

    #[test]
    fn the_default_format_is_that_of_patroni() {
        assert_eq!(line(Log::default()), "2026-01-31 12:00:00,123 INFO: a 100% text");
    }

    #[test]
    fn formats_are_pythons() {
        let with = |format: &str| line(Log { format: Some(format.into()), ..Log::default() });
        assert_eq!(with("%(levelname)-8s|%(levelname)8s|%(message)s"), "INFO    |    INFO|a 100% text");
        assert_eq!(with("100%% %(levelno)d %x %(nosuch)s"), "100% 20 %x ");
        assert_eq!(with("%(name)s %(filename)s"), "labrun_agent.logging.line.tests line.rs");
        let log = Log { dateformat: Some("%H:%M".into()), format: Some("%(asctime)s".into()), ..Log::default() };
        assert_eq!(line(log), "12:00");
        let unknown = Log { dateformat: Some("%H %J %".into()), ..Log::default() };
        assert!(line(unknown).ends_with("INFO: a 100% text"), "a wrong format of the time must not end the agent");
    }

    #[test]
    fn json_lines_can_rename_fields_and_add_static_ones() {
        let pair = |a: &str, b: &str| (a.to_owned(), b.to_owned());
        let json = Json {
            fields: vec![pair("levelname", "level"), pair("message", "message")],
            static_fields: vec![pair("app", "db")],
        };
        assert_eq!(
            line(Log { json: Some(json), ..Log::default() }),
            r#"{"level": "INFO", "message": "a 100% text", "app": "db"}"#
        );
    }
}
