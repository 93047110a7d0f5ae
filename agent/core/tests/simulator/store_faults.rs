//! Faults of the store itself: it is emptied, restored from a backup, rejects writes, or a key is overwritten or deleted.
//!
//! Agents can only repair what they have seen. So keys are lost only when all agents know them, and no agent but the
//! leader's is restarted until the cluster has recovered. `scenarios/absences.rs` has agents that miss the loss.

use labrun_agent_core::cluster::{Cluster, MemberData, Versioned};
use serde_json::json;

use crate::event::{Event, Target};
use crate::faults::{Fault, Repair};
use crate::focus::Focus;
use crate::store_invariants::Damage;
use crate::world::World;
use crate::zookeeper::ZooKeeper;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreFault {
    Backup,
    /// An operator changes a setting.
    Setting(u64),
    RejectsWrites,
    Emptied,
    Restored,
    Garbage(Key),
    Deleted(Key),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Key {
    Initialize,
    Config,
    Leader,
    Member,
    Status,
    Sync,
    History,
    Failsafe,
}

pub struct Backup {
    store: ZooKeeper,
    /// The agents that have seen its keys.
    incarnations: Vec<u64>,
}

impl World {
    /// Draws a fault of the store, or one that changes what a backup contains.
    pub fn draw_store_fault(&mut self, node: usize, other: usize) -> Fault {
        use Key::*;
        let key =
            self.random.pick(&[Initialize, Config, Config, Leader, Member, Status, Sync, Sync, History, Failsafe]);
        Fault::Store(match self.random.below(20) {
            0..=2 => StoreFault::Backup,
            3 | 4 => StoreFault::Setting(self.random.between(1, 1000)),
            5 => StoreFault::RejectsWrites,
            6 | 7 => StoreFault::Emptied,
            8..=11 => StoreFault::Restored,
            12 | 13 => StoreFault::Garbage(key),
            // A leader key that is deleted looks like one that has expired.
            14 if key != Leader => StoreFault::Deleted(key),
            14..=16 => return Fault::Switchover(None),
            _ => {
                let cut_off = Fault::CutBoth(node, self.network.zookeeper());
                let faults = [cut_off, Fault::KillPostmaster(node), Fault::StopAgent(other), Fault::FreezeZooKeeper];
                return self.random.pick(&faults);
            }
        })
    }

    /// Draws the next step towards a loss that matters: a backup, a change of the roles, and the restore.
    pub fn draw_loss(&mut self, node: usize, other: usize) -> Fault {
        use StoreFault::*;
        let Some(backup) = &self.backup else {
            return Fault::Store(self.random.pick(&[Backup, Backup, Backup, Emptied, Emptied, Deleted(Key::Sync)]));
        };
        let (then, now) = (&backup.store.keys, &self.zookeeper.keys);
        if (&then.leader, &then.sync) != (&now.leader, &now.sync) && !self.random.one_in(4) {
            return Fault::Store(Restored);
        }
        self.random.pick(&[Fault::Switchover(None), Fault::KillAgent(node), Fault::StopAgent(other)])
    }

    /// Whether this fault may occur now.
    pub fn allows(&mut self, fault: Fault) -> bool {
        if self.damage.is_some() && self.informed_leader().is_some() {
            self.damage = None;
        }
        let keeps_memories = matches!(
            fault,
            Fault::Store(StoreFault::RejectsWrites) | Fault::KillPostmaster(_) | Fault::FreezeZooKeeper
        );
        self.damage.is_none() || keeps_memories
    }

    /// The leader, if the cluster is healthy and all agents know its keys.
    pub fn informed_leader(&self) -> Option<usize> {
        let keys = &self.zookeeper.keys;
        let is_informed = |node: &crate::node::Node| {
            let view = node.agent.as_ref().map(|agent| agent.view());
            let view = view.filter(|view| view.dcs.reachable && !view.stopping && view.facts.loss.old_lease.is_none());
            view.and_then(|view| view.dcs.cluster.as_ref()) == Some(keys)
        };
        let is_calm = self.network.is_whole() && !self.zookeeper_frozen && !self.zookeeper.rejects_writes;
        let is_ready = is_calm && keys.failover().is_none() && self.nodes[..self.members()].iter().all(is_informed);
        let leader = self.names.iter().position(|name| keys.leader_name() == Some(name));
        leader.filter(|_| is_ready && self.why_unhealthy().is_none())
    }

    pub fn inject_in_store(&mut self, fault: StoreFault, lasts: u64) {
        match (fault, self.informed_leader()) {
            (StoreFault::Setting(value), _) => self.edit_config("max_timelines_history", json!(100 + value)),
            (StoreFault::RejectsWrites, _) => {
                self.zookeeper.rejects_writes = true;
                self.after(lasts, Target::World, Event::Repair(Repair::Writes));
            }
            (_, None) => {}
            (StoreFault::Backup, _) => {
                // An older backup differs more.
                if self.backup.is_none() || self.random.one_in(4) {
                    let incarnations = self.nodes.iter().map(|node| node.incarnation).collect();
                    self.backup = Some(Backup { store: self.zookeeper.clone(), incarnations });
                }
                // Other applications use etcd too, so a restored one does not reach its former revision soon.
                if self.plan.focus == Focus::Losses && self.plan.etcd {
                    self.zookeeper.zxid += self.random.between(0, 1_000_000) as i64;
                }
            }
            (StoreFault::Restored, Some(leader)) if !self.is_restore_noticeable(leader) => {}
            (_, Some(leader)) => self.lose_keys(fault, leader),
        }
    }

    /// All agents have seen newer keys, and a standby's agent has seen the configuration in the backup.
    fn is_restore_noticeable(&self, leader: usize) -> bool {
        let Some(backup) = &self.backup else { return false };
        let version = |keys: &Cluster| keys.status.as_ref().map_or(0, |status| status.version);
        let remembers = |node: usize| node != leader && self.nodes[node].incarnation == backup.incarnations[node];
        version(&backup.store.keys) < version(&self.zookeeper.keys) && (0..self.nodes.len()).any(remembers)
    }

    fn lose_keys(&mut self, fault: StoreFault, leader: usize) {
        let before = self.zookeeper.keys.clone();
        let other = (leader + 1 + self.random.below(self.nodes.len() as u64 - 1) as usize) % self.nodes.len();
        if fault == StoreFault::Emptied && self.nodes.len() > 2 && self.random.one_in(3) {
            self.replace_machine(other);
        }
        self.damage_store(fault, leader, other);
        if self.plan.focus == Focus::Losses {
            return self.hinder_repair(leader, &before, other);
        }
        // Whatever has hit the store often hits the leader too.
        match self.random.below(7) {
            0 | 1 => self.inject(Fault::Isolate(leader)),
            2 => self.inject(Fault::KillNode(leader)),
            3 => self.inject(Fault::Store(StoreFault::RejectsWrites)),
            4 => {
                self.inject(Fault::Isolate(other));
                self.inject(Fault::KillNode(leader));
            }
            _ => {}
        }
    }

    /// If a member key is affected, it is that of `member`.
    pub fn damage_store(&mut self, fault: StoreFault, leader: usize, member: usize) {
        self.log("fault", || format!("keys are lost: {fault:?}"));
        let before = self.zookeeper.keys.clone();
        // Versions start again, so an earlier backup is no longer the past of this store.
        let backup = self.backup.take();
        let (name, is_etcd) = (self.names[member].clone(), self.plan.etcd);
        let version = self.zookeeper.zxid + 1;
        match fault {
            StoreFault::Garbage(key) => self.edit(|keys| overwrite(keys, key, &name, is_etcd.then_some(version))),
            StoreFault::Deleted(key) => self.edit(|keys| delete(keys, key, &name)),
            _ => self.replace_store(backup.filter(|_| fault == StoreFault::Restored)),
        }
        self.damage = Some(Damage::new(self, leader, &before));
    }

    pub fn replace_store(&mut self, backup: Option<Backup>) {
        self.zookeeper.replace(backup.map(|backup| backup.store));
        self.zookeeper.restart(self.now);
        self.drop_links();
    }

    /// Usually keeps the leader from writing the keys back, so that the other nodes must cope with what the store has.
    fn hinder_repair(&mut self, leader: usize, before: &Cluster, other: usize) {
        if self.nodes[other].dynamic.is_none() {
            // The new machine may find the store empty before any member is back.
            if self.random.one_in(2) {
                self.start_agent(other);
            }
            let fault = self.random.pick(&[Fault::KillNode(leader), Fault::Store(StoreFault::RejectsWrites)]);
            return self.inject(fault);
        }
        let standby = self.names.iter().position(|name| before.sync().has_standby(name)).unwrap_or(other);
        let rejects = Fault::Store(StoreFault::RejectsWrites);
        let faults = match self.random.below(8) {
            // Commits are still acknowledged, and the node that reaches the store lacks them.
            0 | 1 => vec![Fault::IsolatePair(leader, standby)],
            2 => vec![Fault::Isolate(leader)],
            3 => vec![Fault::KillNode(leader)],
            4 => vec![rejects],
            5 => vec![rejects, Fault::IsolatePair(leader, standby)],
            _ => Vec::new(),
        };
        faults.into_iter().for_each(|fault| self.inject(fault));
    }

    /// No rule helps against a new cluster that is ready before a member of the old one has connected again. The manual
    /// says so, and a scenario covers it. With random faults, a bootstrap lasts as long as this holds.
    pub fn is_alone_after_a_loss(&self, node: usize) -> bool {
        let has_connected = |other: usize| {
            let view = self.nodes[other].agent.as_ref().map(|agent| agent.view()).filter(|view| view.dcs.reachable);
            let now = labrun_agent_core::clock::Moment(self.clock(other));
            let could_write = view.is_some_and(|view| view.facts.failed_writes.holds_any_back(now));
            self.zookeeper.keys.members.contains_key(&self.names[other])
                || (could_write && !self.zookeeper.rejects_writes)
        };
        let mut others = (0..self.members()).filter(|other| *other != node);
        self.damage.is_some() && self.original_cluster.is_none() && !others.any(has_connected)
    }

    /// A standby is replaced with a node that knows nothing about the cluster.
    fn replace_machine(&mut self, node: usize) {
        self.inject(Fault::Wipe(node));
        if !self.nodes[node].data.is_usable() {
            self.kill_agent(node, 1000);
            self.nodes[node].dynamic = None;
        }
    }
}

/// What the agent reads from a key with garbage. In etcd, the key has this `revision` and belongs to no lease any more.
fn overwrite(keys: &mut Cluster, key: Key, member: &str, revision: Option<i64>) {
    fn blank<T: Default>(key: &mut Option<Versioned<T>>, revision: Option<i64>) {
        let version = revision.unwrap_or(key.as_ref().map_or(0, |key| key.version + 1));
        *key = Some(Versioned { value: T::default(), version });
    }
    match key {
        Key::Initialize => {
            keys.initialize.iter_mut().for_each(|key| (key.value, key.version) = ("x".into(), key.version + 1))
        }
        Key::Config => blank(&mut keys.config, revision),
        Key::Leader => keys.leader.iter_mut().for_each(|key| {
            key.name = "x".into();
            if let Some(revision) = revision {
                (key.session, key.created) = (0, revision);
            }
        }),
        Key::Member => keys.members.get_mut(member).into_iter().for_each(|key| key.data = MemberData::default()),
        Key::Status => blank(&mut keys.status, revision),
        Key::Sync => blank(&mut keys.sync, revision),
        Key::History => blank(&mut keys.history, revision),
        Key::Failsafe => blank(&mut keys.failsafe, revision),
    }
}

fn delete(keys: &mut Cluster, key: Key, member: &str) {
    match key {
        Key::Initialize => keys.initialize = None,
        Key::Config => keys.config = None,
        Key::Leader => keys.leader = None,
        Key::Member => drop(keys.members.shift_remove(member)),
        Key::Status => keys.status = None,
        Key::Sync => keys.sync = None,
        Key::History => keys.history = None,
        Key::Failsafe => keys.failsafe = None,
    }
}
