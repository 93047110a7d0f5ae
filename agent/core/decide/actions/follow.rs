//! Another node is the leader, and our PostgreSQL is running: follow it.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::decide::actions::decision::{Chore, Decision, Job, Write};
use crate::decide::actions::{recover, slot_upkeep};
use crate::decide::verdicts::rewind::Need;
use crate::decide::verdicts::{old_data, rewind, upstream};
use crate::decide::view::{Server, StopMode, Upstream, View};

/// How often a standby that is not streaming yet is checked.
const NOT_STREAMING: Duration = Duration::from_millis(250);
/// For this long after a change of the leader, a standby is woken to connect to it immediately.
const NEWS: Duration = Duration::from_secs(5);

pub fn other_leader(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Decision {
    let name = cluster.leader_name().unwrap_or_default();
    if !server.in_recovery {
        let status = format!("{name} holds the lease: demoting immediately");
        return Decision::act(status, Job::Stop { mode: StopMode::Immediate });
    }
    let Some(leader) = view.leader_upstream(cluster) else {
        return Decision::wait(format!(
            "no action. I am ({}), a secondary; {name}'s member key is missing",
            view.me.name
        ));
    };
    let from = upstream::source(view, cluster, leader.clone());
    let timeline_source = upstream::timeline_source(view, cluster);
    let diverged = timeline_source
        .and_then(|timeline_source| stop_if_diverged(view, cluster, server, (&timeline_source, from.as_ref()), now));
    if let Some(decision) = diverged {
        return decision;
    }
    stream_from(view, cluster, server, leader, now)
}

/// In pause mode a standby follows too, but is not stopped for pg_rewind.
pub fn other_leader_in_pause(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Decision {
    match view.leader_upstream(cluster) {
        Some(leader) => stream_from(view, cluster, server, leader, now),
        None => Decision::wait("paused"),
    }
}

fn stream_from(view: &View, cluster: &Cluster, server: &Server, leader: Upstream, now: Moment) -> Decision {
    let name = cluster.leader_name().unwrap_or_default();
    let source = upstream::source(view, cluster, leader);
    if server.upstream != source || upstream::uses_wrong_slot(view, server, source.as_ref()) {
        let from = source.as_ref().map_or("no upstream".into(), |source| format!("{}:{}", source.host, source.port));
        return Decision::act(format!("following {from} (leader {name})"), Chore::Follow(source))
            .recheck(NOT_STREAMING);
    }
    let status = format!("no action. I am ({}), a secondary, and following a leader ({name})", view.me.name);
    let mut decision = Decision::wait(status);
    decision.actions.extend(slot_upkeep::chores(view, cluster, server));
    if must_resume_replay(view, server) {
        decision.actions.push(Chore::ResumeReplay.into());
    }
    if server.is_streaming() || source.is_none() {
        return decision;
    }
    let ready = cluster.leader_member().is_some_and(|leader| leader.data.is_running());
    if let Some(startup) = server.startup.filter(|_| ready && now.since(view.facts.leader_changed) < NEWS) {
        decision.actions.push(Chore::RetryStreaming { startup }.into());
    }
    decision.recheck(NOT_STREAMING)
}

/// Whether the replay of a standby is paused because `max_connections` or a similar setting is lower than on its
/// primary (since PostgreSQL 14). Resuming the replay shuts PostgreSQL down, and it is then started with a sufficient
/// value. This pause cannot be distinguished from one that a user has requested; Patroni resumes both, except in pause
/// mode.
pub fn must_resume_replay(view: &View, server: &Server) -> bool {
    server.in_recovery && server.replay_paused && server.version >= 140_000 && !view.settings.pause
}

/// A running standby that has diverged from the leader's timeline cannot stream. It must be stopped for pg_rewind or a
/// new copy.
fn stop_if_diverged(
    view: &View,
    cluster: &Cluster,
    server: &Server,
    (leader, source): (&Upstream, Option<&Upstream>),
    now: Moment,
) -> Option<Decision> {
    if old_data::has_forked(view) && rewind::can_be_repaired(view) {
        let status = "the data is old, and has WAL of its own: stopping it for a new copy";
        return Some(Decision::act(status, Job::Stop { mode: StopMode::Fast { checkpoint: false } }));
    }

    // Streaming would overwrite the only records that can show such a fork.
    let known = rewind::known_timeline(view, cluster, leader);
    let is_uncompared = view.facts.data.old().is_some() && known.is_none() && server.upstream.as_ref() != source;
    if is_uncompared && rewind::can_be_repaired(view) {
        return Some(recover::ask_leader(view, leader.clone(), now));
    }

    let data = &cluster.leader_member()?.data;
    let theirs = data.timeline?;
    let streams = server.is_streaming() && server.upstream.as_ref() == source;
    if streams
        || (theirs == server.timeline && !rewind::may_differ(view, server, data, known, source))
        || !rewind::can_be_repaired(view)
    {
        return None;
    }
    let Some(known) = known else {
        let follows_first = rewind::does_without_timeline(view) && server.upstream.as_ref() != source;
        return (!follows_first).then(|| recover::ask_leader(view, leader.clone(), now));
    };
    // If the stopped server showed nothing to repair, another stop would not either.
    if known.shared && rewind::divergence(view).is_none_or(|found| view.facts.stopped_for == Some(found)) {
        return None;
    }
    let status = "this standby has diverged from the leader's timeline: stopping it for pg_rewind or a new copy";
    Some(Decision::act(status, Job::Stop { mode: StopMode::Fast { checkpoint: false } }))
}

/// PostgreSQL is running but has not answered yet. This happens if a standby lacks WAL to become consistent. That WAL
/// may never arrive if its upstream is not the node that it should follow (any more).
pub fn silent(view: &View, cluster: &Cluster, now: Moment) -> Decision {
    let wait = Decision::wait("PostgreSQL does not answer yet").recheck(Duration::from_millis(100));
    if view.pg.is_primary() {
        // Clients may be using all of its connections. While the promises last, no other node can have led.
        if cluster.leader.is_none() && now < view.dcs.failsafe_until {
            let status = "no leader: acquiring the lease, because this primary has led in failsafe mode";
            return Decision::act(status, Write::acquire(cluster));
        }
        // Only its timeline could show that it was not replaced during the pause.
        if cluster.leader.is_none() && view.facts.paused.is_some_and(|last| now.since(last) < view.settings.ttl) {
            let status = "the pause has ended, and this primary has no lease and does not answer: demoting";
            return Decision::act(status, Job::Stop { mode: StopMode::Fast { checkpoint: false } });
        }
        return wait;
    }
    if let (Some(leader), Some(configured)) = (view.leader_upstream(cluster), &view.facts.standby_of)
        && *configured != upstream::source(view, cluster, leader)
    {
        let stop = Job::Stop { mode: StopMode::Fast { checkpoint: false } };
        return Decision::act("PostgreSQL does not answer and waits for WAL from the wrong node: stopping it", stop);
    }
    if rewind::waits_for_former_timeline(view) {
        let status =
            "PostgreSQL does not answer, and its upstream leads on a new timeline: stopping it to compare them";
        return Decision::act(status, Job::Stop { mode: StopMode::Fast { checkpoint: false } });
    }
    stop_adopted_if_diverged(view, cluster, now).unwrap_or(wait)
}

/// A standby that was already running and refuses connections is judged by its control file.
fn stop_adopted_if_diverged(view: &View, cluster: &Cluster, now: Moment) -> Option<Decision> {
    let is_due = view.pg.recovering_since.is_some() && cluster.leader.is_some() && rewind::can_be_repaired(view);
    let control = view.facts.adopted.as_ref().filter(|_| is_due)?;
    let leader = upstream::timeline_source(view, cluster)?;
    let Some(known) = rewind::known_timeline(view, cluster, &leader) else {
        return Some(recover::ask_leader(view, leader, now));
    };
    let status = "PostgreSQL does not answer and has diverged from the leader's timeline: stopping it";
    let stop = Job::Stop { mode: StopMode::Fast { checkpoint: false } };
    (!known.shared || rewind::needed(control, known) != Need::No).then(|| Decision::act(status, stop))
}

#[cfg(test)]
mod tests {
    use crate::cluster::{History, Lsn};
    use crate::decide::testing::*;
    use crate::decide::verdicts::rewind;
    use crate::decide::*;

    fn follow(host: &str) -> Action {
        Chore::Follow(Some(Upstream { host: host.into(), port: 5432.into() })).into()
    }

    fn server(view: &mut View) -> &mut Server {
        view.pg.server.as_mut().unwrap()
    }

    #[test]
    fn a_replica_of_the_leader_has_nothing_to_do() {
        let view = replica();
        assert_eq!(wanted(&view), []);
        assert!(decide(&view, NOW).status.contains("following a leader (pg2)"));
    }

    #[test]
    fn the_upstream_is_changed_for_a_new_leader_or_a_wrong_slot() {
        let mut view = replica();
        server(&mut view).upstream = None;
        assert_eq!(first(&view), follow("127.0.1.2"));
        let mut view = replica();
        server(&mut view).upstream_slot = String::new();
        assert_eq!(first(&view), follow("127.0.1.2"));
        view.settings.use_slots = false;
        server(&mut view).slots.clear();
        assert_eq!(wanted(&view), []);
    }

    #[test]
    fn a_standby_reconnects_immediately_only_shortly_after_a_change_of_the_leader() {
        let mut view = replica();
        server(&mut view).wal_receiver = None;
        server(&mut view).startup = Some(42);
        assert_eq!(wanted(&view), []);
        view.facts.leader_changed = NOW;
        assert_eq!(wanted(&view), [Chore::RetryStreaming { startup: 42 }.into()]);
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.state = "starting".into();
        assert_eq!(wanted(&view), []);
    }

    #[test]
    fn a_paused_replay_is_resumed_except_in_pause_mode() {
        let mut view = replica();
        server(&mut view).replay_paused = true;
        server(&mut view).version = 130_000;
        assert_eq!(wanted(&view), []);
        server(&mut view).version = 150_000;
        assert_eq!(wanted(&view), [Chore::ResumeReplay.into()]);
        view.settings.pause = true;
        assert_eq!(wanted(&view), []);
    }

    #[test]
    fn the_member_in_replicatefrom_is_the_upstream_while_it_is_running() {
        let mut view = replica();
        add_member(&mut view, "pg3", "127.0.1.3");
        view.me.tags.insert("replicatefrom".into(), "pg3".into());
        assert_eq!(first(&view), follow("127.0.1.3"));
        view.dcs.cluster.as_mut().unwrap().members["pg3"].data.state = "stopped".into();
        assert_eq!(wanted(&view), []);
    }

    /// The timeline of pg2, the leader: number 2.
    fn timeline(history: &str, shared: bool) -> LeaderTimeline {
        let history = History::parse(history.as_bytes());
        let upstream = Upstream { host: "127.0.1.2".into(), port: 5432.into() };
        LeaderTimeline {
            upstream,
            created: 1,
            timeline: 2,
            history,
            can_be_source: true,
            shared,
            has_other_record: false,
        }
    }

    #[test]
    fn a_loop_of_replicatefrom_tags_is_broken_by_following_the_leader() {
        let mut view = replica();
        let replicate = |view: &mut View, name: &str, from: &str| {
            view.dcs.cluster.as_mut().unwrap().members[name].data.tags.insert("replicatefrom".into(), from.into());
        };
        for (name, host) in [("pg3", "127.0.1.3"), ("pg4", "127.0.1.4")] {
            add_member(&mut view, name, host);
        }
        view.me.tags.insert("replicatefrom".into(), "pg3".into());
        replicate(&mut view, "pg1", "pg3");
        replicate(&mut view, "pg3", "pg4");
        assert_eq!(first(&view), follow("127.0.1.3"));
        replicate(&mut view, "pg4", "pg1");
        assert_eq!(wanted(&view), []);
        // A loop above this node is resolved by its own members.
        replicate(&mut view, "pg4", "pg3");
        assert_eq!(first(&view), follow("127.0.1.3"));
        // The tag of the leader itself is ignored.
        replicate(&mut view, "pg3", "pg2");
        replicate(&mut view, "pg2", "pg1");
        assert_eq!(first(&view), follow("127.0.1.3"));
        view.me.tags.insert("replicatefrom".into(), "pg1".into());
        assert_eq!(wanted(&view), []);
    }

    #[test]
    fn with_nostream_a_standby_has_no_upstream_and_no_slot() {
        let mut view = replica();
        view.me.tags.insert("nostream".into(), true.into());
        assert_eq!(first(&view), Chore::Follow(None).into());
        server(&mut view).upstream = None;
        server(&mut view).upstream_slot = String::new();
        server(&mut view).wal_receiver = None;
        (server(&mut view).startup, view.facts.leader_changed) = (Some(42), NOW);
        assert_eq!(wanted(&view), []);
    }

    #[test]
    fn a_leader_with_the_same_timeline_number_is_asked_for_its_history_before_it_is_followed() {
        let mut view = replica();
        view.pg.can_rewind = true;
        let theirs = &mut view.dcs.cluster.as_mut().unwrap().members["pg2"].data;
        (theirs.timeline, theirs.role) = (Some(2), "primary".into());
        let ours = server(&mut view);
        (ours.timeline, ours.upstream, ours.wal_receiver) = (2, None, None);
        assert!(matches!(first(&view), Action::ReadLeaderTimeline(_)));
        // It has not been promoted yet, so its WAL may come from the other node.
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.role = "replica".into();
        assert!(matches!(first(&view), Action::ReadLeaderTimeline(_)));
        server(&mut view).upstream = Some(Upstream { host: "127.0.1.3".into(), port: 5432.into() });
        assert!(matches!(first(&view), Action::ReadLeaderTimeline(_)));
        // The upstream only has the same name, or seems to stream from a node that no longer exists.
        server(&mut view).upstream = Some(Upstream { host: "127.0.1.2".into(), port: 5432.into() });
        assert!(matches!(first(&view), Action::ReadLeaderTimeline(_)));
        server(&mut view).upstream = Some(Upstream { host: "127.0.1.3".into(), port: 5432.into() });
        server(&mut view).wal_receiver = Some(WalReceiver { status: "streaming".into(), ..Default::default() });
        assert!(matches!(first(&view), Action::ReadLeaderTimeline(_)));
        server(&mut view).wal_receiver = None;
        view.facts.leader_timeline = Some(timeline("[[1,1,\"\"]]", true));
        assert_eq!(first(&view), follow("127.0.1.2"));
        view.facts.leader_timeline = Some(timeline("[[1,1,\"\"]]", false));
        assert!(matches!(first(&view), Action::Run(Job::Stop { .. })));
    }

    #[test]
    fn the_timelines_are_compared_again_if_ours_has_changed_since() {
        let mut view = replica();
        view.pg.can_rewind = true;
        server(&mut view).wal_receiver = None;
        view.facts.leader_timeline = Some(timeline("[[1,1,\"\"]]", true));
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.timeline = Some(2);
        let switched = Server { timeline: 2, ..server(&mut view).clone() };
        view.learn_server(switched, NOW);
        assert!(matches!(first(&view), Action::ReadLeaderTimeline(_)));
    }

    #[test]
    fn the_history_is_read_again_when_the_same_leader_begins_another_timeline() {
        let mut view = replica();
        view.pg.can_rewind = true;
        (server(&mut view).timeline, server(&mut view).wal_receiver) = (2, None);
        view.facts.leader_timeline = Some(timeline("[[1,1,\"\"]]", true));
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.timeline = Some(2);
        assert_eq!(wanted(&view), []);
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.timeline = Some(3);
        assert!(matches!(first(&view), Action::ReadLeaderTimeline(_)));
    }

    #[test]
    fn a_replica_of_a_standby_cluster_follows_a_new_leader_while_the_remote_primary_is_silent() {
        let mut view = replica();
        let dynamic = serde_json::json!({"standby_cluster": {"host": "remote"}});
        let config = crate::config::read("f", include_str!("../../../tests/data/postgres0.yml"), []).unwrap().0;
        view.settings.standby_cluster =
            crate::config::Settings::new(&config, dynamic.as_object().unwrap()).standby_cluster;
        view.pg.can_rewind = true;
        (server(&mut view).upstream, server(&mut view).wal_receiver) = (None, None);
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.timeline = Some(2);
        assert!(matches!(first(&view), Action::ReadLeaderTimeline(_)));
        view.facts.leader_unanswered = 2;
        assert_eq!(first(&view), follow("127.0.1.2"));
    }

    #[test]
    fn a_standby_that_waits_for_wal_from_the_wrong_node_is_stopped() {
        let mut view = replica();
        view.pg.server = None;
        assert_eq!(wanted(&view), []);
        view.facts.standby_of = Some(Some(Upstream { host: "127.0.1.2".into(), port: 5432.into() }));
        assert_eq!(wanted(&view), []);
        view.facts.standby_of = Some(None);
        assert_eq!(first(&view), Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into());
        view.dcs.cluster.as_mut().unwrap().leader = None;
        assert_eq!(wanted(&view), []);
    }

    #[test]
    fn a_diverged_standby_is_stopped_for_pg_rewind_or_a_new_copy() {
        let mut view = replica();
        server(&mut view).wal_receiver = None;
        view.pg.can_rewind = true;
        let cluster = view.dcs.cluster.as_mut().unwrap();
        cluster.members["pg2"].data.timeline = Some(2);
        let leader = Upstream { host: "127.0.1.2".into(), port: 5432.into() };
        assert_eq!(first(&view), Action::ReadLeaderTimeline(leader.clone()));
        let row = format!(r#"[[1,{},"x"]]"#, POSITION - 1);
        view.facts.leader_timeline = Some(timeline(&row, true));
        let stop = Action::from(Job::Stop { mode: StopMode::Fast { checkpoint: false } });
        assert_eq!(first(&view), stop);
        // Without pg_rewind, a new copy is still possible if that is allowed.
        view.settings.use_pg_rewind = false;
        assert_eq!(wanted(&view), []);
        view.settings.replace_if_diverged = true;
        assert_eq!(first(&view), stop);
        // The same comparison stops it again only after a stop that was not clean, or a pg_rewind that has had no effect.
        for (state, is_stopped_again) in
            [(ControlState::InArchiveRecovery, true), (ControlState::ShutDownInRecovery, false)]
        {
            view.facts.stopped_for = rewind::divergence(&view);
            view.pg.control = Some(Control { state, ..Control::default() });
            let start = Job::Start(StartAs::Standby(Some(leader.clone())));
            view.learn_job_begins(&start, NOW);
            view.learn_job_succeeded(&start, NOW);
            assert_eq!(wanted(&view).contains(&stop), is_stopped_again);
        }
        view.learn_job_succeeded(&Job::Rewind { name: "pg2".into(), from: leader }, NOW);
        assert_eq!(first(&view), stop);
        server(&mut view).received = Lsn(POSITION - 1);
        server(&mut view).replayed = Lsn(POSITION - 1);
        assert_eq!(wanted(&view), []);
    }

    #[test]
    fn a_silent_primary_without_the_lease_is_stopped_after_a_pause() {
        let mut view = primary();
        (view.pg.server, view.dcs.cluster.as_mut().unwrap().leader) = (None, None);
        assert_eq!(wanted(&view), []);
        view.facts.paused = Some(NOW);
        assert!(matches!(first(&view), Action::Run(Job::Stop { .. })));
    }

    #[test]
    fn an_inconsistent_standby_is_stopped_once_when_its_upstream_is_promoted_again() {
        let mut view = replica();
        (view.pg.server, view.pg.recovering_since) = (None, Some(NOW));
        let upstream = view.leader_upstream(view.dcs.cluster.as_ref().unwrap()).unwrap();
        view.facts.leader_timeline = Some(crate::decide::LeaderTimeline {
            upstream,
            created: -1,
            timeline: 8,
            history: Default::default(),
            can_be_source: true,
            shared: true,
            has_other_record: false,
        });
        assert_eq!(wanted(&view), []);
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.timeline = Some(9);
        let stop = Job::Stop { mode: StopMode::Fast { checkpoint: false } };
        assert_eq!(first(&view), stop.clone().into());
        view.learn_job_begins(&stop, NOW);
        assert!(!rewind::waits_for_former_timeline(&view));
    }
}
