//! Collects the lines that determine each server's health check, with those that its section inherits.

use std::ops::RangeInclusive;

use super::super::{SECTIONS, Word, lines};
use super::Unsupported;

/// A placeholder for the part of a word whose text is unknown. No configuration can contain it.
pub(super) const UNKNOWN: char = '\0';

pub(super) type Line = Vec<String>;

/// The parts of a configuration that determine health checks.
#[derive(Default)]
pub struct Sections {
    pub(super) global: Vec<Line>,
    backends: Vec<Backend>,
}

/// The settings of a section, at first those inherited from `defaults`.
#[derive(Clone, Default)]
pub(super) struct Settings {
    /// The last option that selects a kind of check, such as `httpchk`.
    pub kind: String,
    /// The lines that describe a check of this kind.
    pub rules: Vec<Line>,
    /// The options of all `default-server` lines so far.
    server: Line,
    is_conditional: bool,
}

struct Backend {
    name: String,
    settings: Settings,
    servers: Vec<Servers>,
}

/// A `server` line, or a `server-template` line with the numbers that are appended to its name.
struct Servers {
    name: String,
    numbers: Option<RangeInclusive<u32>>,
    options: Line,
}

/// A section as it is written.
struct Written {
    header: Line,
    lines: Vec<Line>,
    /// Whether its header or a line about health checks is between `.if` and `.endif`.
    is_conditional: bool,
}

impl Sections {
    /// Parses a configuration. `environment` has HAProxy's variables, as `NAME=VALUE` on each line.
    pub fn read(text: &str, environment: &str) -> Sections {
        let mut sections = Sections::default();
        let mut defaults: Vec<Backend> = Vec::new();
        for written in split(text, environment) {
            let kind = written.header[0].as_str();
            let named = written.header.windows(2).skip(1).find(|pair| pair[0] == "from");
            let parent = match named {
                Some(pair) => defaults.iter().rfind(|one| one.name == pair[1]),
                None => defaults.last().filter(|_| kind != "defaults"),
            };
            let inherited = parent.map(|parent| parent.settings.clone()).unwrap_or_default();
            match kind {
                "global" => sections.global.extend(written.lines),
                "defaults" => defaults.push(Backend::new(&written, inherited)),
                "listen" | "backend" => sections.backends.push(Backend::new(&written, inherited)),
                _ => {}
            }
        }
        sections
    }

    /// The settings of a server's section, and its own options.
    pub(super) fn server(&self, section: &str, name: &str) -> Result<(&Settings, &[String]), Unsupported> {
        let backend = self.backends.iter().find(|backend| backend.name == section).ok_or(Unsupported::Missing)?;
        if backend.settings.is_conditional {
            return Err(Unsupported::Conditional);
        }
        let is_named = |servers: &&Servers| match (name.strip_prefix(&servers.name), &servers.numbers) {
            (Some(rest), Some(numbers)) => rest.parse().is_ok_and(|number| numbers.contains(&number)),
            (rest, _) => rest == Some(""),
        };
        let servers = backend.servers.iter().find(is_named).ok_or(Unsupported::Missing)?;
        Ok((&backend.settings, &servers.options))
    }
}

impl Backend {
    fn new(written: &Written, mut settings: Settings) -> Backend {
        settings.is_conditional |= written.is_conditional;
        let mut servers = Vec::new();
        for line in &written.lines {
            let mut add = |name: &String, numbers, own: &[String]| {
                servers.push(Servers {
                    name: name.clone(),
                    numbers,
                    options: [settings.server.as_slice(), own].concat(),
                });
            };
            match (line[0].as_str(), &line[1..]) {
                ("server", [name, _, own @ ..]) => add(name, None, own),
                ("server-template", [name, count, _, own @ ..]) => add(name, numbers(count), own),
                ("default-server", options) => settings.server.extend_from_slice(options),
                ("option", [kind, ..]) if *kind != settings.kind => {
                    settings.kind.clone_from(kind);
                    settings.rules.clear();
                }
                _ => {}
            }
        }
        // The lines of a section are not added to the inherited ones: a single one replaces them all. `option httpchk`
        // counts as such a line, because it stands for a request.
        let is_rule = |line: &&Line| match settings.kind.as_str() {
            "httpchk" => line[0] == "http-check" || (line[0] == "option" && line[1] == "httpchk"),
            _ => line[0] == "tcp-check",
        };
        let own: Vec<Line> = written.lines.iter().filter(is_rule).cloned().collect();
        if !own.is_empty() {
            settings.rules = own;
        }
        Backend { name: written.header.get(1).cloned().unwrap_or_default(), settings, servers }
    }
}

/// `COUNT` or `FIRST-LAST`.
fn numbers(text: &str) -> Option<RangeInclusive<u32>> {
    let (first, last) = text.split_once('-').unwrap_or(("1", text));
    Some(first.parse().ok()?..=last.parse().ok()?)
}

/// The sections, each with its lines about health checks.
fn split(text: &str, environment: &str) -> Vec<Written> {
    let mut sections: Vec<Written> = Vec::new();
    let mut depth = 0_u32;
    for words in lines(text, &|used| expand(used, environment)) {
        let line: Line = words.into_iter().map(|word| exact(word, text)).collect();
        match (line[0].as_str(), sections.last_mut()) {
            (".if", _) => depth += 1,
            (".endif", _) => depth = depth.saturating_sub(1),
            (first, _) if SECTIONS.contains(&first) => {
                sections.push(Written { header: line, lines: Vec::new(), is_conditional: depth > 0 });
            }
            (_, Some(section)) if is_about_checks(&line) => {
                section.is_conditional |= depth > 0;
                section.lines.push(line);
            }
            _ => {}
        }
    }
    sections
}

fn is_about_checks(line: &[String]) -> bool {
    let Some(second) = line.get(1) else { return false };
    match line[0].as_str() {
        "option" => second.ends_with("chk") || second.ends_with("-check"),
        // These two are no steps of the check, and the REST API never answers 404.
        "http-check" => second != "send-state" && second != "disable-on-404",
        "tcp-check" | "server" | "server-template" | "default-server" => true,
        first => ["ssl-server-verify", "ca-base", "crt-base"].contains(&first),
    }
}

/// The value of `$NAME`, `${NAME}` or `${NAME-DEFAULT}`.
fn expand(used: &str, environment: &str) -> String {
    let inner = used.trim_start_matches(['$', '{']).trim_end_matches('}');
    let (name, default) = inner.split_once('-').map_or((inner, None), |(name, default)| (name, Some(default)));
    let value = environment.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='));
    value.or(default).map_or_else(|| UNKNOWN.into(), str::to_owned)
}

/// The text of a word, marked if it has an escape sequence that [`lines`] reads differently from HAProxy.
fn exact(word: Word, file: &str) -> String {
    let written = file.get(word.span).unwrap_or_default().replace("\\\\", "");
    let is_known = |rest: &str| rest.starts_with([' ', '#', '\'', '"', 'r', 'n', 't']);
    if written.split('\\').skip(1).all(is_known) { word.text } else { format!("{}{UNKNOWN}", word.text) }
}
