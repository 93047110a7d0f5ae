//! The probable cause of a cluster that is stuck in a wrong state, from what the nodes report and how they are
//! configured. A pure function.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::proxy::ProxyConfig;
use labrun_diagnosis::Diagnosis;
use labrun_lab::clusters::STANDBY_LEADER;
use labrun_lab::design::Tags;
use labrun_lab::design::rules::names::{ClusterName, Difference, name_each_node};
use labrun_lab::design::rules::{standbys, store};
use labrun_lab::model::DcsKind;
use labrun_lab::settings::at;
use labrun_lab::text;
use labrun_observe::{ClusterView, MemberView, not_ready};

/// PostgreSQL's port on every node.
const SQL_PORT: u16 = 5432;

/// What is known about the cluster.
pub struct Findings<'a> {
    /// Its state.
    pub view: &'a ClusterView,
    /// The Patroni settings of each PostgreSQL node.
    pub settings: &'a BTreeMap<String, Value>,
    /// The nodes that were started.
    pub started: &'a BTreeSet<String>,
    /// The kind of the DCS, and the names of its servers; empty if the settings do not contain them.
    pub dcs: (DcsKind, &'a [String]),
    /// HAProxy's configuration, if the failure concerns it.
    pub proxy: Option<&'a ProxyConfig>,
}

