//! What the commands around Patroni's start can change of its settings.
//!
//! Patroni reads its file and its variables, and nothing else. So a command matters only if it can write that file, or
//! set variables that it does not name. A program that is not listed here can do anything.

use std::collections::{HashMap, HashSet};

use crate::files::is_yaml;
use crate::origin::below;
use crate::project::{expand, is_name, is_open};
use crate::shell::{self, Command, file_name};

/// Programs that write no file's contents, unless their output is redirected. To remove the file changes no setting in it.
const READERS: &str = "base64 basename case chgrp cmp continue cut df diff dig dirname du env expr head host ifconfig ip jq \
    kill logger md5sum mktemp nproc nslookup pg_controldata pgrep ping printenv ps pwd readlink realpath return rm rmdir \
    sha256sum shift shopt sync tail touch tr type uname wait wc which";
/// Programs beside Patroni that know nothing of it, and open no port for PostgreSQL's clients.
const BYSTANDERS: &str = "cron crond sshd ssh-keygen ssh-keyscan pgbackrest postgres_exporter node_exporter rsyslogd \
    useradd usermod groupadd groupmod adduser addgroup";
/// The shell's commands that take names of variables, or assignments.
const DECLARATIONS: [&str; 5] = ["export", "local", "readonly", "declare", "typeset"];
/// A variable that replaces the whole file.
const WHOLE_CONFIGURATION: &str = "PATRONI_CONFIGURATION";
/// The value of a variable that only a run shows.
const OPEN: &str = "${_}";
/// Only paths are of interest, and a script must not make labrun hold much more than the script itself.
const LONGEST_VALUE: usize = 256;
/// With more starts of Patroni than this, any path can be that of its file.
const MOST_STARTS: usize = 8;

/// How a command changes a variable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Change<'a> {
    Set { name: &'a str, value: &'a str },
    Unset { name: &'a str },
}

/// The commands of one container that starts Patroni.
pub(crate) struct Effects<'a> {
    /// The functions that the scripts define. Their commands are among the others.
    functions: HashSet<&'a str>,
    /// Whether a command runs the arguments of its script, as `exec "$@"` does.
    runs_arguments: bool,
    /// The values of the variables. One that the commands give several values is open.
    values: HashMap<String, String>,
    /// The files and folders with which Patroni is started.
    arguments: Vec<String>,
}

