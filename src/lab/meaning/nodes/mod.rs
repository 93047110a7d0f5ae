//! Validates the settings of each kind of node.

mod haproxy;
mod parameters;
mod patroni;
mod pgbouncer;
mod plain;
mod relay;
mod service;

use super::Meaning;
use crate::diagnostic::Code;
use crate::kinds::Site;
use crate::kinds::postgres::{RESERVED, config_name};
use crate::model::{EtcdNode, Node, PostgresNode};
use crate::text;

impl Meaning<'_> {
    pub(super) fn node(&mut self, site: &Site<'_>, name: &str, node: &Node) {
        match node {
            Node::Zookeeper(_) => {}
            Node::Etcd(node) => self.etcd(site, name, node),
            Node::Postgres(node) => self.postgres_files(site, name, node),
            Node::Haproxy(node) => self.haproxy(site.topology(), name, node),
            Node::Pgbouncer(node) => self.pgbouncer(site.topology(), name, node),
            Node::Dns(_) => self.dns(site, name),
            Node::Service(node) => service::validate(node, self, site, name),
        }
    }

    /// etcd does not start if its election timeout is less than five heartbeat intervals.
    fn etcd(&mut self, site: &Site<'_>, name: &str, node: &EtcdNode) {
        let settings = node.effective(site.defaults());
        let (Some(heartbeat), Some(timeout)) = (settings.heartbeat_interval, settings.election_timeout) else { return };
        if u64::from(timeout) < 5 * u64::from(heartbeat) {
            let own = ["topology", "nodes", name, "settings"];
            let place = match self.tree.find(&own) {
                Some(_) => self.key(&own),
                None => self.key(&["topology", "defaults", "etcd", "settings"]),
            };
            let message = text!(
                "`election-timeout: {timeout}` меньше 5 × `heartbeat-interval: {heartbeat}`",
                "`election-timeout: {timeout}` is less than 5 × `heartbeat-interval: {heartbeat}`"
            );
            self.error(Code::Timing, message, place).with_help(text!(
                "etcd не запустится; увеличьте `election-timeout`",
                "etcd would not start; increase `election-timeout`"
            ));
        }
    }

    fn postgres_files(&mut self, site: &Site<'_>, name: &str, node: &PostgresNode) {
        service::files(&node.files, self, site, name);
        let is_reserved = |first: &str| RESERVED.contains(&first) || first == config_name(site, name);
        for path in node.files.keys().filter(|path| path.split('/').next().is_some_and(is_reserved)) {
            let message = text!("имя `{path}` использует сам labrun", "labrun itself uses the name `{path}`");
            let place = self.key(&["topology", "nodes", name, "files", path]);
            self.error(Code::BadName, message, place).with_help(text!("выберите другое имя", "choose another name"));
        }
    }

    fn dns(&mut self, site: &Site<'_>, name: &str) {
        let topology = site.topology();
        let place = self.key(&["topology", "nodes", name]);
        if topology.is_plain() || topology.postgres_nodes().next().is_none() {
            let message = text!(
                "для `{name}` нужны узлы `kind: postgres` с агентом",
                "`{name}` needs nodes of kind `postgres` with an agent"
            );
            self.error(Code::MissingKind, message, place);
        } else if let Some(first) = topology.moving_name().filter(|first| *first != name) {
            let message = text!(
                "узел `kind: dns` может быть только один, и это уже `{first}`",
                "a lab can have only one node of kind `dns`, and that is `{first}`"
            );
            self.error(Code::TooLarge, message, place);
        }
    }
}
