//! The WAL positions that a data directory must contain, according to the store and the other members.
//!
//! A primary publishes and sends only WAL that it has flushed. So no crash leaves it with less than these positions, and the
//! comparison needs no tolerance.

use crate::cluster::{Cluster, Lsn, MemberRole, slot_name};
use crate::decide::verdicts::timeline;
use crate::decide::view::{DataVerdict, FoundData, View};

const PAGE: u64 = 8192;
/// Every possible size of a WAL file is a multiple of this.
const SMALLEST_FILE: u64 = 1 << 20;
const FILE_HEADER: u64 = 40;
/// A checkpoint record fits into this, but not together with a commit.
const CHECKPOINT_RECORD: u64 = 128;

pub struct Evidence {
    pub position: Lsn,
    /// Who has it, for the log.
    pub source: String,
    /// Whether it is certainly from this data's own line of WAL. Two nodes can be promoted to the same timeline number.
    pub is_of_same_wal: bool,
}

impl Evidence {
    fn from_keys(position: Lsn, source: &str) -> Evidence {
        Evidence { position, source: source.to_owned(), is_of_same_wal: true }
    }
}

pub fn collect(view: &View, cluster: &Cluster, found: &FoundData) -> Vec<Evidence> {
    if !applies(view, cluster) {
        return Vec::new();
    }

    // The positions of another leader are on another timeline.
    let mut all = Vec::new();
    if !has_another_leader(view, cluster) {
        all.extend(published_as_leader(view, cluster, found));
        all.extend(confirmed_as_standby(view, cluster, found));
        all.extend(sent_to_members(view, cluster, found));
    }
    all.extend(end_of_own_timeline(view, cluster, found));

    for evidence in &mut all {
        evidence.position = before_shutdown_checkpoint(evidence.position, cluster.optime());
    }
    all.retain(|evidence| evidence.position > Lsn(0));
    all
}

/// A standby cluster writes no commits, and the keys may be those of the cluster before pg_upgrade.
fn applies(view: &View, cluster: &Cluster) -> bool {
    let system = cluster.initialize.as_ref().and_then(|key| key.system_identifier());
    let is_other_system = system.is_some() && system != view.pg.data.system_identifier();
    view.settings.standby_cluster.is_none() && !is_other_system
}

fn has_another_leader(view: &View, cluster: &Cluster) -> bool {
    cluster.leader_name().is_some_and(|leader| leader != view.me.name)
}

/// A point-in-time recovery begins such a timeline, and so does a promotion that the keys have missed.
fn has_unknown_timeline(cluster: &Cluster, found: &FoundData) -> bool {
    found.end.timeline > timeline::newest_timeline(cluster).max(1)
}

/// Whether this node was the last to write WAL. A restore can have made its data a standby's.
fn was_the_last_primary(view: &View, cluster: &Cluster, found: &FoundData) -> bool {
    let name = &view.me.name;
    let sync = cluster.sync();
    let has_leader_key = cluster.leader_name() == Some(name);
    if found.was_primary {
        return has_leader_key || sync.is_leader(name) || found.end.timeline >= timeline::newest_timeline(cluster);
    }

    // A winner that was never promoted has both keys too, but neither standbys nor that role.
    let had_standbys = view.settings.sync_mode.is_on() && sync.is_leader(name) && !sync.standbys.is_empty();
    let had_the_role = cluster.members.get(name).is_some_and(|own| own.data.role == MemberRole::Primary.as_str());
    had_standbys || (has_leader_key && had_the_role)
}

/// The leader is restored from a backup that is older than its last status.
fn published_as_leader(view: &View, cluster: &Cluster, found: &FoundData) -> Option<Evidence> {
    if has_unknown_timeline(cluster, found) {
        return None;
    }

    // A node that is alone in the sync key may be a winner that was never promoted, and lack WAL that was not acknowledged.
    // It has then published its own position first, except in an early takeover.
    let is_sync_leader = view.settings.sync_mode.is_on() && cluster.sync().is_leader(&view.me.name);
    let has_published = is_sync_leader && view.settings.takeover_after.is_none() && ends_a_record(cluster.optime());
    (has_published || was_the_last_primary(view, cluster, found))
        .then(|| Evidence::from_keys(cluster.optime(), "the status key"))
}

