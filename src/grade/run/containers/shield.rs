//! Keeps a submission from the services of the instructor's machine, while it runs and while its images are built.

use std::collections::HashMap;
use std::net::{SocketAddr, SocketAddrV4};
use std::path::PathBuf;

use bollard::models::NetworkCreateRequest;
use labrun_deploy::shield::Allowed;
use labrun_engine::Engine;
use labrun_engine::project::PROJECT;
use labrun_lab::{Text, text};
use serde_json::Value;

use super::Containers;

/// The option of a network with the largest size of a packet.
const MTU: &str = "com.docker.network.driver.mtu";

/// What an engine's networks allow labrun to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Networks {
    /// Bridges on the user's machine that exist before their containers start, so that they can get a filter.
    Bridges,
    /// Those of Docker Desktop and of a rootless engine. One without a way out does not reach the user's machine. In any other,
    /// a program of the engine forwards the connections, so only their destination tells whether they can end on that machine.
    Hidden,
    /// A bridge exists only while one of its containers runs.
    OfPodman,
}

impl Networks {
    pub async fn of(engine: &Engine) -> Networks {
        let components = engine.docker().version().await.ok().and_then(|version| version.components);
        if components.into_iter().flatten().any(|component| component.name.contains("Podman")) {
            return Networks::OfPodman;
        }
        if engine.has_hidden_networks().await { Networks::Hidden } else { Networks::Bridges }
    }
}

impl Containers {
    /// Keeps the machine's other users from a project, and a submission from the machine. Its containers must not have started yet.
    pub(super) async fn shield_networks(&self, project: &str) -> Result<(), Text> {
        let (Some(filters), Networks::Bridges) = (&self.filters, self.networks) else { return Ok(()) };
        filters.keep_others_out(&self.engine, project).await.map_err(Text::of)?;
        if self.is_for_author() {
            return Ok(());
        }
        let networks = self.engine.project(project).networks().await.map_err(Text::of)?;
        filters.add(&self.engine, &networks, Allowed::Answers, labels(project)).await.map_err(Text::of)
    }

    /// Creates the filtered network in which the legacy builder runs the steps of a project, and returns its name. BuildKit
    /// accepts no such network. After a failure, it is removed with the project.
    pub(super) async fn create_build_network(&self, project: &str) -> Result<Option<String>, Text> {
        let Some(filters) = &self.filters else { return Ok(None) };
        if self.is_for_author() {
            return Ok(None);
        }
        let docker = self.engine.docker();
        let name = format!("{project}-build");

        // Behind a VPN, downloads hang without the engine's `mtu`, which applies only to its default network.
        let default = docker.inspect_network("bridge", None).await.ok();
        let mut options = default.and_then(|network| network.options).unwrap_or_default();
        options.retain(|option, _| option == MTU);
        let request = NetworkCreateRequest {
            name: name.clone(),
            options: Some(options),
            labels: Some(labels(project)),
            ..Default::default()
        };
        let failed = self.engine.failed(text!("создать сеть {name}", "create the network {name}"));
        let id = docker.create_network(request).await.map_err(failed).map_err(Text::of)?.id;

        let proxies = proxies().await;
        let is_hidden = self.networks == Networks::Hidden;
        let allowed = if is_hidden { Allowed::PublicWeb { proxies } } else { Allowed::Downloads { proxies } };
        match filters.add(&self.engine, std::slice::from_ref(&id), allowed, labels(project)).await {
            Ok(()) => Ok(Some(name)),
            // The user cannot change the kernel of Docker Desktop, and many builds need no network.
            Err(_) if is_hidden => docker.remove_network(&id).await.map(|()| None).map_err(Text::of),
            Err(error) => Err(Text::of(error)),
        }
    }
}

fn labels(project: &str) -> HashMap<String, String> {
    HashMap::from([(PROJECT.to_owned(), project.to_owned())])
}

/// The addresses of the proxies in the variables and in Docker's `config.json`. One of them can run on this machine.
async fn proxies() -> Vec<SocketAddrV4> {
    let mut urls = proxies_in_config(&docker_config().unwrap_or_default());
    for name in ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY"] {
        urls.extend(std::env::var(name).ok());
        urls.extend(std::env::var(name.to_lowercase()).ok());
    }
    urls.sort();
    urls.dedup();

    let mut found = Vec::new();
    for url in &urls {
        // A build cannot use a proxy without an address either.
        let Ok(addresses) = tokio::net::lookup_host(host_and_port(url)).await else { continue };
        for address in addresses {
            if let SocketAddr::V4(address) = address {
                found.push(address);
            }
        }
    }
    found
}

fn docker_config() -> Option<Value> {
    let folder = match std::env::var_os("DOCKER_CONFIG") {
        Some(folder) => PathBuf::from(folder),
        None => std::env::home_dir()?.join(".docker"),
    };
    serde_json::from_slice(&std::fs::read(folder.join("config.json")).ok()?).ok()
}

fn proxies_in_config(config: &Value) -> Vec<String> {
    let mut urls = Vec::new();
    for (_, of_engine) in config["proxies"].as_object().into_iter().flatten() {
        for key in ["httpProxy", "httpsProxy", "allProxy"] {
            urls.extend(of_engine[key].as_str().map(str::to_owned));
        }
    }
    urls
}

fn host_and_port(url: &str) -> String {
    let without_scheme = url.split_once("://").map_or(url, |(_, rest)| rest);
    let server = without_scheme.rsplit('@').next().unwrap_or_default().trim_end_matches('/');
    if server.contains(':') { server.to_owned() } else { format!("{server}:80") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_is_found_with_or_without_its_scheme_login_and_port() {
        let config = serde_json::json!({"proxies": {"default": {
            "httpProxy": "http://anna:p@ss@172.17.0.1:3128/", "httpsProxy": "cache", "noProxy": "localhost",
        }}});
        let servers: Vec<_> = proxies_in_config(&config).iter().map(|url| host_and_port(url)).collect();
        assert_eq!(servers, ["172.17.0.1:3128", "cache:80"]);
    }
}
