//! Follows the start of a container without running anything: which commands it reaches, and with which arguments.

use std::collections::HashMap;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use super::outputs::{Files, Text};
use super::tree::{self, Command, Joint, List, Simple};
use super::values::{NOT_ROOT, UNKNOWN, Variables, name_length};
use crate::lab::diagnostic::File;
use labrun_compose::base::Base;
use labrun_compose::kind::is_script;
use labrun_compose::project::{Service, is_open, matches};
use labrun_compose::runs::{base_name, image};
use labrun_compose::submission::Submission;

/// The most commands that are followed for one service.
const MAX_COMMANDS: usize = 1500;
/// The most functions and scripts that call each other.
const MAX_CALLS: usize = 6;
/// The longest script.
const MAX_BYTES: usize = 64 << 10;

/// A program that the start may run.
pub(super) struct Step {
    pub words: Vec<String>,
    pub input: Option<String>,
    pub output: Option<String>,
    pub script: Arc<File>,
    pub span: Range<usize>,
    pub user: Option<String>,
    pub is_reached: bool,
    /// Whether its failure ends the script.
    pub is_fatal: bool,
    /// Whether a loop repeats it until it succeeds.
    pub is_awaited: bool,
}

/// Patroni or HAProxy at its start.
pub(super) struct Server {
    pub variables: Variables,
    /// Its configuration, if that is known.
    pub configuration: Option<Text>,
}

/// The circumstances of a command.
#[derive(Clone)]
struct Place {
    script: Arc<File>,
    is_reached: bool,
    is_tested: bool,
    is_awaited: bool,
    calls: usize,
}

/// How a script goes on after a command.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Flow {
    On,
    /// It may have left the function or the script.
    Doubtful,
    Left,
    Ended,
}

pub(super) struct Trace<'a> {
    pub steps: Vec<Step>,
    pub server: Option<Server>,
    /// The place at which the script certainly gives up, with the variable that it misses there.
    pub exit: Option<(Arc<File>, Range<usize>, Option<String>)>,
    files: Files<'a>,
    variables: Variables,
    functions: HashMap<String, Rc<Command>>,
    piped: Option<Text>,
    exits_at_failure: bool,
    exports_all: bool,
    flow: Flow,
    commands: usize,
}

impl<'a> Trace<'a> {
    pub fn of(submission: &'a Submission, service: &'a Service) -> Self {
        let built = image(&submission.project, service);
        let is_official = base_name(&submission.project, service).and_then(Base::of).is_some();
        let steps = built.into_iter().flat_map(|built| &built.stage.steps).filter(|step| step.keyword == "ENV");
        let text = steps.map(|step| step.text.as_str()).collect::<Vec<_>>().join(" ");
        let of_image = built.into_iter().flat_map(|built| &built.stage.variables);
        let of_image =
            of_image.filter(|(name, _)| text.contains(name.as_str())).map(|(name, (value, _))| (name, value));
        // `- NAME` and `NAME:` pass on a variable of the host.
        let passed = submission.compose_trees.iter().flat_map(|(file, _)| file.text.lines());
        let passed = passed
            .map(|line| line.trim_matches([' ', '-', ':', '\r']))
            .filter(|line| line.starts_with(char::is_uppercase) && name_length(line) == line.len());
        let mut values: HashMap<_, _> = passed.map(|name| (name.to_owned(), UNKNOWN.to_owned())).collect();
        values.extend(service.hostname.clone().map(|name| ("HOSTNAME".to_owned(), name)));
        values.extend(of_image.chain(&service.environment).map(|(name, value)| (name.clone(), value.clone())));
        // The user is meant to give a value to `${NAME:-}`.
        let is_asked_for = |name: &String| {
            let at = service.variables.get(name);
            at.and_then(|at| submission.file(at).text.get(at.span.start..)?.lines().next())
                .is_some_and(|line| line.contains('$'))
        };
        values
            .iter_mut()
            .filter(|(name, value)| value.is_empty() && is_asked_for(name))
            .for_each(|(_, value)| *value = UNKNOWN.to_owned());
        let user = service.user.as_deref().or(built.and_then(|built| Some(built.stage.user.as_ref()?.0.as_str())));
        let starts_as_root = base_name(&submission.project, service).is_some_and(|name| !name.contains("haproxy"));
        let variables = Variables {
            exported: values.keys().cloned().collect(),
            values,
            are_all: is_official && service.unread_env_files.is_empty(),
            user: user.or((is_official && starts_as_root).then_some("root")).and_then(user_name),
            hostname: service.hostname.clone(),
            ..Variables::default()
        };
        let mut trace = Trace {
            steps: Vec::new(),
            server: None,
            exit: None,
            files: Files::new(submission, service, variables.work.clone()),
            variables,
            functions: HashMap::new(),
            piped: None,
            exits_at_failure: false,
            exports_all: false,
            flow: Flow::On,
            commands: 0,
        };
        let place = Place { script: Arc::default(), is_reached: true, is_tested: false, is_awaited: false, calls: 0 };
        trace.program(service.command.clone(), &Simple::default(), &place, true);
        trace
    }

