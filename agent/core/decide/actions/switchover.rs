//! The failover key on the leader: hands over, or clears the key and logs the reason.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Failover, Member};
use crate::decide::actions::decision::{Action, Decision, Job, Write};
use crate::decide::actions::{handover, sync};
use crate::decide::verdicts::failover::{ANSWERS_VALID, Due};
use crate::decide::verdicts::{failover, forecast, members};
use crate::decide::view::{Preparation, Server, StopMode, View};

/// How long a request waits until a candidate streams, or the voters that do not answer have left the quorum.
const GET_READY: Duration = Duration::from_secs(10);

/// The leader's reaction to a request; `None` if there is none or its time has not come. A decision that neither stops
/// nor refuses needs the leader's regular work beside it.
pub fn requested(view: &View, cluster: &Cluster, server: &Server, now: Moment) -> Option<Decision> {
    let failover = cluster.failover()?;
    if view.settings.pause && failover.scheduled_at.is_some() {
        return None;
    }
    match failover::due(view, failover) {
        Due::Later => return None,
        Due::Stale => return Some(handover::clear_request(cluster, "the time of the scheduled switchover has passed")),
        Due::Now => {}
    }
    if failover.leader.as_ref().is_some_and(|leader| *leader != view.me.name) {
        return Some(handover::clear_request(cluster, "the request names another leader"));
    }
    if failover.candidate.as_deref() == Some(&view.me.name) {
        return Some(handover::clear_request(cluster, "this node is already the leader"));
    }
    if view.settings.pause && failover.candidate.is_none() {
        return Some(handover::clear_request(cluster, "it is possible only to a specific candidate in a paused state"));
    }
    let switchover = failover.leader.is_some();
    let able: Vec<_> = failover::candidates(view, cluster, failover.candidate.as_deref(), switchover).collect();
    if able.is_empty() {
        return Some(handover::clear_request(cluster, "no member can take over"));
    }
    let unfit = match &view.facts.preparation {
        Preparation::Refused(_) => return handover::refusal(view, cluster),
        Preparation::RunningSince(_) => return handover::prepare(view, server),
        Preparation::Done(unfit) => unfit.as_slice(),
        Preparation::NotBegun => &[],
    };
    let others =
        members::rivals(view, cluster, now).filter(|rival| able.iter().all(|member| member.name != rival.name));
    // A member that is not running matters only if its vote will be missing.
    let others = others.filter(|rival| rival.data.is_running() || cluster.sync().has_standby(&rival.name));
    let asked = able.iter().copied().chain(others);
    let asked: Vec<_> = asked.map(|member| (member.name.clone(), member.data.api_url.clone())).collect();
    // Answers from before this request, to a leader race or an earlier request, may be outdated.
    let answers = view.peers.as_ref().filter(|peers| {
        now.since(peers.asked) < ANSWERS_VALID
            && peers.asked >= view.facts.failover_changed
            && asked.iter().all(|(name, _)| peers.answers.contains_key(name))
    });
    let Some(answers) = answers else {
        return Some(Decision::act("switchover requested: querying the candidates", Action::AskPeers(asked)));
    };
    if !unfit.is_empty() {
        // The race knows nothing of slots and archives.
        let is_fit = |it: &&Member| {
            !unfit.contains(&it.name) && failover::why_unready(view, cluster, server, answers, it).is_none()
        };
        let Some(best) = able.into_iter().filter(is_fit).max_by_key(|member| member.data.failover_priority()) else {
            return Some(handover::call_off("no member that has all logical slots and a working archive is ready"));
        };
        let status = format!(
            "switchover requested: choosing {}, as {} may lack a slot or the archive",
            best.name,
            unfit.join(", ")
        );
        let failover = Failover { candidate: Some(best.name.clone()), scheduled_at: None, ..failover.clone() };
        let version = cluster.failover.as_ref().map(|key| key.version);
        return Some(Decision::act(status, Write::Failover { failover, version }));
    }
    let objection = |member: &&Member| {
        let why = failover::why_unready(view, cluster, server, answers, member)
            .or_else(|| forecast::why_it_would_lose(view, cluster, server, answers, member, now))?;
        Some(format!("{}: {why}", member.name))
    };
    let Some(objections) = able.iter().map(objection).collect::<Option<Vec<_>>>() else {
        if switchover && !server.in_recovery && !able.iter().any(|member| forecast::gets_the_rest(server, member)) {
            return Some(match now.since(view.facts.failover_changed) < GET_READY {
                true => Decision::wait("switchover requested: waiting until a candidate streams"),
                false => handover::call_off("no candidate streams, so none would get the last commits"),
            });
        }
        let stop = Job::Stop { mode: StopMode::Fast { checkpoint: true } };
        let stop = Decision::act("switchover requested: stopping PostgreSQL to hand over", stop);
        return handover::prepare(view, server).or(Some(stop));
    };
    let mut silent = cluster.sync().standbys;
    silent.retain(|name| failover::is_silent_voter(view, cluster, name));
    let has_ready = able.iter().any(|member| failover::why_unready(view, cluster, server, answers, member).is_none());
    let expires = failover.scheduled_at.is_some() && view.facts.preparation == Preparation::NotBegun;
    let has_time = expires || now.since(view.facts.failover_changed) < GET_READY;
    if !silent.is_empty() && has_ready && has_time && sync::next_step(view, cluster, server).pending {
        let silent = silent.join(", ");
        return Some(Decision::wait(format!("switchover requested: no vote from {silent}; reducing the quorum first")));
    }
    Some(handover::clear_request(cluster, &format!("no candidate would take over ({})", objections.join("; "))))
}

