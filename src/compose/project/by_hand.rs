//! An image that no service builds can still come from one of the project's Dockerfiles: the user builds it by hand, or
//! its author has published it. The instructions can say from which. Otherwise it is the unused one that fits best.

use super::builds::{self, Build, is_for_other_use, is_own_image};
use super::{COMPOSE_NAMES, Dockerfile, Service, dockerfile, sources, within_project};
use crate::base::{Base, name_and_tag};
use crate::kind::{self, Kind, last_part};
use crate::lab::diagnostic::File;
use crate::topology::ConfigFile;

/// The most Dockerfiles and images that are compared.
const MAX_COMPARED: usize = 100;
/// Parts of the names of those who publish images for everybody, or under whose names projects look for them.
const PUBLISHERS: &str = "zalando zalan.do spilo bitnami ongres crunchydata percona timescale cybertec pgedge haproxytech \
                          coreos etcd-development etcd-io k8s.io patroni/ postgres/ postgresql/ supabase";

pub(super) fn assume_images(services: &mut [Service], files: &[ConfigFile], builds: &[Build], home: &str) {
    for service in services.iter_mut().filter(|service| service.dockerfile.is_none()) {
        let image = service.image.as_deref().filter(|image| may_be_of_project(image));
        let build = image.filter(|_| kind::of(&[], service) != Kind::Other).and_then(|image| builds::of(builds, image));
        // Nothing is known about an image that is put together from parts of others.
        if let Some(build) = build.filter(|build| build.built.base.as_deref() != Some("scratch")) {
            (service.dockerfile, service.context) = (Some(build.built.path.clone()), Some(build.context.clone()));
            (service.build_args, service.build_target) = (build.args.clone(), build.target.clone());
            service.is_image_assumed = true;
        }
    }
    take_usual_builds(services, files, home);
    let mut images: Vec<String> = Vec::new();
    for service in services.iter().filter(|service| service.dockerfile.is_none()).take(MAX_COMPARED) {
        let is_open = |image: &String| may_be_of_project(image) && builds::of(builds, image).is_none();
        images.extend(service.image.clone().filter(|image| is_open(image) && !images.contains(image)));
    }
    if images.is_empty() {
        return;
    }
    let unused = unused(services, files);
    for image in images {
        let Some((built, program)) = recipe(&image, services, &unused, home) else { continue };
        let context = context(built, files, home);
        let is_it = |service: &&mut Service| service.dockerfile.is_none() && service.image.as_ref() == Some(&image);
        for service in services.iter_mut().filter(is_it).filter(|service| may_run(service, program)) {
            (service.dockerfile, service.context) = (Some(built.path.clone()), Some(context.clone()));
            service.is_image_assumed = true;
        }
    }
}

/// Gives services the build that the usual compose file beside theirs has for the same image.
fn take_usual_builds(services: &mut [Service], files: &[ConfigFile], home: &str) {
    let servers = services.iter().take(MAX_COMPARED).filter(|service| kind::of(&[], service) != Kind::Other);
    let images: Vec<_> =
        servers.filter_map(|service| service.image.clone()).filter(|image| may_be_of_project(image)).collect();
    let is_open = |service: &&mut Service| {
        service.dockerfile.is_none() && service.image.as_ref().is_some_and(|image| images.contains(image))
    };
    let mut paths = COMPOSE_NAMES.iter().map(|name| format!("{home}{name}"));
    let usual = paths.find(|path| files.iter().any(|file| file.path == *path));
    let Some(usual) = usual.filter(|path| services.iter().all(|own| own.at.file != *path)).map(|path| [path]) else {
        return;
    };
    let builders = std::cell::LazyCell::new(|| sources::Sources::new(files, &usual).services(&usual, ""));
    for service in services.iter_mut().filter(is_open).take(MAX_COMPARED) {
        if let Some(other) = builders.iter().find(|other| other.build.is_some() && other.image == service.image) {
            (service.dockerfile, service.context) = (other.dockerfile.clone(), other.context.clone());
            (service.build_args, service.build_target) = (other.build_args.clone(), other.build_target.clone());
            service.is_image_assumed = true;
        }
    }
}

