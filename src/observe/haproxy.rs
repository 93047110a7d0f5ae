//! HAProxy's view of its servers, from the CSV export of its statistics page.
//!
//! The columns are described in HAProxy's management guide, section 9.1, "CSV format". They are found by name.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use hyper::Method;
use serde::{Deserialize, Serialize};

use super::{ObserveError, http};
pub use labrun_lab::results::ServerView;
use labrun_lab::{Text, text};

/// The servers of one HAProxy: those behind its main entry point, and those of the others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProxyView {
    /// The servers, in the order of haproxy.cfg.
    pub servers: Vec<ServerView>,
    /// Names of the servers that are up.
    pub up: Vec<String>,
    /// Names of the other servers.
    pub down: Vec<String>,
    /// The servers behind each other entry point, by its name.
    #[serde(default)]
    pub ports: BTreeMap<String, PoolView>,
}

/// The servers behind an entry point.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PoolView {
    /// The servers, in the order of haproxy.cfg.
    pub servers: Vec<ServerView>,
    /// Names of the servers that are up.
    pub up: Vec<String>,
    /// Names of the other servers.
    pub down: Vec<String>,
}

impl PoolView {
    fn add(&mut self, server: ServerView) {
        if server.is_up() { &mut self.up } else { &mut self.down }.push(server.name.clone());
        self.servers.push(server);
    }

    /// Counts a second server as its node, which is up if one of its servers is.
    fn combine(&mut self, second: &str, node: &str) {
        if self.up.iter().any(|name| name == second) {
            self.up.extend(self.down.extract_if(.., |name| name == node));
        }
        self.up.retain(|name| name != second);
        self.down.retain(|name| name != second);
    }
}

/// How to request a statistics page and interpret its servers. For labrun's own configurations, the defaults are right.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// Its path (`stats uri`).
    pub path: String,
    /// User name and password, if required (`stats auth`).
    pub login: Option<(String, String)>,
    /// The section whose servers are used, if there are several sections.
    pub section: Option<String>,
    /// Maps server names in haproxy.cfg to nodes, if the names differ.
    pub servers: BTreeMap<String, String>,
    /// Additional servers of nodes behind the main entry point, with their nodes. They have other health checks.
    #[serde(skip)]
    pub second_servers: Vec<(String, String)>,
    /// Whether a backup server behind the main entry point counts as up only while it gets sessions. It does not in a
    /// project, where no later check would show what its health check does after a failover.
    #[serde(skip)]
    pub omits_idle_backups: bool,
    /// Which nodes should be up behind the main entry point.
    #[serde(default)]
    pub selects: Selects,
    /// The same for the other entry points, each in the section with its name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ports: BTreeMap<String, Selects>,
}

/// Which nodes should be up behind an entry point.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Selects {
    /// The leader.
    #[default]
    Leader,
    /// Those that pass the health check with this path.
    Path(String),
    /// This cannot be predicted.
    Unknown,
}

impl Default for Page {
    fn default() -> Page {
        Page {
            path: "/".to_owned(),
            login: None,
            section: None,
            servers: BTreeMap::new(),
            second_servers: Vec::new(),
            omits_idle_backups: false,
            selects: Selects::Leader,
            ports: BTreeMap::new(),
        }
    }
}

impl Page {
    /// The path of the CSV export (HAProxy's management guide, section 9.1).
    pub fn csv(&self) -> String {
        format!("{};csv", self.path)
    }

    /// Assigns the servers to the entry points, with their nodes' names. Servers of other sections are left out.
    fn meant(&self, view: ProxyView) -> ProxyView {
        let mut main = PoolView::default();
        let mut ports: BTreeMap<String, PoolView> =
            self.ports.keys().map(|name| (name.clone(), PoolView::default())).collect();
        for mut server in view.servers {
            if let Some(node) = self.servers.get(&server.name) {
                server.name.clone_from(node);
            }
            match ports.get_mut(&server.section) {
                Some(port) => port.add(server),
                None if self.section.as_ref().is_none_or(|section| *section == server.section) => main.add(server),
                None => {}
            }
        }
        if self.omits_idle_backups {
            let idle: Vec<String> = idle_backups(&main.servers).map(|server| server.name.clone()).collect();
            main.down.extend(main.up.extract_if(.., |name| idle.contains(name)));
        }
        self.second_servers.iter().for_each(|(second, node)| main.combine(second, node));
        let PoolView { servers, up, down } = main;
        ProxyView { servers, up, down, ports }
    }
}

