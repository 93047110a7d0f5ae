use crate::decide::takeover::*;
use crate::decide::verdicts::takeover::limit::term;
use crate::decide::verdicts::upstream;
use std::time::Duration;

use super::*;
use crate::cluster::{Failover, Lsn, Sync, Versioned};
use crate::config::SyncMode;
use crate::decide::takeover::Readiness::{Candidate, Refused, Witness};
use crate::decide::testing::*;
use crate::decide::*;

const AFTER: Duration = Duration::from_millis(1600);
const SYNCHRONOUS: SyncMode = SyncMode::On { strict: false };
const QUORUM: SyncMode = SyncMode::Quorum { strict: false };

fn ago(milliseconds: u64) -> Moment {
    Moment(NOW.0 - milliseconds)
}

/// Adds the member pg3, and sets the mode with its sync key.
fn of_three(mut view: View, mode: SyncMode) -> View {
    add_member(&mut view, "pg3", "127.0.1.3");
    let sync = view.dcs.cluster.as_ref().unwrap().sync();
    let leader = sync.leader.clone().unwrap();
    let voters = Sync { quorum: 1, ..Sync::new(&leader, [sync.standbys[0].clone(), "pg3".into()]) };
    match mode {
        SyncMode::Off => set_sync(&mut view, Sync::default()),
        SyncMode::Quorum { .. } => set_sync(&mut view, voters),
        SyncMode::On { .. } => {}
    }
    (view.settings.sync_mode, view.settings.takeover_after) = (mode, Some(AFTER));
    view
}

/// One step of the leader. The standbys give these answers, in the order of their names.
fn ask(view: &mut View, now: Moment, answers: [Option<Readiness>; 2]) -> Vec<Call> {
    update_succession(view, now);
    if let Some(limit) = new_limit(view, now) {
        view.facts.succession.limit = Some(limit);
    }
    let calls = begin_requests(view, now);
    for call in &calls {
        learn_answer(view, call, now, answers[usize::from(call.standby == "pg3")], now);
    }
    calls
}

/// A leader whose standbys have given these answers to its first two requests.
fn leader(mode: SyncMode, at: Moment, answers: [Readiness; 2]) -> View {
    let mut view = of_three(primary(), mode);
    assert!(ask(&mut view, at, answers.map(Some)).iter().all(|call| !call.request.binding));
    ask(&mut view, at, answers.map(Some));
    view
}

fn group(view: &View) -> Vec<&str> {
    ready_group(view).into_iter().map(|(name, _)| name).collect()
}

fn write_sync_key(view: &mut View) {
    view.dcs.cluster.as_mut().unwrap().sync.as_mut().unwrap().version += 1;
}

#[test]
fn the_group_has_all_standbys_that_are_ready_if_they_could_take_over() {
    let both = &["pg2", "pg3"][..];
    for (mode, answers, expected) in [
        (SYNCHRONOUS, [Candidate, Witness], both),
        (SYNCHRONOUS, [Candidate, Refused], &["pg2"]),
        (SYNCHRONOUS, [Witness, Candidate], &[]),
        (QUORUM, [Witness, Candidate], both),
        (QUORUM, [Candidate, Refused], &[]),
        (SyncMode::Off, [Refused, Candidate], &[]),
        (SyncMode::Off, [Witness, Witness], &[]),
    ] {
        assert_eq!(group(&leader(mode, NOW, answers)), expected, "{mode:?} {answers:?}");
    }
    let mut view = of_three(primary(), SyncMode::Off);
    (0..2).for_each(|_| drop(ask(&mut view, NOW, [None, Some(Candidate)])));
    assert_eq!(group(&view), ["pg3"]);
    assert_eq!(ready_successor(&leader(QUORUM, NOW, [Witness, Candidate])), Some("pg3"));
}

