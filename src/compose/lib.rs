//! Reads and analyzes compose projects without starting them.
//!
//! Only `files` accesses the disk. Everything else consists of pure functions over the files' texts.

use labrun_lab as lab;
use labrun_topology as topology;

pub mod answers;
pub mod base;
mod effects;
pub mod etcd;
pub mod files;
pub mod folder;
pub mod haproxy;
mod helpers;
pub mod kind;
pub mod member;
pub mod origin;
pub mod project;
pub mod restore;
pub mod routing;
pub mod runs;
pub mod secrets;
pub mod shell;
pub mod spilo;
pub mod startup;
pub mod store;
pub mod submission;
pub mod surroundings;
mod template;
pub mod value;

pub use files::{Unread, read as read_files};
pub use kind::Kind;
pub use member::is_one as is_patroni;
pub use submission::Submission;

use project::Service;

/// ZooKeeper's default port for clients.
pub const CLIENT_PORT: u16 = 2181;

/// The port that a ZooKeeper service listens on for clients.
pub fn client_port(service: &Service) -> u16 {
    let set = ["ZOOKEEPER_CLIENT_PORT", "ZOO_PORT_NUMBER"].iter().find_map(|name| service.environment.get(*name));
    set.and_then(|port| port.parse().ok()).unwrap_or(CLIENT_PORT)
}

/// Reads and analyzes the project in a folder.
pub fn read(dir: &std::path::Path) -> Result<Submission, crate::lab::Diagnostic> {
    Ok(Submission::read(&files::read(dir)?))
}
