use super::*;
use crate::cluster::{Status, Versioned};
use crate::config::{PermanentSlot, SlotKind, SlotMatcher};
use crate::decide::testing::*;
use crate::decide::verdicts::slots::published;
use crate::decide::*;

fn slots(create: &[&str], drop: &[&str], advance: &[(&str, u64)]) -> Action {
    let own = |names: &[&str]| names.iter().map(ToString::to_string).collect();
    let advance = advance.iter().map(|(name, lsn)| (name.to_string(), *lsn)).collect();
    Chore::Slots { create: own(create), drop: own(drop), advance }.into()
}

fn server(view: &mut View) -> &mut Server {
    view.pg.server.as_mut().unwrap()
}

fn slot(name: &str) -> Slot {
    Slot { name: name.into(), position: Lsn(POSITION), ..Default::default() }
}

fn logical(name: &str) -> Slot {
    Slot { logical: true, database: "d".into(), plugin: "p".into(), ..slot(name) }
}

fn publish(view: &mut View, slots: &[(&str, u64)]) {
    let slots = slots.iter().map(|(name, lsn)| (name.to_string(), Lsn(*lsn))).collect();
    let status = Status { slots: Some(slots), ..Default::default() };
    view.dcs.cluster.as_mut().unwrap().status = Some(Versioned { value: status, version: 0 });
}

fn decoder(view: &mut View) {
    let kind = SlotKind::Logical { database: "d".into(), plugin: "p".into() };
    view.settings.slots = vec![PermanentSlot { name: "decoder".into(), kind }];
}

fn chores_of(view: &View) -> Vec<Action> {
    let is_chore = |action: &Action| !matches!(action, Action::Write(_));
    wanted(view).into_iter().filter(is_chore).collect()
}

#[test]
fn a_slot_that_has_lost_its_wal_is_reported_once_with_its_member() {
    let mut view = primary();
    let mut looked = view.pg.server.clone().unwrap();
    looked.slots.extend([slot("theirs"), slot("fine")]);
    looked.slots[0].lost = true;
    looked.slots[1].lost = true;
    let lost: Vec<_> = newly_lost(&view, &looked).map(|(slot, member)| (slot.name.as_str(), member)).collect();
    assert_eq!(lost, [("pg2", Some("pg2")), ("theirs", None)]);
    view.pg.server = Some(looked.clone());
    assert_eq!(newly_lost(&view, &looked).count(), 0);
}

#[test]
fn slot_names_are_derived_as_in_patroni() {
    assert_eq!(slot_name("postgresql0"), "postgresql0");
    assert_eq!(slot_name("PG-1.example"), "pg_1_example");
    assert_eq!(slot_name("a@b"), "au0064b");
    assert_eq!(slot_name(&"x".repeat(80)).len(), 63);
}

#[test]
fn the_slot_of_a_new_member_is_created_and_unknown_slots_are_dropped() {
    let mut view = primary();
    add_member(&mut view, "pg3", "127.0.1.3");
    assert_eq!(first(&view), slots(&["pg3"], &[], &[]));
    server(&mut view).slots.push(slot("pg3"));
    server(&mut view).slots.push(slot("left"));
    server(&mut view).slots.push(Slot { active: true, ..slot("used") });
    server(&mut view).slots.push(logical("their"));
    assert_eq!(first(&view), slots(&[], &["left", "their"], &[]));
    view.settings.ignore_slots = vec![SlotMatcher { kind: Some("logical".into()), ..Default::default() }];
    assert_eq!(first(&view), slots(&[], &["left"], &[]));
    view.settings.pause = true;
    assert_eq!(chores_of(&view), []);
}

#[test]
fn unusable_slots_are_dropped_and_created_again() {
    let mut view = primary();
    server(&mut view).slots[0].active = false;
    assert_eq!(chores_of(&view), []);
    server(&mut view).slots[0].lost = true;
    assert_eq!(first(&view), slots(&[], &["pg2"], &[]));
    decoder(&mut view);
    server(&mut view).slots = vec![slot("pg2"), Slot { plugin: "other".into(), ..logical("decoder") }];
    assert_eq!(first(&view), slots(&[], &["decoder"], &[]));
    // pg3 replicates from pg2, so nothing advances the xmin of its slot here.
    let mut view = primary();
    add_member(&mut view, "pg3", "127.0.1.3");
    let cluster = view.dcs.cluster.as_mut().unwrap();
    cluster.members["pg3"].data.tags.insert("replicatefrom".into(), "pg2".into());
    server(&mut view).slots.push(Slot { has_xmin: true, ..slot("pg3") });
    assert_eq!(first(&view), slots(&[], &["pg3"], &[]));
    server(&mut view).slots[1] = Slot { position: Lsn(0), ..slot("pg3") };
    assert_eq!(first(&view), slots(&[], &["pg3"], &[]));
    server(&mut view).slots[1] = Slot { position: Lsn(1), ..slot("pg3") };
    view.dcs.cluster.as_mut().unwrap().members["pg3"].data.xlog_location = Some(Lsn(5));
    assert_eq!(first(&view), slots(&[], &[], &[("pg3", 5)]));
}

