//! Creates the network, volumes and containers of a deployment, unless they already exist with the same settings.

use labrun_lab::on_disk::LargeFile;
use labrun_lab::{Text, localized, text};
use labrun_operation::file_error::FileAct;
use std::collections::HashMap;
use std::net::Ipv4Addr;
use std::path::Path;

use bollard::models::{
    ContainerCreateBody, ContainerStateStatusEnum, EndpointIpamConfig, EndpointSettings, HealthConfig, HostConfig,
    Ipam, IpamConfig, NetworkCreateRequest, NetworkingConfig, PortBinding, PortMap, RestartPolicy,
    RestartPolicyNameEnum, VolumeCreateRequest,
};
use bollard::query_parameters::{CreateContainerOptionsBuilder, InspectNetworkOptions};

use super::addresses::whose;
use super::files::{File, ROOT, put, put_beside};
use super::portable::PortableProgram;
use super::stop_limit;
use super::{DockerError, Resolver, image, inherited, names};
use crate::backends::certificates;
use crate::backends::local::addresses::endpoints;
use crate::{DeployError, DeployedNode, Deployment, DockerPlacement, Progress};
use labrun_engine::{Engine, EngineError};
use labrun_lab::kinds;
use labrun_topology::{ContainerPlan, NodePlan, Plan, Service, volume_of};

const SECOND_NS: i64 = 1_000_000_000;

/// Creates the deployment's network. Its addresses are fixed, so that nodes keep them when they restart. With the copy of a
/// compose project, it has no way out.
pub async fn network(engine: &Engine, placement: &DockerPlacement, plan: &Plan) -> Result<(), DeployError> {
    let name = names::network(placement);
    let found = engine.docker().inspect_network(&name, None::<InspectNetworkOptions>).await;
    match found.map_err(engine.failed(text!("проверить сеть {name}", "inspect the network {name}"))) {
        Ok(there) => return own(text!("сеть", "network"), &name, placement, &there.labels.unwrap_or_default()),
        Err(error) if error.is_missing() => {}
        Err(error) => return Err(error.into()),
    }
    let [a, b, c] = placement.block;
    let subnet = format!("{a}.{b}.{c}.0/24");
    let config = IpamConfig { subnet: Some(subnet.clone()), ..Default::default() };
    let request = NetworkCreateRequest {
        name: name.clone(),
        driver: Some("bridge".to_owned()),
        internal: plan.compose.is_some().then_some(true),
        ipam: Some(Ipam { config: Some(vec![config]), ..Default::default() }),
        labels: Some(names::network_labels(placement)),
        ..Default::default()
    };
    match engine
        .docker()
        .create_network(request)
        .await
        .map_err(engine.failed(text!("создать сеть {name}", "create the network {name}")))
    {
        Ok(_) => Ok(()),
        Err(EngineError::Refused { why, .. })
            if why.en().contains("overlap") || why.en().contains("is already used") =>
        {
            Err(DockerError::SubnetTaken { subnet, why }.into())
        }
        Err(error) => Err(error.into()),
    }
}

/// Creates the volumes of a node.
async fn volumes(
    engine: &Engine,
    placement: &DockerPlacement,
    node: &NodePlan,
    plan: &ContainerPlan,
) -> Result<(), DeployError> {
    for (volume, _) in &plan.volumes {
        let name = names::volume(placement, volume);
        let request = VolumeCreateRequest {
            name: Some(name.clone()),
            labels: Some(names::volume_labels(placement, volume)),
            driver_opts: node.disk_mib.filter(|_| *volume == volume_of(&node.name)).map(limited),
            ..Default::default()
        };
        // An existing volume is returned unchanged.
        let there = engine.docker().create_volume(request).await;
        let there = there.map_err(engine.failed(text!("создать том {name}", "create the volume {name}")))?;
        own(text!("том", "volume"), &name, placement, &there.labels)?;
    }
    Ok(())
}

