//! The analyzed project: the kind of each service is determined by what it runs, not by its name.

use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

use super::files::contents::starts_with_variable;
use super::files::{Read, Unread};
use super::folder::{Folder, TEMPLATES, home, is_env_file, made_from};
use super::haproxy::{self, Haproxy};
use super::kind::{self, Kind};
use super::member::{self, Member};
use super::project::{ENV_TEMPLATES, FilePosition, Project, Service, inline};
use super::runs::Members;
use super::store::Store;
use super::surroundings::Surroundings;
use super::{helpers, restore, runs, startup, template};
use crate::lab::Diagnostic;
use crate::lab::diagnostic::{Code, File};
use crate::lab::text;
use crate::lab::yaml::{self, Entry, Node};
use crate::topology::ConfigFile;

/// A project.
#[derive(Debug, Clone, Default)]
pub struct Submission {
    /// The facts from its files.
    pub project: Project,
    /// The compose file, if there is a readable one.
    pub compose: Option<Arc<File>>,
    /// The nodes with Patroni.
    pub members: Vec<Member>,
    /// The services that only carry the anchor with the common settings of the nodes. They are not among the members.
    pub templates: Vec<Service>,
    /// The proxies, with the services that run them.
    pub proxies: Vec<(Haproxy, Option<Service>)>,
    /// The services that are ZooKeeper.
    pub zookeepers: Vec<Service>,
    /// The services that are etcd.
    pub etcds: Vec<Service>,
    /// Configuration files of Patroni that no service uses.
    pub unused: Vec<Arc<File>>,
    /// Findings about files that cannot be used.
    pub broken: Vec<Diagnostic>,
    /// Files that were not read.
    pub unread: Vec<Unread>,
    /// Files that look like a compose file, but that Compose does not read.
    pub other_compose_files: Vec<Arc<File>>,
    /// The compose files with their contents as written.
    pub compose_trees: Vec<(Arc<File>, Node)>,
    /// The entries in the files of Patroni that a later one with the same key replaces.
    pub replaced: Vec<(Arc<File>, Entry)>,
    /// The paths that only Windows and macOS find as they are written.
    pub respelled: Vec<crate::files::Respelled>,
    /// The other contents of the project's folder.
    pub folder: Folder,
    /// What the cluster can have outside the project.
    pub surroundings: Surroundings,
    /// All files by path, to show locations in them.
    sources: HashMap<String, Arc<File>>,
    /// An empty file, for locations without one.
    nothing: Arc<File>,
    /// The indexes of the members by service name.
    by_service: HashMap<String, usize>,
}

impl Submission {
    /// Analyzes the files of a folder, if all of them were read.
    pub fn of(files: &[Arc<File>]) -> Submission {
        let folder = Folder::of(files.iter().map(|file| file.name.as_str()));
        Submission::read(&Read { files: files.to_vec(), folder, ..Read::default() })
    }

    /// Analyzes the files of a folder.
    pub fn read(read: &Read) -> Submission {
        let inline = inline::files(&read.files, &read.compose_files);
        if inline.is_empty() {
            return Submission::of_files(read);
        }
        let mut read = read.clone();
        inline.iter().for_each(|file| read.folder.add(&file.name));
        read.files.extend(inline);
        Submission::of_files(&read)
    }

