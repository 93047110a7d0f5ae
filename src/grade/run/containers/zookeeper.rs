//! Waits for ZooKeeper before a project's nodes start. A server that is still starting can accept a connection and never
//! answer it, which ends Patroni. That is frequent on a busy machine, and no mistake of the student.

use std::net::SocketAddr;
use std::time::Duration;

use labrun_compose::project::Service;
use labrun_diagnosis::Layer;
use labrun_lab::model::DcsKind;
use labrun_observe::dcs::server;
use serde_json::Value;

use super::{Containers, PROBE_INTERVAL, Services};

/// After this time, the nodes start anyway.
const LIMIT: Duration = Duration::from_secs(30);
const PROBE_LIMIT: Duration = Duration::from_secs(1);

impl Containers {
    /// Returns when all `servers` serve requests or one has ended. `compose` has their fixed addresses.
    pub(super) async fn until_zookeeper_serves(
        &self,
        project: &str,
        servers: &[&Service],
        compose: &Value,
        services: &mut Services<'_>,
    ) {
        let waiting = async {
            for address in servers.iter().filter_map(|server| address(server, compose)) {
                while !serves(address).await && !services.any(|it| it.layer == Layer::Store && it.process.has_ended()) {
                    tokio::time::sleep(2 * PROBE_INTERVAL).await;
                    services.watch.look().await;
                }
            }
        };
        // A failure to join is reported after the start of the other containers.
        if self.join(project).await.is_ok() {
            let _ = tokio::time::timeout(LIMIT, waiting).await;
        }
        // Another container can ask for the address that labrun's own has got.
        if let Some(own) = &self.own {
            let _ = own.leave(&self.engine, project).await;
        }
    }
}

fn address(server: &Service, compose: &Value) -> Option<SocketAddr> {
    let mut networks = compose["services"][&server.name]["networks"].as_object()?.values();
    let host = networks.find_map(|network| network["ipv4_address"].as_str()?.parse().ok())?;
    Some(SocketAddr::new(host, labrun_import::dcs_port(server)))
}

async fn serves(address: SocketAddr) -> bool {
    server::state(DcsKind::Zookeeper, address, PROBE_LIMIT).await.is_ok_and(|state| state.role.is_some())
}
