//! The entry points of the model's HAProxy nodes, with their health checks.

use std::time::Duration;

use tokio::time::Instant;

use super::blueprint::Blueprint;
use super::cluster::Cluster;
use labrun_observe::{ProxyView, ServerView};

/// `fall` and `rise`.
const CHECKS: u32 = 2;

pub struct EntryPoint {
    pub proxy: String,
    /// Where sessions are opened.
    pub address: String,
    takes_leader: bool,
    takes_standbys: bool,
    inter: Duration,
    next_check: Instant,
    servers: Vec<Health>,
}

#[derive(Clone, Copy)]
struct Health {
    is_up: bool,
    is_reachable: bool,
    /// The checks in a row whose result differs from that state.
    against: u32,
}

impl EntryPoint {
    /// At the start, the first node leads.
    pub fn of_proxy(proxy: &str, design: &Blueprint, now: Instant) -> Vec<EntryPoint> {
        let main = EntryPoint {
            proxy: proxy.to_owned(),
            address: proxy.to_owned(),
            takes_leader: true,
            takes_standbys: false,
            inter: design.inter,
            next_check: now + design.phase,
            servers: Vec::new(),
        };
        let mut all = vec![main];
        if let Some(port) = design.read_port {
            all.push(EntryPoint {
                proxy: proxy.to_owned(),
                address: format!("{proxy}:read"),
                takes_leader: port.includes_leader,
                takes_standbys: true,
                inter: port.inter,
                next_check: now + design.phase * 7,
                servers: Vec::new(),
            });
        }

        for entry in &mut all {
            for place in 0..design.postgres.len() {
                let is_up = if place == 0 { entry.takes_leader } else { entry.takes_standbys };
                entry.servers.push(Health { is_up, is_reachable: true, against: 0 });
            }
        }
        all
    }

    /// The server of the next session.
    pub fn choose(&self) -> Option<usize> {
        self.servers.iter().position(|health| health.is_up)
    }
}

impl Cluster {
    pub fn run_health_checks(&mut self, now: Instant) {
        for entry in 0..self.entries.len() {
            if now < self.entries[entry].next_check {
                continue;
            }
            self.entries[entry].next_check = now + self.entries[entry].inter;
            for server in 0..self.servers.len() {
                self.check(entry, server);
            }
        }
    }

    fn check(&mut self, entry: usize, server: usize) {
        let point = &self.entries[entry];
        let is_reachable = self.are_connected(&point.proxy, &self.servers[server].name);
        let is_standby = self.is_running(server) && !self.servers[server].is_primary;
        let passes =
            is_reachable && ((point.takes_leader && self.is_leader(server)) || (point.takes_standbys && is_standby));

        let health = &mut self.entries[entry].servers[server];
        health.is_reachable = is_reachable;
        health.against = if passes == health.is_up { 0 } else { health.against + 1 };
        if health.against < CHECKS {
            return;
        }
        health.is_up = passes;
        health.against = 0;

        if !passes && self.design.closes_sessions {
            for backend in self.backends.values_mut() {
                backend.is_closed_by_proxy |= backend.entry == Some(entry) && backend.server == server;
            }
        }
    }

    pub fn statistics(&self, proxy: &str) -> ProxyView {
        let mut view = ProxyView::default();
        for entry in self.entries.iter().filter(|entry| entry.proxy == proxy) {
            let servers = entry.servers.iter().zip(&self.servers);
            let servers = servers.map(|(health, server)| health.view(&server.name)).collect();
            if entry.address == proxy {
                view.servers = servers;
            } else {
                view.ports.entry("read".to_owned()).or_default().servers = servers;
            }
        }
        view
    }
}

impl Health {
    fn view(self, name: &str) -> ServerView {
        let state = if self.is_up { "UP" } else { "DOWN" };
        let status = if self.against == 0 { state.to_owned() } else { format!("{state} 1/{CHECKS}") };
        let check_status = if self.is_reachable { "L7STS" } else { "L4CON" };
        ServerView { name: name.to_owned(), status, check_status: check_status.to_owned(), ..ServerView::default() }
    }
}
