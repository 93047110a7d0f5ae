//! `labrun-agent route` beside HAProxy, for entry points with `route: store`.

use super::HaproxyNode;
use super::entry_points::entry_points;
use crate::kinds::Site;

/// The path of HAProxy's configuration in a container.
pub const HAPROXY_PATH: &str = "/usr/local/etc/haproxy/haproxy.cfg";
/// HAProxy's runtime socket in a container. Every user can write to this folder.
pub const SOCKET: &str = "/tmp/haproxy.sock";
/// The section of the main entry point in haproxy.cfg. The other sections have the names of their entry points.
const MAIN_SECTION: &str = "postgres";

/// Whether it runs beside this HAProxy.
pub fn is_used(site: &Site<'_>, node: &HaproxyNode) -> bool {
    entry_points(site.topology(), node).iter().any(|point| point.is_informed())
}

/// The arguments with which labrun-agent runs beside HAProxy and starts it. HAProxy's own command follows them. `config` is
/// its configuration file, if it has one, and `haproxy` that of HAProxy.
pub fn arguments(site: &Site<'_>, node: &HaproxyNode, config: Option<&str>, haproxy: &str) -> Vec<String> {
    let points = entry_points(site.topology(), node);
    let mut arguments = vec!["route"];
    arguments.extend(config);
    arguments.extend(["--haproxy", haproxy]);
    // Without a choice, it informs HAProxy about all sections that it can.
    if points.iter().any(|point| !point.is_informed() && point.can_be_informed()) {
        for point in points.iter().filter(|point| point.is_informed()) {
            arguments.extend(["--section", if point.is_main() { MAIN_SECTION } else { &point.name }]);
        }
    }
    arguments.push("--");
    arguments.into_iter().map(str::to_owned).collect()
}

/// The command of a container with both programs. With `-W`, HAProxy's master process would wait for labrun-agent when it
/// stops.
pub fn command(site: &Site<'_>, node: &HaproxyNode) -> String {
    let own = arguments(site, node, None, HAPROXY_PATH);
    format!("labrun-agent {} haproxy -db -f {HAPROXY_PATH}", own.join(" "))
}
