//! A name is not an identity: a copied file gives it to a second node. Keys with this node's name are its own only with
//! evidence. Without it, the node writes no key and starts nothing until they have expired.

use std::time::Duration;

use super::{ControlState, DataVerdict, Decision, Job, JobKind, Process, Server, StopMode, View, lease, old_data};
use crate::clock::Moment;
use crate::cluster::{Cluster, Lsn};
use crate::config::SyncMode;
use crate::exit;

/// The pause between two requests to the address of a claim.
const ASK_AGAIN: Duration = Duration::from_secs(1);
/// How many sessions are remembered. The older ones have expired.
const SESSIONS: usize = 256;
const WHAT_TO_MOUNT: &str =
    "A new container need not wait if its volume is the parent of the data directory, and the agent can write there";

/// What this node knows about who uses its name.
#[derive(Debug, Clone, Default)]
pub struct Identity {
    /// The sessions that are known to be this node's, also those of its former agents.
    pub sessions: Vec<i64>,
    /// The address with which the failsafe key has last listed this very node.
    pub listed_at: Option<String>,
    /// This process has acted under the name.
    pub has_used_name: bool,
    pub claim: Option<Claim>,
    /// The last address that was asked, who has answered there, and when.
    pub checked: Option<(String, Responder, Moment)>,
    /// The WAL position that was last published with a claim. The sync key means a node that has it.
    pub claimed_position: Option<Lsn>,
    /// The data is from a node with another name, so the sync key does not mean it, even if no claim was ever seen.
    pub is_renamed: bool,
    /// A claim was never answered, and there has been no leader key since. Its node may lead in failsafe mode.
    pub has_unanswered_claim: bool,
    first_read: Option<Moment>,
}

/// A key with this node's name that may belong to another node.
#[derive(Debug, Clone)]
pub struct Claim {
    /// `None` for an entry in the failsafe key.
    session: Option<i64>,
    api_url: Option<String>,
    position: Option<Lsn>,
    has_leader_key: bool,
}

/// Who answers at an address under this node's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Responder {
    ThisAgent,
    AnotherAgent,
    Unknown,
}

impl Identity {
    pub fn new(sessions: Vec<i64>, listed_at: Option<String>, is_renamed: bool) -> Identity {
        Identity { sessions, listed_at, is_renamed, ..Identity::default() }
    }

    pub fn add_session(&mut self, session: i64) {
        self.sessions.push(session);
        self.sessions.drain(..self.sessions.len().saturating_sub(SESSIONS));
    }

    /// Whether another node has taken the leader key in the name that this process was using.
    pub fn is_displaced(&self) -> bool {
        self.has_used_name && self.claim.as_ref().is_some_and(|claim| claim.has_leader_key)
    }

    /// The address to ask now.
    pub fn address_to_check(&self, now: Moment) -> Option<String> {
        let is_due = self.checked.as_ref().is_none_or(|(_, _, at)| now >= *at + ASK_AGAIN);
        self.claim.as_ref().filter(|_| is_due)?.api_url.clone()
    }

    fn responder(&self, claim: &Claim) -> Responder {
        let checked = self.checked.as_ref().filter(|(url, ..)| Some(url) == claim.api_url.as_ref());
        checked.map_or(Responder::Unknown, |(_, responder, _)| *responder)
    }
}