    /// Whether the start has exceeded a limit, so that its rest is not followed.
    pub fn is_cut(&self) -> bool {
        self.commands > MAX_COMMANDS || !self.variables.work.spend(0)
    }

    /// Follows commands, and returns whether the last one succeeds, if that is known.
    fn list(&mut self, list: &List, place: &Place) -> Option<bool> {
        let (mut status, mut before) = (Some(true), Joint::Next);
        for (command, joint) in list {
            self.commands += 1;
            if self.is_cut() {
                self.flow = Flow::Ended;
            }
            if matches!(self.flow, Flow::Left | Flow::Ended) {
                return None;
            }
            let needed = [(Joint::And, true), (Joint::Or, false)].into_iter().find(|(own, _)| *own == before);
            let runs = needed.map_or(Some(true), |(_, needed)| status.map(|status| status == needed));
            if before != Joint::Pipe {
                self.piped = None;
            }
            if runs != Some(false) {
                let is_reached = place.is_reached && runs.is_some() && self.flow == Flow::On;
                let is_tested = place.is_tested || *joint != Joint::Next;
                let is_awaited = place.is_awaited && list.iter().all(|(_, joint)| *joint != Joint::Or);
                let own = self.command(command, &Place { is_reached, is_tested, is_awaited, ..place.clone() });
                status = own.filter(|_| runs.is_some());
            }
            before = *joint;
        }
        status
    }

    fn command(&mut self, command: &Command, place: &Place) -> Option<bool> {
        let maybe = Place { is_reached: false, ..place.clone() };
        match command {
            Command::Simple(simple) => return self.simple(simple, place),
            Command::Group(list) => return self.list(list, place),
            Command::Function(name, body) => _ = self.functions.insert(name.clone(), Rc::clone(body)),
            Command::Redirected(command, path) => {
                self.command(command, place);
                let words = vec![":".to_owned()];
                let simple = Simple { output: Some((path.clone(), false)), ..Simple::default() };
                self.program(words, &simple, &maybe, false);
            }
            Command::If(branches) => {
                let mut place = place.clone();
                for (condition, branch) in branches {
                    if !condition.is_empty() {
                        self.variables.absent = None;
                    }
                    let holds = self.list(condition, &Place { is_tested: true, ..place.clone() });
                    place.is_reached &= holds.is_some();
                    if holds != Some(false) {
                        self.list(branch, &place);
                    }
                    if holds == Some(true) {
                        break;
                    }
                }
            }
            Command::Loop(is_until, condition, body) => {
                let is_negated = matches!(condition.first(), Some((Command::Simple(first), _)) if first.words.first().is_some_and(|word| word == "!"));
                let is_awaited = *is_until != is_negated && !breaks(body);
                self.list(condition, &Place { is_tested: true, is_awaited, ..place.clone() });
                self.list(body, &maybe);
            }
            Command::For(name, items, body) => {
                for item in self.variables.arguments_of(items).into_iter().take(40) {
                    let is_known = !is_open(&item) && !item.contains(['*', '{']);
                    self.variables.values.insert(name.clone(), if is_known { item } else { UNKNOWN.to_owned() });
                    self.list(body, if is_known && !breaks(body) { place } else { &maybe });
                }
            }
            Command::Case(word, arms) => {
                let word = self.variables.word(word);
                for (patterns, arm) in arms {
                    let patterns: Vec<_> = patterns.iter().map(|pattern| self.variables.word(pattern)).collect();
                    let is_cheap = patterns.iter().all(|pattern| self.variables.work.spend(pattern.len() * word.len()));
                    if !is_cheap || is_open(&word) || patterns.iter().any(|pattern| pattern.contains(['[', '$'])) {
                        arms.iter().for_each(|(_, arm)| _ = self.list(arm, &maybe));
                        break;
                    }
                    if patterns.iter().any(|pattern| matches(pattern, &word.replace('/', "_")) || *pattern == word) {
                        return self.list(arm, place);
                    }
                }
            }
        }
        None
    }

