//! What the answers to the control questions may say about a compose project.
//!
//! Each fact names the services that it is about. What the files do not show is left out, so an answer never describes a
//! service by the example of another one. `tests/answers/` compares the answers with what Compose does.

mod images;
mod ports;
mod settings;

use std::sync::Arc;

use serde::Serialize;

use crate::Submission;
use crate::files::{Read, is_yaml};
use crate::folder::Folder;
use crate::lab::diagnostic::File;
use crate::lab::secrets::PLACEHOLDER;
use crate::project::{FilePosition, Project};
use crate::topology::ConfigFile;

pub use images::{Build, BuiltImage};
pub use ports::{ListedPort, NodePort, Publication, Purpose};
pub use settings::{SettingsSource, SourceKind};

/// The facts about one project.
#[derive(Debug, Clone, Serialize)]
pub struct ProjectFacts {
    /// The images that it builds.
    pub images: Vec<BuiltImage>,
    /// From where the nodes with Patroni get their settings.
    pub settings: Vec<SettingsSource>,
    /// The first section `bootstrap.dcs` in these settings.
    pub bootstrap: Option<FilePosition>,
    /// How it lists the ports of its nodes.
    pub ports: Vec<ListedPort>,
}

impl ProjectFacts {
    /// The facts from the files that a run has stored. `None` if these are not the author's whole compose file.
    pub fn of(files: &[ConfigFile], ports: &[NodePort]) -> Option<ProjectFacts> {
        let submission = read(files);
        let project = &submission.project;
        if project.services.is_empty() || lacks_compose_text(project, files) {
            return None;
        }

        let settings = settings::sources(&submission, files);
        Some(ProjectFacts {
            images: images::built(project, files),
            bootstrap: settings::first_bootstrap_section(&submission, &settings),
            settings,
            ports: ports.iter().filter_map(|port| ports::listing(project, port)).collect(),
        })
    }
}

fn read(stored: &[ConfigFile]) -> Submission {
    let files: Vec<_> = stored.iter().map(|file| Arc::new(File::new(&file.path, &file.content))).collect();

    // Start scripts and the templates that they fill in are looked up among the folder's texts.
    let mut folder = Folder::of(stored.iter().map(|file| file.path.as_str()));
    folder.texts.extend(files.iter().map(|file| (file.name.clone(), Arc::clone(file))));
    Submission::read(&Read { files, folder, ..Read::default() })
}

/// Whether a run has something else in place of a compose file, such as an override that Git ignores.
fn lacks_compose_text(project: &Project, files: &[ConfigFile]) -> bool {
    let hidden = format!("# {PLACEHOLDER}");
    for file in files {
        let is_part = project.compose.as_ref() == Some(&file.path) || project.parts.contains(&file.path);

        // Without the project's folder, labrun describes the containers in JSON. That says nothing about builds.
        let is_replaced = file.content.starts_with(&hidden) || file.content.starts_with('{');
        if is_part && is_yaml(&file.path) && is_replaced {
            return true;
        }
    }
    false
}

fn is_stored(path: &str, files: &[ConfigFile]) -> bool {
    files.iter().any(|file| file.path == path)
}

#[cfg(test)]
mod tests;
