//! Starts a keeper, or decides whether the running one will do.

use std::fs::{File, TryLockError};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use labrun_deploy::lock::LOCK_FILE;
use labrun_deploy::state::{self, STATE_FILE};
use labrun_deploy::{Deployment, Placement, location};
use labrun_lab::{Text, text};
use labrun_operation::launched;

use super::{Command, Kept, Planner, Purpose, Stop};
use crate::LauncherError;
use crate::call::Work;
use crate::computer::User;
use crate::containers::{Keeper, State};
use crate::equipment::Equipment;
use crate::folders::Wanted;
use crate::script::{Arguments, Step, words};

/// What a command needs of a keeper.
pub(super) struct Needed {
    pub equipment: Equipment,
    pub paths: Vec<Wanted>,
    pub replacement: Replacement,
}

/// When a running keeper may be replaced. That stops its nodes; their data stays in the volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Replacement {
    /// Also for a newer image, because the command starts the nodes again.
    Allowed,
    /// If the command cannot run in it, because the command removes the nodes anyway.
    OnlyIfUnusable,
    /// The command expects the nodes or the sessions to keep running.
    Never,
}

impl Replacement {
    /// A limited disk is in memory, and ends with the keeper.
    pub fn for_edit(deployment: &Deployment) -> Replacement {
        let has_limited_disk = deployment.plan.nodes.iter().any(|node| node.disk_mib.is_some());
        if has_limited_disk { Replacement::Never } else { Replacement::Allowed }
    }
}

/// Why a running keeper is not what a command needs.
enum Shortcoming<'a> {
    /// It does not see this path.
    Folder(&'a Path),
    /// It has other rights, or lacks packages.
    Equipment,
    /// The deployment's folder was deleted, so the keeper may have mounted a folder that no longer exists.
    DeletedFolder,
    /// The image was built again.
    OlderImage,
}

impl Planner {
    /// Adds the steps after which the keeper runs.
    pub(super) fn provide_keeper(&mut self, command: &Command, kept: &Kept, needed: Needed) -> Result<(), Stop> {
        let found = self.container(&kept.name).and_then(|found| Some((found.state, found.keeper()?.clone())));
        let mut before = Vec::new();
        let mut is_running = false;
        match &found {
            None => {}
            // Without force, in case another command has just started it.
            Some((State::Stopped, _)) => before.push(words(["rm", &kept.name])),
            Some((state, running)) => {
                if *state == State::Paused {
                    self.prepare_keeper(command, words(["unpause", &kept.name]));
                }
                if !self.has_to_replace(kept, running, &needed)? {
                    return Ok(());
                }
                is_running = true;
                before.extend([words(["stop", &kept.name]), words(["rm", &kept.name])]);
            }
        }

        let user = found.map_or_else(|| self.owner(&kept.dir), |(_, former)| former.user);
        let keeper = Keeper {
            dir: kept.dir.clone(),
            folders: self.mounts_for(&needed.paths)?,
            is_root_for_user: user.uid != 0 && self.separates_nodes(kept, &needed.equipment),
            user,
            equipment: needed.equipment,
            image_id: self.machine.image_id.clone(),
        };
        // The former keeper runs until the image for the new one exists.
        let image = self.image_with(&keeper.equipment.packages, command);
        if is_running && needed.replacement == Replacement::Allowed && self.stored(&kept.dir).is_some() {
            self.rehearse(command, &keeper, &image);
            self.require_idle(command, kept);
        }
        for arguments in before {
            self.prepare_keeper(command, arguments);
        }
        self.prepare_keeper(command, self.run_keeper(&kept.name, &keeper, &image));
        Ok(())
    }

    /// A command that refuses an edit must not find the nodes stopped. So it first decides in a container that sees the same
    /// as the new keeper, and changes nothing there.
    fn rehearse(&mut self, command: &Command, keeper: &Keeper, image: &str) {
        let mut invocation = self.invocation(command, None);
        invocation.environment.insert(launched::REHEARSAL.to_owned(), "1".to_owned());
        let work = Work::Run { invocation, user: keeper.user.clone() };
        let equipped = self.equipped(&keeper.equipment, &keeper.folders);
        let call = [words(["run", "--rm"]), self.attached(command), equipped, self.entry(image, work)].concat();
        self.steps.push(Step::Require(call));
    }

    /// The planner can miss the lock in a shared folder of Docker Desktop, so the keeper's own lock is tried too.
    fn require_idle(&mut self, command: &Command, kept: &Kept) {
        let lock = launched::private_sockets().display().to_string();
        let on_failure = self.on_failure(Purpose::Idle(state::name_of(&kept.dir)), &[], command);
        self.steps.push(Step::Prepare(words(["exec", &kept.name, "flock", "--nonblock", &lock, "true"]), on_failure));
    }

    fn prepare_keeper(&mut self, command: &Command, arguments: Arguments) {
        self.steps.push(Step::Prepare(arguments, self.on_failure(Purpose::Keeper, &[], command)));
    }