    fn assign(&mut self, word: &str, is_exported: bool, place: &Place) {
        let (name, rest) = word.split_at(name_length(word));
        if name.is_empty() {
            // `export $(cat FILE)` sets anything.
            if !word.starts_with('-') {
                self.variables.forget();
            }
            return;
        }
        if !rest.is_empty() {
            let value = rest.strip_prefix('=').filter(|value| !value.starts_with('('));
            let value = value.map(|value| self.variables.word(value)).filter(|_| place.is_reached);
            self.variables.values.insert(name.to_owned(), value.unwrap_or_else(|| UNKNOWN.to_owned()));
        }
        self.variables.exported.extend((is_exported || self.exports_all).then(|| name.to_owned()));
    }

    fn simple(&mut self, simple: &Simple, place: &Place) -> Option<bool> {
        let is_negated = simple.words.first().is_some_and(|word| word == "!");
        let written = &simple.words[usize::from(is_negated)..];
        let is_assignment =
            |word: &&String| name_length(word) > 0 && word[name_length(word)..].starts_with(['=', '+', '[']);
        let (assignments, written) = written.split_at(written.iter().take_while(is_assignment).count());
        assignments.iter().for_each(|word| self.assign(word, !written.is_empty(), place));
        let status = match written.first().map(String::as_str) {
            None => None,
            Some(first @ ("export" | "readonly" | "local" | "declare")) => {
                let is_exported = first == "export" || written.iter().any(|word| word == "-x");
                written[1..].iter().for_each(|word| self.assign(word, is_exported, place));
                Some(true)
            }
            Some(_) => {
                let words = self.variables.arguments_of(written);
                self.builtin(words, simple, &Place { is_tested: place.is_tested || is_negated, ..place.clone() })
            }
        };
        if let Some(name) = self.variables.demanded.take().filter(|_| place.is_reached) {
            self.give_up(simple, place, Some(name));
        }
        status.map(|status| status != is_negated)
    }

    fn give_up(&mut self, simple: &Simple, place: &Place, variable: Option<String>) {
        self.exit.get_or_insert((Arc::clone(&place.script), simple.span.clone(), variable));
    }

    fn builtin(&mut self, words: Vec<String>, simple: &Simple, place: &Place) -> Option<bool> {
        let (first, rest) = words.split_first()?;
        match first.as_str() {
            "[" | "[[" | "test" => return self.test(rest),
            "true" | "false" => return Some(first == "true"),
            "set" if rest.first().is_some_and(|word| word == "--") => self.variables.arguments = rest[1..].to_vec(),
            "set" => self.set(rest),
            "shift" => self.variables.arguments = self.variables.arguments.iter().skip(1).cloned().collect(),
            "unset" if place.is_reached => rest.iter().for_each(|name| _ = self.variables.values.remove(name)),
            "unset" | "read" | "mapfile" | "readarray" | "getopts" => {
                self.variables.values.extend(rest.iter().map(|name| (name.clone(), UNKNOWN.to_owned())));
            }
            "eval"
                if !is_open(rest.join(" ").split('=').next().unwrap_or_default()) && !rest.join(" ").contains("<<") =>
            {
                self.script(&Arc::new(File::new("", rest.join(" "))), place);
            }
            "eval" | "let" => self.variables.forget(),
            "printf" if rest.first().is_some_and(|word| word == "-v") => self.variables.forget(),
            "exit" | "return" => {
                let is_failure = first == "exit" && rest.first().is_some_and(|code| code != "0");
                if is_failure && place.is_reached {
                    self.give_up(simple, place, self.variables.absent.clone());
                }
                // The start that is followed is the one in which no check fails.
                self.flow = match (place.is_reached, first == "exit") {
                    _ if is_failure => self.flow,
                    (true, true) => Flow::Ended,
                    (true, false) => Flow::Left,
                    (false, _) => Flow::Doubtful,
                };
            }
            "source" | "." => match rest.first().and_then(|path| self.files.script(path)) {
                Some(script) => self.script(&script, place),
                None if rest.iter().any(|path| path.ends_with("/activate")) => {}
                None => {
                    self.program(words, simple, place, false);
                    self.variables.forget();
                }
            },
            "exec" if !rest.is_empty() => {
                self.program(rest.to_vec(), simple, place, true);
                self.flow = if place.is_reached || self.flow == Flow::Ended { Flow::Ended } else { Flow::Doubtful };
            }
            _ => match self.functions.get(first).cloned().filter(|_| place.calls < MAX_CALLS) {
                Some(body) => {
                    let (arguments, flow) =
                        (std::mem::replace(&mut self.variables.arguments, rest.to_vec()), self.flow);
                    self.command(&body, &Place { calls: place.calls + 1, is_awaited: false, ..place.clone() });
                    self.variables.arguments = arguments;
                    self.flow = if self.flow == Flow::Ended { Flow::Ended } else { flow };
                    if simple.output.is_some() {
                        self.program(vec![":".to_owned()], simple, place, false);
                    }
                }
                None => self.program(words, simple, place, false),
            },
        }
        None
    }

