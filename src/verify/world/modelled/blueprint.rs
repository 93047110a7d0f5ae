//! A design for the model, and the lab that describes it.

use std::fmt::Write;
use std::time::Duration;

pub const GATEWAY: &str = "gateway";
pub const APPLICATION: &str = "app";

/// Each list has the host of each node of its kind.
#[derive(Debug, Clone)]
pub struct Blueprint {
    pub store: Vec<&'static str>,
    /// If there is one, the agents reach the store only through it.
    pub gateway: Option<&'static str>,
    pub postgres: Vec<&'static str>,
    pub proxies: Vec<&'static str>,
    pub is_synchronous: bool,
    pub is_strict: bool,
    pub rewinds: bool,
    /// Whether a leader stops before its lease ends.
    pub fences: bool,
    pub closes_sessions: bool,
    /// The time between two health checks of the main entry point.
    pub inter: Duration,
    pub read_port: Option<ReadPort>,
    /// How long after labrun has first read its rows the cluster loses one of them.
    pub forgets_after: Option<Duration>,
    /// Whether the leader changes by itself just when labrun has begun its first writes.
    pub changes_leader_early: bool,
    /// Shifts the agents' loops and the health checks against labrun's faults.
    pub phase: Duration,
}

#[derive(Debug, Clone, Copy)]
pub struct ReadPort {
    pub includes_leader: bool,
    pub inter: Duration,
}

pub fn store_server(place: usize) -> String {
    format!("etcd-{}", place + 1)
}

pub fn postgres_node(place: usize) -> String {
    format!("pg-{}", place + 1)
}

pub fn proxy_node(place: usize) -> String {
    format!("lb-{}", place + 1)
}

impl Blueprint {
    /// It survives the loss of any one of its hosts.
    pub fn sound() -> Blueprint {
        Blueprint {
            store: vec!["m1", "m2", "m3"],
            gateway: None,
            postgres: vec!["m1", "m2"],
            proxies: vec!["m2", "m3"],
            is_synchronous: true,
            is_strict: false,
            rewinds: true,
            fences: true,
            closes_sessions: true,
            inter: Duration::from_secs(1),
            read_port: None,
            forgets_after: None,
            changes_leader_early: false,
            phase: Duration::ZERO,
        }
    }

    /// A lab with one check. `options` are the entries of its `with`.
    pub fn lab(&self, check: &str, options: &[String]) -> String {
        let mut nodes = String::new();
        for (place, host) in self.store.iter().enumerate() {
            writeln!(nodes, "    {}: {{kind: etcd, host: {host}}}", store_server(place)).unwrap();
        }
        for (place, host) in self.postgres.iter().enumerate() {
            writeln!(nodes, "    {}: {{kind: postgres, host: {host}}}", postgres_node(place)).unwrap();
        }
        for (place, host) in self.proxies.iter().enumerate() {
            writeln!(nodes, "    {}: {{kind: haproxy, host: {host}, {}}}", proxy_node(place), self.proxy_settings())
                .unwrap();
        }

        let service = "kind: service, program: {command: [program]}, ports: {http: 8080}";
        if let Some(host) = self.gateway {
            writeln!(nodes, "    {GATEWAY}: {{{service}, host: {host}}}").unwrap();
        }
        if check == "application" {
            writeln!(nodes, "    {APPLICATION}: {{{service}}}").unwrap();
        }

        format!(
            "lab: labrun/v1\nname: x\ntitle: X\nparts: [{{id: p, checks: [{{use: {check}, with: {{{}}}}}]}}]\n\
             topology:\n  preset: ha\n  defaults: {{postgres: {{patroni: {{bootstrap: {{dcs: {}}}}}}}}}\n  nodes:\n{nodes}",
            options.join(", "),
            self.dynamic_settings(self.is_synchronous)
        )
    }

    pub fn dynamic_settings(&self, is_synchronous: bool) -> serde_json::Value {
        serde_json::json!({
            "ttl": 20,
            "loop_wait": 2,
            "retry_timeout": 5,
            "synchronous_mode": is_synchronous,
            "synchronous_mode_strict": self.is_strict,
        })
    }

    fn proxy_settings(&self) -> String {
        let settings = format!(
            "settings: {{inter: {}ms, fall: 2, rise: 2, timeout_check: 2s, shutdown_sessions: {}}}",
            self.inter.as_millis(),
            self.closes_sessions
        );
        let Some(port) = self.read_port else { return settings };
        let path = if port.includes_leader { "/read-only" } else { "/replica" };
        format!("{settings}, ports: {{read: {{check_path: {path}, inter: {}ms}}}}", port.inter.as_millis())
    }
}
