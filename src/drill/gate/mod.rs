//! The gate before every change of a cluster that labrun did not start, for drills and for `--attach`.
//!
//! The steps of a lab declare their [`Damage`]. The gate adds what this damage would cost in the particular cluster, refuses
//! what would harm others, and says whether the user's options agree to the rest. The command line shows the plan and asks.

mod attached;

use std::collections::BTreeSet;

use labrun_lab::damage::{Damage, Damages};
use labrun_lab::{locale, localized};

use super::inventory::Inventory;
use super::{Refusal, effects, slots};

/// What the user has agreed to in advance.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub struct Consent {
    /// Agree to the plan for a cluster that labrun did not start. Otherwise labrun asks in a terminal before it risks any
    /// damage.
    #[arg(long)]
    pub yes: bool,
    #[command(flatten)]
    pub losses: AcceptedLosses,
}

/// The certain losses that the user accepts. They need an option of their own, because nobody expects them.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub struct AcceptedLosses {
    /// Go on even if the faults delete the rows of unlogged tables.
    #[arg(long)]
    pub allow_row_loss: bool,
    /// Go on even if the faults destroy a replication slot that is in use.
    #[arg(long)]
    pub allow_slot_loss: bool,
}

/// What a lab puts at stake in a cluster.
#[derive(Debug, Clone)]
pub struct Stakes {
    damage: Damages,
    consent: Consent,
    /// Sentences about the things in this cluster that it affects.
    pub effects: Vec<String>,
    /// The unlogged tables whose rows it deletes.
    pub lost_tables: BTreeSet<String>,
}

impl Stakes {
    /// The stakes before labrun has looked into the cluster.
    pub fn new(damage: Damages, consent: Consent) -> Stakes {
        Stakes { damage, consent, effects: Vec::new(), lost_tables: BTreeSet::new() }
    }

    fn has(&self, damage: Damage) -> bool {
        self.damage.contains_key(&damage)
    }

    fn disturbs_servers(&self) -> bool {
        self.has(Damage::Interruption) || self.has(Damage::Failover)
    }

    /// Adds what was found in a cluster. labrun's tables go into `database`, and `delayed` has members with their delays.
    pub(crate) fn add(&mut self, found: &Inventory, database: &str, delayed: &[(String, u64)]) -> Result<(), Refusal> {
        if self.has(Damage::OwnTables) {
            self.effects.extend(effects::of_table(found, database));
        }
        if !self.disturbs_servers() {
            return Ok(());
        }

        // Without agents, the leader changes only if a step promotes a standby.
        let moves_leader = self.has(if found.cluster.has_agents() { Damage::Failover } else { Damage::Promotion });
        if !self.consent.losses.allow_slot_loss {
            slots::check_consumers(found, moves_leader)?;
        }
        self.effects.extend(effects::of_faults(found, self.has(Damage::Failover), delayed));
        if self.has(Damage::Failover) {
            self.lost_tables.extend(found.filled_unlogged().cloned());
        }
        Ok(())
    }

    /// Whether there is anything to agree to. labrun's own tables alone are no damage.
    pub fn needs_agreement(&self) -> bool {
        self.damage.keys().any(|damage| *damage != Damage::OwnTables) || !self.effects.is_empty()
    }

    /// Whether the options agree to the plan, so that nobody has to be asked. With `--yes`, nobody reads the plan, so it does
    /// not accept the loss of rows that labrun has seen.
    pub fn is_agreed_by_options(&self) -> Result<bool, Refusal> {
        if self.consent.yes && !self.consent.losses.allow_row_loss && !self.lost_tables.is_empty() {
            return Err(Refusal::LosesRows(listed(&self.lost_tables)));
        }
        Ok(self.consent.yes)
    }

