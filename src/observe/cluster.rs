//! The state of the whole cluster, combined from the DCS, every agent's REST API, `pg_stat_replication` and HAProxy,
//! with the contradictions between them. This code is pure; [`super::Observer`] does the requests.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{DcsView, ProxyView};
use labrun_lab::clusters::STANDBY_LEADER;
use labrun_lab::design::Tags;
pub use labrun_lab::results::MemberView;
use labrun_lab::{Text, text};

/// The answers of one PostgreSQL node.
#[derive(Debug, Clone, Default)]
pub struct NodeAnswer {
    /// The node.
    pub node: String,
    /// Its member name.
    pub member: String,
    /// The answer to `GET /patroni`, if there was one.
    pub rest: Option<Value>,
    /// Whether `GET /primary` answered 200.
    pub primary: bool,
    /// Why there is no answer.
    pub trouble: Option<Text>,
    /// Whether that is a rejected login or certificate.
    pub is_rejected: bool,
}

/// The cluster as observed from outside.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ClusterView {
    /// The node that holds the lease. Without agents, the only primary.
    pub leader: Option<String>,
    /// The synchronous standbys according to the DCS.
    pub sync_standbys: Vec<String>,
    /// Nodes that stream from the leader.
    pub replicas: Vec<String>,
    /// The leader's timeline.
    pub timeline: Option<u64>,
    /// Whether the cluster is configured to have a synchronous standby.
    pub synchronous: bool,
    /// All PostgreSQL nodes.
    pub members: Vec<MemberView>,
    /// Contradictions between the sources, as text.
    #[serde(serialize_with = "labrun_lab::locale::list_in_english")]
    pub disagreements: Vec<Text>,
    /// HAProxy's view; `None` if there is no proxy or it does not answer.
    pub proxy: Option<ProxyView>,
    /// Why some information is missing, as text.
    #[serde(serialize_with = "labrun_lab::locale::list_in_english")]
    pub troubles: Vec<Text>,
    /// Those of the troubles that concern HAProxy.
    #[serde(default, skip_serializing_if = "Vec::is_empty", serialize_with = "labrun_lab::locale::list_in_english")]
    pub proxy_troubles: Vec<Text>,
    /// Whether the DCS answered.
    #[serde(default)]
    pub dcs_seen: bool,
    /// Whether the nodes have no agents, so that everything was read by SQL.
    #[serde(skip)]
    pub is_plain: bool,
    /// A rejected login or certificate, because of which nothing follows from this view.
    #[serde(skip)]
    pub access_trouble: Option<Text>,
}

impl ClusterView {
    /// Combines all answers.
    pub fn assemble(
        dcs: Result<DcsView, Text>,
        answers: Vec<NodeAnswer>,
        proxy: Option<Result<ProxyView, Text>>,
    ) -> Self {
        let mut view = ClusterView { dcs_seen: dcs.is_ok(), ..ClusterView::default() };
        let dcs = dcs.unwrap_or_else(|why| {
            view.troubles.push(why);
            DcsView::default()
        });
        view.add_proxy(proxy);
        let node_of = |member: &str| answers.iter().find(|h| h.member == member).map(|h| h.node.clone());
        view.synchronous = dcs.is_synchronous();
        view.leader = dcs.leader.as_deref().map(|member| node_of(member).unwrap_or_else(|| member.to_owned()));
        view.sync_standbys =
            dcs.sync_standbys().iter().map(|member| node_of(member).unwrap_or_else(|| member.clone())).collect();
        let leader = answers.iter().find(|h| Some(&h.node) == view.leader.as_ref());
        let leader_rest = leader.and_then(|h| h.rest.as_ref());
        view.timeline = leader_rest.and_then(timeline);
        let leader_lsn = leader_rest.and_then(lsn);
        for node in &answers {
            let mut member = member_view(node, &answers, &view, leader_rest, leader_lsn);
            member.connect = dcs.connect_address(&node.member);
            if member.state == "streaming" && member.role != STANDBY_LEADER {
                view.replicas.push(member.node.clone());
            }
            view.members.push(member);
            view.troubles.extend(node.trouble.clone());
        }
        if view.dcs_seen {
            view.disagreements = disagreements(&view, &answers);
        }
        view
    }

    pub(crate) fn add_proxy(&mut self, proxy: Option<Result<ProxyView, Text>>) {
        match proxy {
            Some(Ok(proxy)) => self.proxy = Some(proxy),
            Some(Err(why)) => {
                self.proxy_troubles.push(why.clone());
                self.troubles.push(why);
            }
            None => {}
        }
    }

