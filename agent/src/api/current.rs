//! Orders the requests of users: each one sees the changes that any member has answered before it began.
//!
//! The agent's view follows the store with a short delay. A request therefore reads the keys itself, and waits until the
//! view has them too. It does not make the controller read: decisions wait for such reads, so many requests could keep the
//! agent from deciding.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::{Mutex, oneshot};
use tokio::time::timeout;

use super::answer::Answer;
use super::{Request as Ask, Shared};
use crate::cluster::{Cluster, MemberData};
use crate::decide::{self, Process, View, Write};

/// How long a request that also works without the store waits for it.
const OPTIONAL: Duration = Duration::from_secs(1);
/// How long a change waits for the store, and how long it is repeated while other clients are faster.
const REQUIRED: Duration = Duration::from_secs(5);

type Version = fn(&Cluster) -> Option<i64>;
const CONFIG: Version = |cluster| cluster.config.as_ref().map(|key| key.version);
const FAILOVER: Version = |cluster| cluster.failover.as_ref().map(|key| key.version);
/// A change must not depend on it: the view leaves out a leader key that the agent does not trust.
const LEADER: Version = |cluster| cluster.leader.as_ref().map(|key| key.created);

/// The current view, or the last one if the store does not answer.
pub(super) async fn or_last(shared: &Shared) -> Arc<View> {
    view(shared, &[CONFIG, FAILOVER, LEADER], OPTIONAL).await.unwrap_or_else(|| shared.view.borrow().clone())
}

/// A view in which these keys are at least as new as they are in the store now.
async fn view(shared: &Shared, keys: &[Version], limit: Duration) -> Option<Arc<View>> {
    let read = async {
        let stored = ask(shared, Ask::ReadKeys).await?;
        let has_caught_up = |view: &Arc<View>| {
            view.dcs.cluster.as_ref().is_some_and(|known| keys.iter().all(|version| version(known) >= version(&stored)))
        };
        let mut view = shared.view.clone().wait_for(has_caught_up).await.ok()?.clone();
        // Member keys have no versions to wait for.
        Arc::make_mut(&mut view).dcs.cluster.as_mut()?.members.clone_from(&stored.members);
        Some(view)
    };
    timeout(limit, read).await.ok()?
}

async fn ask<T>(shared: &Shared, request: impl FnOnce(oneshot::Sender<T>) -> Ask) -> Option<T> {
    let (sender, receiver) = oneshot::channel();
    shared.requests.send(request(sender)).await.ok()?;
    receiver.await.ok()
}

/// The write that a request needs, if any, and the answer after it.
pub(super) type Plan = (Option<Write>, Answer);

/// Changes a key. `plan` gets the current keys, and is asked again if another client was faster. Returns `None` if the
/// change is not known to be stored.
pub(super) async fn change(shared: &Shared, plan: &(dyn Fn(&Cluster) -> Plan + Sync)) -> Option<Answer> {
    // The requests to one member need not compete.
    static TURN: Mutex<()> = Mutex::const_new(());
    let turn = timeout(REQUIRED, TURN.lock()).await.ok()?;
    let (begun, mut failed) = (Instant::now(), None);
    while begun.elapsed() < REQUIRED {
        let (write, answer) = plan(view(shared, &[CONFIG, FAILOVER], REQUIRED).await?.dcs.cluster.as_ref()?);
        let Some(write) = write else { return Some(answer) };
        // The key is still the same, so the store itself has rejected the write.
        if failed.replace(write.clone()).as_ref() == Some(&write) {
            break;
        }
        if ask(shared, |done| Ask::Write(Box::new(write), done)).await? {
            drop(turn);
            // Health checks use the view as it is.
            view(shared, &[CONFIG, FAILOVER], REQUIRED).await;
            return Some(answer);
        }
    }
    None
}

/// Waits until the view and this node's member key show what a request has changed in the agent.
pub(super) async fn published(shared: &Shared) {
    let shown = |data: MemberData| (data.state, data.tags, data.scheduled_restart, data.pending_restart);
    let is_published = |view: &Arc<View>| {
        // PostgreSQL has not been observed since its restart, or the new copy has not begun.
        let is_outdated = view.pg.server.is_none() || view.requests.reinitialize.is_some();
        let is_early = is_outdated && view.pg.process == Process::Up && view.job.is_none();
        let key = view.dcs.cluster.as_ref().and_then(|cluster| cluster.members.get(&view.me.name));
        let is_stored = key.is_some_and(|key| shown(key.data.clone()) == shown(decide::member(view)));
        !is_early && (is_stored || !view.dcs.reachable)
    };
    let wait = async {
        ask(shared, Ask::Publish).await;
        let _ = shared.view.clone().wait_for(is_published).await;
    };
    let _ = timeout(OPTIONAL * 2, wait).await;
}