/// The options of a volume with this size in MiB. It is in memory, and empty when its container starts again.
fn limited(mib: u32) -> HashMap<String, String> {
    let options =
        [("type", "tmpfs".to_owned()), ("device", "tmpfs".to_owned()), ("o", format!("size={mib}m,mode=1777"))];
    options.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Fails if an existing object does not belong to the deployment.
pub fn own(kind: Text, name: &str, placement: &DockerPlacement, labels: &names::Labels) -> Result<(), DeployError> {
    if labels.get(names::OWNER) == Some(&placement.owner) {
        return Ok(());
    }
    Err(DockerError::NameTaken { kind, name: name.to_owned(), whose: whose(labels) }.into())
}

/// Creates the container of a node without starting it. One with other settings is replaced unless it runs; its data is kept.
/// `agent` is the labrun-agent for containers that need a copy of it.
pub async fn container(
    engine: &Engine,
    deployment: &Deployment,
    (placement, agent): (&DockerPlacement, Option<&Path>),
    plan: &NodePlan,
    progress: &dyn Progress,
) -> Result<(), DeployError> {
    let Some(wanted) = &plan.container else { return Ok(()) };
    let agent = agent.filter(|_| wanted.agent.is_some()).map(PortableProgram::read).transpose()?;
    let program = wanted.agent.iter().zip(&agent).flat_map(|(at, agent)| agent.files(at)).collect::<Vec<_>>();
    let node = deployment.known(&plan.name)?;
    let name = names::of_node(placement, &deployment.plan, &plan.name);
    let is_built = deployment.plan.images.iter().any(|image| image.name == wanted.image);
    let tag = if is_built {
        names::image(placement, &wanted.image)
    } else {
        labrun_images::name_in_engine(engine, &wanted.image).await?
    };
    let image_id = image::id(engine, &tag).await?.unwrap_or_default();
    let spec = serde_json::to_vec(&(plan, &node.main, &node.side, &image_id, &placement.publish_on));
    let spec = spec
        .map_err(|error| DeployError::process(text!("записать план контейнера", "write a container's plan"), error))?;
    let sources = [spec.as_slice()].into_iter().chain(program.iter().map(|(_, content)| *content));
    let recipe = image::digest(&sources.collect::<Vec<_>>());
    match engine.container(&name).inspect().await {
        Ok(there) => {
            let labels = there.config.and_then(|config| config.labels).unwrap_or_default();
            own(text!("контейнер", "container"), &name, placement, &labels)?;
            let is_kept = match there.state.and_then(|state| state.status) {
                // It may lack its files, because labrun could have been killed before copying them.
                Some(ContainerStateStatusEnum::CREATED) => false,
                // An edit reloads running nodes, and builds their shared image again for a new one.
                Some(ContainerStateStatusEnum::RUNNING | ContainerStateStatusEnum::PAUSED) => true,
                _ => labels.get(names::RECIPE) == Some(&recipe),
            };
            if is_kept {
                return Ok(());
            }
            progress.stage(&localized!("заменяется {name}", "replacing {name}"));
            inherited::put_aside(engine, &name).await?;
        }
        Err(EngineError::NoContainer { .. }) => {}
        Err(error) => return Err(error.into()),
    }
    volumes(engine, placement, plan, wanted).await?;
    let labels = names::container_labels(deployment, placement, &plan.name, &recipe);
    let mut body = body(placement, plan, node, wanted, tag, labels);
    let host = body.host_config.get_or_insert_default();
    if matches!(plan.service, Service::Generic { .. }) || deployment.plan.compose.is_some() {
        let Resolver { servers, search, options } = Resolver::of(&deployment.plan);
        (host.dns, host.dns_search, host.dns_options) = (Some(servers), Some(search), Some(options));
    }
    let binds = host.binds.get_or_insert_default();
    for volume in inherited::unnamed_volumes(engine, &name).await? {
        if !volume.is_hidden_by(wanted) {
            binds.push(format!("{}:{}", volume.id, volume.path));
        }
    }
    let options = CreateContainerOptionsBuilder::new().name(&name).build();
    let made = engine.docker().create_container(Some(options), body).await;
    made.map_err(engine.failed(text!("создать контейнер {name}", "create the container {name}")))?;
    inherited::remove_predecessor(engine, &name).await?;

    let container = engine.container(&name);
    put(&container, &files(plan, wanted, &program), ROOT).await?;
    for (path, at) in &wanted.files {
        let large = LargeFile::content(&plan.large_files, path).map_err(DeployError::io(FileAct::Read, path))?;
        if let Some(content) = large {
            put(&container, &[(at, &content, 0o644)], ROOT).await?;
        }
    }
    let certificates = certificates::of_node(deployment, plan)?;
    if let Some(config) = plan.config().filter(|_| !certificates.is_empty()) {
        return put_beside(&container, (&plan.name, &config.path), &certificates).await;
    }
    // The user of a service's image is not known. The container is the only place where others could read the keys.
    let folder = wanted.working_dir.as_deref().unwrap_or_default();
    let paths: Vec<_> = certificates.iter().map(|file| format!("{folder}/{}", file.path)).collect();
    let files = paths.iter().zip(&certificates).map(|(path, file)| (path.as_str(), file.content.as_bytes(), 0o644));
    put(&container, &files.collect::<Vec<_>>(), ROOT).await
}

fn body(
    placement: &DockerPlacement,
    plan: &NodePlan,
    node: &DeployedNode,
    wanted: &ContainerPlan,
    image: String,
    labels: names::Labels,
) -> ContainerCreateBody {
    let some = |words: &Vec<String>| (!words.is_empty()).then(|| words.clone());
    let ports = ports(placement, plan, node);
    // The engine must not know a moving name, so that it asks that node for it.
    let own_name = (!matches!(plan.service, Service::Dns { .. })).then(|| plan.name.clone());
    let endpoint = EndpointSettings {
        ipam_config: Some(EndpointIpamConfig { ipv4_address: Some(plan.address.to_string()), ..Default::default() }),
        aliases: Some(own_name.iter().chain(&wanted.aliases).cloned().collect()),
        ..Default::default()
    };
    let network = names::network(placement);
    let host = HostConfig {
        network_mode: Some(network.clone()),
        restart_policy: Some(RestartPolicy { name: Some(RestartPolicyNameEnum::ALWAYS), ..Default::default() }),
        binds: Some(
            wanted.volumes.iter().map(|(name, at)| format!("{}:{at}", names::volume(placement, name))).collect(),
        ),
        init: wanted.init.then_some(true),
        port_bindings: Some(ports.clone()),
        ..Default::default()
    };
    ContainerCreateBody {
        hostname: own_name,
        image: Some(image),
        env: Some(wanted.environment.clone()),
        cmd: some(&wanted.command),
        entrypoint: some(&wanted.entrypoint),
        working_dir: wanted.working_dir.clone(),
        user: wanted.user.clone(),
        healthcheck: some(&wanted.health).map(|test| HealthConfig {
            test: Some(test),
            interval: Some(3 * SECOND_NS),
            timeout: Some(3 * SECOND_NS),
            retries: Some(40),
            ..Default::default()
        }),
        exposed_ports: Some(ports.into_keys().collect()),
        labels: Some(labels),
        // Do not use the image's stop signal: with HAProxy's, stopping waits for open sessions.
        stop_signal: Some(format!("SIG{}", plan.stop_signal())),
        stop_timeout: Some(i64::try_from(stop_limit(&plan.service).as_secs()).unwrap_or(30)),
        host_config: Some(host),
        networking_config: Some(NetworkingConfig { endpoints_config: Some(HashMap::from([(network, endpoint)])) }),
        ..Default::default()
    }
}

/// The ports published by the lab, and additional ports that labrun itself needs. They are published on the loopback
/// address by default.
fn ports(placement: &DockerPlacement, plan: &NodePlan, node: &DeployedNode) -> PortMap {
    let ip = placement.publish_on.unwrap_or(Ipv4Addr::LOCALHOST.into()).to_string();
    let mut pairs: Vec<(u16, u16)> = plan.publish.iter().map(|port| (port.host_port, port.node_port)).collect();
    for (own, at) in endpoints(plan, placement.block).all().zip(node.addresses()) {
        if own != at && !pairs.contains(&(at.port(), own.port())) {
            pairs.push((at.port(), own.port()));
        }
    }
    let mut map = PortMap::new();
    for (host, own) in pairs {
        let binding = PortBinding { host_ip: Some(ip.clone()), host_port: Some(host.to_string()) };
        map.entry(format!("{own}/tcp")).or_default().get_or_insert_default().push(binding);
    }
    map
}

/// The node's files, and labrun-agent if the container needs a copy.
fn files<'a>(plan: &'a NodePlan, wanted: &'a ContainerPlan, program: &'a [(String, &[u8])]) -> Vec<File<'a>> {
    let configured = wanted.files.iter().filter_map(|(file, at)| {
        let file = plan.files.iter().find(|other| other.path == *file)?;
        Some((at.as_str(), file.content.as_bytes(), kinds::mode(&file.content, false)))
    });
    let program = program.iter().map(|(at, content)| (at.as_str(), *content, 0o755));
    configured.chain(program).collect()
}
