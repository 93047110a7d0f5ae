//! The directories that a copy will fill with tablespaces. pg_basebackup writes them first and leaves them behind if it
//! fails, and the next attempt refuses them. They can be emptied only if they were known to be empty before.

use std::path::PathBuf;

use super::rewind_user;
use super::sql::Connection;
use crate::config::{Config, ListOption};
use crate::decide::Upstream;

/// None if the source allows no SQL login.
pub(super) async fn of_copy(config: &Config, from: &Upstream, options: &[ListOption]) -> Vec<PathBuf> {
    for user in [rewind_user(config), &config.authentication.replication] {
        if let Ok(connection) = Connection::to(&from.host, from.port.clone(), &config.database, user).await
            && let Ok(rows) = connection.rows("SELECT pg_tablespace_location(oid) FROM pg_tablespace").await
        {
            let locations = rows.iter().filter_map(|row| row.get(0)).filter(|path| path.starts_with('/'));
            return locations.map(|path| mapped(path, options)).collect();
        }
    }
    Vec::new()
}

fn mapped(location: &str, options: &[ListOption]) -> PathBuf {
    let mappings = options.iter().filter(|option| option.name == "tablespace-mapping");
    let mut pairs = mappings.filter_map(|option| option.value.as_ref()?.split_once('='));
    pairs.find(|(old, _)| old.trim_end_matches('/') == location).map_or(location, |(_, new)| new).into()
}
