//! Compares a deployment with what a command asks for: its lab, and its options.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use labrun_lab::diagnostic::{Code, LabError};
use labrun_lab::model::{NetworkKind, Topology};
use labrun_lab::{Loaded, Text, text};
use labrun_topology::Plan;

use super::compare::compare;
use super::obstacle::remedies;
use super::restart::Cause;
use super::{Edit, EditError, Obstacle, Step, bullets};
use crate::backends::local::programs::Search;
use crate::deployment::stored_topology;
use crate::placement::{lasting, replanned};
use crate::readiness::completeness::command;
use crate::state_file::older;
use crate::{BackendKind, DeployError, Deployment, Existing, Phase, Placement, Programs, Request};

/// What a deployment should become.
pub struct Wanted {
    /// The deployment with the lab, the options and the programs of the request, and still with its own plan.
    pub deployment: Deployment,
    pub plan: Plan,
    pub edit: Edit,
    /// Whether the user allows the loss of data that the lab no longer has a place for.
    pub deletes_data: bool,
}

pub fn wanted(there: &Deployment, request: &Request<'_>) -> Result<Wanted, DeployError> {
    let mut deployment = there.clone();
    let deletes_data = request.existing == Existing::EditAndDeleteData;
    let obstacles = of_options(there, request);
    if !obstacles.is_empty() {
        let edit = Edit { obstacles, ..Edit::default() };
        return Ok(Wanted { deployment, plan: there.plan.clone(), edit, deletes_data });
    }
    deployment.options = request.options.clone();
    deployment.lab_source = lasting(&request.loaded.source);
    deployment.lab_sha256.clone_from(&request.loaded.sha256);
    let mut plan = replanned(&deployment, request.loaded)?;
    let requirements =
        |plan: &Plan| Vec::from_iter(plan.nodes.iter().map(|node| node.process.clone().map(|it| it.requires)));
    if let Placement::Local(placement) = &mut deployment.placement {
        let known = requirements(&there.plan);
        plan.nodes.retain(|node| !known.contains(&node.process.clone().map(|it| it.requires)));
        if !plan.nodes.is_empty() {
            add_programs(&mut placement.programs, Search::from_env().all(&plan)?);
        }
        plan = replanned(&deployment, request.loaded)?;
    }
    let mut edit = compare(&there.plan, &there.edits, &plan, deletes_data);
    let address = |given: Option<IpAddr>| given.unwrap_or(Ipv4Addr::LOCALHOST.into());
    if let Placement::Docker(placement) = &mut deployment.placement
        && address(placement.publish_on) != address(request.options.publish_on)
    {
        placement.publish_on = request.options.publish_on;
        for old in there.plan.nodes.iter().filter(|node| plan.node(&node.name).is_some()) {
            edit.add_restart(old, &Cause::Ports);
        }
    }
    edit.obstacles.extend(of_network(there, request.loaded));
    if !there.is_of(request.loaded) && edit.obstacles.is_empty() {
        // In containers, released versions took any lab with the same nodes.
        let keeps_nodes =
            !edit.steps.iter().any(|step| matches!(step, Step::Add { .. } | Step::Join { .. } | Step::Remove { .. }));
        if !(edit.steps.is_empty() || (there.kind() == BackendKind::Docker && keeps_nodes)) {
            edit.obstacles.push(Obstacle::with_remedy(
                text!(
                    "развёрнута другая лабораторная с тем же именем: {}",
                    "it belongs to another lab with the same name: {}",
                    there.lab_source
                ),
                text!(
                    "разверните эту под другим именем: --name ДРУГОЕ",
                    "deploy this one under another name: --name OTHER"
                ),
            ));
        }
    }
    if request.existing == Existing::Keep && edit.obstacles.is_empty() && !edit.is_empty() {
        edit.obstacles = edit.summary().into_iter().map(Obstacle::permanent).collect();
    }
    Ok(Wanted { deployment, plan, edit, deletes_data })
}

/// The nodes keep the programs that they have, even if newer ones were installed.
fn add_programs(known: &mut Programs, found: Programs) {
    known.postgres_bin = known.postgres_bin.take().or(found.postgres_bin);
    for (name, path) in found.named {
        let kept = known.named.entry(name).or_default();
        *kept = kept.take().or(path);
    }
    let folders = Vec::from_iter(found.search_folders.into_iter().filter(|it| !known.search_folders.contains(it)));
    known.search_folders.extend(folders);
}

fn of_options(there: &Deployment, request: &Request<'_>) -> Vec<Obstacle> {
    let (asked, has) = (&request.options, there.kind());
    let obstacle = match &there.placement {
        _ if there.phase == Phase::Destroying => {
            Obstacle::permanent(text!("его удаление не закончено", "it is partly removed"))
        }
        _ if there.plan.compose.is_some() || request.loaded.lab.file.topology.compose.is_some() => {
            Obstacle::permanent(text!(
                "копию проекта compose нельзя обновить; проверить её как есть: labrun verify",
                "the copy of a compose project cannot be updated; to check it as it is, use labrun verify"
            ))
        }
        _ if asked.backend != has => Obstacle {
            text: text!("среда — {}, а не {}", "its backend is {}, not {}", has.name(), asked.backend.name()),
            remedy: (has != BackendKind::Attached).then(|| without_option("--backend")),
        },
        Placement::Local(placement) if asked.user.is_some() && asked.user != placement.user => Obstacle::with_remedy(
            text!("узлы работают от имени другого пользователя", "it runs as another user"),
            without_option("--user"),
        ),
        _ => return Vec::new(),
    };
    vec![obstacle]
}

