//! The agent on a real etcd cluster: the operations of the store, failovers, and clusters with Patroni.

mod common;

use std::path::PathBuf;
use std::time::Duration;

use common::etcd::is_installed;
use common::{Etcd, Lab, Setup, eventually};
use labrun_agent::cluster::{Paths, Sync};
use labrun_agent::config::{Dcs, Endpoint, Etcd as Settings, Secret};
use labrun_agent::dcs::{Event, Store, Written, keep_session};
use labrun_agent::decide::Write;
use libtest_mimic::{Arguments, Trial};
use nix::sys::signal::Signal;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use serde_json::json;
use tokio::sync::{mpsc, watch};

fn main() {
    let etcd = is_installed();
    let patroni = patroni().is_some();
    let trial = |name: &str, can_run: bool, test: fn() -> std::pin::Pin<Box<dyn Future<Output = ()>>>| {
        let run = move || {
            tokio::runtime::Builder::new_multi_thread().enable_all().build()?.block_on(test());
            Ok(())
        };
        Trial::test(name, run).with_ignored_flag(!can_run)
    };
    let trials = vec![
        trial("keys_are_written_only_if_nobody_else_has_changed_them", etcd, || Box::pin(writes())),
        trial("a_session_survives_a_server_that_hangs_and_logs_in_if_necessary", etcd, || Box::pin(servers())),
        trial("a_session_continues_until_new_settings_work", etcd, || Box::pin(new_settings())),
        trial("the_certificate_of_a_server_is_verified", etcd, || Box::pin(certificates())),
        trial("the_lease_survives_the_end_of_an_etcd_server_and_a_lost_leader_is_replaced", etcd, || {
            Box::pin(failovers())
        }),
        trial("patroni_and_labrun_agent_form_one_cluster", etcd && patroni, || Box::pin(mixed())),
    ];
    libtest_mimic::run(&Arguments::from_args(), trials).exit();
}

/// The programs of a Patroni that can use etcd.
fn patroni() -> Option<PathBuf> {
    let dir = std::env::var_os("LABRUN_PATRONI_DIR").map_or_else(|| "/opt/labrun-patroni".into(), PathBuf::from);
    let libraries = std::fs::read_dir(dir.join("lib")).ok()?.flatten();
    let has_client = libraries.into_iter().any(|python| python.path().join("site-packages/etcd").exists());
    Some(dir.join("bin")).filter(|bin| has_client && bin.join("patroni").exists())
}

/// A session, and the events after its start.
struct Session {
    store: Store,
    events: mpsc::Receiver<Event>,
    _ttl: watch::Sender<Duration>,
}

impl Session {
    async fn open(settings: Settings, name: &str) -> Session {
        let (ttl, ttls) = watch::channel(Duration::from_secs(20));
        let (sender, mut events) = mpsc::channel(100);
        tokio::spawn(keep_session(
            watch::channel(Dcs::Etcd(settings)).1,
            Paths::new("service", "test"),
            name.into(),
            ttls,
            sender,
        ));
        let store = connected(&mut events).await;
        Session { store, events, _ttl: ttl }
    }

    async fn is_refused(&self, write: Write) -> bool {
        let error = self.store.write(&write).await.err().map(|error| error.to_string());
        error.is_some_and(|error| error.contains("changed by another client"))
    }
}

/// Waits for the next session.
async fn connected(events: &mut mpsc::Receiver<Event>) -> Store {
    loop {
        match tokio::time::timeout(common::PATIENCE, events.recv()).await.unwrap().unwrap() {
            Event::Connected(store) => return store,
            Event::Unreachable(reason) => panic!("{reason}"),
            _ => {}
        }
    }
}

fn settings(etcd: &Etcd) -> Settings {
    let endpoint = |server: &common::etcd::Server| Endpoint::of_url(&format!("http://{}", server.address)).unwrap();
    Settings { endpoints: etcd.servers.iter().map(endpoint).collect(), ..Settings::default() }
}

