//! The container of a lab's client in a project that labrun did not start. It shares only the networks with the project, and
//! opens no port, so the project cannot see its files or the commands of the checks.

use std::collections::{BTreeSet, HashMap};
use std::net::Ipv4Addr;
use std::path::Path;

use bollard::models::{ContainerCreateBody, HostConfig, HostConfigLogConfig, NetworkConnectRequest};
use bollard::query_parameters::CreateContainerOptionsBuilder;

use super::build::{self, Recipe};
use super::files::{ROOT, put};
use super::{context, image, inherited, names};
use crate::{DeployError, Progress};
use labrun_engine::Engine;
use labrun_lab::{kinds, text};
use labrun_topology::{ConfigFile, ContainerPlan, ImagePlan};

/// The most memory of a container in a graded project, in bytes.
pub const MEMORY: i64 = 1 << 30;
/// The same for processors.
pub const PROCESSORS: i64 = 1;
/// The same for processes.
pub const PROCESSES: i64 = 512;
/// The same for the log.
pub const LOG_SIZE: &str = "20m";

/// A client to start.
#[derive(Debug)]
pub struct Client {
    /// Its name in the lab.
    pub name: String,
    /// Its container.
    pub plan: ContainerPlan,
    /// The files that `plan` names.
    pub files: Vec<ConfigFile>,
    /// Its image, if labrun builds it.
    pub image: Option<ImagePlan>,
    /// The addresses for the names of the nodes.
    pub hosts: Vec<(String, Ipv4Addr)>,
    /// The containers whose networks it joins.
    pub neighbours: BTreeSet<String>,
}

pub(crate) struct Quiet;

impl Progress for Quiet {
    fn stage(&self, _: &str) {}
    fn waiting(&self, _: &str) {}
}

/// Starts it for the deployment in `dir`, in place of an earlier one. Returns its container and its address.
pub async fn start(engine: &Engine, client: &Client, dir: &Path) -> Result<(String, Option<Ipv4Addr>), DeployError> {
    let owner = names::owner(dir);
    let name = format!("labrun-{}-{}", client.name, &image::digest(&[owner.as_bytes()])[..12]);
    let (mut labels, mut networks) = (HashMap::from([(names::OWNER.to_owned(), owner)]), BTreeSet::new());
    for neighbour in &client.neighbours {
        let found = engine.container(neighbour).inspect().await?;
        networks.extend(found.network_settings.and_then(|it| it.networks).unwrap_or_default().into_keys());
        // With this label, it is removed with a graded project even if labrun was killed.
        labels.extend(found.config.and_then(|config| config.labels?.remove_entry(names::PROJECT)));
    }
    networks.remove("none");
    let first = networks.pop_first().unwrap_or_else(|| "none".to_owned());
    let body = body(client, provide_image(engine, client).await?, first, labels);
    inherited::remove(engine, &name).await?;
    let (docker, failed) = (engine.docker(), || engine.failed(text!("создать {name}", "create {name}")));
    let options = CreateContainerOptionsBuilder::new().name(&name).build();
    docker.create_container(Some(options), body).await.map_err(failed())?;
    for network in &networks {
        let request = NetworkConnectRequest { container: name.clone(), ..Default::default() };
        docker.connect_network(network, request).await.map_err(failed())?;
    }
    let container = engine.container(&name);
    let files = client.plan.files.iter().zip(&client.files);
    let files = files.map(|((_, at), file)| (&**at, file.content.as_bytes(), kinds::mode(&file.content, file.secret)));
    let files = Vec::from_iter(files);
    put(&container, &files, container.owner(kinds::service::FOLDER).await.unwrap_or(ROOT)).await?;
    container.start().await?;
    let joined = container.inspect().await?.network_settings.and_then(|it| it.networks).unwrap_or_default();
    let address = joined.into_values().filter_map(|network| network.ip_address?.parse().ok()).min();
    Ok((name, address))
}

/// A built image is named after its sources, and stays for the next project.
async fn provide_image(engine: &Engine, client: &Client) -> Result<String, DeployError> {
    static BUILDING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let _alone = BUILDING.lock().await;
    let base = client.image.as_ref().map_or(&client.plan.image, |plan| &plan.base);
    if !base.is_empty() {
        image::fetch(engine, base, &Quiet).await?;
    }
    let Some(plan) = &client.image else { return Ok(labrun_images::name_in_engine(engine, base).await?) };
    let found = image::inspect_base(engine, base).await?;
    let (context, args) = context::pack(engine, plan, &found, None).await?;
    let tag = format!("labrun-client:{}", &image::digest(&[found.id.unwrap_or_default().as_bytes(), &context])[..12]);
    if image::id(engine, &tag).await?.is_none() {
        let labels = Default::default();
        let recipe = Recipe { tag: &tag, dockerfile: "Dockerfile", labels, args, context, agent: None };
        build::run(engine, recipe, &mut |_| ()).await?;
    }
    Ok(tag)
}

fn body(client: &Client, image: String, network: String, labels: names::Labels) -> ContainerCreateBody {
    let (plan, some) = (&client.plan, |words: &Vec<String>| (!words.is_empty()).then(|| words.clone()));
    let log = HashMap::from([("max-size".to_owned(), LOG_SIZE.to_owned())]);
    let host = HostConfig {
        network_mode: Some(network),
        extra_hosts: Some(client.hosts.iter().map(|(name, address)| format!("{name}:{address}")).collect()),
        // In an isolated network, nothing answers a lookup of a stopped container.
        dns_options: Some(vec!["timeout:1".to_owned(), "attempts:1".to_owned()]),
        dns_search: Some(vec![".".to_owned()]),
        init: Some(true),
        memory: Some(MEMORY),
        memory_swap: Some(MEMORY),
        nano_cpus: Some(PROCESSORS * 1_000_000_000),
        pids_limit: Some(PROCESSES),
        log_config: Some(HostConfigLogConfig { typ: Some("json-file".to_owned()), config: Some(log) }),
        ..Default::default()
    };
    ContainerCreateBody {
        image: Some(image),
        env: Some(plan.environment.clone()),
        cmd: some(&plan.command),
        entrypoint: some(&plan.entrypoint),
        working_dir: plan.working_dir.clone(),
        labels: Some(labels),
        host_config: Some(host),
        ..Default::default()
    }
}
