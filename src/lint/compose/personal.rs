//! Rules for paths that only the computer of a project's author has.

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::kind::Kind;
use labrun_compose::origin::{below, mount};
use labrun_compose::project::{Service, Volume, is_open};
use labrun_compose::submission::Submission;

/// The most services, and mounts of each, that are looked at.
const MAX_JUDGED: usize = 50;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let services = submission.project.services.iter().take(MAX_JUDGED);
    let finding = |service| [context, source, env_file].map(|rule| rule(submission, service));
    services.flat_map(finding).flatten().collect()
}

/// Whether a path outside the project leads through a user's folder or a drive of Windows.
fn is_personal(path: &str) -> bool {
    let path = path.replace('\\', "/");
    let has_drive = path.get(1..3) == Some(":/") || path.starts_with("/mnt/c/");
    let folders = ["/home/", "/Users/", "/Desktop/", "/Downloads/", "/Documents/", "/Program Files"];
    has_drive
        || path.starts_with(['/', '~']) && folders.iter().any(|one| path.contains(one))
        || path.starts_with("../") && folders.iter().any(|one| path.contains(one))
}

/// Whether a path leaves a folder that is the root of a repository, for one that the instructions do not name.
fn is_in_other_repository(submission: &Submission, path: &str) -> bool {
    let folder = &submission.folder;
    let neighbour = path.split('/').find(|name| *name != "..").filter(|_| path.starts_with("../"));
    neighbour.is_some_and(|name| {
        [".git", ".github"].iter().any(|mark| folder.exists(mark) == Some(true)) && !folder.explains(&["clone", name])
    })
}

fn context(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let (at, context) = service.build.as_ref().zip(service.context.as_deref())?;
    let of_dockerfile = service.dockerfile.as_deref().and_then(|path| Some(path.rsplit_once('/')?.0));
    let is_outside =
        |path: &&str| path.starts_with('/') || is_personal(path) || is_in_other_repository(submission, path);
    let path = [context].into_iter().chain(of_dockerfile).find(is_outside)?;
    if is_open(path) || submission.folder.explains(&[path]) {
        return None;
    }
    let message = localized!(
        "образ собирается из папки {path} вне проекта, которой на других компьютерах, вероятно, нет",
        "the image is built from {path}, a folder outside the project that other computers probably lack"
    );
    let help = localized!(
        "перенесите файлы в проект и укажите в `build` относительный путь",
        "move the files into the project, and give `build` a relative path"
    );
    Some(Diagnostic::warning(Code::CannotStart, message).within(submission, at).advice(help))
}

/// The words of the command that are absolute paths.
fn command_paths(service: &Service) -> impl Iterator<Item = &String> {
    service.entrypoint.iter().flatten().chain(&service.command).filter(|word| word.starts_with('/')).take(MAX_JUDGED)
}

/// Whether a service starts with a script from outside the project, which can run any program.
pub(crate) fn runs_outside_script(submission: &Submission, service: &Service) -> bool {
    let is_outside = |volume: &Volume| {
        volume.is_path && volume.source.as_deref().is_some_and(|path| submission.folder.exists(path).is_none())
    };
    let mut scripts = command_paths(service).filter(|word| word.ends_with(".sh"));
    scripts.any(|word| mount(service, word).is_some_and(|(volume, _)| is_outside(volume)))
}

fn source(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let is_swarm = submission.surroundings.is_deployed && submission.folder.explains(&["stack deploy"]);
    // Compose creates an empty folder, which is enough for data. A swarm does not.
    let is_needed = |volume: &Volume| {
        let endings = [".yml", ".yaml", ".cfg", ".conf", ".ini", ".sh"];
        let is_run = |word: &String| word.contains('.') && below(word, &volume.target).is_some();
        is_swarm
            || endings.iter().any(|end| volume.target.ends_with(end))
            || command_paths(service).any(is_run)
            || service.kind == Kind::Haproxy && volume.target.trim_end_matches('/').ends_with("etc/haproxy")
    };
    let (volume, path) = service.volumes.iter().take(MAX_JUDGED).find_map(|volume| {
        let path = volume.source.as_deref().filter(|path| volume.is_path && is_personal(path) && !is_open(path))?;
        (is_needed(volume) && !submission.folder.explains(&[path])).then_some((volume, path))
    })?;
    let help = localized!(
        "держите файлы в проекте и подключайте их по относительному пути, а данные — в именованном томе",
        "keep files in the project and mount them by a relative path; keep data in a named volume"
    );
    Some(Diagnostic::warning(Code::CannotStart, needs(service, path)).within(submission, &volume.at).advice(help))
}

fn env_file(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let is_outside = |path: &&String| is_personal(path) && !is_open(path) && !submission.folder.explains(&[path]);
    let path = service.unread_env_files.iter().take(MAX_JUDGED).find(is_outside)?;
    let help = localized!(
        "перенесите файл в проект и укажите в `env_file` относительный путь",
        "move the file into the project, and give `env_file` a relative path"
    );
    let is_required = !submission.file(&service.at).text.contains("required: false");
    is_required.then(|| {
        Diagnostic::warning(Code::CannotStart, needs(service, path)).within(submission, &service.at).advice(help)
    })
}

fn needs(service: &Service, path: &str) -> String {
    localized!(
        "`{}` нужен путь {path} вне проекта, которого на других компьютерах, вероятно, нет",
        "`{}` needs {path}, a path outside the project that other computers probably lack",
        service.name
    )
}

#[cfg(test)]
mod tests {
    use crate::tests::cases::{COMPOSE, written};

    /// The messages about a project with this service.
    fn messages(service: &str) -> String {
        let dir = written("etcd", &[]);
        std::fs::write(dir.path().join(COMPOSE), format!("services:\n  a: {service}\n")).unwrap();
        std::fs::write(dir.path().join("README.md"), "`docker compose --profile seed up`\n").unwrap();
        let found = crate::lint_project(dir.path(), &[], &|_| Default::default()).unwrap();
        found.findings.into_iter().map(|one| one.message).collect()
    }

    #[test]
    fn what_only_the_author_has_is_reported() {
        for (service, text, is_found) in [
            ("{build: /srv/app}", "outside the project", true),
            ("{build: ../../Users/ann/app}", "outside the project", true),
            ("{build: {context: ., dockerfile: ../../Users/ann/Dockerfile}}", "outside the project", true),
            ("{image: nginx, env_file: /home/ann/a.env}", "a path outside the project", true),
            (
                "{image: nginx, env_file: [{path: /home/ann/a.env, required: false}]}",
                "a path outside the project",
                false,
            ),
            ("{image: nginx, env_file: /etc/a.env}", "a path outside the project", false),
            ("{build: ../app}", "outside the project", false),
            ("{image: nginx, volumes: ['/home/ann/a.conf:/etc/a.conf']}", "outside the project", true),
            ("{image: nginx, volumes: ['/home/ann/logs:/logs']}", "outside the project", false),
            ("{image: db, command: /x/up.sh, volumes: ['/home/ann/x:/x']}", "has no", false),
            ("{build: gone, profiles: [seed]}\n  b: {image: nginx}", "cannot be built", true),
            ("{build: gone, profiles: [other]}\n  b: {image: nginx}", "cannot be built", false),
        ] {
            assert_eq!(messages(service).contains(text), is_found, "{service}");
        }
    }
}
