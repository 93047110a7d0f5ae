//! Reads a `synchronous_standby_names` that the operator has set.

use serde_json::Value;

use super::written_parameters;
use crate::cluster::MemberRole;

/// The standbys that a commit waits for: `count` of those with one of the `names`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StandbyNames {
    count: usize,
    names: Vec<String>,
}

impl StandbyNames {
    /// `None` if commits wait for nobody.
    pub fn parse(setting: &str) -> Option<StandbyNames> {
        if setting.trim().is_empty() {
            return None;
        }

        let (count, list) = match setting.split_once('(').filter(|(head, _)| !head.contains('"')) {
            Some((head, list)) => (head.trim_matches(|c: char| !c.is_ascii_digit()).parse().unwrap_or(1), list),
            None => (1, setting),
        };
        let names = list.trim_end().trim_end_matches(')').split(',');
        Some(StandbyNames { count, names: names.map(|name| name.trim().trim_matches('"').to_owned()).collect() })
    }

    /// The setting of the node with this file, when it leads. `synchronous_mode` would replace it.
    pub fn written_in(file: &Value, dynamic: &Value) -> Option<StandbyNames> {
        StandbyNames::parse(written_parameters(file, dynamic, MemberRole::Primary).get("synchronous_standby_names")?)
    }

    /// Whether commits can end with standbys of these names.
    pub fn is_satisfied_by(&self, standbys: &[&str]) -> bool {
        let is_named = |standby: &str| self.names.iter().any(|name| name == "*" || name.eq_ignore_ascii_case(standby));
        standbys.iter().filter(|standby| is_named(standby)).count() >= self.count
    }
}

#[cfg(test)]
#[test]
fn enough_of_the_named_standbys_must_be_there() {
    let is_satisfied = |setting| StandbyNames::parse(setting).is_none_or(|it| it.is_satisfied_by(&["a", "pg-c"]));
    for setting in ["", "*", "b, A", "ANY 2 (*)", "first 2 (a, b, \"pg-c\") "] {
        assert!(is_satisfied(setting), "{setting}");
    }
    for setting in ["b", "3 (*)", "ANY 2(a,b)"] {
        assert!(!is_satisfied(setting), "{setting}");
    }
}
