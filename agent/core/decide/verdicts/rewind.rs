//! Determines whether a data directory has diverged from the leader's timeline, so that it needs pg_rewind.

use crate::cluster::{Cluster, Lsn, MemberData, MemberRole};
use crate::config::Settings;
use crate::decide::verdicts::upstream;
use crate::decide::view::{Control, ControlState, Divergence, LeaderTimeline, Server, Upstream, View, upstream};

/// How often the timeline is asked for before a node that can do without the answer continues.
const PATIENCE: u32 = 2;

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

/// Received WAL does not count. It can end with an incomplete record, at whose start the leader's timeline begins.
pub fn divergence(view: &View) -> Option<Divergence> {
    let server = view.pg.server.as_ref().filter(|server| server.in_recovery)?;
    let leader = view.facts.leader_timeline.as_ref()?;
    let need = needed_while_running(server.timeline, server.replayed, leader);
    (need == Need::Yes).then_some(Divergence { leader: (leader.created, leader.timeline), replayed: server.replayed })
}

/// Whether the next pg_rewind or copy would have another source than `from`. Nothing is known about a remote cluster.
pub fn is_source_replaced(view: &View, from: &Upstream) -> bool {
    let Some(cluster) = &view.dcs.cluster else { return false };
    let offered = cluster.members.values().filter(|member| member.data.tag("clonefrom") && member.data.is_running());
    let mut others = offered.filter_map(upstream).chain(upstream::remote(&view.settings));
    view.leader_upstream(cluster).is_some_and(|leader| leader != *from) && others.all(|other| other != *from)
}

/// Whether a new copy may replace data that pg_rewind has not repaired. `has_failed` means that it has run and failed.
pub fn may_replace(settings: &Settings, has_failed: bool) -> bool {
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

/// Whether the leader's timeline may differ from ours although both have the same number. Two nodes can be promoted to
/// the same timeline number, and PostgreSQL would stream from one to the other. That this node was configured to stream
/// from the leader proves nothing, and neither does the fact that it is still a standby: its WAL may come from the
/// other one.
pub fn may_differ(
    view: &View,
    server: &Server,
    leader: &MemberData,
    known: Option<&LeaderTimeline>,
    source: Option<&Upstream>,
) -> bool {
    if leader.timeline <= Some(1) || known.is_some_and(|known| known.shared) {
        return false;
    }
    // The leader of a standby cluster was not promoted. The remote primary would have to be asked, and may no longer
    // exist.
    let promoted = leader.role == MemberRole::Primary.as_str();
    let upstream = server.upstream.as_ref();
    view.settings.standby_cluster.is_none() || (upstream != source && (promoted || upstream.is_none()))
}

/// Whether this standby is not yet consistent, and the leader with which it was compared has been promoted again since.
/// The WAL that it needs may then no longer exist.
pub fn waits_for_former_timeline(view: &View) -> bool {
    let (Some(cluster), Some(known)) = (&view.dcs.cluster, &view.facts.leader_timeline) else { return false };
    view.pg.recovering_since.is_some()
        && view.leader_upstream(cluster).as_ref() == Some(&known.upstream)
        && cluster.leader.as_ref().is_some_and(|key| key.created != known.created)
        && cluster.leader_member().and_then(|leader| leader.data.timeline) > Some(known.timeline)
}

pub fn may_rewind(view: &View) -> bool {
    view.settings.use_pg_rewind && view.pg.can_rewind
}

/// Whether diverged data may be rewound or replaced. Without `use_pg_rewind`, pg_rewind cannot fail.
pub fn can_be_repaired(view: &View) -> bool {
    let settings = &view.settings;
    may_rewind(view) || settings.replace_if_diverged || settings.use_pg_rewind && settings.replace_if_rewind_fails
}

/// A standby cluster exists for the case that the remote primary fails, so it must work without its answer. And data
/// that may not be repaired is started whatever the answer is.
pub fn does_without_timeline(view: &View) -> bool {
    view.facts.leader_unanswered >= PATIENCE && (view.settings.standby_cluster.is_some() || !can_be_repaired(view))
}

/// The leader's timeline, as read while it has held its current lease. A leader that is restarted as a standby and
/// promoted begins a new one without losing the lease.
pub fn known_timeline<'a>(view: &'a View, cluster: &Cluster, leader: &Upstream) -> Option<&'a LeaderTimeline> {
    let created = cluster.leader.as_ref()?.created;
    let published = cluster.leader_member().and_then(|member| member.data.timeline);
    let known = view.facts.leader_timeline.as_ref()?;
    let is_outdated = view.settings.standby_cluster.is_none() && published > Some(known.timeline);
    (known.created == created && known.upstream == *leader && !is_outdated).then_some(known)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::History;
    use crate::decide::testing::*;

    fn leader(timeline: u32) -> LeaderTimeline {
        let upstream = Upstream { host: "h".into(), port: 1.into() };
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
            idle_wal: None,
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
