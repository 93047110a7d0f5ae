//! Interprets the parts of a Dockerfile that are relevant for a cluster and for the control questions: what the last stage
//! is based on, copies, installs and starts.

use std::collections::HashMap;

use crate::shell::{self, Command};
use glob::Pattern;
use indexmap::IndexMap;
use serde::Serialize;

use super::FilePosition;
use super::variables::{self, words};
use crate::lab::diagnostic::File;
use crate::lab::dockerfile::{Instruction, base_and_name, copy_arguments, instructions};

/// A Dockerfile.
#[derive(Debug, Clone, Serialize)]
pub struct Dockerfile {
    /// Its path.
    pub path: String,
    /// The stage up to which it was read; `None` for the last one.
    #[serde(skip)]
    pub target: Option<String>,
    /// The image that its last stage is based on, directly or through earlier stages.
    pub base: Option<String>,
    /// The files that it copies from the project.
    pub copies: Vec<Copy>,
    /// What the last stage runs and sets.
    #[serde(skip)]
    pub stage: Stage,
    /// The lines that are no instructions, in all stages.
    #[serde(skip)]
    pub invalid: Vec<Step>,
    /// The other stages that the last one copies from.
    #[serde(skip)]
    pub sources: Vec<Dockerfile>,
}

/// An instruction.
#[derive(Debug, Clone)]
pub struct Step {
    /// Its first word, in upper case.
    pub keyword: String,
    /// The rest, with the values of known variables.
    pub text: String,
    /// The location of its first line.
    pub at: FilePosition,
}

impl Step {
    /// Whether it copies from elsewhere than the project: another image, an archive, the web, or the Dockerfile.
    pub fn is_foreign_copy(&self) -> bool {
        ["COPY", "ADD"].contains(&self.keyword.as_str())
            && ["--from", "<<", "://", ".tar", ".tgz"].iter().any(|part| self.text.contains(part))
    }

    /// Whether it brings in files about which nothing is known. A single tool, script or extension changes nothing else.
    pub fn is_other_source(&self) -> bool {
        let line = self.text.lines().next().unwrap_or_default();
        let paths = || line.split_whitespace().filter(|word| !word.starts_with("--"));
        self.is_foreign_copy()
            && (line.contains(".tar")
                || line.contains(".tgz")
                || !(paths().next_back().is_some_and(is_isolated) || paths().rev().skip(1).all(is_isolated)))
    }
}

/// Whether a path is one of a file or an extension that brings no packages, users, Python or PostgreSQL.
fn is_isolated(path: &str) -> bool {
    let (folder, name) = path.trim_end_matches('/').rsplit_once('/').unwrap_or(("", path));
    let basics =
        ["py", "pip", "uv", "patroni", "pg_ctl", "initdb", "conda", "mamba", "micromamba", "busybox", "*", "$", "."];
    let is_tool = folder.ends_with("bin")
        && !["sh", "bash", "postgres"].contains(&name)
        && !basics.iter().any(|start| name.starts_with(start));
    let is_extension = |(_, rest): (&str, &str)| rest.split('/').any(|part| ["lib", "extension"].contains(&part));
    is_tool
        || path.split_once("/postgresql/").is_some_and(is_extension)
        || [".sh", ".so", ".sql", ".control", ".yml", ".yaml", ".asc", ".gpg", "_exporter"]
            .iter()
            .any(|end| name.ends_with(end))
}

/// The instructions of a Dockerfile (Dockerfile reference, "Overview").
const KEYWORDS: &str = "ADD ARG CMD COPY ENTRYPOINT ENV EXPOSE FROM HEALTHCHECK LABEL MAINTAINER ONBUILD RUN SHELL STOPSIGNAL \
                        USER VOLUME WORKDIR";
/// The longest value of a variable that is inserted, because values that contain each other grow exponentially.
const LONGEST_VALUE: usize = 300;

/// The most stages that get a copy of an earlier one. For later ones, it counts as an unknown image.
const MAX_STAGES: usize = 50;

/// The instructions of a stage besides `FROM` and `COPY`.
#[derive(Debug, Clone, Default)]
pub struct Stage {
    /// The commands of each `RUN`, with its location.
    pub runs: Vec<(Vec<Command>, FilePosition)>,
    /// `ENTRYPOINT`, as words.
    pub entrypoint: Vec<String>,
    /// `CMD`, as words.
    pub command: Vec<String>,
    /// The last `USER`.
    pub user: Option<(String, FilePosition)>,
    /// `WORKDIR`.
    pub folder: String,
    /// All instructions in their order, with those of the stages that it is based on.
    pub steps: Vec<Step>,
    /// The variables of `ENV`.
    pub variables: IndexMap<String, (String, FilePosition)>,
}

