//! The stores in which agents keep the state of a cluster.

use crate::locale::Lang;

/// The kind of store in which the agents keep the cluster's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DcsKind {
    /// ZooKeeper.
    Zookeeper,
    /// etcd.
    Etcd,
}

impl DcsKind {
    /// All kinds.
    pub const ALL: [DcsKind; 2] = [DcsKind::Zookeeper, DcsKind::Etcd];

    /// Its name in texts.
    pub fn name(self) -> &'static str {
        match self {
            DcsKind::Zookeeper => "ZooKeeper",
            DcsKind::Etcd => "etcd",
        }
    }

    /// The `kind` of its nodes in a lab.
    pub fn word(self) -> &'static str {
        match self {
            DcsKind::Zookeeper => "zookeeper",
            DcsKind::Etcd => "etcd",
        }
    }

    /// Its section in Patroni's configuration, which lists the servers under `hosts`.
    pub fn section(self) -> &'static str {
        match self {
            DcsKind::Zookeeper => "zookeeper",
            DcsKind::Etcd => "etcd3",
        }
    }

    /// What a node's keys belong to, so that they disappear when the node fails. Both Russian words are feminine.
    pub fn session(self, lang: Lang) -> &'static str {
        match (self, lang) {
            (DcsKind::Zookeeper, Lang::Ru) => "сессия в ZooKeeper",
            (DcsKind::Zookeeper, Lang::En) => "ZooKeeper session",
            (DcsKind::Etcd, Lang::Ru) => "аренда в etcd",
            (DcsKind::Etcd, Lang::En) => "etcd lease",
        }
    }

    /// The port of its servers for clients.
    pub const fn client_port(self) -> u16 {
        match self {
            DcsKind::Zookeeper => 2181,
            DcsKind::Etcd => 2379,
        }
    }
}
