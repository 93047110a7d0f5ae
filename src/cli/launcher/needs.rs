//! What each command needs from the launcher: folders, rights, ports, the engine.
//!
//! A lab with mistakes needs nothing here. The command itself reports them.

use std::path::{Path, PathBuf};

use labrun_attach::Source;
use labrun_deploy::{BackendKind, doctor, needs_own_network, sketch, state};
use labrun_lab::{Loaded, text};
use labrun_launcher::LauncherError;
use labrun_launcher::computer::System;
use labrun_launcher::containers::Port;
use labrun_launcher::equipment::{Access, Equipment};
use labrun_launcher::folders::Wanted;
use labrun_launcher::plan::{self, Action, Deploy, Planner, Session, Stop};
use labrun_operation::launched;
use labrun_report::outputs::{github, grading};

use super::arguments::Parsed;
use crate::decision::{Decision, Intent};
use crate::{Command, Globals, deploy, grade, lab_here, live};

/// What libpq and ssh read in the home folder.
const LOGIN_FILES: [&str; 4] = [".pgpass", ".pg_service.conf", ".postgresql", ".ssh"];
/// The variables that name further files for logging in.
const LOGIN_PATHS: [&str; 3] = ["PGPASSFILE", "PGSERVICEFILE", "PGSSLROOTCERT"];

/// How many deployments in other folders a message names. A line of cmd is short.
const MOST_NAMED: usize = 3;

struct Finder<'a> {
    planner: &'a Planner,
    globals: &'a Globals,
    /// The absolute output folder.
    output: PathBuf,
    command: plan::Command,
}

/// What the command needs, and where it runs.
pub fn find(planner: &Planner, parsed: &Parsed) -> Result<(plan::Command, Action), Stop> {
    let globals = &parsed.cli.globals;
    let computer = planner.computer();
    if computer.has_lost_its_folder() {
        let why = text!(
            "cmd переходит туда из сетевой папки; для папки WSL запустите labrun в самой WSL",
            "cmd goes there when it is started in a network folder; for a folder of WSL, run labrun in WSL"
        );
        return Err(LauncherError::Unmountable { path: computer.own_path(&computer.folder), why }.into());
    }

    let mut command =
        plan::Command { arguments: parsed.arguments.clone(), is_json: globals.json, ..Default::default() };
    command.environment.insert("LABRUN_OUTPUT".to_owned(), globals.output.display().to_string());
    let named = parsed.paths.iter().chain(uses_output(&parsed.cli.command).then_some(&globals.output));
    command
        .paths
        .extend(named.filter(|path| !is_included_lab(path)).map(|path| Wanted::Named(computer.absolute(path))));
    // Labs and state files can be read only after this.
    planner.mounts_for(&command.paths)?;
    let output = writes_output(&parsed.cli.command).then_some(&globals.output);
    planner.require_folders(&Vec::from_iter(parsed.written_folders.iter().chain(output).cloned()))?;

    let mut finder = Finder { planner, globals, output: planner.real_path(&globals.output), command };
    let action = finder.action(&parsed.cli.command)?;
    Ok((finder.command, action))
}

fn uses_output(command: &Command) -> bool {
    use Command::*;
    !matches!(
        command,
        Validate(_)
            | Lint(_)
            | Import(_)
            | Export(_)
            | Images(_)
            | Explain(_)
            | Labs(_)
            | Init(_)
            | Schema(_)
            | Completions(_)
            | PackageFiles(_)
    )
}

fn writes_output(command: &Command) -> bool {
    use Command::*;
    match command {
        Deploy(args) => !args.dry_run,
        Verify(args) => args.target.attach.is_some(),
        Step(args) => args.target.attach.is_some(),
        Run(_) | Check(_) | Grade(_) | Mutate(_) | Drill(_) => true,
        _ => false,
    }
}

fn is_included_lab(path: &Path) -> bool {
    path.to_string_lossy().starts_with("builtin:")
}

