//! Why a leader stops, which members may follow it, and whether they have its WAL.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Lsn, Member};
use crate::decide::verdicts::{failover, health};
use crate::decide::view::{Preparation, Process, StopMode, Upstream, View, upstream};

/// The preparation may take this many times `ttl`.
const PREPARATION: u32 = 3;
pub const PLANNED: StopMode = StopMode::Fast { checkpoint: true };

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Occasion {
    Switchover,
    ManualFailover,
    /// Such as the end of the agent.
    #[default]
    Other,
}

/// Another member that may lead after the stop.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Successor {
    pub name: String,
    pub postgres: Option<Upstream>,
    pub api_url: String,
}

/// What a stop has to take into account. A restart has no successors.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Handover {
    pub occasion: Occasion,
    pub successors: Vec<Successor>,
    /// The longest waits while clients write, and while they cannot.
    pub preparation_limit: Duration,
    pub outage_limit: Duration,
}

impl Handover {
    pub fn of(view: &View) -> Handover {
        let Some(cluster) = &view.dcs.cluster else { return Handover::default() };
        let request = cluster.failover().filter(|_| view.leads() && failover::hands_over(view, cluster));
        let (named, switchover) = request.map_or((None, false), |it| (it.candidate.as_deref(), it.leader.is_some()));
        let mut members: Vec<_> = failover::candidates(view, cluster, named, switchover).collect();
        if members.is_empty() {
            // They may be ready later.
            members.extend(cluster.members.values().filter(|it| it.name != view.me.name && it.data.may_lead()));
        }
        let successor = |member: &Member| Successor {
            name: member.name.clone(),
            postgres: upstream(member),
            api_url: member.data.api_url.clone(),
        };
        Handover {
            occasion: match request {
                Some(_) if !switchover => Occasion::ManualFailover,
                Some(_) if !view.stopping => Occasion::Switchover,
                _ => Occasion::Other,
            },
            successors: members.into_iter().map(successor).collect(),
            preparation_limit: view.settings.ttl * PREPARATION,
            outage_limit: health::patience(view),
        }
    }
}

/// Whether PostgreSQL is down only because this agent has stopped it for a switchover that will not happen.
pub fn is_called_off(view: &View) -> bool {
    view.facts.handed_over && matches!(view.facts.preparation, Preparation::Refused(_))
}

/// Whether a switchover needs the last commit, in case the shutdown was not clean. Reading the WAL takes time, so a
/// failover does without it.
pub fn needs_last_commit(view: &View) -> bool {
    let is_switchover = view.dcs.cluster.as_ref().and_then(Cluster::failover).is_some_and(|it| it.leader.is_some());
    is_switchover && view.pg.process == Process::Down && view.facts.stop_mode == Some(PLANNED) && !view.stopping
}

/// Whether the member has answered after `since` that it is a standby with WAL up to `position`.
pub fn has_received(view: &View, member: &Member, position: Lsn, since: Moment) -> bool {
    let answers = view.peers.as_ref().filter(|peers| peers.asked >= since);
    let peer = answers.and_then(|peers| peers.answers.get(&member.name)?.as_ref());
    peer.is_some_and(|peer| !peer.is_primary && peer.may_lead && peer.position >= Some(position))
}
