//! Determines whether a data directory has diverged from the leader's timeline, so that it needs pg_rewind.

use super::{Control, ControlState, LeaderTimeline, Upstream, View};
use crate::cluster::Lsn;
use crate::config::Settings;

/// The relation of the local data to the leader's timeline.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// All local WAL is part of the leader's timeline: it can follow.
    No,
    /// It has WAL that is not part of the leader's timeline.
    Yes,
    /// A former primary that was not stopped cleanly: the end of its WAL is known only after crash recovery.
    Unknown,
}

/// For a stopped PostgreSQL, from its control file.
pub fn needed(control: &Control, leader: &LeaderTimeline) -> Need {
    match control.state {
        // A copy of a primary ends at the end of its backup. It contains that WAL, and the position is known when it is
        // running.
        ControlState::Unclean if control.backup_label => Need::No,
        ControlState::ShutDown => diverged(control.timeline, control.checkpoint, true, leader),
        ControlState::ShutDownInRecovery | ControlState::InArchiveRecovery => {
            let timeline = control.min_recovery_timeline.max(control.timeline);
            diverged(timeline, control.min_recovery, false, leader)
        }
        ControlState::Unclean if control.timeline < leader.timeline => Need::Unknown,
        ControlState::Unclean => diverged(control.timeline, control.checkpoint, true, leader),
        ControlState::Unknown => Need::Unknown,
    }
}

/// For a running standby, from its WAL position.
pub fn needed_while_running(timeline: u32, position: Lsn, leader: &LeaderTimeline) -> Need {
    diverged(timeline, position, false, leader)
}

/// A running standby has replayed WAL that a leader does not have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Divergence {
    /// The transaction that created the leader's key, and its timeline.
    leader: (i64, u32),
    replayed: Lsn,
}

/// Received WAL does not count. It can end with an incomplete record, at whose start the leader's timeline begins.
pub(super) fn divergence(view: &View) -> Option<Divergence> {
    let server = view.pg.server.as_ref().filter(|server| server.in_recovery)?;
    let leader = view.facts.leader_timeline.as_ref()?;
    let need = needed_while_running(server.timeline, server.replayed, leader);
    (need == Need::Yes).then_some(Divergence { leader: (leader.created, leader.timeline), replayed: server.replayed })
}

/// Whether the next pg_rewind or copy would have another source than `from`. Nothing is known about a remote cluster.
pub fn is_source_replaced(view: &View, from: &Upstream) -> bool {
    let Some(cluster) = &view.dcs.cluster else { return false };
    let offered = cluster.members.values().filter(|member| member.data.tag("clonefrom") && member.data.is_running());
    let mut others = offered.filter_map(super::view::upstream).chain(super::remote(&view.settings));
    view.leader_upstream(cluster).is_some_and(|leader| leader != *from) && others.all(|other| other != *from)
}

/// Whether a new copy may replace data that pg_rewind has not repaired. `has_failed` means that it has run and failed.
pub(super) fn may_replace(settings: &Settings, has_failed: bool) -> bool {
    settings.replace_if_diverged
        || settings.replace_if_rewind_fails
        || settings.replace_instead_of_rewind && !has_failed
}

/// The last record of a former primary is its shutdown checkpoint, which begins at `position`. The leader has it if its
/// timeline branched off after that. The WAL of a standby ends at `position`.
fn diverged(timeline: u32, position: Lsn, record_begins: bool, leader: &LeaderTimeline) -> Need {
    if timeline == leader.timeline {
        return Need::No;
    }
    let gone_too_far = match leader.history.switchpoint(timeline) {
        _ if timeline > leader.timeline => true,
        None => true,
        Some(switchpoint) if record_begins => position >= switchpoint,
        Some(switchpoint) => position > switchpoint,
    };
    if gone_too_far { Need::Yes } else { Need::No }
}

#[cfg(test)]
mod tests {
    use super::super::testing::*;
    use super::*;
    use crate::cluster::History;

