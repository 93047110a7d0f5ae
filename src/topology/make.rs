//! Creates the plan: a pure function of a valid lab and of this machine's properties.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use serde_json::Value;

use super::{
    ComposePlan, ConfigFile, EntryPoint, ImagePlan, NodePlan, Plan, PlanError, Publish, containers, project, timing,
};
use crate::lab::kinds::{AGENT_PATH, LocalFolders, NodeNumbers, Purpose, Site, postgres};
use crate::lab::model::{HaproxyNode, LabFile, Node, Topology};
use crate::lab::order::waves;
use crate::lab::{self, Code, Loaded, settings};

/// What a plan depends on besides the lab.
#[derive(Debug, Clone)]
pub struct PlanOptions {
    /// The deployment's name.
    pub deployment: String,
    /// The address block, `a.b.c.0`: see [`super::node_address`].
    pub block: Ipv4Addr,
    /// Where nodes run.
    pub place: PlanPlace,
    /// A number to add to every published port.
    pub port_offset: u16,
    /// Whether ports are published at all.
    pub publish: bool,
}

/// Where the nodes run.
#[derive(Debug, Clone)]
pub enum PlanPlace {
    /// As local processes.
    Local {
        /// The folder that contains a folder for every node. The path must be absolute, without spaces or control
        /// characters.
        nodes_dir: PathBuf,
        /// The folder of PostgreSQL's programs.
        postgres_bin: PathBuf,
        /// The same for the new version. Only labs with `upgrade` use it.
        new_postgres_bin: PathBuf,
    },
    /// In containers.
    Docker,
}

/// The error if the lab cannot become a compose project.
pub fn check_exportable(loaded: &Loaded) -> Result<(), PlanError> {
    let topology = &loaded.lab.file.topology;
    if topology.compose.is_some() {
        return Err(PlanError::NeedsLabrun { key: "compose" });
    }
    if topology.moving_name().is_some() {
        return Err(PlanError::NeedsLabrun { key: "kind: dns" });
    }
    check_runnable(loaded)
}

/// The error if labrun cannot start all nodes of the lab itself.
pub fn check_runnable(loaded: &Loaded) -> Result<(), PlanError> {
    let topology = &loaded.lab.file.topology;
    let services = topology.service_nodes().filter(|(_, node)| node.has_only_ports() && topology.compose.is_none());
    let nodes = lab::diagnostic::listed(services.map(|(name, _)| name));
    if nodes.is_empty() { Ok(()) } else { Err(PlanError::OnlyPorts { nodes, lab: loaded.source.clone() }) }
}

/// A plan with arbitrary paths and addresses, for purposes that do not depend on them.
pub fn sketch(loaded: &Loaded, port_offset: u16, place: PlanPlace) -> Result<Plan, PlanError> {
    let options = PlanOptions {
        deployment: loaded.lab.file.name.clone(),
        block: Ipv4Addr::new(127, 0, 0, 0),
        place,
        port_offset,
        publish: true,
    };
    plan(loaded, &options)
}

/// Creates the plan of a lab, including its compose project.
pub fn plan(loaded: &Loaded, options: &PlanOptions) -> Result<Plan, PlanError> {
    plan_keeping(loaded, options, &[])
}

/// The same for an edited lab. The `existing` nodes keep their addresses and paths, and no new node gets these.
pub fn plan_keeping(loaded: &Loaded, options: &PlanOptions, existing: &[NodePlan]) -> Result<Plan, PlanError> {
    let lab = &loaded.lab.file;
    let fits = |c: char| !c.is_control() && !matches!(c, '"' | '\'' | '\\');
    if let PlanPlace::Local { nodes_dir, .. } = &options.place
        && !nodes_dir.to_str().is_some_and(|dir| dir.chars().all(fits))
    {
        return Err(PlanError::Folder { dir: nodes_dir.clone() });
    }
    let new_site = || Site::new(lab, &loaded.library, options.block);
    let (site, mut images) = (new_site().keeping(numbers(existing)), Vec::new());
    let nodes = site.nodes().map(|(name, node)| node_plan(&site, name, node, options, &mut images));
    let mut nodes = nodes.collect::<Result<Vec<_>, PlanError>>()?;
    let mut is_first = true;
    for (plan, node) in nodes.iter_mut().zip(lab.topology.nodes.values()) {
        if let Node::Haproxy(node) = node {
            plan.entry_points = entry_points(lab, node, std::mem::take(&mut is_first));
        }
    }
    let needs: Vec<_> = site.nodes().map(|(name, node)| (name, node.needs())).collect();
    let waves = waves(&needs).map_err(|circle| PlanError::Circle { circle: circle.join(" -> ") })?;
    let (scope, namespace) = cluster_names(lab);
    let folders = match &options.place {
        PlanPlace::Local { nodes_dir, postgres_bin, new_postgres_bin } => {
            Some(LocalFolders { nodes: nodes_dir, postgres_bin, new_postgres_bin })
        }
        PlanPlace::Docker => None,
    };
    // The lab's parts name these files by the order of its nodes.
    let project = match lab.topology.compose {
        None => project::files(&new_site(), Purpose::Report)?,
        Some(_) => Vec::new(),
    };
    Ok(Plan {
        roles: super::RolesPlan::of(lab),
        compose: ComposePlan::of(loaded),
        clients: lab.topology.client_names(),
        secrets: super::secrets::with_project(&site, folders, &project),
        ignored_files: Vec::new(),
        deployment: options.deployment.clone(),
        lab: lab.name.clone(),
        scope,
        namespace,
        credentials: postgres::credentials(&lab.topology),
        timing: timing(lab),
        nodes,
        waves: waves.into_iter().map(|wave| wave.into_iter().map(str::to_owned).collect()).collect(),
        project,
        has_builtin_proxy_files: has_builtin_proxy_template(loaded),
        topology: serde_json::to_value(&lab.topology).ok(),
        images,
        certificates: lab.topology.certificates.clone().into_iter().collect(),
        new_bin_dir: lab.topology.upgrade.map(|upgrade| match &options.place {
            PlanPlace::Local { new_postgres_bin, .. } => new_postgres_bin.display().to_string(),
            PlanPlace::Docker => postgres::bin_dir(upgrade.to),
        }),
    })
}

