//! Whether a deployment is in the folder where its state file was found.
//!
//! The state and the configuration of the servers contain the absolute path of that folder. In a copy of the folder they
//! lead to the original, and after a move they lead nowhere. Commands that change a deployment therefore work only where
//! it was deployed; `destroy` also removes one that was moved.

use std::path::{Path, PathBuf};

use crate::backends::local;
use crate::deployment::NODES;
pub use crate::paths::{command, quoted};
use crate::paths::{name_of, options};
use crate::state_file::{self, FolderId};
use crate::{DeployError, Deployment, LocalPlacement, NodeLocation, Placement};
use labrun_lab::{Text, text};

/// Where a deployment is, seen from a folder with its state file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Location {
    /// In this folder.
    Here,
    /// In this folder, which was moved or renamed since.
    Moved {
        /// Where it was deployed.
        from: PathBuf,
    },
    /// The folder where it was deployed is gone, and this may be that folder or a copy of it.
    Uncertain {
        /// Where it was deployed.
        from: PathBuf,
    },
    /// In another folder; this one is a copy.
    Elsewhere {
        /// Where it is.
        original: PathBuf,
    },
}

impl Location {
    /// Where the deployment is whose state was read in `dir`. `written_in` is the folder in which that state was written, if
    /// it is recorded.
    pub fn of(deployment: &Deployment, written_in: Option<FolderId>, dir: &Path) -> Location {
        let from = deployment.dir.clone();
        let id = FolderId::of(dir);
        let same_folder = id.is_some() && FolderId::of(&from) == id;
        // An attached cluster does not depend on the folder of the state file.
        if from == dir || same_folder || matches!(deployment.placement, Placement::Attached(_)) {
            Location::Here
        } else if local::has_supervisors(&dir.join(NODES)) {
            Location::Moved { from }
        } else if is_still_in(deployment, &from) {
            Location::Elsewhere { original: from }
        } else if written_in.is_some() && written_in == id {
            Location::Moved { from }
        } else {
            Location::Uncertain { from }
        }
    }
}

/// Whether the deployment is still in the folder `from`. If that folder cannot be read, it may be there.
fn is_still_in(deployment: &Deployment, from: &Path) -> bool {
    match state_file::read(from) {
        // Containers are found by the path of the folder: they belong to whatever is deployed there now.
        Ok(Some((there, _))) => {
            there.created == deployment.created || matches!(deployment.placement, Placement::Docker(_))
        }
        Ok(None) => from.join(NODES).exists(),
        Err(_) => true,
    }
}

/// The deployment with the paths that it has since its folder was moved to `dir`.
pub fn moved_to(mut deployment: Deployment, dir: &Path) -> Deployment {
    let from = std::mem::replace(&mut deployment.dir, dir.to_owned());
    let follow = |path: &mut PathBuf| match path.strip_prefix(&from) {
        Ok(below) if below.as_os_str().is_empty() => *path = dir.to_owned(),
        Ok(below) => *path = dir.join(below),
        Err(_) => {}
    };
    for node in &mut deployment.nodes {
        if let NodeLocation::Dir(home) = &mut node.location {
            follow(home);
        }
    }
    if let Placement::Local(LocalPlacement { run_dir, .. }) = &mut deployment.placement {
        follow(run_dir);
    }
    deployment.name = name_of(dir);
    deployment
}

/// The error of a command that changes a deployment, unless that is in `dir`.
pub fn check_here(location: &Location, dir: &Path) -> Result<(), DeployError> {
    let dir = dir.to_owned();
    match location {
        Location::Here => Ok(()),
        Location::Moved { from } | Location::Uncertain { from } => {
            let remove = text!(
                "удалите его вместе с данными и разверните заново: {}",
                "remove it with its data and deploy again: {}",
                command("destroy", &dir)
            );
            let help = match way_back(&dir, from) {
                Some(back) => {
                    text!("верните папку на место: {back}; или {remove}", "move it back: {back}; or {remove}")
                }
                None => remove,
            };
            Err(DeployError::Moved { dir, from: from.clone(), help })
        }
        Location::Elsewhere { original } => {
            let help = text!(
                "используйте само развёртывание: {}; удалить только копию вместе с её прогонами: rm -r {}",
                "use the original: {}; to delete only the copy, with its runs: rm -r {}",
                options(original),
                quoted(&dir)
            );
            Err(DeployError::Copy { dir, original: original.clone(), help })
        }
    }
}

