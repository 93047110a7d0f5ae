//! The members' answers in a leader race: when this node gives its position, and for how long an answer counts.

use std::time::Duration;

use crate::clock::Moment;
use crate::config::SyncMode;
use crate::decide::verdicts::commits::Gap;
use crate::decide::verdicts::{ballot, commits, fitness, old_data, takeover};
use crate::decide::view::{Peers, View};

/// How long the answers of other members are valid after they were requested. A member that does not answer takes 2 s
/// of this time.
const ANSWERS_VALID: Duration = Duration::from_secs(3);

/// How long a question to a member may take. Both times count from its beginning.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AnswerLimits {
    /// Until its machine has accepted the connection.
    pub connection: Duration,
    pub answer: Duration,
}

impl AnswerLimits {
    /// The same limit as in Patroni.
    pub const USUAL: AnswerLimits = AnswerLimits { connection: Duration::from_secs(2), answer: Duration::from_secs(2) };
}

pub fn answer_limits(view: &View, name: &str) -> AnswerLimits {
    // A leader whose keys have disappeared is most likely down, and may not even refuse connections. One that accepts the
    // connection gets the usual time: Patroni has no guard, so only its answer shows that its primary still runs.
    let has_no_key = view.dcs.cluster.as_ref().is_some_and(|cluster| !cluster.members.contains_key(name));
    if has_no_key && !view.settings.failsafe_mode && view.facts.last_leader.as_deref() == Some(name) {
        return AnswerLimits { connection: Duration::from_millis(300), ..AnswerLimits::USUAL };
    }
    match takeover::election::answers_within(view) {
        Some(limit) => AnswerLimits { connection: limit, answer: limit },
        None => AnswerLimits::USUAL,
    }
}

/// How long this node's answer to a member waits for a new query of PostgreSQL. After that it has no position.
///
/// In a leader race, a slow standby would then be passed over with its commits, and its vote would be missing. At other times
/// the answer must be quick, because an early takeover does not wait for long.
pub fn position_limit(view: &View) -> Duration {
    let is_race = view.dcs.cluster.as_ref().is_some_and(|cluster| cluster.leader.is_none());
    let is_standby = view.pg.server.as_ref().is_some_and(|server| server.in_recovery);
    // In these states, waiting would bring no position.
    let refuses = view.pg.shutdown.is_some() || view.pg.refusing_since.is_some();
    Duration::from_millis(if is_race && is_standby && !refuses { 1700 } else { 500 })
}

/// Another node has acquired the lease while this node was querying the others. Returns why this node would not have
/// acquired it.
pub fn why_race_was_lost(view: &View, now: Moment) -> Option<String> {
    let (cluster, server) = (view.dcs.cluster.as_ref()?, view.pg.server.as_ref()?);
    // The answers may also be about a leader that is only silent.
    let taken = cluster.leader.as_ref().is_some_and(|leader| !view.is_mine(leader))
        && !takeover::promise::is_leader_late(view, now);
    if !taken || !server.in_recovery || fitness::unfit(view, cluster, server, now).is_some() {
        return None;
    }
    let answers = view.peers.as_ref()?.answers.iter();
    let known: Vec<_> = answers.filter_map(|(name, peer)| Some((name.as_str(), peer.as_ref()?))).collect();
    // The new leader is not the one that has left.
    let mut before = view.clone();
    before.facts.last_leader = None;
    ballot::objection(&before, cluster, server, &known, now)
}

/// Whether other members may get our WAL position in a leader race. In quorum mode it is a vote: we have not
/// acknowledged anything beyond it and will not do so. Therefore it is withheld until we have read all our WAL, and
/// while a primary that kept running during a pause still sends us WAL. Nor does a node vote for another with its name,
/// or with old data.
pub fn may_report_position(view: &View, now: Moment) -> bool {
    let Some(server) = &view.pg.server else { return true };
    if server.known_position().is_none() || (server.in_recovery && old_data::has_forked(view)) {
        return false;
    }
    let Some(cluster) = view.dcs.cluster.as_ref().filter(|cluster| cluster.leader.is_none()) else { return true };

    // In that mode, nodes that are not in the key also need votes, even if those in the key need none.
    let is_a_vote = cluster.sync().quorum > 0 || matches!(view.settings.sync_mode, SyncMode::Quorum { .. });
    if !is_a_vote {
        return true;
    }

    let gaps = commits::judge(view, cluster, server).gaps;
    let is_misleading = gaps.iter().any(|gap| matches!(gap, Gap::OldData(_) | Gap::NameOfAnother));
    !is_misleading && !fitness::streams_after_pause(view, server, now)
}

/// Whether the answers are recent, were given after the leader disappeared, and are complete. A member that has
/// returned since the question may have more WAL than its silence suggests.
///
/// While the sync key was lost, the members may have answered beside a running primary. The new key no longer names that
/// primary, so its own answer would not count, but their outdated positions would count as votes.
pub fn are_valid(view: &View, answers: &Peers, peers: &[(String, String)], now: Moment) -> bool {
    let has_returned = |name: &String| view.facts.returned_members.get(name).is_some_and(|at| *at > answers.asked);
    now.since(answers.asked) < ANSWERS_VALID
        && view.facts.leaderless_since.is_none_or(|since| answers.asked >= since)
        && view.facts.loss.sync_rewritten.is_none_or(|since| answers.asked >= since)
        && peers.iter().all(|(name, _)| answers.answers.contains_key(name) && !has_returned(name))
}
