use std::sync::Arc;

use serde_json::{Value, json};

use super::candidate::{Candidate, State};
use super::labels::Labels;
use super::*;
use labrun_compose::Submission;
use labrun_lab::diagnostic::File;
use labrun_lab::model::Lang;

const NGINX: &str = "nginx: master process";

fn lab(nodes: Value) -> Topology {
    serde_json::from_value(json!({"defaults": {"postgres": {"agent": "none"}}, "nodes": nodes})).unwrap()
}

fn service(program: &str, ports: Value) -> Value {
    json!({"kind": "service", "program": {"command": [program]}, "ports": ports})
}

fn site() -> Topology {
    lab(json!({"web": service("nginx", json!({"http": 8080, "https": 8443}))}))
}

fn runs(service: &str, command: &str, ports: &[u16]) -> Candidate {
    let listening = ports.iter().map(|port| ([0; 4], *port).into()).collect();
    Candidate { service: service.to_owned(), commands: vec![command.to_owned()], listening, ..Candidate::default() }
}

fn project(labels: &str) -> Project {
    let text = format!("services:\n  a:\n    image: x\n    labels: {labels}\n");
    Submission::of(&[Arc::new(File::new("compose.yaml", text))]).project
}

/// The services with their ports in the lab's order, with `?` for a doubt and `…` if it can change.
fn found(lab: &Topology, candidates: &[Candidate]) -> String {
    let survey = conclude(&wanted::of_lab(lab), candidates, 0);
    let found = match survey.found {
        Ok(found) => found,
        Err(problem) => return with_remedy(&problem).get(Lang::En).to_owned(),
    };
    let nodes = found.nodes.iter().map(|node| format!("{}{:?}", node.service, Vec::from_iter(node.ports.values())));
    Vec::from_iter(nodes).join(" ") + &"?".repeat(found.doubts.len()) + if survey.can_change { "…" } else { "" }
}

#[test]
fn ports_are_found_by_their_numbers_by_publishing_or_as_the_last_one() {
    for (open, published, expected) in [
        (&[80, 443][..], &[][..], "a[80, 443]"),
        (&[81, 82], &[(8443, 81), (80, 82)], "a[82, 81]"),
        (&[80, 443, 8080], &[(80, 80)], "a[80, 443]"),
        (&[80, 443, 8080], &[], "a[8080, 443]?"),
        (&[80, 4430], &[], "a[80, 4430]"),
        (&[443], &[(80, 80)], "a[80, 443]…"),
        (&[80, 443], &[(80, 81), (443, 443)], "a[81, 443]?…"),
        (&[80, 443], &[(80, 80), (8080, 81)], "a[80, 443]"),
        (&[], &[], "a[8080, 8443]?…"),
    ] {
        assert_eq!(found(&site(), &[Candidate { published: published.to_vec(), ..runs("a", NGINX, open) }]), expected);
    }
    assert!(found(&site(), &[runs("a", NGINX, &[81, 82])]).contains("`labels: {labrun.port.http: NUMBER}`"));
}

#[test]
fn a_published_port_that_leads_nowhere_is_the_one_that_the_checks_use() {
    let app = lab(json!({"app": service("python", json!({"http": 8080}))}));
    let server =
        |published: &[(u16, u16)]| Candidate { published: published.to_vec(), ..runs("app", "python", &[3000]) };
    for wrong in [(3000, 5000), (9000, 5000), (8080, 5000)] {
        let found = found(&app, &[server(&[wrong])]);
        assert!(found.starts_with("app[5000]?"), "{wrong:?}: {found}");
    }

    // These projects are sound, although nothing listens on the port of their debugger.
    let debugger = (5678, 5678);
    let proxy = Candidate { dependencies: vec!["app".to_owned()], ..runs("front", NGINX, &[80]) };
    for sound in [
        vec![server(&[(9000, 3000), debugger])],
        vec![Candidate { publishes_more: true, ..server(&[debugger]) }],
        vec![server(&[debugger]), proxy],
        vec![server(&[])],
    ] {
        assert!(found(&app, &sound).starts_with("app[3000]"), "{sound:?}");
    }
}

