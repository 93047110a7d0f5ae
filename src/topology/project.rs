//! The compose project: the same topology in containers, with the lab's names and ports and with Patroni.
//!
//! It contains no paths or addresses of this machine, so `docker compose up` starts it anywhere.

use std::collections::HashSet;

use serde_json::{Map, Value, json};

use super::{AGENT_FILE, ConfigFile, PlanError, Publish, secrets, volume_of};
use crate::lab::kinds::{Container, Purpose, Site};
use crate::lab::model::Node;
use crate::lab::settings;

/// Renders all files of the project.
pub fn files(site: &Site<'_>, purpose: Purpose) -> Result<Vec<ConfigFile>, PlanError> {
    let containers = site.nodes().map(|(name, node)| Ok((name, node.described().container(site, name, purpose)?)));
    let containers = containers.collect::<Result<Vec<_>, PlanError>>()?;
    let (mut dockerfiles, mut others, mut volumes) = (Vec::new(), Vec::new(), Vec::new());
    for (_, container) in &containers {
        if let Some(build) = &container.build {
            let placed = |file: &ConfigFile| match &build.context {
                Some(folder) => ConfigFile { path: format!("{folder}/{}", file.path), ..file.clone() },
                None => file.clone(),
            };
            dockerfiles.push(placed(&build.dockerfile));
            others.extend(build.files.iter().map(placed));
        }
        others.extend(container.mounts.iter().map(|(file, _)| file.clone()));
        volumes.extend(container.volumes.iter().map(|(name, _)| name.as_str()));
    }
    // Several services can use the same Dockerfile or volume.
    let (mut paths, mut names) = (HashSet::new(), HashSet::new());
    let mut files: Vec<_> = dockerfiles.into_iter().chain(others).filter(|it| paths.insert(it.path.clone())).collect();
    volumes.retain(|volume| names.insert(*volume));
    let checked: HashSet<&str> = containers.iter().filter(|it| !it.1.health.is_empty()).map(|it| it.0).collect();
    let (mut services, mut built) = (Vec::new(), HashSet::new());
    for (name, container) in &containers {
        let mut service = service(site, name, container, &checked);
        // Two builds that write one name at the same time fail on the containerd store. Compose names the later ones itself.
        if container.build.is_some() && !built.insert(&container.image) {
            service["repeats_build"] = json!(true);
        }
        services.push(service);
    }
    let context = json!({"services": services, "volumes": volumes, "disks": disks(site)});
    let compose = site.render("docker-compose.yml", &context)?;
    let is_last = |file: &ConfigFile| file.path.ends_with(".cfg") || file.path.ends_with(".ini");
    let at = files.iter().position(is_last).unwrap_or(files.len());
    let secret = secrets::replace(&compose, &secrets::of_nodes(site, None), "") != compose;
    files.insert(at, ConfigFile { path: "docker-compose.yml".to_owned(), content: compose, secret });
    Ok(files)
}

/// The size in MiB of each volume that is limited.
fn disks(site: &Site<'_>) -> Map<String, Value> {
    let nodes = site.topology().postgres_nodes();
    nodes.filter_map(|(name, node)| Some((volume_of(name), json!(settings::disk(site.defaults(), node)?.0)))).collect()
}

/// A service for `docker-compose.yml.j2`. `checked` are the services with a health check.
fn service(site: &Site<'_>, name: &str, container: &Container, checked: &HashSet<&str>) -> Value {
    let node = &site.topology().nodes[name];
    let condition = |need: &str| if checked.contains(need) { "service_healthy" } else { "service_started" };
    let needs: Map<_, _> = node.needs().iter().map(|need| (need.clone(), json!(condition(need)))).collect();
    let files = container.mounts.iter().map(|(file, at)| (file.path.as_str(), at));
    let files = files.chain(container.agent.iter().map(|at| (AGENT_FILE, at)));
    let volumes = container.volumes.iter().map(|(volume, at)| format!("{volume}:{at}"));
    let volumes: Vec<_> = volumes.chain(files.map(|(file, at)| format!("./{file}:{at}:ro"))).collect();
    let build = container.build.as_ref();
    let service = [
        ("name", json!(name)),
        ("image", json!(container.image)),
        ("environment", json!(container.environment)),
        ("volumes", json!(volumes)),
        ("publish", json!(publish(site, name))),
        ("expose", json!(exposed_port(site, name))),
        ("needs", json!(needs)),
        ("dockerfile", json!(build.map(|build| &build.dockerfile.path))),
        ("context", json!(build.and_then(|build| build.context.as_ref()))),
        ("entrypoint", json!(command(&container.entrypoint))),
        ("command", json!(command(&container.command))),
        ("user", json!(container.user)),
        ("working_dir", json!(container.working_dir)),
        ("init", json!(container.init.then_some(true))),
        ("stop_signal", json!(node.described().stop_signal().map(|signal| format!("SIG{signal}")))),
        ("health", json!(Some(&container.health).filter(|health| !health.is_empty()))),
    ];
    service.into_iter().filter(|(_, value)| !value.is_null()).map(|(key, value)| (key.to_owned(), value)).collect()
}

/// A command in a compose file: plain words where that is possible, or else a list.
fn command(words: &[String]) -> Option<String> {
    let is_plain =
        |word: &String| !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c));
    let is_text = words.first()?.starts_with(|c: char| c.is_ascii_alphabetic()) && words.len() > 1;
    Some(if is_text && words.iter().all(is_plain) {
        words.join(" ")
    } else {
        json!(words).to_string().replace('$', "$$")
    })
}

/// The REST API of a PostgreSQL node, if only other containers use it.
fn exposed_port(site: &Site<'_>, name: &str) -> Option<u16> {
    if !matches!(site.topology().nodes[name], Node::Postgres(_)) {
        return None;
    }
    let ports = site.topology().ports_of(name);
    ports.iter().find(|port| port.name == "rest" && port.publish.is_none()).map(|port| port.number)
}

/// The published ports from the lab.
pub fn publish(site: &Site<'_>, name: &str) -> Vec<Publish> {
    let ports = site.topology().ports_of(name).into_iter();
    ports.filter_map(|port| Some(Publish { host_port: port.publish?, node_port: port.number })).collect()
}
