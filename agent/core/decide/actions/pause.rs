//! Pause mode (maintenance): nothing is started, stopped or promoted automatically. A running primary keeps or acquires
//! the lease, a standby keeps following, and explicit requests are executed.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Failover, LeaderKey, MemberRole, PgState};
use crate::decide::actions::decision::{Action, Decision, Job, StartAs, Write};
use crate::decide::actions::{
    bootstrap, follow, handover, lead, old_primary, publish, race, recover, standby, switchover,
};
use crate::decide::verdicts::{commits, successors, timeline};
use crate::decide::view::{DataDir, JobKind, Process, Server, View};

/// The end of a stream causes no event.
const SOON: Duration = Duration::from_millis(500);

pub fn paused(view: &View, cluster: &Cluster, now: Moment) -> Decision {
    let mine = cluster.leader.as_ref().filter(|leader| view.is_mine(leader));
    if let Some(decision) = foreign_data(view, cluster, mine) {
        return decision;
    }
    match (view.pg.process, &view.pg.server) {
        (Process::Down, _) => down(view, cluster, mine, now),
        (Process::Up, None) => Decision::wait("paused"),
        (Process::Up, Some(server)) => match &cluster.leader {
            None => without_leader(view, cluster, server, now),
            Some(leader) if view.is_mine(leader) => with_lease(view, cluster, server, now),
            Some(leader) if leader.name == view.me.name && may_take_its_key_over(view, server) => Decision::act(
                "paused: an earlier session of this node owns the leader key: taking it over",
                Write::reclaim(cluster),
            ),
            Some(_) if !server.in_recovery => Decision::wait("paused: continue to run as primary without lock"),
            Some(_) => follow::other_leader_in_pause(view, cluster, server, now),
        },
    }
}

fn may_take_its_key_over(view: &View, server: &Server) -> bool {
    let has_a_leaders_role = !server.in_recovery || view.settings.standby_cluster.is_some();
    has_a_leaders_role && view.facts.data.old().is_none()
}

/// The data directory was replaced with that of another cluster: nothing about it may be published.
fn foreign_data(view: &View, cluster: &Cluster, mine: Option<&LeaderKey>) -> Option<Decision> {
    let theirs = cluster.initialize.as_ref().and_then(|initialize| initialize.system_identifier())?;
    let ours = view.pg.data.system_identifier()?;
    let status = format!(
        "system ID has changed while in paused mode. The agent will exit when resuming unless system ID is reset: \
         {theirs} != {ours}"
    );
    (ours != theirs).then(|| match mine {
        Some(_) => Decision::act(status, Write::ReleaseLeader),
        None => Decision::wait(status),
    })
}

/// Nothing is started, unless we have stopped it ourselves for a switchover or for a new copy.
fn down(view: &View, cluster: &Cluster, mine: Option<&LeaderKey>, now: Moment) -> Decision {
    if mine.is_some() {
        if let Some(decision) = handover::after_stop(view, cluster, now) {
            return decision;
        }
        let can_start = !view.pg.standby_signal && !view.failed(JobKind::StartPrimary) && !view.watchdog.failed;
        if successors::is_called_off(view) && can_start {
            return Decision::act(
                "paused: starting again after the switchover was called off",
                Job::Start(StartAs::Primary),
            );
        }
        let mut decision = Decision::wait("paused: removed leader lock because postgres is not running");
        decision.actions.extend(publish::final_status(view, cluster).map(Action::Write));
        return decision.then(Write::ReleaseLeader);
    }
    let led_by_another = cluster.leader.as_ref().is_some_and(|leader| leader.name != view.me.name);
    if view.requests.reinitialize.is_some() && led_by_another {
        return match &view.pg.data {
            DataDir::Present { .. } => recover::down(view, cluster, now),
            _ => bootstrap::data_directory(view, cluster, now).unwrap_or_else(|| Decision::wait("paused")),
        };
    }
    match view.facts.handed_over {
        true if led_by_another => match &view.pg.data {
            DataDir::Rewinding { .. } | DataDir::RewindFailed { .. } => recover::half_rewound(view, cluster, now),
            _ => recover::down(view, cluster, now),
        },
        // The candidate has not taken over (yet).
        true => Decision::wait("paused: postgres is not running").recheck(view.settings.loop_wait),
        false => Decision::wait("paused: postgres is not running"),
    }
}

