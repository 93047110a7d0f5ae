//! The topology as a picture: the services, the client, the poolers, the proxies, the database nodes with their roles, the
//! DCS. Lines show who sends sessions, WAL and health checks to whom, and what services need; a legend explains them.
//!
//! Small topologies are drawn in rows ([`rows`]). If the boxes of a row do not fit side by side, all nodes are drawn
//! below each other ([`list`]).

mod boxes;
mod legend;
mod list;
mod needs;
mod places;
mod rows;

pub use self::places::Frame;
use super::Screen;
use super::svg::Svg;

/// A node's box.
#[derive(Debug, Clone)]
pub struct NodeBox {
    /// The node's name.
    pub name: String,
    /// What runs on it, with the version.
    pub about: String,
    /// Its published ports, as `5433→5432`, or its address.
    pub ports: String,
    /// Its role if known: the name for CSS classes, and the label.
    pub role: Option<(String, String)>,
}

/// The content of the picture. Nodes are identified by their place in their list.
#[derive(Debug, Clone, Default)]
pub struct View {
    /// The picture's name for screen readers.
    pub title: String,
    /// The client, with the address that it uses; the address is empty if there are several.
    pub client: (String, String),
    /// The nodes outside of the database cluster.
    pub services: Vec<NodeBox>,
    /// Which node needs which, by their names.
    pub needs: Vec<(String, String)>,
    /// The pgbouncer nodes.
    pub poolers: Vec<NodeBox>,
    /// The haproxy nodes.
    pub proxies: Vec<NodeBox>,
    /// The postgres nodes.
    pub databases: Vec<NodeBox>,
    /// The servers of the DCS.
    pub stores: Vec<NodeBox>,
    /// Which proxies get sessions from which poolers: (pooler, proxy).
    pub pooled: Vec<(usize, usize)>,
    /// Which databases get sessions from poolers without a proxy: (pooler, database).
    pub unproxied: Vec<(usize, usize)>,
    /// Which databases get sessions from which proxies: (proxy, database). The other databases only get its health checks.
    pub sessions: Vec<(usize, usize)>,
    /// The poolers that are behind a proxy, so that clients do not use them.
    pub inner_poolers: Vec<usize>,
    /// Which of them get sessions from which proxies: (proxy, pooler).
    pub pooled_sessions: Vec<(usize, usize)>,
    /// Which proxies pass their sessions on to which other proxies.
    pub chained: Vec<(usize, usize)>,
    /// The databases that a proxy has no server for: (proxy, database).
    pub unserved: Vec<(usize, usize)>,
    /// Who replicates from whom: (upstream, standby).
    pub replication: Vec<(usize, usize)>,
    /// The databases that clients use directly, because there is no proxy.
    pub direct: Vec<usize>,
    /// The zones, and the hosts outside of them.
    pub places: Vec<Frame>,
    /// The words of the legend.
    pub words: EdgeWords,
}

/// The words of the legend.
#[derive(Debug, Clone, Default)]
pub struct EdgeWords {
    /// The sessions of clients.
    pub sessions: String,
    /// From a proxy to a node without sessions: only health checks.
    pub check: String,
    /// From a database to a standby.
    pub replication: String,
    /// From a database to the DCS.
    pub dcs: String,
    /// From a node to one that it needs.
    pub needs: String,
}

impl NodeBox {
    /// Whether it shows this node. HAProxy can have a box for each entry point.
    fn is_of(&self, node: &str) -> bool {
        self.name.split(':').next() == Some(node)
    }
}

impl View {
    /// Whether there is anything for a client of PostgreSQL.
    fn has_client(&self) -> bool {
        [&self.poolers, &self.proxies, &self.databases].iter().any(|nodes| !nodes.is_empty())
    }

    /// The pairs of a proxy and a database between which there are only health checks.
    fn checks(&self) -> impl Iterator<Item = (usize, usize)> {
        let pairs = (0..self.proxies.len()).flat_map(|proxy| (0..self.databases.len()).map(move |node| (proxy, node)));
        pairs.filter(|pair| !self.sessions.contains(pair) && !self.unserved.contains(pair))
    }

    /// The proxies that clients use directly.
    fn entered(&self) -> impl Iterator<Item = usize> {
        (0..self.proxies.len())
            .filter(|proxy| !self.pooled.iter().chain(&self.chained).any(|(_, inner)| inner == proxy))
    }
}

