//! The health checks: which role returns which status code.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Lsn, MemberRole, PgState};
use crate::decide::{self, Role, Server, View};

/// The data that the checks use.
pub struct Health<'a> {
    pub view: &'a View,
    pub now: Moment,
}

/// The query parameters of a request.
#[derive(Debug, Clone, Default)]
pub struct Query(pub Vec<(String, String)>);

impl Query {
    /// As in Patroni, parameters without a value are ignored.
    pub fn parse(text: &str) -> Query {
        let pairs = text.split('&').filter_map(|part| part.split_once('=')).filter(|(_, value)| !value.is_empty());
        Query(pairs.map(|(key, value)| (decoded(key), decoded(value))).collect())
    }

    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.iter().find(|(name, _)| name == key).map(|(_, value)| value.as_str())
    }

    /// `lag` in bytes, with an optional unit.
    fn lag(&self) -> Option<u64> {
        crate::config::bytes(&self.get("lag")?.into())
    }
}

fn decoded(text: &str) -> String {
    percent_encoding::percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned()
}

impl Health<'_> {
    /// Whether this node holds the lease and it cannot have expired.
    pub fn leads(&self) -> bool {
        decide::holds_lease(self.view, self.now)
    }

    pub fn is_running(&self) -> bool {
        decide::state(self.view) == PgState::Running && !decide::hangs(self.view, self.now)
    }

    /// Whether this is a primary that accepts writes: PostgreSQL runs as one, and the node holds the lease.
    pub fn primary(&self) -> bool {
        if self.view.settings.pause && !self.view.dcs.reachable {
            return self.view.pg.role == Role::Primary && self.is_running();
        }
        self.leads() && self.view.pg.role == Role::Primary && self.is_running()
    }

    /// Whether this node is the leader of a standby cluster.
    pub fn standby_leader(&self) -> bool {
        self.leads() && decide::role(self.view) == MemberRole::StandbyLeader
    }

    fn is_synchronous(&self) -> bool {
        let cluster = self.view.dcs.cluster.as_ref();
        let named = cluster.is_some_and(|cluster| cluster.sync().has_standby(&self.view.me.name));
        self.view.pg.role == Role::Replica && named
    }

    fn quorum_mode(&self) -> bool {
        self.view.dcs.cluster.as_ref().is_some_and(|cluster| cluster.is_quorum_mode())
    }

    pub fn is_sync_standby(&self) -> bool {
        self.is_synchronous() && !self.quorum_mode()
    }

    pub fn is_quorum_standby(&self) -> bool {
        self.is_synchronous() && self.quorum_mode()
    }

    /// Whether clients can read from this replica: it is running, does not have the tag `noloadbalance`, and has the
    /// lag and the state of replication that the query allows.
    pub fn replica(&self, query: &Query) -> bool {
        let data = crate::cluster::MemberData { tags: self.view.me.tags.clone(), ..Default::default() };
        let state = self.view.pg.server.as_ref().and_then(decide::replication_state);
        decide::role(self.view) == MemberRole::Replica
            && self.is_running()
            && !data.tag("noloadbalance")
            && query.lag().is_none_or(|limit| self.lag() <= limit)
            && query.get("replication_state").is_none_or(|wanted| state == Some(wanted))
    }

    /// The replica's lag behind the last known WAL position of the leader.
    fn lag(&self) -> u64 {
        let Some(server) = &self.view.pg.server else { return u64::MAX };
        self.end(server).since(server.replayed)
    }

    /// The last known WAL position of the leader.
    fn end(&self, server: &Server) -> Lsn {
        let optime = self.view.dcs.cluster.as_ref().map_or(Lsn(0), |cluster| cluster.optime());
        let streamed = server.wal_receiver.as_ref().map_or(Lsn(0), |receiver| receiver.latest_end);
        optime.max(streamed)
    }

    /// Whether this node has every tag in the query (`tag_NAME=VALUE`).
    pub fn tags_match(&self, query: &Query) -> bool {
        let tags = decide::tags(self.view);
        query.0.iter().filter_map(|(key, value)| Some((key.strip_prefix("tag_")?, value))).all(|(tag, wanted)| {
            tags.get(tag).is_some_and(|tag| match tag {
                serde_json::Value::String(text) => text == wanted,
                other => other.to_string().to_lowercase() == *wanted,
            })
        })
    }

    /// Whether the agent's main loop is alive: the last view is no older than ttl on a leader, or twice ttl on other
    /// nodes.
    pub fn liveness(&self, published: Moment) -> bool {
        let ttl = self.view.settings.ttl;
        let limit = if self.view.pg.role == Role::Primary { ttl } else { ttl * 2 };
        self.view.settings.pause || self.now.since(published) < limit
    }

    /// A starting agent uses `not=SESSION` to find out whether another agent with its name is running. The address in
    /// the member key may belong to the starting agent itself.
    pub fn is_excluded(&self, query: &Query) -> bool {
        let asking = query.get("not").and_then(|session| u64::from_str_radix(session, 16).ok());
        self.view.dcs.session.iter().chain(&self.view.dcs.former_sessions).any(|own| Some(*own as u64) == asking)
    }

    /// Whether the node is ready: it is the leader, or it is streaming and its lag is within the limit.
    pub fn readiness(&self, query: &Query) -> bool {
        if self.leads() {
            return true;
        }
        let limit = query.lag().unwrap_or(self.view.settings.maximum_lag_on_failover);
        let Some(server) = self.view.pg.server.as_ref().filter(|_| self.is_running()) else { return false };
        let written = server.reported_received().max(server.replayed);
        let position = if query.get("mode") == Some("write") { written } else { server.replayed };
        server.is_streaming() && self.end(server).since(position) <= limit
    }

    /// Whether there was no valid leader key for longer than a lease, as far as this node knows.
    pub fn unlocked(&self) -> bool {
        let cluster = self.view.dcs.cluster.as_ref();
        let stale = self.now >= self.view.dcs.session_until;
        cluster.is_none_or(|cluster| cluster.leader.is_none()) || stale
    }

    /// The time of the last answer from the DCS, in seconds since 1970.
    pub fn dcs_last_seen(&self) -> i64 {
        let renewed = self.view.dcs.session_until.0.saturating_sub(self.view.dcs.session_timeout);
        let ago = Duration::from_millis(self.now.0.saturating_sub(renewed));
        if renewed == 0 { 0 } else { jiff::Timestamp::now().as_second() - ago.as_secs() as i64 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::testing::{self, NOW};

    #[test]
    fn queries_are_decoded() {
        let query = Query::parse("lag=10MB&tag_key=a%20b+c&x=");
        assert_eq!((query.lag(), query.get("tag_key"), query.get("x")), (Some(10 << 20), Some("a b c"), None));
        assert_eq!(Query::parse("lag=5kB").lag(), Some(5120));
        assert_eq!(Query::parse("lag=1.5MB").lag(), Some(3 << 19));
        assert_eq!(Query::parse("lag=much").lag(), None);
    }

    fn health(view: &View) -> Health<'_> {
        Health { view, now: NOW }
    }

    #[test]
    fn a_replica_can_be_required_to_stream_or_to_restore_from_the_archive() {
        let mut view = testing::replica();
        let states = ["streaming", "in+archive+recovery", "in%20archive%20recovery", ""];
        let passes = |view: &View| {
            states.map(|state| health(view).replica(&Query::parse(&format!("replication_state={state}"))))
        };
        assert_eq!(passes(&view), [true, false, false, true]);
        view.pg.server.as_mut().unwrap().wal_receiver = None;
        assert_eq!(passes(&view), [false, false, false, true]);
        view.pg.server.as_mut().unwrap().archive_recovery = true;
        assert_eq!(passes(&view), [false, true, true, true]);
    }

    #[test]
    fn a_replica_that_does_not_accept_connections_yet_is_not_healthy() {
        let mut view = testing::replica();
        view.pg.server = None;
        assert!(!health(&view).replica(&Query::default()) && !health(&view).is_running());
    }

    #[test]
    fn a_replica_is_ready_only_while_it_streams_and_does_not_lag() {
        let mut view = testing::replica();
        let ready =
            |view: &View| ["", "lag=3MB", "mode=write"].map(|query| health(view).readiness(&Query::parse(query)));
        assert_eq!(ready(&view), [true; 3]);
        view.pg.server.as_mut().unwrap().replayed = Lsn(testing::POSITION - (2 << 20));
        assert_eq!(ready(&view), [false, true, true]);
        view.pg.server.as_mut().unwrap().wal_receiver = None;
        assert_eq!(ready(&view), [false; 3]);
    }

    #[test]
    fn a_loop_that_hangs_is_not_alive_after_ttl_on_a_primary_and_twice_that_on_a_replica() {
        let alive = |view: &View| [29, 31, 61].map(|seconds| health(view).liveness(Moment(NOW.0 - seconds * 1000)));
        assert_eq!(alive(&testing::primary()), [true, false, false]);
        assert_eq!(alive(&testing::replica()), [true, true, false]);
    }
}