    /// The nodes that act as primary.
    pub fn primaries(&self) -> Vec<&str> {
        self.members.iter().filter(|member| member.primary).map(|member| member.node.as_str()).collect()
    }

    /// The nodes that answer and may lead.
    pub fn possible_leaders(&self) -> Vec<&str> {
        self.members.iter().filter(|it| !it.never_leads && it.role != "down").map(|it| it.node.as_str()).collect()
    }

    /// The first node that streams, if possible one without a delay.
    pub fn replica(&self) -> Option<&String> {
        self.replicas.iter().min_by_key(|node| self.member(node).is_some_and(|member| member.is_delayed))
    }

    /// The node's view.
    pub fn member(&self, node: &str) -> Option<&MemberView> {
        self.members.iter().find(|member| member.node == node)
    }
}

fn member_view(
    answer: &NodeAnswer,
    all: &[NodeAnswer],
    view: &ClusterView,
    leader_rest: Option<&Value>,
    leader_lsn: Option<u64>,
) -> MemberView {
    let mut member = MemberView { node: answer.node.clone(), member: answer.member.clone(), ..MemberView::default() };
    let Some(rest) = &answer.rest else {
        member.role = "down".to_owned();
        member.state = "unreachable".to_owned();
        return member;
    };
    let is_leader = view.leader.as_ref() == Some(&answer.node);
    let follows = is_leader && rest.get("role").and_then(Value::as_str) == Some(STANDBY_LEADER);
    member.role = match () {
        () if follows => STANDBY_LEADER,
        () if is_leader => "leader",
        () if view.sync_standbys.contains(&answer.node) => "sync_standby",
        () => "replica",
    }
    .to_owned();
    let state = rest.get("state").and_then(Value::as_str).unwrap_or("unknown");
    let on_leader = leader_rest.filter(|_| !is_leader).and_then(|rest| sender_to(&answer.member, rest));
    // Only its upstream knows a cascading standby.
    let standbys = all.iter().filter_map(|other| other.rest.as_ref()).filter(|rest| rest["role"] == "replica");
    let senders = on_leader.into_iter().chain(standbys.filter_map(|rest| sender_to(&answer.member, rest)));
    let of_sender = senders.map(|row| &row["state"]).find(|state| *state == "streaming");
    let replication = rest.get("replication_state").or(of_sender.filter(|_| lacks_replication_state(rest)));
    let replication = replication.and_then(Value::as_str);
    member.state = replication.filter(|_| (!is_leader || follows) && state == "running").unwrap_or(state).to_owned();
    member.primary = answer.primary;
    member.never_leads = !is_leader && !Tags::read(&rest["tags"]).can_take_over(view.synchronous);
    member.timeline = timeline(rest);
    member.lsn = lsn(rest);
    member.lag = match (leader_lsn, member.lsn) {
        (Some(ahead), Some(own)) if !is_leader => Some(ahead.saturating_sub(own)),
        _ => None,
    };
    member.sync_state = on_leader.and_then(|row| row.get("sync_state")?.as_str().map(str::to_owned));
    member
}

/// Finds contradictions between two sources that never occur in a healthy cluster.
fn disagreements(view: &ClusterView, answers: &[NodeAnswer]) -> Vec<Text> {
    let mut found = Vec::new();
    for node in answers.iter().filter(|h| h.rest.is_some()) {
        let holds_lease = view.leader.as_ref() == Some(&node.node);
        if node.primary && !holds_lease {
            let holder = view.leader.as_deref().map_or_else(|| text!("никто", "nobody"), Text::from);
            found.push(text!(
                "{}: GET /primary возвращает 200, но аренду держит {holder}",
                "{}: GET /primary returns 200, but {holder} holds the lease",
                node.node
            ));
        }
        let follows = view.member(&node.node).is_some_and(|member| member.role == STANDBY_LEADER);
        if holds_lease && !node.primary && !follows {
            found.push(text!(
                "{} держит аренду, но его GET /primary не возвращает 200",
                "{} holds the lease, but its GET /primary does not return 200",
                node.node
            ));
        }
    }
    for standby in &view.sync_standbys {
        match view.member(standby).and_then(|member| member.sync_state.as_deref()) {
            Some("sync" | "quorum") => {}
            Some(other) => found.push(text!(
                "в /sync указан {standby}, а в pg_stat_replication — {other}",
                "/sync contains {standby}, but pg_stat_replication says {other}"
            )),
            None => found.push(text!(
                "в /sync указан {standby}, а в pg_stat_replication его нет",
                "/sync contains {standby}, but pg_stat_replication does not"
            )),
        }
    }
    // Without `synchronous_mode`, `synchronous_standby_names` is the operator's, and there is no /sync.
    for member in view.members.iter().filter(|_| view.synchronous) {
        if member.sync_state.as_deref() == Some("sync") && !view.sync_standbys.contains(&member.node) {
            found.push(text!(
                "по pg_stat_replication {} синхронный, но в /sync его нет",
                "pg_stat_replication says {} is sync, but /sync does not contain it",
                member.node
            ));
        }
    }
    found
}

