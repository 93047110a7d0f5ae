//! Validates a lab with `topology.compose`. What the project contains is known only to Compose, when the lab is deployed.

use super::Meaning;
use crate::diagnostic::Code;
use crate::model::{AgentKind, Node, Topology};
use crate::{Text, settings, text};

impl Meaning<'_> {
    pub(super) fn compose(&mut self, topology: &Topology) {
        let Some(compose) = &topology.compose else { return };

        match topology.entry_of_project().and_then(|name| topology.nodes.get(&name)) {
            None => {
                let message = text!(
                    "ни один узел не может получить имя сервиса `{}`",
                    "no node can take the name of the service `{}`",
                    compose.replace
                );
                self.error(Code::MissingKind, message, self.key(&["topology", "compose"])).with_help(text!(
                    "добавьте узел `kind: dns` или `kind: haproxy`, который ведёт на лидера",
                    "add a node of kind `dns` or `haproxy` that leads to the leader"
                ));
            }
            Some(Node::Dns(_)) => {}
            Some(_) if compose.port.is_some() => {
                let message = text!(
                    "другой порт возможен только с узлом `kind: dns`",
                    "another port is possible only with a node of kind `dns`"
                );
                self.error(Code::UnknownValue, message, self.key(&["topology", "compose", "port"]));
            }
            Some(_) => {}
        }

        for (key, is_set) in [
            ("backups", topology.backups.is_some()),
            ("upgrade", topology.upgrade.is_some()),
            ("certificates", !topology.certificates.is_empty()),
        ] {
            if is_set {
                self.not_with_compose(&["topology", key], nodes_come_from_project());
            }
        }
        for (name, node) in &topology.nodes {
            self.node_beside_compose(topology, name, node);
        }
    }

    fn node_beside_compose(&mut self, topology: &Topology, name: &str, node: &Node) {
        if topology.ports_of(name).iter().any(|port| port.publish.is_some()) {
            let why =
                text!("копия проекта работает в закрытой сети", "the copy of the project runs in a closed network");
            self.not_with_compose(&["topology", "nodes", name, "publish"], why);
        }

        let Node::Postgres(server) = node else { return };
        for (key, is_set) in [
            ("image", node.described().images(topology).iter().any(Option::is_some)),
            ("agent", settings::agent(&topology.defaults, server) != AgentKind::Labrun),
            ("disk", settings::disk(&topology.defaults, server).is_some()),
            ("files", !server.files.is_empty()),
        ] {
            if is_set {
                let own = ["topology", "nodes", name, key];
                let default = ["topology", "defaults", "postgres", key];
                let path = if self.tree.find(&own).is_some() { own } else { default };
                self.not_with_compose(&path, nodes_come_from_project());
            }
        }
    }

    fn not_with_compose(&mut self, path: &[&str], why: Text) {
        let key = path.last().copied().unwrap_or_default();
        let message = text!("`{key}` нельзя использовать вместе с `compose`", "`{key}` cannot be used with `compose`");
        self.error(Code::UnknownValue, message, self.key(path)).with_help(why);
    }
}

fn nodes_come_from_project() -> Text {
    text!(
        "узлы PostgreSQL — это копии сервиса из проекта, с labrun-agent; измените этот сервис",
        "the PostgreSQL nodes are copies of the project's service, with labrun-agent; change that service instead"
    )
}

#[cfg(test)]
mod tests {
    const LAB: &str = "lab: labrun/v1
name: a
title: A
topology:
  compose: {files: [../compose.yaml], replace: db}
  nodes:
    etcd: {kind: etcd}
    pg-1: {kind: postgres}
    db: {kind: dns}
parts:
  - {id: a, title: A, steps: [{sql: {on: db, run: SELECT 1}, expect: [first == 1]}]}
";

    fn mistakes(from: &str, to: &str) -> Vec<String> {
        match crate::load_text("a", &LAB.replace(from, to)) {
            Ok(_) => Vec::new(),
            Err(error) => error.diagnostics.iter().map(|it| it.message.en().to_owned()).collect(),
        }
    }

    #[test]
    fn a_project_needs_one_entry_point() {
        assert_eq!(mistakes("kind: dns", "kind: haproxy"), [""; 0]);
        assert_eq!(mistakes("kind: dns", "kind: postgres"), ["no node can take the name of the service `db`"]);
        assert_eq!(
            mistakes("db: {kind: dns}", "db: {kind: dns}\n    more: {kind: dns}"),
            ["a lab can have only one node of kind `dns`, and that is `db`"]
        );
    }

    #[test]
    fn what_the_copy_would_ignore_is_refused() {
        assert_eq!(mistakes("postgres}", "postgres, image: x}"), ["`image` cannot be used with `compose`"]);
        assert_eq!(
            mistakes("postgres}", "postgres, publish: {sql: 5433}}"),
            ["`publish` cannot be used with `compose`"]
        );
    }
}
