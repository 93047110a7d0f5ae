//! Facts about a compose project, with their lines: which services build an image, how each file gets into a container,
//! and which ports are in `ports` and `expose`.
//!
//! The answers to the control questions use these facts, so that they are about this project.

mod compose;
mod dockerfile;
pub(crate) mod inline;
mod merge;
mod passwords;
mod patroni;
mod profiles;
mod service;
mod sources;
mod text_files;
mod variables;
mod written;

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use serde::{Serialize, Serializer};
use serde_json::{Value, json};

pub use compose::within_project;
pub use dockerfile::{Copy, Dockerfile, Stage, Step};
pub use dockerfile::{matches, read as read_dockerfile};
pub use patroni::Patroni;
pub use service::{Label, MountKind, Need, Port, PortDirective, Service, Volume};
pub use sources::OVERRIDE_NAMES;
pub use text_files::TextFiles;
pub use variables::{assignments, environment, expand, is_name, is_open, words};
pub use written::as_written;

use crate::kind;
use crate::lab::diagnostic::File;
use crate::topology::ConfigFile;

/// The number of images after which a Dockerfile is not read again for another `target`.
const MAX_TARGETS: usize = 20;

/// A compose project.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Project {
    /// The compose file's path; `None` if there is no readable one.
    pub compose: Option<String>,
    /// Its services, in order.
    pub services: Vec<Service>,
    /// The Dockerfiles of its services, once for each `target`.
    #[serde(serialize_with = "each_path_once")]
    pub dockerfiles: Vec<Dockerfile>,
    /// The other files, and how each gets into a container.
    pub files: Vec<ProjectFile>,
    /// The files that belong to the compose file: the file itself, what it includes, overrides and variables.
    #[serde(skip)]
    pub parts: Vec<String>,
    /// The services that do not start, because no profile selects them.
    #[serde(skip)]
    pub inactive: Vec<Service>,
    /// The profiles with which it is started.
    #[serde(skip)]
    pub profiles: Vec<String>,
    /// The indexes of the services by each of their names.
    #[serde(skip)]
    by_name: HashMap<String, usize>,
}

/// Questions and templates list the files, not their stages.
fn each_path_once<S: Serializer>(dockerfiles: &[Dockerfile], serializer: S) -> Result<S::Ok, S::Error> {
    let mut seen = HashSet::new();
    dockerfiles.iter().filter(|file| seen.insert(&file.path)).collect::<Vec<_>>().serialize(serializer)
}

/// The values for texts that depend on a project, such as the accepted answers to a question.
pub fn facts(files: &[ConfigFile]) -> Value {
    json!({"project": Project::read(files)})
}

/// A file of the project that is neither the compose file nor a Dockerfile.
#[derive(Debug, Clone, Serialize)]
pub struct ProjectFile {
    /// Its path.
    pub path: String,
    /// How it gets into a container.
    pub reaches: Reach,
    /// The location in the Dockerfile or compose file; `None` for [`Reach::Nowhere`].
    pub at: Option<FilePosition>,
    /// The services that contain it.
    pub services: Vec<String>,
    /// Its path in the container.
    pub target: Option<String>,
    /// Its settings, if it is a configuration file of Patroni.
    pub patroni: Option<Patroni>,
}

/// How a file of the project gets into a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Reach {
    /// Copied to an image when the image is built.
    Copied,
    /// Mounted as a volume when a container is created.
    Mounted,
    /// It does not get into a container.
    Nowhere,
}

/// A location in a file of the project.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FilePosition {
    /// The file.
    pub file: String,
    /// The line, counted from 1.
    pub line: usize,
    /// The bytes.
    #[serde(skip)]
    pub span: Range<usize>,
}

impl FilePosition {
    pub fn of(file: &File, span: &Range<usize>) -> FilePosition {
        FilePosition { file: file.name.clone(), line: file.position(span.start).0, span: span.clone() }
    }
}

/// The possible names of a compose file. The first existing one is used (Compose specification, "Compose file").
pub const COMPOSE_NAMES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/// The usual names of the template for `.env`.
pub const ENV_TEMPLATES: [&str; 3] = [".env.example", ".env.sample", ".env.template"];

