//! Answers a script's question with the next script.

use std::io::Write;
use std::path::Path;

use labrun_lab::model::Lang;
use labrun_lab::{locale, localized};
use labrun_launcher::LauncherError;
use labrun_launcher::folders::VIEW;
use labrun_launcher::plan::{Action, Command, Machine, Planner, Request, Stage, Stop};
use labrun_launcher::script::{self, Step};
use labrun_operation::launched;

use super::arguments::Parsed;
use super::needs;
use crate::globals::Color;
use crate::{CliError, Globals, exit, for_user, output};

/// Prints the messages for the user, and the script.
pub fn answer(request: Request, lang: Lang, input: &str) -> Result<u8, CliError> {
    let computer = request.computer.clone();
    let parsed = match &request.stage {
        Stage::Command(arguments) => Parsed::read(arguments, &computer),
        Stage::Finish(_) | Stage::Failure { .. } => Ok(None),
    };
    let mut globals = match &parsed {
        Ok(Some(parsed)) => parsed.cli.globals.clone(),
        _ => Globals::usual(lang),
    };
    let lang = *globals.lang.get_or_insert(lang);
    if globals.color == Color::Auto && computer.variable("NO_COLOR").is_some() {
        globals.color = Color::Never;
    }
    globals.json |= matches!(request.stage, Stage::Failure { is_json: true, .. });
    launched::set(computer.launched());
    locale::set(lang);
    globals.install();

    let mut planner = Planner::new(request, lang, Machine::observe(), Path::new(VIEW), input);
    let planned = parsed.map_err(Stop::from).and_then(|parsed| plan(&mut planner, parsed));
    match planned {
        Ok(()) => planner.notes.iter().for_each(|note| output::message!("{note}")),
        Err(Stop::Search(missing)) => planner.search(&missing),
        Err(Stop::Create(folders)) => planner.create(&folders, globals.json),
        Err(Stop::Refuse(error)) => refuse(&mut planner, error, &globals),
    }

    let text = script::render(&planner.steps, computer.system).or_else(|error| {
        planner.steps.clear();
        refuse(&mut planner, error, &globals);
        script::render(&planner.steps, computer.system)
    })?;
    // The script has the paths of the containers, so it must not pass through `output`.
    let written = std::io::stdout().write_all(text.as_bytes());
    written
        .map_err(|source| CliError::Io { what: localized!("записать в stdout", "write to stdout"), source })?;
    Ok(exit::OK)
}

/// Adds the steps of the planner's stage. `parsed` is `None` for a command line that only prints help or a mistake.
pub(super) fn plan(planner: &mut Planner, parsed: Option<Parsed>) -> Result<(), Stop> {
    let planned = match (planner.request().stage.clone(), parsed) {
        (Stage::Command(_), Some(parsed)) => {
            needs::find(planner, &parsed).and_then(|(command, action)| planner.plan(&command, action))
        }
        (Stage::Command(arguments), None) => {
            planner.plan(&Command { arguments, ..Command::default() }, Action::Once(Default::default()))
        }
        (Stage::Finish(keepers), _) => {
            planner.finish(&keepers);
            return Ok(());
        }
        (Stage::Failure { purpose, keepers, retry, .. }, _) => {
            let error = planner.failure(&purpose);
            if retry.is_some_and(|arguments| planner.retry_with_other_ports(&error, arguments)) {
                return Ok(());
            }
            planner.finish(&keepers);
            return Err(error.into());
        }
    };
    // A command that does not run starts nothing.
    planned.inspect_err(|_| planner.steps.clear())
}

fn refuse(planner: &mut Planner, error: LauncherError, globals: &Globals) {
    let error = CliError::from(error);
    if globals.json {
        for_user::keep_commands_on_stdout();
        planner.print(for_user::on_stdout(&error.json(globals).to_string()).into_owned());
    }
    planner.steps.push(Step::Exit(error.exit_code()));
    output::message!("{:?}", globals.shown(error));
}
