//! A project's haproxy.cfg: what determines the way to the leader, and the settings that a lab can also have.

use std::sync::Arc;

use labrun_formats::haproxy as parser;
use parser::lines;
pub use parser::{Bind, Check, Pool, SECTIONS, Server, Word};

use crate::lab::diagnostic::File;
use crate::lab::model::HaproxySettings;
use crate::project::expand;

/// Where the official image reads its configuration.
pub const OFFICIAL_PATH: &str = "/usr/local/etc/haproxy/haproxy.cfg";

/// The port of the statistics page that labrun adds to the copy of a project without one.
pub const ADDED_STATISTICS_PORT: u16 = 28404;

/// A configuration.
#[derive(Debug, Clone)]
pub struct Haproxy {
    /// The file.
    pub file: Arc<File>,
    /// Its sections that have servers (`listen` and `backend`), in order.
    pub pools: Vec<Pool>,
    /// The ports on which it listens, in all sections.
    pub binds: Vec<Bind>,
    /// Whether the ports of all `bind` lines are known.
    pub has_all_ports: bool,
    /// The settings that a lab can also have.
    pub settings: HaproxySettings,
    /// All sections, in order.
    pub sections: Vec<Section>,
}

/// A section.
#[derive(Debug, Clone, Default)]
pub struct Section {
    /// The words of its first line; empty for the lines before the first section.
    pub header: Vec<Word>,
    /// The words of its other lines.
    pub lines: Vec<Vec<Word>>,
}

impl Section {
    /// Its kind, such as `listen`.
    pub fn kind(&self) -> &str {
        self.header.first().map_or("", |word| &word.text)
    }

    /// Its name.
    pub fn name(&self) -> &str {
        self.header.get(1).map_or("", |word| &word.text)
    }

    /// The lines that start with these words, without them.
    pub fn values<'a>(&'a self, start: &'a [&str]) -> impl Iterator<Item = &'a [Word]> {
        let fits = |words: &&Vec<Word>| {
            words.iter().map(|word| word.text.as_str()).take(start.len()).eq(start.iter().copied())
        };
        self.lines.iter().filter(fits).map(|words| &words[start.len()..])
    }
}

impl Haproxy {
    /// Whether a line has one of these words.
    pub fn has_word(&self, words: &[&str]) -> bool {
        self.sections
            .iter()
            .flat_map(|section| section.lines.iter().flatten())
            .any(|word| words.contains(&word.text.as_str()))
    }
}

/// A time in milliseconds (HAProxy's Configuration Manual, "Time format"). HAProxy 2.6 accepts letters after the unit.
pub fn milliseconds(text: &str) -> Option<u64> {
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let units = [("us", 0), ("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000)];
    let factor = if unit.is_empty() { 1 } else { units.iter().find(|(name, _)| unit.starts_with(name))?.1 };
    Some(number.parse::<u64>().ok()?.saturating_mul(factor))
}

/// Parses a configuration. Unknown lines are ignored. `variable` returns the value of an environment variable.
pub fn read(file: &Arc<File>, variable: &impl Fn(&str) -> Option<String>) -> Haproxy {
    let expand = |used: &str| expand(used, variable);
    let parser::Configuration { pools, binds, has_all_ports } = parser::read(&file.text, &expand);
    let mut sections = vec![Section::default()];
    for words in lines(&file.text, &expand) {
        match sections.last_mut() {
            Some(section) if !SECTIONS.contains(&words[0].text.as_str()) => section.lines.push(words),
            _ => sections.push(Section { header: words, lines: Vec::new() }),
        }
    }
    // The values for sessions with PostgreSQL take precedence over those for websites.
    let mut by_precedence: Vec<&Section> = sections.iter().collect();
    by_precedence.sort_by_key(|section| section.values(&["mode", "http"]).next().is_some());
    let mut settings = HaproxySettings::default();
    for section in by_precedence {
        section.lines.iter().for_each(|words| set(words, section.kind(), &mut settings));
    }
    Haproxy { file: Arc::clone(file), pools, binds, has_all_ports, settings, sections }
}

/// Applies a line with a setting that a lab can have. The first value is used.
fn set(words: &[Word], section: &str, settings: &mut HaproxySettings) {
    let text = |index: usize| words.get(index).map(|word| word.text.clone());
    let number = |index: usize| words.get(index).and_then(|word| word.text.parse().ok());
    match (section, words[0].text.as_str(), words.get(1).map(|word| word.text.as_str())) {
        ("global", "maxconn", _) => settings.maxconn = settings.maxconn.or(number(1)),
        (_, "retries", _) => settings.retries = settings.retries.or(number(1)),
        (_, "timeout", Some(which)) => {
            let slot = match which {
                "client" => &mut settings.timeout_client,
                "connect" => &mut settings.timeout_connect,
                "server" => &mut settings.timeout_server,
                "check" => &mut settings.timeout_check,
                _ => return,
            };
            *slot = slot.take().or(text(2));
        }
        ("defaults" | "listen" | "backend", "server" | "default-server", _) => {
            let after = |word: &str| words.iter().position(|other| other.text == word).map(|at| at + 1);
            let value = |word: &str| after(word).and_then(text);
            settings.inter = settings.inter.take().or(value("inter"));
            settings.fall = settings.fall.or(after("fall").and_then(number));
            settings.rise = settings.rise.or(after("rise").and_then(number));
            settings.server_maxconn = settings.server_maxconn.or(after("maxconn").and_then(number));
        }
        _ => {}
    }
}

/// Whether a file can be a configuration file of HAProxy, by its name.
pub fn is_name(path: &str) -> bool {
    let name = crate::files::unmarked(path.rsplit('/').next().unwrap_or(path)).to_lowercase();
    name.ends_with(".cfg") || (name.ends_with(".conf") && name.contains("haproxy"))
}

/// Whether a file is a configuration of HAProxy. One of nginx has `listen` and `server`, too, but no `defaults`.
pub fn is_file(path: &str, text: &str) -> bool {
    let is_plain = [".conf", ".config", ".txt"].iter().any(|end| path.ends_with(end));
    (is_name(path) || is_plain && text.lines().any(|line| line.starts_with("defaults"))) && is_one(text)
}

/// Whether a text looks like a configuration file of HAProxy.
pub fn is_one(text: &str) -> bool {
    let starts = |word: &str| text.lines().any(|line| line.split_whitespace().next() == Some(word));
    ["defaults", "listen", "backend", "frontend"].into_iter().any(starts) && (starts("server") || starts("bind"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_come_from_all_sections() {
        let text = "global\n    maxconn 100\ndefaults\n    timeout check 5s\n    retries 2\nlisten postgres\n    bind *:5432\n    \
                    default-server inter 3s fall 3 rise 2\n    server a \"$HOST:5432\" maxconn 90 check\n";
        assert!(is_one(text) && !is_one("services:\n  server: x\n"));
        let host = |name: &str| (name == "HOST").then(|| "a".to_owned());
        let read = read(&Arc::new(File::new("haproxy.cfg", text)), &host);
        let HaproxySettings { maxconn, server_maxconn, fall, rise, retries, .. } = read.settings;
        assert_eq!((maxconn, server_maxconn, fall, rise, retries), (Some(100), Some(90), Some(3), Some(2), Some(2)));
        assert_eq!((read.settings.inter.as_deref(), read.settings.timeout_check.as_deref()), (Some("3s"), Some("5s")));
        assert_eq!(read.pools[0].servers[0].host, "a");
    }
}
