//! When the user's callbacks run, and with which event and role.

use std::time::Duration;

use super::{Controller, Effect, Rules};
use crate::cluster::MemberRole;
use crate::decide::{self, ControlState, DataDir, JobKind, Process, StartAs, StopMode, View};

/// A stop has its own callback at its end, but it can wait for the archive long after another node has taken over.
const SLOW_STOP: Duration = Duration::from_secs(1);

/// An event that the user's callbacks are called for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallbackEvent {
    Start,
    Stop,
    Restart,
    Reload,
    RoleChange,
}

/// What was reported to the callbacks so far.
#[derive(Debug, Default)]
pub(super) struct Reported {
    /// A callback has run since the agent started, other than `on_reload`.
    any: bool,
    /// The role before the last start.
    role_before_start: MemberRole,
    /// The role that the user's scripts last heard of, or may have heard of from a former agent.
    role: Option<MemberRole>,
    /// The next change of the upstream is part of a change of the role that has been reported.
    covers_next_upstream: bool,
}

impl Reported {
    /// A primary that has ended while no agent ran has had no callback.
    pub(super) fn at_start(view: &View) -> Reported {
        let pg = &view.pg;
        let has_crashed = pg.control.as_ref().is_some_and(|it| it.state == ControlState::Unclean && !it.backup_label);
        let may_have_led = !pg.standby_signal && (has_crashed || matches!(pg.data, DataDir::Damaged { .. }));
        Reported { role: may_have_led.then_some(MemberRole::Primary), ..Reported::default() }
    }
}

impl<R: Rules> Controller<R> {
    /// Reports a role that no job has reported: the first one since the agent started, and any change whatever its cause.
    pub(super) fn callback_for_role(&mut self) {
        let (view, pg) = (&self.view, &self.view.pg);
        let cluster = view.dcs.cluster.as_ref();
        let stop = view.job.filter(|job| job.kind == JobKind::Stop);
        if pg.process == Process::Down || stop.is_some() {
            let may_reclaim =
                self.now < view.dcs.session_until && cluster.is_none_or(|it| view.held_by_earlier_session(it));
            let is_due = stop.is_none_or(|job| self.now.since(job.since) >= SLOW_STOP);
            if self.callbacks.role.is_some() && !decide::holds_lease(view, self.now) && !may_reclaim && is_due {
                self.callback_for_demotion();
            }
            return;
        }
        let settled = pg.server.is_some() && view.job.is_none();
        let bootstrapped = !matches!(pg.data, DataDir::Initialising { .. });
        let known = cluster.is_some_and(|cluster| cluster.leader.is_some() || !pg.is_primary());
        if !settled || !bootstrapped || !known {
            return;
        }
        let role = decide::role(view);
        // A second primary in a pause must not attract the clients.
        let is_certain = if pg.is_primary() { view.leads() } else { !view.facts.may_be_promoting };
        if !self.callbacks.any {
            self.callback(CallbackEvent::Start, role);
        } else if is_certain && self.callbacks.role != Some(role) {
            let upstream = pg.server.as_ref().and_then(|server| server.upstream.clone());
            self.callbacks.covers_next_upstream =
                role == MemberRole::StandbyLeader && upstream != decide::remote(&view.settings);
            self.callback(CallbackEvent::RoleChange, role);
        }
    }

    /// PostgreSQL is down or stopping, and this node no longer leads. It may not start again for a long time.
    pub(super) fn callback_for_demotion(&mut self) {
        if matches!(self.callbacks.role, None | Some(MemberRole::Primary | MemberRole::StandbyLeader)) {
            // The first start still gets `on_start`.
            let any = self.callbacks.any;
            self.callback(CallbackEvent::RoleChange, MemberRole::Demoted);
            self.callbacks.any = any;
        }
    }

    pub(super) fn callback_after_new_upstream(&mut self) {
        if !std::mem::take(&mut self.callbacks.covers_next_upstream) {
            self.callback(CallbackEvent::Reload, decide::role(&self.view));
        }
    }

    pub(super) fn note_role_before_start(&mut self) {
        self.callbacks.role_before_start = decide::role(&self.view);
    }

    pub(super) fn callback_after_start(&mut self, how: &StartAs) {
        if !self.callbacks.any {
            return;
        }
        let role = decide::role(&self.view);
        let before = self.callbacks.role_before_start;
        let standby = [MemberRole::Replica, MemberRole::StandbyLeader];
        let changed = matches!(before, MemberRole::Primary | MemberRole::Demoted)
            || (before != role && standby.contains(&before) && standby.contains(&role));
        match how {
            StartAs::Standby(_) if changed => self.callback(CallbackEvent::RoleChange, role),
            _ => self.callback(CallbackEvent::Start, role),
        }
    }

    /// Like Patroni, reports a primary as demoted if it was stopped cleanly and another node can take over.
    pub(super) fn callback_after_stop(&mut self, mode: StopMode) {
        let role = decide::role(&self.view);
        let handed_over = matches!(mode, StopMode::Fast { .. }) && role == MemberRole::Primary && {
            let others = self.view.dcs.cluster.iter().flat_map(|cluster| cluster.members.values());
            others.into_iter().any(|m| m.name != self.view.me.name && m.data.is_running() && m.data.may_lead())
        };
        self.callback(CallbackEvent::Stop, if handed_over { MemberRole::Demoted } else { role });
    }

