//! The rules that the controller follows.

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::decide::takeover::{self, Call, Limit, Readiness};
use crate::decide::{self, Decision, Permit, View, Write};

/// The rules. There is one set of them; the simulator weakens one rule at a time to check that its invariants detect
/// it.
pub trait Rules {
    fn decide(&mut self, view: &View, now: Moment) -> Decision;
    fn guard(&mut self, view: &View, now: Moment) -> Option<Decision>;
    fn permit(&mut self, view: &View) -> Permit;
    /// The limit by which the leader binds itself now: [`takeover::new_limit`].
    fn new_limit(&self, view: &View, now: Moment) -> Option<Limit> {
        takeover::new_limit(view, now)
    }
    /// Records a standby's answer: [`takeover::learn_answer`].
    fn learn_answer(&self, view: &mut View, call: &Call, asked: Moment, answer: Option<Readiness>, now: Moment) {
        takeover::learn_answer(view, call, asked, answer, now);
    }
    /// Whether work in PostgreSQL must wait, if it may be repeated at `allowed_at`.
    fn must_wait(&self, allowed_at: Moment, now: Moment) -> bool {
        now < allowed_at
    }
    /// The write that frees the leader from its takeover group: [`takeover::release`].
    fn release(&self, view: &View, now: Moment) -> Option<Write> {
        takeover::release(view, now)
    }
    /// Adopts the config key of a new snapshot: [`View::learn_config`].
    fn learn_config(&self, view: &mut View, cluster: &mut Cluster) -> Option<&'static str> {
        view.learn_config(cluster)
    }
    /// Records a write that has failed: [`View::learn_write_failed`].
    fn learn_write_failed(&self, view: &mut View, write: &Write, now: Moment) -> bool {
        view.learn_write_failed(write, now)
    }
    /// Compares a new snapshot with the last one: [`View::learn_loss`].
    fn learn_loss(&mut self, view: &mut View, cluster: &mut Cluster, now: Moment) -> Option<&'static str> {
        view.learn_loss(cluster, now)
    }
}

/// The rules in [`decide`], unchanged.
#[derive(Debug, Clone, Copy, Default)]
pub struct InForce;

impl Rules for InForce {
    fn decide(&mut self, view: &View, now: Moment) -> Decision {
        decide::decide(view, now)
    }

    fn guard(&mut self, view: &View, now: Moment) -> Option<Decision> {
        decide::guard(view, now)
    }

    fn permit(&mut self, view: &View) -> Permit {
        decide::permit(view)
    }
}
