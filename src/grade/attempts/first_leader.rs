//! Nodes that start together race to create the cluster. A mistake in the settings of one node can cost all points if that
//! node wins, and few if it loses. So that chance does not decide a mark, only runs in which the first node won count then.

use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_record::run::RoleChange;
use labrun_record::{Run, Verdict};

use crate::mark::Mistake;

/// Errors whose effect depends on the leader: a wrong server in HAProxy, a wrong address of a node, and its pg_hba.
const OF_ONE_NODE: [&str; 10] = [
    "unknown-server",
    "server-port",
    "node-without-server",
    "listen-address",
    "connect-address",
    "connect-address-missing",
    "no-common-network",
    "replication-user-missing",
    "hba-rejects-replicas",
    OF_ONE_SERVER,
];
/// If it is in each server's line, this mistake affects every leader.
const OF_ONE_SERVER: &str = "server-not-checked";

/// Why this run does not count for a project with these errors, if it does not.
pub fn chance_reason(run: &Run, errors: &[&Mistake]) -> Option<Text> {
    let first = run.nodes.iter().find(|node| node.service.member().is_some())?;
    reason(&first.name, &run.timeline, code_of_one_node(errors)?)
        .filter(|_| matches!(run.verdict, Verdict::Pass | Verdict::Fail))
}

/// Why a run that passed does not settle the mark: with three nodes, the faulty one may never have been the leader.
pub fn lucky_pass_reason(run: &Run, errors: &[&Mistake]) -> Option<Text> {
    let has_led = |name: &str| run.timeline.iter().any(|change| change.node == name && change.role == "leader");
    let have_all_led = run.nodes.iter().filter(|node| node.service.member().is_some()).all(|node| has_led(&node.name));
    let code = code_of_one_node(errors).filter(|_| run.verdict == Verdict::Pass && !have_all_led)?;
    Some(text!(
        "проверки пройдены, но при ошибке {code} это может зависеть от того, какие узлы стали лидерами",
        "the checks passed, but with the mistake {code}, that can depend on which nodes became the leader"
    ))
}

/// The code of an error whose effect depends on the leader.
pub fn code_of_one_node<'a>(errors: &[&'a Mistake]) -> Option<&'a str> {
    let depends = |error: &&&Mistake| match error.rule.as_deref() {
        Some(OF_ONE_SERVER) => errors.iter().filter(|other| other.rule == error.rule).count() == 1,
        rule => rule.is_some_and(|rule| OF_ONE_NODE.contains(&rule)),
    };
    errors.iter().find(depends).map(|error| error.code.as_str())
}

fn reason(first: &str, timeline: &[RoleChange], code: &str) -> Option<Text> {
    let leader = &timeline.iter().find(|change| change.role == "leader").filter(|change| change.node != first)?.node;
    Some(text!(
        "кластер создал {leader}, а не {first}; при ошибке {code} от этого могут зависеть баллы",
        "{leader} created the cluster instead of {first}; with the mistake {code}, the points can depend on that"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(roles: &[(&str, &str)]) -> bool {
        let change = |(node, role): &(&str, &str)| RoleChange {
            at_ms: 0,
            node: (*node).to_owned(),
            role: (*role).to_owned(),
            timeline: None,
        };
        reason("a", &roles.iter().map(change).collect::<Vec<_>>(), "LR0711").is_none()
    }

    #[test]
    fn a_run_does_not_count_if_another_node_won() {
        let other_won = [("a", "down"), ("b", "leader")];
        assert!(!counts(&other_won));
        assert!(counts(&[("a", "leader"), ("a", "down"), ("b", "leader")]), "a failover");
        assert!(counts(&[("a", "down")]), "no leader");
    }

    #[test]
    fn only_an_error_of_one_node_depends_on_the_leader() {
        let depends = |(rule, times): (&str, usize)| {
            let error =
                serde_json::json!({"code": "", "rule": rule, "is_warning": false, "message": "", "excerpt": []});
            code_of_one_node(&vec![&serde_json::from_value(error).unwrap(); times]).is_some()
        };
        assert!(OF_ONE_NODE.iter().all(|name| labrun_lint::Rule::named(name).is_some()));
        let cases = [("connect-address", 1), ("http-mode", 1), (OF_ONE_SERVER, 2), (OF_ONE_SERVER, 1)];
        assert_eq!(cases.map(depends), [true, false, false, true]);
    }
}
