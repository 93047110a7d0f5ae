//! The settings: the dynamic configuration in the DCS, combined with the node's own file.

use std::sync::Arc;

use indexmap::IndexMap;

use super::{Controller, Effect, Rules, start};
use crate::cluster::{Cluster, json};
use crate::config::{self, Config, Settings};
use crate::decide::{self, ParameterChange};

impl<R: Rules> Controller<R> {
    /// The node's file was read again, so PostgreSQL's files must be written again.
    pub(super) fn configured(&mut self, config: Arc<Config>) {
        self.view.me = start::me(&config);
        self.config = config;
        (self.applied, self.need.reload) = (None, true);
        self.busy.chore_backoff.clear();
        let cluster = self.view.dcs.cluster.clone().unwrap_or_default();
        self.apply_dynamic_config(&cluster);
    }

    /// Applies the dynamic configuration if it has changed.
    pub(super) fn apply_dynamic_config(&mut self, cluster: &Cluster) {
        let known = Some(&self.view.facts.config).filter(|known| known.is_from_store).map(|known| &known.value);
        let Some(dynamic) = cluster.config.as_ref().map(|config| &config.value).or(known) else { return };
        if self.applied.as_ref() == Some(dynamic) {
            return;
        }
        config::dynamic::warn(&dynamic.0, self.applied.as_ref().map(|applied| &applied.0));
        let usable = self.view.settings.repaired(&dynamic.0);
        let mut settings = Settings::new(&self.config, &usable);
        settings.use_role(&self.config, self.role_of_settings());
        settings.enforce_feedback = decide::needs_feedback(&self.view.me, &settings, cluster);
        let old = &self.view.settings;
        let postgres_changed = settings.enforce_feedback != old.enforce_feedback
            || settings.recovery != old.recovery
            || settings.standby_cluster != old.standby_cluster
            || settings.parameters != old.parameters
            || settings.custom_conf != old.custom_conf
            || settings.pg_hba != old.pg_hba
            || settings.pg_ident != old.pg_ident
            || settings.pg_hosts != old.pg_hosts
            || settings.manages_synchronized_slots != old.manages_synchronized_slots;
        let first = self.applied.replace(dynamic.clone()).is_none();
        if self.view.settings.pause && !settings.pause && !self.is_up() {
            self.inspect_as_at_start();
        }
        self.view.settings = settings;
        self.ask_for_lease();
        self.apply_settings(json::spaced(&usable), postgres_changed || first);
    }

    /// A new data directory has no `patroni.dynamic.json`, or the old one of a backup. If the store loses the
    /// configuration, this file may be its only copy.
    pub(super) fn save_dynamic_config(&mut self) {
        let has_data = self.view.pg.data.system_identifier().is_some();
        let was_saved = std::mem::replace(&mut self.is_config_saved, has_data);
        if let Some(applied) = self.applied.as_ref().filter(|_| has_data && !was_saved) {
            self.apply_settings(json::spaced(&self.view.settings.repaired(&applied.0)), false);
        }
    }

    /// Whether hot_standby_feedback is needed also depends on which member replicates from which.
    pub(super) fn apply_topology(&mut self, cluster: &Cluster) {
        let needed = decide::needs_feedback(&self.view.me, &self.view.settings, cluster);
        let known = cluster.config.as_ref().filter(|_| needed != self.view.settings.enforce_feedback);
        let Some(dynamic) = known.map(|config| &config.value) else { return };
        self.view.settings.enforce_feedback = needed;
        self.apply_settings(json::spaced(&self.view.settings.repaired(&dynamic.0)), true);
    }

    pub(super) fn apply_settings(&mut self, json: String, postgres_changed: bool) {
        // A reload would replace the recovery settings of a custom bootstrap, and end its recovery too early.
        let bootstraps = self.view.job.is_some_and(|job| job.kind == decide::JobKind::Bootstrap)
            || matches!(self.view.pg.data, decide::DataDir::Initialising { phase, .. } if !phase.complete);
        if bootstraps || self.view.pg.data.system_identifier().is_none() {
            return;
        }
        let force = std::mem::take(&mut self.need.reload);
        let postmaster = self.postmaster.filter(|_| postgres_changed || force);
        self.effects.push(Effect::ApplySettings { json, postmaster, force });
    }

    pub(super) fn pending(&mut self, found: Result<IndexMap<String, ParameterChange>, String>) {
        self.need.pending_restart = found.is_err();
        match found {
            Ok(found) => {
                let old = &self.view.pg.pending_restart;
                for (name, change) in found.iter().filter(|(name, change)| old.get(*name) != Some(change)) {
                    let (from, to) = (&change.old_value, &change.new_value);
                    tracing::info!("Changed {name} from '{from}' to '{to}' (restart might be required)");
                }
                self.view.pg.pending_restart = found;
            }
            Err(error) => tracing::debug!("cannot check for parameters that need a restart: {error}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{answer, controller, keys};
    use super::super::{Effect, Event};
    use crate::cluster::{Cluster, DynamicConfig, Versioned};
    use crate::decide::testing::{NOW, SYSID, replica};
    use crate::decide::{DataDir, Phase};

    const SETTINGS: &str = r#"{"ttl": 40}"#;

    fn with_settings(cluster: Cluster) -> Cluster {
        let value = DynamicConfig::parse(SETTINGS.as_bytes()).unwrap();
        Cluster { config: Some(Versioned { value, version: 1 }), ..cluster }
    }

    fn saves(effects: &[Effect]) -> bool {
        effects.iter().any(|effect| matches!(effect, Effect::ApplySettings { json, .. } if json == SETTINGS))
    }

    #[test]
    fn the_configuration_is_saved_in_a_new_data_directory() {
        let mut controller = controller(replica());
        let cluster = with_settings(controller.cluster());
        let data = std::mem::replace(&mut controller.view.pg.data, DataDir::Empty);
        assert!(!saves(&controller.effects_of(keys(cluster.clone()), NOW)));
        controller.view.pg.data = data;
        assert!(saves(&controller.effects_of(keys(cluster.clone()), NOW)));
        assert!(!saves(&controller.effects_of(keys(cluster), NOW)));
    }

    #[test]
    fn the_nodes_file_can_be_reloaded_while_the_config_key_is_missing() {
        let mut controller = controller(replica());
        let cluster = controller.cluster();
        controller.effects_of(keys(with_settings(cluster.clone())), NOW);
        controller.effects_of(keys(Cluster { config: None, ..cluster }), NOW);
        let config = controller.config.clone();
        assert!(saves(&controller.effects_of(Event::Configured(config), NOW)));
    }

    #[test]
    fn a_failed_search_for_pending_restarts_is_repeated_once_when_the_server_answers() {
        let mut controller = controller(replica());
        let server = controller.view.pg.server.clone().unwrap();
        controller.effects_of(Event::Pending(Err("the database system is starting up".into())), NOW);
        for is_repeated in [true, false] {
            let effects = controller.effects_of(answer(server.clone(), NOW), NOW);
            assert_eq!(effects.iter().any(|effect| matches!(effect, Effect::CheckPendingRestart)), is_repeated);
        }
    }

    #[test]
    fn a_reload_does_not_disturb_a_bootstrap() {
        for complete in [false, true] {
            let mut controller = controller(replica());
            let phase = Phase { created: 1, complete };
            controller.view.pg.data = DataDir::Initialising { system_identifier: SYSID, phase };
            let effects = controller.effects_of(Event::Configured(controller.config.clone()), NOW);
            assert_eq!(effects.iter().any(|effect| matches!(effect, Effect::ApplySettings { .. })), complete);
        }
    }
}
