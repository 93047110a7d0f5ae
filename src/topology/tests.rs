use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::*;
use crate::lab::kinds::Argument;
use crate::lab::{self, Loaded};

fn options() -> PlanOptions {
    PlanOptions {
        deployment: "ha-postgres".to_owned(),
        block: Ipv4Addr::new(127, 77, 3, 0),
        place: place("/srv/out/ha-postgres/nodes"),
        port_offset: 0,
        publish: true,
    }
}

fn place(nodes_dir: &str) -> PlanPlace {
    PlanPlace::Local {
        nodes_dir: nodes_dir.into(),
        postgres_bin: "/usr/lib/postgresql/15/bin".into(),
        new_postgres_bin: "/usr/lib/postgresql/16/bin".into(),
    }
}

/// The arguments of the labrun-agent that starts HAProxy.
fn route(node: &NodePlan) -> Vec<&str> {
    let words = node.process.iter().flat_map(|process| &process.command).skip_while(|it| **it == Argument::Agent);
    words.map_while(|word| if let Argument::Text(text) = word { Some(text.as_str()) } else { None }).collect()
}

fn reference() -> Loaded {
    lab::load("builtin:ha-postgres").expect("the reference lab is valid")
}

/// Three ZooKeeper servers on two kinds of images, three members on two images, two proxies.
fn big() -> Loaded {
    let path = format!("{}/../../tests/labs/big", env!("CARGO_MANIFEST_DIR"));
    lab::load(&path).unwrap_or_else(|error| panic!("{:?}", error.diagnostics))
}

fn planned(loaded: &Loaded) -> Plan {
    plan(loaded, &options()).expect("a plan")
}

/// All files in one text, each with its path as a heading.
fn shown(files: &[ConfigFile]) -> String {
    files
        .iter()
        .map(|file| format!("--- {}{}\n{}", file.path, if file.secret { " (secret)" } else { "" }, file.content))
        .collect()
}

fn file<'a>(files: &'a [ConfigFile], path: &str) -> &'a str {
    &files.iter().find(|file| file.path == path).unwrap_or_else(|| panic!("no {path}")).content
}