/// The servers that are up but get no sessions. HAProxy uses the first backup, and only while no other server is up.
pub fn idle_backups(servers: &[ServerView]) -> impl Iterator<Item = &ServerView> {
    let has_usual = servers.iter().any(|server| server.is_up() && !server.is_backup);
    servers.iter().filter(|server| server.is_up() && server.is_backup).skip(usize::from(!has_usual))
}

/// Requests the statistics page at `address`.
pub async fn statistics(address: SocketAddr, page: &Page, limit: Duration) -> Result<ProxyView, ObserveError> {
    // An attached HAProxy has no address while it is stopped.
    if address.port() == 0 {
        let why = text!("он не запущен", "it is not running");
        return Err(ObserveError::Unreachable { what: "HAProxy".into(), why });
    }
    let path = page.csv();
    let login = page.login.as_ref().map(|(user, password)| (user.as_str(), password.as_str()));
    let answer = http::ask(Method::GET, address, &path, login, limit).await?;
    let url = http::url(address, &path);
    let what = || text!("статистика HAProxy на {url}", "HAProxy's statistics at {url}");
    if answer.status != 200 {
        return Err(ObserveError::Garbage { what: what(), why: text!("код {}", "status {}", answer.status) });
    }
    parse(&answer.body).map(|view| page.meant(view)).map_err(|why| ObserveError::Garbage { what: what(), why })
}

/// Parses the CSV export of the statistics page.
pub fn parse(csv: &str) -> Result<ProxyView, Text> {
    let mut lines = csv.lines();
    let header = lines.next().unwrap_or("").trim_start_matches('#').trim();
    let columns: Vec<&str> = header.split(',').collect();
    let column = |name: &str| {
        columns
            .iter()
            .position(|c| *c == name)
            .ok_or_else(|| text!("в {header:?} нет столбца `{name}`", "there is no column `{name}` in {header:?}"))
    };
    let (section, name, status) = (column("pxname")?, column("svname")?, column("status")?);
    let (check, code, sessions) = (column("check_status")?, column("check_code")?, column("scur")?);
    let mut view = ProxyView::default();
    for line in lines.filter(|line| !line.is_empty()) {
        let cells: Vec<&str> = line.split(',').collect();
        let cell = |index: usize| cells.get(index).copied().unwrap_or("");
        if matches!(cell(name), "FRONTEND" | "BACKEND" | "") {
            continue;
        }
        let server = ServerView {
            name: cell(name).to_owned(),
            section: cell(section).to_owned(),
            status: cell(status).to_owned(),
            check_status: cell(check).trim_start_matches("* ").to_owned(),
            check_code: cell(code).parse().ok(),
            sessions: cell(sessions).parse().unwrap_or(0),
            is_backup: column("bck").is_ok_and(|backup| cell(backup) == "1"),
        };
        if server.is_up() { &mut view.up } else { &mut view.down }.push(server.name.clone());
        view.servers.push(server);
    }
    Ok(view)
}

