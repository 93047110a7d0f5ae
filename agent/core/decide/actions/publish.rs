//! What this node publishes about itself and, as the leader, about the cluster.

use crate::clock::Moment;
use crate::cluster::{Cluster, IdleWal, Initialize, Lsn, MemberData, Status};
use crate::decide::actions::decision::{Action, Decision, Write};
use crate::decide::verdicts::{identity, self_report, slots};
use crate::decide::view::{ControlState, JobKind, Server, View};

/// Adds the writes of the member key and the status key that are due.
pub fn add(view: &View, now: Moment, decision: &mut Decision) {
    if identity::must_not_publish(view) {
        return;
    }
    let ends = decision.actions.iter().any(|action| matches!(action, Action::Exit { .. }));
    let Some(cluster) = view.dcs.cluster.as_ref().filter(|_| view.dcs.reachable && !ends) else { return };
    if decision.actions.iter().any(|action| matches!(action, Action::Write(Write::Member(_)))) {
        // A decision is repeated while its other writes must wait, and each write of this key would cause the next one.
        let is_repeated = view.facts.failed_writes.holds_any_back(now);
        decision.actions.retain(|action| match action {
            Action::Write(Write::Member(data)) if is_repeated => member_needs_write(view, cluster, data, now),
            _ => true,
        });
        return;
    }
    if !decision.actions.iter().any(|action| matches!(action, Action::Write(Write::Status { .. }))) {
        let write = status(view, cluster, now).or_else(|| status_without_position(view, cluster));
        decision.actions.extend(write.map(Action::Write));
    }
    let mut data = self_report::member(view);
    // Jobs that may take hours are published when they begin, not in the next loop.
    let begins = decision.actions.iter().find_map(|action| match action {
        Action::Run(job) => Some(job.kind()).filter(|kind| matches!(kind, JobKind::Bootstrap | JobKind::Clone)),
        _ => None,
    });
    if begins.is_some() {
        data.state = self_report::state_during(view, begins).as_str().into();
    }
    if member_needs_write(view, cluster, &data, now) {
        decision.actions.push(Write::Member(Box::new(data)).into());
    }
    decision.recheck = decision.recheck.min(view.settings.loop_wait);
}

/// Changes are written immediately, except for WAL positions, which are written every loop_wait, because each write
/// wakes all agents of the cluster.
pub fn member_needs_write(view: &View, cluster: &Cluster, data: &MemberData, now: Moment) -> bool {
    let Some(member) = cluster.members.get(&view.me.name).filter(|m| Some(m.session) == view.dcs.session) else {
        return true;
    };
    if member.data == *data {
        return false;
    }
    let without_positions = |data: &MemberData| {
        let present = data.xlog_location.is_some();
        let data = MemberData { xlog_location: None, replay_lsn: None, receive_lsn: None, ..data.clone() };
        (present, data)
    };
    without_positions(&member.data) != without_positions(data) || is_due(view, view.facts.member_written, now)
}

fn is_due(view: &View, written: Moment, now: Moment) -> bool {
    now.since(written) >= view.settings.loop_wait
}

/// The contents of the status key.
fn status(view: &View, cluster: &Cluster, now: Moment) -> Option<Write> {
    let leads = cluster.leader.as_ref().is_some_and(|leader| view.is_mine(leader));
    let standby = view.settings.standby_cluster.is_some();
    let server = view.pg.server.as_ref().filter(|server| leads && server.in_recovery == standby)?;
    let use_slots = view.settings.use_slots;
    let status = Status {
        optime: server.position(),
        slots: Some(slots::published(view, cluster, server)).filter(|slots| use_slots && !slots.is_empty()),
        retain_slots: Some(slots::retained(view, cluster, now)).filter(|names| use_slots && !names.is_empty()),
        current_site: view.me.site.clone(),
        idle_wal: idle_wal_that_standbys_lack(view, cluster, server),
        shut_down: false,
    };
    let version = cluster.status.as_ref().map(|status| status.version);
    let old = cluster.status.as_ref().map(|status| &status.value);
    let names = |status: &Status| {
        let mut names: Vec<_> = status.slots.iter().flatten().map(|(name, _)| name.clone()).collect();
        names.sort();
        (names, status.retain_slots.clone())
    };
    let has_news =
        |old: &Status| old.shut_down || old.current_site != status.current_site || names(old) != names(&status);
    let is_urgent = !cluster.has_optime() || old.is_some_and(has_news);
    let needed = old != Some(&status) && (is_urgent || is_due(view, view.facts.status_written, now));
    needed.then_some(Write::Status { status, version })
}

