//! Whether the server in a container gets its settings as the files have them.
//!
//! The commands of the container and of its scripts are compared with a list of harmless ones. Any other command makes
//! the settings unknown. Only for Patroni, `effects` narrows that down to the variables and the commands that can matter.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::sync::Arc;

use crate::base::Base;
use crate::effects::{self, Change, Effects};
use crate::files::is_yaml;
use crate::folder::{Folder, TEMPLATES, is_shell_script};
use crate::kind::{self, Kind, last_part};
use crate::lab::diagnostic::File;
use crate::origin::{self, Origin};
use crate::project::{Project, Service, is_open};
use crate::runs::{Config, base_name, image};
use crate::shell::{self, Command};
use crate::value::Unknown;
use crate::{haproxy, member, spilo, template};

/// The most scripts of one service that are read.
const MAX_SCRIPTS: usize = 8;
/// The most bytes of scripts for all services together.
const MAX_TOTAL: usize = 4 << 20;
/// Programs that wait, print or prepare folders. `$@` runs the arguments, which are looked at anyway.
const HARMLESS: &str = "$@ : [ [[ break cat chmod chown date echo etcdctl exit export false for getent grep hostname id ls \
    mkdir nc pg_isready printf seq set sleep stat test true ulimit umask wait-for-it wait-for-it.sh whoami";
/// The entry point of the official images, which a project can replace.
const ENTRY_POINT: &str = "docker-entrypoint.sh";
/// The beginnings of the variables that configure servers.
const PREFIXES: [&str; 3] = ["PATRONI_", "ETCD_", "ZOO"];

/// The command of a service with the scripts that it runs.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Startup {
    /// The commands, including those in the scripts.
    pub commands: Arc<Vec<Command>>,
    /// The scripts of the project that it runs.
    pub scripts: Vec<Arc<File>>,
    /// What can change any setting of the server.
    pub unknown: Option<Unknown>,
    /// The variables of Patroni that get their values at the start, each with what sets it.
    pub variables: BTreeMap<String, Unknown>,
    /// Whether `envsubst` runs. It changes only the values that have variables.
    pub fills_variables: bool,
    /// Whether it runs something that is not in the project, so that `commands` can lack the server.
    pub is_hidden: bool,
    /// The configuration of Patroni in a here-document or a template, from which a lab can be made.
    pub template: Option<Config>,
}

/// Determines the startup of all services.
pub fn complete(project: &mut Project, folder: &Folder) {
    let mut remaining = MAX_TOTAL;
    let of = |service| Container { project, folder, service }.startup(&mut remaining);
    let startups: Vec<Startup> = project.services.iter().map(of).collect();
    let has_nodes = project.services.iter().any(|service| service.kind == Kind::Patroni);
    for (service, startup) in project.services.iter_mut().zip(startups) {
        // An unknown base image can bring Patroni, which only the start script then shows.
        if !has_nodes && service.kind == Kind::Other && startup.runs(&["patroni"]) {
            service.kind = Kind::Patroni;
        }
        // In the nodes' image, `/start etcd` selects another server.
        if let [_, argument] = &service.command[..]
            && service.kind == Kind::Patroni
            && !startup.scripts.is_empty()
        {
            service.kind = kind::by_command(std::slice::from_ref(argument)).unwrap_or(service.kind);
        }
        service.startup = startup;
    }
}

impl Startup {
    /// Whether one of these programs is among the commands.
    pub fn runs(&self, programs: &[&str]) -> bool {
        self.commands.iter().any(|command| programs.contains(&command.program()))
    }

    /// Whether a word of a command contains a text.
    pub(crate) fn mentions(&self, text: &str) -> bool {
        self.commands.iter().flat_map(Command::texts).any(|word| word.contains(text))
    }

    /// Whether it may create or change configuration files.
    pub fn may_write_files(&self) -> bool {
        self.unknown.is_some() || self.fills_variables
    }

    /// Whether the container runs its server and nothing else.
    pub fn is_direct(&self) -> bool {
        let is_server = |command: &Command| command.words.is_empty() || kind::is_server(command.program());
        self.unknown.is_none() && self.variables.is_empty() && self.commands.iter().all(is_server)
    }
}

