//! Synchronous mode: determines which standbys commits wait for, and therefore which nodes may take over.
//!
//! This is stored in two places: `synchronous_standby_names` in PostgreSQL, and the sync key in the DCS. They cannot be
//! changed at the same time, so they are changed in an order that preserves all acknowledged commits (see "Replication
//! modes" in Patroni's documentation). At any time, every node that may win a leader race according to the key has
//! everything that was acknowledged.

mod priority;
mod quorum;
mod step;
mod unobserved;

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Sync};
use crate::config::SyncMode;
use crate::decide::actions::decision::{Action, Chore, Decision, Write};
use crate::decide::actions::publish;
use crate::decide::actions::sync::step::Step;
use crate::decide::verdicts::self_report;
use crate::decide::verdicts::sync::in_force::Effect;
use crate::decide::verdicts::sync::{in_force, senders};
use crate::decide::view::{Process, Server, View};

/// The next step of a primary that holds the lease.
pub fn next_step(view: &View, cluster: &Cluster, server: &Server) -> Step {
    if let Some(write) = reset_if_outdated(view, cluster) {
        return Step::act(write);
    }
    // Somebody else has changed the setting or confirmed commits, so each standby in the key may lack some.
    let sync = cluster.sync();
    let is_bypassed = view.facts.has_foreign_confirmations && !sync.standbys.is_empty();
    if (is_bypassed || !quorum::is_covered(&sync, &server.sync_names)) && view.settings.sync_mode != SyncMode::Off {
        return Step::act(reset(view, cluster));
    }
    if let Some(step) = unobserved::remove_lost_standbys(view, cluster, server) {
        return step;
    }
    // Standbys stop streaming from a primary that hangs, and that is when they must be able to take over.
    if view.pg.silent_since.is_some() {
        return Step { action: None, pending: false };
    }
    let step = match view.settings.sync_mode {
        SyncMode::Off => when_off(view, server),
        SyncMode::On { .. } => priority::next_step(view, cluster, server),
        SyncMode::Quorum { .. } => quorum::next_step(view, cluster, server),
    };
    let awaits_checkpointer = in_force::effect(view, server) == Effect::AwaitsCheckpointer;
    match &step.action {
        Some(Action::Chore(Chore::SyncNames(names))) if in_force::is_overridden(view, names) => {
            Step { action: None, pending: false }
        }
        Some(Action::Chore(Chore::SyncNames(names))) if awaits_checkpointer && *names == server.sync_names => {
            Step::act(Chore::WatchCheckpointer)
        }
        None if senders::needs_new_wal(view, server) => Step::act(Chore::WriteWal),
        _ => step,
    }
}

/// A restarted agent cannot recognise a sync key from a backup by its version, but by standbys for which its commits did not
/// wait. They must be removed before it takes the lease over, because the other nodes then trust the key again.
pub fn remove_unawaited_standbys(view: &View, cluster: &Cluster) -> Option<Decision> {
    let (pg, sync) = (&view.pg, cluster.sync());
    let is_stopped_primary = pg.process == Process::Down && !pg.standby_signal;
    let is_wrong = sync.is_leader(&view.me.name) && !quorum::is_covered(&sync, pg.saved_sync_names.as_ref()?);
    (is_stopped_primary && is_wrong && view.settings.sync_mode != SyncMode::Off).then(|| {
        Decision::act("the sync key names standbys that may lack commits: removing them", reset(view, cluster))
    })
}

/// The same for a former primary that has won a leader race. The key may be older than its commits, and the request for the
/// lease would make the other nodes trust it.
pub fn remove_others_before_lease(view: &View, cluster: &Cluster, server: &Server) -> Option<Decision> {
    let is_in_force = view.settings.sync_mode != SyncMode::Off && view.settings.standby_cluster.is_none();
    // Old data can win by votes while the key does not name it. Once it is alone in the key, nobody could be elected.
    let is_old = view.facts.data.old().is_some();
    if !is_in_force || !view.facts.was_found_as_primary || is_old {
        return None;
    }

    let write = remove_standbys(view, cluster)?;
    let mut decision = Decision::wait("no leader, and this former primary may lead: writing the sync key first");
    decision.actions.extend(publish::status_before_promotion(cluster, server.position()).map(Action::Write));
    Some(decision.then(write))
}