impl Finder<'_> {
    fn action(&mut self, command: &Command) -> Result<Action, LauncherError> {
        let once = |access| Action::Once(Equipment::with_access(access));
        Ok(match command {
            Command::Run(args) => {
                self.pass_file(github::VARIABLE);
                let loaded = self.load_named_or_default(args.deploy.lab.as_deref());
                let checks = args.what.checks.checks.as_deref().map(|checks| self.source(checks));
                let loaded = match (loaded, checks) {
                    (Some(loaded), Some(checks)) => labrun_lab::with_checks_of(loaded, &checks).ok(),
                    (loaded, _) => loaded,
                };
                self.deploy(&args.deploy, args.intent(), loaded)
            }
            Command::Deploy(args) => {
                let loaded = self.load_named_or_default(args.deploy.lab.as_deref());
                match self.deploy(&args.deploy, Intent::Deploy, loaded) {
                    Action::Deploy(deploy) if args.dry_run => {
                        self.command.memory_mib = 0;
                        self.command.paths.extend(self.planner.stored(&deploy.dir).iter().flat_map(plan::files_of));
                        Action::Once(Equipment { access: Access::Files, ..deploy.equipment })
                    }
                    action => action,
                }
            }
            Command::Destroy(args) => self.destroy(args.all),
            Command::Status(_) => {
                self.command.is_brief = true;
                self.use_deployment(Session::None)
            }
            Command::Watch(args) => self.use_deployment(args.page_address().map_or(Session::None, Session::Page)),
            Command::Verify(args) => self.run_checks(args.target.attach.as_ref(), Session::None),
            Command::Steps(args) => self.attach_or_use(args.attach.as_ref(), Session::None),
            Command::Step(args) => self.run_checks(args.target.attach.as_ref(), Session::Background),
            Command::Sql(args) => {
                self.command.reads_input = args.statements.as_deref() == Some("-");
                self.use_deployment(if args.session.is_some() { Session::Background } else { Session::None })
            }
            Command::Logs(_) | Command::Exec(_) | Command::Config(_) | Command::Faults(_) => {
                self.use_deployment(Session::None)
            }
            Command::Stop(_) | Command::Start(_) | Command::Kill(_) | Command::Restart(_) => {
                self.use_deployment(Session::None)
            }
            Command::Fault(_) | Command::Heal(_) => self.use_deployment(Session::None),
            Command::Drill(args) => {
                self.command.reads_input = true;
                self.pass_file(github::VARIABLE);
                self.pass_logins(Some(Path::new(&args.request.source)));
                once(Access::HostNetwork)
            }
            Command::Check(args) => {
                self.local_nodes(self.load(&args.lab).as_ref());
                once(Access::Engine)
            }
            Command::Grade(args) => Action::Once(self.grade(args)),
            Command::Mutate(args) if args.list => once(Access::Files),
            Command::Mutate(args) if args.project.is_some() => once(Access::Engine),
            Command::Mutate(args) => {
                let loaded = self.load_named_or_default(args.lab.as_deref());
                Action::Once(self.nodes(loaded.as_ref(), args.backend))
            }
            Command::Doctor(args) => {
                let loaded = self.load_named_or_default(args.lab.as_deref());
                let equipment = self.nodes(loaded.as_ref(), args.backend);
                // It reports too little memory itself.
                self.command.memory_mib = 0;
                Action::Once(equipment)
            }
            Command::Images(args) if args.builds() => return Err(cannot_build_images()),
            Command::Images(_) => once(Access::Engine),
            Command::Quiz(_) => {
                self.command.reads_input = true;
                once(Access::Files)
            }
            Command::Report(_) => {
                self.pass_file(github::VARIABLE);
                self.command.variables.extend(grading::classroom50_variables().map(str::to_owned));
                self.pass_deployed_lab();
                once(Access::Files)
            }
            Command::Init(_) => {
                let is_usable = |source: &String| source.parse::<labrun_course::Source>().is_ok();
                let source = self.planner.request().source.clone().filter(is_usable);
                self.command.environment.extend(source.map(|source| ("LABRUN_SOURCE".to_owned(), source)));
                once(Access::Files)
            }
            Command::Compare(_) | Command::Recheck(_) | Command::Validate(_) | Command::Lint(_) => once(Access::Files),
            Command::Import(_) | Command::Export(_) | Command::Explain(_) | Command::Labs(_) => once(Access::Files),
            Command::Schema(_) | Command::Completions(_) | Command::Names(_) | Command::PackageFiles(_) => {
                once(Access::Files)
            }
        })
    }

    /// A lab's file or folder in the planning container, or the name of an included lab.
    fn source(&self, lab: &str) -> String {
        let located = self.planner.locate(Path::new(lab));
        let is_lab = |path: &PathBuf| path.is_file() || path.join(labrun_lab::library::LAB_FILE).exists();
        located.filter(is_lab).map_or_else(|| lab.to_owned(), |path| path.display().to_string())
    }

    fn load(&self, lab: &str) -> Option<Loaded> {
        labrun_lab::load(&self.source(lab)).ok()
    }

    /// Loads the lab that the command itself will choose.
    fn load_named_or_default(&mut self, named: Option<&str>) -> Option<Loaded> {
        if let Some(lab) = named {
            return self.load(lab);
        }

        let here = Path::new(lab_here::HERE);
        let lab = self.planner.locate(here).map_or(deploy::USUAL_LAB, |current| lab_here::default_in(&current));
        if lab == lab_here::HERE {
            // In a container without this folder, the command would take the reference lab.
            self.command.paths.push(Wanted::Named(self.planner.computer().absolute(here)));
        }
        self.load(lab)
    }

    fn nodes(&mut self, loaded: Option<&Loaded>, backend: BackendKind) -> Equipment {
        let local = self.local_nodes(loaded);
        if backend == BackendKind::Docker { Equipment::with_access(Access::EngineAndHostNetwork) } else { local }
    }

    /// What the lab's nodes need as local processes. The command gets their memory.
    fn local_nodes(&mut self, loaded: Option<&Loaded>) -> Equipment {
        let Some((loaded, Ok(plan))) = loaded.map(|loaded| (loaded, sketch(loaded, 0))) else {
            return Equipment::default();
        };
        self.command.memory_mib = self.command.memory_mib.max(doctor::memory_mib(&plan));
        Equipment::for_nodes(&plan, needs_own_network(loaded))
    }

    fn deploy(&mut self, args: &deploy::Args, intent: Intent, loaded: Option<Loaded>) -> Action {
        let (Some(loaded), Some(output)) = (loaded, self.planner.locate(&self.output)) else {
            return Action::Once(Equipment::default());
        };
        let mut decision = args.decision(intent, self.globals, &loaded, &output, self.planner.people_at_ports());
        if decision.may_move_ports {
            decision.options.port_offset = self.planner.request().port_offset;
        }
        self.command.environment.insert(launched::DECISION.to_owned(), decision.to_value());
        self.pass_project(args.lab.as_deref(), &loaded);

        let Decision { name, options, beside, may_move_ports, .. } = decision;
        let Some(dir) = self.dir_of(&name) else { return Action::Once(Equipment::default()) };
        let equipment = self.nodes(Some(&loaded), options.backend);
        // Such a series removes its own deployments, so they need no keeper.
        if beside.is_some() {
            return Action::Once(equipment);
        }

        let mut ports = Vec::new();
        if options.publish
            && let Ok(plan) = sketch(&loaded, options.port_offset)
        {
            for node in &plan.nodes {
                ports.extend(node.publish.iter().map(|port| Port::published(&node.name, port.host_port)));
            }
        }
        Action::Deploy(Deploy { dir, equipment, ports, replaces: args.replace, may_move_ports })
    }

    /// The copy of a compose project is built from the folders of its files, and from the one that contains the lab.
    fn pass_project(&mut self, lab: Option<&str>, loaded: &Loaded) {
        let (Some(lab), Some(project)) = (lab.map(Path::new), &loaded.lab.file.topology.compose) else { return };
        let is_file = self.planner.locate(lab).is_some_and(|path| path.is_file());
        let folder = if is_file { lab.parent().unwrap_or(lab) } else { lab };

        let computer = self.planner.computer();
        let around = computer.absolute(&folder.join(".."));
        for file in project.files.iter().map(|file| computer.absolute(&folder.join(file))) {
            self.command.paths.push(Wanted::Named(if file.starts_with(&around) { around.clone() } else { file }));
        }
    }

    /// The folder of the deployment with this name, if the name is valid.
    fn dir_of(&self, name: &str) -> Option<PathBuf> {
        state::dir_of(&self.planner.locate(&self.output)?, name).ok()?;
        Some(self.output.join(name))
    }

    fn selected(&self) -> Option<PathBuf> {
        self.dir_of(&state::choose(&self.planner.locate(&self.output)?, self.globals.name.as_deref()).ok()?)
    }

    fn use_deployment(&mut self, session: Session) -> Action {
        let Some(dir) = self.selected().filter(|dir| self.planner.stored(dir).is_some()) else {
            self.pass_kept_deployments();
            return Action::Once(Equipment::default());
        };
        if let Some(labrun_deploy::Placement::Attached(placement)) = self.planner.stored(&dir).map(|it| it.placement)
            && let Ok(Source::Endpoints(file)) = placement.source.parse()
        {
            self.pass_logins(Some(&file));
        }
        self.command.page_link = Some(dir.join(live::LINK));
        Action::Use(dir, session)
    }

    /// On an attached cluster, checks can need the user's answer to a question.
    fn run_checks(&mut self, source: Option<&Source>, session: Session) -> Action {
        let remembered = self.selected().and_then(|dir| self.planner.stored(&dir));
        self.command.reads_input =
            source.is_some() || remembered.is_some_and(|deployment| deployment.kind() == BackendKind::Attached);
        self.attach_or_use(source, session)
    }

    fn attach_or_use(&mut self, source: Option<&Source>, session: Session) -> Action {
        match source {
            None => self.use_deployment(session),
            Some(Source::Endpoints(file)) => {
                self.pass_logins(Some(file));
                Action::Attach(self.output.clone(), Access::HostNetwork, session)
            }
            Some(Source::Compose(_) | Source::Docker(_)) => {
                Action::Attach(self.output.clone(), Access::EngineAndHostNetwork, session)
            }
        }
    }

    fn destroy(&mut self, all: bool) -> Action {
        let known = self.planner.names_with_remains(&self.output);
        let dirs: Vec<PathBuf> = match self.selected() {
            Some(dir) if !all => vec![dir],
            _ if all || (known.len() == 1 && self.globals.name.is_none()) => {
                known.iter().map(|name| self.output.join(name)).collect()
            }
            _ => Vec::new(),
        };
        // It undoes the faults that are left in an attached cluster.
        let kinds = dirs.iter().filter_map(|dir| Some(self.planner.stored(dir)?.kind()));
        if Vec::from_iter(kinds).contains(&BackendKind::Attached) {
            self.pass_logins(None);
        }
        self.pass_kept_deployments();
        if dirs.is_empty() { Action::Once(Equipment::default()) } else { Action::Destroy(dirs) }
    }

    /// Handed-in labs always run as local processes, and projects in containers unless the user chooses otherwise.
    fn grade(&mut self, args: &grade::Args) -> Equipment {
        if args.lint_only || !args.merge.is_empty() {
            return Equipment::default();
        }
        let Some(course) = &args.course else {
            let local = self.local_nodes(self.load(args.checks.as_deref().unwrap_or(&args.lab)).as_ref());
            return if args.backend == Some(BackendKind::Local) {
                local
            } else {
                Equipment::with_access(Access::Engine)
            };
        };

        let mut equipment = Equipment::default();
        for lab in self.planner.locate(course).iter().flat_map(|course| labrun_grade::course::labs(course)) {
            equipment.add(self.local_nodes(labrun_lab::load(&lab.display().to_string()).ok().as_ref()));
        }
        equipment
    }

    /// A command that finds no deployment names those that exist.
    fn pass_kept_deployments(&mut self) {
        let mut dirs = self.planner.kept_deployments();
        dirs.sort_by_key(|dir| !dir.starts_with(&self.output));
        let lines = Vec::from_iter(dirs.iter().take(MOST_NAMED).map(|dir| dir.to_string_lossy())).join("\n");
        self.command.environment.insert(launched::DEPLOYMENTS.to_owned(), lines);
    }

    /// A report takes its templates from the lab, which may be outside the current folder.
    fn pass_deployed_lab(&mut self) {
        let deployment = self.selected().and_then(|dir| self.planner.stored(&dir));
        self.command.paths.extend(deployment.iter().flat_map(plan::files_of));
    }

    /// Passes a variable that names a file, and the file.
    fn pass_file(&mut self, variable: &str) {
        let computer = self.planner.computer();
        let Some(Ok(path)) = computer.variable(variable).map(|path| computer.translate(path)) else { return };
        self.command.paths.push(Wanted::IfPresent(computer.absolute(Path::new(&path))));
        self.command.environment.insert(variable.to_owned(), path);
    }

    /// Passes what the user logs in to a real cluster with. `endpoints` may be a file that names variables with passwords.
    fn pass_logins(&mut self, endpoints: Option<&Path>) {
        let computer = self.planner.computer();
        for file in computer.home.iter().flat_map(|home| LOGIN_FILES.map(|name| home.join(name))) {
            self.command.paths.push(Wanted::IfPresent(file.clone()));
            self.command.home_files.push(file);
        }
        LOGIN_PATHS.into_iter().for_each(|variable| self.pass_file(variable));
        // Other systems cannot mount a socket.
        if computer.system == System::Linux {
            self.pass_file("SSH_AUTH_SOCK");
        }

        let text = endpoints.and_then(|file| std::fs::read_to_string(self.planner.locate(file)?).ok());
        self.command.variables.extend(password_variables(&text.unwrap_or_default()));
    }
}

/// The values of `password_env`, wherever a file of endpoints has that key.
fn password_variables(text: &str) -> impl Iterator<Item = String> {
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let values = text.split("password_env").skip(1);
    values.filter_map(move |rest| rest.split(|c| !is_in_name(c)).find(|word| !word.is_empty()).map(str::to_owned))
}

fn cannot_build_images() -> LauncherError {
    LauncherError::Unsupported {
        why: text!(
            "`images build` собирает образы из пакетов самого компьютера, поэтому в контейнере не работает",
            "`images build` makes images from the packages of the computer itself, so it does not work in a container"
        ),
        remedy: text!(
            "эти образы нужны только без доступа к реестру; тогда выполните команду на Debian или Ubuntu после `make run`, через target/debug/labrun",
            "these images are needed only without a registry; in that case, run the command on Debian or Ubuntu after `make run`, with target/debug/labrun"
        ),
    }
}
