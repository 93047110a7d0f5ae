//! Validates the topology: required kinds of nodes, published ports, and images.

use std::collections::HashMap;

use super::Meaning;
use crate::diagnostic::Code;
use crate::kinds::Site;
use crate::model::{Node, Topology};
use crate::{stores, text};

/// The maximum number of nodes, which all need an address in one block of loopback addresses.
pub const MAX_NODES: usize = 200;

impl Meaning<'_> {
    pub(super) fn has_too_many_nodes(&mut self, topology: &Topology) -> bool {
        let count = topology.nodes.len();
        if count > MAX_NODES {
            let place = self.key(&["topology", "nodes"]);
            let message = text!(
                "узлов в лабораторной: {count}, а может быть не больше {MAX_NODES}",
                "the lab has {count} nodes, the maximum is {MAX_NODES}"
            );
            self.error(Code::TooLarge, message, place);
        }
        count > MAX_NODES
    }

    pub(super) fn topology(&mut self, site: &Site<'_>) {
        let topology = site.topology();
        self.kinds(topology);
        self.preset(topology);
        self.one_store(topology);
        self.joined_stores(topology);
        self.ports(topology);
        self.images(topology);
        site.nodes().for_each(|(name, node)| self.node(site, name, node));
    }

    fn kinds(&mut self, topology: &Topology) {
        let place = self.key(&["topology", "nodes"]);
        let of = |kind: fn(&Node) -> bool| topology.nodes.iter().find(|(_, node)| kind(node)).map(|(name, _)| name);
        let postgres = of(|node| matches!(node, Node::Postgres(_)));
        let dcs = of(|node| node.dcs().is_some());
        let haproxy = of(|node| matches!(node, Node::Haproxy(_)));
        if topology.nodes.is_empty() {
            self.error(Code::MissingKind, text!("в топологии нет узлов", "the topology has no nodes"), place);
        } else if let (Some(name), None) = (postgres.filter(|_| !topology.is_plain()), dcs) {
            let place = self.key(&["topology", "nodes", name]);
            self.error(
                Code::MissingKind,
                text!(
                    "для `{name}` нужен узел `kind: zookeeper` или `kind: etcd`",
                    "`{name}` needs a node of kind `zookeeper` or `etcd`"
                ),
                place,
            )
            .with_help(text!(
                "агентам нужен ZooKeeper или etcd, чтобы выбрать лидера; добавьте узел `zoo: {{kind: zookeeper}}`",
                "the HA agents need ZooKeeper or etcd to elect a leader; add a node `zoo: {{kind: zookeeper}}`"
            ));
        } else if let (Some(name), None) = (haproxy, postgres) {
            let place = self.key(&["topology", "nodes", name]);
            self.error(
                Code::MissingKind,
                text!("для `{name}` нужен узел `kind: postgres`", "`{name}` needs a node of kind `postgres`"),
                place,
            );
        }
    }

    fn preset(&mut self, topology: &Topology) {
        if topology.preset.is_some() && topology.postgres_nodes().all(|(_, node)| node.is_plain(topology)) {
            let message = text!(
                "`preset: ha` ни на что не влияет: в лабораторной нет узлов PostgreSQL с агентом",
                "`preset: ha` has no effect: the lab has no PostgreSQL node with an agent"
            );
            self.warning(Code::MissingKind, message, self.key(&["topology", "preset"]))
                .with_help(text!("уберите `preset`", "remove `preset`"));
        }
    }

    /// The agents of a cluster must use the same store.
    fn one_store(&mut self, topology: &Topology) {
        let mut stores = topology.nodes.iter().filter_map(|(name, node)| Some((name, node.dcs()?)));
        let Some((first, used)) = stores.next() else { return };
        let Some((second, other)) = stores.find(|(_, dcs)| *dcs != used) else { return };
        let [place, before] = [second, first].map(|name| self.value(&["topology", "nodes", name, "kind"]));
        let message = text!(
            "`{first}` — {}, а `{second}` — {}",
            "`{first}` is {}, but `{second}` is {}",
            used.name(),
            other.name()
        );
        self.error(Code::UnknownValue, message, place)
            .with_label(text!("другое хранилище", "another store"))
            .with_place(before, text!("первое", "the first one"))
            .with_help(text!(
                "кластер хранит состояние в одном хранилище: оставьте либо `kind: zookeeper`, либо `kind: etcd`",
                "the cluster keeps its state in one store: use either `kind: zookeeper` or `kind: etcd`"
            ));
    }

    fn joined_stores(&mut self, topology: &Topology) {
        let (Some(name), Some(dcs)) = (stores::joined_by(topology), topology.dcs()) else { return };
        let (store, section) = (dcs.name(), dcs.section());
        let why = match topology.nodes.get(name) {
            Some(Node::Postgres(_)) => {
                text!(
                    "кластер узла `{name}` не называет ни одного из них",
                    "the cluster of `{name}` names none of them"
                )
            }
            _ => text!("ни один кластер не называет `{name}`", "no cluster names `{name}`"),
        };
        let message = text!(
            "все серверы {store} образуют одно хранилище, потому что {why}",
            "all {store} servers form one store, because {why}"
        );
        self.warning(Code::OneStore, message, self.key(&["topology", "nodes", name])).with_help(text!(
            "для отдельных хранилищ перечислите в `{section}.hosts` каждого кластера все его серверы; для общего уберите `hosts`",
            "for separate stores, list all servers of each cluster in its `{section}.hosts`; for a shared one, remove `hosts`"
        ));
    }

    fn ports(&mut self, topology: &Topology) {
        let mut taken: HashMap<u16, (String, std::ops::Range<usize>)> = HashMap::new();
        for name in topology.nodes.keys() {
            for own in topology.ports_of(name) {
                let (key, Some(port)) = (own.name.as_str(), own.publish) else { continue };
                let place = self.value(&["topology", "nodes", name, "publish", key]);
                let shown = format!("{name}.{key}");
                if let Some((other, before)) = taken.get(&port).cloned() {
                    self.error(
                        Code::PortTwice,
                        text!(
                            "порт {port} публикуют два узла: {other} и {shown}",
                            "port {port} is published by both {other} and {shown}"
                        ),
                        place,
                    )
                    .with_label(text!("второй раз", "the second time"))
                    .with_place(before, text!("первый раз", "the first time"))
                    .with_help(text!("укажите для узлов разные порты", "use a different port for each node"));
                } else {
                    taken.insert(port, (shown, place));
                }
            }
        }
    }

    /// Checks image names. They are written to a Dockerfile and a compose file, so nothing else is allowed.
    fn images(&mut self, topology: &Topology) {
        let images = topology.nodes.iter().flat_map(|(name, node)| {
            let paths = [["topology", "nodes", name, "image"], ["topology", "defaults", node.kind().name, "image"]];
            paths.into_iter().zip(node.described().images(topology))
        });
        for (path, image) in images {
            let Some(image) = image else { continue };
            let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-' | '/' | ':' | '@');
            if !image.starts_with(|c: char| c.is_ascii_alphanumeric()) || !image.chars().all(fits) {
                let place = self.value(&path);
                self.error(
                    Code::BadName,
                    text!("`{image}` — недопустимое имя образа", "`{image}` is not a valid image name"),
                    place,
                )
                .with_help(text!("напишите имя вида `postgres:15`", "write a name such as `postgres:15`"));
            }
        }
    }
}
