//! Which health check of Patroni's REST API a path selects, and on which roles it passes ("Health check endpoints" in
//! Patroni's documentation). The agent answers from this table.

/// What a node must be to answer with the status 200.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HealthPath {
    Primary,
    StandbyLeader,
    /// The primary or the standby leader.
    Leader,
    Replica,
    Synchronous,
    Quorum,
    Asynchronous,
    LeaderOrReplica,
    LeaderOrSynchronous,
    LeaderOrQuorum,
    Running,
    /// No node passes.
    Unknown,
}

/// With GET, these routes are no health checks, and every node answers them.
const OTHER_ROUTES: [&str; 7] = ["liveness", "readiness", "patroni", "cluster", "history", "config", "metrics"];

impl HealthPath {
    /// The check for `OPTIONS path`. Like Patroni, this searches the path for words, in this order.
    pub fn of(path: &str) -> HealthPath {
        let path = path.split('?').next().unwrap_or(path);
        let has = |words: &[&str]| words.iter().any(|word| path.contains(word));
        match path {
            _ if has(&["standby_leader", "standby-leader"]) => HealthPath::StandbyLeader,
            _ if has(&["leader"]) => HealthPath::Leader,
            _ if path == "/" || has(&["master", "primary", "read-write"]) => HealthPath::Primary,
            _ if has(&["replica"]) => HealthPath::Replica,
            _ if has(&["read-only"]) && !has(&["sync", "quorum"]) => HealthPath::LeaderOrReplica,
            _ if has(&["health"]) => HealthPath::Running,
            "/sync" | "/synchronous" => HealthPath::Synchronous,
            "/quorum" => HealthPath::Quorum,
            "/async" | "/asynchronous" => HealthPath::Asynchronous,
            "/read-only-sync" | "/read-only-synchronous" => HealthPath::LeaderOrSynchronous,
            "/read-only-quorum" => HealthPath::LeaderOrQuorum,
            _ => HealthPath::Unknown,
        }
    }

    /// The check for a request with any method.
    pub fn of_request(method: &str, path: &str) -> HealthPath {
        let route = path.trim_start_matches('/').split(['/', '?']).next().unwrap_or_default();
        match method {
            "OPTIONS" | "HEAD" => HealthPath::of(path),
            "POST" | "PUT" | "get" | "head" | "options" => HealthPath::Unknown,
            _ if OTHER_ROUTES.contains(&route) => HealthPath::Running,
            _ => HealthPath::of(path),
        }
    }

    /// The check for `GET path`. No other method passes on more nodes.
    pub fn of_get(path: &str) -> HealthPath {
        HealthPath::of_request("GET", path)
    }

    /// The roles that pass, as `GET /cluster` names them. Tags and lag can exclude a node.
    pub fn roles(self) -> &'static [&'static str] {
        match self {
            HealthPath::Primary => &["leader"],
            HealthPath::StandbyLeader => &["standby_leader"],
            HealthPath::Leader => &["leader", "standby_leader"],
            HealthPath::Replica => &["sync_standby", "quorum_standby", "replica"],
            HealthPath::Synchronous => &["sync_standby"],
            HealthPath::Quorum => &["quorum_standby"],
            HealthPath::Asynchronous => &["replica"],
            HealthPath::LeaderOrSynchronous => &["leader", "standby_leader", "sync_standby"],
            HealthPath::LeaderOrQuorum => &["leader", "standby_leader", "quorum_standby"],
            HealthPath::LeaderOrReplica | HealthPath::Running => {
                &["leader", "standby_leader", "sync_standby", "quorum_standby", "replica"]
            }
            HealthPath::Unknown => &[],
        }
    }

    pub fn passes(self, role: &str) -> bool {
        self.roles().contains(&role)
    }

    /// Whether a node without the leader key can pass.
    pub fn passes_on_replicas(self) -> bool {
        self.roles().iter().any(|role| !role.ends_with("leader"))
    }

    /// Whether the node with the leader key can pass, and no other.
    pub fn is_for_leader(self) -> bool {
        self != HealthPath::Unknown && !self.passes_on_replicas()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_path_selects_the_roles_that_patroni_selects() {
        let selected = |method, path| HealthPath::of_request(method, path).roles().join(" ");
        for path in ["/", "/primary", "/primary/", "/master", "/read-write", "/primary?lag=1"] {
            assert_eq!(selected("OPTIONS", path), "leader", "{path}");
        }
        assert_eq!(selected("GET", "/leader"), "leader standby_leader");
        assert_eq!(selected("GET", "/standby-leader"), "standby_leader");
        assert_eq!(selected("GET", "/replica?lag=10MB"), "sync_standby quorum_standby replica");
        assert_eq!(selected("GET", "/async"), "replica");
        assert_eq!(selected("GET", "/read-only-sync"), "leader standby_leader sync_standby");
        assert_eq!(selected("GET", "/liveness"), selected("OPTIONS", "/health"));
        for (method, path) in [("GET", "/nosuch"), ("GET", "/sync/"), ("OPTIONS", "/liveness"), ("POST", "/")] {
            assert_eq!(selected(method, path), "", "{method} {path}");
        }
    }
}
