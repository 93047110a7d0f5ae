use crate::clock::Moment;
use crate::cluster::Initialize;
use crate::decide::testing::*;
use crate::decide::*;

fn cluster(view: &View) -> crate::cluster::Cluster {
    view.dcs.cluster.clone().unwrap()
}

#[test]
fn postgresql_is_queried_when_the_leader_or_a_member_has_changed() {
    let mut view = replica();
    let mut next = cluster(&view);
    assert!(!view.learn_cluster(next.clone(), Moment(NOW.0 + 1)));
    next.members["pg2"].data.replication_state = None;
    assert!(view.learn_cluster(next.clone(), Moment(NOW.0 + 2)));
    assert_eq!(view.facts.leaderless_since, None);
    next.leader = None;
    assert!(view.learn_cluster(next.clone(), Moment(NOW.0 + 3)));
    assert!(!view.learn_cluster(next.clone(), Moment(NOW.0 + 4)));
    assert_eq!(view.facts.leaderless_since, Some(Moment(NOW.0 + 3)));
    assert_eq!(view.facts.leader_changed, Moment(NOW.0 + 3));
}

#[test]
fn a_bootstrap_is_idle_since_the_first_snapshot_without_a_node_that_runs_it() {
    let mut view = replica();
    let mut next = cluster(&view);
    (next.leader, next.initialize) = (None, Some(Initialize { value: String::new(), created: 1, version: 0 }));
    view.learn_cluster(next.clone(), NOW);
    assert_eq!(view.facts.bootstrap_idle_since, None);
    next.members.retain(|name, _| name == "pg1");
    view.learn_cluster(next.clone(), Moment(NOW.0 + 1));
    view.learn_cluster(next.clone(), Moment(NOW.0 + 2));
    assert_eq!(view.facts.bootstrap_idle_since, Some(Moment(NOW.0 + 1)));
}

#[test]
fn failures_in_a_row_are_counted_until_a_job_succeeds() {
    let mut view = replica();
    let start = Job::Start(StartAs::Standby(None));
    for count in 1..3 {
        view.learn_job_begins(&start, NOW);
        view.learn_job_failed(&start, "no".into(), false, NOW);
        assert_eq!(view.facts.failure.as_ref().map(|failure| failure.count), Some(count));
    }
    view.learn_job_begins(&start, NOW);
    view.learn_job_succeeded(&start, NOW);
    assert_eq!((view.job, view.facts.failure), (None, None));
}

#[test]
fn facts_about_the_old_data_are_forgotten_for_a_new_copy() {
    let mut view = replica();
    let upstream = Upstream { host: "127.0.1.2".into(), port: 5432.into() };
    let known = LeaderTimeline {
        upstream,
        created: 1,
        timeline: 2,
        history: Default::default(),
        can_be_source: true,
        shared: false,
        has_other_record: false,
    };
    view.facts.leader_timeline = Some(known);
    view.learn_job_succeeded(&Job::SetAside, NOW);
    assert_eq!(view.facts.leader_timeline, None);
}

#[test]
fn an_outdated_timeline_of_the_leader_is_forgotten_when_the_leader_stops() {
    for (published, is_kept) in [(1, true), (2, false)] {
        let mut view = replica();
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.timeline = Some(published);
        view.facts.leader_timeline = Some(LeaderTimeline {
            upstream: Upstream { host: "127.0.1.2".into(), port: 5432.into() },
            created: 1,
            timeline: 1,
            history: Default::default(),
            can_be_source: true,
            shared: true,
            has_other_record: false,
        });

        let mut next = cluster(&view);
        next.members["pg2"].data.timeline = None;
        view.learn_cluster(next, NOW);
        assert_eq!(view.facts.leader_timeline.is_some(), is_kept);
    }
}

#[test]
fn a_standby_that_ends_before_its_first_answer_has_failed_to_start() {
    let mut view = replica();
    view.learn_postmaster_ended(NOW);
    assert_eq!(crate::decide::state(&view), crate::cluster::PgState::Crashed);
    view.learn_postmaster_started();
    view.learn_postmaster_ended(NOW);
    assert_eq!(crate::decide::state(&view), crate::cluster::PgState::StartFailed);
}

#[test]
fn a_standby_has_to_read_all_its_wal_again_after_the_crash_of_a_backend() {
    for (startup, has_read_all) in [(7, true), (8, false)] {
        let mut view = replica();
        let before = Server { startup: Some(7), has_read_all: true, ..view.pg.server.clone().unwrap() };
        view.learn_server(before.clone(), NOW);
        view.learn_server(Server { startup: Some(startup), has_read_all: false, ..before }, NOW);
        assert_eq!(view.pg.server.unwrap().has_read_all, has_read_all);
    }
}

#[test]
fn an_aborted_start_as_a_primary_counts_as_failed() {
    let mut view = replica();
    view.learn_job_begins(&Job::Start(StartAs::Primary), NOW);
    assert!(view.pg.is_primary());
    view.learn_job_begins(&Job::Stop { mode: StopMode::Immediate }, NOW);
    assert!(view.failed(JobKind::StartPrimary));
    view.learn_job_succeeded(&Job::Stop { mode: StopMode::Immediate }, NOW);
    assert_eq!((view.pg.role, view.pg.crashed), (Role::Demoted, true));
}

#[test]
fn an_aborted_promotion_may_continue_and_is_still_guarded() {
    let mut view = replica();
    lead_by(&mut view, "pg1");
    let stop = Job::Stop { mode: StopMode::Fast { checkpoint: false } };
    view.learn_job_begins(&stop, NOW);
    assert_eq!(permit(&view), Permit::Aside);
    view.job = None;
    view.learn_job_begins(&Job::Promote, NOW);
    view.learn_job_begins(&stop, NOW);
    assert!(matches!(permit(&view), Permit::Until(_)), "a PostgreSQL that hangs reads the stop later");
    view.learn_postmaster_ended(NOW);
    assert_eq!(permit(&view), Permit::Aside);
}

#[test]
fn an_observation_from_before_a_promotion_does_not_hide_it_from_the_guard() {
    let mut view = replica();
    lead_by(&mut view, "pg1");
    view.learn_job_begins(&Job::Promote, NOW);
    view.learn_job_succeeded(&Job::Promote, NOW);
    let standby = view.pg.server.clone().unwrap();
    view.learn_server(standby.clone(), NOW);
    assert!(may_take_writes(&view));
    view.learn_server(Server { in_recovery: false, ..standby.clone() }, NOW);
    view.learn_down();
    view.learn_postmaster_started();
    view.learn_server(standby, NOW);
    assert!(!may_take_writes(&view));
}
