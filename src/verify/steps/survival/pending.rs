//! What a loss has started, and can still take effect. A case ends only when there is nothing of that kind.
//!
//! Whatever cannot be observed counts as pending, so that labrun then waits for the whole lease.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::Instant;

use super::Trial;
use crate::workload::statement;
use labrun_lab::design::routes::Route;
use labrun_lab::entry_points::takes_writes;
use labrun_lab::model::LossFault;
use labrun_lab::{Text, text};
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::{ServerView, SqlError};

/// The furthest WAL position that an agent can report for its node.
const POSITION: &str = "SELECT CASE WHEN pg_is_in_recovery() THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) \
     ELSE pg_current_wal_insert_lsn() END - '0/0'";

/// The WAL position of each remaining node just after the loss, by its member name; `None` if the node did not answer.
/// An agent that has stored a later one has reached the store since then, and can renew its lease.
pub(super) type Positions = BTreeMap<String, Option<u64>>;

impl Trial<'_> {
    /// Any loss can cut agents off from the store: a gateway or a proxy can lie between them, or the store can run in the
    /// containers of other nodes.
    pub(super) async fn positions_after_loss(&self) -> Positions {
        let group = &self.planned.group;
        let deployment = self.env.world.deployment();
        let remaining = deployment.members_of(&deployment.plan.scope).filter(|node| !group.has(&node.name));
        let positions = remaining.map(|node| async {
            (node.service.member().unwrap_or(&node.name).to_owned(), self.position_of(&node.name).await)
        });
        join_all(positions).await.into_iter().collect()
    }

    async fn position_of(&self, node: &str) -> Option<u64> {
        let session = self.env.world.dial().open(node, QUESTION_LIMIT).await.ok()?;
        session.run(POSITION).await.ok()?.rows.first()?.first()?.as_deref()?.parse().ok()
    }

    /// What can still take effect after the loss at the time `lost`, as a status for the terminal.
    pub(super) async fn pending_effect(&self, lost: Instant, positions: &Positions) -> Option<Text> {
        if lost.elapsed() < Duration::from_millis(self.timing.ttl_ms) {
            if self.options.full_wait {
                return Some(text!("идёт срок ключа лидера", "waiting for the lease to pass"));
            }
            if let Some(pending) = self.pending_lease(positions).await {
                return Some(pending);
            }
        }
        self.pending_health_check().await
    }

    async fn pending_lease(&self, positions: &Positions) -> Option<Text> {
        let group = &self.planned.group;
        let world = self.env.world;
        let scope = &world.deployment().plan.scope;

        let key = world.dcs(scope, "leader").await.ok().and_then(|(key, _)| key);
        let leader = key.and_then(|key| world.deployment().node_of_member(&key.data));
        if leader.is_none_or(|leader| group.has(&leader.name)) {
            return Some(text!(
                "ожидание лидера среди оставшихся узлов",
                "waiting for a leader among the remaining nodes"
            ));
        }

        // A standby that loses its key leaves the synchronous standbys, which can stop writes, too.
        for (member, position) in positions {
            let key = world.dcs(scope, &format!("members/{member}")).await.ok().and_then(|(key, _)| key);
            let stored = key.and_then(|key| key.value()["xlog_location"].as_u64());
            if position.is_none() || stored <= *position {
                return Some(text!(
                    "ожидание, пока {member} свяжется с хранилищем",
                    "waiting until {member} has reached the store"
                ));
            }
        }

        let former = &self.planned.leader;
        if self.planned.fault == LossFault::Isolate && group.has(former) && self.may_be_primary(former).await {
            return Some(text!("{former} ещё работает как основной сервер", "{former} still runs as a primary"));
        }
        None
    }

    /// While it does, it can become a second writer.
    async fn may_be_primary(&self, node: &str) -> bool {
        let answer = async { self.env.world.dial().open(node, QUESTION_LIMIT).await?.run(&statement::probe()).await };
        match answer.await {
            Ok(output) => statement::probed(&output).is_none_or(|server| server.is_primary),
            Err(SqlError::Broken { .. }) => false,
            // It is starting or shutting down.
            Err(SqlError::Refused { sqlstate, .. }) => sqlstate != "57P03",
            Err(_) => true,
        }
    }

    /// A remaining HAProxy that is about to change its mind about a server.
    async fn pending_health_check(&self) -> Option<Text> {
        let group = &self.planned.group;
        for route in self.design.routes.all().iter().filter(|route| !group.has(route.node())) {
            for server in self.servers_of(route).await {
                // A server without a health check has the status `no check`, and keeps it.
                let is_lost_but_up = server.status.starts_with("UP") && group.has(self.checked_node(&server, route));
                if is_lost_but_up || !server.is_settled() {
                    return Some(text!("{} ещё проверяет {}", "{} is still checking {}", route.at, server.name));
                }
            }
        }
        None
    }

    /// The return of nodes has effects, too: HAProxy can send sessions to them again. That is not so where only the leader
    /// passes the health check, and there labrun does not wait for it.
    pub(super) async fn until_checked_again(&self, returned: &[String]) {
        let status = text!("ожидание проверок HAProxy", "waiting for HAProxy's checks");
        let mut wait = self.wait(self.health_check_limit());
        while self.awaits_check(returned).await {
            if !wait.again(&status).await {
                break;
            }
        }
    }

    async fn awaits_check(&self, returned: &[String]) -> bool {
        for route in self.design.routes.all() {
            let check_path = route.balancer.as_ref().and_then(|point| point.selects());
            if !route.is_relay && check_path.is_some_and(takes_writes) {
                continue;
            }
            for server in self.servers_of(route).await {
                let has_returned = returned.iter().any(|node| node == self.checked_node(&server, route));
                let was_unreachable = ["L4CON", "L4TOUT", "L7TOUT"].contains(&server.check_status.as_str());
                if has_returned && (was_unreachable || !server.is_settled()) {
                    return true;
                }
            }
        }
        false
    }

    /// Until its next check, an HAProxy looks settled with the old leader. A client that connects then stays on a standby.
    pub(super) async fn until_writes_leave(&self, old_leader: &str) {
        let status = text!("ожидание проверок HAProxy", "waiting for HAProxy's checks");
        let mut wait = self.wait(self.routing_limit());
        while self.gets_writes(old_leader).await {
            if !wait.again(&status).await {
                break;
            }
        }
    }

    async fn gets_writes(&self, node: &str) -> bool {
        for route in self.design.routes.all() {
            let check_path = route.balancer.as_ref().and_then(|point| point.selects());
            if route.is_relay || !check_path.is_some_and(takes_writes) {
                continue;
            }
            let servers = self.servers_of(route).await;
            if servers.iter().any(|server| server.is_up() && self.checked_node(server, route) == node) {
                return true;
            }
        }
        false
    }

    /// None for PgBouncer, and for an HAProxy without a page of statistics.
    async fn servers_of(&self, route: &Route) -> Vec<ServerView> {
        let Some(point) = &route.balancer else { return Vec::new() };
        let Ok(mut view) = self.env.world.statistics(route.node()).await else { return Vec::new() };
        if point.is_main() { view.servers } else { view.ports.remove(&point.name).unwrap_or_default().servers }
    }

    /// The node that gets the health checks of a server.
    fn checked_node<'r>(&'r self, server: &'r ServerView, route: &'r Route) -> &'r str {
        let declared = route.balancer.iter().flat_map(|point| point.settings.servers.iter().flatten());
        let mut destinations = declared.filter_map(|declared| Some(declared.destination(self.env.topology?)));
        destinations.find(|to| to.name == server.name).map_or(server.name.as_str(), |to| to.node)
    }
}
