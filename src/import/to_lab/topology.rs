//! The nodes and settings of a project as the topology of a lab.

use std::collections::HashSet;

use serde_json::{Map, Value, json};

use super::Differences;
use super::member::{fragment, set};
use super::merge::{common, rest, without_nothing};
use super::{proxy, store};
use crate::lab::text;
use labrun_compose::kind::{Kind, last_part};
use labrun_compose::member::Member;
use labrun_compose::project::{Service, is_open};
use labrun_compose::runs::image;
use labrun_compose::spilo;
use labrun_compose::submission::Submission;
use labrun_lab::Text;

/// The topology, and how it differs from the project. There must be a node with Patroni.
pub fn topology(submission: &Submission) -> (Value, Differences) {
    let mut differences = Differences::default();
    let fragments = submission.members.iter().map(|member| fragment(submission, member, &mut differences));
    let fragments: Vec<Map<String, Value>> = fragments.collect();
    let first = fragments.first().cloned().unwrap_or_default();
    let shared = fragments.iter().skip(1).fold(first, |shared, other| common(&shared, other));
    let proxy = submission.proxies.first();
    let mut nodes = Map::new();
    let lab_dcs = submission.lab_store();
    // Keep the order of the compose file.
    for service in &submission.project.services {
        let needs: Vec<&str> = service.depends_on.iter().map(|need| need.service.as_str()).collect();
        let node = if let Some(index) = submission.place_of(&service.name) {
            postgres(submission, index, service, rest(&fragments[index], &shared))
        } else if lab_dcs.is_served_by(service) {
            json!({"kind": store::word(lab_dcs), "publish": {"client": service.host_port(store::port(service))}})
        } else if let Some((haproxy, _)) =
            proxy.filter(|(_, runs)| runs.as_ref().is_some_and(|runs| runs.name == service.name))
        {
            proxy::node(haproxy, submission, service, &mut differences)
        } else {
            let why = submission.unread_by(service).map(Text::of);
            let why = why.unwrap_or_else(|| match service.kind == Kind::Haproxy {
                true => text!(
                    "HAProxy без файла конфигурации или второй HAProxy",
                    "HAProxy without a configuration file, or a second HAProxy"
                ),
                false => text!("это не DCS, не Patroni и не HAProxy", "neither the DCS nor Patroni nor HAProxy"),
            });
            let entry = text!("сервис `{}`: {why}", "the service `{}`: {why}", service.name);
            differences.other_services.insert(service.name.clone(), entry.clone());
            differences.left_out.push(entry);
            continue;
        };
        let mut node = without_nothing(node);
        if let (Value::Object(node), false) = (&mut node, needs.is_empty()) {
            node.insert("needs".to_owned(), json!(needs));
        }
        nodes.insert(service.name.clone(), node);
    }
    let haproxy = json!({
        "image": proxy.and_then(|(_, service)| built_on(submission, service.as_ref()?)),
        "settings": proxy.map(|(haproxy, _)| proxy::settings(haproxy, submission, &mut differences)),
    });
    let postgres = json!({"image": base_image(submission), "patroni": shared});
    let topology = without_nothing(json!({
        "defaults": {store::word(lab_dcs): store::defaults(submission), "postgres": postgres, "haproxy": haproxy},
        "nodes": nodes,
    }));
    (topology, differences)
}

fn postgres(submission: &Submission, index: usize, service: &Service, own: Map<String, Value>) -> Value {
    let member = &submission.members[index];
    // Two members with the same name would be one node for labrun.
    let is_taken = submission.members[..index].iter().any(|other| other.name() == member.name());
    let name = member.name().filter(|name| *name != service.name && !is_taken);
    json!({
        "kind": "postgres",
        "member": name,
        "publish": {"sql": service.host_port(member.sql_port()), "rest": service.host_port(member.rest_port())},
        "patroni": if own.is_empty() { Value::Null } else { Value::Object(own) },
    })
}

/// The image of PostgreSQL for the nodes. A lab builds its own image with Patroni, so only the official image and the
/// version in Spilo can be used.
fn base_image(submission: &Submission) -> Option<String> {
    let service = submission.members.iter().find_map(|member| member.service.as_ref())?;
    let base = built_on(submission, service).filter(|image| last_part(image) == "postgres" && !is_open(image));
    let of_spilo = || service.environment.get("PGVERSION").filter(|_| spilo::runs(service));
    base.or_else(|| of_spilo().map(|version| format!("postgres:{version}")))
}

/// The image that the image of a service is based on, or its own one if the project does not build it.
fn built_on(submission: &Submission, service: &Service) -> Option<String> {
    let base = image(&submission.project, service).and_then(|file| file.base.clone());
    base.or_else(|| service.image.clone().filter(|_| service.build.is_none()))
}

