//! Rules for instructions of a Dockerfile that make the build fail.

use std::collections::HashSet;

use super::absent;
use super::accounts;
use super::contents::requirements;
use super::guessed;
use super::ignored;
use super::instructions;
use super::packages;
use super::pulled_first;
use super::suites;
use super::tools;
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::scripts::shell::{commands, is_conditional, pip};
use labrun_compose::base::{Base, name_and_tag};
use labrun_compose::folder::Folder;
use labrun_compose::kind::{Kind, last_part};
use labrun_compose::origin::below;
use labrun_compose::project::builds::{self, Build};
use labrun_compose::project::{Copy, Dockerfile, Service, Step, read_dockerfile, within_project};
use labrun_compose::runs::image;
use labrun_compose::submission::Submission;

/// The usual folders and endings of what the build of an application makes.
const BUILD_OUTPUTS: [&str; 9] = ["target", "build", "dist", "bin", "out", "publish", "next", "jar", "war"];

/// Why something fails.
pub(crate) struct Failure {
    pub reason: String,
    pub help: String,
    /// Whether it fails everywhere. Otherwise that is only likely.
    pub is_certain: bool,
}

impl Failure {
    pub fn new(reason: String, help: String) -> Self {
        Self { reason, help, is_certain: true }
    }

    pub fn certain_if(self, is_certain: bool) -> Self {
        Self { is_certain: self.is_certain && is_certain, ..self }
    }
}

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let (mut findings, mut judged) = (Vec::new(), HashSet::new());
    for service in &submission.project.services {
        let Some(built) =
            image(&submission.project, service).filter(|built| judged.insert((&built.path, &built.target)))
        else {
            continue;
        };
        findings.extend(instructions::broken_list(submission, service, built));
        findings.extend(instructions::operator_in_list(submission, service, built));
        findings.extend(instructions::late_argument(submission, built));
        findings.extend(tools::saved_error(submission, built));
        if guessed::is_published(submission, service) && !super::registry::may_be_unpublished(submission, service) {
            continue;
        }
        let is_built = !guessed::is_published(submission, service) && !pulled_first::may_be_pulled(submission, service);
        let failures = failures(submission, service, built).into_iter();
        findings.extend(failures.map(|(step, failure)| finding(submission, step, failure.certain_if(is_built))));
    }
    for service in &submission.project.services {
        for build in documented(submission, service)
            .into_iter()
            .filter(|build| judged.insert((&build.built.path, &build.built.target)))
        {
            let (dockerfile, context) = (Some(build.built.path.clone()), Some(build.context.clone()));
            let service = Service { dockerfile, context, is_image_assumed: true, ..service.clone() };
            // A registry can have the image, too.
            let failures = failures(submission, &service, &build.built).into_iter();
            findings.extend(failures.map(|(step, failure)| finding(submission, step, failure.certain_if(false))));
        }
    }
    findings.extend(pulled_first::judge(submission));
    findings.extend(by_hand(submission, &judged.into_iter().map(|(path, _)| path).collect()));
    findings
}

/// The builds in the instructions that make the image of a service, or the base of that image.
pub(crate) fn documented<'a>(submission: &'a Submission, service: &Service) -> Vec<&'a Build> {
    let of = |image: Option<&str>| builds::of(&submission.project.builds, image?);
    let own = of(service.image.as_deref().filter(|_| service.dockerfile.is_none()));
    let built = own.map(|build| &build.built).or(image(&submission.project, service));
    own.into_iter().chain(of(built.and_then(|built| built.base.as_deref()))).collect()
}