/// Draws the topology.
pub fn draw(view: &View, screen: Screen) -> Svg {
    let width = screen.width();
    let mut svg = if rows::fits(view, width) { rows::draw(view, width) } else { list::draw(view, width) };
    places::draw(&mut svg, &view.places);
    svg
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str, role: Option<&str>) -> NodeBox {
        let role = role.map(|role| (role.to_owned(), "синхронная реплика".to_owned()));
        NodeBox {
            name: name.to_owned(), about: "PostgreSQL 15.14 · m".to_owned(), ports: "5433→5432".to_owned(), role
        }
    }

    /// Two proxies, of which the second one is read-only.
    fn view(databases: usize) -> View {
        View {
            client: ("client".to_owned(), String::new()),
            proxies: vec![node("writes", None), node("reads", None)],
            databases: (0..databases).map(|place| node(&format!("pg-{place}"), Some("leader"))).collect(),
            stores: vec![node("zoo", None)],
            sessions: (0..databases).map(|place| (usize::from(place > 0), place)).collect(),
            replication: (1..databases).map(|place| (0, place)).collect(),
            words: EdgeWords {
                sessions: "sessions".into(),
                check: "checks".into(),
                replication: "WAL".into(),
                dcs: "keys".into(),
                needs: "needs".into(),
            },
            ..View::default()
        }
    }

    #[test]
    fn every_pair_of_proxy_and_node_has_one_line() {
        for (databases, screen) in [(3, Screen::Wide), (3, Screen::Narrow), (12, Screen::Wide)] {
            let drawn = draw(&view(databases), screen).inline();
            let heads = |class: &str| drawn.matches(&format!("<polygon class=\"{class}-head\"")).count();
            // The client's two sessions, and one for each database.
            assert_eq!(heads("lr-flow"), 2 + databases, "{databases} {screen:?}");
            assert_eq!(heads("lr-wal"), databases - 1, "{databases} {screen:?}");
            for node in 0..databases {
                assert!(drawn.contains(&format!(">pg-{node}<")), "{databases} {screen:?}");
            }
        }
    }

    #[test]
    fn clients_reach_a_proxy_through_its_pooler() {
        for screen in [Screen::Wide, Screen::Narrow] {
            let pooled = View { poolers: vec![node("pool", None)], pooled: vec![(0, 0)], ..view(1) };
            assert_eq!(pooled.entered().collect::<Vec<_>>(), [1]);
            let drawn = draw(&pooled, screen).inline();
            // From the client to the pooler and to the other proxy, from the pooler to its proxy, and to the database.
            assert_eq!(drawn.matches("<polygon class=\"lr-flow-head\"").count(), 4, "{screen:?}");
            assert!(drawn.contains(">pool<"), "{screen:?}");
        }
    }

    #[test]
    fn a_pooler_can_lead_past_the_proxies() {
        for screen in [Screen::Wide, Screen::Narrow] {
            let pooled = View { poolers: vec![node("pool", None)], unproxied: vec![(0, 0)], ..view(1) };
            // From the client to the pooler and both proxies, and to the database from the pooler and a proxy.
            assert_eq!(draw(&pooled, screen).inline().matches("<polygon class=\"lr-flow-head\"").count(), 5);
        }
    }

    #[test]
    fn nodes_that_do_not_fit_side_by_side_are_listed_below_each_other() {
        assert!(rows::fits(&view(3), Screen::Wide.width()));
        assert!(!rows::fits(&view(3), Screen::Narrow.width()));
        assert!(!rows::fits(&view(12), Screen::Wide.width()));
    }

    #[test]
    fn every_need_has_an_arrow_and_services_alone_have_no_client() {
        let services = ["exporter", "prometheus", "backups"].map(|name| node(name, None)).to_vec();
        let needs = [("exporter", "pg-0"), ("prometheus", "exporter"), ("pg-1", "backups"), ("exporter", "gone")];
        let needs = needs.map(|(from, to)| (from.to_owned(), to.to_owned())).to_vec();
        let beside = View { services: services.clone(), needs: needs.clone(), ..view(2) };
        let alone = View { services, needs, client: beside.client.clone(), ..View::default() };
        for screen in [Screen::Wide, Screen::Narrow] {
            let [beside, alone] = [&beside, &alone].map(|view| draw(view, screen).inline());
            let heads = |drawn: &str| drawn.matches("<polygon class=\"lr-needs-head\"").count();
            assert_eq!((heads(&beside), heads(&alone)), (3, 1), "{screen:?}");
            assert!(beside.contains(">client<") && beside.contains(">needs<"), "{beside}");
            assert!(alone.contains(">backups<") && !alone.contains(">client<"), "{alone}");
        }
    }

    #[test]
    fn the_legend_explains_only_the_lines_that_exist() {
        let mut view = view(1);
        view.proxies.truncate(1);
        let drawn = draw(&view, Screen::Wide).inline();
        assert!(drawn.contains(">sessions<") && drawn.contains(">keys<"), "{drawn}");
        assert!(!drawn.contains(">checks<") && !drawn.contains(">WAL<"), "{drawn}");
    }
}
