use super::*;
use crate::cluster::{Failover, Versioned};
use crate::decide::testing::*;
use crate::decide::*;

const CHECKPOINT: u64 = POSITION + 40;
const CLEAN: StopMode = StopMode::Fast { checkpoint: true };

fn ago(seconds: u64) -> Moment {
    Moment(NOW.0 - seconds * 1000)
}

/// A shutdown by a job of this kind that has done nothing for `seconds`. The patience is 22.5 s.
fn stalled(mut view: View, kind: Option<JobKind>, state: ControlState, seconds: u64) -> View {
    view.job = kind.map(|kind| JobView { kind, since: ago(seconds) });
    view.facts.stop_mode = Some(CLEAN);
    let control = Control { state, checkpoint: Lsn(CHECKPOINT), ..Control::default() };
    let report = ShutdownReport { control: Some(control), work: Some(7), ..ShutdownReport::default() };
    view.learn_shutdown(report.clone(), ago(seconds));
    view.learn_shutdown(report, NOW);
    view
}

fn switchover(state: ControlState, seconds: u64) -> View {
    let mut view = primary();
    let value = Failover { leader: Some("pg1".into()), candidate: Some("pg2".into()), ..Failover::default() };
    view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value, version: 1 });
    stalled(view, Some(JobKind::Stop), state, seconds)
}

fn answer(view: &mut View, name: &str, position: u64) {
    let peer = Peer { position: Some(Lsn(position)), may_lead: true, ..Peer::default() };
    view.peers = Some(Peers { asked: NOW, answers: [(name.to_owned(), Some(peer))].into() });
}

fn releases(view: &View) -> bool {
    wanted(view).contains(&Write::ReleaseLeader.into())
}

#[test]
fn a_leader_that_only_archives_publishes_its_last_position_and_releases_the_lease() {
    let mut view = switchover(ControlState::ShutDown, 0);
    view.pg.shutdown.as_mut().unwrap().awaited = Some(Awaited::Archiver);
    assert!(!releases(&view), "a sender that has ended has confirmed nothing");
    answer(&mut view, "pg2", CHECKPOINT + 120);
    let actions = wanted(&view);
    let [Action::Write(Write::Status { status, .. }), Action::Write(Write::ReleaseLeader)] = &actions[..] else {
        panic!("{actions:?}")
    };
    assert_eq!(status.optime, Lsn(CHECKPOINT));
    view.dcs.cluster.as_mut().unwrap().failover = None;
    assert!(!releases(&view));
    view.stopping = true;
    assert!(releases(&view));
}

#[test]
fn the_lease_is_kept_until_the_checkpoint_is_written() {
    let mut view = switchover(ControlState::Unclean, 5);
    view.pg.shutdown.as_mut().unwrap().awaited = Some(Awaited::Archiver);
    answer(&mut view, "pg2", CHECKPOINT + 120);
    assert_eq!(wanted(&view), []);
    assert!(matches!(permit(&view), Permit::Until(_)));
}

#[test]
fn while_wal_is_being_sent_the_named_candidate_must_have_the_checkpoint() {
    let mut view = switchover(ControlState::ShutDown, 2);
    add_member(&mut view, "pg3", "127.0.1.3");
    view.dcs.cluster.as_mut().unwrap().sync = None;
    assert!(matches!(&wanted(&view)[..], [Action::AskPeers(asked)] if asked.len() == 1));
    answer(&mut view, "pg3", CHECKPOINT + 120);
    assert_eq!(wanted(&view), []);
    answer(&mut view, "pg2", CHECKPOINT);
    assert_eq!(wanted(&view), []);
    answer(&mut view, "pg2", CHECKPOINT + 120);
    assert!(releases(&view));
}