fn failures<'a>(submission: &'a Submission, service: &Service, built: &'a Dockerfile) -> Vec<(&'a Step, Failure)> {
    let mut failures: Vec<_> = invalid(built).into_iter().collect();
    failures.extend(instructions::unknown_stage(built));
    failures.extend(instructions::unknown_target(submission, service, built));
    for stage in built.sources.iter().chain([built]) {
        failures.extend(missing_sources(submission, service, stage));
        let context = service.context.as_deref();
        let hidden = context.and_then(|context| ignored::failure(stage, &submission.folder, context));
        failures.extend(hidden.map(|(step, failure)| (step, failure.certain_if(!service.is_image_assumed))));
        failures.extend(packages::failures(stage, &|name| requirements(submission, service, stage, name)));
        let archived =
            suites::archived(stage).filter(|(step, _)| failures.iter().all(|(other, _)| other.at != step.at));
        failures.extend(archived);
        failures.extend(suites::without_key(stage));
        // A missing user fails in every instruction that names it.
        let of_user = accounts::missing_user(stage)
            .or_else(|| accounts::failure(stage))
            .or_else(|| accounts::unknown_user(stage))
            .or_else(|| accounts::never_created(stage));
        failures.extend(first_per_step([of_user, accounts::without_rights(stage), accounts::taken_number(stage)]));
        failures.extend(super::dnf::failure(stage));
        failures.extend(instructions::failures(stage));
        failures.extend(instructions::without_shell(stage));
        failures.extend(instructions::out_of_scope(submission, stage));
        failures.extend(tools::failures(stage, &submission.folder, context.unwrap_or(".")));
        failures.extend(first_per_step([
            early_list(stage),
            early_use(stage),
            not_executable(submission, service, stage),
            absent::failure(stage),
        ]));
    }
    failures
}

/// The results of rules that can find the same mistake in an instruction, or separate mistakes in several.
fn first_per_step<const N: usize>(found: [Option<(&Step, Failure)>; N]) -> impl Iterator<Item = (&Step, Failure)> {
    let mut lines = HashSet::new();
    found.into_iter().flatten().filter(move |(step, _)| lines.insert(step.at.line))
}

fn finding(submission: &Submission, step: &Step, Failure { reason, help, is_certain }: Failure) -> Diagnostic {
    let message = match is_certain {
        true => localized!("образ не собирается: {reason}", "the image cannot be built: {reason}"),
        false => localized!("образ, вероятно, не соберётся: {reason}", "the image probably cannot be built: {reason}"),
    };
    Diagnostic::error(Code::CannotStart, message).warning_if(!is_certain).within(submission, &step.at).advice(help)
}

/// Checks the Dockerfiles that no service is known to use, if the compose file is unreadable or needs an image that the
/// user builds.
fn by_hand(submission: &Submission, judged: &HashSet<&String>) -> Vec<Diagnostic> {
    let services = &submission.project.services;
    let is_local = |image: &str| {
        let (name, _) = name_and_tag(image);
        let is_in_registry =
            name.split_once('/').is_some_and(|(first, _)| !first.contains(':') && first != "localhost");
        Base::of(image).is_none()
            && name != "zookeeper"
            && (!is_in_registry || submission.folder.explains(&["docker build", name]))
    };
    let needs_build = |service: &Service| {
        service.kind != Kind::Other
            && service.dockerfile.is_none()
            && documented(submission, service).is_empty()
            && service.image.as_deref().is_some_and(is_local)
    };
    let is_unreadable = match submission.compose {
        Some(_) => services.is_empty() && submission.project.inactive.is_empty(),
        None => !submission.broken.is_empty(),
    };
    if !is_unreadable && !services.iter().any(needs_build) {
        return Vec::new();
    }
    let used: HashSet<_> =
        services.iter().chain(&submission.project.inactive).filter_map(|service| service.dockerfile.as_ref()).collect();
    let files = submission.files().filter(|file| {
        let is_of_cluster = ["patroni", "etcd", "haproxy"].iter().any(|name| file.text.contains(name));
        last_part(&file.name).contains("dockerfile")
            && submission.folder.seen_from_home(&file.name).matches('/').count() < 2
            && is_of_cluster
            && !used.contains(&file.name)
            && !judged.contains(&file.name)
            && !builds::is_for_other_use(submission.folder.seen_from_home(&file.name))
    });
    let mut findings = Vec::new();
    for file in files {
        let built = read_dockerfile(file, &Default::default(), None);
        let failures = packages::failures(&built, &|_| None).into_iter().chain(accounts::failure(&built));
        let failures = failures.chain(in_no_context(submission, &built));
        findings.extend(failures.map(|(step, failure)| finding(submission, step, failure.certain_if(false))));
    }
    findings
}

