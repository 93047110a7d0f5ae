//! Restores indentation that was lost, for example by copying through a chat or a word processor. The nesting of keys
//! is known for Patroni's files and for compose files, so that the likely original can be shown.

use std::sync::Arc;

use super::project::COMPOSE_NAMES;
use crate::lab::diagnostic::{Code, Diagnostic, File};
use crate::lab::patroni_keys::SECTIONS;
use crate::lab::{indentation, yaml};
use labrun_lab::text;

/// The possible contents of a key.
enum Shape {
    /// A value on the same line, or nothing.
    Value,
    /// Items that start with `-`.
    List,
    /// Keys with any name.
    Free,
    /// Any names, each with the same keys.
    Named(&'static Shape),
    /// Only these keys.
    Keys(&'static [(&'static str, Shape)]),
}

use Shape::{Free, Keys, List, Named, Value};

const USER: Shape = Keys(&[("username", Value), ("password", Value), ("sslmode", Value)]);

/// See "YAML Configuration Settings" in Patroni's documentation.
static PATRONI: Shape = Keys(&[
    ("scope", Value),
    ("namespace", Value),
    ("name", Value),
    (
        "restapi",
        Keys(&[
            ("listen", Value),
            ("connect_address", Value),
            ("authentication", USER),
            ("certfile", Value),
            ("keyfile", Value),
            ("cafile", Value),
        ]),
    ),
    ("zookeeper", Keys(&[("hosts", List), ("use_ssl", Value)])),
    (
        "bootstrap",
        Keys(&[
            (
                "dcs",
                Keys(&[
                    ("ttl", Value),
                    ("loop_wait", Value),
                    ("retry_timeout", Value),
                    ("maximum_lag_on_failover", Value),
                    ("master_start_timeout", Value),
                    ("primary_start_timeout", Value),
                    ("synchronous_mode", Value),
                    ("synchronous_mode_strict", Value),
                    ("synchronous_node_count", Value),
                    ("failsafe_mode", Value),
                    ("takeover_after", Value),
                    ("takeover_asynchronous", Value),
                    (
                        "postgresql",
                        Keys(&[
                            ("use_pg_rewind", Value),
                            ("use_slots", Value),
                            ("parameters", Free),
                            ("recovery_conf", Free),
                        ]),
                    ),
                ]),
            ),
            ("initdb", List),
            ("pg_hba", List),
            ("users", Named(&Keys(&[("password", Value), ("options", List)]))),
            ("post_bootstrap", Value),
            ("post_init", Value),
        ]),
    ),
    (
        "postgresql",
        Keys(&[
            ("listen", Value),
            ("connect_address", Value),
            ("data_dir", Value),
            ("bin_dir", Value),
            ("config_dir", Value),
            ("pgpass", Value),
            ("authentication", Keys(&[("replication", USER), ("superuser", USER), ("rewind", USER)])),
            ("parameters", Free),
            ("pg_hba", List),
            ("use_pg_rewind", Value),
            ("use_slots", Value),
        ]),
    ),
    ("watchdog", Keys(&[("mode", Value), ("device", Value), ("safety_margin", Value)])),
    ("tags", Free),
]);

/// The part of the Compose specification that such projects use.
static COMPOSE: Shape = Keys(&[
    ("version", Value),
    ("name", Value),
    (
        "services",
        Named(&Keys(&[
            ("image", Value),
            ("build", Keys(&[("context", Value), ("dockerfile", Value)])),
            ("container_name", Value),
            ("hostname", Value),
            ("restart", Value),
            ("environment", Free),
            ("ports", List),
            ("expose", List),
            ("volumes", List),
            ("command", List),
            ("depends_on", List),
            ("networks", List),
            ("healthcheck", Keys(&[("test", List), ("interval", Value), ("timeout", Value), ("retries", Value)])),
        ])),
    ),
    ("volumes", Named(&Keys(&[("driver", Value)]))),
    ("networks", Named(&Keys(&[("driver", Value)]))),
]);

fn shape_of(file: &File) -> &'static Shape {
    if COMPOSE_NAMES.contains(&file.name.as_str()) { &COMPOSE } else { &PATRONI }
}

/// Reports an empty section that is followed by its contents without indentation. Such a file can be valid YAML with a
/// different meaning.
pub fn lost(file: &Arc<File>) -> Option<Diagnostic> {
    let lost = indentation::first_lost(&file.text)?;
    // Patroni accepts these without contents. Its example files have them with only comments below.
    let next = file.text.get(lost.child.clone()).and_then(|line| line.split(':').next()).unwrap_or_default();
    let is_neighbour = SECTIONS.iter().any(|section| section.keys.contains(&next) && section.keys.contains(&lost.key));
    // Parameters and tags beside their key only have no effect.
    let is_empty = ["parameters", "recovery_conf", "users", "tags", "watchdog", "initdb"].contains(&lost.key)
        && (is_neighbour || ["parameters", "tags"].contains(&lost.key))
        && file.text.contains("\n ");
    (has_children(shape_of(file), lost.key) && !is_empty).then(|| {
        let finding = indentation::lost(file, lost.header, lost.child);
        with_likely_original(file, finding)
    })
}

/// Adds the likely original of the file to a finding about the indentation, if it can be determined.
pub fn with_likely_original(file: &Arc<File>, finding: Diagnostic) -> Diagnostic {
    // A finding about a character such as a no-break space has its own advice.
    let marked = finding.labels.first().and_then(|(span, _)| file.text.get(span.clone()));
    let is_lookalike = marked.and_then(|text| text.parse::<char>().ok()).is_some_and(|c| !c.is_ascii());
    if is_lookalike || !matches!(finding.code, Code::IndentationLost | Code::NotYaml) {
        return finding;
    }
    match likely_original(file) {
        Some(text) => finding.advice(text!(
            "отступы часто теряются при копировании через чат или текстовый редактор; вероятно, исходный файл был \
             таким:\n\n{text}",
            "copying through a chat or a word processor often loses indentation; the likely original:\n\n{text}"
        )),
        None => finding,
    }
}