impl Project {
    /// Reads a project. Files that cannot be parsed are left out, so answers that need them are not available.
    pub fn read(files: &[ConfigFile]) -> Project {
        Project::read_selected(files, &[], "")
    }

    /// Reads a project from these compose files, or without any from those that Compose finds itself.
    /// `location` is the absolute path of its folder, or empty.
    pub fn read_selected(files: &[ConfigFile], selected: &[String], location: &str) -> Project {
        let sources = sources::Sources::new(files, selected);
        let compose_files = if selected.is_empty() { sources.compose_files() } else { selected.to_vec() };
        let Some(compose) = compose_files.first().cloned() else { return Project::default() };
        let mut services = sources.services(&compose_files, location);

        let mut dockerfiles = Vec::<Dockerfile>::new();
        for service in &mut services {
            service.dockerfile = service.dockerfile.take().map(|path| sources.dockerfile(path));
            let is_other_target =
                |known: &Dockerfile| known.target != service.build_target && dockerfiles.len() < MAX_TARGETS;
            if let Some(path) = &service.dockerfile
                && service.built_from(&dockerfiles).is_none_or(is_other_target)
                && let Some(file) = files.iter().find(|file| file.path == *path)
            {
                let file = File::new(path.clone(), file.content.clone());
                dockerfiles.push(dockerfile::read(&file, &service.build_args, service.build_target.as_deref()));
            }
            let built = service.built_from(&dockerfiles);
            service.complete_command(built.map(|built| &built.stage));
            if let Some(built) = built {
                crate::spilo::inherit(service, built);
            }
            service.kind = kind::of(&dockerfiles, service);
        }
        let profiles = profiles::selected(&services, &sources.profiles());
        let (services, inactive): (Vec<_>, _) = services.into_iter().partition(|one| profiles::starts(one, &profiles));
        let others = files
            .iter()
            .filter(|file| !sources.is_used(&file.path) && dockerfiles.iter().all(|known| known.path != file.path))
            .map(|file| ProjectFile {
                patroni: patroni::read(&file.content),
                ..reach(&file.path, &services, &dockerfiles)
            })
            .collect();
        let by_name = by_name(&services);
        let parts = sources.used();
        Project { compose: Some(compose), services, dockerfiles, files: others, parts, inactive, profiles, by_name }
    }

    /// Whether a service starts only after this one has ended.
    pub fn awaits_end_of(&self, name: &str) -> bool {
        let mut needs = self.services.iter().flat_map(|service| &service.depends_on);
        needs.any(|need| need.service == name && need.condition.as_deref() == Some("service_completed_successfully"))
    }

    /// Includes a service that was started with another profile.
    pub fn activate(&mut self, name: &str) {
        self.services.extend(self.inactive.extract_if(.., |service| service.name == name));
        self.by_name = by_name(&self.services);
    }

    /// The service of the node with this name. It can be the name of the service, the host or the container.
    pub fn service(&self, node: &str) -> Option<&Service> {
        self.by_name.get(node).map(|place| &self.services[*place])
    }
}

/// If two services have the same name, the first one is used.
fn by_name(services: &[Service]) -> HashMap<String, usize> {
    let mut places = HashMap::new();
    for (place, service) in services.iter().enumerate() {
        for name in service.names() {
            places.entry(name.clone()).or_insert(place);
        }
    }
    places
}

