//! Decides whether a design has passed, from what was observed in its cases.

use labrun_lab::{Text, text};
use serde_json::Value;

use super::{CLIENTS, Case, Outcome, SessionOutage, Survival};
use crate::Verdict;

/// The ids that a message names.
const MOST_IDS: usize = 5;

/// What no design may show, from the result of a stopped workload.
pub fn violations(history: &Value, is_synchronous: bool) -> Vec<Text> {
    let items = |field: &str| history[field].as_array().map_or(&[][..], Vec::as_slice);
    let mut found = Vec::new();
    if !items("overlap").is_empty() {
        found
            .push(text!("записи одновременно подтверждали два узла", "two nodes acknowledged writes at the same time"));
    }
    if is_synchronous && !items("lost").is_empty() {
        found.push(text!(
            "в синхронном режиме потеряны подтверждённые записи",
            "acknowledged writes were lost in synchronous mode"
        ));
    }
    if let Some(ids) = first_ids(items("unexpected")) {
        found.push(text!(
            "сохранены записи, которые были отклонены или не отправлялись: {ids}",
            "writes are stored that were rejected or never sent: {ids}"
        ));
    }
    if let Some(ids) = first_ids(items("duplicated")) {
        found.push(text!("записи сохранены дважды: {ids}", "writes are stored twice: {ids}"));
    }
    found
}

fn first_ids(ids: &[Value]) -> Option<String> {
    if ids.is_empty() {
        return None;
    }
    let shown: Vec<String> = ids.iter().take(MOST_IDS).map(Value::to_string).collect();
    Some(shown.join(", ") + if ids.len() > MOST_IDS { ", …" } else { "" })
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
        if let Some(why) = &self.no_isolation
            && self.synchronous == Some(false)
        {
            return Some(text!(
                "без `synchronous_mode` после `kill` нельзя судить о `max_lost_writes`, а отрезать лидера не удалось: {why}",
                "without `synchronous_mode`, a kill proves nothing about `max_lost_writes`, and the leader could not be \
                 isolated: {why}"
            ));
        }

        let names = self.losses_with(|case| !case.is_complete())?;
        Some(text!(
            "потери, которые не удалось проверить до конца: {names}",
            "losses that could not be tested completely: {names}"
        ))
    }

    /// The names of the groups that have such a case.
    pub(super) fn losses_with(&self, is_meant: impl Fn(&Case) -> bool) -> Option<String> {
        let losses = self.losses.iter().filter(|loss| self.cases_of(&loss.group).any(&is_meant));
        let names = Vec::from_iter(losses.map(|loss| loss.group.name.as_str()));
        (!names.is_empty()).then(|| names.join(", "))
    }

    /// A loss that may stop writes altogether has no limit for its outage.
    pub(super) fn is_too_slow(&self, case: &Case) -> bool {
        case.outcome == Outcome::Survived
            && !self.tolerates(&case.group)
            && self.targets.missed_outage(case.outage_ms.max(case.session_outage_ms())).is_some()
    }

    /// The verdict of one case, if its workload has this result.
    pub fn verdict_with(&self, case: &Case, history: &Value, is_synchronous: bool) -> Verdict {
        let clients = &history["paths"][CLIENTS];
        let case = Case {
            outage_ms: clients["gap_ms"].as_u64(),
            session: SessionOutage::longest_in(history),
            lost_count: history["lost_count"].as_u64(),
            ..case.clone()
        };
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