async fn writes() {
    let lab = Lab::on_etcd("etcdwrites", 1, Setup { nodes: 0, ..Setup::default() }).await;
    let (one, mut other) =
        (Session::open(settings(&lab.dcs), "pg1").await, Session::open(settings(&lab.dcs), "pg2").await);
    let sync = |version| Write::Sync { sync: Sync::new("pg1", []), version };
    let acquire = |sync| Write::AcquireLeader { sync, status: None };

    let Ok(Written::Initialize { created }) = one.store.write(&Write::CreateInitialize).await else { panic!("no key") };
    assert!(other.is_refused(Write::CreateInitialize).await);
    one.store.write(&Write::Member(Box::default())).await.unwrap();
    while !matches!(other.events.recv().await.unwrap(), Event::Changed) {}
    one.store.write(&sync(None)).await.unwrap();
    assert!(one.is_refused(sync(None)).await && other.is_refused(acquire(Some(1))).await);
    let read = lab.cluster().await;
    let version = read.sync.unwrap().version;
    one.store.write(&acquire(Some(version))).await.unwrap();
    assert!(other.is_refused(acquire(Some(version))).await);
    let snapshot = one.store.snapshot(Vec::new(), true).await.unwrap();
    let leader = snapshot.cluster.leader.clone().unwrap();
    assert_eq!((leader.name.as_str(), leader.session), ("pg1", one.store.session()));
    assert_eq!(snapshot.cluster.initialize.as_ref().unwrap().created, created);
    // The lease gives the sync key a new version, so that nobody can take over with a request of an earlier leader.
    let acquired = snapshot.cluster.sync.as_ref().unwrap().version;
    assert!(acquired > version);
    let version = acquired;

    // A restarted agent takes its keys over. What its former session sends later is rejected or has no effect.
    let again = Session::open(settings(&lab.dcs), "pg1").await;
    assert!(other.is_refused(Write::ReclaimLeader { sync: Some(version), status: None }).await);
    again.store.write(&Write::ReclaimLeader { sync: Some(version), status: None }).await.unwrap();
    let config = Write::Config { json: "{}".into(), version: None };
    assert!(one.is_refused(config.clone()).await && !other.is_refused(config).await);
    one.store.write(&Write::ReleaseLeader).await.unwrap();
    let taken = again.store.snapshot(Vec::new(), true).await.unwrap().cluster;
    let key = taken.leader.clone().unwrap();
    assert!(key.session == again.store.session() && key.created > leader.created);
    let (sync, config) = (taken.sync.unwrap().version, taken.config.unwrap().version);
    assert!(sync > version);

    assert!(other.is_refused(Write::TakeOver { sync: version, config }).await);
    assert!(other.is_refused(Write::TakeOver { sync, config: config - 1 }).await);
    other.store.write(&Write::TakeOver { sync, config }).await.unwrap();
    let cluster = lab.cluster().await;
    assert_eq!(cluster.leader.as_ref().unwrap().session, other.store.session());
    assert!(cluster.sync().is_leader("pg2") && cluster.sync().standbys.is_empty());
    other.store.write(&Write::ReleaseLeader).await.unwrap();

    // The end of a session removes its keys, and so does its expiry.
    again.store.close().await;
    assert!(lab.cluster().await.leader.is_none());
    let Session { store, mut events, _ttl } = one;
    lab.dcs.call("lease/revoke", json!({"ID": store.session().to_string()})).await;
    assert!(store.snapshot(Vec::new(), false).await.is_err_and(|error| error.to_string().contains("expired")));
    assert_ne!(connected(&mut events).await.session(), store.session());
}

