//! Learns from a new snapshot of the keys, and from PostgreSQL's answers and jobs.

use crate::clock::Moment;
use crate::cluster::{Cluster, MemberRole, slot_name};
use crate::decide::actions::decision::{Job, StartAs, Write};
use crate::decide::learn::{archive, senders};
use crate::decide::verdicts::{members, rewind, self_report};
use crate::decide::view::takeover::Versions;
use crate::decide::view::{
    Checkpointer, ControlState, FailedPromotions, JobFailure, JobKind, JobView, Preparation, Process, Role, Server,
    StopMode, View,
};

impl View {
    /// Processes a new snapshot of the cluster. Returns true if PostgreSQL has to be queried too: its state has
    /// probably changed if the leader has changed, or if a member has started to run or to stream.
    pub fn learn_cluster(&mut self, cluster: Cluster, now: Moment) -> bool {
        let is_bootstrap = cluster.initialize.as_ref().is_some_and(|key| key.value.is_empty());
        self.facts.member_with_data = is_bootstrap.then(|| members::member_with_data(self, &cluster)).flatten();
        let facts = &mut self.facts;
        let before = self.dcs.cluster.as_ref();
        for member in cluster.members.values().filter(|member| !member.data.tag("nostream")) {
            facts.members_seen.insert(slot_name(&member.name), now);
        }
        let retained = cluster.status.iter().flat_map(|status| status.value.retain_slots.iter().flatten());
        for slot in retained {
            facts.members_seen.entry(slot.clone()).or_insert(now);
        }
        let idle = is_bootstrap && cluster.leader.is_none() && !members::others_may_bootstrap(&cluster, &self.me.name);
        facts.bootstrap_idle_since = idle.then(|| facts.bootstrap_idle_since.unwrap_or(now));
        if before.is_none_or(|before| leader_state(before) != leader_state(&cluster)) {
            facts.leader_changed = now;
            // The leader was promoted again, or the remote cluster has failed over, although our leader key has not changed.
            // The comparison must not become valid again when that leader stops, and publishes no timeline.
            let timeline = |keys: &Cluster| keys.leader_member().and_then(|leader| leader.data.timeline);
            let with_same_leader = before.filter(|before| before.leader == cluster.leader);
            let published = timeline(&cluster).max(with_same_leader.and_then(timeline));
            let is_remote = self.settings.standby_cluster.is_some();
            let created = cluster.leader.as_ref().map(|key| key.created);
            facts
                .leader_timeline
                .take_if(|known| (is_remote || created == Some(known.created)) && published > Some(known.timeline));
        }
        if before.is_none_or(|before| before.failover != cluster.failover) {
            facts.failover_changed = now;
            // A new request during the stop does not make up for what the consumers have missed.
            let is_stopped = self.job.is_some_and(|job| job.kind == JobKind::Stop) || facts.handed_over;
            let is_repeated =
                is_stopped && cluster.failover().is_some_and(|it| it.leader.is_some() && it.scheduled_at.is_none());
            if !matches!(facts.preparation, Preparation::Refused(_)) || (cluster.failover().is_some() && !is_repeated) {
                facts.preparation = Preparation::NotBegun;
            }
        }
        if self.settings.member_slots_ttl.is_zero() {
            facts.retention_off = Some(now);
        }
        if self.settings.pause {
            facts.paused = Some(now);
        }
        let newly_leaderless = cluster.leader.is_none() && facts.leaderless_since.is_none();
        if let Some(leader) = &cluster.leader {
            let url = cluster.leader_member().map(|member| member.data.api_url.clone());
            if url.is_some() || facts.last_leader.as_ref() != Some(&leader.name) {
                facts.last_leader_url = url;
            }
            facts.last_leader = Some(leader.name.clone());
            facts.leaders_seen.insert(leader.name.clone());
            facts.returned_members.clear();
        } else if let Some(before) = before {
            for member in cluster.members.values().filter(|member| member.data.is_running()) {
                if before.members.get(&member.name).is_none_or(|known| !known.data.is_running()) {
                    facts.returned_members.entry(member.name.clone()).or_insert(now);
                }
            }
        }
        facts.leaderless_since = cluster.leader.is_none().then(|| facts.leaderless_since.unwrap_or(now));
        let changed = before.is_some_and(|b| member_states(b) != member_states(&cluster) || b.leader != cluster.leader);
        self.dcs.cluster = Some(cluster);
        archive::update(self);
        newly_leaderless || changed
    }

