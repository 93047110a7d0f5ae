//! What depends on the cluster of `faults.rs` besides its clients: an archive, a subscriber and a virtual IP.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::{Duration, Instant};

use super::random::Random;
use crate::harness::archive::{Archive, State, end_wal_file};
use crate::harness::subscriber::{self, FEED, Subscriber};
use crate::harness::wait::ensure;
use crate::harness::{Cluster, Stage, virtual_ip};

/// The subscriber needs seconds for so many rows, so the fault comes in the middle of them.
const LARGE: u64 = 2500;
/// How long two running agents may both have the virtual IP. Their callbacks run at about the same time.
const OVERLAP: Duration = Duration::from_secs(8);

pub struct Surroundings {
    archive: Archive,
    subscriber: Subscriber,
    /// It has its own, so that a seed still gives the same faults.
    random: Random,
    counts: BTreeMap<&'static str, usize>,
}

impl Surroundings {
    pub async fn start(stage: &Stage, cluster: &Cluster, leader: usize, archive: Archive, seed: u64) -> Surroundings {
        let subscriber = Subscriber::start(stage, cluster, leader).await;
        Surroundings { archive, subscriber, random: Random(!seed), counts: BTreeMap::new() }
    }

    /// Gives the archive and the subscriber work that the next fault interrupts.
    pub async fn prepare(&mut self, cluster: &Cluster, leader: usize, turn: u64) {
        let leader = &cluster[leader];
        // A subscriber can have received WAL that no standby had, and then skips the new leader's up to that position.
        // PostgreSQL prevents this only from version 17 on, so nothing is promised for that range.
        let is_beyond = format!("select pg_current_wal_lsn() > '{}'", self.subscriber.position().await);
        while leader.value(&is_beyond).await.unwrap() != "t" {
            end_wal_file(leader).await;
        }
        let state = [State::Works, State::Works, State::Slow, State::Away][self.random.next(4) as usize];
        let rows = [1, 1, LARGE][self.random.next(3) as usize];
        eprintln!("    archive: {state:?}; rows for the subscriber: {rows}");
        *self.counts.entry("faults with a slow archive").or_default() += usize::from(state == State::Slow);
        *self.counts.entry("faults without the archive").or_default() += usize::from(state == State::Away);
        *self.counts.entry("large transactions").or_default() += usize::from(rows == LARGE);
        self.archive.set(state);
        subscriber::publish(leader, turn, rows).await;
        end_wal_file(leader).await;
    }

    /// Runs during a fault. No agent can remove the virtual IP while it is stopped itself.
    pub async fn watch(cluster: &Cluster) -> Infallible {
        let mut single_at = Instant::now();
        loop {
            tokio::time::sleep(Duration::from_millis(500)).await;
            let mut holders: Vec<_> = cluster.nodes.iter().filter(|node| virtual_ip::is_on(node)).collect();
            if holders.len() > 1 {
                for node in std::mem::take(&mut holders) {
                    let answer = tokio::time::timeout(Duration::from_secs(1), node.status()).await;
                    holders.extend(matches!(answer, Ok(Ok(_))).then_some(node));
                }
            }
            if holders.len() < 2 {
                single_at = Instant::now();
            }
            let names: Vec<_> = holders.iter().map(|node| &node.name).collect();
            assert!(single_at.elapsed() < OVERLAP, "the virtual IP stays on {names:?}");
        }
    }

    /// Checks them when the cluster is healthy again.
    pub async fn check(&mut self, cluster: &Cluster, leader: usize) {
        self.archive.set(State::Works);
        virtual_ip::moves_to(cluster, leader).await;
        let removed = self.archive.catches_up(&cluster[leader]).await;
        *self.counts.entry("files removed that a crashed archiver had begun").or_default() += removed;
        let timeline = &end_wal_file(&cluster[leader]).await[..8];
        let is_leaders = |file: &str| file.len() == 24 && file.starts_with(timeline);
        for (file, sender) in self.archive.senders().into_iter().filter(|(file, _)| is_leaders(file)) {
            assert_eq!(sender, cluster[leader].name, "another node has archived the leader's file {file}");
        }
        for node in cluster.nodes.iter().filter(|node| node.name != cluster[leader].name) {
            let kept = std::fs::read_dir(node.dir.join(".data.unarchived")).into_iter().flatten().flatten();
            let taken = kept.map(|entry| entry.file_name().into_string().unwrap()).find(|file| is_leaders(file));
            assert_eq!(taken, None, "{} takes the leader's WAL for its own", node.name);
        }
        self.subscriber.catches_up(&cluster[leader]).await;
    }

    pub fn print(&self) {
        self.counts.iter().for_each(|(what, count)| eprintln!("    {what}: {count}"));
    }
}

/// A standby that lacks the copy of the slot could not keep the promise to the subscriber.
pub async fn all_have_the_slot(cluster: &Cluster) -> Result<(), String> {
    let query = format!("select count(*) from pg_replication_slots where slot_name = '{FEED}'");
    for node in &cluster.nodes {
        ensure(node.value(&query).await? == "1", || format!("{} lacks the subscriber's slot", node.name))?;
    }
    Ok(())
}
