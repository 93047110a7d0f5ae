//! The faults of one step, one after another, and the last look at all of them.

use super::load::Load;
use super::request::Request;
use super::restarts::Restarts;
use super::rules::Rules;
use super::trial::Trial;
use super::tried::Tried;
use super::{limits_of_claim, stored, take_endings};
use crate::steps::Trouble;
use crate::steps::harness::{ATTEMPTS, Aim, Harness};
use crate::steps::service_ends::ServiceWatch;
use labrun_lab::model::{ApplicationFault, ApplicationOptions};
use labrun_lab::results::application::{Application, Case};
use labrun_lab::text;
use labrun_record::application::USUAL_PATIENCE;

pub(super) struct Series<'a> {
    pub harness: &'a Harness<'a>,
    pub options: &'a ApplicationOptions,
    pub write: Option<&'a Request>,
    pub probe: Option<&'a Request>,
    pub rules: &'a Rules<'a>,
    pub restarts: &'a Restarts<'a>,
    pub next_id: u64,
    /// Counts the ends of services that no case has yet.
    pub services: ServiceWatch,
    /// Each attempt so far.
    pub all: Vec<Tried>,
}

impl Series<'_> {
    /// Returns for how long it has watched after the last fault.
    pub async fn run(&mut self) -> Result<Option<u64>, Trouble> {
        let env = self.harness.env;
        let tried = Box::pin(self.try_rounds()).await;
        let restored = env.faults.restore_settings(env.world).await;
        tried?;
        restored.map_err(Trouble::Infra)?;
        Ok(self.look_again().await)
    }

    async fn try_rounds(&mut self) -> Result<(), Trouble> {
        for round in 1..=self.options.rounds {
            let can_go_on = self.try_faults(round).await?;

            // After a finding, the verdict is known, and a restart may have undone what the rounds have used up.
            let has_findings = self.all.iter().any(|tried| !tried.judged(self.options).findings.is_empty());
            if has_findings || !can_go_on {
                break;
            }
        }
        Ok(())
    }

    /// Returns whether a further fault could be tried.
    async fn try_faults(&mut self, round: u32) -> Result<bool, Trouble> {
        let ApplicationOptions { faults, rounds, .. } = self.options;
        let last = faults.iter().rposition(|fault| self.write.is_some() || !fault.needs_requests());
        let mut is_blocked = false;
        for (place, &fault) in faults.iter().enumerate() {
            let case = Case { round: (*rounds > 1).then_some(round), ..Case::new(fault) };
            if is_blocked {
                let why = text!("предыдущий сбой проверить не удалось", "an earlier fault could not be tested");
                self.all.push(Tried::new(Case { doubt: Some(why), ..case }));
                continue;
            }
            self.harness.begin_case(place + 1, faults.len(), &case.title());
            is_blocked = !Box::pin(self.try_fault(&case, round == *rounds && Some(place) == last)).await?;
        }
        Ok(!is_blocked)
    }

    /// Tries a fault until it hits its aim. Returns whether the next fault can be tried.
    async fn try_fault(&mut self, untried: &Case, is_last: bool) -> Result<bool, Trouble> {
        let Series { harness, options, write, probe, rules, restarts, .. } = *self;
        let began_ms = harness.env.recorder.now_ms();
        for attempt in 1..=ATTEMPTS {
            let load = Load::new(write, self.next_id, harness.env);
            let trial =
                Trial { harness, options, load: &load, probe, rules, restarts, fault: untried.fault, attempt, is_last };
            let mut tried = Tried::new(untried.clone());
            let previous = self.all.iter_mut().rfind(|earlier| earlier.fault_us.is_some());
            let outcome = Box::pin(trial.run(&mut tried, &mut self.services, previous)).await;
            self.next_id = load.next_id();
            tried.case.took_ms = Some(harness.env.recorder.now_ms() - began_ms);

            let can_go_on = outcome.is_ok();
            let case = tried.judged(options);
            match outcome {
                Ok(Aim::Hit) => {}
                Ok(Aim::Missed(why)) if attempt < ATTEMPTS && case.findings.is_empty() => {
                    harness.announce_next_attempt(&why);
                    self.all.push(Tried { is_repeated: true, ..tried });
                    continue;
                }
                Ok(Aim::Missed(why)) | Err(Trouble::NotThere(why) | Trouble::NoValue(why)) => {
                    tried.case.doubt = Some(why);
                }
                Err(trouble) => return Err(trouble),
            }
            harness.announce_case(&tried.judged(options).brief());
            self.all.push(tried);
            return Ok(can_go_on);
        }
        Ok(true)
    }

    /// Looks at the rows of all cases, at the rules and at the services once more. Returns how long ago the last fault was.
    async fn look_again(&mut self) -> Option<u64> {
        let env = self.harness.env;
        let last_fault_us = self.all.iter().filter_map(|tried| tried.fault_us).max()?;

        let own_rows = self.harness.final_rows().await;
        for tried in self.all.iter_mut().filter(|tried| tried.fault_us.is_some()) {
            let began_us = env.recorder.now_us();
            match stored::ids_in(tried.ids.clone(), self.options, env).await {
                Ok(Some(ids)) => tried.observed.rows.add_look(&tried.observed.requests, ids, began_us),
                Ok(None) => continue,
                Err(trouble) => {
                    tried.case.doubt.get_or_insert(trouble.into_text());
                    continue;
                }
            }
            if let Ok(own_rows) = &own_rows {
                tried.observed.lost_by_labrun = Some(tried.own_writes.compared_with(own_rows).lost.len() as u64);
            }
            let observation = stored::observation(&tried.ids, &tried.observed, self.options);
            tried.case.facts.push(self.harness.observed(began_us / 1000, observation));
        }

        let last = self.all.iter_mut().rfind(|tried| tried.fault_us.is_some())?;
        match self.rules.newly_broken().await {
            Ok(broken) => last.add_broken_rules(broken),
            Err(trouble) => last.case.doubt = Some(trouble.into_text()),
        }
        last.observed.downtimes.extend(self.restarts.take(USUAL_PATIENCE).await);
        last.add_endings(take_endings(&mut self.services, env).await);
        Some((env.recorder.now_us() - last_fault_us) / 1000)
    }

    pub fn into_result(self, watched_ms: Option<u64>) -> Application {
        let options = self.options;
        let mut limits = limits_of_claim(options, self.harness);
        let mut cases = Vec::new();
        for tried in &self.all {
            let case = tried.judged(options);
            // An attempt that has missed its aim is of no interest, unless something was found later.
            if tried.is_repeated && case.findings.is_empty() && case.accepted.is_empty() && case.doubt.is_none() {
                continue;
            }
            for note in &tried.outside_claim {
                let limit = text!("{}: {note}", case.fault.title());
                if !limits.contains(&limit) {
                    limits.push(limit);
                }
            }
            cases.push(case);
        }

        let given = [("write", options.write.is_some()), ("stored", options.stored.is_some())];

        Application {
            cases,
            max_outage_ms: options.targets.max_outage_ms,
            max_lost_writes: options.targets.max_lost_writes,
            left_out: ApplicationFault::ALL.into_iter().filter(|fault| !options.faults.contains(fault)).collect(),
            missing: given.iter().filter(|(_, is_given)| !is_given).map(|(name, _)| (*name).to_owned()).collect(),
            limits,
            watched_ms,
        }
    }
}
