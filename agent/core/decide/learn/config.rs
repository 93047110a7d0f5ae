//! Decides which dynamic configuration is in force.

use crate::cluster::Cluster;
use crate::config::flag;
use crate::decide::view::{DataDir, View, system_identifier};

impl View {
    /// Adopts the config key of a new snapshot: `KnownConfig::learn`.
    ///
    /// That of another cluster is ignored. A new node may have created it in an emptied store, and the copy in this node's
    /// data directory is then all that is left of the old one. In pause mode the identifiers may differ during an upgrade.
    pub fn learn_config(&mut self, cluster: &mut Cluster) -> Option<&'static str> {
        let known = &mut self.facts.config;
        let identifiers = self.pg.data.system_identifier().zip(system_identifier(cluster));
        let is_member = known.is_from_store && !matches!(self.pg.data, DataDir::Initialising { .. });
        let is_foreign = is_member && identifiers.is_some_and(|(ours, theirs)| ours != theirs) && !self.settings.pause;
        if let Some(key) =
            cluster.config.as_mut().filter(|key| is_foreign && flag(key.value.get("pause")) != Some(true))
        {
            key.value.clone_from(&known.value);
        }
        known.learn(&mut cluster.config)
    }
}
