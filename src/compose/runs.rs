//! Determines which service uses which file.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::base::Base;
use super::files::Unread;
use super::folder::Folder;
use super::haproxy;
use super::helpers;
use super::kind::{self, Kind};
use super::member::Member;
use super::origin::{self, Origin};
use super::project::{Dockerfile, Project, ProjectFile, Reach, Service, expand};
use super::spilo;
use crate::lab::Diagnostic;
use crate::lab::diagnostic::File;
use crate::lab::yaml::{self, Data, Node};
use crate::shell;

/// A configuration file of Patroni.
pub(super) type Config = (Arc<File>, Arc<Node>);

/// The configuration files, indexed for finding the one of a service.
struct Configs<'a> {
    all: &'a [Config],
    /// The indexes of the files in a service's container, with their paths there.
    seen_by: HashMap<&'a str, Vec<(usize, &'a str)>>,
    /// The index of each file by its path.
    by_path: HashMap<&'a str, usize>,
    /// The index of the first file with each name.
    by_file_name: HashMap<&'a str, usize>,
    /// The index of the first file for each host in an address, and for each name of a node.
    by_owner: HashMap<String, usize>,
    /// The images of the nodes that no file names as its owner.
    without_own_file: HashSet<&'a str>,
}

impl<'a> Configs<'a> {
    fn new(all: &'a [Config], project: &'a Project) -> Self {
        let files: HashMap<&str, &ProjectFile> = project.files.iter().map(|file| (file.path.as_str(), file)).collect();
        let (mut seen_by, mut by_file_name) = (HashMap::<&str, Vec<_>>::new(), HashMap::new());
        for (place, (config, _)) in all.iter().enumerate() {
            by_file_name.entry(file_name(&config.name)).or_insert(place);
            let Some(file) = files.get(config.name.as_str()) else { continue };
            for service in &file.services {
                seen_by.entry(service).or_default().extend(file.target.as_deref().map(|target| (place, target)));
            }
        }
        let mut by_owner = HashMap::new();
        for (place, config) in all.iter().enumerate() {
            let alone = Member::of_file(config, None);
            let hosts = ["restapi", "postgresql"].map(|section| alone.connect(section).map(|(host, _)| host));
            hosts.into_iter().chain([alone.name()]).flatten().for_each(|owner| {
                by_owner.entry(owner).or_insert(place);
            });
        }
        let by_path = all.iter().enumerate().map(|(place, (file, _))| (file.name.as_str(), place)).collect();
        let has_none = |service: &&Service| {
            service.kind == Kind::Patroni && service.names().all(|name| !by_owner.contains_key(name))
        };
        let without_own_file =
            project.services.iter().filter(has_none).filter_map(|one| one.image.as_deref()).collect();
        Self { all, seen_by, by_path, by_file_name, by_owner, without_own_file }
    }

    /// The configuration file of a service whose command does not name one: the only one in its container, or the one
    /// with the service's address or name.
    fn belonging_to(&self, service: &Service) -> Option<&'a Config> {
        let seen = self.seen_by.get(service.name.as_str()).map_or(&[][..], Vec::as_slice);
        // If another node of a foreign image needs no file of its own, the image brings one for all.
        let brings_file = service.dockerfile.is_none()
            && seen.is_empty()
            && service.image.as_deref().is_some_and(|image| self.without_own_file.contains(image));
        let owned = || service.names().find_map(|name| self.by_owner.get(name)).filter(|_| !brings_file);
        // A file that is mounted for this service is meant rather than one that its image happens to have.
        let mounted = || {
            let mut all = seen.iter().filter(|(place, _)| service.mount_of(&self.all[*place].0.name).is_some());
            all.next().filter(|_| all.next().is_none()).map(|(place, _)| place)
        };
        let place = if let [(place, _)] = seen { Some(place) } else { owned().or_else(mounted) };
        place.map(|place| &self.all[*place])
    }

    /// The only configuration file with which a script starts Patroni, unless something edits it.
    fn started_by(&self, service: &Service, project: &Project, folder: &Folder) -> Option<&'a Config> {
        let mut paths = patroni_arguments(service).filter(|path| crate::files::is_yaml(path));
        let first = paths.next().filter(|first| paths.all(|other| other == *first))?;
        let is_plain = !service.startup.may_write_files();
        match origin::of(project, folder, service, first) {
            Origin::Project(path) if is_plain => self.by_path.get(path.as_str()).map(|place| &self.all[*place]),
            _ => None,
        }
    }

    /// The configuration file in a service's command.
    fn named_by(&self, service: &Service, project: &Project, folder: &Folder, unread: &[Unread]) -> Option<&'a Config> {
        let located = |word: String| match origin::of(project, folder, service, &word) {
            Origin::Project(path) => self.by_path.get(path.as_str()),
            _ => None,
        };
        if let Some(place) = configurations(service).find_map(located) {
            return Some(&self.all[*place]);
        }
        let seen = self.seen_by.get(service.name.as_str()).map_or(&[][..], Vec::as_slice);
        let lies_there =
            |word: String| seen.iter().find(|(place, target)| lies_at(&self.all[*place].0.name, target, &word));
        if let Some((place, _)) = configurations(service).find_map(lies_there) {
            return Some(&self.all[*place]);
        }
        // If there is no file at this path, use one with the same name. The wrong path is reported separately. But the
        // file can also exist without having been read.
        let is_unread =
            |word: &str| unread.iter().any(|one| names(word, &one.path) && gets_into(project, service, &one.path));
        let mut words = configurations(service).filter(|word| !is_unread(word));
        words.find_map(|word| {
            let config = &self.all[*self.by_file_name.get(file_name(&word))?];
            // With a folder for each node, the file of another node does not replace a missing one.
            let is_missing = matches!(origin::of(project, folder, service, &word), Origin::MissingMount(..));
            let is_of_other = || {
                Member::of_file(config, None).name().is_some()
                    && project.files.iter().any(|file| file.path == config.0.name && file.reaches == Reach::Mounted)
            };
            (!is_missing || !is_of_other()).then_some(config)
        })
    }
}

