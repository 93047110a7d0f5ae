//! A short visit to the store, for `labrun-agent ctl`. Each one has its own connection, because a user may take any time
//! between two of them. It owns no key.

use std::time::Duration;

use super::{Error, Store, etcd, session, zookeeper};
use crate::cluster::{Cluster, Paths};
use crate::config::Dcs;
use crate::decide::Write;

/// The clients derive their time limits from the length of a session.
const SESSION: Duration = Duration::from_secs(20);

pub async fn read(dcs: &Dcs, paths: &Paths) -> Result<Cluster, String> {
    visit(dcs, paths, async |store| store.current(Vec::new()).await).await
}

pub async fn write(dcs: &Dcs, paths: &Paths, write: &Write) -> Result<(), String> {
    visit(dcs, paths, async |store| store.write(write).await.map(drop)).await
}

/// Deletes all keys of the cluster.
pub async fn remove(dcs: &Dcs, paths: &Paths) -> Result<(), String> {
    let remove = async |store: &Store| match store {
        Store::ZooKeeper(store) => Ok(store.remove().await?),
        Store::Etcd(store) => Ok(store.remove().await?),
    };
    visit(dcs, paths, remove).await
}

async fn visit<T>(dcs: &Dcs, paths: &Paths, act: impl AsyncFn(&Store) -> Result<T, Error>) -> Result<T, String> {
    let done = async {
        let store = match dcs {
            Dcs::ZooKeeper(settings) => Store::ZooKeeper(zookeeper::Store::open(settings, paths, "", SESSION).await?),
            Dcs::Etcd(settings) => Store::Etcd(etcd::Store::without_lease(settings, paths, SESSION)?),
        };
        let done = act(&store).await;
        if let Store::ZooKeeper(store) = store {
            store.close().await;
        }
        done
    };
    match done.await {
        Ok(result) => Ok(result),
        Err(error) => Err(session::reason(dcs, &error).await),
    }
}
