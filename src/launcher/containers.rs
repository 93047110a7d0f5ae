//! The containers that outlast a command. Each describes itself in a label, so that a plan knows them from `docker ps`.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::computer::User;
use crate::equipment::Equipment;
use crate::word;

/// The label with a container's [`Role`].
pub const LABEL: &str = "org.labrun.launcher";
/// The format of `docker ps`. The scripts `labrun` and `labrun.cmd` use it too.
pub const LIST_FORMAT: &str = "container {{.Names}} {{.State}} {{.Labels}}";

/// The container in which a deployment's nodes and commands run. Its volume has the same name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keeper {
    /// The deployment's folder.
    pub dir: PathBuf,
    /// The mounted folders.
    pub folders: Vec<PathBuf>,
    /// What else it has.
    pub equipment: Equipment,
    /// Who runs the commands.
    pub user: User,
    /// Whether root runs them for that user, so that the nodes can run as somebody else.
    #[serde(default)]
    pub is_root_for_user: bool,
    /// The digest of the sources of its image.
    pub image_id: String,
}

/// A port of the computer that leads to a loopback address in a keeper.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Port {
    /// Its address on the computer.
    pub outside: SocketAddr,
    /// Its address in the keeper.
    pub inside: SocketAddr,
    /// The node that publishes it; `None` for the live page.
    pub node: Option<String>,
}

impl Port {
    /// A port that a node publishes. It has the same number on both sides.
    pub fn published(node: &str, number: u16) -> Port {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, number));
        Port { outside: address, inside: address, node: Some(node.to_owned()) }
    }
}

/// What a container is for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Role {
    /// It keeps a deployment.
    Keeper(Keeper),
    /// It publishes ports of a keeper. Docker cannot add a port to a container, and a new keeper would restart all nodes.
    Relay {
        /// The keeper's name.
        keeper: String,
        /// The ports.
        ports: Vec<Port>,
    },
}

/// Whether a container runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// It runs.
    Running,
    /// Docker has frozen it.
    Paused,
    /// It has ended, or has never started.
    Stopped,
}

/// One of the launcher's containers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Container {
    /// Its name.
    pub name: String,
    /// Whether it runs.
    pub state: State,
    /// What it is for.
    pub role: Role,
}

impl Container {
    /// Reads a line of `docker ps` in [`LIST_FORMAT`].
    pub fn parse(line: &str) -> Option<Container> {
        let mut fields = line.strip_prefix("container ")?.splitn(3, ' ');
        let name = fields.next()?.to_owned();
        // Podman 4 prints a phrase, such as `Up 3 seconds ago`.
        let state = match fields.next()? {
            "running" | "Up" => State::Running,
            "paused" | "Paused" => State::Paused,
            _ => State::Stopped,
        };
        // Docker prints `a=1,b=2`, and Podman `map[a:1 b:2]`.
        let mut labels = fields.next()?.trim_end().split([',', ' ', '[', ']']);
        let value = labels.find_map(|label| label.strip_prefix(LABEL)?.strip_prefix(['=', ':']))?;
        Some(Container { name, state, role: word::decode(value)? })
    }

    /// Its description, if it is a keeper.
    pub fn keeper(&self) -> Option<&Keeper> {
        match &self.role {
            Role::Keeper(keeper) => Some(keeper),
            Role::Relay { .. } => None,
        }
    }

    /// Its ports, if it is a relay of the keeper with this name.
    pub fn ports_for(&self, name: &str) -> Option<&[Port]> {
        match &self.role {
            Role::Relay { keeper, ports } if keeper == name => Some(ports),
            _ => None,
        }
    }
}

/// The name of the keeper and of the volume for the deployment that was made in `dir`.
pub fn keeper_name(dir: &Path) -> String {
    let name: String =
        labrun_deploy::state::name_of(dir).chars().filter(|c| c.is_ascii_alphanumeric() || *c == '-').collect();
    format!("labrun-{name}-{}", &word::digest(dir.as_os_str().as_encoded_bytes())[..8])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_role_is_found_among_the_labels_of_docker_desktop() {
        let role = Role::Relay { keeper: "k".to_owned(), ports: Vec::new() };
        let labels =
            format!(r"desktop.docker.io/binds/0/Source=C:\a, b,{LABEL}-version=1,{LABEL}={}", word::encode(&role));
        let found = Container::parse(&format!("container k-ports exited {labels}\r"));
        assert_eq!(found, Some(Container { name: "k-ports".to_owned(), state: State::Stopped, role }));
        assert_eq!(Container::parse("docker: Error response from daemon"), None);
    }

    #[test]
    fn the_role_is_found_among_the_labels_of_podman() {
        let role = Role::Relay { keeper: "k".to_owned(), ports: Vec::new() };
        let line = format!("container k Up 3 seconds ago map[{LABEL}:{} {LABEL}-version:1]", word::encode(&role));
        assert_eq!(Container::parse(&line), Some(Container { name: "k".to_owned(), state: State::Running, role }));
    }

    #[test]
    fn the_scripts_list_the_containers_in_this_format() {
        for script in [include_str!("../../labrun"), include_str!("../../labrun.cmd")] {
            assert!(script.contains(LIST_FORMAT) && script.replace('"', "").contains(&format!("label={LABEL} ")));
        }
    }
}
