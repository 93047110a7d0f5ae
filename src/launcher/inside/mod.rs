//! The programs of the launcher's containers.
//!
//! A keeper has two sockets in its volume: one for commands, and one for connections to its ports. The other containers
//! mount that volume, so the keeper needs no port and no change when a command or a port is added.

pub mod account;
pub mod client;
pub mod keeper;
mod message;
pub mod relay;
pub mod separation;

use std::path::{Path, PathBuf};

/// Docker's socket, in a container that has it.
pub const ENGINE_SOCKET: &str = "/var/run/docker.sock";
/// The folder of the two sockets in a keeper's volume. Only root may enter it.
const SOCKETS: &str = "keeper";

fn commands_socket(volume: &Path) -> PathBuf {
    volume.join(SOCKETS).join("commands")
}

fn ports_socket(volume: &Path) -> PathBuf {
    volume.join(SOCKETS).join("ports")
}
