use labrun_topology::{Plan, PlanOptions, PlanPlace, plan_keeping};
use serde_json::{Value, json};

use super::compare::compare;
use super::restart::without_master_mode;
use super::settings::{changed_paths, copy_key, is_same_for_agents};
use super::store::JoiningServer;
use super::{Edit, EditState, Step};

/// The plan of a small lab with this patch of its topology.
fn plan(patch: &Value, place: &PlanPlace, deployed: Option<&Plan>) -> Plan {
    let mut topology = json!({"nodes": {
        "zoo": {"kind": "zookeeper"}, "a": {"kind": "postgres"}, "b": {"kind": "postgres"}, "c": {"kind": "postgres"}, "lb": {"kind": "haproxy"},
    }});
    labrun_lab::settings::merge(topology.as_object_mut().unwrap(), patch.as_object().unwrap());
    let parts = json!([{"id": "ready", "checks": [{"use": "cluster-ready"}]}]);
    let lab = json!({"lab": "labrun/v1", "name": "x", "title": "X", "topology": topology, "parts": parts});
    let options = PlanOptions {
        deployment: "x".into(),
        block: [127, 9, 9, 0].into(),
        place: place.clone(),
        port_offset: 0,
        publish: true,
    };
    plan_keeping(
        &labrun_lab::load_text("x", &lab.to_string()).unwrap(),
        &options,
        deployed.map_or(&[], |plan| &plan.nodes),
    )
    .unwrap()
}

fn local() -> PlanPlace {
    PlanPlace::Local { nodes_dir: "/n".into(), postgres_bin: "/b".into(), new_postgres_bin: "/b".into() }
}

/// The edit for a patch, which is the same on both backends.
fn edit(patch: Value) -> Edit {
    let [here, in_containers] = [local(), PlanPlace::Docker].map(|place| {
        let deployed = plan(&json!({}), &place, None);
        compare(&deployed, &EditState::default(), &plan(&patch, &place, Some(&deployed)), false)
    });
    assert_eq!(here.obstacles, in_containers.obstacles);
    assert!(here.steps == in_containers.steps || !here.obstacles.is_empty(), "{here:?}\n{in_containers:?}");
    here
}

fn steps(edit: &Edit) -> String {
    assert_eq!(edit.obstacles, []);
    let brief = |step: &Step| format!("{} {}", json!(step)["action"].as_str().unwrap(), step.node().unwrap_or("all"));
    Vec::from_iter(edit.steps.iter().map(brief)).join(", ")
}

fn patroni(fragment: Value) -> Value {
    json!({"defaults": {"postgres": {"patroni": fragment}}})
}

#[test]
fn only_the_nodes_concerned_are_changed() {
    assert!(edit(json!({})).is_empty());
    for (nodes, expected) in [
        (json!({"d": {"kind": "postgres"}}), "add d, reload lb"),
        (json!({"a": null}), "reload lb, remove a"),
        (json!({"lb2": {"kind": "haproxy"}}), "add lb2"),
        (json!({"b": {"patroni": {"tags": {"nosync": true}}}}), "reload b"),
        (json!({"b": {"patroni": {"postgresql": {"parameters": {"work_mem": "8MB"}}}}}), "activate all, reload b"),
        (json!({"b": {"publish": {"sql": 6000}}}), "restart b"),
        (json!({"b": {"agent": "patroni"}}), "restart b"),
        (json!({"lb": {"settings": {"fall": 1}}}), "reload lb"),
        (json!({"lb": {"ports": {"read": "replica"}}}), "restart lb"),
    ] {
        assert_eq!(steps(&edit(json!({"nodes": nodes}))), expected, "{nodes}");
    }
}