#[test]
fn the_labs_published_port_decides_but_can_be_meant_for_something_else() {
    let mut web = service("nginx", json!({"http": 8080}));
    web["publish"] = json!({"http": 18080});
    let with = |published| found(&lab(json!({"web": web})), &[Candidate { published, ..runs("a", NGINX, &[80, 81]) }]);
    assert_eq!([with(vec![(18080, 81)]), with(vec![(18080, 81), (80, 80)])], ["a[81]", "a[81]?"]);
}

#[test]
fn the_server_is_told_from_its_backends_and_jobs() {
    let job = Candidate { state: State::Finished, ..runs("job", "nginx -t", &[]) };
    let (backend, front) = (runs("web", NGINX, &[80]), runs("front", NGINX, &[80, 443]));
    assert_eq!(found(&site(), &[job.clone(), backend.clone(), front.clone()]), "front[80, 443]");
    assert_eq!(found(&site(), &[front, runs("web", NGINX, &[80, 443])]), "web[80, 443]");
    let failed = Candidate { state: State::Failed, ..runs("front", "/usr/sbin/nginx -g", &[]) };
    assert_eq!(found(&site(), &[job.clone(), failed.clone()]), "front[8080, 8443]");
    assert_eq!(found(&site(), &[backend, failed]), "web[80, 8443]?…");
    assert_eq!(found(&site(), &[runs("a", "caddy run", &[80, 443])]), "a[80, 443]?");
    assert!(found(&site(), &[job]).contains("`web` was not found in the project (`job` is not running)"));
}

#[test]
fn labels_decide_what_is_ambiguous() {
    let mut both = [runs("a", NGINX, &[81, 82]), runs("b", NGINX, &[81, 82])];
    assert!(found(&site(), &both).ends_with("`labels: {labrun.node: web}` in the compose file (LR0895)"));
    both[1].labels = Labels::of(&project("[labrun.node=web, labrun.port.http=82]").services[0]);
    assert_eq!(found(&site(), &both), "b[82, 81]");
    both[1].labels = Labels::of(&project("{labrun.node: web, labrun.port.http: 83}").services[0]);
    assert!(
        found(&site(), &both).starts_with("compose.yaml:4: the label names the port 83, but `b` listens on 81, 82")
    );
}

#[test]
fn a_wrong_label_is_reported_with_its_line() {
    for (labels, expected) in [
        ("{labrun.node: wep}", "4: the label `labrun.node` names `wep`, but it can only name `web`"),
        ("{labrun.nodes: web}", "4: there is no label `labrun.nodes`"),
        ("{labrun.port.tls: 1}", "4: the lab has no port `tls`"),
        ("['labrun.port.http=80:80']", "4: `80:80` is not the number of a port"),
        ("[labrun.node=web]\n  b: {image: x, labels: [labrun.node=web]}", "5: the service `a` already has"),
    ] {
        let message = check_labels(&project(labels), &site()).unwrap_err().to_string();
        assert!(message.starts_with(&format!("compose.yaml:{expected}")), "{message}");
    }
    assert_eq!(check_labels(&project("{traefik.enable: true}"), &site()), Ok(()));
}

#[test]
fn nodes_with_one_program_are_told_apart_and_a_guessed_order_is_in_doubt() {
    let [mut data, mut watcher] = [6379, 26379].map(|port| service("redis-server", json!({"redis": port})));
    let all = |port| {
        let replica = Candidate { dependencies: vec!["m".into()], ..runs("r", "redis-server *:6379", &[6379]) };
        vec![runs("s", "redis-server *:1 [sentinel]", &[port]), replica, runs("m", "redis-server *:6379", &[6379])]
    };
    let usual = lab(json!({"a": data, "b": data, "c": watcher}));
    assert_eq!(found(&usual, &all(26379)), "m[6379] r[6379] s[26379]?");
    assert!(found(&usual, &all(6379)).contains("LR0895"));
    data["in_project"] = json!({"process": r":\d+$", "interchangeable": true});
    watcher["in_project"] = json!({"process": "sentinel"});
    assert_eq!(found(&lab(json!({"a": data, "b": data, "c": watcher})), &all(6379)), "m[6379] r[6379] s[6379]");
    assert_eq!(found(&lab(json!({"a": data, "c": watcher})), &all(6379)), "r[6379] s[6379]?");
}