async fn servers() {
    let lab = Lab::on_etcd("etcdservers", 3, Setup { nodes: 0, ..Setup::default() }).await;
    // Only the leader of etcd is configured; the agent learns the others from it.
    let leader = lab.dcs.leader().await;
    let mut settings = settings(&lab.dcs);
    settings.endpoints = vec![settings.endpoints[leader].clone()];
    let session = Session::open(settings.clone(), "pg1").await;
    session.store.write(&Write::AcquireLeader { sync: None, status: None }).await.unwrap();
    lab.dcs.servers[leader].freeze();
    let snapshot = eventually("another server answers", async || session.store.snapshot(Vec::new(), true).await.ok());
    assert_eq!(snapshot.await.cluster.leader.unwrap().session, session.store.session());
    lab.dcs.servers[leader].thaw();

    // From now on, etcd requires a login.
    lab.dcs.require_login("word").await;
    let refused = session.store.snapshot(Vec::new(), true).await.err().unwrap().to_string();
    assert!(refused.contains("`etcd3.username`"), "{refused}");
    let login = Some(("root".to_owned(), Secret("word".into())));
    let session = Session::open(Settings { login, ..settings }, "pg2").await;
    session.store.write(&Write::Member(Box::default())).await.unwrap();
    assert!(session.store.snapshot(Vec::new(), false).await.unwrap().cluster.members.contains_key("pg2"));
}

async fn certificates() {
    let mut lab = Lab::on_etcd("etcdtls", 1, Setup { nodes: 0, ..Setup::default() }).await;
    let server = &mut lab.dcs.servers[0];
    let (address, _) = server.address.split_once(':').unwrap();
    let mut authority = CertificateParams::default();
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate().unwrap()).unwrap();
    let key = KeyPair::generate().unwrap();
    let certificate = CertificateParams::new(vec![address.to_owned()]).unwrap().signed_by(&key, &authority).unwrap();
    for (name, text) in [("ca", authority.pem()), ("cert", certificate.pem()), ("key", key.serialize_pem())] {
        std::fs::write(server.dir.join(name), text).unwrap();
    }
    server.crash();
    for argument in server.arguments.iter_mut().filter(|argument| argument.contains("client-urls")) {
        *argument = argument.replace("http:", "https:");
    }
    server.arguments.extend(["--cert-file=cert".to_owned(), "--key-file=key".to_owned()]);
    server.start_again();

    let endpoints = vec![Endpoint::of_url(&format!("https://{}", server.address)).unwrap()];
    let cacert = Some(server.dir.join("ca"));
    let trusted = Settings { endpoints, cacert, ..Settings::default() };
    let open = async |settings: &Settings| {
        let (_ttl, ttls) = watch::channel(Duration::from_secs(20));
        let (sender, mut events) = mpsc::channel(100);
        tokio::spawn(keep_session(
            watch::channel(Dcs::Etcd(settings.clone())).1,
            Paths::new("a", "b"),
            "pg1".into(),
            ttls,
            sender,
        ));
        events.recv().await.unwrap()
    };
    eventually("a session", async || matches!(open(&trusted).await, Event::Connected(_)).then_some(())).await;
    let Event::Unreachable(reason) = open(&Settings { cacert: None, ..trusted }).await else {
        panic!("it was trusted")
    };
    assert!(reason.contains("certificate"), "{reason}");
}

async fn new_settings() {
    let lab = Lab::on_etcd("etcdreload", 1, Setup { nodes: 0, ..Setup::default() }).await;
    let plain = settings(&lab.dcs);
    let (dcs, ttl) = (watch::Sender::new(Dcs::Etcd(plain.clone())), watch::Sender::new(Duration::from_secs(20)));
    let (sender, mut events) = mpsc::channel(100);
    tokio::spawn(keep_session(dcs.subscribe(), Paths::new("a", "b"), "pg1".into(), ttl.subscribe(), sender));
    let first = connected(&mut events).await;

    let mut unsupported = plain.clone();
    unsupported.endpoints[0].tls = true;
    dcs.send_replace(Dcs::Etcd(unsupported));
    first.write(&Write::Member(Box::default())).await.unwrap();
    assert!(matches!(events.recv().await.unwrap(), Event::Changed), "the keys are still watched");

    dcs.send_replace(Dcs::Etcd(Settings { are_proxies: true, ..plain }));
    assert_ne!(connected(&mut events).await.session(), first.session());
}

