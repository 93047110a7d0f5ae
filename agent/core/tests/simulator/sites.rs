//! Sites. These checks have their own reading of `synchronous_cross_site`, and use nothing of the agent's.
//!
//! * **With `local_only` and `remote_only`, no standby of a wrong site can confirm a commit.** In strict mode, one of a right
//!   site has flushed each commit that is acknowledged. This is checked while the settings are steady.
//! * **A healthy cluster has its synchronous standbys where the setting wants them**, for each of its values.

use std::collections::BTreeSet;

use labrun_agent_core::cluster::Sync;
use labrun_agent_core::config::CrossSite;
use serde_json::json;

use crate::data::Content;
use crate::faults::Fault;
use crate::plan::Plan;
use crate::wal::WalPoint;
use crate::world::World;

const KEY: &str = "synchronous_cross_site";

impl Plan {
    /// Each value occurs with and without early takeover. In a fifth of the seeds, users change it.
    pub fn spread_over_sites(&mut self, seed: u64) {
        self.nodes = self.nodes.max(3);
        self.sites = ["a", "a", "b", "b", "c"][..self.nodes].to_vec();
        self.has_steady_sites = !seed.is_multiple_of(5);
        self.set(KEY, json!(CrossSite::ALL[seed as usize % 6].as_str()));
        self.set("synchronous_mode_strict", json!((seed / 12).is_multiple_of(2)));
        if (seed / 6).is_multiple_of(2) {
            self.take_over_early();
        } else {
            self.dynamic.remove("takeover_after");
        }
    }
}

impl World {
    pub fn site(&self, node: usize) -> Option<&'static str> {
        self.plan.sites.get(node).copied()
    }

    fn is_local(&self, leader: usize, node: usize) -> bool {
        self.site(node) == self.site(leader)
    }

    fn cross_site(&self) -> &str {
        self.configured(KEY).and_then(|value| value.as_str()).unwrap_or("any")
    }

    pub fn may_confirm(&self, leader: usize, standby: usize) -> bool {
        match self.cross_site() {
            "local_only" => self.is_local(leader, standby),
            "remote_only" => !self.is_local(leader, standby),
            _ => true,
        }
    }

    pub fn allowed_standbys(&self, leader: usize) -> Vec<usize> {
        (0..self.nodes.len()).filter(|node| *node != leader && self.may_confirm(leader, *node)).collect()
    }

    /// The allowed standbys that are not only a reserve.
    pub fn preferred_standbys(&self, leader: usize) -> Vec<usize> {
        let mut standbys = self.allowed_standbys(leader);
        match self.cross_site() {
            "prefer_local" => standbys.retain(|node| self.is_local(leader, *node)),
            "prefer_remote" => standbys.retain(|node| !self.is_local(leader, *node)),
            _ => {}
        }
        standbys
    }

    /// Called when `primary` acknowledges the commit at `point`.
    pub fn commit_at_wrong_site(&self, primary: usize, point: WalPoint) -> Option<String> {
        let setting = self.cross_site();
        if !self.plan.has_steady_sites || !self.plan.synchronous || !setting.ends_with("_only") {
            return None;
        }

        let server = self.server(primary)?;
        let (_, listed) = server.required_standbys();
        for node in 0..self.nodes.len() {
            if listed.contains(&self.names[node]) && !self.may_confirm(primary, node) {
                return Some(format!("{} may confirm commits, although {setting} excludes its site", self.names[node]));
            }
        }

        let end = self.wal.end(point);
        let is_confirmed = server.senders.iter().any(|it| it.flushed >= end && self.may_confirm(primary, it.to));
        // A new cluster creates its users alone. No health check leads a client there.
        let is_in_setup = matches!(self.nodes[primary].data.content, Content::Initialising(phase) if !phase.complete);
        let must_be_confirmed = self.is_strict() && !is_in_setup;
        (must_be_confirmed && !is_confirmed).then(|| format!("no site that {setting} allows has the commit at {end}"))
    }

    /// For a cluster without faults, whose sync key has the right number of standbys.
    pub fn why_sites_are_wrong(&self, leader: usize, sync: &Sync) -> Option<String> {
        let setting = self.cross_site();
        let chosen: Vec<_> = (0..self.nodes.len()).filter(|node| sync.has_standby(&self.names[*node])).collect();
        let preferred = self.preferred_standbys(leader);
        let at_preferred_sites = chosen.iter().filter(|node| preferred.contains(node)).count();
        let mut is_right = chosen.iter().all(|node| self.may_confirm(leader, *node))
            && at_preferred_sites == chosen.len().min(preferred.len());

        // A quorum has all standbys.
        if setting == "balanced" && !self.is_quorum_mode() {
            let remote_sites = self.sites_of(&preferred).into_iter().filter(|site| Some(*site) != self.site(leader));
            let covered = self.sites_of(&chosen);
            let remote: Vec<_> = remote_sites.collect();
            let covered_remote = remote.iter().filter(|site| covered.contains(*site)).count();
            is_right &= covered.len() == chosen.len().min(self.sites_of(&preferred).len())
                && covered_remote == chosen.len().min(remote.len());
        }
        (!is_right).then(|| format!("the sync key {} does not have the sites of {setting}", sync.to_json()))
    }

    fn sites_of(&self, nodes: &[usize]) -> BTreeSet<&'static str> {
        nodes.iter().filter_map(|node| self.site(*node)).collect()
    }

    pub fn draw_site_fault(&mut self, node: usize, other: usize) -> Fault {
        match self.random.below(if self.plan.has_steady_sites { 7 } else { 10 }) {
            0 => Fault::KillSite(node),
            1 => Fault::KillSite(other),
            2 => Fault::IsolateSite(node),
            3 => Fault::IsolateSite(other),
            4 => Fault::Switchover(None),
            // A leader that cannot query its PostgreSQL has its own way to replace a lost standby.
            5 | 6 => Fault::Obstacle(node, crate::obstacles::Obstacle::NoConnection),
            _ => Fault::CrossSite(self.random.pick(&CrossSite::ALL)),
        }
    }

    /// The site of a switchover without a candidate. Schedules without sites draw no number here.
    pub fn draw_target_site(&mut self) -> Option<String> {
        if self.plan.sites.is_empty() || self.random.one_in(3) {
            return None;
        }
        Some(self.random.pick(&self.plan.sites).to_owned())
    }

    pub fn kill_site(&mut self, of: usize) {
        for node in 0..self.members() {
            if self.is_local(of, node) && self.allows(Fault::KillNode(node)) {
                self.inject(Fault::KillNode(node));
            }
        }
    }

    pub fn isolate_site(&mut self, of: usize) {
        let inside: Vec<_> = (0..self.members()).filter(|node| self.is_local(of, *node)).collect();
        self.network.isolate(&inside);
    }
}