impl Findings<'_> {
    /// The cause, if the state shows one. A node that is not up hides the others, because they can be its consequences.
    pub fn cause(&self) -> Option<Diagnosis> {
        let by_settings = self.no_dcs().or_else(|| self.two_clusters()).or_else(|| self.nobody_leads());
        let by_settings = by_settings.or_else(|| self.paused());
        match self.started().all(|member| is_up(self.view, member)) {
            true => by_settings.or_else(|| self.nobody_synchronous()).or_else(|| self.proxy()),
            false => by_settings.or_else(|| self.wrong_address()),
        }
    }

    fn started(&self) -> impl Iterator<Item = &MemberView> {
        self.view.members.iter().filter(|member| self.started.contains(&member.node))
    }

    /// A node whose agent has only wrong addresses of the DCS.
    fn no_dcs(&self) -> Option<Diagnosis> {
        let (dcs, servers) = self.dcs;
        let right: Vec<String> = servers.iter().map(|name| format!("{name}:{}", dcs.client_port())).collect();
        let wrong = |member: &MemberView| {
            let hosts = at(self.settings.get(&member.node)?.as_object()?, &[dcs.section(), "hosts"])?;
            let hosts: Vec<&str> = hosts.as_array()?.iter().filter_map(Value::as_str).collect();
            let is_wrong = !right.is_empty() && !hosts.iter().any(|host| right.iter().any(|right| right == host));
            is_wrong.then(|| hosts.join(", "))
        };
        let down = self.started().filter(|member| !is_up(self.view, member));
        let (node, hosts) = down.filter_map(|member| Some((&member.node, wrong(member)?))).next()?;
        let (right, dcs) = (right.join(", "), dcs.name());
        let text = text!(
            "агент узла {node} ищет {dcs} по адресу {hosts}, а {dcs} работает по адресу {right}",
            "the agent of {node} looks for {dcs} at {hosts}, but {dcs} is at {right}"
        );
        let remedy = text!("напишите у {node} `hosts: [{right}]`", "write `hosts: [{right}]` for {node}");
        Some(Diagnosis::of_settings(text, &Vec::from_iter(hosts.split(", "))).advising(remedy))
    }

    /// A leader that announces a wrong address, so that the other nodes cannot replicate it.
    fn wrong_address(&self) -> Option<Diagnosis> {
        let leader = self.view.leader.as_ref().filter(|_| !self.dcs.1.is_empty())?;
        let settings = self.settings.get(leader)?.as_object()?;
        let address = at(settings, &["postgresql", "connect_address"])?.as_str()?;
        let right = format!("{leader}:{SQL_PORT}");
        (address != right).then(|| {
            let text = text!("`postgresql.connect_address` узла {leader} — `{address}`, а не `{right}`, и другие узлы не могут получать от него WAL", "`postgresql.connect_address` of {leader} is `{address}` instead of `{right}`, so other nodes cannot replicate it");
            let remedy = text!("напишите `connect_address: {right}`", "write `connect_address: {right}`");
            Diagnosis::of_settings(text, &["connect_address", address]).advising(remedy)
        })
    }

    /// A node that accepts writes although another one holds the leader key.
    fn two_clusters(&self) -> Option<Diagnosis> {
        let leader = self.view.leader.as_ref()?;
        let second = self.started().find(|member| member.primary && member.node != *leader)?;
        Some(different(&second.node, leader, self.settings))
    }

    /// No node can become leader, because of its tags.
    fn nobody_leads(&self) -> Option<Diagnosis> {
        let started: Vec<(&MemberView, Option<&str>)> =
            self.started().map(|member| (member, self.bar(member))).collect();
        let tag = started.first()?.1?;
        if self.view.leader.is_some() || started.iter().any(|(_, bar)| bar.is_none()) {
            return None;
        }
        let able = names(self.view.members.iter().filter(|member| self.bar(member).is_none()));
        let nodes = names(started.iter().map(|(member, _)| *member));
        let (list, able) = (nodes.join(", "), able.join(", "));
        let text = match able.is_empty() {
            true => text!(
                "лидера нет: у всех узлов тег `{tag}`, который запрещает им становиться лидером",
                "there is no leader: all nodes have the tag `{tag}`, so none can become leader"
            ),
            false => text!(
                "лидера нет: {list} не может им стать из-за тега `{tag}`, а {able} запускается только после него",
                "there is no leader: {list} cannot lead because of the tag `{tag}`, and {able} starts only after it"
            ),
        };
        Some(Diagnosis::of_settings(text, &[tag]).advising(standbys::let_nodes_lead()))
    }

    /// A node that its agent does not start, because the cluster is paused from the beginning.
    fn paused(&self) -> Option<Diagnosis> {
        let is_paused = |member: &&MemberView| {
            let settings = self.settings.get(&member.node).and_then(Value::as_object);
            settings.and_then(|settings| at(settings, &["bootstrap", "dcs", "pause"])).is_some_and(is_true)
        };
        let node = &self.started().filter(|member| member.state == "stopped").find(is_paused)?.node;
        let text = text!(
            "агент не запускает PostgreSQL на {node}: кластер на паузе из-за `bootstrap.dcs.pause`",
            "the agent does not start PostgreSQL on {node}: `bootstrap.dcs.pause` has paused the cluster"
        );
        Some(Diagnosis::of_settings(text, &["pause"]).advising(text!("уберите `pause`", "remove `pause`")))
    }

    /// The tag that prevents a node from becoming leader.
    fn bar(&self, member: &MemberView) -> Option<&'static str> {
        let tag = self.tags(member)?.never_leads?;
        Some(if tag == "nofailover" { "nofailover: true" } else { "failover_priority: 0" })
    }

    fn tags(&self, member: &MemberView) -> Option<Tags> {
        Some(Tags::read(&self.settings.get(&member.node)?["tags"]))
    }

    /// Synchronous mode without a synchronous standby.
    fn nobody_synchronous(&self) -> Option<Diagnosis> {
        let view = self.view;
        if !view.synchronous || !view.sync_standbys.is_empty() || view.members.len() < 2 {
            return None;
        }
        let replicas = || view.members.iter().filter(|member| Some(&member.node) != view.leader.as_ref());
        let tagged = names(replicas().filter(|member| self.tags(member).is_some_and(|tags| tags.nosync)));
        let list = tagged.join(", ");
        if tagged.len() == replicas().count() {
            let has_nosync = tagged.iter().any(|node| is_true(&self.settings[node]["tags"]["nosync"]));
            let tag = if has_nosync { "nosync: true" } else { "sync_priority: 0" };
            let text = text!(
                "включён синхронный режим, но синхронной реплики нет: у {list} тег `{tag}`",
                "synchronous mode is on, but there is no synchronous standby: {list} has the tag `{tag}`"
            );
            return Some(Diagnosis::of_settings(text, &[tag]).advising(standbys::let_nodes_confirm()));
        }

        // The tag of one standby among several is not the cause.
        let text = match replicas().any(|member| self.started.contains(&member.node)) {
            false => {
                let list = names(replicas()).join(", ");
                text!(
                    "ни одна реплика не стала синхронной, потому что ни одна не работает ({list})",
                    "no standby became synchronous, because none is running ({list})"
                )
            }
            true => text!(
                "включён синхронный режим, но ни одна реплика не стала синхронной",
                "synchronous mode is on, but no standby became synchronous"
            ),
        };
        Some(Diagnosis::of_settings(text, &[]))
    }

    /// HAProxy sends sessions to other nodes than the leader.
    fn proxy(&self) -> Option<Diagnosis> {
        let (leader, proxy) = (self.view.leader.as_ref()?, self.view.proxy.as_ref()?);
        self.proxy?.misrouted(leader, proxy)
    }
}

