//! Rules for images that cannot be pulled. No registry is asked: these are the names that projects with Patroni often have.

use std::collections::HashSet;

use super::tags::{too_old, unpublished};
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::base::{Base, name_and_tag};
use labrun_compose::kind::{Kind, installs_patroni, last_part};
use labrun_compose::project::{FilePosition, Service, builds, is_open};
use labrun_compose::runs::image;
use labrun_compose::submission::Submission;

/// The official images of a cluster's programs. They have no owner in their names.
const OFFICIAL: [&str; 4] = ["postgres", "haproxy", "zookeeper", "consul"];
/// Parts of the names of public registries.
const PUBLIC: [&str; 10] =
    ["docker", "ghcr.io", "quay.io", "gcr.io", "k8s.io", "public.", "zalan.do", "crunchydata", "mirror", "redhat"];
pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let (mut findings, mut judged) = (Vec::new(), HashSet::new());
    for service in &submission.project.services {
        for (name, at) in pulled(submission, service).into_iter().filter(|(name, _)| judged.insert(*name)) {
            // A wrong digest must not hide that the image does not exist.
            let digest = malformed(name).filter(|_| name.contains('@'));
            let name = name.split_once('@').filter(|_| digest.is_some()).map_or(name, |(name, _)| name);
            // A registry can have the image whose base is gone.
            let is_indirect = service.dockerfile.as_ref() != Some(&at.file) && *at != service.at;
            let is_renamed = || submission.folder.explains(&["docker tag", &format!(" {}", name_and_tag(name).0)]);
            // A digest can outlive its tag, and an archive can have any image.
            let may_exist = || name.contains('@') || submission.folder.explains(&["docker load"]);
            let finding = withdrawn(name, service)
                .filter(|_| !is_renamed())
                .map(|finding| finding.warning_if(is_indirect || may_exist()))
                .or_else(|| {
                    unpublished(name).filter(|_| {
                        !is_named_by_project(submission, name) && !is_built(submission, name_and_tag(name).0)
                    })
                });
            let finding = finding
                .or_else(|| malformed(name))
                .or_else(|| too_old(name))
                .or_else(|| other_tag(submission, name))
                .or_else(|| local(submission, service, name))
                .or_else(|| {
                    let is_own = || is_named_by_project(submission, name) || is_built(submission, name_and_tag(name).0);
                    super::tags::not_on_hub(name).filter(|_| !is_own() && !is_renamed() && !may_exist())
                })
                .or_else(|| by_hand(submission, service, name, at));
            findings.extend(digest.into_iter().chain(finding).map(|finding| finding.within(submission, at)));
        }
    }
    findings
}

/// The images that a service needs and that Compose does not build.
fn pulled<'a>(submission: &'a Submission, service: &'a Service) -> Vec<(&'a str, &'a FilePosition)> {
    let by_hand = super::dockerfiles::documented(submission, service).into_iter().map(|build| &build.built);
    let stages = image(&submission.project, service)
        .filter(|_| !super::guessed::is_published(submission, service))
        .into_iter()
        .chain(by_hand)
        .flat_map(|built| built.sources.iter().chain([built]));
    let bases = stages.filter_map(|stage| {
        let from = stage.stage.steps.iter().find(|step| step.keyword == "FROM")?;
        Some((stage.base.as_deref()?, &from.at))
    });
    let own = service.image.as_deref().filter(|_| service.dockerfile.is_none() || service.is_image_assumed);
    bases.chain(own.map(|name| (name, &service.at))).collect()
}

