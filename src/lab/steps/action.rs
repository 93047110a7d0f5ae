//! What labrun has to know about a kind of step, except how to carry it out.

use regex::Regex;
use serde_json::Value;

use crate::damage::{Damage, Known};
use crate::diagnostic::{Code, did_you_mean, nearest};
use crate::expr::types::Type;
use crate::topology::{Node, Topology};
use crate::{Text, entry_points, expr, text};

/// What is stored and shown in place of a secret.
pub const MASK: &str = "********";

/// Fills a template with the values that are known.
pub type Fill<'a> = &'a dyn Fn(&str) -> String;

/// The options of a kind of step.
pub trait Action: Send + Sync {
    /// How validation and the runner treat the step.
    fn properties(&self) -> Properties;

    /// What `labrun step` shows before it runs.
    fn preview(&self, fill: Fill<'_>) -> Preview;

    /// What it can damage for good; nothing if it only observes. In doubt, it declares the damage.
    fn damage(&self, _: &Known<'_>) -> Vec<Damage> {
        Vec::new()
    }

    /// The values that only the templates of the option with this key can use.
    fn own_values(&self, _key: &str) -> Vec<(&'static str, Type)> {
        Vec::new()
    }

    /// The options that are conditions about the result, each with its path.
    fn conditions(&self) -> Vec<(Vec<&str>, &str)> {
        Vec::new()
    }

    /// All that its options expect of the result, as expressions. With any, the step can fail without `expect`.
    fn expectations(&self) -> Vec<String> {
        self.conditions().into_iter().map(|(_, holds)| holds.to_owned()).collect()
    }

    /// The mistakes in its options. Templates, targets and clusters are validated for all kinds.
    fn mistakes(&self) -> Vec<Mistake> {
        Vec::new()
    }

    /// The mistakes that depend on the lab.
    fn mistakes_in(&self, _: &Topology) -> Vec<Mistake> {
        Vec::new()
    }

    /// Replaces the secrets in its options with [`MASK`], before a run stores them.
    fn mask(&mut self) {}

    /// The secrets that it sends. The run hides them wherever they appear.
    fn secrets(&self, _: Fill<'_>) -> Vec<String> {
        Vec::new()
    }
}

/// The properties of a step. Options are named by their keys, with `/` between nested ones.
#[derive(Debug, Default)]
pub struct Properties {
    /// The options that are a role or a node, the main one first. They are templates.
    pub targets: &'static [&'static str],
    /// The other options in which every text is a template.
    pub templates: &'static [&'static str],
    /// The options that name clusters.
    pub clusters: &'static [&'static str],
    /// The nodes that it needs, whatever its targets are.
    pub needs: Needs,
    /// Whether it changes something, so that it must not be repeated until its conditions hold.
    pub runs_once: bool,
    /// Whether an attempt can take long, so that it is interrupted even if it runs only once.
    pub is_long: bool,
    /// Whether it may take as long as a failover if the step has no time limit.
    pub waits: bool,
    /// Whether roles can change because of it.
    pub changes_roles: bool,
    /// Whether it can talk to other nodes than those that it names.
    pub reaches_any_node: bool,
    /// The fields of its result in which a missing value is a mistake of the student's work, and not of the lab.
    pub answer_fields: &'static [&'static str],
    /// What its result shows.
    pub subject: Subject,
}

