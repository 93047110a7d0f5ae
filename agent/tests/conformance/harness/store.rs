//! The servers of the store that a cluster uses as its DCS: ZooKeeper or etcd.

use std::fmt;
use std::net::Ipv4Addr;
use std::path::PathBuf;

use super::dcs::Dcs;
use super::etcd::Etcd;
use super::network::Party;
use super::zookeeper::ZooKeeper;

/// The kind of a store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Kind {
    #[value(name = "zookeeper")]
    ZooKeeper,
    Etcd,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Kind::ZooKeeper => "zookeeper",
            Kind::Etcd => "etcd",
        })
    }
}

impl Kind {
    /// The section of the nodes' YAML that names the servers.
    pub fn section(self) -> &'static str {
        match self {
            Kind::ZooKeeper => "zookeeper",
            Kind::Etcd => "etcd3",
        }
    }

    /// Servers with their files in these folders, not started yet. Several servers are one ensemble.
    pub fn servers(self, places: Vec<(PathBuf, Ipv4Addr)>) -> Vec<Server> {
        match self {
            Kind::ZooKeeper => {
                let mut servers: Vec<_> =
                    places.into_iter().map(|(dir, address)| ZooKeeper::new(dir, address)).collect();
                if servers.len() > 1 {
                    ZooKeeper::ensemble(&mut servers);
                }
                servers.into_iter().map(Server::ZooKeeper).collect()
            }
            Kind::Etcd => Etcd::cluster(places).into_iter().map(Server::Etcd).collect(),
        }
    }
}

/// A server that can be stopped, suspended and restarted with its data.
pub enum Server {
    ZooKeeper(ZooKeeper),
    Etcd(Etcd),
}

impl Server {
    pub fn kind(&self) -> Kind {
        match self {
            Server::ZooKeeper(_) => Kind::ZooKeeper,
            Server::Etcd(_) => Kind::Etcd,
        }
    }

    /// `HOST:PORT` for clients.
    pub fn hosts(&self) -> String {
        match self {
            Server::ZooKeeper(server) => server.hosts(),
            Server::Etcd(server) => server.hosts(),
        }
    }

    pub fn address(&self) -> Ipv4Addr {
        match self {
            Server::ZooKeeper(server) => server.address,
            Server::Etcd(server) => server.address,
        }
    }

    pub fn party(&self) -> Party {
        let group = match self {
            Server::ZooKeeper(_) => None,
            Server::Etcd(server) => server.group,
        };
        Party { address: self.address(), group }
    }

    /// The keys below `base`.
    pub fn keys(&self, base: &str) -> Dcs {
        Dcs::new(self.kind(), &self.hosts(), base)
    }

    /// Starts the server and waits until it answers.
    pub async fn start(&self) {
        self.launch();
        self.served().await;
    }

    /// Starts the server without waiting.
    pub fn launch(&self) {
        match self {
            Server::ZooKeeper(server) => server.launch(),
            Server::Etcd(server) => server.launch(),
        }
    }

    /// Waits until the server answers and, if it has others, there is a quorum.
    pub async fn served(&self) {
        match self {
            Server::ZooKeeper(server) => server.served().await,
            Server::Etcd(server) => server.served().await,
        }
    }

    /// Kills the server, so that connections are refused.
    pub fn stop(&self) {
        match self {
            Server::ZooKeeper(server) => server.stop(),
            Server::Etcd(server) => server.stop(),
        }
    }

    /// Suspends the server, so that clients get no answer.
    pub fn freeze(&self) {
        match self {
            Server::ZooKeeper(server) => server.freeze(),
            Server::Etcd(server) => server.freeze(),
        }
    }

    pub fn thaw(&self) {
        match self {
            Server::ZooKeeper(server) => server.thaw(),
            Server::Etcd(server) => server.thaw(),
        }
    }
}
