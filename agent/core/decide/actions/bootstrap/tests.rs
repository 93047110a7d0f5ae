use super::*;
use crate::decide::testing::*;
use crate::decide::*;

fn empty() -> View {
    let mut view = replica();
    view.pg = Pg::default();
    view.me.may_bootstrap = true;
    let cluster = view.dcs.cluster.as_mut().unwrap();
    (cluster.leader, cluster.initialize) = (None, None);
    cluster.members["pg2"].data.role = "uninitialized".into();
    view
}

fn initialize(view: &mut View, value: &str, created: i64) {
    view.dcs.cluster.as_mut().unwrap().initialize = Some(Initialize { value: value.into(), created, version: 0 });
}

#[test]
fn the_first_node_races_for_the_cluster_and_the_winner_bootstraps() {
    let mut view = empty();
    assert_eq!(first(&view), Write::CreateInitialize.into());
    initialize(&mut view, "", 7);
    assert_eq!(wanted(&view), []);
    view.facts.initialize_created = Some(7);
    assert_eq!(first(&view), Job::Bootstrap { created: 7 }.into());
    initialize(&mut view, "7711190269678379076", 7);
    assert_eq!(wanted(&view), []);
}

#[test]
fn another_node_can_bootstrap_after_ttl_if_the_first_one_is_gone() {
    let mut view = empty();
    initialize(&mut view, "", 7);
    view.facts.bootstrap_idle_since = Some(Moment(NOW.0 - 29_999));
    assert_eq!(wanted(&view), []);
    view.facts.bootstrap_idle_since = Some(Moment(NOW.0 - 30_000));
    assert_eq!(first(&view), Write::DropInitialize { version: 0 }.into());
    let cluster = view.dcs.cluster.as_mut().unwrap();
    assert!(others_may_bootstrap(cluster, "pg1"));
    cluster.members["pg2"].data.state = "stopped".into();
    assert!(!others_may_bootstrap(cluster, "pg1"));
}

#[test]
fn a_node_with_an_unfinished_cluster_also_ends_an_abandoned_bootstrap() {
    let mut view = empty();
    let phase = Phase { created: 5, complete: false };
    view.pg.data = DataDir::Initialising { system_identifier: SYSID, phase };
    initialize(&mut view, "", 7);
    view.facts.bootstrap_idle_since = Some(Moment(NOW.0 - 29_999));
    assert_eq!(wanted(&view), []);
    view.facts.bootstrap_idle_since = Some(Moment(NOW.0 - 30_000));
    assert_eq!(first(&view), Write::DropInitialize { version: 0 }.into());
}

#[test]
fn a_node_without_a_bootstrap_section_or_not_allowed_to_lead_waits() {
    let mut view = empty();
    view.me.may_bootstrap = false;
    assert_eq!(wanted(&view), []);
    let mut view = empty();
    view.me.tags.insert("nofailover".into(), true.into());
    assert_eq!(wanted(&view), []);
}

#[test]
fn the_data_is_copied_from_a_member_with_clonefrom_or_from_the_leader() {
    let mut view = empty();
    lead_by(&mut view, "pg2");
    let copy = |name: &str, host: &str| {
        let from = Some(Upstream { host: host.into(), port: 5432.into() });
        Action::from(Job::Clone { name: name.into(), from, created: None })
    };
    assert_eq!(first(&view), copy("pg2", "127.0.1.2"));
    add_member(&mut view, "pg3", "127.0.1.3");
    let cluster = view.dcs.cluster.as_mut().unwrap();
    cluster.members["pg3"].data.tags.insert("clonefrom".into(), true.into());
    assert_eq!(first(&view), copy("pg3", "127.0.1.3"));
    fail(&mut view, JobKind::Clone);
    assert_eq!(wanted(&view), []);
}

#[test]
fn a_node_without_data_releases_its_lease_even_that_of_an_earlier_session() {
    let mut view = empty();
    lead_by(&mut view, "pg1");
    assert_eq!(first(&view), Write::ReleaseLeader.into());
    view.dcs.cluster.as_mut().unwrap().leader.as_mut().unwrap().session = 99;
    assert_eq!(first(&view), Write::ReclaimLeader { owner: 99, sync: Some(0), status: None }.into());
}

