//! Random edits in a row while a client writes. `LABRUN_EDITS` sets their number, and `LABRUN_EDITS_SEED` the seed.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use labrun::deploy::state;
use labrun::observe::{Sql, http};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use super::lab::{Lab, dynamic, for_agents, parameters, service_with_data};
use crate::support::{free_offset, until};

const LIMIT: Duration = Duration::from_secs(10);
/// The settings that do not depend on a node's address, folder or role.
const SETTINGS: &str = "SELECT name, setting FROM pg_settings WHERE context <> 'internal' AND name !~ \
    '_file$|_directory$|^listen_|^primary_|^recovery_|read_only$|^synchronous_standby_names$' ORDER BY 1";
const RULES: &str = "SELECT type, database, user_name, address, auth_method FROM pg_hba_file_rules";

struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }

    fn one_of(&mut self, list: Value) -> Value {
        list[self.below(list.as_array().unwrap().len())].clone()
    }
}

/// A patch of the topology. Two nodes always remain that can lead and be synchronous.
fn draw(random: &mut Random, lab: &Lab, offset: u16) -> Value {
    let (servers, nodes) = (lab.servers(), &lab.topology["nodes"]);
    let server = if random.below(2) == 0 { lab.leader() } else { servers[random.below(servers.len())].clone() };
    let is_spare = servers.iter().filter(|it| **it != server && nodes[it]["patroni"]["tags"].is_null()).count() >= 2;
    let node = |name: &str, patch: Value| json!({"nodes": {name: patch}});
    let toggled = |name: &str, new: Value| node(name, if nodes[name].is_null() { new } else { Value::Null });
    match random.below(22) {
        0 | 1 if is_spare => node(&server, Value::Null),
        2 | 3 if is_spare => node(
            &server,
            json!({"patroni": {"tags": random.one_of(json!([null, {"nofailover": true, "nosync": true}]))}}),
        ),
        0..=3 => node(&format!("pg{}", 1 + random.below(4)), json!({"kind": "postgres"})),
        4 => dynamic(json!({"synchronous_mode": random.one_of(json!([null, false, "quorum"]))})),
        5 => dynamic(
            json!({"ttl": random.one_of(json!([null, 25])), "failsafe_mode": random.one_of(json!([null, true]))}),
        ),
        6 => parameters(
            json!({"work_mem": random.one_of(json!([null, "8MB"])), "timezone": random.one_of(json!([null, "Europe/Moscow"]))}),
        ),
        7 => parameters(
            json!({"max_connections": random.one_of(json!([null, 60, 150])), "max_locks_per_transaction": random.one_of(json!([null, 50, 90]))}),
        ),
        8 => node(
            &server,
            json!({"patroni": {"postgresql": {"parameters": {"shared_buffers": random.one_of(json!([null, "32MB"]))}}}}),
        ),
        9 => node(
            "lb",
            json!({"settings": random.one_of(json!([null, {"fall": 2, "check_path": "/primary"}, {"route": "store"}]))}),
        ),
        10 => node("lb", json!({"ports": random.one_of(json!([null, {"read": "replica"}]))})),
        11 => toggled("lb2", json!({"kind": "haproxy"})),
        12 => toggled("pool", json!({"kind": "pgbouncer"})),
        13 => for_agents(
            json!({"restapi": random.one_of(json!([null, {"authentication": {"username": "a", "password": "rest-pass"}}]))}),
        ),
        14 => {
            let rules =
                json!([null, ["host all guest all reject", "host replication all all md5", "host all all all md5"]]);
            for_agents(json!({"bootstrap": {"pg_hba": random.one_of(rules)}}))
        }
        15 | 16 => node("app", json!({"environment": {"GREETING": random.below(1000).to_string()}})),
        17 | 18 => node(
            "pool",
            json!({"kind": "pgbouncer", "settings": {
                "server_idle_timeout": random.one_of(json!([null, 77])), "pool_mode": random.one_of(json!([null, "transaction"])),
            }}),
        ),
        19 | 20 => super::store::servers("etcd", if nodes["store2"].is_null() { 2..=3 } else { 4..=5 }),
        _ => {
            let port = |name: &String| json!({"publish": {"sql": (*name == server).then_some(offset + 5433)}});
            json!({"nodes": Value::from_iter(servers.iter().map(|name| (name, port(name))))})
        }
    }
}

/// Starts `deploy`, and ends it during one of its steps. Returns whether it was still running.
fn interrupt(lab: &Lab, random: &mut Random) -> bool {
    let mut child = lab.command(&["--delete-data"]).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map_while(Result::ok);
    let step = lines
        .by_ref()
        .skip_while(|line| !line.contains("topology."))
        .filter(|line| !line.contains("topology."))
        .nth(random.below(3));
    let signal = [Signal::SIGKILL, Signal::SIGINT][random.below(2)];
    std::thread::sleep(Duration::from_millis(random.below(40) as u64));
    kill(Pid::from_raw(child.id().cast_signed()), signal).unwrap();
    println!("  {signal} at {step:?}");
    !child.wait().unwrap().success()
}

