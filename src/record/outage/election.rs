//! Explains why there was no election: who still held the leader key, and why each candidate did not acquire it. A pure
//! function of the data from the DCS and the agents.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use labrun_lab::design::Tags;
use labrun_lab::model::{DcsKind, Lang, Text};
use labrun_lab::text;
use labrun_observe::DcsView;

/// Patroni's default `maximum_lag_on_failover`, in bytes.
const MOST_LAG: u64 = 1024 * 1024;

/// The state of the candidates at one time.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Field {
    /// The keys; none if the DCS did not answer.
    pub dcs: Option<DcsView>,
    /// The last position that a leader published, in bytes.
    pub leader_lsn: Option<u64>,
    /// The nodes, their members, and the answer to `GET /patroni`, if there was one.
    pub nodes: Vec<(String, String, Option<Value>)>,
}

/// Why there was no election.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NoElection {
    /// The reasons that concern the whole cluster.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub because: Vec<Text>,
    /// The candidates with their reasons; a candidate without a reason could have taken over as far as known.
    pub candidates: Vec<Candidate>,
}

/// A node that could have taken over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Candidate {
    /// The node.
    pub node: String,
    /// Why it did not.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub reasons: Vec<Text>,
}

/// Why no other node acquired the leader key of `leader` (a node) after a fault on `hit`. None if another node was hit
/// and the leader kept its key, because then no election was needed.
pub fn why(field: &Field, kind: DcsKind, leader: Option<&str>, hit: &str) -> Option<NoElection> {
    let Some(dcs) = &field.dcs else {
        let name = kind.name();
        let away = text!(
            "{name} не отвечает: без него выборы невозможны",
            "{name} does not answer; without it no election is possible"
        );
        return Some(NoElection { because: vec![away], candidates: Vec::new() });
    };
    let holder = dcs.leader.as_deref().map(|member| node_of(field, member));
    if holder.as_deref() == leader && leader.is_some_and(|leader| leader != hit) {
        return None;
    }
    let mut because = Vec::new();
    if let Some(holder) = &holder {
        because.push(held(holder, leader, kind));
    }
    let paused = dcs.config.as_ref().and_then(|config| config.get("pause")).is_some_and(is_true);
    if paused {
        because.push(text!(
            "кластер на паузе, поэтому реплики не повышаются",
            "the cluster is paused: agents do not promote standbys"
        ));
    }
    let candidates = field.nodes.iter().filter(|(node, ..)| Some(node) != holder.as_ref());
    let candidates = candidates.map(|(node, member, rest)| Candidate {
        node: node.clone(),
        reasons: reasons(field, (kind, dcs), member, rest.as_ref()),
    });
    Some(NoElection { because, candidates: candidates.collect() })
}

fn held(holder: &str, leader: Option<&str>, dcs: DcsKind) -> Text {
    match Some(holder) == leader {
        true => Text::new(
            format!("ключ лидера всё ещё держит {holder}: его {} активна", dcs.session(Lang::Ru)),
            format!("{holder} still holds the leader key: its {} is active", dcs.session(Lang::En)),
        ),
        false => text!("ключ лидера держит {holder}", "{holder} holds the leader key"),
    }
}

