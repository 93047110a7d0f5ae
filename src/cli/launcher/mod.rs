//! `labrun-launcher`, the first program of every container that the scripts `labrun` and `labrun.cmd` start.

mod arguments;
mod needs;
mod planning;
#[cfg(test)]
mod tests;

use std::io::{self, Read};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::ExitCode;

use labrun_lab::model::Lang;
use labrun_lab::{locale, localized, text};
use labrun_launcher::call::{Call, Work};
use labrun_launcher::computer::Environment;
use labrun_launcher::inside::{account, client, keeper, relay};
use labrun_launcher::plan::Request;
use labrun_launcher::{LauncherError, PROGRAM, equipment, sources, word};

use super::{CliError, Globals, exit, output};

/// The exit code that makes the script build the image again.
const OUTDATED: u8 = 75;

/// The commands that do not compare the sources with the image, which takes seconds in a shared folder. A shell's completion
/// must not start a build, and a deployment keeps running on the image that it was deployed with.
const WITHOUT_BUILD: [&str; 15] = [
    "config", "destroy", "exec", "fault", "faults", "heal", "kill", "logs", "names", "restart", "sql", "start",
    "status", "stop", "watch",
];

/// Whether this program was started under the launcher's name.
pub fn is_called() -> bool {
    std::env::args_os().next().is_some_and(|program| Path::new(&program).ends_with(PROGRAM))
}

/// Does the work that the arguments name, and returns the exit code.
pub fn main() -> ExitCode {
    let arguments = Vec::from_iter(std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()));
    let result = match arguments.split_first() {
        Some((first, rest)) if first == "plan" => first_call(rest.to_vec()),
        Some((first, [from, root])) if first == "record" => {
            let failed = LauncherError::failed(text!("составить список исходников", "list the sources"));
            sources::record(Path::new(from), Path::new(root)).map(|()| exit::OK).map_err(|error| failed(error).into())
        }
        _ => match arguments.first().and_then(|first| word::decode(first)) {
            Some(call) => later_call(call),
            None => Err(CliError::Io {
                what: localized!("прочитать аргументы", "read the arguments"),
                source: io::ErrorKind::InvalidInput.into(),
            }),
        },
    };
    result.map_or_else(
        |error| {
            let globals = Globals::usual(locale::lang());
            globals.install();
            error.report(&globals)
        },
        ExitCode::from,
    )
}

/// The input has the launcher's containers, and the script's variables.
fn first_call(arguments: Vec<String>) -> Result<u8, CliError> {
    let input = read_input()?;
    let environment = Environment::parse(&input);
    let lang = if environment.get("LABRUN_HOST_LANG") == Some("ru") { Lang::Ru } else { Lang::En };
    let from = Path::new(sources::MOUNT);
    let refuse = |error: LauncherError| {
        locale::set(lang);
        CliError::from(error)
    };

    // An engine on another machine mounts an empty folder of that machine.
    if !from.join("labrun").exists() && !from.join("labrun.cmd").exists() {
        return Err(refuse(LauncherError::Unsupported {
            why: text!("Docker не видит папки этого компьютера", "Docker does not see the folders of this computer"),
            remedy: text!(
                "выберите Docker на этом компьютере: docker context use default",
                "select the Docker of this computer: docker context use default"
            ),
        }));
    }
    let accepts_any_image = arguments.first().is_some_and(|first| WITHOUT_BUILD.contains(&first.as_str()));
    if environment.get("LABRUN_HOST_MAY_BUILD") == Some("yes") && !accepts_any_image {
        let failed = LauncherError::failed(text!("прочитать исходники labrun", "read labrun's sources"));
        if sources::have_changed(from, Path::new("/")).map_err(failed).map_err(refuse)? {
            return Ok(OUTDATED);
        }
    }

    let containers = Vec::from_iter(input.lines().filter(|line| line.starts_with("container "))).join("\n");
    planning::answer(Request::first(&environment, arguments).map_err(refuse)?, lang, &containers)
}

fn later_call(Call { lang, work }: Call) -> Result<u8, CliError> {
    if let Work::Plan(request) = work {
        return planning::answer(*request, lang, &read_input()?);
    }
    locale::set(lang);
    let failed = LauncherError::failed(text!("подготовить контейнер", "prepare the container"));
    match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime.block_on(carry_out(work)),
        Err(error) => Err(failed(error).into()),
    }
}

async fn carry_out(work: Work) -> Result<u8, CliError> {
    let done = match work {
        Work::Plan(_) => Ok(()),
        Work::Enter { targets, joins_lists } => return Ok(client::enter(targets, joins_lists).await?),
        Work::IsUnused => return Ok(client::retire_if_unused().await?),
        Work::Keep(description) => keeper::keep(description).await,
        Work::Relay(ports) => relay::forward(&ports, None).await,
        Work::PrivateRelay { ports, uid } => relay::forward(&ports, Some(uid)).await,
        Work::Run { invocation, user } => account::create(&user)
            .and_then(|()| account::command(&invocation, &user, account::own_variables()))
            .and_then(|mut command| Err(command.exec())),
        Work::AddPackages { image, packages } => {
            let names = Vec::from_iter(packages.iter().map(String::as_str)).join(", ");
            let note = localized!(
                "В образ добавляются пакеты, которые нужны лабораторной: {names}. Это займёт до нескольких минут.",
                "Adding the packages that the lab needs to the image: {names}. This can take a few minutes."
            );
            output::message!("{note}");
            output::print(&equipment::dockerfile(&image, &sources::image_id(Path::new("/")), &packages))?;
            Ok(())
        }
        Work::Print(line) => return output::line(&line).map(|()| exit::OK),
    };
    done.map_err(LauncherError::failed(text!("подготовить контейнер", "prepare the container")))?;
    Ok(exit::OK)
}

fn read_input() -> Result<String, CliError> {
    let mut bytes = Vec::new();
    let read = io::stdin().read_to_end(&mut bytes);
    read.map_err(|source| CliError::Io { what: localized!("прочитать stdin", "read stdin"), source })?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
