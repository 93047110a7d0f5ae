use super::*;
use crate::cluster::Sync;
use crate::cluster::{Lsn, Versioned};
use crate::decide::failsafe::*;
use crate::decide::testing::*;
use crate::decide::verdicts::failsafe::binding_promise;
use crate::decide::*;
use serde_json::{Value, json};

fn members(names: &[&str]) -> IndexMap<String, String> {
    names.iter().map(|name| (name.to_string(), format!("http://127.0.1.{}:8008/patroni", &name[2..]))).collect()
}

fn in_failsafe_mode(mut view: View) -> View {
    view.settings.failsafe_mode = true;
    let key = Versioned { value: members(&["pg1", "pg2"]), version: 3 };
    view.dcs.cluster.as_mut().unwrap().failsafe = Some(key);
    view
}

/// pg1 is the leader, and the DCS has been unavailable for this many seconds.
fn cut_off(seconds: u64) -> View {
    let mut view = in_failsafe_mode(primary());
    (view.dcs.reachable, view.dcs.session_until) = (false, Moment(NOW.0 + 30_000 - seconds * 1000));
    view
}

#[test]
fn the_members_are_first_asked_after_a_third_of_a_shortened_lease() {
    let mut view = cut_off(0);
    view.dcs.lease_shortened_by = std::time::Duration::from_secs(6);
    view.dcs.session_until = Moment(NOW.0 + 24_000);
    assert_eq!(crate::decide::verdicts::failsafe::due(&view, NOW), Moment(NOW.0 + 8000));
}

#[test]
fn requests_survive_a_round_trip() {
    let slots = [("pg2".to_string(), Lsn(7))].into_iter().collect();
    let call = Call { name: "pg1".into(), conn_url: "c".into(), api_url: "a".into(), slots };
    let Value::Object(body) = serde_json::from_str(&call.to_json()).unwrap() else { panic!() };
    assert_eq!(Call::read(&body), Some(call));
    let Value::Object(body) = json!({"name": "pg1"}) else { panic!() };
    assert_eq!(Call::read(&body), None);
}

#[test]
fn the_leader_updates_the_key_only_in_failsafe_mode() {
    let mut view = primary();
    assert_eq!(wanted(&view), []);
    view.settings.failsafe_mode = true;
    assert_eq!(wanted(&view), [Write::Failsafe { members: members(&["pg1", "pg2"]), version: None }.into()]);
    let mut view = in_failsafe_mode(view);
    assert_eq!(wanted(&view), []);
    view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
    let key = Write::Failsafe { members: members(&["pg1"]), version: Some(3) };
    assert!(wanted(&view).contains(&key.into()));
}

#[test]
fn without_the_dcs_the_leader_asks_all_members_every_loop_wait() {
    assert_eq!(wanted(&cut_off(9)), []);
    let Action::AskFailsafe { members: asked, call } = first(&cut_off(10)) else { panic!() };
    assert_eq!(asked, [("pg2".to_string(), "http://127.0.1.2:8008/patroni".to_string())]);
    assert_eq!((call.name.as_str(), call.slots["pg1"]), ("pg1", Lsn(POSITION)));
    // A member that was added just before may already know that it can become the leader.
    let mut view = cut_off(10);
    view.learn_write_begins(&Write::Failsafe { members: members(&["pg1", "pg3"]), version: Some(3) });
    let Action::AskFailsafe { members: asked, .. } = first(&view) else { panic!() };
    assert_eq!(asked.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>(), ["pg2", "pg3"]);
    // What was read since then is equally recent.
    view.dcs.cluster.as_mut().unwrap().failsafe.as_mut().unwrap().version = 4;
    assert!(matches!(first(&view), Action::AskFailsafe { members, .. } if members.len() == 1));
    let mut view = cut_off(10);
    view.facts.failsafe_asked = Some(Moment(NOW.0 - 9_999));
    assert_eq!(wanted(&view), []);
    view.facts.failsafe_asked = Some(Moment(NOW.0 - 10_000));
    assert!(matches!(first(&view), Action::AskFailsafe { .. }));
    // If the leader depends only on the members' promises, it asks as often.
    view.dcs.failsafe_until = NOW + Duration::from_secs(21);
    assert!(matches!(first(&view), Action::AskFailsafe { .. }));
    view.facts.failsafe_asked = Some(Moment(NOW.0 - 9_999));
    assert_eq!(wanted(&view), []);
    assert!(is_active(&view, NOW));
}