#[test]
fn differences_have_the_keys_of_the_lab_and_no_secrets() {
    assert_eq!(edit(json!({"nodes": {"d": {"kind": "postgres"}}})).summary(), ["topology.nodes.d: added"]);
    let mode = edit(patroni(json!({"bootstrap": {"dcs": {"synchronous_mode": false}}})));
    assert_eq!(mode.summary(), ["topology.defaults.postgres.patroni.bootstrap.dcs.synchronous_mode: true → false"]);
    let secret = edit(patroni(json!({
        "restapi": {"authentication": {"username": "u", "password": "s3cr3t"}},
        "postgresql": {"parameters": {"archive_command": "PGPASSWORD=s3cr3t send %p"}},
    })));
    assert!(secret.differences.len() == 3 && !json!(secret).to_string().contains("s3cr3t"), "{secret:?}");
}

#[test]
fn what_the_data_depends_on_is_refused() {
    for (patch, reason) in [
        (json!({"nodes": {"zoo": null, "zoo2": {"kind": "zookeeper"}}}), "the store's members differ"),
        (json!({"nodes": {"b": {"member": "other"}}}), "topology.nodes.b.member"),
        (json!({"nodes": {"c": {"kind": "haproxy"}}}), "topology.nodes.c.kind"),
        (patroni(json!({"scope": "other"})), "`scope`"),
        (patroni(json!({"bootstrap": {"initdb": ["data-checksums"]}})), "patroni.bootstrap.initdb"),
        (patroni(json!({"postgresql": {"authentication": {"superuser": {"password": "other"}}}})), "passwords differ"),
    ] {
        let obstacles = edit(patch).obstacles;
        assert!(obstacles[0].text.en().contains(reason) && obstacles[0].remedy.is_none(), "{obstacles:?}");
    }
}

#[test]
fn a_reverted_edit_repeats_its_unfinished_steps_but_deletes_nothing() {
    let deployed = plan(&json!({}), &local(), None);
    let patch = json!({"nodes": {"c": null, "d": {"kind": "postgres"}}});
    let first = compare(&deployed, &EditState::default(), &plan(&patch, &local(), Some(&deployed)), true);
    assert_eq!(steps(&first), "add d, reload lb, remove c, delete_data c");
    let state = EditState { unfinished: Some(first.steps), ..EditState::default() };
    assert_eq!(steps(&compare(&deployed, &state, &deployed, false)), "reload lb, restart c");
}

#[test]
fn a_released_deployment_is_unchanged_and_its_haproxy_cannot_reload() {
    let mut deployed = Plan { topology: None, ..plan(&json!({}), &local(), None) };
    deployed.nodes.iter_mut().for_each(|node| node.process = without_master_mode(node));
    let after = |patch| compare(&deployed, &EditState::default(), &plan(&patch, &local(), Some(&deployed)), false);
    assert!(after(json!({})).is_empty());
    assert_eq!(steps(&after(json!({"nodes": {"d": {"kind": "postgres"}}}))), "add d, restart lb");
    let tagged = after(json!({"nodes": {"b": {"patroni": {"tags": {"nosync": true}}}}}));
    assert_eq!(tagged.summary(), ["topology.nodes.b.patroni.tags.nosync: not set → true"]);
}

#[test]
fn the_dynamic_configuration_keeps_other_keys_and_no_empty_sections() {
    let old = json!({"ttl": 30, "slots": {"a": {"type": "physical"}}, "postgresql": {"parameters": {"x.y": 1}}});
    let (mut live, new) = (old.clone(), json!({"ttl": 20, "slots": {"b": {}}}));
    live["postgresql"]["parameters"]["work_mem"] = json!("8MB");
    changed_paths(&old, &new).iter().for_each(|path| copy_key(&mut live, &new, path));
    assert_eq!(live, json!({"ttl": 20, "slots": {"b": {}}, "postgresql": {"parameters": {"work_mem": "8MB"}}}));
}

#[test]
fn a_restart_has_a_reason_and_its_costs() {
    let published = json!({"nodes": {"b": {"publish": {"sql": 6000}}}});
    let start = "restart b, because its ports have changed: its connections close;";
    assert_eq!(edit(published.clone()).actions(), [format!("{start} if it leads, writes pause briefly").as_str()]);

    let deployed = plan(&json!({}), &PlanPlace::Docker, None);
    let wanted = plan(&published, &PlanPlace::Docker, Some(&deployed));
    let in_container = compare(&deployed, &EditState::default(), &wanted, false).actions();
    assert!(in_container[0].en().contains("its files outside volumes are lost"), "{in_container:?}");
}

