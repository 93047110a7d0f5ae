//! How labrun reaches containers that publish no ports: by their addresses in the project's networks.
//!
//! That works on the engine's own machine. If labrun itself runs in a container of the engine, as with Docker Desktop, that
//! container joins the networks for the time of a run.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use bollard::models::{NetworkConnectRequest, NetworkDisconnectRequest};
use labrun_engine::{Engine, EngineError};
use labrun_lab::text;

/// The container in which labrun runs.
#[derive(Debug)]
pub struct OwnContainer {
    id: String,
    /// Whether it uses the network of the engine's machine, from which all other networks can be reached.
    is_on_host: bool,
    /// The mounted folders: the path for the engine, and the path in the container.
    mounts: Vec<(PathBuf, PathBuf)>,
}

impl OwnContainer {
    /// `None` if labrun does not run in a container of this engine.
    pub async fn find(engine: &Engine) -> Option<OwnContainer> {
        let id = id_in(&std::fs::read_to_string("/proc/self/mountinfo").ok()?)?.to_owned();
        let found = engine.container(&id).inspect().await.ok()?;
        let mounts = found.mounts.into_iter().flatten();
        Some(OwnContainer {
            id,
            is_on_host: found.host_config.and_then(|host| host.network_mode).is_some_and(|mode| mode == "host"),
            mounts: mounts.filter_map(|mount| Some((mount.source?.into(), mount.destination?.into()))).collect(),
        })
    }

    /// The engine's name for a path in a mounted folder.
    pub fn path_outside(&self, path: &Path) -> Option<PathBuf> {
        let containing =
            self.mounts.iter().filter_map(|(outside, inside)| Some((outside, path.strip_prefix(inside).ok()?)));
        containing
            .min_by_key(|(_, rest)| rest.components().count())
            .map(|(outside, rest)| outside.components().chain(rest.components()).collect())
    }

    /// Joins all networks of a project.
    pub async fn join(&self, engine: &Engine, project: &str) -> Result<(), EngineError> {
        if self.is_on_host {
            return Ok(());
        }
        for network in engine.project(project).networks().await? {
            let request = NetworkConnectRequest { container: self.id.clone(), endpoint_config: None };
            let joined = engine.docker().connect_network(&network, request).await;
            joined.map_err(engine.failed(text!("подключиться к сети проекта", "join the project's network")))?;
        }
        Ok(())
    }

    /// Leaves them, so that they can be removed.
    pub async fn leave(&self, engine: &Engine, project: &str) -> Result<(), EngineError> {
        for network in engine.project(project).networks().await? {
            let request = NetworkDisconnectRequest { container: self.id.clone(), force: Some(true) };
            // It may never have joined. If it has and cannot leave, the removal of the network fails.
            let _ = engine.docker().disconnect_network(&network, request).await;
        }
        Ok(())
    }
}

/// Whether an address belongs to a network to which this machine is connected directly. Otherwise, packets for a container
/// would go to the default gateway, and a correct cluster would look dead.
pub fn is_neighbour(address: Ipv4Addr) -> bool {
    std::fs::read_to_string("/proc/net/route").map_or(true, |routes| has_direct_route(&routes, address))
}

/// The kernel prints each address as a hexadecimal number in the machine's byte order.
fn has_direct_route(routes: &str, address: Ipv4Addr) -> bool {
    let address = u32::from_ne_bytes(address.octets());
    routes.lines().any(|line| {
        let number = |field| u32::from_str_radix(line.split_whitespace().nth(field)?, 16).ok();
        matches!((number(1), number(2), number(7)), (Some(network), Some(0), Some(mask @ 1..)) if address & mask == network)
    })
}

/// An engine mounts `/etc/hostname` from a folder that is named after the container. The host name itself can be anything.
fn id_in(mountinfo: &str) -> Option<&str> {
    let line = mountinfo.lines().find(|line| line.split(' ').nth(4) == Some("/etc/hostname"))?;
    let is_id = |part: &&str| part.len() == 64 && part.bytes().all(|byte| byte.is_ascii_hexdigit());
    line.split(' ').nth(3)?.rsplit('/').find(is_id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_is_found_in_the_mounts_of_docker_and_podman() {
        let id = "0f".repeat(32);
        for root in [format!("/docker/containers/{id}/hostname"), format!("/overlay-containers/{id}/userdata/hostname")]
        {
            let text =
                format!("1 0 0:5 /{} / rw - overlay\n2 1 254:1 {root} /etc/hostname rw - ext4\n", "a".repeat(64));
            assert_eq!(id_in(&text), Some(id.as_str()));
        }
        assert_eq!(id_in("1 0 254:1 / / rw - ext4 /dev/vda rw\n"), None);
    }

    #[test]
    fn the_innermost_mount_names_a_path() {
        let mounts = [("/run/desktop/mnt/host/c/Мои файлы", "/work"), ("/other", "/work/lab")];
        let mounts = mounts.map(|(outside, inside)| (outside.into(), inside.into())).into();
        let own = OwnContainer { id: String::new(), is_on_host: false, mounts };
        let outside = |path: &str| own.path_outside(Path::new(path));
        assert_eq!(outside("/work/a"), Some("/run/desktop/mnt/host/c/Мои файлы/a".into()));
        assert_eq!((outside("/work/lab/a"), outside("/workshop")), (Some("/other/a".into()), None));
    }

    #[test]
    #[cfg(target_endian = "little")]
    fn a_gateway_is_no_way_to_a_container() {
        let routes = "Iface Destination Gateway Flags RefCnt Use Metric Mask\neth0 00000000 010011AC 0003 0 0 0 00000000\n\
                      eth1 000012AC 00000000 0001 0 0 0 0000FFFF\ntun0 000013AC 0100080A 0003 0 0 0 0000FFFF\n";
        let reached = [18, 19, 20].map(|second| has_direct_route(routes, Ipv4Addr::new(172, second, 0, 2)));
        assert_eq!(reached, [true, false, false]);
    }
}
