//! The main entry point of the HAProxy that labrun has configured: its health check and its servers.
//!
//! They follow from the lab's topology. HAProxy's file is parsed only if it can say something else: if the lab has its own
//! template for it, or if an older state file does not tell.

use labrun_formats::haproxy::{self, Pool, Server};
use labrun_lab::clusters;
use labrun_lab::entry_points::{self, EntryPoint};
use labrun_lab::kinds::postgres::REST_PORT;
use labrun_lab::model::{HaproxyMode, HaproxyServer, Topology};
use labrun_topology::ConfigFile;

use super::stored_topology;
use crate::{BackendKind, Deployment};

impl Deployment {
    /// The file of the first HAProxy, if labrun has written one.
    pub(crate) fn proxy_file(&self) -> Option<&ConfigFile> {
        if self.kind() == BackendKind::Attached {
            return None;
        }
        self.plan.project.iter().find(|file| file.path.ends_with(".cfg"))
    }

    /// The main entry point of that HAProxy, if it has servers.
    pub(crate) fn main_pool(&self) -> Option<Pool> {
        let file = self.proxy_file()?;
        let mut pool = self.described_pool().or_else(|| self.parsed_pool(&file.content))?;
        if pool.servers.is_empty() {
            return None;
        }

        // A server that is a PgBouncer has the name of the node behind it.
        for server in &mut pool.servers {
            if self.node(&server.host).is_some_and(|node| node.console().is_some()) {
                server.host.clone_from(&server.name);
                server.check_port = server.check_port.or(server.port);
                server.port = None;
            }
        }
        Some(pool)
    }

    fn described_pool(&self) -> Option<Pool> {
        if !self.plan.has_builtin_proxy_files {
            return None;
        }
        let topology = stored_topology(&self.plan)?;
        let point = entry_points::find(&topology, "proxy")?;
        Some(pool_of(&topology, &point))
    }

    /// The first section of a file that has servers, and that is none of the additional entry points.
    fn parsed_pool(&self, text: &str) -> Option<Pool> {
        let additional = self.plan.nodes.iter().flat_map(|node| node.entry_points.iter().skip(1));
        let additional: Vec<&String> = additional.map(|point| &point.name).collect();
        let pools = haproxy::read(text, &str::to_owned).pools;
        pools.into_iter().find(|pool| !pool.servers.is_empty() && !additional.contains(&&pool.name))
    }

    /// The names of the additional servers of the main entry point, each with its node.
    pub(super) fn second_servers(&self) -> Vec<(String, String)> {
        let servers = self.main_pool().map_or_default(|pool| pool.servers);
        let mut second = Vec::new();
        for server in &servers {
            let node = node_of_server(&servers, &server.name, |name| self.main_members().any(|it| it.name == name));
            if node != server.name {
                second.push((server.name.clone(), server.host.clone()));
            }
        }
        second
    }
}

/// The node that a server's name means. A node's second server, such as one with another health check, has its own name.
pub fn node_of_server<'a>(servers: &'a [Server], name: &'a str, is_node: impl Fn(&str) -> bool) -> &'a str {
    if is_node(name) {
        return name;
    }
    let Some(server) = servers.iter().find(|server| server.name == name) else { return name };
    let has_first_server = servers.iter().any(|first| first.name == server.host);
    if has_first_server { &server.host } else { name }
}

/// An entry point of a lab, in the form in which the rules also get the sections of a user's file. It has no locations, and
/// no timings, which no diagnosis reads.
fn pool_of(topology: &Topology, point: &EntryPoint) -> Pool {
    let written = point.settings.servers.clone().unwrap_or_else(|| usual_servers(topology));
    Pool {
        name: point.name.clone(),
        span: 0..0,
        check: point.health_check(),
        http: (point.settings.mode == Some(HaproxyMode::Http)).then_some(0..0),
        servers: written.iter().map(|server| server_of(topology, point, server)).collect(),
        binds: vec![point.port],
    }
}

/// One server for each PostgreSQL node of the first cluster.
fn usual_servers(topology: &Topology) -> Vec<HaproxyServer> {
    let first = topology.postgres_nodes().next().map(|(_, node)| clusters::of_node(topology, node));
    let members = topology.postgres_nodes().filter(|(_, node)| Some(clusters::of_node(topology, node)) == first);
    members
        .map(|(name, _)| HaproxyServer {
            node: name.to_owned(),
            name: None,
            port: None,
            check_port: None,
            check: None,
            check_tls: None,
            backup: None,
        })
        .collect()
}