#[test]
fn an_earlier_release_cannot_read_a_request_to_a_group() {
    #[derive(serde::Deserialize)]
    struct Released {
        binding: bool,
    }
    let alone = Request {
        leader: "pg2".into(),
        sync: 3,
        config: 4,
        binding: true,
        others: Vec::new(),
        origin: Some(Origin { session: i64::MAX, created: 9 }),
    };
    let together = Request { others: vec!["pg3".into()], ..alone.clone() };
    assert!(serde_json::from_str::<Released>(&alone.to_json()).unwrap().binding);
    assert!(serde_json::from_str::<Released>(&together.to_json()).is_err());
    for request in [alone, together] {
        assert_eq!(serde_json::from_str::<Request>(&request.to_json()).unwrap(), request);
    }
    let answers = [(200, "Accepted"), Candidate.to_http(), Witness.to_http(), (501, "Accepted"), (200, "<html>")];
    let read = answers.map(|(status, text)| Readiness::from_http(status, text.as_bytes()));
    assert_eq!(read, [Refused, Candidate, Witness, Refused, Refused]);
}

#[test]
fn the_leader_stops_unless_a_standby_agrees_again_or_the_sync_key_is_written() {
    let view = leader(SYNCHRONOUS, ago(799), [Candidate; 2]);
    assert_eq!((release(&view, NOW), guard(&view, NOW)), (None, None));
    let mut view = leader(SYNCHRONOUS, ago(1280), [Candidate; 2]);
    let write = Write::Sync { sync: view.dcs.cluster.as_ref().unwrap().sync(), version: Some(0) };
    assert_eq!((release(&view, ago(480)), guard(&view, ago(1))), (Some(write), None));
    assert_eq!(guard(&view, NOW).unwrap().actions, [Job::Stop { mode: StopMode::Immediate }.into()]);
    let Permit::Until(term) = permit(&view) else { panic!("no term") };
    assert!(term.quit > NOW && term.quit < term.kill && term.kill < ago(1280) + AFTER);
    let mut kept = view.clone();
    ask(&mut kept, ago(1), [None, Some(Witness)]);
    assert!(guard(&kept, NOW).is_none() && release(&kept, NOW).is_some());
    ask(&mut view, NOW, [Some(Candidate); 2]);
    assert!(has_ended(&view, NOW), "a limit that has ended is not extended");
    write_sync_key(&mut view);
    assert_eq!((release(&view, NOW), guard(&view, NOW)), (None, None));
}

#[test]
fn the_limit_begins_with_the_silence_of_a_majority() {
    let since = |times: &[u64]| {
        let waiting = |time: &u64| Waiting {
            name: time.to_string(),
            since: Moment(*time),
            has_agreed: true,
            may_take_over: *time > 3,
        };
        Limit { versions: Versions { sync: 0, config: 0 }, group: times.iter().map(waiting).collect() }.since().0
    };
    assert_eq!([since(&[5]), since(&[9, 5]), since(&[9, 5, 7]), since(&[1, 9, 5, 7])], [5, 9, 7, 7]);
    assert_eq!(since(&[1, 2, 9]), 9, "the silent majority has nobody who may take over");
}

#[test]
fn a_standby_joins_the_group_only_with_a_new_version_of_the_sync_key() {
    let mut view = leader(SYNCHRONOUS, ago(400), [Candidate, Refused]);
    assert_eq!(release(&view, NOW), None);
    ask(&mut view, NOW, [Some(Candidate); 2]);
    assert_eq!((group(&view), release(&view, NOW).is_some()), (vec!["pg2"], true));
    write_sync_key(&mut view);
    assert_eq!(ask(&mut view, NOW, [Some(Candidate); 2])[0].request.others, ["pg3"]);
}

#[test]
fn in_asynchronous_mode_the_leader_creates_an_empty_sync_key() {
    let mut view = of_three(primary(), SyncMode::Off);
    view.dcs.cluster.as_mut().unwrap().sync = None;
    assert_eq!(release(&view, NOW), None);
    ask(&mut view, NOW, [Some(Candidate); 2]);
    assert_eq!(release(&view, NOW), Some(Write::Sync { sync: Sync::default(), version: None }));
    view.watchdog.is_too_slow = true;
    assert_eq!(release(&view, NOW), None);
}

