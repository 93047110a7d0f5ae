//! The operations of the store on real etcd servers, and what happens to a session when servers or settings change.

use labrun_agent::cluster::Sync;
use labrun_agent::config::{Dcs, Endpoint, Etcd as Settings, Secret, ServerCheck};
use labrun_agent::dcs::{Event, Written};
use labrun_agent::decide::Write;
use serde_json::json;

use super::etcd::{call, leading_server};
use super::session::{Events, Session};
use crate::harness::etcd::Etcd;
use crate::harness::store::Server;
use crate::harness::wait::ensure;
use crate::harness::{Authority, Stage, until};

fn settings(server: &Server) -> Settings {
    let endpoint = Endpoint::of_url(&format!("http://{}", server.hosts())).unwrap();
    Settings { endpoints: vec![endpoint], ..Settings::default() }
}

/// Keys are written only if nobody else has changed them.
pub async fn etcd_writes(stage: &Stage) {
    let open = async |name: &str| Session::open(Dcs::Etcd(settings(&stage.store)), name).await;
    let (one, mut other) = (open("pg1").await, open("pg2").await);
    let keys = stage.store.keys("/service/test");
    let sync = |version| Write::Sync { sync: Sync::new("pg1", []), version };
    let acquire = |sync| Write::AcquireLeader { sync, status: None, config: None };

    let Ok(Written::Initialize { created }) = one.store.write(&Write::CreateInitialize).await else { panic!("no key") };
    assert!(other.is_refused(Write::CreateInitialize).await);
    one.store.write(&Write::Member(Box::default())).await.unwrap();
    while !matches!(other.events.next().await, Event::Changed) {}
    one.store.write(&sync(None)).await.unwrap();
    assert!(one.is_refused(sync(None)).await && other.is_refused(acquire(Some(1))).await);
    let version = keys.get("sync").await.unwrap().modified;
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
    let again = open("pg1").await;
    assert!(other.is_refused(Write::ReclaimLeader { owner: leader.session, sync: Some(version), status: None }).await);
    assert!(
        again
            .is_refused(Write::ReclaimLeader { owner: other.store.session(), sync: Some(version), status: None })
            .await
    );
    again
        .store
        .write(&Write::ReclaimLeader { owner: leader.session, sync: Some(version), status: None })
        .await
        .unwrap();
    let config = Write::Config { json: "{}".into(), version: None };
    assert!(one.is_refused(config.clone()).await && !other.is_refused(config).await);
    one.store.write(&Write::ReleaseLeader).await.unwrap();
    let taken = again.store.snapshot(Vec::new(), true).await.unwrap().cluster;
    let key = taken.leader.clone().unwrap();
    assert!(key.session == again.store.session() && key.created > leader.created);
    let (sync, config) = (taken.sync.unwrap().version, taken.config.unwrap().version);
    assert!(sync > version);

    let take_over = |leader, sync, config| Write::TakeOver { leader, sync, config, is_synchronous: true };
    assert!(other.is_refused(take_over(key.created, version, config)).await);
    assert!(other.is_refused(take_over(key.created, sync, config - 1)).await);
    assert!(other.is_refused(take_over(leader.created, sync, config)).await);
    other.store.write(&take_over(key.created, sync, config)).await.unwrap();
    assert_eq!(keys.get("leader").await.unwrap().session, other.store.session());
    let sync = Sync::parse(keys.get("sync").await.unwrap().data.as_bytes());
    assert!(sync.is_leader("pg2") && sync.standbys.is_empty());
    other.store.write(&Write::ReleaseLeader).await.unwrap();

    // A request for the lease does not outlast a change of the configuration, such as a pause.
    let acquire = |config| Write::AcquireLeader { sync: None, status: None, config: Some(config) };
    assert!(other.is_refused(acquire(config - 1)).await && !other.is_refused(acquire(config)).await);
    other.store.write(&Write::ReleaseLeader).await.unwrap();

    // The end of a session removes its keys, and so does its expiry.
    again.store.close().await;
    assert!(!keys.tree().await.unwrap().contains_key("leader"));
    let Session { store, mut events } = one;
    call(&stage.store, "lease/revoke", json!({"ID": store.session().to_string()})).await;
    assert!(store.snapshot(Vec::new(), false).await.is_err_and(|error| error.to_string().contains("expired")));
    assert_ne!(events.connected().await.session(), store.session());
}

