//! The `postgresql` section, which is both in the dynamic configuration and in the node's file.

use std::path::Path;

use serde_json::{Map, Value};

use super::Config;
use super::parameters::{Parameters, effective, text};
use super::scripts::ReplicaMethod;
use crate::cluster::MemberRole;

/// The node's own values override the dynamic ones.
pub(super) struct Section<'a> {
    pub(super) dynamic: &'a Value,
    pub(super) own: &'a Map<String, Value>,
    /// Selects keys such as `parameters_primary`.
    pub(super) role: MemberRole,
}

/// Settings of `recovery.conf` with which PostgreSQL 12 and later do not start.
const FORMER_RECOVERY: [&str; 3] = ["standby_mode", "trigger_file", "pause_at_recovery_target"];

/// The parameters that a node gets in this role from its file, which may be incomplete, and the dynamic configuration.
pub fn written_parameters(file: &Value, dynamic: &Value, role: MemberRole) -> Parameters {
    let none = Map::new();
    let own = file["postgresql"].as_object().unwrap_or(&none);
    let section = Section { dynamic: &dynamic["postgresql"], own, role };

    let written = |key: &str| own.get(key).and_then(text).unwrap_or_default();
    let listen = written("listen");
    let (hosts, port) = listen.rsplit_once(':').unwrap_or((&listen, "5432"));
    let fixed = [hosts.to_owned(), port.to_owned(), text(&file["scope"]).unwrap_or_default()];
    section.merged_parameters(fixed, Path::new(&written("data_dir")))
}