/// A mount takes precedence over a copy, because it hides the file in the image.
fn reach(path: &str, services: &[Service], dockerfiles: &[Dockerfile]) -> ProjectFile {
    let mut mounts = services.iter().filter_map(|service| service.mount_of(path).map(|volume| (service, volume)));
    if let Some((first, volume)) = mounts.next() {
        let services =
            std::iter::once(first.name.clone()).chain(mounts.map(|(service, _)| service.name.clone())).collect();
        return ProjectFile {
            path: path.to_owned(),
            reaches: Reach::Mounted,
            at: Some(volume.at.clone()),
            services,
            target: Some(volume.target.clone()),
            patroni: None,
        };
    }
    let copy = |service: &Service| {
        let dockerfile = service.built_from(dockerfiles)?;
        dockerfile.copy_of(&service.in_context(path)?)
    };
    let mut built = services.iter().filter_map(|service| Some((service, copy(service)?)));
    if let Some((first, copy)) = built.next() {
        let same = built.filter(|(_, other)| other.at == copy.at).map(|(service, _)| service.name.clone());
        return ProjectFile {
            path: path.to_owned(),
            reaches: Reach::Copied,
            at: Some(copy.at.clone()),
            services: std::iter::once(first.name.clone()).chain(same).collect(),
            target: Some(copy.target),
            patroni: None,
        };
    }
    let (reaches, services) = (Reach::Nowhere, Vec::new());
    ProjectFile { path: path.to_owned(), reaches, at: None, services, target: None, patroni: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(path: &str, content: &str) -> ConfigFile {
        ConfigFile { path: path.to_owned(), content: content.to_owned(), secret: false }
    }

    #[test]
    fn templates_get_a_dockerfile_with_two_targets_once() {
        let compose = "services:\n  a: {build: {context: ., target: a}}\n  b: {build: .}\n";
        let files = [file("compose.yaml", compose), file("Dockerfile", "FROM alpine AS a\nFROM debian\n")];
        assert_eq!(Project::read(&files).dockerfiles.len(), 2);
        assert_eq!(facts(&files)["project"]["dockerfiles"].as_array().unwrap().len(), 1);
    }

    const COMPOSE: &str = "\
services:
  pg:
    build: .
    image: mine
    volumes:
      - ./b.yml:/b.yml:ro
  proxy:
    image: haproxy:2.4
    volumes:
      - ./haproxy.cfg:/etc/haproxy.cfg:ro
";

    #[test]
    fn variables_that_multiply_each_other_stop_at_the_limit() {
        let doubled = (0..40).map(|level| format!("V{}=$V{level}$V{level}\n", level + 1));
        let copies = (0..100).map(|copy| format!("COPY{copy}=$V20\n"));
        let variables: String = ["V0=x\n".to_owned()].into_iter().chain(doubled).chain(copies).collect();
        let compose = "services:\n  pg:\n    image: mine\n    env_file: pg.env\n";
        let project = Project::read(&[file("compose.yaml", compose), file("pg.env", &variables)]);
        let environment = &project.services[0].environment;
        assert_eq!(environment["V3"], "xxxxxxxx");
        assert!(environment.values().map(String::len).sum::<usize>() < 17 << 20);
    }

    #[test]
    fn it_is_known_how_each_file_gets_into_its_container() {
        let project = Project::read(&[
            file("Dockerfile", "FROM postgres:15\nCOPY *.yml /\n"),
            file("docker-compose.yml", COMPOSE),
            file("a.yml", ""),
            file("b.yml", ""),
            file("haproxy.cfg", ""),
            file("notes.txt", ""),
        ]);
        let found: Vec<_> = project
            .files
            .iter()
            .map(|file| (file.path.as_str(), file.reaches, file.at.as_ref().map(|at| (at.file.as_str(), at.line))))
            .collect();
        assert_eq!(
            found,
            [
                ("a.yml", Reach::Copied, Some(("Dockerfile", 2))),
                ("b.yml", Reach::Mounted, Some(("docker-compose.yml", 6))),
                ("haproxy.cfg", Reach::Mounted, Some(("docker-compose.yml", 10))),
                ("notes.txt", Reach::Nowhere, None),
            ]
        );
        assert_eq!(project.files[0].services, ["pg"]);
        assert_eq!(project.files[0].target.as_deref(), Some("/a.yml"));
    }

    #[test]
    fn a_project_without_a_compose_file_has_no_facts() {
        let project = Project::read(&[file("Dockerfile", "FROM postgres:15\n")]);
        assert!(project.compose.is_none() && project.services.is_empty() && project.files.is_empty());
    }
}
