//! A name or an address says who a node is, not what its data has: that may be from a backup or a snapshot.
//!
//! A primary publishes and sends only WAL that it has flushed. So no crash leaves it with less than the keys or the other
//! members show, and the comparison needs no tolerance. It must precede crash recovery, which begins a new WAL file and so
//! makes old data look newer than it is.

use super::{Action, Decision, Peer, Server, View, race, slot_name};
use crate::cluster::{Cluster, History, Lsn};
use crate::config::SyncMode;

/// Where the WAL of a data directory ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct WalEnd {
    pub timeline: u32,
    pub position: Lsn,
}

impl WalEnd {
    fn of(server: &Server) -> WalEnd {
        WalEnd { timeline: server.timeline, position: server.position() }
    }

    fn lacks(self, position: Lsn, source: &str) -> Option<String> {
        let end = self.position;
        (end < position).then(|| format!("the data is old: its WAL ends at {end}, but {source} has {position}"))
    }

    /// Before a new timeline is in the history, the position may still be that of the former leader.
    fn behind_status(self, cluster: &Cluster) -> Option<String> {
        self.lacks(cluster.optime(), "the status key")
            .filter(|_| self.timeline <= race::newest_timeline(cluster).max(1))
    }

    fn behind_member(self, name: &str, timeline: Option<u32>, position: Option<Lsn>) -> Option<String> {
        self.lacks(position.filter(|_| timeline == Some(self.timeline))?, name)
    }
}

/// The end of the WAL that this agent found on the disk. A standby cluster writes no commits, so it is not checked.
fn found(view: &View) -> Option<WalEnd> {
    let primary = view.pg.server.as_ref().filter(|server| !server.in_recovery);
    view.facts.found_wal.or(primary.map(WalEnd::of)).filter(|_| view.settings.standby_cluster.is_none())
}

/// The reason if that data lacks WAL which was published under this node's name.
pub(super) fn behind_own_key(view: &View, cluster: &Cluster) -> Option<String> {
    let published = cluster.members.get(&view.me.name).and_then(|it| it.data.replay_lsn.or(it.data.xlog_location));
    found(view)?.lacks(published.or(view.facts.identity.claimed_position)?, "its member key")
}

/// The reason if it is a stopped primary that lacks WAL which it has written.
pub(super) fn behind_cluster(view: &View, cluster: &Cluster) -> Option<String> {
    let (end, name) = (stopped_primary(view)?, &view.me.name);
    let was_last = cluster.leader_name() == Some(name)
        || cluster.sync().is_leader(name)
        || end.timeline >= race::newest_timeline(cluster);
    let keys = cluster.members.values().map(|it| (&it.name, it.data.timeline, it.data.xlog_location));
    let answers = view.peers.iter().flat_map(|peers| &peers.answers);
    let answers = answers.filter_map(|(name, peer)| peer.as_ref().map(|it| (name, it.timeline, it.position)));
    let by_member = keys.chain(answers).find_map(|(name, timeline, at)| end.behind_member(name, timeline, at));
    by_member.or_else(|| end.behind_status(cluster).filter(|_| was_last))
}

/// Whether its timeline went on without it, so that it has not diverged and only needs the rest.
pub(super) fn ends_within(view: &View, history: &History) -> bool {
    stopped_primary(view)
        .is_some_and(|end| history.0.iter().any(|it| it.timeline == end.timeline && end.position < it.switchpoint))
}

fn stopped_primary(view: &View) -> Option<WalEnd> {
    view.facts.found_wal.filter(|_| !view.pg.standby_signal && view.settings.standby_cluster.is_none())
}

/// The keys are up to `loop_wait` behind, so the members are asked once before a stopped primary writes WAL again.
pub(super) fn ask_members(view: &View, cluster: &Cluster) -> Option<Decision> {
    stopped_primary(view).filter(|_| view.peers.is_none())?;
    let members = race::other_members(view, cluster);
    let status = "asking the members whether they have WAL that this former primary lacks";
    (!members.is_empty()).then(|| Decision::act(status, Action::AskPeers(members)))
}