/// Reports the sources that are neither in the folder of a Dockerfile nor in the project's, if one of these has others.
fn in_no_context<'a>(submission: &Submission, built: &'a Dockerfile) -> Vec<(&'a Step, Failure)> {
    let (folder, own) = (&submission.folder, built.path.rsplit_once('/').map_or(".", |(own, _)| own));
    let home = folder.at_home(".");
    let paths = |copy: &Copy| [own, &home, "."].map(|context| within_project(&format!("{context}/{}", copy.source)));
    let mut copies = built.copies.iter().take(100);
    if !copies.any(|copy| paths(copy).iter().any(|path| folder.exists(path) == Some(true))) {
        return Vec::new();
    }
    let failure = |copy: &Copy| {
        let name = copy.source.trim_end_matches('/').rsplit('/').next()?;
        if paths(copy).iter().any(|path| folder.exists(path) != Some(false) || folder.has_template(path))
            || folder.explains(&[name])
        {
            return None;
        }
        let reason = localized!("в проекте нет {}", "the project has no {}", copy.source);
        let help = localized!("добавьте файл или исправьте путь", "add the file, or correct the path");
        Some((built.stage.steps.iter().find(|step| step.at == copy.at)?, Failure::new(reason, help)))
    };
    built.copies.iter().take(100).filter_map(failure).take(5).collect()
}

fn invalid(built: &Dockerfile) -> Option<(&Step, Failure)> {
    let first = built.stage.steps.iter().find(|step| step.keyword != "ARG").filter(|_| built.base.is_none());
    let (step, reason, help) = match built.invalid.first() {
        Some(step) => (
            step,
            localized!("`{}` — не инструкция", "`{}` is not an instruction", step.keyword),
            localized!(
                "исправьте её или допишите `\\` в конец предыдущей строки",
                "correct it, or add `\\` to the end of the line before it"
            ),
        ),
        None => (
            first?,
            localized!("нет `FROM`", "there is no `FROM`"),
            localized!("начните файл с `FROM`", "start the file with `FROM`"),
        ),
    };
    Some((step, Failure::new(reason, help)))
}