/// Reports an image that its makers have removed from Docker Hub.
fn withdrawn(image: &str, service: &Service) -> Option<Diagnostic> {
    let (name, tag) = name_and_tag(image);
    let (instead, is_certain) = match name.split_once('/').unwrap_or(("", name)) {
        ("", "consul") if tag == "latest" => ("hashicorp/consul".to_owned(), true),
        ("", "centos") if tag == "latest" => ("rockylinux:9".to_owned(), true),
        ("", "openjdk" | "java") if !tag.contains('.') && !tag.contains("-ea") => ("eclipse-temurin".to_owned(), false),
        ("bitnami", "patroni") => return None,
        ("bitnami", program @ ("etcd" | "zookeeper")) => (format!("bitnamilegacy/{program}:{tag}"), true),
        // Some of the others still have the tag `latest`.
        ("bitnami", "postgresql" | "redis" | "mongodb" | "nginx") if tag == "latest" => return None,
        ("bitnami", program) => (format!("bitnamilegacy/{program}:{tag}"), false),
        ("minio", "minio" | "mc") => (format!("quay.io/{name}:{tag}"), false),
        ("wurstmeister", "zookeeper") => ("zookeeper:3.9".to_owned(), false),
        _ => return None,
    };
    let message = localized!("образ `{image}` больше нельзя скачать", "the image `{image}` can no longer be pulled");
    let help = localized!(
        "проект запустится только там, где образ уже есть; используйте `{instead}`",
        "the project starts only where the image is already present; use `{instead}`"
    );
    let is_pulled = service.pull_policy.as_deref() != Some("never");
    Some(Diagnostic::error(Code::CannotStart, message).warning_if(!is_certain || !is_pulled).advice(help))
}

/// Reports a name that Docker refuses before it asks a registry.
fn malformed(image: &str) -> Option<Diagnostic> {
    if image.split_once("@sha256:").is_some_and(|(_, digest)| digest.len() != 64 && !is_open(digest)) {
        let message = localized!(
            "в хеше образа `{image}` должно быть 64 знака",
            "the digest of the image `{image}` must have 64 digits"
        );
        let help = localized!(
            "скопируйте его из `docker images --digests` или удалите",
            "copy it from `docker images --digests`, or remove it"
        );
        return Some(Diagnostic::warning(Code::CannotStart, message).advice(help));
    }
    let (name, tag) = name_and_tag(image);
    let is_invalid = name.rsplit('/').next()?.contains(char::is_uppercase) || tag.contains(' ');
    let message = localized!("`{image}` — недопустимое имя образа", "`{image}` is not a valid name of an image");
    let help = localized!("пишите его строчными буквами и без пробелов", "write it in lower case, and without spaces");
    (is_invalid && !is_open(image) && !image.contains(['$', '<', '{']))
        .then(|| Diagnostic::warning(Code::CannotStart, message).advice(help))
}

/// Whether the project makes an image under a name that looks like a published one. Paths and addresses can contain
/// such a name, too, so a mention is not enough.
fn is_named_by_project(submission: &Submission, image: &str) -> bool {
    let name = name_and_tag(image).0;
    if !name.contains('/') {
        return is_made(submission, image);
    }
    let commands = [["build", "-t"], ["docker", " tag "], ["docker", " load "]];
    builds::of(&submission.project.builds, image).is_some()
        || commands.iter().any(|[program, word]| submission.folder.explains(&[program, word, name]))
        || submission.other_compose_files.iter().any(|file| has_build(&file.text.replace("<<:", ""), name))
        || submission.playbooks().any(|text| text.contains(name) && text.contains("build"))
}

/// Whether the instructions or another compose file make an image.
fn is_made(submission: &Submission, image: &str) -> bool {
    // The name of an official image is also that of its program, which instructions mention for other reasons.
    let name = Some(name_and_tag(image).0).filter(|name| !OFFICIAL.contains(name)).unwrap_or(image);
    builds::of(&submission.project.builds, image).is_some()
        || ["build", " tag ", " load "].iter().any(|word| submission.folder.explains(&[word, name]))
        || submission.folder.explains(&["docker build", "$"]) && submission.folder.explains(&["=", name])
        || submission.other_compose_files.iter().any(|file| has_build(&file.text, name))
        || submission.playbooks().any(|text| text.contains(name) && text.contains("build"))
        || submission.compose_trees.iter().any(|(file, _)| file.text.contains("docker build"))
}

/// Whether a service in the text of a compose file can build the image with this name.
pub(crate) fn has_build(text: &str, name: &str) -> bool {
    let depth = |line: &str| line.len() - line.trim_start().len();
    let lines: Vec<_> = text.lines().filter(|line| !line.trim().is_empty() && !line.trim().starts_with('#')).collect();
    let named = lines.iter().enumerate().filter(|(_, line)| line.contains("image:") && line.contains(name));
    text.contains("build:")
        && named.take(20).any(|(place, own)| {
            let is_inside = |line: &&&str| depth(line) >= depth(own);
            let mut service =
                lines[..place].iter().rev().take_while(is_inside).chain(lines[place..].iter().take_while(is_inside));
            service.any(|line| line.contains("build:") || line.contains("<<:"))
        })
}