#[test]
fn data_of_another_cluster_is_never_changed() {
    let mut view = replica();
    view.pg.data = DataDir::Present { system_identifier: 1 };
    let decision = decide(&view, NOW);
    assert!(matches!(decision.actions[0], Action::Exit { code: exit::FOREIGN_DATA, .. }));
    let mut view = empty();
    view.pg.data = DataDir::Foreign { reason: "no PG_VERSION".into() };
    assert!(matches!(decide(&view, NOW).actions[0], Action::Exit { code: exit::FOREIGN_DATA, .. }));
    // If the data directory of a leader disappears, another node takes over.
    let mut view = primary();
    view.pg.data = DataDir::Empty;
    (view.pg.process, view.pg.server) = (Process::Down, None);
    assert_eq!(first(&view), Write::ReleaseLeader.into());
}

#[test]
fn a_leader_with_damaged_data_stops_releases_the_lease_and_waits() {
    let mut view = primary();
    view.pg.data = DataDir::Damaged { reason: "no pg_control".into() };
    assert_eq!(first(&view), Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into());
    (view.pg.process, view.pg.server) = (Process::Down, None);
    assert_eq!(first(&view), Write::ReleaseLeader.into());
    view.dcs.cluster.as_mut().unwrap().leader = None;
    let decision = decide(&view, NOW);
    assert!(decision.status.contains("no pg_control; repair it"), "{decision:?}");
    assert!(decision.actions.iter().all(|action| !matches!(action, Action::Exit { .. })), "{decision:?}");
}

#[test]
fn after_a_bootstrap_the_keys_are_written_in_patronis_order() {
    let mut view = primary();
    let cluster = view.dcs.cluster.as_mut().unwrap();
    (cluster.leader, cluster.config) = (None, None);
    initialize(&mut view, "", 7);
    view.me.initial_config = "{}".into();
    let phase = Phase { created: 7, complete: true };
    view.pg.data = DataDir::Initialising { system_identifier: SYSID, phase };
    let announces = |view: &View| decide(view, NOW).actions.len() > 2;
    assert!(matches!(wanted(&view)[..], [Action::Run(Job::Stop { .. })]), "pg2 is a standby of an existing cluster");
    view.dcs.cluster.as_mut().unwrap().members["pg2"].data.role = "uninitialized".into();
    // The sync key comes first, so that no other node can take over.
    let alone = crate::cluster::Sync::new("pg1", []);
    assert_eq!(first(&view), Write::Sync { sync: alone.clone(), version: Some(0) }.into());
    assert!(!announces(&view));
    view.dcs.cluster.as_mut().unwrap().sync = None;
    assert_eq!(first(&view), Write::Sync { sync: alone.clone(), version: None }.into());
    let mut asynchronous = view.clone();
    asynchronous.settings.sync_mode = crate::config::SyncMode::Off;
    assert!(announces(&asynchronous));
    set_sync(&mut view, alone);
    let actions = decide(&view, NOW).actions;
    assert!(matches!(actions[0], Action::Write(Write::Member(_))));
    assert_eq!(actions[1], Write::SetInitialize { system_identifier: SYSID, version: Some(0) }.into());
    assert!(matches!(actions[2], Action::Write(Write::Config { .. })));
    assert!(matches!(actions[3], Action::Write(Write::AcquireLeader { .. })));
}

#[test]
fn an_interrupted_bootstrap_continues_unless_another_node_has_initialised_the_cluster() {
    let mut view = empty();
    let phase = Phase { created: 7, complete: false };
    view.pg.data = DataDir::Initialising { system_identifier: SYSID, phase };
    initialize(&mut view, "", 7);
    assert_eq!(first(&view), Job::Bootstrap { created: 7 }.into());
    initialize(&mut view, "", 8);
    assert_eq!(wanted(&view), []);
    initialize(&mut view, "1111111111111", 8);
    assert_eq!(first(&view), Job::SetAside.into());
    view.pg.process = Process::Up;
    assert!(matches!(first(&view), Action::Run(Job::Stop { .. })));
    lead_by(&mut view, "pg1");
    assert_eq!(first(&view), Write::ReleaseLeader.into());
    view.dcs.cluster.as_mut().unwrap().leader = None;
    view.pg.process = Process::Down;
    view.dcs.cluster.as_mut().unwrap().initialize = None;
    assert_eq!(first(&view), Write::CreateInitialize.into());
}

