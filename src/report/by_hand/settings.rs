//! The commands of steps that change settings or ask an agent for an operation.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use super::script::{until, word};
use super::{Done, Writer};
use labrun_lab::localized;
use labrun_lab::model::{EditStep, OperateStep, Operation};
use labrun_record::Source;
use labrun_topology::Service;

/// The sections of Patroni's configuration that it reads only when it starts.
const DCS_SECTIONS: [&str; 3] = ["etcd", "etcd3", "zookeeper"];

/// Settings of a standby that Patroni removes from `postgresql.auto.conf`.
const RECOVERY_SETTINGS: [&str; 4] =
    ["recovery_min_apply_delay", "restore_command", "archive_cleanup_command", "recovery_end_command"];

/// The name and the value in an `ALTER SYSTEM` for such a setting. `RESET` has no value.
pub fn recovery_setting(statement: &str) -> Option<(&'static str, Option<&str>)> {
    let (verb, rest) = statement.trim_end_matches(';').strip_prefix("ALTER SYSTEM ")?.split_once(' ')?;
    let (name, rest) = RECOVERY_SETTINGS.into_iter().find_map(|name| Some((name, rest.strip_prefix(name)?)))?;
    match verb {
        "RESET" if rest.is_empty() => Some((name, None)),
        "SET" => Some((name, Some(rest.strip_prefix(" = '")?.strip_suffix('\'').filter(|it| !it.contains('\''))?))),
        _ => None,
    }
}

/// Changes of files that have consequences for later steps.
#[derive(Debug, Default)]
pub struct Edits {
    /// The variables that replace settings of etcd, by node.
    etcd: BTreeMap<String, Map<String, Value>>,
    /// The nodes with new settings for the DCS that have not been restarted yet.
    pending_restart: BTreeSet<String>,
    /// Whether the file of a node has a certificate for the REST API, until the node reads the file.
    pending_tls: BTreeMap<String, bool>,
    /// The values of `synchronous_mode` that steps have set, by cluster.
    pub synchronous_mode: BTreeMap<String, Value>,
}