#[test]
fn a_leader_that_has_stopped_for_nothing_relies_on_the_lease_for_a_minute() {
    let binds = |silent: u64, holder: &str, after: u64| {
        let mut view = leader(SYNCHRONOUS, ago(silent), [Candidate; 2]);
        update_succession(&mut view, NOW);
        write_sync_key(&mut view);
        view.dcs.cluster.as_mut().unwrap().leader.as_mut().unwrap().name = holder.into();
        update_succession(&mut view, NOW);
        view.dcs.cluster.as_mut().unwrap().leader.as_mut().unwrap().name = "pg1".into();
        new_limit(&view, NOW + Duration::from_secs(after)).is_some()
    };
    assert!(!binds(1280, "pg1", 59) && binds(1280, "pg1", 60));
    assert!(binds(1279, "pg1", 0) && binds(1280, "pg2", 0));
}

#[test]
fn postgres_is_neither_started_nor_promoted_while_a_standby_may_soon_take_over() {
    let mut view = leader(SYNCHRONOUS, ago(900), [Candidate; 2]);
    view.pg.server.as_mut().unwrap().in_recovery = true;
    assert_eq!(wanted(&view), []);
    (view.pg.process, view.pg.server, view.pg.crashed) = (Process::Down, None, true);
    assert_eq!(wanted(&view), []);
    write_sync_key(&mut view);
    assert_eq!(first(&view), Job::Start(StartAs::Primary).into());
}

#[test]
fn the_watchdog_is_due_after_the_guard_and_before_a_takeover_and_survives_between_requests() {
    assert_eq!(last_keepalive(&leader(QUORUM, NOW, [Candidate; 2])), None);
    let mut view = leader(SyncMode::Off, NOW, [Candidate; 2]);
    for after in (1500..=10_000).step_by(50).map(Duration::from_millis) {
        view.settings.takeover_after = Some(after);
        let (timeout, (due, latest)) = (watchdog_timeout(&view).unwrap(), last_keepalive(&view).unwrap());
        assert!(due + timeout >= term(&view).unwrap().kill && latest + timeout < NOW + after, "{after:?}");
        assert!(timeout > after / 4 && due >= NOW + after / 4, "{after:?}");
    }
}

#[test]
fn a_synchronous_standby_whose_agent_is_silent_is_replaced_if_there_is_another() {
    let mut view = leader(SYNCHRONOUS, ago(1200), [Candidate; 2]);
    let removes =
        |view: &View| wanted(view).contains(&Write::Sync { sync: Sync::new("pg1", []), version: Some(0) }.into());
    let mut alone = view.clone();
    let senders = &mut view.pg.server.as_mut().unwrap().wal_senders;
    senders.push(WalSender { application_name: "pg3".into(), sync_state: "async".into(), ..senders[0].clone() });
    for time in [800, 400, 0] {
        assert!(!removes(&view));
        ask(&mut view, ago(time), [None, Some(Candidate)]);
        ask(&mut alone, ago(time), [None, Some(Candidate)]);
    }
    assert!(removes(&view) && !removes(&alone));
}

fn request(others: &[&str]) -> Request {
    let others = others.iter().map(ToString::to_string).collect();
    Request {
        leader: "pg2".into(),
        sync: 0,
        config: 0,
        binding: true,
        others,
        origin: Some(Origin { session: 2, created: 1 }),
    }
}

/// A standby that has agreed to a binding request this long ago.
fn standby(mode: SyncMode, silent: u64, others: &[&str]) -> View {
    let mut view = of_three(replica(), mode);
    view.facts.takeover_promise = Some(Promise { at: ago(silent), request: request(others) });
    view
}

fn takes_over(view: &View) -> bool {
    let is_synchronous = view.settings.sync_mode != SyncMode::Off;
    wanted(view) == [Write::TakeOver { leader: 1, sync: 0, config: 0, is_synchronous }.into()]
}

/// Whether a standby takes over after this answer of pg3, which is otherwise in its favour.
fn takes_over_with(mode: SyncMode, others: &[&str], change: impl FnOnce(&mut Peer)) -> bool {
    let mut view = standby(mode, 2000, others);
    let silence = Some(Silence { since: ago(1650), detached: Some(0) });
    let mut peer = Peer { position: Some(Lsn(POSITION)), may_lead: true, priority: 1, silence, ..Peer::default() };
    change(&mut peer);
    view.peers = Some(Peers { asked: NOW, answers: [("pg3".to_owned(), Some(peer))].into() });
    assert_eq!(why_race_was_lost(&view, NOW), None);
    takes_over(&view)
}

