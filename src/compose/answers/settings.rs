//! From where each node with Patroni gets its settings, which decides when an edit reaches its container.

use serde::Serialize;

use super::{images, is_stored};
use crate::Submission;
use crate::member::Member;
use crate::project::{Copy, FilePosition, Project, Service};
use crate::runs::{configurations, patroni_arguments};
use crate::topology::ConfigFile;
use crate::{effects, origin};

/// The beginnings of the variables that configure a node.
const PREFIXES: [&str; 2] = ["PATRONI_", "SPILO_"];

/// A file or a list of variables, with the line that brings it into containers.
#[derive(Debug, Clone, Serialize)]
pub struct SettingsSource {
    /// How it gets there.
    pub kind: SourceKind,
    /// The file; `None` for variables.
    pub path: Option<String>,
    /// Whether the file is a start script. Only nodes without a configuration file have such a source.
    pub is_script: bool,
    /// The `COPY`, the mount or the first variable.
    pub at: FilePosition,
    /// The services that get their settings from it.
    pub services: Vec<String>,
}

/// How settings get into a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SourceKind {
    /// With the image, so an edit needs a build.
    Copied,
    /// From the host, so an edit needs a restart.
    Mounted,
    /// When the container is created, so an edit needs a new one.
    Variables,
}

pub(super) fn sources(submission: &Submission, files: &[ConfigFile]) -> Vec<SettingsSource> {
    let mut all: Vec<SettingsSource> = Vec::new();
    for member in &submission.members {
        for source in sources_of_node(&submission.project, member, files) {
            match all.iter_mut().find(|known| known.path == source.path && known.at == source.at) {
                Some(known) => known.services.extend(source.services),
                None => all.push(source),
            }
        }
    }
    all
}

pub(super) fn first_bootstrap_section(submission: &Submission, sources: &[SettingsSource]) -> Option<FilePosition> {
    for member in &submission.members {
        let is_named = sources.iter().any(|source| source.path.as_ref() == Some(&member.file.name));
        if is_named && let Some(section) = member.tree.get("bootstrap").and_then(|bootstrap| bootstrap.entry("dcs")) {
            return Some(FilePosition::of(&member.file, &section.key_span));
        }
    }
    None
}

fn sources_of_node(project: &Project, member: &Member, files: &[ConfigFile]) -> Vec<SettingsSource> {
    // The member's own copy of the service can have variables that labrun has derived.
    let Some(service) = member.service.as_ref().and_then(|own| project.services.iter().find(|it| it.name == own.name))
    else {
        return Vec::new();
    };
    if member.has_file && !starts_without_file(service) && is_stored(&member.file.name, files) {
        return file_source(project, service, &member.file.name).into_iter().collect();
    }

    let mut sources = Vec::new();
    for script in service.startup.scripts.iter().filter(|script| is_stored(&script.name, files)) {
        if let Some(source) = file_source(project, service, &script.name) {
            sources.push(SettingsSource { is_script: true, ..source });
        }
    }
    sources.extend(variables_source(project, service));
    sources
}

/// Without an argument, Patroni reads only its variables, even if its image has the file of another node.
fn starts_without_file(service: &Service) -> bool {
    let has_start = service.startup.commands.iter().any(effects::is_patroni);
    has_start && !service.startup.commands.iter().any(|command| effects::is_patroni(command) && command.words.len() > 1)
}

fn file_source(project: &Project, service: &Service, path: &str) -> Option<SettingsSource> {
    let mount = service.mount_of(path).filter(|volume| volume.is_path);
    let (kind, at) = match (mount, visible_copy(project, service, path)) {
        (Some(mount), None) => (SourceKind::Mounted, mount.at.clone()),
        (None, Some(copy)) => (SourceKind::Copied, copy.at),
        (None, None) => return None,
        // The container has the file twice, so only the command tells which one Patroni reads.
        (Some(mount), Some(copy)) => match origin::mount(service, &configuration_path(service)?) {
            Some((read, _)) if read == mount => (SourceKind::Mounted, mount.at.clone()),
            Some(_) => return None,
            None => (SourceKind::Copied, copy.at),
        },
    };
    Some(SettingsSource {
        kind,
        path: Some(path.to_owned()),
        is_script: false,
        at,
        services: vec![service.name.clone()],
    })
}

/// The instruction that copies a file into the service's image, unless a mount hides the result.
fn visible_copy(project: &Project, service: &Service, path: &str) -> Option<Copy> {
    let builder = images::builder(project, service)?;
    let copy = builder.built_from(&project.dockerfiles)?.copy_of(&builder.in_context(path)?)?;
    if origin::mount(service, &copy.target).is_some() {
        return None;
    }
    Some(copy)
}

/// The absolute path in the container with which Patroni is started.
fn configuration_path(service: &Service) -> Option<String> {
    let mut paths = patroni_arguments(service).cloned().chain(configurations(service));
    paths.find(|path| path.starts_with('/') && !path.contains('$'))
}

fn variables_source(project: &Project, service: &Service) -> Option<SettingsSource> {
    for (name, at) in &service.variables {
        // `ENV` is a part of the image, so a new container would not get its edit.
        let is_of_image = project.dockerfiles.iter().any(|dockerfile| dockerfile.path == at.file);
        if !is_of_image && PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
            let services = vec![service.name.clone()];
            return Some(SettingsSource {
                kind: SourceKind::Variables,
                path: None,
                is_script: false,
                at: at.clone(),
                services,
            });
        }
    }
    None
}
