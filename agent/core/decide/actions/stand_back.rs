//! What a node does while keys with its name may be another node's.

use crate::decide::actions::decision::{Decision, Job};
use crate::decide::actions::old_primary;
use crate::decide::verdicts::identity;
use crate::decide::verdicts::identity::DataDoubt;
use crate::decide::view::{CLAIM_CHECK_INTERVAL, JobKind, Process, Responder, StopMode, View};
use crate::exit;

const WHAT_TO_MOUNT: &str =
    "A new container need not wait if its volume is the parent of the data directory, and the agent can write there";

/// What to do while another node may have this node's name.
pub fn stand_back(view: &View) -> Option<Decision> {
    let identity = &view.facts.identity;
    let claim = identity.claim.as_ref()?;
    let (name, place) = (&view.me.name, claim.api_url.as_deref().unwrap_or("address unknown"));
    let is_running = identity.responder(claim) == Responder::AnotherAgent;
    let check = view.dcs.cluster.as_ref().and_then(|cluster| identity::check_data(view, cluster));
    let waits = format!("another node may be named '{name}' ({place}): waiting until it answers or its lease ends");
    let status = match check {
        _ if is_running => format!("another node named '{name}' is running ({place}): give each node its own name"),
        Some(DataDoubt::Unasked(members)) => {
            return Some(old_primary::ask_members(members).recheck(CLAIM_CHECK_INTERVAL));
        }
        Some(DataDoubt::Old(reason)) => format!("{waits}; {reason}"),
        None if identity.has_used_name => waits,
        None => format!("{waits}. {WHAT_TO_MOUNT}"),
    };
    let is_primary = view.pg.server.as_ref().is_some_and(|server| !server.in_recovery);
    let is_stopping = view.job.is_some_and(|job| job.kind == JobKind::Stop);
    let is_active = view.pg.process == Process::Up || view.job.is_some();
    Some(if is_stopping || !(is_running || (is_primary && !view.settings.pause)) {
        Decision::wait(status).recheck(CLAIM_CHECK_INTERVAL)
    } else if is_active && !view.settings.pause {
        Decision::act(format!("{status}; stopping PostgreSQL"), Job::Stop { mode: StopMode::Immediate })
    } else {
        Decision::exit(exit::ALREADY_RUNNING, status)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Cluster, Lsn};
    use crate::decide::testing::{NOW, first, primary, replica};
    use crate::decide::{Action, Write, decide, may_report_position};
    use crate::decide::{ControlState, DataVerdict};
    use std::time::Duration;

    const STRANGER: i64 = 99;
    const STOP: Action = Action::Run(Job::Stop { mode: StopMode::Immediate });

    fn keys(view: &mut View) -> &mut Cluster {
        view.dcs.cluster.as_mut().unwrap()
    }

    /// An unknown session owns the keys with this node's name.
    fn claimed(mut view: View) -> View {
        keys(&mut view).members["pg1"].session = STRANGER;
        keys(&mut view).leader.iter_mut().filter(|key| key.name == "pg1").for_each(|key| key.session = STRANGER);
        view
    }

    fn answered(view: &View, responder: Responder) -> View {
        let mut view = view.clone();
        view.facts.identity.checked = Some((view.me.api_url.clone(), responder, NOW));
        view.learn_identity(false, NOW);
        view
    }

    fn reclaims(view: &View) -> bool {
        matches!(first(view), Action::Write(Write::ReclaimLeader { owner: STRANGER, .. }))
    }

    #[test]
    fn a_stopped_primary_needs_the_address_or_a_recorded_session() {
        let mut view = claimed(primary());
        view.learn_down();
        assert_eq!(decide(&answered(&view, Responder::Unknown), NOW).actions, []);
        assert!(reclaims(&answered(&view, Responder::ThisAgent)));
        keys(&mut view).members["pg1"].session = STRANGER + 1;
        assert_eq!(decide(&answered(&view, Responder::ThisAgent), NOW).actions, [], "it is not the leader's address");
        view.facts.identity.add_session(STRANGER);
        assert!(reclaims(&answered(&view, Responder::Unknown)));
    }

    #[test]
    fn an_entry_in_the_failsafe_key_needs_the_record_or_the_last_shutdown_checkpoint() {
        let (mut view, former) = (replica(), "http://former/patroni".to_owned());
        view.learn_down();
        view.settings.failsafe_mode = true;
        view.facts.data = DataVerdict::Open(Default::default());
        let cluster = keys(&mut view);
        (cluster.leader, cluster.members) = (None, Default::default());
        cluster.failsafe =
            Some(crate::cluster::Versioned { value: [("pg1".into(), former.clone())].into(), version: 0 });
        let waits = |view: &View| answered(view, Responder::Unknown).facts.identity.claim.is_some();
        for (checkpoint, expected) in [(cluster.optime(), false), (Lsn(8), true)] {
            let state = ControlState::ShutDown;
            view.pg.control = Some(crate::decide::Control { state, checkpoint, ..Default::default() });
            assert_eq!(waits(&view), expected);
        }
        view.facts.identity.listed_at = Some(former);
        assert!(!waits(&view));
    }

    #[test]
    fn a_running_primary_needs_the_published_wal_and_a_standby() {
        let mut view = claimed(primary());
        keys(&mut view).members["pg2"].data.replication_state = Some("streaming".into());
        assert!(reclaims(&answered(&view, Responder::Unknown)));
        let mut behind = view.clone();
        behind.pg.server.as_mut().unwrap().written = Lsn(1);
        assert_eq!(first(&answered(&behind, Responder::Unknown)), STOP);
        view.pg.server.as_mut().unwrap().wal_senders.clear();
        assert_eq!(first(&answered(&view, Responder::Unknown)), STOP);
        view.settings.pause = true;
        assert_eq!(decide(&answered(&view, Responder::Unknown), NOW).actions, []);
    }

    #[test]
    fn a_leader_whose_key_is_taken_stops_unless_the_key_is_from_a_backup() {
        let mut view = claimed(primary());
        view.facts.identity.has_used_name = true;
        assert_eq!(decide(&answered(&view, Responder::ThisAgent), NOW).actions, [STOP]);
        view.learn_identity(true, NOW);
        assert!(reclaims(&view));
    }

    #[test]
    fn a_standby_stops_before_it_leaves_its_name_to_another_node() {
        let mut view = answered(&claimed(replica()), Responder::AnotherAgent);
        assert_eq!(first(&view), STOP);
        view.learn_down();
        assert!(matches!(first(&view), Action::Exit { code: exit::ALREADY_RUNNING, .. }));
    }

    #[test]
    fn a_renamed_node_is_not_meant_by_the_sync_key_until_a_leader_has_sent_it_everything() {
        let mut view = replica();
        (view.facts.identity.is_renamed, view.facts.identity.has_used_name) = (true, true);
        let is_renamed_after = |view: &View, time: Duration| {
            let mut view = view.clone();
            view.learn_identity(false, NOW);
            view.learn_identity(false, NOW + time);
            view.facts.identity.is_renamed
        };
        assert!(is_renamed_after(&view, Duration::ZERO) && !is_renamed_after(&view, view.settings.ttl));
        keys(&mut view).leader = None;
        assert!(is_renamed_after(&view, view.settings.ttl));
        keys(&mut view).sync = None;
        assert!(!is_renamed_after(&view, Duration::ZERO));
    }

    #[test]
    fn a_standby_does_not_vote_for_one_that_had_its_name_and_more_wal() {
        let mut view = claimed(replica());
        keys(&mut view).leader = None;
        keys(&mut view).sync.as_mut().unwrap().value.quorum = 1;
        for (position, votes) in [(1, true), (1 << 40, false)] {
            keys(&mut view).members["pg1"].data.replay_lsn = Some(Lsn(position));
            let mut later = answered(&view, Responder::Unknown);
            keys(&mut later).members.shift_remove("pg1");
            later.learn_identity(false, NOW);
            assert_eq!(may_report_position(&later, NOW), votes);
        }
    }
}
