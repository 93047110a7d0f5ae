//! The result of the step `haproxy`, and HAProxy's servers in that of `cluster`.

use super::prelude::*;

/// The result of the step `haproxy`.
pub type HaproxyResult = ProxyState<CheckedServer>;

/// The servers of one HAProxy.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ProxyState<S: Default = ServerView> {
    #[serde(flatten)]
    pub main: Pool<S>,
    /// The same for each other entry point, by name.
    pub ports: BTreeMap<String, Pool<S>>,
}

/// The servers behind an entry point.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Pool<S: Default = ServerView> {
    /// The servers, in the order of haproxy.cfg.
    pub servers: Vec<S>,
    /// The names of the servers that are up.
    pub up: Vec<String>,
    /// The names of the other servers.
    pub down: Vec<String>,
}

/// A server with what labrun concludes about it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CheckedServer {
    #[serde(flatten)]
    pub server: ServerView,
    /// Its node, if the deployment has a node with this name.
    pub node: Option<String>,
    /// Whether it was checked and is not in transition.
    pub settled: bool,
}

/// A backend server as HAProxy sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServerView {
    /// Its name in haproxy.cfg, which is the node's name.
    pub name: String,
    /// The section of haproxy.cfg that it belongs to.
    pub section: String,
    /// Its state: `UP`, `DOWN`, `no check`, `DRAIN`, `NOLB`, `MAINT`, or a transition such as `UP 1/3`. A cause can follow, as
    /// in `MAINT (resolution)`.
    pub status: String,
    /// The result of its last health check, such as `L7OK` or `L4CON`; `INI` before the first one.
    pub check_status: String,
    /// The HTTP status of its last health check.
    pub check_code: Option<u16>,
    /// The number of open sessions.
    pub sessions: u64,
    /// Whether it gets sessions only while no other server is up.
    #[serde(skip)]
    pub is_backup: bool,
}

impl ServerView {
    /// Whether HAProxy sends it new sessions.
    pub fn is_up(&self) -> bool {
        self.status.starts_with("UP") || self.status == "no check"
    }

    /// The result of its last health check, such as `L7OK 200`.
    pub fn check(&self) -> String {
        match self.check_code {
            Some(code) => format!("{} {code}", self.check_status),
            None => self.check_status.clone(),
        }
    }

    /// Whether its state is final: it was checked at least once and is not in transition.
    pub fn is_settled(&self) -> bool {
        let (state, rest) = self.status.split_once(' ').unwrap_or((self.status.as_str(), ""));
        match state {
            // Servers in maintenance are not checked.
            _ if state.starts_with("MAINT") || self.status == "no check" => true,
            "UP" | "DOWN" | "DRAIN" | "NOLB" => !rest.contains('/') && !self.check_status.contains("INI"),
            _ => false,
        }
    }
}
