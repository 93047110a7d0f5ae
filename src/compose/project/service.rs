//! A service of a compose project, with what is relevant for a PostgreSQL cluster and the control questions.

use indexmap::{IndexMap, IndexSet};
use serde::Serialize;

use super::compose::within_project;
use super::merge::Written;
use super::{FilePosition, Stage};
use crate::kind::Kind;
use crate::origin::below;
use crate::startup::Startup;

/// A path without the way out of the folder at `location` and back into it.
fn shortest(location: &str, path: &str) -> String {
    let absolute = within_project(&format!("{location}/{path}"));
    let inside = below(&absolute, location).filter(|_| path.starts_with("..") && !location.is_empty());
    inside.map_or_else(|| path.to_owned(), within_project)
}

/// A service.
#[derive(Debug, Clone, Serialize)]
pub struct Service {
    /// Its name.
    pub name: String,
    /// The location of its name.
    pub at: FilePosition,
    /// The location of `build`; `None` for a service that only has an `image`.
    pub build: Option<FilePosition>,
    /// Its Dockerfile, relative to the project.
    pub dockerfile: Option<String>,
    /// Its build context, relative to the project.
    pub context: Option<String>,
    /// The build arguments that have a value.
    pub build_args: IndexMap<String, String>,
    /// Its image.
    pub image: Option<String>,
    /// `pull_policy`; with `build`, the image is built at every `up`.
    pub pull_policy: Option<String>,
    /// `container_name`.
    pub container_name: Option<String>,
    /// `hostname`.
    pub hostname: Option<String>,
    /// What it runs, as words: `entrypoint` and `command`, or those of its Dockerfile.
    pub command: Vec<String>,
    /// `entrypoint`, if specified. It replaces both instructions of the Dockerfile.
    #[serde(skip)]
    pub entrypoint: Option<Vec<String>>,
    /// The entries of `ports` and `expose`, in this order.
    pub ports: Vec<Port>,
    /// The entries of `volumes`.
    pub volumes: Vec<Volume>,
    /// The variables that have a value, from `environment` and `env_file`.
    pub environment: IndexMap<String, String>,
    /// The variables that have a value neither in `environment` nor in `.env`. The shell can set them.
    #[serde(skip)]
    pub from_shell: IndexSet<String>,
    /// The locations of the variables.
    #[serde(skip)]
    pub variables: IndexMap<String, FilePosition>,
    /// The files in `env_file`, relative to the project. Later ones take precedence.
    #[serde(skip)]
    pub env_files: Vec<String>,
    /// Its `labels`.
    #[serde(skip)]
    pub labels: IndexMap<String, Label>,
    /// Its dependencies.
    pub depends_on: Vec<Need>,
    /// Its networks, if specified.
    pub networks: Vec<String>,
    /// `network_mode`, which replaces the project's networks.
    #[serde(skip)]
    pub network_mode: Option<String>,
    /// The services whose processes, IPC or volumes it shares. They have to start first.
    #[serde(skip)]
    pub shares_with: Vec<String>,
    /// Its aliases and fixed addresses in the networks.
    #[serde(skip)]
    pub aliases: Vec<String>,
    /// The hosts that it knows by other means than the networks: `extra_hosts` and the aliases in `links`.
    #[serde(skip)]
    pub other_hosts: Vec<String>,
    /// The profiles that start it. Without profiles, it always starts.
    #[serde(skip)]
    pub profiles: Vec<String>,
    /// The service that it extends.
    #[serde(skip)]
    pub extends: Option<Extended>,
    /// The number of its containers.
    #[serde(skip)]
    pub replicas: usize,
    /// What it runs.
    #[serde(skip)]
    pub kind: Kind,
    /// `user`.
    #[serde(skip)]
    pub user: Option<String>,
    /// `working_dir`.
    #[serde(skip)]
    pub working_dir: Option<String>,
    /// `restart`, or its value that means the same as `deploy.restart_policy`.
    #[serde(skip)]
    pub restart: Option<String>,
    /// The stage of its Dockerfile in `build.target`.
    #[serde(skip)]
    pub build_target: Option<String>,
    /// `healthcheck.test` as a list, with its location.
    #[serde(skip)]
    pub healthcheck: Option<(Vec<String>, FilePosition)>,
    /// The files in `env_file` that were not read. They can set any variable.
    #[serde(skip)]
    pub unread_env_files: Vec<String>,
    /// The `.env` under `env_file` of which the project has only the template.
    #[serde(skip)]
    pub missing_dotenv: Option<String>,
    /// The absolute path of the project's folder; empty if it is unknown.
    #[serde(skip)]
    pub location: String,
    /// What happens before its server starts.
    #[serde(skip)]
    pub startup: Startup,
    /// How it is merged with the service that it overrides or extends.
    #[serde(skip)]
    pub written: Written,
}