/// A session survives a server that hangs, and logs in if necessary.
pub async fn etcd_hung_server_and_login(stage: &Stage) {
    let servers = stage.ensemble(3).await;
    // Only the leader of etcd is configured; the agent learns the others from it.
    let leader = leading_server(&servers).await;
    let session = Session::open(Dcs::Etcd(settings(leader)), "pg1").await;
    session.store.write(&Write::AcquireLeader { sync: None, status: None, config: None }).await.unwrap();
    leader.freeze();
    let snapshot = until("another server answers", async || {
        session.store.snapshot(Vec::new(), true).await.map_err(|error| error.to_string())
    });
    assert_eq!(snapshot.await.cluster.leader.unwrap().session, session.store.session());
    leader.thaw();

    for (method, body) in [
        ("auth/user/add", json!({"name": "root", "password": "word"})),
        ("auth/role/add", json!({"name": "root"})),
        ("auth/user/grant", json!({"user": "root", "role": "root"})),
        ("auth/enable", json!({})),
    ] {
        call(leader, method, body).await;
    }
    let refused = session.store.snapshot(Vec::new(), true).await.err().unwrap().to_string();
    assert!(refused.contains("`etcd3.username`"), "{refused}");
    let login = Some(("root".to_owned(), Secret("word".into())));
    let session = Session::open(Dcs::Etcd(Settings { login, ..settings(leader) }), "pg2").await;
    session.store.write(&Write::Member(Box::default())).await.unwrap();
    assert!(session.store.snapshot(Vec::new(), false).await.unwrap().cluster.members.contains_key("pg2"));
}

/// The certificate of a server is verified.
pub async fn etcd_certificate(stage: &Stage) {
    let address = stage.next_address();
    let authority = Authority::new(&stage.folder("authority")).await;
    authority.sign(&[address.to_string()]).await;
    let server = Etcd::secure(stage.folder("secure"), address, &authority);
    server.launch();

    let endpoints = vec![Endpoint::of_url(&format!("https://{}", server.hosts())).unwrap()];
    let trusted = Settings { endpoints, cacert: Some(authority.file("ca.crt")), ..Settings::default() };
    let open = async |settings: Settings| Events::begin(Dcs::Etcd(settings), "pg1").next().await;
    until("a session is opened", async || {
        ensure(matches!(open(trusted.clone()).await, Event::Connected(_)), || "etcd is unreachable".to_owned())
    })
    .await;
    let Event::Unreachable(reason) = open(Settings { cacert: None, ..trusted.clone() }).await else {
        panic!("it was trusted")
    };
    assert!(reason.contains("certificate"), "{reason}");

    // Only `verify: false` accepts an unknown CA.
    let unknown_ca = |server_check| Settings { cacert: None, server_check, ..trusted.clone() };
    assert!(matches!(open(unknown_ca(ServerCheck::Issuer)).await, Event::Unreachable(_)));
    assert!(matches!(open(unknown_ca(ServerCheck::Nothing)).await, Event::Connected(_)));

    // etcd reads its certificate for each connection.
    authority.sign(&["127.0.0.2".to_owned()]).await;
    assert!(matches!(open(trusted.clone()).await, Event::Unreachable(_)), "the certificate is for another host");
    assert!(matches!(open(Settings { server_check: ServerCheck::Issuer, ..trusted }).await, Event::Connected(_)));
}

/// A session continues until new settings work.
pub async fn etcd_new_settings(stage: &Stage) {
    let plain = settings(&stage.store);
    let Session { store: first, mut events } = Session::open(Dcs::Etcd(plain.clone()), "pg1").await;

    let mut unsupported = plain.clone();
    unsupported.endpoints[0].tls = true;
    events.settings.send_replace(Dcs::Etcd(unsupported));
    first.write(&Write::Member(Box::default())).await.unwrap();
    assert!(matches!(events.next().await, Event::Changed), "the keys are still watched");

    events.settings.send_replace(Dcs::Etcd(Settings { are_proxies: true, ..plain }));
    assert_ne!(events.connected().await.session(), first.session());
}