fn has_builtin_proxy_template(loaded: &Loaded) -> bool {
    const TEMPLATE: &str = "templates/config/haproxy.cfg.j2";
    let used = loaded.library.file(TEMPLATE).ok().flatten();
    used.is_some_and(|used| lab::library::builtin(TEMPLATE).is_some_and(|builtin| used.text == builtin))
}

fn numbers(nodes: &[NodePlan]) -> NodeNumbers {
    let first = super::node_address(Ipv4Addr::UNSPECIFIED, 0).octets()[3];
    let of_address = |node: &NodePlan| (node.name.clone(), usize::from(node.address.octets()[3].saturating_sub(first)));
    let of_file = |node: &NodePlan| {
        let number = node.config()?.path.strip_prefix("postgres")?.strip_suffix(".yml")?;
        Some((node.name.clone(), number.parse().ok()?))
    };
    NodeNumbers {
        addresses: nodes.iter().map(of_address).collect(),
        postgres: nodes.iter().filter_map(of_file).collect(),
    }
}

/// The files of the compose project with everything that the lab has. With `route: store`, HAProxy or PgBouncer needs the file
/// [`super::AGENT_FILE`] beside them.
pub fn whole_project(loaded: &Loaded) -> Result<Vec<ConfigFile>, PlanError> {
    project::files(&Site::new(&loaded.lab.file, &loaded.library, Ipv4Addr::UNSPECIFIED), Purpose::Export)
}

/// Whether the project contains HAProxy or PgBouncer with labrun-agent beside it.
pub fn uses_agent(project: &[ConfigFile]) -> bool {
    project.iter().any(|file| file.content.contains(AGENT_PATH))
}

/// The ports on which a node listens at its own address.
pub fn node_ports(topology: &Topology, name: &str) -> Vec<u16> {
    let peers = topology.nodes.get(name).map(|node| node.described().peer_ports(topology, name)).unwrap_or_default();
    topology.ports_of(name).into_iter().map(|port| port.number).chain(peers).collect()
}

fn node_plan(
    site: &Site<'_>,
    name: &str,
    node: &Node,
    options: &PlanOptions,
    images: &mut Vec<ImagePlan>,
) -> Result<NodePlan, PlanError> {
    let described = node.described();
    let mut plan = NodePlan {
        publish: if options.publish { shifted(site, name, options.port_offset)? } else { Vec::new() },
        needs: node.needs().to_vec(),
        stop_signal: described.stop_signal().map(str::to_owned),
        cluster: other_cluster(site, node),
        store: lab::stores::separate(site.topology(), name).into_iter().flatten().map(str::to_owned).collect(),
        place: site.topology().place_of(name),
        disk_mib: disk_mib(site, node),
        starts_empty: matches!(node, Node::Postgres(node) if node.empty),
        ..NodePlan::new(name, site.ip(name), described.service(site.topology(), name))
    };
    match &options.place {
        PlanPlace::Local { nodes_dir, postgres_bin, new_postgres_bin } => {
            let folders = LocalFolders { nodes: nodes_dir, postgres_bin, new_postgres_bin };
            let (process, files) = described.local(site, name, folders)?;
            (plan.process, plan.files, plan.ready) =
                (Some(process), files, described.ready(site, name, Some(folders))?);
            if let Node::Service(service) = node {
                plan.large_files = service.large_files(site);
            }
        }
        PlanPlace::Docker if site.topology().is_from_compose(node) => {
            // Of a PostgreSQL node's image, only the agent's configuration is needed.
            plan.files = described.container(site, name, Purpose::Backend)?.build.map_or_default(|build| build.files);
            plan.ready = described.ready(site, name, None)?;
        }
        PlanPlace::Docker => {
            let (files, container) = containers::plan(described.container(site, name, Purpose::Backend)?, images);
            if let Node::Service(service) = node {
                plan.large_files = service.large_files_in_project(site, name);
                if let Some(image) = images.iter_mut().find(|image| image.name == container.image) {
                    image.large_files.clone_from(&plan.large_files);
                }
            }
            (plan.container, plan.files, plan.ready) = (Some(container), files, described.ready(site, name, None)?);
        }
    }
    Ok(plan)
}