/// Inserts rows through HAProxy, and lists those that were acknowledged.
async fn write(output: PathBuf, acknowledged: Arc<Mutex<Vec<u64>>>) {
    let mut session = None;
    for id in 0..u64::MAX {
        tokio::time::sleep(Duration::from_millis(20)).await;
        let Some(open): &Option<Sql> = &session else {
            let deployment = state::find(&output, None).unwrap();
            session = Sql::connect(deployment.node("lb").unwrap().main, deployment.credentials(), LIMIT).await.ok();
            continue;
        };
        match open.run(&format!("INSERT INTO written VALUES ({id})")).await {
            Ok(_) => acknowledged.lock().unwrap().push(id),
            Err(_) => session = None,
        }
    }
}

/// What the servers themselves say about their settings and about each other.
fn observed(lab: &Lab, runtime: &Runtime) -> BTreeSet<String> {
    let deployment = state::find(&lab.sandbox.output, None).unwrap();
    let mut facts = BTreeSet::new();
    for node in deployment.postgres_nodes() {
        for sql in [SETTINGS, RULES] {
            facts
                .extend(lab.rows(&node.name, sql).as_array().unwrap().iter().map(|row| format!("{} {row}", node.name)));
        }
        let mut status = runtime.block_on(http::get(node.side.unwrap(), "/patroni", LIMIT)).unwrap().json().unwrap();
        status.sort_all_objects();
        facts.insert(format!("{} tags {}", node.name, status["tags"]));
    }
    let mut store = runtime.block_on(deployment.dcs_reader(LIMIT).view()).unwrap();
    store.config.iter_mut().for_each(Value::sort_all_objects);
    facts.insert(json!(store.config).to_string());
    facts.extend(store.members.iter().map(|(name, _)| format!("member {name}")));
    for (name, view) in runtime.block_on(deployment.proxies()) {
        let view = view.unwrap();
        facts.extend(
            view.servers.iter().map(|it| &it.name).chain(view.ports.keys()).map(|it| format!("{name} has {it}")),
        );
    }
    if deployment.node("pool").is_some() {
        let settings = lab.pooler_settings();
        facts.extend(["server_idle_timeout", "pool_mode"].map(|key| format!("pool {key} {}", settings[key])));
    }
    for server in deployment.nodes.iter().filter(|node| node.service.dcs().is_some()) {
        let list = http::send(http::Method::POST, server.main, "/v3/cluster/member/list", None, "{}".to_owned(), LIMIT);
        let list = runtime.block_on(list).unwrap().json().unwrap();
        let members = list["members"].as_array().unwrap().iter();
        facts.extend(members.map(|it| format!("{} knows {} {}", server.name, it["name"], it["isLearner"])));
    }
    facts.insert(lab.in_app("echo $GREETING").ends(0).out);
    facts
}

pub fn edits(backend: &'static str, agent: &str) {
    let number = |name: &str, usual: u64| std::env::var(name).map_or(usual, |text| text.parse().unwrap());
    let (mut random, offset) = (Random(number("LABRUN_EDITS_SEED", 1)), free_offset());
    let mut lab = Lab::new(backend);
    lab.edit(json!({"defaults": {"postgres": {"agent": agent}}, "nodes": {"app": service_with_data()}}));
    lab.deploy(&["--port-offset", "1"]).ends(0);
    let options = state::find(&lab.sandbox.output, None).unwrap().options;
    lab.in_app("echo 4711 >$FILE").ends(0);
    lab.rows("leader", "CREATE TABLE written (id bigint)");
    let (runtime, acknowledged) = (Runtime::new().unwrap(), Arc::new(Mutex::new(Vec::new())));
    let writer = runtime.spawn(write(lab.sandbox.output.clone(), acknowledged.clone()));
    let (mut interrupted, mut rows) = (0, 0);
    for count in 1..=number("LABRUN_EDITS", 6) {
        let before = lab.topology.clone();
        while lab.topology == before {
            let patch = draw(&mut random, &lab, offset);
            println!("edit {count}: {patch}");
            lab.edit(patch);
        }
        lab.forgets_backend = random.below(2) == 0;
        let store_grows = ["store2", "store4"].iter().any(|name| before["nodes"][name] != lab.topology["nodes"][name]);
        if count % 3 == 0 || store_grows {
            interrupted += usize::from(interrupt(&lab, &mut random));
            if random.below(2) == 0 && !store_grows {
                println!("  reverted");
                lab.topology = before;
            }
        }
        lab.edit(json!({})).deploy(&["--delete-data"]).ends(0);
        assert_eq!(state::find(&lab.sandbox.output, None).unwrap().options, options);
        assert_eq!(lab.in_app("cat $FILE").ends(0).out, "4711\n");
        let edited = observed(&lab, &runtime);
        let mut new = Lab::new(backend);
        new.topology = lab.topology.clone();
        new.edit(json!({})).deploy(&["--no-publish"]).ends(0);
        assert_eq!(Vec::from_iter(edited.symmetric_difference(&observed(&new, &runtime))), [""; 0]);

        let so_far = acknowledged.lock().unwrap().len();
        until("the client writes", || acknowledged.lock().unwrap().len() > so_far);
        let ids = acknowledged.lock().unwrap().clone();
        let stored = lab.rows("leader", "SELECT json_agg(id) FROM written");
        let stored: BTreeSet<u64> = serde_json::from_str(stored[0][0].as_str().unwrap()).unwrap();
        assert_eq!(ids.iter().find(|id| !stored.contains(id)), None, "an acknowledged row is lost");
        rows = ids.len();
    }
    writer.abort();
    println!("{interrupted} edits were interrupted; all {rows} acknowledged rows are there");
    lab.sandbox.labrun(&["verify"]).ends(0);
}