#[test]
fn a_group_of_one_takes_over_when_its_promise_has_ended() {
    assert!(takes_over(&standby(SYNCHRONOUS, 1650, &[])) && !takes_over(&standby(SYNCHRONOUS, 1649, &[])));
    assert_eq!(decide(&standby(SYNCHRONOUS, 650, &[]), NOW).recheck, Duration::from_millis(1000));
}

#[test]
fn a_larger_group_needs_the_silence_of_a_majority() {
    for mode in [SYNCHRONOUS, QUORUM, SyncMode::Off] {
        let asked = vec![("pg3".to_owned(), "http://127.0.1.3:8008/patroni".to_owned())];
        assert_eq!(first(&standby(mode, 1650, &["pg3"])), Action::AskPeers(asked));
        assert!(takes_over_with(mode, &["pg3"], |_| {}));
        assert!(!takes_over_with(mode, &["pg3"], |peer| peer.silence = None));
        assert!(!takes_over_with(mode, &["pg3"], |peer| peer.silence.as_mut().unwrap().since = ago(1649)));
        assert!(
            takes_over_with(mode, &["pg3", "pg4"], |_| {}) && !takes_over_with(mode, &["pg3", "pg4", "pg5"], |_| {})
        );
    }
}

#[test]
fn the_mode_determines_whose_position_counts() {
    let results =
        |change: fn(&mut Peer)| [SYNCHRONOUS, QUORUM, SyncMode::Off].map(|it| takes_over_with(it, &["pg3"], change));
    assert_eq!(results(|peer| peer.position = Some(Lsn(POSITION + 1))), [true, false, false]);
    assert_eq!(results(|peer| peer.priority = 2), [true, false, false]);
    assert_eq!(results(|peer| (peer.position, peer.may_lead) = (Some(Lsn(POSITION + 1)), false)), [true, false, true]);
    assert_eq!(results(|peer| peer.position = None), [true, false, false]);
    assert_eq!(results(|peer| peer.silence.as_mut().unwrap().detached = Some(-1)), [true, false, true]);
    // A Patroni node is not in the group.
    assert!(takes_over_with(SyncMode::Off, &[], |_| {}));
    assert!(!takes_over_with(SyncMode::Off, &[], |peer| peer.position = Some(Lsn(POSITION + 1))));
}

#[test]
fn a_standby_without_a_position_delays_an_asynchronous_takeover_for_two_seconds() {
    for (silent, is_over) in [(3649, false), (3650, true)] {
        let mut view = standby(SyncMode::Off, silent, &[]);
        let peer = Peer { may_lead: true, ..Peer::default() };
        view.peers = Some(Peers { asked: NOW, answers: [("pg3".to_owned(), Some(peer))].into() });
        assert_eq!(takes_over(&view), is_over);
    }
}

#[test]
fn a_voter_receives_no_wal_until_the_keys_change() {
    let mut view = standby(QUORUM, 1280, &["pg3"]);
    learn_silence(&mut view, ago(1));
    assert_eq!((wanted(&view), answer(&view, &request(&[]), NOW)), (vec![], Candidate));
    learn_silence(&mut view, NOW);
    assert_eq!((wanted(&view), answer(&view, &request(&[]), NOW)), (vec![Chore::Follow(None).into()], Refused));
    view.pg.server.as_mut().unwrap().upstream = None;
    assert_eq!(silence(&view, NOW).unwrap().detached, None);
    view.pg.server.as_mut().unwrap().wal_receiver = None;
    assert_eq!((wanted(&view), silence(&view, NOW).unwrap().detached), (vec![], Some(0)));
    let mut crashed = view.clone();
    (crashed.pg.process, crashed.pg.server) = (Process::Down, None);
    assert_eq!(
        upstream::source(
            &crashed,
            crashed.dcs.cluster.as_ref().unwrap(),
            Upstream { host: "h".into(), port: 1.into() }
        ),
        None
    );
    write_sync_key(&mut view);
    assert!(matches!(first(&view), Action::Chore(Chore::Follow(Some(_)))));
}

