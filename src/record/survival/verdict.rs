//! Decides whether a design has passed, from what was observed in its cases.

use labrun_lab::{Text, text};
use serde_json::Value;

use super::{CLIENTS, Case, Outcome, Survival};
use crate::Verdict;

/// What no design may show, from the result of a stopped workload.
pub fn violations(history: &Value, is_synchronous: bool) -> Vec<Text> {
    let has = |field: &str| history[field].as_array().is_some_and(|items| !items.is_empty());
    let all = [
        (
            has("overlap"),
            text!("записи одновременно подтверждали два узла", "two nodes acknowledged writes at the same time"),
        ),
        (
            is_synchronous && has("lost"),
            text!(
                "в синхронном режиме потеряны подтверждённые записи",
                "acknowledged writes were lost in synchronous mode"
            ),
        ),
        (
            has("unexpected") || has("duplicated"),
            text!("сохранена отклонённая или повторная запись", "a rejected or duplicated write is stored"),
        ),
    ];
    all.into_iter().filter_map(|(is_seen, text)| is_seen.then_some(text)).collect()
}

impl Survival {
    /// Why the step fails. What was seen to fail counts even if other cases could not be tested.
    pub fn failure(&self) -> Option<Text> {
        let mut failures = Vec::new();
        for case in &self.cases {
            failures.extend(case.violations.iter().map(|violation| text!("{}: {violation}", case.title())));
        }

        let fatal = Vec::from_iter(self.fatal.iter().filter(|name| !self.tolerated.contains(name)).cloned()).join(", ");
        if !fatal.is_empty() {
            failures.push(text!(
                "потери, после которых запись остановилась: {fatal}",
                "losses that stopped writes: {fatal}"
            ));
        }
        if let Some(names) = self.losses_with(|case| self.is_too_slow(case)) {
            failures.push(text!(
                "превышен `max_outage` после потери {names}",
                "losses that exceeded `max_outage`: {names}"
            ));
        }
        if let Some(names) = self.losses_with(|case| self.targets.missed_writes(case.lost_count).is_some()) {
            failures.push(text!(
                "превышен `max_lost_writes` после потери {names}",
                "losses that exceeded `max_lost_writes`: {names}"
            ));
        }
        (!failures.is_empty()).then(|| Text::join(&failures, "; "))
    }

    /// Why the step cannot pass, even if nothing has failed.
    pub fn doubt(&self) -> Option<Text> {
        let names = self.losses_with(|case| !case.is_complete())?;
        Some(text!(
            "потери, которые не удалось проверить до конца: {names}",
            "losses that could not be tested completely: {names}"
        ))
    }

    /// The names of the groups that have such a case.
    fn losses_with(&self, is_meant: impl Fn(&Case) -> bool) -> Option<String> {
        let losses = self.losses.iter().filter(|loss| self.cases_of(&loss.group).any(&is_meant));
        let names = Vec::from_iter(losses.map(|loss| loss.group.name.as_str()));
        (!names.is_empty()).then(|| names.join(", "))
    }

    /// A loss that may stop writes altogether has no limit for its outage.
    pub(super) fn is_too_slow(&self, case: &Case) -> bool {
        case.outcome == Outcome::Survived
            && !self.tolerates(&case.group)
            && self.targets.missed_outage(case.outage_ms).is_some()
    }

    /// The verdict of one case, if its workload has this result.
    pub fn verdict_with(&self, case: &Case, history: &Value, is_synchronous: bool) -> Verdict {
        let clients = &history["paths"][CLIENTS];
        let case =
            Case { outage_ms: clients["gap_ms"].as_u64(), lost_count: history["lost_count"].as_u64(), ..case.clone() };
        let has_stopped = case.outcome == Outcome::Fatal || clients["acked_after_fault"] == 0;

        let has_failed = !violations(history, is_synchronous).is_empty()
            || (has_stopped && !self.tolerates(&case.group))
            || self.is_too_slow(&case)
            || self.targets.missed_writes(case.lost_count).is_some();
        match (has_failed, case.is_complete()) {
            (true, _) => Verdict::Fail,
            (false, true) => Verdict::Pass,
            (false, false) => Verdict::Inconclusive,
        }
    }
}
