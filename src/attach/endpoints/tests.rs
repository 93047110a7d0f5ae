use super::*;
use labrun_deploy::NodeControl;
use labrun_lab::model::AgentKind;
use labrun_topology::Service;

const FILE: &str = "\
labrun: endpoints/v1
scope: prod
superuser: {username: admin, password_file: secret}
nodes:
  zk: {kind: zookeeper, client: '127.0.0.1:2181'}
  db1:
    kind: postgres
    member: alpha
    sql: 127.0.0.1:5432
    rest: 127.0.0.1:8008
    commands: {stop: [ssh, db1, systemctl, stop, patroni], start: [ssh, db1, systemctl, start, patroni]}
  lb: {kind: haproxy, sql: '127.0.0.1:5000', stats: '127.0.0.1:7000', stats_path: /stats, servers: {one: db1}}
";

fn of(text: &str) -> Result<Cluster, String> {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("secret"), "word\n").unwrap();
    let path = dir.path().join("site.yaml");
    std::fs::write(&path, text).unwrap();
    let lab = labrun_lab::load(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/deploy/labs/services")).unwrap();
    read(&path, &lab.lab.file.topology).map_err(|error| error.to_string())
}

#[test]
fn a_file_that_is_too_large_is_refused() {
    let long = format!("{FILE}# {}", "x".repeat(1 << 20));
    assert!(of(&long).unwrap_err().contains("larger than 1024 KiB"));
}

#[test]
fn a_file_of_endpoints_describes_a_cluster() {
    let cluster = of(FILE).unwrap();
    assert_eq!((cluster.name.as_str(), cluster.credentials.superuser_password.as_str()), ("site", "word"));
    let member = "alpha".to_owned();
    let postgres = Service::Postgres { member, agent: AgentKind::Patroni, sql_port: 5432, rest_port: 8008 };
    assert_eq!(cluster.nodes[1].service, postgres);
    assert_eq!(cluster.page.csv(), "/stats;csv");
    assert_eq!(cluster.topology.nodes.keys().collect::<Vec<_>>(), ["zk", "db1", "lb"]);
    let NodeControl::Commands(commands) = cluster.control else { panic!("an engine") };
    assert_eq!(commands["db1"].stop.join(" "), "ssh db1 systemctl stop patroni");
    assert!(commands["zk"].stop.is_empty());
}

#[test]
fn services_need_no_cluster_and_have_their_ports_in_the_labs_order() {
    let web = "{kind: service, ports: {health: '127.0.0.1:2', http: '127.0.0.1:1'}}";
    let cluster = of(&format!("labrun: endpoints/v1\nnodes:\n  web: {web}\n")).unwrap();
    let web = cluster.nodes[0].deployed();
    assert_eq!((web.main.port(), web.port("health").unwrap().port()), (1, 2));
    assert_eq!(cluster.topology.ports_of("web").len(), 2);
}

