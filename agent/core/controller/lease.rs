//! The length of the lease, and orders for the guard process and the watchdog, which stop PostgreSQL in time when the agent
//! cannot.

use std::time::Duration;

use super::Times;
use super::{Controller, Effect, Rules};
use crate::clock::Moment;
use crate::decide::{self, Watchdog, takeover};

/// What to do with the watchdog.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WatchdogUse {
    Disarm,
    Arm,
    /// Do not change it.
    Leave,
}

impl<R: Rules> Controller<R> {
    /// The lease that this node asks the store for.
    pub fn wanted_lease(&self) -> Duration {
        let settings = &self.view.settings;
        // A watchdog resets the machine `safety_margin` before the end of `ttl`, as with Patroni. A shorter lease would
        // take that margin away, and a shorter timeout would reset the machine during a short outage of the store.
        if self.view.watchdog.is_present {
            return settings.ttl;
        }
        self.config.dcs.shortest_lease(settings.ttl, settings.loop_wait)
    }

    /// Called when the wanted lease may have changed. Another length needs a new session, which takes the keys over.
    pub(super) fn ask_for_lease(&mut self) {
        let lease = self.wanted_lease();
        self.view.dcs.lease_shortened_by = self.view.settings.ttl.saturating_sub(lease);
        self.effects.push(Effect::SetLease(lease));
    }

    /// Tells the guard until when PostgreSQL may be writable. This comes before any job that makes it writable.
    pub(super) fn update_guard(&mut self) {
        let permit = self.rules.permit(&self.view);
        self.effects.push(Effect::Guard { permit, postmaster: self.postmaster });
        if self.former_guards && decide::knows_lease_end(&self.view) {
            self.former_guards = false;
            self.effects.push(Effect::EndFormerGuards);
        }
        self.follow_limit_with_watchdog();
    }

    /// The lease was extended, so the watchdog gets a keepalive, unless it follows the limit of an early takeover.
    pub(super) fn lease_extended(&mut self) {
        if self.early_timeout().is_none() {
            self.is_watchdog_short = false;
            self.effects.push(Effect::KeepWatchdogAlive(self.watchdog_times()));
        }
    }

    /// The watchdog's timeout while it has to reset the machine before a standby takes over.
    fn early_timeout(&self) -> Option<Duration> {
        let applies = takeover::last_keepalive(&self.view).is_some() && decide::may_take_writes(&self.view);
        takeover::watchdog_timeout(&self.view).filter(|_| applies)
    }

    /// When the watchdog needs a step. Requests to the standbys can be almost as far apart as its timeout.
    pub(super) fn next_keepalive(&self) -> Option<Moment> {
        let (timeout, (last, _)) = self.early_timeout().zip(takeover::last_keepalive(&self.view))?;
        (last > self.now).then(|| last.min(self.now + timeout * 3 / 8))
    }

    /// Sends a keepalive only if the reset would still come in time.
    fn follow_limit_with_watchdog(&mut self) {
        let (view, now) = (&self.view, self.now);
        let Some((timeout, (_, latest))) = self.early_timeout().zip(takeover::last_keepalive(view)) else {
            if self.is_watchdog_short && (decide::holds_lease(view, now) || !decide::may_take_writes(view)) {
                self.lease_extended();
            }
            return;
        };
        if now <= latest && decide::holds_lease(view, now + timeout) {
            self.is_watchdog_short = true;
            self.effects.push(Effect::KeepWatchdogAlive(Times { early: Some(timeout), ..self.watchdog_times() }));
        }
    }

    /// The watchdog is armed only while this node leads. The driver asks for this before each step.
    pub fn watchdog_use(&self, now: Moment) -> WatchdogUse {
        let primary = self.view.pg.is_primary();
        let leads = self.view.leads() || self.view.dcs.failsafe_until > now;
        // While a crashed primary restarts, it keeps the lease and the watchdog.
        let wanted = leads && !self.view.settings.pause && (self.is_up() || (primary && !self.view.stopping));
        // Without the lease, sessions can commit until they have ended. A clean stop has had time to end them.
        let stops_cleanly = matches!(self.view.facts.stop_mode, Some(decide::StopMode::Fast { .. }));
        match wanted {
            false if decide::may_take_writes(&self.view) && !stops_cleanly && !self.view.settings.pause => {
                WatchdogUse::Leave
            }
            false => WatchdogUse::Disarm,
            true if primary && self.is_up() && self.view.job.is_none() => WatchdogUse::Arm,
            true => WatchdogUse::Leave,
        }
    }

    /// Records the state of the watchdog after the driver has done this.
    pub fn learn_watchdog(&mut self, watchdog: Watchdog) {
        let was_present = self.view.watchdog.is_present;
        self.view.watchdog = watchdog;
        if watchdog.is_present != was_present {
            self.ask_for_lease();
        }
    }

    /// The times that determine the watchdog's timeout.
    pub fn watchdog_times(&self) -> Times {
        let settings = &self.view.settings;
        let negotiated = Duration::from_millis(self.view.dcs.session_timeout);
        let lease = if negotiated.is_zero() { settings.ttl } else { settings.ttl.min(negotiated) };
        Times { ttl: settings.ttl, lease, loop_wait: settings.loop_wait, early: None }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::super::Event;
    use super::super::testing::controller;
    use super::*;
    use crate::config::{Config, Dcs, Etcd};
    use crate::decide::testing::{NOW, primary};

    #[test]
    fn on_etcd_the_lease_is_shorter_without_a_watchdog_and_the_hang_timeout_is_not() {
        let mut controller = controller(primary());
        let on_etcd = Config { dcs: Dcs::Etcd(Etcd::default()), ..Config::clone(&controller.config) };
        let effects = controller.effects_of(Event::Configured(Arc::new(on_etcd)), NOW);
        assert!(effects.contains(&Effect::SetLease(Duration::from_secs(24))), "{effects:?}");
        controller.handle(Event::Connected { session: 2, timeout: Duration::from_secs(24) }, NOW);
        assert_eq!(decide::patience(&controller.view), Duration::from_millis(22_500));
        drop(controller.new_effects());

        let present = Watchdog { is_present: true, ..Watchdog::default() };
        controller.learn_watchdog(present);
        assert_eq!(controller.new_effects(), [Effect::SetLease(Duration::from_secs(30))]);
        controller.learn_watchdog(present);
        assert_eq!(controller.new_effects(), []);
    }
}