#[test]
fn the_slot_of_a_member_that_left_is_retained_for_member_slots_ttl() {
    let mut view = primary();
    server(&mut view).slots[0].active = false;
    view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
    view.facts.members_seen.insert("pg2".into(), NOW);
    set_sync(&mut view, crate::cluster::Sync::new("pg1", ["pg2".into()]));
    let chores_at = |view: &mut View, after: u64| {
        view.pg.observed = NOW + Duration::from_secs(after);
        chores(view, &view.dcs.cluster.clone().unwrap(), &view.pg.server.clone().unwrap())
    };
    assert_eq!(chores_at(&mut view, 1799), []);
    assert_eq!(chores_at(&mut view, 1800), [slots(&[], &["pg2"], &[])]);

    // A retention of zero has ended it for good.
    let ttl = std::mem::take(&mut view.settings.member_slots_ttl);
    view.learn_cluster(view.dcs.cluster.clone().unwrap(), NOW + Duration::from_secs(1));
    view.settings.member_slots_ttl = ttl;
    assert_eq!(chores_at(&mut view, 2), [slots(&[], &["pg2"], &[])]);
}

#[test]
fn a_replica_has_the_slots_of_the_other_members_and_advances_them() {
    let mut view = replica();
    server(&mut view).slots.clear();
    publish(&mut view, &[("pg2", POSITION), ("pg1", 1)]);
    assert_eq!(first(&view), slots(&["pg2"], &[], &[]));
    server(&mut view).slots.push(Slot { position: Lsn(1), ..slot("pg2") });
    assert_eq!(first(&view), slots(&[], &[], &[("pg2", POSITION)]));
    server(&mut view).replayed = Lsn(POSITION - 1);
    server(&mut view).received = Lsn(POSITION - 1);
    assert_eq!(first(&view), slots(&[], &[], &[("pg2", POSITION - 1)]));
    view.settings.use_slots = false;
    server(&mut view).upstream_slot = String::new();
    assert_eq!(first(&view), slots(&[], &["pg2"], &[]));
}

#[test]
fn logical_slots_are_created_on_the_primary_and_copied_to_streaming_standbys() {
    let made = |lsn| LogicalSlot { name: "decoder".into(), database: "d".into(), plugin: "p".into(), lsn: Lsn(lsn) };
    let mut view = primary();
    decoder(&mut view);
    let create = Chore::LogicalSlots { create: vec![made(0)], advance: vec![] };
    assert_eq!(chores_of(&view), [create.into()]);

    let mut view = replica();
    decoder(&mut view);
    assert_eq!(chores_of(&view), []);
    publish(&mut view, &[("decoder", POSITION)]);
    let pg2 = Upstream { host: "127.0.1.2".into(), port: 5432.into() };
    let copy = Job::CopySlots { names: vec!["decoder".into()], from: pg2.clone(), follow: Some(pg2) };
    assert_eq!(chores_of(&view), [copy.into()]);
    let mut waits = view.clone();
    waits.facts.slots_copied = Some(NOW);
    assert_eq!(chores_of(&waits), []);
    let mut waits = view.clone();
    fail(&mut waits, JobKind::CopySlots);
    assert_eq!(chores_of(&waits), []);

    server(&mut view).slots.push(Slot { position: Lsn(1), ..logical("decoder") });
    let advance = Chore::LogicalSlots { create: vec![], advance: vec![made(POSITION)] };
    assert_eq!(chores_of(&view), [advance.into()]);
    server(&mut view).replayed = Lsn(9);
    assert_eq!(chores_of(&view), [Chore::LogicalSlots { create: vec![], advance: vec![made(9)] }.into()]);
}

