//! Finds the labs of a repository that test its application. Its CI job runs those, and grades nothing.

use std::fs;
use std::path::{Path, PathBuf};

use labrun_lab::library::LAB_FILE;
use labrun_lab::model::StepAction;
use labrun_lab::{LabError, Loaded};

/// How many folders below the root a lab can be, as in `tests/failover/`.
const DEPTH: usize = 2;
/// Folders with the files of other projects.
const FOREIGN: [&str; 3] = ["node_modules", "vendor", "target"];

/// A lab with the step `application`.
#[derive(Debug, PartialEq, Eq)]
pub struct ApplicationLab {
    /// Its folder, from the root of the repository.
    pub folder: PathBuf,
    /// Whether a service of it runs only in a container.
    pub needs_containers: bool,
}

impl ApplicationLab {
    /// Its line in the job's script.
    pub(crate) fn line(&self) -> String {
        let folder = self.folder.to_string_lossy();
        let name = if folder.is_empty() { "lab".to_owned() } else { folder.replace('/', "-") };
        let backend = if self.needs_containers { " --backend docker" } else { "" };
        format!("run_lab {} {}{backend} \"$@\"", quoted(&name), quoted(&format!("./{folder}")))
    }
}

fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// The labs in `root` and in its folders. One with mistakes is an error, because the repository would otherwise get the job for
/// students.
pub fn application_labs(root: &Path) -> Result<Vec<ApplicationLab>, LabError> {
    let mut labs = Vec::new();
    for folder in folders_below(root) {
        let file = root.join(&folder).join(LAB_FILE);
        match labrun_lab::load(&file.display().to_string()) {
            Ok(loaded) if tests_application(&loaded) => {
                let mut services = loaded.lab.file.topology.service_nodes();
                let needs_containers = services.any(|(_, node)| node.image.is_some() || node.build.is_some());
                labs.push(ApplicationLab { folder, needs_containers });
            }
            Err(error) if fs::read_to_string(&file).is_ok_and(|text| text.contains("use: application")) => {
                return Err(error);
            }
            _ => {}
        }
    }
    Ok(labs)
}

/// A lab with `submission` is for students' projects.
fn tests_application(loaded: &Loaded) -> bool {
    let mut steps = loaded.checks.values().flat_map(|check| &check.steps);
    loaded.lab.file.submission.is_none() && steps.any(|step| matches!(step.action, StepAction::Application(_)))
}

/// Those that have a lab file, sorted. Links are not followed.
fn folders_below(root: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut unread = vec![PathBuf::new()];
    while let Some(folder) = unread.pop() {
        if root.join(&folder).join(LAB_FILE).is_file() {
            found.push(folder.clone());
        }
        if folder.iter().count() == DEPTH {
            continue;
        }
        for entry in fs::read_dir(root.join(&folder)).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_folder = entry.file_type().is_ok_and(|kind| kind.is_dir());
            if is_folder && !name.starts_with('.') && !FOREIGN.contains(&name.as_str()) {
                unread.push(folder.join(name));
            }
        }
    }
    found.sort();
    found
}
