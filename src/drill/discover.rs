//! Finds the members of a cluster, and describes it as an endpoints file.

use std::path::Path;

use futures_util::future::select_ok;
use labrun_attach::{EndpointsFile, is_endpoints_file, reach_rest};
use labrun_lab::localized;
use serde_json::{Value, json};

use super::cluster::Cluster;
use super::patroni_file::PatroniFile;
use super::rest::Api;
use super::{DrillError, Refusal, Request, source};

/// The folder of relative paths. A discovered file has none.
pub(crate) const BASE: &str = ".";

/// Words that select nodes or paths in a lab, so that no node can have them as its name.
const RESERVED: [&str; 11] =
    ["leader", "replica", "replicas", "standby", "sync", "proxy", "direct", "entries", "all", "dcs", "pooler"];

/// A cluster that was found, and not yet checked.
#[derive(Debug, Clone)]
pub struct Discovery {
    /// The cluster.
    pub cluster: Cluster,
    pub(crate) patroni: PatroniFile,
    file: Value,
    source: String,
    /// See [`without_tls`].
    downgraded: Option<String>,
}

/// Asks one member for the cluster.
pub async fn discover(request: &Request) -> Result<Discovery, DrillError> {
    let source::Start { mut file, rest, patroni } = source::read(&request.source)?;
    request.apply(&mut file, |name| std::env::var(name).ok())?;
    let so_far = &typed(&file, &request.source)?;
    let asked = rest.iter().map(|address| {
        Box::pin(async move { reach(so_far, address, address)?.cluster(so_far.scope.as_deref()).await })
    });
    let (cluster, _) = select_ok(asked).await?;
    let downgraded = without_tls(&file, &rest, &cluster);
    add_cluster(&mut file, &cluster, &patroni);
    Ok(Discovery { cluster, patroni, file, source: request.source.clone(), downgraded })
}

/// A member that is not in the file and announces a REST API without TLS, although all `given` addresses have it.
fn without_tls(file: &Value, given: &[String], cluster: &Cluster) -> Option<String> {
    let has_tls = |address: &String| address.starts_with("https://");
    if file["tls"]["verify"] == false || !given.iter().all(has_tls) {
        return None;
    }
    let mut new = cluster.members.iter().filter(|member| members(file).all(|(_, name, _)| name != member.name));
    new.find(|member| member.rest.as_ref().is_some_and(|rest| !has_tls(rest))).map(|member| member.name.clone())
}

fn typed(file: &Value, source: &str) -> Result<EndpointsFile, DrillError> {
    serde_json::from_value(file.clone())
        .map_err(|error| DrillError::Source { given: source.to_owned(), why: error.to_string() })
}

fn reach(file: &EndpointsFile, name: &str, address: &str) -> Result<Api, DrillError> {
    use std::net::ToSocketAddrs;
    let server = name.to_owned();
    // A name that does not resolve is no mistake in a file.
    if let Err(error) = address.rsplit("://").next().unwrap_or(address).trim_end_matches('/').to_socket_addrs() {
        return Err(DrillError::RestUnreachable { server, why: format!("{address}: {error}") });
    }
    Ok(Api { name: server, address: reach_rest(file, Path::new(BASE), address)? })
}

fn nodes(file: &Value) -> impl Iterator<Item = (&String, &Value)> {
    file["nodes"].as_object().into_iter().flatten()
}

/// The nodes with PostgreSQL: their names, the names of their members, and their settings.
fn members(file: &Value) -> impl Iterator<Item = (&str, &str, &Value)> {
    let postgres = nodes(file).filter(|(_, node)| node["kind"] == "postgres");
    postgres.map(|(name, node)| (name.as_str(), node["member"].as_str().unwrap_or(name), node))
}

fn is_store(node: &Value) -> bool {
    node["kind"] == "etcd" || node["kind"] == "zookeeper"
}

