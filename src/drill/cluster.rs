//! A cluster as its REST API describes it, and whether a drill on it is safe. No I/O.

use labrun_formats::config::{ClusterSettings, SyncMode, bytes, flag, seconds};
use labrun_lab::design::Tags;
use labrun_record::drill::ReplicationMode;
use serde::Serialize;
use serde_json::Value;

use super::Refusal;

/// Patroni's default of `maximum_lag_on_failover`.
const USUAL_LAG_LIMIT: u64 = 1 << 20;

/// A running cluster.
#[derive(Debug, Clone, Serialize)]
pub struct Cluster {
    /// Its name; empty until a member has told it.
    pub scope: String,
    /// How it replicates.
    pub mode: ReplicationMode,
    /// Its members.
    pub members: Vec<Member>,
    /// The dynamic configuration. It can contain passwords.
    #[serde(skip)]
    pub config: Value,
    pub(crate) is_paused: bool,
    scheduled_switchover: Option<String>,
}

/// A member of a cluster.
#[derive(Debug, Clone, Serialize)]
pub struct Member {
    /// Its name in the cluster.
    pub name: String,
    /// Its role in `GET /cluster`.
    pub role: String,
    /// Its state in `GET /cluster`.
    pub state: String,
    /// `HOST:PORT` of PostgreSQL.
    pub sql: Option<String>,
    /// The URL of its REST API, without a path.
    pub rest: Option<String>,
    /// How far it is behind the leader, in bytes.
    pub lag: Option<u64>,
    /// Its tags.
    pub tags: Value,
    /// The version of Patroni.
    pub version: Option<String>,
    /// Its answer to `GET /patroni`.
    #[serde(skip)]
    pub(crate) status: Value,
}

impl Member {
    fn of(row: &Value) -> Option<Member> {
        let text = |key: &str| printable(&row[key]).map(str::to_owned);
        let port = row["port"].as_u64().unwrap_or(5432);
        Some(Member {
            name: text("name")?,
            role: text("role")?,
            state: text("state").unwrap_or_default(),
            sql: text("host").map(|host| host_and_port(&host, port)),
            rest: text("api_url").map(|url| without_login(without_path(&url))),
            lag: row["lag"].as_u64(),
            tags: row.get("tags").cloned().unwrap_or_else(|| Value::Object(Default::default())),
            version: None,
            status: Value::Null,
        })
    }

    /// Whether it holds the leader key of a cluster that accepts writes.
    pub fn is_leader(&self) -> bool {
        matches!(self.role.as_str(), "leader" | "master" | "primary")
    }

    /// Zero if it must not be promoted.
    pub(crate) fn priority(&self) -> i64 {
        // It requires a watchdog, and has none.
        if self.status["watchdog_failed"] == true {
            return 0;
        }
        Tags::read(&self.tags).failover_priority
    }

    /// The rows of its `pg_stat_replication`. Over SQL, only a superuser would see their states.
    pub(crate) fn senders(&self) -> impl Iterator<Item = &Value> {
        self.status["replication"].as_array().into_iter().flatten()
    }

    /// Somebody else's work on it, which a drill would spoil.
    fn work_in_progress(&self) -> Option<Refusal> {
        let name = self.name.clone();
        if self.status["scheduled_restart"].is_object() {
            Some(Refusal::ScheduledRestart(name))
        } else if self.status["xlog"]["paused"] == true {
            Some(Refusal::ReplayPaused(name))
        } else {
            self.senders().any(|sender| sender["state"] == "backup").then_some(Refusal::Backup(name))
        }
    }
}

impl Cluster {
    /// Reads the answers to `GET /cluster` and `GET /config`; `None` if they are not Patroni's.
    pub fn of(cluster: &Value, config: Value) -> Option<Cluster> {
        let members = cluster["members"].as_array()?.iter().map(Member::of).collect::<Option<_>>()?;
        let mode = match ClusterSettings::from_document(&config).sync_mode {
            SyncMode::Quorum { .. } => ReplicationMode::Quorum,
            SyncMode::On { .. } => ReplicationMode::Synchronous,
            SyncMode::Off => ReplicationMode::Asynchronous,
        };
        Some(Cluster {
            scope: cluster["scope"].as_str().unwrap_or_default().to_owned(),
            mode,
            members,
            is_paused: flag(cluster.get("pause")) == Some(true) || flag(config.get("pause")) == Some(true),
            scheduled_switchover: cluster["scheduled_switchover"]["at"]
                .as_str()
                .map(|at| at.escape_debug().to_string()),
            config,
        })
    }