    fn set(&mut self, options: &[String]) {
        for (place, flags) in options.iter().enumerate().filter(|(_, flags)| flags.starts_with(['-', '+'])) {
            let has =
                |letter, name: &str| flags.contains(letter) || options.get(place + 1).is_some_and(|own| own == name);
            let switches = [
                ('e', "errexit", &mut self.exits_at_failure),
                ('a', "allexport", &mut self.exports_all),
                ('u', "nounset", &mut self.variables.is_strict),
            ];
            for (_, _, switch) in switches.into_iter().filter(|(letter, name, _)| has(*letter, name)) {
                *switch = flags.starts_with('-');
            }
        }
    }

    fn test(&self, words: &[String]) -> Option<bool> {
        let words: Vec<_> = words.iter().map(String::as_str).filter(|word| !["]", "]]"].contains(word)).collect();
        let (is_negated, words) = words.strip_prefix(&["!"]).map_or((false, &words[..]), |rest| (true, rest));
        let holds = match *words {
            [NOT_ROOT, sign @ ("=" | "==" | "-eq" | "!=" | "-ne"), "0"] => ["!=", "-ne"].contains(&sign),
            _ if words.iter().any(|word| is_open(word) || word.contains('*')) => return None,
            ["-z", text] => text.is_empty(),
            ["-n", text] => !text.is_empty(),
            ["-f" | "-e" | "-r", path] => self.files.exists(path)?,
            [left, "=" | "==" | "-eq", right] => left == right,
            [left, "!=" | "-ne", right] => left != right,
            _ => return None,
        };
        Some(holds != is_negated)
    }

    fn script(&mut self, script: &Arc<File>, place: &Place) {
        let is_small = place.calls < MAX_CALLS && script.text.len() < MAX_BYTES;
        self.commands += script.text.len() / 1000;
        match is_small.then(|| tree::parse(&script.text)).flatten() {
            Some(list) => {
                _ = self.list(&list, &Place { script: Arc::clone(script), calls: place.calls + 1, ..place.clone() })
            }
            None => self.flow = Flow::Ended,
        }
    }

    /// Follows a script in a new shell.
    fn shell(&mut self, script: &Arc<File>, options: &[String], arguments: &[String], place: &Place, is_last: bool) {
        let saved = (self.variables.saved(), self.exits_at_failure, self.exports_all, self.flow);
        let Variables { values, exported, .. } = &mut self.variables;
        values.retain(|name, _| exported.contains(name));
        (self.exits_at_failure, self.exports_all, self.variables.is_strict) = (false, false, false);
        self.variables.arguments = arguments.to_vec();
        self.set(options);
        let exit = self.exit.clone();
        self.script(script, &Place { is_tested: place.is_tested && !is_last, ..place.clone() });
        if !is_last && self.server.is_none() {
            self.exit = if saved.1 && !place.is_tested { self.exit.take() } else { exit };
            (self.variables, self.exits_at_failure, self.exports_all, self.flow) = saved;
        }
    }