#[test]
fn a_former_leader_may_archive_as_long_as_it_likes_unless_the_cluster_needs_it() {
    let mut view = stalled(primary(), Some(JobKind::Stop), ControlState::ShutDown, 600);
    lead_by(&mut view, "pg2");
    assert_eq!((wanted(&view), permit(&view)), (Vec::new(), Permit::Aside));
    view.dcs.cluster.as_mut().unwrap().leader = None;
    view.facts.leaderless_since = Some(ago(22));
    assert_eq!(wanted(&view), []);
    view.facts.leaderless_since = Some(ago(23));
    assert_eq!(first(&view), Action::EndShutdown);
}

#[test]
fn a_restart_does_not_wait_for_a_stalled_archiver_but_for_one_that_works() {
    let restart = |seconds| stalled(primary(), Some(JobKind::Restart), ControlState::ShutDown, seconds);
    assert_eq!(wanted(&restart(22)), []);
    assert_eq!(first(&restart(23)), Action::EndShutdown);
    for work in [Some(8), None] {
        let mut view = restart(200);
        view.learn_shutdown(ShutdownReport { work, ..ShutdownReport::default() }, NOW);
        assert_eq!(wanted(&view), []);
    }
    let mut patient = restart(59);
    patient.settings.primary_stop_timeout = Some(Duration::from_secs(60));
    assert_eq!(wanted(&patient), []);
}

#[test]
fn a_switchover_that_stalls_before_the_checkpoint_is_forced_once_the_candidate_has_the_wal() {
    let mut view = switchover(ControlState::Unclean, 23);
    answer(&mut view, "pg2", POSITION - 1);
    assert_eq!(wanted(&view), []);
    answer(&mut view, "pg2", POSITION);
    assert_eq!(first(&view), Action::EndShutdown);
}

#[test]
fn a_postmaster_that_ignores_the_stop_is_killed_also_on_a_standby() {
    let kill: Action = Job::Stop { mode: StopMode::Kill }.into();
    let mut view = stalled(replica(), Some(JobKind::Stop), ControlState::InArchiveRecovery, 40);
    assert_eq!(first(&view), Action::EndShutdown);
    view.pg.shutdown.as_mut().unwrap().ended_by_force = Some(ago(7));
    assert_eq!(wanted(&view), []);
    view.pg.shutdown.as_mut().unwrap().ended_by_force = Some(ago(8));
    assert_eq!(first(&view), kill);
    (view.pg.shutdown, view.pg.silent_since) = (None, Some(ago(23)));
    assert_eq!(first(&view), kill);
}

#[test]
fn a_shutdown_that_others_have_begun_is_completed_except_in_pause_mode() {
    let mut view = stalled(primary(), None, ControlState::Unclean, 1);
    assert_eq!(member(&view).state, "stopping");
    assert_eq!(first(&view), Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into());
    view.settings.pause = true;
    assert!(!wanted(&view).iter().any(|action| matches!(action, Action::Run(_))));
}

#[test]
fn a_promotion_or_a_start_does_not_wait_for_a_shutdown_that_others_have_begun() {
    for job in [JobKind::Promote, JobKind::StartPrimary, JobKind::StartStandby] {
        let mut candidate = replica();
        lead_by(&mut candidate, "pg1");
        let view = stalled(candidate, Some(job), ControlState::InArchiveRecovery, 1);
        assert_eq!(first(&view), Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into());
    }
}

#[test]
fn a_switchover_is_called_off_if_the_agent_only_completes_the_stop() {
    let mut view = switchover(ControlState::ShutDown, 1);
    answer(&mut view, "pg2", CHECKPOINT + 120);
    assert!(releases(&view));
    view.facts.stop_mode = Some(StopMode::Fast { checkpoint: false });
    assert!(matches!(first(&view), Action::CallOff(_)));
}

#[test]
fn a_switchover_is_called_off_if_the_candidate_does_not_get_the_wal() {
    for (state, seconds) in [(ControlState::ShutDown, 26), (ControlState::Unclean, 26), (ControlState::ShutDown, 900)] {
        let mut view = switchover(state, seconds);
        answer(&mut view, "pg2", POSITION - 1);
        let Action::CallOff(why) = first(&view) else { panic!("it goes on") };
        view.facts.preparation = Preparation::Refused(why);
        assert_eq!(wanted(&view), [Write::Failover { failover: Failover::default(), version: Some(1) }.into()]);
        view.dcs.cluster.as_mut().unwrap().failover = None;
        assert_eq!(first(&view), Action::EndShutdown);
    }
}