/// Adds the members and the store that the file lacks, and makes each HAProxy an entry point.
fn add_cluster(file: &mut Value, cluster: &Cluster, patroni: &PatroniFile) {
    file["scope"] = cluster.scope.as_str().into();
    for member in &cluster.members {
        let is_known = members(file).any(|(_, name, _)| name == member.name);
        if let (false, Some(sql), Some(rest)) = (is_known, &member.sql, &member.rest) {
            let name = free_name(file, &member.name);
            let other = Some(&member.name).filter(|member| **member != name);
            file["nodes"][name] = json!({"kind": "postgres", "member": other, "sql": sql, "rest": rest});
        }
    }
    if !nodes(file).any(|(_, node)| is_store(node)) {
        let kind = if patroni.store == Some("zookeeper") { "zookeeper" } else { "etcd" };
        for (at, host) in patroni.store_hosts.iter().enumerate() {
            let name = free_name(file, &format!("{kind}{}", at + 1));
            file["nodes"][name] = json!({"kind": kind, "client": host});
        }
    }
    let proxies = nodes(file).filter(|(_, node)| node["kind"] == "haproxy");
    for (name, address) in proxies.map(|(name, node)| (name.clone(), node["sql"].clone())).collect::<Vec<_>>() {
        let mut entries = file["entries"].as_object().into_iter().flatten();
        if !entries.any(|(known, at)| *known == name || *at == address) {
            file["entries"][name] = address;
        }
    }
}