/// Whether a member leads or streams.
pub fn is_up(view: &ClusterView, member: &MemberView) -> bool {
    let leads = Some(&member.node) == view.leader.as_ref() && member.role != STANDBY_LEADER;
    member.state == if leads { "running" } else { "streaming" }
}

/// Nothing repairs a cluster without agents, so whatever it lacks is the cause.
pub fn without_agents(view: &ClusterView) -> Option<Diagnosis> {
    not_ready(view, None)?;
    let text = not_ready(view, None).map(|found| found.why).unwrap_or_default();
    Some(Diagnosis::of_settings(text, &[]))
}

/// Two nodes that lead a cluster each. In a lab with one cluster, this is a mistake.
pub fn apart(views: &[ClusterView], settings: &BTreeMap<String, Value>) -> Option<Diagnosis> {
    let (first, others) = views.split_first()?;
    let mut members = others.iter().flat_map(|view| &view.members);
    Some(different(&members.find(|member| member.primary)?.node, first.leader.as_ref()?, settings))
}

/// Two files with the name of one member. labrun then cannot tell the nodes apart, so whatever else it sees may be wrong.
pub fn same_name(files: &[Value]) -> Option<Diagnosis> {
    let mut seen = std::collections::BTreeSet::new();
    let mut members = files.iter().filter_map(|file| Some((file["scope"].as_str()?, file["name"].as_str()?)));
    let (_, name) = members.find(|member| !seen.insert(*member))?;
    let text = text!("у двух узлов одно имя: `{name}`", "two nodes have the same name, `{name}`");
    Some(Diagnosis::of_settings(text, &[&format!("name: {name}")]).advising(name_each_node()))
}

/// Why two nodes accept writes: by the names of their clusters.
fn different(node: &str, leader: &str, settings: &BTreeMap<String, Value>) -> Diagnosis {
    let cluster =
        |node: &str| settings.get(node).map(|it| ClusterName::new(it["namespace"].as_str(), it["scope"].as_str()));
    // Without the settings of both, their clusters are unknown.
    let names = cluster(node).zip(cluster(leader));
    let Some(difference) = names.as_ref().and_then(|(own, other)| own.difference(other)) else {
        let text = text!(
            "{node} принимает запись, хотя ключ лидера держит {leader}",
            "{node} accepts writes, although {leader} holds the leader key"
        );
        return Diagnosis::of_settings(text, &[]);
    };

    let Difference { key, own, other } = difference;
    let text = text!(
        "{node} и {leader} относятся к разным кластерам, и каждый стал лидером своего: `{key}` у {node} — `{own}`, а у \
         {leader} — `{other}`",
        "{node} and {leader} belong to different clusters, and each became the leader of its own: `{key}` of {node} is \
         `{own}`, and that of {leader} is `{other}`"
    );
    Diagnosis::of_settings(text, &[key]).advising(difference.remedy())
}

/// Says so if the servers that are not `down` are no majority of `all`.
pub fn lost_majority(dcs: DcsKind, down: &[&str], all: usize) -> Option<Diagnosis> {
    let (dcs, left, needed, names) = (dcs.name(), all - down.len(), store::majority(all), down.join(", "));
    let text = match all {
        1 => text!("единственный сервер {dcs} ({names}) не работает", "the only {dcs} server ({names}) is down"),
        _ => text!(
            "у {dcs} нет большинства: без {names} осталось серверов: {left} из {all}, а нужно {needed}",
            "{dcs} has no majority: without {names}, it has {left} of {all} servers, and needs {needed}"
        ),
    };
    (!down.is_empty() && left < needed).then(|| Diagnosis::of_settings(text, &[]))
}

