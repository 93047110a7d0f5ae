//! Compares the data directory with the evidence, and notices when it has caught up.

use crate::cluster::{Cluster, Lsn};
use crate::decide::verdicts::evidence;
use crate::decide::verdicts::evidence::Evidence;
use crate::decide::view::{ControlState, DataVerdict, FoundData, OldData, Server, View, WalEnd};

impl View {
    /// Brings the verdict up to date. Returns the positions for which the WAL has to be read first, if there are any.
    pub fn judge_data(&mut self) -> Option<Vec<Lsn>> {
        let cluster = self.dcs.cluster.as_ref()?;

        // It has run as a primary, and has crashed before an agent could judge it.
        let is_contradicted = self.facts.leader_timeline.as_ref().is_some_and(|leader| leader.has_other_record);
        if let DataVerdict::Old(old) = &mut self.facts.data {
            old.has_own_wal |= is_contradicted;
        }
        if let Some(verdict) = lifted_verdict(self, cluster) {
            self.facts.data = verdict;
        }

        // A job can be in the middle of replacing the files.
        let DataVerdict::Open(found) = &self.facts.data else { return None };
        if self.job.is_some() {
            return None;
        }

        let evidence = evidence::collect(self, cluster, found);
        if evidence.iter().any(|it| !found.reading.positions.contains(&it.position)) {
            return Some(evidence.iter().map(|it| it.position).collect());
        }
        if let Some(mut old) = missing_wal(found, self.pg.server.as_ref(), evidence) {
            old.has_own_wal |= is_contradicted || has_own_shutdown(self, cluster, found);
            self.facts.data = DataVerdict::Old(old);
        }
        None
    }
}

/// The verdict if the data lacks one of these positions.
fn missing_wal(found: &FoundData, server: Option<&Server>, mut evidence: Vec<Evidence>) -> Option<OldData> {
    // A standby also has what it got from the archive, and cannot use the files after a gap in its WAL.
    let standby = server.filter(|server| server.in_recovery && !server.is_streaming());
    let on_disk = found.reading.end.map(|end| end.position);
    let end = standby.and_then(Server::known_position).or(on_disk)?;

    let is_overwritten = |it: &Evidence| it.is_of_same_wal && found.reading.overwritten.contains(&it.position);
    let has_other_records = evidence.iter().any(is_overwritten);
    evidence.retain(|it| it.position > end || is_overwritten(it));
    let Evidence { position, source, .. } = evidence.into_iter().rev().max_by_key(|it| it.position)?;
    Some(OldData {
        timeline: found.end.timeline,
        end: (position > end).then_some(end),
        missing: position,
        source,
        has_own_wal: found.has_own_wal || has_other_records,
    })
}

/// Whether old data ends with a shutdown, although its timeline went on. Somebody may have started and stopped the copy.
fn has_own_shutdown(view: &View, cluster: &Cluster, found: &FoundData) -> bool {
    let is_shut_down = view.pg.control.as_ref().is_some_and(|control| control.state == ControlState::ShutDown);
    let switchpoint = cluster.history.as_ref().and_then(|key| key.value.switchpoint(found.end.timeline));
    is_shut_down && switchpoint.is_none_or(|switchpoint| switchpoint > found.end.position)
}

/// The new verdict if the data has caught up, or an operator or an election has decided for it.
fn lifted_verdict(view: &View, cluster: &Cluster) -> Option<DataVerdict> {
    let server = view.pg.server.as_ref();
    let standby = server.filter(|server| server.in_recovery);
    let follower = standby.filter(|server| cluster.leader.is_some() && server.is_streaming());

    let old = match &view.facts.data {
        DataVerdict::Trusted => return None,
        DataVerdict::Open(_) => {
            let has_caught_up = follower.is_some_and(|server| server.position() >= cluster.optime());
            return (view.leads() || has_caught_up).then_some(DataVerdict::Trusted);
        }
        DataVerdict::Old(old) => old,
    };

    // Forked data whose promotion fails still needs a new copy.
    if view.leads() && (!old.has_own_wal || view.pg.is_primary()) {
        return Some(DataVerdict::Trusted);
    }

    // The next leader may never have had the missing WAL.
    let follows_next_leader = follower.is_some_and(|it| it.timeline > old.timeline && it.replayed >= cluster.optime());
    if !old.has_own_wal
        && let Some(server) = standby
        && (server.replayed >= old.missing || follows_next_leader)
    {
        let end = WalEnd { timeline: server.timeline, position: server.replayed };
        return Some(DataVerdict::Open(FoundData { end, ..FoundData::default() }));
    }
    None
}
