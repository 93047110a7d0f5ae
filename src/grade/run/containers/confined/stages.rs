//! The stages that a build needs, and the images from which they start or copy.

use std::collections::{BTreeMap, BTreeSet};

use super::obstacle::{Obstacle, Reason};
use super::statements::{self, Statement};
use super::words::{self, Variables};
use crate::run::containers::build::Build;

const MOST_STAGES: usize = 32;

/// A Dockerfile with the settings of its build.
#[derive(Debug)]
pub struct Stages {
    /// By their numbers. The last one is the result. Like BuildKit, labrun leaves out those that the result does not need.
    pub needed: BTreeMap<usize, Stage>,
    /// The arguments from the compose file.
    pub given: Variables,
    /// Those before the first `FROM`, and those that BuildKit sets.
    pub global: Variables,
}

#[derive(Debug, Clone)]
pub struct Stage {
    /// The line of its `FROM`.
    pub line: usize,
    name: Option<String>,
    /// Its own `--platform`.
    pub platform: Option<String>,
    pub base: Source,
    pub statements: Vec<Statement>,
    /// What each word after `from=` means.
    pub sources: BTreeMap<String, Source>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    Scratch,
    Stage(usize),
    Image(Wanted),
}

/// An image as a line names it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Wanted {
    pub line: usize,
    pub name: String,
    pub platform: Option<String>,
}

impl Stages {
    /// `own_platform` is that of the engine, such as `linux/amd64`.
    pub fn read(dockerfile: &str, build: &Build, own_platform: &str) -> Result<Stages, Obstacle> {
        if !build.contexts.is_empty() {
            return Err(Reason::OnlyBuildKit.at(1));
        }
        let given: Variables = build.args.iter().cloned().collect();
        let mut global = automatic_arguments(own_platform, build.platform.as_deref().unwrap_or(own_platform));

        let mut all: Vec<Stage> = Vec::new();
        for statement in statements::read(dockerfile)? {
            match (statement.keyword, all.split_last_mut()) {
                ("FROM", Some((_, earlier))) if earlier.len() + 1 == MOST_STAGES => {
                    return Err(Reason::TooLarge.at(statement.line));
                }
                ("FROM", _) => all.push(Stage::begin(&statement, &all, &global, build)?),
                (_, Some((current, earlier))) => current.add(statement, earlier, build),
                ("ARG", None) => global.extend(declared_arguments(&statement, &given, &global, &global)?),
                (_, None) => return Err(Reason::NoStage.at(statement.line)),
            }
        }

        let last = match &build.target {
            Some(target) => number_of(target, &all),
            None => all.len().checked_sub(1),
        };
        Ok(Stages { needed: needed_for(last.ok_or(Reason::NoStage.at(1))?, &all), given, global })
    }

    pub fn images(&self) -> BTreeSet<&Wanted> {
        let sources = self.needed.values().flat_map(Stage::all_sources);
        sources.filter_map(|source| if let Source::Image(image) = source { Some(image) } else { None }).collect()
    }

    pub fn statements(&self) -> impl Iterator<Item = &Statement> {
        self.needed.values().flat_map(|stage| &stage.statements)
    }
}

impl Stage {
    fn begin(from: &Statement, earlier: &[Stage], global: &Variables, build: &Build) -> Result<Stage, Obstacle> {
        let line = from.line;
        let (image, name) = match words::split(&from.rest)[..] {
            [image] => (image, None),
            [image, word, name] if word.eq_ignore_ascii_case("AS") => (image, Some(name.to_owned())),
            _ => return Err(Reason::NoStage.at(line)),
        };
        let image = value(image, global, line)?;
        let platform = from.option("platform").map(|word| value(word, global, line)).transpose()?;
        let platform = platform.filter(|platform| !platform.is_empty());
        let wanted = Wanted { line, name: image, platform: platform.clone().or_else(|| build.platform.clone()) };
        let base = source(wanted, earlier);
        Ok(Stage { line, name, platform, base, statements: Vec::new(), sources: BTreeMap::new() })
    }

    fn add(&mut self, statement: Statement, earlier: &[Stage], build: &Build) {
        let of_mounts = statement.mounts().into_iter().flatten().filter(|(key, _)| *key == "from");
        for word in of_mounts.map(|(_, word)| word).chain(statement.option("from")) {
            let name = word.replace(['"', '\''], "");
            let found = match name.parse() {
                Ok(number) if number < earlier.len() => Source::Stage(number),
                _ => source(Wanted { line: statement.line, name, platform: build.platform.clone() }, earlier),
            };
            self.sources.entry(word.to_owned()).or_insert(found);
        }
        self.statements.push(statement);
    }

    fn all_sources(&self) -> impl Iterator<Item = &Source> {
        self.sources.values().chain([&self.base])
    }
}

fn source(wanted: Wanted, earlier: &[Stage]) -> Source {
    match number_of(&wanted.name, earlier) {
        Some(number) => Source::Stage(number),
        None if wanted.name == "scratch" => Source::Scratch,
        None => Source::Image(wanted),
    }
}

fn number_of(name: &str, stages: &[Stage]) -> Option<usize> {
    stages.iter().rposition(|stage| stage.name.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(name)))
}

fn needed_for(last: usize, all: &[Stage]) -> BTreeMap<usize, Stage> {
    let mut needed = BTreeMap::new();
    let mut pending = BTreeSet::from([last]);
    while let Some(number) = pending.pop_last() {
        for source in all[number].all_sources() {
            if let Source::Stage(earlier) = source {
                pending.insert(*earlier);
            }
        }
        needed.insert(number, all[number].clone());
    }
    needed
}

/// The value of a word in this line.
pub fn value(word: &str, variables: &Variables, line: usize) -> Result<String, Obstacle> {
    words::expand(word, variables).ok_or(Reason::OnlyBuildKit.at(line))
}

/// The arguments to which an `ARG` gives a value.
pub fn declared_arguments(
    statement: &Statement,
    given: &Variables,
    global: &Variables,
    visible: &Variables,
) -> Result<Variables, Obstacle> {
    let mut declared = Variables::new();
    for word in words::split(&statement.rest) {
        let (name, default) = match word.split_once('=') {
            Some((name, default)) => (name, Some(value(default, visible, statement.line)?)),
            None => (word, global.get(word).cloned()),
        };
        if let Some(value) = given.get(name).cloned().or(default) {
            declared.insert(name.to_owned(), value);
        }
    }
    Ok(declared)
}

fn automatic_arguments(own_platform: &str, target_platform: &str) -> Variables {
    let mut arguments = Variables::new();
    for (prefix, platform) in [("BUILD", own_platform), ("TARGET", target_platform)] {
        arguments.insert(format!("{prefix}PLATFORM"), platform.to_owned());
        let mut parts = platform.split('/');
        for name in ["OS", "ARCH", "VARIANT"] {
            arguments.insert(format!("{prefix}{name}"), parts.next().unwrap_or_default().to_owned());
        }
    }
    arguments
}
