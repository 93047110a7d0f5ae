//! The `log:` section: level, format and destination.

use std::path::PathBuf;

use super::Error;
use super::reader::{Reader, scalar};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Log {
    pub level: Level,
    /// Default: `%(asctime)s %(levelname)s: %(message)s`.
    pub format: Option<String>,
    /// A format for `strftime`. By default the time includes milliseconds.
    pub dateformat: Option<String>,
    /// If set, each line is a JSON object instead of `format`. The names are those of Python's log records.
    pub json: Option<Json>,
    /// The folder for `patroni.log`, which is rotated; `None` for stderr.
    pub dir: Option<PathBuf>,
    /// The size in bytes at which a file is rotated.
    pub file_size: u64,
    /// The number of old files to keep.
    pub file_num: u32,
    /// The file's permissions.
    pub mode: Option<u32>,
    /// The maximum number of lines waiting to be written to the file.
    pub max_queue_size: usize,
}

/// The fields of a JSON line.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Json {
    /// Fields of the log record and their names in the output.
    pub fields: Vec<(String, String)>,
    pub static_fields: Vec<(String, String)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    Debug,
    Info,
    Warning,
    Error,
    Critical,
}

impl Default for Log {
    fn default() -> Log {
        Log {
            level: Level::Info,
            format: None,
            dateformat: None,
            json: None,
            dir: None,
            file_size: 25_000_000,
            file_num: 4,
            mode: None,
            max_queue_size: 1000,
        }
    }
}

pub(super) fn log(r: &Reader) -> Result<Log, Error> {
    let default = Log::default();
    let file_num = r.number(&["log", "file_num"])?.map_or(default.file_num, |number| number.min(1000) as u32);
    Ok(Log {
        level: level(r)?.unwrap_or(default.level),
        format: r.get(&["log", "format"]).and_then(scalar),
        dateformat: r.text(&["log", "dateformat"])?.filter(|format| !format.is_empty()),
        json: json(r)?,
        dir: r.path(&["log", "dir"])?,
        file_size: r.number(&["log", "file_size"])?.unwrap_or(default.file_size),
        file_num,
        mode: mode(r)?,
        max_queue_size: r
            .number(&["log", "max_queue_size"])?
            .map_or(default.max_queue_size, |n| n.clamp(1, 100_000) as usize),
    })
}

fn level(r: &Reader) -> Result<Option<Level>, Error> {
    let Some(text) = r.text(&["log", "level"])? else { return Ok(None) };
    Ok(Some(match text.to_ascii_uppercase().as_str() {
        "DEBUG" | "NOTSET" => Level::Debug,
        "INFO" => Level::Info,
        "WARNING" | "WARN" => Level::Warning,
        "ERROR" => Level::Error,
        "CRITICAL" | "FATAL" => Level::Critical,
        _ => return Err(r.wrong(&["log", "level"], "must be DEBUG, INFO, WARNING, ERROR or CRITICAL")),
    }))
}

/// YAML turns `0644` into the number 420. `644` is too large for permissions, so its digits must be meant as octal.
fn mode(r: &Reader) -> Result<Option<u32>, Error> {
    let path = ["log", "mode"];
    let Some(text) = r.text(&path)? else { return Ok(None) };
    let is_mode = |mode: &u32| *mode <= 0o777;
    let decimal = text.parse().ok().filter(|mode| is_mode(mode) && !text.starts_with('0'));
    let mode = decimal.or_else(|| u32::from_str_radix(text.trim_start_matches("0o"), 8).ok().filter(is_mode));
    mode.map(Some).ok_or_else(|| r.wrong(&path, "must be file permissions such as 0644"))
}

fn json(r: &Reader) -> Result<Option<Json>, Error> {
    match r.text(&["log", "type"])?.as_deref() {
        None | Some("plain") => return Ok(None),
        Some("json") => {}
        Some(_) => return Err(r.wrong(&["log", "type"], "must be plain or json")),
    }
    let same = |name: &str| (name.to_owned(), name.to_owned());
    let fields = match r.get(&["log", "format"]) {
        Some(serde_json::Value::Array(items)) => items
            .iter()
            .flat_map(|item| match item {
                serde_json::Value::Object(map) => {
                    map.iter().filter_map(|(field, name)| Some((field.clone(), scalar(name)?))).collect::<Vec<_>>()
                }
                other => scalar(other).map(|name| same(&name)).into_iter().collect(),
            })
            .collect(),
        Some(serde_json::Value::String(format)) => {
            format.split("%(").skip(1).filter_map(|part| part.split_once(')')).map(|(name, _)| same(name)).collect()
        }
        _ => Vec::new(),
    };
    let usual = ["asctime", "levelname", "message"].map(same).to_vec();
    let fields = if fields.is_empty() { usual } else { fields };
    Ok(Some(Json { fields, static_fields: r.texts(&["log", "static_fields"])? }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(section: &str) -> Result<Log, String> {
        let text = format!("{}log: {section}\n", include_str!("../../tests/data/postgres0.yml"));
        super::super::read("f", &text, []).map(|(config, _)| config.log).map_err(|error| error.to_string())
    }

    #[test]
    fn permissions_are_the_same_in_every_notation() {
        for mode in ["0640", "'0640'", "0o640", "640", "416"] {
            assert_eq!(read(&format!("{{mode: {mode}}}")).unwrap().mode, Some(0o640), "{mode}");
        }
    }

    #[test]
    fn invalid_values_are_errors_that_name_the_key() {
        for (key, value) in [("level", "LOUD"), ("type", "xml"), ("mode", "'0999'"), ("file_num", "many")] {
            let error = read(&format!("{{{key}: {value}}}")).unwrap_err();
            assert!(error.contains(&format!("`log.{key}` must be")), "{error}");
        }
    }

    #[test]
    fn the_format_names_the_fields_of_json_lines() {
        let json = read("{type: json, format: [message, {levelname: level}], static_fields: {app: db}}").unwrap().json;
        let pair = |a: &str, b: &str| (a.to_owned(), b.to_owned());
        let fields = vec![pair("message", "message"), pair("levelname", "level")];
        assert_eq!(json, Some(Json { fields, static_fields: vec![pair("app", "db")] }));
    }
}
