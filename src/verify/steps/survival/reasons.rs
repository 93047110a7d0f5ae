//! Why writes or reads have stopped. These are pure functions.

use super::reads::Reader;
use labrun_lab::design::{Flaw, Missing};
use labrun_lab::model::LossFault;
use labrun_lab::places::Group;
use labrun_lab::results::survival::Outcome;
use labrun_lab::{HealthPath, Text, text};
use labrun_observe::ClusterView;
use labrun_observe::ready::role_in_checks;

/// What the nodes outside the lost group were doing when labrun gave up.
#[derive(Default)]
pub(super) struct Aftermath<'a> {
    pub fault: LossFault,
    pub store_answers: bool,
    /// The node that acts as the primary.
    pub primary: Option<&'a str>,
    /// Whether that node acknowledges writes on a direct connection.
    pub is_primary_writing: bool,
}

impl Aftermath<'_> {
    /// The flaws of the design that the cluster really shows, with their remedies.
    pub fn confirmed(&self, flaws: &[Flaw]) -> Vec<Text> {
        let is_shown = |flaw: &&Flaw| match flaw.missing {
            // An isolated majority still answers labrun.
            Missing::StoreMajority => {
                self.primary.is_none() && (!self.store_answers || self.fault == LossFault::Isolate)
            }
            Missing::Candidate => self.primary.is_none(),
            Missing::Confirmation => self.primary.is_some() && !self.is_primary_writing,
            // The fault was seen to take these nodes away.
            Missing::Route => true,
        };
        flaws.iter().filter(is_shown).map(|flaw| text!("{}; {}", flaw.reason, flaw.remedy)).collect()
    }

    /// What was seen, without a cause.
    pub fn symptom(&self) -> Text {
        match self.primary {
            Some(node) if self.is_primary_writing => text!(
                "узел {node} принимает записи, но не через точки входа клиентов",
                "the node {node} accepts writes, but not through the clients' entry points"
            ),
            Some(node) => text!("лидер {node} не подтверждает записи", "the leader {node} acknowledges no writes"),
            None if self.store_answers => {
                text!("ни один из оставшихся узлов не стал лидером", "none of the remaining nodes leads")
            }
            None => text!("хранилище не отвечает", "the store does not answer"),
        }
    }
}

/// Why a reader gets no answers; `None` if it does.
pub(super) fn no_reads(reader: &Reader<'_>, outcome: Outcome, lost: &Group, view: &ClusterView) -> Option<Text> {
    let names = reader.names();
    let path = reader.check_path;
    let left = Vec::from_iter(view.members.iter().filter(|member| !lost.has(&member.node)));
    let has_server = left.iter().any(|member| HealthPath::of_get(path).passes(role_in_checks(member)));

    let stopped = text!("чтение через {names} остановилось", "reads through {names} stopped");
    Some(match outcome {
        Outcome::Survived => return None,
        Outcome::Untested => text!(
            "чтение через {names} не работало ещё до потери",
            "reads through {names} did not work even before the loss"
        ),
        Outcome::Fatal if reader.routes.iter().all(|route| lost.has(route.node())) => text!(
            "{stopped}: другой такой точки входа нет; добавьте её в другом месте",
            "{stopped}: there is no other such entry point; add one elsewhere"
        ),
        Outcome::Fatal if !has_server && left.iter().any(|member| member.primary) => text!(
            "{stopped}: ни один оставшийся узел не проходит проверку `{path}`; задайте этой точке входа роль `any`, чтобы читать и с лидера",
            "{stopped}: no remaining node passes the check `{path}`; give the entry point the role `any`, which includes the leader"
        ),
        Outcome::Fatal => stopped,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flaw_that_the_cluster_does_not_show_is_not_blamed() {
        let flaw = |missing| [Flaw { missing, reason: "few".into(), remedy: "add".into() }];
        assert_eq!(Aftermath::default().confirmed(&flaw(Missing::StoreMajority)), ["few; add"]);
        assert!(
            Aftermath { store_answers: true, ..Aftermath::default() }
                .confirmed(&flaw(Missing::StoreMajority))
                .is_empty()
        );

        let writing = Aftermath { primary: Some("a"), is_primary_writing: true, ..Aftermath::default() };
        assert!(writing.confirmed(&flaw(Missing::Confirmation)).is_empty());
    }
}
