//! Writes the stages for the legacy builder, so that it makes the image that BuildKit would make.
//!
//! The result names each image by its id, and has no variable in a source of `ADD`. So even if labrun reads a Dockerfile
//! differently from Docker, the engine contacts no server that labrun has not checked.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use bollard::models::ImageConfig;

use super::obstacle::{Obstacle, Reason};
use super::script::{self, Script};
use super::stages::{self, Source, Stage, Stages, Wanted};
use super::statements::Statement;
use super::volumes;
use super::words::{self, Variables};

/// The folder for labrun's own files in an image.
pub const OWN_FOLDER: &str = "/.labrun-build";

/// An image in the engine.
#[derive(Debug, Clone, Default)]
pub struct Image {
    pub id: String,
    pub config: ImageConfig,
}

/// What the instructions so far have set.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    arguments: Variables,
    environment: Variables,
    /// Empty for root, if nothing has named a user.
    pub user: String,
    pub shell: Option<Vec<String>>,
    folder: PathBuf,
    /// The volumes to declare at the end.
    volumes: BTreeSet<String>,
}

/// Writes one stage.
pub struct Writer<'a> {
    stages: &'a Stages,
    images: &'a BTreeMap<Wanted, Image>,
    pub stage: &'a Stage,
    pub settings: Settings,
    pub script: &'a mut Script,
}

/// `images` has all [`Stages::images`].
pub fn rewrite(stages: &Stages, images: &BTreeMap<Wanted, Image>) -> Result<Script, Obstacle> {
    let mut script = Script::default();
    let mut finished = BTreeMap::new();
    for (number, stage) in &stages.needed {
        let mut writer = Writer { stages, images, stage, settings: Settings::default(), script: &mut script };
        writer.begin(*number, &finished)?;
        for statement in &stage.statements {
            writer.write(statement)?;
        }
        finished.insert(*number, writer.settings);
    }

    if let Some((number, last)) = finished.last_key_value()
        && !last.volumes.is_empty()
    {
        script.add(stages.needed[number].line, format!("VOLUME {}", script::paths(&last.volumes)));
    }
    Ok(script)
}