/// All nodes lose their power, and the synchronous standby is restored without a commit that it has confirmed.
fn confirmed_as_standby(view: &View, cluster: &Cluster, found: &FoundData) -> Option<Evidence> {
    let is_recovered = found.was_primary && has_unknown_timeline(cluster, found);
    if !view.settings.sync_mode.is_on() || !cluster.sync().has_standby(&view.me.name) || is_recovered {
        return None;
    }

    // Just after a promotion, the slots are still those of the former leader.
    let slot = *cluster.status.as_ref()?.value.slots.as_ref()?.get(&slot_name(&view.me.name))?;
    let confirmed = slot.min(cluster.optime());
    ends_a_record(confirmed)
        .then(|| Evidence { is_of_same_wal: false, ..Evidence::from_keys(confirmed, "its slot in the status key") })
}

/// Whether the members' positions can show that this data is old.
pub fn needs_the_members(view: &View, cluster: &Cluster, found: &FoundData) -> bool {
    // A primary whose agent was only restarted still has its standbys. They could not stream from older data.
    let primary = view.pg.server.as_ref().filter(|server| !server.in_recovery);
    let is_followed = primary.is_some_and(|server| server.wal_senders.iter().any(|sender| sender.state == "streaming"));

    // A standby can still report the former timeline together with a position on the next one.
    let has_ended = found.end.timeline < timeline::newest_timeline(cluster);
    applies(view, cluster) && was_the_last_primary(view, cluster, found) && !is_followed && !has_ended
}

/// The leader is reverted behind a commit that it has sent, but not published yet.
fn sent_to_members(view: &View, cluster: &Cluster, found: &FoundData) -> Vec<Evidence> {
    // A standby that has followed a leader which the keys do not know may lack what that leader has acknowledged.
    if !needs_the_members(view, cluster, found) && !is_ahead_of_the_keys(view, cluster) {
        return Vec::new();
    }

    let keys = cluster.members.values().map(|it| (&it.name, it.data.timeline, it.data.xlog_location));
    let answers = view.peers.iter().flat_map(|peers| &peers.answers);
    let answers = answers.filter_map(|(name, peer)| peer.as_ref().map(|it| (name, it.timeline, it.position)));

    let sync = cluster.sync();
    let on_same_timeline = keys.chain(answers).filter(|(_, timeline, _)| *timeline == Some(found.end.timeline));
    let evidence = on_same_timeline.filter_map(|(name, _, position)| {
        let is_of_same_wal = sync.is_leader(&view.me.name) && sync.has_standby(name);
        let source = if *name == view.me.name { "its member key".to_owned() } else { name.clone() };
        Some(Evidence { position: position?, source, is_of_same_wal })
    });
    evidence.collect()
}

/// A former primary is restored after a failover, and lacks WAL that its successor got from it.
fn end_of_own_timeline(view: &View, cluster: &Cluster, found: &FoundData) -> Option<Evidence> {
    if !found.was_primary {
        return None;
    }

    // Only the leader's answer shows that its timeline with this number is the same as ours.
    let answer = view.facts.leader_timeline.as_ref().filter(|leader| leader.shared);
    let history = answer.map(|leader| &leader.history).or(cluster.history.as_ref().map(|key| &key.value))?;
    let position = history.switchpoint(found.end.timeline)?;
    Some(Evidence { is_of_same_wal: answer.is_some(), ..Evidence::from_keys(position, "the history of its timeline") })
}

/// A leader that archives writes its shutdown checkpoint into a new file, publishes where it begins, and does not archive
/// that file. A restore without it still has every commit.
fn before_shutdown_checkpoint(position: Lsn, published: Lsn) -> Lsn {
    let begins_a_file = published.0 % SMALLEST_FILE == FILE_HEADER;
    if begins_a_file && (published.0..=published.0 + CHECKPOINT_RECORD).contains(&position.0) {
        return Lsn(published.0 - FILE_HEADER);
    }
    position
}

/// A standby that starts does not count an incomplete record. WAL is flushed and sent in whole records or whole pages.
fn ends_a_record(position: Lsn) -> bool {
    !position.0.is_multiple_of(PAGE)
}

/// Whether this standby has followed a leader that the keys do not know, as after a restore of the store.
pub fn is_ahead_of_the_keys(view: &View, cluster: &Cluster) -> bool {
    let DataVerdict::Open(found) = &view.facts.data else { return false };
    let has_keys = cluster.has_optime() && view.settings.standby_cluster.is_none();
    has_keys && !found.was_primary && has_unknown_timeline(cluster, found)
}