/// The nodes of a project and what belongs to them.
#[derive(Default)]
pub(super) struct Members {
    /// The nodes with Patroni.
    pub all: Vec<Member>,
    /// Configuration files that no service uses.
    pub unused: Vec<Arc<File>>,
    /// Findings about configurations in variables that cannot be parsed.
    pub broken: Vec<Diagnostic>,
}

/// Finds the nodes with Patroni and their configuration files: first by the path in the service's command, then by the
/// files in its container, then by the address in the file. Nodes without a file are configured by variables.
pub(super) fn members(
    project: &Project,
    folder: &Folder,
    configs: &[Config],
    unread: &[Unread],
    sources: &HashMap<String, Arc<File>>,
) -> Members {
    let mut members = Members::default();
    let (mut taken, mut running) = (HashSet::new(), HashSet::new());
    let mut texts = Texts::default();
    let by_name = Configs::new(configs, project);
    // The image of the nodes is often used for other jobs, too, such as backups.
    let is_other_job = |service: &Service| {
        let is_started = ["patroni", "labrun-agent"].iter().any(|name| service.startup.mentions(name));
        let is_visible = service.startup.scripts.len() == 1 || !kind::has_script(&service.command);
        let programs = kind::started(&service.command);
        let is_idle =
            programs.first().is_some_and(|name| ["tail", "cron", "crond", "pgbackrest"].contains(&name.as_str()))
                || (!programs.is_empty()
                    && programs
                        .iter()
                        .all(|name| ["true", ":", "echo", "sleep", "tail", "wait", "trap"].contains(&name.as_str())));
        !is_started && is_visible && (is_idle || (!service.startup.scripts.is_empty() && !service.startup.is_hidden))
    };
    let has_nodes = project.services.iter().any(|service| service.kind == Kind::Patroni && !is_other_job(service));
    let jobs = helpers::jobs(project);
    for service in project.services.iter().filter(|service| !has_nodes || !jobs.contains(service.name.as_str())) {
        if kind::is_tool(&service.command) || (has_nodes && (is_other_job(service) || helpers::is_client(service))) {
            continue;
        }

        let template = service.startup.template.as_ref().filter(|_| service.kind == Kind::Patroni);
        let named = template.or_else(|| by_name.named_by(service, project, folder, unread));
        let named = named.or_else(|| by_name.started_by(service, project, folder));
        let is_open = || {
            service.kind == Kind::Patroni
                && unread_by(project, unread, service).is_none()
                && configurations(service).all(|word| may_have(project, folder, service, &word))
        };
        if named.is_none() && !is_open() {
            continue;
        }
        running.insert(service.name.as_str());
        if let Some(config) = named.or_else(|| by_name.belonging_to(service).filter(|_| !spilo::launches(service))) {
            taken.insert(config.0.name.as_str());
            members.all.push(Member::of_file(config, Some((project, service))));
            continue;
        }
        match texts.member(service, sources) {
            Ok(member) => members.all.push(member),
            Err(finding) => members.broken.push(finding),
        }
    }
    for config in configs.iter().filter(|(file, _)| !taken.contains(file.name.as_str())) {
        let alone = Member::of_file(config, None);
        let host = alone.connect("restapi").or_else(|| alone.connect("postgresql")).map(|(host, _)| host);
        // A wrong address must not hide the other mistakes of a file that is mounted into a plain PostgreSQL.
        let mounting = || {
            let names = &project
                .files
                .iter()
                .find(|file| file.path == config.0.name && file.reaches == Reach::Mounted)?
                .services;
            project.service(names.first()?).filter(|own| {
                own.kind == Kind::OtherPostgres
                    && own.mount_of(&config.0.name).is_some_and(|volume| crate::files::is_yaml(&volume.target))
            })
        };
        let service = host.and_then(|host| project.service(&host)).or_else(|| mounting().filter(|_| !has_nodes));
        let service =
            service.filter(|own| unread_by(project, unread, own).is_none_or(|one| !crate::files::is_yaml(&one.path)));
        let service =
            service.filter(|service| configurations(service).next().is_none() && running.insert(&service.name));
        match (service, project.compose.is_some()) {
            (Some(service), _) => {
                let is_twin = |other: &&Service| {
                    other.kind == Kind::OtherPostgres
                        && other.image == service.image
                        && other.command == service.command
                        && other.mount_of(&config.0.name).is_some()
                };
                let twins = project.services.iter().filter(is_twin).filter(|other| running.insert(&other.name));
                members.all.extend(
                    [service].into_iter().chain(twins).map(|one| Member::of_file(config, Some((project, one)))),
                );
            }
            // Without a compose file, use only the configuration files.
            (None, false) => members.all.push(alone),
            (None, true) => members.unused.push(alone.file),
        }
    }
    members
}

