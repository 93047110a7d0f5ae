//! Reloads the node's configuration file.

use std::sync::Arc;

use tokio::sync::oneshot::Sender;

use super::node::Agent;
use super::systemd;
use crate::api::{Rest, peers};
use crate::config::{self, Config, Dcs, Etcd};
use crate::controller::Event;

impl Agent {
    /// Reloads the configuration file. If it is invalid, nothing changes. `done` is dropped at the end.
    pub(super) fn reload(&mut self, done: Option<Sender<()>>) {
        // For systemd, a service that stops must not become ready again.
        if self.controller.view().stopping {
            return self.read_configuration(done);
        }
        systemd::reloading();
        self.read_configuration(done);
        systemd::ready();
    }

    fn read_configuration(&mut self, done: Option<Sender<()>>) {
        match config::reload(&self.config_path, config::environment()) {
            Ok((config, warnings)) => {
                warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
                let config = Arc::new(config);
                self.watchdog.configure(&config.watchdog);
                crate::logging::configure(&config.log);
                self.apply_dcs_settings(&config.dcs);
                self.apply_rest_settings(config.clone(), done);
                self.configs.send_replace(config.clone());
                self.pass_on(Event::Configured(config));
                tracing::info!("reloaded the configuration");
            }
            Err(error) => tracing::error!("the configuration was not reloaded: {error}"),
        }
    }

    fn apply_dcs_settings(&self, new: &Dcs) {
        let in_use = self.dcs.borrow().clone();
        match (&in_use, new) {
            _ if in_use == *new => {}
            (Dcs::Etcd(old), Dcs::Etcd(etcd)) if has_same_servers(old, etcd) => {
                drop(self.dcs.send_replace(new.clone()))
            }
            _ => tracing::warn!("the new settings of the DCS take effect when the agent is restarted"),
        }
    }

    /// Also reloads the certificates. Settings that cannot be used are not applied.
    fn apply_rest_settings(&self, config: Arc<Config>, done: Option<Sender<()>>) {
        match peers::Access::new(&config.peers) {
            Ok(access) => drop(self.peers.send_replace(access)),
            Err(error) => tracing::error!("ctl: {error}"),
        }
        let rest = self.rest.clone();
        crate::task::spawn(async move {
            match Rest::new(&config.restapi).await {
                Ok(new) => drop(rest.send_replace(Arc::new(new))),
                Err(error) => tracing::error!("restapi: {error}"),
            }
            drop(done);
        });
    }
}

/// Other servers could belong to another store. This node could then lead there while another one leads in the old store.
fn has_same_servers(old: &Etcd, new: &Etcd) -> bool {
    let servers = |etcd: &Etcd| etcd.endpoints.iter().map(|one| (one.host.clone(), one.port)).collect::<Vec<_>>();
    servers(old) == servers(new) && old.domain == new.domain
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Endpoint;

    #[test]
    fn a_reload_can_enable_tls_but_cannot_select_other_servers() {
        let etcd = |url: &str| Etcd { endpoints: vec![Endpoint::of_url(url).unwrap()], ..Etcd::default() };
        let new = ["https://a:2379", "http://b:2379", "http://a:2380"];
        assert_eq!(new.map(|url| has_same_servers(&etcd("http://a:2379"), &etcd(url))), [true, false, false]);
    }
}