impl Section<'_> {
    pub(super) fn get(&self, key: &str) -> Option<&Value> {
        let local = self.own.get(key).filter(|value| !value.is_null());
        local.or_else(|| self.dynamic.get(key)).filter(|value| !value.is_null())
    }

    /// The variant of a key for the role.
    fn of_role(&self, key: &str) -> Option<&Value> {
        let suffix = match self.role {
            MemberRole::Primary | MemberRole::Promoted => "primary",
            MemberRole::Replica | MemberRole::Demoted => "replica",
            MemberRole::StandbyLeader => "standby_leader",
            MemberRole::Uninitialized => return None,
        };
        self.get(&format!("{key}_{suffix}"))
    }

    /// Whether a setting such as `parameters_replica` exists for this role.
    pub(super) fn is_specific(&self) -> bool {
        ["parameters", "pg_hba", "pg_ident", "pg_hosts"].iter().any(|key| self.of_role(key).is_some())
    }

    pub(super) fn flag(&self, key: &str) -> Option<bool> {
        super::flag(self.get(key))
    }

    /// `pg_hba`, `pg_ident` or `pg_hosts`. The lines for the role replace the common ones.
    pub(super) fn lines(&self, key: &str) -> Option<Vec<String>> {
        let lines = self.of_role(key).filter(|lines| lines.is_array()).or_else(|| self.get(key))?.as_array()?;
        let lines: Vec<_> = lines.iter().filter_map(|line| line.as_str().map(str::to_owned)).collect();
        (!lines.is_empty()).then_some(lines)
    }

    pub(super) fn replica_methods(&self) -> Vec<ReplicaMethod> {
        let named = ["create_replica_methods", "create_replica_method"].iter().find_map(|key| self.get(key));
        let names: Vec<_> = match named {
            Some(Value::Array(names)) => names.iter().filter_map(Value::as_str).collect(),
            Some(Value::String(names)) => names.split(',').map(str::trim).filter(|name| !name.is_empty()).collect(),
            _ => Vec::new(),
        };
        let names = if names.is_empty() { vec!["basebackup"] } else { names };
        names.into_iter().map(|name| ReplicaMethod::new(name, self.get(name))).collect()
    }

    /// The parameters with which the node's PostgreSQL starts.
    pub(super) fn parameters(&self, config: &Config) -> Parameters {
        let fixed = [config.listen.host.clone(), config.listen.port.to_string(), config.scope.clone()];
        self.merged_parameters(fixed, &config.data_dir)
    }

    /// As in Patroni, the parameters for the role override the others, even those in the node's file.
    fn merged_parameters(&self, fixed: [String; 3], data_dir: &Path) -> Parameters {
        let none = Map::new();
        let dynamic = self.dynamic.get("parameters").and_then(Value::as_object).unwrap_or(&none);
        let own = [self.own.get("parameters"), self.of_role("parameters")];
        let own: Vec<_> = own.into_iter().flatten().filter_map(Value::as_object).collect();
        let mut parameters = effective(dynamic, &own, fixed);

        // PostgreSQL would look for these files in the agent's working directory.
        let dir = self.own.get("config_dir").and_then(Value::as_str).filter(|dir| !dir.is_empty());
        let dir = dir.map_or(data_dir, Path::new);
        for name in ["hba_file", "ident_file", "hosts_file"] {
            if let Some(file) = parameters.get_mut(name) {
                *file = dir.join(&*file).display().to_string();
            }
        }
        parameters
    }

    pub(super) fn recovery(&self) -> Parameters {
        let given = self.get("recovery_conf").and_then(Value::as_object).into_iter().flatten();
        let ours = |name: &str| name.starts_with("recovery_target") || name.starts_with("primary_");
        given
            .filter_map(|(name, value)| Some((name.to_ascii_lowercase(), text(value)?)))
            .filter(|(name, _)| !ours(name) && !FORMER_RECOVERY.contains(&name.as_str()))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Settings, read};
    use super::*;
    use serde_json::json;

    /// The reference file with more keys in its `postgresql` section, and the settings with a dynamic one.
    fn node(own: Value, shared: Value) -> (Config, Settings) {
        let (mut config, _) = read("f", include_str!("../../tests/data/postgres0.yml"), []).unwrap();
        config.postgresql.extend(own.as_object().unwrap().clone());
        let settings = Settings::new(&config, json!({"postgresql": shared}).as_object().unwrap());
        (config, settings)
    }

    #[test]
    fn parameters_of_a_role_override_the_others_except_for_those_of_the_whole_cluster() {
        let own = json!({"parameters": {"work_mem": "2MB"}, "parameters_standby_leader": {"work_mem": "5MB"}});
        let shared = json!({
            "parameters": {"jit": "off"},
            "parameters_primary": {"work_mem": "3MB", "max_connections": 500},
            "parameters_standby_leader": {"jit": "on"},
        });
        let (config, mut settings) = node(own, shared);
        let mut of = |role| {
            let changed = settings.use_role(&config, role);
            (changed, ["work_mem", "jit", "max_connections"].map(|name| settings.parameters[name].clone()).join(" "))
        };
        assert_eq!(of(MemberRole::Replica), (false, "2MB off 100".into()));
        assert_eq!(of(MemberRole::Primary), (true, "3MB off 100".into()));
        assert_eq!(of(MemberRole::Primary), (false, "3MB off 100".into()));
        assert_eq!(of(MemberRole::Demoted), (true, "2MB off 100".into()));
        assert_eq!(of(MemberRole::StandbyLeader), (true, "5MB off 100".into()));
    }

    #[test]
    fn access_rules_of_a_role_replace_the_common_ones() {
        let shared = json!({"pg_hba": ["common"], "pg_hba_replica": ["reader"], "pg_ident_primary": ["writer"]});
        let (config, mut settings) = node(json!({}), shared);
        let lines = |line: &str| Some(vec![line.to_owned()]);
        settings.use_role(&config, MemberRole::Replica);
        assert_eq!((&settings.pg_hba, &settings.pg_ident), (&lines("reader"), &None));
        settings.use_role(&config, MemberRole::Primary);
        assert_eq!((settings.pg_hba, settings.pg_ident), (lines("common"), lines("writer")));
    }

    #[test]
    fn files_with_access_rules_are_relative_to_the_folder_of_the_configuration() {
        let files = json!({"parameters": {"hba_file": "rules.conf", "ident_file": "/srv/maps.conf"}});
        let (_, settings) = node(json!({"config_dir": "/etc/pg"}), files);
        assert_eq!(settings.parameters["hba_file"], "/etc/pg/rules.conf");
        assert_eq!(settings.parameters["ident_file"], "/srv/maps.conf");
    }

    #[test]
    fn recovery_settings_that_postgresql_no_longer_has_are_left_out() {
        let recovery = json!({"standby_mode": "on", "trigger_file": "/t", "restore_command": "fetch %f %p"});
        let (_, settings) = node(json!({"recovery_conf": recovery}), json!({}));
        assert_eq!(settings.recovery.keys().collect::<Vec<_>>(), ["restore_command"]);
    }
}