impl Stage {
    /// The first `RUN` that fails if such a command does.
    pub fn needs(&self, is_such: impl Fn(&Command) -> bool) -> Option<&FilePosition> {
        self.runs.iter().find(|(commands, _)| shell::decisive(commands).any(&is_such)).map(|(_, at)| at)
    }

    /// The commands of all `RUN` instructions.
    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        self.runs.iter().flat_map(|(commands, _)| commands)
    }

    /// Whether files come from elsewhere than the project and the commands: another image, an archive, or the Dockerfile.
    pub fn has_other_sources(&self) -> bool {
        self.steps.iter().any(Step::is_other_source)
    }

    /// Whether an instruction contains a text.
    pub fn mentions(&self, text: &str) -> bool {
        self.steps.iter().any(|step| step.text.contains(text))
    }
}

/// A source of a `COPY` or `ADD`.
#[derive(Debug, Clone, Serialize)]
pub struct Copy {
    /// The source as written. It can contain wildcards.
    pub source: String,
    /// The destination as written.
    pub destination: String,
    /// The path in the image for a file with this name.
    pub target: String,
    /// Its location.
    pub at: FilePosition,
}

impl Dockerfile {
    /// The instruction that copies a file to the image. The path is relative to the build context.
    pub fn copy_of(&self, path: &str) -> Option<Copy> {
        let copy = self.copies.iter().rev().find(|copy| matches(&copy.source, path))?;
        let name = path.rsplit('/').next().unwrap_or(path);
        let target = match copy.target.strip_suffix('/') {
            Some(folder) => format!("{folder}/{name}"),
            None if copy.source == path => copy.target.clone(),
            None => format!("{}/{name}", copy.target),
        };
        Some(Copy { target, ..copy.clone() })
    }
}

/// Parses a Dockerfile up to the stage `target`, with build arguments. Copies from other stages or URLs are ignored.
pub fn read(file: &File, given: &IndexMap<String, String>, target: Option<&str>) -> Dockerfile {
    let empty = || Dockerfile {
        path: file.name.clone(),
        target: target.map(str::to_owned),
        base: None,
        copies: Vec::new(),
        stage: Stage::default(),
        invalid: Vec::new(),
        sources: Vec::new(),
    };
    let (mut current, mut stages) = (empty(), HashMap::<String, Dockerfile>::new());
    let (mut name, mut count) = (None::<String>, 0);
    let (mut values, mut invalid) = (HashMap::<String, String>::new(), Vec::new());
    for Instruction { keyword, arguments, first_line, .. } in instructions(&file.text) {
        let known = |name: &str| values.get(name).filter(|value| value.len() <= LONGEST_VALUE).cloned();
        let rest = arguments.as_str();
        let text = variables::expand(rest, &known);

        let step = Step { keyword, text, at: FilePosition::of(file, &first_line) };
        let text = step.text.as_str();
        match step.keyword.as_str() {
            "ARG" => {
                for word in words(text) {
                    let (name, default) =
                        word.split_once('=').map_or((&*word, None), |(name, value)| (name, Some(value)));
                    let value = given.get(name).map(String::as_str).or(default);
                    values.extend(value.map(|value| (name.to_owned(), value.to_owned())));
                }
            }
            "ENV" => {
                for (name, value) in assignments(text) {
                    values.insert(name.clone(), value.clone());
                    current.stage.variables.insert(name, (value, step.at.clone()));
                }
            }
            "FROM" if target.zip(name.as_deref()).is_some_and(|(target, name)| target.eq_ignore_ascii_case(name)) => {
                break;
            }
            "FROM" => {
                let done = std::mem::replace(&mut current, empty());
                stages.extend(name.take().map(|name| (name, done)));
                let (base, own_name) = base_and_name(text);
                name = own_name.map(str::to_lowercase);
                // A stage can be based on an earlier one, and then has everything of it.
                count += 1;
                match stages.get(&base.to_lowercase()).filter(|_| count <= MAX_STAGES) {
                    Some(earlier) => current = earlier.clone(),
                    None => current.base = Some(base.to_owned()).filter(|base| !base.is_empty()),
                }
            }
            "COPY" | "ADD" => {
                let whole = text.strip_prefix("--from=").and_then(|rest| rest.strip_suffix(" / /"));
                let whole = whole.filter(|_| current.copies.is_empty() && count <= MAX_STAGES);
                match whole.and_then(|name| stages.get(&name.to_lowercase())) {
                    // This only merges the layers of a stage. Its files stay, but not its user, variables and command.
                    Some(earlier) if current.base.as_deref() == Some("scratch") && earlier.base != current.base => {
                        let Dockerfile { base, copies, stage, .. } = earlier.clone();
                        (current.base, current.copies, current.stage.runs) = (base, copies, stage.runs);
                        current.stage.steps.splice(..0, stage.steps);
                        let root = Step { keyword: "USER".to_owned(), text: "root".to_owned(), at: step.at };
                        current.stage.steps.push(root);
                        continue;
                    }
                    Some(earlier) => current.copies.clone_from(&earlier.copies),
                    None => current.copies.extend(copies(text, &current.stage.folder, &step.at)),
                }
            }
            "RUN" => current.stage.runs.push((run_commands(text), step.at.clone())),
            "USER" => current.stage.user = Some((unquoted(text).to_owned(), step.at.clone())),
            "WORKDIR" => {
                current.stage.folder = within(&current.stage.folder, unquoted(text)).trim_end_matches('/').to_owned()
            }
            // The variables in these get their values in the container.
            "CMD" => current.stage.command = list(rest),
            "ENTRYPOINT" => current.stage.entrypoint = list(rest),
            other if KEYWORDS.split(' ').any(|keyword| keyword == other) => {}
            _ => invalid.push(step.clone()),
        }
        current.stage.steps.push(step);
    }
    let copies = current.stage.steps.iter().filter(|step| step.keyword == "COPY");
    let names = copies.filter_map(|step| step.text.split_whitespace().find_map(|word| word.strip_prefix("--from=")));
    let sources = names.filter_map(|name| stages.remove(&name.to_lowercase())).collect();
    Dockerfile { invalid, sources, ..current }
}