/// Synchronous mode is off, and so is the sync key: users can set synchronous_standby_names themselves.
fn when_off(view: &View, server: &Server) -> Step {
    let own = in_force::names_without_standbys(view);
    match server.sync_names != own {
        true => Step::act(Chore::SyncNames(own)),
        false => Step { action: None, pending: false },
    }
}

/// Before a promotion: makes this node the only one in the sync key. Standbys that are already in the key have to be
/// removed, whoever wrote it, because commits will not wait for them at first. (In quorum mode, Patroni keeps the key,
/// and commits wait for nodes that may be down. A key without other nodes is equally safe, and the standbys are added
/// again as soon as they stream. Only if the promotion fails can no other node take over, as in normal synchronous
/// mode.)
pub fn remove_standbys(view: &View, cluster: &Cluster) -> Option<Write> {
    let sync = cluster.sync();
    let alone = sync.is_leader(&view.me.name) && sync.standbys.is_empty();
    match view.settings.sync_mode {
        SyncMode::Off => reset_if_outdated(view, cluster),
        _ if alone => None,
        _ => Some(reset(view, cluster)),
    }
}

/// Makes this node the leader in the sync key, without standbys, unless it already is. Without synchronous mode the key
/// is cleared.
fn reset_if_outdated(view: &View, cluster: &Cluster) -> Option<Write> {
    let sync = cluster.sync();
    let version = cluster.sync.as_ref().map(|sync| sync.version);
    match view.settings.sync_mode {
        SyncMode::Off => sync.is_active().then_some(Write::Sync { sync: Sync::default(), version }),
        // The key was written in quorum mode, so none of its standbys certainly has all commits.
        SyncMode::On { .. } if sync.quorum > 0 => Some(reset(view, cluster)),
        _ if sync.is_leader(&view.me.name) => None,
        _ => Some(reset(view, cluster)),
    }
}

fn reset(view: &View, cluster: &Cluster) -> Write {
    let version = cluster.sync.as_ref().map(|sync| sync.version);
    Write::Sync { sync: Sync::new(&view.me.name, []), version }
}

/// A standby that is about to stop waits until the leader has removed it, but no longer than two loops, because this is
/// only an optimisation.
pub fn waits_to_leave(view: &View, now: Moment) -> Option<Decision> {
    let since = view.facts.leaving_since.filter(|_| self_report::is_leaving(view))?;
    let cluster = view.dcs.cluster.as_ref().filter(|_| view.dcs.reachable)?;
    let sync = cluster.sync();
    let listed = sync.has_standby(&view.me.name) && cluster.leader_name().is_some_and(|leader| sync.is_leader(leader));
    let late = now.since(since) >= view.settings.loop_wait * 2;
    (listed && !late).then(|| {
        let status = "Waiting for primary to release us from synchronous standby";
        Decision::wait(status).recheck(Duration::from_secs(1))
    })
}

