//! Checks that a leader has enough WAL senders and replication slots for its standbys.

use std::ops::Range;

use labrun_formats::config::flag;

use super::Meaning;
use super::connections::number;
use crate::diagnostic::Code;
use crate::model::{PostgresNode, Topology};
use crate::settings::{self, at};
use crate::text;
use crate::topology::senders::{DEFAULT, IN_PATRONI, LIMITS, SENDERS, direct_standbys, members_by_cluster};

/// A limit that the lab sets itself.
struct OwnLimit {
    /// The value that takes effect.
    value: usize,
    place: Range<usize>,
}

impl Meaning<'_> {
    pub(super) fn senders(&mut self, topology: &Topology) {
        for members in members_by_cluster(topology) {
            let standbys = direct_standbys(topology, &members);
            let Some(&(name, node)) = members.first().filter(|_| standbys > 0) else { continue };

            let needed = standbys + 1;
            for (parameter, least) in LIMITS {
                let limit = if node.is_plain(topology) {
                    self.limit_without_agent(topology, (name, node), parameter)
                } else {
                    self.limit_with_agent(topology, (name, node), parameter, least)
                };
                let Some(OwnLimit { value, place }) = limit.filter(|limit| limit.value < needed) else { continue };

                let message = text!(
                    "`{parameter}` равен {value}, а репликам этого кластера нужно {needed}",
                    "`{parameter}` is {value}, but the standbys of this cluster need {needed}"
                );
                self.warning(Code::TooFewConnections, message, place).with_help(text!(
                    "нужно по одному на реплику и ещё один, пока реплика копирует данные; напишите {needed} или больше либо уберите эту настройку",
                    "each standby takes one, and a second one while it copies the data; write {needed} or more, or remove this setting"
                ));
            }
        }
    }

    fn limit_with_agent(
        &self,
        topology: &Topology,
        (name, node): (&str, &PostgresNode),
        parameter: &str,
        least: usize,
    ) -> Option<OwnLimit> {
        let fragment = settings::patroni(&topology.defaults, node);
        let uses_slots = flag(at(&fragment, &["bootstrap", "dcs", "postgresql", "use_slots"])) != Some(false);
        if parameter != SENDERS && !uses_slots {
            return None;
        }

        let path = [&IN_PATRONI[..], &[parameter]].concat();
        let written = usize::try_from(number(at(&fragment, &path)?)?).ok()?;
        // The agent ignores a value below its minimum.
        let value = if written < least { DEFAULT } else { written };
        Some(OwnLimit { value, place: self.setting_of(name, &path) })
    }

    fn limit_without_agent(
        &self,
        topology: &Topology,
        (name, node): (&str, &PostgresNode),
        parameter: &str,
    ) -> Option<OwnLimit> {
        // Such standbys keep no slots.
        if parameter != SENDERS {
            return None;
        }

        let (written, path) = match node.parameters.get(parameter) {
            Some(own) => (own, ["topology", "nodes", name, "parameters", parameter]),
            None => (
                topology.defaults.postgres.parameters.get(parameter)?,
                ["topology", "defaults", "postgres", "parameters", parameter],
            ),
        };
        Some(OwnLimit { value: usize::try_from(number(written)?).ok()?, place: self.value(&path) })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{Loaded, load_text};

    /// A lab with this many members. Its fifth line has the parameters.
    fn lab(members: usize, parameters: &str) -> Loaded {
        let mut text = format!(
            "lab: labrun/v1\nname: many\ntitle: Many\ntopology:
  defaults: {{postgres: {{patroni: {{bootstrap: {{dcs: {{postgresql: {{parameters: {{{parameters}}}}}}}}}}}}}}}
  nodes:\n    etcd: {{kind: etcd}}\n"
        );
        for member in 1..=members {
            text += &format!("    pg-{member}: {{kind: postgres}}\n");
        }
        load_text("many", &format!("{text}parts: [{{id: a, checks: [{{use: cluster-ready}}]}}]\n")).unwrap()
    }

    fn limits(loaded: &Loaded) -> [Value; 2] {
        let fragment = settings::of_cluster(&loaded.lab.file.topology);
        LIMITS.map(|(name, _)| at(&fragment, &IN_PATRONI).unwrap()[name].clone())
    }

    #[test]
    fn only_a_cluster_that_exceeds_the_defaults_gets_higher_limits() {
        assert_eq!(limits(&lab(10, "")), [Value::Null, Value::Null]);
        assert_eq!(limits(&lab(11, "")), [json!(32), json!(32)]);
        assert_eq!(limits(&lab(20, "max_wal_senders: 20")), [json!(20), json!(64)]);
    }

    #[test]
    fn an_own_limit_that_is_too_low_is_reported_with_its_place() {
        let warnings = |members, parameters| {
            let mut all = lab(members, parameters).warnings;
            all.retain(|warning| warning.code == Code::TooFewConnections);
            all
        };
        assert!(warnings(20, "").is_empty() && warnings(10, "max_wal_senders: 10").is_empty());

        let found = warnings(20, "max_replication_slots: 10");
        let [warning] = &found[..] else { panic!("{found:?}") };
        assert_eq!(warning.message, "`max_replication_slots` is 10, but the standbys of this cluster need 20");
        assert!(warning.place().unwrap().starts_with("lab.yaml:5:"));
    }
}