fn missing_sources<'a>(submission: &Submission, service: &Service, built: &'a Dockerfile) -> Vec<(&'a Step, Failure)> {
    let is_known = !service.is_image_assumed
        || submission
            .project
            .builds
            .iter()
            .any(|build| build.built.path == built.path && service.context.as_ref() == Some(&build.context));
    let Some(context) = service.context.as_ref().filter(|_| is_known) else {
        let failures = in_no_context(submission, built).into_iter().filter(|_| service.is_image_assumed);
        return failures.map(|(step, failure)| (step, failure.certain_if(false))).collect();
    };
    let folder = &submission.folder;
    let is_node = submission.runs_node(&service.name) || service.kind == Kind::Patroni;
    let failure = |copy: &Copy| {
        // The context is the root for the builder, so `..` leads nowhere.
        let path =
            within_project(&format!("{context}/{}", copy.source.trim_matches(['"', '\'']).trim_start_matches("../")));
        // A pattern may match nothing, but its folder must exist.
        let fixed = path.find(['*', '?']).map_or(Some(path.as_str()), |end| Some(path[..end].rsplit_once('/')?.0))?;
        // The script that builds an image can first collect its files.
        if service.is_image_assumed && (!folder.lacks(fixed) || folder.explains(&["cp ", fixed.rsplit('/').next()?])) {
            return None;
        }
        if let Some(failure) = misplaced(submission, service, built, copy, &path) {
            return Some((built.stage.steps.iter().find(|step| step.at == copy.at)?, failure));
        }
        let is_certain = is_node && !service.is_image_assumed && folder.lacks(&path);
        // The files of an application are often built first.
        let name = fixed.rsplit('/').next().unwrap_or(fixed);
        let tools = ["mvn", "gradle", "run build", "publish", "go build"];
        let is_prepared = || {
            // A build makes no source files.
            let is_output = !is_node
                && (!folder.lacks(fixed) || copy.source.split(['/', '.']).any(|part| BUILD_OUTPUTS.contains(&part)));
            // A script or Makefile that builds them is the way to start the project.
            let mut scripts = folder
                .texts
                .values()
                .filter(|file| !file.name.ends_with(".md") && !folder.seen_from_home(&file.name).contains('/'));
            let is_documented = || tools.iter().any(|tool| folder.explains(&[tool]));
            (is_output && is_documented() && scripts.any(|file| tools.iter().any(|tool| file.text.contains(tool))))
                || (folder.documents(name) && (is_output && is_documented() || is_asked_for(folder, fixed)))
                || folder.is_written(fixed)
                || folder.explains(&[name, "keygen"])
        };
        if !is_certain && (folder.exists(fixed) != Some(false) || is_prepared()) {
            return None;
        }
        let reason = localized!("в контексте сборки нет {}", "the build context has no {}", copy.source);
        let help = match !is_node && tools.iter().any(|tool| folder.documents(tool)) {
            true => localized!(
                "сначала соберите приложение, как сказано в README, или собирайте его в Dockerfile",
                "first build the application as the README says, or build it in the Dockerfile"
            ),
            false if copy.source.starts_with("../") => localized!(
                "сборка не видит ничего выше `{context}`: перенесите файл туда или расширьте `context`",
                "the build sees nothing above `{context}`: move the file there, or widen `context`"
            ),
            false => localized!(
                "добавьте файл или исправьте путь; он отсчитывается от `{context}`",
                "add the file, or correct the path; it is relative to `{context}`"
            ),
        };
        Some((
            built.stage.steps.iter().find(|step| step.at == copy.at)?,
            Failure::new(reason, help).certain_if(is_certain && !is_asked_for(folder, fixed)),
        ))
    };
    // The words of a comment are no sources that the author meant.
    let has_comment = |copy: &Copy| built.copies.iter().take(100).any(|one| one.at == copy.at && one.source == "#");
    built.copies.iter().take(100).filter(|copy| !has_comment(copy)).filter_map(failure).take(20).collect()
}

/// Whether the instructions make the user create a file, and do not only mention it.
fn is_asked_for(folder: &Folder, path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    let verbs = ["reate", "enerate", "opy", "ownload", "lace ", "ut ", "озда", "копир", "генер", "mkdir", "clone"];
    let mut steps = verbs.iter().chain(&["wget ", "curl "]);
    folder.has_template(path) || folder.is_written(path) || steps.any(|step| folder.explains(&[step, name]))
}

/// Reports a source that the project has, but whose path starts at another folder than the context, so that nothing
/// creates it first. `path` is where the builder looks for it.
fn misplaced(
    submission: &Submission,
    service: &Service,
    built: &Dockerfile,
    copy: &Copy,
    path: &str,
) -> Option<Failure> {
    let (folder, source) = (&submission.folder, within_project(&copy.source));
    if service.is_image_assumed || source.starts_with(['.', '/']) || !folder.lacks(path) {
        return None;
    }
    let own = built.path.rsplit_once('/').map_or(".", |(own, _)| own);
    let places = [own, &folder.at_home("."), "."].map(|start| within_project(&format!("{start}/{source}")));
    let (found, meant) = places
        .iter()
        .find_map(|place| Some((place, service.in_context(place).filter(|_| folder.exists(place) == Some(true))?)))?;
    let first = source.split('/').next()?;
    if ["cp ", "rsync ", "ln "].iter().any(|program| folder.explains(&[program, first])) {
        return None;
    }
    let context = service.context.as_deref()?;
    Some(Failure::new(
        localized!("в контексте сборки нет {}", "the build context has no {}", copy.source),
        localized!(
            "путь отсчитывается от `{context}`: для {found} напишите `{meant}`",
            "the path is relative to `{context}`: for {found}, write `{meant}`"
        ),
    ))
}