#[test]
fn a_node_from_an_interrupted_edit_is_listed_as_removed() {
    let old = plan(&json!({}), &local(), None);
    let with_node = plan(&json!({"nodes": {"d": {"kind": "postgres"}}}), &local(), Some(&old));
    let deployed = Plan { topology: old.topology.clone(), ..with_node };
    let wanted = plan(&json!({"nodes": {"lb": {"settings": {"fall": 1}}}}), &local(), Some(&deployed));
    let lines = compare(&deployed, &EditState::default(), &wanted, false).summary();
    assert!(lines.iter().any(|line| line.en() == "topology.nodes.d: removed"), "{lines:?}");
}

#[test]
fn a_growing_store_announces_the_pause_and_cannot_be_reverted_halfway() {
    let patch = json!({"nodes": {"zoo2": {"kind": "zookeeper"}, "zoo3": {"kind": "zookeeper"}}});
    let grown = edit(patch.clone());
    assert_eq!(steps(&grown), "join zoo2, join zoo3, restart a, restart b, restart c, restart zoo");
    for restart in &grown.restarts {
        assert!(restart.reason == "the store has new servers" && restart.details().en().contains("writes pause"));
    }

    let old = plan(&json!({}), &local(), None);
    let state = EditState { unfinished: Some(grown.steps), ..EditState::default() };
    assert_eq!(compare(&old, &state, &old, false).obstacles, []);
    let obstacles = compare(&plan(&patch, &local(), Some(&old)), &state, &old, false).obstacles;
    assert!(obstacles[0].remedy.as_ref().is_some_and(|remedy| remedy.en().contains("put them back")));
}

#[test]
fn a_server_in_the_official_image_of_zookeeper_keeps_its_number() {
    let server = json!({"kind": "zookeeper", "image": "zookeeper:3.9"});
    let old = plan(&json!({"nodes": {"zoo": server}}), &PlanPlace::Docker, None);
    let mut grown =
        plan(&json!({"nodes": {"zoo": server, "zoo2": server, "zoo3": server}}), &PlanPlace::Docker, Some(&old));
    assert_eq!(compare(&old, &EditState::default(), &grown, false).obstacles, []);

    // As if a new server were listed before it.
    let zoo = grown.nodes.iter_mut().find(|node| node.name == "zoo").unwrap();
    let mut variables = zoo.container.iter_mut().flat_map(|container| &mut container.environment);
    *variables.find(|variable| *variable == "ZOO_MY_ID=1").unwrap() = "ZOO_MY_ID=2".to_owned();
    let obstacles = compare(&old, &EditState::default(), &grown, false).obstacles;
    assert!(obstacles[0].remedy.as_ref().is_some_and(|remedy| remedy.en().contains("after the old ones")));
}

#[test]
fn a_joining_etcd_server_cannot_found_a_store() {
    let patch = json!({"nodes": {"zoo": {"kind": "etcd"}, "e2": {"kind": "etcd"}, "e3": {"kind": "etcd"}}});
    for place in [local(), PlanPlace::Docker] {
        let joining = JoiningServer::new(plan(&patch, &place, None).node("e2").unwrap(), &["zoo"]).unwrap();
        let settings = json!([joining.plan.files, joining.plan.container]).to_string();
        assert!(settings.contains("existing") && settings.contains("zoo=") && !settings.contains("e3="), "{settings}");
        assert!(settings.contains(&format!("e2={}", joining.peer_url)));
    }
}

#[test]
fn the_stored_configuration_is_compared_as_patroni_does() {
    assert!(is_same_for_agents(&json!({"a": {"b": 80}}), &json!({"a": {"b": "80"}})));
    assert!(!is_same_for_agents(&json!({"a": {"b": 80}}), &json!({"a": {"b": "81"}})));
    assert!(!is_same_for_agents(&json!({"a": true}), &json!({"a": "true"})));
    assert!(!is_same_for_agents(&json!({"a": 1}), &json!({})));
}
