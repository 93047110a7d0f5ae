//! The plan for containers: the services of the compose project, with the agent that the lab selects.
//!
//! Nodes with Patroni use the project's Dockerfile, nodes with labrun-agent use `Dockerfile.labrun`.

use serde_json::Value;

use super::project::{self, Proxies, built_image};
use super::render::Renderer;
use super::route;
use super::site::{REST_PORT, Site};
use super::{ConfigFile, ContainerPlan, ImagePlan, PlanError, backups, local, pgbouncer};
use crate::lab::model::{AgentKind, Node};
use crate::lab::settings;

/// The file name of labrun-agent in the build context.
pub const AGENT_FILE: &str = "labrun-agent";

/// The images to build: one for each combination of base image and agent.
pub fn images(site: &Site<'_>, renderer: &Renderer<'_>) -> Result<Vec<ImagePlan>, PlanError> {
    let mut images: Vec<ImagePlan> = Vec::new();
    for (name, node) in site.nodes() {
        let Node::Postgres(node) = node else { continue };
        let (base, agent) = (settings::postgres_image(site.defaults(), node), settings::agent(site.defaults(), node));
        let config = project::postgres(site, name, node, renderer)?;
        match images.iter_mut().find(|image| image.base == base && image.agent == agent) {
            Some(image) => image.files.push(config),
            None => images.push(ImagePlan {
                name: image_name(site, base, agent),
                base: base.to_owned(),
                agent,
                files: vec![config],
            }),
        }
    }
    for image in &mut images {
        let template = if image.agent == AgentKind::Patroni { "Dockerfile" } else { "Dockerfile.labrun" };
        let configs: Vec<_> = image.files.iter().map(|file| file.path.clone()).collect();
        let context = project::dockerfile_context(site, &image.base, &configs);
        let content = renderer.file(template, &context)?;
        image.files.insert(0, ConfigFile { path: "Dockerfile".to_owned(), content, secret: false });
    }
    Ok(images)
}

/// `my-postgres-patroni` as in the project, or the corresponding name for labrun-agent.
fn image_name(site: &Site<'_>, base: &str, agent: AgentKind) -> String {
    let index = project::base_images(site).iter().position(|other| *other == base).unwrap_or(0);
    let name = built_image(index);
    if agent == AgentKind::Patroni { name } else { name.replacen("patroni", "labrun", 1) }
}

/// Plans a node's files and its container.
pub fn node(
    site: &Site<'_>,
    name: &str,
    node: &Node,
    renderer: &Renderer<'_>,
) -> Result<(Vec<ConfigFile>, ContainerPlan), PlanError> {
    let service = project::service(site, &project::base_images(site), (name, node), Proxies::AsInLab);
    let mut plan = of_service(&service);
    let files = match node {
        // To enable TLS, a step must change the settings. This is not possible with those in a container's environment.
        Node::Etcd(node) if !site.topology().certificates.is_empty() => {
            let config = local::etcd(site, name, node, project::ETCD_DATA, renderer)?;
            let path = format!("/{}", config.path);
            plan.environment = vec![format!("ETCD_CONFIG_FILE={path}")];
            plan.files = vec![(config.path.clone(), path)];
            // The health check does not know whether TLS is enabled.
            plan.health.clear();
            vec![config]
        }
        Node::Zookeeper(_) | Node::Etcd(_) => Vec::new(),
        Node::Haproxy(node) => {
            let config = project::haproxy(site, (name, node), Proxies::AsInLab, renderer)?;
            plan.files = vec![(config.path.clone(), route::HAPROXY_PATH.to_owned())];
            plan.agent = route::is_used(site, node).then(|| route::AGENT_PATH.to_owned());
            vec![config]
        }
        Node::Pgbouncer(node) => {
            let config = pgbouncer::in_container(site, (name, node), renderer)?;
            plan.files = vec![(config.path.clone(), pgbouncer::CONFIG_PATH.to_owned())];
            vec![config]
        }
        Node::Postgres(node) => {
            let (base, agent) =
                (settings::postgres_image(site.defaults(), node), settings::agent(site.defaults(), node));
            let config = project::postgres(site, name, node, renderer)?;
            plan.image = image_name(site, base, agent);
            if agent == AgentKind::Labrun {
                plan.command = vec![AGENT_FILE.to_owned(), format!("/{}", config.path)];
                plan.health = vec!["CMD".to_owned(), "bash".to_owned(), "-c".to_owned(), health_by_bash()];
            }
            let backups = project::backups(site, name, node, renderer)?;
            plan.files.extend(backups.iter().map(|file| (file.path.clone(), backups::CONFIG_PATH.to_owned())));
            std::iter::once(config).chain(backups).collect()
        }
    };
    Ok((files, plan))
}

/// The health check that curl does in Patroni's image, without curl.
fn health_by_bash() -> String {
    format!(
        "exec 3<>/dev/tcp/127.0.0.1/{REST_PORT} && printf 'GET /health HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q ' 200 ' <&3"
    )
}

/// Turns a service of the project into a container. Mounted project files are not volumes.
fn of_service(service: &Value) -> ContainerPlan {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let texts = |key: &str| service[key].as_array().into_iter().flatten().map(text).collect::<Vec<_>>();
    let environment = service["environment"].as_object().into_iter().flatten();
    let volumes = texts("volumes").into_iter().filter(|volume| !volume.starts_with('.'));
    ContainerPlan {
        image: text(&service["image"]),
        environment: environment.map(|(name, value)| format!("{name}={}", text(value))).collect(),
        volumes: volumes
            .filter_map(|volume| volume.split_once(':').map(|(name, path)| (name.to_owned(), path.to_owned())))
            .collect(),
        files: Vec::new(),
        agent: None,
        command: service["command"].as_str().into_iter().flat_map(str::split_whitespace).map(str::to_owned).collect(),
        health: texts("health"),
    }
}
