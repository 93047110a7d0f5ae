//! Events of the DCS.

use std::time::Duration;

use super::{Controller, Effect, Rules};
use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::decide::{self, FailedWrites, takeover};

/// The time between a failed read and the next one.
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// How many earlier sessions are remembered. The older ones have expired.
const FORMER_SESSIONS: usize = 50;

impl<R: Rules> Controller<R> {
    pub(super) fn connected(&mut self, session: i64, timeout: Duration) {
        tracing::info!(
            "connected to {}, session {session:#x}, timeout {} s",
            self.view.dcs.name,
            timeout.as_secs_f64()
        );
        self.is_disconnected = false;
        self.view.facts.identity.add_session(session);
        let key_until = self.view.key_until();
        let dcs = &mut self.view.dcs;
        // The previous session ends only after this one has taken over its keys, so that the lease is never free.
        self.former_session = dcs.session.replace(session);
        if let Some(former) = self.former_session {
            dcs.former_until = key_until;
            dcs.former_sessions.push(former);
            let many = dcs.former_sessions.len().saturating_sub(FORMER_SESSIONS);
            dcs.former_sessions.drain(..many);
        }
        dcs.session_timeout = timeout.as_millis() as u64;
        self.unreachable.clear();
        self.read_keys_now();
    }

    pub(super) fn disconnected(&mut self) {
        tracing::warn!("lost the connection to {}", self.view.dcs.name);
        self.view.dcs.reachable = false;
        self.is_disconnected = true;
    }

    pub(super) fn expired(&mut self) {
        tracing::warn!("the {} session has expired", self.view.dcs.name);
        (self.view.dcs.reachable, self.view.dcs.session) = (false, None);
        self.former_session = None;
    }

    pub(super) fn unreachable(&mut self, reason: String) {
        self.view.dcs.reachable = false;
        if self.unreachable != reason {
            tracing::warn!("{} is not accessible: {reason}", self.view.dcs.name);
            self.unreachable = reason;
        }
    }

    pub(super) fn read_keys_now(&mut self) {
        (self.need.snapshot, self.need.snapshot_at) = (true, self.now);
    }

    pub(super) fn keys(&mut self, mut cluster: Cluster, session_until: Moment) {
        (self.busy.snapshot, self.busy.has_written_sync) = (false, false);
        if !self.view.dcs.reachable {
            // Writes have failed because the store was unavailable. The lease may be waiting for them.
            self.view.facts.failed_writes = FailedWrites::default();
        }
        self.unreachable.clear();
        // If a key has changed during the read, `snapshot_at` was set again, and the keys must be read once more.
        self.need.snapshot = self.need.snapshot && self.need.snapshot_at <= self.now;
        // A late answer to a former session, which had another timeout, says nothing about this one.
        let longest = Duration::from_millis(self.view.dcs.session_timeout);
        self.view.dcs.session_until = session_until.min(self.now + longest);
        self.members = cluster.members.keys().cloned().collect();
        // A primary that was adopted, ran during a pause or is being bootstrapped needs time to acquire a lease.
        let is_new_primary = self.view.dcs.cluster.is_none() || self.view.pg.data.is_new();
        let was_paused = self.view.settings.pause;
        // Even a session of this very node may belong to an agent that still runs.
        if let Some(member) = cluster.members.get(&self.view.me.name).filter(|_| self.view.dcs.cluster.is_none()) {
            self.check_for_duplicate(member.data.api_url.clone());
        }
        let damage = self.rules.learn_config(&mut self.view, &mut cluster);
        self.apply_dynamic_config(&cluster);
        self.save_dynamic_config();
        let loss = self.rules.learn_loss(&mut self.view, &mut cluster, self.now);
        for warning in [loss, damage].into_iter().flatten() {
            tracing::warn!("{}: {warning}", self.view.dcs.name);
        }
        self.apply_topology(&cluster);
        self.end_former_session(&cluster);
        // After some changes, such as a new leader, PostgreSQL must be observed, too.
        self.need.observation |= self.view.learn_cluster(cluster, self.now);
        self.check_identity(loss.is_some());
        // Our own new cluster may be known now. The next inspection of the directory may be far away.
        let data = std::mem::take(&mut self.view.pg.data);
        self.view.pg.data = self.finish_bootstrap(data);
        self.view.dcs.reachable = self.is_connected();
        if self.view.leads() || is_new_primary {
            self.view.dcs.last_lease_until = self.view.key_until();
        } else if was_paused {
            // The others hold an election as soon as the pause ends, so there is time for one write and no more.
            let settings = &self.view.settings;
            let one_write_until = self.now + settings.retry_timeout + decide::margin(settings.ttl);
            self.view.dcs.last_lease_until = self.view.key_until().min(one_write_until);
        }
        if self.view.leads() && !self.view.leads_in_former_session() {
            // The members' promises of the failsafe mode are no longer needed.
            self.view.dcs.failsafe_until = Moment::default();
            self.view.facts.failsafe_refusals = 0;
            self.view.facts.lease_confirmed = Some(self.now);
            self.lease_extended();
        }
    }