#[test]
fn postgres_nodes_are_paired_by_their_roles() {
    let lab = lab(json!({"a": {"kind": "postgres"}, "b": {"kind": "postgres", "standby_of": "a"}}));
    let standby = runs("s", "postgres: startup recovering 01", &[5432]);
    let all = [standby, runs("pooler", "pgbouncer", &[5432]), runs("p", "postgres -p 5433", &[5433])];
    assert_eq!(found(&lab, &all), "p[5433] s[5432]");
    assert!(found(&lab, &all[1..]).contains("`b` was not found"));
}

#[test]
fn a_service_that_has_failed_is_the_node_that_is_missing() {
    let lab = lab(json!({"a": {"kind": "postgres"}, "b": {"kind": "postgres", "standby_of": "a"}}));
    let (primary, failed) =
        (runs("p", "postgres", &[5432]), Candidate { state: State::Failed, ..runs("s", "bash /s.sh", &[]) });
    assert_eq!(found(&lab, &[failed.clone(), primary.clone()]), "p[5432] s[5432]");
    assert_eq!(found(&lab, &[failed, primary, runs("other", "server", &[5000])]), "p[5432] s[5432]?");
}

#[test]
fn each_order_of_equal_servers_can_be_asked_for() {
    let wanted =
        wanted::of_lab(&lab(json!({"a": {"kind": "postgres"}, "b": {"kind": "postgres"}, "c": {"kind": "postgres"}})));
    let all = ["x", "y", "z"].map(|name| runs(name, "postgres", &[5432]));
    let in_order = |order| {
        let found = conclude(&wanted, &all, order).found.unwrap();
        assert!(found.orders == 6 && matches!(found.doubts[..], [Doubt::Order(..)]));
        String::from_iter(found.nodes.into_iter().map(|node| node.service))
    };
    assert_eq!([0, 1, 2, 3, 4, 5].map(in_order), ["xyz", "yxz", "zxy", "xzy", "yzx", "zyx"]);
}

#[test]
fn a_service_with_only_ports_is_found_by_its_name_or_as_the_published_one() {
    let node = json!({"kind": "service", "ports": {"http": 80}});
    let published = |name, port| Candidate { published: vec![(8000, port)], ..runs(name, "server", &[port]) };
    let (alone, backend) = (lab(json!({"lb": node})), runs("a", NGINX, &[80]));
    assert_eq!(found(&alone, &[backend.clone(), published("front", 81)]), "front[81]");
    assert_eq!(found(&alone, &[published("front", 81), published("a", 80)]), "a[80]?");
    assert_eq!(found(&alone, &[published("a", 80), runs("lb", "server", &[81])]), "lb[81]");
    assert_eq!(found(&lab(json!({"nginx": node})), &[published("front", 80), backend]), "a[80]");
}

#[test]
fn such_a_service_is_absent_only_if_no_container_is_left() {
    let node = json!({"kind": "service", "ports": {"http": 80}});
    let lab = lab(json!({"web": node, "haproxy": node}));
    let all = [runs("front", "haproxy -f a", &[80]), runs("other", "server", &[5000])];
    assert_eq!(conclude(&wanted::of_lab(&lab), &all[..1], 0).found.unwrap().absent, ["web"]);
    assert_eq!(found(&lab, &all[..1]), "front[80]");
    assert_eq!(found(&lab, &all), "other[5000] front[80]");
    assert!(found(&lab, &[]).contains("was not found"));
}