/// Whether a key with this name can contain other keys.
fn has_children(shape: &Shape, name: &str) -> bool {
    match shape {
        Value | List | Free => false,
        Named(below) => has_children(below, name),
        Keys(keys) => keys
            .iter()
            .any(|(key, below)| (*key == name && !matches!(below, Value | List)) || has_children(below, name)),
    }
}

/// An open key.
struct Frame {
    shape: &'static Shape,
    seen: Vec<String>,
}

/// Indents every line according to its key. `None` if a line does not fit anywhere, or the result is not valid YAML.
pub fn likely_original(file: &File) -> Option<String> {
    let mut stack = vec![Frame { shape: shape_of(file), seen: Vec::new() }];
    let mut out = String::new();
    for line in file.text.lines() {
        let text = line.trim();
        if text.is_empty() || text.starts_with('#') || text == "---" {
            out.push_str(&format!("{}{text}\n", " ".repeat(if text.is_empty() { 0 } else { 2 * (stack.len() - 1) })));
            continue;
        }
        if text.starts_with("- ") || text == "-" {
            let list = stack.iter().rposition(|frame| matches!(frame.shape, List | Free))?;
            stack.truncate(list + 1);
            out.push_str(&format!("{}{text}\n", " ".repeat(2 * list)));
            continue;
        }
        let (key, value) = text.split_once(':')?;
        let value = value.trim();
        if !value.is_empty() && !text[key.len() + 1..].starts_with([' ', '\t']) {
            return None;
        }
        let at = home(&stack, key, value.is_empty())?;
        stack.truncate(at + 1);
        out.push_str(&format!("{}{text}\n", " ".repeat(2 * at)));
        stack[at].seen.push(key.to_owned());
        if let Some(shape) = below(stack[at].shape, key)
            && value.is_empty()
        {
            stack.push(Frame { shape, seen: Vec::new() });
        }
    }
    let restored = Arc::new(File::new(file.name.clone(), out));
    yaml::parse(&restored).ok()?;
    (restored.text != file.text).then(|| restored.text.clone())
}

/// The section of a key: the innermost one that can contain it and does not have it yet.
fn home(stack: &[Frame], key: &str, header: bool) -> Option<usize> {
    let knows = |frame: &Frame| match frame.shape {
        Keys(keys) => keys.iter().any(|(known, _)| *known == key) && !frame.seen.iter().any(|seen| seen == key),
        _ => false,
    };
    let by_name = stack.iter().rposition(knows);
    // For free names: a parameter has a value, a service does not.
    let free = stack.iter().rposition(|frame| match frame.shape {
        Free => !header,
        Named(_) => header,
        _ => false,
    });
    by_name.or(free)
}

/// The possible contents of a key.
fn below(shape: &'static Shape, key: &str) -> Option<&'static Shape> {
    match shape {
        Keys(keys) => keys.iter().find(|(known, _)| *known == key).map(|(_, shape)| shape),
        Named(below) => Some(below),
        Value | List | Free => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flat(name: &str, text: &str) -> Arc<File> {
        let text = text.lines().map(|line| format!("{}\n", line.trim_start())).collect::<String>();
        Arc::new(File::new(name, text))
    }

    const PATRONI_FILE: &str = "\
scope: my_cluster
name: postgresql0

restapi:
  listen: 0.0.0.0:8008
  connect_address: pg-master:8008

bootstrap:
  dcs:
    ttl: 30
    postgresql:
      use_pg_rewind: true
      parameters:
        wal_level: replica
        hot_standby: \"on\"
  pg_hba:
    - host all all 0.0.0.0/0 md5

postgresql:
  listen: 0.0.0.0:5432
  authentication:
    replication:
      username: replicator
      password: rep-pass
    superuser:
      username: postgres
      password: postgres
  parameters:
    unix_socket_directories: '.'

tags:
  nofailover: false
";

    #[test]
    fn a_flattened_configuration_gets_its_indentation_back() {
        let file = flat("postgres0.yml", PATRONI_FILE);
        let finding = lost(&file).expect("lost");
        assert_eq!(finding.code, Code::IndentationLost);
        assert_eq!(likely_original(&file).as_deref(), Some(PATRONI_FILE));
        assert!(finding.help.unwrap().en().contains("\n    postgresql:\n      use_pg_rewind: true\n"));
    }

    #[test]
    fn a_flattened_compose_file_gets_its_indentation_back() {
        let text = "services:\n  zoo:\n    image: zookeeper\n    ports:\n      - 2181:2181\n    environment:\n      A: 1\n  \
                    pg:\n    build: .\n    depends_on:\n      - zoo\n";
        let file = flat("docker-compose.yml", text);
        assert!(lost(&file).is_some());
        assert_eq!(likely_original(&file).as_deref(), Some(text));
    }

    #[test]
    fn correct_files_are_not_changed() {
        let whole = |name: &str, text: &str| Arc::new(File::new(name, text));
        assert!(lost(&whole("postgres0.yml", PATRONI_FILE)).is_none());
        assert!(likely_original(&whole("postgres0.yml", PATRONI_FILE)).is_none());
        // Volumes without settings are a list of empty keys.
        let volumes = "services:\n  a:\n    image: x\nvolumes:\n  one:\n  two:\n";
        assert!(lost(&whole("docker-compose.yml", volumes)).is_none());
        // Unknown lines are not guessed.
        assert!(likely_original(&whole("postgres0.yml", "scope: a\nwhat is this\n")).is_none());
    }
}
