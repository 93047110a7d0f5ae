//! Decides which containers a command needs. It only reads, and its result is a list of steps for the user's shell.

mod command;
mod create;
mod docker;
mod enter;
mod finish;
mod keeper;
mod place;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use labrun_lab::{Text, text};
use labrun_locale::Lang;
use serde::{Deserialize, Serialize};

use crate::LauncherError;
use crate::computer::{Computer, Environment};
use crate::containers::{Container, Port};
use crate::folders::{CURRENT, Seen, View, Wanted, outermost};
use crate::script::Step;
pub use command::{Action, Command, Deploy, Session};
pub use place::files_of;

/// The variables that labrun reads. A final `*` stands for any text.
const PASSED: [&str; 14] = [
    "ALL_PROXY",
    "CI_NODE_*",
    "HTTPS_PROXY",
    "HTTP_PROXY",
    "LABRUN_CLEAN",
    "LABRUN_IMAGE_PREFIX",
    "LABRUN_LOOPBACK",
    "NO_COLOR",
    "NO_PROXY",
    "PATRONI_*",
    "PG*",
    "RUST_LOG",
    "TERM",
    "TZ",
];

/// Everything that a plan passes on to the next one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// The user's computer.
    pub computer: Computer,
    /// The repository from which a CI job can build this labrun.
    pub source: Option<String>,
    /// The names of the user's variables that labrun reads.
    variables: BTreeSet<String>,
    /// The mounts that the script has tried.
    offered: Vec<Seen>,
    /// The paths that it has looked for.
    searched: Vec<PathBuf>,
    /// The folders that it has created.
    created: Vec<PathBuf>,
    /// How far the lab's ports were moved because they are in use.
    pub port_offset: u16,
    /// What has to be planned.
    pub stage: Stage,
}

/// What has to be planned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// The command with these arguments.
    Command(Vec<String>),
    /// The command has ended, and these keepers may have other ports now, or be unused.
    Finish(Vec<Kept>),
    /// A step before the command has failed.
    Failure {
        /// What the step was for.
        purpose: Purpose,
        /// The keepers that were started for the command.
        keepers: Vec<Kept>,
        /// Whether the user expects JSON.
        is_json: bool,
        /// The command's arguments, if it may be planned again with other ports.
        retry: Option<Vec<String>>,
    },
}

/// What a step before the command is for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Purpose {
    /// Starting or replacing a keeper.
    Keeper,
    /// Making sure that no command is changing the deployment with this name.
    Idle(String),
    /// Creating a folder for results.
    Folder(PathBuf),
    /// Adding packages to the image.
    Packages(BTreeSet<String>),
    /// Publishing ports.
    Ports(Vec<Port>),
}

/// A keeper and the folder of its deployment, which may have moved since the keeper got its name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kept {
    name: String,
    dir: PathBuf,
}

impl Request {
    /// The request of a script's first call.
    pub fn first(environment: &Environment, arguments: Vec<String>) -> Result<Request, LauncherError> {
        let computer = Computer::described_by(environment)?;
        let is_passed = |name: &String| {
            let name = name.to_ascii_uppercase();
            PASSED
                .iter()
                .any(|passed| passed.strip_suffix('*').map_or(name == *passed, |start| name.starts_with(start)))
        };
        let origin = || crate::sources::origin(Path::new(crate::sources::MOUNT));
        Ok(Request {
            source: environment.get("LABRUN_SOURCE").map(str::to_owned).or_else(origin),
            variables: environment.names().into_iter().filter(is_passed).collect(),
            offered: vec![Seen { path: computer.folder.clone(), slot: CURRENT.to_owned() }],
            searched: Vec::new(),
            created: Vec::new(),
            port_offset: 0,
            stage: Stage::Command(arguments),
            computer,
        })
    }
}

/// What the planning container finds out about the engine's machine and the image.
#[derive(Debug, Clone)]
pub struct Machine {
    /// The free memory with swap, if it is known.
    pub free_mib: Option<u64>,
    /// Whether the engine runs without root.
    pub is_rootless: bool,
    /// Whether it runs in the virtual machine of Docker Desktop or WSL.
    pub is_virtual: bool,
    /// The digest of the image's sources.
    pub image_id: String,
    /// For names and ports that must differ between calls.
    pub random: u64,
}

impl Machine {
    /// Looks at this container.
    pub fn observe() -> Machine {
        let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
        let memory = read("/proc/meminfo");
        let kib = |name: &str| -> Option<u64> {
            memory.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?.parse().ok()
        };
        let kernel = read("/proc/sys/kernel/osrelease");
        Machine {
            free_mib: kib("MemAvailable:").map(|free| (free + kib("SwapFree:").unwrap_or(0)) / 1024),
            is_rootless: read("/proc/self/uid_map").split_whitespace().nth(1).is_some_and(|root| root != "0"),
            is_virtual: kernel.contains("linuxkit") || kernel.contains("microsoft"),
            image_id: crate::sources::image_id(Path::new("/")),
            random: getrandom::u64().unwrap_or_default(),
        }
    }
}

