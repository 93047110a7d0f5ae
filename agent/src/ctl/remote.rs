//! One cluster as an operator reaches it: its keys in the store, and the REST API of its members.

use std::path::PathBuf;
use std::time::Duration;

use serde_json::Value;

use super::{Error, Options, terminal, variable};
use crate::api::peers::{self, Access};
use crate::cluster::{Cluster, Member, Paths, json};
use crate::config::{self, Dcs, PeerAccess, StoreAddress};
use crate::dcs::visit;
use crate::decide::Write;

/// The time limit for the store, and for requests that a member answers at once.
pub const LIMIT: Duration = Duration::from_secs(10);
/// The time limit for a restart or a change of the leader, which a member answers when it is done.
pub const LONG_LIMIT: Duration = Duration::from_secs(3600);
const OF_PACKAGE: &str = "/etc/labrun-agent/config.yml";

pub struct Remote {
    pub name: String,
    dcs: Dcs,
    paths: Paths,
    access: Access,
}

/// The answer of a member.
pub struct Reply {
    pub code: u16,
    pub text: String,
}

impl Remote {
    /// By default, the cluster is the one in the configuration.
    pub fn new(options: &Options, name: Option<&str>) -> Result<Remote, Error> {
        let url = options.dcs_url.clone().or_else(|| Some(variable("DCS_URL")?.to_string_lossy().into_owned()));
        let store = url.as_deref().map(store_address).transpose()?;
        let environment = config::environment();
        let has_settings = store.is_some() || environment.iter().any(|(name, _)| name.starts_with("PATRONI_"));
        let file = match options.config_file.clone().or_else(|| variable("PATRONICTL_CONFIG_FILE").map(PathBuf::from)) {
            Some(file) if std::fs::File::open(&file).is_err() => {
                return Err(Error::Refused(format!(
                    "Provided config file {} not existing or no read rights. Check the -c/--config-file parameter",
                    file.display()
                )));
            }
            Some(file) => Some(file),
            None => default_file(has_settings),
        };
        if file.is_none() && !has_settings {
            return Err(Error::refused("there is no configuration: name a node's file with -c, or the store with -d"));
        }
        let mut found = config::operator(file.as_deref(), environment, store)?;
        found.warnings.iter().for_each(|warning| terminal::warn(&format!("Warning: {warning}")));
        found.peers.insecure |= options.insecure;
        // A user who only watches the cluster may be unable to read the private key.
        let peers = if options.command.uses_rest_api() { found.peers } else { PeerAccess::default() };
        let name = name.map(str::to_owned).or(found.scope);
        let name = name.ok_or_else(|| Error::refused("name the cluster, or set `scope` in the configuration"))?;
        // The path would be that of all clusters.
        if name.split('/').all(str::is_empty) {
            return Err(Error::refused("the name of the cluster is empty"));
        }
        let paths = Paths::new(&found.namespace, &name);
        Ok(Remote { name, dcs: found.dcs, paths, access: Access::new(&peers)? })
    }

    pub async fn keys(&self) -> Result<Cluster, Error> {
        self.within_limit(visit::read(&self.dcs, &self.paths)).await
    }

    pub async fn write(&self, write: &Write) -> Result<(), Error> {
        self.within_limit(visit::write(&self.dcs, &self.paths, write)).await
    }

    pub async fn remove(&self) -> Result<(), Error> {
        self.within_limit(visit::remove(&self.dcs, &self.paths)).await
    }

    async fn within_limit<T>(&self, request: impl Future<Output = Result<T, String>>) -> Result<T, Error> {
        let late = |_| Err(format!("no answer within {} s", LIMIT.as_secs()));
        let done = tokio::time::timeout(LIMIT, request).await.unwrap_or_else(late);
        done.map_err(|reason| Error::Store { store: self.dcs.name(), hosts: self.dcs.hosts().join(", "), reason })
    }

