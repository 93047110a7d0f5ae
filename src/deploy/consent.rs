//! A service runs any program, so on the local backend its lab must be one that the user has named. The current folder can
//! be somebody else's: its lab can be the default or hide an included one, and it can contain an output folder with a deployment.

use labrun_lab::library::builtin_labs;
use labrun_lab::{Loaded, text};
use labrun_topology::Service;

use crate::state_file::{self, FolderId};
use crate::{BackendKind, DeployError, Deployment};

/// Fails for a lab with services in the current folder, if the user has named no lab, or has given the name of an included one.
pub fn check_lab(name: Option<&str>, loaded: &Loaded, backend: BackendKind) -> Result<(), DeployError> {
    let topology = &loaded.lab.file.topology;
    let has_local_services = backend == BackendKind::Local && topology.service_nodes().next().is_some();
    // A compose project reads the user's variables and files, and its builds can send them anywhere.
    if !(has_local_services || topology.compose.is_some()) || loaded.source.starts_with("builtin:") {
        return Ok(());
    }

    let Some(name) = name else {
        return Err(DeployError::UnnamedLab {
            why: text!(
                "в текущей папке есть lab.yaml, но лабораторная не названа",
                "the current folder has a lab.yaml, but no lab was named"
            ),
            help: text!(
                "для лабораторной из этой папки добавьте к команде точку (`.`), для образцовой — ha-postgres",
                "add a dot (`.`) to the command for the lab in this folder, or ha-postgres for the reference lab"
            ),
        });
    };
    if builtin_labs().all(|lab| lab != name) {
        return Ok(());
    }
    Err(DeployError::UnnamedLab {
        why: text!(
            "`{name}` — это и встроенная лабораторная, и {} в текущей папке",
            "`{name}` is both an included lab and {} in the current folder",
            loaded.source
        ),
        help: text!(
            "для лабораторной из этой папки напишите ./{name}, для встроенной — builtin:{name}",
            "write ./{name} for the lab in this folder, or builtin:{name} for the included one"
        ),
    })
}

/// Fails for a local deployment with services whose state was written in another folder with the same path, for example in
/// a student's container. Copies with another path are refused for all labs.
pub fn check_deployment(deployment: &Deployment) -> Result<(), DeployError> {
    let has_services = deployment.nodes.iter().any(|node| matches!(node.service, Service::Generic { .. }));
    if !has_services || deployment.kind() != BackendKind::Local {
        return Ok(());
    }
    let written_in = state_file::read(&deployment.dir)?.and_then(|(_, written_in)| written_in);
    if written_in == FolderId::of(&deployment.dir) {
        return Ok(());
    }
    let (dir, name) = (deployment.dir.display(), &deployment.name);
    Err(DeployError::UnnamedLab {
        why: text!("папка {dir} скопирована сюда, а не развёрнута здесь", "{dir} was copied here, not deployed here"),
        help: text!(
            "назовите лабораторную: labrun deploy ЛАБОРАТОРНАЯ --name {name}; или удалите развёртывание вместе с данными: labrun destroy --name {name}",
            "name the lab: labrun deploy LAB --name {name}; or remove the deployment with its data: labrun destroy --name {name}"
        ),
    })
}