#[test]
fn an_agent_that_ends_waits_longer_for_a_candidate_that_lacks_wal() {
    let ending = |state, seconds| View { stopping: true, ..switchover(state, seconds) };
    assert!(!releases(&ending(ControlState::ShutDown, 89)) && releases(&ending(ControlState::ShutDown, 90)));
    assert_eq!(first(&ending(ControlState::Unclean, 90)), Action::EndShutdown);
}

#[test]
fn a_former_leader_does_not_wait_for_a_stalled_standby() {
    let mut view = stalled(primary(), Some(JobKind::Stop), ControlState::ShutDown, 23);
    lead_by(&mut view, "pg2");
    let report = |awaited| ShutdownReport { work: Some(7), awaited: Some(awaited), ..ShutdownReport::default() };
    view.learn_shutdown(report(Awaited::StandbysAndArchiver), NOW);
    assert_eq!(wanted(&view), []);
    let news = [(); 2].map(|()| view.learn_shutdown(report(Awaited::Standbys), NOW));
    assert_eq!((first(&view), news), (Action::EndShutdown, [Some(Awaited::Standbys), None]));
}

#[test]
fn the_archiver_makes_progress_only_when_it_gets_further_than_before() {
    let mut view = stalled(primary(), Some(JobKind::Restart), ControlState::Unclean, 60);
    let mut reads = |file: &str, bytes, at| {
        let report =
            ShutdownReport { work: Some(7), archived: Some((file.into(), bytes)), ..ShutdownReport::default() };
        view.learn_shutdown(report, at);
        wanted(&view).contains(&Action::EndShutdown)
    };
    assert_eq!(
        [reads("0B", 9, ago(30)), reads("0B", 0, NOW), reads("0B", 9, NOW), reads("0C", 0, NOW)],
        [false, true, true, false]
    );
}

#[test]
fn a_former_leader_is_published_as_demoted_once_it_has_written_its_checkpoint() {
    for (state, role) in [(ControlState::Unclean, "primary"), (ControlState::ShutDown, "demoted")] {
        let mut view = switchover(state, 2);
        assert_eq!(member(&view).role, "primary");
        view.dcs.cluster.as_mut().unwrap().leader = None;
        assert_eq!(member(&view).role, role);
    }
}

#[test]
fn a_switchover_is_called_off_rather_than_cut_off_a_consumer() {
    let waiting = |seconds| {
        let mut view = switchover(ControlState::Unclean, seconds);
        view.pg.shutdown.as_mut().unwrap().awaited = Some(Awaited::Consumers);
        // The slot can be newer than the last answer of PostgreSQL.
        assert!(view.pg.server.as_ref().unwrap().slots.iter().all(|slot| !slot.logical));
        answer(&mut view, "pg2", POSITION);
        view
    };
    assert_eq!(wanted(&waiting(23)), []);
    assert!(matches!(first(&waiting(26)), Action::CallOff(_)));
    let mut ending = View { stopping: true, ..waiting(900) };
    ending.dcs.cluster.as_mut().unwrap().failover = None;
    assert_eq!(wanted(&ending), []);
}

#[test]
fn a_candidate_that_still_receives_wal_is_waited_for() {
    let mut view = switchover(ControlState::ShutDown, 26);
    answer(&mut view, "pg2", POSITION - 2);
    let before = view.peers.clone();
    assert!(matches!(first(&view), Action::CallOff(_)));
    answer(&mut view, "pg2", POSITION - 1);
    let later = std::mem::replace(&mut view.peers, before).unwrap();
    view.learn_peers(later, NOW);
    assert_eq!(wanted(&view), []);
}
