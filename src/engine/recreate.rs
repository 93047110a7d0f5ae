//! Replaces a container by a new one with the same settings.

use std::collections::HashMap;

use bollard::models::{ContainerCreateBody, EndpointSettings, HostConfig, NetworkingConfig};
use bollard::query_parameters::{CreateContainerOptionsBuilder, RemoveContainerOptionsBuilder};
use labrun_locale::text;

use crate::{Engine, EngineError};

impl Engine {
    /// Removes the container with its anonymous volumes, and creates it again without starting it. The files `kept`
    /// are carried over. `replaced` has the names of other replaced containers, by their former ids.
    pub async fn recreate(
        &self,
        name: &str,
        kept: &[&str],
        replaced: &HashMap<String, String>,
    ) -> Result<(), EngineError> {
        let container = self.container(name);
        let old = container.inspect().await?;
        let mut archives = Vec::new();
        for path in kept {
            archives.push((path.rsplit_once('/').map_or("", |(folder, _)| folder), container.archive(path).await?));
        }
        let networks = old.network_settings.and_then(|settings| settings.networks).into_iter().flatten();
        let networks = networks.map(|(network, EndpointSettings { ipam_config, aliases, links, .. })| {
            (network, EndpointSettings { ipam_config, aliases, links, ..Default::default() })
        });
        let mut config = old.config.unwrap_or_default();
        let host = for_creation(old.host_config.unwrap_or_default(), replaced);
        // These belong to the owner of the network.
        if host.network_mode.as_ref().is_some_and(|mode| mode.starts_with("container:")) {
            (config.hostname, config.exposed_ports) = (None, None);
        }
        let body = ContainerCreateBody {
            hostname: config.hostname,
            domainname: config.domainname,
            user: config.user,
            exposed_ports: config.exposed_ports,
            tty: config.tty,
            open_stdin: config.open_stdin,
            env: config.env,
            cmd: config.cmd,
            healthcheck: config.healthcheck,
            image: old.image,
            volumes: config.volumes,
            working_dir: config.working_dir,
            // Without one, the image's would apply again.
            entrypoint: config.entrypoint.or(Some(Vec::new())),
            labels: config.labels,
            stop_signal: config.stop_signal,
            stop_timeout: config.stop_timeout,
            host_config: Some(host),
            ..Default::default()
        };
        let failed = || self.failed(text!("заменить контейнер {name}", "replace the container {name}"));
        let removal = RemoveContainerOptionsBuilder::new().force(true).v(true).build();
        self.docker.remove_container(name, Some(removal)).await.map_err(failed())?;
        // Older engines accept only the main network here.
        let main = body.host_config.as_ref().and_then(|host| host.network_mode.clone()).unwrap_or_default();
        let (first, others): (Vec<_>, Vec<_>) =
            networks.partition(|(network, _): &(String, EndpointSettings)| *network == main);
        let networking_config = Some(NetworkingConfig { endpoints_config: Some(first.into_iter().collect()) });
        let options = CreateContainerOptionsBuilder::new().name(name).build();
        let body = ContainerCreateBody { networking_config, ..body };
        self.docker.create_container(Some(options), body).await.map_err(failed())?;
        for (network, settings) in others {
            let request =
                bollard::models::NetworkConnectRequest { container: name.to_owned(), endpoint_config: Some(settings) };
            self.docker.connect_network(&network, request).await.map_err(failed())?;
        }
        for (folder, archive) in archives {
            container.upload(moved(&archive, folder).map_err(|error| failed()(error.into()))?).await?;
        }
        Ok(())
    }
}

/// The inspected settings in a form that the engine accepts for a new container.
fn for_creation(mut host: HostConfig, replaced: &HashMap<String, String>) -> HostConfig {
    // Podman reports a limit in both forms, but rejects them together. It also reports a swappiness that cgroups v2 lack.
    if host.nano_cpus.is_some_and(|limit| limit > 0) {
        (host.cpu_quota, host.cpu_period) = (None, None);
    }
    host.memory_swappiness.take_if(|value| *value <= 0);
    for mode in [&mut host.network_mode, &mut host.pid_mode, &mut host.ipc_mode].into_iter().flatten() {
        if let Some(name) = mode.strip_prefix("container:").and_then(|id| replaced.get(id)) {
            *mode = format!("container:{name}");
        }
    }
    host
}

/// The archive with its files in `folder`, which the new container may not have yet.
fn moved(archive: &[u8], folder: &str) -> std::io::Result<Vec<u8>> {
    let mut new = tar::Builder::new(Vec::new());
    for entry in tar::Archive::new(archive).entries()? {
        let mut entry = entry?;
        let path = std::path::Path::new(folder.trim_start_matches('/')).join(entry.path()?);
        new.append_data(&mut entry.header().clone(), path, &mut entry)?;
    }
    new.into_inner()
}

#[cfg(test)]
#[test]
fn a_limit_is_sent_in_one_form_and_a_replaced_container_by_its_name() {
    let with = |mode: &str| HostConfig { nano_cpus: Some(9), network_mode: Some(mode.into()), ..Default::default() };
    let old =
        HostConfig { cpu_quota: Some(1), cpu_period: Some(1), memory_swappiness: Some(0), ..with("container:1f") };
    assert_eq!(for_creation(old, &HashMap::from([("1f".into(), "db".into())])), with("container:db"));
}