/// The value of a label.
#[derive(Debug, Clone)]
pub struct Label {
    /// Its text.
    pub value: String,
    /// Its location.
    pub at: FilePosition,
}

/// The service that another one extends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Extended {
    /// Its file, relative to the project; `None` for the same file.
    pub file: Option<String>,
    /// Its name.
    pub service: String,
}

/// A dependency on another service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Need {
    /// Its name.
    pub service: String,
    /// The condition [default: `service_started`].
    pub condition: Option<String>,
    /// Whether the service starts even if the condition fails.
    #[serde(skip)]
    pub is_optional: bool,
    /// Its location.
    pub at: FilePosition,
}

/// A port of a container from `ports` or `expose`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Port {
    /// Which of the two contains it.
    pub directive: PortDirective,
    /// The container's port (or range), as written.
    pub container: String,
    /// The host's port; `None` for `expose` and if the engine chooses it.
    pub host: Option<String>,
    /// The host's address, if specified [default: all addresses].
    pub host_ip: Option<String>,
    /// Whether it is a port for UDP.
    #[serde(skip)]
    pub is_udp: bool,
    /// Its location.
    pub at: FilePosition,
}

/// The two lists of ports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum PortDirective {
    /// `ports`: published on the host.
    Ports,
    /// `expose`: for other containers only.
    Expose,
}

/// What a mount is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MountKind {
    /// A volume or a path of the host.
    Stored,
    /// A `tmpfs`.
    Memory,
    /// One of `configs` or `secrets`, with the variable that has its text, if any.
    Given(Option<String>),
}

/// A mount.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Volume {
    /// A path on the host (relative to the project, without `./`), or a volume's name.
    pub source: Option<String>,
    /// The path in the container.
    pub target: String,
    /// Whether the source is a path on the host.
    #[serde(skip)]
    pub is_path: bool,
    /// Whether the container may only read it.
    #[serde(skip)]
    pub is_read_only: bool,
    /// What it is.
    #[serde(skip)]
    pub kind: MountKind,
    /// Its location.
    pub at: FilePosition,
}

impl Service {
    /// The host port that is forwarded to a port of the container.
    pub fn host_port(&self, container: u16) -> Option<u16> {
        let mut published = self.ports.iter().filter(|port| port.directive == PortDirective::Ports);
        published.find(|port| port.container.parse() == Ok(container))?.host.as_ref()?.parse().ok()
    }

    /// The names and addresses under which other containers reach it.
    pub fn names(&self) -> impl Iterator<Item = &String> {
        let names = [Some(&self.name), self.hostname.as_ref(), self.container_name.as_ref()];
        names.into_iter().flatten().chain(&self.aliases)
    }

    /// A path relative to the build context, if the file is inside it.
    pub fn in_context(&self, path: &str) -> Option<String> {
        let absolute = |path: &str| within_project(&format!("{}/{path}", self.location));
        match self.context.as_deref()? {
            "." => Some(path.to_owned()),
            folder if folder.starts_with("..") && !self.location.is_empty() => {
                below(&absolute(path), &absolute(folder)).map(str::to_owned)
            }
            folder => path.strip_prefix(folder)?.strip_prefix('/').map(str::to_owned),
        }
    }

    /// The path in the project of a source of `COPY`.
    pub fn copied_path(&self, source: &str) -> String {
        // The context is the builder's root, so `..` stays in it.
        let source = source.trim_start_matches("../");
        shortest(&self.location, &within_project(&format!("{}/{source}", self.context.as_deref().unwrap_or("."))))
    }

