//! We hold the lease and PostgreSQL is running: act as the primary, and keep the cluster's keys up to date.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Failover, History, HistoryLine, Member};
use crate::decide::actions::decision::{Action, Chore, Decision, Job, Write};
use crate::decide::actions::{failsafe_mode, publish, retry, slot_upkeep, standby, switchover, sync};
use crate::decide::verdicts::sync::{cross_site, in_force, strict};
use crate::decide::verdicts::{commits, failsafe, takeover};
use crate::decide::view::{JobKind, Process, Server, StopMode, View};

/// The reason for a new timeline in the history key, in place of PostgreSQL's.
const EARLY_TAKEOVER: &str = "early takeover";
/// How often the leader checks for a standby that is about to stream.
const STANDBY_EXPECTED: Duration = Duration::from_millis(250);
/// How long the history waits for the callback `on_role_change`. Leader races need it, so it must not wait for long.
const CALLBACK: Duration = Duration::from_secs(2);

pub fn with_lease(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Decision {
    if view.settings.standby_cluster.is_some() {
        return standby::with_lease(view, cluster, server, now);
    }
    if view.watchdog.failed {
        return without_watchdog(server);
    }
    // The request for the lease was pending when we promised to follow another leader in failsafe mode.
    if server.in_recovery && failsafe::promised_leader(view, now).is_some_and(|leader| leader.name != view.me.name) {
        return Decision::act("another node is the leader in failsafe mode: releasing the lease", Write::ReleaseLeader);
    }
    if server.in_recovery && takeover::limit::is_about_to_end(view, now) {
        return Decision::wait("the standbys do not respond: writing the sync key before PostgreSQL is promoted");
    }
    if server.in_recovery {
        return promote(view, cluster, server);
    }
    as_primary(view, cluster, server, &format!("no action. I am ({}), the leader with the lock", view.me.name), now)
}

/// Hands over if that is requested, and does the regular work until then.
pub fn as_primary(view: &View, cluster: &Cluster, server: &Server, status: &str, now: Moment) -> Decision {
    match switchover::requested(view, cluster, server, now).filter(|decision| !retry::must_wait(view, decision, now)) {
        // If a candidate does not answer, this takes seconds, and users may repeat the request.
        Some(ask) if matches!(ask.actions[..], [] | [Action::AskPeers(_)]) => beside_upkeep(view, cluster, server, ask),
        Some(decision) => decision,
        None => upkeep(view, cluster, server, status),
    }
}

pub fn beside_upkeep(view: &View, cluster: &Cluster, server: &Server, step: Decision) -> Decision {
    let mut decision = upkeep(view, cluster, server, &step.status);
    decision.actions.splice(0..0, step.actions);
    decision
}

/// We hold the lease, but the sync key does not contain this node (any more). The request for the leader key was
/// delayed, and in the meantime another leader has acknowledged commits that we lack.
pub fn not_entitled(view: &View, cluster: &Cluster) -> Option<Decision> {
    let mine = cluster.leader.as_ref().is_some_and(|leader| view.is_mine(leader));
    if !mine || commits::may_lead_by_sync_key(view, cluster) {
        return None;
    }
    if view.pg.process == Process::Up && view.pg.is_primary() {
        let stop = Job::Stop { mode: StopMode::Immediate };
        return Some(Decision::act("acquired the lease, but this node is not in the sync key: demoting", stop));
    }
    Some(Decision::act("acquired the lease, but this node is not in the sync key: releasing it", Write::ReleaseLeader))
}

fn without_watchdog(server: &Server) -> Decision {
    if server.in_recovery {
        return Decision::act("Not promoting self because watchdog could not be activated", Write::ReleaseLeader);
    }
    let stop = Job::Stop { mode: StopMode::Immediate };
    Decision::act("Demoting self because watchdog could not be activated", stop)
}

/// PostgreSQL may still be promoted by a request of an earlier run of this agent. In that case it is stopped before the
/// lease is released.
pub fn keep_while_promoting(view: &View, decision: Decision) -> Decision {
    let releases = decision.actions.contains(&Write::ReleaseLeader.into());
    let promoting = view.facts.may_be_promoting && view.pg.process == Process::Up && view.job.is_none();
    if !releases || !promoting || view.settings.pause {
        return decision;
    }
    let status = format!("{}; stopping PostgreSQL first, because a promotion may be in progress", decision.status);
    Decision::act(status, Job::Stop { mode: StopMode::Fast { checkpoint: false } })
}

/// Before the promotion: makes this node the only one that may take over, and clears the request.
pub fn promote(view: &View, cluster: &Cluster, server: &Server) -> Decision {
    if view.failed(JobKind::Promote) {
        return Decision::act("the promotion failed: releasing the lease", Write::ReleaseLeader);
    }
    let mut decision = Decision::wait("holding the lease: promoting PostgreSQL");
    // This is Patroni's order. The request may be the reason why this node may take over, so both are written without
    // checking in between. In pause mode the request remains until PostgreSQL is a primary, because it justifies the
    // lease.
    let done_with = cluster.failover.as_ref().filter(|failover| !failover.value.is_empty() && !view.settings.pause);
    if let Some(failover) = done_with {
        let version = Some(failover.version);
        decision.actions.push(Write::Failover { failover: Failover::default(), version }.into());
    }
    decision.actions.extend(publish::status_before_promotion(cluster, server.position()).map(Action::Write));
    decision.actions.extend(sync::remove_standbys(view, cluster).map(Action::Write));
    if !decision.actions.is_empty() {
        return decision;
    }
    let names = in_force::names_without_standbys(view);
    if server.sync_names != names && !in_force::is_overridden(view, &names) {
        return decision.then(Chore::SyncNames(names));
    }
    if in_force::would_break_strict_mode(view, server) {
        return decision.then(Chore::WatchCheckpointer);
    }
    decision.then(Job::Promote)
}

/// The regular work of a primary that holds the lease.
fn upkeep(view: &View, cluster: &Cluster, server: &Server, status: &str) -> Decision {
    let about_sites = cross_site::status_note(view, !cluster.sync().standbys.is_empty());
    let mut decision = Decision::wait(format!("{status}{}{about_sites}", strict::status_note(view, cluster)));
    decision.actions.extend(publish::missing_keys(view, cluster).into_iter().map(Action::Write));
    decision.actions.extend(failsafe_mode::key(view, cluster).map(Action::Write));
    decision.actions.extend(slot_upkeep::chores(view, cluster, server));
    if !server.checkpointed {
        decision.actions.push(Chore::Checkpoint.into());
    }
    let step = sync::next_step(view, cluster, server);
    decision.actions.extend(step.action);
    // Patroni writes the history one loop after it has started the callback, and scripts rely on this order.
    if view.facts.role_callback_since.is_none_or(|since| view.created_at.since(since) >= CALLBACK) {
        decision.actions.extend(history(view, cluster, server).map(Action::Write));
    }
    let expected = cluster.members.values().any(|member| member.name != view.me.name && is_expected(member, server));
    if expected || step.pending { decision.recheck(STANDBY_EXPECTED) } else { decision }
}

/// Whether a standby will stream from here but does not yet. (With labrun-agent, the member key shows immediately when
/// it does, with Patroni much later.) Standbys that stream from another node according to their key are ignored.
fn is_expected(member: &Member, server: &Server) -> bool {
    let data = &member.data;
    let elsewhere = data.tag("nostream") || data.replication_state.as_deref() == Some("streaming");
    match server.wal_senders.iter().find(|sender| sender.is_named(&member.name)) {
        Some(sender) => sender.state != "streaming",
        None => data.is_running() && !elsewhere,
    }
}

/// The history key, if our timeline is newer than its contents. The rows of PostgreSQL's file are combined with the
/// times and names that the key contains for older timelines.
fn history(view: &View, cluster: &Cluster, server: &Server) -> Option<Write> {
    // After pg_upgrade the timelines begin again, and the old ones would make every node look outdated.
    let none = History::default();
    let file = server.history.as_ref().or((server.timeline == 1).then_some(&none))?;
    let old = cluster.history.as_ref().map(|history| &history.value);
    let known = |line: &HistoryLine| {
        old.and_then(|old| {
            old.0.iter().find(|row| row.timeline == line.timeline && row.switchpoint == line.switchpoint)
        })
    };
    let last = file.0.len().saturating_sub(1);
    let mut lines: Vec<_> = file
        .0
        .iter()
        .enumerate()
        .map(|(i, line)| match known(line) {
            Some(row) => row.clone(),
            None if i == last => {
                let reason = if view.facts.took_over { EARLY_TAKEOVER.into() } else { line.reason.clone() };
                HistoryLine { leader: Some(view.me.name.clone()), reason, ..line.clone() }
            }
            None => HistoryLine { at: None, ..line.clone() },
        })
        .collect();
    let keep = view.settings.max_timelines_history;
    if keep > 0 && lines.len() > keep {
        lines.drain(..lines.len() - keep);
    }
    let history = History(lines);
    let changed = old != Some(&history) && !(old.is_none() && history.0.is_empty());
    changed.then(|| Write::History { history, version: cluster.history.as_ref().map(|history| history.version) })
}

#[cfg(test)]
mod tests {
    use crate::cluster::{Failover, History, Lsn, MemberData, Status, Sync, Versioned};
    use crate::decide::testing::*;
    use crate::decide::*;
    use std::time::Duration;

    /// pg1, a replica that has just acquired the lease.
    fn winner() -> View {
        let mut view = replica();
        lead_by(&mut view, "pg1");
        view
    }

    #[test]
    fn a_node_without_its_required_watchdog_does_not_lead() {
        let mut view = winner();
        view.watchdog.failed = true;
        assert_eq!(first(&view), Write::ReleaseLeader.into());
        let mut view = primary();
        view.watchdog.failed = true;
        assert_eq!(first(&view), Job::Stop { mode: StopMode::Immediate }.into());
        (view.pg.process, view.pg.server) = (Process::Down, None);
        view.pg.control = Some(Control { state: ControlState::Unclean, timeline: 1, ..Default::default() });
        assert_eq!(first(&view), Write::ReleaseLeader.into());
    }

    #[test]
    fn before_a_promotion_the_request_is_cleared_and_the_sync_key_names_only_the_new_leader() {
        let mut view = winner();
        let failover = Failover { leader: Some("pg2".into()), ..Default::default() };
        view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: failover, version: 3 });
        set_sync(&mut view, Sync::new("pg2", ["pg1".into()]));
        assert_eq!(
            wanted(&view),
            [
                Write::Failover { failover: Failover::default(), version: Some(3) }.into(),
                Write::Sync { sync: Sync::new("pg1", []), version: Some(0) }.into(),
            ]
        );
        view.dcs.cluster.as_mut().unwrap().failover = None;
        set_sync(&mut view, Sync::new("pg1", []));
        view.pg.server.as_mut().unwrap().sync_names = "pg9".into();
        assert_eq!(wanted(&view), [Chore::SyncNames(String::new()).into()]);
        view.pg.server.as_mut().unwrap().sync_names = String::new();
        assert_eq!(wanted(&view), [Job::Promote.into()]);
    }

    #[test]
    fn the_leader_continues_its_regular_work_while_it_queries_candidates() {
        let mut view = primary();
        let cluster = view.dcs.cluster.as_mut().unwrap();
        let failover = Failover { leader: Some("pg1".into()), ..Default::default() };
        cluster.failover = Some(Versioned { value: failover, version: 3 });
        view.pg.server.as_mut().unwrap().checkpointed = false;
        let wanted = wanted(&view);
        assert!(matches!(wanted[..], [Action::AskPeers(_), Action::Chore(Chore::Checkpoint), ..]), "{wanted:?}");
    }

    #[test]
    fn a_lagging_candidate_lowers_the_published_position_before_its_promotion() {
        let mut view = winner();
        set_sync(&mut view, Sync::new("pg1", []));
        let status = |optime| Status { optime: Lsn(optime), ..Status::default() };
        let set = |view: &mut View, optime| {
            view.dcs.cluster.as_mut().unwrap().status = Some(Versioned { value: status(optime), version: 7 });
        };
        set(&mut view, POSITION);
        assert_eq!(wanted(&view), [Job::Promote.into()]);
        set(&mut view, POSITION + 1);
        assert_eq!(wanted(&view), [Write::Status { status: status(POSITION), version: Some(7) }.into()]);
    }

    #[test]
    fn a_former_leader_removes_its_old_standbys_before_it_is_promoted_again() {
        let mut view = winner();
        set_sync(&mut view, Sync::new("pg1", ["pg2".into()]));
        assert_eq!(wanted(&view), [Write::Sync { sync: Sync::new("pg1", []), version: Some(0) }.into()]);
    }

    #[test]
    fn a_lease_acquired_too_late_is_released() {
        let mut view = winner();
        set_sync(&mut view, Sync::new("pg2", []));
        assert_eq!(first(&view), Write::ReleaseLeader.into());
        let failover = Failover { candidate: Some("pg1".into()), ..Default::default() };
        view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: failover, version: 3 });
        assert!(matches!(first(&view), Action::Write(Write::Failover { .. })));
        let mut view = primary();
        set_sync(&mut view, Sync::new("pg2", []));
        assert_eq!(first(&view), Job::Stop { mode: StopMode::Immediate }.into());
    }

    #[test]
    fn the_lease_is_released_after_a_failed_promotion() {
        let mut view = winner();
        fail(&mut view, JobKind::Promote);
        assert_eq!(first(&view), Write::ReleaseLeader.into());
    }

    #[test]
    fn a_promotion_by_the_previous_agent_is_stopped_before_the_lease_is_released() {
        let mut view = winner();
        view.dcs.cluster.as_mut().unwrap().leader.as_mut().unwrap().session = 99;
        assert_eq!(first(&view), Write::ReclaimLeader { owner: 99, sync: Some(0), status: None }.into());
        view.learn_written(&Write::ReclaimLeader { owner: 99, sync: Some(0), status: None }, None, NOW);
        lead_by(&mut view, "pg1");
        fail(&mut view, JobKind::Promote);
        assert_eq!(first(&view), Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into());
        view.learn_down();
        view.learn_postmaster_started();
        view.pg.server = winner().pg.server;
        assert_eq!(first(&view), Write::ReleaseLeader.into());
    }

    #[test]
    fn the_leader_of_a_healthy_cluster_has_nothing_to_do() {
        let view = primary();
        assert_eq!(wanted(&view), []);
        assert!(decide(&view, NOW).status.contains("the leader with the lock"));
    }

    #[test]
    fn the_leader_checks_often_only_while_a_standby_is_about_to_stream() {
        let often = |view: &View| decide(view, NOW).recheck <= Duration::from_millis(250);
        let mut view = primary();
        assert!(!often(&view));
        view.pg.server.as_mut().unwrap().wal_senders[0].state = "catchup".into();
        assert!(often(&view), "it catches up");
        let mut view = primary();
        add_member(&mut view, "pg3", "127.0.1.3");
        let data = |view: &mut View, change: &dyn Fn(&mut MemberData)| {
            change(&mut view.dcs.cluster.as_mut().unwrap().members["pg3"].data);
        };
        data(&mut view, &|data| data.replication_state = Some("streaming".into()));
        assert!(!often(&view), "it streams from another one");
        data(&mut view, &|data| data.replication_state = None);
        assert!(often(&view), "it runs and does not stream yet");
        data(&mut view, &|data| drop(data.tags.insert("nostream".into(), true.into())));
        assert!(!often(&view), "it will never stream");
    }

    #[test]
    fn after_a_promotion_a_checkpoint_is_made_and_the_history_is_written() {
        let mut view = primary();
        let server = view.pg.server.as_mut().unwrap();
        server.checkpointed = false;
        let mut file = History::parse_file("1\t0/100\tno recovery target specified\n");
        file.0[0].at = Some("2026-01-01T00:00:00+00:00".into());
        server.history = Some(file.clone());
        file.0[0].leader = Some("pg1".into());
        let actions = wanted(&view);
        assert!(actions.contains(&Chore::Checkpoint.into()));
        assert!(actions.contains(&Write::History { history: file.clone(), version: None }.into()));
        view.dcs.cluster.as_mut().unwrap().history = Some(Versioned { value: file, version: 0 });
        view.pg.server.as_mut().unwrap().checkpointed = true;
        assert_eq!(wanted(&view), []);
    }

    #[test]
    fn the_history_waits_briefly_for_the_callback_of_the_promotion() {
        let mut view = primary();
        view.pg.server.as_mut().unwrap().history = Some(History::parse_file("1\t0/100\tno reason\n"));
        view.facts.role_callback_since = Some(Moment(NOW.0 - 1999));
        assert_eq!(wanted(&view), []);
        view.facts.role_callback_since = Some(Moment(NOW.0 - 2000));
        assert!(matches!(first(&view), Action::Write(Write::History { .. })));
    }

    #[test]
    fn missing_keys_are_written_again() {
        let mut view = primary();
        let cluster = view.dcs.cluster.as_mut().unwrap();
        cluster.initialize = None;
        assert_eq!(wanted(&view), [Write::SetInitialize { system_identifier: SYSID, version: None }.into()]);
    }

    #[test]
    fn a_lease_of_an_earlier_session_is_taken_over_first() {
        let mut view = primary();
        view.dcs.cluster.as_mut().unwrap().leader.as_mut().unwrap().session = 99;
        assert_eq!(first(&view), Write::ReclaimLeader { owner: 99, sync: Some(0), status: None }.into());
        view.dcs.cluster.as_mut().unwrap().sync = None;
        assert_eq!(first(&view), Write::ReclaimLeader { owner: 99, sync: None, status: Some(0) }.into());
    }

    #[test]
    fn after_a_lost_connection_the_lease_is_taken_over_whatever_is_in_progress() {
        let mut view = primary();
        view.dcs.former_sessions.extend(view.dcs.session.replace(7));
        view.dcs.former_until = Moment(NOW.0 + 20_000);
        let changes: [fn(&mut View); 4] = [
            |_| {},
            |view| view.job = Some(JobView { kind: JobKind::Restart, since: NOW }),
            |view| view.stopping = true,
            |view| view.settings.pause = true,
        ];
        for change in changes {
            let mut view = view.clone();
            change(&mut view);
            assert_eq!(first(&view), Write::ReclaimLeader { owner: 1, sync: Some(0), status: None }.into());
            assert!(holds_lease(&view, Moment(NOW.0 + 19_999)) && !holds_lease(&view, Moment(NOW.0 + 20_000)));
        }
    }
}
