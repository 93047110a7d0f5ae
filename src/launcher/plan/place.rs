//! Chooses where a command runs: in a container that ends with it, or in a keeper.

use std::path::{Path, PathBuf};

use labrun_deploy::{DeployError, Deployment, Location, Placement, location, state};
use labrun_lab::text;

use super::docker::UNLABELLED;
use super::finish::published_ports;
use super::keeper::{Needed, Replacement};
use super::{Action, Command, Deploy, Kept, Planner, Purpose, Session, Stage, Stop};
use crate::LauncherError;
use crate::call::{Invocation, Work};
use crate::containers::keeper_name;
use crate::equipment::{Access, Equipment};
use crate::folders::{Wanted, is_mountable, outermost};
use crate::script::{Step, words};

impl Planner {
    /// Plans the user's command.
    pub fn plan(&mut self, command: &Command, action: Action) -> Result<(), Stop> {
        match action {
            Action::Once(equipment) => self.once(command, &equipment),
            Action::Deploy(deploy) => self.deploy(command, deploy),
            Action::Use(dir, session) => self.use_deployment(command, &dir, session),
            Action::Attach(output, access, session) => self.with_outside_nodes(command, &output, access, session),
            Action::Destroy(dirs) => self.destroy(command, &dirs),
        }
    }

    /// The deployment in `dir`, if its state file can be read.
    pub fn stored(&self, dir: &Path) -> Option<Deployment> {
        state::stored(&self.view.locate(dir)?).ok().flatten()
    }

    pub(super) fn was_deployed_in(&self, dir: &Path, origin: &Path) -> bool {
        self.stored(dir).is_some_and(|deployment| deployment.dir == origin)
    }

    fn once(&mut self, command: &Command, equipment: &Equipment) -> Result<(), Stop> {
        self.check_memory(command)?;
        let mut folders = self.mounts_for(&command.paths)?;
        if is_mountable(&self.computer().folder) {
            folders.push(self.computer().folder.clone());
        }

        let image = self.image_with(&equipment.packages, command);
        let work = Work::Run { invocation: self.invocation(command, None), user: self.user() };
        self.run_command(command, [self.equipped(equipment, &outermost(folders)), self.entry(&image, work)].concat());
        Ok(())
    }

    fn deploy(&mut self, command: &Command, deploy: Deploy) -> Result<(), Stop> {
        let Deploy { dir, mut equipment, ports, replaces, may_move_ports } = deploy;
        let mut command = command.clone();
        let stored = self.stored(&dir);
        let mut replacement = Replacement::Allowed;
        match &stored {
            None => self.check_memory(&command)?,
            Some(deployment) => {
                self.check_reachable(deployment, &dir, false)?;
                // Without the deployed lab in sight, another lab with its name would look like the same one in a new place.
                command.paths.extend(files_of(deployment));
                let existing = Equipment::for_deployment(deployment);
                if replaces && existing.access.is_for_local_nodes() != equipment.access.is_for_local_nodes() {
                    return Err(other_backend(&dir).into());
                }
                if !replaces {
                    equipment.access = existing.access;
                    equipment.packages.extend(existing.packages);
                    replacement = Replacement::for_edit(deployment);
                }
            }
        }
        if !equipment.access.is_for_local_nodes() {
            return self.with_outside_nodes(&command, output_of(&dir), equipment.access, Session::None);
        }

        let kept = Kept { name: keeper_name(&dir), dir };
        self.provide_keeper(&command, &kept, Needed { equipment, paths: command.paths.clone(), replacement })?;
        for call in self.relay_for_missing(&kept.name, &ports) {
            let retry = match &self.request.stage {
                Stage::Command(arguments) if may_move_ports => Some(arguments.clone()),
                _ => None,
            };
            let purpose = Purpose::Ports(ports.clone());
            let failure = Stage::Failure { purpose, keepers: vec![kept.clone()], is_json: command.is_json, retry };
            self.steps.push(Step::Prepare(call, Box::new(self.question(failure, &[]))));
        }
        self.enter(&command, &kept, Session::None);
        self.finish_later(vec![kept]);
        Ok(())
    }