    pub(super) fn callback(&mut self, event: CallbackEvent, role: MemberRole) {
        let hooks = &self.view.settings.hooks.callbacks;
        self.callbacks.any |= event != CallbackEvent::Reload;
        match event {
            CallbackEvent::Stop if hooks.contains_key("on_stop") => self.callbacks.role = Some(MemberRole::Demoted),
            CallbackEvent::Stop | CallbackEvent::Reload => {}
            CallbackEvent::Start | CallbackEvent::Restart | CallbackEvent::RoleChange => {
                self.callbacks.role = Some(role)
            }
        }
        if event == CallbackEvent::RoleChange && hooks.contains_key("on_role_change") {
            self.view.facts.role_callback_since = Some(self.now);
        }
        self.effects.push(Effect::Callback { event, role });
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{PID, controller};
    use super::super::{Event, Failure};
    use super::*;
    use crate::decide::testing::{NOW, lead_by, primary, replica};
    use crate::decide::{Chore, Job, Write};

    fn called(effects: Vec<Effect>) -> Vec<(CallbackEvent, MemberRole)> {
        let callback = |effect| if let Effect::Callback { event, role } = effect { Some((event, role)) } else { None };
        effects.into_iter().filter_map(callback).collect()
    }

    /// The callbacks of a start after the primary has crashed.
    fn after_a_crash(how: StartAs, result: Result<(), Failure>) -> Vec<(CallbackEvent, MemberRole)> {
        let (mut controller, job) = (controller(primary()), Job::Start(how));
        controller.effects_of(Event::PostmasterEnded(PID), NOW);
        controller.effects_of(Event::WatchdogArmed { job: job.clone(), armed: true }, NOW);
        called(controller.effects_of(Event::JobDone { id: 1, job, result, runs: false }, NOW))
    }

    #[test]
    fn a_crashed_primary_reports_the_role_in_which_it_returns() {
        assert_eq!(after_a_crash(StartAs::Standby(None), Ok(())), [(CallbackEvent::RoleChange, MemberRole::Replica)]);
        assert_eq!(after_a_crash(StartAs::Primary, Ok(())), [(CallbackEvent::Start, MemberRole::Primary)]);
    }

    #[test]
    fn a_primary_that_is_down_reports_once_that_it_has_given_up_or_lost_the_lease() {
        let endings: [fn(&mut Controller); 3] = [
            |controller| controller.begin(Write::ReleaseLeader.into()),
            |controller| lead_by(&mut controller.view, "pg2"),
            |controller| controller.view.dcs.session_until = NOW,
        ];
        for end in endings {
            let mut controller = controller(primary());
            controller.effects_of(Event::PostmasterEnded(PID), NOW);
            controller.callback_for_role();
            assert_eq!(called(controller.new_effects()), []);
            end(&mut controller);
            controller.callback_for_role();
            controller.callback_for_role();
            assert_eq!(called(controller.new_effects()), [(CallbackEvent::RoleChange, MemberRole::Demoted)]);
        }
    }

    #[test]
    fn a_slow_stop_does_not_delay_the_report_that_the_lease_is_lost() {
        let mut controller = controller(primary());
        controller.begin(Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into());
        lead_by(&mut controller.view, "pg2");
        controller.callback_for_role();
        assert_eq!(called(controller.new_effects()), []);
        controller.now = NOW + SLOW_STOP;
        controller.callback_for_role();
        assert_eq!(called(controller.new_effects()), [(CallbackEvent::RoleChange, MemberRole::Demoted)]);
    }

    #[test]
    fn a_standby_that_was_promoted_by_hand_reports_that_when_it_has_the_lease() {
        let mut controller = controller(replica());
        controller.view.learn_server(primary().pg.server.unwrap(), NOW);
        controller.callback_for_role();
        assert_eq!(called(controller.new_effects()), []);
        lead_by(&mut controller.view, "pg1");
        controller.callback_for_role();
        assert_eq!(called(controller.new_effects()), [(CallbackEvent::RoleChange, MemberRole::Primary)]);
    }

    #[test]
    fn a_new_standby_leader_reports_its_role_and_no_reload() {
        let mut controller = controller(replica());
        let remote = serde_json::json!({"standby_cluster": {"host": "remote", "port": 5432}});
        controller.view.settings = crate::config::Settings::new(&controller.config, remote.as_object().unwrap());
        lead_by(&mut controller.view, "pg1");
        controller.callback_for_role();
        assert_eq!(called(controller.new_effects()), [(CallbackEvent::RoleChange, MemberRole::StandbyLeader)]);
        let chore = Chore::Follow(decide::remote(&controller.view.settings));
        let done = || Event::ChoreDone { chore: chore.clone(), result: Ok(None) };
        assert_eq!(called(controller.effects_of(done(), NOW)), []);
        assert_eq!(called(controller.effects_of(done(), NOW)), [(CallbackEvent::Reload, MemberRole::StandbyLeader)]);
        lead_by(&mut controller.view, "pg2");
        controller.callback_for_role();
        assert_eq!(called(controller.new_effects()), [(CallbackEvent::RoleChange, MemberRole::Replica)]);
    }
}