    /// Its Dockerfile, if possible as it was read for its `target`.
    pub fn built_from<'a>(&self, dockerfiles: &'a [super::Dockerfile]) -> Option<&'a super::Dockerfile> {
        let own = dockerfiles.iter().filter(|file| Some(&file.path) == self.dockerfile.as_ref());
        own.min_by_key(|file| file.target != self.build_target)
    }

    /// Whether it is in a network of the compose file.
    pub fn is_in_network(&self, name: &str) -> bool {
        self.networks.iter().any(|own| own == name)
            || name == "default" && self.networks.is_empty() && self.network_mode.is_none()
    }

    /// Whether two services can reach each other.
    pub fn shares_network(&self, other: &Service) -> bool {
        // Without `networks`, a service is in the project's default network.
        let names = |service: &Service| match service.networks.is_empty() {
            true => vec!["default".to_owned()],
            false => service.networks.clone(),
        };
        let (ours, theirs) = (names(self), names(other));
        self.network_mode.is_some() || other.network_mode.is_some() || ours.iter().any(|name| theirs.contains(name))
    }

    /// Whether the project's file `path` is one of its `secrets`.
    pub fn has_secret(&self, path: &str) -> bool {
        let mut mounts = self.volumes.iter().filter(|volume| volume.source.as_deref() == Some(path));
        mounts.any(|volume| self.written.given.get(&volume.target) == Some(&"secrets"))
    }

    /// The volume that mounts the project's file `path`, directly or with its folder.
    pub fn mount_of(&self, path: &str) -> Option<&Volume> {
        self.volumes.iter().find(|volume| {
            volume.source.as_deref().is_some_and(|source| {
                source == path || source == "." || path.strip_prefix(source).is_some_and(|rest| rest.starts_with('/'))
            })
        })
    }
}

impl Service {
    /// Determines the whole command from `entrypoint` and `command`, and from the Dockerfile where they are missing.
    pub(super) fn complete_command(&mut self, stage: Option<&Stage>) {
        let of_image = stage.filter(|_| self.entrypoint.is_none());
        let entrypoint = self.entrypoint.clone().or_else(|| of_image.map(|stage| stage.entrypoint.clone()));
        let command = match of_image.filter(|_| self.command.is_empty()) {
            Some(stage) => stage.command.clone(),
            None => std::mem::take(&mut self.command),
        };
        self.command = entrypoint.into_iter().flatten().chain(command).collect();
        // The scripts are added when the folder is known.
        self.startup.commands = crate::shell::of_arguments(&self.command).into();
        // The variables of the image apply unless the service sets them.
        let is_setting = |name: &str| name.starts_with("PATRONI_") || name.starts_with("ETCD_");
        for (name, (value, at)) in stage.iter().flat_map(|stage| &stage.variables).filter(|(name, _)| is_setting(name))
        {
            if !self.environment.contains_key(name) {
                self.environment.insert(name.clone(), value.clone());
                self.variables.insert(name.clone(), at.clone());
            }
        }
    }

    /// Makes the paths of an included file relative to the project.
    pub(super) fn move_into(&mut self, folder: &str) {
        if folder.is_empty() {
            return;
        }
        self.change_paths(|path| {
            if !path.starts_with(['/', '~', '$']) {
                *path = within_project(&format!("{folder}/{path}"));
            }
        });
    }

    /// Shortens the paths that leave the project's folder and lead back into it by its name.
    pub(super) fn locate(&mut self, location: &str) {
        location.clone_into(&mut self.location);
        self.change_paths(|path| *path = shortest(location, path));
    }

    fn change_paths(&mut self, moved: impl Fn(&mut String) + Copy) {
        let extended = self.extends.iter_mut().filter_map(|extended| extended.file.as_mut());
        let paths = self.dockerfile.iter_mut().chain(&mut self.context).chain(&mut self.env_files);
        paths.chain(extended).for_each(moved);
        // A source without a path is the name of a volume.
        let sources =
            self.volumes.iter_mut().filter(|volume| volume.is_path).filter_map(|volume| volume.source.as_mut());
        sources.for_each(moved);
    }
}