    fn of_files(Read { files, unread, folder, compose_files, respelled }: &Read) -> Submission {
        let mut folder = folder.clone();
        folder.home = home(compose_files).to_owned();
        let folder = &folder;
        let plain =
            |file: &Arc<File>| ConfigFile { path: file.name.clone(), content: file.text.clone(), secret: false };
        let with_env_files: Vec<_> = files.iter().filter(|file| file.text.contains("env_file")).take(20).collect();
        let is_named = |path: &str| {
            let name = path.rsplit('/').next().unwrap_or(path);
            with_env_files.iter().any(|file| file.text.contains(name))
        };
        let has_variables = |file: &&Arc<File>| {
            let path = file.name.as_str();
            ENV_TEMPLATES.contains(&folder.seen_from_home(path))
                || is_env_file(path) && (is_named(path) || made_from(path).is_some_and(|path| is_named(&path)))
                || starts_with_variable(&file.text) && is_named(path)
        };
        let mut others: Vec<_> = folder.texts.values().filter(has_variables).collect();
        others.sort_by_key(|file| &file.name);
        let texts: Vec<_> = files.iter().chain(others).map(plain).collect();
        let mut project = Project::read_selected(&texts, compose_files, &folder.location);

        startup::complete(&mut project, folder);
        helpers::set_apart(&mut project);
        let (mut compose_trees, mut replaced) = (Vec::new(), Vec::new());
        let (mut broken, mut unread) = (Vec::new(), unread.clone());
        let is_part = |file: &File, project: &Project| is_yaml(file) && project.parts.contains(&file.name);
        for file in files.iter().filter(|file| is_part(file, &project)) {
            match parse(file) {
                Ok(tree) => compose_trees.push((Arc::clone(file), tree)),
                Err(finding) => broken.push(finding),
            }
        }
        let is_readable = broken.is_empty();
        let lacks_services = !is_readable || (project.compose.is_some() && project.services.is_empty());
        let parts = std::mem::take(&mut project.parts);
        if !is_readable {
            // Without a part of the services, nothing is known about the others either. The other files are still checked.
            project = Project::default();
        }
        let mut configs: Vec<runs::Config> = Vec::new();
        let others = files.iter().filter(|file| is_yaml(file) && !parts.contains(&file.name));
        for file in others.filter(|file| member::is_one(&file.text)) {
            match parse(file) {
                Ok(mut tree) => {
                    yaml::PlainScalars::of(&file.text).set_types(&mut tree);
                    replaced.extend(tree.remove_replaced().into_iter().map(|entry| (Arc::clone(file), entry)));
                    configs.push((Arc::clone(file), Arc::new(tree)));
                }
                Err(_) if runs::is_template(&project, &file.name) => {
                    if let Some(tree) = template::parse(file) {
                        configs.push((Arc::clone(file), Arc::new(tree)));
                        continue;
                    }
                    let why = text!(
                        "не проверен, потому что это шаблон, который заполняет скрипт",
                        "was not checked, because it is a template that a script fills in"
                    );
                    unread.push(Unread::skipped(file.name.clone(), why));
                }
                Err(_) if lacks_services && file.text.contains("{{") => {
                    let why = text!(
                        "не проверен: это шаблон, а без сервисов неизвестно, заполняет ли его скрипт",
                        "was not checked: it is a template, and without the services it is unknown whether a script fills it in"
                    );
                    unread.push(Unread::skipped(file.name.clone(), why));
                }
                // For example a template. It must not hide mistakes in the files that are used.
                Err(finding) if !runs::may_use(&project, &file.name) => {
                    let why = text!(
                        "не проверен, потому что его не использует ни один сервис и {}",
                        "was not checked, because no service uses it and {}",
                        finding.message
                    );
                    unread.push(Unread::skipped(file.name.clone(), why));
                }
                Err(finding) => {
                    // The rest of a template that nothing fills in can have further mistakes.
                    match template::parse(file).filter(|_| file.text.contains("{{")) {
                        Some(tree) => configs.push((Arc::clone(file), Arc::new(tree))),
                        None => unread.push(Unread::reported(file.name.clone(), finding.message.clone())),
                    }
                    broken.push(finding);
                }
            }
        }
        project.parts = parts;
        let sources: HashMap<_, _> = files.iter().map(|file| (file.name.clone(), Arc::clone(file))).collect();
        let compose = project.compose.as_ref().and_then(|name| sources.get(name)).cloned();
        let Members { all: mut members, unused, broken: variables } =
            runs::members(&project, folder, &configs, &unread, &sources);
        broken.extend(variables);
        // The variables of a compose file that cannot be parsed can have any setting.
        members.iter_mut().for_each(|member| member.is_whole &= is_readable);
        let has_others = members.len() > 2;
        let templates = members.extract_if(.., |member| has_others && is_template(member, &sources));
        let templates = templates.filter_map(|member| member.service).collect();
        // The other files of a repository, such as the description of an API, can have any size and encoding.
        let is_foreign = |one: &Unread| !project.services.is_empty() && !runs::may_need(&project, &one.path);
        unread.iter_mut().filter(|one| is_foreign(one)).for_each(Unread::make_note);
        let mut proxies = proxies(&project, files, &mut unread);
        if proxies.is_empty() {
            proxies.extend(proxy_template(&project, folder));
        }
        let of_kind = |kind: Kind| project.services.iter().filter(|service| service.kind == kind).cloned().collect();
        let (zookeepers, etcds): (Vec<Service>, Vec<Service>) = (of_kind(Kind::Zookeeper), of_kind(Kind::Etcd));
        let mut by_service = HashMap::new();
        for (place, member) in members.iter().enumerate() {
            if let Some(service) = &member.service {
                by_service.entry(service.name.clone()).or_insert(place);
            }
        }
        let is_other = |file: &&Arc<File>| {
            is_readable && is_yaml(file) && !project.parts.contains(&file.name) && has_services(file)
        };
        let other_compose_files = files.iter().filter(is_other).cloned().collect();
        let folder = folder.clone();
        let mut submission = Submission {
            project,
            compose,
            members,
            templates,
            proxies,
            zookeepers,
            etcds,
            unused,
            broken,
            unread,
            other_compose_files,
            compose_trees,
            replaced,
            respelled: respelled.clone(),
            folder,
            surroundings: Surroundings::default(),
            sources,

            nothing: Arc::default(),
            by_service,
        };

        submission.surroundings = Surroundings::of(&submission);
        submission
    }