/// Whether the container of a service may have a file that is not among the project's configuration files.
fn may_have(project: &Project, folder: &Folder, service: &Service, path: &str) -> bool {
    service.startup.may_write_files()
        || matches!(origin::of(project, folder, service, path), Origin::Unknown | Origin::Project(_))
}

/// The Dockerfile of a service's image, if the project has it.
pub fn image<'a>(project: &'a Project, service: &Service) -> Option<&'a Dockerfile> {
    service.built_from(&project.dockerfiles)
}

/// The image that a service runs, or that its own image is based on.
pub fn base_name<'a>(project: &'a Project, service: &'a Service) -> Option<&'a str> {
    match service.dockerfile {
        Some(_) => image(project, service)?.base.as_deref(),
        None => service.image.as_deref(),
    }
}

/// The configurations in variables. Several nodes often have the same one.
#[derive(Default)]
struct Texts {
    parsed: HashMap<String, Config>,
}

impl Texts {
    /// A node that has no configuration file.
    fn member(&mut self, service: &Service, sources: &HashMap<String, Arc<File>>) -> Result<Member, Diagnostic> {
        let is_spilo = spilo::runs(service);
        let service = if is_spilo { spilo::translated(service) } else { service.clone() };
        let is_own = is_spilo && service.environment.contains_key(spilo::CONFIGURATION);
        let variable = if is_own { spilo::CONFIGURATION } else { "PATRONI_CONFIGURATION" };
        // Patroni reads its variable only if it gets no file. The script of an image can take a path from it.
        let has_file = configurations(&service).any(|path| origin::mount(&service, &path).is_some());
        let is_path = |text: &str| text.starts_with('/') && !kind::starts_patroni(&service.command);
        let is_used = |text: &&String| !text.is_empty() && (is_own || !(has_file || is_path(text)));
        let Some(text) = service.environment.get(variable).filter(is_used) else {
            let file = sources.get(&service.at.file).cloned().unwrap_or_default();
            let (tree, anchor) = (Arc::new(Node::new(Data::Null, 0..0)), service.at.span.clone());
            return Ok(Member { file, tree, service: Some(service), has_file: false, is_whole: false, anchor });
        };
        if !self.parsed.contains_key(text) {
            let name = format!("{variable} of {}", service.name);
            let file = Arc::new(File::new(name, text.as_str()));
            let mut tree = yaml::parse(&file)?;
            yaml::PlainScalars::of(&file.text).set_types(&mut tree);
            self.parsed.insert(text.clone(), (file, Arc::new(tree)));
        }
        let (file, tree) = self.parsed[text].clone();
        let is_whole = !is_spilo && tree.text().is_none() && service.startup.unknown.is_none();
        Ok(Member { file, tree, service: Some(service), has_file: false, is_whole, anchor: 0..0 })
    }
}

