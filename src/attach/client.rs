//! Adds the lab's own clients to a compose project, so that checks need no programs in the project's images.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use super::AttachError;
use super::cluster::Cluster;
use labrun_deploy::client::{self, Client};
use labrun_deploy::{DeployError, NodeControl};
use labrun_engine::Engine;
use labrun_lab::Loaded;
use labrun_lab::kinds::service::ServiceNode;
use labrun_lab::kinds::{NodeKind, Purpose, Site};
use labrun_topology::{PlanError, plan_container};

/// Starts them for the deployment in `dir`, and completes their members. `loaded` has the cluster's topology, so their
/// templates get the project's ports. `lab` is the lab as it was written.
pub async fn start_all(
    cluster: &mut Cluster,
    lab: &Loaded,
    loaded: &Loaded,
    dir: &std::path::Path,
) -> Result<(), AttachError> {
    let NodeControl::Engine(address) = &cluster.control else { return Ok(()) };
    let loaded = &mut loaded.clone();
    if let Some(user) = &mut loaded.lab.file.topology.defaults.postgres.superuser {
        user.password.clone_from(&cluster.credentials.superuser_password);
    }
    for (name, node) in lab.lab.file.topology.service_nodes().filter(|(_, node)| node.client) {
        let engine = Engine::connect(address).await?;
        let mut client = planned(name, node, loaded).map_err(DeployError::from)?;
        client.hosts = cluster.nodes.iter().filter_map(|it| Some((it.name.clone(), it.address?))).collect();
        client.neighbours = cluster.nodes.iter().filter_map(|it| it.container.clone()).collect();
        let started = client::start(&engine, &client, dir).await;
        let (container, address) = started.map_err(AttachError::NoClient)?;
        if let Some(member) = cluster.nodes.iter_mut().find(|member| member.name == name) {
            (member.container, member.address, member.settings) = (Some(container), address, Some(client.plan));
        }
    }
    Ok(())
}

/// The files stay out of the image: it is the same for all projects, and a project's Dockerfile could copy from it.
fn planned(name: &str, node: &ServiceNode, loaded: &Loaded) -> Result<Client, PlanError> {
    let site = Site::new(&loaded.lab.file, &loaded.library, Ipv4Addr::LOCALHOST);
    let container = |node: ServiceNode| node.container(&site, name, Purpose::Backend);
    let mut images = Vec::new();
    let (_, bare) = plan_container(container(ServiceNode { files: Default::default(), ..node.clone() })?, &mut images);
    let (files, plan) =
        plan_container(container(ServiceNode { image: Some(bare.image), ..node.clone() })?, &mut images);
    Ok(Client {
        name: name.to_owned(),
        plan,
        files,
        image: images.pop(),
        hosts: Vec::new(),
        neighbours: BTreeSet::new(),
    })
}