impl<'a> Effects<'a> {
    /// `environment` has the variables that the container starts with.
    pub fn new(commands: &'a [Command], environment: HashMap<String, String>) -> Effects<'a> {
        let mut effects = Effects {
            functions: commands.iter().filter(|command| command.defines_function).map(Command::program).collect(),
            runs_arguments: commands.iter().any(|command| command.program().starts_with('$')),
            values: environment,
            arguments: Vec::new(),
        };
        for change in commands.iter().flat_map(changes) {
            let (name, mut value) = match change {
                Change::Set { name, value } => (name, effects.expanded(value)),
                Change::Unset { name } => (name, OPEN.to_owned()),
            };
            // Nothing here knows which branch of a script runs.
            let has_other_value = effects.values.get(name).is_some_and(|earlier| *earlier != value);
            if has_other_value || value.len() > LONGEST_VALUE {
                OPEN.clone_into(&mut value);
            }
            effects.values.insert(name.to_owned(), value);
        }

        let starts = commands.iter().filter(|command| is_patroni(command));
        let paths = starts.filter_map(|start| start.words.get(1)).take(MOST_STARTS + 1);
        effects.arguments = paths.map(|word| effects.expanded(word)).collect();
        if effects.arguments.len() > MOST_STARTS {
            effects.arguments = vec![OPEN.to_owned()];
        }
        effects
    }

    /// A word with the values of the variables that are known.
    pub fn expanded(&self, word: &str) -> String {
        expand(word, &|name| self.values.get(name).cloned())
    }

    /// Whether a command can change a setting in another way than through a variable that it names. `is_read` says that its
    /// program is known to be harmless, or is a script whose commands are among the others.
    pub fn can_change_anything(&self, command: &Command, is_read: bool) -> bool {
        // The words after a script's name are a command only if the script runs them.
        if command.is_label || (command.is_argument && !is_read && !self.runs_arguments) {
            return false;
        }
        if hides_variables(command) {
            return true;
        }
        // `envsubst` changes only the values that have variables.
        if command.program() != "envsubst" && command.outputs.iter().any(|path| self.may_be_settings(path)) {
            return true;
        }
        if command.program() == "curl" && command.texts().any(|word| word.ends_with("/config")) {
            return true;
        }
        !is_read && !self.is_harmless(command)
    }

    fn is_harmless(&self, command: &Command) -> bool {
        let arguments = command.words.get(1..).unwrap_or_default();
        let operands = || arguments.iter().filter(|word| !word.starts_with('-'));
        match command.program() {
            // A relative path then means another file.
            "cd" => self.arguments.iter().all(|path| path.starts_with('/')),
            "read" | "unset" => true,
            "install" if command.has("-d") => true,
            "cp" | "mv" | "ln" | "install" => {
                let moves_settings = operands().any(|path| is_yaml(path));
                !moves_settings
                    && !command.has("-t")
                    && operands().next_back().is_some_and(|to| !self.may_be_settings(to))
            }
            "tee" | "sort" | "uniq" => !operands().any(|path| self.may_be_settings(path)),
            "sed" | "awk" => {
                let edits = arguments.iter().any(|word| is_option_with(word, 'i') || word.starts_with("--in-place"));
                // The first operand is the program.
                !edits || !operands().skip(1).any(|path| self.may_be_settings(path))
            }
            "command" => command.has("-v"),
            "trap" => operands().next().is_none_or(|text| self.are_harmless(&shell::commands(text))),
            "timeout" => self.are_harmless(&shell::of_arguments(arguments.get(1..).unwrap_or_default())),
            "find" => match arguments.iter().position(|word| word.starts_with("-exec")) {
                Some(at) => self.are_harmless(&shell::of_arguments(&arguments[at + 1..])),
                None => true,
            },
            program => {
                let mut listed = READERS.split(' ').chain(BYSTANDERS.split(' ')).chain(DECLARATIONS);
                self.functions.contains(program) || listed.any(|name| name == program)
            }
        }
    }

    /// For commands in the arguments of another one. Their variables would not be noted.
    fn are_harmless(&self, inner: &[Command]) -> bool {
        inner.iter().all(|command| {
            let is_nested = ["trap", "timeout", "find"].contains(&command.program());
            !is_nested
                && changes(command).is_empty()
                && !self.can_change_anything(command, crate::startup::is_harmless(command))
        })
    }

    /// Whether a path can be a file with settings of Patroni or PostgreSQL, or a folder with Patroni's file.
    fn may_be_settings(&self, path: &str) -> bool {
        let path = self.expanded(path);
        let name = file_name(path.trim_end_matches('/'));
        if path.starts_with("/dev/") || name.ends_with(".log") {
            return false;
        }
        // `$1` and `$@` are open, too, and `find` replaces `{}`.
        let is_unknown = name.is_empty() || name.contains(['$', '*', '?', '{']) || name == "." || name == "..";
        let is_of_server =
            name.ends_with(".conf") && ["patroni", "postgresql", "hba"].iter().any(|it| name.contains(it));
        let is_argument = |argument: &String| {
            argument.contains('$') || file_name(argument) == name || below(argument, &path).is_some()
        };
        is_unknown || is_yaml(name) || is_of_server || self.arguments.iter().any(is_argument)
    }
}

pub(crate) fn is_patroni(command: &Command) -> bool {
    // `labrun-agent route` runs beside a proxy or a pooler, which is no member.
    let is_router = command.words.get(1).is_some_and(|word| word == "route");
    !command.is_label && !is_router && ["patroni", "patroni.py", "labrun-agent"].contains(&command.program())
}

/// Whether a word is a group of short options with this one, such as `-Ei`.
fn is_option_with(word: &str, letter: char) -> bool {
    word.starts_with('-') && !word.starts_with("--") && word.contains(letter)
}

/// Whether a command sets variables whose names it does not show, or the one that has all settings.
fn hides_variables(command: &Command) -> bool {
    let has_open_name = |word: &String| is_open(word.split('=').next().unwrap_or_default()) || word.starts_with('$');
    let declares = DECLARATIONS.contains(&command.program()) || command.program() == "unset";
    (declares && command.words.iter().any(has_open_name))
        || changes(command).iter().any(|it| matches!(it, Change::Set { name: WHOLE_CONFIGURATION, .. }))
}

/// The variables that a command changes.
pub(crate) fn changes(command: &Command) -> Vec<Change<'_>> {
    if command.is_label {
        return Vec::new();
    }
    let arguments = command.words.get(1..).unwrap_or_default();
    let names = arguments.iter().map(String::as_str).filter(|word| is_name(word));

    let mut found: Vec<Change> = command.assignments.iter().filter_map(|word| assignment(word)).collect();
    match command.program() {
        "unset" => found.extend(names.map(|name| Change::Unset { name })),
        "read" => found.extend(names.map(|name| Change::Set { name, value: OPEN })),
        "for" => found.extend(names.take(1).map(|name| Change::Set { name, value: OPEN })),
        "printf" if command.has("-v") => found.extend(names.take(1).map(|name| Change::Set { name, value: OPEN })),
        program if DECLARATIONS.contains(&program) => {
            found.extend(arguments.iter().filter_map(|word| assignment(word)))
        }
        _ => {}
    }
    found.extend(command.words.iter().chain(&command.assignments).flat_map(|word| defaults(word)));
    found
}

fn assignment(word: &str) -> Option<Change<'_>> {
    let (name, value) = word.split_once('=')?;
    Some(match name.strip_suffix('+') {
        Some(name) => Change::Set { name, value: OPEN },
        None => Change::Set { name, value },
    })
}

/// The variables that get a default in a word, as in `${NAME:=value}`.
fn defaults(word: &str) -> impl Iterator<Item = Change<'_>> {
    word.split("${").skip(1).filter_map(|rest| {
        let (name, _) = rest.split_once('=')?;
        let name = name.strip_suffix(':').unwrap_or(name);
        is_name(name).then_some(Change::Set { name, value: OPEN })
    })
}