impl Member {
    /// A node with a configuration file.
    fn of_file((file, tree): &Config, runs: Option<(&Project, &Service)>) -> Member {
        // A script can set variables before it starts Patroni.
        let is_whole = runs.is_none_or(|(project, service)| {
            (image(project, service).is_some() || service.image.as_deref().and_then(Base::of).is_some())
                && service.startup.unknown.is_none()
                && service.unread_env_files.is_empty()
                && !service.from_shell.iter().any(|name| name.starts_with("PATRONI_"))
                && !merges_files(project, service)
        });
        let service = runs.map(|(_, service)| match spilo::runs(service) {
            true => spilo::translated(service),
            false => service.clone(),
        });
        Member { file: Arc::clone(file), tree: Arc::clone(tree), service, has_file: true, is_whole, anchor: 0..0 }
    }
}

/// Whether Patroni is started with a folder that has several files, each with a part of the settings.
fn merges_files(project: &Project, service: &Service) -> bool {
    patroni_arguments(service).find(|path| path.starts_with('/') && !crate::files::is_yaml(path)).is_some_and(
        |folder| {
            let own = project
                .files
                .iter()
                .filter(|file| crate::files::is_yaml(&file.path) && file.services.contains(&service.name));
            own.filter_map(|file| origin::below(file.target.as_deref()?, folder)).count() > 1
        },
    )
}

/// The HAProxy services that use these files: the one whose container contains the file, or else the first one without a
/// file of its own.
pub(super) fn proxies<'a>(project: &'a Project, paths: &[&str]) -> Vec<Option<&'a Service>> {
    let files: HashMap<&str, &ProjectFile> = project.files.iter().map(|file| (file.path.as_str(), file)).collect();
    let reached = |path: &&str| {
        let services = files.get(path).map(|file| &file.services).into_iter().flatten();
        services.filter_map(|name| project.service(name)).find(|service| service.kind == Kind::Haproxy)
    };
    let reached: Vec<_> = paths.iter().map(reached).collect();
    let taken: HashSet<&str> = reached.iter().flatten().map(|service| service.name.as_str()).collect();
    // Other images bring their own configuration.
    let needs_file = |service: &Service| {
        let name = image(project, service).map_or(service.image.as_deref(), |built| built.base.as_deref());
        let is_plain = |name: &str| {
            let is_vendor = |owner: &str| {
                owner.contains(['.', ':']) || ["library", "haproxytech", "bitnami", "bitnamilegacy"].contains(&owner)
            };
            kind::last_part(name).contains("haproxy") && name.rsplit('/').nth(1).is_none_or(is_vendor)
        };
        name.is_some_and(is_plain) && !service.startup.may_write_files()
    };
    // A file that is outside the project, or that has another name, is not known here.
    let has_other_file = |service: &Service| {
        let mount = origin::mount(service, haproxy::OFFICIAL_PATH).map(|(volume, _)| volume.source.as_deref());
        mount.is_some_and(|source| source.is_none_or(|source| source.starts_with(['/', '~', '.', '$'])))
    };
    let is_free = |service: &&Service| {
        service.kind == Kind::Haproxy
            && !taken.contains(service.name.as_str())
            && needs_file(service)
            && !has_other_file(service)
    };
    let free = project.services.iter().find(is_free);
    // Of several files, one is meant only if no other has the mounted name, too.
    let is_meant = |service: &&Service, path: &str| {
        let mounted = origin::mount(service, haproxy::OFFICIAL_PATH).filter(|(_, rest)| rest.is_empty());
        let is_other = |source: &String| !file_name(source).eq_ignore_ascii_case(file_name(path));
        (paths.len() == 1 && !mounted.is_some_and(|(volume, _)| volume.source.as_ref().is_some_and(is_other)))
            || service.volumes.iter().filter_map(|volume| volume.source.as_deref()).any(|source| names(source, path))
                && paths.iter().filter(|other| names(other, path)).count() == 1
    };
    reached.into_iter().zip(paths).map(|(service, path)| service.or(free.filter(|free| is_meant(free, path)))).collect()
}

