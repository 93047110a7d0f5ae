//! The only reader of shell. It lists the commands that a text contains, and does not work out what they do.

mod parse;

use crate::kind::is_script;
use crate::project::is_name;

/// The most shells and substitutions inside each other. A deeper one stays an unknown program.
const MAX_NESTED: usize = 8;
const SHELLS: [&str; 4] = ["sh", "bash", "ash", "dash"];
/// Programs that run their arguments.
const WRAPPERS: [&str; 5] = ["exec", "env", "tini", "dumb-init", "nohup"];
/// Those that do so as another user.
const USER_SWITCHES: [&str; 7] = ["gosu", "su-exec", "su", "sudo", "runuser", "setpriv", "chpst"];

/// A simple command.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Command {
    /// The program and its arguments, without quotes and without wrappers such as `exec` or `gosu postgres`.
    pub words: Vec<String>,
    /// The assignments before the program, as `NAME=VALUE`.
    pub assignments: Vec<String>,
    /// The files after `<`.
    pub inputs: Vec<String>,
    /// The files after `>` and `>>`.
    pub outputs: Vec<String>,
    /// The text of its here-document.
    pub document: Option<String>,
    /// Whether a wrapper runs it as another user.
    pub switches_user: bool,
    /// Whether it runs nothing: it is a pattern of `case`, or the name in the definition of a function.
    pub is_label: bool,
    /// Whether it is the latter.
    pub defines_function: bool,
    /// Whether it is made of the arguments of a script, which may or may not run them.
    pub is_argument: bool,
    is_in_block: bool,
    end: End,
}

/// What follows a command.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum End {
    #[default]
    Sequence,
    And,
    Or,
    /// A pipe, `&` or the end of a substitution: its status is dropped.
    Unheeded,
}

impl Command {
    /// The name of its program without the folder; empty if it has none.
    pub fn program(&self) -> &str {
        self.words.first().map_or("", |word| file_name(word))
    }

    /// Whether one of its words is this one.
    pub fn has(&self, word: &str) -> bool {
        self.words.iter().any(|own| own == word)
    }

    /// Its words and the files of its redirections.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.words.iter().chain(&self.inputs).chain(&self.outputs).map(String::as_str)
    }
}

/// The commands in a script.
pub fn commands(text: &str) -> Vec<Command> {
    parse::simple_commands(text).into_iter().flat_map(|command| unwrapped(command, 0)).collect()
}

/// The commands that a list of arguments runs, such as `sh`, `-c`, `sleep 5; patroni /a.yml`.
pub fn of_arguments(words: &[String]) -> Vec<Command> {
    unwrapped(Command { words: words.to_vec(), ..Command::default() }, 0)
}

/// Whether a text is more than a program with its arguments.
pub(crate) fn has_operators(text: &str) -> bool {
    let all = parse::simple_commands(text);
    all.len() > 1 || all.iter().any(|command| !command.outputs.is_empty())
}

/// The commands of a list whose failure certainly is that of the whole list.
pub fn decisive(all: &[Command]) -> impl Iterator<Item = &Command> {
    let has_branches = all.iter().any(|command| command.is_in_block || command.end == End::Or);
    let exits =
        all.first().is_some_and(|first| first.program() == "set" && first.texts().any(|word| word.starts_with("-e")));
    let last_chain = all[..all.len().saturating_sub(1)].iter().rposition(|command| command.end == End::Sequence);
    let counts = move |(place, command): &(usize, &Command)| {
        let is_heeded = Some(*place) > last_chain || (exits && command.end == End::Sequence);
        is_heeded && !has_branches && command.end != End::Unheeded
    };
    all.iter().enumerate().filter(counts).map(|(_, command)| command)
}

pub(crate) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// A command without its wrappers, followed by the commands in its arguments.
fn unwrapped(mut command: Command, depth: usize) -> Vec<Command> {
    let is_assignment = |word: &&String| word.split_once('=').is_some_and(|(name, _)| is_name(name));
    let count = command.words.iter().take_while(is_assignment).count();
    command.assignments.extend(command.words.drain(..count));
    if depth > MAX_NESTED || command.words.is_empty() {
        return vec![command];
    }
    command.switches_user |= USER_SWITCHES.contains(&command.program());
    if let Some(text) = text_for_shell(&command) {
        let inner = parse::simple_commands(text).into_iter().flat_map(|one| unwrapped(one, depth + 1));
        return inner.chain([Command { words: Vec::new(), ..command }]).collect();
    }
    if let Some(length) = wrapper_length(&command).filter(|length| *length < command.words.len()) {
        command.words.drain(..length);
        return unwrapped(command, depth + 1);
    }
    // An entry point runs its arguments, and a script that waits runs those after `--`.
    let waits = command.program().starts_with("wait-for");
    let separator = command.words.iter().position(|word| word == "--");
    let start = if waits { separator } else { is_script(command.program()).then(|| separator.unwrap_or(0)) };
    let words = start.map(|start| command.words[start + 1..].to_vec()).filter(|words| !words.is_empty());
    let inner = words.map(|words| Command { words, end: command.end, is_argument: !waits, ..Command::default() });
    let inner = inner.map(|inner| unwrapped(inner, depth + 1));
    [command].into_iter().chain(inner.into_iter().flatten()).collect()
}

