//! What the tags of a PostgreSQL node allow, as its agent reads them.

use labrun_formats::cluster::MemberData;
use serde_json::{Map, Value};

/// The tags that decide about roles.
#[derive(Debug, Clone)]
pub struct Tags {
    /// The tag that forbids the node to lead.
    pub never_leads: Option<&'static str>,
    /// Whether `nosync` or `sync_priority` keeps it out of the sync key.
    pub nosync: bool,
    /// Its `failover_priority`, which is positive if and only if it may lead.
    pub failover_priority: i64,
    /// Whether it gets its WAL only from the archive.
    pub nostream: bool,
    pub sync_priority: i64,
    /// The member in `replicatefrom`.
    pub upstream: Option<String>,
}

impl Tags {
    /// Reads the value of `tags` in a node's file, or in its agent's status.
    pub fn read(tags: &Value) -> Tags {
        let member = MemberData::with_tags(tags);
        let forbidding_tag = if member.tag("nofailover") { "nofailover" } else { "failover_priority" };
        Tags {
            never_leads: (!member.may_lead()).then_some(forbidding_tag),
            nosync: !member.may_be_synchronous(),
            failover_priority: if member.may_lead() { member.failover_priority().max(1) } else { 0 },
            nostream: member.tag("nostream"),
            sync_priority: member.sync_priority(),
            upstream: tags["replicatefrom"].as_str().map(str::to_owned),
        }
    }

    /// Whether the node can be a synchronous standby.
    pub fn may_confirm(&self) -> bool {
        !self.nosync && !self.nostream
    }

    /// In synchronous mode, only a synchronous standby can replace the leader.
    pub fn can_take_over(&self, is_synchronous: bool) -> bool {
        self.never_leads.is_none() && (self.may_confirm() || !is_synchronous)
    }
}

/// The tag in a node's settings that forbids it to lead.
pub fn never_leads(fragment: &Map<String, Value>) -> Option<&'static str> {
    Tags::read(fragment.get("tags")?).never_leads
}