#[test]
fn the_status_contains_managed_slots_and_the_leader_itself() {
    let mut view = primary();
    decoder(&mut view);
    server(&mut view).slots.extend([Slot { position: Lsn(7), ..logical("decoder") }, slot("foreign")]);
    let names = |view: &View| {
        let positions = published(view, view.dcs.cluster.as_ref().unwrap(), view.pg.server.as_ref().unwrap());
        positions.into_keys().collect::<Vec<_>>()
    };
    assert_eq!(names(&view), ["pg2", "decoder", "pg1"]);
    view.settings.member_slots_ttl = Duration::ZERO;
    assert_eq!(names(&view), ["decoder"]);
}

#[test]
fn the_tags_of_the_leader_do_not_cost_it_any_slot() {
    let tags: [(&str, serde_json::Value); 4] = [
        ("nofailover", true.into()),
        ("failover_priority", 0.into()),
        ("nostream", true.into()),
        ("replicatefrom", "pg2".into()),
    ];
    for (tag, value) in tags {
        let mut view = primary();
        decoder(&mut view);
        server(&mut view).slots = vec![slot("pg2"), logical("decoder")];
        view.me.tags.insert(tag.into(), value);
        // With the last tag, each of the two nodes names the other, whichever is the leader.
        let members = &mut view.dcs.cluster.as_mut().unwrap().members;
        members["pg1"].data.tags = view.me.tags.clone();
        members["pg2"].data.tags.insert("replicatefrom".into(), "pg1".into());
        assert_eq!(chores_of(&view), [], "{tag}");
    }
}

#[test]
fn slots_that_postgresql_synchronises_itself_are_left_to_it() {
    let own = |name: &str, synced| Slot { failover: true, synced, position: Lsn(1), ..logical(name) };
    let mut view = primary();
    decoder(&mut view);
    server(&mut view).slots.extend([own("decoder", false), own("theirs", true)]);
    assert_eq!(chores_of(&view), []);
    let positions = published(&view, view.dcs.cluster.as_ref().unwrap(), view.pg.server.as_ref().unwrap());
    assert!(!positions.contains_key("decoder"), "replicas would try to copy it");
    let mut view = replica();
    decoder(&mut view);
    publish(&mut view, &[("decoder", POSITION)]);
    server(&mut view).slots.extend([own("decoder", true), own("theirs", true)]);
    assert_eq!(chores_of(&view), []);
    // It is left from the time as a primary.
    server(&mut view).slots[2].synced = false;
    assert_eq!(chores_of(&view), [slots(&[], &["theirs"], &[])]);
}

#[test]
fn a_slot_with_feedback_is_kept_until_the_failover_is_over() {
    let mut view = replica();
    server(&mut view).slots[0].has_xmin = true;
    assert_eq!(chores_of(&view), [slots(&[], &["pg2"], &[])]);
    let drops = |view: &View| wanted(view).iter().any(|action| matches!(action, Action::Chore(Chore::Slots { .. })));
    view.dcs.cluster.as_mut().unwrap().leader = None;
    assert!(!drops(&view));
    lead_by(&mut view, "pg1");
    assert!(!drops(&view));
}

#[test]
fn a_new_leader_retains_the_slot_of_the_former_one_whose_keys_are_gone() {
    let mut view = primary();
    view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
    server(&mut view).slots[0].active = false;
    let drop = slots(&[], &["pg2"], &[]);
    assert!(chores_of(&view).contains(&drop));
    view.learn_written(&Write::AcquireLeader { sync: None, status: None, config: None }, None, NOW);
    assert!(!chores_of(&view).contains(&drop));
}

#[test]
fn an_invalidated_logical_slot_of_a_standby_is_dropped_and_then_copied_again() {
    let mut view = replica();
    decoder(&mut view);
    publish(&mut view, &[("decoder", POSITION)]);
    server(&mut view).slots.push(Slot { lost: true, position: Lsn(1), ..logical("decoder") });
    assert_eq!(chores_of(&view), [slots(&[], &["decoder"], &[])]);
    server(&mut view).slots.pop();
    assert!(matches!(chores_of(&view)[..], [Action::Run(Job::CopySlots { .. })]));
}

#[test]
fn a_logical_slot_that_differs_from_the_configuration_is_not_offered_for_copying() {
    let mut view = primary();
    decoder(&mut view);
    server(&mut view).slots.push(Slot { active: true, plugin: "other".into(), ..logical("decoder") });
    let positions = published(&view, view.dcs.cluster.as_ref().unwrap(), view.pg.server.as_ref().unwrap());
    assert!(!positions.contains_key("decoder"));
}