    /// A write has been sent. It may take effect even if there is no answer.
    pub fn learn_write_begins(&mut self, write: &Write) {
        if matches!(write, Write::AcquireLeader { .. } | Write::TakeOver { .. }) {
            archive::lease_requested(self);
        }
        match write {
            Write::Failsafe { members, version } => self.facts.failsafe_sent = Some((members.clone(), *version)),
            Write::Sync { version, .. } => self.facts.unconfirmed_sync = self.facts.unconfirmed_sync.max(*version),
            Write::TakeOver { sync, config, .. } => {
                self.facts.takeover_begun = Some(Versions { sync: *sync, config: *config })
            }
            _ => {}
        }
    }

    /// A write has succeeded. `created` is the transaction that created the initialize key.
    pub fn learn_written(&mut self, write: &Write, created: Option<i64>, now: Moment) {
        let facts = &mut self.facts;
        match write {
            Write::Member(_) => facts.member_written = now,
            Write::Status { .. } => facts.status_written = now,
            Write::Sync { .. } | Write::RecreateSync { .. } => facts.unconfirmed_sync = None,
            Write::CreateInitialize => facts.initialize_created = created,
            // Another promotion may be attempted, and the retention of slots of absent members starts again.
            Write::AcquireLeader { .. } | Write::TakeOver { .. } => {
                facts.took_over = matches!(write, Write::TakeOver { .. });
                // The former leader has stopped, and no longer relies on it. The keys may already name this node instead.
                if facts.took_over
                    && let Some(former) = &facts.takeover_promise
                {
                    facts.failsafe_promise.take_if(|promise| promise.leader.name == former.request.leader);
                }
                facts.failure.take_if(|failure| failure.kind == JobKind::Promote);
                let status = self.dcs.cluster.as_ref().and_then(|cluster| cluster.status.as_ref());
                for slot in status.iter().flat_map(|status| status.value.retain_slots.iter().flatten()) {
                    facts.members_seen.insert(slot.clone(), now);
                }
            }
            Write::ReclaimLeader { .. } => {
                let standby = self.pg.process == Process::Up && !self.pg.is_primary();
                facts.may_be_promoting = standby && self.settings.standby_cluster.is_none();
            }
            _ => {}
        }
    }

    /// PostgreSQL has answered the query that was sent at `asked`.
    pub fn learn_server(&mut self, mut server: Server, asked: Moment) {
        let pg = &mut self.pg;
        if let Some(before) = pg.server.as_ref().filter(|before| before.in_recovery && server.in_recovery) {
            // While it is not streaming, PostgreSQL may only know the timeline of the last flushed block.
            if !server.has_missed_switch {
                server.timeline = server.timeline.max(before.timeline);
            }
            // The former upstream may have sent another timeline with the leader's number after the comparison.
            if server.timeline > before.timeline {
                self.facts.leader_timeline.take_if(|known| known.shared && known.timeline == server.timeline);
            }
            // WAL that arrives later is received, or replayed as it arrives.
            // After the crash of a backend, a new startup process begins again at the last restartpoint.
            server.has_read_all |= before.has_read_all && server.startup == before.startup;
            if server.position() > before.position() {
                self.facts.wal_advanced = Some(asked);
            }
        }
        pg.silent_since = None;
        let flushed = pg.server.as_ref().filter(|server| !server.in_recovery).map(|server| server.written);
        let stuck = server.wal_awaited && flushed == Some(server.written);
        pg.wal_stuck_since = stuck.then(|| pg.wal_stuck_since.unwrap_or(pg.observed));
        pg.role = if server.in_recovery { Role::Replica } else { Role::Primary };
        self.facts.adopted = None;
        // Somebody else has started it. The old failure would make the next crash a failover.
        if self.job.is_none() {
            self.facts.failure.take_if(|failure| matches!(failure.kind, JobKind::StartPrimary | JobKind::StartStandby));
        }
        self.facts.data.learn_server(pg.server.as_ref(), &server);
        self.facts.was_found_as_primary &= server.in_recovery && !server.is_streaming();
        self.facts.may_be_promoting &= server.in_recovery;
        if !server.in_recovery || server.is_streaming() {
            self.facts.failed_promotions = FailedPromotions::default();
        }
        self.facts.sync_override.take_if(|known| known.in_force != server.sync_names);
        if server.sync_names.is_empty() {
            self.facts.checkpointer = Checkpointer::Unknown;
        }
        pg.observed = asked;
        senders::learn_senders(self, &server, asked);
        self.pg.server = Some(server);
        archive::update(self);
    }