/// The size of a PostgreSQL node's disk, if it is limited.
fn disk_mib(site: &Site<'_>, node: &Node) -> Option<u32> {
    match node {
        Node::Postgres(node) => settings::disk(site.defaults(), node).map(|disk| disk.0),
        _ => None,
    }
}

/// The `scope` of a PostgreSQL node, if it is not that of the lab's first one.
fn other_cluster(site: &Site<'_>, node: &Node) -> Option<String> {
    let scope_of = |node: &Node| match node {
        Node::Postgres(node) => lab::clusters::of_node(site.topology(), node),
        _ => None,
    };
    scope_of(node).filter(|own| site.nodes().find_map(|(_, node)| scope_of(node)).is_some_and(|first| first != *own))
}

/// The entry points of an HAProxy node. That of the lab's first one must lead to the leader, unless the lab says that it
/// does not.
fn entry_points(lab: &LabFile, node: &HaproxyNode, is_first: bool) -> Vec<EntryPoint> {
    let is_accepted = lab.accept_warnings.contains(&Code::ProxyCheck.to_string());
    let points = lab::entry_points::entry_points(&lab.topology, node);
    if let [only] = &points[..]
        && !only.has_role
        && !(is_first && (is_accepted || only.is_relay(&lab.topology)))
    {
        return Vec::new();
    }
    let points = points.into_iter().map(|point| {
        let is_meant = !point.is_main() || point.has_role || is_accepted;
        let selects = match is_meant {
            _ if point.is_relay(&lab.topology) => None,
            true => point.selects(),
            false => Some("/"),
        };
        EntryPoint { selects: selects.map(str::to_owned), name: point.name, port: point.port }
    });
    points.collect()
}

fn shifted(site: &Site<'_>, name: &str, offset: u16) -> Result<Vec<Publish>, PlanError> {
    let shift = |port: Publish| {
        let host_port = port.host_port.checked_add(offset).ok_or_else(|| PlanError::NoSuchPort {
            node: name.to_owned(),
            port: u32::from(port.host_port) + u32::from(offset),
        })?;
        Ok(Publish { host_port, ..port })
    };
    project::publish(site, name).into_iter().map(shift).collect()
}

/// Patroni's scope, and its namespace without leading and trailing slashes (default: `service`, as in Patroni).
fn cluster_names(lab: &LabFile) -> (String, String) {
    let fragment = settings::of_cluster(&lab.topology);
    let text = |key: &str| fragment.get(key).and_then(Value::as_str).map(str::to_owned);
    let first = lab.topology.postgres_nodes().next();
    let namespace = text("namespace").map(|namespace| namespace.trim_matches('/').to_owned());
    (
        first.and_then(|(_, node)| lab::clusters::of_node(&lab.topology, node)).unwrap_or_else(|| lab.name.clone()),
        namespace.filter(|namespace| !namespace.is_empty()).unwrap_or_else(|| "service".to_owned()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const LAB: &str = include_str!("../../tests/deploy/labs/two-stores/lab.yaml");

    fn local() -> PlanPlace {
        PlanPlace::Local { nodes_dir: "/n".into(), postgres_bin: "/b".into(), new_postgres_bin: "/b".into() }
    }

    #[test]
    fn the_servers_of_separate_stores_do_not_know_each_other() {
        for text in [LAB.to_owned(), LAB.replace("etcd3", "zookeeper").replace("kind: etcd", "kind: zookeeper")] {
            for place in [local(), PlanPlace::Docker] {
                let plan = sketch(&labrun_lab::load_text("two", &text).unwrap(), 0, place).unwrap();
                for (own, other) in [(&plan.nodes[0], &plan.nodes[1]), (&plan.nodes[1], &plan.nodes[0])] {
                    let all = serde_json::to_string(own).unwrap();
                    assert!(!all.contains(&other.name) && !all.contains(&other.address.to_string()), "{all}");
                    assert_eq!(own.store, [own.name.as_str()]);
                }
            }
        }
    }

    #[test]
    fn settings_name_the_folder_of_certificates_on_each_backend() {
        let text = LAB.replace("preset: ha", "certificates: {server: {days: 1}}").replace(
            "{kind: postgres}",
            "{kind: postgres, patroni: {ctl: {cacert: '{{ node.certificates }}/ca.crt'}}}",
        );
        for (place, folder) in [(local(), "/n/a2"), (PlanPlace::Docker, "")] {
            let plan = sketch(&labrun_lab::load_text("two", &text).unwrap(), 0, place).unwrap();
            let config = &plan.nodes[3].config().unwrap().content;
            assert!(config.contains(&format!("cacert: {folder}/certificates/ca.crt")), "{config}");
        }
    }
}