fn answers(result: Result<&[(&str, u64)], &str>) -> Answers {
    let positions = |list: &[(&str, u64)]| list.iter().map(|(name, lsn)| (name.to_string(), Lsn(*lsn))).collect();
    Answers { asked: NOW, result: result.map(positions).map_err(str::to_owned) }
}

#[test]
fn two_refusals_in_a_row_end_the_extension_but_not_the_lease_of_the_session() {
    let mut view = cut_off(31);
    view.dcs.session = None;
    assert!(view.learn_failsafe(answers(Ok(&[])), NOW));
    assert_eq!((view.dcs.failsafe_until, guard(&view, NOW)), (NOW + Duration::from_secs(30), None));
    assert!(decide(&view, NOW).status.contains("all members are accessible"));
    view.facts.failsafe_asked = Some(NOW);
    assert!(!view.learn_failsafe(answers(Err("pg2 does not answer")), NOW));
    assert_eq!(guard(&view, NOW), None);
    let decision = decide(&view, NOW);
    assert!(decision.status.contains("not all members are accessible"), "{}", decision.status);
    assert_eq!(decision.recheck, Duration::from_secs(1));
    let soon = NOW + Duration::from_secs(1);
    assert!(matches!(decide(&view, soon).actions[..], [Action::AskFailsafe { .. }]));
    let mut back = view.clone();
    assert!(back.learn_failsafe(answers(Ok(&[])), soon));
    assert!(!back.learn_failsafe(answers(Err("pg2 does not answer")), soon));
    assert_eq!(guard(&back, soon), None, "the count begins anew");
    assert!(!view.learn_failsafe(answers(Err("pg2 does not answer")), soon));
    let stop = guard(&view, soon).map(|decision| decision.actions);
    assert_eq!(stop, Some(vec![Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into()]));
    let mut view = cut_off(10);
    view.facts.failsafe_refusals = 1;
    assert!(!view.learn_failsafe(answers(Err("pg2 does not answer")), NOW));
    assert_eq!(guard(&view, NOW), None, "the session's lease lasts for 20 s more");
}

#[test]
fn the_leader_advances_the_slots_of_cascading_members_to_their_reported_positions() {
    let mut view = cut_off(31);
    view.dcs.session = None;
    add_member(&mut view, "pg3", "127.0.1.3");
    let pg3 = &mut view.dcs.cluster.as_mut().unwrap().members["pg3"].data;
    pg3.tags.insert("replicatefrom".into(), "pg2".into());
    let slot = Slot { name: "pg3".into(), position: Lsn(1), ..Slot::default() };
    view.pg.server.as_mut().unwrap().slots.push(slot);
    view.facts.failsafe_asked = Some(NOW);
    view.learn_failsafe(answers(Ok(&[])), NOW);
    assert_eq!(wanted(&view), []);
    view.learn_failsafe(answers(Ok(&[("pg2", 8), ("pg3", 9)])), NOW);
    let advance = vec![("pg3".to_string(), 9)];
    assert_eq!(wanted(&view), [Chore::Slots { create: vec![], drop: vec![], advance }.into()]);
}

#[test]
fn only_a_leader_in_the_failsafe_key_asks_the_members() {
    let mut view = cut_off(20);
    view.settings.failsafe_mode = false;
    assert_eq!(wanted(&view), []);
    let mut view = cut_off(20);
    view.dcs.cluster.as_mut().unwrap().failsafe.as_mut().unwrap().value.shift_remove("pg1");
    assert_eq!(wanted(&view), []);
    let mut view = cut_off(20);
    view.settings.pause = true;
    assert_eq!(wanted(&view), []);
    let mut view = in_failsafe_mode(replica());
    (view.dcs.reachable, view.dcs.session_until) = (false, Moment(NOW.0 + 10_000));
    assert_eq!(wanted(&view), []);
}