    fn leader(timeline: u32) -> LeaderTimeline {
        let upstream = Upstream { host: "h".into(), port: 1 };
        LeaderTimeline {
            upstream,
            created: 1,
            timeline,
            history: History::parse(br#"[[1,1000,"x"],[2,2000,"y"]]"#),
            can_be_source: true,
            shared: true,
            has_other_record: false,
        }
    }

    fn control(state: ControlState, timeline: u32, position: u64) -> Control {
        let position = Lsn(position);
        Control {
            state,
            timeline,
            checkpoint: position,
            min_recovery: position,
            min_recovery_timeline: timeline,
            last_commit: None,
            backup_label: false,
        }
    }

    #[test]
    fn a_clean_former_primary_follows_if_its_last_checkpoint_reached_the_leader() {
        let need = |position| needed(&control(ControlState::ShutDown, 2, position), &leader(3));
        assert_eq!(need(1880), Need::No);
        // The new timeline begins where our shutdown checkpoint begins, so the leader never had that record.
        assert_eq!(need(2000), Need::Yes);
        assert_eq!(need(2100), Need::Yes);
    }

    #[test]
    fn a_standby_follows_if_its_wal_ends_before_the_leaders_timeline_begins() {
        for state in [ControlState::ShutDownInRecovery, ControlState::InArchiveRecovery] {
            assert_eq!(needed(&control(state, 2, 2000), &leader(3)), Need::No);
            assert_eq!(needed(&control(state, 2, 2001), &leader(3)), Need::Yes);
        }
        assert_eq!(needed_while_running(1, Lsn(1000), &leader(3)), Need::No);
        assert_eq!(needed_while_running(1, Lsn(1001), &leader(3)), Need::Yes);
    }

    #[test]
    fn timelines_that_the_leader_does_not_have_need_pg_rewind() {
        assert_eq!(needed(&control(ControlState::ShutDown, 4, 1), &leader(3)), Need::Yes);
        let mut unknown = leader(3);
        unknown.history.0.clear();
        assert_eq!(needed(&control(ControlState::ShutDown, 2, 1), &unknown), Need::Yes);
        assert_eq!(needed(&control(ControlState::ShutDown, 3, 9999), &leader(3)), Need::No);
    }

    #[test]
    fn a_source_is_replaced_only_if_another_node_leads_and_it_offers_no_copies() {
        let mut view = replica();
        let from = view.leader_upstream(view.dcs.cluster.as_ref().unwrap()).unwrap();
        assert!(!is_source_replaced(&view, &from));
        view.dcs.cluster.as_mut().unwrap().leader = None;
        assert!(!is_source_replaced(&view, &from));
        add_member(&mut view, "pg3", "127.0.1.3");
        lead_by(&mut view, "pg3");
        assert!(is_source_replaced(&view, &from));
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.tags.insert("clonefrom".into(), true.into());
        assert!(!is_source_replaced(&view, &from));
    }

    #[test]
    fn a_crashed_primary_needs_crash_recovery_first() {
        assert_eq!(needed(&control(ControlState::Unclean, 2, 1), &leader(3)), Need::Unknown);
        assert_eq!(needed(&control(ControlState::Unclean, 3, 1), &leader(3)), Need::No);
        let mut copy = control(ControlState::Unclean, 2, 1);
        copy.backup_label = true;
        assert_eq!(needed(&copy, &leader(3)), Need::No);
    }

    #[test]
    fn rewound_data_may_need_wal_that_the_next_leader_lacks() {
        let rewound = |end| Control { backup_label: true, ..control(ControlState::InArchiveRecovery, 2, end) };
        assert_eq!(needed(&rewound(2000), &leader(3)), Need::No);
        assert_eq!(needed(&rewound(2001), &leader(2)), Need::No);
        assert_eq!(needed(&rewound(2001), &leader(3)), Need::Yes);
    }
}
