//! What the watcher of a run records while the leader key in a real ZooKeeper or etcd changes.

use std::net::SocketAddr;
use std::time::Duration;

use hyper::Method;
use labrun::deploy::{Deployment, state};
use labrun::observe::http;
use labrun::record::outage::{Sample, SampleData};
use labrun::verify::recorder::Recorder;
use labrun::verify::watch::{Samples, Watcher};
use labrun_agent::base64;
use serde_json::{Value, json};
use zookeeper_client::{Acls, Client, CreateMode};

use crate::support::{Sandbox, lab};

/// How often the key is created, written again and deleted. The watcher reads the key as soon as it is written. The
/// delay before the deletion varies, so that the key disappears at every stage of a read.
const TURNS: u64 = 400;

/// In every tenth turn, the key stays until the watcher has recorded it. On a busy machine, the key may otherwise change
/// before each read has finished, and nothing would be recorded.
const RECORDED: u64 = 10;

/// A client that writes the leader key.
trait Writer {
    async fn create(&self, holder: &str);
    async fn write(&self, holder: &str);
    async fn delete(&self);
}

struct ZooKeeper {
    client: Client,
    key: String,
}

impl ZooKeeper {
    async fn connect(deployment: &Deployment) -> ZooKeeper {
        let client = Client::connect(&address(deployment).to_string()).await.unwrap();
        client.mkdir(&deployment.dcs_base(), &Self::lasting()).await.unwrap();
        ZooKeeper { client, key: format!("{}/leader", deployment.dcs_base()) }
    }

    fn lasting() -> zookeeper_client::CreateOptions<'static> {
        CreateMode::Persistent.with_acls(Acls::anyone_all())
    }
}

impl Writer for ZooKeeper {
    async fn create(&self, holder: &str) {
        self.client.create(&self.key, holder.as_bytes(), &Self::lasting()).await.unwrap();
    }

    async fn write(&self, holder: &str) {
        self.client.set_data(&self.key, holder.as_bytes(), None).await.unwrap();
    }

    async fn delete(&self) {
        self.client.delete(&self.key, None).await.unwrap();
    }
}

struct Etcd {
    address: SocketAddr,
    key: String,
}

impl Etcd {
    async fn call(&self, method: &str, body: Value) {
        let limit = Duration::from_secs(60);
        let path = format!("/v3/kv/{method}");
        let answer = http::send(Method::POST, self.address, &path, None, body.to_string(), limit).await.unwrap();
        assert_eq!(answer.status, 200, "{}", answer.body);
    }
}

impl Writer for Etcd {
    async fn create(&self, holder: &str) {
        self.call("put", json!({"key": self.key, "value": base64::encode(holder.as_bytes())})).await;
    }

    async fn write(&self, holder: &str) {
        self.create(holder).await;
    }

    async fn delete(&self) {
        self.call("deleterange", json!({"key": self.key})).await;
    }
}

fn address(deployment: &Deployment) -> SocketAddr {
    deployment.dcs_nodes().next().unwrap().main
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_deleted_leader_key_is_never_recorded_as_acquired_in_zookeeper() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]).ends(0);
    let deployment = state::read(&sandbox.output.join("keeper")).unwrap().unwrap();
    never_acquired_twice(&deployment, &ZooKeeper::connect(&deployment).await).await;
    sandbox.labrun(&["destroy"]).ends(0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_deleted_leader_key_is_never_recorded_as_acquired_in_etcd() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("keeper-etcd"), "--no-publish"]).ends(0);
    let deployment = state::read(&sandbox.output.join("keeper-etcd")).unwrap().unwrap();
    let key = base64::encode(format!("{}/leader", deployment.dcs_base()).as_bytes());
    never_acquired_twice(&deployment, &Etcd { address: address(&deployment), key }).await;
    sandbox.labrun(&["destroy"]).ends(0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_leader_key_that_moves_to_a_new_session_is_never_recorded_as_free() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]).ends(0);
    let deployment = state::read(&sandbox.output.join("keeper")).unwrap().unwrap();
    let writer = ZooKeeper::connect(&deployment).await;
    writer.create("m0").await;
    let watcher = Watcher::start(&deployment, &Recorder::new(Vec::new()).into());
    let samples = watcher.samples.clone();
    until_recorded(&samples, "m0").await;

    let mut transaction = writer.client.new_multi_writer();
    transaction.add_delete(&writer.key, None).unwrap();
    transaction.add_create(&writer.key, b"m0", &ZooKeeper::lasting()).unwrap();
    transaction.commit().await.unwrap();
    // Once this later change is recorded, the watcher has handled the transaction.
    let sync = format!("{}/sync", deployment.dcs_base());
    writer.client.create(&sync, br#"{"leader": "m0", "sync_standby": "m1"}"#, &ZooKeeper::lasting()).await.unwrap();
    until(&samples, "the sync key", |seen| matches!(seen, SampleData::Keys { sync, .. } if sync == &["m1"])).await;
    watcher.end().await;

    let is_free = |sample: &Sample| matches!(sample.seen, SampleData::Keys { leader: None, .. });
    assert!(!samples.all().iter().any(is_free), "{:#?}", samples.all());
    sandbox.labrun(&["destroy"]).ends(0);
}

async fn never_acquired_twice(deployment: &Deployment, writer: &impl Writer) {
    let watcher = Watcher::start(deployment, &Recorder::new(Vec::new()).into());
    watcher.pace.set_busy(true);
    let samples = watcher.samples.clone();
    for turn in 0..TURNS {
        let holder = format!("m{turn}");
        writer.create(&holder).await;
        tokio::time::sleep(Duration::from_millis(3)).await;
        writer.write(&holder).await;
        if turn % RECORDED == 0 {
            until_recorded(&samples, &holder).await;
        }
        // The runtime's timers only have a resolution of 1 ms.
        std::thread::sleep(Duration::from_micros(turn % 50 * 20));
        writer.delete().await;
    }
    watcher.end().await;

    let holders = holders(&samples);
    let again = holders.windows(2).find(|pair| pair[0] == pair[1]);
    assert_eq!(again, None, "the key was free in between, and no member acquired it twice");
}

/// The recorded holders of the leader key, in order.
fn holders(samples: &Samples) -> Vec<String> {
    let seen = samples.all().into_iter().filter_map(|sample| match sample.seen {
        SampleData::Keys { leader, .. } => leader,
        _ => None,
    });
    seen.collect()
}

async fn until_recorded(samples: &Samples, holder: &str) {
    until(samples, holder, |seen| matches!(seen, SampleData::Keys { leader: Some(leader), .. } if leader == holder))
        .await;
}

async fn until(samples: &Samples, what: &str, is_wanted: impl Fn(&SampleData) -> bool) {
    let recorded = async {
        while !samples.all().iter().any(|sample| is_wanted(&sample.seen)) {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    let limit = Duration::from_secs(60);
    tokio::time::timeout(limit, recorded).await.unwrap_or_else(|_| panic!("{what} was not recorded"));
}
