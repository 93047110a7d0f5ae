//! Switchovers and failovers that users request through the failover key.

use labrun_agent_core::cluster::{Failover, Versioned};

use crate::world::World;

impl World {
    pub fn request_switchover(&mut self, candidate: Option<usize>) {
        self.request_handover(candidate, None);
    }

    pub fn schedule_switchover(&mut self, candidate: usize, in_seconds: u64) {
        let at = jiff::Timestamp::from_second(self.wall() + in_seconds as i64).expect("the time is valid");
        self.request_handover(Some(candidate), Some(at.to_string()));
    }

    /// A manual failover, which may choose any node and lose commits.
    pub fn request_failover(&mut self, candidate: usize) {
        self.write_request(Failover { candidate: Some(self.names[candidate].clone()), ..Failover::default() });
    }

    fn request_handover(&mut self, candidate: Option<usize>, scheduled_at: Option<String>) {
        // Without a leader, this would be a manual failover.
        let Some(leader) = self.zookeeper.keys.leader_name().map(str::to_owned) else { return };
        let site = if candidate.is_none() { self.draw_target_site() } else { None };
        let candidate = candidate.map(|node| self.names[node].clone());
        self.write_request(Failover { leader: Some(leader), candidate, site, scheduled_at });
    }

    pub fn write_request(&mut self, request: Failover) {
        self.log("user", || request.to_json());
        let version = self.zookeeper.keys.failover.as_ref().map_or(0, |old| old.version + 1);
        self.edit(|keys| keys.failover = Some(Versioned { value: request, version }));
    }
}
