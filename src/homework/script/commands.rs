//! What the commands of psql do to a script.

use std::sync::LazyLock;

use regex::Regex;

use super::arguments::Arguments;
use super::tokens::span;
use super::variables::truth;
use super::{Item, RowUse, Script, Statement};
use labrun_lab::text;

/// The commands that only change what psql prints, or where. The script is already decoded, so `encoding` is one of them.
/// So are `cd` and `setenv`, because no file is read and no program runs.
const DISPLAY: &str = "? a C cd conninfo copyright echo encoding errverbose f h H help html l l+ list list+ lo_list o out p \
                       print pset qecho s setenv sf sf+ sv sv+ t T timing warn x z";
/// The letters that can follow `\d` in the commands that describe objects.
const DESCRIBED: &str = "+SAabcCdDeEfFgilLmnoOpPrRstTuvxXy";
/// The commands that need files, programs, a terminal or another protocol.
const UNSUPPORTED: &str = "! bind bind_named close_prepared crosstabview e edit ef endpipeline ev flush flushrequest gdesc \
                           getenv getresults i include include_relative ir lo_export lo_import lo_unlink parse password prompt \
                           sendpipeline startpipeline syncpipeline w watch write";
/// The variables that change how statements are sent, each with the only value that is supported.
const FIXED: [(&str, bool); 4] =
    [("AUTOCOMMIT", true), ("ON_ERROR_ROLLBACK", false), ("SINGLELINE", false), ("SINGLESTEP", false)];

/// The arguments of a `\copy` that needs no file.
static INLINE_COPY: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"(?i)^[^']*\bfrom\s+stdin\b|\bto\s+stdout\b").ok());

/// The state of an `\if`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Branch {
    Running,
    /// No condition was true so far.
    Waiting,
    /// An earlier branch has run, or the whole `\if` is skipped.
    Finished,
}

fn is_among(names: &str, name: &str) -> bool {
    names.split(' ').any(|known| known == name)
}

fn only_displays(name: &str) -> bool {
    let describes = |rest: &str| rest.chars().next().is_none_or(|letter| DESCRIBED.contains(letter));
    is_among(DISPLAY, name) || name.strip_prefix('d').is_some_and(describes)
}

/// Whether a command of the shell can have no effect on the database.
fn only_changes_the_terminal(command: &str) -> bool {
    let command = command.trim().trim_end_matches(';').to_lowercase();
    let program = command.split_whitespace().next().unwrap_or_default();
    is_among("chcp clear cls color date echo pause pwd title", program)
        && !command.contains(['|', '&', ';', '$', '`', '('])
}