pub(crate) fn is_harmless(command: &Command) -> bool {
    match command.program() {
        "" => true,
        "source" | "." => command.texts().any(|word| word.ends_with("/bin/activate")),
        "curl" => {
            !command.texts().any(|word| word.starts_with('-') && word.contains(['o', 'O'])) || command.has("/dev/null")
        }
        program => HARMLESS.split(' ').any(|name| name == program),
    }
}

fn writes_file(command: &Command) -> bool {
    command.outputs.iter().any(|path| !path.starts_with("/dev/") && !path.ends_with(".log"))
}

fn sets_setting(command: &Command) -> bool {
    let exported = command.words.iter().filter(|_| command.program() == "export");
    let mut all = command.assignments.iter().chain(exported);
    all.any(|word| word.starts_with('$') || PREFIXES.iter().any(|prefix| word.starts_with(prefix)))
}

/// What is known of one of a container's commands.
struct Source {
    /// The script or the command that has it.
    place: Unknown,
    /// Whether its program is the server, is harmless, or is a script that was read.
    is_read: bool,
}

struct Container<'a> {
    project: &'a Project,
    folder: &'a Folder,
    service: &'a Service,
}

impl Container<'_> {
    fn startup(&self, remaining: &mut usize) -> Startup {
        let unknown = self.foreign_entry_point();
        let mut startup = Startup { is_hidden: unknown.is_some(), unknown, ..Startup::default() };
        let own = shell::of_arguments(&self.service.command).into_iter().filter(|_| !self.has_only_arguments());
        let mut left: VecDeque<_> = own.map(|command| (command, Unknown::Command)).collect();
        let mut commands = Vec::new();
        let mut sources = Vec::new();
        let mut servers = HashSet::new();
        while let Some((command, mut reason)) = left.pop_front() {
            let program = command.program();
            let fits = |file: &Arc<File>| startup.scripts.len() < MAX_SCRIPTS && file.text.len() <= *remaining;
            let is_known = if kind::is_server(program) {
                // With a second server in the container, `localhost` and further ports can be right.
                servers.insert(program.to_owned());
                servers.len() == 1
            } else if is_harmless(&command) || program == "envsubst" {
                true
            } else if let Some(file) = self.script(&command).filter(fits) {
                *remaining -= file.text.len();
                left.extend(
                    shell::commands(&file.text).into_iter().map(|one| (one, Unknown::Script(file.name.clone()))),
                );
                startup.scripts.push(file);
                true
            } else if self.is_official_entry_point(&command) {
                true
            } else {
                if kind::is_script(program) {
                    reason = Unknown::Script(program.to_owned());
                }
                startup.is_hidden |=
                    kind::is_script(program) || program.starts_with("python") || startup.scripts.is_empty();
                false
            };
            startup.fills_variables |= program == "envsubst";
            commands.push(command);
            sources.push(Source { place: reason, is_read: is_known });
        }

        let changing = if commands.iter().any(effects::is_patroni) && !spilo::runs(self.service) {
            self.narrow_down(&mut commands, &sources, &mut startup.variables)
        } else {
            commands.iter().zip(&sources).position(|(command, source)| {
                !source.is_read || sets_setting(command) || (writes_file(command) && command.program() != "envsubst")
            })
        };
        let of_commands = changing.map(|at| sources[at].place.clone());
        startup.unknown = startup.unknown.or(of_commands).or_else(|| self.editing_build());
        Startup { template: self.template(&commands), commands: Arc::new(commands), ..startup }
    }

    /// Notes Patroni's variables that the commands change, and fills in the path of its file. Returns the index of the first
    /// command that can change any setting.
    fn narrow_down(
        &self,
        commands: &mut [Command],
        sources: &[Source],
        variables: &mut BTreeMap<String, Unknown>,
    ) -> Option<usize> {
        for (command, source) in commands.iter().zip(sources) {
            for change in effects::changes(command) {
                let name = match change {
                    Change::Unset { name } if !self.service.environment.contains_key(name) => continue,
                    Change::Set { name, .. } | Change::Unset { name } => name,
                };
                if name.starts_with("PATRONI_") {
                    variables.entry(name.to_owned()).or_insert_with(|| source.place.clone());
                }
            }
        }

        let written = commands.to_vec();
        let effects = Effects::new(&written, self.environment());
        let starts = commands.iter_mut().filter(|command| effects::is_patroni(command));
        for path in starts.filter_map(|start| start.words.get_mut(1)) {
            let expanded = effects.expanded(path);
            if !is_open(&expanded) {
                *path = expanded;
            }
        }
        written.iter().zip(sources).position(|(command, source)| effects.can_change_anything(command, source.is_read))
    }

    /// The variables with which the container starts. One that the user's shell can set stays open.
    fn environment(&self) -> HashMap<String, String> {
        let of_image = image(self.project, self.service).into_iter().flat_map(|built| &built.stage.variables);
        let mut all: HashMap<_, _> = of_image.map(|(name, (value, _))| (name.clone(), value.clone())).collect();
        all.extend(self.service.environment.clone());
        all.extend(self.service.from_shell.iter().map(|name| (name.clone(), format!("${{{name}}}"))));
        all
    }

    /// Whether the image decides which program runs.
    fn has_only_arguments(&self) -> bool {
        self.service.command.first().is_none_or(|first| first.starts_with('-') || is_yaml(first))
    }

    fn foreign_entry_point(&self) -> Option<Unknown> {
        let Some(name) = base_name(self.project, self.service) else {
            return self.service.dockerfile.clone().map(Unknown::File);
        };
        if self.has_own_entry_point() && !self.service.command.iter().any(|word| word.contains(ENTRY_POINT)) {
            return Some(Unknown::Script(ENTRY_POINT.to_owned()));
        }
        let is_proxy = self.service.kind == Kind::Haproxy && last_part(name).contains("haproxy");
        (self.has_only_arguments() && Base::of(name).is_none() && !is_proxy).then(|| Unknown::Image(name.to_owned()))
    }

    /// The scripts of the official images only run their arguments.
    fn is_official_entry_point(&self, command: &Command) -> bool {
        command.program() == ENTRY_POINT
            && base_name(self.project, self.service).and_then(Base::of).is_some()
            && !self.has_own_entry_point()
    }

    fn has_own_entry_point(&self) -> bool {
        image(self.project, self.service).is_some_and(|built| built.stage.mentions(ENTRY_POINT))
            || self.service.volumes.iter().any(|volume| volume.target.ends_with(ENTRY_POINT))
    }

    fn build_commands(&self) -> impl Iterator<Item = &Command> {
        image(self.project, self.service).into_iter().flat_map(|built| built.stage.commands())
    }

    fn editing_build(&self) -> Option<Unknown> {
        let is_configuration = if self.service.kind == Kind::Haproxy { haproxy::is_name } else { is_yaml };
        let edits = |command: &Command| {
            let mut paths = command.outputs.iter().chain(command.words.iter().filter(|_| !is_harmless(command)));
            paths.any(|path| is_configuration(path))
        };
        self.service.dockerfile.clone().filter(|_| self.build_commands().any(edits)).map(Unknown::Build)
    }

    /// The project's file at a path in the container.
    fn file(&self, path: &str) -> Option<Arc<File>> {
        let Origin::Project(source) = origin::of(self.project, self.folder, self.service, path) else { return None };
        self.folder.texts.get(&source).cloned()
    }

    /// The script that a command runs: a file of the project, or a text that the Dockerfile has in one piece.
    fn script(&self, command: &Command) -> Option<Arc<File>> {
        let path = command.words.first()?;
        let writers: Vec<_> = self.build_commands().filter(|one| one.outputs.contains(path)).collect();
        let text = match writers[..] {
            [] => {
                let in_path =
                    || ["/usr/local/bin", "/usr/bin"].iter().find_map(|bin| self.file(&format!("{bin}/{path}")));
                return self.file(path).or_else(in_path).filter(|file| is_shell_script(file));
            }
            [only] if only.program() == "echo" => only.words[1..].join(" ").replace("\\n", "\n"),
            [only] => only.document.clone()?,
            _ => return None,
        };
        Some(Arc::new(File::new(path, text)))
    }

    fn template(&self, commands: &[Command]) -> Option<Config> {
        let name = format!("here-document of {}", self.service.name);
        let documents = commands.iter().filter_map(|one| Some(Arc::new(File::new(&name, one.document.as_ref()?))));
        let is_template = |word: &&str| word.rsplit_once('.').is_some_and(|(_, end)| TEMPLATES.contains(&end));
        let files = commands.iter().flat_map(Command::texts).filter(is_template).filter_map(|path| self.file(path));
        let file = documents.chain(files).find(|file| member::is_one(&file.text))?;
        let tree = template::parse(&file)?;
        Some((file, Arc::new(tree)))
    }
}
