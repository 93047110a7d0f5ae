//! Replaces a container by a new one with the same settings.

use bollard::models::{ContainerCreateBody, EndpointSettings, NetworkingConfig};
use bollard::query_parameters::{CreateContainerOptionsBuilder, RemoveContainerOptionsBuilder};
use labrun_locale::text;

use crate::{Engine, EngineError};

impl Engine {
    /// Removes the container with its anonymous volumes, and creates it again without starting it. The files `kept`
    /// are carried over.
    pub async fn recreate(&self, name: &str, kept: &[&str]) -> Result<(), EngineError> {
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
        let config = old.config.unwrap_or_default();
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
            host_config: old.host_config,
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
