//! The commands with which a project's instructions start it, and the rules for those that cannot run.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::Arc;

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic, File};
use crate::lab::localized;
use crate::scripts::shell::split_at_word;
use labrun_compose::base::name_and_tag;
use labrun_compose::compose_lines::{self, ComposeLine};
use labrun_compose::files::is_yaml;
use labrun_compose::folder::Folder;
use labrun_compose::project::{COMPOSE_NAMES, within_project};
use labrun_compose::submission::Submission;

/// The most commands that are read.
const MAX_COMMANDS: usize = 200;

/// A command of Compose, or `docker stack deploy`.
pub(crate) struct Command {
    /// The README, script or comment that has it.
    pub guide: Arc<File>,
    pub span: Range<usize>,
    /// Its compose files: their paths in the project, or as written if the project does not have them.
    pub files: Vec<String>,
    /// Whether it starts the services.
    pub starts: bool,
    /// The file after `--env-file`, in the same form as the compose files.
    pub env_file: Option<String>,
    /// The folder after `--project-directory`.
    pub directory: Option<String>,
    /// The profiles that it selects.
    pub profiles: Vec<String>,
    /// The words after `up`, among which are the services that it selects.
    pub arguments: Vec<String>,
}

/// The commands that start the project with its compose file.
pub(crate) fn own_commands(submission: &Submission) -> Vec<Command> {
    let Some(own) = &submission.compose else { return Vec::new() };
    let is_usual = COMPOSE_NAMES.contains(&submission.folder.seen_from_home(&own.name));
    let mut all = commands(&submission.folder, submission.compose_trees.iter().map(|(file, _)| file));
    all.retain(|one| one.starts && (one.files.contains(&own.name) || one.files.is_empty() && is_usual));
    // A command without one of the project's override files starts another variant.
    let parts = submission.compose_trees.iter().map(|(file, _)| &file.name).filter(|name| **name != own.name);
    let overrides: Vec<_> = parts.take(10).filter(|name| all.iter().any(|one| one.files.contains(name))).collect();
    all.retain(|one| overrides.iter().all(|name| one.files.contains(name)));
    all
}

/// The commands in the READMEs and scripts, and in the comments of these files.
pub(crate) fn commands<'a>(folder: &'a Folder, files: impl Iterator<Item = &'a Arc<File>>) -> Vec<Command> {
    let comments: Vec<_> = files.filter(|file| is_yaml(&file.name)).flat_map(compose_lines::of).collect();
    let mut lines: Vec<_> = folder.compose_lines().iter().chain(&comments).collect();
    lines.sort_by_cached_key(|line| (line.file.name.matches('/').count(), &line.file.name));
    lines.into_iter().flat_map(|line| commands_in(folder, line)).take(MAX_COMMANDS).collect()
}

