//! An empty data directory: bootstraps a new cluster or copies the leader. Also checks which cluster an existing one
//! belongs to.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Initialize};
use crate::decide::actions::decision::{Decision, Job, StartAs, Write};
use crate::decide::actions::{recover, sync};
use crate::decide::verdicts::{lost_keys, members, self_report, sites, upstream};
use crate::decide::view::{DataDir, JobKind, Phase, Process, StopMode, View, upstream};
use crate::exit;

/// `None` if the data directory is complete and belongs to this cluster.
pub fn data_directory(view: &View, cluster: &Cluster, now: Moment) -> Option<Decision> {
    match &view.pg.data {
        DataDir::Foreign { reason } => Some(give_up(view, cluster, reason)),
        DataDir::Damaged { reason } => Some(wait_for_repair(view, cluster, reason)),
        DataDir::Empty | DataDir::Unfinished => Some(fill(view, cluster, now)),
        DataDir::Initialising { system_identifier, phase } => {
            initialising(view, cluster, *system_identifier, *phase, now)
        }
        DataDir::Present { system_identifier } => belongs(view, cluster, *system_identifier),
        DataDir::Rewinding { system_identifier } | DataDir::RewindFailed { system_identifier } => {
            belongs(view, cluster, *system_identifier).or_else(|| Some(recover::half_rewound(view, cluster, now)))
        }
    }
}

/// The data directory must not be changed: release the lease and exit.
fn give_up(view: &View, cluster: &Cluster, reason: &str) -> Decision {
    if cluster.leader.as_ref().is_some_and(|leader| view.is_mine(leader)) {
        return Decision::act(reason, Write::ReleaseLeader);
    }
    Decision::exit(exit::FOREIGN_DATA, reason)
}

/// Lets another node lead, and stays a member. An agent that had exited could neither notice the repair nor reinitialize.
fn wait_for_repair(view: &View, cluster: &Cluster, reason: &str) -> Decision {
    if view.pg.process == Process::Up {
        return Decision::act(reason, Job::Stop { mode: StopMode::Fast { checkpoint: false } });
    }
    if view.held_by_earlier_session(cluster) {
        return Decision::act(reason, Write::reclaim(cluster));
    }
    if cluster.leader.as_ref().is_some_and(|leader| view.is_mine(leader)) {
        return Decision::act(reason, Write::ReleaseLeader);
    }
    Decision::wait(format!("{reason}; repair it, or run `labrun-agent ctl reinit` for a new copy"))
}

fn belongs(view: &View, cluster: &Cluster, ours: u64) -> Option<Decision> {
    let initialize = cluster.initialize.as_ref();
    if let Some(theirs) = initialize.and_then(Initialize::system_identifier) {
        let reason = format!("the data directory has system identifier {ours}, but the cluster has {theirs}");
        return (ours != theirs).then(|| give_up(view, cluster, &reason));
    }
    // The cluster's system identifier is not yet known. That of a primary is valid, and so is that of data that was
    // never started (an existing cluster that was moved here, or a copy that becomes a standby cluster). A running
    // replica cannot know it.
    if cluster.leader.is_some() {
        return None;
    }
    let down = view.pg.process == Process::Down;
    if down && initialize.is_some() {
        return None;
    }
    if !down && view.pg.server.as_ref()?.in_recovery {
        let reason = "the DCS contains no system identifier, and this node is a replica: start the primary first";
        // If it has been a member, the store has lost the keys, and there may be no primary. The next leader writes them.
        return (!view.facts.config.is_from_store).then(|| Decision::exit(exit::FAILURE, reason));
    }
    let version = initialize.map(|initialize| initialize.version);
    Some(Decision::act(
        "the DCS contains no system identifier: writing ours",
        Write::SetInitialize { system_identifier: ours, version },
    ))
}

fn fill(view: &View, cluster: &Cluster, now: Moment) -> Decision {
    if let Some(leader) = &cluster.leader {
        if view.held_by_earlier_session(cluster) {
            let status =
                "the data directory is empty, and an earlier session owns the leader key: taking it over to release it";
            return Decision::act(status, Write::reclaim(cluster));
        }
        if view.is_mine(leader) {
            return Decision::act("the data directory is empty: releasing the lease", Write::ReleaseLeader);
        }
        return clone(view, cluster, now);
    }
    match &cluster.initialize {
        None if !view.me.may_bootstrap || !view.may_lead() => without_leader(view, now).unwrap_or_else(|| {
            Decision::wait(match view.me.may_bootstrap {
                true => "not allowed to lead: waiting for another node to bootstrap",
                false => "waiting for leader to bootstrap",
            })
        }),
        None => match view.backoff(JobKind::Bootstrap, now) {
            Some(left) => Decision::wait("waiting before the next attempt to bootstrap").recheck(left),
            None => cluster_exists(view, cluster, now).unwrap_or_else(|| race(view)),
        },
        Some(initialize) if initialize.value.is_empty() && is_mine(view, initialize) => begin(view, initialize),
        Some(initialize) if initialize.value.is_empty() => others_bootstrap(view, initialize, now),
        Some(_) => without_leader(view, now)
            .unwrap_or_else(|| Decision::wait("the data directory is empty: waiting for a leader to copy from")),
    }
}

