//! What must always be true, and what must be true at the end.
//!
//! 1. **One writer.** Only the node that the leader key names accepts writes, even while its agent is down or
//!    suspended. There are three exceptions. After a whole machine was suspended, its guard needs a moment to stop
//!    PostgreSQL (`faults::GUARD_GRACE`). In failsafe mode, a leader continues without the key while all other members
//!    have promised to follow it. In pause mode, a primary continues without the key.
//! 2. **No acknowledged commit is lost** (synchronous mode). The WAL of each acknowledged commit contains all earlier
//!    ones (checked at each acknowledgement in `ledger`). A node that begins to accept writes has all of them (checked
//!    in `lifecycle`).
//! 3. **The sync key is correct.** The leader and the standbys in this key may take over at any moment. In quorum mode,
//!    such a node also needs the required number of votes from members that are not ahead of it. So the data directory
//!    of each node that could win must contain all acknowledged commits. For this, a standby must be added to
//!    `synchronous_standby_names` before the key, and removed from the key before the setting. Otherwise there is a
//!    moment in which commits do not wait for a standby in the key. Not every schedule has a commit in that moment, so
//!    the order is checked as well: while the key names the current primary, commits must wait for enough of the
//!    standbys in it that each possible winner has them.
//! 4. **A copy always remains.** At least one usable data directory contains all acknowledged commits.
//! 5. **Diverged WAL is never mixed** (`replication`). An agent that knows the leader does not let PostgreSQL stream
//!    from a different timeline with the same number. If PostgreSQL does so while its agent is down, or its former upstream
//!    has sent such a timeline after the comparison, the agent repairs it later (7).
//!    A data directory that an interrupted pg_rewind left inconsistent is never started (`lifecycle`).
//! 6. **One cluster**: all complete data directories have the same system identifier.
//! 7. **The cluster recovers.** Within [`HEALTHY_WITHIN`] after the last fault, the leader accepts writes, all other
//!    nodes stream from it on its timeline, and the sync key and `synchronous_standby_names` have the configured number
//!    of standbys.
//! 8. **`synchronous_cross_site` holds** (`sites`).

use labrun_agent_core::cluster::Sync;

use crate::data::Content;
use crate::server::Phase;
use crate::wal::WalPoint;
use crate::world::World;

/// In virtual milliseconds, after the last fault.
pub const HEALTHY_WITHIN: u64 = 180_000;
/// In a healthy cluster, commits are acknowledged at least this often.
const ACKNOWLEDGED_WITHIN: u64 = 5000;

impl World {
    /// Called after each step.
    pub fn check(&mut self) {
        self.watch_disturbance();
        self.watch_lease();
        self.watch_damage();
        if !std::mem::take(&mut self.changed) || self.violation.is_some() {
            return;
        }
        let broken = self.one_cluster().or_else(|| self.one_writer()).or_else(|| self.commits_are_safe());
        if let Some(what) = broken {
            self.report_violation(what);
        }
    }

    fn one_writer(&self) -> Option<String> {
        if !self.lease.was_held {
            return None;
        }
        let leader = self.zookeeper.keys.leader_name();
        let rogue = (0..self.members()).find(|node| {
            let at = &self.nodes[*node];
            at.is_writable()
                && leader != Some(&self.names[*node])
                && at.data.content == Content::Complete
                && !self.is_outsider(*node)
                && !self.has_failsafe_lease(*node)
                && !self.has_forgotten_lease(*node)
                && !at.in_pause_mode
                && !self.is_unattended(*node)
                && at.is_guarded(self.now)
        })?;
        Some(format!("{} accepts writes while {} holds the lease", self.names[rogue], leader.unwrap_or("nobody")))
    }

    /// Invariants 3 and 4.
    fn commits_are_safe(&self) -> Option<String> {
        if !self.ledger.durable {
            return None;
        }
        let newest = self.ledger.newest();
        let end = self.wal.end(newest);
        if newest != self.wal.root() && !self.some_copy_of(newest) {
            return Some(format!("no data directory contains the commit acknowledged at {end} any more"));
        }
        let sync = self.zookeeper.keys.sync.as_ref().map(|sync| &sync.value);
        let sync = sync.filter(|sync| sync.is_active() && !self.is_sync_key_restored())?;
        if let Some(name) = (0..self.nodes.len()).find(|node| self.could_win(sync, *node) && self.lacks(*node, newest))
        {
            let name = &self.names[name];
            return Some(format!("the sync key allows {name} to lead, but it lacks the commit acknowledged at {end}"));
        }
        let leader = self.names.iter().position(|name| sync.is_leader(name))?;
        let server = self.server(leader).filter(|server| server.phase == Phase::Primary)?;
        let (count, of) = server.required_standbys();
        let all = of.len() + sync.standbys.iter().filter(|name| !of.contains(name)).count();
        let names = if server.checkpointer.makes_commits_wait { server.names_obeyed.as_str() } else { "" };
        (sync.standbys.len().min(all - count) > sync.quorum as usize)
            .then(|| format!("the sync key is {}, but synchronous_standby_names is '{names}'", sync.to_json()))
    }

