//! Validates an entry point of HAProxy whose servers are other entry points.

use crate::design::routes::Routes;
use crate::diagnostic::Code;
use crate::entry_points::{self, EntryPoint};
use crate::meaning::Meaning;
use crate::model::{HaproxyCheck, HaproxyServer, Topology};
use crate::text;

impl Meaning<'_> {
    pub(super) fn relay(&mut self, topology: &Topology, name: &str, point: &EntryPoint) {
        let place = self.key(&["topology", "nodes", name]);

        let is_checked_on_sql_port = |server: &&HaproxyServer| {
            let to = server.destination(topology);
            to.is_entry_point && server.check_port.is_none_or(|port| port == to.port)
        };
        if point.settings.check == Some(HaproxyCheck::Http)
            && let Some(HaproxyServer { node, .. }) =
                point.settings.servers.iter().flatten().find(is_checked_on_sql_port)
        {
            let message = text!(
                "`{name}` проверяет `{node}` по HTTP, но у этого узла нет REST API",
                "`{name}` checks `{node}` over HTTP, but that node has no REST API"
            );
            self.warning(Code::ProxyCheck, message, place.clone())
                .with_help(text!("напишите `check: tcp`", "write `check: tcp`"));
        }

        let is_first = entry_points::find_with_node(topology, "proxy").is_some_and(|(first, _)| first == name);
        let has_choosing_proxy =
            Routes::new(topology).all().iter().any(|route| route.balancer.is_some() && !route.is_relay);
        if is_first && point.is_main() && point.is_relay(topology) && has_choosing_proxy {
            let message = text!(
                "`{name}` — первый HAProxy, поэтому проверки читают его статистику, но его серверы — другие точки входа",
                "`{name}` is the first HAProxy, so checks read its statistics, but its servers are other entry points"
            );
            self.warning(Code::ProxyCheck, message, place).with_help(text!(
                "поставьте перед ним в `nodes` HAProxy, который ведёт на узлы PostgreSQL",
                "list an HAProxy that leads to the PostgreSQL nodes before it in `nodes`"
            ));
        }
    }
}