#[cfg(test)]
mod tests {
    use crate::cluster::{Failover, Lsn, Sync, Versioned};
    use crate::decide::testing::*;
    use crate::decide::*;

    fn asked(failover: Failover) -> View {
        let mut view = primary();
        view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: failover, version: 4 });
        view
    }

    fn switchover() -> Failover {
        Failover { leader: Some("pg1".into()), ..Default::default() }
    }

    fn is_cleared(view: &View) -> bool {
        wanted(view) == [Write::Failover { failover: Failover::default(), version: Some(4) }.into()]
    }

    #[test]
    fn a_switchover_asks_the_candidate_and_then_stops_the_leader() {
        let mut view = asked(switchover());
        assert_eq!(first(&view), Action::AskPeers(vec![("pg2".into(), "http://127.0.1.2:8008/patroni".into())]));
        let peer = Peer { position: Some(Lsn(POSITION)), may_lead: true, priority: 1, ..Default::default() };
        view.peers = Some(Peers { asked: NOW, answers: [("pg2".to_string(), Some(peer))].into_iter().collect() });
        assert_eq!(first(&view), Job::Stop { mode: StopMode::Fast { checkpoint: true } }.into());
        view.peers.as_mut().unwrap().answers["pg2"] = None;
        assert!(is_cleared(&view));
    }

    #[test]
    fn answers_from_before_the_request_are_not_used() {
        let mut view = asked(Failover { candidate: Some("pg2".into()), ..Default::default() });
        let request = view.dcs.cluster.clone().unwrap();
        view.dcs.cluster.as_mut().unwrap().failover = None;
        let refused = Peer { position: Some(Lsn(POSITION)), may_lead: false, ..Default::default() };
        view.peers = Some(Peers { asked: NOW, answers: [("pg2".to_string(), Some(refused))].into_iter().collect() });
        let later = crate::clock::Moment(NOW.0 + 1000);
        view.learn_cluster(request, later);
        assert!(matches!(decide(&view, later).actions.as_slice(), [Action::AskPeers(_), ..]));
    }

    #[test]
    fn requests_that_cannot_be_fulfilled_are_cleared() {
        assert!(is_cleared(&asked(Failover { leader: Some("pg2".into()), ..Default::default() })));
        assert!(is_cleared(&asked(Failover { candidate: Some("pg1".into()), ..Default::default() })));
        assert!(is_cleared(&asked(Failover { candidate: Some("pg9".into()), ..Default::default() })));
        // In synchronous mode, a switchover is possible only to a synchronous standby.
        let mut view = asked(switchover());
        set_sync(&mut view, Sync::new("pg1", []));
        assert!(is_cleared(&view));
    }

    #[test]
    fn a_scheduled_switchover_waits_and_an_expired_one_is_cleared() {
        let scheduled = |seconds: i64| {
            let mut view = asked(Failover { scheduled_at: Some("2027-01-01T00:00:00+00:00".into()), ..switchover() });
            view.wall = 1798761600 + seconds;
            view
        };
        assert_eq!(wanted(&scheduled(-1)), []);
        assert!(matches!(first(&scheduled(1)), Action::AskPeers(_)));
        assert!(is_cleared(&scheduled(16)));
    }

    fn answer(view: &mut View, peer: Peer) {
        let peer = Peer { may_lead: true, ..peer };
        view.peers = Some(Peers { asked: NOW, answers: [("pg2".to_string(), Some(peer))].into_iter().collect() });
    }

    fn stop() -> Action {
        Job::Stop { mode: StopMode::Fast { checkpoint: true } }.into()
    }

    #[test]
    fn a_scheduled_switchover_is_completed_after_a_long_shutdown() {
        let mut view = asked(Failover { scheduled_at: Some("2027-01-01T00:00:00+00:00".into()), ..switchover() });
        view.wall = 1798761600 + 120;
        (view.pg.process, view.pg.server) = (Process::Down, None);
        assert_eq!(first(&view), Job::Start(StartAs::Primary).into(), "it has crashed");
        let stop = Job::Stop { mode: StopMode::Fast { checkpoint: true } };
        view.learn_job_begins(&stop, NOW);
        view.learn_job_succeeded(&stop, NOW);
        let checkpoint = Lsn(POSITION);
        view.pg.control = Some(Control { state: ControlState::ShutDown, checkpoint, ..Control::default() });
        answer(&mut view, Peer { position: Some(Lsn(POSITION + 120)), ..Peer::default() });
        assert!(wanted(&view).contains(&Write::ReleaseLeader.into()));
    }

    #[test]
    fn the_leader_does_not_stop_for_a_candidate_that_check_timeline_excludes() {
        let mut view = asked(switchover());
        view.pg.server.as_mut().unwrap().timeline = 2;
        answer(&mut view, Peer { position: Some(Lsn(POSITION)), timeline: Some(1), ..Peer::default() });
        assert_eq!(first(&view), stop());
        view.settings.check_timeline = true;
        assert!(is_cleared(&view));
    }

    #[test]
    fn a_streaming_candidate_may_lag_by_what_was_written_since_the_last_status() {
        let mut view = asked(switchover());
        view.pg.server.as_mut().unwrap().written = Lsn(POSITION + (100 << 20));
        answer(&mut view, Peer { position: Some(Lsn(POSITION)), ..Peer::default() });
        assert_eq!(first(&view), stop());
        let mut far_behind = view.clone();
        answer(&mut far_behind, Peer { position: Some(Lsn(POSITION - (2 << 20))), ..Peer::default() });
        assert!(is_cleared(&far_behind));
        view.pg.server.as_mut().unwrap().wal_senders.clear();
        assert!(is_cleared(&view), "the shutdown would not send it the rest");
    }

    #[test]
    fn in_quorum_mode_a_candidate_needs_votes_even_if_it_is_named() {
        let mut view = asked(switchover());
        view.settings.sync_mode = crate::config::SyncMode::Quorum { strict: false };
        set_sync(&mut view, Sync { quorum: 1, ..Sync::new("pg1", ["pg2".into(), "pg3".into()]) });
        answer(&mut view, Peer { position: Some(Lsn(POSITION)), ..Peer::default() });
        assert!(is_cleared(&view));
        let mut crashed = view.clone();
        view.dcs.cluster.as_mut().unwrap().failover.as_mut().unwrap().value.candidate = Some("pg2".into());
        assert!(is_cleared(&view));
        // Nor does it leave the lease after a crash to a standby that could not get its votes.
        crashed.dcs.cluster.as_mut().unwrap().failover = None;
        (crashed.pg.process, crashed.pg.server) = (Process::Down, None);
        crashed.settings.primary_start_timeout = std::time::Duration::ZERO;
        assert_eq!(first(&crashed), Job::Start(StartAs::Primary).into());
        add_member(&mut crashed, "pg3", "127.0.1.3");
        assert_eq!(first(&crashed), Write::ReleaseLeader.into());
    }
}