fn without_option(option: &str) -> Text {
    text!(
        "чтобы изменить это развёртывание, уберите {option}; чтобы создать второе, добавьте --name ДРУГОЕ",
        "to edit this deployment, leave out {option}; to create a second one, add --name OTHER"
    )
}

fn of_network(there: &Deployment, loaded: &Loaded) -> Option<Obstacle> {
    let Placement::Local(placement) = &there.placement else { return None };
    let wanted = loaded.lab.file.topology.network;
    let is_contradicted = match wanted {
        NetworkKind::Auto => false,
        NetworkKind::Shared => placement.is_private(),
        NetworkKind::Separate => !placement.own_network,
    };
    let is_edited = there.topology().is_some_and(|deployed| deployed.network != wanted);
    (is_edited && is_contradicted).then(|| {
        Obstacle::permanent(text!(
            "topology.network: узлы нельзя перенести в другую сеть",
            "topology.network: the nodes cannot move to another network"
        ))
    })
}

impl Deployment {
    /// Whether this is the lab that it was deployed from. One that has moved is known by its name.
    pub fn is_of(&self, loaded: &Loaded) -> bool {
        let real = |source: &str| Path::new(source).canonicalize().ok();
        match real(&self.lab_source) {
            Some(own) => real(&loaded.source) == Some(own),
            None if self.lab_source.starts_with("builtin:") => self.lab_source == loaded.source,
            None => self.plan.lab == loaded.lab.file.name && real(&loaded.source).is_some(),
        }
    }

    /// Loads the lab that it was deployed from.
    pub fn load_lab(&self) -> Result<Loaded, LabError> {
        let (name, path) = (&self.name, &self.lab_source);
        let mut error = match labrun_lab::load(path) {
            Err(error) if Path::new(path).is_absolute() && self.kind() != BackendKind::Attached => error,
            loaded => return loaded,
        };

        let option = if *name == self.plan.lab { String::new() } else { format!(" --name {name}") };
        for missing in error.diagnostics.iter_mut().filter(|it| it.code == Code::NoSuchLab && it.file.is_none()) {
            missing.message = text!(
                "лабораторной развёртывания {name} больше нет в {path}",
                "the lab of the deployment {name} is no longer at {path}"
            );
            missing.help = Some(text!(
                "если вы её переместили, выполните: labrun deploy НОВЫЙ_ПУТЬ{option}; данные сохранятся",
                "if you have moved it, run: labrun deploy NEW_PATH{option}; the data stays"
            ));
        }
        Err(error)
    }

    /// The deployed topology, if it is known.
    fn topology(&self) -> Option<Topology> {
        stored_topology(&self.plan).or_else(|| older::topology(self))
    }

    /// The lab whose checks can run here, with a note for the run. Its own lab must still describe it. Another lab gets the
    /// deployed topology.
    pub fn lab_for_checks(&self, loaded: Loaded) -> Result<(Loaded, Option<Text>), DeployError> {
        if self.kind() == BackendKind::Attached || older::is_from_unchanged_lab(self, &loaded) {
            return Ok((loaded, None));
        }
        let mut edit = compare(&self.plan, &self.edits, &replanned(self, &loaded)?, false);
        edit.obstacles.extend(of_network(self, &loaded));
        if edit.is_empty() {
            return Ok((loaded, None));
        }
        let is_own = self.is_of(&loaded);
        if let Some(deployed) = self.topology().filter(|_| !is_own && !edit.unfinished) {
            let note = text!(
                "из {} взяты только проверки; топология — развёрнутая, из {}",
                "only the checks are from {}; the topology is the deployed one, from {}",
                loaded.source,
                self.lab_source
            );
            return Ok((labrun_lab::on_topology(loaded, &deployed), Some(note)));
        }
        let lab_source = if is_own { lasting(&loaded.source) } else { self.lab_source.clone() };
        let mut command = command(&Deployment { lab_source, ..self.clone() });
        if is_own && self.name == self.plan.lab && self.name != loaded.lab.file.name {
            command += &format!(" --name {}", self.name);
        }
        let help = match remedies(&edit.obstacles) {
            _ if !is_own || edit.obstacles.is_empty() => {
                text!("примените правку: {command}", "apply the edit: {command}")
            }
            Some(remedies) => {
                text!("{remedies}; затем примените правку: {command}", "{remedies}; then apply the edit: {command}")
            }
            None => text!(
                "отмените правку или замените развёртывание, удалив его данные: {command} --replace",
                "undo the edit, or replace the deployment, which deletes its data: {command} --replace"
            ),
        };
        Err(EditError::NotApplied { differences: bullets(&edit.summary()), help }.into())
    }
}