/// Reports a list of Python packages that is installed before it is copied.
fn early_list(built: &Dockerfile) -> Option<(&Step, Failure)> {
    let steps = &built.stage.steps;
    let place = steps.iter().position(|step| step.text.contains("requirements"))?;
    let step = &steps[place];
    let installs = commands(&step.text).any(|words| pip(&words).is_some() && words.contains(&"-r"));
    let has_files = steps[..place].iter().any(|step| ["COPY", "ADD"].contains(&step.keyword.as_str()));
    let is_plain = built.base.as_deref().and_then(Base::of).is_some()
        && !["--mount", "git ", "://", ">"].iter().any(|part| step.text.contains(part));
    (installs && is_plain && !has_files).then(|| {
        let reason = localized!("списка пакетов ещё нет в образе", "the list of packages is not in the image yet");
        let help = localized!("скопируйте его через `COPY` до этой команды", "copy it with `COPY` before this command");
        (step, Failure::new(reason, help))
    })
}

/// Reports a command that needs a file which only a later instruction copies.
fn early_use(built: &Dockerfile) -> Option<(&Step, Failure)> {
    let steps = &built.stage.steps[..built.stage.steps.len().min(200)];
    built.copies.iter().take(100).find_map(|copy| {
        let name = copy.target.rsplit('/').next().filter(|name| name.contains('.'))?;
        let (place, step) = steps.iter().enumerate().find(|(_, step)| step.text.contains(name))?;
        let first = commands(&step.text).find(|words| words.iter().any(|word| word.contains(name)))?;
        let reads = (pip(&first).is_some() || ["chmod", "chown", "dos2unix"].contains(first.first()?))
            && first.contains(&copy.target.as_str());
        let has_folder = steps[..place].iter().any(|step| {
            let mut copies = built.copies.iter().take(100).filter(|other| other.at == step.at);
            step.is_other_source() || copies.any(|other| below(&copy.target, &other.target).is_some())
        });
        let is_plain = built.base.as_deref().and_then(Base::of).is_some()
            && !is_conditional(&step.text)
            && name != "docker-entrypoint.sh";
        (step.keyword == "RUN" && reads && is_plain && !has_folder).then(|| {
            let reason = localized!("{} ещё нет в образе", "{} is not in the image yet", copy.target);
            let help = localized!("поставьте его `COPY` перед этой командой", "put its `COPY` before this command");
            (step, Failure::new(reason, help).certain_if(false))
        })
    })
}

/// Reports a script that the build runs, although nobody may execute it. Windows has no such mode.
fn not_executable<'a>(
    submission: &Submission,
    service: &Service,
    built: &'a Dockerfile,
) -> Option<(&'a Step, Failure)> {
    let context = service.context.as_ref()?;
    let steps = built.stage.steps.iter().take_while(|step| !step.text.contains("chmod"));
    steps.filter(|step| step.keyword == "RUN").find_map(|step| {
        let mut names = commands(&step.text).filter_map(|words| Some(words.first()?.rsplit_once('/')?.1));
        let path = names
            .find_map(|name| submission.folder.not_executable.get(&within_project(&format!("{context}/{name}"))))?;
        let reason = localized!("у {path} нет права на выполнение", "{path} is not executable");
        Some((
            step,
            Failure::new(reason, localized!("выполните `chmod +x {path}`", "run `chmod +x {path}`")).certain_if(false),
        ))
    })
}