/// Reads `NAME=VALUE …`, or the older `NAME VALUE`.
fn assignments(text: &str) -> Vec<(String, String)> {
    let pair = |(name, value): (&str, &str)| (name.to_owned(), value.trim().to_owned());
    match text.split_once(char::is_whitespace) {
        Some(older) if !older.0.contains('=') => vec![pair((older.0, unquoted(older.1.trim())))],
        _ => words(text).iter().filter_map(|word| word.split_once('=').map(pair)).collect(),
    }
}

/// A word without the quotes around it.
fn unquoted(word: &str) -> &str {
    let inside = |quote| word.strip_prefix(quote)?.strip_suffix(quote).filter(|inner| !inner.contains(quote));
    ['"', '\''].into_iter().find_map(inside).unwrap_or(word)
}

/// A list in JSON, or the words of a shell command.
fn list(text: &str) -> Vec<String> {
    serde_json::from_str(text).unwrap_or_else(|_| match shell::has_operators(text) {
        true => ["/bin/sh", "-c", text].map(str::to_owned).to_vec(),
        false => words(text),
    })
}

/// The commands of a `RUN`, which can have options, a list in JSON, or a script in a here-document.
fn run_commands(mut text: &str) -> Vec<Command> {
    while let Some((_, rest)) = text.split_once(' ').filter(|_| text.starts_with("--")) {
        text = rest.trim_start();
    }
    let script = text
        .split_once('\n')
        .filter(|(first, _)| first.starts_with("<<") && !first.contains(' '))
        .map_or(text, |(_, script)| script);
    serde_json::from_str::<Vec<String>>(text)
        .map_or_else(|_| shell::commands(script), |words| shell::of_arguments(&words))
}

/// A path in the image, absolute or relative to the working folder. It ends with `/` if it is known to be a folder.
fn within(folder: &str, path: &str) -> String {
    let path = path.strip_prefix("./").unwrap_or(if path == "." { "" } else { path });
    if path.starts_with('/') { path.to_owned() } else { format!("{folder}/{path}") }
}

fn copies(arguments: &str, folder: &str, at: &FilePosition) -> Vec<Copy> {
    let (options, mut words) = copy_arguments(arguments);
    if arguments.contains("<<") || options.iter().any(|option| option.starts_with("--from=")) {
        return Vec::new();
    }
    let Some(destination) = words.pop() else { return Vec::new() };
    let target = within(folder, &destination);
    words
        .into_iter()
        .filter(|source| !source.contains("://"))
        .map(|source| Copy {
            // Sources are relative to the context, also with a leading slash (Dockerfile reference, "COPY").
            source: source
                .strip_prefix("./")
                .or(source.strip_prefix('/'))
                .filter(|rest| !rest.is_empty())
                .unwrap_or(&source)
                .to_owned(),
            destination: destination.clone(),
            target: target.clone(),
            at: at.clone(),
        })
        .collect()
}

/// Whether a source of `COPY` includes a file. It can be the file, a parent folder, or a pattern of Go's
/// `filepath.Match`, whose wildcards do not match `/`.
pub fn matches(source: &str, path: &str) -> bool {
    let source = source.trim_end_matches('/');
    if source == "." || source == path {
        return true;
    }
    if path.strip_prefix(source).is_some_and(|rest| rest.starts_with('/')) {
        return true;
    }
    if !source.contains(['*', '?', '[', '\\']) || source.matches('/').count() != path.matches('/').count() {
        return false;
    }
    // Name by name, because across a `/`, glob needs exponential time for a pattern with many `*`.
    let mut names = source.split('/').zip(path.split('/'));
    names.all(|(pattern, name)| glob_of(pattern).is_some_and(|pattern| pattern.matches(name)))
}