fn commands_in(folder: &Folder, ComposeLine { file: guide, span }: &ComposeLine) -> Vec<Command> {
    // The locations stay the same.
    let text = guide.text[span.clone()].replace("\\\r\n", "   ").replace("\\\n", "  ");
    let own = guide.name.rsplit_once('/').map_or(".", |(own, _)| own);
    let located = |path: &str| {
        // A variable at the start of a path has the folder of the script, or one above it.
        let rest = path.split_once('/').filter(|(first, _)| first.starts_with('$')).map(|(_, rest)| rest);
        let above = own.rmatch_indices('/').map(|(end, _)| &own[..end]).filter(|_| rest.is_some());
        let starts = [own].into_iter().chain(above).chain(["."]);
        let mut places = starts.map(|from| within_project(&format!("{from}/{}", rest.unwrap_or(path))));
        // A README can go to the folder of the compose file, or start above the project's folder.
        let name = path.rsplit('/').next().filter(|name| folder.exists(name) == Some(true));
        places.find(|place| folder.exists(place) == Some(true)).unwrap_or_else(|| name.unwrap_or(path).to_owned())
    };
    let mut next = span.start;
    let command = |part: &str| {
        let span = next..next + part.trim_end_matches(['\n', '\r', '&', ';', '|', '`', ' ']).len();
        next += part.len();
        let words: Vec<_> = part
            .split(|c: char| c.is_whitespace() || c == '=')
            .map(|word| word.trim_matches(['"', '\'', '`', ';']))
            .filter(|word| !word.is_empty())
            .collect();
        let is_option = |word: &str| ["-f", "--file", "-c", "--compose-file"].contains(&word);
        let named = words.windows(2).filter(|pair| is_option(pair[0]) && is_yaml(pair[1]));
        let files: Vec<_> = named.take(10).map(|pair| located(pair[1])).collect();
        let has_program =
            words.iter().any(|word| *word == "stack" || word.ends_with("compose") || word.ends_with("COMPOSE)"));
        let values =
            |names: &'static [&str]| words.windows(2).filter(|pair| names.contains(&pair[0])).map(|pair| pair[1]);
        let env_file = values(&["--env-file"]).next_back().map(located);
        // A variable here usually has the root of the repository.
        let directory = values(&["--project-directory"]).next().map(|path| match path.starts_with('$') {
            true => within_project(path.split_once('/').map_or(".", |(_, rest)| rest)),
            false => within_project(path),
        });
        let profiles = values(&["--profile", "COMPOSE_PROFILES"]).flat_map(|list| list.split(','));
        let profiles = profiles.take(10).map(str::to_owned).collect();
        let starts = has_program && words.iter().any(|word| ["up", "deploy"].contains(word));
        let arguments = words.iter().skip_while(|word| **word != "up").skip(1).take_while(|word| **word != "#");
        let arguments = arguments.take(100).map(|word| (*word).to_owned()).collect();
        // A variable can have the program, or only the options.
        (starts || files.len() > 1 || directory.is_some()).then(|| Command {
            guide: Arc::clone(guide),
            span,
            files,
            starts,
            env_file,
            directory,
            profiles,
            arguments,
        })
    };
    text.split_inclusive(['\n', '&', ';', '|', '`']).filter_map(command).take(MAX_COMMANDS).collect()
}

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let commands = commands(&submission.folder, std::iter::empty());
    let findings = [
        missing_file(submission, &commands),
        not_executable(submission, &commands),
        no_dockerfile(submission),
        no_context(submission),
    ];
    findings.into_iter().flatten().collect()
}

/// Reports a README whose commands all name a compose file that the project does not have.
fn missing_file(submission: &Submission, commands: &[Command]) -> Option<Diagnostic> {
    let is_missing = |path: &&String| is_missing(submission, path);
    let readme = submission.folder.readme()?;
    let starts = commands.iter().filter(|command| command.starts && command.guide.name == readme.name).take(20);
    let starts = starts.filter(|command| command.files.iter().all(|path| !path.contains("test")));
    let missing: Option<Vec<_>> = starts.map(|one| Some((one, one.files.iter().find(is_missing)?))).collect();
    let (command, path) = *missing?.first()?;
    let message = localized!(
        "команда запуска не сработает: в проекте нет файла {path}",
        "the start command fails: the project has no file {path}"
    );
    let help = localized!("исправьте имя или добавьте файл", "correct the name, or add the file");
    Some(Diagnostic::warning(Code::NotProvided, message).on(&command.guide, command.span.clone()).advice(help))
}

