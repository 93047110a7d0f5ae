//! Rules for the order in which Compose gets images. It builds one only if it cannot pull it, and it builds all at once
//! (Compose specification, "Using build and image").

use std::collections::HashSet;

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::base::{Base, name_and_tag};
use labrun_compose::kind::{Kind, installs_patroni};
use labrun_compose::origin::mount;
use labrun_compose::project::{Dockerfile, Service, builds};
use labrun_compose::runs::image;
use labrun_compose::submission::Submission;

/// The most services that are looked at.
const MAX_JUDGED: usize = 100;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut judged = HashSet::new();
    let services = submission.project.services.iter().take(MAX_JUDGED);
    let services = services.filter(|service| service.build.is_some() && judged.insert(&service.dockerfile));
    let finding = |service: &Service| {
        let built = image(&submission.project, service)?;
        not_built(submission, service, built).or_else(|| early_base(submission, service, built))
    };
    services.filter_map(finding).collect()
}

/// The image that a start tries to pull, although the service can build it.
fn tried<'a>(submission: &Submission, service: &'a Service) -> Option<&'a str> {
    let name = service.image.as_deref().filter(|_| service.build.is_some())?;
    let is_built = || {
        [&["--build"][..], &["compose", " build"], &["COMPOSE", " build"], &["docker build", name]]
            .iter()
            .any(|texts| submission.folder.explains(texts))
            || submission.playbooks().any(|text| {
                text.contains("docker_compose")
                    && ["build: yes", "build: true", "build: always"].iter().any(|line| text.contains(line))
            })
    };
    (!matches!(service.pull_policy.as_deref(), Some("build" | "never")) && !is_built()).then_some(name)
}

/// Whether a registry may have the image of a service, so that a start would not build it.
pub(crate) fn may_be_pulled(submission: &Submission, service: &Service) -> bool {
    service.image.as_deref().is_some_and(|name| !builds::is_own_image(name) || is_official(name))
        && tried(submission, service).is_some()
}

/// Whether Docker Hub has an official image with this name and tag.
fn is_official(image: &str) -> bool {
    let is_usual = |part: &str| {
        let word = part.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.');
        ["", "latest", "lts", "alpine", "bullseye", "bookworm", "trixie"].contains(&word)
    };
    let (name, tag) = name_and_tag(image);
    // `1.0` is the author's own number.
    let has_version = Base::of(image).and_then(|base| base.version()).is_none_or(|(major, minor)| match name {
        "postgres" => major >= 9,
        _ => major >= 2 && minor.is_some(),
    });
    ["postgres", "haproxy"].contains(&name) && tag.split('-').all(is_usual) && has_version
}

/// Reports a build that a start skips, because it has the name of an official image.
fn not_built(submission: &Submission, service: &Service, built: &Dockerfile) -> Option<Diagnostic> {
    service.image.as_deref().filter(|name| is_official(name))?;
    let (name, path) = (tried(submission, service)?, &built.path);
    let runs = || built.stage.runs.iter().map(|(run, _)| run);
    let is_checked = |program: &&str| {
        service.healthcheck.iter().flat_map(|(words, _)| words).any(|word| word.contains(*program))
            && runs().any(|run| run.contains(*program))
    };
    let mut copies = built.copies.iter().filter(|copy| mount(service, &copy.target).is_none());
    let lacking = match service.kind {
        Kind::Patroni if runs().any(|run| installs_patroni(run)) => "Patroni",
        _ => ["curl", "socat"].into_iter().find(is_checked).or_else(|| Some(&copies.next()?.source))?,
    };
    let message = localized!(
        "`{}`, вероятно, не заработает: Compose скачает официальный образ `{name}`, где нет {lacking}, и не соберёт {path}",
        "`{}` probably does not work: Compose pulls the official image `{name}`, which has no {lacking}, and does not build {path}",
        service.name
    );
    let help =
        localized!("удалите `image` или дайте образу своё имя", "remove `image`, or give the image its own name");
    Some(Diagnostic::warning(Code::CannotStart, message).within(submission, &service.at).advice(help))
}

/// Reports a base that another service builds at the same time.
fn early_base(submission: &Submission, service: &Service, built: &Dockerfile) -> Option<Diagnostic> {
    let base = built.base.as_deref().filter(|base| builds::is_own_image(base) && Base::of(base).is_none())?;
    let builds_it = |other: &&Service| {
        other.build.is_some()
            && other.dockerfile != service.dockerfile
            && other.image.as_deref().is_some_and(|own| name_and_tag(own) == name_and_tag(base))
    };
    let other = &submission.project.services.iter().find(builds_it)?.name;
    let is_ordered = submission.file(&service.at).text.contains("additional_contexts")
        || service.depends_on.iter().any(|need| need.service == *other)
        || [other.as_str(), name_and_tag(base).0].iter().any(|name| submission.folder.explains(&["build", name]));
    let message = localized!(
        "образ, вероятно, не соберётся: его основу `{base}` одновременно с ним собирает `{other}`",
        "the image probably cannot be built: `{other}` builds its base `{base}` at the same time"
    );
    let help = localized!(
        "добавьте в `build` строку `additional_contexts: {{\"{base}\": \"service:{other}\"}}`",
        "add `additional_contexts: {{\"{base}\": \"service:{other}\"}}` to its `build`"
    );
    let from = built.stage.steps.iter().find(|step| step.keyword == "FROM").filter(|_| !is_ordered)?;
    Some(Diagnostic::warning(Code::CannotStart, message).within(submission, &from.at).advice(help))
}

#[cfg(test)]
mod tests {
    use crate::tests::cases::{COMPOSE, DOCKERFILE, assert_cases, reports};

    #[test]
    fn a_build_with_the_name_of_a_published_image_is_skipped() {
        let named = |text| (COMPOSE, "build: .", text);
        let official = named("build: .\n    image: postgres:15");
        let broken = (DOCKERFILE, "apt-get update", "apk update");
        assert_cases(
            "etcd",
            &[
                (&[official], &["warning LR0722 … which has no Patroni"]),
                (&[official, ("README.md", "", "docker compose up --build\n")], &[]),
                (&[named("build: .\n    image: postgres:15\n    pull_policy: build")], &[]),
                (&[named("build: .\n    image: ann/node:1.2"), broken], &["warning LR0722 … `apk`"]),
                (&[named("build: .\n    image: node-of-ann:1.2"), broken], &["error LR0722 … `apk`"]),
            ],
        );
    }

    #[test]
    fn a_base_is_not_ready_while_another_service_builds_it() {
        let base =
            (COMPOSE, "  proxy:\n", "  ground:\n    image: ground\n    build: {dockerfile: g.Dockerfile}\n  proxy:\n");
        let (file, from) = (("g.Dockerfile", "", "FROM postgres:15\n"), (DOCKERFILE, "postgres:15", "ground"));
        assert!(reports(&[base, file, from], "at the same time"));
        assert!(!reports(&[base, file, from, ("README.md", "", "docker compose build ground\n")], "at the same time"));
    }
}