/// How many connections an HAProxy has accepted for its servers since its start, also while none of them was up.
pub fn accepted_connections(csv: &str) -> Option<u64> {
    let mut lines = csv.lines();
    let total = lines.next()?.split(',').position(|column| column == "stot")?;
    let view = parse(csv).ok()?;

    let mut sum = 0;
    for line in lines {
        let cells: Vec<&str> = line.split(',').collect();
        if let [section, "BACKEND", ..] = cells[..]
            && view.servers.iter().any(|server| server.section == section)
        {
            sum += cells.get(total)?.parse::<u64>().ok()?;
        }
    }
    Some(sum)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CSV: &str = "# pxname,svname,scur,status,check_status,check_code,\n\
        stats,FRONTEND,1,OPEN,,,\nstats,BACKEND,0,UP,,,\n\
        postgres,FRONTEND,2,OPEN,,,\n\
        postgres,pg-master,2,UP,L7OK,200,\n\
        postgres,pg-slave,0,DOWN,* L7STS,503,\n\
        postgres,BACKEND,2,UP,,,\n";

    #[test]
    fn connections_to_the_statistics_page_are_not_counted() {
        let csv = "# pxname,svname,scur,stot,status,check_status,check_code,\n\
            stats,BACKEND,0,9,UP,,,\npg,FRONTEND,0,70,OPEN,,,\npg,a,0,20,DOWN,L4CON,,\npg,BACKEND,0,70,DOWN,,,\n";
        assert_eq!((accepted_connections(csv), accepted_connections(CSV)), (Some(70), None));
    }

    #[test]
    fn only_servers_are_read_not_frontends_and_backends() {
        let view = parse(CSV).unwrap();
        assert_eq!(view.up, ["pg-master"]);
        assert_eq!(view.down, ["pg-slave"]);
        assert_eq!(view.servers[1].check_status, "L7STS");
        assert_eq!(view.servers[1].check_code, Some(503));
    }

    #[test]
    fn a_server_that_is_going_down_still_gets_sessions_but_is_not_settled() {
        let view = parse(&CSV.replace(",UP,L7OK", ",UP 1/3,L7STS")).unwrap();
        assert_eq!(view.up, ["pg-master"]);
        assert!(!view.servers[0].is_settled());
        let view = parse(&CSV.replace("L7OK", "INI")).unwrap();
        assert!(!view.servers[0].is_settled(), "never checked yet");
    }

    #[test]
    fn states_that_an_operator_or_a_resolver_has_set_are_settled() {
        let server = |state: &str| parse(&CSV.replace("UP,L7OK", state)).unwrap().servers.remove(0);
        for state in ["DRAIN,L7OK", "NOLB,L7OKC", "DOWN (agent),L7OK", "MAINT (resolution),INI", "MAINT (via a/b),"] {
            assert!(server(state).is_settled() && !server(state).is_up(), "{state}");
        }
        assert!(!server("DRAIN 1/3,L7STS").is_settled());
    }

    #[test]
    fn servers_of_the_selected_section_get_their_nodes_names() {
        let page = Page {
            path: "/stats".to_owned(),
            section: Some("postgres".to_owned()),
            servers: BTreeMap::from([("pg-slave".to_owned(), "node2".to_owned())]),
            ..Page::default()
        };
        assert_eq!(page.csv(), "/stats;csv");
        let text = format!("{CSV}reads,pg-slave,0,UP,L7OK,200,\n");
        let view = page.meant(parse(&text).unwrap());
        assert_eq!((view.up, view.down), (vec!["pg-master".to_owned()], vec!["node2".to_owned()]));
    }

    #[test]
    fn each_entry_point_has_its_own_servers() {
        let page = Page { ports: BTreeMap::from([("read".to_owned(), Selects::Unknown)]), ..Page::default() };
        let text = format!("{CSV}read,pg-master,0,DOWN,L7STS,503,\nread,pg-slave,0,UP,L7OK,200,\n");
        let view = page.meant(parse(&text).unwrap());
        assert_eq!((view.up, view.down), (vec!["pg-master".to_owned()], vec!["pg-slave".to_owned()]));
        let read = &view.ports["read"];
        assert_eq!((&read.up, &read.down), (&vec!["pg-slave".to_owned()], &vec!["pg-master".to_owned()]));
    }

    #[test]
    fn a_page_without_the_columns_is_an_error() {
        assert!(parse("<html>").unwrap_err().en().contains("pxname"));
    }
}