/// While the status key is missing, all nodes take the end of a lease for a restore of the store, and wait for `ttl`. A standby
/// that holds the lease may have to release it, so it creates the key. Its own position would hide how much a node may lack.
fn status_without_position(view: &View, cluster: &Cluster) -> Option<Write> {
    let awaits_promotion = view.leads() && view.pg.server.as_ref().is_some_and(|server| server.in_recovery);
    // What the store has lost is written back instead.
    let is_missing = cluster.status.is_none() && cluster.config.is_some() && view.facts.loss.status.is_none();
    (awaits_promotion && is_missing).then(|| Write::Status { status: Status::default(), version: None })
}

/// While all standbys are known to be beyond the padding, the key is exactly like Patroni's.
fn idle_wal_that_standbys_lack(view: &View, cluster: &Cluster, server: &Server) -> Option<IdleWal> {
    let mut positions: Vec<Lsn> = server.wal_senders.iter().map(|sender| sender.flushed).collect();
    for slot in server.slots.iter().filter(|slot| !slot.logical && !slot.active) {
        positions.push(slot.position);
    }
    for member in cluster.members.values().filter(|member| member.name != view.me.name) {
        if !server.wal_senders.iter().any(|sender| sender.is_named(&member.name)) {
            positions.extend(member.data.xlog_location);
        }
    }

    let slowest = positions.into_iter().filter(|position| *position > Lsn(0)).min().unwrap_or_default();
    server.idle_wal.filter(|idle| idle.end > slowest)
}

/// The final status of a leader that has stopped cleanly, which includes its shutdown checkpoint.
pub fn final_status(view: &View, cluster: &Cluster) -> Option<Write> {
    let control = view.pg.control.as_ref().filter(|control| control.state == ControlState::ShutDown)?;
    let old = cluster.status.as_ref();
    let status = Status {
        optime: control.checkpoint,
        idle_wal: control.idle_wal,
        shut_down: true,
        ..old.map(|old| old.value.clone()).unwrap_or_default()
    };
    let version = old.map(|old| old.version);
    (old.map(|old| &old.value) != Some(&status)).then_some(Write::Status { status, version })
}

/// Users can choose a standby that lags behind as the new leader. Before it is promoted, it writes the WAL position
/// from which the cluster continues. Otherwise, if it failed before its first regular status, maximum_lag_on_failover
/// could prevent it and possibly all nodes from becoming the leader again. This precedes the sync key that excludes the others.
pub fn status_before_promotion(cluster: &Cluster, position: Lsn) -> Option<Write> {
    let old = cluster.status.as_ref().filter(|status| status.value.optime > position)?;
    let status = Status { optime: position, idle_wal: None, shut_down: false, ..old.value.clone() };
    Some(Write::Status { status, version: Some(old.version) })
}

