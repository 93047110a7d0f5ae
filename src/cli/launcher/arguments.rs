//! Finds the paths in a command line, and translates them into those of a container.

use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, CommandFactory, FromArgMatches, value_parser};
use labrun_launcher::LauncherError;
use labrun_launcher::computer::Computer;

use crate::{Cli, Command};

/// The arguments that are strings, because they can also be the name of a lab or a run, or an address.
pub(super) const MAY_BE_PATHS: [&str; 8] = ["attach", "checks", "lab", "one", "other", "paths", "run", "source"];
/// What `--attach` can have before a folder.
const COMPOSE: &str = "compose:";

/// A valid command line, with the paths of a container.
pub struct Parsed {
    /// The command and its options.
    pub cli: Cli,
    /// The words.
    pub arguments: Vec<String>,
    /// What may be a path, also by default, except for the output folder.
    pub paths: Vec<PathBuf>,
    /// Those of them that the command creates as folders.
    pub written_folders: Vec<PathBuf>,
}

impl Parsed {
    /// `None` if labrun would only print its help, its version or a mistake.
    pub fn read(typed: &[String], computer: &Computer) -> Result<Option<Parsed>, LauncherError> {
        let Some((command, matches)) = parse(typed) else { return Ok(None) };
        let mut arguments = typed.to_vec();
        for (_, value) in path_values(&command, &matches) {
            let prefix = if value.starts_with(COMPOSE) { COMPOSE } else { "" };
            let translated = format!("{prefix}{}", computer.translate(&value[prefix.len()..])?);
            replace_value(&mut arguments, &value, &translated);
        }

        let Some((command, matches)) = parse(&arguments) else { return Ok(None) };
        let Ok(mut cli) = Cli::from_arg_matches(&matches) else { return Ok(None) };
        // This process has the image's variable, not the user's.
        if matches.value_source("output") != Some(ValueSource::CommandLine) {
            cli.globals.output = computer.translate(computer.variable("LABRUN_OUTPUT").unwrap_or("./output"))?.into();
        }
        let mut values = path_values(&command, &matches);
        values.retain(|(id, _)| id != "output");
        let paths = values.iter().map(|(_, value)| value.strip_prefix(COMPOSE).unwrap_or(value).into()).collect();
        let creates_dir = matches!(cli.command, Command::Init(_) | Command::Export(_));
        let written = values.iter().filter(|(id, _)| id == "to" || (id == "dir" && creates_dir));
        let written_folders = written.map(|(_, value)| value.into()).collect();
        Ok(Some(Parsed { cli, arguments, paths, written_folders }))
    }
}

fn parse(arguments: &[String]) -> Option<(clap::Command, ArgMatches)> {
    let mut command = Cli::command();
    let matches =
        command.try_get_matches_from_mut(["labrun"].into_iter().chain(arguments.iter().map(String::as_str))).ok()?;
    Some((command, matches))
}

pub(super) fn may_be_path(argument: &Arg) -> bool {
    argument.get_value_parser().type_id() == value_parser!(PathBuf).type_id()
        || MAY_BE_PATHS.contains(&argument.get_id().as_str())
}

/// The names and values of such arguments, in the command and its subcommands.
fn path_values(command: &clap::Command, matches: &ArgMatches) -> Vec<(String, String)> {
    let mut values = Vec::new();
    for id in
        command.get_arguments().filter(|argument| may_be_path(argument)).map(|argument| argument.get_id().as_str())
    {
        if matches.value_source(id) != Some(ValueSource::EnvVariable) {
            let raw = matches.get_raw(id).into_iter().flatten();
            values.extend(raw.map(|value| (id.to_owned(), value.to_string_lossy().into_owned())));
        }
    }
    if let Some((name, matches)) = matches.subcommand()
        && let Some(subcommand) = command.find_subcommand(name)
    {
        values.extend(path_values(subcommand, matches));
    }
    values
}

/// Replaces a value that is a word, or follows `--option=`.
fn replace_value(arguments: &mut [String], old: &str, new: &str) {
    for word in arguments {
        match word.split_once('=') {
            _ if word == old => *word = new.to_owned(),
            Some((option, value)) if option.starts_with('-') && value == old => *word = format!("{option}={new}"),
            _ => {}
        }
    }
}