/// The store may only have lost the initialize key. The members would exit if a new cluster took their place.
fn cluster_exists(view: &View, cluster: &Cluster, now: Moment) -> Option<Decision> {
    if let Some(left) = lost_keys::old_lease_ends_in(view, cluster, now) {
        return Some(Decision::wait("the store has lost the cluster's keys: waiting for its leader").recheck(left));
    }
    waits_for_standby(view, cluster)
}

fn waits_for_standby(view: &View, cluster: &Cluster) -> Option<Decision> {
    let name = members::member_with_data(view, cluster)?;
    let remedy = if cluster.members.contains_key(&name) { "" } else { "; if it will not return, restart this agent" };
    Some(Decision::wait(format!("not creating a new cluster, because {name} has the data of one{remedy}")))
}

/// Members of an existing cluster cannot write their keys while the store rejects writes. It accepts them again within
/// `loop_wait` after our last failure, or we would fail again, and the members repeat theirs within the same time.
fn waits_for_member_keys(view: &View, now: Moment) -> Option<Decision> {
    let left = now.until(view.facts.write_rejected? + view.settings.loop_wait * 2 + Duration::from_secs(1));
    let status = "the store has rejected writes: waiting for the members of an existing cluster";
    (!left.is_zero()).then(|| Decision::wait(status).recheck(left))
}

/// Creates a new cluster, or the first node of a standby cluster.
fn begin(view: &View, initialize: &Initialize) -> Decision {
    let created = initialize.created;
    if view.settings.standby_cluster.is_none() {
        return Decision::act("bootstrapping a new cluster", Job::Bootstrap { created });
    }
    let from = upstream::remote(&view.settings);
    let name = match &from {
        Some(remote) => format!("remote member {}:{}", remote.host, remote.port),
        None => "a backup".to_owned(),
    };
    Decision::act("bootstrapping a new standby leader", Job::Clone { name, from, created: Some(created) })
}

/// Creates a replica with a method that needs no leader, such as restoring a backup.
fn without_leader(view: &View, now: Moment) -> Option<Decision> {
    if view.settings.replica_methods().iter().all(|method| method.needs_leader()) {
        return None;
    }
    if let Some(left) = view.backoff(JobKind::Clone, now) {
        return Some(Decision::wait("waiting before the next attempt to bootstrap (without leader)").recheck(left));
    }
    let job = Job::Clone { name: "a backup".into(), from: None, created: None };
    Some(Decision::act("trying to bootstrap (without leader)", job))
}

/// The node writes its member key before it competes for the initialize key, so that others can see who may be
/// bootstrapping.
fn race(view: &View) -> Decision {
    let known = Write::Member(Box::new(self_report::member(view)));
    Decision::act("the cluster is not initialised: trying to acquire the initialize key", known)
        .then(Write::CreateInitialize)
}

/// Another node, or an earlier run of this one, has won the race.
fn others_bootstrap(view: &View, initialize: &Initialize, now: Moment) -> Decision {
    abandoned(view, initialize, now).unwrap_or_else(|| Decision::wait("waiting for leader to bootstrap"))
}

/// The node that started the bootstrap no longer exists. After the duration of a lease, another node may try. (With
/// Patroni the key has to be removed manually.)
fn abandoned(view: &View, initialize: &Initialize, now: Moment) -> Option<Decision> {
    let since = view.facts.bootstrap_idle_since?;
    let left = view.settings.ttl.saturating_sub(now.since(since));
    if !view.me.may_bootstrap || !view.may_lead() {
        return None;
    }
    if left.is_zero() {
        let write = Write::DropInitialize { version: initialize.version };
        return Some(Decision::act(
            "the node that was bootstrapping no longer exists: deleting the initialize key",
            write,
        ));
    }
    Some(Decision::wait("waiting for leader to bootstrap").recheck(left))
}

fn is_mine(view: &View, initialize: &Initialize) -> bool {
    view.facts.initialize_created == Some(initialize.created)
}