#[test]
fn a_node_without_ports_can_be_a_job_that_has_ended() {
    let lab = lab(json!({"app": {"kind": "service", "ports": {"http": 80}}, "init": {"kind": "service"}}));
    let (app, job) =
        (runs("app", "perl", &[80]), |name| Candidate { state: State::Finished, ..runs(name, "psql", &[]) });
    assert_eq!(found(&lab, &[job("migrate"), app.clone()]), "app[80] migrate[]");
    assert_eq!(found(&lab, &[job("keys"), job("init"), app.clone()]), "app[80] init[]");
    assert!(found(&lab, &[job("keys"), job("migrate"), app]).contains("labrun.node"));
}

#[test]
fn too_few_containers_are_certain_and_the_last_one_is_a_choice() {
    let two = lab(json!({"a": {"kind": "postgres"}, "b": {"kind": "postgres", "standby_of": "a"}}));
    let survey = conclude(&wanted::of_lab(&two), &[runs("one", "postgres", &[5432])], 0);
    let one = survey.found.unwrap();
    assert!(one.shortage.is_some() && one.absent == ["b"] && one.doubts.is_empty() && !survey.can_change, "{one:?}");
    let equal = lab(json!({"a": {"kind": "postgres"}, "b": {"kind": "postgres"}}));
    assert!(found(&equal, &[runs("one", "postgres", &[5432])]).contains("labrun.node"));
    assert_eq!(found(&equal, &[runs("b", "postgres", &[5432])]), "b[5432]");
    let lab = lab(json!({"web": service("nginx", json!({"http": 8080}))}));
    assert_eq!(found(&lab, &[runs("other", "caddy", &[2015])]), "other[2015]?");
}

fn homework() -> Topology {
    let app = json!({"kind": "service", "ports": {"http": 8080}});
    lab(json!({"app": app, "init": {"kind": "service"}, "db": {"kind": "postgres"}}))
}

fn application(name: &str, port: u16) -> Candidate {
    Candidate { is_built: true, published: vec![(9000, port)], ..runs(name, "python", &[port]) }
}

fn in_state(state: State, candidate: Candidate) -> Candidate {
    Candidate { state, listening: Vec::new(), ..candidate }
}

#[test]
fn a_service_is_taken_without_doubt_if_only_one_can_be_meant() {
    for (port, state) in [(8000, State::Finished), (8080, State::Finished), (8000, State::Failed)] {
        let (job, cache) = (in_state(state, runs("migrate", "psql", &[])), runs("cache", "redis", &[6379]));
        let all = [runs("pg", "postgres", &[5432]), job, application("web", port), cache];
        let expected = format!("web[{port}] migrate[] pg[5432]");
        assert_eq!(found(&homework(), &all[..3]), expected);
        assert_eq!(found(&homework(), &all), expected + if state == State::Failed { "?" } else { "" });
    }
}

#[test]
fn a_container_that_is_left_over_is_a_doubt_about_the_node_that_it_could_be() {
    for (port, absent) in [(8080, 0), (8000, 1)] {
        let job = in_state(State::Finished, runs("init", "psql", &[]));
        let all = [runs("db", "postgres", &[5432]), job, application("web", port), application("api", 3000)];
        let found = conclude(&wanted::of_lab(&homework()), &all, 0).found.unwrap();
        assert_eq!(Vec::from_iter(found.doubts.iter().map(Doubt::nodes)), [["app"]]);
        assert_eq!(found.absent.len(), absent);
    }
}

#[test]
fn services_that_did_not_start_are_told_apart_by_their_files() {
    let job = Candidate { is_awaited_job: true, ..in_state(State::Failed, runs("migrate", "psql", &[])) };
    let with = |state| [runs("db", "postgres", &[5432]), job.clone(), in_state(state, application("web", 8080))];
    assert_eq!(found(&homework(), &with(State::NotStarted)), "web[8080] migrate[] db[5432]");
    assert_eq!(found(&homework(), &with(State::NoContainer)), "migrate[] db[5432]");
}
