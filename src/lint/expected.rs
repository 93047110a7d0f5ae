//! What a lab needs of a project: a cluster with Patroni, other services, or both.

use labrun_lab::Lab;
use labrun_lab::model::Topology;

/// What a lab expects of a project.
#[derive(Debug, Clone)]
pub struct Expected {
    /// Whether it must be a cluster with Patroni.
    pub has_patroni: bool,
    /// The lab's names of its other nodes.
    pub services: Vec<String>,
    /// The programs of these.
    pub programs: Vec<String>,
    /// Their ports.
    pub ports: Vec<u16>,
    /// Whether its checks need a synchronous standby.
    pub needs_sync_standby: bool,
}

impl Default for Expected {
    fn default() -> Expected {
        Expected {
            has_patroni: true,
            services: Vec::new(),
            programs: Vec::new(),
            ports: Vec::new(),
            needs_sync_standby: false,
        }
    }
}

impl Expected {
    /// The expectations of a lab's topology and of its first check.
    pub fn for_lab(lab: &Lab) -> Expected {
        let first = lab.parts.iter().flat_map(|part| &part.checks).next();
        let standbys = first.and_then(|check| check.params.get("sync_standbys")?.as_u64());
        Expected { needs_sync_standby: standbys > Some(0), ..Expected::of(&lab.file.topology) }
    }

    /// The expectations of the lab with this topology.
    pub fn of(topology: &Topology) -> Expected {
        let services: Vec<_> = topology.nodes_to_find().map(|(name, _)| name.to_owned()).collect();
        let has_agents = topology.postgres_nodes().next().is_some() && !topology.is_plain();
        let programs = services.iter().flat_map(|name| topology.program_names(name)).collect();
        let ports = services.iter().flat_map(|name| topology.ports_of(name)).map(|port| port.number).collect();
        Expected {
            has_patroni: services.is_empty() || has_agents,
            services,
            programs,
            ports,
            needs_sync_standby: false,
        }
    }
}