fn may_be_of_project(image: &str) -> bool {
    let name = name_and_tag(image).0;
    let is_official = Base::of(image).is_some() || ["zookeeper", "consul"].contains(&name);
    let is_of_publisher = |one: &str| if one.ends_with('/') { name.starts_with(one) } else { name.contains(one) };
    !is_official && (is_own_image(image) || !PUBLISHERS.split_whitespace().any(is_of_publisher))
}

fn unused(services: &[Service], files: &[ConfigFile]) -> Vec<Dockerfile> {
    // A service that gives its image no name, and has no settings, exists only for the build.
    let is_used = |path: &String| {
        let mut users = services.iter().filter(|service| service.dockerfile.as_ref() == Some(path));
        users.any(|service| service.image.is_some() || !service.environment.is_empty() || !service.volumes.is_empty())
    };
    let is_recipe = |file: &&ConfigFile| {
        let name = last_part(&file.path);
        (name.contains("dockerfile") || name == "containerfile")
            && ![".bak", ".old", ".orig", ".j2"].iter().any(|mark| name.contains(mark))
    };
    let read = |file: &ConfigFile| {
        dockerfile::read(&File::new(file.path.clone(), file.content.clone()), &Default::default(), None)
    };
    files.iter().filter(is_recipe).take(MAX_COMPARED).filter(|file| !is_used(&file.path)).map(read).collect()
}

/// Whether a service can be one for this program.
fn may_run(service: &Service, program: Kind) -> bool {
    let own = kind::of(&[], service);
    let is_named = || {
        let name = service.image.as_deref().map(last_part).unwrap_or_default();
        service.command.is_empty() && name.split(['-', '_']).any(|word| word.trim_end_matches(char::is_numeric) == "pg")
    };
    own == program || (program == Kind::Patroni && (own == Kind::OtherPostgres || (own == Kind::Other && is_named())))
}

/// The Dockerfile of an image, and the program that it is for.
fn recipe<'a>(
    image: &str,
    services: &[Service],
    unused: &'a [Dockerfile],
    home: &str,
) -> Option<(&'a Dockerfile, Kind)> {
    let users: Vec<_> = services.iter().filter(|service| service.image.as_deref() == Some(image)).collect();
    let has_user = |program: &Kind| users.iter().any(|service| may_run(service, *program));
    let program = [Kind::Patroni, Kind::Haproxy, Kind::Etcd].into_iter().find(has_user)?;
    // A published PostgreSQL beside the nodes is just that.
    let is_node = |service: &Service| kind::of(&[], service) == Kind::Patroni;
    let is_plain = !users.iter().any(|service| is_node(service)) && (users.len() < 2 || services.iter().any(is_node));
    if program == Kind::Patroni && is_plain && !is_own_image(image) {
        return None;
    }
    let has_others = |built: &Dockerfile| {
        let needs = |kind: Kind| users.iter().any(|service| kind::of(&[], service) == kind);
        let has = |name: &str| built.base.iter().any(|base| base.contains(name)) || installs(built, name);
        (!needs(Kind::Etcd) || has("etcd")) && (!needs(Kind::Haproxy) || has("haproxy"))
    };
    let name = last_part(image);
    let candidates = unused.iter().filter_map(|built| {
        let path = built.path.strip_prefix(home).unwrap_or(&built.path);
        // A Dockerfile deep in the project belongs to something else, such as tests or Kubernetes.
        let is_named = name == last_part(sources::folder(path));
        let is_near = is_named || (path.matches('/').count() < 3 && !is_for_other_use(path));
        // Many folders of a repository can have a copy of Patroni's demo image.
        let is_near = is_near && (is_named || built.path.starts_with(home) || !built.stage.mentions("scratch"));
        let is_derived = built.base.as_deref().is_some_and(|base| name_and_tag(base).0 == name_and_tag(image).0);
        let is_possible = is_near && (!is_derived || is_own_image(image)) && has_others(built);
        let evidence =
            evidence(built, program).filter(|_| is_possible && users.iter().all(|one| serves(built, one)))?;
        // A Dockerfile beside the compose file is meant rather than one in another folder.
        let is_beside = !path.trim_start_matches('/').contains('/') && built.path.starts_with(home);
        Some((
            (
                is_named,
                is_beside && program == Kind::Patroni,
                evidence,
                shared_words(&name, path),
                built.path.starts_with(home),
            ),
            built,
        ))
    });
    let mut candidates: Vec<_> = candidates.collect();
    candidates.sort_by_key(|(rank, _)| std::cmp::Reverse(*rank));
    let (rank, best) = candidates.first()?;
    let is_alone = candidates.get(1).is_none_or(|(other, _)| other != rank);
    (is_alone && best.base.as_deref() != Some("scratch")).then_some((*best, program))
}

