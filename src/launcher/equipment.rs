//! What a container gets besides its folders: rights, the engine, and further packages.

use std::collections::BTreeSet;

use labrun_deploy::local::programs::{Search, requirements};
use labrun_deploy::{Deployment, NodeControl, Placement};
use labrun_lab::kinds::Requirement;
use labrun_topology::Plan;
use serde::{Deserialize, Serialize};

/// The label with the image to which packages were added.
pub const ADDED_TO: &str = "org.labrun.added-to";
/// The newer PostgreSQL for labs with an upgrade. Debian 12 has only one version, so it comes from Debian 13.
const NEWER_POSTGRES: &str = "postgresql-17";

/// What a container may reach. A lab's own programs run only with `Files` and `NetworkFaults`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Access {
    /// The mounted folders.
    #[default]
    Files,
    /// Also the right to create networks and to mount disks, for the nodes of a lab.
    NetworkFaults,
    /// Also the network of the engine's machine, for a cluster that labrun has not started.
    HostNetwork,
    /// Also the engine. The container joins the networks of the projects that it starts.
    Engine,
    /// Also the engine, and the network of its machine.
    EngineAndHostNetwork,
}

impl Access {
    /// Whether the container gets the engine's socket.
    pub fn has_engine(self) -> bool {
        matches!(self, Access::Engine | Access::EngineAndHostNetwork)
    }

    /// Whether the container uses the network of the engine's machine.
    pub fn has_host_network(self) -> bool {
        matches!(self, Access::HostNetwork | Access::EngineAndHostNetwork)
    }

    /// Whether the nodes of a lab can run in the container itself.
    pub fn is_for_local_nodes(self) -> bool {
        matches!(self, Access::Files | Access::NetworkFaults)
    }
}

/// What a container gets besides its folders.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Equipment {
    /// What it may reach.
    pub access: Access,
    /// Debian's packages that the image lacks.
    pub packages: BTreeSet<String>,
}

impl Equipment {
    /// Without further packages.
    pub fn with_access(access: Access) -> Equipment {
        Equipment { access, packages: BTreeSet::new() }
    }

    /// For the nodes of a plan as local processes.
    pub fn for_nodes(plan: &Plan, has_own_network: bool) -> Equipment {
        let access = if has_own_network { Access::NetworkFaults } else { Access::Files };
        Equipment { access, packages: missing_packages(plan) }
    }

    /// For the commands on an existing deployment.
    pub fn for_deployment(deployment: &Deployment) -> Equipment {
        match &deployment.placement {
            Placement::Local(placement) => Equipment::for_nodes(&deployment.plan, placement.is_private()),
            Placement::Docker(_) => Equipment::with_access(Access::EngineAndHostNetwork),
            Placement::Attached(placement) => Equipment::with_access(match placement.control {
                NodeControl::Engine(_) => Access::EngineAndHostNetwork,
                _ => Access::HostNetwork,
            }),
        }
    }

    /// Adds what another lab needs in the same container.
    pub fn add(&mut self, other: Equipment) {
        if other.access == Access::NetworkFaults {
            self.access = other.access;
        }
        self.packages.extend(other.packages);
    }
}

/// The packages that the lab names for the programs that this image lacks.
fn missing_packages(plan: &Plan) -> BTreeSet<String> {
    let search = Search::from_env();
    let mut packages = BTreeSet::new();
    for requirement in requirements(plan) {
        if let Requirement::Program(program) = requirement
            && search.program(program).is_err()
        {
            let named = program.install.strip_prefix("apt-get install ").unwrap_or_default();
            packages.extend(named.split_whitespace().filter(|name| is_package_name(name)).map(str::to_owned));
        }
    }
    if plan.new_bin_dir.is_some() && search.two_versions().is_err() {
        packages.insert(NEWER_POSTGRES.to_owned());
    }
    packages
}

/// A lab is untrusted, and the name becomes part of a command. For apt, a final `-` means removal.
fn is_package_name(name: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    name.starts_with(is_plain) && !name.ends_with('-') && name.chars().all(|c| is_plain(c) || "+-.".contains(c))
}

/// The Dockerfile that adds packages to labrun's image, whose sources have the digest `image_id`.
pub fn dockerfile(image: &str, image_id: &str, packages: &BTreeSet<String>) -> String {
    let install = "DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends";
    let usual = Vec::from_iter(packages.iter().map(String::as_str).filter(|name| *name != NEWER_POSTGRES));

    let mut commands = vec!["apt-get update".to_owned(), format!("{install} {}", usual.join(" "))];
    if packages.contains(NEWER_POSTGRES) {
        commands.extend([
            "sed s/bookworm/trixie/g /etc/apt/sources.list.d/debian.sources >/etc/apt/sources.list.d/trixie.sources"
                .to_owned(),
            "apt-get update".to_owned(),
            format!("{install} {NEWER_POSTGRES}"),
        ]);
    }
    commands.push("apt-get clean && rm -rf /var/lib/apt/lists/*".to_owned());
    format!("FROM {image}\nRUN {}\nLABEL {ADDED_TO}={image_id}\n", commands.join(" && "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_of_packages_reach_apt() {
        assert!(["nginx", "libstdc++6", "python3.11", "redis-server"].into_iter().all(is_package_name));
        assert!(!["-o", "haproxy-", "a;b", "./x.deb", "$(id)", "a=1", ""].into_iter().any(is_package_name));
    }

    #[test]
    fn debian_13_is_used_only_for_the_newer_postgresql() {
        let text = |names: &[&str]| dockerfile("labrun", "1", &names.iter().map(|name| (*name).to_owned()).collect());
        assert!(!text(&["nginx"]).contains("trixie"));
        let both = text(&["nginx", NEWER_POSTGRES]);
        let (before, after) = both.split_once("trixie").unwrap();
        assert!(before.contains("nginx") && !before.contains(NEWER_POSTGRES) && after.contains(NEWER_POSTGRES));
    }
}
