//! Which servers a session may use, and in which order.

use serde_json::Value;

use super::Endpoint;

pub struct Servers {
    /// Those that the configuration or DNS names.
    named: Vec<Endpoint>,
    /// These and the other members of the etcd cluster. The first one is in use.
    all: Vec<Endpoint>,
    /// The ID of the etcd cluster. A session never uses servers of another one.
    cluster: Option<String>,
    /// The ID of the etcd cluster of the previous session.
    former_cluster: Option<String>,
}

impl Servers {
    pub fn new(named: &[Endpoint]) -> Servers {
        Servers { named: named.to_vec(), all: named.to_vec(), cluster: None, former_cluster: None }
    }

    /// The servers for the next session. The named ones may all have been replaced by other members meanwhile.
    pub fn for_next_session(&self) -> Servers {
        Servers {
            named: self.named.clone(),
            all: self.all.clone(),
            cluster: None,
            former_cluster: self.cluster.clone(),
        }
    }

    /// Beginning with the one in use.
    pub fn all(&self) -> &[Endpoint] {
        &self.all
    }

    pub fn named(&self) -> &[Endpoint] {
        &self.named
    }

    /// Whether a server of this etcd cluster may be used. Only a named server can lead a new session to another cluster:
    /// the address of a former member may belong to anybody now.
    pub fn accepts(&mut self, server: &Endpoint, cluster: &str) -> bool {
        if self.cluster.is_none() && (self.named.contains(server) || self.former_cluster.as_deref() == Some(cluster)) {
            self.cluster = Some(cluster.to_owned());
        }
        self.cluster.as_deref() == Some(cluster)
    }

    /// Takes the members that etcd lists. The named servers always remain.
    pub fn learn(&mut self, members: Vec<Endpoint>) {
        self.all.retain(|server| members.contains(server) || self.named.contains(server));
        for server in members {
            if !self.all.contains(&server) {
                self.all.push(server);
            }
        }
    }

    /// Prefers the servers that DNS names now. Of the others, only those that are kept remain.
    pub fn rename(&mut self, named: Vec<Endpoint>, is_kept: &dyn Fn(&Endpoint) -> bool) {
        self.all.retain(|server| is_kept(server) && !named.contains(server));
        self.all.splice(..0, named.iter().cloned());
        self.named = named;
    }

    /// Uses this server from now on.
    pub fn prefer(&mut self, server: &Endpoint) {
        if let Some(place) = self.all.iter().position(|one| one == server) {
            self.all[..=place].rotate_right(1);
        }
    }

    /// Uses this server only if no other one answers.
    pub fn abandon(&mut self, server: &Endpoint) {
        if let Some(place) = self.all.iter().position(|one| one == server) {
            self.all[place..].rotate_left(1);
        }
    }
}

/// Where clients can connect to the members of the etcd cluster. A learner does not serve them.
pub fn members(list: &Value) -> Vec<Endpoint> {
    let members = list.as_array().into_iter().flatten().filter(|member| member["isLearner"] != true);
    let urls = members.filter_map(|member| member["clientURLs"].as_array()).flatten();
    urls.filter_map(|url| Endpoint::of_url(url.as_str()?)).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn server(host: &str) -> Endpoint {
        Endpoint { host: host.into(), port: 2379, tls: false }
    }

    fn hosts(servers: &Servers) -> Vec<&str> {
        servers.all().iter().map(|server| server.host.as_str()).collect()
    }

    #[test]
    fn members_are_added_once_and_configured_servers_remain() {
        let mut servers = Servers::new(&[server("a")]);
        let list = json!([
            {"clientURLs": ["http://b:2379", "http://c:2379"]}, {"clientURLs": ["http://b:2379"]},
            {"clientURLs": ["http://learner:2379"], "isLearner": true}, {"name": "not started yet"},
        ]);
        servers.learn(members(&list));
        assert_eq!(hosts(&servers), ["a", "b", "c"]);
        servers.abandon(&server("a"));
        servers.learn(vec![server("c"), server("d")]);
        assert_eq!(hosts(&servers), ["c", "a", "d"]);
    }

    #[test]
    fn only_a_configured_server_leads_a_new_session_to_another_cluster() {
        let mut first = Servers::new(&[server("a")]);
        assert!(first.accepts(&server("a"), "1"));
        first.learn(vec![server("b")]);
        assert!(first.accepts(&server("b"), "1") && !first.accepts(&server("a"), "2"));

        let mut next = first.for_next_session();
        assert_eq!(hosts(&next), ["a", "b"]);
        assert!(!next.accepts(&server("b"), "2") && next.accepts(&server("b"), "1"));
        assert!(first.for_next_session().accepts(&server("a"), "2"));
    }
}