/// `text` with only lowercase letters, digits and dashes, as the names of nodes and deployments need.
pub(crate) fn plain_name(text: &str, longest: usize) -> String {
    let plain = text.chars().map(|c| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' });
    plain.take(longest).collect::<String>().trim_matches('-').to_owned()
}

fn free_name(file: &Value, wanted: &str) -> String {
    let mut stem = plain_name(wanted, 40);
    if !stem.starts_with(|c: char| c.is_ascii_lowercase()) || RESERVED.contains(&stem.as_str()) {
        stem = plain_name(&format!("node-{stem}"), 40);
    }
    let mut names = std::iter::once(stem.clone()).chain((2..).map(|number| format!("{stem}-{number}")));
    names.find(|name| file["nodes"].get(name).is_none()).unwrap_or_default()
}

impl Discovery {
    /// The cluster as an endpoints file.
    pub fn file(&self) -> Result<EndpointsFile, DrillError> {
        typed(&self.file, &self.source)
    }

    /// The same without the servers of the store, so that the REST API is used instead.
    pub(crate) fn without_store(&self) -> Discovery {
        let mut rest = self.clone();
        if let Some(nodes) = rest.file["nodes"].as_object_mut() {
            nodes.retain(|_, node| !is_store(node));
        }
        rest
    }

    /// The kind of the store's first server, and the number of servers.
    pub(crate) fn store(&self) -> Option<(&str, usize)> {
        let kinds: Vec<_> = nodes(&self.file)
            .filter(|(_, node)| is_store(node))
            .filter_map(|(_, node)| node["kind"].as_str())
            .collect();
        Some((kinds.first().copied()?, kinds.len()))
    }

    /// The node of a member.
    pub(crate) fn node_of(&self, member: &str) -> String {
        members(&self.file).find(|(_, name, _)| *name == member).map_or(member, |(node, ..)| node).to_owned()
    }

    /// The REST API of each member, in their order. The file and the cluster must have the same members.
    pub(crate) fn apis(&self) -> Result<Vec<Api>, DrillError> {
        if let Some(server) = self.downgraded.clone() {
            let why = localized!(
                "указан https, а узел объявляет REST API без TLS, и пароль ушёл бы открытым текстом; \
                 задайте его адрес в файле с адресами (--save)",
                "https was given, but the member announces its REST API without TLS, so a password would be sent as \
                 plain text; give its address in an endpoints file (--save)"
            );
            return Err(DrillError::Certificate { server, why });
        }
        let (file, known) = (self.file()?, &self.cluster.members);
        if let Some((_, name, _)) =
            members(&self.file).find(|(_, name, _)| known.iter().all(|member| member.name != *name))
        {
            return Err(Refusal::Missing(name.to_owned()).into());
        }
        let api = |member: &super::Member| {
            let address = members(&self.file)
                .find(|(_, name, _)| *name == member.name)
                .and_then(|(.., node)| node["rest"].as_str());
            reach(
                &file,
                &member.name,
                address.ok_or_else(|| Refusal::Unhealthy(member.name.clone(), member.state.clone()))?,
            )
        };
        known.iter().map(api).collect()
    }

    /// Writes the endpoints file. It replaces only another endpoints file, and never the source.
    pub fn save(&self, path: &Path) -> Result<(), DrillError> {
        let bad = |why: String| DrillError::Option { option: "--save", why: format!("{}: {why}", path.display()) };
        if path.is_file() {
            let is_source = path.canonicalize().ok() == Path::new(&self.source).canonicalize().ok();
            let text = source::text(path).map_err(bad)?;
            if is_source || !(text.is_empty() || is_endpoints_file(&text)) {
                return Err(bad(localized!(
                    "этот файл не будет заменён; выберите другое имя",
                    "this file is not replaced; choose another name"
                )));
            }
        }
        std::fs::write(path, self.file()?.to_yaml()).map_err(|error| bad(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::tests::cluster;
    use crate::rest::tests::server;

    #[test]
    fn the_files_addresses_win_and_other_members_are_added() {
        let mut file = json!({"nodes": {
            "first": {"kind": "postgres", "member": "a", "sql": "tunnel:1", "rest": "tunnel:2"},
            "lb": {"kind": "haproxy", "sql": "lb:5000"},
        }});
        let cluster =
            cluster(|c, _| (c["members"][1]["name"], c["members"][2]["name"]) = ("PG_2".into(), "pg.2".into()));
        add_cluster(&mut file, &cluster, &PatroniFile { store_hosts: vec!["e:1".into()], ..PatroniFile::default() });
        assert_eq!(nodes(&file).map(|(name, _)| name).collect::<Vec<_>>(), ["first", "lb", "pg-2", "pg-2-2", "etcd1"]);
        assert_eq!(
            file["nodes"]["pg-2"],
            json!({"kind": "postgres", "member": "PG_2", "sql": "b:5432", "rest": "https://b:8008"})
        );
        assert_eq!(file["entries"], json!({"lb": "lb:5000"}));
    }

    #[test]
    fn a_member_cannot_turn_off_the_tls_that_was_given() {
        let mixed = cluster(|c, _| c["members"][1]["api_url"] = "http://b:8008/patroni".into());
        let found = |file: Value, given: &str| without_tls(&file, &[given.to_owned()], &mixed);
        assert_eq!(found(json!({}), "https://a:8008").as_deref(), Some("b"));
        assert_eq!(found(json!({}), "http://a:8008"), None);
        assert_eq!(found(json!({"tls": {"verify": false}}), "https://a:8008"), None);
        assert_eq!(found(json!({"nodes": {"b": {"kind": "postgres"}}}), "https://a:8008"), None);
    }

    #[tokio::test]
    async fn a_saved_file_can_be_read_and_replaces_no_other_file() {
        let member = json!({"name": "a", "role": "leader", "host": "a", "api_url": "http://a:8008/patroni"});
        let api = server(move |_| (200, json!({"patroni": {"scope": "shop"}, "members": [member]}))).await;
        let found =
            discover(&Request { source: format!("http://{}", api.address), ..Request::default() }).await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("site.yaml");
        for _ in 0..2 {
            found.save(&path).unwrap();
        }
        assert_eq!(source::read(path.to_str().unwrap()).unwrap().rest, ["http://a:8008"]);
        std::fs::write(&path, "scope: shop\n").unwrap();
        assert!(matches!(found.save(&path), Err(DrillError::Option { .. })));
    }
}