/// Adds what every lab needs: the DCS, and names and passwords of users.
pub fn complete(topology: &mut Value, submission: &Submission, name: &str, differences: &mut Differences) {
    let shared = &mut topology["defaults"]["postgres"]["patroni"];
    if !shared.is_object() {
        *shared = json!({});
    }
    if let Some(shared) = shared.as_object_mut() {
        for (path, value) in missing(submission, name) {
            differences.changed.push(text!(
                "`{}` равно `{value}`, потому что в проекте оно не задано",
                "`{}` is `{value}`, because the project does not set it",
                path.join(".")
            ));
            set(shared, &path, json!(value));
        }
        set_by_image(shared, submission, differences);
    }
    let Some(nodes) = topology["nodes"].as_object_mut() else { return };
    let store = submission.lab_store();
    if submission.servers(store).is_empty() {
        let named: Vec<String> = submission
            .members
            .iter()
            .filter_map(|member| member.addresses())
            .flatten()
            .map(|address| address.host)
            .collect();
        let is_free = |name: &str| !nodes.contains_key(name) && !named.iter().any(|host| host == name);
        if let Some(name) = store::name(submission, is_free) {
            let what = if store.is_etcd() { "etcd" } else { "ZooKeeper" };
            differences.changed.push(text!(
                "`{name}` — это {what}, потому что DCS входит в лабораторную",
                "`{name}` is {what}, because a lab contains its DCS"
            ));
            nodes.shift_insert(0, name.to_owned(), json!({"kind": store::word(store)}));
        }
    }
    tidy(topology);
}

/// Removes dependencies on missing nodes, ports that are published twice, and empty settings.
pub fn tidy(topology: &mut Value) {
    let Some(nodes) = topology["nodes"].as_object_mut() else { return };
    let known: Vec<String> = nodes.keys().cloned().collect();
    let mut published = HashSet::new();
    for node in nodes.values_mut() {
        // If two services publish the same port, Docker starts only the first one.
        if let Some(ports) = node["publish"].as_object_mut() {
            ports.retain(|_, port| !port.is_null() && published.insert(port.as_u64()));
        }
        if let Some(needs) = node["needs"].as_array_mut() {
            needs.retain(|need| known.iter().any(|name| need == name));
        }
        *node = without_nothing(node.take());
    }
}

/// Settings that an image makes itself, and that are in no file of the project: who may connect, and pg_rewind.
fn set_by_image(shared: &mut Map<String, Value>, submission: &Submission, differences: &mut Differences) {
    let paths = ["bootstrap.pg_hba", "bootstrap.dcs.postgresql.pg_hba", "postgresql.pg_hba"];
    let has_lines =
        |member: &Member| paths.iter().any(|path| member.tree.find(&path.split('.').collect::<Vec<_>>()).is_some());
    if submission.members.iter().any(|member| member.is_whole || has_lines(member)) {
        return;
    }
    set(shared, &["bootstrap", "pg_hba"], json!(["host replication all 0.0.0.0/0 md5", "host all all 0.0.0.0/0 md5"]));
    let rewind = ["bootstrap", "dcs", "postgresql", "use_pg_rewind"];
    if submission.members.iter().all(|member| member.text(&rewind).is_none()) {
        set(shared, &rewind, json!(true));
    }
    differences.changed.push(text!(
        "`pg_hba` и `use_pg_rewind` заданы в лаборатории, потому что в проекте их задаёт образ",
        "`pg_hba` and `use_pg_rewind` are set in the lab, because the image sets them in the project"
    ));
}

/// Settings that a lab must have, but that no file or variable of the project contains.
fn missing(submission: &Submission, name: &str) -> Vec<(Vec<&'static str>, String)> {
    let of_image = submission.members.iter().find_map(|member| {
        member.service.as_ref().and_then(|service| service.environment.get("POSTGRES_PASSWORD").cloned())
    });
    let user = |user, key| vec!["postgresql", "authentication", user, key];
    let needed = [
        (vec!["scope"], name.to_owned()),
        (user("superuser", "username"), "postgres".to_owned()),
        (user("superuser", "password"), of_image.unwrap_or_else(|| "postgres".to_owned())),
        (user("replication", "username"), "replicator".to_owned()),
        (user("replication", "password"), "replicator".to_owned()),
    ];
    let is_missing =
        |path: &[&str]| submission.members.iter().any(|member| member.text(path).is_none_or(|text| text.is_empty()));
    needed.into_iter().filter(|(path, _)| is_missing(path)).collect()
}
