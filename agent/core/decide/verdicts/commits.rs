//! Whether the winner of a race needs the WAL archive for its promotion.

use crate::cluster::{Cluster, PgState};
use crate::config::SyncMode;
use crate::decide::verdicts::{failover, timeline};
use crate::decide::view::{Server, View};

/// The most that a checkpoint record takes, with the header of a page.
const CHECKPOINT_RECORD: u64 = 200;

/// Whether this standby, which is about to acquire the lease, certainly has all acknowledged commits and the newest
/// timeline. That cannot be told later, because it replaces the sync key and the request before its promotion.
pub fn has_all_commits(view: &View) -> bool {
    let (Some(cluster), Some(server)) = (&view.dcs.cluster, &view.pg.server) else { return false };
    let (sync, name) = (cluster.sync(), &view.me.name);
    // A key that names this node as the leader may be from a manual failover to it. And a standby that has not streamed
    // since its agent started may have been restored, with the last commits only in the archive.
    let is_synchronous = view.settings.sync_mode != SyncMode::Off
        && sync.is_active()
        && view.facts.data.has_rejoined()
        && !sync.is_leader(name)
        && !failover::is_forced(cluster, name);
    // A leader that hands over publishes where its last record begins.
    let former = cluster.failover().and_then(|request| cluster.members.get(request.leader.as_ref()?));
    let has_last_record = former.is_some_and(|former| former.data.state != PgState::Crashed.as_str())
        && (1..=CHECKPOINT_RECORD).contains(&server.position().since(cluster.optime()));
    let is_behind = server.position() < cluster.optime() || timeline::is_overtaken(cluster, server);
    (is_synchronous || has_last_record) && !is_behind && server.in_recovery && view.settings.standby_cluster.is_none()
}

/// Whether this standby, which is about to acquire the lease, is the candidate of a manual failover.
pub fn is_chosen_by_operator(view: &View) -> bool {
    view.dcs.cluster.as_ref().is_some_and(|cluster| failover::is_forced(cluster, &view.me.name))
}

/// Whether the sync key means another node with this name, whose commits this one may lack.
pub fn lacks_claimed_wal(view: &View, server: &Server) -> bool {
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
    use crate::cluster::{Failover, History, Sync, Versioned};
    use crate::decide::Write;
    use crate::decide::actions::race::tests::orphan;
    use crate::decide::testing::*;

    fn request(view: &mut View, leader: Option<&str>) {
        let value = Failover { leader: leader.map(Into::into), candidate: Some("pg1".into()), scheduled_at: None };
        view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value, version: 0 });
    }

    #[test]
    fn a_synchronous_standby_has_all_commits_unless_something_speaks_against_it() {
        assert!(has_all_commits(&orphan()));
        let doubts: [fn(&mut View); 5] = [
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

    #[test]
    fn a_manual_failover_is_an_operators_choice_but_a_switchover_must_lose_nothing() {
        let mut view = orphan();
        let is_chosen = |view: &mut View| {
            view.learn_write_begins(&Write::acquire(view.dcs.cluster.as_ref().unwrap()));
            view.facts.is_chosen_by_operator
        };
        request(&mut view, None);
        assert!(is_chosen(&mut view));
        request(&mut view, Some("pg2"));
        assert!(!is_chosen(&mut view));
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
