//! Compares what was seen at an entry point with what the lab declares.

use std::collections::BTreeSet;

use labrun_lab::design::routes::{Goal, Route, Routes};
use labrun_lab::design::rules::proxy::ProxyMistake;
use labrun_lab::entry_points::EntryPoint;
use labrun_lab::model::Topology;
use labrun_lab::{HealthPath, Text, text};
use labrun_observe::haproxy::idle_backups;
use labrun_observe::ready::role_in_checks;
use labrun_observe::{ClusterView, ServerView};

/// What was seen at an entry point.
pub(super) struct Seen {
    /// The nodes that its sessions reached, or why one of them failed.
    pub reached: Result<BTreeSet<String>, Text>,
    /// Its servers in HAProxy's statistics; none for PgBouncer.
    pub servers: Result<Vec<ServerView>, Text>,
}

/// The declared entry points, and the cluster behind them.
pub(super) struct Design<'a> {
    pub topology: &'a Topology,
    pub routes: &'a Routes,
    pub view: &'a ClusterView,
}

impl Design<'_> {
    /// What is wrong with an entry point, as the rest of a sentence that begins with its name.
    pub fn problem(&self, route: &Route, seen: &Seen) -> Option<Text> {
        let leaders = if route.is_for_writes { self.view.possible_leaders() } else { Vec::new() };
        leaders.into_iter().find_map(|node| self.no_way_to(node, route, seen)).or_else(|| match &seen.reached {
            Ok(nodes) => {
                let astray = nodes.iter().find_map(|node| self.astray(node, &route.goal));
                astray.or_else(|| self.prefers_standby_later(route, seen))
            }
            Err(why) => Some(no_session(route, seen, why)),
        })
    }

    /// A health check that passes on a standby does no harm while that is a backup server, but the roles can change.
    fn prefers_standby_later(&self, route: &Route, seen: &Seen) -> Option<Text> {
        if route.goal != Goal::Leader || route.is_relay {
            return None;
        }
        let leader = self.view.leader.as_ref()?;
        let is_standby = |server: &&ServerView| server.name != *leader && self.view.member(&server.name).is_some();
        let standby = &idle_backups(seen.servers.as_ref().ok()?).find(is_standby)?.name;
        let problem = text!(
            "после смены лидера вела бы на {leader}, как только тот вернётся репликой: её проверка проходит и на реплике \
             {standby}",
            "would lead to {leader} after a failover, as soon as that is back as a standby: its health check also passes on \
             the standby {standby}"
        );
        let check = route.balancer.as_ref()?.health_check();
        Some(match ProxyMistake::of_check(&check) {
            Some(mistake) => text!("{problem}; {}", mistake.remedy_in_lab()),
            None => problem,
        })
    }

    /// Why a session should not have reached this node.
    fn astray(&self, node: &str, goal: &Goal) -> Option<Text> {
        match goal {
            Goal::Leader if self.view.leader.as_deref() != Some(node) => {
                Some(text!("ведёт на {node}, а это не лидер", "leads to {node}, which is not the leader"))
            }
            Goal::Node(own) if own != node => {
                Some(text!("ведёт на {node}, а не на {own}", "leads to {node} instead of {own}"))
            }
            Goal::Passing(path) if !HealthPath::of_get(path).passes(role_in_checks(self.view.member(node)?)) => {
                Some(text!(
                    "ведёт на {node}, роль которого не подходит для `{path}`",
                    "leads to {node}, whose role does not fit `{path}`"
                ))
            }
            _ => None,
        }
    }

    /// Why writes would not reach this node if it were the leader.
    fn no_way_to(&self, node: &str, route: &Route, seen: &Seen) -> Option<Text> {
        // Clients can try the PgBouncers of all nodes in turn.
        let has_pooler =
            || self.routes.all().iter().any(|it| it.is_for_writes && it.goal == Goal::Node(node.to_owned()));
        let why = match (&route.goal, &route.balancer, &seen.servers) {
            (_, _, Err(why)) => return Some(text!("не выдаёт статистику: {why}", "gives no statistics: {why}")),
            (_, Some(point), Ok(servers)) => self.no_server_for(node, point, servers)?,
            (Goal::Node(own), ..) if !has_pooler() => text!(
                "она всегда подключается к {own} (направьте её на HAProxy или добавьте `route: store`)",
                "it always connects to {own} (point it to HAProxy, or add `route: store`)"
            ),
            _ => return None,
        };
        Some(text!("не ведёт на {node}, когда он лидер: {why}", "cannot reach {node} when that is the leader: {why}"))
    }

    /// Whether a server of HAProxy is this node, or an entry point with a path to it.
    fn leads_to(&self, server: &str, node: &str) -> bool {
        server == node || self.routes.find(server).is_some_and(|route| self.routes.leads_to(route, node, &[]))
    }

    fn no_server_for(&self, node: &str, point: &EntryPoint, servers: &[ServerView]) -> Option<Text> {
        let mut why = text!("у HAProxy нет сервера для него", "HAProxy has no server for it");
        for server in servers {
            let mut declared = point.settings.servers.iter().flatten().map(|it| it.destination(self.topology));
            let declared = declared.find(|it| it.name == server.name);
            if !declared.map_or(server.name == node, |to| self.leads_to(&to.next_step(self.topology), node)) {
                continue;
            }
            why = match declared.filter(|it| !it.has_right_port(self.topology)) {
                Some(it) => text!("у его сервера неверный порт {}", "its server has the wrong port {}", it.port),
                // The agent of a standby answers, too: with 503.
                None if server.is_up() || server.check_code.is_some() || server.check_status == "L7RSP" => return None,
                None => text!(
                    "на его проверку состояния нет ответа ({})",
                    "its health check gets no answer ({})",
                    server.check_status
                ),
            };
        }
        Some(why)
    }
}

fn no_session(route: &Route, seen: &Seen, why: &Text) -> Text {
    let are_down = seen.servers.as_ref().is_ok_and(|all| !all.is_empty() && !all.iter().any(ServerView::is_up));
    match route.balancer.as_ref().and_then(EntryPoint::selects).filter(|_| are_down) {
        Some(path) => text!(
            "не принимает сеансы: ни один сервер не проходит её проверку `{path}`",
            "accepts no sessions: no server passes its health check `{path}`"
        ),
        None => text!("не выполняет запрос: {why}", "does not answer a query: {why}"),
    }
}