/// Reports an image without an owner that the project only builds with another tag.
fn other_tag(submission: &Submission, image: &str) -> Option<Diagnostic> {
    let (name, tag) = name_and_tag(image);
    let project = &submission.project;
    // Each image is compared with all others.
    let is_large = project.services.len() + project.inactive.len() > 200;
    if is_large || name.contains('/') || is_open(image) || Base::of(image).is_some() || OFFICIAL.contains(&name) {
        return None;
    }
    let building = project.services.iter().chain(&project.inactive).filter(|service| service.build.is_some());
    let names = building.filter_map(|service| service.image.as_ref());
    let mut built = names.chain(project.builds.iter().flat_map(|build| &build.tags));
    let other = built.clone().find(|other| name_and_tag(other).0 == name)?;
    let may_be_it = |other: &String| name_and_tag(other) == (name, tag) || other.contains(['$', '<', '{']);
    let has_step = [" tag ", " load ", "commit "].iter().any(|word| submission.folder.explains(&["docker", word]))
        || submission.folder.explains(&["build", &format!("{name}:{tag}")])
        || submission.other_compose_files.iter().any(|file| has_build(&file.text, image))
        || submission.playbooks().any(|text| text.contains(name) && text.contains("build"));
    if built.any(may_be_it) || has_step {
        return None;
    }
    let other = name_and_tag(other).1;
    let message = localized!(
        "нужен образ `{name}:{tag}`, а проект собирает `{name}:{other}`",
        "the image `{name}:{tag}` is needed, but the project builds `{name}:{other}`"
    );
    let help = localized!("укажите в обоих местах один тег", "use the same tag in both places");
    Some(Diagnostic::warning(Code::NotProvided, message).advice(help))
}

/// Reports an image that is in no public registry, and that nothing builds.
fn local(submission: &Submission, service: &Service, image: &str) -> Option<Diagnostic> {
    let (name, tag) = name_and_tag(image);
    let registry = name.split_once('/').map(|(first, _)| first);
    let is_of_cluster = service.kind != Kind::Other || service.is_image_assumed;
    let is_official = OFFICIAL.contains(&name);
    let is_own_name =
        ["patroni", "postgres", "etcd", "haproxy", "spilo", "pg"].iter().any(|part| last_part(name).contains(part));
    let is_local = match registry {
        Some(registry) => {
            let is_private =
                is_of_cluster && registry.contains('.') && !PUBLIC.iter().any(|public| registry.contains(public));
            let is_placeholder =
                registry.starts_with("your") || ["localhost", "local", "myrepo", "myregistry"].contains(&registry);
            is_private || is_placeholder || registry.contains(':') || registry.ends_with(".local")
        }
        // No official image has `_` in its name.
        None if name.contains('_') && service.image.as_deref() != Some(image) => true,
        // Compose 1 gives such names to the images that it builds.
        None if name.contains('_')
            && !submission.file(&service.at).text.contains("tags:")
            && submission.project.services.iter().all(|one| one.build.is_none() || !name.ends_with(&one.name)) =>
        {
            true
        }
        // No official image has such an ending.
        None if ["-app", "-api", "-service", "-backend", "-frontend", "-test"]
            .iter()
            .any(|end| name.ends_with(end))
            && submission.project.services.iter().all(|one| one.build.is_none() || !name.ends_with(&one.name)) =>
        {
            true
        }
        None if has_own_folder(submission, name) => true,
        None if service.image.as_deref() != Some(image) && is_own_base(submission, name) => true,
        None => {
            is_of_cluster
                && !is_official
                && (is_own_name || service.is_image_assumed && service.image.as_deref() == Some(image))
        }
    };
    let has_local_tag = is_of_cluster && (tag == "local" || tag.ends_with("-local"));
    if !(is_local || has_local_tag) || is_open(image) || is_built(submission, name) {
        return None;
    }
    if is_made(submission, image) {
        return super::manual_builds::undocumented(submission, image);
    }
    let message = match is_local {
        true => localized!(
            "образа `{image}` нет в открытых реестрах, и ничто в проекте его не собирает",
            "the image `{image}` is in no public registry, and nothing in the project builds it"
        ),
        false => localized!(
            "судя по тегу, образ `{image}` не опубликован, и ни один сервис его не собирает",
            "judging by its tag, the image `{image}` is not published, and no service builds it"
        ),
    };
    let help = localized!(
        "добавьте сервису `build` или опишите в README, как получить образ",
        "give the service a `build`, or say in the README how to get the image"
    );
    Some(Diagnostic::warning(Code::NotProvided, message).advice(help))
}