/// Why a plan is not complete.
#[derive(Debug)]
pub enum Stop {
    /// The script has to look for these paths, and ask again.
    Search(Vec<Wanted>),
    /// The script has to create these folders, and ask again.
    Create(Vec<PathBuf>),
    /// The command cannot run.
    Refuse(LauncherError),
}

impl<E: Into<LauncherError>> From<E> for Stop {
    fn from(error: E) -> Stop {
        Stop::Refuse(error.into())
    }
}

/// Makes one plan.
#[derive(Debug)]
pub struct Planner {
    request: Request,
    lang: Lang,
    machine: Machine,
    view: View,
    containers: Vec<Container>,
    /// What Docker has printed about a step that failed.
    message: String,
    /// The steps so far.
    pub steps: Vec<Step>,
    /// What to tell the user before they run.
    pub notes: Vec<Text>,
}

impl Planner {
    /// `input` has the list of containers, and after a failure Docker's message. The computer's folders are below `view`.
    pub fn new(request: Request, lang: Lang, machine: Machine, view: &Path, input: &str) -> Planner {
        let other_lines = input.lines().filter(|line| !line.starts_with("container "));
        Planner {
            view: View::new(view, &request.offered),
            containers: input.lines().filter_map(Container::parse).collect(),
            message: Vec::from_iter(other_lines).join("\n").trim().to_owned(),
            request,
            lang,
            machine,
            steps: Vec::new(),
            notes: Vec::new(),
        }
    }

    /// What has to be planned, and for whom.
    pub fn request(&self) -> &Request {
        &self.request
    }

    /// The user's computer.
    pub fn computer(&self) -> &Computer {
        &self.request.computer
    }

    /// Where the planner can read a path that the user has named.
    pub fn locate(&self, path: &Path) -> Option<PathBuf> {
        self.view.locate(&self.real_path(path))
    }

    /// The absolute path without links.
    pub fn real_path(&self, path: &Path) -> PathBuf {
        self.view.resolve(&self.computer().absolute(path))
    }

    /// The names of the deployments in `output`, with those that only have a keeper left.
    pub fn names_with_remains(&self, output: &Path) -> BTreeSet<String> {
        let stored = self.locate(output).map(|output| labrun_deploy::state::names(&output)).unwrap_or_default();
        let keepers = self.containers.iter().filter_map(Container::keeper);
        let here = keepers
            .filter(|keeper| keeper.equipment.access.is_for_local_nodes() && keeper.dir.parent() == Some(output));
        let is_moved = |dir: &Path| stored.iter().any(|name| self.was_deployed_in(&output.join(name), dir));
        let remains =
            here.filter(|keeper| !is_moved(&keeper.dir)).map(|keeper| labrun_deploy::state::name_of(&keeper.dir));
        remains.chain(stored.iter().cloned()).collect()
    }

    /// The folders of the deployments that have a keeper, wherever they are.
    pub fn kept_deployments(&self) -> Vec<&Path> {
        let keepers = self.containers.iter().filter_map(Container::keeper);
        keepers.filter(|keeper| keeper.equipment.access.is_for_local_nodes()).map(|keeper| &*keeper.dir).collect()
    }

    /// The folders to mount for these paths. The script has to look for those that are out of sight.
    pub fn mounts_for(&self, wanted: &[Wanted]) -> Result<Vec<PathBuf>, Stop> {
        let mut mounts = Vec::new();
        let mut missing = Vec::new();
        for wanted in wanted {
            // A link needs the folder that contains it, and its target.
            for path in BTreeSet::from([wanted.path().to_owned(), self.view.resolve(wanted.path())]) {
                let was_searched = self.request.searched.contains(&path);
                match (self.view.mount_for(&path), wanted) {
                    (Some(mount), _) => mounts.push(mount.to_owned()),
                    (None, Wanted::IfPresent(_)) if was_searched => {}
                    (None, Wanted::Named(_)) if was_searched => return Err(self.unmountable(&path).into()),
                    (None, Wanted::IfPresent(_)) => missing.push(Wanted::IfPresent(path)),
                    (None, Wanted::Named(_)) => missing.push(Wanted::Named(path)),
                }
            }
        }
        if missing.is_empty() { Ok(outermost(mounts)) } else { Err(Stop::Search(missing)) }
    }

    fn unmountable(&self, path: &Path) -> LauncherError {
        LauncherError::Unmountable {
            path: self.computer().own_path(path),
            why: text!(
                "такого пути нет, или он лежит прямо в системной папке",
                "there is no such path, or it is directly in a system folder"
            ),
        }
    }

    /// Replaces the plan by one that looks for these paths and asks again.
    pub fn search(&mut self, missing: &[Wanted]) {
        self.notes.clear();
        self.steps = vec![Step::Ask(self.question(self.request.stage.clone(), missing))];
    }

    fn container(&self, name: &str) -> Option<&Container> {
        self.containers.iter().find(|container| container.name == name)
    }
}