impl Writer<'_> {
    pub(super) fn edit(&mut self, edit: &EditStep, done: &Done<'_>) -> Option<()> {
        let (node, set) = (done.fact.node.as_deref()?, self.fill(&Value::Object(edit.set.clone()))?);
        if matches!(self.nodes.get(node)?.service, Service::Etcd { .. }) {
            return self.edit_etcd(node, set.as_object()?);
        }
        let (container, path) = (self.nodes.container(node), word(self.nodes.config_path(node)?));
        self.script.run(format!("edit_yaml {container} {path} {}", word(&set.to_string())));
        if DCS_SECTIONS.iter().any(|section| set.get(section).is_some()) {
            self.edits.pending_restart.insert(node.to_owned());
        }
        if let Some(file) = set.pointer("/restapi/certfile") {
            self.edits.pending_tls.insert(node.to_owned(), !file.is_null());
        }
        Some(())
    }

    pub(super) fn set_recovery_setting(&mut self, node: &str, name: &str, value: Option<&str>) -> Option<()> {
        let (path, url) = (word(self.nodes.config_path(node)?), self.nodes.url(node, "/reload")?);
        if value.is_some() {
            self.script.note(&localized!(
                "ОТЛИЧИЕ ОТ ПРОГОНА: Patroni отменил бы ALTER SYSTEM для {name}, поэтому настройка записывается в его файл.",
                "DIFFERENT FROM THE RUN: Patroni would undo ALTER SYSTEM for {name}, so the setting goes into its file."
            ));
        }
        let set = json!({"postgresql": {"recovery_conf": {name: value}}});
        self.script.run(format!("edit_yaml {} {path} {}", self.nodes.container(node), word(&set.to_string())));
        self.script.run(format!("request 202 {url} -X POST"));
        Some(())
    }

    /// In the project, etcd has no file: it reads each setting from a variable.
    fn edit_etcd(&mut self, node: &str, set: &Map<String, Value>) -> Option<()> {
        let variables = self.edits.etcd.entry(node.to_owned()).or_default();
        for (key, value) in set {
            let (prefix, settings) = match (key.as_str(), value) {
                ("client-transport-security", Value::Object(below)) => ("", below.iter().collect()),
                ("peer-transport-security", Value::Object(below)) => ("peer-", below.iter().collect()),
                (_, Value::Object(_) | Value::Array(_)) => return None,
                _ => ("", vec![(key, value)]),
            };
            for (key, value) in settings {
                let text = if value.is_null() || value.is_string() { value.clone() } else { value.to_string().into() };
                variables.insert(format!("ETCD_{prefix}{key}").replace('-', "_").to_uppercase(), text);
            }
        }
        let services =
            self.edits.etcd.iter().map(|(node, variables)| (node.clone(), json!({"environment": variables})));
        let file = json!({"services": services.collect::<Map<_, _>>()});
        self.script.run(format!("printf '%s\\n' {} > docker-compose.override.yml", word(&file.to_string())));
        Some(())
    }

    /// The command that starts a node with its current files. A container gets new variables only if it is created again.
    pub(super) fn start_command(&mut self, verb: &str, node: &str) -> String {
        self.edits.pending_restart.remove(node);
        self.has_read_its_file(node);
        match self.edits.etcd.contains_key(node) {
            true => format!("docker compose up -d --no-deps --force-recreate {}", word(node)),
            false => format!("docker {verb} {}", self.nodes.container(node)),
        }
    }

    fn has_read_its_file(&mut self, node: &str) {
        match self.edits.pending_tls.remove(node) {
            Some(true) => self.nodes.encrypted.insert(node.to_owned()),
            Some(false) => self.nodes.encrypted.remove(node),
            None => false,
        };
    }

    /// Restarts the nodes whose settings for the DCS were changed, and gives the leader its role back.
    pub(super) fn restart_for_dcs_settings(&mut self) {
        let nodes = std::mem::take(&mut self.edits.pending_restart);
        let Some(first) = nodes.first() else { return };
        self.script.note(&localized!(
            "ОТЛИЧИЕ ОТ ПРОГОНА: Patroni читает настройки DCS только при запуске. Узлы нужно перезапустить, и запись на \
             это время прервётся.",
            "DIFFERENT FROM THE RUN: Patroni reads its settings for the DCS only when it starts. The nodes have to be \
             restarted, which interrupts the writes."
        ));
        let containers: Vec<String> = nodes.iter().map(|node| self.nodes.container(node)).collect();
        self.script.run(format!("docker restart {}", containers.join(" ")));
        self.restore_leader(first);
    }

    /// Notes the changes of the dynamic configuration that matter for later commands.
    fn configured(&mut self, node: &str, set: &Value) {
        if let Some(mode) = set.get("synchronous_mode") {
            self.edits.synchronous_mode.insert(self.nodes.scope(node).to_owned(), mode.clone());
        }
        if !set["takeover_after"].is_null() && set["takeover_after"] != 0 && self.nodes.had_labrun_agent() {
            self.script.note(&localized!(
                "ОТЛИЧИЕ ОТ ПРОГОНА: Patroni не учитывает takeover_after. Он заменяет убитого лидера только после \
                 окончания аренды (ttl).",
                "DIFFERENT FROM THE RUN: Patroni ignores takeover_after. It replaces a killed leader only when the lease \
                 has expired (ttl)."
            ));
        }
    }

    pub(super) fn operate(&mut self, operate: &OperateStep, done: &Done<'_>) -> Option<()> {
        let Source::Operation { body, .. } = &done.fact.source else { return None };
        let node = done.fact.node.as_deref()?;
        let body = match &operate.set {
            Some(set) => self.fill(&Value::Object(set.clone()))?,
            None => serde_json::from_str(body).ok()?,
        };
        let (method, path) = operate.operation.call();
        let result = done.fact.operation()?;
        let status = operate.expect_status.or(result.response.status).unwrap_or(200);
        let url = self.nodes.url(node, path)?;
        let mut command = format!("request {status} {url} -X {method} -d {}", word(&body.to_string()));
        if operate.operation == Operation::Switchover && status == 200 {
            self.script.note(&localized!(
                "На загруженной машине Patroni может ответить 503, хотя переключение ещё идёт.",
                "On a busy machine, Patroni can answer 503 although the switchover is still in progress."
            ));
            command += " || has 'HTTP 503'";
        }
        if operate.operation == Operation::Configure && status == 200 {
            self.configured(node, &body);
        }
        self.script.run(command);
        self.roles.may_have_changed();
        match operate.operation {
            Operation::Switchover => self.roles.candidate = result.to,
            Operation::Reload => self.has_read_its_file(node),
            // Patroni notices a pause only in its next loop. Until then, it would repair what the next steps break.
            Operation::Configure if body["pause"] == true && done.has_passed() => {
                for member in self.nodes.members(self.nodes.scope(node)) {
                    if self.is_reachable(member) {
                        let url = self.nodes.url(member, "/patroni")?;
                        self.script.run(until(&format!("request 200 {url} && has '\"pause\": true'")));
                    }
                }
            }
            Operation::Configure | Operation::Restart | Operation::Reinitialize => {}
        }
        Some(())
    }
}