    fn use_deployment(&mut self, command: &Command, dir: &Path, session: Session) -> Result<(), Stop> {
        // labrun itself says that there is no such deployment, or what is wrong with its state.
        let Some(deployment) = self.stored(dir) else { return self.once(command, &Equipment::default()) };
        self.check_reachable(&deployment, dir, false)?;
        let equipment = Equipment::for_deployment(&deployment);
        let mut command = command.clone();
        command.paths.extend(files_of(&deployment));
        if !equipment.access.is_for_local_nodes() {
            return self.with_outside_nodes(&command, output_of(dir), equipment.access, session);
        }

        let kept = Kept { name: keeper_name(dir), dir: dir.to_owned() };
        let needed = Needed { equipment, paths: command.paths.clone(), replacement: Replacement::Never };
        self.provide_keeper(&command, &kept, needed)?;
        // After a restart of Docker, another program may have a port. That must not prevent `status` or `logs`.
        for call in self.relay_for_missing(&kept.name, &published_ports(&deployment)) {
            self.steps.push(Step::Attempt(call));
        }
        self.enter(&command, &kept, session);
        Ok(())
    }

    /// For clusters in containers or on other machines. A keeper runs only while a session needs it.
    fn with_outside_nodes(
        &mut self,
        command: &Command,
        output: &Path,
        access: Access,
        session: Session,
    ) -> Result<(), Stop> {
        let kept = shared_keeper(output, access);
        let equipment = Equipment::with_access(access);
        if session == Session::None && self.container(&kept.name).is_none() {
            return self.once(command, &equipment);
        }
        let needed = Needed { equipment, paths: command.paths.clone(), replacement: Replacement::Never };
        self.provide_keeper(command, &kept, needed)?;
        self.enter(command, &kept, session);
        self.finish_later(vec![kept]);
        Ok(())
    }

    fn destroy(&mut self, command: &Command, dirs: &[PathBuf]) -> Result<(), Stop> {
        let mut keepers: Vec<Kept> = Vec::new();
        let mut options = words(["--network", "none", "--security-opt", UNLABELLED]);
        let mut targets = Vec::new();
        for dir in dirs {
            let (kept, needed) = self.keeper_for_removal(command, dir)?;
            if dirs.len() == 1 && !needed.equipment.access.is_for_local_nodes() && self.container(&kept.name).is_none()
            {
                return self.once(command, &needed.equipment);
            }
            let volume = Path::new("/volumes").join(&kept.name);
            if !keepers.contains(&kept) {
                self.provide_keeper(command, &kept, needed)?;
                options.extend(words(["--volume", &format!("{}:{}:ro", kept.name, volume.display())]));
                keepers.push(kept);
            }
            targets.push((volume, removal(self.invocation(command, None), dir)));
        }

        let work = Work::Enter { joins_lists: command.is_json && targets.len() > 1, targets };
        self.run_command(command, [options, self.entry(&self.computer().image, work)].concat());
        self.finish_later(keepers);
        Ok(())
    }

    fn keeper_for_removal(&self, command: &Command, dir: &Path) -> Result<(Kept, Needed), Stop> {
        let stored = self.stored(dir);
        let mut kept = Kept { name: keeper_name(dir), dir: dir.to_owned() };
        let access = match (&stored, self.container(&kept.name).and_then(|found| found.keeper())) {
            (Some(deployment), _) => Equipment::for_deployment(deployment).access,
            (None, Some(keeper)) => keeper.equipment.access,
            // Without a state file, labrun finds the containers of a deployment by their labels.
            (None, None) => Access::EngineAndHostNetwork,
        };
        if let Some(deployment) = &stored {
            self.check_reachable(deployment, dir, true)?;
            kept.name = keeper_name(&deployment.dir);
        }

        let mut replacement = Replacement::OnlyIfUnusable;
        if !access.is_for_local_nodes() {
            kept = shared_keeper(output_of(dir), access);
            replacement = Replacement::Never;
        }
        Ok((kept, Needed { equipment: Equipment::with_access(access), paths: command.paths.clone(), replacement }))
    }