#[test]
fn a_standby_takes_over_only_from_the_leader_and_the_state_that_it_has_agreed_to() {
    let change = |change: fn(&mut View)| {
        let mut view = standby(SYNCHRONOUS, 2000, &[]);
        change(&mut view);
        takes_over(&view)
    };
    fn request_switchover(view: &mut View, at: Option<&str>) {
        let value = Failover { leader: Some("pg2".into()), scheduled_at: at.map(Into::into), ..Failover::default() };
        view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value, version: 0 });
    }
    assert!(change(|view| request_switchover(view, Some("2099-01-01T00:00:00Z"))));
    assert!(!change(|view| request_switchover(view, None)));
    assert!(!change(write_sync_key));
    assert!(!change(|view| view.dcs.cluster.as_mut().unwrap().leader.as_mut().unwrap().session = 3));
    assert!(!change(|view| view.dcs.cluster.as_mut().unwrap().sync_created = 2));
    assert!(!change(|view| view.dcs.cluster.as_mut().unwrap().config.as_mut().unwrap().version = 1));
    assert!(!change(|view| view.facts.takeover_promise.as_mut().unwrap().request.leader = "pg3".into()));
    assert!(!change(|view| set_sync(view, Sync::new("pg2", []))));
    assert!(!change(|view| set_optime(view, POSITION + (2 << 20))));
    assert!(!change(|view| view.settings.takeover_after = None));
    assert!(!change(|view| view.settings.pause = true));
    assert!(!change(|view| drop(view.me.tags.insert("nofailover".into(), true.into()))));
    assert!(!change(|view| view.dcs.reachable = false));
}

#[test]
fn a_standby_waits_even_if_it_cannot_lead_but_not_after_an_attempt_to_take_over() {
    let mut view = standby(SYNCHRONOUS, 2000, &[]);
    view.learn_write_begins(&Write::TakeOver { leader: 1, sync: 0, config: 0, is_synchronous: true });
    let with = |sync, config| Request { sync, config, ..request(&[]) };
    assert_eq!([with(0, 0), with(1, 0), with(0, 1)].map(|it| answer(&view, &it, NOW)), [Refused, Candidate, Candidate]);
    (view.pg.process, view.pg.server) = (Process::Down, None);
    assert_eq!(answer(&view, &with(1, 0), NOW), Witness);
}

#[test]
fn an_early_takeover_is_named_in_the_history() {
    let mut view = primary();
    view.pg.server.as_mut().unwrap().history = Some(crate::cluster::History::parse(br#"[[1,5,"no target"]]"#));
    view.learn_written(&Write::TakeOver { leader: 1, sync: 0, config: 0, is_synchronous: true }, None, NOW);
    let reason = |view: &View| match first(view) {
        Action::Write(Write::History { history, .. }) => history.0[0].reason.clone(),
        other => panic!("{other:?}"),
    };
    assert_eq!(reason(&view), "early takeover");
    view.learn_written(&Write::acquire(&Cluster::default()), None, NOW);
    assert_eq!(reason(&view), "no target");
}

#[test]
fn a_promise_of_failsafe_mode_delays_only_a_takeover_from_another_leader() {
    let with_promise = |name: &str, silent| {
        let mut view = standby(SYNCHRONOUS, silent, &[]);
        view.settings.failsafe_mode = true;
        let leader = failsafe::Call { name: name.into(), ..failsafe::Call::default() };
        view.learn_promise(failsafe::FailsafePromise { at: ago(5000), leader });
        view
    };
    let mut free = with_promise("pg2", 2000);
    let Action::Write(write @ Write::TakeOver { .. }) = first(&free) else { panic!("{:?}", decide(&free, NOW)) };
    // The new keys arrive before the answer to the write.
    free.facts.last_leader = Some("pg1".into());
    free.learn_written(&write, None, NOW);
    assert_eq!(free.facts.failsafe_promise, None);

    assert_eq!(answer(&with_promise("pg2", 0), &request(&[]), NOW), Candidate);
    let mut bound = with_promise("pg4", 2000);
    assert_eq!((wanted(&bound), answer(&bound, &request(&[]), NOW)), (vec![], Witness));
    assert!(decide(&bound, NOW).status.contains("has not expired yet"));
    bound.facts.takeover_promise = None;
    assert!(decide(&bound, NOW).status.contains("has not expired yet"));
}