/// Reports a script that starts the project or precedes its start, and that the README runs as a program although nobody
/// may execute it.
fn not_executable(submission: &Submission, commands: &[Command]) -> Option<Diagnostic> {
    let folder = &submission.folder;
    let readme = folder.readme()?;
    let beside = readme.name.trim_end_matches(|c| c != '/');
    let is_other = |path: &String| submission.other_compose_files.iter().any(|file| file.name == *path);
    let starts_project =
        |command: &&Command| command.starts && (command.files.is_empty() || !command.files.iter().all(is_other));
    let scripts = commands.iter().filter(starts_project).map(|command| &command.guide.name);
    let first_start = commands.iter().find(|command| command.starts && command.guide.name == readme.name);
    let steps = first_start.map_or("", |command| &readme.text[..command.span.start]).lines();
    let called = steps.filter_map(|line| line.strip_prefix("./")?.split_whitespace().next());
    let earlier = called.filter_map(|path| folder.not_executable.get(&format!("{beside}{path}")));
    let mut scripts =
        scripts.chain(earlier).filter(|path| path.ends_with(".sh") && folder.not_executable.contains(*path)).take(20);
    let (path, start) = scripts.find_map(|path| {
        let path = path.strip_prefix(beside)?;
        let call = format!("./{path}");
        let is_program = |at: &usize| readme.text[..*at].trim_end_matches([' ', '$']).ends_with(['\n', '`']);
        Some((path, readme.text.match_indices(&call).map(|(at, _)| at).find(is_program)?))
    })?;
    let message = localized!(
        "README запускает {path}, но у него нет права на выполнение",
        "the README runs {path}, but it is not executable"
    );
    let help = localized!("выполните `chmod +x {path}`", "run `chmod +x {path}`");
    (!readme.text.contains("chmod"))
        .then(|| Diagnostic::warning(Code::NotProvided, message).on(readme, start..start + path.len() + 2).advice(help))
}

/// Reports a README that builds the image of a service from a Dockerfile that the project does not have.
fn no_dockerfile(submission: &Submission) -> Option<Diagnostic> {
    let readme = submission.folder.readme()?;
    // Compose builds an image for all services that use it. A guessed Dockerfile still needs the README's command.
    let unbuilt =
        submission.project.services.iter().filter(|service| service.dockerfile.is_none() || service.is_image_assumed);
    let images: HashSet<_> = unbuilt.filter_map(|service| service.image.as_deref()).map(name_and_tag).collect();
    let mut builds = readme.text.lines().filter(|line| line.contains("docker build ")).take(20);
    let (line, path) = builds.find_map(|line| {
        let words: Vec<_> = line.split([' ', '=', '`']).collect();
        let value = |names: [&str; 2]| words.windows(2).find(|pair| names.contains(&pair[0])).map(|pair| pair[1]);
        // Without `-f`, the context can be a repository, or one that the README clones first.
        let is_local =
            !line.contains(['\\', '<']) && !line.contains("://") && readme.text.matches("git clone").count() < 2;
        let default = (is_local && !["zalando/", "patroni/patroni"].iter().any(|name| readme.text.contains(name)))
            .then_some("Dockerfile");
        let path = value(["-f", "--file"]).or(default).filter(|path| is_missing(submission, &within_project(path)))?;
        images.contains(&name_and_tag(value(["-t", "--tag"])?)).then_some((line, path))
    })?;
    let message = localized!(
        "команда сборки не сработает: в проекте нет файла {path}",
        "the build command fails: the project has no file {path}"
    );
    let help = localized!("исправьте путь или добавьте файл", "correct the path, or add the file");
    let start = readme.text.find(line)?;
    Some(Diagnostic::warning(Code::NotProvided, message).on(readme, start..start + line.len()).advice(help))
}

/// Reports a README that builds the image of a service without the `.` at the end of the command.
fn no_context(submission: &Submission) -> Option<Diagnostic> {
    let readme = submission.folder.readme()?;
    let unbuilt = submission.project.services.iter().filter(|service| service.build.is_none());
    let images: HashSet<_> = unbuilt.filter_map(|service| service.image.as_deref()).map(name_and_tag).collect();
    let line = readme.text.lines().map(str::trim).find(|line| {
        line.strip_prefix("docker build -t ").is_some_and(|image| images.contains(&name_and_tag(image)))
    })?;
    let message =
        localized!("команда сборки не сработает: в ней нет папки", "the build command fails: it has no folder");
    let help = localized!("допишите папку с Dockerfile, например `.`", "add the folder of the Dockerfile, such as `.`");
    let start = split_at_word(&readme.text, line).0.len();
    Some(Diagnostic::warning(Code::NotProvided, message).on(readme, start..start + line.len()).advice(help))
}

/// Whether no folder has a file with this name. A README can change the folder before a command.
fn is_missing(submission: &Submission, path: &str) -> bool {
    let name = path.rsplit('/').next();
    submission.folder.lacks(path) && submission.files().all(|file| file.name.rsplit('/').next() != name)
}
