//! Creates a folder for results before it is mounted. Otherwise the command would get the whole folder around it.

use std::path::PathBuf;

use super::docker::UNLABELLED;
use super::{Planner, Purpose, Stage, Stop};
use crate::script::{Step, words};

impl Planner {
    /// Stops the plan if one of these folders has to be created. The script must have looked for them.
    pub fn require_folders(&self, folders: &[PathBuf]) -> Result<(), Stop> {
        let mut missing = Vec::new();
        for folder in folders.iter().map(|folder| self.real_path(folder)) {
            // The current folder is mounted in any case.
            if folder.starts_with(&self.computer().folder) || self.locate(&folder).is_some_and(|seen| seen.exists()) {
                continue;
            }
            if self.request.created.contains(&folder) {
                return Err(self.unmountable(&folder).into());
            }
            missing.push(folder);
        }
        if missing.is_empty() { Ok(()) } else { Err(Stop::Create(missing)) }
    }

    /// Replaces the plan by one that creates these folders, and then looks for all paths again.
    pub fn create(&mut self, folders: &[PathBuf], is_json: bool) {
        self.notes.clear();
        self.steps.clear();
        let user = self.user();
        for folder in folders {
            let mut call = words(["run", "--rm", "--network", "none", "--security-opt", UNLABELLED]);
            call.extend(words(["--user", &format!("{}:{}", user.uid, user.gid)]));
            call.extend(user.groups.iter().flat_map(|group| words(["--group-add", &group.to_string()])));
            call.extend(self.view.mount_for(folder).into_iter().flat_map(|around| self.mount(around, around, false)));
            call.extend(words(["--pull", "never", "--entrypoint", "mkdir", &self.computer().image]));
            call.extend(words(["--parents", &folder.display().to_string()]));

            let purpose = Purpose::Folder(folder.clone());
            let failure = Stage::Failure { purpose, keepers: Vec::new(), is_json, retry: None };
            self.steps.push(Step::Prepare(call, Box::new(self.question(failure, &[]))));
        }

        self.request.created.extend_from_slice(folders);
        self.request.searched.clear();
        self.view.keep_only_current_folder();
        self.steps.push(Step::Ask(self.question(self.request.stage.clone(), &[])));
    }
}