pub fn missing_keys(view: &View, cluster: &Cluster) -> Vec<Write> {
    let mut writes = Vec::new();
    let initialize = cluster.initialize.as_ref();
    if initialize.and_then(Initialize::system_identifier).is_none() {
        let version = initialize.map(|initialize| initialize.version);
        let ours = view.pg.data.system_identifier();
        writes.extend(ours.map(|system_identifier| Write::SetInitialize { system_identifier, version }));
    }
    writes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Lsn;
    use crate::decide::testing::*;
    use crate::decide::*;
    use std::time::Duration;

    #[test]
    fn padding_is_published_until_every_standby_is_beyond_it() {
        let mut view = primary();
        let server = view.pg.server.as_mut().unwrap();
        let padding = Some(IdleWal { start: Lsn(POSITION), last_commit: Lsn(POSITION), end: Lsn(POSITION + 9000) });
        server.idle_wal = padding;
        let published = |view: &View| {
            idle_wal_that_standbys_lack(view, view.dcs.cluster.as_ref().unwrap(), view.pg.server.as_ref().unwrap())
        };
        assert_eq!(published(&view), padding);

        view.pg.server.as_mut().unwrap().wal_senders[0].flushed = Lsn(POSITION + 9000);
        assert_eq!(published(&view), None);

        let of_absent_member = Slot { name: "pg3".into(), position: Lsn(POSITION), ..Slot::default() };
        view.pg.server.as_mut().unwrap().slots.push(of_absent_member);
        assert_eq!(published(&view), padding);
    }

    #[test]
    fn payloads_equal_the_captured_ones() {
        let mut view = primary();
        view.pg.server.as_mut().unwrap().written = Lsn(50331840);
        let golden =
            include_str!("../../../tests/golden/members.txt").replace("4.1.5", crate::cluster::PATRONI_VERSION);
        let golden: Vec<_> = golden.lines().collect();
        let json = member(&view).to_json();
        assert!(golden.contains(&json.as_str()), "{json}");
        let mut view = replica();
        (view.me.conn_url, view.me.api_url) =
            ("postgres://127.0.1.2:5432/postgres".into(), "http://127.0.1.2:8008/patroni".into());
        let server = view.pg.server.as_mut().unwrap();
        (server.received, server.replayed) = (Lsn(50331840), Lsn(50331840));
        let json = member(&view).to_json();
        assert!(golden.contains(&json.as_str()), "{json}");
        (view.pg.process, view.pg.server, view.pg.role) = (Process::Down, None, Role::Demoted);
        let json = member(&view).to_json().replace("127.0.1.2", "127.0.1.1");
        assert!(golden.contains(&json.as_str()), "{json}");
    }

    #[test]
    fn the_status_equals_the_captured_one() {
        let mut view = primary();
        view.dcs.cluster.as_mut().unwrap().status = None;
        let server = view.pg.server.as_mut().unwrap();
        (server.written, server.slots[0].position) = (Lsn(50331840), Lsn(50331840));
        let Some(Write::Status { status, version: None }) = status(&view, &view.dcs.cluster.clone().unwrap(), NOW)
        else {
            panic!("no status");
        };
        let golden = r#"{"optime":50331840,"slots":{"pg2":50331840,"pg1":50331840},"retain_slots":["pg1","pg2"]}"#;
        assert_eq!(status.to_json(), golden);
    }

    #[test]
    fn the_first_position_is_published_at_once() {
        let mut view = primary();
        (view.settings.use_slots, view.facts.status_written) = (false, NOW);
        set_optime(&mut view, 0);
        assert!(status(&view, view.dcs.cluster.as_ref().unwrap(), NOW).is_some());
    }

    #[test]
    fn wal_positions_are_written_every_loop_wait_and_other_changes_immediately() {
        let mut view = primary();
        view.facts.member_written = NOW;
        let writes = |view: &View, after: u64| {
            let cluster = view.dcs.cluster.clone().unwrap();
            member_needs_write(view, &cluster, &member(view), NOW + Duration::from_secs(after))
        };
        view.pg.server.as_mut().unwrap().written = Lsn(POSITION + 1);
        assert!(!writes(&view, 9) && writes(&view, 10));
        view.settings.pause = true;
        assert!(writes(&view, 0));
        let mut view = primary();
        view.dcs.cluster.as_mut().unwrap().members["pg1"].session = 99;
        assert!(writes(&view, 0));
    }

    #[test]
    fn keys_whose_contents_have_not_changed_are_not_written() {
        let mut view = primary();
        (view.facts.member_written, view.facts.status_written) = (Moment(0), Moment(0));
        assert_eq!(decide(&view, NOW).actions, []);
        view.pg.server.as_mut().unwrap().written = Lsn(POSITION + 1);
        let actions = decide(&view, NOW).actions;
        assert!(matches!(actions[..], [Action::Write(Write::Status { .. }), Action::Write(Write::Member(_))]));
    }

    #[test]
    fn the_history_key_has_at_most_the_configured_number_of_timelines() {
        let mut view = primary();
        view.settings.max_timelines_history = 2;
        let file = crate::cluster::History::parse(br#"[[1,5,"a"],[2,6,"b"],[3,7,"c"]]"#);
        view.pg.server.as_mut().unwrap().history = Some(file);
        let Action::Write(Write::History { history, .. }) = first(&view) else { panic!("no history") };
        assert_eq!(history.0.iter().map(|line| line.timeline).collect::<Vec<_>>(), [2, 3]);
    }

    #[test]
    fn a_leader_reports_that_pg_rewind_cannot_use_it_yet() {
        let mut view = primary();
        view.pg.server.as_mut().unwrap().checkpointed = false;
        assert_eq!(member(&view).checkpoint_after_promote, Some(false));
        view.dcs.session = Some(77);
        assert_eq!(member(&view).checkpoint_after_promote, Some(false), "also with a former session's lease");
        let mut view = replica();
        lead_by(&mut view, "pg1");
        assert_eq!(member(&view).checkpoint_after_promote, Some(false));
    }

    #[test]
    fn the_state_is_published_when_a_copy_or_a_bootstrap_begins() {
        let state = |view: &View| {
            let mut written = decide(view, NOW).actions.into_iter().filter_map(|action| match action {
                Action::Write(Write::Member(data)) => Some(data.state),
                _ => None,
            });
            written.next()
        };
        let mut view = replica();
        (view.pg, view.me.may_bootstrap) = (Pg::default(), true);
        assert_eq!(state(&view).as_deref(), Some("creating replica"));
        let cluster = view.dcs.cluster.as_mut().unwrap();
        (cluster.leader, view.facts.initialize_created) = (None, Some(7));
        cluster.initialize = Some(crate::cluster::Initialize { value: String::new(), created: 7, version: 0 });
        assert_eq!(state(&view).as_deref(), Some("initializing new cluster"));
    }
}