#[test]
fn a_replica_accepts_the_leader_and_another_leader_does_not() {
    assert_eq!(answer(&replica()), Ok(Some(Lsn(POSITION))));
    assert_eq!(answer(&primary()), Err("Running as a leader"));
    let mut view = replica();
    lead_by(&mut view, "pg1");
    assert_eq!(answer(&view), Err("Running as a leader"));
}

#[test]
fn members_that_promised_to_follow_or_are_missing_in_the_key_do_not_compete() {
    let mut view = in_failsafe_mode(replica());
    view.dcs.cluster.as_mut().unwrap().leader = None;
    set_sync(&mut view, Sync::default());
    view.peers = Some(Peers { asked: NOW, answers: [("pg2".to_string(), None)].into_iter().collect() });
    assert_eq!(first(&view), Write::AcquireLeader { sync: Some(0), status: Some(0), config: Some(0) }.into());
    view.dcs.cluster.as_mut().unwrap().members["pg2"].data.role = "primary".into();
    let leader = Call { name: "pg2".into(), ..Call::default() };
    view.facts.failsafe_promise = Some(FailsafePromise { at: Moment(NOW.0 - 29_999), leader });
    assert_eq!(wanted(&view), []);
    assert!(is_active(&view, NOW));
    view.facts.failsafe_promise.as_mut().unwrap().at = Moment(NOW.0 - 30_000);
    assert_eq!(first(&view), Write::AcquireLeader { sync: Some(0), status: Some(0), config: Some(0) }.into());
    view.dcs.cluster.as_mut().unwrap().failsafe.as_mut().unwrap().value.shift_remove("pg1");
    assert_eq!(wanted(&view), []);
}

#[test]
fn a_replica_advances_its_slots_to_the_leaders_positions_and_creates_none() {
    let mut view = in_failsafe_mode(replica());
    add_member(&mut view, "pg3", "127.0.1.3");
    let slot = |name: &str, position| Slot { name: name.into(), position: Lsn(position), ..Slot::default() };
    view.pg.server.as_mut().unwrap().slots = vec![slot("pg2", 1), slot("pg3", 1)];
    view.dcs.reachable = false;
    let slots = [("pg3".to_string(), Lsn(9))].into_iter().collect();
    let leader = Call { name: "pg2".into(), slots, ..Call::default() };
    view.facts.failsafe_promise = Some(FailsafePromise { at: NOW, leader });
    let wanted = wanted(&view);
    let [Action::Chore(Chore::Slots { create, drop, advance })] = &wanted[..] else { panic!("{wanted:?}") };
    assert_eq!((create.len(), drop.len()), (0, 0));
    assert!(advance.contains(&("pg3".to_string(), 9)), "{advance:?}");
}

#[test]
fn a_lease_acquired_after_the_promise_is_released() {
    let mut view = in_failsafe_mode(replica());
    lead_by(&mut view, "pg1");
    view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
    let leader = Call { name: "pg2".into(), ..Call::default() };
    view.facts.failsafe_promise = Some(FailsafePromise { at: NOW, leader });
    assert_eq!(first(&view), Write::ReleaseLeader.into());
}

#[test]
fn members_that_are_only_in_the_failsafe_key_are_also_asked_in_a_race() {
    let mut view = in_failsafe_mode(replica());
    let cluster = view.dcs.cluster.as_mut().unwrap();
    cluster.leader = None;
    cluster.members.shift_remove("pg2");
    set_sync(&mut view, Sync::default());
    let pg2 = ("pg2".to_string(), "http://127.0.1.2:8008/patroni".to_string());
    assert_eq!(first(&view), Action::AskPeers(vec![pg2]));
}