fn parsed(files: &[ConfigFile], path: &str) -> Value {
    serde_saphyr::from_str(file(files, path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn write_all(files: &[ConfigFile], dir: &Path) {
    for file in files {
        std::fs::write(dir.join(&file.path), &file.content).expect("written");
    }
}

/// Runs a program, and returns its output if it fails.
fn complaint(program: &str, args: &[&str], dir: &Path) -> Option<String> {
    let output = Command::new(program).args(args).current_dir(dir).output().expect(program);
    (!output.status.success()).then(|| String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
fn the_local_files_of_the_reference_lab() {
    for node in &planned(&reference()).nodes {
        insta::assert_snapshot!(format!("local-{}", node.name), shown(&node.files));
    }
}

#[test]
fn the_compose_project_of_the_reference_lab() {
    let plan = planned(&reference());
    let paths: Vec<_> = plan.project.iter().map(|file| file.path.as_str()).collect();
    assert_eq!(paths, ["Dockerfile", "postgres0.yml", "postgres1.yml", "docker-compose.yml", "haproxy.cfg"]);
    insta::assert_snapshot!("project", shown(&plan.project));
}

/// The reference lab with one changed word.
fn on_etcd() -> Loaded {
    let text = reference().source_text.replace("kind: zookeeper\n      publish", "kind: etcd\n      publish");
    lab::load_text("on-etcd", &text).expect("the lab is valid")
}

#[test]
fn one_word_changes_the_reference_lab_to_etcd() {
    let plan = planned(&on_etcd());
    insta::assert_snapshot!("etcd-local", shown(&plan.nodes[0].files));
    insta::assert_snapshot!("etcd-compose", file(&plan.project, "docker-compose.yml"));
    let agent = parsed(&plan.nodes[1].files, "postgres0.yml");
    assert_eq!((&agent["etcd3"]["hosts"][0], agent.get("zookeeper")), (&"127.77.3.10:2379".into(), None));
    assert_eq!(parsed(&plan.project, "postgres0.yml")["etcd3"]["hosts"][0], "zoo:2379");
    assert!(file(&plan.project, "Dockerfile").contains("patroni[etcd3]"));
    assert_eq!(plan.nodes[0].publish, [Publish { host_port: 2181, node_port: 2379 }]);
}

/// The lab with a pooler.
fn pooled() -> Loaded {
    lab::load("builtin:pgbouncer").expect("the lab is valid")
}

#[test]
fn a_pooler_connects_to_haproxy_and_only_its_password_is_secret() {
    let plan = planned(&pooled());
    let pooler = plan.nodes.iter().find(|node| node.name == "pgbouncer").expect("the node");
    insta::assert_snapshot!("pgbouncer-local", shown(&pooler.files));
    insta::assert_snapshot!("pgbouncer-compose", file(&plan.project, "pgbouncer.ini"));
    assert!(pooler.files.iter().all(|file| file.secret == file.content.contains("\"postgres\"")), "{:?}", pooler.files);
    assert_eq!(pooler.publish, [Publish { host_port: 6432, node_port: 6432 }]);
}

#[test]
fn the_agent_beside_a_pooler_gets_a_writable_file_and_no_secret() {
    let routed = |plan: &Plan| plan.nodes.iter().find(|node| node.name == "routed").expect("the node").clone();
    let local = routed(&planned(&pooled()));
    let start = ["route", "route.yml", "--pgbouncer", "pgbouncer.ini", "--pool", "*", "--"].map(Argument::from);
    assert_eq!(local.process.unwrap().command[1..8], start);
    assert!(local.files.iter().all(|file| file.secret == file.content.contains("\"postgres\"")), "{:?}", local.files);

    let plan = plan(&pooled(), &PlanOptions { place: PlanPlace::Docker, ..options() }).unwrap();
    let container = routed(&plan).container.unwrap();
    let start = "; exec labrun-agent route --pgbouncer /tmp/pgbouncer.ini --pool '*' -- pgbouncer /tmp/pgbouncer.ini";
    assert!(container.command[2].ends_with(start), "{:?}", container.command);
    assert!(container.agent.is_some() && container.environment.contains(&"PATRONI_SCOPE=pgbouncer".to_owned()));
    assert!(!uses_agent(&plan.project) && uses_agent(&whole_project(&pooled()).unwrap()));
}

/// The lab with backups.
fn backed_up() -> Loaded {
    lab::load("builtin:backup-restore").expect("the lab is valid")
}

#[test]
fn all_postgresql_nodes_use_the_same_repository() {
    let plan = planned(&backed_up());
    let local = plan.nodes.iter().flat_map(|node| &node.files).filter(|file| file.path == "pgbackrest.conf");
    let local: Vec<&str> = local.map(|file| file.content.as_str()).collect();
    assert_eq!(local.len(), 2);
    for (config, name) in local.iter().zip(["pg-a", "pg-b"]) {
        let nodes = "/srv/out/ha-postgres/nodes";
        for line in [format!("repo1-path={nodes}/.backups"), format!("pg1-path={nodes}/{name}/data")] {
            assert!(config.lines().any(|other| other == line), "{line} in\n{config}");
        }
    }
    let compose = parsed(&plan.project, "docker-compose.yml");
    for name in ["pg-a", "pg-b"] {
        let volumes = compose["services"][name]["volumes"].to_string();
        assert!(volumes.contains("\"backups:/var/lib/pgbackrest\""), "{volumes}");
    }
    assert_eq!(compose["volumes"].as_object().map(|volumes| volumes.contains_key("backups")), Some(true));
    assert!(file(&plan.project, "pgbackrest1.conf").contains("pg1-path=/var/lib/postgresql/data/postgresql1\n"));
    assert!(file(&plan.project, "Dockerfile").contains("install -y --no-install-recommends pgbackrest"));
    assert!(!file(&planned(&reference()).project, "Dockerfile").contains("pgbackrest"));
}

#[test]
fn only_the_data_of_a_node_with_a_disk_is_limited() {
    let node = "member: postgresql1\n";
    let plan = planned(&changed(&[(node, &format!("{node}      disk: 1GB\n"))]));
    let disks: Vec<_> = plan.nodes.iter().map(|node| node.disk_mib).collect();
    assert_eq!(disks, [None, None, Some(1024), None]);
    let volumes = &parsed(&plan.project, "docker-compose.yml")["volumes"];
    assert_eq!(volumes["pg-slave-data"]["driver_opts"]["o"], "size=1024m,mode=1777");
    assert_eq!(volumes["pg-master-data"], serde_json::json!({}));
}

#[test]
fn several_etcd_servers_know_each_other() {
    let plan = planned(&lab::load("builtin:ha-postgres-etcd").expect("the lab is valid"));
    let servers = "etcd-1=http://127.77.3.10:2380,etcd-2=http://127.77.3.11:2380,etcd-3=http://127.77.3.12:2380";
    for node in &plan.nodes[..3] {
        let config = parsed(&node.files, "etcd.yml");
        assert_eq!((&config["name"], &config["initial-cluster"]), (&node.name.as_str().into(), &servers.into()));
    }
    assert_eq!(parsed(&plan.nodes[3].files, "postgres0.yml")["etcd3"]["hosts"].as_array().map(Vec::len), Some(3));
}

#[test]
fn addresses_ports_and_waves_of_the_reference_lab() {
    let plan = planned(&reference());
    assert_eq!(plan.waves, [["zoo"], ["pg-master"], ["pg-slave"], ["haproxy"]]);
    let addresses: Vec<_> = plan.nodes.iter().map(|node| node.address.octets()[3]).collect();
    assert_eq!(addresses, [10, 11, 12, 13]);
    let published: Vec<_> = plan.nodes.iter().flat_map(|node| &node.publish).map(|port| port.host_port).collect();
    assert_eq!(published, [2181, 5433, 5434, 5000, 7000]);
    assert_eq!((plan.scope.as_str(), plan.namespace.as_str()), ("my_cluster", "service"));
    assert_eq!((plan.timing.ttl_ms, plan.timing.inter_ms, plan.timing.fall, plan.timing.rise), (30_000, 3_000, 3, 2));
}

#[test]
fn published_ports_move_together_or_not_at_all() {
    let lab = reference();
    let moved = plan(&lab, &PlanOptions { port_offset: 10_000, ..options() }).expect("a plan");
    assert_eq!(moved.nodes[1].publish[0], Publish { host_port: 15433, node_port: 5432 });
    let none = plan(&lab, &PlanOptions { publish: false, ..options() }).expect("a plan");
    assert!(none.nodes.iter().all(|node| node.publish.is_empty()));
    assert_eq!(shown(&none.project), shown(&moved.project), "the project keeps the lab's own ports");
    let error = plan(&lab, &PlanOptions { port_offset: 60_000, ..options() }).expect_err("no such port");
    assert!(matches!(error, PlanError::NoSuchPort { port: 67_000, .. }), "{error}");
}

#[test]
fn a_folder_name_that_configurations_cannot_contain_is_rejected() {
    for dir in ["/srv/a\nb", "/srv/it's", "/srv/a\"b", "/srv/a\\b"] {
        let error = plan(&reference(), &PlanOptions { place: place(dir), ..options() });
        assert!(matches!(error, Err(PlanError::Folder { .. })), "{dir}");
    }
}

#[test]
fn the_list_of_project_files_is_complete() {
    for loaded in [reference(), big(), on_etcd(), pooled(), backed_up()] {
        let mut known =
            lab::project_files(&lab::kinds::Site::new(&loaded.lab.file, &loaded.library, Ipv4Addr::LOCALHOST));
        let mut made: Vec<_> = planned(&loaded).project.iter().map(|file| file.path.clone()).collect();
        known.sort();
        made.sort();
        assert_eq!(known, made);
    }
}

#[test]
fn ensembles_several_images_and_several_proxies_are_planned() {
    let plan = planned(&big());
    insta::assert_snapshot!("big-compose", file(&plan.project, "docker-compose.yml"));
    assert_eq!(plan.waves, [vec!["zoo-1", "zoo-2", "zoo-3"], vec!["pg-1", "pg-2"], vec!["proxy-1", "proxy-2", "pg-3"]]);
    assert_eq!((plan.scope.as_str(), plan.namespace.as_str()), ("big", "labs"));

    let node = |name: &str| plan.nodes.iter().find(|node| node.name == name).expect(name);
    let zoo = file(&node("zoo-2").files, "zoo.cfg");
    for line in ["server.1=127.77.3.12:2888:3888", "server.2=127.77.3.13:2888:3888", "maxSessionTimeout=60000"] {
        assert!(zoo.lines().any(|other| other == line), "{line} in\n{zoo}");
    }
    assert_eq!(file(&node("zoo-2").files, "data/myid"), "2\n");

    let second = parsed(&node("pg-2").files, "postgres1.yml");
    assert_eq!(second["name"], "second");
    assert_eq!(second["tags"]["nofailover"], true);
    assert_eq!(second["bootstrap"]["dcs"].get("loop_wait"), None, "null removes a key");
    assert_eq!(second["restapi"]["authentication"]["username"], "rest");
    assert_eq!(second["restapi"]["listen"], "127.77.3.16:8008");
    assert_eq!(second["zookeeper"]["hosts"].as_array().map(Vec::len), Some(3));
    assert_eq!(second["postgresql"]["authentication"]["replication"]["password"], "0x10");

    let proxy = file(&node("proxy-1").files, "haproxy.cfg");
    assert!(proxy.contains("option httpchk OPTIONS /primary\n") && !proxy.contains("shutdown-sessions"), "{proxy}");
    assert_eq!(parsed(&plan.project, "postgres1.yml")["postgresql"]["bin_dir"], "/usr/lib/postgresql/16/bin");
    assert!(file(&plan.project, "Dockerfile.2").starts_with("FROM postgres:16-bookworm\n"));
}

#[test]
fn since_postgres_18_the_volume_is_the_whole_home_of_postgres() {
    let plan = planned(&changed(&[("image: postgres:15", "image: postgres:18")]));
    let compose = parsed(&plan.project, "docker-compose.yml");
    assert_eq!(compose["services"]["pg-slave"]["volumes"], serde_json::json!(["pg-slave-data:/var/lib/postgresql"]));
    let own = &parsed(&plan.project, "postgres1.yml")["postgresql"];
    assert_eq!(own["data_dir"], "/var/lib/postgresql/postgresql1");
    assert_eq!(own["bin_dir"], "/usr/lib/postgresql/18/bin");
}

#[test]
fn every_yaml_file_can_be_parsed() {
    for loaded in [reference(), big(), on_etcd()] {
        let plan = planned(&loaded);
        let all: Vec<&[ConfigFile]> =
            plan.nodes.iter().map(|node| node.files.as_slice()).chain([plan.project.as_slice()]).collect();
        for files in all {
            for name in files.iter().map(|file| file.path.as_str()).filter(|name| name.ends_with(".yml")) {
                assert!(parsed(files, name).is_object(), "{name}");
            }
        }
        let compose = parsed(&plan.project, "docker-compose.yml");
        let services = compose["services"].as_object().expect("services");
        assert!(services.keys().eq(loaded.lab.file.topology.nodes.keys()));
        // `$` starts a variable in a compose file.
        if let Some(password) = compose["services"]["pg-1"]["environment"]["POSTGRES_PASSWORD"].as_str() {
            assert_eq!(password, "it's $$ecret: yes");
        }
    }
}

#[test]
fn the_project_contains_no_paths_or_addresses_of_this_machine() {
    for loaded in [reference(), big(), on_etcd()] {
        let text = shown(&planned(&loaded).project);
        assert!(!text.contains("/srv/") && !text.contains("127.77."), "{text}");
    }
}

#[test]
#[ignore = "needs the program haproxy"]
fn haproxy_accepts_its_configurations() {
    for loaded in [reference(), big()] {
        let plan = planned(&loaded);
        for node in &plan.nodes {
            for file in node.files.iter().filter(|file| file.path == "haproxy.cfg") {
                let dir = tempfile::tempdir().expect("a folder");
                write_all(std::slice::from_ref(file), dir.path());
                assert_eq!(complaint("haproxy", &["-c", "-f", "haproxy.cfg"], dir.path()), None);
            }
        }
        // In the project, servers have the host names of containers, which this machine cannot resolve.
        for file in plan.project.iter().filter(|file| file.path.ends_with(".cfg")) {
            let dir = tempfile::tempdir().expect("a folder");
            let content: String = file
                .content
                .lines()
                .map(|line| match line.trim_start().strip_prefix("server ") {
                    Some(server) => {
                        let mut words: Vec<&str> = server.split(' ').collect();
                        words[1] = "127.0.0.1:5432";
                        format!("    server {}\n", words.join(" "))
                    }
                    None => format!("{line}\n"),
                })
                .collect();
            write_all(&[ConfigFile { content, ..file.clone() }], dir.path());
            assert_eq!(complaint("haproxy", &["-c", "-f", &file.path], dir.path()), None);
        }
    }
}

#[test]
#[ignore = "needs Compose"]
fn docker_compose_accepts_the_projects() {
    for loaded in [reference(), big()] {
        let dir = tempfile::tempdir().expect("a folder");
        write_all(&planned(&loaded).project, dir.path());
        let script = "if docker compose version; then docker compose config -q; else docker-compose config -q; fi";
        assert_eq!(complaint("sh", &["-c", script], dir.path()), None);
    }
}

/// The reference lab after these replacements.
fn changed(edits: &[(&str, &str)]) -> Loaded {
    let mut text = reference().source_text;
    for (from, to) in edits {
        assert!(text.contains(from), "{from}");
        text = text.replacen(from, to, 1);
    }
    lab::load_text("changed", &text).unwrap_or_else(|error| panic!("{:?}", error.diagnostics))
}

/// HAProxy's configuration for local processes, with these settings.
fn proxy(settings: &str) -> String {
    let plan = planned(&changed(&[("        shutdown_sessions: true\n", settings)]));
    let node = plan.nodes.iter().find(|node| node.name == "haproxy").unwrap();
    file(&node.files, "haproxy.cfg").to_owned()
}

#[test]
#[ignore = "needs the program haproxy"]
fn mistakes_in_haproxys_settings_are_written() {
    let settings = "        mode: http\n        check_method: GET\n        check_path: /health\n        \
                    check_expect: status 503\n        servers:\n          - {node: pg-master, port: 5433, check_port: 8009}\n          \
                    - {node: pg-master, name: other, check: false}\n          - {node: pg-slave, check_tls: true}\n";
    let settings = settings.replace("        check_path: /health\n", "");
    let text = proxy(&settings);
    for line in [
        "    mode http",
        "    option httpchk GET /",
        "    http-check expect status 503",
        "    server pg-master 127.77.3.11:5433 maxconn 100 check port 8009",
        "    server other 127.77.3.11:5432 maxconn 100",
        "    server pg-slave 127.77.3.12:5432 maxconn 100 check port 8008 check-ssl verify none",
    ] {
        assert!(text.lines().any(|other| other == line), "{line} in\n{text}");
    }
    assert!(!proxy("        check: tcp\n").contains("httpchk"));
    let dir = tempfile::tempdir().unwrap();
    let rejected = |text: String| {
        write_all(&[ConfigFile { path: "haproxy.cfg".to_owned(), content: text, secret: false }], dir.path());
        complaint("haproxy", &["-c", "-f", "haproxy.cfg"], dir.path())
    };
    assert_eq!(rejected(text), None);
    // A host that does not exist is not looked up outside this machine.
    let unknown = proxy("        servers: [{node: pg-slav}]\n");
    assert!(unknown.contains("server pg-slav pg-slav..:5432 "), "{unknown}");
    assert!(rejected(unknown).is_some_and(|error| error.contains("'server postgres/pg-slav'")));
}

#[test]
#[ignore = "needs the program haproxy"]
fn with_route_store_labrun_agent_runs_beside_haproxy() {
    let node = |edits: &[(&str, &str)]| {
        let store = ("        shutdown_sessions: true\n", "        shutdown_sessions: true\n        route: store\n");
        let plan = planned(&changed(&[&[store], edits].concat()));
        plan.nodes.into_iter().find(|node| node.name == "haproxy").unwrap()
    };
    let alone = node(&[("route: store", "route: checks")]);
    assert!(route(&alone).is_empty() && alone.files.len() == 1);
    let both = node(&[]);
    assert_eq!(route(&both), ["route", "route.yml", "--haproxy", "haproxy.cfg", "--"]);
    let expected = serde_json::json!({"scope": "my_cluster", "zookeeper": {"hosts": ["127.77.3.10:2181"]}});
    assert_eq!(parsed(&both.files, "route.yml"), expected);
    let text = file(&both.files, "haproxy.cfg");
    assert!(text.contains("    stats socket unix@haproxy.sock mode 600 level admin\n"), "{text}");
    let dir = tempfile::tempdir().unwrap();
    write_all(&both.files, dir.path());
    assert_eq!(complaint("haproxy", &["-c", "-f", "haproxy.cfg"], dir.path()), None);

    let etcd = node(&[("kind: zookeeper\n      publish", "kind: etcd\n      publish")]);
    assert_eq!(parsed(&etcd.files, "route.yml")["etcd3"]["hosts"][0], "127.77.3.10:2379");
    let one = node(&[("        stats: 7000\n", "        stats: 7000\n      ports: {slow: {route: checks}}\n")]);
    assert_eq!(route(&one)[4..], ["--section", "postgres", "--"]);
}

#[test]
fn containers_have_a_copy_of_the_agent_that_informs_haproxy() {
    let lab = lab::load("builtin:fast-failover").unwrap();
    let plan = plan(&lab, &PlanOptions { place: PlanPlace::Docker, ..options() }).unwrap();
    let node = plan.nodes.iter().find(|node| node.name == "haproxy").unwrap();
    let container = node.container.as_ref().unwrap();
    assert_eq!(container.agent.as_deref(), Some("/usr/local/bin/labrun-agent"));
    assert_eq!(container.environment, ["PATRONI_SCOPE=fast-failover", "PATRONI_ZOOKEEPER_HOSTS='zoo:2181'"]);
    let command = "labrun-agent route --haproxy /usr/local/etc/haproxy/haproxy.cfg \
                   --section postgres -- haproxy -db -f /usr/local/etc/haproxy/haproxy.cfg";
    assert_eq!(container.command.join(" "), command);

    // The project in a report runs without labrun; the exported one has everything.
    assert!(!shown(&plan.project).contains("labrun-agent"));
    let exported = shown(&whole_project(&lab).unwrap());
    assert!(exported.contains(&format!("command: {command}\n")), "{exported}");
    assert!(exported.contains("      - ./labrun-agent:/usr/local/bin/labrun-agent:ro\n"), "{exported}");
    assert!(exported.contains("    stats socket /tmp/haproxy.sock mode 600 level admin\n"), "{exported}");
}

#[test]
fn addresses_in_patronis_settings_lead_to_nodes() {
    let own = "      member: postgresql1\n      patroni:\n        zookeeper: {hosts: [zoo, 'zzoo:2181']}\n        \
               postgresql: {connect_address: pg-master}\n";
    let plan = planned(&changed(&[("      member: postgresql1\n", own)]));
    let slave = plan.nodes.iter().find(|node| node.name == "pg-slave").unwrap();
    let (local, shown) = (parsed(&slave.files, "postgres1.yml"), parsed(&plan.project, "postgres1.yml"));
    assert_eq!(local["zookeeper"]["hosts"], serde_json::json!(["127.77.3.10:2181", "zzoo..:2181"]));
    assert_eq!(shown["zookeeper"]["hosts"], serde_json::json!(["zoo:2181", "zzoo:2181"]));
    assert_eq!(local["postgresql"]["connect_address"], "127.77.3.11:5432");
    assert_eq!(shown["postgresql"]["connect_address"], "pg-master:5432");
    assert_eq!(local["restapi"]["connect_address"], "127.77.3.12:8008");
}

#[test]
fn a_standby_cluster_gets_the_addresses_of_the_other_one() {
    let plan = planned(&lab::load("builtin:second-site").expect("the lab is valid"));
    let clusters: Vec<_> =
        plan.nodes.iter().filter_map(|node| Some((node.name.as_str(), node.cluster.as_deref()?))).collect();
    assert_eq!((plan.scope.as_str(), clusters), ("main", vec![("second-a", "second")]));
    let second = plan.nodes.iter().find(|node| node.name == "second-a").expect("the node");
    let settings = parsed(&second.files, "postgres2.yml");
    assert_eq!(settings["bootstrap"]["dcs"]["standby_cluster"]["host"], "127.77.3.11,127.77.3.12");
    assert_eq!(parsed(&plan.project, "postgres2.yml")["bootstrap"]["dcs"]["standby_cluster"]["host"], "main-a,main-b");
}

#[test]
fn haproxy_leads_to_the_first_cluster_by_default() {
    let path = format!("{}/../../labs/second-site/lab.yaml", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(path).expect("the lab");
    let written = "      settings:\n        servers: [{node: main-a}, {node: main-b}, {node: second-a}]\n";
    assert!(text.contains(written));
    let plan = planned(&lab::load_text("second-site", &text.replace(written, "")).expect("the lab is valid"));
    let haproxy = plan.nodes.iter().find(|node| node.name == "haproxy").expect("the node");
    let config = file(&haproxy.files, "haproxy.cfg");
    assert!(config.contains("server main-b") && !config.contains("second-a"), "{config}");
}
