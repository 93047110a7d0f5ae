//! The agent cannot query a primary that works: its session waits, or it gets no connection.
//!
//! It cannot select standbys then. But commits must not wait for a lost one until the agent sees again, so standbys are
//! removed by what their own member keys say. None enters the sync key.

use std::time::Duration;

use crate::cluster::{Cluster, Sync};
use crate::decide::actions::decision::{Chore, Write};
use crate::decide::actions::sync::step::Step;
use crate::decide::verdicts::health;
use crate::decide::verdicts::sync::setting::Promise;
use crate::decide::verdicts::sync::{cross_site, in_force, senders, setting};
use crate::decide::view::{Server, View};

/// A server without a sign of work for longer may hang. Its standbys must then stay able to take over.
const RECENT_WORK: Duration = Duration::from_secs(3);

/// `None` unless commits wait in vain. `server` is the last answer.
pub fn remove_lost_standbys(view: &View, cluster: &Cluster, server: &Server) -> Option<Step> {
    let now = view.created_at;
    let is_unobserved = now.since(view.pg.observed) > health::patience(view);
    // A refusal shows that it works only until a query stays without an answer.
    let refuses = view.pg.refusing_since.is_some() && view.pg.silent_since.is_none();
    let works = refuses || now.since(view.pg.worked_at) < RECENT_WORK;
    if !is_unobserved || !works || !view.settings.sync_mode.is_on() {
        return None;
    }

    let streams = |name: &&String| {
        cluster.members.values().any(|it| it.name.eq_ignore_ascii_case(name) && senders::reports_streaming(it))
    };
    let awaited = setting::promise(&server.sync_names);
    if awaited.of.iter().filter(streams).count() >= awaited.count {
        return None;
    }

    // With a quorum, no single standby is known to have all commits. The key changes first, as always.
    let sync = cluster.sync();
    let kept = if sync.quorum == 0 { sync.standbys.iter().filter(streams).cloned().collect() } else { Vec::new() };
    if kept.len() < sync.standbys.len() {
        let version = cluster.sync.as_ref().map(|key| key.version);
        return Some(Step::act(Write::Sync { sync: Sync::new(&view.me.name, kept), version }));
    }

    // Any other standby at an allowed site may confirm the commits, although it does not enter the key.
    let others = cluster.members.values().filter(|it| it.data.may_be_synchronous() && it.name != view.me.name);
    let others = others.filter(|it| cross_site::allows(view, it.data.site.as_deref()));
    let others = Promise { count: 1, of: others.map(|it| &it.name).filter(streams).collect() };
    let names = match kept.as_slice() {
        [] if others.of.is_empty() => in_force::names_without_standbys(view),
        [] => setting::any_of(&others),
        kept => setting::all_of(kept),
    };
    Some(Step::act(Chore::SyncNamesWithoutSql(names)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::Moment;
    use crate::decide::testing::{NOW, primary};

    #[test]
    fn a_primary_that_refused_connections_and_now_hangs_keeps_its_standbys() {
        let mut view = primary();
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.replication_state = None;
        view.pg.observed = Moment(NOW.0 - 25_000);
        view.pg.refusing_since = Some(view.pg.observed);
        let (cluster, server) = (view.dcs.cluster.clone().unwrap(), view.pg.server.clone().unwrap());
        assert!(remove_lost_standbys(&view, &cluster, &server).is_some());

        view.pg.silent_since = Some(Moment(NOW.0 - 5000));
        assert!(remove_lost_standbys(&view, &cluster, &server).is_none());
    }
}
