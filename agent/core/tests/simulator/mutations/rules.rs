//! The rules that a simulated agent follows.

use std::time::Duration;

use labrun_agent_core::clock::Moment;
use labrun_agent_core::cluster::Cluster;
use labrun_agent_core::controller::Rules;
use labrun_agent_core::decide::takeover::{self, Call, Limit, Readiness};
use labrun_agent_core::decide::{self, Decision, Permit, View, Write};

use super::Mutation;

/// The agent's rules with the schedule's mutation, if it has one. Remembers the last decision.
pub struct SimulatedRules {
    mutation: Option<Mutation>,
    /// The trace is on.
    traced: bool,
    pub last: Option<Decision>,
    /// The status of an agent that decides again and again without waiting.
    pub endless_status: Option<String>,
    /// The time of the last decision, and the number of decisions in that millisecond.
    decisions: (Moment, u32),
    /// The highest version of the sync key by which the agent was bound to its successor.
    highest_bound: i64,
}

/// More decisions than this in one millisecond mean that the agent does not wait any more.
const MAX_DECISIONS: u32 = 40;

impl SimulatedRules {
    pub fn new(mutation: Option<Mutation>, traced: bool) -> SimulatedRules {
        SimulatedRules {
            mutation,
            traced,
            last: None,
            endless_status: None,
            decisions: (Moment(0), 0),
            highest_bound: -1,
        }
    }
}

impl Rules for SimulatedRules {
    fn decide(&mut self, view: &View, now: Moment) -> Decision {
        let decision = match self.mutation {
            None => decide::decide(view, now),
            Some(mutation) => {
                let seen = mutation.change_view(view);
                let mut decision = decide::decide(&seen, now);
                mutation.change_actions(&seen, &mut decision.actions);
                mutation.change_site_actions(&seen, &mut decision.actions);
                mutation.change_takeover_actions(&mut decision.actions);
                decision
            }
        };
        self.decisions = if self.decisions.0 == now { (now, self.decisions.1 + 1) } else { (now, 1) };
        if self.decisions.1 > MAX_DECISIONS {
            self.endless_status = Some(decision.status.clone());
        }
        self.last = self.traced.then(|| decision.clone());
        decision
    }

    fn guard(&mut self, view: &View, now: Moment) -> Option<Decision> {
        let decision = match self.mutation {
            None => decide::guard(view, now),
            Some(mutation) => decide::guard(&mutation.change_view(view), now),
        };
        self.last = decision.as_ref().filter(|_| self.traced).cloned();
        decision
    }

    fn permit(&mut self, view: &View) -> Permit {
        match self.mutation {
            None => decide::permit(view),
            Some(Mutation::GuardStandsAside) => Permit::Aside,
            Some(mutation) => decide::permit(&mutation.change_view(view)),
        }
    }

    fn must_wait(&self, allowed_at: Moment, now: Moment) -> bool {
        now < allowed_at && self.mutation != Some(Mutation::RepeatsWorkAtOnce)
    }

    fn release(&self, view: &View, now: Moment) -> Option<Write> {
        if self.mutation != Some(Mutation::WritesAnOldSyncKey) || view.dcs.reachable {
            return takeover::release(view, now);
        }
        let mut seen = view.clone();
        seen.dcs.reachable = true;
        takeover::release(&seen, now)
    }

    fn learn_loss(&mut self, view: &mut View, cluster: &mut Cluster, now: Moment) -> Option<&'static str> {
        match self.mutation {
            None => view.learn_loss(cluster, now),
            Some(mutation) => mutation.learn_loss(view, cluster, now, &mut self.highest_bound),
        }
    }

    fn learn_config(&self, view: &mut View, cluster: &mut Cluster) -> Option<&'static str> {
        match self.mutation {
            Some(Mutation::AdoptsTheConfigOfAnotherCluster) => view.facts.config.learn(&mut cluster.config),
            Some(Mutation::TakesOverWithoutTheSetting) => {
                view.settings.takeover_after = Some(Duration::from_millis(1500));
                view.learn_config(cluster)
            }
            _ => view.learn_config(cluster),
        }
    }

    fn learn_write_failed(&self, view: &mut View, write: &Write, now: Moment) -> bool {
        match self.mutation {
            Some(Mutation::ConfirmsARestoredSyncKey) => {
                view.facts.failed_writes.note(write, now, view.settings.loop_wait)
            }
            _ => view.learn_write_failed(write, now),
        }
    }

    fn new_limit(&self, view: &View, now: Moment) -> Option<Limit> {
        match self.mutation {
            Some(Mutation::NeverRests) => takeover::new_limit(&Mutation::NeverRests.change_view(view), now),
            _ => takeover::new_limit(view, now),
        }
    }

    fn learn_answer(&self, view: &mut View, call: &Call, asked: Moment, answer: Option<Readiness>, now: Moment) {
        match self.mutation {
            None => takeover::learn_answer(view, call, asked, answer, now),
            Some(mutation) => mutation.learn_answer(view, call, asked, answer, now),
        }
    }
}
