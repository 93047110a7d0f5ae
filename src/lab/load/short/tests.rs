use super::*;
use crate::library::builtin;
use crate::load_text;

fn lab(topology: &str) -> LabFile {
    let parts = "parts: [{id: a, checks: [{use: replication}]}]";
    load_text("mine", &format!("lab: labrun/v1\nname: mine\ntitle: T\ntopology: {topology}\n{parts}")).unwrap().lab.file
}

fn with_settings(patroni: &str) -> Value {
    let nodes = "{zoo: {kind: etcd}, a: {kind: postgres}, b: {kind: postgres}}";
    json!(settings::of_cluster(
        &lab(&format!("{{defaults: {{postgres: {{patroni: {patroni}}}}}, nodes: {nodes}}}")).topology
    ))
}

#[test]
fn nodes_with_only_a_kind_are_a_synchronous_cluster() {
    let found = with_settings("{}");
    assert_eq!((&found["scope"], &found["bootstrap"]["dcs"]["synchronous_mode"]), (&json!("mine"), &json!(true)));
    assert_eq!(found["bootstrap"]["pg_hba"].as_array().unwrap().len(), 2);
}

#[test]
fn nothing_contradicts_the_labs_own_settings() {
    let found = with_settings(
        "{bootstrap: {dcs: {ttl: 40, synchronous_mode: false}}, postgresql: {pg_hba: [host all all all trust]}}",
    );
    let (bootstrap, dynamic) = (&found["bootstrap"], &found["bootstrap"]["dcs"]);
    assert_eq!(
        (&dynamic["ttl"], &dynamic["synchronous_mode"], &bootstrap["pg_hba"]),
        (&json!(40), &json!(false), &json!(null))
    );
    let found = with_settings("{postgresql: {parameters: {synchronous_standby_names: '*'}}}");
    assert_eq!(found["bootstrap"]["dcs"]["synchronous_mode"], json!(null));
}

#[test]
fn a_complete_configuration_gets_nothing() {
    let login = "{username: u, password: p}";
    let found = with_settings(&format!(
        "{{scope: s, bootstrap: {{}}, postgresql: {{authentication: {{superuser: {login}, replication: {login}}}}}}}"
    ));
    assert_eq!(found["bootstrap"], json!({}));
}

#[test]
fn with_the_preset_a_name_and_passwords_change_nothing_else() {
    let login = "{username: u, password: p}";
    let own = format!("{{scope: s, postgresql: {{authentication: {{superuser: {login}, replication: {login}}}}}}}");
    let nodes = "{zoo: {kind: etcd}, a: {kind: postgres}, b: {kind: postgres}}";
    let topology = lab(&format!("{{preset: ha, defaults: {{postgres: {{patroni: {own}}}}}, nodes: {nodes}}}")).topology;
    let found = settings::of_cluster(&topology);
    assert_eq!((&found["scope"], &found["bootstrap"]), (&json!("s"), &with_settings("{}")["bootstrap"]));
    assert_eq!(topology.nodes["b"].needs(), ["zoo", "a"]);
}

#[test]
fn a_preset_without_effect_is_reported() {
    let text = builtin("templates/init/minimal.yaml").unwrap().replace("topology:\n", "topology:\n  preset: ha\n");
    assert!(load_text("mine", &text).unwrap().warnings[0].message.en().contains("has no effect"));
}

#[test]
fn the_first_node_that_may_lead_starts_first() {
    let needs = |nodes: &str| {
        let topology = lab(&format!("{{nodes: {{zoo: {{kind: etcd}}, {nodes}}}}}")).topology;
        Vec::from_iter(topology.nodes.values().skip(1).map(|node| node.needs().join(" ")))
    };
    let others = "b: {kind: postgres}, c: {kind: postgres, needs: []}, lb: {kind: haproxy}";
    assert_eq!(
        needs(&format!("a: {{kind: postgres, patroni: {{tags: {{nofailover: true}}}}}}, {others}")),
        ["zoo b", "zoo", "", "a b c"]
    );
    assert_eq!(needs("a: {kind: postgres, needs: [b]}, b: {kind: postgres}"), ["b", ""], "no cycle");
}

#[test]
fn parts_without_a_title_get_texts_files_and_figures() {
    let lab = load_text("mine", builtin("templates/init/cluster.yaml").unwrap()).unwrap().lab.file;
    assert!(
        lab.parts.iter().all(|part| !part.title.is_empty() && !part.text.is_empty() && !part.text.en().contains('{'))
    );
    assert_eq!(lab.parts[0].files, ["Dockerfile", "postgres0.yml", "postgres1.yml", "docker-compose.yml"]);
    assert_eq!(
        (lab.parts[2].files.as_slice(), lab.parts[3].checks[0].figures.len()),
        (&["haproxy.cfg".to_owned()][..], 3)
    );
    assert!(crate::load("quorum").unwrap().lab.file.parts[0].files.is_empty());
}

#[test]
fn a_standby_cluster_waits_for_its_source() {
    let needs = |host: &str, of_source: &str, own: &str| {
        let standby = format!("patroni: {{scope: s, bootstrap: {{dcs: {{standby_cluster: {{host: '{host}'}}}}}}}}");
        let main = format!(
            "zoo: {{kind: etcd}}, a: {{kind: postgres{of_source}}}, b: {{kind: postgres}}, lb: {{kind: haproxy}}"
        );
        lab(&format!("{{nodes: {{{main}, c: {{kind: postgres, {standby}{own}}}}}}}")).topology.nodes["c"]
            .needs()
            .join(" ")
    };
    assert_eq!(needs("a, b", "", ""), "zoo a b");
    assert_eq!(needs("lb", "", ""), "zoo lb");
    assert_eq!(needs("a", "", ", needs: [zoo]"), "zoo a");
    assert_eq!(needs("a", "", ", needs: [b]"), "b", "b waits for it");
    assert_eq!(needs("a", ", needs: [c]", ""), "zoo", "no cycle");
    assert_eq!(needs("db.example.org,c", "", ""), "zoo");
}