/// pg1 has just promised to follow pg2, whose leader key no longer exists.
fn bound() -> View {
    let mut view = in_failsafe_mode(replica());
    let cluster = view.dcs.cluster.as_mut().unwrap();
    (cluster.leader, cluster.members["pg2"].data.role) = (None, "primary".into());
    view.peers = Some(Peers { asked: NOW, answers: [("pg2".to_string(), None)].into_iter().collect() });
    let leader = Call { name: "pg2".into(), api_url: "http://127.0.1.2:8008/patroni".into(), ..Call::default() };
    view.facts.failsafe_promise = Some(FailsafePromise { at: NOW, leader });
    view.facts.leaders_seen.insert("pg2".into());
    view
}

#[test]
fn the_role_of_a_leader_that_this_agent_has_never_seen_in_the_leader_key_does_not_end_the_promise() {
    let mut view = bound();
    view.facts.leaders_seen.clear();
    view.dcs.cluster.as_mut().unwrap().members["pg2"].data.role = "replica".into();
    assert_eq!(wanted(&view), []);
    assert!(decide(&view, NOW).status.contains("pg2 leads in failsafe mode"));
}

#[test]
fn a_leader_that_hands_over_after_the_outage_releases_the_members_from_their_promises() {
    let mut view = bound();
    assert_eq!(wanted(&view), []);
    view.dcs.cluster.as_mut().unwrap().members["pg2"].data.role = "demoted".into();
    assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
    lead_by(&mut view, "pg1");
    set_sync(&mut view, Sync::new("pg1", []));
    assert_eq!(first(&view), Job::Promote.into());
    view.learn_job_succeeded(&Job::Promote, NOW);
    view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
    assert!(!is_active(&view, NOW));
}

#[test]
fn a_short_session_does_not_shorten_the_margin_before_the_promises_end() {
    for (session_timeout, seconds) in [(30_000, 30), (10_000, 28)] {
        let mut view = cut_off(0);
        view.dcs.session_timeout = session_timeout;
        view.learn_failsafe(Answers { asked: NOW, result: Ok(IndexMap::new()) }, NOW);
        assert_eq!(view.dcs.failsafe_until, NOW + Duration::from_secs(seconds));
    }
}

#[test]
fn a_former_leader_that_steps_down_does_not_end_the_promise_to_another_one() {
    let mut view = bound();
    add_member(&mut view, "pg3", "127.0.1.3");
    view.facts.leaders_seen.insert("pg3".into());
    let later = NOW + Duration::from_secs(5);
    view.learn_promise(FailsafePromise {
        at: later,
        leader: Call { name: "pg3".into(), api_url: "http://127.0.1.3:8008/patroni".into(), ..Call::default() },
    });
    view.dcs.cluster.as_mut().unwrap().members["pg3"].data.role = "demoted".into();
    let is_excluded = |at| binding_promise(&view, view.dcs.cluster.as_ref().unwrap(), at).is_some();
    assert!(is_excluded(later) && !is_excluded(NOW + view.settings.ttl));
}

#[test]
fn a_replica_that_reaches_the_store_advances_its_slots_while_the_leader_does_not() {
    let mut view = bound();
    let cluster = view.dcs.cluster.as_mut().unwrap();
    cluster.members.shift_remove("pg2");
    view.pg.server.as_mut().unwrap().slots[0].position = Lsn(1);
    view.facts.failsafe_promise.as_mut().unwrap().leader.slots.insert("pg2".into(), Lsn(9));
    let advance = vec![("pg2".to_string(), 9)];
    assert_eq!(wanted(&view), [Chore::Slots { create: vec![], drop: vec![], advance }.into()]);
}

#[test]
fn a_single_node_has_nobody_to_ask() {
    let mut view = cut_off(10);
    view.dcs.cluster.as_mut().unwrap().failsafe.as_mut().unwrap().value.shift_remove("pg2");
    assert!(matches!(first(&view), Action::AskFailsafe { members, .. } if members.is_empty()));
}

#[test]
fn a_primary_that_does_not_answer_acquires_the_lease_only_while_the_promises_last() {
    let mut view = in_failsafe_mode(primary());
    (view.pg.server, view.dcs.cluster.as_mut().unwrap().leader) = (None, None);
    assert_eq!(wanted(&view), []);
    view.dcs.failsafe_until = NOW + Duration::from_secs(10);
    assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
}