    /// Sends a request such as `POST restart` to a member.
    pub async fn call(
        &self,
        member: &Member,
        request: &str,
        body: Option<&Value>,
        limit: Duration,
    ) -> Result<Reply, Error> {
        let (method, route) = request.split_once(' ').unwrap_or((request, ""));
        let api = member.data.api_url.as_str();
        let url = format!("{}/{route}", api.strip_suffix("/patroni").unwrap_or(api));
        let sent =
            tokio::time::timeout(limit, peers::request(&self.access, method, &url, body.map(json::spaced))).await;
        let reply = sent.unwrap_or_else(|_| Err(format!("no answer within {} s", limit.as_secs())));
        let reply = reply.map_err(|reason| Error::Unreachable { member: member.name.clone(), reason })?;
        Ok(Reply { code: reply.code, text: String::from_utf8_lossy(&reply.body).into_owned() })
    }

    /// What a member says about itself.
    pub async fn status(&self, member: &Member) -> Result<Value, Error> {
        let reply = self.call(member, "GET patroni", None, LIMIT).await?;
        let reason = format!("its answer with the status {} is not JSON", reply.code);
        serde_json::from_str(&reply.text).map_err(|_| Error::Unreachable { member: member.name.clone(), reason })
    }
}

fn default_file(has_settings: bool) -> Option<PathBuf> {
    let variable = |name| variable(name).map(PathBuf::from);
    let folder = variable("XDG_CONFIG_HOME").or_else(|| Some(variable("HOME")?.join(".config")));
    let own = folder.map(|folder| folder.join("patroni/patronictl.yaml"));
    own.into_iter().chain((!has_settings).then(|| OF_PACKAGE.into())).find(|file| file.exists())
}

/// Parses `STORE://HOST:PORT/NAMESPACE`. Messages never quote it whole, because it may contain a password.
fn store_address(url: &str) -> Result<StoreAddress, Error> {
    let (scheme, rest) = url.split_once("://").unwrap_or(("", url));
    let (server, namespace) = rest.split_once('/').unwrap_or((rest, ""));
    let (host, port) = match server.rsplit_once(':') {
        Some((host, port)) if !port.ends_with(']') => (host, Some(port)),
        _ => (server, None),
    };
    let (section, usual_port) = match (scheme, port) {
        _ if server.contains('@') => return Err(Error::refused("-d takes no login: write it in the configuration")),
        ("zookeeper", _) | ("", Some("2181")) => ("zookeeper", "2181"),
        ("etcd3", _) => ("etcd3", "2379"),
        ("", _) => return Err(Error::refused("-d must begin with zookeeper:// or etcd3://")),
        ("etcd", _) => return Err(Error::Refused(format!("etcd:// {}", config::ETCD_V2))),
        ("consul" | "exhibitor" | "kubernetes" | "raft", _) => {
            return Err(Error::Refused(format!("the store `{scheme}` is not supported: use zookeeper:// or etcd3://")));
        }
        _ => return Err(Error::Refused(format!("Unknown dcs scheme: {scheme}"))),
    };
    let host = format!("{}:{}", if host.is_empty() { "localhost" } else { host }, port.unwrap_or(usual_port));
    Ok(StoreAddress { section, host, namespace: Some(namespace.to_owned()).filter(|name| !name.is_empty()) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_parts_of_a_store_have_defaults_and_other_stores_are_refused_by_name() {
        let parsed = |url| store_address(url).map(|it| format!("{} {} {:?}", it.section, it.host, it.namespace));
        assert_eq!(parsed("etcd3://").unwrap(), "etcd3 localhost:2379 None");
        assert_eq!(parsed("zookeeper://[::1]/a/b").unwrap(), "zookeeper [::1]:2181 Some(\"a/b\")");
        assert!(parsed("consul://a").unwrap_err().to_string().contains("`consul` is not supported"));
        assert!(!parsed("etcd3://me:secret@a").unwrap_err().to_string().contains("secret"));
    }
}