/// Patroni reports `replication_state` since 3.0.4. Debian 12 has 3.0.2.
fn lacks_replication_state(rest: &Value) -> bool {
    let numbers = |version: &str| version.split('.').map(|number| number.parse().ok()).collect::<Option<Vec<u32>>>();
    rest["patroni"]["version"].as_str().and_then(numbers).is_some_and(|version| version[..] < [3, 0, 4][..])
}

/// The row of a member in the `pg_stat_replication` of the node with this status.
fn sender_to<'a>(member: &str, rest: &'a Value) -> Option<&'a Value> {
    rest["replication"].as_array()?.iter().find(|row| row["application_name"] == member)
}

fn timeline(rest: &Value) -> Option<u64> {
    rest.get("timeline").and_then(Value::as_u64)
}

fn lsn(rest: &Value) -> Option<u64> {
    let xlog = rest.get("xlog")?;
    ["location", "replayed_location"].iter().find_map(|key| xlog.get(key).and_then(Value::as_u64))
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::json;

    use super::*;

    /// Two healthy nodes, as reported by Patroni and labrun-agent.
    pub(crate) fn healthy() -> (DcsView, Vec<NodeAnswer>, ProxyView) {
        let dcs = DcsView {
            leader: Some("postgresql0".into()),
            sync: Some(json!({"leader": "postgresql0", "quorum": 0, "sync_standby": "postgresql1"})),
            config: Some(json!({"ttl": 30, "synchronous_mode": true})),
            members: Vec::new(),
        };
        let leader = json!({"state": "running", "role": "primary", "xlog": {"location": 300}, "timeline": 1,
            "replication": [{"application_name": "postgresql1", "state": "streaming", "sync_state": "sync"}]});
        let standby = json!({"state": "running", "role": "replica", "timeline": 1, "replication_state": "streaming",
            "xlog": {"received_location": 300, "replayed_location": 290}, "sync_standby": true});
        let answers = vec![
            NodeAnswer {
                node: "pg-master".into(),
                member: "postgresql0".into(),
                rest: Some(leader),
                primary: true,
                trouble: None,
                is_rejected: false,
            },
            NodeAnswer {
                node: "pg-slave".into(),
                member: "postgresql1".into(),
                rest: Some(standby),
                primary: false,
                trouble: None,
                is_rejected: false,
            },
        ];
        let server = |name: &str, status: &str, code| super::super::ServerView {
            name: name.into(),
            section: "postgres".into(),
            status: status.into(),
            check_status: "L7OK".into(),
            check_code: Some(code),
            sessions: 0,
            is_backup: false,
        };
        let proxy = ProxyView {
            servers: vec![server("pg-master", "UP", 200), server("pg-slave", "DOWN", 503)],
            up: vec!["pg-master".into()],
            down: vec!["pg-slave".into()],
            ..ProxyView::default()
        };
        (dcs, answers, proxy)
    }

    #[test]
    fn the_leader_tells_whether_a_standby_with_an_old_patroni_streams() {
        for (version, state) in [("2.1.4", "streaming"), ("3.0.2", "streaming"), ("3.0.4", "running")] {
            let (dcs, mut answers, _) = healthy();
            answers[1].rest = Some(json!({"state": "running", "role": "replica", "patroni": {"version": version}}));
            assert_eq!(ClusterView::assemble(Ok(dcs), answers, None).members[1].state, state, "{version}");
        }
    }

    #[test]
    fn a_members_address_is_read_from_the_dcs() {
        let (dcs, answers, _) = healthy();
        let conn = json!({"conn_url": "postgres://db-one.lab:6432/postgres", "state": "running"});
        let members = vec![("postgresql0".to_owned(), conn), ("postgresql1".to_owned(), json!({"conn_url": "?"}))];
        let view = ClusterView::assemble(Ok(DcsView { members, ..dcs.clone() }), answers.clone(), None);
        let connect = |node: &str| view.member(node).unwrap().connect.clone();
        assert_eq!((connect("pg-master").as_deref(), connect("pg-slave")), (Some("db-one.lab:6432"), None));
        for (url, address) in [
            ("postgres://[::1]:5433/x", Some("[::1]:5433")),
            ("postgres://h/x", Some("h")),
            ("postgres://h:99999/x", None),
        ] {
            let members = vec![("m".to_owned(), json!({"conn_url": url}))];
            assert_eq!(DcsView { members, ..dcs.clone() }.connect_address("m").as_deref(), address);
        }
        let with_user = vec![("m".to_owned(), json!({"conn_url": "postgres://u:p@h:1/x?a=b"}))];
        assert_eq!(DcsView { members: with_user, ..dcs }.connect_address("m").as_deref(), Some("h:1"));
    }

    #[test]
    fn a_healthy_cluster_has_roles_by_node_and_no_disagreement() {
        let (dcs, answers, proxy) = healthy();
        let view = ClusterView::assemble(Ok(dcs), answers, Some(Ok(proxy)));
        assert_eq!(view.leader.as_deref(), Some("pg-master"));
        assert_eq!(view.sync_standbys, ["pg-slave"]);
        assert_eq!(view.disagreements, [""; 0]);
        let standby = view.member("pg-slave").unwrap();
        assert_eq!(
            (standby.role.as_str(), standby.state.as_str(), standby.lag),
            ("sync_standby", "streaming", Some(10))
        );
        assert_eq!(standby.sync_state.as_deref(), Some("sync"));
        assert_eq!(view.members.iter().map(|member| member.primary).collect::<Vec<_>>(), [true, false]);
    }

    /// The cluster, after its configuration makes it a standby cluster.
    pub(crate) fn standby_cluster() -> ClusterView {
        let (mut dcs, mut answers, _) = healthy();
        dcs.config = Some(json!({"synchronous_mode": true, "standby_cluster": {"host": "10.0.0.1", "port": 5432}}));
        dcs.sync = None;
        answers[0].primary = false;
        answers[0].rest = Some(json!({"state": "running", "role": "standby_leader", "replication_state": "streaming",
            "timeline": 1, "replication": [{"application_name": "postgresql1", "sync_state": "async"}]}));
        ClusterView::assemble(Ok(dcs), answers, None)
    }

    #[test]
    fn the_leader_of_a_standby_cluster_accepts_no_writes() {
        let view = standby_cluster();
        let shown = |node: &str| view.member(node).map(|member| (member.role.as_str(), member.state.as_str()));
        assert_eq!(shown("pg-master"), Some(("standby_leader", "streaming")));
        assert_eq!(shown("pg-slave"), Some(("replica", "streaming")));
        assert_eq!((view.replicas.as_slice(), view.synchronous), (&["pg-slave".to_owned()][..], false));
        assert_eq!(view.disagreements, [""; 0]);
    }

    #[test]
    fn a_second_primary_is_a_disagreement() {
        let (dcs, mut answers, proxy) = healthy();
        answers[1].primary = true;
        let view = ClusterView::assemble(Ok(dcs), answers, Some(Ok(proxy)));
        assert_eq!(view.disagreements.len(), 1);
        assert!(view.disagreements[0].en().contains("pg-slave"), "{:?}", view.disagreements);
    }

    #[test]
    fn a_sync_key_without_a_sync_standby_is_a_disagreement() {
        let (dcs, mut answers, proxy) = healthy();
        answers[0].rest.as_mut().unwrap()["replication"][0]["sync_state"] = json!("async");
        let view = ClusterView::assemble(Ok(dcs), answers, Some(Ok(proxy)));
        assert!(view.disagreements[0].en().contains("says async"), "{:?}", view.disagreements);
    }

    #[test]
    fn without_the_dcs_the_roles_are_unknown() {
        let (_, answers, proxy) = healthy();
        let view = ClusterView::assemble(Err("ZooKeeper is away".into()), answers, Some(Ok(proxy)));
        assert_eq!(view.leader, None);
        assert_eq!(view.troubles, ["ZooKeeper is away"]);
    }
}
