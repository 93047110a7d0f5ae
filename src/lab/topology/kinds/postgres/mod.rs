//! `kind: postgres`: a PostgreSQL server with its HA agent, or without one.

pub mod backups;
pub(crate) mod certificates;
mod container;
pub mod effective;
mod local;
mod patroni;
pub(crate) mod plain;
mod settings;

pub use container::{bin_dir, volume_of};
pub use settings::{AgentKind, Credentials, PostgresDefaults, PostgresNode, PostgresPublish, PostgresUser};

use super::service::NodeFiles;
use super::{
    Container, Kind, Layer, LocalFolders, LocalNode, NodeKind, Port, Probe, Purpose, Service, Site, TemplateError,
};
use crate::expr::types::{Type, field};
use crate::faults::FaultKind;
use crate::topology::Topology;

/// What all PostgreSQL nodes have in common.
pub const KIND: Kind = Kind {
    name: "postgres",
    title: "PostgreSQL",
    layer: Layer::Database,
    ready: || Probe::http("rest", "/health"),
    // A clean shutdown includes a checkpoint.
    stop_limit_s: 30,
    memory_mib: 120,
    // After a run of the reference lab, the larger of its two nodes had 167 MiB in 1,100 files.
    disk: (200, 1_500),
    templates: &[
        ("Dockerfile", container::template_values),
        ("Dockerfile.labrun", container::template_values),
        ("patroni.yml", || Type::record([field("patroni", Type::map(Type::Any), "the node's Patroni configuration")])),
        (plain::SCRIPT, || Type::record([])),
        (backups::CONFIG, backups::template_values),
    ],
    ..Kind::SMALL
};

/// What labrun and the server keep in a node's folder.
pub(crate) const RESERVED: [&str; 9] = [
    "data",
    "certificates",
    "locks",
    "pgpass",
    "server.log",
    "node.conf",
    "pg_hba.conf",
    plain::SCRIPT,
    backups::CONFIG,
];
const IMAGE: &str = "postgres:15";
/// The port of PostgreSQL and of HAProxy's entry point.
pub const SQL_PORT: u16 = 5432;
/// The port of the agents' REST API.
pub const REST_PORT: u16 = 8008;

/// The port of the lab's PostgreSQL nodes. In a compose project, it is that of the replaced service.
pub fn sql_port(topology: &Topology) -> u16 {
    topology.compose.as_ref().and_then(|compose| compose.port).map_or(SQL_PORT, |port| port.get())
}

/// The users of the lab's databases.
pub fn credentials(topology: &Topology) -> Credentials {
    match topology.is_plain() {
        true => plain::credentials(&topology.defaults.postgres),
        false => patroni::credentials(&crate::settings::of_cluster(topology)),
    }
}

impl PostgresNode {
    /// Whether it has no agent.
    pub fn is_plain(&self, topology: &Topology) -> bool {
        crate::settings::agent(&topology.defaults, self) == AgentKind::None
    }

    /// Its cluster, if it has no agent.
    pub fn plain_cluster(&self) -> &str {
        self.cluster.as_deref().unwrap_or("main")
    }

    /// Its name in the cluster. `name` is the node's.
    pub fn member<'a>(&'a self, name: &'a str) -> &'a str {
        self.member.as_deref().unwrap_or(name)
    }

    /// The base image of its container.
    pub fn base_image<'a>(&'a self, topology: &'a Topology) -> &'a str {
        super::image(self, topology, IMAGE)
    }
}

impl NodeKind for PostgresNode {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn needs(&self) -> &[String] {
        &self.needs
    }

    fn images<'a>(&'a self, topology: &'a Topology) -> [Option<&'a str>; 2] {
        [self.image.as_deref(), topology.defaults.postgres.image.as_deref()]
    }

    fn ports(&self, topology: &Topology) -> Vec<Port> {
        let rest = (!self.is_plain(topology)).then(|| Port::new("rest", REST_PORT, self.publish.rest));
        std::iter::once(Port::new("sql", sql_port(topology), self.publish.sql)).chain(rest).collect()
    }

    fn service(&self, topology: &Topology, name: &str) -> Service {
        let (member, agent) = (self.member(name).to_owned(), crate::settings::agent(&topology.defaults, self));
        let rest_port = if self.is_plain(topology) { 0 } else { REST_PORT };
        Service::Postgres { member, agent, sql_port: sql_port(topology), rest_port }
    }

    fn supports(&self, topology: &Topology, fault: FaultKind) -> bool {
        fault != FaultKind::Freeze || !self.is_plain(topology)
    }

    fn local(&self, site: &Site<'_>, name: &str, folders: LocalFolders<'_>) -> Result<LocalNode, TemplateError> {
        let (process, mut files) = local::plan(site, name, self, folders)?;
        files.extend(NodeFiles::new(site, name, &self.files).local(folders)?);
        Ok((process, files))
    }

    fn container(&self, site: &Site<'_>, name: &str, purpose: Purpose) -> Result<Container, TemplateError> {
        let mut container = container::plan(site, name, self, purpose)?;
        let folder = container.working_dir.as_deref().unwrap_or_default();
        container.mounts.extend(NodeFiles::new(site, name, &self.files).mounts(folder)?);
        Ok(container)
    }

    fn secrets(&self, site: &Site<'_>, name: &str, folders: Option<LocalFolders<'_>>) -> Vec<String> {
        NodeFiles::new(site, name, &self.files).secrets(folders)
    }

    fn ready(&self, site: &Site<'_>, _: &str, _: Option<LocalFolders<'_>>) -> Result<Option<Probe>, TemplateError> {
        Ok(self.is_plain(site.topology()).then(|| Probe::Exec(plain::ready())))
    }

    fn project_files(&self, site: &Site<'_>, name: &str) -> Vec<String> {
        let of_server = match self.is_plain(site.topology()) {
            true => plain::project_files(name),
            false => container::project_files(site, name, self),
        };
        [of_server, NodeFiles::new(site, name, &self.files).in_project()].concat()
    }
}

/// The position of a node among the PostgreSQL nodes.
fn position(site: &Site<'_>, name: &str) -> usize {
    site.numbers.postgres.get(name).copied().unwrap_or(0)
}

/// The name of a node's configuration file: `postgres0.yml` for the first one.
pub(crate) fn config_name(site: &Site<'_>, name: &str) -> String {
    format!("postgres{}.yml", position(site, name))
}