impl Script<'_> {
    /// Carries out the command in `text`, which follows a backslash. Also returns the number of its bytes.
    pub(super) fn command(&mut self, text: &str) -> (Option<Item>, usize) {
        let line = text.trim_end_matches('\n');
        let (name, rest) = line.split_at(span(line, |c| c != '\\' && !c.is_ascii_whitespace()));
        let arguments = Arguments::read(rest, &mut self.variables);
        let mut length = name.len() + arguments.length;
        let is_evaluated = self.is_running() || (name == "elif" && self.branches.last() == Some(&Branch::Waiting));
        let item = if self.restriction.is_some() && name != "unrestrict" {
            Some(Item::Mistake(text!(
                "после \\restrict разрешена только команда \\unrestrict",
                "only the command \\unrestrict is allowed after \\restrict"
            )))
        } else if arguments.needs_shell && is_evaluated {
            Some(unsupported(&format!("{name} `…`")))
        } else if is_among("if elif else endif", name) {
            self.branch(name, &arguments.values.join(" "))
        } else if !self.is_running() {
            None
        } else if line.strip_prefix('!').is_some_and(only_changes_the_terminal) {
            length = line.len();
            None
        } else if name.eq_ignore_ascii_case("copy") {
            length = line.len();
            Some(self.copy(rest))
        } else if arguments.has_open_quote && name == "set" {
            Some(Item::Mistake(text!("в \\set не закрыта кавычка", "a quote in \\set is not closed")))
        } else {
            self.carry_out(name, &Vec::from_iter(arguments.values.iter().map(String::as_str)))
        };
        if matches!(item, Some(Item::Mistake(_))) {
            length = line.len();
        }
        (item, length)
    }

    fn carry_out(&mut self, name: &str, arguments: &[&str]) -> Option<Item> {
        match (name, arguments) {
            ("g" | "gx" | "o" | "out", _) if arguments.iter().any(|target| target.starts_with('|')) => {
                return Some(unsupported(&format!("{name} |")));
            }
            ("g" | "gx", _) => return self.send_or_repeat(RowUse::Result),
            ("gset", _) => {
                return self.send_or_repeat(RowUse::Variables {
                    prefix: arguments.first().copied().unwrap_or_default().to_owned(),
                });
            }
            ("gexec", _) => return self.send_or_repeat(RowUse::Statements),
            ("c" | "connect", _) => {
                return Some(connect(arguments).unwrap_or_else(|| unsupported(&format!("{name} HOST"))));
            }
            ("set", [variable, parts @ ..]) => {
                let value = parts.concat();
                self.variables.set(variable, Some(&value));
                if FIXED.contains(&(*variable, !self.variables.is_on(variable))) {
                    return Some(unsupported(&format!("set {variable} {value}")));
                }
            }
            ("set", []) => {}
            ("unset", ["AUTOCOMMIT", ..]) => return Some(unsupported("unset AUTOCOMMIT")),
            ("unset", [variable, ..]) => self.variables.set(variable, None),
            ("r" | "reset", _) => self.statement = Statement::default(),
            ("q" | "quit", _) => (self.unread, self.sources, self.branches) = ("", Vec::new(), Vec::new()),
            ("restrict", [key, ..]) => self.restriction = Some((*key).to_owned()),
            ("unrestrict", [key, ..]) if self.restriction.as_deref() == Some(*key) => self.restriction = None,
            ("unset" | "restrict" | "unrestrict", _) => {
                return Some(Item::Mistake(text!(
                    "у \\{name} нет аргумента, или он неверен",
                    "the argument of \\{name} is missing or wrong"
                )));
            }
            _ if only_displays(name) => {}
            _ if is_among(UNSUPPORTED, name) => return Some(unsupported(name)),
            _ => return Some(Item::Mistake(text!("в psql нет команды \\{name}", "psql has no command \\{name}"))),
        }
        None
    }

    /// Without a new statement, `\g` and its relatives send the previous one again.
    fn send_or_repeat(&mut self, rows: RowUse) -> Option<Item> {
        if self.statement.is_empty() {
            self.statement = std::mem::take(&mut self.previous);
        }
        self.send(rows)
    }

    fn copy(&self, arguments: &str) -> Item {
        if !INLINE_COPY.as_ref().is_some_and(|pattern| pattern.is_match(arguments)) {
            return unsupported("copy FILE");
        }
        Item::Statement(Statement::generated(&format!("COPY {}", arguments.trim()), self.line), RowUse::Result)
    }

    fn branch(&mut self, name: &str, condition: &str) -> Option<Item> {
        let chosen = if name == "else" || truth(condition) == Some(true) { Branch::Running } else { Branch::Waiting };
        if name == "if" {
            self.branches.push(if self.is_running() { chosen } else { Branch::Finished });
            return None;
        }
        let Some(current) = self.branches.pop() else {
            return Some(Item::Mistake(text!("\\{name} без \\if", "\\{name} has no \\if")));
        };
        if name != "endif" {
            self.branches.push(if current == Branch::Waiting { chosen } else { Branch::Finished });
        }
        None
    }
}

fn unsupported(command: &str) -> Item {
    Item::Unsupported(text!(
        "labrun не выполняет команду psql \\{command}",
        "labrun does not run psql's command \\{command}"
    ))
}

/// `None` if the arguments can name another server.
fn connect(arguments: &[&str]) -> Option<Item> {
    let arguments = arguments.iter().map(|argument| argument.trim_end_matches(';'));
    let mut names =
        arguments.filter(|argument| !argument.starts_with("-reuse-previous")).map(|argument| {
            match argument.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
                Some(quoted) => Some(quoted.replace("\"\"", "\"")),
                None if argument.is_empty() || argument == "-" => None,
                None => Some(argument.to_owned()),
            }
        });
    let (mut database, user) = (names.next().flatten(), names.next().flatten());
    if let Some(settings) = database.as_ref().filter(|name| name.contains('=') || name.contains("://")) {
        // pg_dump writes an unusual name like this.
        let name = settings.strip_prefix("dbname='")?.strip_suffix('\'').filter(|name| !name.contains(['\'', '\\']))?;
        database = Some(name.to_owned());
    }
    names.all(|name| name.is_none()).then_some(Item::Connect { database, user })
}