    /// Adds each member's answer to `GET /patroni`. Its position is current, whereas the lag in `GET /cluster` compares
    /// positions that are up to `loop_wait` apart.
    pub fn add_statuses(&mut self, statuses: &[Value]) {
        let leader = self.members.iter().zip(statuses).find(|(member, _)| member.is_leader());
        let end = leader.and_then(|(_, status)| status["xlog"]["location"].as_u64());
        for (member, status) in self.members.iter_mut().zip(statuses) {
            member.status = status.clone();
            member.version = status["patroni"]["version"].as_str().map(str::to_owned);
            if let (Some(end), Some(replayed)) = (end, status["xlog"]["replayed_location"].as_u64()) {
                member.lag = Some(end.saturating_sub(replayed));
            }
        }
    }

    /// Whether agents have described it. Of other clusters, only the members and their roles are known.
    pub(crate) fn has_agents(&self) -> bool {
        self.config.is_object()
    }

    /// Somebody else's work in it, which a fault would spoil.
    pub(crate) fn work_in_progress(&self) -> Option<Refusal> {
        let scheduled = self.scheduled_switchover.clone().map(Refusal::Scheduled);
        scheduled.or_else(|| self.members.iter().find_map(Member::work_in_progress))
    }

    /// `ttl`, `loop_wait` and `retry_timeout` in seconds, with Patroni's defaults.
    pub fn timings(&self) -> [u64; 3] {
        let defaults = [("ttl", 30), ("loop_wait", 10), ("retry_timeout", 10)];
        defaults.map(|(key, usual)| seconds(&self.config[key]).unwrap_or(usual))
    }

    /// The leader, unless the cluster is paused, is about to switch over, or has a candidate that lags.
    pub fn steady_leader(&self) -> Result<&Member, Refusal> {
        if self.is_paused {
            return Err(Refusal::Paused);
        }
        if self.members.iter().any(|member| member.role == "standby_leader") {
            return Err(Refusal::Standby);
        }
        if let Some(at) = &self.scheduled_switchover {
            return Err(Refusal::Scheduled(at.clone()));
        }
        let leader = self.members.iter().find(|member| member.is_leader()).ok_or(Refusal::NoLeader)?;
        let limit = bytes(&self.config["maximum_lag_on_failover"]).filter(|limit| *limit > 0);
        let limit = limit.unwrap_or(USUAL_LAG_LIMIT);
        for member in &self.members {
            // A standby that is never promoted may be delayed on purpose.
            if let Some(lag) = member.lag.filter(|lag| *lag > limit && member.priority() > 0) {
                return Err(Refusal::Lagging(member.name.clone(), lag, limit));
            }
        }
        Ok(leader)
    }

    /// The members that a switchover can promote, the best one first.
    pub fn candidates(&self) -> Vec<&Member> {
        let is_allowed = |member: &&Member| match self.mode {
            ReplicationMode::Asynchronous | ReplicationMode::Manual => !member.is_leader(),
            _ => matches!(member.role.as_str(), "sync_standby" | "quorum_standby"),
        };
        let mut all: Vec<_> = self.members.iter().filter(is_allowed).filter(|member| member.priority() > 0).collect();
        all.sort_by_key(|member| std::cmp::Reverse(member.priority()));
        all
    }

    /// The leader and the member that takes over from it, if a drill is safe.
    pub fn roles(&self, wanted: Option<&str>) -> Result<(&Member, &Member), Refusal> {
        let (leader, candidates) = (self.steady_leader()?, self.candidates());
        self.work_in_progress().map_or(Ok(()), Err)?;
        let best = *candidates.first().ok_or(Refusal::NoCandidate)?;
        if leader.priority() == 0 {
            return Err(Refusal::NoWayBack(leader.name.clone()));
        }
        let Some(wanted) = wanted else { return Ok((leader, best)) };
        let names = candidates.iter().map(|member| member.name.as_str()).collect::<Vec<_>>().join(", ");
        let found = candidates.into_iter().find(|member| member.name == wanted);
        Ok((leader, found.ok_or_else(|| Refusal::NotCandidate(wanted.to_owned(), names))?))
    }
}

/// A text without control characters, with which a server could rewrite the plan in the terminal.
pub(crate) fn printable(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| !text.contains(char::is_control))
}

/// A login in a member's URL must not reach a message or a saved file.
fn without_login(url: &str) -> String {
    let start = url.find("://").map_or(0, |at| at + 3);
    let (scheme, rest) = url.split_at(start);
    format!("{scheme}{}", rest.rsplit('@').next().unwrap_or(rest))
}