    /// The service with this host name in the project's network.
    pub fn service_at(&self, host: &str) -> Option<&Service> {
        self.project.service(host)
    }

    /// The file of a location, which can be another one than the compose file.
    pub fn file(&self, at: &FilePosition) -> &Arc<File> {
        // Every location is in a file of the project.
        self.source(&at.file).or(self.compose.as_ref()).unwrap_or(&self.nothing)
    }

    /// The configuration files, in any order.
    pub fn files(&self) -> impl Iterator<Item = &Arc<File>> {
        self.sources.values()
    }

    /// A file of the project by its path.
    pub fn source(&self, path: &str) -> Option<&Arc<File>> {
        self.sources.get(path).or(self.folder.texts.get(path))
    }

    /// Whether one of the project's files has this text.
    pub fn mentions(&self, text: &str) -> bool {
        self.sources.values().chain(self.folder.texts.values()).any(|file| file.text.contains(text))
    }

    /// The DCS of the cluster: the first one that a node selects. If scripts select it, the one that the project has.
    pub fn store(&self) -> Option<(&Member, Store)> {
        let only = match (self.etcds.is_empty(), self.zookeepers.is_empty()) {
            (false, true) => Some(Store::Etcd),
            (true, false) => Some(Store::Zookeeper),
            _ => None,
        };
        let selected = self.members.iter().find_map(|member| Some((member, member.store()?)));
        selected.or_else(|| {
            Some((self.members.iter().find(|member| !member.is_whole || member.has_late_variables())?, only?))
        })
    }

