//! What must be true although the store loses keys or rejects writes.
//!
//! * **No setting of the operator is lost.** No agent writes another configuration than the operator's last one, and the
//!   cluster is healthy only when the store has it again.
//! * **Retries are bounded.** No agent sends more than [`MOST_WRITES`] writes in [`WINDOW`], in any schedule.
//! * **One writer.** A primary whose leader key was lost may go on until its lease ends, but never beside another one.
//!   That includes a start after a crash, before its agent has seen the loss. No commit is lost by this: the other nodes
//!   wait for the end of the same lease, or for its member key, which it writes only after it has seen the loss.
//!
//! The other invariants apply too, in particular that no commit is lost and that there is a leader again. Only a sync key
//! from a backup may be wrong, and only until it gets a new version, after which all nodes trust it.

use labrun_agent_core::cluster::{Cluster, DynamicConfig, Sync, Versioned};
use labrun_agent_core::decide::{Write, may_take_writes};

use crate::server::Server;
use crate::world::World;

/// A busy agent needs less than half as many. One that repeats a write without a pause sends several hundred.
const MOST_WRITES: usize = 100;
const WINDOW: u64 = 10_000;

/// A loss of keys from which the cluster has not recovered yet.
pub struct Damage {
    settings: DynamicConfig,
    /// The primary whose leader key was lost, the key that the store has instead, and when its lease ends at the latest.
    dispossessed: Option<(usize, Option<i64>, u64)>,
    restored_sync: Option<Versioned<Sync>>,
}

impl Damage {
    /// The store has just lost some of the keys in `before`.
    pub fn new(world: &World, leader: usize, before: &Cluster) -> Damage {
        let keys = &world.zookeeper.keys;
        // After it has noticed the loss, it may need the rest of its session to find that the store rejects writes.
        let until =
            if world.plan.dynamic["failsafe_mode"] == true { u64::MAX } else { world.now + world.ttl() * 5 / 4 };
        Damage {
            settings: before.config.clone().expect("the cluster was healthy").value,
            dispossessed: Some((leader, keys.leader.as_ref().map(|key| key.created), until)),
            restored_sync: keys.sync.clone().filter(|key| key.value != before.sync()),
        }
    }
}

impl World {
    /// Called for each write that arrives in the store.
    pub fn watch_write(&mut self, node: usize, write: &Write) {
        let (now, name) = (self.now, self.names[node].clone());
        self.nodes[node].rejected.extend(self.zookeeper.rejects_writes.then(|| write.purpose()));
        let writes = &mut self.nodes[node].writes;
        writes.retain(|at| now < at + WINDOW);
        writes.push(now);
        if writes.len() > MOST_WRITES {
            self.report_violation(format!("{name} repeats writes without a pause, such as: {}", write.purpose()));
        }
        if let (Write::Config { json, .. }, Some(damage)) = (write, &self.damage)
            && !self.is_outsider(node)
            && DynamicConfig::parse(json.as_bytes()).as_ref() != Some(&damage.settings)
        {
            self.report_violation(format!("{name} overwrites a setting of the operator with {json}"));
        }
    }

    /// Ends the exceptions to the other invariants as soon as the keys are right again.
    pub fn watch_damage(&mut self) {
        let (Some(damage), keys) = (&mut self.damage, &self.zookeeper.keys) else { return };
        damage.restored_sync.take_if(|restored| Some(&*restored) != keys.sync.as_ref());
        damage.dispossessed.take_if(|(node, found, _)| {
            let key = keys.leader.as_ref().filter(|key| key.name == self.names[*node] && Some(key.created) != *found);
            let at = &self.nodes[*node];
            let may_restart = at.agent.as_ref().is_some_and(|it| it.view().leads() || may_take_writes(it.view()));
            key.is_some() || !(may_restart || at.server.as_ref().is_some_and(Server::is_primary))
        });
    }

    /// Whether this node accepts writes alone, with a lease that the store has forgotten.
    pub fn has_forgotten_lease(&self, node: usize) -> bool {
        let dispossessed = self.damage.as_ref().and_then(|damage| damage.dispossessed);
        let is_alone = || (0..self.nodes.len()).all(|other| other == node || !self.serves_clients(other));
        dispossessed.is_some_and(|(holder, _, until)| holder == node && self.now < until) && is_alone()
    }

    pub fn serves_clients(&self, node: usize) -> bool {
        self.nodes[node].is_writable() && self.belongs_to_cluster(node)
    }

    pub fn is_sync_key_restored(&self) -> bool {
        self.damage.as_ref().is_some_and(|damage| damage.restored_sync.is_some())
    }

    /// Why the store's configuration is not the operator's.
    pub fn lost_setting(&self) -> Option<String> {
        let stored = self.zookeeper.keys.config.as_ref().map(|key| &key.value);
        (stored != Some(&self.damage.as_ref()?.settings)).then(|| "a setting of the operator is lost".into())
    }
}