    /// The options that would agree to the plan.
    pub fn agreeing_options(&self) -> &'static str {
        if self.lost_tables.is_empty() || self.consent.losses.allow_row_loss {
            "--yes"
        } else {
            "--yes --allow-row-loss"
        }
    }

    /// The question to a person. It repeats the certain loss, which is easy to miss in a long plan.
    pub fn question(&self) -> String {
        if self.lost_tables.is_empty() {
            return localized!("Выполнить этот план? Введите «да»:", "Run this plan? Type yes:");
        }
        let tables = listed(&self.lost_tables);
        localized!(
            "Выполнить этот план и потерять все строки таблиц {tables}? Введите «да»:",
            "Run this plan, and lose all rows of {tables}? Type yes:"
        )
    }

    /// Whether the user has agreed to lose the rows of unlogged tables, by an option or with the plan.
    pub(crate) fn accepts_row_loss(&self) -> bool {
        self.consent.losses.allow_row_loss || self.has(Damage::Failover)
    }

    /// Refuses unlogged tables that have got rows since the plan was made. An answer can take long.
    pub fn check_no_further_rows<'a>(&self, filled: impl IntoIterator<Item = &'a String>) -> Result<(), Refusal> {
        if self.consent.losses.allow_row_loss || !self.has(Damage::Failover) {
            return Ok(());
        }
        let further: BTreeSet<String> =
            filled.into_iter().filter(|it| !self.lost_tables.contains(*it)).cloned().collect();
        if further.is_empty() { Ok(()) } else { Err(Refusal::LosesRows(listed(&further))) }
    }

    /// The plan of a lab on the attached cluster with this name.
    pub fn plan(&self, cluster: &str) -> String {
        let mut lines = vec![localized!(
            "{cluster} запустил не labrun, и отменить всё, что делают проверки, он не сможет. План:",
            "labrun did not start {cluster}, and cannot undo everything that the checks do. The plan:"
        )];
        for (damage, checks) in &self.damage {
            lines.push(format!("  - {}: {}", checks.join(", "), damage.text().get(locale::lang())));
        }
        if !self.effects.is_empty() {
            lines.push(localized!("В этом кластере:", "In this cluster:"));
            lines.extend(self.effects.iter().map(|effect| format!("  - {effect}")));
        }
        lines.join("\n")
    }
}

/// A table's name could rewrite the terminal with control characters.
fn listed(tables: &BTreeSet<String>) -> String {
    tables.iter().map(|table| table.replace(char::is_control, " ")).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::{DrillFault, Limits, SpecialNodes, lab};

    /// The stakes of a drill in a cluster with an empty unlogged table and one with rows.
    fn of_drill(fault: DrillFault, yes: bool, allow_row_loss: bool) -> Stakes {
        let mut found = crate::inventory::example();
        found.unlogged.extend([("carts (shop)".to_owned(), 8192), ("empty (shop)".to_owned(), 0)]);
        let damage = lab(&[fault], Limits::default(), &SpecialNodes::default()).unwrap().lab.damage(None);
        let mut stakes =
            Stakes::new(damage, Consent { yes, losses: AcceptedLosses { allow_row_loss, allow_slot_loss: true } });
        stakes.add(&found, "shop", &[]).unwrap();
        stakes
    }

    #[test]
    fn yes_alone_does_not_accept_the_loss_of_rows() {
        for fault in DrillFault::ALL {
            let expected = match fault {
                DrillFault::Restart => Ok(true),
                _ => Err(Refusal::LosesRows("carts (shop)".to_owned())),
            };
            assert_eq!(of_drill(fault, true, false).is_agreed_by_options(), expected, "{fault:?}");
            assert_eq!(of_drill(fault, true, true).is_agreed_by_options(), Ok(true));
            assert_eq!(of_drill(fault, false, true).is_agreed_by_options(), Ok(false));
            assert!(of_drill(fault, false, false).has(Damage::OwnTables));
        }
    }

    #[test]
    fn a_person_agrees_to_the_loss_of_the_tables_in_the_question_and_of_no_others() {
        let stakes = of_drill(DrillFault::Switchover, false, false);
        assert!(stakes.question().contains("lose all rows of carts (shop)?"));
        let now = ["carts (shop)".to_owned(), "empty (shop)".to_owned()];
        assert_eq!(stakes.check_no_further_rows(&now[..1]), Ok(()));
        assert_eq!(stakes.check_no_further_rows(&now), Err(Refusal::LosesRows("empty (shop)".to_owned())));
    }
}