    fn lacks(&self, node: usize, newest: WalPoint) -> bool {
        let data = &self.nodes[node].data;
        data.can_become_consistent(&self.wal) && !data.holds(&self.wal, newest) && !self.is_outsider(node)
    }

    /// Whether this node could win if it reached exactly those members that would vote for it.
    fn could_win(&self, sync: &Sync, node: usize) -> bool {
        let name = &self.names[node];
        // No key can know of a restore. Invariant 2 checks that such a node does not lead, or help another one to.
        let is_restored = |node: usize| self.nodes[node].data.is_restored && sync.is_leader(&self.names[node]);
        if is_restored(node) {
            return false;
        }
        if sync.quorum == 0 || sync.is_leader(name) {
            return sync.names(name);
        }
        let mine = self.nodes[node].data.tip;
        let votes = (0..self.nodes.len()).filter(|other| {
            let (name, data) = (&self.names[*other], &self.nodes[*other].data);
            let ahead =
                self.wal.end(data.tip) > self.wal.end(mine) || self.wal.timeline(data.tip) > self.wal.timeline(mine);
            sync.names(name)
                && !is_restored(*other)
                && (*other == node || (data.can_become_consistent(&self.wal) && !ahead))
        });
        votes.count() > sync.quorum as usize
    }

    fn some_copy_of(&self, point: WalPoint) -> bool {
        let copies = self.nodes.iter().flat_map(|node| node.aside.iter().chain([&node.data]));
        copies.into_iter().any(|data| data.holds(&self.wal, point))
    }

    fn one_cluster(&self) -> Option<String> {
        let nodes = (0..self.nodes.len()).filter(|node| !self.is_outsider(*node)).map(|node| &self.nodes[node]);
        let mut complete = nodes.filter(|node| node.data.content == Content::Complete);
        let first = complete.next()?.data.system_identifier;
        complete
            .any(|node| node.data.system_identifier != first)
            .then(|| "the data directories belong to different clusters".into())
    }

    /// Why the cluster is not healthy; `None` if it is.
    pub fn why_unhealthy(&self) -> Option<String> {
        let keys = &self.zookeeper.keys;
        let Some(leader) = keys.leader_name().and_then(|name| self.names.iter().position(|n| n == name)) else {
            return Some("there is no leader".into());
        };
        if let Some(lost) = self.lost_setting() {
            return Some(lost);
        }
        if let Some(remote) = self.remote() {
            return self.why_not_replicating(leader, remote);
        }
        let name = &self.names[leader];
        let Some(primary) = self.server(leader).filter(|_| self.nodes[leader].is_writable()) else {
            return Some(format!("the leader {name} accepts no writes"));
        };
        if let Some(node) = (0..self.nodes.len()).find(|node| *node != leader && !self.streams_from(*node, leader)) {
            return Some(format!("{} does not stream from the leader {name}", self.names[node]));
        }
        let others = self.allowed_standbys(leader).len();
        let must_wait = others == 0 && self.plan.synchronous && self.is_strict();
        if !must_wait && self.now > self.ledger.last + ACKNOWLEDGED_WITHIN {
            return Some("no commit is acknowledged".into());
        }
        if self.lacks_successor(leader) {
            return Some("no standby is ready to take over early".into());
        }
        if !self.plan.synchronous {
            return None;
        }
        let sync = keys.sync.as_ref().map(|sync| sync.value.clone()).unwrap_or_default();
        let wanted = self.sync_nodes_wanted().min(others);
        let others = self.preferred_standbys(leader).len().max(wanted);
        let (voters, quorum) = if self.is_quorum_mode() { (others, others - wanted) } else { (wanted, 0) };
        if !sync.is_leader(name) || sync.standbys.len() != voters || sync.quorum as usize != quorum {
            return Some(format!("the sync key is {}", sync.to_json()));
        }
        if let Some(why) = self.why_sites_are_wrong(leader, &sync) {
            return Some(why);
        }
        if must_wait {
            return (primary.required_standbys().0 == 0).then(|| "commits wait for nobody".into());
        }
        let (count, mut of) = primary.required_standbys();
        of.sort();
        ((count, &of) != (wanted, &sync.standbys)).then(|| format!("commits wait for {count} of {of:?}"))
    }

    pub fn configured(&self, key: &str) -> Option<&serde_json::Value> {
        self.zookeeper.keys.config.as_ref()?.value.get(key)
    }

    pub fn is_quorum_mode(&self) -> bool {
        self.configured("synchronous_mode").is_some_and(|mode| mode == "quorum")
    }

    pub fn is_strict(&self) -> bool {
        self.configured("synchronous_mode_strict").is_some_and(|strict| strict == true)
    }

    fn sync_nodes_wanted(&self) -> usize {
        self.configured("synchronous_node_count").and_then(|count| count.as_u64()).unwrap_or(1) as usize
    }
}
