//! Attaches to clusters that labrun did not start, such as a student's compose project. This module finds the cluster,
//! describes it and maps it to a lab's nodes. It does not change the cluster.
//!
//! Like any deployment, an attached cluster has a folder with a state file (`output/NAME/deployment.json`), so that
//! `report`, `status`, `sql` and `heal` work later. `labrun destroy` removes only this folder.

mod added_statistics;
mod client;
mod cluster;
mod compose;
mod containers;
pub mod endpoints;
mod error;
mod files;
mod find;
mod leave;
mod mapping;
mod mismatch;
mod part_files;
mod plain;
mod processes;
mod proxy;
mod public_files;
mod service_files;
mod services;
mod source;
mod store;
mod timing;

use std::path::{Path, PathBuf};

use jiff::Timestamp;

pub use added_statistics::{ChangedFile, configurations_with_statistics};
pub use compose::NOWHERE;
pub use endpoints::{EndpointsFile, is_endpoints_file, parse, reach_etcd, reach_rest};
pub use error::AttachError;
pub use find::{
    Counterpart, Counterparts, Doubt, LABEL_PREFIX, MappingProblem, Survey, check_labels, survey, with_ports,
    with_remedy,
};
pub use labrun_engine::project::REPLICA_OF;
pub use leave::{Before, before, tidy};
pub use mapping::{Interpreter, Mapping};
pub use mismatch::Mismatch;
pub use source::Source;

use cluster::Cluster;
use labrun_deploy::deployment::STATE_FORMAT;
use labrun_deploy::{AttachedPlacement, BackendKind, Deployment, Lock, Options, Phase, Placement, state};
use labrun_engine::{Address, Engine};
use labrun_lab::kinds::Probe;
use labrun_lab::model::{Text, Topology};
use labrun_lab::{Loaded, with_topology};
use labrun_operation::file_error::FileAct;
use labrun_topology::{NodePlan, Plan, Timing};

/// The description of a drill's cluster, in the folder of its deployment.
const ENDPOINTS_FILE: &str = "drill-endpoints.yaml";

/// A cluster that can be verified.
#[derive(Debug)]
pub struct Attachment {
    /// The cluster as a deployment.
    pub deployment: Deployment,
    /// The lab, with the names of the cluster's nodes.
    pub loaded: Loaded,
    /// What contradicts the file of endpoints or the lab. Checks that do not depend on it can still run.
    pub mismatch: Option<Mismatch>,
    /// Pairs of nodes: the lab's and the cluster's.
    pub mapping: Mapping,
    /// The nodes that were found by what their containers do.
    pub counterparts: Counterparts,
    /// Translates the node names in another or edited lab.
    pub interpreter: Interpreter,
    /// Notes about the cluster.
    pub notes: Vec<Text>,
    /// Whether a container runs, but not yet its server, whose settings can therefore still change.
    pub is_starting: bool,
    /// The deployment's lock.
    pub lock: Lock,
}

/// The default name of the cluster's deployment.
pub async fn name_of(source: &Source) -> Result<String, AttachError> {
    Ok(match source {
        Source::Endpoints(path) => endpoints::read(path, &cluster::empty_topology())?.name,
        Source::Docker(project) => compose::name(project),
        Source::Compose(dir) => {
            let engine = Engine::connect(&Address::from_env()?).await?;
            compose::name(&containers::project_in(&engine, dir).await?)
        }
    })
}

/// Finds and describes a cluster, maps it to the lab, and writes the state of its deployment `name`. `command` is shown
/// to other commands that find the deployment locked.
pub async fn attach(
    source: &Source,
    loaded: &Loaded,
    output: &Path,
    name: &str,
    command: &str,
) -> Result<Attachment, AttachError> {
    let cluster = find(source, None, &loaded.lab.file.topology).await?;
    attach_to(cluster, source, loaded, output, name, command).await
}

/// The same for the copy of a graded project, in which services can lack their containers. `order` is one of the
/// [orders](Counterparts::orders) of containers that cannot be told apart.
pub async fn attach_in_order(
    source: &Source,
    order: usize,
    loaded: &Loaded,
    output: &Path,
    name: &str,
    command: &str,
) -> Result<Attachment, AttachError> {
    let cluster = find(source, Some(order), &loaded.lab.file.topology).await?;
    attach_to(cluster, source, loaded, output, name, command).await
}

async fn attach_to(
    mut cluster: Cluster,
    source: &Source,
    loaded: &Loaded,
    output: &Path,
    name: &str,
    command: &str,
) -> Result<Attachment, AttachError> {
    // In a student's project, the same findings are mistakes, which the checks report.
    let mismatch = match source {
        Source::Endpoints(_) => mismatch::check(&cluster, Some(loaded)).await.err(),
        _ => None,
    };
    let interpreter = Interpreter::of(&cluster);
    let (own, mut mapping) = interpreter.interpret(loaded)?;
    let (dir, lock) = take_folder(output, name, command)?;
    client::start_all(&mut cluster, loaded, &own, &dir).await?;
    let counterparts = cluster.counterparts.clone();
    mapping.retain(|(name, _)| !cluster.topology.service_nodes().any(|(own, node)| own == name && node.client));
    for (name, shown) in &mut mapping {
        if let Some(found) = counterparts.nodes.iter().find(|found| found.node == *name) {
            *shown = with_ports(&found.service, &found.ports);
        }
    }
    let timing = timing::read(&own, &cluster).await;
    let (notes, is_starting) = (cluster.notes.clone(), cluster.is_starting);

    let deployment = deployment(name.to_owned(), dir, source, loaded, cluster, timing);
    state::write(&deployment)?;
    Ok(Attachment { deployment, loaded: own, mismatch, mapping, counterparts, interpreter, notes, is_starting, lock })
}