/// Whether a folder with the name of an image has a Dockerfile that does not extend that image. Few official images have
/// a hyphen in their names.
fn has_own_folder(submission: &Submission, name: &str) -> bool {
    let own = submission.source(&submission.folder.at_home(&format!("{name}/Dockerfile")));
    name.contains('-') && own.is_some_and(|file| !file.text.contains(&format!("FROM {name}")))
}

/// Whether the name in a `FROM` is one that authors give to their base images, and Compose does not provide it.
fn is_own_base(submission: &Submission, name: &str) -> bool {
    let project = &submission.project;
    // Compose names an image `PROJECT-SERVICE`.
    let is_of_service = |service: &Service| service.build.is_some() && name.ends_with(&format!("-{}", service.name));
    name.split('-').any(|word| ["base", "common", "custom", "local", "my", "patroni", "etcd", "pg"].contains(&word))
        && !project.services.iter().chain(&project.inactive).any(is_of_service)
        && !submission.compose_trees.iter().any(|(file, _)| file.text.contains("additional_contexts"))
}

/// Whether a service builds the image with this name.
fn is_built(submission: &Submission, name: &str) -> bool {
    let builds = |other: &Service| {
        other.build.is_some() && other.image.as_deref().is_some_and(|own| name_and_tag(own).0 == name)
    };
    submission.project.services.iter().chain(&submission.project.inactive).any(builds)
}

/// Whether the user may have to build the image of a service, although its name is like that of a published one.
pub(crate) fn may_be_unpublished(submission: &Submission, service: &Service) -> bool {
    service.image.as_deref().is_some_and(|image| by_hand(submission, service, image, &service.at).is_some())
}

/// Reports an image of the cluster that could be public by its name, but that its author apparently builds by hand.
fn by_hand(submission: &Submission, service: &Service, image: &str, at: &FilePosition) -> Option<Diagnostic> {
    let (name, folder) = (name_and_tag(image).0, &submission.folder);
    let (owner, program) = name.split_once('/').filter(|_| service.kind != Kind::Other && !is_open(image))?;
    if owner.contains('.')
        || *at != service.at && service.is_image_assumed
        || is_built(submission, name)
        || ["push ", "docker pull", "hub.docker.com"].iter().any(|word| folder.explains(&[word, name]))
    {
        return None;
    }
    if folder.explains(&["docker build", name]) {
        // A script or Makefile that builds it is the way to start the project.
        let is_automatic = folder.texts.values().any(|file| !file.name.ends_with(".md") && file.text.contains(name));
        let message = localized!(
            "образ `{image}` нужно собрать до запуска: ни один сервис его не собирает",
            "the image `{image}` must be built before the start: no service builds it"
        );
        let help = localized!("добавьте сервису `build`", "give the service a `build`");
        return (!is_automatic).then(|| Diagnostic::warning(Code::CannotStart, message).advice(help));
    }
    if !program.contains("patroni") || owner == "ongres" || service.build.is_some() || is_made(submission, image) {
        return None;
    }
    let building = || submission.project.services.iter().filter(|one| !one.is_image_assumed);
    let is_used = |path: &String| building().any(|one| one.dockerfile.as_ref() == Some(path));
    let unused = submission.files().filter(|file| last_part(&file.name).contains("dockerfile") && !is_used(&file.name));
    let has_patroni = |text: &str| installs_patroni(text) || text.contains("COPY patroni ");
    let path =
        unused.filter(|file| has_patroni(&file.text) && !file.text.contains(name)).map(|file| &file.name).min()?;
    let message = localized!(
        "образ `{image}`, возможно, есть только у автора: ни один сервис не собирает {path}",
        "the image `{image}` may exist only on its author's computer: no service builds {path}"
    );
    let help = localized!(
        "проверьте это командой `docker pull {image}`; если образа нет, добавьте сервису `build`",
        "check that with `docker pull {image}`; if it fails, give the service a `build`"
    );
    Some(Diagnostic::warning(Code::NotProvided, message).advice(help))
}