    /// PostgreSQL has not answered the query that was sent at `asked` in time.
    pub fn learn_silence(&mut self, asked: Moment) {
        self.pg.silent_since.get_or_insert(asked);
    }

    pub fn learn_postmaster_started(&mut self) {
        self.facts.adopted = self.pg.control.take().filter(|_| self.job.is_none());
        (self.pg.process, self.pg.server) = (Process::Up, None);
        (self.pg.silent_since, self.pg.wal_stuck_since) = (None, None);
        self.facts.may_be_promoting = false;
        self.pg.crashed_while_starting = false;
    }

    /// The postmaster has ended; without having been asked to, unless a job is under way that may stop it.
    pub fn learn_postmaster_ended(&mut self, now: Moment) {
        if self.job.is_none_or(|job| !job.kind.may_stop_postgres()) {
            self.pg.crashed = true;
            self.pg.crashed_while_starting = self.pg.role == Role::Replica && self.pg.server.is_none();
            self.facts.crashes.note(now);
        }
        self.facts.postgres_ended = now;
        self.learn_down();
    }

    pub fn learn_down(&mut self) {
        (self.pg.process, self.pg.server) = (Process::Down, None);
        (self.pg.silent_since, self.pg.wal_stuck_since) = (None, None);
        (self.facts.sync_setting, self.facts.sync_override, self.facts.may_be_promoting) = (None, None, false);
        self.facts.checkpointer = Checkpointer::Unknown;
    }

    /// A job begins and replaces the current one, if there is one.
    pub fn learn_job_begins(&mut self, job: &Job, now: Moment) {
        self.facts.data.learn_job_begins(job.kind());
        if job.kind() == JobKind::Stop {
            self.facts.stopped_for = rewind::divergence(self).or(self.facts.stopped_for);
        }
        // After a stop that was not clean, the control file can be far behind the replay. It has not refuted the divergence.
        let is_unclean = self.pg.control.as_ref().is_some_and(|it| it.state == ControlState::InArchiveRecovery);
        if job.kind() == JobKind::StartStandby && is_unclean {
            self.facts.stopped_for = None;
        }
        // A start that was aborted because it took too long counts as failed.
        let started = |kind| kind == JobKind::StartPrimary || (kind == JobKind::Restart && self.pg.is_primary());
        let recovers = self.pg.recovering_since.is_some() && self.pg.is_primary() && job.kind() == JobKind::Stop;
        if self.job.map_or(recovers, |job| started(job.kind)) {
            self.learn_failure(JobKind::StartPrimary, "it was aborted".into(), now);
        }
        if rewind::waits_for_former_timeline(self) {
            // The same comparison must not stop the next start, too.
            self.facts.leader_timeline = None;
        }
        let is_requested = self.dcs.cluster.as_ref().is_some_and(|cluster| cluster.failover().is_some());
        if job.kind() == JobKind::Stop && self.job.is_none() && !is_requested {
            self.facts.preparation = Preparation::NotBegun;
        }
        // PostgreSQL continues the promotion until the stop that replaces the job.
        self.facts.may_be_promoting |= self.job.is_some_and(|job| job.kind == JobKind::Promote);
        match job {
            Job::Stop { mode } => self.facts.stop_mode = Some(*mode),
            Job::Start(_) | Job::Restart(_) | Job::Bootstrap { .. } => self.pg.crashed = false,
            _ => {}
        }
        if let Job::Start(StartAs::Standby(upstream)) | Job::CopySlots { follow: upstream, .. } = job {
            self.facts.standby_of = Some(upstream.clone());
        }
        match job.kind() {
            JobKind::StartPrimary => self.pg.role = Role::Primary,
            JobKind::StartStandby => {
                self.facts.was_found_as_primary |= self.pg.role == Role::Demoted && self.facts.stop_mode.is_none();
                self.pg.role = Role::Replica;
            }
            _ => {}
        }
        self.job = Some(JobView { kind: job.kind(), since: now });
    }