/// What the result of a step shows. Grading decides by this what a false condition proves.
#[derive(Debug, Default)]
pub enum Subject {
    /// The answer of a node.
    #[default]
    Answer,
    /// Times and counts that depend on the speed of the machine.
    Speed,
    /// The project's files, except in these fields.
    Files(&'static [ChangingField]),
}

/// A field that changes while a node runs.
#[derive(Debug)]
pub struct ChangingField {
    /// Its name.
    pub name: &'static str,
    /// The field and the value which show that it could be different on a faster machine.
    pub unsettled_while: (&'static str, &'static str),
}

/// The numbers of nodes that a step needs.
#[derive(Debug, Default)]
pub struct Needs {
    /// PostgreSQL nodes.
    pub postgres: usize,
    /// HAProxy nodes.
    pub haproxy: usize,
    /// Servers of the DCS.
    pub dcs: usize,
    /// PgBouncer nodes.
    pub pgbouncer: usize,
}

impl Needs {
    /// A cluster with this many members, and its DCS.
    pub fn cluster(postgres: usize) -> Needs {
        Needs { postgres, dcs: 1, ..Needs::default() }
    }
}

/// The description of an action before it runs.
#[derive(Debug)]
pub struct Preview {
    /// What it does.
    pub summary: Text,
    /// The same as data, for `labrun step --json`.
    pub data: Value,
    /// The statement, request or command that it sends.
    pub code: Option<String>,
}

impl Preview {
    /// `summary` is called once for each language.
    pub fn new(summary: Text, data: Value, code: Option<String>) -> Preview {
        Preview { summary, data, code }
    }
}

/// A mistake in the options of a step.
#[derive(Debug)]
pub struct Mistake {
    pub(crate) code: Code,
    /// The path of the option.
    pub(crate) keys: Vec<String>,
    pub(crate) message: Text,
    pub(crate) help: Text,
    pub(crate) is_warning: bool,
    pub(crate) is_at_key: bool,
}

impl Mistake {
    /// An error in the value of an option.
    pub fn new(code: Code, keys: &[&str], message: Text, help: impl Into<Text>) -> Mistake {
        let keys = keys.iter().map(|key| (*key).to_owned()).collect();
        Mistake { code, keys, message, help: help.into(), is_warning: false, is_at_key: false }
    }

    /// Marks the option's key instead of its value.
    pub fn at_key(self) -> Mistake {
        Mistake { is_at_key: true, ..self }
    }

    /// The error in an option that is a regular expression, or a template for one.
    pub fn in_pattern(keys: &[&str], pattern: &str) -> Option<Mistake> {
        Some(Mistake::bad_pattern(keys, &Regex::new(pattern).err().filter(|_| !expr::is_template(pattern))?))
    }

    /// The error in a regular expression that tells the outputs of a program apart.
    pub(crate) fn in_output_pattern(keys: &[&str], pattern: &str) -> Option<Mistake> {
        let regex = match crate::topology::output_pattern(pattern) {
            Ok(regex) => regex,
            Err(error) => return Some(Mistake::bad_pattern(keys, &error)),
        };
        let message = text!("этому выражению соответствует любой вывод", "this pattern matches every output");
        let help = text!("укажите текст, который должен быть в выводе", "name a text that the output must contain");
        (regex.is_match("") && regex.is_match("\0")).then(|| Mistake::new(Code::UnknownValue, keys, message, help))
    }

    /// The error if the words of a command do not begin with a program.
    pub(crate) fn in_command(keys: &[&str], argv: &[String]) -> Option<Mistake> {
        let program = argv.first().map_or("", String::as_str);
        let message =
            text!("первое слово команды должно быть программой", "the first word of a command must be a program");
        let help = text!(
            "запишите каждое слово отдельно, `[redis-server, --port, 6379]`, или используйте оболочку: `[sh, -c, …]`",
            "write each word separately, `[redis-server, --port, 6379]`, or use a shell: `[sh, -c, …]`"
        );
        let is_wrong = program.is_empty() || program.contains(' ') && !expr::is_template(program);
        is_wrong.then(|| Mistake::new(Code::UnknownValue, keys, message, help))
    }

    pub(crate) fn bad_pattern(keys: &[&str], error: &regex::Error) -> Mistake {
        let expr::BadPattern { message, help } = expr::BadPattern::of(error);
        Mistake::new(Code::UnknownValue, keys, message, help)
    }

    /// The error if `on` names an entry point of HAProxy, `proxy:read`, that does not exist.
    pub(crate) fn in_entry_point(keys: &[&str], on: &str, topology: &Topology) -> Option<Mistake> {
        if entry_points::split(on).is_none() || entry_points::find(topology, on).is_some() {
            return None;
        }
        let names = topology.nodes.values().flat_map(|node| match node {
            Node::Haproxy(node) => entry_points::entry_points(topology, node),
            _ => Vec::new(),
        });
        let names: Vec<String> = names.map(|point| format!("proxy:{}", point.name)).collect();
        let help = match nearest(on, names.iter().map(String::as_str)) {
            Some(near) => did_you_mean(near),
            None => text!(
                "добавьте её узлу HAProxy, например `ports: {{read: replica}}`",
                "add it to the HAProxy node, for example `ports: {{read: replica}}`"
            ),
        };
        let message = text!("в этой лабораторной нет точки входа `{on}`", "this lab has no entry point `{on}`");
        Some(Mistake::new(Code::UnknownTarget, keys, message, help))
    }
}