/// The reason if the sync key relies on this node, and it lacks WAL that it once had.
pub(super) fn in_a_race(view: &View, cluster: &Cluster, server: &Server, answers: &[(&str, &Peer)]) -> Option<String> {
    let (sync, end, name) = (cluster.sync(), WalEnd::of(server), &view.me.name);
    if view.settings.sync_mode == SyncMode::Off || !sync.names(name) {
        return None;
    }
    let reason = if !sync.is_leader(name) {
        // Just after a promotion, the slots are still those of the former leader.
        let confirmed = cluster.optime().min(*cluster.status.as_ref()?.value.slots.as_ref()?.get(&slot_name(name))?);
        let has_just_started = server.in_recovery && server.received == Lsn(0);
        end.lacks(confirmed, "its slot in the status key").filter(|_| has_just_started && ends_a_record(confirmed))
    } else if !sync.standbys.is_empty() || view.facts.was_found_as_primary || !server.in_recovery {
        let by_member = || answers.iter().find_map(|(name, it)| end.behind_member(name, it.timeline, it.position));
        end.behind_status(cluster).or_else(by_member)
    } else {
        // It may be a winner that was never promoted, and lack WAL that was not acknowledged. It has then published its own
        // position first, except in an early takeover.
        end.behind_status(cluster).filter(|_| view.settings.takeover_after.is_none() && ends_a_record(cluster.optime()))
    };
    Some(format!("{}. If no other node takes over, choose one with `labrun-agent ctl failover`", reason?))
}

/// A standby that starts does not count an incomplete record. WAL is flushed and sent in whole records or whole pages.
fn ends_a_record(position: Lsn) -> bool {
    !position.0.is_multiple_of(8192)
}

#[cfg(test)]
mod tests {
    use super::super::testing::*;
    use super::super::{Control, ControlState, Job, Peers, Responder, StartAs, Write, decide, may_report_position};
    use super::*;
    use crate::cluster::Sync;

    fn answers(position: u64) -> Option<Peers> {
        let peer = Peer { position: Some(Lsn(position)), timeline: Some(1), ..Peer::default() };
        Some(Peers { asked: NOW, answers: [("pg2".into(), Some(peer))].into() })
    }

    /// A crashed leader whose keys are still there, with its record and at its address.
    fn restarted(end: u64, peers: Option<Peers>) -> View {
        let mut view = primary();
        view.learn_down();
        (view.dcs.session, view.peers) = (Some(77), peers);
        view.pg.control = Some(Control { state: ControlState::Unclean, ..Control::default() });
        view.facts.found_wal = Some(WalEnd { timeline: 1, position: Lsn(end) });
        view.facts.identity.checked = Some((view.me.api_url.clone(), Responder::ThisAgent, NOW));
        view.learn_identity(false, NOW);
        view
    }

    #[test]
    fn a_leader_takes_its_key_over_only_with_the_wal_of_the_keys_and_the_members() {
        assert!(matches!(decide(&restarted(POSITION, None), NOW).actions[..], [Action::AskPeers(_)]));
        assert!(matches!(first(&restarted(POSITION, answers(POSITION))), Action::Write(Write::ReclaimLeader { .. })));
        for view in [restarted(POSITION - 8, None), restarted(POSITION, answers(POSITION + 8))] {
            let decision = decide(&view, NOW);
            assert!(decision.actions.is_empty() && decision.status.contains("the data is old"), "{decision:?}");
            assert!(!view.facts.identity.has_unanswered_claim, "its name is not in doubt");
        }
    }

    #[test]
    fn crash_recovery_does_not_hide_that_data_is_old() {
        for (theirs, job) in [(POSITION, Job::CrashRecover), (POSITION + 8, Job::Start(StartAs::Standby(None)))] {
            let mut view = restarted(POSITION, answers(theirs));
            view.dcs.cluster.as_mut().unwrap().leader = None;
            view.learn_identity(false, NOW);
            assert_eq!(first(&view), job.into());
        }
    }

    #[test]
    fn a_former_primary_that_lacks_its_own_wal_neither_leads_nor_votes() {
        let mut view = replica();
        view.dcs.cluster.as_mut().unwrap().leader = None;
        set_sync(&mut view, Sync::new("pg1", []));
        (view.facts.was_found_as_primary, view.peers) = (true, answers(POSITION + 8));
        assert_eq!(wanted(&view), [], "a member outside the sync key shows it");
        view.peers = answers(POSITION);
        assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
        set_optime(&mut view, POSITION + 8);
        view.settings.sync_mode = SyncMode::Quorum { strict: false };
        assert!(wanted(&view).is_empty() && !may_report_position(&view, NOW));
        view.facts.was_found_as_primary = false;
        assert_eq!(wanted(&view), [], "the next agent finds a standby");
    }

    #[test]
    fn a_standby_that_starts_needs_the_whole_records_that_it_has_confirmed() {
        for (confirmed, leads) in [(POSITION, true), (POSITION + 8, false), (POSITION.next_multiple_of(8192), true)] {
            let mut view = replica();
            set_optime(&mut view, confirmed);
            (view.peers, view.pg.server.as_mut().unwrap().received) = (answers(0), Lsn(0));
            let cluster = view.dcs.cluster.as_mut().unwrap();
            cluster.leader = None;
            cluster.status.as_mut().unwrap().value.slots = Some([("pg1".into(), Lsn(confirmed))].into());
            assert_eq!(!wanted(&view).is_empty(), leads);
        }
    }
}