#[cfg(test)]
mod safety;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Lsn;
    use crate::decide::testing::*;
    use crate::decide::verdicts::sync::in_force::names_without_standbys;
    use crate::decide::*;

    #[test]
    fn the_key_of_another_leader_is_reset_in_every_mode() {
        let mut view = primary();
        for mode in [SyncMode::On { strict: false }, SyncMode::Quorum { strict: false }] {
            view.settings.sync_mode = mode;
            set_sync(&mut view, Sync::new("pg2", ["pg1".into()]));
            assert_eq!(first(&view), Write::Sync { sync: Sync::new("pg1", []), version: Some(0) }.into());
        }
    }

    /// Commits have waited for nobody, and the setting has just been given the standby.
    fn with_a_new_setting(mode: SyncMode, names: &str) -> View {
        let mut view = primary();
        view.settings.sync_mode = mode;
        set_sync(&mut view, Sync::new("pg1", []));
        view.learn_chore_begins(&Chore::SyncNames(String::new()));
        view.learn_chore_done(&Chore::SyncNames(names.into()), Some(Lsn(POSITION)));
        view.pg.server.as_mut().unwrap().sync_names = names.into();
        view
    }

    #[test]
    fn a_standby_enters_the_key_only_with_the_wal_from_before_the_checkpointer_has_reloaded() {
        let modes = [(SyncMode::On { strict: false }, "pg2"), (SyncMode::Quorum { strict: false }, "ANY 1 (pg2)")];
        for (mode, names) in modes {
            let mut view = with_a_new_setting(mode, names);
            assert_eq!(wanted(&view), [Chore::WatchCheckpointer.into()]);
            view.learn_chore_done(&Chore::WatchCheckpointer, None);
            assert_eq!(wanted(&view), [Chore::WatchCheckpointer.into()]);

            view.learn_chore_done(&Chore::WatchCheckpointer, Some(Lsn(POSITION + 1)));
            assert_eq!(wanted(&view), []);
            view.pg.server.as_mut().unwrap().wal_senders[0].flushed = Lsn(POSITION + 1);
            assert_eq!(first(&view), Write::Sync { sync: Sync::new("pg1", ["pg2".into()]), version: Some(0) }.into());
        }
    }

    #[test]
    fn a_standby_that_is_lost_while_the_checkpointer_is_busy_leaves_the_setting() {
        let mut view = with_a_new_setting(SyncMode::On { strict: false }, "pg2");
        view.pg.server.as_mut().unwrap().wal_senders.clear();
        assert_eq!(first(&view), Chore::SyncNames(String::new()).into());
    }

    #[test]
    fn one_standby_replaces_another_without_the_checkpointer() {
        let mut view = primary();
        set_sync(&mut view, Sync::new("pg1", []));
        view.learn_chore_begins(&Chore::SyncNames("pg2".into()));
        view.learn_chore_done(&Chore::SyncNames("pg2".into()), Some(Lsn(POSITION)));
        assert_eq!(first(&view), Write::Sync { sync: Sync::new("pg1", ["pg2".into()]), version: Some(0) }.into());
    }

    #[test]
    fn in_strict_mode_a_promotion_waits_for_the_checkpointer() {
        let mut view = replica();
        lead_by(&mut view, "pg1");
        set_sync(&mut view, Sync::new("pg1", []));
        view.settings.sync_mode = SyncMode::On { strict: true };
        view.pg.server.as_mut().unwrap().sync_names = names_without_standbys(&view);
        assert_eq!(wanted(&view), [Chore::WatchCheckpointer.into()]);
        view.learn_chore_done(&Chore::WatchCheckpointer, Some(Lsn(POSITION)));
        assert_eq!(wanted(&view), [Job::Promote.into()]);
    }

    #[test]
    fn a_restarted_leader_first_removes_the_standbys_that_it_did_not_wait_for() {
        for (names, removes) in [(Some("pg3"), true), (Some(""), true), (Some("pg2"), false), (None, false)] {
            let mut view = primary();
            view.dcs.cluster.as_mut().unwrap().leader.as_mut().unwrap().session = 99;
            (view.pg.process, view.pg.server) = (Process::Down, None);
            view.pg.saved_sync_names = names.map(str::to_owned);
            let alone = Write::Sync { sync: Sync::new("pg1", []), version: Some(0) };
            let reclaim = Write::reclaim(view.dcs.cluster.as_ref().unwrap());
            assert_eq!(first(&view), if removes { alone } else { reclaim }.into(), "{names:?}");
        }
    }

    #[test]
    fn without_standbys_strict_mode_waits_only_for_members_that_may_be_synchronous() {
        let any_of = |names: &str| format!("ANY 1 (__patroni_strict_sync_replica_placeholder__{names})");
        for mode in [SyncMode::On { strict: true }, SyncMode::Quorum { strict: true }] {
            let mut view = primary();
            view.settings.sync_mode = mode;
            add_member(&mut view, "pg3", "127.0.1.3");
            assert_eq!(names_without_standbys(&view), any_of(",pg2,pg3"));
            // The agent of the last synchronous standby is down, but its PostgreSQL may still stream.
            let members = &mut view.dcs.cluster.as_mut().unwrap().members;
            members.shift_remove("pg2");
            members["pg3"].data.tags.insert("nosync".into(), true.into());
            assert_eq!(names_without_standbys(&view), any_of(",pg2"));
            view.pg.server.as_mut().unwrap().sync_names = "pg3".into();
            assert_eq!(names_without_standbys(&view), any_of(""));
        }
    }

    #[test]
    fn the_status_shows_that_commits_wait_in_strict_mode() {
        let mut view = primary();
        view.settings.sync_mode = SyncMode::On { strict: true };
        assert!(!decide(&view, NOW).status.contains("commits wait"));
        set_sync(&mut view, Sync::new("pg1", []));
        assert!(decide(&view, NOW).status.contains("commits wait"));
    }

    #[test]
    fn the_key_is_written_even_if_no_standby_streams() {
        let mut view = primary();
        view.dcs.cluster.as_mut().unwrap().sync = None;
        view.pg.server.as_mut().unwrap().wal_senders.clear();
        assert_eq!(first(&view), Write::Sync { sync: Sync::new("pg1", []), version: None }.into());
    }

    #[test]
    fn a_standby_leaves_the_key_if_somebody_has_made_commits_independent_of_it() {
        for mode in [SyncMode::On { strict: false }, SyncMode::Quorum { strict: false }] {
            for names in ["", "*", "backup", "backup,pg2", "ANY 1 (pg2,backup)"] {
                let mut view = primary();
                view.settings.sync_mode = mode;
                view.pg.server.as_mut().unwrap().sync_names = names.into();
                let reset = Write::Sync { sync: Sync::new("pg1", []), version: Some(0) };
                assert_eq!(first(&view), reset.into(), "{names}");
            }
        }
    }

    #[test]
    fn a_setting_that_another_file_overrides_is_written_once_and_does_not_prevent_a_promotion() {
        let mut candidate = replica();
        lead_by(&mut candidate, "pg1");
        for (mut view, then) in [(primary(), vec![]), (candidate, vec![Action::from(Job::Promote)])] {
            view.settings.sync_mode = SyncMode::Off;
            set_sync(&mut view, Sync::default());
            let server = Server { sync_names: "theirs".into(), ..view.pg.server.clone().unwrap() };
            view.learn_server(server.clone(), NOW);
            let chore = Chore::SyncNames(String::new());
            assert_eq!(wanted(&view), [chore.clone().into()]);
            view.learn_chore_done(&chore, None);
            view.learn_server(server.clone(), NOW);
            assert_eq!(wanted(&view), then);
            let mut restarted = view.clone();
            restarted.learn_down();
            restarted.learn_postmaster_started();
            restarted.learn_server(server.clone(), NOW);
            assert_eq!(wanted(&restarted), [chore.clone().into()]);
            view.learn_server(Server { sync_names: "changed".into(), ..server }, NOW);
            assert_eq!(wanted(&view), [chore.into()]);
        }
    }

    #[test]
    fn without_synchronous_mode_the_parameter_is_the_users() {
        let mut view = primary();
        view.settings.sync_mode = SyncMode::Off;
        set_sync(&mut view, Sync::default());
        view.settings.parameters.insert("synchronous_standby_names".into(), "*".into());
        assert_eq!(wanted(&view), [Chore::SyncNames("*".into()).into()]);
    }

    #[test]
    fn a_key_with_a_quorum_is_reset_in_normal_synchronous_mode() {
        let mut view = primary();
        let sync = Sync { quorum: 1, ..Sync::new("pg1", ["pg2".into(), "pg3".into()]) };
        set_sync(&mut view, sync);
        assert_eq!(first(&view), Write::Sync { sync: Sync::new("pg1", []), version: Some(0) }.into());
    }

    #[test]
    fn when_synchronous_mode_is_disabled_the_key_is_cleared_before_the_setting() {
        let mut view = primary();
        view.settings.sync_mode = SyncMode::Off;
        assert_eq!(wanted(&view), [Write::Sync { sync: Sync::default(), version: Some(0) }.into()]);
        set_sync(&mut view, Sync::default());
        assert_eq!(first(&view), Chore::SyncNames(String::new()).into());
    }

    #[test]
    fn a_synchronous_standby_is_released_before_it_stops() {
        let mut view = replica();
        (view.stopping, view.facts.leaving_since) = (true, Some(NOW));
        let decision = decide(&view, NOW);
        assert!(decision.status.contains("Waiting for primary to release us"), "{}", decision.status);
        let [Action::Write(Write::Member(data))] = decision.actions.as_slice() else { panic!("{decision:?}") };
        assert_eq!(data.sync_priority(), 0);
        let stop: Action = Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into();
        // It was removed, or two loops have passed, or there is no leader.
        let mut released = view.clone();
        set_sync(&mut released, Sync::new("pg2", []));
        assert_eq!(first(&released), stop);
        assert_eq!(decide(&view, NOW + Duration::from_secs(20)).actions[0], stop);
        view.dcs.cluster.as_mut().unwrap().leader = None;
        assert_eq!(first(&view), stop);
    }
}
