//! The repository for backups with pgBackRest, which all PostgreSQL nodes use, and their `pgbackrest.conf`.

use serde_json::json;

use crate::expr::types::{Type, field};
use crate::kinds::{ConfigFile, Site, TemplateError};

/// The configuration file on the local backend. The nodes' environment names it, because all nodes share `/etc`.
pub const CONFIG: &str = "pgbackrest.conf";
/// The environment variable that names it.
pub const VARIABLE: &str = "PGBACKREST_CONFIG";
/// The folder of the repository beside the nodes' folders, on the local backend. No node can have this name.
pub const FOLDER: &str = ".backups";
/// The paths that pgBackRest uses by default, in a container.
pub const CONFIG_PATH: &str = "/etc/pgbackrest/pgbackrest.conf";
pub(super) const REPOSITORY_PATH: &str = "/var/lib/pgbackrest";
const LOCK_PATH: &str = "/tmp/pgbackrest";
/// The volume with the repository, which all containers mount.
pub(super) const VOLUME: &str = "backups";

/// The folders of a node that pgBackRest needs.
pub struct Folders {
    /// The repository.
    pub repository: String,
    /// PostgreSQL's data directory.
    pub data: String,
    /// Locks. Nodes with a common folder would block each other.
    pub locks: String,
}

impl Folders {
    /// Those of a container with this data directory.
    pub fn in_container(data: String) -> Folders {
        Folders { repository: REPOSITORY_PATH.to_owned(), data, locks: LOCK_PATH.to_owned() }
    }
}

/// The configuration file of a node, if the lab has a repository.
pub fn config(site: &Site<'_>, path: String, folders: &Folders) -> Result<Option<ConfigFile>, TemplateError> {
    let Some(backups) = &site.topology().backups else { return Ok(None) };
    let context = json!({
        "stanza": backups.stanza,
        "repository": folders.repository,
        "data_dir": folders.data,
        "lock_dir": folders.locks,
    });
    Ok(Some(ConfigFile { path, content: site.render(CONFIG, &context)?, secret: false }))
}

pub(super) fn template_values() -> Type {
    Type::record([
        field("stanza", Type::Text, "the name of the cluster in the repository"),
        field("repository", Type::Text, "the folder of the repository"),
        field("data_dir", Type::Text, "PostgreSQL's data directory"),
        field("lock_dir", Type::Text, "the folder for pgBackRest's locks"),
    ])
}