async fn failovers() {
    let mut lab = Lab::on_etcd("etcdlab", 3, Setup::default()).await;
    lab.start().await;
    let (leader, other) = lab.roles().await;
    lab.nodes[leader].sql("CREATE TABLE ledger (n bigserial PRIMARY KEY)").await.unwrap();
    let start = lab.nodes[leader].value("SELECT pg_postmaster_start_time()").await;
    let key = lab.cluster().await.leader.unwrap();

    // etcd elects another leader, which takes the leases over.
    let server = lab.dcs.leader().await;
    lab.dcs.servers[server].crash();
    let written = lab.cluster().await.status.map(|status| status.version);
    lab.nodes[leader].sql("INSERT INTO ledger SELECT FROM generate_series(1, 50)").await.unwrap();
    eventually("the leader writes to etcd", async || {
        (lab.cluster().await.status.map(|status| status.version) != written).then_some(())
    })
    .await;
    assert_eq!(lab.cluster().await.leader.unwrap(), key, "the lease was lost");
    assert_eq!(lab.nodes[leader].value("SELECT pg_postmaster_start_time()").await, start, "it was demoted");
    lab.dcs.servers[server].start_again();

    lab.nodes[leader].kill().await;
    lab.leads(other).await;
    assert_eq!(lab.nodes[other].value("SELECT count(*) FROM ledger WHERE n <= 50").await, "50");
    lab.nodes[leader].start();
    lab.ready().await;

    // The agent is suspended, so the guard has to stop PostgreSQL before the lease expires.
    lab.nodes[other].signal(Signal::SIGSTOP);
    lab.leads(leader).await;
    assert!(lab.nodes[other].sql("INSERT INTO ledger VALUES (DEFAULT)").await.is_err(), "two nodes accept writes");
    lab.nodes[other].signal(Signal::SIGCONT);
    lab.ready().await;
    assert!(lab.nodes.iter().all(|node| !node.log().contains("ZooKeeper")), "the log names another store");
}

async fn mixed() {
    let mut lab = Lab::on_etcd("etcdmixed", 1, Setup::default()).await;
    let programs = patroni().unwrap();
    // Otherwise Patroni's copy of the data directory would contain the lock file of the leader's socket.
    lab.nodes.iter().for_each(|node| node.edit("directories: '.'", "directories: '..'"));
    lab.nodes[0].start();
    lab.ready().await;
    lab.nodes[1].program = programs.join("patroni");
    lab.nodes[1].start();
    lab.ready().await;
    let ctl = |arguments: &[&str]| {
        let mut command = std::process::Command::new(programs.join("patronictl"));
        command.arg("-c").arg(lab.nodes[0].config()).args(arguments).env("COLUMNS", "400").env("LC_ALL", "C.UTF-8");
        let output = command.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let list = ctl(&["list", "-f", "json"]);
    let list: Vec<serde_json::Value> = serde_json::from_str(&list).unwrap();
    let roles: Vec<_> = list.iter().map(|member| (member["Member"].as_str(), member["Role"].as_str())).collect();
    assert_eq!(roles, [(Some("pg1"), Some("Leader")), (Some("pg2"), Some("Sync Standby"))]);

    for (from, to) in [("pg1", "pg2"), ("pg2", "pg1")] {
        ctl(&["switchover", "test", "--leader", from, "--candidate", to, "--force"]);
        eventually("the other node is the leader", async || (lab.leader_name().await? == to).then_some(())).await;
        lab.ready().await;
    }
    lab.nodes[1].stop().await;
}