fn reasons(field: &Field, (kind, dcs): (DcsKind, &DcsView), member: &str, rest: Option<&Value>) -> Vec<Text> {
    let key = dcs.members.iter().find(|(name, _)| name == member).map(|(_, value)| value);
    let mut reasons = Vec::new();
    let mut add = |ru: String, en: String| reasons.push(Text::new(ru, en));
    if rest.is_none() {
        add("его REST API не отвечает".to_owned(), "its agent does not answer".to_owned());
    }
    let Some(key) = key else {
        add(
            format!("его нет среди members: {} закончилась", kind.session(Lang::Ru)),
            format!("it is not a member any more: its {} has ended", kind.session(Lang::En)),
        );
        return reasons;
    };
    if let Some(tag) = Tags::read(&key["tags"]).never_leads {
        let tag = if tag == "nofailover" { tag } else { "failover_priority: 0" };
        add(format!("у него тег {tag}"), format!("it has the tag {tag}"));
    }
    let state = key.get("state").and_then(Value::as_str).unwrap_or("unknown");
    if !matches!(state, "running" | "streaming") {
        add(format!("PostgreSQL: {state}"), format!("PostgreSQL is {state}"));
    }
    let sync = dcs.sync_standbys();
    let is_named = sync.iter().any(|name| name.eq_ignore_ascii_case(member)) || sync_leader(dcs) == Some(member);
    if dcs.is_synchronous() && sync_leader(dcs).is_some() && !is_named {
        let named = if sync.is_empty() { "—".to_owned() } else { sync.join(", ") };
        add(
            format!("его нет в ключе sync (там: {named}), поэтому на нём может не быть подтверждённых записей"),
            format!("the sync key does not list it (it lists: {named}), so it may lack acknowledged writes"),
        );
    }
    let own = rest.and_then(position).or_else(|| key.get("xlog_location").and_then(Value::as_u64));
    if let (Some(ahead), Some(own)) = (field.leader_lsn, own) {
        let most = most_lag(dcs);
        let behind = ahead.saturating_sub(own);
        if behind > most {
            add(
                format!("отстаёт на {behind} байт, больше maximum_lag_on_failover ({most})"),
                format!("it is {behind} bytes behind, more than maximum_lag_on_failover ({most})"),
            );
        }
    }
    let timeline = |value: &Value| value.get("timeline").and_then(Value::as_u64);
    let newest = dcs.members.iter().filter_map(|(_, value)| timeline(value)).max();
    let is_checked = dcs.config.as_ref().and_then(|config| config.get("check_timeline")).is_some_and(is_true);
    if let (Some(own), Some(newest), true) = (timeline(key), newest, is_checked)
        && own < newest
    {
        add(
            format!("на линии времени {own}, а кластер на {newest}"),
            format!("it is on timeline {own}, but the cluster is on {newest}"),
        );
    }
    reasons
}

fn node_of(field: &Field, member: &str) -> String {
    let known = field.nodes.iter().find(|(_, other, _)| other == member);
    known.map_or_else(|| member.to_owned(), |(node, ..)| node.clone())
}

fn sync_leader(dcs: &DcsView) -> Option<&str> {
    dcs.sync.as_ref()?.get("leader")?.as_str()
}

/// The position that a standby reports: the last WAL that it has received.
fn position(rest: &Value) -> Option<u64> {
    let xlog = rest.get("xlog")?;
    ["received_location", "replayed_location"].iter().filter_map(|name| xlog.get(name)?.as_u64()).max()
}

fn most_lag(dcs: &DcsView) -> u64 {
    let written = dcs.config.as_ref().and_then(|config| config.get("maximum_lag_on_failover"));
    written.and_then(Value::as_u64).unwrap_or(MOST_LAG)
}