/// `HOST:PORT`, with brackets around an IPv6 address.
pub(crate) fn host_and_port(host: &str, port: u64) -> String {
    if host.contains(':') && !host.starts_with('[') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// A URL up to its port.
pub(crate) fn without_path(url: &str) -> &str {
    let start = url.find("://").map_or(0, |at| at + 3);
    url[start..].find('/').map_or(url, |end| &url[..start + end])
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::json;

    use super::*;

    /// The leader `a` and the standbys `b` and `c`, after a change of the answers to `/cluster` and `/config`.
    pub(crate) fn cluster(change: impl FnOnce(&mut Value, &mut Value)) -> Cluster {
        let member = |name, role, state| {
            json!({"name": name, "role": role, "state": state, "host": name, "port": 5432, "lag": 0,
                   "api_url": format!("https://{name}:8008/patroni")})
        };
        let members = [
            member("a", "leader", "running"),
            member("b", "replica", "streaming"),
            member("c", "replica", "streaming"),
        ];
        let (mut cluster, mut config) = (json!({"scope": "shop", "members": members}), json!({"ttl": 20}));
        change(&mut cluster, &mut config);
        Cluster::of(&cluster, config).unwrap()
    }

    fn candidate(change: impl FnOnce(&mut Value, &mut Value)) -> Result<String, Refusal> {
        cluster(change).roles(None).map(|(_, candidate)| candidate.name.clone())
    }

    #[test]
    fn the_candidate_follows_the_tags_and_the_mode() {
        assert_eq!(candidate(|_, _| {}).unwrap(), "b");
        assert_eq!(candidate(|c, _| c["members"][1]["tags"] = json!({"nofailover": true})).unwrap(), "c");
        assert_eq!(candidate(|c, _| c["members"][2]["tags"] = json!({"failover_priority": 2})).unwrap(), "c");
        for (mode, role) in [("on", "sync_standby"), ("quorum", "quorum_standby")] {
            assert_eq!(candidate(|_, config| config["synchronous_mode"] = mode.into()), Err(Refusal::NoCandidate));
            let found = candidate(|c, config| {
                (config["synchronous_mode"], c["members"][2]["role"]) = (mode.into(), role.into());
            });
            assert_eq!(found.unwrap(), "c");
        }
        let mut unguarded = cluster(|_, _| {});
        unguarded.members[1].status = json!({"watchdog_failed": true});
        assert_eq!(unguarded.roles(None).unwrap().1.name, "c");
        let refusal = cluster(|_, _| {}).roles(Some("a")).unwrap_err();
        assert_eq!(refusal, Refusal::NotCandidate("a".into(), "b, c".into()));
    }

    #[test]
    fn a_cluster_that_is_not_safe_is_refused() {
        let member = |at: usize, key: &str, value: Value| candidate(|c, _| c["members"][at][key] = value).unwrap_err();
        assert_eq!(candidate(|c, _| c["pause"] = true.into()), Err(Refusal::Paused));
        let scheduled = candidate(|c, _| c["scheduled_switchover"] = json!({"at": "noon"}));
        assert_eq!(scheduled, Err(Refusal::Scheduled("noon".into())));
        let mut stuck = cluster(|_, _| {});
        stuck.members[2].status = json!({"xlog": {"paused": true}});
        assert_eq!(stuck.roles(None).unwrap_err(), Refusal::ReplayPaused("c".into()));
        assert_eq!(member(0, "role", "standby_leader".into()), Refusal::Standby);
        assert_eq!(member(0, "role", "replica".into()), Refusal::NoLeader);
        assert_eq!(member(0, "tags", json!({"failover_priority": 0})), Refusal::NoWayBack("a".into()));
        assert_eq!(member(2, "lag", 2_000_000.into()), Refusal::Lagging("c".into(), 2_000_000, 1 << 20));
    }

    #[test]
    fn the_members_own_answers_correct_the_lag() {
        let mut cluster = cluster(|c, _| c["members"][1]["lag"] = 9_000_000.into());
        cluster.add_statuses(&[json!({"xlog": {"location": 100}}), json!({"xlog": {"replayed_location": 90}})]);
        assert_eq!((cluster.members[1].lag, cluster.steady_leader().is_ok()), (Some(10), true));
    }

    #[test]
    fn a_member_brings_no_control_characters_and_no_login() {
        let named = |name: &str| Member::of(&json!({"name": name, "role": "leader"}));
        assert!(named("узел 1").is_some() && named("a\u{1b}[2J").is_none());
        let found = cluster(|c, _| {
            c["members"][0]["api_url"] = "https://me:hunter2@a:8008/patroni".into();
            c["members"][0]["tags"] = json!({"\u{1b}[2J": "\u{9b}2J"});
        });
        assert_eq!(found.members[0].rest.as_deref(), Some("https://a:8008"));
        assert!(!crate::plan::cluster(&found).contains(['\u{1b}', '\u{9b}']));
    }

    #[test]
    fn other_json_is_not_a_cluster() {
        assert!(Cluster::of(&json!({"members": [{"name": "etcd1"}]}), Value::Null).is_none());
        assert!(Cluster::of(&json!([]), Value::Null).is_none());
    }
}
