//! Which acknowledged commits this node can lack. Whether it may lead, vote or do without the archive follows from that.

use crate::cluster::{Cluster, PgState};
use crate::config::SyncMode;
use crate::decide::verdicts::{failover, old_data, timeline};
use crate::decide::view::{Server, View, WalSource};

/// The most that a checkpoint record takes, with the header of a page.
const CHECKPOINT_RECORD: u64 = 200;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Commits {
    /// The signs that it lacks some, the most serious first.
    pub gaps: Vec<Gap>,
    /// Why it certainly has all. With neither a gap nor a proof, it may lack what the last leader has not published.
    pub proof: Option<Proof>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Gap {
    /// Commits have not waited for it.
    OutsideSyncKey,
    /// The others rely on it, but its data is older than it once was. With the reason.
    OldData(String),
    /// The sync key means another node with its name.
    NameOfAnother,
    /// The cluster has gone on without it, up to the timeline `newest`.
    Timeline { own: u32, newest: u32 },
    /// It lacks so many bytes of WAL before the position that the last leader has published.
    Lag(u64),
    /// The store has no such position, and the standby was not seen to stream. It could be of any age.
    UnknownLag,
    /// Its data is from a backup, a snapshot or a clone, and has not caught up.
    Restored,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proof {
    /// Every commit has waited for it, or in quorum mode for one of its voters.
    Synchronous,
    /// It has the last record of a leader that has shut down.
    ShutdownCheckpoint,
    /// It has written the newest WAL itself.
    LastLeader,
}

/// This is meant for the time before the node acquires the lease. It then replaces the keys that the answer depends on.
pub fn judge(view: &View, cluster: &Cluster, server: &Server) -> Commits {
    let gaps = gaps(view, cluster, server);
    let proof = if gaps.is_empty() { proof(view, cluster, server) } else { None };
    Commits { gaps, proof }
}

fn gaps(view: &View, cluster: &Cluster, server: &Server) -> Vec<Gap> {
    let mut gaps = Vec::new();
    if !may_lead_by_sync_key(view, cluster) {
        gaps.push(Gap::OutsideSyncKey);
    }
    if let Some(reason) = old_data::against_election(view, cluster) {
        gaps.push(Gap::OldData(reason));
    }
    if lacks_claimed_wal(view, server) {
        gaps.push(Gap::NameOfAnother);
    }
    if timeline::is_overtaken(cluster, server) {
        gaps.push(Gap::Timeline { own: server.timeline, newest: timeline::newest_timeline(cluster) });
    }
    if server.position() < cluster.optime() {
        gaps.push(Gap::Lag(lag(view, cluster, server)));
    }

    let wal_source = view.facts.archive.wal_source;
    if !cluster.has_optime() && wal_source == WalSource::Unknown {
        gaps.push(Gap::UnknownLag);
    }
    // The position in the key is up to `loop_wait` old, so only the leader's last record shows that a backup has caught up.
    let is_restoring = wal_source == WalSource::Archive && !has_shutdown_checkpoint(cluster, server);
    if is_restoring || view.facts.data.old().is_some() {
        gaps.push(Gap::Restored);
    }
    gaps
}

/// The bytes of WAL that it lacks before the position that the last leader has published.
///
/// Padding is free only for a node that lacks no commit before it. A standby whose replication has broken on a quiet database
/// lacks few bytes of records, but may lack hours of commits. The next WAL switch must shut it out, as with Patroni.
pub fn lag(view: &View, cluster: &Cluster, server: &Server) -> u64 {
    let position = server.position();
    let with_padding = cluster.optime().since(position);
    let Some(idle) = cluster.status.as_ref().and_then(|status| status.value.idle_wal) else { return with_padding };
    // On a former timeline, its position says nothing about the last leader's commits.
    if timeline::is_overtaken(cluster, server) {
        return with_padding;
    }

    // The commits that a synchronous standby lacks have not been acknowledged.
    let needed = if is_synchronous(view, cluster) { idle.start } else { idle.last_commit };
    if position < needed {
        return with_padding;
    }
    cluster.optime().since(position.max(idle.end))
}

fn proof(view: &View, cluster: &Cluster, server: &Server) -> Option<Proof> {
    if !server.in_recovery || view.settings.standby_cluster.is_some() {
        return None;
    }
    if is_synchronous(view, cluster) {
        return Some(Proof::Synchronous);
    }
    if has_shutdown_checkpoint(cluster, server) {
        return Some(Proof::ShutdownCheckpoint);
    }
    // Without a position in the store, nothing shows that the cluster has not gone on after this data was copied.
    if view.facts.archive.wal_source == WalSource::ThisNode && cluster.has_optime() {
        return Some(Proof::LastLeader);
    }
    None
}

/// A key that names this node as the leader may be from a manual failover to it. And a standby that has not streamed since
/// its agent started may have been restored, with the last commits only in the archive.
fn is_synchronous(view: &View, cluster: &Cluster) -> bool {
    let sync = cluster.sync();
    let name = &view.me.name;
    view.settings.sync_mode != SyncMode::Off
        && sync.is_active()
        && view.facts.archive.wal_source == WalSource::Leader
        && !sync.is_leader(name)
        && !failover::is_forced(cluster, name)
}

/// A leader that has shut down publishes where its last record begins. Patroni and version 0.4 do not mark that position, so
/// with them only the request for a switchover shows what it means.
fn has_shutdown_checkpoint(cluster: &Cluster, server: &Server) -> bool {
    let is_marked = cluster.status.as_ref().is_some_and(|status| status.value.shut_down);
    let former = cluster.failover().and_then(|request| cluster.members.get(request.leader.as_ref()?));
    let has_handed_over = former.is_some_and(|former| former.data.state != PgState::Crashed.as_str());

    let beyond = server.position().since(cluster.optime());
    (is_marked || has_handed_over) && (1..=CHECKPOINT_RECORD).contains(&beyond)
}

/// Whether the sync key means another node with this name, whose commits this one may lack.
fn lacks_claimed_wal(view: &View, server: &Server) -> bool {
    let identity = &view.facts.identity;
    view.settings.sync_mode != SyncMode::Off
        && (identity.is_renamed || Some(server.position()) < identity.claimed_position)
}

/// In synchronous mode, only nodes in the sync key may take over, because others may lack acknowledged commits. In
/// quorum mode, the votes decide which standby may do so. A manual failover (not a switchover) can name any node.
pub fn may_lead_by_sync_key(view: &View, cluster: &Cluster) -> bool {
    let sync = cluster.sync();
    let name = &view.me.name;
    match view.settings.sync_mode {
        SyncMode::Off => true,
        SyncMode::Quorum { .. } if !view.pg.is_primary() => true,
        SyncMode::On { .. } | SyncMode::Quorum { .. } => {
            !sync.is_active() || sync.names(name) || failover::is_forced(cluster, name)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Failover, History, IdleWal, Lsn, Sync, Versioned};
    use crate::decide::actions::race::tests::orphan;
    use crate::decide::testing::*;

    fn has_all_commits(view: &View) -> bool {
        judge(view, view.dcs.cluster.as_ref().unwrap(), view.pg.server.as_ref().unwrap()).proof.is_some()
    }

    fn request(view: &mut View, leader: Option<&str>) {
        let value = Failover { leader: leader.map(Into::into), candidate: Some("pg1".into()), ..Failover::default() };
        view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value, version: 0 });
    }

    #[test]
    fn a_synchronous_standby_has_all_commits_unless_something_speaks_against_it() {
        assert!(has_all_commits(&orphan()));
        let doubts: [fn(&mut View); 7] = [
            |view| set_sync(view, Sync::new("pg2", ["pg3".into()])),
            |view| view.facts.identity.is_renamed = true,
            |view| view.settings.sync_mode = SyncMode::Off,
            |view| request(view, None),
            |view| set_sync(view, Sync::new("pg1", [])),
            |view| set_optime(view, POSITION + 1),
            |view| {
                let history = Versioned { value: History::parse(br#"[[1,100,"x"]]"#), version: 0 };
                view.dcs.cluster.as_mut().unwrap().history = Some(history);
            },
        ];
        for (index, doubt) in doubts.into_iter().enumerate() {
            let mut view = orphan();
            doubt(&mut view);
            assert!(!has_all_commits(&view), "{index}");
        }
    }

    /// The leader has written 500 bytes after its switch to the file at `FILE`.
    fn lag_after_a_switch(view: &mut View, start: u64, last_commit: u64) -> u64 {
        const FILE: u64 = POSITION + 9000;
        set_optime(view, FILE + 500);
        let idle = IdleWal { start: Lsn(start), last_commit: Lsn(last_commit), end: Lsn(FILE) };
        view.dcs.cluster.as_mut().unwrap().status.as_mut().unwrap().value.idle_wal = Some(idle);
        lag(view, view.dcs.cluster.as_ref().unwrap(), view.pg.server.as_ref().unwrap())
    }

    #[test]
    fn padding_is_free_only_with_every_commit_before_it() {
        let mut view = orphan();
        view.settings.sync_mode = SyncMode::Off;
        assert_eq!(lag_after_a_switch(&mut view, POSITION - 100, POSITION), 500);
        assert_eq!(lag_after_a_switch(&mut view, POSITION - 100, POSITION + 1), 9500);

        let history = Versioned { value: History::parse(br#"[[1,100,"x"]]"#), version: 0 };
        view.dcs.cluster.as_mut().unwrap().history = Some(history);
        assert_eq!(lag_after_a_switch(&mut view, POSITION - 100, POSITION), 9500);
    }

    #[test]
    fn a_synchronous_standby_may_lack_commits_before_the_padding_but_not_many_records() {
        let mut view = orphan();
        assert_eq!(lag_after_a_switch(&mut view, POSITION, POSITION + 100), 500);
        assert_eq!(lag_after_a_switch(&mut view, POSITION + 1, POSITION + 100), 9500);
    }

    #[test]
    fn an_asynchronous_standby_needs_the_last_record_of_a_switchover() {
        let mut view = orphan();
        view.settings.sync_mode = SyncMode::Off;
        request(&mut view, Some("pg2"));
        for (state, beyond, expected) in
            [("stopped", 120, true), ("stopped", 0, false), ("stopped", 9000, false), ("crashed", 120, false)]
        {
            view.dcs.cluster.as_mut().unwrap().members["pg2"].data.state = state.into();
            set_optime(&mut view, POSITION - beyond);
            assert_eq!(has_all_commits(&view), expected, "{state} {beyond}");
        }
    }
}
