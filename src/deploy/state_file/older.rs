//! What stands in for the fields that the state files of older versions lack.
//!
//! These values are not filled in when a file is read, because the next write would store them as if they had been deployed:
//! a plan with a topology or with processes is compared with its lab, and the differences restart nodes.

use std::path::Path;

use serde::Deserialize;

use super::FolderId;
use crate::Deployment;
use labrun_lab::Loaded;
use labrun_lab::kinds::postgres::backups;
use labrun_lab::model::Topology;
use labrun_topology::NodePlan;

/// The folder in which a state file was written, if the file says so.
pub(super) fn written_in(file: &[u8]) -> serde_json::Result<Option<FolderId>> {
    #[derive(Deserialize)]
    struct Content {
        written_in: Option<FolderId>,
    }
    Ok(serde_json::from_slice::<Content>(file)?.written_in)
}

/// For a plan without a topology: that of its lab, unless the lab was edited since.
pub fn topology(deployment: &Deployment) -> Option<Topology> {
    if deployment.plan.topology.is_some() {
        return None;
    }
    let loaded = labrun_lab::load(&deployment.lab_source).ok()?;
    (loaded.sha256 == deployment.lab_sha256).then_some(loaded.lab.file.topology)
}

/// Whether a plan without a topology is from this lab. Its files cannot tell, because its version may have made other ones.
pub fn is_from_unchanged_lab(deployment: &Deployment, loaded: &Loaded) -> bool {
    deployment.plan.topology.is_none()
        && loaded.sha256 == deployment.lab_sha256
        && deployment.edits.unfinished.is_none()
}

/// For a plan without processes, and so without their variables: the one that names `pgbackrest.conf` of the node in `dir`.
pub fn backup_variable(node: &NodePlan, dir: &Path) -> Option<(String, String)> {
    let config = node.files.iter().find(|file| file.path == backups::CONFIG)?;
    Some((backups::VARIABLE.to_owned(), dir.join(&config.path).display().to_string()))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::backends::containers::client::Quiet;
    use crate::destroy;
    use crate::state::{self, STATE_FILE};

    /// The state files that released commits have written.
    const RELEASED: [&str; 4] = [
        include_str!("released/3985df3.json"),
        include_str!("released/3985df3-attached.json"),
        include_str!("released/2552d10.json"),
        include_str!("released/c01c0462.json"),
    ];

    /// Whether `new` has every value of `old`; it can have additional fields.
    fn keeps(old: &Value, new: &Value) -> bool {
        match (old, new) {
            (Value::Object(old), Value::Object(new)) => {
                old.iter().all(|(name, value)| new.get(name).is_some_and(|new| keeps(value, new)))
            }
            (Value::Array(old), Value::Array(new)) => {
                old.len() == new.len() && old.iter().zip(new).all(|(old, new)| keeps(old, new))
            }
            _ => old == new,
        }
    }

    #[test]
    fn state_files_of_released_versions_are_read_and_written_with_the_same_fields() {
        for text in RELEASED {
            let mut old: Value = serde_json::from_str(text).unwrap();
            let folder = old.as_object_mut().unwrap().remove("written_in");
            assert_eq!(written_in(text.as_bytes()).unwrap().is_some(), folder.is_some());

            let deployment: Deployment = serde_json::from_str(text).unwrap();
            let new = serde_json::to_value(&deployment).unwrap();
            assert!(keeps(&old, &new), "{new:#}");
        }
    }

    #[tokio::test]
    async fn deployments_of_released_versions_are_found_and_destroyed() {
        for text in RELEASED {
            let output = tempfile::tempdir().unwrap();
            let stored: Deployment = serde_json::from_str(text).unwrap();
            let dir = state::dir_of(output.path(), &stored.name).unwrap();
            std::fs::create_dir(&dir).unwrap();
            let here = text.replace(stored.dir.to_str().unwrap(), dir.to_str().unwrap());
            std::fs::write(dir.join(STATE_FILE), here).unwrap();

            assert_eq!(state::find(output.path(), None).unwrap().dir, dir);
            destroy(output.path(), &stored.name, "labrun destroy", &Quiet).await.unwrap();
            assert!(!dir.exists(), "{}", stored.name);
        }
    }
}