#[test]
fn existing_data_provides_the_system_identifier_of_a_new_cluster() {
    let mut view = primary();
    let cluster = view.dcs.cluster.as_mut().unwrap();
    (cluster.leader, cluster.initialize) = (None, None);
    (view.pg.process, view.pg.server) = (Process::Down, None);
    assert_eq!(wanted(&view), [Write::SetInitialize { system_identifier: SYSID, version: None }.into()]);
    // Another node is bootstrapping.
    view.dcs.cluster.as_mut().unwrap().initialize = Some(Initialize { value: String::new(), version: 3, created: 7 });
    assert!(!wanted(&view).iter().any(|action| matches!(action, Action::Write(Write::SetInitialize { .. }))));
}

#[test]
fn no_backup_is_restored_while_another_node_bootstraps() {
    let mut view = empty();
    let text = include_str!("../../../../tests/data/postgres0.yml");
    let (config, _) = crate::config::read("postgres0.yml", text, []).unwrap();
    let methods = serde_json::json!({"postgresql": {
        "create_replica_methods": ["restore"], "restore": {"command": "/restore", "no_leader": true},
    }});
    view.settings = crate::config::Settings::new(&config, methods.as_object().unwrap());
    initialize(&mut view, "", 7);
    assert_eq!(wanted(&view), []);
    initialize(&mut view, "7711190269678379076", 7);
    assert!(matches!(first(&view), Action::Run(Job::Clone { from: None, .. })));
}

#[test]
fn a_member_with_data_prevents_a_new_cluster_while_its_postgres_is_down() {
    for role in [Role::Replica, Role::Demoted, Role::Primary] {
        let (mut view, mut other) = (empty(), replica());
        other.learn_postmaster_ended(NOW);
        other.pg.role = role;
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data = member(&other);
        assert_eq!(wanted(&view), []);
        other.pg.data = DataDir::Empty;
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data = member(&other);
        assert_eq!(first(&view), Write::CreateInitialize.into());
    }
}

#[test]
fn the_member_key_is_not_written_again_while_the_initialize_key_must_wait() {
    let mut view = empty();
    view.dcs.cluster.as_mut().unwrap().members["pg1"].data = member(&view);
    while !view.learn_write_failed(&Write::CreateInitialize, NOW) {}
    assert_eq!(decide(&view, NOW).actions, []);
}

/// A node whose new cluster only has to be announced.
fn ready() -> View {
    let mut view = View { pg: primary().pg, ..empty() };
    view.pg.data = DataDir::Initialising { system_identifier: SYSID, phase: Phase { created: 7, complete: true } };
    initialize(&mut view, "", 7);
    view
}

fn announces(view: &View, now: Moment) -> bool {
    decide(view, now).status.starts_with("the new cluster is ready")
}

#[test]
fn a_member_with_data_prevents_a_new_cluster_after_its_key_has_expired() {
    let mut view = ready();
    let without_data = view.dcs.cluster.clone().unwrap();
    let mut keys = without_data.clone();
    keys.members["pg2"].data = member(&replica());
    view.learn_cluster(keys.clone(), NOW);
    keys.members.shift_remove("pg2");
    view.learn_cluster(keys, NOW);
    assert!(!announces(&view, NOW));
    view.learn_cluster(without_data, NOW);
    assert!(announces(&view, NOW));
}

#[test]
fn a_new_cluster_waits_until_other_members_have_repeated_their_rejected_writes() {
    let mut view = ready();
    while !view.learn_write_failed(&Write::Member(Box::new(member(&view))), NOW) {}
    let repeated = NOW + view.settings.loop_wait * 2;
    assert!(!announces(&view, repeated) && announces(&view, repeated + Duration::from_secs(1)));
}