#[test]
fn errors_name_the_wrong_value() {
    for (from, to, why) in [
        ("endpoints/v1", "endpoints/v9", "endpoints/v9"),
        ("scope: prod\n", "", "needs `scope`"),
        ("password_file: secret", "password: word", "password"),
        ("password_file: secret", "password_env: LABRUN_NO_SUCH_VARIABLE", "LABRUN_NO_SUCH_VARIABLE"),
        ("password_file: secret", "password_file: none", "none"),
        ("'127.0.0.1:5000'", "nowhere", "lb: cannot resolve `nowhere`"),
    ] {
        let error = of(&FILE.replace(from, to)).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
}

const PATRONI: &str = "\
restapi: {cafile: /rest-ca, certfile: /server.crt, authentication: {username: api, password: 1234}}
etcd3: {protocol: https, cacert: etcd-ca, cert: /etcd.crt, key: /etcd.key, username: root, password: of-etcd}
postgresql: {authentication: {superuser: {username: boss, password: of-patroni}}}
";

/// A folder with a Patroni file, password files and `.pgpass`, and a file of endpoints with these further keys.
fn site(keys: &str) -> (tempfile::TempDir, EndpointsFile) {
    use std::os::unix::fs::PermissionsExt;
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in [("patroni.yml", PATRONI), ("secret", "of-file\n"), (".pgpass", "db:5432:*:*:of-pgpass\n")] {
        std::fs::write(dir.path().join(name), text).unwrap();
        std::fs::set_permissions(dir.path().join(name), std::fs::Permissions::from_mode(0o600)).unwrap();
    }
    let text = format!("labrun: endpoints/v1\nscope: prod\nnodes: {{}}\n{keys}\n");
    let file = serde_saphyr::from_str::<EndpointsFile>(&text).unwrap().with_absolute_paths(dir.path());
    (dir, file)
}

#[test]
fn the_file_wins_then_libpq_then_patroni_then_pgpass() {
    let login = |keys: &str, set: &[(&str, &str)]| {
        let (dir, file) = site(&format!("patroni_file: patroni.yml\n{keys}"));
        let variables = |name: &str| match name {
            "HOME" => Some(dir.path().display().to_string()),
            _ => set.iter().find(|pair| pair.0 == name).map(|pair| pair.1.to_owned()),
        };
        let found = Logins::new(&file, &variables).unwrap().credentials(&[("db".to_owned(), 5432)]).unwrap();
        format!("{} {} {}", found.superuser, found.superuser_password, found.database.as_deref().unwrap_or("-"))
    };
    let libpq = [("PGUSER", "me"), ("PGPASSWORD", "of-libpq"), ("PGDATABASE", "mine")];
    assert_eq!(login("user: {username: app, password_file: secret, database: shop}", &libpq), "app of-file shop");
    assert_eq!(login("", &libpq), "me of-libpq mine");
    assert_eq!(login("superuser: {}", &libpq[..2]), "postgres of-libpq -");
    assert_eq!(login("", &[]), "boss of-patroni -");
    assert_eq!(login("", &[("PATRONI_SUPERUSER_PASSWORD", "newer")]), "boss newer -");
    assert_eq!(login("user: {username: app}", &[]), "app of-pgpass -");
}

#[test]
fn pgsslmode_can_demand_tls() {
    let (_dir, file) = site("");
    let is_encrypted = |mode: &str| {
        let variables = |name: &str| (name == "PGSSLMODE").then(|| mode.to_owned());
        Logins::new(&file, &variables).unwrap().sql("db").is_encrypted
    };
    assert_eq!(["verify-full", "prefer", "disable"].map(is_encrypted), [Some(true), None, Some(false)]);
}

#[test]
fn sslmode_decides_what_is_verified() {
    let (dir, file) = site("tls: {verify: true}");
    let variables = |name: &str| (name == "HOME").then(|| dir.path().display().to_string());
    let (logins, root) = (Logins::new(&file, &variables).unwrap(), dir.path().join("secret"));
    let verified = |root: Option<&str>| {
        [None, Some("require"), Some("verify-ca"), Some("verify-full")].map(|mode| {
            let tls = logins.sql_with("db", mode, root).tls;
            [["name", "authority"][usize::from(tls.ignores_name)], "nothing"][usize::from(!tls.verify)]
        })
    };
    assert_eq!(verified(root.to_str()), ["name", "authority", "authority", "name"]);
    assert_eq!(verified(None), ["name", "nothing", "name", "name"]);
    assert_eq!(verified(Some("system")), ["name"; 4]);
    std::fs::create_dir(dir.path().join(".postgresql")).unwrap();
    std::fs::write(dir.path().join(".postgresql/root.crt"), "").unwrap();
    assert_eq!(verified(None), verified(root.to_str()));
}

#[test]
fn a_service_wins_over_variables_and_is_not_quoted() {
    let (dir, file) = site("");
    let own = "[shop]\n# a comment\nuser=app\nuser=second\npassword=a=b\nhost=db\n[broken]\npassword = hidden\n";
    std::fs::write(dir.path().join(".pg_service.conf"), own).unwrap();
    std::fs::write(dir.path().join("pg_service.conf"), "[shop]\ndbname=no\n[common]\ndbname=all\n").unwrap();
    let login = |service: &str| {
        let variables = |name: &str| match name {
            "HOME" | "PGSYSCONFDIR" => Some(dir.path().display().to_string()),
            "PGUSER" | "PGDATABASE" => Some("mine".to_owned()),
            _ => (name == "PGSERVICE").then(|| service.to_owned()),
        };
        let found = Logins::new(&file, &variables).and_then(|logins| logins.credentials(&[]));
        found.map(|it| format!("{} {} {}", it.superuser, it.superuser_password, it.database.as_deref().unwrap()))
    };
    assert_eq!([login("shop").unwrap(), login("common").unwrap()], ["app a=b mine", "mine  all"]);
    assert!(login("broken").unwrap_err().en().ends_with(".pg_service.conf:8: expected PARAMETER=VALUE"));
    assert!(login("sho").unwrap_err().en().contains("no service `sho`"));
}

#[test]
fn for_a_lab_a_file_with_a_superuser_reads_only_the_variables_that_it_names() {
    for (keys, password) in [("superuser: {}", ""), ("superuser: {password_env: OWN}", "OWN"), ("", "")] {
        let (dir, file) = site(keys);
        let variables =
            |name: &str| Some(if name == "HOME" { dir.path().display().to_string() } else { name.to_owned() });
        let logins = Logins::for_lab(&file, &variables).unwrap();
        let found = logins.credentials(&[("db".to_owned(), 5432)]).unwrap();
        assert_eq!((found.superuser.as_str(), found.superuser_password.as_str()), ("postgres", password));
        assert_eq!((found.database, found.rest), (None, None));
        assert_eq!(logins.sql("db").tls, labrun_observe::access::Tls { verify: true, ..Default::default() });
    }
    let (_dir, file) = site("patroni_file: patroni.yml\nsuperuser: {}");
    let variables = |name: &str| (name == "PGDATABASE").then(|| "mine".to_owned());
    let found = Logins::for_lab(&file, &variables).unwrap().credentials(&[]).unwrap();
    assert_eq!(found.database.as_deref(), Some("mine"));
}

#[test]
fn rest_and_etcd_get_what_the_file_lacks_from_patroni() {
    let (dir, file) = site("patroni_file: patroni.yml\ntls: {verify: true}\netcd: {password_file: secret}");
    let logins = Logins::new(&file, &|_| None).unwrap();
    let address = Address::parse("db:1").unwrap();
    let (rest, etcd) = (logins.rest(&address).unwrap(), logins.etcd(&address).unwrap());
    assert_eq!(rest.login, Some(("api".into(), "1234".into())));
    assert_eq!((rest.tls.verify, rest.tls.ca, rest.tls.cert), (true, Some("/rest-ca".into()), None));
    assert_eq!((etcd.login, etcd.is_encrypted), (Some(("root".into(), "of-file".into())), Some(true)));
    assert_eq!((etcd.tls.ca, etcd.tls.key), (Some(dir.path().join("etcd-ca")), Some("/etcd.key".into())));
}

#[test]
fn a_broken_patroni_file_is_not_quoted() {
    let (dir, file) = site("patroni_file: patroni.yml");
    std::fs::write(dir.path().join("patroni.yml"), "password: [hidden\n").unwrap();
    let why = Logins::new(&file, &|_| None).err().unwrap();
    assert!(why.en().contains("not valid YAML") && !why.en().contains("hidden"), "{why}");
}

#[test]
fn etcd_ssh_and_entries_are_described() {
    let more = "ssh: {}\nentries: {app: 'host=a,b port=6432 dbname=shop sslmode=verify-full'}\nnodes:";
    let cluster = of(&FILE.replace("kind: zookeeper", "kind: etcd").replace("nodes:", more)).unwrap();
    assert_eq!((&cluster.nodes[0].service, cluster.topology.nodes.len()), (&Service::Etcd { client_port: 2181 }, 3));
    let entry = &cluster.reach.entries[0];
    assert_eq!((entry.hosts.len(), entry.database.as_deref(), entry.server.tls.verify), (2, Some("shop"), true));
    assert!(cluster.reach.servers.iter().all(|(_, server)| server.tls.verify));
    let NodeControl::Ssh { hosts, .. } = cluster.control else { panic!("no ssh") };
    assert_eq!(hosts["db1"], "127.0.0.1");
}

#[test]
fn a_written_file_is_read_again() {
    let file: EndpointsFile = serde_saphyr::from_str(&format!("{FILE}ssh: {{}}\n")).unwrap();
    let text = file.to_yaml();
    assert!(is_endpoints_file(&text) && !is_endpoints_file(PATRONI) && !text.contains("null"), "{text}");
    assert_eq!(serde_json::json!(serde_saphyr::from_str::<EndpointsFile>(&text).unwrap()), serde_json::json!(file));
}

#[test]
fn validation_needs_neither_hosts_nor_passwords() {
    let dir = tempfile::tempdir().unwrap();
    let found = |text: &str| {
        let path = dir.path().join("site.yaml");
        std::fs::write(&path, text).unwrap();
        validate(path.to_str().unwrap())
    };
    assert_eq!(found(FILE).unwrap().summary.as_deref(), Some("file of endpoints: 3 nodes"));
    let broken = found(&FILE.replace("password_file: secret", "password: hidden")).unwrap();
    assert!(!broken.is_sound() && !broken.diagnostics[0].message.en().contains("hidden"));
    assert!(found("labrun: lab/v1\n").is_none());
}

/// A member of the asynchronous cluster `prod`, which gives one answer to every request.
fn member() -> SocketAddr {
    use std::io::{Read, Write};
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        let body = r#"{"patroni": {"scope": "prod"}, "ttl": 30}"#;
        for mut stream in listener.incoming().flatten() {
            let _ = stream.read(&mut [0; 4096]);
            let _ = write!(stream, "HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        }
    });
    address
}

fn with_member(keys: &str) -> (tempfile::TempDir, EndpointsFile) {
    let (dir, mut file) = site(keys);
    let rest = member();
    let node = format!("{{kind: postgres, sql: '{}', rest: 'http://{rest}'}}", member());
    file.nodes.insert("db1".to_owned(), serde_saphyr::from_str(&node).unwrap());
    (dir, file)
}

#[tokio::test]
async fn a_drill_masks_its_passwords_and_stores_none() {
    let (dir, file) = with_member("user: {password_file: secret}\nrest: {username: api, password_file: secret}");
    let lab = labrun_lab::load("builtin:ha-postgres").unwrap();
    let found = crate::attach_endpoints(&file, dir.path(), &lab, &dir.path().join("out"), "d", "drill").await.unwrap();
    assert!(found.deployment.plan.secrets.contains(&"of-file".to_owned()));
    assert_eq!(found.loaded.lab.file.topology.nodes.len(), 1);
    for stored in std::fs::read_dir(&found.deployment.dir).unwrap() {
        assert!(!std::fs::read_to_string(stored.unwrap().path()).unwrap().contains("of-file"));
    }
    assert!(labrun_deploy::state::read(&found.deployment.dir).unwrap().unwrap().is_drill());
}

#[tokio::test]
async fn a_wrong_scope_and_an_asynchronous_cluster_are_no_verdicts() {
    let (dir, mut file) = with_member("");
    let lab = labrun_lab::load("builtin:ha-postgres").unwrap();
    // The lab needs a standby and HAProxy.
    let standby = format!("{{kind: postgres, sql: '{}', rest: 'http://{}'}}", member(), member());
    for (name, node) in [("db2", standby), ("lb", format!("{{kind: haproxy, sql: '{}'}}", member()))] {
        file.nodes.insert(name.to_owned(), serde_saphyr::from_str(&node).unwrap());
    }
    let path = dir.path().join("site.yaml");
    for (scope, expected) in [("prod", "replicates asynchronously"), ("prd", "the cluster `prod`, not `prd`")] {
        file.scope = Some(scope.to_owned());
        std::fs::write(&path, file.to_yaml()).unwrap();
        let source = crate::Source::Endpoints(path.clone());
        let found = crate::attach(&source, &lab, &dir.path().join(scope), "d", "verify").await.unwrap();
        assert!(found.loaded.lab.file.attach.refuse_mismatch);
        let error = found.mismatch.unwrap();
        assert!(error.to_string().contains(expected), "{error}");
    }
}
