//! The operations of the store on a real ZooKeeper server, also of an old version, and what happens to the lease when the
//! connection is lost.

use std::time::Duration;

use labrun_agent::cluster::Sync;
use labrun_agent::config::{Acl, Dcs, Secret, ZooKeeper};
use labrun_agent::dcs::Written;
use labrun_agent::decide::Write;

use super::session::Session;
use crate::harness::Stage;
use crate::harness::front::Front;

/// Keys that only clients with this password can read and write.
fn settings(server: &impl ToString, password: &str) -> Dcs {
    // SHA-1 of `me:secret`.
    let id = "me:016djjlksVQS5RgX3M7biBGyYwY=".to_owned();
    let acl = Acl { scheme: "digest".into(), id, permissions: vec!["ALL".into()] };
    Dcs::ZooKeeper(ZooKeeper {
        hosts: vec![server.to_string()],
        chroot: Some("/a/b".into()),
        acls: vec![acl],
        auth: vec![("digest".into(), Secret(format!("me:{password}")))],
        ..Default::default()
    })
}

async fn works(server: &impl ToString) {
    let (one, mut other) = (
        Session::open(settings(server, "secret"), "pg1").await,
        Session::open(settings(server, "secret"), "pg2").await,
    );
    assert!(one.store.snapshot(Vec::new(), false).await.unwrap().cluster.members.is_empty());
    let sync = |version| Write::Sync { sync: Sync::new("pg1", []), version };
    let acquire = |sync| Write::AcquireLeader { sync, status: None, config: None };

    let Ok(Written::Initialize { created }) = one.store.write(&Write::CreateInitialize).await else { panic!("no key") };
    assert!(other.is_refused(Write::CreateInitialize).await);
    other.store.snapshot(Vec::new(), false).await.unwrap();
    other.notices(&one, Write::Member(Box::default())).await;
    other.store.snapshot(Vec::new(), false).await.unwrap();
    other.notices(&one, sync(None)).await;
    assert!(one.is_refused(sync(None)).await && other.is_refused(acquire(Some(1))).await);
    other.store.snapshot(Vec::new(), false).await.unwrap();
    other.notices(&one, acquire(Some(0))).await;
    assert!(other.is_refused(acquire(Some(0))).await);

    let cluster = one.store.snapshot(Vec::new(), true).await.unwrap().cluster;
    let leader = cluster.leader.unwrap();
    assert_eq!((leader.name.as_str(), leader.session), ("pg1", one.store.session()));
    assert_eq!(cluster.initialize.unwrap().created, created);
    assert_eq!((cluster.members["pg1"].session, cluster.sync.unwrap().version), (leader.session, 1));

    let stranger = Session::open(settings(server, "mistaken"), "pg3").await;
    let error = stranger.store.snapshot(Vec::new(), false).await.err().unwrap().to_string();
    assert!(error.contains("access is denied") && error.contains("zookeeper.auth_data"), "{error}");

    // A restarted agent takes its keys over. What its former session sends later is rejected or has no effect.
    let again = Session::open(settings(server, "secret"), "pg1").await;
    assert!(other.is_refused(Write::ReclaimLeader { owner: leader.session, sync: Some(1), status: None }).await);
    assert!(again.is_refused(Write::ReclaimLeader { owner: other.store.session(), sync: Some(1), status: None }).await);
    again.store.write(&Write::ReclaimLeader { owner: leader.session, sync: Some(1), status: None }).await.unwrap();
    again.store.write(&Write::Member(Box::default())).await.unwrap();
    assert!(one.is_refused(sync(Some(1))).await && !one.is_refused(Write::ReleaseLeader).await);
    let taken = other.store.snapshot(vec!["pg1".into()], false).await.unwrap().cluster;
    let key = taken.leader.unwrap();
    assert_eq!((key.session, taken.members["pg1"].session), (again.store.session(), again.store.session()));

    other.store.write(&Write::Config { json: "{}".into(), version: None }).await.unwrap();
    let take_over = |leader, sync, config| Write::TakeOver { leader, sync, config, is_synchronous: true };
    for (leader, sync, config) in [(key.created, 1, 0), (key.created, 2, 1), (key.created - 1, 2, 0)] {
        assert!(other.is_refused(take_over(leader, sync, config)).await);
    }
    other.store.write(&take_over(key.created, 2, 0)).await.unwrap();
    let cluster = other.store.snapshot(Vec::new(), true).await.unwrap().cluster;
    assert_eq!(cluster.leader.as_ref().unwrap().session, other.store.session());
    assert!(cluster.sync().is_leader("pg2") && cluster.sync().standbys.is_empty());
    other.store.write(&Write::ReleaseLeader).await.unwrap();

    // A request for the lease does not outlast a change of the configuration, such as a pause.
    let acquire = |config| Write::AcquireLeader { sync: None, status: None, config: Some(config) };
    assert!(other.is_refused(acquire(1)).await && !other.is_refused(acquire(0)).await);
    other.store.write(&Write::ReleaseLeader).await.unwrap();

    // The end of a session removes its keys.
    again.store.close().await;
    let left = other.store.snapshot(Vec::new(), false).await.unwrap().cluster;
    assert!(left.leader.is_none() && left.members.is_empty() && left.sync.is_some());
}

/// Keys are written only if nobody else has changed them.
pub async fn zookeeper_writes(stage: &Stage) {
    works(&stage.store.hosts()).await;
}

/// The same, with only the requests that ZooKeeper 3.4 knows.
pub async fn zookeeper_3_4_writes(stage: &Stage) {
    works(&Front::start(stage.next_address(), &stage.store.hosts(), true).await.address).await;
}

/// A new connection has a new session, with the timeout of its server.
pub async fn zookeeper_new_session(stage: &Stage) {
    let front = Front::start(stage.next_address(), &stage.store.hosts(), false).await;
    let mut session = Session::open(settings(&front.address, "secret"), "pg1").await;
    session.store.write(&Write::AcquireLeader { sync: None, status: None, config: None }).await.unwrap();
    front.restart(4000);
    let new = session.events.connected().await;
    assert!(new.timeout() < Duration::from_secs(4) && session.store.timeout() > Duration::from_secs(4));
    assert!(session.store.snapshot(Vec::new(), true).await.is_err());
    // The former session is not affected: its key still exists, and can be taken over.
    let key = new.snapshot(Vec::new(), false).await.unwrap().cluster.leader.unwrap();
    assert_eq!(key.session, session.store.session());
    new.write(&Write::ReclaimLeader { owner: key.session, sync: None, status: None }).await.unwrap();
    assert_eq!(new.snapshot(Vec::new(), true).await.unwrap().cluster.leader.unwrap().session, new.session());
    // A write that was meant for a deleted sync key does not match the new one.
    let sync = |version| Write::Sync { sync: Sync::new("pg1", []), version: Some(version) };
    new.write(&Write::RecreateSync { sync: Sync::new("pg1", []), after: 499 }).await.unwrap();
    assert!(new.write(&sync(499)).await.is_err() && new.write(&sync(500)).await.is_ok());
}