fn clone(view: &View, cluster: &Cluster, now: Moment) -> Decision {
    if let Some(left) = view.backoff(JobKind::Clone, now) {
        let reason = view.facts.failure.as_ref().map_or("", |failure| failure.reason.as_str());
        return Decision::wait(format!("could not copy the leader: {reason}")).recheck(left);
    }
    match sites::copy_source(view, cluster).and_then(|member| Some((member.name.clone(), upstream(member)?))) {
        Some((name, from)) => {
            Decision::act(format!("copying the data of {name}"), Job::Clone { name, from: Some(from), created: None })
        }
        None => Decision::wait("the data directory is empty and the leader's member key is missing"),
    }
}

/// A data directory that this node has created for a new cluster that has not been announced yet.
fn initialising(view: &View, cluster: &Cluster, ours: u64, phase: Phase, now: Moment) -> Option<Decision> {
    let Some(initialize) = &cluster.initialize else {
        return Some(race(view));
    };
    if let Some(theirs) = initialize.system_identifier() {
        return (theirs != ours).then(|| lost_race(view, cluster, now));
    }
    if initialize.created != phase.created && !is_mine(view, initialize) {
        return Some(others_bootstrap(view, initialize, now));
    }
    if !phase.complete || initialize.created != phase.created {
        if let Some(left) = view.backoff(JobKind::Bootstrap, now) {
            return Some(Decision::wait("waiting before the next attempt to bootstrap").recheck(left));
        }
        return Some(Decision::act("continuing the bootstrap", Job::Bootstrap { created: initialize.created }));
    }
    let standby = view.settings.standby_cluster.is_some();
    if let Some(wait) = waits_for_standby(view, cluster).filter(|_| !standby && !view.leads()) {
        // The existing cluster elects no leader while any member answers as a primary.
        let stop = Job::Stop { mode: StopMode::Fast { checkpoint: false } };
        return Some(if view.pg.process == Process::Up { wait.then(stop) } else { wait });
    }
    if view.pg.process == Process::Down {
        let how = if standby { StartAs::Standby(upstream::remote(&view.settings)) } else { StartAs::Primary };
        return Some(match view.backoff(Job::Start(how.clone()).kind(), now) {
            Some(left) => Decision::wait("waiting before the next start of the new cluster").recheck(left),
            None => Decision::act("starting the new cluster", Job::Start(how)),
        });
    }
    let Some(server) = &view.pg.server else {
        return Some(
            Decision::wait("the new cluster's PostgreSQL does not answer yet").recheck(Duration::from_millis(100)),
        );
    };
    (server.in_recovery == standby && cluster.leader.is_none())
        .then(|| waits_for_member_keys(view, now).unwrap_or_else(|| announce(view, cluster, ours, initialize)))
}

/// Another node has initialised the cluster at the same time. Our new cluster was never announced, so it is replaced
/// with a copy. (Patroni renames it to `<data_dir>.failed` and exits.)
fn lost_race(view: &View, cluster: &Cluster, now: Moment) -> Decision {
    if cluster.leader.as_ref().is_some_and(|leader| view.is_mine(leader)) {
        return Decision::act("another node has initialised the cluster: releasing the lease", Write::ReleaseLeader);
    }
    if view.pg.process == Process::Up {
        let stop = Job::Stop { mode: StopMode::Fast { checkpoint: false } };
        return Decision::act("another node has initialised the cluster at the same time: stopping", stop);
    }
    let status = "another node has initialised the cluster at the same time: replacing our data with a copy";
    match view.backoff(JobKind::SetAside, now) {
        Some(left) => Decision::wait(status).recheck(left),
        None => Decision::act(status, Job::SetAside),
    }
}

/// The keys are written in Patroni's order: member, initialize, config, leader. In synchronous mode, the sync key comes
/// before all of them: no other node may take over the clients' commits until a standby has them too. (Patroni writes
/// that key in its next loop. A node that copies the new cluster before that, and finds that its leader has failed,
/// becomes the leader without the commits acknowledged since.)
fn announce(view: &View, cluster: &Cluster, ours: u64, initialize: &Initialize) -> Decision {
    if view.settings.standby_cluster.is_none()
        && let Some(write) = sync::remove_standbys(view, cluster)
    {
        return Decision::act(
            "the new cluster is ready: writing the sync key, so that no other node can take over yet",
            write,
        );
    }
    let mut decision = Decision::wait("the new cluster is ready: acquiring the lease");
    decision.actions.push(Write::Member(Box::new(self_report::member(view))).into());
    decision.actions.push(Write::SetInitialize { system_identifier: ours, version: Some(initialize.version) }.into());
    if cluster.config.is_none() {
        decision.actions.push(Write::Config { json: view.me.initial_config.clone(), version: None }.into());
    }
    decision.actions.push(Write::acquire(cluster).into());
    decision
}

#[cfg(test)]
mod tests;