/// The argument of `sh -c` or `su -c`.
fn text_for_shell(command: &Command) -> Option<&str> {
    let takes_one = SHELLS.contains(&command.program()) || ["su", "runuser"].contains(&command.program());
    let is_option = |word: &str| word.starts_with('-') && !word.starts_with("--") && word.contains('c');
    command.words.windows(2).find(|pair| takes_one && is_option(&pair[0])).map(|pair| pair[1].as_str())
}

/// The number of words before the program that a wrapper runs.
fn wrapper_length(command: &Command) -> Option<usize> {
    let (program, words) = (command.program(), &command.words);
    let is_switch = USER_SWITCHES.contains(&program);
    let is_option = |pair: &&[String]| pair[1].starts_with('-') || (is_switch && pair[0] == "-u");
    let length = 1 + words.windows(2).take_while(is_option).count();
    match program {
        "gosu" | "su-exec" => Some(2),
        "python" | "python3" => file_name(words.get(length)?).starts_with("patroni").then_some(length),
        _ => (is_switch || WRAPPERS.contains(&program) || SHELLS.contains(&program)).then_some(length),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn programs<'a>(all: impl IntoIterator<Item = &'a Command>) -> String {
        all.into_iter().map(Command::program).filter(|name| !name.is_empty()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn programs_are_found_behind_wrappers_and_not_in_texts() {
        for (text, expected) in [
            ("echo 'a; apk add b' \"c && d\" e\\;f # ; g", "echo"),
            ("A=1 exec gosu postgres /bin/patroni /a.yml", "patroni"),
            ("su - postgres -c 'sleep 5; python3 -m patroni'", "sleep patroni"),
            ("sudo -E -u postgres \\\n env A=1 patroni", "patroni"),
            ("wait-for-it.sh etcd:2379 -- patroni", "wait-for-it.sh patroni"),
            ("if [ \"$(id -u)\" = 0 ]; then chown a b; fi", "id [ chown"),
            ("cat <<-'END' | tee a\nrm b\n\tEND\nls", "cat tee ls"),
        ] {
            assert_eq!(programs(&commands(text)), expected, "{text}");
        }
    }

    #[test]
    fn patterns_definitions_and_expressions_run_nothing() {
        for (text, expected) in [
            ("log() { echo a; }\nfunction fail { exit 1; }\nlog b", "echo exit log"),
            ("case $1 in\n a|b) ls ;;\n (c) id;;\n *) pwd\nesac\ndate", "case ls id pwd date"),
            ("[[ -n $a && ( $b < c || -f d ) ]] && ls", "[[ ls"),
            ("i=$((i + (2 * 3))); ((i++)); a=(b c); ls", "ls"),
        ] {
            let all = commands(text);
            assert_eq!(programs(all.iter().filter(|command| !command.is_label)), expected, "{text}");
            assert!(all.iter().all(|command| command.inputs.is_empty()), "{text}");
        }
    }

    #[test]
    fn only_a_redirection_is_an_output() {
        let all = commands("echo \"==> a.yml\" >&2; cat <b 2>>c >'d e' <<END\nf\nEND\n");
        assert!(all[0].outputs.is_empty());
        assert_eq!(all[1].texts().collect::<Vec<_>>(), ["cat", "b", "c", "d e"]);
        assert_eq!(all[1].document.as_deref(), Some("f\n"));
    }

    #[test]
    fn a_failure_counts_only_if_nothing_can_hide_it() {
        for (text, expected) in [
            ("a && b | c && d", "a c d"),
            ("a; b", "b"),
            ("set -eu; a; b", "set a b"),
            ("(a) || b", ""),
            ("if a; then b; fi", ""),
        ] {
            assert_eq!(programs(decisive(&commands(text))), expected, "{text}");
        }
    }

    #[test]
    fn deep_nesting_does_not_exhaust_the_stack() {
        for part in ["$(", "\"$(", "exec ", "a.sh "] {
            assert!(!commands(&part.repeat(20_000)).is_empty());
        }
    }
}