fn is_true(value: &Value) -> bool {
    value.as_bool() == Some(true) || matches!(value.as_str(), Some("true" | "on" | "yes"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use labrun_lab::model::Lang;

    /// A killed leader `a` whose key has expired; `b` (member m1) is the only candidate and could take over.
    fn field() -> Field {
        let member = json!({"state": "running", "role": "replica", "xlog_location": 1000, "timeline": 3});
        let dcs = DcsView {
            leader: None,
            sync: Some(json!({"leader": "m0", "sync_standby": "m1"})),
            config: Some(json!({"synchronous_mode": true})),
            members: vec![("m1".to_owned(), member)],
        };
        let rest = json!({"state": "running", "xlog": {"received_location": 1000, "replayed_location": 900}});
        Field {
            dcs: Some(dcs),
            leader_lsn: Some(1000),
            nodes: vec![("a".into(), "m0".into(), None), ("b".into(), "m1".into(), Some(rest))],
        }
    }

    fn of_b(change: impl FnOnce(&mut DcsView, &mut Option<Value>, &mut Option<u64>)) -> String {
        let mut field = field();
        let mut dcs = field.dcs.take().unwrap();
        change(&mut dcs, &mut field.nodes[1].2, &mut field.leader_lsn);
        field.dcs = Some(dcs);
        let found = why(&field, DcsKind::Zookeeper, Some("a"), "a").unwrap();
        let b = found.candidates.iter().find(|candidate| candidate.node == "b").unwrap();
        b.reasons.iter().map(|reason| reason.get(Lang::En)).collect::<Vec<_>>().join("; ")
    }

    #[test]
    fn a_suitable_candidate_has_no_reasons() {
        assert_eq!(of_b(|_, _, _| ()), "");
    }

    #[test]
    fn each_reason_is_reported() {
        let set = |dcs: &mut DcsView, key: &str, value: Value| dcs.members[0].1[key] = value;
        assert!(of_b(|_, rest, _| *rest = None).contains("does not answer"));
        assert!(of_b(|dcs, _, _| dcs.members.clear()).contains("ZooKeeper session has ended"));
        assert!(of_b(|dcs, _, _| set(dcs, "tags", json!({"nofailover": true}))).contains("nofailover"));
        assert!(of_b(|dcs, _, _| set(dcs, "tags", json!({"failover_priority": 0}))).contains("failover_priority"));
        assert!(of_b(|dcs, _, _| set(dcs, "state", json!("starting"))).contains("PostgreSQL is starting"));
        assert!(of_b(|dcs, _, _| dcs.sync = Some(json!({"leader": "m0", "sync_standby": "m2"}))).contains("lists: m2"));
        assert!(of_b(|_, _, ahead| *ahead = Some(9_000_000)).contains("8999000 bytes behind"));
        let old = of_b(|dcs, _, _| {
            dcs.config = Some(json!({"check_timeline": true}));
            dcs.members.push(("m2".to_owned(), json!({"timeline": 4})));
        });
        assert!(old.contains("on timeline 3, but the cluster is on 4"), "{old}");
    }

    #[test]
    fn the_holder_of_the_key_is_reported_if_an_election_was_needed() {
        let because = |leader: Option<&str>, hit: &str, holder: Option<&str>| {
            let mut field = field();
            field.dcs.as_mut().unwrap().leader = holder.map(str::to_owned);
            let because = why(&field, DcsKind::Zookeeper, leader, hit)?.because;
            Some(because.iter().map(|text| text.get(Lang::En)).collect::<Vec<_>>().join("; "))
        };
        assert!(because(Some("a"), "a", Some("m0")).unwrap().contains("ZooKeeper session is active"));
        assert_eq!(because(Some("a"), "b", Some("m0")), None, "the standby was hit");
        assert_eq!(
            because(Some("a"), "b", None).as_deref(),
            Some(""),
            "the standby was hit, and the leader lost its key"
        );
        assert_eq!(because(None, "b", Some("m0")).as_deref(), Some("a holds the leader key"));
        assert_eq!(because(Some("a"), "a", None).as_deref(), Some(""));
    }

    #[test]
    fn a_pause_and_an_unavailable_dcs_concern_the_whole_cluster() {
        let mut paused = field();
        paused.dcs.as_mut().unwrap().config = Some(json!({"pause": true}));
        assert!(why(&paused, DcsKind::Zookeeper, Some("a"), "a").unwrap().because[0].get(Lang::En).contains("paused"));
        let away = why(&Field { dcs: None, ..field() }, DcsKind::Zookeeper, Some("a"), "a").unwrap();
        assert!(away.because[0].get(Lang::En).contains("does not answer") && away.candidates.is_empty());
    }
}