impl View {
    /// Weighs the evidence again. `is_restored`: the store has just gone back, and may have revived old sessions.
    pub fn learn_identity(&mut self, is_restored: bool, now: Moment) {
        let Some(cluster) = &self.dcs.cluster else { return };
        self.facts.identity.first_read.get_or_insert(now);
        let mut found = claim(self, cluster, now);
        while let Some(Claim { session: Some(own), .. }) = found.take_if(|it| is_own(self, cluster, it, is_restored)) {
            self.facts.identity.add_session(own);
            self.facts.identity.claimed_position = None;
            found = claim(self, cluster, now);
        }
        let has_all_commits = self.leads() || has_caught_up(self, cluster, now);
        let identity = &mut self.facts.identity;
        if let Some(claim) = &found {
            identity.claimed_position = claim.position.or(identity.claimed_position);
            // With a recorded session, only the data is in doubt.
            let is_recorded = claim.session.is_some_and(|session| identity.sessions.contains(&session));
            identity.has_unanswered_claim |= identity.checked.is_some() && !is_recorded;
        } else if identity.has_used_name {
            let is_answered = matches!(identity.checked.take(), Some((_, Responder::ThisAgent, _)));
            identity.has_unanswered_claim &= cluster.leader.is_none() && !is_answered;
            identity.claimed_position.take_if(|_| self.pg.is_primary() || !cluster.sync().names(&self.me.name));
            identity.is_renamed &= cluster.sync().names(&self.me.name) && !has_all_commits;
            let listed = cluster.failsafe.as_ref().and_then(|key| key.value.get(&self.me.name));
            if cluster.leader.is_some() && listed == Some(&self.me.api_url) && listed != identity.listed_at.as_ref() {
                identity.listed_at = listed.cloned();
            }
        }
        identity.claim = found;
    }
}

/// The position in the store can be older than this agent. After `ttl`, a leader that has a lease has published a new one.
fn has_caught_up(view: &View, cluster: &Cluster, now: Moment) -> bool {
    let is_recent =
        cluster.leader.is_some() && view.facts.identity.first_read.is_some_and(|at| now >= at + view.settings.ttl);
    is_recent && view.pg.server.as_ref().is_some_and(|it| it.is_streaming() && it.position() >= cluster.optime())
}

fn claim(view: &View, cluster: &Cluster, now: Moment) -> Option<Claim> {
    let (identity, name) = (&view.facts.identity, &view.me.name);
    let member = cluster.members.get(name);
    // A key without a session was written by hand, and would never expire.
    let is_unknown = |session: i64| session != 0 && !identity.sessions.contains(&session);
    let by_session = |session, has_leader_key| {
        let data = member.filter(|member| member.session == session).map(|member| &member.data);
        let position = data.and_then(|data| data.replay_lsn.or(data.xlog_location));
        Claim { session: Some(session), api_url: data.map(|data| data.api_url.clone()), position, has_leader_key }
    };
    // Whoever has the leader key, or leads without it, has the name.
    if let Some(leader) = cluster.leader.as_ref().filter(|leader| leader.name == *name) {
        let is_in_doubt = is_unknown(leader.session) || (leader.session != 0 && check_data(view, cluster).is_some());
        return is_in_doubt.then(|| by_session(leader.session, true));
    }
    if lease::writable(view) {
        return None;
    }
    if let Some(member) = member {
        return is_unknown(member.session).then(|| by_session(member.session, false));
    }
    // In failsafe mode a node can lead, or be bound by a promise, for `ttl` without any key.
    let is_new = !identity.has_used_name && identity.first_read.is_some_and(|at| now < at + view.settings.ttl);
    let key =
        cluster.failsafe.as_ref().filter(|_| is_new && view.settings.failsafe_mode && cluster.leader.is_none())?;
    Some(Claim { session: None, api_url: Some(key.value.get(name)?.clone()), position: None, has_leader_key: false })
}

fn is_own(view: &View, cluster: &Cluster, claim: &Claim, is_restored: bool) -> bool {
    let identity = &view.facts.identity;
    if identity.has_used_name && claim.has_leader_key {
        // No former agent acts any more. The address alone proves nothing, because it may be from a copied file.
        return is_restored && claim.api_url.as_ref().is_none_or(|url| *url == view.me.api_url);
    }
    let has_address = identity.responder(claim) == Responder::ThisAgent;
    if claim.session.is_none() {
        let is_recorded = claim.api_url == identity.listed_at && !identity.is_renamed;
        return has_address || is_recorded || has_stopped_last(view, cluster);
    }
    (has_address || (claim.has_leader_key && runs_the_primary(view, cluster, claim)))
        && check_data(view, cluster).is_none()
}

/// A leader that stops publishes its shutdown checkpoint, and the next one replaces that. So none leads in failsafe mode.
fn has_stopped_last(view: &View, cluster: &Cluster) -> bool {
    let is_as_found =
        matches!(&view.facts.data, DataVerdict::Open(found) if !found.has_own_wal) && view.pg.process == Process::Down;
    is_as_found
        && view
            .pg
            .control
            .as_ref()
            .is_some_and(|it| it.state == ControlState::ShutDown && it.checkpoint == cluster.optime())
}

