//! The main entry point of the HAProxy that labrun has configured: its health check and its servers.

use labrun_formats::haproxy::{self, Pool, Server};
use labrun_topology::ConfigFile;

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
        let mut pool = self.main_pool_in(&self.proxy_file()?.content)?;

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

    /// The first section of a file that has servers, and that is none of the additional entry points.
    fn main_pool_in(&self, text: &str) -> Option<Pool> {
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
