//! Measures the highest rate at which an application opens connections.
//!
//! The servers count sessions. An HAProxy also counts the attempts that reach no server, and these are most of a storm.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::Instant;

use crate::world::{OwnConnections, World};
use labrun_observe::haproxy::accepted_connections;
use labrun_topology::Service;

/// PostgreSQL has this column since version 14.
const SESSIONS: &str = "SELECT sum(sessions) FROM pg_stat_database";
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// A lost node must not stretch the time between two looks, which would flatten a peak.
const ANSWER_LIMIT: Duration = Duration::from_millis(700);

/// The highest rate so far.
#[derive(Default)]
pub(super) struct ConnectionRate {
    looks: AtomicU64,
    highest: AtomicU64,
}

/// The totals of the nodes that have answered.
struct Totals {
    at: Instant,
    of_servers: BTreeMap<String, u64>,
    of_proxies: BTreeMap<String, u64>,
    own: OwnConnections,
}

impl ConnectionRate {
    pub async fn watch(&self, world: &dyn World) -> Infallible {
        let mut before = Totals::read(world).await;
        loop {
            tokio::time::sleep_until(before.at + LOOK_EVERY).await;
            let now = Totals::read(world).await;
            if let Some(rate) = now.rate_since(&before) {
                self.looks.fetch_add(1, Ordering::Relaxed);
                self.highest.fetch_max(rate, Ordering::Relaxed);
            }
            before = now;
        }
    }

    /// Per second; `None` if no node could tell.
    pub fn highest(&self) -> Option<u64> {
        if self.looks.load(Ordering::Relaxed) == 0 {
            return None;
        }
        Some(self.highest.load(Ordering::Relaxed))
    }
}

impl Totals {
    async fn read(world: &dyn World) -> Totals {
        let at = Instant::now();
        let own = world.dial().own_connections();
        let deployment = world.deployment();
        let servers = deployment.members_of(&deployment.plan.scope).map(|node| of_server(&node.name, world));
        let proxies = deployment.nodes.iter().filter(|node| matches!(node.service, Service::Haproxy { .. }));
        let proxies = proxies.map(|node| of_proxy(&node.name, world));

        let (of_servers, of_proxies) = tokio::join!(join_all(servers), join_all(proxies));
        Totals {
            at,
            of_servers: of_servers.into_iter().flatten().collect(),
            of_proxies: of_proxies.into_iter().flatten().collect(),
            own,
        }
    }

    fn rate_since(&self, before: &Totals) -> Option<u64> {
        let own_sessions = self.own.sessions - before.own.sessions;
        let at_servers = growth(&before.of_servers, &self.of_servers).map(|all| all.saturating_sub(own_sessions));

        let own_attempts = self.own_attempts_at(&self.of_proxies) - before.own_attempts_at(&self.of_proxies);
        let at_proxies = growth(&before.of_proxies, &self.of_proxies).map(|all| all.saturating_sub(own_attempts));

        let elapsed_ms = crate::deadlines::millis(self.at - before.at);
        (at_servers.max(at_proxies)? * 1000 + elapsed_ms / 2).checked_div(elapsed_ms)
    }

    fn own_attempts_at(&self, nodes: &BTreeMap<String, u64>) -> u64 {
        nodes.keys().filter_map(|node| self.own.attempts.get(node)).sum()
    }
}

/// The sum over the nodes that have answered both times. A restart sets a total back.
fn growth(before: &BTreeMap<String, u64>, now: &BTreeMap<String, u64>) -> Option<u64> {
    let of_nodes = now.iter().filter_map(|(node, total)| Some(total.saturating_sub(*before.get(node)?)));
    of_nodes.reduce(|sum, more| sum + more)
}

async fn of_server(node: &str, world: &dyn World) -> Option<(String, u64)> {
    let output = world.dial().open(node, ANSWER_LIMIT).await.ok()?.run(SESSIONS).await.ok()?;
    Some((node.to_owned(), output.rows.first()?.first()?.as_deref()?.parse().ok()?))
}

async fn of_proxy(node: &str, world: &dyn World) -> Option<(String, u64)> {
    let answer = world.http(node, &world.deployment().statistics_page().csv()).await.ok()?;
    Some((node.to_owned(), accepted_connections(&answer.body)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_has_neither_labruns_connections_nor_the_total_of_a_node_that_is_back() {
        let start = Instant::now();
        let totals = |seconds, servers: &[(&str, u64)], at_proxy, own| Totals {
            at: start + Duration::from_secs(seconds),
            of_servers: servers.iter().map(|(node, total)| ((*node).to_owned(), *total)).collect(),
            of_proxies: [("lb".to_owned(), at_proxy)].into(),
            own: OwnConnections { attempts: [("lb".to_owned(), own)].into(), sessions: own },
        };
        let before = totals(0, &[("a", 100)], 50, 5);
        assert_eq!(totals(2, &[("a", 130), ("b", 9_000)], 50, 15).rate_since(&before), Some(10));
        assert_eq!(totals(2, &[], 460, 15).rate_since(&before), Some(200));
    }
}