/// Whether a service would still be what it is with this Dockerfile. A published image of a node has a command.
fn serves(built: &Dockerfile, service: &Service) -> bool {
    if kind::of(&[], service) != Kind::Patroni {
        return true;
    }
    let command = [&built.stage.entrypoint[..], &built.stage.command[..]].concat();
    let is_started = !command.is_empty()
        || !service.command.is_empty()
        || service.image.as_deref().is_some_and(is_own_image)
        || built.base.as_deref().and_then(Base::of).is_none();
    let tied = Service { dockerfile: Some(built.path.clone()), ..service.clone() };
    is_started && (kind::starts_patroni(&command) || kind::of(std::slice::from_ref(built), &tied) == Kind::Patroni)
}

/// Whether a build installs or downloads a program, and not only the module of Python for it.
fn installs(built: &Dockerfile, program: &str) -> bool {
    let is_it = |word: &str| word.starts_with(program) || word.contains(&format!("/{program}"));
    built.stage.steps.iter().any(|step| step.text.split_whitespace().any(is_it))
}

/// How clearly a Dockerfile is one for a program. More is clearer.
fn evidence(built: &Dockerfile, program: Kind) -> Option<u8> {
    let (stage, base) = (&built.stage, built.base.as_deref()?);
    let has_patroni = stage.runs.iter().any(|(run, _)| kind::installs_patroni(run));
    let name = match program {
        Kind::Haproxy => "haproxy",
        Kind::Etcd => "etcd",
        _ if has_patroni => return Some(3),
        // A list of packages can have Patroni, too.
        _ if kind::starts_patroni(&[&stage.entrypoint[..], &stage.command[..]].concat()) => return Some(2),
        _ => {
            let is_fetched = |text: &&str| stage.mentions(text);
            let has_server = base.contains("postgres") || base == "scratch" || stage.mentions("postgresql");
            let has_sources = ["/patroni.git", "zalando/patroni", "patroni/patroni", "patroni*.py", "patroni.py"];
            let has_list = stage.mentions("requirements") && stage.mentions("patroni") && base.contains("postgres");
            let is_derived = ["patroni", "spilo"].iter().any(|name| last_part(base).contains(name))
                && !["etcd", "haproxy", "bouncer"].iter().any(|name| built.path.to_lowercase().contains(name));
            return ((has_server && has_sources.iter().any(is_fetched)) || has_list || is_derived).then_some(1);
        }
    };
    let is_only_program = !has_patroni && !base.contains("postgres") && installs(built, name);
    if last_part(base).contains(name) { Some(2) } else { is_only_program.then_some(1) }
}

/// The number of words that the name of an image shares with a path, less the other words of the path.
fn shared_words(name: &str, path: &str) -> i32 {
    let path = path.to_lowercase();
    let words = path.split(|c: char| !c.is_alphanumeric()).filter(|word| !["", "dockerfile", "docker"].contains(word));
    words.take(20).map(|word| if name.contains(word) { 2 } else { -1 }).sum()
}

/// The folder of a build: that of the Dockerfile, unless its sources name the way to it from a folder above.
fn context(built: &Dockerfile, files: &[ConfigFile], home: &str) -> String {
    let own = sources::folder(&built.path);
    let fits = |context: &&str| {
        built.copies.iter().take(MAX_COMPARED).any(|copy| {
            let path = within_project(&format!("./{context}/{}", copy.source));
            (*context != own && path.starts_with(&format!("{own}/"))) || files.iter().any(|file| file.path == path)
        })
    };
    within_project([own, home, ""].into_iter().find(fits).unwrap_or(own))
}