/// Attaches for a drill: the cluster's topology replaces the lab's, and no password is written to the disk. Relative paths in
/// `file` start at `base`.
pub async fn attach_endpoints(
    file: &EndpointsFile,
    base: &Path,
    loaded: &Loaded,
    output: &Path,
    name: &str,
    command: &str,
) -> Result<Attachment, AttachError> {
    let mut cluster = endpoints::describe(file, base, name, &loaded.lab.file.topology)
        .map_err(|why| AttachError::BadAccess { why })?;
    cluster.reach.is_drill = true;
    mismatch::check(&cluster, None).await?;
    let (dir, lock) = take_folder(output, name, command)?;
    let path = dir.join(ENDPOINTS_FILE);
    std::fs::write(&path, file.with_absolute_paths(base).to_yaml())
        .map_err(labrun_deploy::DeployError::io(FileAct::Write, &path))?;
    let mut own = loaded.clone();
    with_topology(&mut own, cluster.topology.clone());
    let (interpreter, notes) = (Interpreter::of(&cluster), cluster.notes.clone());
    let timing = timing::read(&own, &cluster).await;
    let mut deployment = deployment(name.to_owned(), dir, &Source::Endpoints(path), loaded, cluster, timing);
    deployment.mask_passwords();
    state::write(&deployment)?;
    Ok(Attachment {
        deployment,
        loaded: own,
        mismatch: None,
        mapping: Mapping::new(),
        counterparts: Counterparts::default(),
        interpreter,
        notes,
        is_starting: false,
        lock,
    })
}

/// Creates and locks the folder of an attached deployment.
fn take_folder(output: &Path, name: &str, command: &str) -> Result<(PathBuf, Lock), AttachError> {
    let dir = state::dir_of(output, name)?;
    let created = labrun_operation::output_folder::create(output).and_then(|()| std::fs::create_dir_all(&dir));
    created.map_err(labrun_deploy::DeployError::io(FileAct::Create, &dir))?;
    let lock = Lock::take(&dir, command)?;
    if state::read(&dir)?.is_some_and(|there| there.kind() != BackendKind::Attached) {
        return Err(AttachError::NotAttached { name: name.to_owned() });
    }
    Ok((dir, lock))
}

async fn find(source: &Source, order_in_copy: Option<usize>, lab: &Topology) -> Result<Cluster, AttachError> {
    match source {
        Source::Endpoints(path) => endpoints::read(path, lab),
        Source::Compose(dir) => {
            let engine = Engine::connect(&Address::from_env()?).await?;
            let project = containers::project_in(&engine, dir).await?;
            let found = containers::of_project(&engine, &project).await?;
            compose::understand(&engine, &found, Some(dir), lab).await
        }
        Source::Docker(project) => {
            let engine = Engine::connect(&Address::from_env()?).await?;
            let (order, is_copy) = (order_in_copy.unwrap_or(0), order_in_copy.is_some());
            let found = containers::Containers { order, is_copy, ..containers::of_project(&engine, project).await? };
            // The project may have been started from a folder on another machine.
            let folder = found.folder.as_ref().filter(|_| engine.address().is_here()).map(PathBuf::from);
            compose::understand(&engine, &found, folder.as_deref(), lab).await
        }
    }
}

fn deployment(
    name: String,
    dir: PathBuf,
    source: &Source,
    loaded: &Loaded,
    cluster: Cluster,
    timing: Timing,
) -> Deployment {
    let planned = |member: &cluster::Member| {
        let found = cluster.counterparts.nodes.iter().find(|found| found.node == member.name);
        let server = cluster.topology.postgres_nodes().find(|(name, _)| found.is_some() && *name == member.name);
        NodePlan {
            ready: server.map(|_| Probe::Sql).or_else(|| services::probe(loaded, &member.name)),
            cluster: server.map(|(_, server)| server.plain_cluster().to_owned()),
            compose_service: found.map(|found| found.service.clone()),
            ..member.planned()
        }
    };
    let plan = Plan {
        compose: None,
        topology: None,
        deployment: name.clone(),
        lab: loaded.lab.file.name.clone(),
        scope: cluster.scope,
        namespace: cluster.namespace,
        credentials: cluster.credentials,
        timing,
        nodes: cluster.nodes.iter().map(planned).collect(),
        waves: vec![cluster.nodes.iter().map(|node| node.name.clone()).collect()],
        project: cluster.project,
        has_builtin_proxy_files: false,
        images: Vec::new(),
        certificates: Default::default(),
        new_bin_dir: None,
        roles: labrun_topology::RolesPlan::of(&loaded.lab.file),
        clients: loaded.lab.file.topology.client_names(),
        secrets: services::secrets(loaded, &cluster.nodes, &cluster.private.secrets),
        ignored_files: cluster.private.ignored,
    };
    Deployment {
        edits: Default::default(),
        format: STATE_FORMAT.to_owned(),
        name,
        dir,
        lab_source: std::path::absolute(&loaded.source)
            .ok()
            .filter(|path| path.exists())
            .map_or_else(|| loaded.source.clone(), |path| path.display().to_string()),
        lab_sha256: loaded.sha256.clone(),
        phase: Phase::Ready,
        created: Timestamp::now().to_string(),
        ready_after_ms: None,
        plan,
        nodes: cluster.nodes.iter().map(cluster::Member::deployed).collect(),
        options: Options { backend: BackendKind::Attached, ..Options::default() },
        placement: Placement::Attached(Box::new(AttachedPlacement {
            source: source.absolute().to_string(),
            control: cluster.control,
            page: cluster.page,
            folder: cluster.folder,
            reach: cluster.reach,
            copy: None,
        })),
    }
}
