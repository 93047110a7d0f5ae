//! How the servers of an attached cluster are reached: logins, certificates, and the entry points of its clients.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Serialize};

use crate::{Deployment, Placement};
use labrun_lab::Text;
use labrun_observe::access::{self, Server, Tls};

/// The addresses that this process registered from their description. A state file can be older and can lack the
/// passwords, so reading one must not replace them.
static DESCRIBED: Mutex<BTreeSet<SocketAddr>> = Mutex::new(BTreeSet::new());

/// How the servers of an attached cluster are reached.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Reach {
    /// The servers of its nodes.
    pub servers: Vec<(SocketAddr, Server)>,
    /// The entry points of its clients.
    pub entries: Vec<Entry>,
    /// Whether it is attached for a drill. The state file then has no passwords.
    pub is_drill: bool,
    /// Whether its keys are in etcd's API v2.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub uses_etcd_v2: bool,
}

/// An address that clients use. Its names are resolved at each connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Its name.
    pub name: String,
    /// The hosts and ports, which are tried in turn.
    pub hosts: Vec<(String, u16)>,
    /// How the first host is reached. For another one, only `host` differs.
    pub server: Server,
    /// The database, if the entry point has its own name for it.
    pub database: Option<String>,
}

/// Registers a server for this process.
pub fn register(address: SocketAddr, server: &Server) -> Result<(), Text> {
    access::register(address, server)?;
    DESCRIBED.lock().unwrap_or_else(PoisonError::into_inner).insert(address);
    Ok(())
}

impl Reach {
    /// Registers all servers for this process.
    pub fn register(&self) -> Result<(), Text> {
        self.servers.iter().try_for_each(|(address, server)| register(*address, server))
    }
}

impl Deployment {
    fn reach(&self) -> Option<&Reach> {
        match &self.placement {
            Placement::Attached(placement) => Some(&placement.reach),
            Placement::Local(_) | Placement::Docker(_) => None,
        }
    }

    /// The entry points of the clients of an attached cluster.
    pub fn entries(&self) -> &[Entry] {
        self.reach().map_or(&[], |reach| &reach.entries)
    }

    /// Whether its logins come from a file of endpoints or a drill. Otherwise they are part of the project under test.
    pub fn has_given_logins(&self) -> bool {
        self.reach().is_some_and(|reach| !reach.servers.is_empty())
    }

    /// Whether it is attached for a drill.
    pub fn is_drill(&self) -> bool {
        self.reach().is_some_and(|reach| reach.is_drill)
    }

    /// Whether its keys are in etcd's API v2.
    pub fn uses_etcd_v2(&self) -> bool {
        self.reach().is_some_and(|reach| reach.uses_etcd_v2)
    }

    /// Registers the servers of a deployment that was read from its state file.
    pub(crate) fn register_stored(&self) {
        let described = DESCRIBED.lock().unwrap_or_else(PoisonError::into_inner);
        let servers = self.reach().into_iter().flat_map(|reach| &reach.servers);
        for (address, server) in servers.filter(|(address, _)| !described.contains(address)) {
            // Reports and `labrun destroy` must work after a certificate was removed, but that must not end the verification.
            if access::register(*address, server).is_err() {
                let tls = Tls { verify: server.tls.verify, ..Tls::default() };
                let _ = access::register(*address, &Server { tls, ..server.clone() });
            }
        }
    }

    /// Adds the passwords to the secrets that are hidden in all output.
    pub fn mask_passwords(&mut self) {
        let credentials = self.credentials();
        let servers = self.reach().into_iter().flat_map(|reach| &reach.servers);
        let mut logins = vec![(credentials.superuser.clone(), credentials.superuser_password.clone())];
        logins.extend(servers.filter_map(|(_, server)| server.login.clone()).chain(credentials.rest.clone()));
        // Hiding a password such as `postgres` would show it by the gaps, and would damage the names in a run.
        let mut names = vec!["postgres", "patroni", "etcd", "haproxy", self.plan.scope.as_str()];
        names.extend(self.nodes.iter().map(|node| node.name.as_str()));
        names.extend(logins.iter().map(|(user, _)| user.as_str()));
        let is_secret = |password: &&String| names.iter().all(|name| !name.contains(password.as_str()));
        let passwords: Vec<String> = logins.iter().map(|(_, password)| password).filter(is_secret).cloned().collect();
        self.plan.secrets.extend(passwords);
        self.plan.secrets.sort_by(|a, b| b.len().cmp(&a.len()).then_with(|| a.cmp(b)));
        self.plan.secrets.dedup();
    }

    /// The content of the state file.
    pub(crate) fn for_disk(&self) -> Cow<'_, Deployment> {
        if !self.is_drill() {
            return Cow::Borrowed(self);
        }
        let mut stored = self.clone();
        stored.plan.secrets.clear();
        stored.plan.credentials.superuser_password.clear();
        stored.plan.credentials.replication_password.clear();
        stored.plan.credentials.rest = None;
        if let Placement::Attached(placement) = &mut stored.placement {
            placement.page.login = None;
            placement.reach.servers.iter_mut().for_each(|(_, server)| server.login = None);
            placement.reach.entries.iter_mut().for_each(|entry| entry.server.login = None);
        }
        Cow::Owned(stored)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_described_servers_have_given_logins() {
        let mut deployment = crate::testing::deployment();
        assert!(!deployment.has_given_logins());
        let server = (SocketAddr::from(([127, 0, 0, 1], 5432)), Server::default());
        for (servers, expected) in [(Vec::new(), false), (vec![server], true)] {
            deployment.placement = Placement::Attached(Box::new(crate::AttachedPlacement {
                source: String::new(),
                control: crate::NodeControl::Commands(Default::default()),
                page: Default::default(),
                folder: None,
                copy: None,
                reach: Reach { servers, ..Reach::default() },
            }));
            assert_eq!(deployment.has_given_logins(), expected);
        }
    }

    #[test]
    fn only_the_copy_of_a_project_can_be_recreated_and_only_by_the_process_that_made_it() {
        let mut deployment = crate::testing::with_second_cluster();
        let refuses = |it: &crate::Deployment| {
            let refuses = it.backend().lacks(labrun_lab::model::FaultKind::Recreate).is_some();
            assert_eq!(it.layout()[&it.plan.nodes[0].name]["can_recreate"], !refuses);
            refuses
        };
        assert!(refuses(&deployment));
        deployment.placement = Placement::Attached(Box::new(crate::AttachedPlacement {
            source: String::new(),
            control: crate::NodeControl::Engine(labrun_engine::Address::Unix("/x".into())),
            page: Default::default(),
            folder: None,
            copy: Some(Vec::new()),
            reach: Reach::default(),
        }));
        assert!(!refuses(&deployment));
        assert!(refuses(&serde_json::from_value(serde_json::json!(deployment)).unwrap()));
    }
}