/// What a new agent does instead of taking live keys over, while its data may be older than they are. A clone can have the
/// same host name, and restored data the same record.
fn check_data(view: &View, cluster: &Cluster) -> Option<Decision> {
    if view.facts.identity.has_used_name {
        return None;
    }
    let as_leader = Some(cluster).filter(|cluster| cluster.leader_name() == Some(&view.me.name));
    match old_data::against_member_key(view, cluster).or_else(|| old_data::against_leader_key(view, as_leader?)) {
        Some(reason) => Some(Decision::wait(reason)),
        None => old_data::ask_members(view, as_leader?),
    }
}

/// A copy that somebody has started lacks the leader's newer WAL, and its standbys.
fn runs_the_primary(view: &View, cluster: &Cluster, claim: &Claim) -> bool {
    let Some(server) = view.pg.server.as_ref().filter(|server| !server.in_recovery) else { return false };
    let has_standbys = cluster.members.values().any(|it| it.data.replication_state.as_deref() == Some("streaming"));
    Some(server.position()) >= claim.position && (!has_standbys || !server.wal_senders.is_empty())
}

/// Whether the sync key means another node with this name, whose commits this one may lack.
pub(super) fn lacks_claimed_wal(view: &View, server: &Server) -> bool {
    let identity = &view.facts.identity;
    view.settings.sync_mode != SyncMode::Off
        && (identity.is_renamed || Some(server.position()) < identity.claimed_position)
}

/// Whether the member key must wait. With the name and the address of a leader in failsafe mode, it would tell the members
/// that this leader has stepped down. In a leader race they ask that address even without the key.
pub(super) fn must_not_publish(view: &View) -> bool {
    let leaderless = view.dcs.cluster.as_ref().filter(|it| it.leader.is_none() && view.settings.failsafe_mode);
    let address = leaderless.and_then(|cluster| cluster.failsafe.as_ref()?.value.get(&view.me.name));
    let identity = &view.facts.identity;
    identity.claim.is_some() || (identity.has_unanswered_claim && address == Some(&view.me.api_url))
}

/// What to do while another node may have this node's name.
pub(super) fn stand_back(view: &View) -> Option<Decision> {
    let identity = &view.facts.identity;
    let claim = identity.claim.as_ref()?;
    let (name, place) = (&view.me.name, claim.api_url.as_deref().unwrap_or("address unknown"));
    let is_running = identity.responder(claim) == Responder::AnotherAgent;
    let check = view.dcs.cluster.as_ref().and_then(|cluster| check_data(view, cluster));
    let waits = format!("another node may be named '{name}' ({place}): waiting until it answers or its lease ends");
    let status = match check {
        _ if is_running => format!("another node named '{name}' is running ({place}): give each node its own name"),
        Some(ask) if !ask.actions.is_empty() => return Some(ask.recheck(ASK_AGAIN)),
        Some(old) => format!("{waits}; {}", old.status),
        None if identity.has_used_name => waits,
        None => format!("{waits}. {WHAT_TO_MOUNT}"),
    };
    let is_primary = view.pg.server.as_ref().is_some_and(|server| !server.in_recovery);
    let is_stopping = view.job.is_some_and(|job| job.kind == JobKind::Stop);
    let is_active = view.pg.process == Process::Up || view.job.is_some();
    Some(if is_stopping || !(is_running || (is_primary && !view.settings.pause)) {
        Decision::wait(status).recheck(ASK_AGAIN)
    } else if is_active && !view.settings.pause {
        Decision::act(format!("{status}; stopping PostgreSQL"), Job::Stop { mode: StopMode::Immediate })
    } else {
        Decision::exit(exit::ALREADY_RUNNING, status)
    })
}

#[cfg(test)]
mod tests {
    use super::super::testing::{NOW, first, primary, replica};
    use super::super::{Action, Write, decide, may_report_position};
    use super::*;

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
            view.pg.control = Some(super::super::Control { state, checkpoint, ..Default::default() });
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
