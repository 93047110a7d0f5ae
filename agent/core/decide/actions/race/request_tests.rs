//! Leader races while a switchover or a failover is requested.

use super::tests::{acquire, answer, orphan, peer, quorum};
use crate::cluster::{Failover, History, Sync, Versioned};
use crate::config::SyncMode;
use crate::decide::testing::*;
use crate::decide::*;

const LONG_AGO: Moment = Moment(NOW.0 - 600_000);

fn request(view: &mut View, leader: Option<&str>, candidate: Option<&str>, at: Moment) {
    let failover =
        Failover { leader: leader.map(Into::into), candidate: candidate.map(Into::into), ..Failover::default() };
    view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: failover, version: 0 });
    view.facts.failover_changed = at;
}

#[test]
fn a_manual_failover_ends_a_long_time_without_a_leader() {
    let obstacles: [fn(&mut View); 4] = [
        |view| set_sync(view, Sync::new("pg2", [])),
        |view| set_optime(view, POSITION + (1 << 30)),
        |view| *view = quorum(),
        |view| {
            view.settings.check_timeline = true;
            let history = Versioned { value: History::parse(br#"[[1,100,"x"]]"#), version: 0 };
            view.dcs.cluster.as_mut().unwrap().history = Some(history);
        },
    ];
    for (obstacle, pause) in obstacles.into_iter().flat_map(|obstacle| [(obstacle, false), (obstacle, true)]) {
        let mut view = orphan();
        answer(&mut view, "pg2", None);
        obstacle(&mut view);
        (view.facts.leaderless_since, view.settings.pause) = (Some(LONG_AGO), pause);
        assert_eq!(wanted(&view), []);
        // The candidate may have been busy or down when the request was made.
        for at in [NOW, LONG_AGO] {
            request(&mut view, None, Some("pg1"), at);
            assert_eq!(first(&view), acquire());
        }
    }
}

#[test]
fn a_synchronous_standby_leaves_the_lease_to_an_asynchronous_candidate_that_answers() {
    let mut view = orphan();
    add_member(&mut view, "pg3", "127.0.1.3");
    view.facts.leaderless_since = Some(LONG_AGO);
    request(&mut view, None, Some("pg3"), NOW);
    answer(&mut view, "pg2", None);
    assert!(matches!(first(&view), Action::AskPeers(asked) if asked.len() == 2));
    answer(&mut view, "pg3", Some(peer(POSITION - 1)));
    assert_eq!(wanted(&view), []);
    let mut in_vain = view.clone();
    in_vain.facts.failover_changed = Moment(NOW.0 - 10_000);
    assert_eq!(first(&in_vain), acquire());
    answer(&mut view, "pg3", None);
    assert_eq!(first(&view), acquire());
}

#[test]
fn a_request_lifts_the_lag_limit_only_for_its_candidate() {
    let mut view = orphan();
    view.settings.sync_mode = SyncMode::Off;
    set_optime(&mut view, POSITION + (1 << 30));
    answer(&mut view, "pg2", None);
    request(&mut view, None, Some("pg3"), NOW);
    assert_eq!(wanted(&view), []);
    request(&mut view, Some("pg2"), Some("pg1"), NOW);
    assert_eq!(first(&view), acquire());
}

#[test]
fn an_asynchronous_standby_does_not_compete_in_a_switchover() {
    let mut view = orphan();
    set_sync(&mut view, Sync::new("pg2", ["pg3".into()]));
    for candidate in [None, Some("pg1")] {
        request(&mut view, Some("pg2"), candidate, NOW);
        assert_eq!(wanted(&view), []);
    }
}

#[test]
fn the_candidate_of_a_scheduled_switchover_is_preferred_however_long_the_shutdown_took() {
    let mut view = orphan();
    view.settings.sync_mode = SyncMode::Off;
    add_member(&mut view, "pg3", "127.0.1.3");
    request(&mut view, Some("pg2"), Some("pg3"), LONG_AGO);
    let failover = &mut view.dcs.cluster.as_mut().unwrap().failover.as_mut().unwrap().value;
    failover.scheduled_at = Some("2027-01-01T00:00:00+00:00".into());
    view.facts.leaderless_since = Some(NOW);
    answer(&mut view, "pg2", None);
    answer(&mut view, "pg3", Some(peer(POSITION)));
    view.wall = 1_798_761_600 + 120;
    assert_eq!(wanted(&view), []);
    view.wall = 1_798_761_600 - 120;
    assert_eq!(first(&view), acquire(), "the leader has failed before that time");
}

#[test]
fn a_node_competes_in_a_switchover_if_the_leader_has_counted_on_it() {
    let mut view = orphan();
    request(&mut view, Some("pg2"), None, NOW);
    fail(&mut view, JobKind::Promote);
    assert_eq!(wanted(&view), [], "its promotion has failed for this request");
    view.facts.failure.as_mut().unwrap().at = Moment(NOW.0 - 1000);
    assert_eq!(first(&view), acquire());
    view.watchdog.unusable = true;
    assert_eq!(wanted(&view), []);
}