fn names<'a>(members: impl Iterator<Item = &'a MemberView>) -> Vec<String> {
    members.map(|member| member.node.clone()).collect()
}

/// Patroni accepts booleans also as text.
fn is_true(value: &Value) -> bool {
    labrun_formats::config::flag(Some(value)) == Some(true)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use labrun_lab::model::Lang;
    use labrun_observe::{ProxyView, ServerView};

    /// A ready cluster: `a` leads and `b` is its synchronous standby.
    fn ready() -> ClusterView {
        let member = |node: &str, role: &str, state: &str| MemberView {
            node: node.into(),
            role: role.into(),
            state: state.into(),
            primary: role == "leader",
            ..MemberView::default()
        };
        let server = |name: &str, status: &str, code| ServerView {
            name: name.into(),
            section: "postgres".into(),
            status: status.into(),
            check_status: "L7OK".into(),
            check_code: Some(code),
            sessions: 0,
            is_backup: false,
        };
        ClusterView {
            leader: Some("a".into()),
            synchronous: true,
            sync_standbys: vec!["b".into()],
            members: vec![member("a", "leader", "running"), member("b", "sync_standby", "streaming")],
            proxy: Some(ProxyView {
                servers: vec![server("a", "UP", 200), server("b", "DOWN", 503)],
                up: vec!["a".into()],
                down: vec!["b".into()],
                ..ProxyView::default()
            }),
            ..ClusterView::default()
        }
    }

    /// The cause with these settings of the nodes, in English.
    fn cause(view: &ClusterView, settings: [Value; 2]) -> Option<String> {
        let [a, b] = settings;
        let settings = BTreeMap::from([("a".to_owned(), a), ("b".to_owned(), b)]);
        let started = ["a", "b", "proxy"].map(str::to_owned).into();
        let (servers, proxy) = (["zoo".to_owned()], ProxyConfig::default());
        let is_etcd = settings.values().any(|settings| settings.get("etcd3").is_some());
        let dcs = (if is_etcd { DcsKind::Etcd } else { DcsKind::Zookeeper }, servers.as_slice());
        let findings = Findings { view, settings: &settings, started: &started, dcs, proxy: Some(&proxy) };
        findings.cause().map(|cause| cause.summary.get(Lang::En).to_owned())
    }

    fn none() -> [Value; 2] {
        [json!({}), json!({})]
    }

    #[test]
    fn half_of_the_servers_are_no_majority() {
        let said = |all| lost_majority(DcsKind::Etcd, &["e1"], all).map(|found| found.summary.en().to_owned());
        assert_eq!(said(2).unwrap(), "etcd has no majority: without e1, it has 1 of 2 servers, and needs 2");
        assert_eq!(said(3), None);
    }

    #[test]
    fn a_ready_cluster_has_no_cause() {
        assert_eq!(cause(&ready(), none()), None);
    }

    #[test]
    fn a_wrong_health_check_is_explained() {
        let mut view = ready();
        view.proxy.as_mut().unwrap().up.push("b".into());
        let text = cause(&view, none()).unwrap();
        assert!(text.starts_with("HAProxy sends some writes to b, which is read-only"), "{text}");
    }

    #[test]
    fn a_check_that_rejects_the_right_status_leads_to_its_expectation() {
        let mut view = ready();
        view.proxy.as_mut().unwrap().up.clear();
        let (settings, started, proxy) = (&BTreeMap::new(), &BTreeSet::new(), Some(&ProxyConfig::default()));
        let findings = Findings { view: &view, settings, started, dcs: (DcsKind::Etcd, &[]), proxy };
        assert_eq!(findings.cause().unwrap().settings, ["http-check expect"]);
    }

    #[test]
    fn a_cluster_that_is_paused_from_the_beginning_is_explained() {
        let paused = || [json!({}), json!({"bootstrap": {"dcs": {"pause": true}}})];
        let mut view = ready();
        assert_eq!(cause(&view, paused()), None);
        view.members[1].state = "stopped".into();
        assert!(cause(&view, paused()).unwrap().ends_with("on b: `bootstrap.dcs.pause` has paused the cluster"));
    }

    #[test]
    fn a_wrong_address_of_the_dcs_is_explained() {
        let mut view = ready();
        view.members[1].state = "stopped".into();
        let hosts = |list: &[&str]| [json!({}), json!({"zookeeper": {"hosts": list}})];
        let text = cause(&view, hosts(&["zzoo:2181", "zoo:2182"])).unwrap();
        assert_eq!(text, "the agent of b looks for ZooKeeper at zzoo:2181, zoo:2182, but ZooKeeper is at zoo:2181");
        assert_eq!(cause(&view, hosts(&["zzoo:2181", "zoo:2181"])), None);
        let text = cause(&view, [json!({}), json!({"etcd3": {"hosts": ["zoo:2181"]}})]).unwrap();
        assert_eq!(text, "the agent of b looks for etcd at zoo:2181, but etcd is at zoo:2379");
    }

    #[test]
    fn a_wrong_address_of_the_leader_is_explained() {
        let mut view = ready();
        view.members[1].state = "stopped".into();
        let address = |address: &str| [json!({"postgresql": {"connect_address": address}}), json!({})];
        let text = cause(&view, address("b:5432")).unwrap();
        assert!(text.starts_with("`postgresql.connect_address` of a is `b:5432` instead of `a:5432`"), "{text}");
        assert_eq!(cause(&view, address("a:5432")), None);
    }

    #[test]
    fn two_clusters_are_recognized_by_their_names() {
        let mut view = ready();
        (view.members[1].primary, view.members[1].state) = (true, "running".into());
        let text = cause(&view, [json!({"scope": "one"}), json!({"scope": "two"})]).unwrap();
        assert!(text.ends_with("`scope` of b is `two`, and that of a is `one`"), "{text}");
        let text = cause(&view, [json!({"scope": "one"}), json!({"scope": "one"})]).unwrap();
        assert_eq!(text, "b accepts writes, although a holds the leader key");
    }

    #[test]
    fn a_node_of_another_cluster_is_a_cause_only_if_it_accepts_writes() {
        let mut other = ready();
        let views = |other: &ClusterView| [ready(), other.clone()];
        other.members.remove(0);
        let settings = [("a", "one"), ("b", "two")].map(|(node, scope)| (node.to_owned(), json!({"scope": scope})));
        let settings = BTreeMap::from(settings);
        assert_eq!(apart(&views(&other), &settings), None);
        other.members[0].primary = true;
        let text = apart(&views(&other), &settings).unwrap().summary;
        assert!(text.get(Lang::En).ends_with("`scope` of b is `two`, and that of a is `one`"), "{text:?}");
        assert_eq!(apart(&[ready()], &settings), None);
        let only_one = BTreeMap::from_iter(settings.into_iter().take(1));
        assert!(!apart(&views(&other), &only_one).unwrap().summary.en().contains("different clusters"));
        let files = ["a", "b", "a"].map(|name| json!({"scope": "one", "name": name}));
        assert_eq!((same_name(&files[..2]), same_name(&files).unwrap().settings), (None, vec!["name: a".to_owned()]));
    }

    #[test]
    fn tags_explain_a_missing_leader_and_a_missing_synchronous_standby() {
        let mut view = ready();
        view.sync_standbys.clear();
        let tagged = |tag: &str| json!({"tags": {tag: true}});
        let text = cause(&view, [json!({}), tagged("nosync")]).unwrap();
        assert!(text.ends_with("b has the tag `nosync: true`"), "{text}");
        assert_eq!(cause(&view, none()).unwrap(), "synchronous mode is on, but no standby became synchronous");
        view.leader = None;
        view.members.iter_mut().for_each(|member| (member.primary, member.state) = (false, "stopped".into()));
        let text = cause(&view, [tagged("nofailover"), tagged("nofailover")]).unwrap();
        assert!(text.contains("all nodes have the tag `nofailover: true`"), "{text}");
    }

    #[test]
    fn a_standby_that_has_ended_is_not_blamed_on_synchronous_mode() {
        let mut view = ClusterView { sync_standbys: Vec::new(), ..ready() };
        view.members[1].node = "ended".into();
        assert_eq!(cause(&view, none()).unwrap(), "no standby became synchronous, because none is running (ended)");
    }
}