    /// Whether the nodes run as another user, who cannot reach the folders. They have to if everybody can connect to them.
    fn separates_nodes(&self, kept: &Kept, equipment: &Equipment) -> bool {
        match self.stored(&kept.dir).map(|deployment| deployment.placement) {
            // Their data has its owner already.
            Some(Placement::Local(placement)) => placement.user.is_some(),
            _ => equipment.access.is_for_local_nodes() && !self.can_refuse_other_users(),
        }
    }

    /// The user who has deployed in `dir` owns the data in the volume.
    fn owner(&self, dir: &Path) -> User {
        let user = self.user();
        match self.view.locate(&dir.join(STATE_FILE)).and_then(|file| file.metadata().ok()) {
            Some(file) if file.uid() != user.uid => User { uid: file.uid(), gid: file.gid(), groups: Vec::new() },
            _ => user,
        }
    }

    fn has_to_replace(&mut self, kept: &Kept, running: &Keeper, needed: &Needed) -> Result<bool, Stop> {
        let Some(shortcoming) = self.shortcoming(kept, running, needed) else { return Ok(false) };
        // The command will find the lock, and say who holds it.
        if self.is_locked(&kept.dir) && !matches!(shortcoming, Shortcoming::Folder(_)) {
            return Ok(false);
        }

        let name = state::name_of(&kept.dir);
        let replacement = if self.is_locked(&kept.dir) { Replacement::Never } else { needed.replacement };
        match (replacement, &shortcoming) {
            (Replacement::Allowed, _) => {
                if self.stored(&kept.dir).is_some() {
                    self.notes.push(restart_note(&name, &shortcoming));
                }
                Ok(true)
            }
            (Replacement::OnlyIfUnusable, Shortcoming::Folder(_) | Shortcoming::DeletedFolder) => Ok(true),
            (Replacement::Never, Shortcoming::Folder(path)) => {
                let visible = running.folders.first().unwrap_or(&running.dir).clone();
                Err(LauncherError::OutOfSight { deployment: name, path: path.to_path_buf(), visible }.into())
            }
            (Replacement::Never, Shortcoming::Equipment) => Err(cannot_add_packages(&kept.dir).into()),
            (Replacement::Never, Shortcoming::OlderImage) if running.equipment.access.is_for_local_nodes() => {
                self.notes.push(text!(
                    "примечание: {name} ещё работает на прежнем образе labrun",
                    "note: {name} still runs on the previous image of labrun"
                ));
                Ok(false)
            }
            _ => Ok(false),
        }
    }

    fn shortcoming<'a>(&self, kept: &Kept, running: &Keeper, needed: &'a Needed) -> Option<Shortcoming<'a>> {
        let is_visible = |path: &Path| running.folders.iter().any(|folder| path.starts_with(folder));
        let named = needed.paths.iter().filter(|wanted| matches!(wanted, Wanted::Named(_))).map(Wanted::path);
        if let Some(path) = named.into_iter().find(|path| !is_visible(path) || !is_visible(&self.view.resolve(path))) {
            return Some(Shortcoming::Folder(path));
        }

        let exists = |file: &str| self.view.locate(&kept.dir.join(file)).is_some_and(|path| path.exists());
        if running.equipment.access.is_for_local_nodes() && !exists(STATE_FILE) && !exists(LOCK_FILE) {
            return Some(Shortcoming::DeletedFolder);
        }
        let Equipment { access, packages } = &running.equipment;
        if *access != needed.equipment.access || !packages.is_superset(&needed.equipment.packages) {
            return Some(Shortcoming::Equipment);
        }
        (running.image_id != self.machine.image_id).then_some(Shortcoming::OlderImage)
    }

    fn is_locked(&self, dir: &Path) -> bool {
        let file = self.view.locate(&dir.join(LOCK_FILE)).and_then(|path| File::open(path).ok());
        file.is_some_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
    }
}

fn restart_note(name: &str, shortcoming: &Shortcoming<'_>) -> Text {
    let reason = match shortcoming {
        Shortcoming::Folder(path) => {
            text!("его контейнер не видит {}", "its container does not see {}", path.display())
        }
        Shortcoming::OlderImage => text!("образ labrun изменился", "labrun's image has changed"),
        Shortcoming::Equipment | Shortcoming::DeletedFolder => {
            text!("лабораторной нужны другие права или программы", "the lab needs other rights or programs")
        }
    };
    text!(
        "для этой команды узлы {name} нужно перезапустить в новом контейнере: {reason}",
        "for this command, the nodes of {name} have to restart in a new container: {reason}"
    )
}

fn cannot_add_packages(dir: &Path) -> LauncherError {
    let destroy = location::command("destroy", dir);
    LauncherError::Unsupported {
        why: text!(
            "для новых программ нужен новый контейнер, а ограниченные диски узлов в него не переносятся",
            "further programs need a new container, and the nodes' limited disks cannot move to it"
        ),
        remedy: text!(
            "удалите развёртывание вместе с данными и разверните заново: {destroy}",
            "remove the deployment with its data, and deploy again: {destroy}"
        ),
    }
}