    /// The file and location where a node selects its DCS.
    pub fn place_of_store<'a>(&'a self, member: &'a Member, store: Store) -> (&'a Arc<File>, Range<usize>) {
        let variables = member.service.iter().flat_map(|service| &service.variables);
        let is_it = |name: &str| name.starts_with(&store.prefix());
        match variables.into_iter().find(|(name, _)| is_it(name)) {
            Some((_, at)) if member.tree.get(store.section()).is_none() => (self.file(at), at.span.clone()),
            _ => (&member.file, member.place(&[store.section()])),
        }
    }

    /// Whether a host is a service that does not start, because no profile selects it.
    pub fn is_inactive(&self, host: &str) -> bool {
        self.project.inactive.iter().any(|service| service.names().any(|name| name == host))
    }

    /// The services that are servers of a DCS.
    pub fn servers(&self, store: Store) -> &[Service] {
        match store {
            Store::Etcd | Store::EtcdV2 => &self.etcds,
            Store::Zookeeper => &self.zookeepers,
            Store::Other(_) => &[],
        }
    }

    /// The file and location of a member's setting: in its own file, or where its environment sets it.
    pub fn place_of_setting<'a>(&'a self, member: &'a Member, path: &[&str]) -> (&'a Arc<File>, Range<usize>) {
        let is_set = member.setting(path).is_some_and(|setting| setting.span.is_none());
        let variable = member::variable(path).filter(|_| is_set);
        let service = member.service.as_ref();
        match variable.and_then(|name| service?.variables.get(name)) {
            Some(at) => (self.file(at), at.span.clone()),
            None => (&member.file, member.place(path)),
        }
    }

    /// The member that answers at a host: that of its service, or the only one that shares this service's network.
    pub fn member_at(&self, host: &str) -> Option<&Member> {
        let owner = self.service_at(host)?.name.as_str();
        self.member_of(owner).or_else(|| {
            let mut sharing = self.members.iter().filter(|member| {
                let mode = member.service.as_ref().and_then(|service| service.network_mode.as_deref());
                mode.and_then(|mode| mode.strip_prefix("service:")) == Some(owner)
            });
            sharing.next().xor(sharing.next())
        })
    }

    /// The member that a service runs.
    pub fn member_of(&self, service: &str) -> Option<&Member> {
        self.place_of(service).map(|place| &self.members[place])
    }

    /// Adds a member, or replaces the one of the same service.
    pub fn set_member(&mut self, member: Member) {
        let Some(service) = &member.service else { return };
        let place = *self.by_service.entry(service.name.clone()).or_insert(self.members.len());
        match self.members.get_mut(place) {
            Some(known) => *known = member,
            None => self.members.push(member),
        }
    }

    /// Removes the member of a service that runs something else.
    pub fn remove_member(&mut self, service: &str) {
        let Some(place) = self.by_service.remove(service) else { return };
        self.members.remove(place);
        self.by_service.values_mut().filter(|later| **later > place).for_each(|later| *later -= 1);
    }

    /// The index of the member that a service runs.
    pub fn place_of(&self, service: &str) -> Option<usize> {
        self.by_service.get(service).copied()
    }

    /// The servers of the cluster's DCS, if the project has them.
    pub fn dcs(&self) -> &[Service] {
        self.servers(self.lab_store())
    }

    /// The DCS that a lab of this project has: etcd or ZooKeeper. A project with another one gets ZooKeeper.
    pub fn lab_store(&self) -> Store {
        let is_etcd = match self.store() {
            Some((_, store)) => store.is_etcd(),
            None => self.zookeepers.is_empty() && !self.etcds.is_empty(),
        };
        if is_etcd { Store::Etcd } else { Store::Zookeeper }
    }

    /// Whether a service is a node of the cluster: the DCS, Patroni, or the first HAProxy.
    pub fn runs_node(&self, service: &str) -> bool {
        let proxy = self.proxies.first().and_then(|(_, runs)| runs.as_ref());
        let is_server =
            self.project.service(service).is_some_and(|service| matches!(service.kind, Kind::Zookeeper | Kind::Etcd));
        self.place_of(service).is_some() || is_server || proxy.is_some_and(|runs| runs.name == service)
    }

    /// The file that a service needs and that could not be read. The kind of the service is then unknown.
    pub fn unread_by(&self, service: &Service) -> Option<&Unread> {
        runs::unread_by(&self.project, &self.unread, service)
    }

    /// The configuration files that were assigned to a service only by their names, while it mounts an unknown file. They
    /// can be templates for that one.
    pub fn guessed_files(&self) -> HashSet<&str> {
        let members =
            self.members.iter().filter(|member| member.has_file).map(|member| (&member.file, &member.service));
        let all = members.chain(self.proxies.iter().map(|(haproxy, service)| (&haproxy.file, service)));
        let (guessed, certain): (Vec<_>, Vec<_>) = all.partition(|(file, service)| {
            service.as_ref().is_some_and(|service| runs::mounts_other(&self.project, &self.folder, service, &file.name))
        });
        let certain: HashSet<_> = certain.iter().map(|(file, _)| file.name.as_str()).collect();
        guessed.iter().map(|(file, _)| file.name.as_str()).filter(|name| !certain.contains(name)).collect()
    }

    /// Whether a compose file cannot be parsed, so that it is unknown which of the other files are used, and how.
    pub fn has_broken_compose_file(&self) -> bool {
        self.broken
            .iter()
            .filter_map(|finding| finding.file.as_ref())
            .any(|file| self.project.parts.contains(&file.name))
            && self.project.services.is_empty()
    }

    /// Whether there are serious mistakes, so that other findings could be mere consequences.
    pub fn is_whole(&self) -> bool {
        self.broken.iter().all(|finding| finding.code == Code::TooLarge)
    }
}