fn server_of(topology: &Topology, point: &EntryPoint, written: &HaproxyServer) -> Server {
    let to = written.destination(topology);
    let checked = written.check != Some(false);
    let usual_check_port = if to.is_entry_point { to.port } else { REST_PORT };
    Server {
        name: to.name.to_owned(),
        host: to.pooler.unwrap_or(to.node).to_owned(),
        port: Some(to.port),
        checked,
        check_port: checked.then_some(written.check_port.unwrap_or(usual_check_port)),
        checks_tls: checked && written.check_tls == Some(true),
        cuts_sessions: point.settings.shutdown_sessions == Some(true),
        backup: written.backup == Some(true),
        timings: Default::default(),
        span: 0..0,
        address_span: 0..0,
    }
}

#[cfg(test)]
mod tests {
    use labrun_formats::haproxy::Check;
    use labrun_lab::Loaded;
    use labrun_lab::library::{builtin, builtin_labs, in_folder};
    use serde_json::{Value, json};

    use super::*;

    fn deployment_of(loaded: &Loaded) -> Deployment {
        Deployment { plan: crate::sketch(loaded, 0).unwrap(), ..crate::testing::deployment() }
    }

    /// A lab with these settings of HAProxy.
    fn lab(settings: &Value) -> String {
        let nodes = json!({
            "zoo": {"kind": "zookeeper"},
            "pg-master": {"kind": "postgres"},
            "pg-slave": {"kind": "postgres"},
            "haproxy": {"kind": "haproxy", "settings": settings},
        });
        let parts = json!([{"id": "ready", "checks": [{"use": "cluster-ready"}]}]);
        json!({"lab": "labrun/v1", "name": "x", "title": "X", "topology": {"nodes": nodes}, "parts": parts}).to_string()
    }

    /// What the diagnoses read.
    fn essentials(pool: &Pool) -> Value {
        let check = match &pool.check {
            Check::Http { method, path, expect, .. } => json!([method, path, expect]),
            Check::Connect { .. } => Value::Null,
        };
        let servers = pool.servers.iter().map(|it| json!([it.name, it.host, it.port, it.checked, it.check_port]));
        json!([check, pool.http.is_some(), servers.collect::<Value>()])
    }

    fn assert_description_is_the_file(loaded: &Loaded) {
        let deployment = deployment_of(loaded);
        let parsed = deployment.parsed_pool(&deployment.proxy_file().unwrap().content).unwrap();
        assert_eq!(essentials(&deployment.described_pool().unwrap()), essentials(&parsed), "{}", loaded.source);
    }

    #[test]
    fn the_description_says_what_the_template_writes() {
        for name in builtin_labs() {
            let loaded = labrun_lab::load(&format!("builtin:{name}")).unwrap();
            if entry_points::find(&loaded.lab.file.topology, "proxy").is_some() {
                assert_description_is_the_file(&loaded);
            }
        }

        let wrong_servers = json!([
            {"node": "pg-master", "port": 5433, "check": false},
            {"node": "pg-slave", "name": "other", "check_port": 8009},
        ]);
        for settings in [
            json!({"mode": "http"}),
            json!({"check": "tcp"}),
            json!({"check_method": "GET", "check_path": "/health", "check_expect": "status 201"}),
            json!({"servers": wrong_servers}),
        ] {
            assert_description_is_the_file(&labrun_lab::load_text("x", &lab(&settings)).unwrap());
        }
    }

    #[test]
    fn the_file_is_parsed_only_if_the_lab_has_its_own_template() {
        let mut usual = deployment_of(&labrun_lab::load_text("x", &lab(&json!({}))).unwrap());
        usual.plan.project.iter_mut().for_each(|file| file.content.clear());
        assert_eq!(usual.main_pool().unwrap().servers.len(), 2);

        let dir = tempfile::tempdir().unwrap();
        let template = "templates/config/haproxy.cfg.j2";
        let own = builtin(template).unwrap().replace("    mode tcp\n", "    mode http\n");
        std::fs::create_dir_all(dir.path().join("templates/config")).unwrap();
        std::fs::write(dir.path().join(template), own).unwrap();
        let loaded = labrun_lab::load_text_in(in_folder(dir.path()), &lab(&json!({}))).unwrap();
        assert!(deployment_of(&loaded).main_pool().unwrap().http.is_some());
    }

    #[test]
    fn a_second_server_belongs_to_the_node_of_the_first_one() {
        let servers = json!([{"node": "pg-master"}, {"node": "pg-master", "name": "tls"}, {"node": "pg-slave"}]);
        let loaded = labrun_lab::load_text("x", &lab(&json!({"servers": servers}))).unwrap();
        assert_eq!(deployment_of(&loaded).second_servers(), [("tls".into(), "pg-master".into())]);
    }
}
