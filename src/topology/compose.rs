//! The part of a plan that is about the user's own compose project.

use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::lab::Loaded;
use crate::lab::model::ComposeProject;

/// Where a lab's compose project is, and how its copy is started.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ComposePlan {
    /// The lab's own words.
    pub project: ComposeProject,
    /// The absolute paths of its files.
    pub files: Vec<PathBuf>,
    /// The absolute path of the lab's folder.
    pub lab_folder: PathBuf,
    /// The node that has the names of the replaced service.
    pub entry: String,
    /// Whether the copy was made for one run, so that the next run may replace it.
    pub is_for_one_run: bool,
}

impl ComposePlan {
    /// That of a valid lab, if it has a project.
    pub fn of(loaded: &Loaded) -> Option<ComposePlan> {
        let topology = &loaded.lab.file.topology;
        let project = topology.compose.clone()?;
        let lab_file = absolute(Path::new(&loaded.source));
        let lab_folder = lab_file.parent()?.to_owned();
        Some(ComposePlan {
            files: project.files.iter().map(|file| absolute(&lab_folder.join(file))).collect(),
            project,
            lab_folder,
            entry: topology.entry_of_project()?,
            is_for_one_run: false,
        })
    }
}

/// The absolute path without `..`. Like Compose, it does not follow links.
pub fn absolute(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for part in std::path::absolute(path).as_deref().unwrap_or(path).components() {
        if part == Component::ParentDir {
            plain.pop();
        } else {
            plain.push(part);
        }
    }
    plain
}