/// Whether a service has an anchor and a name like that of a template, and nothing that tells it from the other nodes.
fn is_template(member: &Member, sources: &HashMap<String, Arc<File>>) -> bool {
    let Some(service) = &member.service else { return false };
    let after = sources.get(&service.at.file).and_then(|file| file.text.get(service.at.span.end..));
    after.is_some_and(|after| after.starts_with(": &"))
        && service.name.split(['-', '_']).any(|word| ["template", "base", "common", "default", "x"].contains(&word))
        && service.names().count() == 1
        && !service.environment.contains_key("PATRONI_NAME")
}

fn parse(file: &Arc<File>) -> Result<Node, Diagnostic> {
    match restore::lost(file) {
        Some(finding) => Err(finding),
        None => yaml::parse(file).map_err(|finding| restore::with_likely_original(file, finding)),
    }
}

/// The configurations of HAProxy with their services. If another one is in use, a file that no service uses is an example
/// or a copy.
fn proxies(project: &Project, files: &[Arc<File>], unread: &mut Vec<Unread>) -> Vec<(Haproxy, Option<Service>)> {
    let is_one = |file: &&Arc<File>| haproxy::is_file(&file.name, &file.text);
    let configs: Vec<_> = files.iter().filter(is_one).collect();
    let services = runs::proxies(project, &configs.iter().map(|file| file.name.as_str()).collect::<Vec<_>>());
    let read = configs.into_iter().zip(services).map(|(file, service)| {
        let variable = |name: &str| service?.environment.get(name).cloned();
        (haproxy::read(file, &variable), service.cloned())
    });
    let (proxies, unused): (Vec<_>, Vec<_>) = read.partition(|(_, service)| service.is_some());
    if proxies.is_empty() && project.services.iter().all(|service| service.kind != Kind::Haproxy) {
        return unused;
    }
    unread.extend(unused.iter().map(|(haproxy, _)| Unread::unused(haproxy.file.name.clone())));
    proxies
}

/// The template from which a script makes the configuration of HAProxy, if it only fills in values.
fn proxy_template(project: &Project, folder: &Folder) -> Option<(Haproxy, Option<Service>)> {
    let service = project.services.iter().find(|service| service.kind == Kind::Haproxy)?;
    let is_it = |file: &&Arc<File>| {
        let name = kind::last_part(&file.name);
        name.contains("haproxy")
            && name.rsplit('.').next().is_some_and(|end| TEMPLATES.contains(&end))
            && haproxy::is_one(&file.text)
            && !["{{", "{%"].iter().any(|mark| file.text.contains(mark))
            && runs::gets_into(project, service, &file.name)
            && service.startup.may_write_files()
    };
    let file = folder.texts.values().filter(is_it).min_by_key(|file| &file.name)?;
    Some((haproxy::read(file, &|name| service.environment.get(name).cloned()), Some(service.clone())))
}

fn is_yaml(file: &File) -> bool {
    crate::files::is_yaml(&file.name)
}

/// Whether a file looks like a compose file.
fn has_services(file: &Arc<File>) -> bool {
    let has = |word: &str| file.text.contains(word);
    let tree = (has("services") && (has("image") || has("build"))).then(|| yaml::parse(file).ok()).flatten();
    let services = tree.as_ref().and_then(|tree| tree.get("services")).map(Node::entries).unwrap_or_default();
    services.iter().any(|service| service.value.get("image").is_some() || service.value.get("build").is_some())
}
