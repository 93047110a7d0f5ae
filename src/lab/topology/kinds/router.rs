//! How `labrun-agent route` finds the lab's cluster, beside HAProxy or PgBouncer.

use serde_json::{Map, Value, json};

use super::{ConfigFile, Site, TemplateError};

/// Its configuration file.
pub const CONFIG: &str = "route.yml";
/// The path of labrun-agent in a container.
pub const AGENT_PATH: &str = "/usr/local/bin/labrun-agent";

/// Its environment in a container, instead of a configuration file.
pub fn environment(site: &Site<'_>) -> Map<String, Value> {
    let (section, hosts) = site.dcs_hosts(site.main_names().next().unwrap_or_default(), str::to_owned);
    let hosts: Vec<String> = hosts.iter().map(|host| format!("'{host}'")).collect();
    let names = names(site).into_iter().map(|(key, value)| (format!("PATRONI_{}", key.to_uppercase()), value));
    names.chain([(format!("PATRONI_{}_HOSTS", section.to_uppercase()), json!(hosts.join(",")))]).collect()
}

/// Its configuration: the names of the cluster and the servers of the DCS. `host` returns the address of a node.
pub fn config(site: &Site<'_>, host: impl Fn(&str) -> String) -> Result<ConfigFile, TemplateError> {
    let mut document = names(site);
    let (section, hosts) = site.dcs_hosts(site.main_names().next().unwrap_or_default(), host);
    document.insert(section.to_owned(), json!({"hosts": hosts}));
    let content = site.render("patroni.yml", &json!({"patroni": document}))?;
    Ok(ConfigFile { path: CONFIG.to_owned(), content, secret: false })
}

/// The names of the cluster, from the settings of the first PostgreSQL node.
fn names(site: &Site<'_>) -> Map<String, Value> {
    site.cluster_settings().into_iter().filter(|(key, _)| ["scope", "namespace"].contains(&key.as_str())).collect()
}
