//! What keeps a member from becoming the leader, as far as the keys show it.

use serde_json::Value;

use super::members::{is_synchronous, setting};
use crate::cluster::{Cluster, Member};
use crate::config;

/// The default of `maximum_lag_on_failover`.
const MAXIMUM_LAG: u64 = 1 << 20;

/// The rules that the member does not meet. Most of them do not apply to a failover.
pub fn of(cluster: &Cluster, member: &Member, is_switchover: bool) -> Vec<String> {
    let (data, mut found) = (&member.data, Vec::new());
    if !data.may_lead() {
        found.push("it has the tag nofailover, or failover_priority 0".to_owned());
    }
    if !data.is_running() {
        found.push(format!("its state is `{}`", data.state));
    }
    if !is_switchover {
        return found;
    }
    if !is_allowed_by_mode(cluster, member) {
        found.push("synchronous_mode allows only a synchronous standby".to_owned());
    }
    let limit = setting(cluster, "maximum_lag_on_failover").and_then(config::bytes).unwrap_or(MAXIMUM_LAG);
    let lag = data.xlog_location.map_or(0, |position| cluster.optime().since(position));
    if lag > limit && !is_synchronous(cluster) {
        found.push(format!("it is {lag} bytes behind, and maximum_lag_on_failover is {limit}"));
    }
    let current = cluster.leader_member().and_then(|leader| leader.data.timeline);
    if let Some((own, current)) = data.timeline.zip(current).filter(|(own, current)| own < current)
        && config::flag(setting(cluster, "check_timeline")) == Some(true)
    {
        found.push(format!("it is on timeline {own}, and check_timeline requires {current}"));
    }
    found
}

/// Whether `synchronous_mode` allows a switchover to the member.
pub fn is_allowed_by_mode(cluster: &Cluster, member: &Member) -> bool {
    !is_synchronous(cluster) || cluster.is_quorum_mode() || cluster.sync().has_standby(&member.name)
}

/// The same as [`of`], from the member's own status.
pub fn of_status(status: &Value) -> Option<String> {
    (status["watchdog_failed"] == true).then(|| "its watchdog is required, but does not work".to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cluster::{DynamicConfig, MemberData, Status, Versioned};

    #[test]
    fn each_rule_is_named_with_its_setting() {
        let found = |config: Value, data: Value, is_switchover| {
            let config =
                DynamicConfig::parse(config.to_string().as_bytes()).map(|value| Versioned { value, version: 0 });
            let status = Some(Versioned { value: Status::parse(br#"{"optime": 2000000}"#), version: 0 });
            let member = Member { name: "a".into(), session: 0, data: MemberData::parse(data.to_string().as_bytes()) };
            of(&Cluster { config, status, ..Cluster::default() }, &member, is_switchover).join("; ")
        };
        let behind = json!({"state": "running", "xlog_location": 1});
        assert_eq!(
            found(json!({}), behind.clone(), true),
            "it is 1999999 bytes behind, and maximum_lag_on_failover is 1048576"
        );
        assert_eq!(found(json!({"maximum_lag_on_failover": "2MB"}), behind.clone(), true), "");
        assert_eq!(found(json!({}), behind.clone(), false), "");
        assert!(found(json!({"synchronous_mode": true}), behind, true).starts_with("synchronous_mode allows"));
        assert_eq!(found(json!({}), json!({"state": "stopped"}), false), "its state is `stopped`");
    }
}