    pub fn learn_job_succeeded(&mut self, job: &Job, now: Moment) {
        self.job = None;
        self.facts.data.learn_job_succeeded(job.kind());
        archive::job_succeeded(self, job.kind());
        // The stop that has aborted a start does not make up for it.
        self.facts.failure.take_if(|failure| (failure.kind, job.kind()) != (JobKind::StartPrimary, JobKind::Stop));
        let facts = &mut self.facts;
        match job {
            Job::Stop { mode } => {
                if matches!(self_report::role(self), MemberRole::Primary | MemberRole::StandbyLeader) {
                    self.pg.role = Role::Demoted;
                    self.facts.handed_over = true;
                }
                self.facts.postgres_ended = now;
                self.pg.crashed = !matches!(mode, StopMode::Fast { .. });
            }
            Job::Start(_) | Job::Restart(_) => {
                (facts.crash_recovered, facts.rewound_to, facts.rewind_failed) = (false, None, false);
                (facts.handed_over, facts.stop_mode) = (false, None);
                if let Job::Start(_) = job {
                    self.requests.reinitialize = None;
                }
            }
            Job::Discard => {
                (facts.crash_recovered, facts.rewound_to, facts.rewind_failed) = (false, None, false);
                facts.leader_timeline = None;
                self.pg.role = Role::Uninitialized;
                if let Some(request) = &mut self.requests.reinitialize {
                    request.discarded = true;
                }
            }
            Job::CrashRecover => facts.crash_recovered = true,
            Job::Rewind { .. } => {
                facts.rewound_to = facts.leader_timeline.as_ref().map(|leader| leader.timeline);
                // Before the leader's first checkpoint, pg_rewind succeeds without a change. It then has to run again.
                facts.stopped_for = None;
            }
            Job::SetAside => {
                (facts.rewind_failed, facts.crash_recovered) = (false, false);
                // The comparison was with data that no longer exists.
                facts.leader_timeline = None;
            }
            // The answer to an earlier query may still arrive and report a standby.
            Job::Promote => {
                (self.pg.role, facts.may_be_promoting, facts.failsafe_promise) = (Role::Primary, true, None)
            }
            Job::CopySlots { .. } => facts.slots_copied = Some(now),
            // A request that found no data to discard must not discard the new copy.
            Job::Clone { .. } => {
                if let Some(request) = &mut self.requests.reinitialize {
                    request.discarded = true;
                }
            }
            Job::Bootstrap { .. } => {}
        }
    }

    /// A job has failed. `unreachable` means that the leader could not be connected to, which says nothing about our
    /// data.
    pub fn learn_job_failed(&mut self, job: &Job, reason: String, unreachable: bool, now: Moment) {
        self.job = None;
        let kind = match job {
            Job::Restart(StartAs::Primary) => JobKind::StartPrimary,
            Job::Restart(_) => JobKind::StartStandby,
            other => other.kind(),
        };
        self.learn_failure(kind, reason, now);
        match job {
            Job::Stop { .. } => self.facts.stopped_for = None,
            Job::Discard => self.requests.reinitialize = None,
            Job::Bootstrap { .. } | Job::Clone { created: Some(_), .. } => self.facts.initialize_created = None,
            Job::Start(StartAs::Primary) if self.leads() => self.pg.role = Role::Demoted,
            Job::Promote => self.facts.failed_promotions.note(now),
            Job::Rewind { .. } if !unreachable => self.facts.rewind_failed = true,
            _ => {}
        }
    }

    fn learn_failure(&mut self, kind: JobKind, reason: String, at: Moment) {
        let before = self.facts.failure.as_ref().filter(|failure| failure.kind == kind).map_or(0, |f| f.count);
        self.facts.failure = Some(JobFailure { kind, at, count: before + 1, reason });
    }
}

/// The properties of a leader that matter for a standby that wants to stream from it.
fn leader_state(cluster: &Cluster) -> impl PartialEq + use<> {
    let data = cluster.leader_member().map(|member| {
        let data = &member.data;
        // That its promotion has begun changes nothing yet.
        let role = if data.is_being_promoted() { MemberRole::Replica.as_str() } else { &data.role };
        (data.state.clone(), role.to_owned(), data.timeline)
    });
    (cluster.leader.clone(), data)
}

fn member_states(cluster: &Cluster) -> impl PartialEq + use<> {
    let state = |m: &crate::cluster::Member| (m.name.clone(), m.data.state.clone(), m.data.replication_state.clone());
    cluster.members.values().map(state).collect::<Vec<_>>()
}

#[cfg(test)]
mod tests;