/// The unread file that a service needs: its Dockerfile or its configuration file.
pub fn unread_by<'a>(project: &Project, unread: &'a [Unread], service: &Service) -> Option<&'a Unread> {
    // The image or a script can name the file, too.
    let is_mounted_settings = |one: &Unread| {
        (one.is_reported || one.finding().is_some())
            && crate::files::is_yaml(&one.path)
            && service.volumes.iter().any(|volume| volume.source.as_ref() == Some(&one.path))
    };
    let needs = |one: &&Unread| {
        service.dockerfile.as_deref() == Some(one.path.as_str())
            || configurations(service).any(|word| names(&word, &one.path))
            || (service.kind == Kind::Haproxy && haproxy::is_name(&one.path))
            || (service.kind == Kind::Patroni && is_mounted_settings(one))
    };
    let needed = || unread.iter().filter(needs);
    // If several files have this name, use the one in the service's container.
    needed().find(|one| gets_into(project, service, &one.path)).or_else(|| needed().next())
}

/// Whether a file that was not read may belong to the cluster.
pub(super) fn may_need(project: &Project, path: &str) -> bool {
    let name = kind::last_part(path);
    let needs = |service: &Service| {
        service.dockerfile.as_deref() == Some(path)
            || service.unread_env_files.iter().any(|own| own == path)
            || (service.kind != Kind::Other && gets_into(project, service, path))
    };
    ["compose", "patroni", "postgres", "haproxy", ".env"].iter().any(|part| name.contains(part))
        || project.services.iter().any(needs)
}

/// Whether a file of the project gets into a service's container. The file may be unread.
pub fn gets_into(project: &Project, service: &Service, path: &str) -> bool {
    let copied = |path: String| image(project, service).is_some_and(|image| image.copy_of(&path).is_some());
    service.mount_of(path).is_some() || service.in_context(path).is_some_and(copied)
}

/// Whether a service lacks a file of the project, and mounts something unknown where it would need that file.
pub(super) fn mounts_other(project: &Project, folder: &Folder, service: &Service, path: &str) -> bool {
    let is_hidden = |target: &str| {
        origin::mount(service, target).is_some() && origin::of(project, folder, service, target) == Origin::Unknown
    };
    let same_name = service.volumes.iter().filter(|volume| volume.source.iter().any(|source| names(source, path)));
    let of_proxy = (service.kind == Kind::Haproxy).then(|| haproxy::OFFICIAL_PATH.to_owned());
    let mut targets = same_name.map(|volume| volume.target.clone()).chain(configurations(service)).chain(of_proxy);
    !gets_into(project, service, path) && targets.any(|target| is_hidden(&target))
}

/// Whether the services that have a file run scripts that may write the real configuration.
pub(super) fn is_template(project: &Project, path: &str) -> bool {
    let mut users = project.services.iter().filter(|service| gets_into(project, service, path)).peekable();
    users.peek().is_some() && users.all(|service| service.startup.may_write_files())
}

/// Whether a service may use a configuration file: it names the file, or has it and names none.
pub(super) fn may_use(project: &Project, path: &str) -> bool {
    let mut named = project.services.iter().flat_map(configurations).peekable();
    let target = project.files.iter().find(|file| file.path == path).and_then(|file| file.target.as_deref());
    let is_in_container =
        || project.services.is_empty() || project.services.iter().any(|service| gets_into(project, service, path));
    (named.peek().is_none() && is_in_container())
        || named.any(|word| names(&word, path) || target.is_some_and(|target| names(&word, target)))
}

/// The configuration files in a service's command. An argument can be a command for a shell, and contain variables.
pub fn configurations(service: &Service) -> impl Iterator<Item = String> {
    let commands = shell::of_arguments(&service.command).into_iter();
    let words = commands
        .flat_map(|command| [command.words, command.inputs, command.outputs].concat())
        .filter(|word| crate::files::is_yaml(word));
    words
        .map(|word| expand(word.rsplit('=').next().unwrap_or_default(), &|name| service.environment.get(name).cloned()))
}

/// Whether an argument of a command can refer to a file of the project.
fn names(word: &str, path: &str) -> bool {
    file_name(word) == file_name(path)
}

/// Whether an argument of a command is the path of a file in the container. For a mounted folder, the target is the
/// folder's path.
fn lies_at(path: &str, target: &str, word: &str) -> bool {
    let within = |folder: &str| word.strip_prefix(folder).is_some_and(|rest| rest.starts_with('/'));
    target == word || (within(target.trim_end_matches('/')) && names(word, path))
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The files or folders with which a service starts Patroni.
pub fn patroni_arguments(service: &Service) -> impl Iterator<Item = &String> {
    let starts =
        service.startup.commands.iter().filter(|command| ["patroni", "patroni.py"].contains(&command.program()));
    starts.filter_map(|command| command.words.get(1))
}
