//! The names and labels of a deployment's objects in the engine.
//!
//! The label `org.labrun.deployment`, with the machine and folder of the deployment, determines what belongs to it. The
//! objects also have compose's labels, so that `docker compose -p NAME ps` and `logs` work.

use std::collections::HashMap;
use std::path::Path;

use labrun_topology::Plan;

use crate::{Deployment, DockerPlacement};

/// The label of the owner.
pub const OWNER: &str = "org.labrun.deployment";
/// The label with the digest of the sources.
pub const RECIPE: &str = "org.labrun.recipe";
pub(super) const PROJECT: &str = "com.docker.compose.project";

/// The labels of an object.
pub type Labels = HashMap<String, String>;

/// The value of the owner label for the deployment in `dir`.
pub fn owner(dir: &Path) -> String {
    let machine = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    format!("{}:{}", machine.trim(), dir.display())
}

/// A filter for the engine's lists that selects the owner's objects.
pub fn owned_by(owner: &str) -> HashMap<String, Vec<String>> {
    HashMap::from([("label".to_owned(), vec![format!("{OWNER}={owner}")])])
}

/// The name of a node's container: the node's name, with a prefix if the deployment's name differs from the lab's, or if
/// the name has one character, which Docker refuses.
pub fn container(placement: &DockerPlacement, lab: &str, node: &str) -> String {
    if placement.project == lab && node.len() > 1 { node.to_owned() } else { prefixed(placement, node) }
}

/// The same for a node of this plan. The engine would answer for the name of a container, which must not happen to a moving name.
pub fn of_node(placement: &DockerPlacement, plan: &Plan, node: &str) -> String {
    let is_moving = plan.moving_name().is_some_and(|moving| moving.name == node);
    if is_moving { prefixed(placement, node) } else { container(placement, &plan.lab, node) }
}

/// The name of a node's container with the prefix.
pub fn prefixed(placement: &DockerPlacement, node: &str) -> String {
    format!("{}-{node}", placement.project)
}

/// The project name of a deployment with the copy of a compose project. The user's own project can have the deployment's name, and
/// so can the labs of the user's other projects.
pub fn of_copy(deployment: &str, owner: &str) -> String {
    format!("{deployment}-{}", &super::image::digest(&[owner.as_bytes()])[..6])
}

/// The name of the network, as in compose.
pub fn network(placement: &DockerPlacement) -> String {
    format!("{}_default", placement.project)
}

/// The name of a volume, as in compose.
pub fn volume(placement: &DockerPlacement, name: &str) -> String {
    format!("{}_{name}", placement.project)
}

/// The name of an image that the deployment builds.
pub fn image(placement: &DockerPlacement, name: &str) -> String {
    format!("{}/{name}:latest", placement.project)
}

fn labels(placement: &DockerPlacement, more: &[(&str, &str)]) -> Labels {
    let own = [(OWNER, placement.owner.as_str()), (PROJECT, placement.project.as_str())];
    own.iter().chain(more).map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

/// The labels of the network.
pub fn network_labels(placement: &DockerPlacement) -> Labels {
    labels(placement, &[("com.docker.compose.network", "default")])
}

/// The labels of a volume.
pub fn volume_labels(placement: &DockerPlacement, name: &str) -> Labels {
    labels(placement, &[("com.docker.compose.volume", name)])
}

/// The labels of an image that was built.
pub fn image_labels(placement: &DockerPlacement, recipe: &str) -> Labels {
    labels(placement, &[(RECIPE, recipe)])
}

/// The labels of a node's container.
pub fn container_labels(deployment: &Deployment, placement: &DockerPlacement, node: &str, recipe: &str) -> Labels {
    let project = deployment.dir.join("project");
    let (folder, file) = (project.display().to_string(), project.join("docker-compose.yml").display().to_string());
    labels(
        placement,
        &[
            (RECIPE, recipe),
            ("com.docker.compose.service", node),
            ("com.docker.compose.oneoff", "False"),
            ("com.docker.compose.container-number", "1"),
            ("com.docker.compose.config-hash", recipe),
            ("com.docker.compose.project.working_dir", &folder),
            ("com.docker.compose.project.config_files", &file),
            ("com.docker.compose.version", env!("CARGO_PKG_VERSION")),
        ],
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_engine::Address;

    #[test]
    fn containers_have_a_prefix_if_the_deployment_has_another_name() {
        let placement = |project: &str| DockerPlacement {
            engine: Address::Unix("/x".into()),
            project: project.into(),
            owner: owner(Path::new("/out/lab")),
            block: [10, 1, 2],
            publish_on: None,
        };
        assert_eq!(container(&placement("lab"), "lab", "zoo"), "zoo");
        assert_eq!(container(&placement("mine"), "lab", "zoo"), "mine-zoo");
        assert_eq!(container(&placement("lab"), "lab", "a"), "lab-a");
        assert_eq!(volume(&placement("lab"), "zoo-data"), "lab_zoo-data");
        assert!(placement("lab").owner.ends_with(":/out/lab"));
    }
}