/// Go's pattern for one name, in the syntax of glob. That has no `\`, negates with `!`, and gives `**` its own meaning.
fn glob_of(pattern: &str) -> Option<Pattern> {
    let mut glob = String::new();
    let mut is_in_class = false;
    let mut signs = pattern.chars().peekable();
    while let Some(sign) = signs.next() {
        match sign {
            // In a class, glob cannot take these two literally.
            '\\' if is_in_class => glob.push(signs.next().filter(|sign| ![']', '-'].contains(sign))?),
            '\\' => glob += &Pattern::escape(&signs.next()?.to_string()),
            // No name contains a `/`. It keeps a `!` at the start of the class from negating it.
            '[' if !is_in_class => {
                glob += if signs.next_if_eq(&'^').is_some() { "[!/" } else { "[/" };
                is_in_class = true;
            }
            '*' if glob.ends_with('*') => {}
            _ => {
                glob.push(sign);
                is_in_class &= sign != ']';
            }
        }
    }
    Pattern::new(&glob).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_are_found_with_their_lines() {
        let text = "# syntax\nFROM debian AS tools\nCOPY lost.yml /\nFROM postgres:15\n\nRUN apt-get update && \\\n    \
                    apt-get install -y curl\n\nCOPY --chown=postgres a.yml b.yml /etc/\nCOPY --from=tools /x /x\nADD [\"c d.yml\", \"/c.yml\"]\n";
        let read = read(&File::new("Dockerfile", text), &IndexMap::new(), None);
        assert_eq!(read.base.as_deref(), Some("postgres:15"));
        let found: Vec<_> = read.copies.iter().map(|copy| (copy.source.as_str(), copy.at.line)).collect();
        assert_eq!(found, [("a.yml", 9), ("b.yml", 9), ("c d.yml", 11)]);
        assert_eq!(read.copy_of("b.yml").map(|copy| copy.target), Some("/etc/b.yml".to_owned()));
        assert_eq!(read.copy_of("c d.yml").map(|copy| copy.target), Some("/c.yml".to_owned()));
        assert!(read.copy_of("lost.yml").is_none());
    }

    #[test]
    fn folders_and_patterns_include_their_files() {
        assert!(matches(".", "a/b.yml"));
        assert!(matches("conf/", "conf/b.yml"));
        assert!(matches("postgres*.yml", "postgres0.yml"));
        assert!(matches("postgres?.yml", "postgres0.yml"));
        assert!(!matches("*.yml", "conf/b.yml"));
        assert!(!matches("postgres?.yml", "postgres10.yml"));
    }

    #[test]
    fn patterns_have_the_syntax_of_docker() {
        for (pattern, included, excluded) in [
            ("pg[0-2].yml", "pg1.yml", "pg3.yml"),
            ("pg[^0].yml", "pg1.yml", "pg0.yml"),
            ("pg[!0].yml", "pg0.yml", "pg1.yml"),
            ("a[[]0].yml", "a[0].yml", "a0.yml"),
            (r"a\*.yml", "a*.yml", "ab.yml"),
            ("a**.yml", "ab.yml", "a/b.yml"),
            ("**/?.yml", "a/я.yml", "a/b/c.yml"),
        ] {
            assert!(matches(pattern, included) && !matches(pattern, excluded), "{pattern}");
        }
        assert!(!matches("pg[0", "pg0"));
        assert!(!matches(&format!("{}b/c", "*a".repeat(30)), &format!("{}/c", "a".repeat(100))));
    }

    #[test]
    fn a_stage_that_is_based_on_an_earlier_one_has_its_image_and_files() {
        let text = "ARG V=16\nFROM postgres:${V} AS Base\nCOPY a.yml /\nFROM debian\nCOPY b.yml /\nFROM base\nWORKDIR /conf\n\
                    COPY c.yml .\nUSER postgres\nENTRYPOINT [\"tini\", \"--\"]\nCMD patroni /conf/c.yml\n";
        let read = read(&File::new("Dockerfile", text), &IndexMap::new(), None);
        assert_eq!(read.base.as_deref(), Some("postgres:16"));
        assert!(read.copy_of("a.yml").is_some() && read.copy_of("b.yml").is_none());
        assert_eq!(read.copy_of("c.yml").map(|copy| copy.target), Some("/conf/c.yml".to_owned()));
        assert_eq!(
            (read.stage.entrypoint.join(" "), read.stage.command.join(" ")),
            ("tini --".into(), "patroni /conf/c.yml".into())
        );
        assert_eq!(read.stage.user.map(|(user, at)| (user, at.line)), Some(("postgres".to_owned(), 9)));
    }
}