impl Writer<'_> {
    fn begin(&mut self, number: usize, finished: &BTreeMap<usize, Settings>) -> Result<(), Obstacle> {
        let line = self.stage.line;
        self.script.begin_stage();
        let mut base = self.base(&self.stage.base)?;
        match &self.stage.base {
            Source::Scratch => {}
            Source::Stage(earlier) => self.settings = finished[earlier].clone(),
            Source::Image(wanted) => {
                let Image { id, config } = &self.images[wanted];
                self.settings = Settings::of(config);
                if volumes::may_change(self.stages, config) {
                    self.settings.volumes.extend(config.volumes.iter().flatten().cloned());
                    base = self.script.add_helper(line, "scratch", volumes::copy_without(id, config, line));
                }
            }
        }
        self.script.keep(line, format!("FROM {base} AS stage-{number}"));
        // BuildKit passes the arguments on to a stage that continues another.
        self.declare(self.settings.arguments.clone(), line);
        Ok(())
    }

    fn write(&mut self, statement: &Statement) -> Result<(), Obstacle> {
        let Statement { line, keyword, rest, .. } = statement;
        match *keyword {
            "RUN" => return self.run(statement),
            "COPY" | "ADD" => return self.copy(statement),
            "ARG" if !rest.is_empty() => {
                let Stages { given, global, .. } = self.stages;
                self.declare(stages::declared_arguments(statement, given, global, &self.variables())?, *line);
                return Ok(());
            }
            "VOLUME" if !rest.is_empty() => {
                let paths = self.values(&statement.arguments(), *line)?;
                self.settings.volumes.extend(paths);
                return Ok(());
            }
            "ENV" => self.set_environment(statement)?,
            "USER" => self.settings.user = self.value(rest, *line)?,
            "SHELL" => self.settings.shell = statement.list(),
            "WORKDIR" => self.enter_folder(statement)?,
            _ => {}
        }
        self.script.keep(*line, format!("{keyword} {rest}"));
        Ok(())
    }

    /// Each has its value, because the legacy builder lacks the arguments that BuildKit sets.
    fn declare(&mut self, arguments: Variables, line: usize) {
        for (name, value) in arguments {
            let is_given = self.stages.given.contains_key(&name);
            let default = if is_given { String::new() } else { format!("={}", words::literal(&value)) };
            self.script.keep(line, format!("ARG {name}{default}"));
            self.settings.arguments.insert(name, value);
        }
    }

    fn set_environment(&mut self, statement: &Statement) -> Result<(), Obstacle> {
        let words = words::split(&statement.rest);
        let pairs: Vec<(&str, &str)> = match words.first() {
            Some(name) if !name.contains('=') => vec![(name, statement.rest[name.len()..].trim())],
            _ => words.iter().filter_map(|word| word.split_once('=')).collect(),
        };
        // No value depends on another one of the same instruction.
        let before = self.variables();
        for (name, word) in pairs {
            let name = stages::value(name, &before, statement.line)?;
            self.settings.environment.insert(name, stages::value(word, &before, statement.line)?);
        }
        Ok(())
    }

    /// BuildKit gives a new working directory to the current user, and the legacy builder gives it to root. Copying an empty
    /// folder needs no shell in the image, and leaves an existing folder as it is.
    fn enter_folder(&mut self, statement: &Statement) -> Result<(), Obstacle> {
        let line = statement.line;
        self.settings.folder = self.absolute(&self.value(&statement.rest, line)?);
        if self.settings.is_root() {
            return Ok(());
        }

        let user = &self.settings.user;
        // Without a group, the legacy builder demands one that is named like the user.
        let owner = if user.contains(':') { user.clone() } else { format!("{user}:0") };
        let owner = script::option("chown", &owner, line)?;
        let mut empty = Script::default();
        empty.add(line, format!("WORKDIR {OWN_FOLDER}"));
        let helper = self.script.add_helper(line, "scratch", empty);
        let folders: Vec<&Path> = self.settings.folder.ancestors().collect();
        for folder in folders.iter().rev().skip(1) {
            let paths = script::paths([OWN_FOLDER, &folder.to_string_lossy()]);
            self.script.add(line, format!("COPY --from={helper}{owner} {paths}"));
        }
        Ok(())
    }

    /// What follows `FROM` for a stage that starts from this source. The triggers of an image would run in that stage.
    pub fn base(&self, source: &Source) -> Result<String, Obstacle> {
        if let Source::Image(wanted) = source
            && self.images[wanted].config.on_build.iter().flatten().next().is_some()
        {
            return Err(Reason::Triggers.at(wanted.line));
        }
        let Some(platform) = &self.stage.platform else { return Ok(self.name(source)) };
        let option = script::option("platform", platform, self.stage.line)?;
        Ok(format!("{} {}", option.trim_start(), self.name(source)))
    }

    pub fn name(&self, source: &Source) -> String {
        match source {
            Source::Scratch => "scratch".to_owned(),
            Source::Stage(number) => format!("stage-{number}"),
            Source::Image(wanted) => self.images[wanted].id.clone(),
        }
    }

    pub fn variables(&self) -> Variables {
        self.settings.arguments.clone().into_iter().chain(self.settings.environment.clone()).collect()
    }

    pub fn value(&self, word: &str, line: usize) -> Result<String, Obstacle> {
        stages::value(word, &self.variables(), line)
    }

    pub fn values(&self, words: &[String], line: usize) -> Result<Vec<String>, Obstacle> {
        let variables = self.variables();
        words.iter().map(|word| stages::value(word, &variables, line)).collect()
    }

    /// A path as seen from the working directory, without `.` and `..`.
    pub fn absolute(&self, path: &str) -> PathBuf {
        let mut absolute = PathBuf::from("/");
        for part in self.settings.folder.join(path).components() {
            match part {
                Component::Normal(name) => absolute.push(name),
                Component::ParentDir => _ = absolute.pop(),
                _ => {}
            }
        }
        absolute
    }
}

impl Settings {
    fn of(image: &ImageConfig) -> Settings {
        let variables = image.env.iter().flatten().filter_map(|variable| variable.split_once('='));
        Settings {
            environment: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            user: image.user.clone().unwrap_or_default(),
            shell: image.shell.clone(),
            folder: image.working_dir.clone().unwrap_or_default().into(),
            ..Settings::default()
        }
    }

    pub fn is_root(&self) -> bool {
        matches!(self.user.split(':').next(), Some("" | "root" | "0"))
    }
}