    /// Ends the previous session once it owns none of our keys any more.
    fn end_former_session(&mut self, cluster: &Cluster) {
        let Some(former) = self.former_session else { return };
        let member = cluster.members.get(&self.view.me.name).is_some_and(|member| member.session == former);
        if !member && cluster.leader.as_ref().is_none_or(|leader| leader.session != former) {
            self.former_session = None;
            self.effects.push(Effect::EndFormerSession);
        }
    }

    pub(super) fn keys_not_read(&mut self, reason: &str) {
        self.busy.snapshot = false;
        self.view.dcs.reachable = false;
        // The store may be electing a new leader because it has lost the same machine.
        let pause = if takeover::is_leader_late(&self.view, self.now) { RETRY_AFTER / 5 } else { RETRY_AFTER };
        (self.need.snapshot, self.need.snapshot_at) = (false, self.now + pause);
        if self.is_connected() && self.unreachable != reason {
            tracing::warn!("cannot read the keys: {reason}");
            self.unreachable = reason.to_owned();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{after, controller, keys};
    use super::super::{Effect, Event};
    use crate::decide::Write;
    use crate::decide::failsafe::Answers;
    use crate::decide::testing::{NOW, primary, replica};

    #[test]
    fn in_failsafe_mode_a_leader_decides_during_further_reads_of_a_silent_store() {
        for failsafe_mode in [true, false] {
            let mut controller = controller(primary());
            controller.view.settings.failsafe_mode = failsafe_mode;
            controller.effects_of(Event::KeysNotRead("no answer".into()), NOW);
            controller.read_keys_now();
            controller.busy.snapshot = true;
            assert_eq!(controller.is_settled(), failsafe_mode);
        }
    }

    #[test]
    fn a_session_without_the_leader_key_does_not_extend_the_time_of_a_primary() {
        let mut controller = controller(primary());
        let mut cluster = controller.cluster();
        controller.effects_of(keys(cluster.clone()), after(5000));
        let with_the_key = crate::decide::permit(&controller.view);
        cluster.leader = None;
        controller.effects_of(keys(cluster), after(25_000));
        assert_eq!(crate::decide::permit(&controller.view), with_the_key);
        assert!(crate::decide::guard(&controller.view, after(33_000)).is_none());
        assert!(crate::decide::guard(&controller.view, after(34_000)).is_some());
    }

    #[test]
    fn after_a_pause_a_primary_without_the_lease_has_time_for_one_write() {
        let mut controller = controller(primary());
        controller.view.settings.pause = true;
        let mut cluster = controller.cluster();
        cluster.leader = None;
        controller.effects_of(keys(cluster), NOW);

        let settings = &controller.view.settings;
        let expected = NOW + settings.retry_timeout + crate::decide::margin(settings.ttl);
        assert!(expected < controller.view.dcs.session_until);
        assert_eq!(controller.view.dcs.last_lease_until, expected);
    }

    #[test]
    fn promises_that_were_asked_for_before_the_store_returned_do_not_count() {
        let mut controller = controller(primary());
        controller.effects_of(keys(controller.cluster()), after(1000));

        let agreed = |asked| Answers { asked, result: Ok(Default::default()) };
        assert!(!controller.view.learn_failsafe(agreed(NOW), after(2000)));
        assert!(controller.view.learn_failsafe(agreed(after(1500)), after(2000)));
    }

    #[test]
    fn keys_that_change_while_they_are_read_are_read_again_before_the_next_decision() {
        let mut controller = controller(replica());
        let cluster = controller.cluster();
        controller.effects_of(Event::KeysChanged, NOW);
        assert!(matches!(controller.effects_of_step(NOW)[..], [Effect::ReadKeys { leads: false, .. }]));
        controller.effects_of(Event::KeysChanged, after(1));
        let mut leaderless = cluster.clone();
        leaderless.leader = None;
        controller.effects_of(keys(leaderless), after(2));
        let effects = controller.effects_of_step(after(2));
        assert!(matches!(effects[..], [Effect::ReadKeys { .. }, Effect::Observe { .. }]), "{effects:?}");
    }

    #[test]
    fn keys_that_cannot_be_read_at_the_start_are_read_again_after_a_pause_and_the_name_is_checked_then() {
        let mut controller = controller(replica());
        let mut cluster = controller.view.dcs.cluster.take().unwrap();
        cluster.members["pg1"].session = 99;
        let reads = |effects: Vec<Effect>| effects.iter().any(|effect| matches!(effect, Effect::ReadKeys { .. }));
        assert_eq!(controller.effects_of(Event::KeysNotRead("no answer".into()), NOW), []);
        assert!(!reads(controller.effects_of_step(after(499))) && reads(controller.effects_of_step(after(500))));
        let effects = controller.effects_of(keys(cluster), after(501));
        assert!(matches!(effects[..], [Effect::CheckForDuplicate { .. }]) && controller.exit().is_none());
    }

    #[test]
    fn a_new_position_of_another_member_causes_no_write_and_no_query() {
        let mut controller = controller(replica());
        let mut cluster = controller.cluster();
        cluster.members["pg2"].data.xlog_location = Some(crate::cluster::Lsn(1 << 40));
        assert_eq!(controller.effects_of(keys(cluster), NOW), []);
        assert_eq!(controller.effects_of_step(NOW), []);
    }

    #[test]
    fn the_previous_session_is_ended_when_it_owns_none_of_our_keys() {
        let mut controller = controller(primary());
        let former = controller.view.dcs.session.unwrap();
        controller.effects_of(Event::Connected { session: 7, timeout: std::time::Duration::from_secs(20) }, NOW);
        assert!(matches!(controller.effects_of_step(NOW)[..], [Effect::ReadKeys { .. }]));
        let mut cluster = controller.cluster();
        let effects = controller.effects_of(keys(cluster.clone()), NOW);
        assert!(!effects.contains(&Effect::EndFormerSession));
        // The leader's key is taken over, then the member's.
        let effects = controller.effects_of_step(NOW);
        let reclaims = |effect: &Effect| match effect {
            Effect::Write { writes, .. } => writes.iter().any(|write| matches!(write, Write::ReclaimLeader { .. })),
            _ => false,
        };
        assert!(effects.iter().any(reclaims), "{effects:?}");
        cluster.leader.as_mut().unwrap().session = 7;
        assert!(!controller.effects_of(keys(cluster.clone()), NOW).contains(&Effect::EndFormerSession));
        assert_eq!(cluster.members["pg1"].session, former);
        cluster.members["pg1"].session = 7;
        assert!(controller.effects_of(keys(cluster), NOW).contains(&Effect::EndFormerSession));
    }

    #[test]
    fn the_lease_lasts_no_longer_than_the_shorter_of_two_sessions_until_the_new_one_owns_the_key() {
        let mut controller = controller(primary());
        let (cluster, seconds) = (controller.cluster(), std::time::Duration::from_secs);
        let until = controller.view.key_until();
        controller.effects_of(Event::Disconnected, NOW);
        controller.effects_of(Event::Connected { session: 7, timeout: seconds(4) }, NOW);
        assert!(controller.view.leads() && controller.view.key_until() == until);
        // This may be a late answer to the former session.
        controller.effects_of(keys(cluster.clone()), after(1));
        assert_eq!(controller.view.key_until(), after(4001));
        controller.effects_of(Event::Connected { session: 8, timeout: seconds(90) }, after(2));
        controller.effects_of(keys(cluster.clone()), after(3));
        assert_eq!(controller.view.key_until(), after(4001));
        let mut taken = cluster;
        taken.leader.as_mut().unwrap().session = 8;
        controller.effects_of(keys(taken), after(4));
        assert_eq!(controller.view.key_until(), after(60_000));
    }
}