/// A free lease can only be acquired by a primary or by the named candidate. The candidate has to fulfil the usual
/// conditions of a leader race, because it may lack WAL that other nodes have. A primary that the cluster has already
/// replaced does not acquire it, even if it is the candidate, because it lacks the commits acknowledged since. (Patroni
/// allows this.) A primary with old data acquires it only if an operator chooses it.
fn without_leader(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Decision {
    // Nothing that is scheduled happens in pause mode.
    let request = cluster.failover().filter(|failover| failover.scheduled_at.is_none());
    let candidate = request.and_then(|failover| failover.candidate.as_deref());
    // Users remove the initialize key after pg_upgrade, which begins with timeline 1 again.
    let starts_anew = cluster.initialize.is_none() && matches!(view.pg.data, DataDir::Present { .. });
    if !server.in_recovery && !starts_anew && timeline::is_overtaken(cluster, server) {
        return match candidate {
            Some(name) if name == view.me.name => {
                handover::clear_request(cluster, "the cluster has a newer timeline than this node")
            }
            _ => Decision::wait("paused: continue to run as primary without lock: the cluster has a newer timeline"),
        };
    }
    if !server.in_recovery
        && !starts_anew
        && let Some(decision) = old_primary::before_free_lease(view, cluster)
    {
        return decision;
    }
    if let Some(former) = request.and_then(|failover| failover.leader.as_deref())
        && candidate == Some(&view.me.name)
        && server.in_recovery
        && may_still_be_a_primary(view, cluster, server, former)
    {
        return Decision::wait(format!("paused: the switchover waits until {former} has stopped")).recheck(SOON);
    }
    match candidate {
        Some(name) if name == view.me.name && server.in_recovery => race::without_leader(view, cluster, server, now),
        Some(name) if name == view.me.name => {
            Decision::act("paused: acquiring the lease as the candidate of a switchover", Write::acquire(cluster))
        }
        Some(name) if !server.in_recovery && !cluster.members.contains_key(name) => {
            handover::clear_request(cluster, "the candidate is not running")
        }
        None if !server.in_recovery && (starts_anew || initialised(cluster)) => Decision::act(
            "paused: acquiring the free lease, because PostgreSQL is a running primary",
            Write::acquire(cluster),
        ),
        _ => Decision::wait("paused: no leader"),
    }
}

/// In a pause, a primary outlives its lease. So a free lease does not show that the leader of a switchover has handed over:
/// its agent may be down, or cut off from the store.
fn may_still_be_a_primary(view: &View, cluster: &Cluster, server: &Server, former: &str) -> bool {
    if view.settings.standby_cluster.is_some() {
        return false;
    }
    let Some(member) = cluster.members.get(former) else { return server.is_streaming() };
    let is_down = [PgState::Stopped, PgState::Crashed].iter().any(|state| member.data.state == state.as_str());
    member.data.role == MemberRole::Primary.as_str() && !is_down
}

fn initialised(cluster: &Cluster) -> bool {
    cluster.initialize.as_ref().is_some_and(|initialize| initialize.system_identifier().is_some())
}

fn with_lease(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Decision {
    let named = |failover: &Failover| failover.candidate.as_ref() == Some(&view.me.name);
    if server.in_recovery && view.settings.standby_cluster.is_some() {
        return switchover::requested(view, cluster, server, now)
            .unwrap_or_else(|| standby::upkeep(view, cluster, server));
    }
    if server.in_recovery {
        if cluster.failover().is_some_and(named) && commits::may_lead_by_sync_key(view, cluster) {
            return lead::promote(view, cluster, server);
        }
        return Decision::act(
            "paused: removed leader lock because postgres is not running as primary",
            Write::ReleaseLeader,
        );
    }
    lead::as_primary(view, cluster, server, "paused: primary with the lease", now)
}

#[cfg(test)]
mod tests {
    use crate::cluster::{Failover, Lsn, Sync, Versioned};
    use crate::decide::testing::*;
    use crate::decide::*;

    fn paused(mut view: View) -> View {
        view.settings.pause = true;
        view
    }

    fn ask(view: &mut View, leader: &str, candidate: Option<&str>) {
        let failover =
            Failover { leader: Some(leader.into()), candidate: candidate.map(Into::into), ..Default::default() };
        view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: failover, version: 4 });
    }

    fn down(mut view: View) -> View {
        (view.pg.process, view.pg.server, view.pg.role) = (Process::Down, None, Role::Demoted);
        view.pg.control = Some(Control { state: ControlState::ShutDown, timeline: 1, ..Default::default() });
        view
    }

    #[test]
    fn nothing_is_started_or_promoted_automatically() {
        let mut view = paused(down(replica()));
        assert_eq!(wanted(&view), []);
        view.dcs.cluster.as_mut().unwrap().leader = None;
        assert_eq!(wanted(&view), []);
        let mut view = paused(replica());
        view.dcs.cluster.as_mut().unwrap().leader = None;
        assert_eq!(wanted(&view), []);
    }

    #[test]
    fn a_primary_acquires_a_free_lease_and_continues_without_one() {
        let mut view = paused(primary());
        lead_by(&mut view, "pg2");
        assert_eq!(wanted(&view), []);
        view.dcs.cluster.as_mut().unwrap().leader = None;
        assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
    }

    #[test]
    fn the_lease_is_released_if_postgresql_is_not_a_running_primary() {
        assert_eq!(wanted(&paused(down(primary()))).last(), Some(&Write::ReleaseLeader.into()));
        let mut view = paused(replica());
        lead_by(&mut view, "pg1");
        assert_eq!(first(&view), Write::ReleaseLeader.into());
    }

    #[test]
    fn the_keys_remain_only_if_postgresql_keeps_running() {
        let mut view = paused(primary());
        assert!(!leaves_keys(&view));
        view.stopping = true;
        assert!(leaves_keys(&view) && !leaves_keys(&down(view.clone())));
        view.settings.pause = false;
        assert!(!leaves_keys(&view));
    }

    #[test]
    fn a_switchover_needs_a_candidate_which_is_then_promoted() {
        let mut view = paused(primary());
        ask(&mut view, "pg1", None);
        assert_eq!(first(&view), Write::Failover { failover: Failover::default(), version: Some(4) }.into());
        ask(&mut view, "pg1", Some("pg2"));
        assert!(matches!(first(&view), Action::AskPeers(_)));

        let mut view = paused(replica());
        hand_over(&mut view);
        assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
        lead_by(&mut view, "pg1");
        set_sync(&mut view, Sync::new("pg1", []));
        // The request remains until PostgreSQL is a primary, because it justifies the lease.
        assert_eq!(wanted(&view), [Job::Promote.into()]);
    }

    #[test]
    fn the_candidate_of_a_switchover_waits_while_the_leader_may_run_without_its_lease() {
        let mut view = paused(replica());
        ask(&mut view, "pg2", Some("pg1"));
        view.dcs.cluster.as_mut().unwrap().leader = None;
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.role = "primary".into();
        assert_eq!(wanted(&view), [], "its member key names a primary");

        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.state = "stopped".into();
        assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));

        view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
        assert_eq!(wanted(&view), [], "it still sends WAL");

        view.pg.server.as_mut().unwrap().wal_receiver = None;
        assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
    }

    /// The leader pg2 has stopped, and has released the lease.
    fn hand_over(view: &mut View) {
        ask(view, "pg2", Some("pg1"));
        let cluster = view.dcs.cluster.as_mut().unwrap();
        cluster.leader = None;
        cluster.members["pg2"].data.role = "demoted".into();
    }

    #[test]
    fn a_candidate_must_be_in_the_sync_key_or_get_enough_votes() {
        let mut view = paused(replica());
        hand_over(&mut view);
        set_sync(&mut view, Sync::new("pg2", []));
        assert_eq!(wanted(&view), []);
        view.settings.sync_mode = crate::config::SyncMode::Quorum { strict: false };
        add_member(&mut view, "pg3", "127.0.1.3");
        let sync = Sync { quorum: 1, ..Sync::new("pg2", ["pg1".into(), "pg3".into()]) };
        set_sync(&mut view, sync);
        let answer = |position| Some(Peer { position: Some(Lsn(position)), may_lead: true, ..Peer::default() });
        let answers = |peer| Peers { asked: NOW, answers: [("pg3".to_string(), peer)].into_iter().collect() };
        view.peers = Some(answers(None));
        assert_eq!(wanted(&view), []);
        view.peers = Some(answers(answer(1)));
        assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
    }

    #[test]
    fn after_a_switchover_the_former_leader_is_started_again() {
        let mut view = paused(down(primary()));
        lead_by(&mut view, "pg2");
        assert_eq!(wanted(&view), []);
        view.facts.handed_over = true;
        assert!(matches!(first(&view), Action::ReadLeaderTimeline(_)));
    }

    #[test]
    fn the_lease_is_released_for_data_of_another_cluster() {
        let mut view = paused(primary());
        view.pg.data = DataDir::Present { system_identifier: 1 };
        assert_eq!(first(&view), Write::ReleaseLeader.into());
    }

    #[test]
    fn a_primary_on_an_old_timeline_does_not_acquire_a_free_lease_even_as_the_candidate() {
        let mut view = primary();
        view.settings.pause = true;
        view.dcs.cluster.as_mut().unwrap().leader = None;
        assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
        let history = crate::cluster::History::parse(br#"[[1,100,"x"]]"#);
        view.dcs.cluster.as_mut().unwrap().history = Some(Versioned { value: history, version: 0 });
        assert_eq!(wanted(&view), []);
        let failover = Failover { leader: Some("pg2".into()), candidate: Some("pg1".into()), ..Failover::default() };
        view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: failover, version: 3 });
        assert!(matches!(wanted(&view)[..], [Action::Write(Write::Failover { version: Some(3), .. })]));
    }

    #[test]
    fn a_scheduled_switchover_has_no_effect() {
        for at in ["2199-01-01T00:00:00+00:00", "2001-01-01T00:00:00+00:00"] {
            let scheduled = |mut view: View, leader: &str, candidate: &str| {
                ask(&mut view, leader, Some(candidate));
                let cluster = view.dcs.cluster.as_mut().unwrap();
                (cluster.leader, cluster.failover.as_mut().unwrap().value.scheduled_at) = (None, Some(at.into()));
                paused(view)
            };
            assert_eq!(wanted(&scheduled(replica(), "pg2", "pg1")), []);
            assert!(matches!(first(&scheduled(primary(), "pg1", "pg2")), Action::Write(Write::AcquireLeader { .. })));
        }
    }

    #[test]
    fn a_primary_acquires_the_lease_after_the_initialize_key_was_removed_for_an_upgrade() {
        let mut view = paused(primary());
        let cluster = view.dcs.cluster.as_mut().unwrap();
        let history = crate::cluster::History::parse(br#"[[1,100,"x"]]"#);
        (cluster.leader, cluster.initialize) = (None, None);
        cluster.history = Some(Versioned { value: history, version: 0 });
        assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
        lead_by(&mut view, "pg1");
        assert!(wanted(&view).contains(&Write::History { history: Default::default(), version: Some(0) }.into()));
    }

    #[test]
    fn a_leader_that_was_renamed_enters_its_new_name_in_the_sync_key() {
        let mut view = paused(primary());
        set_sync(&mut view, Sync::new("former-name", ["pg2".into()]));
        assert_eq!(first(&view), Write::Sync { sync: Sync::new("pg1", []), version: Some(0) }.into());
    }

    #[test]
    fn a_stopped_replica_stays_stopped_whatever_its_tags_and_its_upstream() {
        let mut view = paused(down(replica()));
        view.me.tags.insert("nofailover".into(), true.into());
        view.facts.standby_of = Some(None);
        assert_eq!(wanted(&view), []);
        view.pg = Pg::default();
        assert_eq!(wanted(&view), [], "no copy is made");
        let cluster = view.dcs.cluster.as_mut().unwrap();
        (cluster.leader, cluster.initialize, view.me.may_bootstrap) = (None, None, true);
        view.me.tags.clear();
        assert_eq!(wanted(&view), [], "no cluster is created");
    }

    #[test]
    fn a_restart_or_a_promotion_continues_without_the_lease() {
        for kind in [JobKind::Restart, JobKind::Promote] {
            let mut view = primary();
            view.job = Some(JobView { kind, since: NOW });
            lead_by(&mut view, "pg2");
            assert!(matches!(first(&view), Action::Run(Job::Stop { .. })));
            assert_eq!(wanted(&paused(view)), []);
        }
    }
}