    /// Refuses a deployment that another labrun has started, and one in a copied or moved folder. A container sees only
    /// one of the two folders, so labrun could not tell a copy from a move.
    fn check_reachable(&self, deployment: &Deployment, dir: &Path, may_have_moved: bool) -> Result<(), Stop> {
        match &deployment.placement {
            Placement::Attached(_) => return Ok(()),
            Placement::Local(placement) if !placement.is_in_launcher() => {
                return Err(DeployError::OtherInstallation { dir: dir.to_owned(), is_in_launcher: false }.into());
            }
            _ if deployment.dir == dir => return Ok(()),
            _ => {}
        }

        let from = deployment.dir.clone();
        self.mounts_for(&[Wanted::IfPresent(from.clone())])?;
        if self.stored(&from).is_some() {
            location::check_here(&Location::Elsewhere { original: from }, dir)?;
        } else if !may_have_moved {
            location::check_here(&Location::Uncertain { from }, dir)?;
        }
        Ok(())
    }

    fn check_memory(&self, command: &Command) -> Result<(), LauncherError> {
        match self.machine.free_mib {
            Some(free_mib) if free_mib < command.memory_mib => {
                Err(LauncherError::TooLittleMemory { free_mib, needed_mib: command.memory_mib })
            }
            _ => Ok(()),
        }
    }

    fn finish_later(&mut self, keepers: Vec<Kept>) {
        self.steps.push(Step::Ask(self.question(Stage::Finish(keepers), &[])));
    }
}

/// `destroy` for only the deployment in `dir`, since a keeper cannot remove the others.
fn removal(mut invocation: Invocation, dir: &Path) -> Invocation {
    let is_named = invocation.arguments.iter().any(|word| word == "--name" || word.starts_with("--name="));
    if !is_named {
        invocation.arguments.retain(|word| word != "--all");
        invocation.arguments.extend(words(["--name", &state::name_of(dir)]));
    }
    invocation
}

/// The keeper for all deployments in `output` whose nodes run elsewhere. No deployment can have its name.
fn shared_keeper(output: &Path, access: Access) -> Kept {
    let dir = output.join(if access.has_engine() { ".containers" } else { ".attached" });
    Kept { name: keeper_name(&dir), dir }
}

fn output_of(dir: &Path) -> &Path {
    dir.parent().unwrap_or(dir)
}

/// The lab and the project that later commands read again.
pub fn files_of(deployment: &Deployment) -> Vec<Wanted> {
    let lab = Path::new(&deployment.lab_source);
    let is_file = lab.extension().is_some_and(|extension| extension == "yaml" || extension == "yml");
    let mut folders = vec![if is_file { output_of(lab) } else { lab }];
    if let Placement::Attached(placement) = &deployment.placement {
        folders.extend(placement.folder.as_deref());
        folders.push(output_of(Path::new(&placement.source)));
    }
    folders.into_iter().filter(|folder| folder.is_absolute()).map(|folder| Wanted::IfPresent(folder.into())).collect()
}

fn other_backend(dir: &Path) -> LauncherError {
    let destroy = location::command("destroy", dir);
    LauncherError::Unsupported {
        why: text!(
            "`--replace` не может сменить среду: локальные узлы не должны работать там, где есть сокет Docker",
            "`--replace` cannot change the backend, because local nodes must not run beside Docker's socket"
        ),
        remedy: text!(
            "сначала удалите развёртывание вместе с данными: {destroy}",
            "first remove the deployment with its data: {destroy}"
        ),
    }
}