/// The error of a destroy that would also remove `what`, which may belong to another copy of the folder.
pub fn unclear(dir: &Path, from: &Path, what: Text) -> DeployError {
    let back = way_back(dir, from).unwrap_or_else(|| {
        text!("переименуйте {0}, затем mv {1} {0}", "rename {0}, then mv {1} {0}", quoted(from), quoted(dir))
    });
    let there = command("destroy", from);
    let help = text!(
        "если это само развёртывание, верните его на место и удалите там вместе с данными: {back} && {there}; если это копия, удалите \
         её: rm -r {}",
        "if this is the deployment, move it back and remove it there with its data: {back} && {there}; if it is a copy, delete it: rm -r {}",
        quoted(dir)
    );
    DeployError::MaybeCopy { dir: dir.to_owned(), from: from.to_owned(), what, help }
}

/// The shell command that moves a folder back, unless something is there.
fn way_back(dir: &Path, from: &Path) -> Option<Text> {
    let parent = from.parent().filter(|_| !from.exists())?;
    let make = if parent.exists() { String::new() } else { format!("mkdir -p {} && ", quoted(parent)) };
    Some(text!("{make}mv {} {}", quoted(dir), quoted(from)))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::{DockerPlacement, testing};
    use labrun_engine::Address;

    fn location_in(dir: &Path) -> Location {
        let (deployment, written_in) = state_file::read(dir).unwrap().unwrap();
        Location::of(&deployment, written_in, dir)
    }

    /// The engine finds containers by the path of the folder, whichever deployment is there.
    #[test]
    fn containers_belong_to_the_folder_that_they_were_deployed_in() {
        let root = tempfile::tempdir().unwrap();
        let [one, copy, moved] = ["one", "copy", "moved"].map(|name| root.path().join(name));
        fs::create_dir(&one).unwrap();
        fs::create_dir(&copy).unwrap();
        let placement = DockerPlacement {
            engine: Address::Unix("/x".into()),
            project: "one".to_owned(),
            owner: "machine:/one".to_owned(),
            block: [10, 1, 2],
            publish_on: None,
        };
        let mut deployment = testing::deployment();
        (deployment.dir, deployment.placement) = (one.clone(), Placement::Docker(placement));
        state_file::write(&deployment).unwrap();
        fs::copy(one.join(state_file::STATE_FILE), copy.join(state_file::STATE_FILE)).unwrap();
        assert_eq!(location_in(&one), Location::Here);
        assert_eq!(location_in(&copy), Location::Elsewhere { original: one.clone() });
        deployment.created = "2026-12-01T00:00:00Z".to_owned();
        state_file::write(&deployment).unwrap();
        assert_eq!(location_in(&copy), Location::Elsewhere { original: one.clone() });
        fs::rename(&one, &moved).unwrap();
        assert_eq!(location_in(&moved), Location::Moved { from: one.clone() });
        assert_eq!(location_in(&copy), Location::Uncertain { from: one });
    }

    #[test]
    fn the_way_back_creates_what_is_missing_and_overwrites_nothing() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().display();
        let back = |from: &str| way_back(Path::new("/my labs/one"), &root.path().join(from));
        assert_eq!(back("one").map(|it| it.to_string()), Some(format!("mv '/my labs/one' {path}/one")));
        assert_eq!(
            back("out/one").map(|it| it.to_string()),
            Some(format!("mkdir -p {path}/out && mv '/my labs/one' {path}/out/one"))
        );
        assert_eq!(back(""), None);
    }
}