    /// Follows a program. `is_last` is whether it replaces the shell.
    fn program(&mut self, words: Vec<String>, simple: &Simple, place: &Place, is_last: bool) {
        let Some((first, rest)) = words.split_first() else { return };
        let name = first.rsplit('/').next().unwrap_or_default();
        let input = simple.input.as_ref().map(|path| self.variables.word(path));
        let output = simple.output.as_ref().map(|(path, appends)| (self.variables.word(path), *appends));
        self.steps.push(Step {
            words: words.clone(),
            input: input.clone(),
            output: output.as_ref().map(|(path, _)| path.clone()),
            script: Arc::clone(&place.script),
            span: simple.span.clone(),
            user: self.variables.user.clone(),
            is_reached: place.is_reached,
            is_fatal: is_last || (self.exits_at_failure && !place.is_tested),
            is_awaited: place.is_awaited,
        });
        let inner = Place { calls: place.calls + 1, ..place.clone() };
        let text = rest.iter().position(|word| word.starts_with('-') && word.ends_with('c') && word.len() < 6);
        let text = text.and_then(|at| Some((at, Arc::new(File::new("", rest.get(at + 1)?.as_str())))));
        let options = rest.iter().take_while(|word| word.starts_with('-')).count();
        let is_shell = ["sh", "bash", "ash"].contains(&name);
        match (name, text) {
            _ if place.calls > 2 * MAX_CALLS => self.flow = Flow::Ended,
            ("gosu" | "su-exec", _) if rest.len() > 1 => {
                let user = std::mem::replace(&mut self.variables.user, user_name(&rest[0]));
                self.program(
                    rest[1..].to_vec(),
                    &Simple { span: simple.span.clone(), ..Simple::default() },
                    &inner,
                    is_last,
                );
                self.variables.user = user;
                output.iter().for_each(|(path, _)| self.files.write(path, None, false, false));
            }
            ("su", Some((_, text))) if rest.iter().all(|word| !["-", "-l", "--login"].contains(&word.as_str())) => {
                let user = self.variables.user.take();
                self.shell(&text, &[], &[], &inner, is_last);
                self.variables.user = user;
            }
            ("tini" | "dumb-init", _) => self.program(rest[options..].to_vec(), simple, &inner, is_last),
            (_, Some((at, text))) if is_shell => {
                self.shell(&text, &rest[..=at], rest.get(at + 3..).unwrap_or_default(), &inner, is_last);
            }
            ("patroni" | "haproxy", _) if !rest.iter().any(|word| word.starts_with("--") || word == "-c") => {
                let configuration = rest.iter().rfind(|word| word.contains('/')).and_then(|path| self.files.read(path));
                self.server = Some(Server { variables: self.variables.clone(), configuration });
                self.flow = Flow::Ended;
            }
            _ => {
                let called = if is_shell { &rest[options..] } else { &words[..] };
                let path = called.first().filter(|path| is_shell || is_script(path) || path.contains('/'));
                if let Some(script) = path.and_then(|path| self.files.script(path)) {
                    let first_line = script.text.lines().next().filter(|line| line.starts_with("#!") && !is_shell);
                    let flags = first_line
                        .map_or(rest[..options].to_vec(), |line| line.split(' ').map(str::to_owned).collect());
                    let caller = std::mem::replace(&mut self.variables.script, path.cloned());
                    self.shell(&script, &flags, &called[1..], &inner, is_last);
                    self.variables.script = caller;
                    return output.iter().for_each(|(path, _)| self.files.write(path, None, false, false));
                }
                let document = simple.document.as_ref().map(|(span, is_filled)| {
                    let fill =
                        |line: &str| if *is_filled { self.variables.filled(line, false, 0) } else { line.to_owned() };
                    Text::of(&place.script, span.clone()).map(fill)
                });
                let given = document.or_else(|| self.files.read(input.as_ref()?)).or(self.piped.take());
                self.piped = self.files.run(name, rest, given, &self.variables, place.is_reached);
                if let Some((path, appends)) = output {
                    self.files.write(&path, self.piped.take(), appends, place.is_reached);
                }
            }
        }
    }
}

fn user_name(user: &str) -> Option<String> {
    let name = user.split(':').next().filter(|name| !is_open(name))?;
    Some(if name == "0" { "root" } else { name }.to_owned())
}

/// Whether the body of a loop can leave it, or skip its own rest, and let the script go on.
fn breaks(body: &List) -> bool {
    body.iter().any(|(command, _)| match command {
        Command::Simple(simple) => {
            simple.words.first().is_some_and(|word| ["break", "continue", "return"].contains(&word.as_str()))
        }
        Command::If(branches) => branches.iter().any(|(_, branch)| breaks(branch)),
        Command::Case(_, arms) => arms.iter().any(|(_, arm)| breaks(arm)),
        Command::Group(list) => breaks(list),
        _ => false,
    })
}
